//! A generic command, guarded by a read-only check of whether the command is needed.

use std::time::Duration;

use anyhow::{Result, bail};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::given::number;
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, Scope, Settle, State, WriteCommand};
use crate::change::Progress;
use crate::node::{At, Cmd, quote};
use crate::pair::device::bytes;
use crate::pair::refusal::RefusalKind;

/// Exit code of a check that can't determine the state; the reason is on stderr. An unknown state does not count as
/// absent.
pub const EXIT_STATE_UNKNOWN: i32 = 112;
/// Exit code of a check whose end state will never be reached by waiting; the reason is on stderr.
const GIVEN_UP: i32 = 121;

/// A command that runs unless another one succeeds. Arguments are passed one by one: no shell splits them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Command {
    /// Program and arguments.
    pub run: Vec<String>,
    /// Program and arguments of a read-only check: exit code 0 means that there is nothing to do.
    pub unless: Vec<String>,
    /// One line for the user; if empty, the command itself.
    #[serde(default)]
    pub title: String,
    /// Seconds that `run` may take.
    #[serde(default = "timeout", deserialize_with = "number")]
    pub timeout: u64,
    /// Seconds to wait after `run` for `unless` to succeed. With 0 or an empty string, `unless` must succeed at once.
    #[serde(default, deserialize_with = "wait")]
    pub wait: u64,
    /// Program and arguments that undo the command; empty if it is not undone. They run only while `unless` succeeds.
    #[serde(default)]
    pub undo: Vec<String>,
    /// `node` (run on each node) or `pair` (run once, on the first node).
    #[serde(default)]
    pub scope: Scope,
    /// Program and arguments of a read that is polled while `run` is running. The read prints three numbers: bytes
    /// done, bytes left, and bytes per second.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub progress: Vec<String>,
    /// Program and arguments that abort `run` safely; used on Ctrl-C.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cancel: Vec<String>,
    /// The node may be cut off for a while, or come back at another address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cuts_network: bool,
}

fn timeout() -> u64 {
    300
}

fn wait<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    let given = Value::deserialize(from)?;
    if given == "" { Ok(0) } else { number(given).map_err(D::Error::custom) }
}

impl Command {
    /// A command on each node, with the default limits.
    pub fn new(run: Vec<String>, unless: Vec<String>) -> Self {
        Self {
            run,
            unless,
            title: String::new(),
            timeout: timeout(),
            wait: 0,
            undo: Vec::new(),
            scope: Scope::Node,
            progress: Vec::new(),
            cancel: Vec::new(),
            cuts_network: false,
        }
    }

    fn check(&self) -> Result<()> {
        if self.run.is_empty() || self.unless.is_empty() {
            bail!("a command needs `run` and `unless`, each with a program");
        }
        Ok(())
    }
}

/// Builds a command that runs the shell script `run` unless the script `nothing` succeeds. Values are passed to both
/// scripts only as arguments.
pub fn script<S: Into<String>>(
    title: impl Into<String>,
    run: &str,
    nothing: &str,
    args: impl IntoIterator<Item = S>,
) -> Command {
    let args: Vec<String> = args.into_iter().map(Into::into).collect();
    let words = |script: &str| [["sh", "-c", script, "sh"].map(str::to_owned).as_slice(), &args].concat();
    Command { title: title.into(), timeout: 900, ..Command::new(words(run), words(nothing)) }
}

/// Parses the output of [`Command::progress`]; `None` if there is nothing to report yet.
pub fn progress(output: &str) -> Option<Progress> {
    let numbers: Vec<u64> = output.split_whitespace().map_while(|word| word.parse().ok()).collect();
    let [done, left, rate] = numbers[..] else { return None };
    let percent = u8::try_from(done.saturating_mul(100).checked_div(done.saturating_add(left))?).ok()?;
    let detail = format!("{} sent, {} left", bytes(done), bytes(left));
    Some(Progress { percent: Some(percent.into()), eta_seconds: left.checked_div(rate), detail })
}

/// A no-op command, as a placeholder on a node where there is nothing to do.
pub fn no_op(title: String) -> Command {
    script(title, ":", ":", [""; 0])
}

