//! The VMs' disks on both nodes: a thin volume each, with DRBD's metadata, created once.

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};

use super::given::words;
use crate::node::{At, Cmd};
use crate::pair::device::bytes;
use crate::pair::lvm::{self, GROUP, Lvm, POOL};
use crate::plan::action::{Act, ByHand, ProbeOutputs, State, WriteCommand, output_of};

/// A pair-wide action, because the two sides of a mirror must have the same size.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ThinVolumes {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// The name and the size in MiB of each volume, separated by white space: `vm-web 1025 vm-db 2049`.
    #[serde(deserialize_with = "words")]
    pub volumes: Vec<String>,
    /// Names of the volumes to which an image is copied afterwards.
    #[serde(default, deserialize_with = "words")]
    pub filled: Vec<String>,
}

/// A volume that has to be created on a node, or that has to get its metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
struct MissingVolume {
    at: At,
    name: String,
    bytes: u64,
    /// An image is to be copied to the volume, because neither node has its data yet.
    filled: bool,
}

/// Creates the volumes and their DRBD metadata. A volume keeps the tag `$3` until its metadata is complete. Nothing has
/// written to a volume with that tag, so an interrupted run is simply repeated. DRBD refuses to create metadata on a
/// device that it is using.
const MAKE: &str = r#"
# $1 volume group, $2 pool, $3 tag; then NAME BYTES TAG of each, where TAG may be empty
export LVM_SUPPRESS_FD_WARNINGS=1
group=$1 pool=$2 tag=$3
shift 3
while [ $# -ge 3 ]; do
	if ! lvs "$group/$1" >/dev/null 2>&1; then
		lvcreate -q -y -V "$2b" --thinpool "$group/$pool" -n "$1" --addtag "$tag" ${3:+--addtag "$3"} || exit 1
	fi
	case $1 in
	*+volume_*) drbdadm create-md --force "${1%+volume_*}/${1##*+volume_}" </dev/null || exit 1 ;;
	# The only volume, or the first.
	*) drbdadm create-md --force "$1/0" </dev/null || exit 1 ;;
	esac
	lvchange -q --deltag "$tag" "$group/$1" || exit 1
	shift 3
done
sync
"#;

impl ThinVolumes {
    /// Leaves out the volumes of all other VMs.
    pub fn keep_only(&mut self, vm: &str) {
        let is_own =
            |volume: &&[String]| volume[0].split('+').next().and_then(|name| name.strip_prefix("vm-")) == Some(vm);
        self.volumes = self.volumes.chunks_exact(2).filter(is_own).flatten().cloned().collect();
    }

    fn wanted(&self) -> Vec<(String, u64)> {
        self.volumes.chunks_exact(2).map(|pair| (pair[0].clone(), pair[1].parse::<u64>().unwrap_or(0) << 20)).collect()
    }

    fn missing(&self, seen: &ProbeOutputs<'_>) -> Result<Vec<MissingVolume>, State> {
        let found = At::BOTH.map(|at| Lvm::parse(seen.only(at)));
        for at in At::BOTH {
            if found[at].pool().is_none() {
                return Err(State::Unknown(format!("{}: the thin pool does not exist yet", self.nodes[at])));
            }
        }
        let mut missing = Vec::new();
        for (name, asked) in self.wanted() {
            if found.iter().any(|lvm| lvm.volume(&name).is_some_and(|volume| volume.has_tag(lvm::CLONING))) {
                return Err(State::preflight(
                    format!("{GROUP}/{name} is left of a clone that was interrupted, and its two copies may differ"),
                    format!("run that `hapair vm clone` again, or delete it on both nodes: lvremove {GROUP}/{name}"),
                ));
            }
            let there = found.each_ref().map(|lvm| lvm.volume(&name).filter(|volume| !volume.is_new()));
            if let [Some(first), Some(second)] = there
                && first.bytes != second.bytes
            {
                return Err(self.unequal(&name, [first.bytes, second.bytes]));
            }
            // A node that lost its disk gets one as large as its peer's, which may have grown.
            let bytes = there.iter().flatten().map(|volume| volume.bytes).next().unwrap_or(asked);
            let without = At::BOTH.into_iter().filter(|at| there[*at].is_none());
            // If one side already exists, the other gets its data from there.
            let filled = there == [None, None] && self.filled.contains(&name);
            missing.extend(without.map(|at| MissingVolume { at, name: name.clone(), bytes, filled }));
        }
        for at in At::BOTH {
            let lvm = &found[at];
            let new = missing.iter().filter(|missing| missing.at == at);
            let more: u64 = new.map(|missing| missing.bytes).sum();
            if more > 0
                && let Err(why) = lvm.require_room_for_disks(more, &self.nodes[at])
            {
                return Err(State::preflight(
                    why,
                    "give the VMs smaller disks, leave some out, or add a disk with `hapair pool grow DEVICE`",
                ));
            }
        }
        Ok(missing)
    }

    fn unequal(&self, name: &str, sizes: [u64; 2]) -> State {
        let smaller = if sizes[0] < sizes[1] { At::First } else { At::Second };
        let ([first, second], [one, other]) = (&self.nodes, sizes.map(bytes));
        State::preflight(
            format!(
                "the disk {name} has {one} on {first} and {other} on {second}: DRBD needs the same size on both sides"
            ),
            format!("on {}: lvextend -L {}b {GROUP}/{name}", self.nodes[smaller], sizes[0].max(sizes[1])),
        )
    }
}

