//! The first synchronisation: one side is copied to the other, or, if both are new, they are declared equal.

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::given::{flag, number};
use crate::change::{Change, Progress};
use crate::node::{At, Cmd};
use crate::pair::drbd::{self, DiskState, Sync, View};
use crate::plan::action::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand, output_of};

use super::drbd_connection::{permanent_problem, views};

/// Brings both sides to UpToDate.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrbdSync {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// DRBD resource; with a volume, such as `vm-web/1`, if it has several.
    pub resource: String,
    /// The minor number of the resource or volume.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// `8.0`, `8.4` or `9`.
    pub dialect: String,
    /// `full` or `skip`.
    pub mode: String,
    /// `true`: neither node is to be Primary afterwards.
    #[serde(default, deserialize_with = "flag")]
    pub demote: bool,
    /// The speed of the link between the nodes; 0 if unknown. The copy may use the whole link, since nothing else is
    /// running yet.
    #[serde(deserialize_with = "number")]
    pub link_bytes_per_second: u64,
}

/// Roughly a gigabit link: assumed if the speed is unknown.
const GIGABIT: u64 = 110 << 20;

const RATE: &str = r#"
# $1 resource, $2 minor, $3 dialect, $4 KiB per second
# Already in use (a running pair after a power cut): then the copy must not take the whole link.
while read -r what _; do
	[ "$what" = "/dev/drbd$2" ] && exit 0
done </proc/mounts
case $3 in
8.0) exec drbdsetup "/dev/drbd$2" syncer -r "$4K" ;;
8.4) exec drbdadm disk-options --c-plan-ahead=0 --resync-rate="$4k" "$1" ;;
*) exec drbdadm peer-device-options --c-plan-ahead=0 --resync-rate="$4k" "$1" ;;
esac
"#;

// Checks again that neither side contains data, right before the command that decides whose data is good. 4 is the
// identifier that create-md writes (UUID_JUST_CREATED in drbd.h).
const FRESH: &str = r#"
state=$(drbdadm dstate "$1") || exit $?
gi=$(drbdadm get-gi "$1" </dev/null) || exit $?
[ "$state" = Inconsistent/Inconsistent ] || { echo "$1 is $state, not Inconsistent/Inconsistent: nothing was done" >&2; exit 1; }
case "
$gi" in
*"
0000000000000004:"*) ;;
*) echo "$1 has been in use before ($gi): nothing was done" >&2; exit 1 ;;
esac
"#;

const FULL: &str = r#"
if [ "$2" = 8.0 ]; then exec drbdadm -- --overwrite-data-of-peer primary "$1"; fi
# DRBD 8.4 has a role for each volume, so a new one can be forced while its guest runs on the peer.
case $2.$3.$1 in 8.4.true.*/*) drbdadm primary --force "$1" && drbdadm secondary "$1"; exit ;; esac
resource=${1%%/*}
case $3.$(drbdadm role "$resource" | head -n 1) in
true.Secondary*) drbdadm primary --force "$resource" && drbdadm secondary "$resource" ;;
*) drbdadm primary --force "$resource" ;;
esac
"#;

const SKIP: &str = r#"
case $1 in */*) volume=$1 ;; *) volume=$1/0 ;; esac
exec drbdadm new-current-uuid --clear-bitmap "$volume"
"#;

impl DrbdSync {
    fn rate_kib(&self) -> u64 {
        let link = if self.link_bytes_per_second > 0 { self.link_bytes_per_second } else { GIGABIT };
        (link / 1024).clamp(250, drbd::word::highest_rate(&self.dialect))
    }

    fn both_inconsistent(views: &[View; 2]) -> bool {
        views.iter().all(|v| {
            v.device.as_ref().is_some_and(|d| {
                d.connected() && d.disk == DiskState::Inconsistent && d.peer_disk == DiskState::Inconsistent
            })
        })
    }

    fn both_fresh(views: &[View; 2]) -> bool {
        views.iter().all(|v| v.gi.is_some_and(|gi| gi.fresh()))
    }
}

