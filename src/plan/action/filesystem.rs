//! The cluster file system on the DRBD device: created once, on the first node, and never over existing data.

use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::given::number;
use super::shared_file::STAYS;
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::device::{self, Consent, Device, Target, bytes};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{Act, ByHand, NodeValue, ProbeOutputs, State, WriteCommand, output_of};

/// OCFS2, with a slot for each node that may mount it.
///
/// The consent in the answers (`erase`) covers the content of the DRBD device only under three conditions: consent is
/// given for both nodes (the data is on both), hapair has not already used it to erase what the devices contained
/// before DRBD, and hapair has never created a file system here. Otherwise the user has to erase the data by hand.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Filesystem {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// DRBD device.
    pub device: String,
    /// Backing device of each node.
    pub backing: [String; 2],
    /// Consent of each node: serial or by-id name, or empty.
    #[serde(default)]
    pub erase: [String; 2],
    /// Label: the cluster's name.
    pub label: String,
    /// The cluster's name for o2cb: letters and digits only.
    pub cluster: String,
    /// `o2cb`, or empty if the tools are too old to store it (before 1.6).
    #[serde(default)]
    pub stack: String,
    /// The number of nodes that may mount the file system.
    #[serde(deserialize_with = "number")]
    pub slots: u32,
    /// DRBD resource, for the record of what was made.
    pub resource: String,
}

/// Reads what is known about the file system, and the names of the backing device.
const SUPER: &str = include_str!("filesystem/read.sh");
/// The script that creates the file system. Its header describes the arguments.
const MAKE: &str = include_str!("filesystem/make.sh");

/// What `debugfs.ocfs2 -R "stats -h"` reports, and hapair's own records.
#[derive(Debug, Default)]
struct Superblock {
    label: String,
    uuid: String,
    stack: String,
    cluster: String,
    slots: u32,
    making: Option<String>,
    made: Option<String>,
    tools: bool,
    /// Consents that hapair has used here.
    used: Vec<String>,
    /// The backing devices have been erased, so any data left between their first and last MiB is old too.
    erased: bool,
}

impl Superblock {
    fn parse(text: &str) -> Superblock {
        let mut s = Superblock { tools: true, ..Superblock::default() };
        for line in text.lines() {
            if let Some((key, value)) = line.split_once('=') {
                match key {
                    "ocfs2-making" => s.making = Some(value.trim().to_owned()),
                    "ocfs2-made" => s.made = Some(value.trim().to_owned()),
                    "tools" => s.tools = false,
                    "used" => s.used.push(value.trim().to_owned()),
                    "erased" => s.erased = true,
                    _ => {}
                }
            }
            if let Some((key, value)) = line.trim().split_once(": ") {
                let value = value.trim();
                match key {
                    "Label" => value.clone_into(&mut s.label),
                    "UUID" => s.uuid = normalize_uuid(value),
                    "Cluster stack" => value.clone_into(&mut s.stack),
                    "Cluster name" => value.clone_into(&mut s.cluster),
                    "Max Node Slots" => s.slots = value.parse().unwrap_or(0),
                    _ => {}
                }
            }
        }
        s
    }

    /// Whether this file system is left over from an interrupted mkfs. If the tools don't accept a UUID, the label
    /// decides. That is safe because nothing is mounted before the file system is recorded as complete.
    fn half_made(&self, label: &str) -> bool {
        match self.making.as_deref() {
            Some("unknown") => self.made.as_ref() != Some(&self.uuid) && self.label == label,
            making => making == Some(self.uuid.as_str()),
        }
    }
}

fn normalize_uuid(uuid: &str) -> String {
    uuid.chars().filter(char::is_ascii_hexdigit).collect::<String>().to_uppercase()
}

