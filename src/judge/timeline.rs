//! One timeline from the journals of both nodes: what happened to them and to the VMs, with the cause and length of each outage.

pub mod journal;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Serialize;

use self::journal::Sign;
use crate::exit;
use crate::node::At;
use crate::node::named::Outputs;
use crate::run::audit::{Entry, Run, Topic};

/// Microseconds.
const SECOND: i64 = 1_000_000;
/// Both nodes are asked at once, so a smaller difference of their clocks is only that of their answers.
const SKEW: i64 = 5 * SECOND;
/// What both nodes note within this time has happened once. The firmware of a guest also repeats its reset.
const ECHO: i64 = 15 * SECOND;
/// A start that nobody has asked for this soon after the peer was fenced is part of the takeover.
const TAKEOVER: i64 = 600 * SECOND;
const REBOOTED: &str = "vm-rebooted";

/// Why a guest was off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The cluster has stopped it: on request, or because it could not move.
    Stopped,
    /// It has ended unasked.
    Crashed,
    /// It did not answer its check.
    Hung,
    /// A move or a monitor has failed.
    Failure,
    /// Its node has left the cluster.
    NodeLost,
    /// Its node has gone down, and nobody saw when.
    NodeDown,
}

/// The time for which a guest was off, without its own boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Outage {
    /// Why.
    pub cause: Cause,
    /// From when the cluster noticed; with [`Cause::NodeDown`], from the node's last line.
    pub seconds: u64,
}

/// Something that has happened.
#[derive(Debug, Clone, Serialize)]
pub struct Event {
    /// By the clock of the first node that answers.
    pub time: Timestamp,
    /// For programs, such as `vm-started`.
    pub kind: &'static str,
    /// The node that it is about, if it is about one.
    pub node: Option<String>,
    /// The same for a VM.
    pub vm: Option<String>,
    /// As a sentence.
    pub text: String,
    /// The one that a start has ended.
    pub outage: Option<Outage>,
    /// How a run has ended, if that is known.
    pub exit_code: Option<u8>,
    /// Who has caused it, and by what; `None` unless it is about a person.
    #[serde(skip)]
    pub actor: Option<(String, Activity)>,
}

/// What a person has done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// A run that has begun to change something.
    Change,
    /// A run from the web page that was refused, or had nothing to do.
    Attempt,
    /// Anything else on the web page.
    Web(Topic),
}

#[derive(Debug, Default)]
struct Guest {
    host: Option<At>,
    /// What the next stop is for.
    failing: Option<Cause>,
    off: Option<(i64, Cause)>,
    /// It was defined after a node was fenced, and has not run yet.
    is_new: bool,
}

struct Timeline<'a> {
    names: [&'a str; 2],
    guests: BTreeMap<String, Guest>,
    /// When each node has left the cluster, until it gets a guest again. It may boot before its fencing is noted.
    left: [Option<i64>; 2],
    /// When each node was lost and when it was fenced, until the next command.
    fenced: [Option<(i64, i64)>; 2],
    /// Since when each node has not been in the cluster. A peer that boots fences it once more.
    absent: [Option<i64>; 2],
    /// Its journal has ended, and it has not booted since. It may still have run: a power cut loses the last lines.
    is_down: [bool; 2],
    has_journal: [bool; 2],
    /// By the id of each run: the index of its event, and its first entry.
    runs: BTreeMap<String, (usize, Run)>,
    events: Vec<Event>,
}

/// The oldest first. `outputs`: of [`journal::reads`], from each node that answers. `is_vm` tells the VMs from other resources.
pub fn events(names: [&str; 2], outputs: [Option<&Outputs>; 2], is_vm: impl Fn(&str) -> bool) -> Vec<Event> {
    let clocks = outputs.map(|outputs| outputs?["now"].line().parse::<i64>().ok());
    let ahead = clocks[1].zip(clocks[0]).map(|(second, first)| second - first).filter(|it| it.abs() > SKEW);
    let mut signs = Vec::new();
    for (at, ahead) in At::BOTH.into_iter().zip([0, ahead.unwrap_or(0)]) {
        signs.extend(outputs[at].into_iter().flat_map(journal::signs).map(|(time, sign)| (time - ahead, at, sign)));
    }
    signs.retain(|(.., sign)| !matches!(sign, Sign::Result { resource, .. } if !is_vm(resource)));
    signs.sort_by_key(|(time, ..)| *time);
    let mut timeline = Timeline {
        names,
        guests: BTreeMap::new(),
        left: [None; 2],
        fenced: [None; 2],
        absent: [None; 2],
        is_down: [false; 2],
        has_journal: outputs.map(|it| it.is_some()),
        runs: BTreeMap::new(),
        events: Vec::new(),
    };
    for (time, at, sign) in signs {
        timeline.read(time, at, sign);
    }
    timeline.events
}