impl Act for DrbdSync {
    fn title(&self) -> String {
        if self.mode == "skip" {
            format!("declare both sides of {} equal", self.resource)
        } else {
            format!("synchronise both sides of {}", self.resource)
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![drbd::query(&self.resource, self.minor)]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [state] = seen.of_both();
        let views = views(state, &self.resource, self.minor);
        let [Some(a), Some(b)] = views.each_ref().map(|v| v.device.as_ref()) else {
            let at = if views[At::First].device.is_none() { At::First } else { At::Second };
            return State::Unknown(format!("{} is not up on {} yet", self.resource, self.nodes[at]));
        };
        if let Some(state) = permanent_problem(&views, &self.resource, &self.nodes, &self.dialect) {
            return state;
        }
        if a.is_in_sync() && b.is_in_sync() {
            return State::Satisfied;
        }
        let [first, second] = &self.nodes;
        let sync = [a, b].into_iter().filter_map(|d| d.sync.as_ref()).max_by_key(|sync| sync.eta_seconds);
        let progress = sync.map(Sync::progress).or_else(|| {
            let d = [a, b].into_iter().find(|d| d.syncing())?;
            let paused = d.connection.is_paused();
            let detail =
                if paused { "paused: it waits for another mirror, or for `drbdadm resume-sync`" } else { "starting" };
            Some(Progress { percent: None, eta_seconds: None, detail: detail.into() })
        });
        if let Some(progress) = progress {
            let change = Change::new(format!("continue copying {} between {first} and {second}", self.resource));
            return State::Drift(change.progress(progress));
        }
        if !a.connected() || !b.connected() {
            return State::Unknown(format!(
                "{} is not connected: {} on {first}, {} on {second}",
                self.resource, a.connection, b.connection
            ));
        }
        if Self::both_inconsistent(&views) {
            if !Self::both_fresh(&views) {
                return State::preflight(
                    format!(
                        "neither side of {} is UpToDate, but at least one has been in use before: hapair can't tell whose data is good",
                        self.resource
                    ),
                    format!(
                        "run `drbdadm primary --force {}` on the node whose data is good, then continue",
                        self.resource
                    ),
                );
            }
            if self.mode == "skip" {
                return if self.dialect == "8.0" {
                    State::preflight(
                        "DRBD 8.0 can't skip the first synchronisation (8.3 and later can)",
                        "set `initial_sync: full` under `storage`",
                    )
                } else {
                    State::drift(format!("declare both sides of {} equal, since both are new", self.resource))
                };
            }
            return State::drift(format!(
                "copy {} from {first} to {second}, at up to {} MB/s",
                self.resource,
                self.rate_kib() * 1024 / 1_000_000
            ));
        }
        for (d, name) in [(a, first), (b, second)] {
            if d.disk == DiskState::Diskless {
                return State::failed(
                    format!("{name}: {} has no disk: it was detached after an error", self.resource),
                    format!("check `dmesg` there and repair the disk, then run `drbdadm attach {}`", self.resource),
                );
            }
        }
        // A transient state: Connected, but the bitmap exchange has not started.
        State::drift(format!("wait for {}: {} {}/{}", self.resource, a.connection, a.disk, b.disk))
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        // Assumes that DRBD is connected and nothing was ever written. The generated commands verify that themselves.
        let new = format!(
            "version: 8.4.11 (api:1/proto:86-101)\n {}: cs:Connected ro:Secondary/Secondary ds:Inconsistent/Inconsistent C \
             r-----\n=== gi\n0000000000000004:0:0:0:0:0\n",
            self.minor
        );
        ByHand::when(self, at, [vec![output_of(new.as_str())], vec![output_of(new)]], Vec::new())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [state] = seen.of_both();
        let views = views(state, &self.resource, self.minor);
        let new = Self::both_inconsistent(&views) && Self::both_fresh(&views);
        if self.mode == "skip" && new {
            if self.dialect == "8.0" {
                bail!("DRBD 8.0 can't skip the first synchronisation");
            }
            let args = [self.resource.clone()];
            return Ok(vec![
                WriteCommand::new(At::Second, Cmd::write_sh(FRESH, args.clone())),
                WriteCommand::new(At::First, Cmd::write_sh(&format!("{FRESH}{SKIP}"), args)),
            ]);
        }
        let rate = self.rate_kib().to_string();
        let args = [self.resource.clone(), self.minor.to_string(), self.dialect.clone(), rate];
        let mut orders = WriteCommand::both(&Cmd::write_sh(RATE, args)).to_vec();
        if new {
            let args = [self.resource.clone(), self.dialect.clone(), self.demote.to_string()];
            orders.push(WriteCommand::new(At::Second, Cmd::write_sh(FRESH, args.clone())));
            orders.push(WriteCommand::new(At::First, Cmd::write_sh(&format!("{FRESH}{FULL}"), args)));
        }
        Ok(orders)
    }

    /// Full copies are not batched, because each uses the whole link.
    fn can_be_batched(&self) -> bool {
        self.mode == "skip"
    }

    fn settle(&self) -> Option<Settle> {
        // A terabyte over a link of 10 MB/s takes 29 hours.
        Some(Settle::within(
            7 * 24 * 3600,
            format!("{} to be UpToDate on both nodes", self.resource),
            format!("[ \"$(drbdadm dstate {})\" = UpToDate/UpToDate ]", self.resource),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;

    fn action(mode: &str, dialect: &str) -> DrbdSync {
        DrbdSync {
            nodes: ["node1".into(), "node2".into()],
            resource: "r0".into(),
            minor: 0,
            dialect: dialect.into(),
            mode: mode.into(),
            demote: false,
            link_bytes_per_second: 125_000_000,
        }
    }

    fn with<T>(first: &str, second: &str, f: impl FnOnce(&ProbeOutputs<'_>) -> T) -> T {
        let node = |s: &str| {
            [Output { stdout: format!("version: 8.4.11 (api:1/proto:86-101)\n{s}").into(), ..Output::default() }]
        };
        let (a, b) = (node(first), node(second));
        f(&ProbeOutputs { outputs: [&a, &b], ..ProbeOutputs::NOTHING })
    }

    fn judge(action: &DrbdSync, first: &str, second: &str) -> State {
        with(first, second, |seen| action.evaluate(At::First, seen))
    }

    const NEW: &str = " 0: cs:Connected ro:Secondary/Secondary ds:Inconsistent/Inconsistent C r-----\n    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:2097052\n=== gi\n0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:1:0:0:0\n";
    const USED: &str = " 0: cs:Connected ro:Secondary/Secondary ds:Inconsistent/Inconsistent C r-----\n=== gi\nB2F3A4D5E6F70810:0000000000000000:0000000000000000:0000000000000000:0:0:0:1:0:0:0\n";
    const SOURCE: &str = " 0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n    ns:228792 nr:0 dw:0 dr:229376 al:8 bm:0 lo:1 pe:3 ua:1 ap:0 ep:1 wo:f oos:1870748\n\t[=>..................] sync'ed: 11.0% (1870748/2097052)K\n\tfinish: 0:04:10 speed: 7,472 (7,072) K/sec\n";
    const TARGET: &str = " 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n";

    #[test]
    fn new_sides_are_copied_after_two_checks() {
        let a = action("full", "8.4");
        assert!(
            matches!(judge(&a, NEW, NEW), State::Drift(c) if c.summary == "copy r0 from node1 to node2, at up to 124 MB/s")
        );
        let orders = with(NEW, NEW, |seen| a.writes(At::First, seen)).expect("orders");
        assert_eq!(orders.iter().map(|o| o.at).collect::<Vec<_>>(), [At::First, At::Second, At::Second, At::First]);
        assert_eq!(orders[0].cmd.argv[4..], ["r0", "0", "8.4", "122070"]);
        assert!(
            orders[3].cmd.argv[2].contains("Inconsistent/Inconsistent")
                && orders[3].cmd.argv[2].contains("primary --force")
        );
    }

    #[test]
    fn a_running_copy_shows_progress_and_is_not_forced_again() {
        let a = action("full", "8.4");
        let State::Drift(change) = judge(&a, SOURCE, TARGET) else { panic!("no drift") };
        let progress = change.progress.expect("progress");
        assert_eq!((progress.percent, progress.eta_seconds), (Some(11.0), Some(250)));
        assert_eq!(progress.detail, "7.6 MB/s");
        let orders = with(SOURCE, TARGET, |seen| a.writes(At::First, seen)).expect("orders");
        assert_eq!(orders.len(), 2);
        assert!(orders.iter().all(|o| !o.cmd.argv[2].contains("--force")));
    }

    #[test]
    fn existing_data_is_never_overwritten() {
        assert!(
            matches!(judge(&action("full", "8.4"), NEW, USED), State::Refused(r) if r.kind == RefusalKind::Preflight)
        );
        let good = " 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n";
        assert_eq!(judge(&action("full", "8.4"), good, good), State::Satisfied);
        assert!(matches!(judge(&action("full", "8.4"), NEW, ""), State::Unknown(_)));
        for a in [action("full", "8.4"), action("skip", "8.4")] {
            let orders = with(NEW, USED, |seen| a.writes(At::First, seen)).expect("orders");
            assert!(
                orders.iter().all(|o| !o.cmd.argv[2].contains("--force") && !o.cmd.argv[2].contains("new-current"))
            );
        }
    }

    #[test]
    fn skip_only_where_both_are_new() {
        let a = action("skip", "8.4");
        assert!(matches!(judge(&a, NEW, NEW), State::Drift(c) if c.summary.contains("declare")));
        let orders = with(NEW, NEW, |seen| a.writes(At::First, seen)).expect("orders");
        assert!(orders[1].cmd.argv[2].contains("new-current-uuid --clear-bitmap"));
        assert!(matches!(judge(&action("skip", "8.0"), NEW, NEW), State::Refused(_)));
    }
}
