//! A DRBD resource that is up on both nodes, with the same configuration, and connected.

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::given::number;
use super::undoing::UndoContext;
use crate::node::{At, Cmd, Output};
use crate::pair::cluster::MANAGED;
use crate::pair::drbd::{self, View};
use crate::plan::action::{Act, ProbeOutputs, Settle, State, WriteCommand};

/// A pair-wide action, because the files of both nodes must be identical, and a split brain can be recognised only by
/// comparing the nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrbdConnection {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// DRBD resource.
    pub resource: String,
    /// The resource's minor number.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// `8.0`, `8.4` or `9`.
    pub dialect: String,
    /// DRBD's TCP port, for the message when the peer can't be reached.
    #[serde(deserialize_with = "number")]
    pub port: u16,
    /// Configuration files that must be identical on both nodes.
    pub files: Vec<String>,
    /// The peer is down, or has not joined yet.
    #[serde(skip)]
    pub is_alone: bool,
}

/// Runs `drbdadm adjust`. The resource's shared secret must not be shown, neither in the commands that would run nor in
/// error messages.
const ADJUST: &str = r#"
# $1 resource, $2 minor
up=
while IFS= read -r line; do
	case $line in *"$2: cs:Unconfigured"*) ;; *"$2: cs:"*) [ "${line%%:*}" -eq "$2" ] && up=yes ;; esac
done </proc/drbd 2>/dev/null
if [ -z "$up" ] && managed "drbd-$1-clone"; then
	# The cluster may have given up on a disk that had no metadata yet.
	crm_resource --cleanup --resource "drbd-$1-clone" --node "$(uname -n)" >/dev/null 2>&1
	exit 0
fi
out=$(drbdadm adjust "$1" 2>&1 </dev/null)
code=$?
[ -z "$out" ] || printf '%s\n' "$out" | sed 's/--shared-secret=[^ ]*/--shared-secret=********/g' >&2
exit $code
"#;

const READ: &str = r#"
# sha256sum came with coreutils 6.0.
sum=sha256sum
command -v sha256sum >/dev/null || sum=sha1sum
exec "$sum" "$@" 2>/dev/null
"#;

// `drbdadm -d adjust` prints what `drbdadm adjust` would run: nothing, if the kernel already matches the files.
const PENDING: &str = r#"
[ -r /proc/drbd ] && command -v drbdadm >/dev/null 2>&1 || exit 0
pending=$(drbdadm -d adjust "$1" 2>/dev/null </dev/null)
case $pending in
*--rs-discard-granularity=*)
	# The kernel raises this option to the pool's chunk size, or drops it if the disk can't discard. `adjust` would set it again every time.
	# The volumes may be in different pools, so a volume's options are pending only if none of the kernel's values satisfies them.
	for own in '' $(drbdsetup show "$1" 2>/dev/null | sed -n 's/.*rs-discard-granularity[[:space:]]*\([0-9]*\).*/\1/p' | sort -u); do
		with_own=$(drbdadm dump 2>/dev/null </dev/null | sed "s/rs-discard-granularity[^;]*;/${own:+rs-discard-granularity $own;}/" |
			drbdadm -c - -d adjust "$1" 2>/dev/null)
		pending=$(printf '%s\n' "$pending" | while read -r program command minor rest; do
			case $command:$with_own in disk-options:*" disk-options $minor "*) ;; disk-options:*) continue ;; esac
			printf '%s\n' "$program $command $minor${rest:+ $rest}"
		done)
	done
	;;
esac
set -f
IFS='
'
for line in $pending; do
	# Other commands may hold the shared secret.
	case $line in drbd*' detach '*) printf '%s\n' "$line" ;; drbd*) printf '%s\n' "${line%% *}" ;; esac
done
"#;

impl DrbdConnection {
    /// A message about the first file that is not identical on both nodes.
    fn mismatch(&self, seen: &ProbeOutputs<'_>) -> Option<String> {
        let [_state, checksums, _adjustment] = seen.of_both();
        let texts = checksums.map(Output::text);
        self.files.iter().find_map(|file| {
            let sums = texts
                .each_ref()
                .map(|text| text.lines().find_map(|line| line.strip_suffix(file.as_str())?.strip_suffix("  ")));
            match sums {
                [Some(a), Some(b)] if a == b => None,
                [Some(a), Some(b)] => {
                    let [first, second] = &self.nodes;
                    let [a, b] = [a, b].map(|sum| sum.get(..12).unwrap_or(sum));
                    Some(format!("{file} differs between {first} (checksum {a}...) and {second} ({b}...)"))
                }
                [a, _] => {
                    let at = if a.is_none() { At::First } else { At::Second };
                    Some(format!("{file} has not been written on {} yet", self.nodes[at]))
                }
            }
        })
    }

    fn pending(at: At, seen: &ProbeOutputs<'_>) -> bool {
        let [_state, _checksums, adjustment] = seen.of(at);
        adjustment.text().lines().any(|line| line.trim_start().starts_with("drbd"))
    }

