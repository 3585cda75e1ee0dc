//! One timeline from the journals of both nodes: what happened to them and to the VMs, with the cause and length of each outage.

pub mod journal;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Serialize;

use self::journal::LogEvent;
use crate::exit;
use crate::node::At;
use crate::node::named::Outputs;
use crate::run::audit::{Entry, Run, Topic};

/// One second in microseconds, the unit of all times in this module.
const SECOND: i64 = 1_000_000;
/// Clock differences up to this value are ignored. Both nodes are queried in parallel, so a smaller difference only
/// reflects their response times.
const SKEW: i64 = 5 * SECOND;
/// Identical events within this interval count as one: both nodes log the same event, and a guest's firmware repeats
/// its reset.
const DUPLICATE_WINDOW: i64 = 15 * SECOND;
/// A VM start that no command requested counts as part of the failover if it comes this soon after the peer was fenced.
const FAILOVER_WINDOW: i64 = 600 * SECOND;
const REBOOTED: &str = "vm-rebooted";

/// Why a guest was off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The cluster stopped the guest, on request or because live migration was not possible.
    Stopped,
    /// The guest terminated unexpectedly.
    Crashed,
    /// The guest did not answer its health check.
    Hung,
    /// A live migration or a monitor operation failed.
    Failure,
    /// The guest's node left the cluster.
    NodeLost,
    /// The guest's node went down at an unknown time.
    NodeDown,
}

/// A period during which a guest was off, not counting the guest's own boot time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Outage {
    pub cause: Cause,
    /// Counted from when the cluster noticed the failure; with [`Cause::NodeDown`], from the node's last journal entry.
    pub seconds: u64,
}

/// An entry of the timeline.
#[derive(Debug, Clone, Serialize)]
pub struct Event {
    /// By the clock of the first node that answers.
    pub time: Timestamp,
    /// Machine-readable event type, such as `vm-started`.
    pub kind: &'static str,
    /// The affected node, if any.
    pub node: Option<String>,
    /// The affected VM, if any.
    pub vm: Option<String>,
    /// Human-readable description.
    pub text: String,
    /// For a VM start: the outage that the start ended.
    pub outage: Option<Outage>,
    /// For a hapair run: the exit code, if known.
    pub exit_code: Option<u8>,
    /// The user who caused the event, and the kind of activity; `None` if no user caused the event.
    #[serde(skip)]
    pub actor: Option<(String, Activity)>,
}

/// The kind of a user's activity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// A run that started to change something.
    Change,
    /// A run from the web page that was refused, or had nothing to do.
    Attempt,
    /// Anything else on the web page.
    Web(Topic),
}

#[derive(Debug, Default)]
struct Guest {
    host: Option<At>,
    /// The cause to record at the guest's next stop.
    failing: Option<Cause>,
    off: Option<(i64, Cause)>,
    /// The guest was defined after a node was fenced, and has not run yet.
    is_new: bool,
}

struct Timeline<'a> {
    names: [&'a str; 2],
    guests: BTreeMap<String, Guest>,
    /// When each node left the cluster; cleared when the node runs a guest again. A node may boot before its fencing is
    /// logged.
    left: [Option<i64>; 2],
    /// When each node was lost and when it was fenced; cleared by the next hapair command.
    fenced: [Option<(i64, i64)>; 2],
    /// Since when each node has been out of the cluster. A peer that boots fences an absent node again.
    absent: [Option<i64>; 2],
    /// Whether each node's journal has ended without a later boot. The node may have run for longer, because a power
    /// failure loses the last journal entries.
    is_down: [bool; 2],
    has_journal: [bool; 2],
    /// For each run id: the index of the run's event, and the run's first audit entry.
    runs: BTreeMap<String, (usize, Run)>,
    events: Vec<Event>,
}