impl Filesystem {
    fn target(&self) -> Target<'_> {
        Target { device: &self.device, resource: &self.resource, minor: None }
    }

    fn erase(&self, at: At) -> &str {
        self.erase[at].trim()
    }

    fn seen(at: At, seen: &ProbeOutputs<'_>) -> (Device, Superblock) {
        let [probe, superblock] = seen.of(at);
        (device::parse(&probe.text()), Superblock::parse(&superblock.text()))
    }

    /// Returns a refusal if the consent in the answers does not cover the content of the DRBD device. `what` describes
    /// that content.
    fn not_covered(&self, what: &str, seen: &ProbeOutputs<'_>) -> Option<State> {
        let [_probe, superblock] = seen.of_both();
        let refuse = |why: String, next| Some(State::refused(RefusalKind::Consent, format!("{what}; {why}"), next));
        let by_hand = format!(
            "inspect it; if it may be lost, run `wipefs -a {0} && dd if=/dev/zero of={0} bs=1M` on {1}, then continue",
            self.device,
            self.nodes[At::First]
        );
        if At::BOTH.into_iter().any(|at| Self::seen(at, seen).1.made.is_some()) || seen.memory.ocfs2.is_some() {
            let why = "hapair has already created a file system here, so `erase` does not cover what came later";
            return refuse(why.to_owned(), by_hand);
        }
        let mut missing = Vec::new();
        for at in At::BOTH {
            let text = superblock[at].text();
            // Only the identities of the backing device matter: its content belongs to DRBD.
            let disk = device::parse(text.split_once("=== backing\n").map_or("", |(_, part)| part));
            let (node, erase) = (&self.nodes[at], self.erase(at));
            match disk.consented(erase) {
                Consent::Given if Self::seen(at, seen).1.used.iter().any(|used| used == erase) => {
                    let why = format!(
                        "the consent `erase: {erase}` of {node} is used up: it was for what {} held before DRBD",
                        self.backing[at]
                    );
                    return refuse(why, by_hand);
                }
                Consent::Given => {}
                Consent::Missing(why) | Consent::Spent(why) if !why.is_empty() => {
                    return refuse(format!("{node}: {why}"), format!("{node}: {}", disk.how_to_consent()));
                }
                Consent::Missing(_) | Consent::Spent(_) => missing.push(format!("{node}: {}", disk.how_to_consent())),
            }
        }
        (!missing.is_empty()).then(|| State::refused(RefusalKind::Consent, what, missing.join("\n")))
    }

    /// Evaluates a complete OCFS2 file system: satisfied if it matches this cluster, otherwise refused.
    fn evaluate_ocfs2(&self, node: &str, s: &Superblock) -> State {
        let found = format!("{} on {node} holds OCFS2 labelled \"{}\" (UUID {})", self.device, s.label, s.uuid);
        let by_hand = format!(
            "inspect what it holds; if it may be lost, run `wipefs -a {}` on {node}, then continue",
            self.device
        );
        if s.label != self.label {
            return State::refused(RefusalKind::Consent, format!("{found}, not \"{}\"", self.label), by_hand);
        }
        // "classic o2cb" carries no name; it belongs to whatever cluster runs.
        let named = !self.stack.is_empty() && !s.stack.is_empty() && !s.stack.starts_with("classic");
        if named && (s.stack != self.stack || s.cluster != self.cluster) {
            return State::preflight(
                format!(
                    "{found} for the cluster \"{}\" with the stack {}, not \"{}\" with {}",
                    s.cluster, s.stack, self.cluster, self.stack
                ),
                format!(
                    "run `tunefs.ocfs2 --update-cluster-stack {}` on {node} while it is not mounted anywhere, then continue",
                    self.device
                ),
            );
        }
        if s.slots < self.slots {
            return State::preflight(
                format!("{found} with slots for only {} node(s)", s.slots),
                format!(
                    "run `tunefs.ocfs2 -N {} {}` on {node} while it is not mounted anywhere, then continue",
                    self.slots, self.device
                ),
            );
        }
        State::Satisfied
    }
}

