//! The closing lines of a run: the time and result of each phase, then `N passed, N failed`.

use std::fmt;

use jiff::Timestamp;

use crate::job::Ended;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
}

impl Counts {
    /// The last counts that a command has printed. A command that prints none counts as one test, and a failed command
    /// counts at least one failure.
    pub(crate) fn of(ended: &Ended) -> Self {
        let printed = ended.output.lines().rev().find_map(Self::parse);
        let counts = printed.unwrap_or(Self { passed: ended.success.into(), failed: 0 });
        Self { failed: counts.failed.max((!ended.success).into()), ..counts }
    }

    /// Parses the closing line of a Rust test program, or of this program.
    fn parse(line: &str) -> Option<Self> {
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["test", "result:", _, passed, "passed;", failed, "failed;", ..]
            | [passed, "passed,", failed, "failed"] => {
                Some(Self { passed: passed.parse().ok()?, failed: failed.parse().ok()? })
            }
            _ => None,
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)
    }
}

pub(crate) struct Phase {
    pub(crate) name: String,
    pub(crate) seconds: u64,
    pub(crate) counts: Option<Counts>,
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  {:24} {:3} min {:2} s", self.name, self.seconds / 60, self.seconds % 60)?;
        match self.counts {
            Some(Counts { passed, failed: 0 }) => write!(f, "  ok ({passed})"),
            Some(Counts { passed, failed }) => write!(f, "  FAILED ({failed} of {})", passed + failed),
            None => Ok(()),
        }
    }
}

pub(crate) struct Summary {
    began: i64,
    pub(crate) phases: Vec<Phase>,
}

impl Summary {
    /// `began` is when the caller began its preparations, in seconds since 1970.
    pub(crate) fn new(began: Option<i64>) -> Self {
        let phases = began.map(|began| since("packages and build", began)).into_iter().collect();
        Self { began: began.unwrap_or_else(|| Timestamp::now().as_second()), phases }
    }

    /// The time since the caller began.
    pub(crate) fn minutes(&self) -> u64 {
        since("", self.began).seconds / 60
    }

    pub(crate) fn total(&self) -> Counts {
        let all = || self.phases.iter().filter_map(|phase| phase.counts);
        Counts { passed: all().map(|it| it.passed).sum(), failed: all().map(|it| it.failed).sum() }
    }
}

fn since(name: &str, began: i64) -> Phase {
    Phase { name: name.to_owned(), seconds: Timestamp::now().as_second().abs_diff(began), counts: None }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "time per phase; the logs are in target/logs")?;
        for phase in self.phases.iter().chain([&since("from start to end", self.began)]) {
            writeln!(f, "{phase}")?;
        }
        self.total().fmt(f)
    }
}
