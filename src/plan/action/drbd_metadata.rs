//! Creates DRBD's metadata on the backing devices: once, and without destroying data unless the user has consented.

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};

use super::given::{in_words, number};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::device::{self, Device, DeviceContent, Evidence, Target};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{Act, ByHand, NodeValue, ProbeOutputs, State, WriteCommand, output_of};

/// The metadata of a resource on both nodes' devices. The action is pair-wide, because a node that has lost its record
/// of the metadata can recover the record from its peer.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrbdMetadata {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// The backing device of each node.
    pub devices: [String; 2],
    /// Each node's consent to erase its device: the serial or by-id name, or empty.
    #[serde(default)]
    pub erase: [String; 2],
    /// The cluster's name. A file system that belongs to this cluster is never erased.
    pub cluster: String,
    /// DRBD resource, as in its configuration.
    pub resource: String,
    /// The resource's minor number.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// `8.0`, `8.4` or `9`.
    pub dialect: String,
}

/// Takes the arguments of `probe`, and the dialect as `$5`.
const MAKE: &str = include_str!("drbd_metadata/make.sh");
const CREATE: &str = r#"
note making "$(printf '%s\n' "$now" | sed -n 's/^identity=//p')" || exit 1
adm create-md "$resource" || exit $?
sync
record
"#;

const RECORD: &str = r#"
# hapair was interrupted right after create-md: such metadata says that no data was ever written (identifier 4).
if ! adm dump-md "$resource" | grep -qi '0x0000000000000004;'; then
	echo "the metadata on $device was created by an interrupted run of hapair but has been used since; inspect it with: drbdadm dump-md $resource" >&2
	exit 1
fi
record
"#;

/// What is to be done on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
enum MetadataWork {
    Nothing,
    /// hapair created the metadata, and only the node's record of that is lost. The text names who still has the
    /// record.
    Record(String),
    Finish {
        complete: bool,
    },
    Make,
    /// The text describes the data that will be lost.
    Erase(String),
}

impl DrbdMetadata {
    fn target(&self, at: At) -> Target<'_> {
        Target { device: &self.devices[at], resource: &self.resource, minor: Some(self.minor) }
    }

    fn erase(&self, at: At) -> &str {
        self.erase[at].trim()
    }

    fn evaluate_node(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<(Device, MetadataWork), State> {
        let devices = At::BOTH.map(|at| device::parse(&seen.only(at).text()));
        let name = &self.nodes[at];
        let own = &devices[at];
        if let Some((what, next)) = own.unusable() {
            return Err(State::preflight(what, next).only(at, name));
        }
        if !own.block {
            return Err(State::Unknown(format!("{name}: {} is not there yet", own.path)));
        }
        let evidence = evidence(&self.cluster, at, &devices, seen);
        let todo = match own.classify(self.erase(at), &evidence) {
            DeviceContent::Ours => MetadataWork::Nothing,
            DeviceContent::Unrecorded(who) => MetadataWork::Record(who),
            DeviceContent::Interrupted { complete } => MetadataWork::Finish { complete },
            DeviceContent::Empty => MetadataWork::Make,
            DeviceContent::Erasable(what) => MetadataWork::Erase(what),
            DeviceContent::Foreign { what, next } => {
                return Err(State::refused(RefusalKind::Consent, what, next).only(at, name));
            }
        };
        Ok((devices[at].clone(), todo))
    }

    fn todo(&self, seen: &ProbeOutputs<'_>) -> Result<[(Device, MetadataWork); 2], State> {
        combine_results(&self.nodes, At::BOTH.map(|at| self.evaluate_node(at, seen)))
    }

    fn change(&self, at: At, (device, todo): &(Device, MetadataWork)) -> Option<Change> {
        let (node, name, size) = (&self.nodes[at], device.name(), device::bytes(device.size));
        Some(match todo {
            MetadataWork::Nothing => return None,
            MetadataWork::Record(who) => Change::new(format!(
                "record again on {node} that the DRBD metadata on {name} is ours (the record there was lost; known to {who})"
            )),
            MetadataWork::Finish { .. } => {
                Change::new(format!("finish creating DRBD metadata on {name} of {node}, {size}"))
            }
            MetadataWork::Make => Change::new(format!("create DRBD metadata on {name} of {node}, {size}")),
            MetadataWork::Erase(what) => Change::new(format!(
                "ERASE {what} on {node} (named by `erase: {}`), then create DRBD metadata there",
                self.erase(at)
            ))
            .risk(Risk::DestroysData),
        })
    }
}