impl Act for Filesystem {
    fn title(&self) -> String {
        format!("create OCFS2 on {}", self.device)
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        vec![
            device::probe(&self.target()),
            Cmd::read_sh(&format!("{}{SUPER}", device::PROBE), [&self.device, &self.resource, &self.backing[at]]),
        ]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        // The first node creates the file system. If only the second node is Primary, an existing file system can be
        // read there.
        let usable = |at: &At| {
            let (d, _) = Self::seen(*at, seen);
            d.block && !d.unreadable
        };
        let Some(at) = At::BOTH.into_iter().find(usable) else {
            return State::Unknown(format!("{} can't be read yet: it is not Primary", self.device));
        };
        let (d, s) = Self::seen(at, seen);
        let (device, node, size) = (&self.device, &self.nodes[at], bytes(d.size));
        let ocfs2 = d.signatures.iter().any(|sig| sig.kind == "ocfs2") || s.slots > 0;
        let interrupted = s.making.as_ref().is_some_and(|uuid| s.made.as_ref() != Some(uuid));
        if ocfs2 && !s.tools {
            return State::Unknown("ocfs2-tools is not installed yet".into());
        }
        let own = ocfs2 && (s.label == self.label || s.made.as_deref().is_some_and(|made| made == s.uuid));
        let half = s.half_made(&self.label);
        if own && !(interrupted && half) {
            return self.evaluate_ocfs2(node, &s);
        }
        if !d.uses.is_empty() {
            return State::preflight(
                format!("{device} on {node} ({size}) is in use: {}", d.uses.join(", ")),
                "free it, then continue; hapair never takes a device that is in use",
            );
        }
        let other = d.signatures.iter().any(|sig| sig.kind != "ocfs2") || (ocfs2 && !half);
        let rest = d.head || (!s.erased && (d.middle || d.tail));
        if other || (rest && !interrupted) {
            let content = d.content();
            return self.not_covered(&format!("{device} on {node} ({size}) holds {content}"), seen).unwrap_or_else(
                || {
                    let change = Change::new(format!(
                        "ERASE {content} on {device} ({size}, both nodes name their disks), then create OCFS2 there"
                    ));
                    State::Drift(change.risk(Risk::DestroysData))
                },
            );
        }
        if at == At::Second {
            let first = &self.nodes[At::First];
            return State::Unknown(format!("{device} can't be read on {first} yet: it is not Primary"));
        }
        if interrupted {
            return State::drift(format!("create OCFS2 on {device} again, because mkfs was interrupted"));
        }
        State::drift(format!("create OCFS2 \"{}\" on {device} ({size}, {} slots)", self.label, self.slots))
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let text = format!("device={}\nkind=block\nsize={}\nhead=zero\ntail=zero", self.device, device::MIN_SIZE);
        let told = NodeValue { text: text.clone(), at: At::First, read: device::probe(&self.target()) };
        ByHand::when(self, at, [vec![output_of(text)], Vec::new()], vec![told])
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(STAYS.to_owned())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let (d, _) = Self::seen(At::First, seen);
        if !d.block || !d.uses.is_empty() {
            bail!("{} can't be formatted on {}", self.device, self.nodes[At::First]);
        }
        // The type `vmstore` exists only in tools that know cluster stacks; versions 1.3 and 1.4 have only `mail` and
        // `datafiles`.
        let usage = if self.stack.is_empty() { "" } else { "vmstore" };
        let consent = match self.evaluate(At::First, seen) {
            State::Drift(change) if change.risk == Risk::DestroysData => self.erase(At::First),
            State::Drift(_) => "",
            other => bail!("must not be done: {other:?}"),
        };
        let more = [self.label.as_str(), &self.cluster, &self.stack, &self.slots.to_string(), usage, consent];
        let script = MAKE.replace("#ERASE#", device::ERASE);
        let cmd = device::guarded(&self.target(), &d.raw, &script, &more).timeout(Duration::from_secs(3600));
        Ok(vec![WriteCommand::new(At::First, cmd)])
    }
}

#[cfg(test)]
#[path = "filesystem/tests.rs"]
mod tests;
