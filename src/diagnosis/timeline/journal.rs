//! Parses a node's journal for boots, cluster events and VM events, and the node's audit log for user actions.

use jiff::Timestamp;
use serde::Deserialize;

use crate::node::named::{Outputs, Reads};
use crate::node::{Cmd, Output};
use crate::run::audit::{self, Entry};

/// The maximum number of journal entries read from a node; the latest entries are read.
const MAX_LINES: &str = "20000";
const WANTED: &str = "Result of (probe|start|stop|migrate_to|migrate_from) operation|Result of monitor operation .*: (?!ok|OK|Cancelled)|\
    Node .* state is now (lost|member)|Peer .* was (not )?terminated|cutting its power$|^process .*: hapair |^Journal stopped|^event 'reboot'|^on the page: ";
/// A boot ended in a clean shutdown if its journal ends within this many microseconds after `Journal stopped`.
const CLEAN_SHUTDOWN_MICROS: i64 = 10_000_000;

/// An event that a node has logged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum LogEvent {
    /// The node's last journal entry before the next boot.
    Ended {
        is_clean: bool,
    },
    Booted,
    /// The result of an operation on a resource on this node. `failure` is Pacemaker's message if the operation failed.
    Result {
        operation: String,
        resource: String,
        failure: Option<String>,
    },
    /// The named node has left the cluster.
    Left(String),
    Joined(String),
    Fenced {
        victim: String,
        failure: Option<String>,
    },
    /// The guest health check is powering off this VM.
    Hung(String),
    /// This VM has reset itself, which the cluster does not notice.
    Rebooted(String),
    /// The new state of something that a feature watches.
    State {
        event: &'static str,
        subject: &'static str,
        state: String,
    },
    /// A line of the audit log.
    Audit(Entry),
    /// A command of hapair 0.3.0 or earlier, which had no audit log, has locked the node.
    Run {
        host: String,
        command: String,
        author: Option<String>,
    },
    /// A user's action on the web page of hapair 0.3.0 or earlier.
    Web(String),
}

#[derive(Deserialize)]
struct Line {
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    time: String,
    #[serde(rename = "MESSAGE")]
    message: String,
}

#[derive(Deserialize)]
struct Boot {
    first_entry: i64,
    last_entry: i64,
}

/// The commands that read a node's logs. `since` limits only the audit log: the whole journal is read, because the
/// cause of a VM start may be much older than the start.
pub fn reads(since: Timestamp) -> Reads {
    vec![
        ("audit", audit::read_since(since)),
        ("now", Cmd::read(["date", "+%s%6N"])),
        ("boots", Cmd::read(["journalctl", "-q", "--list-boots", "-o", "json"])),
        ("lines", read_lines(["-n", MAX_LINES])),
    ]
}

/// The command whose output [`crashes`] parses. `time` is rounded down to a whole second.
pub fn read_since(time: Timestamp) -> Cmd {
    read_lines(["--since", &format!("@{}", time.as_second())])
}

fn read_lines(range: [&str; 2]) -> Cmd {
    let wanted =
        WANTED.to_owned() + &logged_states().map(|(_, subject)| format!("|^{subject} is: ")).collect::<String>();
    let sources = ["pacemaker-controld", "hapair", "systemd-journald"].map(|name| ["-t", name]).concat();
    // Any user can log under any tag, but only journald sets `_UID`.
    let script = r#"exec journalctl "$@" _UID=0 "_UID=$(id -u hacluster 2>/dev/null)""#;
    let options = ["-q", "-o", "json", "--output-fields=MESSAGE", "--grep", &wanted];
    Cmd::read_sh(script, options.into_iter().chain(range).chain(sources))
}

fn lines(output: &Output) -> Vec<(i64, String)> {
    let text = output.text();
    let lines = text.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok());
    lines.filter_map(|line| Some((line.time.parse().ok()?, line.message))).collect()
}