    /// Fails if `drbdadm adjust` would detach the only usable copy. `adjust` detaches a disk whose name has changed,
    /// and the mirror may have degraded since the preflight. The check is not a refusal in `judge`, because that would
    /// also stop the install that restores the old name.
    fn ensure_a_copy_stays(&self, views: &[View; 2], seen: &ProbeOutputs<'_>) -> Result<()> {
        let ([_state, _checksums, adjustments], minor) = (seen.of_both(), self.minor.to_string());
        let is_detach = |line: &str| line.split_whitespace().skip(1).take(2).eq(["detach", minor.as_str()]);
        let detaches = adjustments.map(|commands| commands.text().lines().any(is_detach));
        let has_other_copy =
            |at: At| detaches != [true; 2] && views[at].device.as_ref().is_some_and(drbd::Device::is_in_sync);
        if let Some(at) = At::BOTH.into_iter().find(|at| detaches[*at] && !has_other_copy(*at)) {
            bail!(
                "DRBD would detach the disk of {} on {} while no other copy is ready. Run the install with the old `device`; \
                 change it on one node at a time, while `hapair status` shows both copies up to date",
                self.resource,
                self.nodes[at]
            );
        }
        Ok(())
    }
}

impl Act for DrbdConnection {
    fn title(&self) -> String {
        format!("bring up {}the DRBD resource {}", if self.is_alone { "" } else { "and connect " }, self.resource)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![
            drbd::query(&self.resource, self.minor),
            Cmd::read_sh(READ, self.files.clone()),
            Cmd::read_sh(PENDING, [self.resource.clone()]),
        ]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [state, _checksums, _adjustment] = seen.of_both();
        let views = views(state, &self.resource, self.minor);
        if let Some(state) = permanent_problem(&views, &self.resource, &self.nodes, &self.dialect) {
            return state;
        }
        if let Some(why) = self.mismatch(seen) {
            return State::Unknown(why);
        }
        if At::BOTH.iter().all(|at| state[*at].ok() && views[*at].version.is_none()) {
            return State::drift(format!("bring up {} on both nodes", self.resource));
        }
        for at in At::BOTH {
            let name = &self.nodes[at];
            match &views[at].device {
                None => return State::drift(format!("bring up {} on {name}", self.resource)),
                Some(d) if !d.connected() && !self.is_alone => {
                    return State::drift(format!("connect {} on {name} (it is {} now)", self.resource, d.connection));
                }
                Some(_) => {}
            }
        }
        let changed: Vec<&str> =
            At::BOTH.into_iter().filter(|at| Self::pending(*at, seen)).map(|at| self.nodes[at].as_str()).collect();
        if !changed.is_empty() {
            let what = format!("apply the changed configuration of {} on {}", self.resource, changed.join(" and "));
            return State::drift(what);
        }
        State::Satisfied
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const NONE: &str =
            r#"! grep -q "^ *$2: cs:" /proc/drbd 2>/dev/null || grep -q "^ *$2: cs:Unconfigured" /proc/drbd"#;
        let title = format!("take the DRBD resource {} down; its data is kept", self.resource);
        vec![script(title, r#"drbdadm down "$1""#, NONE, [&self.resource, &self.minor.to_string()])]
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [state, _checksums, _adjustment] = seen.of_both();
        let views = views(state, &self.resource, self.minor);
        self.ensure_a_copy_stays(&views, seen)?;
        let args = [self.resource.clone(), self.minor.to_string()];
        let adjust = WriteCommand::both(&Cmd::write_sh(&format!("{MANAGED}{ADJUST}"), args));
        // A volume that joins a connected resource gets the default rates from its peer, which has not attached its own disk yet.
        let is_connected = |view: &View| view.device.as_ref().is_some_and(drbd::Device::connected);
        let may_grow = self.minor != drbd::MINOR && views.iter().all(is_connected);
        let passes = if may_grow { 2 } else { 1 };
        Ok(std::iter::repeat_n(adjust, passes).flatten().collect())
    }

    fn can_be_batched(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        // A cluster that is still booting takes a while to bring DRBD up.
        Some(Settle::within(
            300,
            format!(
                "DRBD to connect {} (TCP port {} must be open in both directions)",
                self.nodes.join(" and "),
                self.port
            ),
            format!("drbdadm cstate {} | grep -q -e Connected -e Sync", self.resource),
        ))
    }
}

/// Parses each node's output of [`drbd::query`] into its view of the resource.
pub(super) fn views(states: [&Output; 2], resource: &str, minor: u32) -> [View; 2] {
    states.map(|state| drbd::view(state, resource, minor))
}

/// Detects problems that neither waiting nor `drbdadm adjust` fixes: a split brain or a failed disk.
pub(super) fn permanent_problem(
    views: &[View; 2],
    resource: &str,
    nodes: &[String; 2],
    dialect: &str,
) -> Option<State> {
    if let (Some(a), Some(b)) = (&views[0].gi, &views[1].gi) {
        let apart = views.iter().all(|v| v.device.as_ref().is_none_or(|d| !d.connected()));
        if apart && a.split_from(b) {
            let (what, next) = drbd::split_brain(resource, nodes, dialect);
            return Some(State::preflight(what, next));
        }
    }
    for (view, node) in views.iter().zip(nodes) {
        if view.device.as_ref().is_some_and(|d| d.disk == drbd::DiskState::Failed) {
            return Some(State::failed(
                format!("{node}: the disk under {resource} reported an error and was detached"),
                "check `dmesg` there, replace the disk, recreate its partition, then continue",
            ));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn action() -> DrbdConnection {
        DrbdConnection {
            is_alone: false,
            nodes: ["node1".into(), "node2".into()],
            resource: "r0".into(),
            minor: 0,
            dialect: "8.4".into(),
            port: 7788,
            files: vec!["/etc/drbd.d/r0.res".into()],
        }
    }

    const HEAD: &str = "version: 8.4.11 (api:1/proto:86-101)\nsrcversion: F73C670A7EC572DB9CF3E5B \n";

    fn outputs(status: [&str; 2], sums: [&str; 2], pending: [&str; 2]) -> [Vec<Output>; 2] {
        let out = |s: &str| Output { stdout: s.into(), ..Output::default() };
        let node = |i: usize| {
            let proc = if status[i].is_empty() { String::new() } else { format!("{HEAD}{}", status[i]) };
            vec![out(&proc), out(&format!("{}  /etc/drbd.d/r0.res\n", sums[i])), out(pending[i])]
        };
        [node(0), node(1)]
    }

    fn judge(status: [&str; 2], sums: [&str; 2], pending: [&str; 2]) -> State {
        let [a, b] = outputs(status, sums, pending);
        action().evaluate(At::First, &ProbeOutputs { outputs: [&a, &b], ..ProbeOutputs::NOTHING })
    }

    const UP: &str = " 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n";
    const SAME: [&str; 2] = ["aaaaaaaaaaaaaaaa", "aaaaaaaaaaaaaaaa"];

    #[test]
    fn connected_with_the_same_files_and_adjusted() {
        assert_eq!(judge([UP, UP], SAME, ["", ""]), State::Satisfied);
        assert!(
            matches!(judge([UP, UP], ["aaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbb"], ["", ""]), State::Unknown(w) if w.contains("differs between"))
        );
        assert!(
            matches!(judge([UP, UP], SAME, ["", "drbdsetup-84 disk-options 0 --set-defaults\n"]), State::Drift(c) if c.summary.contains("node2"))
        );
        assert!(matches!(judge([UP, ""], SAME, ["", ""]), State::Drift(c) if c.summary == "bring up r0 on node2"));
    }

    #[test]
    fn a_disk_is_detached_only_while_the_other_copy_can_serve() {
        const DETACH: &str = "drbdsetup-84 detach 0 \ndrbdmeta\ndrbdsetup-84\n";
        let refusal = |status: &str, pending: [&str; 2]| {
            let [a, b] = outputs([UP, status], SAME, pending);
            let seen = ProbeOutputs { outputs: [&a, &b], ..ProbeOutputs::NOTHING };
            action().writes(At::First, &seen).err().map(|error| error.to_string())
        };
        assert_eq!(refusal(UP, ["", DETACH]), None);
        assert!(refusal(UP, [DETACH; 2]).is_some());
        // Another volume, which is being removed.
        assert_eq!(refusal(UP, ["drbdsetup-84 detach 10 \n"; 2]), None);
        for degraded in [
            " 0: cs:Connected ro:Primary/Primary ds:UpToDate/Diskless C r-----\n",
            " 0: cs:SyncSource ro:Primary/Primary ds:UpToDate/Inconsistent C r-----\n",
            " 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n",
        ] {
            assert!(refusal(degraded, ["", DETACH]).is_some_and(|why| why.contains("r0 on node2")), "{degraded}");
            assert_eq!(refusal(degraded, ["", "drbdsetup-84\n"]), None);
            assert!(matches!(judge([UP, degraded], SAME, ["", DETACH]), State::Drift(_)));
        }
    }

    #[test]
    fn an_interrupted_up_goes_on_but_a_split_brain_does_not() {
        let alone =
            |gi: &str| format!(" 0: cs:StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown   r-----\n=== gi\n{gi}\n");
        let fresh = "0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:0:0:0:0";
        let (a, b) = (alone(fresh), alone(fresh));
        assert!(matches!(judge([&a, &b], SAME, ["", ""]), State::Drift(_)));
        let a = alone("B2F3A4D5E6F70811:1111111111111110:2222222222222222:0000000000000000:1:1:1:0:0:0:0");
        let b = alone("C2F3A4D5E6F70813:1111111111111110:2222222222222222:0000000000000000:1:1:1:0:0:0:0");
        let State::Refused(r) = judge([&a, &b], SAME, ["", ""]) else { panic!("not refused") };
        assert!(r.what.contains("split brain") && r.next.contains("--discard-my-data r0"));
        // One side is merely older.
        let b = alone("1111111111111110:0000000000000000:2222222222222222:0000000000000000:1:1:0:0:0:0:0");
        assert!(matches!(judge([&a, &b], SAME, ["", ""]), State::Drift(_)));
    }
}
