//! `hapair alerts`: the check that a timer runs on each node, and a test of the way to the administrator.
//!
//! The first node reports. The second does so only while the first can't: it is unreachable, or has not completed a check lately. Both
//! keep a record of what has been reported, so that one cause makes one message whoever sends it. They take turns, or each
//! would overwrite what the other has recorded meanwhile.

mod deliver;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::deliver::{Channel, Message};
use super::operation::{Operation, Options, Runner};
use crate::answers::Alerts;
use crate::exit::WrongUsage;
use crate::judge::status::ClusterStatus;
use crate::judge::status::trouble::{PAIR_OPTIONS, Trouble};
use crate::node::{At, Cmd, Pair};
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::refused;
use crate::run::record::{self, DEAD_AFTER, Held};
use crate::run::session::Needs;
use crate::run::setup::Setup;

const TURN: &str = include_str!("alerts/turn.sh");
const RECORD: &str = "/var/lib/hapair/alerts";
/// After this many seconds without a check of the first node, the second takes over.
const OVERDUE: i64 = 150;

/// A trouble that is not the consequence of another one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Problem {
    name: String,
    node: Option<String>,
    resource: Option<String>,
    what: String,
}

impl Problem {
    /// Its text changes with a percentage or an error message, while it stays the same problem.
    fn is_among(&self, others: &[Self]) -> bool {
        others.iter().any(|it| (&it.name, &it.node, &it.resource) == (&self.name, &self.node, &self.resource))
    }
}

/// What has been reported.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Record {
    /// When it was written, in seconds since 1970.
    written: i64,
    /// When the first node last got everything delivered.
    first_node_worked: i64,
    /// By channel, so that one that is down does not make the other repeat itself.
    reported: BTreeMap<Channel, Vec<Problem>>,
}

fn configured(setup: &Setup) -> Result<&Alerts> {
    let missing = || refused(None, "the answers have no `alerts`".to_owned(), "add them, and run hapair install");
    Ok(setup.answers.alerts.as_ref().ok_or_else(missing)?)
}

fn this_node(setup: &Setup) -> Result<At, WrongUsage> {
    setup.local().ok_or_else(|| WrongUsage("this runs on the nodes; from here, use `hapair alerts test`".to_owned()))
}

/// Makes each node send a test message. Returns the exit code.
///
/// # Errors
/// Answers without `alerts` (4).
pub fn test(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let runner = Runner::begin(setup, "alerts test", options)?;
    let session = runner.live(&Setup::connect_even_one, Needs::Either)?;
    let operation = Operation::load(setup, &Invocation::new("alerts-test", json!({"run": run_id()})))?;
    runner.execute(&session, operation.without(session.absent))
}

/// On a node: sends the test message.
///
/// # Errors
/// What could not be delivered.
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