impl Act for ThinVolumes {
    fn title(&self) -> String {
        let names: Vec<String> = self.wanted().into_iter().map(|(name, _)| name).collect();
        format!("create the thin volumes {} with DRBD's metadata", names.join(", "))
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![lvm::query("")]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        if self.wanted().is_empty() {
            return State::Satisfied;
        }
        match self.missing(seen) {
            Err(state) => state,
            Ok(missing) if missing.is_empty() => State::Satisfied,
            Ok(missing) => {
                let one = |missing: &MissingVolume| {
                    format!("{} ({}) on {}", missing.name, bytes(missing.bytes), self.nodes[missing.at])
                };
                State::drift(format!("create the disks {}", missing.iter().map(one).collect::<Vec<_>>().join(", ")))
            }
        }
    }

    fn can_be_batched(&self) -> bool {
        true
    }

    fn nodes_in_parallel(&self) -> bool {
        true
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let pool = format!("installed=yes\nvolume={POOL}|{}|twi-aotz--||0|0", u64::MAX / 2);
        ByHand::when(self, at, [vec![output_of(pool.as_str())], vec![output_of(pool)]], Vec::new())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let missing = self.missing(seen).map_err(|state| anyhow!("not to be done: {state:?}"))?;
        let of = |at: At| {
            let own: Vec<&MissingVolume> = missing.iter().filter(|missing| missing.at == at).collect();
            let tag = |missing: &MissingVolume| if missing.filled { lvm::EMPTY } else { "" }.to_owned();
            let words = own.iter().flat_map(|missing| [missing.name.clone(), missing.bytes.to_string(), tag(missing)]);
            let first = [GROUP, POOL, lvm::NEW].map(str::to_owned).into_iter();
            (!own.is_empty())
                .then(|| WriteCommand::new(at, Cmd::write_sh(MAKE, first.chain(words).collect::<Vec<_>>())))
        };
        Ok(At::BOTH.into_iter().filter_map(of).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POOL_THERE: &str = "installed=yes\nvolume=pool|1073741824|twi-aotz--||3.93|10.1\n";

    fn judge(volumes: &str, texts: [&str; 2]) -> (State, Vec<(At, String)>) {
        let nodes = ["node1".into(), "node2".into()];
        let action = ThinVolumes {
            nodes,
            volumes: volumes.split_whitespace().map(str::to_owned).collect(),
            filled: vec!["vm-db".to_owned()],
        };
        let [first, second] = texts.map(|text| [output_of(format!("{POOL_THERE}{text}"))]);
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        let orders = action.writes(At::First, &seen).unwrap_or_default();
        let words = |order: WriteCommand| (order.at, order.cmd.argv[7..].join(" "));
        (action.evaluate(At::First, &seen), orders.into_iter().map(words).collect())
    }

    #[test]
    fn each_vm_gets_a_volume_on_both_nodes() {
        let (state, orders) = judge("vm-web 100 vm-db 50 ", ["", ""]);
        assert!(matches!(state, State::Drift(_)), "{state:?}");
        assert_eq!(orders.iter().map(|(at, _)| *at).collect::<Vec<_>>(), At::BOTH);
        assert_eq!(orders[0].1, "vm-web 104857600  vm-db 52428800 hapair-empty");
        let there = "volume=vm-web|104857600|Vwi-aotz--||1|\n";
        assert_eq!(judge("vm-web 100", [there, there]).0, State::Satisfied);
        // Tagged: a run was interrupted before DRBD's metadata was complete.
        let new = there.replace("--||", "--|hapair-new|");
        assert_eq!(judge("vm-web 100", [there, &new]).1, [(At::Second, "vm-web 104857600 ".to_owned())]);
    }

    #[test]
    fn a_new_side_is_as_large_as_the_one_that_has_grown() {
        let grown = "volume=vm-web|209715200|Vwi-aotz--||1|\n";
        assert_eq!(judge("vm-web 100", [grown, ""]).1, [(At::Second, "vm-web 209715200 ".to_owned())]);
        let (state, _) = judge("vm-web 100", [grown, "volume=vm-web|104857600|Vwi-aotz--||1|\n"]);
        let State::Refused(refusal) = state else { panic!("{state:?}") };
        assert_eq!(refusal.next, "on node2: lvextend -L 209715200b hapair/vm-web");
    }

    #[test]
    fn half_a_clone_is_never_declared_equal() {
        let half = "volume=vm-web|104857600|Vwi-aotz--|hapair-new,hapair-cloning|1|\n";
        assert!(matches!(judge("vm-web 100", [half, ""]), (State::Refused(_), orders) if orders.is_empty()));
    }

    #[test]
    fn disks_for_which_the_pool_is_too_small_are_refused() {
        let State::Refused(refusal) = judge("vm-web 900", ["", ""]).0 else { panic!("not refused") };
        assert!(refusal.what.contains("take 900 MiB of the 1 GiB"), "{refusal:?}");
    }
}