/// The resources that a monitor operation found not running, each with the time.
pub fn crashes(output: &Output) -> Vec<(Timestamp, String)> {
    let crash = |(time, text): (i64, String)| match parse_message(&text)? {
        LogEvent::Result { operation, resource, failure: Some(why) } if is_crash(&operation, &why) => {
            Some((Timestamp::from_microsecond(time).ok()?, resource))
        }
        _ => None,
    };
    lines(output).into_iter().filter_map(crash).collect()
}

/// Whether a failed operation means that the guest crashed. The capitalization of the message differs between Pacemaker
/// releases.
pub(super) fn is_crash(operation: &str, failure: &str) -> bool {
    operation == "monitor" && failure.to_lowercase().starts_with("not running")
}

/// All events of a node, with their times in microseconds by the node's clock.
pub(super) fn log_events(outputs: &Outputs) -> Vec<(i64, LogEvent)> {
    let lines = lines(&outputs["lines"]);
    let stops: Vec<i64> = lines.iter().filter(|(_, text)| text == "Journal stopped").map(|(time, _)| *time).collect();
    let mut all: Vec<_> = lines.iter().filter_map(|(time, text)| Some((*time, parse_message(text)?))).collect();
    all.extend(audit::parse(&outputs["audit"]).into_iter().map(|(time, entry)| (time, LogEvent::Audit(entry))));
    let boots: Vec<Boot> = serde_json::from_slice(&outputs["boots"].stdout).unwrap_or_default();
    for (earlier, later) in boots.iter().zip(boots.iter().skip(1)) {
        let is_clean = stops.iter().any(|stop| (0..CLEAN_SHUTDOWN_MICROS).contains(&(earlier.last_entry - stop)));
        all.extend([(earlier.last_entry, LogEvent::Ended { is_clean }), (later.first_entry, LogEvent::Booted)]);
    }
    all
}

fn logged_states() -> impl Iterator<Item = (&'static str, &'static str)> {
    crate::features::ALL.into_iter().filter_map(|feature| feature.logged_state)
}

fn parse_message(message: &str) -> Option<LogEvent> {
    // Match web entries first, because they may quote untrusted input.
    if let Some(text) = message.strip_prefix("on the page: ") {
        return Some(LogEvent::Web(text.to_owned()));
    }
    let message = message.split(" | ").next()?.trim();
    // Pacemaker prefixes its messages with the log level.
    let message = message.split_once(": ").filter(|(level, _)| !level.contains(' ')).map_or(message, |(_, rest)| rest);
    let (head, tail) = message.split_once(": ").unwrap_or((message, ""));
    if let Some((event, subject)) = logged_states().find(|(_, subject)| head.strip_suffix(" is") == Some(subject)) {
        return Some(LogEvent::State { event, subject, state: tail.to_owned() });
    }
    let failure = (!tail.eq_ignore_ascii_case("ok")).then(|| tail.to_owned());
    Some(match head.split(' ').collect::<Vec<_>>()[..] {
        ["Result", "of", operation, "operation", "for", resource, ..] => {
            LogEvent::Result { operation: operation.to_owned(), resource: resource.to_owned(), failure }
        }
        ["Node", node, "state", "is", "now", "lost"] => LogEvent::Left(node.to_owned()),
        ["Node", node, "state", "is", "now", "member"] => LogEvent::Joined(node.to_owned()),
        ["Peer", victim, "was", "terminated", ..] => LogEvent::Fenced { victim: victim.to_owned(), failure: None },
        ["Peer", victim, "was", "not", ..] => LogEvent::Fenced { victim: victim.to_owned(), failure },
        [vm, "has", "not", "answered", ..] => LogEvent::Hung(vm.to_owned()),
        // Skip the temporary guest that test-boots a backup.
        ["event", "'reboot'", "for", "domain", vm] if !vm.starts_with("'_") => {
            LogEvent::Rebooted(vm.trim_matches('\'').to_owned())
        }
        ["process", _, "on", host, ..] => LogEvent::Run {
            host: host.trim_end_matches(',').to_owned(),
            command: tail.to_owned(),
            author: head.split_once(", by ").map(|(_, it)| it.to_owned()),
        },
        _ => return None,
    })
}
