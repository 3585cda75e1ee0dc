//! `hapair alerts`: the check that a timer runs on each node, and a test of alert delivery.
//!
//! The first node sends the alerts. The second node sends them only while the first is unreachable or has not completed
//! a check recently. Both nodes store a record of what has been reported, so that one cause produces one message
//! whichever node sends it. The nodes take turns through a lock, so that neither overwrites the other's update of the
//! record.

mod chat;
mod deliver;
mod message;
mod planned;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::deliver::Channel;
use self::message::{Message, ReportedProblem};
use crate::answers::Alerts;
use crate::command::operation::{Operation, Options, Runner};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::{PAIR_OPTIONS, Problem, Property};
use crate::exit::WrongUsage;
use crate::node::{At, Cmd, Pair};
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::refused;
use crate::run::record::{self, NodeLock};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

const LOCK_SCRIPT: &str = include_str!("command/turn.sh");
/// The paths of the record. The copy in `/run` takes precedence, because it can be written even when the disk is full.
/// The copy on disk survives a reboot.
const RECORDS: [&str; 2] = ["/run/hapair/alerts-record", "/var/lib/hapair/alerts"];
const READ: &str = r#"cat "$1" 2>/dev/null || cat "$2""#;
const WRITE: &str = r#"keep() { cat >"$1.$$" && mv -f "$1.$$" "$1" || rm -f "$1.$$"; }
mkdir -p "${1%/*}" && keep "$1" && keep "$2" <"$1""#;
/// The second node starts sending alerts when the first node has not completed a check for this many seconds.
const OVERDUE: i64 = 150;
/// Seconds that a possibly transient problem must last before it is reported.
const TRANSIENT_GRACE_SECONDS: i64 = 120;

/// What has been reported.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Record {
    /// When the record was written, in Unix seconds.
    written: i64,
    /// When the first node last completed a check without delivery errors, in Unix seconds.
    first_node_worked: i64,
    /// Tracked per channel, so that a failing channel does not cause repeated messages on the other channel.
    reported: BTreeMap<Channel, Vec<ReportedProblem>>,
    /// The possibly transient problems, each with the time at which it was first seen.
    passing: Vec<(ReportedProblem, i64)>,
}

impl Record {
    /// Returns the root causes that need an alert: those that are neither planned nor too recent. Updates `passing`.
    fn due<'a>(&mut self, status: &'a ClusterStatus, locks: &[NodeLock], now: i64) -> Vec<&'a Problem> {
        let before = std::mem::take(&mut self.passing);
        let unplanned = status.causes().filter(|problem| !planned::is_planned(status, locks, problem));
        let all: Vec<ReportedProblem> = status.problems.iter().map(ReportedProblem::of).collect();
        let is_recovering = self.reported.values().flatten().any(|reported| reported.has_ended(&all));
        let has_lasted = |problem: &&Problem| {
            let reported = ReportedProblem::of(problem);
            let known = before.iter().find(|(known, _)| reported.is_among(std::slice::from_ref(known)));
            let since = known.map_or(now, |(_, since)| *since);
            let may_pass = problem.kind.has(Property::Transient)
                || known.is_some()
                || (is_recovering && problem.kind.has(Property::Rejoin));
            !may_pass || {
                self.passing.push((reported, since));
                now - since >= TRANSIENT_GRACE_SECONDS
            }
        };
        unplanned.filter(has_lasted).collect()
    }
}

fn configured(setup: &Setup) -> Result<&Alerts> {
    let missing = || refused(None, "the answers have no `alerts`".to_owned(), "add them, and run hapair install");
    Ok(setup.answers.alerts.as_ref().ok_or_else(missing)?)
}

fn this_node(setup: &Setup) -> Result<At, WrongUsage> {
    setup.local().ok_or_else(|| WrongUsage("this runs on the nodes; from here, use `hapair alerts test`".to_owned()))
}