/// What the peer, the state folder and the cluster's name reveal about a node's device.
pub(super) fn evidence(cluster: &str, at: At, devices: &[Device; 2], seen: &ProbeOutputs<'_>) -> Evidence {
    let peer = &devices[at.peer()];
    let mut uuids: Vec<String> = peer.peer.iter().cloned().collect();
    uuids.extend(seen.memory.drbd[at].iter().cloned());
    Evidence { uuids, cluster: cluster.to_owned(), peer: peer.generation }
}

/// Combines the results of both nodes. Two refusals are merged into one; of two other failures the worse is returned.
pub(super) fn combine_results<T>(nodes: &[String; 2], found: [Result<T, State>; 2]) -> Result<[T; 2], State> {
    match found {
        [Ok(first), Ok(second)] => Ok([first, second]),
        [Err(State::Refused(first)), Err(State::Refused(second))] => {
            Err(State::Refused(first.and(second, nodes.each_ref().map(String::as_str))))
        }
        [Err(State::Unknown(_)), Err(State::Refused(refusal))] => Err(State::Refused(refusal)),
        [Err(state), _] | [_, Err(state)] => Err(state),
    }
}

/// The probe output that is assumed for a script that is run by hand: the device is empty, or contains something that
/// the answers allow to be erased. The real probe runs when the script reaches the step.
pub(super) fn assumed_probe(at: At, target: &Target<'_>, erase: &str) -> NodeValue {
    let holds = if erase.is_empty() { "head=zero\ntail=zero".to_owned() } else { format!("serial={erase}\nhead=data") };
    let (device, node, size) = (target.device, at.index() + 1, device::MIN_SIZE);
    let text = format!("device={device}\nnode={node}\nkind=block\nsize={size}\n{holds}");
    NodeValue { text, at, read: device::probe(target) }
}

impl Act for DrbdMetadata {
    fn title(&self) -> String {
        format!("create DRBD metadata of {} on {}", self.resource, in_words(&self.devices))
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        vec![device::probe(&self.target(at))]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = match self.todo(seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        let changes: Vec<Change> = At::BOTH.into_iter().filter_map(|at| self.change(at, &found[at])).collect();
        let Some(risk) = changes.iter().map(|c| c.risk).max() else { return State::Satisfied };
        let summaries: Vec<&str> = changes.iter().map(|c| c.summary.as_str()).collect();
        State::Drift(Change::new(summaries.join("; ")).risk(risk))
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let told = At::BOTH.map(|at| assumed_probe(at, &self.target(at), self.erase(at)));
        ByHand::when(self, at, told.each_ref().map(|told| vec![output_of(told.text.as_str())]), told.to_vec())
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(format!(
            "DRBD's metadata and everything written since stay on {}: an install with the same answers finds them again. To remove them, run `drbdadm wipe-md` or `wipefs` on each node.",
            self.devices.join(" and ")
        ))
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let mut orders = Vec::new();
        let found = self.todo(seen).map_err(|state| anyhow!("must not be done: {state:?}"))?;
        for (at, (device, todo)) in At::BOTH.into_iter().zip(found) {
            let script = match todo {
                MetadataWork::Nothing => continue,
                MetadataWork::Record(_) => format!("{MAKE}record\n"),
                MetadataWork::Make | MetadataWork::Finish { complete: false } => format!("{MAKE}{CREATE}"),
                MetadataWork::Finish { complete: true } => format!("{MAKE}{RECORD}"),
                MetadataWork::Erase(_) => format!("{MAKE}{}{CREATE}", device::ERASE),
            };
            let more = [self.dialect.as_str(), self.erase(at)];
            orders.push(WriteCommand::new(at, device::guarded(&self.target(at), &device.raw, &script, &more)));
        }
        Ok(orders)
    }
}

#[cfg(test)]
#[path = "drbd_metadata/tests.rs"]
mod tests;