/// On a node: reports what has changed since the last check.
///
/// # Errors
/// What could not be delivered; the next check tries that again.
pub fn check(setup: &Setup) -> Result<()> {
    let (alerts, at) = (configured(setup)?, this_node(setup)?);
    let (pair, now) = (setup.connect_even_one(true)?, jiff::Timestamp::now().as_second());
    let records = At::both(|at| read(&pair, at));
    let reachable = records.each_ref().map(Option::is_some);
    if at == At::Second && reachable[At::First] && (now - latest(records).first_node_worked).abs() < OVERDUE {
        return Ok(());
    }
    let turn = |how: &str| Cmd::write_sh(TURN, [&pair.at(at).name, how]);
    // Whoever can't reach the other node is on its own.
    let takes_turns = reachable == [true; 2];
    if takes_turns && pair.at(At::First).exec(&turn(&OVERDUE.to_string())).is_ok_and(|output| output.code == 1) {
        return Ok(());
    }
    let mut record = latest(At::both(|at| reachable[at].then(|| read(&pair, at)).flatten()));
    let lock =
        || pair.at(at).exec(&record::read(&setup.answers.storage.resource)).ok().and_then(|it| record::parse(&it).held);
    let (before, mut status) = (lock(), ClusterStatus::look(&setup.answers, &pair));
    for held in before.into_iter().chain(lock()) {
        status.troubles.retain(|trouble| !is_expected(trouble, &held));
    }
    let (here, mut errors) = (pair.at(at), Vec::new());
    for channel in Channel::all(alerts) {
        let reported = record.reported.entry(channel).or_default();
        let Some((message, current)) = changes(&setup.answers.cluster, &here.name, &status, reported) else { continue };
        match channel.send(alerts, &message) {
            Ok(()) => *reported = current,
            Err(why) => errors.push(why),
        }
    }
    // No heartbeat while alerts get lost: its absence is then the only alarm.
    if errors.is_empty() {
        errors.extend(alerts.heartbeat.as_ref().and_then(|url| deliver::heartbeat(url).err()));
    }
    record.written = now.max(record.written + 1);
    if at == At::First && errors.is_empty() {
        record.first_node_worked = now;
    }
    let write = Cmd::write_sh(r#"cat >"$1.$$" && mv -f "$1.$$" "$1""#, [RECORD]).stdin(serde_json::to_vec(&record)?);
    // A node that misses this gets the next one.
    At::both(|at| reachable[at].then(|| pair.at(at).exec(&write)));
    // If this fails, the turn runs out by itself.
    let _ = takes_turns.then(|| pair.at(At::First).exec(&turn("end")));
    fail_with(&errors)
}

/// Whether a trouble only says that a VM is half there, while the run that holds the lock adds or removes it.
fn is_expected(trouble: &Trouble, lock: &Held) -> bool {
    let vm = [": hapair vm add ", ": hapair vm remove "]
        .into_iter()
        .find_map(|command| Some(lock.who.split_once(command)?.1));
    vm.filter(|_| lock.age < DEAD_AFTER).is_some_and(|vm| {
        trouble.resource.as_deref() == Some(vm)
            || (["vm-missing", "vm-stopped"].contains(&trouble.name) && trouble.what.split(' ').next() == Some(vm))
    })
}

fn latest(records: [Option<Record>; 2]) -> Record {
    records.into_iter().flatten().max_by_key(|record| record.written).unwrap_or_default()
}

/// `None` if the node can't be reached.
fn read(pair: &Pair, at: At) -> Option<Record> {
    let output = pair.at(at).exec(&Cmd::read(["cat", RECORD]).timeout(Duration::from_secs(15))).ok()?;
    Some(serde_json::from_slice(&output.stdout).unwrap_or_default())
}

fn fail_with(errors: &[String]) -> Result<()> {
    if !errors.is_empty() {
        bail!("{}", errors.join("; "));
    }
    Ok(())
}

/// The message about what differs from the `reported` problems, and the problems that count as reported after it.
fn changes(cluster: &str, from: &str, status: &ClusterStatus, reported: &[Problem]) -> Option<(Message, Vec<Problem>)> {
    let problem = |it: &Trouble| Problem {
        name: it.name.to_owned(),
        node: it.node.clone(),
        resource: it.resource.clone(),
        what: it.what.clone(),
    };
    let all: Vec<Problem> = status.troubles.iter().map(problem).collect();
    let causes: Vec<_> = status.causes().filter(|it| !problem(it).is_among(reported)).collect();
    // A problem that has become the consequence of another one is not over.
    let (mut current, resolved): (Vec<Problem>, Vec<Problem>) =
        reported.iter().cloned().partition(|it| it.is_among(&all));
    let new: Vec<Problem> = causes.iter().map(|it| problem(it)).collect();
    // That one problem has ended is no news while the pair is still degraded.
    if new.is_empty() && (resolved.is_empty() || !all.is_empty()) {
        return None;
    }
    let subject = format!("{cluster}: {}", new.first().map_or("healthy again", |first| &first.what));
    let mut text = format!("{cluster} is {}.\n", if all.is_empty() { "healthy again" } else { "degraded" });
    for trouble in causes {
        let _ = writeln!(text, "\nNew: {} [{}]", trouble.what, trouble.name);
        for mend in &trouble.mend {
            let place = if mend.on == "here" { "where you run hapair".to_owned() } else { format!("on {}", mend.on) };
            let command = mend.command.replace(&format!(" {PAIR_OPTIONS}"), "");
            let _ = writeln!(text, "  {place}: {command}\n    risk: {}", mend.risk);
        }
    }
    for (word, problem) in current.iter().map(|it| ("Still", it)).chain(resolved.iter().map(|it| ("Over", it))) {
        let _ = writeln!(text, "\n{word}: {}", problem.what);
    }
    current.extend(new.iter().cloned());
    let (cluster, from) = (cluster.to_owned(), from.to_owned());
    Some((Message { cluster, from, healthy: all.is_empty(), subject, text, new, resolved }, current))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::status::tests::{GOOD, MOUNTS, answers, node, view};

    fn status(standby: bool) -> ClusterStatus {
        let mut node = node(GOOD, MOUNTS);
        let mut view = view();
        view.nodes[1].standby = standby;
        node.cluster = Ok(view);
        ClusterStatus::judge(&answers(), [Ok(node.clone()), Ok(node)])
    }

    #[test]
    fn only_one_node_has_the_turn_until_it_gives_it_back_or_is_overdue() {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().expect("a folder");
        let script = TURN.replace("/run/hapair", &folder.path().to_string_lossy());
        let turn = |words: &str| Local::new().exec(&Cmd::write_sh(&script, words.split(' '))).expect("an output").ok();
        let asked = ["a 150", "b 150", "b end", "b 150", "a 150", "a end", "b 150", "a 150", "a 0"];
        assert_eq!(asked.map(turn), [true, false, true, false, true, true, true, false, true]);
    }

    #[test]
    fn a_vm_that_is_being_added_or_removed_is_no_news_unless_that_run_has_died() {
        let what = "web is in the answers file but not in the CIB".to_owned();
        let missing = Trouble { name: "vm-missing", what, ..status(true).troubles.remove(0) };
        let lock = |command: &str, age: u64| Held { owner: String::new(), who: crate::run::lock::who(command), age };
        let locks = [
            lock("vm remove web", 5),
            lock("vm add web", 5),
            lock("vm add web", 900),
            lock("vm add web2", 5),
            lock("update", 5),
        ];
        assert_eq!(locks.map(|lock| is_expected(&missing, &lock)), [true, true, false, false, false]);
    }

    #[test]
    fn one_cause_makes_one_message_and_its_end_another() {
        assert!(changes("pair", "a", &status(false), &[]).is_none());
        let (message, reported) = changes("pair", "a", &status(true), &[]).expect("an alert");
        assert!(
            message.subject.starts_with("pair: node2 is in standby") && message.text.contains("crm_standby"),
            "{message:?}"
        );
        assert!(changes("pair", "b", &status(true), &reported).is_none());
        let (message, reported) = changes("pair", "b", &status(false), &reported).expect("the recovery");
        assert!(message.healthy && message.resolved.len() == 1 && reported.is_empty(), "{message:?}");
    }
}
