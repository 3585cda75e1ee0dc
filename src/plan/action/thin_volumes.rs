//! The VMs' disks on both nodes: a thin volume each, with DRBD's metadata, created once.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};

use super::given::words;
use crate::answers::MAIN_POOL;
use crate::node::{At, Cmd};
use crate::pair::device::bytes;
use crate::pair::lvm::{self, Lvm, POOL};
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
    /// For each volume that is not in the main pool on both nodes: its name, and its pool on each node.
    #[serde(default, deserialize_with = "words")]
    pub pools: Vec<String>,
}

/// A volume that has to be created on a node, or that has to get its metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
struct MissingVolume {
    at: At,
    name: String,
    pool: String,
    bytes: u64,
    /// An image is to be copied to the volume, because neither node has its data yet.
    filled: bool,
}

/// Creates the volumes and their DRBD metadata. A volume keeps the tag `$1` until its metadata is complete. Nothing has
/// written to a volume with that tag, so an interrupted run is simply repeated. DRBD refuses to create metadata on a
/// device that it is using.
const MAKE: &str = r#"
# $1 tag; then GROUP NAME BYTES TAG of each, where TAG may be empty
export LVM_SUPPRESS_FD_WARNINGS=1
tag=$1
shift
while [ $# -ge 4 ]; do
	group=$1
	shift
	if ! lvs "$group/$1" >/dev/null 2>&1; then
		lvcreate -q -y -V "$2b" --thinpool "$group/pool" -n "$1" --addtag "$tag" ${3:+--addtag "$3"} || exit 1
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

    fn pool(&self, volume: &str, at: At) -> &str {
        let listed = self.pools.chunks_exact(3).find(|words| words[0] == volume);
        listed.map_or(MAIN_POOL, |words| &words[1 + at.index()])
    }

    /// Checks that a volume can be where DRBD's configuration looks for it.
    fn require_pool(&self, name: &str, at: At, lvm: &Lvm) -> Result<(), State> {
        let (node, pool) = (&self.nodes[at], self.pool(name, at));
        if lvm.pool(pool).is_none() {
            return Err(State::Unknown(format!(
                "{node}: the thin pool {}/{POOL} does not exist yet",
                lvm::group(pool)
            )));
        }
        match lvm.volume(name).filter(|volume| volume.pool != pool) {
            None => Ok(()),
            Some(volume) => Err(State::preflight(
                format!("the existing disk {name} on {node} is in the pool {}, and not in {pool}", volume.pool),
                format!(
                    "give that disk the pool {} (`pool` in the answers, or --pool); `hapair vm disk move` can change it later",
                    volume.pool
                ),
            )),
        }
    }

    fn missing(&self, seen: &ProbeOutputs<'_>) -> Result<Vec<MissingVolume>, State> {
        let found = At::BOTH.map(|at| Lvm::parse(seen.only(at)));
        let mut missing = Vec::new();
        for (name, asked) in self.wanted() {
            At::BOTH.into_iter().try_for_each(|at| self.require_pool(&name, at, &found[at]))?;
            let group = lvm::group(self.pool(&name, At::First));
            if found.iter().any(|lvm| lvm.volume(&name).is_some_and(|volume| volume.has_tag(lvm::CLONING))) {
                return Err(State::preflight(
                    format!("{group}/{name} is left of a clone that was interrupted, and its two copies may differ"),
                    format!("run that `hapair vm clone` again, or delete it on both nodes: lvremove {group}/{name}"),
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
            missing.extend(without.map(|at| MissingVolume {
                at,
                name: name.clone(),
                pool: self.pool(&name, at).to_owned(),
                bytes,
                filled,
            }));
        }
        let mut needed = BTreeMap::<(usize, &str), u64>::new();
        for volume in &missing {
            *needed.entry((volume.at.index(), &volume.pool)).or_default() += volume.bytes;
        }
        for ((node, pool), more) in needed {
            found[node].require_room_for_disks(pool, more, &self.nodes[node]).map_err(|why| {
                State::preflight(
                    why,
                    format!("give the VMs smaller disks, leave some out, or {}", lvm::grow_advice(pool)),
                )
            })?;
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
            format!(
                "on {}: lvextend -L {}b {}/{name}",
                self.nodes[smaller],
                sizes[0].max(sizes[1]),
                lvm::group(self.pool(name, smaller))
            ),
        )
    }
}

impl Act for ThinVolumes {
    fn title(&self) -> String {
        let names: Vec<String> = self.wanted().into_iter().map(|(name, _)| name).collect();
        format!("create the thin volumes {} with DRBD's metadata", names.join(", "))
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![lvm::query()]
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
        let line = |pool: &str| format!("volume={POOL}|{}|twi-aotz--||0|0|{}\n", u64::MAX / 2, lvm::group(pool));
        let pool: String = self.wanted().iter().map(|(name, _)| line(self.pool(name, At::First))).collect();
        ByHand::when(self, at, [vec![output_of(pool.as_str())], vec![output_of(pool)]], Vec::new())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let missing = self.missing(seen).map_err(|state| anyhow!("not to be done: {state:?}"))?;
        let of = |at: At| {
            let own: Vec<&MissingVolume> = missing.iter().filter(|missing| missing.at == at).collect();
            let tag = |missing: &MissingVolume| if missing.filled { lvm::EMPTY } else { "" }.to_owned();
            let words = own.iter().flat_map(|missing| {
                [lvm::group(&missing.pool), missing.name.clone(), missing.bytes.to_string(), tag(missing)]
            });
            let first = [lvm::NEW.to_owned()].into_iter();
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
            pools: ["vm-old", "slow", "slow"].map(str::to_owned).into(),
        };
        let [first, second] = texts.map(|text| [output_of(format!("{POOL_THERE}{text}"))]);
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        let orders = action.writes(At::First, &seen).unwrap_or_default();
        let words = |order: WriteCommand| (order.at, order.cmd.argv[5..].join(" "));
        (action.evaluate(At::First, &seen), orders.into_iter().map(words).collect())
    }

    #[test]
    fn each_vm_gets_a_volume_on_both_nodes() {
        let (state, orders) = judge("vm-web 100 vm-db 50 ", ["", ""]);
        assert!(matches!(state, State::Drift(_)), "{state:?}");
        assert_eq!(orders.iter().map(|(at, _)| *at).collect::<Vec<_>>(), At::BOTH);
        assert_eq!(orders[0].1, "hapair vm-web 104857600  hapair vm-db 52428800 hapair-empty");
        let there = "volume=vm-web|104857600|Vwi-aotz--||1|\n";
        assert_eq!(judge("vm-web 100", [there, there]).0, State::Satisfied);
        // Tagged: a run was interrupted before DRBD's metadata was complete.
        let new = there.replace("--||", "--|hapair-new|");
        assert_eq!(judge("vm-web 100", [there, &new]).1, [(At::Second, "hapair vm-web 104857600 ".to_owned())]);
    }

    #[test]
    fn a_new_side_is_as_large_as_the_one_that_has_grown() {
        let grown = "volume=vm-web|209715200|Vwi-aotz--||1|\n";
        assert_eq!(judge("vm-web 100", [grown, ""]).1, [(At::Second, "hapair vm-web 209715200 ".to_owned())]);
        let (state, _) = judge("vm-web 100", [grown, "volume=vm-web|104857600|Vwi-aotz--||1|\n"]);
        let State::Refused(refusal) = state else { panic!("{state:?}") };
        assert_eq!(refusal.next, "on node2: lvextend -L 209715200b hapair/vm-web");
    }

    #[test]
    fn a_volume_needs_only_its_own_pool_and_is_never_created_twice() {
        let slow = "volume=pool|2147483648|twi-aotz--||0|0|hapair_slow\n";
        assert_eq!(judge("vm-old 1200", [slow, slow]).1[0].1, "hapair_slow vm-old 1258291200 ");
        assert!(matches!(judge("vm-old 100", [slow, ""]).0, State::Unknown(_)));
        let in_main = format!("{slow}volume=vm-old|104857600|Vwi-aotz--||1||hapair\n");
        assert!(matches!(judge("vm-old 100", [&in_main, &in_main]), (State::Refused(_), orders) if orders.is_empty()));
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
