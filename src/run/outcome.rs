//! The result of a part of a drill, for the journal, the screen and the report page.

pub mod part;

use serde::{Deserialize, Serialize};

pub use self::part::Part;

/// How a part of a drill ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", content = "why", rename_all = "kebab-case")]
pub enum Verdict {
    /// No write was lost, the pair is redundant again, and everything went as expected.
    Passed,
    /// The reasons, one sentence each.
    Failed(Vec<String>),
    /// The part was not run, for this reason.
    Skipped(String),
}

impl Verdict {
    /// The verdict in one word.
    pub fn word(&self) -> &'static str {
        match self {
            Verdict::Passed => "passed",
            Verdict::Failed(_) => "failed",
            Verdict::Skipped(_) => "skipped",
        }
    }
}

/// A state change in one lane of the report's timeline.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StateChange {
    /// Seconds since the fault; negative before it.
    pub at: f64,
    /// The lane's label, such as `node1`, `DRBD on node1`, `/drbd0 on node1` or `vm01`.
    pub lane: String,
    /// The new state.
    pub state: String,
    /// Whether the state is as it should be.
    pub good: bool,
}

/// A command that was run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecutedCommand {
    pub node: String,
    /// The command line as a user would type it.
    pub command: String,
}

/// A period without acknowledgements, in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Pause {
    /// Time of the last acknowledgement before the pause.
    pub from: f64,
    /// Time of the first acknowledgement after the pause.
    pub to: f64,
}

impl Pause {
    /// The duration of the pause.
    pub fn seconds(&self) -> f64 {
        self.to - self.from
    }
}

/// The stages of a failover, in seconds since the fault.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Failover {
    /// The node was declared lost.
    pub lost: f64,
    /// The lost node was fenced.
    pub fenced: f64,
    /// The first of the lost node's mirrors became Primary on the survivor.
    pub promoted: Option<f64>,
    /// The last of the lost node's VMs was started on the survivor.
    pub started: Option<f64>,
    /// DRBD let the survivor's own VMs write again.
    pub writing: Option<f64>,
}

impl Failover {
    /// All stages in one line.
    pub fn describe(&self) -> String {
        let stages = [
            ("declared lost", Some(self.lost)),
            ("fenced", Some(self.fenced)),
            ("promoted", self.promoted),
            ("started", self.started),
            ("the survivor's own VMs could write", self.writing),
        ];
        let stages = stages.into_iter().filter_map(|(stage, seconds)| Some(format!("{stage} after {:.1} s", seconds?)));
        stages.collect::<Vec<_>>().join(", ")
    }
}

/// The result of a part.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    pub part: Part,
    #[serde(flatten)]
    pub verdict: Verdict,
    pub began: jiff::Timestamp,
    /// The commands that the part ran.
    pub commands: Vec<ExecutedCommand>,
    /// Seconds from the fault to the end of the measurement.
    pub seconds: f64,
    /// Seconds in which the service acknowledged nothing: the sum of all pauses of a second or more.
    pub seconds_without_service: f64,
    /// The pauses of a second or more, in seconds since the fault.
    pub pauses: Vec<Pause>,
    /// Writes acknowledged.
    pub acknowledged: u64,
    /// Writes acknowledged and not on disk.
    pub lost: u64,
    /// Descriptions of the lost writes: which writes, when they were acknowledged, and what is on disk instead.
    pub losses: Vec<String>,
    /// Lines of the write counter that a power failure left incomplete. None of them was acknowledged.
    pub torn: u64,
    /// The nodes that ran the service, in order.
    pub served_by: Vec<String>,
    /// A description of each VM's migration, if the part migrates VMs.
    #[serde(default)]
    pub moved: Vec<String>,
    /// Nodes that rebooted.
    pub booted: Vec<String>,
    /// Fencing events, in words.
    pub fenced: Vec<String>,
    /// The timing of the failover, if a node was fenced.
    #[serde(default)]
    pub takeover: Option<Failover>,
    /// State of DRBD at the end, one line for each node.
    pub drbd: Vec<String>,
    /// State of OCFS2 at the end, one line for each node.
    pub ocfs2: Vec<String>,
    /// Seconds from the fault until the pair was fully redundant again.
    pub redundant_after: Option<f64>,
    /// The timeline of state changes.
    pub story: Vec<StateChange>,
}

impl Outcome {
    /// A part that was not run.
    pub fn skipped(part: Part, why: &str) -> Self {
        Self {
            part,
            verdict: Verdict::Skipped(why.to_owned()),
            began: jiff::Timestamp::now(),
            commands: Vec::new(),
            seconds: 0.0,
            seconds_without_service: 0.0,
            pauses: Vec::new(),
            acknowledged: 0,
            lost: 0,
            losses: Vec::new(),
            torn: 0,
            served_by: Vec::new(),
            moved: Vec::new(),
            booted: Vec::new(),
            fenced: Vec::new(),
            takeover: None,
            drbd: Vec::new(),
            ocfs2: Vec::new(),
            redundant_after: None,
            story: Vec::new(),
        }
    }

    /// Sets the verdict from the measurements. `seen` lists all other problems that were observed.
    #[must_use]
    pub fn evaluated(mut self, mut seen: Vec<String>) -> Self {
        if self.lost > 0 {
            let what = format!("{} writes were acknowledged and are not on disk", self.lost);
            seen.splice(0..0, std::iter::once(what).chain(self.losses.iter().cloned()));
        }
        if self.acknowledged == 0 {
            seen.push("nothing was acknowledged, so nothing was measured".to_owned());
        }
        if self.redundant_after.is_none() {
            seen.push("the pair did not become fully redundant again".to_owned());
        }
        self.verdict = if seen.is_empty() { Verdict::Passed } else { Verdict::Failed(seen) };
        self
    }

    /// Whether the part was run and passed.
    pub fn passed(&self) -> bool {
        self.verdict == Verdict::Passed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured() -> Outcome {
        Outcome { acknowledged: 100, redundant_after: Some(70.0), ..Outcome::skipped(Part::Power, "") }
    }

    #[test]
    fn a_lost_write_fails_the_part_even_if_all_else_is_well() {
        assert_eq!(measured().evaluated(Vec::new()).verdict, Verdict::Passed);
        let lost = Outcome { lost: 1, ..measured() }.evaluated(Vec::new());
        assert!(matches!(&lost.verdict, Verdict::Failed(why) if why[0].contains("1 writes")), "{:?}", lost.verdict);
    }

    #[test]
    fn a_part_without_measurements_or_redundancy_has_not_passed() {
        assert!(!Outcome { acknowledged: 0, ..measured() }.evaluated(Vec::new()).passed());
        assert!(!Outcome { redundant_after: None, ..measured() }.evaluated(Vec::new()).passed());
        assert!(!measured().evaluated(vec!["split brain".to_owned()]).passed());
        assert!(!Outcome::skipped(Part::Power, "no fencing").passed());
    }

    #[test]
    fn it_survives_the_journal() {
        for outcome in [
            measured().evaluated(Vec::new()),
            measured().evaluated(vec!["x".into()]),
            Outcome::skipped(Part::Kill, "y"),
        ] {
            let text = serde_json::to_string(&outcome).unwrap();
            assert_eq!(serde_json::from_str::<Outcome>(&text).unwrap(), outcome);
        }
    }
}