/// Builds the timeline, oldest event first. `outputs` are the results of [`journal::reads`] from each reachable node.
/// `is_vm` distinguishes VMs from other resources.
pub fn events(names: [&str; 2], outputs: [Option<&Outputs>; 2], is_vm: impl Fn(&str) -> bool) -> Vec<Event> {
    let clocks = outputs.map(|outputs| outputs?["now"].line().parse::<i64>().ok());
    let ahead = clocks[1].zip(clocks[0]).map(|(second, first)| second - first).filter(|it| it.abs() > SKEW);
    let mut signs = Vec::new();
    for (at, ahead) in At::BOTH.into_iter().zip([0, ahead.unwrap_or(0)]) {
        signs
            .extend(outputs[at].into_iter().flat_map(journal::log_events).map(|(time, sign)| (time - ahead, at, sign)));
    }
    signs.retain(|(.., sign)| !matches!(sign, LogEvent::Result { resource, .. } if !is_vm(resource)));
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
    fn read(&mut self, time: i64, at: At, sign: LogEvent) {
        let (names, name) = (self.names, self.names[at]);
        let named = |node: &str| At::BOTH.into_iter().find(|at| names[*at] == node);
        match sign {
            LogEvent::Booted => {
                self.is_down[at] = false;
                self.add(time, "node-booted", Some(at), None, format!("{name} has booted"));
            }
            LogEvent::Ended { is_clean } => {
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
            LogEvent::Left(node) if named(&node) == Some(at.peer()) => {
                self.left[at.peer()] = Some(time);
                self.absent[at.peer()] = Some(time);
                self.add(time, "node-left", Some(at.peer()), None, format!("{name} no longer sees {node}"));
            }
            LogEvent::Joined(node) if named(&node) == Some(at.peer()) => self.absent[at.peer()] = None,
            LogEvent::Left(_) | LogEvent::Joined(_) => {}
            LogEvent::Fenced { victim, failure: Some(why) } => {
                let text = format!("{victim} could not be fenced, so nothing is taken over: {why}");
                self.add(time, "fencing-failed", named(&victim), None, text);
            }
            LogEvent::Fenced { victim, failure: None } => {
                if let Some(lost) = named(&victim) {
                    if self.left[lost].is_some_and(|left| time - left > FAILOVER_WINDOW) {
                        self.forget_departure_if_back(lost);
                    }
                    let since = self.left[lost].take().unwrap_or(time);
                    self.fenced[lost] = Some((since, time));
                    self.absent[lost].get_or_insert(since);
                    self.lose(lost, since, Cause::NodeLost);
                    if !self.has_journal[lost] {
                        // A new guest may have started on that node.
                        self.guests.values_mut().for_each(|guest| guest.is_new = false);
                    }
                }
                self.add(time, "node-fenced", named(&victim), None, format!("{victim} was fenced"));
            }
            LogEvent::Hung(vm) => {
                self.guests.entry(vm.clone()).or_default().off = Some((time, Cause::Hung));
                let text = format!("{vm} does not answer its check on {name}, so its power is cut");
                self.add(time, "vm-hung", Some(at), Some(vm), text);
            }
            LogEvent::Rebooted(vm) => {
                let text = format!("{vm} has rebooted itself on {name}");
                self.add(time, REBOOTED, Some(at), Some(vm), text);
            }
            LogEvent::State { event, subject, state } => {
                self.add(time, event, Some(at), None, format!("{subject} of {name} is {state}"));
            }
            LogEvent::Audit(Entry::Run(run)) => self.run(time, &run),
            LogEvent::Audit(Entry::Web { user, topic, text }) => {
                let event = self.push(time, "web", Some(at), None, format!("on the page of {name}: {text}"));
                event.actor = Some((user, Activity::Web(topic)));
            }
            LogEvent::Web(text) => self.add(time, "web", Some(at), None, format!("on the page of {name}: {text}")),
            LogEvent::Run { host, command, author } => {
                self.end_failover(&command);
                let by = author.map(|author| format!(", by {author}")).unwrap_or_default();
                self.add(time, "run", None, None, format!("run on {host}: {command}{by}"));
            }
            LogEvent::Result { operation, resource, .. } if operation == "probe" => self.probed(at, resource),
            LogEvent::Result { operation, resource, failure } => self.result(time, at, &operation, resource, failure),
        }
    }

    /// Merges all audit entries of a run, from both nodes, into one event. The first entry gives the time and the
    /// command, and the last entry gives the result.
    fn run(&mut self, time: i64, entry: &Run) {
        let exit_code = entry.exit_code;
        if !self.runs.contains_key(&entry.id) {
            let activity = if exit_code.is_none() { Activity::Change } else { Activity::Attempt };
            if activity == Activity::Change {
                self.end_failover(&entry.command);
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

    /// Ends the current failover, because a VM start that follows a hapair command is not part of the failover. The
    /// exception is `recover`, which continues a failover and may be run again after it has confirmed the fencing.
    fn end_failover(&mut self, command: &str) {
        if !command.starts_with("hapair recover") {
            self.fenced = [None; 2];
        }
    }

    /// Forgets when a node left if the node has rejoined. A rejoined node may still be fenced for having left, but only
    /// soon afterwards, and only by the peer that saw it leave.
    fn forget_departure_if_back(&mut self, at: At) {
        if self.absent[at].is_none() {
            self.left[at] = None;
        }
    }

    /// Marks a VM as new, so that its first start does not count as a failover: an install tests fencing and then
    /// defines the VMs. A node probes each new resource, but also all existing resources when it boots, so a VM is new
    /// only if neither journal has mentioned it before. If the peer's journal is missing, the peer must have rejoined
    /// before the probe, because a failover would not have waited for the peer.
    fn probed(&mut self, at: At, vm: String) {
        let peer = at.peer();
        if self.fenced[peer].is_some() && (self.has_journal[peer] || self.absent[peer].is_none()) {
            self.guests.entry(vm).or_insert(Guest { is_new: true, ..Guest::default() });
        }
    }

    /// Marks the guests of a node as off. The time at which the peer lost the node is preferred to the time of the
    /// node's last journal entry.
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
        // The guest's earlier start on the fenced node may be logged only in that node's journal. A failed start does
        // not change why the guest is off.
        if operation == "start"
            && !guest.is_new
            && let Some((lost, _)) = self.fenced[at.peer()].filter(|(_, fenced)| time - fenced < FAILOVER_WINDOW)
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
            // The source node's result comes first, and either node may have lost its journal entry.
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
            // After a live migration or a failure, the cluster also stops guests that are not running any more.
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
        let mut recent =
            self.events.iter().rev().take_while(|event| micros - event.time.as_microsecond() < DUPLICATE_WINDOW);
        if (vm.is_none() || kind == REBOOTED) && recent.any(|event| event.text == text) {
            return;
        }
        self.push(micros, kind, at, vm, text);
    }

    /// Like [`Timeline::add`], but without the check for duplicates.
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