impl Timeline<'_> {
    fn read(&mut self, time: i64, at: At, sign: Sign) {
        let (names, name) = (self.names, self.names[at]);
        let named = |node: &str| At::BOTH.into_iter().find(|at| names[*at] == node);
        match sign {
            Sign::Booted => {
                self.is_down[at] = false;
                self.add(time, "node-booted", Some(at), None, format!("{name} has booted"));
            }
            Sign::Ended { is_clean } => {
                self.is_down[at] = true;
                self.forget_departure_if_back(at.peer());
                self.lose(at, time, Cause::NodeDown);
                let (kind, text) = if is_clean {
                    ("node-shut-down", format!("{name} has shut down"))
                } else {
                    ("node-down", format!("the journal of {name} breaks off: it lost power or was reset after this"))
                };
                self.add(time, kind, Some(at), None, text);
            }
            Sign::Left(node) if named(&node) == Some(at.peer()) => {
                self.left[at.peer()] = Some(time);
                self.absent[at.peer()] = Some(time);
                self.add(time, "node-left", Some(at.peer()), None, format!("{name} no longer sees {node}"));
            }
            Sign::Joined(node) if named(&node) == Some(at.peer()) => self.absent[at.peer()] = None,
            Sign::Left(_) | Sign::Joined(_) => {}
            Sign::Fenced { victim, failure: Some(why) } => {
                let text = format!("{victim} could not be fenced, so nothing is taken over: {why}");
                self.add(time, "fencing-failed", named(&victim), None, text);
            }
            Sign::Fenced { victim, failure: None } => {
                if let Some(lost) = named(&victim) {
                    if self.left[lost].is_some_and(|left| time - left > TAKEOVER) {
                        self.forget_departure_if_back(lost);
                    }
                    let since = self.left[lost].take().unwrap_or(time);
                    self.fenced[lost] = Some((since, time));
                    self.absent[lost].get_or_insert(since);
                    self.lose(lost, since, Cause::NodeLost);
                }
                self.add(time, "node-fenced", named(&victim), None, format!("{victim} was fenced"));
            }
            Sign::Hung(vm) => {
                self.guests.entry(vm.clone()).or_default().off = Some((time, Cause::Hung));
                let text = format!("{vm} does not answer its check on {name}, so its power is cut");
                self.add(time, "vm-hung", Some(at), Some(vm), text);
            }
            Sign::Rebooted(vm) => {
                let text = format!("{vm} has rebooted itself on {name}");
                self.add(time, REBOOTED, Some(at), Some(vm), text);
            }
            Sign::Ups(state) => {
                self.add(time, "ups", Some(at), None, format!("the UPS of {name} is {state}"));
            }
            Sign::Audit(Entry::Run(run)) => self.run(time, &run),
            Sign::Audit(Entry::Web { user, topic, text }) => {
                let event = self.push(time, "web", Some(at), None, format!("on the page of {name}: {text}"));
                event.actor = Some((user, Activity::Web(topic)));
            }
            Sign::Web(text) => self.add(time, "web", Some(at), None, format!("on the page of {name}: {text}")),
            Sign::Run { host, command, author } => {
                self.end_takeover(&command);
                let by = author.map(|author| format!(", by {author}")).unwrap_or_default();
                self.add(time, "run", None, None, format!("run on {host}: {command}{by}"));
            }
            Sign::Result { operation, resource, .. } if operation == "probe" => self.probed(at, resource),
            Sign::Result { operation, resource, failure } => self.result(time, at, &operation, resource, failure),
        }
    }

    /// All entries of a run, from both nodes, make one event. The first entry gives its time and its command, and the last its result.
    fn run(&mut self, time: i64, entry: &Run) {
        let exit_code = entry.exit_code;
        if !self.runs.contains_key(&entry.id) {
            let activity = if exit_code.is_none() { Activity::Change } else { Activity::Attempt };
            if activity == Activity::Change {
                self.end_takeover(&entry.command);
            }
            let person = entry.author.split(' ').next().unwrap_or_default().to_owned();
            self.runs.insert(entry.id.clone(), (self.events.len(), entry.clone()));
            self.push(time, "run", None, None, String::new()).actor = Some((person, activity));
        }
        let (index, Run { host, command, author, .. }) = &self.runs[&entry.id];
        let event = &mut self.events[*index];
        event.exit_code = exit_code.or(event.exit_code);
        let result = match event.exit_code {
            None => "no result (still running, or cut off)".to_owned(),
            Some(exit::DONE) => "done".to_owned(),
            Some(exit::INTERRUPTED) => "interrupted".to_owned(),
            Some(code) => format!("failed with exit code {code}"),
        };
        event.text = format!("run on {host}: {command}, by {author}: {result}");
    }

    /// A start that follows a command is no longer part of a takeover. But `recover` continues one, and may be run again after it has
    /// confirmed the fencing.
    fn end_takeover(&mut self, command: &str) {
        if !command.starts_with("hapair recover") {
            self.fenced = [None; 2];
        }
    }

    /// A node that has rejoined may still be fenced for having left, but only soon, and by the peer that saw it leave.
    fn forget_departure_if_back(&mut self, at: At) {
        if self.absent[at].is_none() {
            self.left[at] = None;
        }
    }

    /// An install proves the fencing, and then defines the VMs: their first start is no takeover. A node probes each new resource, but
    /// also all old ones when it boots, so only a VM that neither journal knows is new.
    fn probed(&mut self, at: At, vm: String) {
        if self.fenced[at.peer()].is_some() && self.has_journal[at.peer()] {
            self.guests.entry(vm).or_insert(Guest { is_new: true, ..Guest::default() });
        }
    }

    /// The guests of a node are off. The peer knows better when than the node's own last line.
    fn lose(&mut self, at: At, time: i64, cause: Cause) {
        for guest in self.guests.values_mut().filter(|guest| guest.host == Some(at)) {
            if guest.off.is_none_or(|(_, known)| known == Cause::NodeDown && cause == Cause::NodeLost) {
                guest.off = Some((time, cause));
            }
        }
    }

    fn result(&mut self, time: i64, at: At, operation: &str, vm: String, failure: Option<String>) {
        let (name, peer) = (self.names[at], self.names[at.peer()]);
        let guest = self.guests.entry(vm.clone()).or_default();
        // Only the victim's journal may have the start that was there. A start that fails does not change why the guest is off.
        if operation == "start"
            && !guest.is_new
            && let Some((lost, _)) = self.fenced[at.peer()].filter(|(_, fenced)| time - fenced < TAKEOVER)
        {
            let last_chance = self.absent[at.peer()].unwrap_or(lost);
            let known = guest.off.filter(|(since, _)| self.has_journal[at.peer()] || *since >= last_chance);
            guest.off = known.or(Some((lost, Cause::NodeLost)));
        }
        let (kind, text) = match (operation, failure) {
            ("start", None) => {
                let outage =
                    guest.off.map(|(since, cause)| Outage { cause, seconds: ((time - since) / SECOND).unsigned_abs() });
                self.left[at] = None;
                *guest = Guest { host: Some(at), ..Guest::default() };
                self.add(time, "vm-started", Some(at), Some(vm.clone()), format!("{vm} was started on {name}"));
                if let Some(event) = self.events.last_mut() {
                    event.outage = outage;
                }
                return;
            }
            // The source's result comes first, and either node may have lost its line.
            ("migrate_to" | "migrate_from", None) => {
                let target = if operation == "migrate_to" { at.peer() } else { at };
                self.left[target] = None;
                if guest.host.replace(target) != Some(target) {
                    guest.off = self.is_down[target].then_some((time, Cause::NodeDown));
                    let text = format!("{vm} has moved to {} while it ran", self.names[target]);
                    self.add(time, "vm-moved", Some(target), Some(vm), text);
                }
                return;
            }
            // After a move or a failure, the cluster also stops what no longer runs.
            ("stop", None) if guest.off.is_some() || guest.host == Some(at.peer()) => return,
            ("stop", None) => {
                guest.off = Some((time, guest.failing.take().unwrap_or(Cause::Stopped)));
                ("vm-stopped", format!("{vm} was stopped on {name}"))
            }
            (_, Some(why)) if journal::is_crash(operation, &why) => {
                if guest.off.is_some() {
                    return;
                }
                guest.off = Some((time, Cause::Crashed));
                ("vm-crashed", format!("{vm} has crashed or powered itself off on {name}"))
            }
            (_, Some(why)) => {
                guest.failing = Some(Cause::Failure);
                let what = match operation {
                    "migrate_to" => format!("the move of {vm} to {peer}"),
                    "migrate_from" => format!("the move of {vm} to {name}"),
                    _ => format!("the {operation} of {vm} on {name}"),
                };
                ("vm-failed", format!("{what} has failed: {why}"))
            }
            (_, None) => return,
        };
        self.add(time, kind, Some(at), Some(vm), text);
    }

    fn add(&mut self, micros: i64, kind: &'static str, at: Option<At>, vm: Option<String>, text: String) {
        let mut recent = self.events.iter().rev().take_while(|event| micros - event.time.as_microsecond() < ECHO);
        if (vm.is_none() || kind == REBOOTED) && recent.any(|event| event.text == text) {
            return;
        }
        self.push(micros, kind, at, vm, text);
    }

    /// Like [`Timeline::add`], for what is known to be no echo.
    fn push(
        &mut self,
        micros: i64,
        kind: &'static str,
        at: Option<At>,
        vm: Option<String>,
        text: String,
    ) -> &mut Event {
        let (time, node) =
            (Timestamp::from_microsecond(micros).unwrap_or_default(), at.map(|at| self.names[at].to_owned()));
        let index = self.events.len();
        self.events.push(Event { time, kind, node, vm, text, outage: None, exit_code: None, actor: None });
        &mut self.events[index]
    }
}