impl Act for Command {
    fn title(&self) -> String {
        if self.title.is_empty() { quote::line(&self.run) } else { self.title.clone() }
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        if self.unless.is_empty() || (self.scope == Scope::Pair && at == At::Second) {
            return Vec::new();
        }
        vec![Cmd::read(self.unless.clone())]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        if let Err(error) = self.check() {
            return State::preflight(format!("{error:#}"), "fix the step");
        }
        let output = seen.only(at);
        match output.code {
            0 => State::Satisfied,
            // The check itself can't run yet: an earlier step installs its program.
            126 | 127 => State::Unknown(format!("{} is not installed yet", self.unless[0])),
            EXIT_STATE_UNKNOWN => State::Unknown(output.errors().trim().to_owned()),
            GIVEN_UP => State::refused(RefusalKind::Failed, output.errors().trim(), "see `hapair status`"),
            _ => State::drift(self.title()),
        }
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        self.check()?;
        Ok(vec![WriteCommand::new(at, Cmd::write(self.run.clone()).timeout(Duration::from_secs(self.timeout)))])
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        if self.undo.is_empty() {
            return Vec::new();
        }
        // If `unless` fails there is nothing to undo.
        let unless = ["sh", "-c", "! \"$@\" >/dev/null 2>&1", "sh"].map(str::to_owned).into_iter();
        let back = Command {
            title: format!("undo: {}", self.title()),
            wait: self.wait,
            scope: self.scope,
            ..Command::new(self.undo.clone(), unless.chain(self.unless.iter().cloned()).collect())
        };
        vec![back]
    }

    fn cuts_network(&self) -> bool {
        self.cuts_network
    }

    fn settle(&self) -> Option<Settle> {
        let what = format!("\"{}\" to take effect", self.title());
        (self.wait > 0).then(|| Settle::within(self.wait, what, quote::line(&self.unless)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(command: &Command, code: i32) -> State {
        let outputs = [Output { code, ..Output::default() }];
        command.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn it_runs_unless_the_check_succeeds() {
        let command: Command = serde_yaml::from_str(
            "{run: [depmod, -a], unless: [modinfo, drbd], title: make a list of modules, timeout: 60}",
        )
        .expect("parses");
        assert_eq!(judge(&command, 0), State::Satisfied);
        assert_eq!(judge(&command, 1), State::drift("make a list of modules"));
        assert!(matches!(judge(&command, 127), State::Unknown(_)));
        let seen = ProbeOutputs { outputs: [&[], &[]], ..ProbeOutputs::NOTHING };
        let orders = command.writes(At::First, &seen).expect("orders");
        assert_eq!(orders[0].cmd, Cmd::write(["depmod", "-a"]).timeout(Duration::from_secs(60)));
        assert_eq!(command.settle(), None);
    }

    #[test]
    fn a_command_for_the_pair_runs_on_the_first_node() {
        let command: Command =
            serde_yaml::from_str("{run: [a], unless: [b, 'c d'], scope: pair, wait: 30}").expect("parses");
        assert_eq!(command.scope, Scope::Pair);
        assert_eq!(command.reads(At::Second), []);
        let settle = command.settle().expect("waits");
        assert_eq!((settle.limit.as_secs(), settle.shell.as_str()), (30, "b 'c d'"));
    }

    #[test]
    fn progress_is_reported_once_there_are_figures() {
        let figures = |output| progress(output).map(|progress| (progress.percent, progress.eta_seconds));
        assert_eq!(figures("100 300 50\n"), Some((Some(25.0), Some(6))));
        assert_eq!(figures("0 300 0"), Some((Some(0.0), None)));
        assert_eq!([figures(""), figures("0 0 0")], [None, None]);
    }

    #[test]
    fn a_faulty_step_is_refused() {
        let command: Command = serde_yaml::from_str("{run: [], unless: [a]}").expect("parses");
        assert!(matches!(judge(&command, 1), State::Refused(_)));
        assert!(serde_yaml::from_str::<Command>("{run: [a], unless: [b], timeout: soon}").is_err());
        let command: Command = serde_yaml::from_str("{run: [a], unless: [b], wait: ''}").expect("parses");
        assert_eq!(command.settle(), None);
    }
}