/// Makes each node send a test message. Returns the exit code. Fails with exit code 4 if the answers have no `alerts`.
pub fn test(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let runner = Runner::begin(setup, "alerts test", options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let operation = Operation::load(setup, &Invocation::new("alerts-test", json!({"run": run_id()})))?;
    runner.execute(&session, operation.without(session.absent))
}

/// Runs on a node: sends the test message. The error lists the deliveries that failed.
pub fn send(setup: &Setup) -> Result<()> {
    let (alerts, at, cluster) = (configured(setup)?, this_node(setup)?, &setup.answers.cluster);
    let name = &setup.answers.nodes[at].name;
    let subject = format!("{cluster}: a test from {name}");
    let text = format!("{subject}. Alerts about this pair reach you this way.");
    let message =
        Message { cluster: cluster.clone(), from: name.clone(), healthy: true, subject, text, ..Message::default() };
    let sent = Channel::all(alerts).into_iter().map(|channel| channel.send(alerts, &message));
    let beat = alerts.heartbeat.iter().map(deliver::heartbeat);
    fail_with(&sent.chain(beat).filter_map(Result::err).collect::<Vec<_>>())
}

/// Runs on a node: reports what has changed since the last check. The error lists the deliveries that failed, which the
/// next check retries.
pub fn check(setup: &Setup) -> Result<()> {
    let (alerts, at) = (configured(setup)?, this_node(setup)?);
    let (pair, now) = (setup.connect_available(true)?, jiff::Timestamp::now().as_second());
    let records = At::both(|at| read(&pair, at));
    let reachable = records.each_ref().map(Option::is_some);
    if at == At::Second && reachable[At::First] && (now - latest(records).first_node_worked).abs() < OVERDUE {
        return Ok(());
    }
    let turn = |how: &str| Cmd::write_sh(LOCK_SCRIPT, [&pair.at(at).name, how]);
    // A node that can't reach its peer proceeds without the lock.
    let takes_turns = reachable == [true; 2];
    if takes_turns && pair.at(At::First).exec(&turn(&OVERDUE.to_string())).is_ok_and(|output| output.code == 1) {
        return Ok(());
    }
    let mut record = latest(At::both(|at| reachable[at].then(|| read(&pair, at)).flatten()));
    let lock =
        || pair.at(at).exec(&record::read(&setup.answers.storage.resource)).ok().and_then(|it| record::parse(&it).held);
    let (before, status) = (lock(), ClusterStatus::query(&setup.answers, &pair));
    let due = record.due(&status, &before.into_iter().chain(lock()).collect::<Vec<_>>(), now);
    let (here, mut errors) = (pair.at(at), Vec::new());
    for channel in Channel::all(alerts) {
        let reported = record.reported.entry(channel).or_default();
        let (message, current) = changes(&setup.answers.cluster, &here.name, &status, &due, reported);
        match message.map_or(Ok(()), |message| channel.send(alerts, &message)) {
            Ok(()) => *reported = current,
            Err(why) => errors.push(why),
        }
    }
    // Skip the heartbeat while alerts can't be delivered: the missing heartbeat is then the only alarm.
    if errors.is_empty() {
        errors.extend(alerts.heartbeat.as_ref().and_then(|url| deliver::heartbeat(url).err()));
    }
    record.written = now.max(record.written + 1);
    if at == At::First && errors.is_empty() {
        record.first_node_worked = now;
    }
    let write = Cmd::write_sh(WRITE, RECORDS).stdin(serde_json::to_vec(&record)?);
    // A node that misses this update gets the record at the next check.
    At::both(|at| reachable[at].then(|| pair.at(at).exec(&write)));
    // If the release fails, the lock expires by itself.
    let _ = takes_turns.then(|| pair.at(At::First).exec(&turn("end")));
    fail_with(&errors)
}

fn latest(records: [Option<Record>; 2]) -> Record {
    records.into_iter().flatten().max_by_key(|record| record.written).unwrap_or_default()
}

/// Reads a node's record. Returns `None` if the node can't be reached.
fn read(pair: &Pair, at: At) -> Option<Record> {
    let output = pair.at(at).exec(&Cmd::read_sh(READ, RECORDS).timeout(Duration::from_secs(15))).ok()?;
    Some(serde_json::from_slice(&output.stdout).unwrap_or_default())
}

fn fail_with(errors: &[String]) -> Result<()> {
    if !errors.is_empty() {
        bail!("{}", errors.join("; "));
    }
    Ok(())
}

/// Compares the current problems with the `reported` ones. Returns the message to send, if any, and the problems that
/// count as reported afterwards.
fn changes(
    cluster: &str,
    from: &str,
    status: &ClusterStatus,
    due: &[&Problem],
    reported: &[ReportedProblem],
) -> (Option<Message>, Vec<ReportedProblem>) {
    let all: Vec<ReportedProblem> = status.problems.iter().map(ReportedProblem::of).collect();
    let causes: Vec<_> = due.iter().filter(|it| !ReportedProblem::of(it).is_among(reported)).collect();
    // A problem that has become the consequence of another problem is not resolved.
    let (resolved, mut current): (Vec<ReportedProblem>, Vec<ReportedProblem>) =
        reported.iter().cloned().partition(|it| it.has_ended(&all));
    let new: Vec<ReportedProblem> = causes.iter().map(|it| ReportedProblem::of(it)).collect();
    if new.is_empty() {
        // Don't announce the end of one problem while another persists, but forget it, so that a recurrence is
        // reported.
        if resolved.is_empty() || !current.is_empty() {
            return (None, current);
        }
        // Some unreported problems remain, so the "healthy again" message has to wait.
        if !all.is_empty() {
            return (None, reported.to_vec());
        }
    }
    // A VM that a command has stopped briefly is not an outage.
    let mut excused = status.clone();
    excused.separate_expected_problems();
    let (subject, mut text) = match excused.outage() {
        Some(outage) => (format!("{cluster}: {outage}"), format!("{cluster}: {outage}\n")),
        None => (
            format!("{cluster}: {}", new.first().map_or("healthy again", |first| &first.what)),
            format!("{cluster} is {}.\n", if all.is_empty() { "healthy again" } else { "degraded" }),
        ),
    };
    for problem in causes {
        let _ = writeln!(text, "\nNew: {} [{}]", problem.what, problem.kind);
        for remedy in &problem.remedies {
            let place =
                if remedy.on == "here" { "where you run hapair".to_owned() } else { format!("on {}", remedy.on) };
            let command = remedy.command.replace(&format!(" {PAIR_OPTIONS}"), "");
            let _ = writeln!(text, "  {place}: {command}\n    risk: {}", remedy.risk);
        }
    }
    for (word, problem) in current.iter().map(|it| ("Still", it)).chain(resolved.iter().map(|it| ("Over", it))) {
        let _ = writeln!(text, "\n{word}: {}", problem.what);
    }
    current.extend(new.iter().cloned());
    let (cluster, from) = (cluster.to_owned(), from.to_owned());
    (Some(Message { cluster, from, healthy: all.is_empty(), subject, text, new, resolved }), current)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::status::hardware::Hardware;
    use crate::diagnosis::status::tests::{GOOD, MOUNTS, answers, node, view};
    use crate::node::TransportError;

    fn status(words: &str) -> ClusterStatus {
        let mut node = node(GOOD, MOUNTS);
        let mut view = view();
        (view.nodes[1].standby, view.fencing_enabled) = (words.contains("standby"), !words.contains("unfenced"));
        view.resources[0].target = words.contains("stopped").then(|| "Stopped".to_owned());
        view.resources[0].role = if words.contains("starting") { "Starting" } else { "Started" }.to_owned();
        view.nodes[1].online = !words.contains("offline");
        view.nodes[1].unclean = words.contains("unclean");
        view.resources.retain(|it| it.id != "vm01" || !words.contains("missing"));
        node.cluster = if words.contains("no-cluster") { Err("not connected".to_owned()) } else { Ok(view) };
        let mut second = node.clone();
        second.hardware = Hardware::parse(if words.contains("raid") { "raid md0 1" } else { "" });
        let second =
            if words.contains("dead") { Err(TransportError::Unreachable("no answer".to_owned())) } else { Ok(second) };
        ClusterStatus::evaluate(&answers(), [Ok(node), second])
    }

    #[test]
    fn only_one_node_has_the_turn_until_it_gives_it_back_or_is_overdue() {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().expect("a folder");
        let script = LOCK_SCRIPT.replace("/run/hapair", &folder.path().to_string_lossy());
        let turn = |words: &str| Local::new().exec(&Cmd::write_sh(&script, words.split(' '))).expect("an output").ok();
        let asked = ["a 150", "b 150", "b end", "b 150", "a 150", "a end", "b 150", "a 150", "a 0"];
        assert_eq!(asked.map(turn), [true, false, true, false, true, true, true, false, true]);
    }

    #[test]
    fn what_was_reported_is_remembered_after_a_boot_and_without_a_disk() {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name).to_string_lossy().into_owned();
        let run = |cmd: Cmd| Local::new().exec(&cmd).expect("an output").line();
        run(Cmd::write_sh(WRITE, [path("run/record"), path("record")]).stdin("old"));
        run(Cmd::write_sh(WRITE, [path("run/record"), path("can't/be/written")]).stdin("new"));
        assert_eq!(run(Cmd::read_sh(READ, [path("run/record"), path("record")])), "new");
        assert_eq!(run(Cmd::read_sh(READ, [path("next-boot/record"), path("record")])), "old");
    }

    /// Returns the subject of the message sent after each state. The states are a minute apart.
    fn subjects(states: &[&str]) -> Vec<String> {
        let mut record = Record::default();
        let check = |(minute, state): (i64, &&str)| {
            let status = status(state);
            let due = record.due(&status, &[], 60 * minute);
            let reported = record.reported.entry(Channel::Webhook).or_default();
            let (message, current) = changes("pair", "a", &status, &due, reported);
            *reported = current;
            message.map_or_else(String::new, |message| message.subject["pair: ".len()..].split(':').take(1).collect())
        };
        (0..).zip(states).map(check).collect()
    }

    #[test]
    fn one_cause_makes_one_message_and_its_end_another() {
        assert_eq!(subjects(&["", "standby", "standby", ""]), ["", "node2 is in standby", "", "healthy again"]);
    }

    #[test]
    fn a_problem_that_returns_beside_a_lasting_one_is_reported_again() {
        let standby = "node2 is in standby";
        assert_eq!(
            subjects(&["unfenced", "unfenced standby", "unfenced", "unfenced standby"])[1..],
            [standby, "", standby]
        );
        assert_eq!(
            subjects(&["stopped", "stopped standby", "stopped", "stopped standby"]),
            ["", standby, "healthy again", standby]
        );
    }

    #[test]
    fn the_stages_of_a_repair_are_news_only_if_they_last() {
        let sent = |states: &[&str]| {
            subjects(states).iter().map(|it| if it.is_empty() { '-' } else { '!' }).collect::<String>()
        };
        let (unclean, off) = ("dead offline unclean", "dead offline");
        assert_eq!(sent(&[unclean, off, "offline", "offline", ""]), "!---!");
        assert_eq!(sent(&[off, "offline", "offline", "offline"]), "!--!");
        assert_eq!(sent(&["unfenced dead offline", "unfenced offline", "unfenced offline", "unfenced"]), "!---");
        // These problems are not stages of a repair, so they are reported at once.
        assert_eq!(sent(&["", "offline"]), "-!");
        assert_eq!(sent(&["dead", unclean]), "!!");
        assert_eq!(sent(&["standby", off]), "!!");
    }

    #[test]
    fn a_stopped_cluster_does_not_end_the_problems_that_only_the_cluster_reports() {
        for state in ["offline", "standby", "unfenced", "missing"] {
            let before = status(state);
            let reported: Vec<ReportedProblem> = before.causes().map(ReportedProblem::of).collect();
            let stopped = status("no-cluster");
            let (message, _) = changes("pair", "a", &stopped, &stopped.causes().collect::<Vec<_>>(), &reported);
            let text = message.expect("an alert about the stopped cluster").text;
            assert!(text.contains("Still: ") && !text.contains("Over: "), "{state}: {text}");
        }
    }

    #[test]
    fn a_broken_array_is_not_reported_again_when_its_node_comes_back() {
        let sent = subjects(&["raid", "dead offline", "raid offline", "raid", ""]);
        assert_eq!(sent[1..], ["node2", "", "", "healthy again"]);
    }

    #[test]
    fn a_vm_that_is_not_in_the_cluster_yet_is_news_only_if_it_stays_out() {
        assert_eq!(subjects(&["missing", ""]), [""; 2]);
        assert_eq!(subjects(&["missing"; 3]), ["", "", "vm01 is in the answers file but not in the CIB"]);
    }

    #[test]
    fn a_vm_that_starts_is_news_only_if_that_takes_long() {
        assert_eq!(subjects(&["starting", "starting", "", "starting", ""]), [""; 5]);
        assert_eq!(subjects(&["starting", "starting", "starting", ""])[2..], ["OUTAGE", "healthy again"]);
    }
}
