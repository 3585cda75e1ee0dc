//! What a part does to the pair: commands on the nodes, and what to wait for after them.

mod mirrored;

use std::time::Duration;

use super::guest;
use super::injector::{FaultInjector, Plug};
use super::migration::Migration;
use super::mirror::Mirror;
use super::order::DrillCommand;
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::node::{At, Cmd};
use crate::plan::action::reboot;
use crate::run::outcome::Part;

const LINK: &str = include_str!("link.sh");
const UNLINK: &str = include_str!("unlink.sh");
const UNDO_SCRIPT: &str = include_str!("mend.sh");
const KILL_STAND_IN: &str = include_str!("kill_stand_in.sh");
const KILL_QEMU: &str = include_str!("kill_qemu.sh");

/// Seconds after which the node's own timer restores a cut link or a detached disk.
const CUT: u64 = 600;
/// Seconds after which the node's own timer ends a standby.
const STANDBY: u64 = 900;
/// Seconds for which nothing may happen while neither node can fence the other. While the links are cut, no heartbeat
/// reaches the disks, and a node without a heartbeat resets itself after 150 s (`templates/ocfs2/o2cb.tera`). The links
/// have to be back well before that.
const NO_FENCING_SECONDS: f64 = 90.0;
/// Seconds after which the node's own timer restores the links in the part `fencing-dead`, if nothing else has done so.
const NO_FENCING_MAX_SECONDS: u64 = 120;

/// OCFS2's port (`templates/ocfs2/`).
const O2CB: u16 = 7777;

/// Corosync's traffic on its first link. Other UDP traffic keeps an encrypted replication link alive, and must pass.
const FIRST_RING: &str = "udp:5405";

/// Resets or crashes the node with the SysRq key `$1`, after one second so that the command can still return.
const SYSRQ_SCRIPT: &str =
    "setsid sh -c 'sleep 1; echo \"$1\" >/proc/sysrq-trigger' sh \"$1\" </dev/null >/dev/null 2>&1 &";
/// Sets a timer that undoes the next fault. `$1` unit, `$2` seconds, then the undo command.
const TIMER: &str = r#"systemctl stop "$1.timer" 2>/dev/null
unit=$1 seconds=$2; shift 2
systemd-run --quiet --collect --unit="$unit" --on-active="$seconds" "$@""#;

/// Reads the start of the DRBD device, where OCFS2 has its journals, as `blkid`, udev or a backup may do at any time.
/// The blocks stay in the node's cache. The node must not replay a dead peer's journal from these stale blocks, which
/// would lose acknowledged writes.
pub fn read_device(at: At) -> DrillCommand {
    let device = format!("if=/dev/drbd{}", crate::pair::drbd::MINOR);
    DrillCommand::plain(at, Cmd::read(["dd", &device, "of=/dev/null", "bs=1M", "count=64"]))
}

/// What to wait for before the fault is undone.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Until {
    /// Everything that ran on this node, the service included, runs on its peer.
    Left(At),
    /// The service and each VM run on the peer of the node where they were.
    Swapped,
    /// The service and the VMs are back on their original nodes.
    Back,
    /// The node has rebooted.
    Booted(At),
    /// The pair has had time to notice the fault, and the service runs.
    ServiceRuns {
        /// Minimum seconds to watch the pair.
        least: f64,
        /// Maximum seconds to wait for the service.
        most: f64,
    },
    /// Like `ServiceRuns`, and each VM that was running has been restarted.
    Restarted {
        /// Minimum seconds to watch the pair.
        least: f64,
        /// Maximum seconds to wait for the service and the VMs.
        most: f64,
    },
    /// This many seconds have passed, whatever happened.
    Watched(f64),
    /// All writes have been blocked for this many seconds.
    WritesBlocked(f64),
}

/// A stage of a part.
#[derive(Debug, Clone)]
pub struct Stage {
    /// The commands, in order.
    pub orders: Vec<DrillCommand>,
    /// The live migrations, run one after the other.
    pub migrations: Vec<Migration>,
    /// The connections that a fault injector unplugs instead of running `orders`, in order; empty if only commands can
    /// cause the fault.
    pub plugs: &'static [Plug],
    /// What to wait for afterwards.
    pub until: Until,
}

impl Stage {
    /// Adapts the stage to the injector. If the injector can unplug connections, that replaces the commands.
    #[must_use]
    pub fn with(self, hand: &dyn FaultInjector) -> Self {
        if hand.can_unplug() && !self.plugs.is_empty() {
            Self { orders: Vec::new(), ..self }
        } else {
            Self { plugs: &[], ..self }
        }
    }
}

/// The inputs from which the commands of a stage are built.
#[derive(Debug, Clone, Copy)]
pub struct ScenarioContext<'a> {
    pub answers: &'a Answers,
    /// The node that runs the counter.
    pub serving: At,
    /// The running VMs, each with its node.
    pub vms: &'a [(String, At)],
    /// The pair's mirrors. The counter's mirror is the last.
    pub mirrors: &'a [Mirror],
}

impl ScenarioContext<'_> {
    fn name(&self, at: At) -> &str {
        &self.answers.nodes[at].name
    }

    pub fn stages(&self, part: Part, bmcs: &[String]) -> Vec<Stage> {
        let at = self.serving;
        let pulled = |orders: Vec<DrillCommand>, plugs, until| Stage { orders, migrations: Vec::new(), plugs, until };
        let stage = |orders, until| pulled(orders, &[], until);
        let answered = Until::ServiceRuns { least: 45.0, most: 480.0 };
        match part {
            Part::Migrate => {
                // Each VM migrates away from its own node: a VM on the counter's peer proves just as much by its
                // migration.
                let away = self.each(|id, from| Migration { id: id.to_owned(), to: from.peer() });
                let back = self.each(|id, to| Migration { id: id.to_owned(), to });
                let moves = |migrations, until| Stage { migrations, ..stage(Vec::new(), until) };
                vec![moves(away, Until::Swapped), moves(back, Until::Back)]
            }
            Part::Standby => {
                let name = self.name(at);
                let timer = ["crm_standby", "-D", "-N", name, "-l", "reboot"];
                let standby = Cmd::write(["crm_standby", "-v", "on", "-N", name, "-l", "reboot"]);
                let orders =
                    vec![self::timer(at, "hapair-drill-standby", STANDBY, &timer), DrillCommand::plain(at, standby)];
                vec![stage(orders, Until::Left(at))]
            }
            Part::Halt => {
                vec![stage(
                    vec![DrillCommand::new(at, "systemctl reboot", Cmd::write(reboot::SYSTEMD))],
                    Until::Booted(at),
                )]
            }
            Part::Power => vec![stage(vec![sysrq(at, "b")], Until::Booted(at))],
            Part::Panic => vec![stage(vec![sysrq(at, "c")], Until::Booted(at))],
            Part::ClusterLink => {
                vec![stage(vec![Self::cut(at, CUT, &self.first_address_cuts(at, [FIRST_RING.to_owned()]))], answered)]
            }
            Part::ReplicationLink => {
                let o2cb = (self.answers.storage.layout == Layout::Ocfs2).then_some(O2CB);
                let ports = self.mirrors.iter().map(|mirror| mirror.port).chain(o2cb);
                // On an encrypted link, the filters see these ports' traffic only as ESP.
                let traffic = ports.map(|port| format!("tcp:{port}")).chain(["esp".to_owned()]);
                vec![stage(vec![Self::cut(at, CUT, &self.first_address_cuts(at, traffic))], answered)]
            }
            Part::BothLinks => {
                vec![pulled(vec![Self::cut(at, CUT, &self.all_address_cuts(at))], &[Plug::Links], answered)]
            }
            Part::FencingDead => {
                let bmcs = |at: At, seconds: u64, links: Vec<(String, String)>| {
                    let cuts = bmcs.iter().map(|bmc| (bmc.clone(), "all".to_owned()));
                    Self::cut(at, seconds, &cuts.chain(links).collect::<Vec<_>>())
                };
                // Cut the BMCs first, on both nodes. Cut the links last, when every name has been resolved.
                let orders =
                    vec![bmcs(at.peer(), CUT, Vec::new()), bmcs(at, NO_FENCING_MAX_SECONDS, self.all_address_cuts(at))];
                vec![pulled(orders, &[Plug::Bmcs, Plug::Links], Until::Watched(NO_FENCING_SECONDS))]
            }
            Part::Kill => vec![
                stage(self.each(|id, at| self.kill(at, id)), Until::Restarted { least: 15.0, most: 900.0 }),
                stage(vec![kill_all(at, "pacemakerd")], Until::ServiceRuns { least: 30.0, most: 240.0 }),
                stage(vec![kill_all(at, "corosync")], answered),
            ],
            Part::DiskError => {
                let all = || self.mirrors.iter().map(|mirror| mirror.resource.as_str());
                let attach: Vec<&str> = ["drbdadm", "attach"].into_iter().chain(all()).collect();
                let timer = self::timer(at, "hapair-drill-disk", CUT, &attach);
                let detach = Cmd::write(["drbdadm", "detach", "--force"].into_iter().chain(all()));
                vec![stage(
                    vec![timer, DrillCommand::plain(at, detach)],
                    Until::ServiceRuns { least: 30.0, most: 240.0 },
                )]
            }
            Part::MovePower => self.power_failures_during_migration(),
            Part::PoolFull => vec![Self::full_pools()],
        }
    }

    /// Calls `make` with the id and the node of the counter and of each running VM.
    fn each<T>(&self, make: impl Fn(&str, At) -> T) -> Vec<T> {
        let vms = self.vms.iter().map(|(id, at)| (id.as_str(), *at));
        std::iter::once((guest::ID, self.serving)).chain(vms).map(|(id, at)| make(id, at)).collect()
    }

    /// Kills the counter or a VM as a crash would, without notifying the cluster.
    fn kill(&self, at: At, id: &str) -> DrillCommand {
        let kind = if id == guest::ID { HypervisorKind::StandIn } else { self.answers.hypervisor.kind };
        let (file, script) = match kind {
            HypervisorKind::StandIn => (format!("/run/hapair/StandIn-{id}.pid"), KILL_STAND_IN),
            HypervisorKind::Kvm => (format!("/run/libvirt/qemu/{id}.pid"), KILL_QEMU),
            HypervisorKind::Xen => {
                // Destroy by domain id, because xl mistakes a name that consists of digits for an id.
                let script = "id=$(xl domid \"$1\") && { touch \"/run/hapair/killed-$1\" || :; } && xl destroy \"$id\"";
                return DrillCommand::new(at, format!("xl destroy $(xl domid {id})"), Cmd::write_sh(script, [id]));
            }
        };
        let what = if id == guest::ID { "the counter" } else { id };
        let typed = format!("kill -KILL $(cat {file}), the process of {what}");
        DrillCommand::new(at, typed, Cmd::write_sh(script, [file.as_str(), id]))
    }

    /// The cuts (address and traffic) that block `what` on the peer's first address, which DRBD uses.
    fn first_address_cuts(&self, at: At, what: impl IntoIterator<Item = String>) -> Vec<(String, String)> {
        let peer = self.answers.nodes[at.peer()].address.to_string();
        what.into_iter().map(|what| (peer.clone(), what)).collect()
    }

    /// The cuts that block all traffic on every address of the peer.
    fn all_address_cuts(&self, at: At) -> Vec<(String, String)> {
        let peer = &self.answers.nodes[at.peer()];
        let second = peer.second_address.map(|address| address.to_string());
        std::iter::once(peer.address.to_string()).chain(second).map(|peer| (peer, "all".to_owned())).collect()
    }

    fn cut(at: At, seconds: u64, cuts: &[(String, String)]) -> DrillCommand {
        let what: Vec<String> = cuts
            .iter()
            .map(|(peer, what)| match what.split_once(':') {
                Some((protocol, port)) => format!("{} port {port} to and from {peer}", protocol.to_uppercase()),
                None if what == "esp" => format!("ESP to and from {peer}"),
                None => format!("everything to and from {peer}"),
            })
            .collect();
        let args = std::iter::once(seconds.to_string())
            .chain(cuts.iter().flat_map(|(peer, what)| [peer.clone(), what.clone()]));
        DrillCommand::new(
            at,
            format!("tc filter: drop {}, for {seconds} s at most", what.join(" and ")),
            Cmd::write_sh(LINK, args).timeout(Duration::from_secs(120)),
        )
    }

    /// Undoes whatever else a part may have left: on each node, then in the cluster.
    pub fn undo_commands(&self) -> Vec<DrillCommand> {
        let remedy = |at| {
            let mirrors = self.mirrors.iter().map(|mirror| mirror.resource.as_str());
            let args = std::iter::once(self.name(at)).chain(mirrors);
            DrillCommand::new(at, "undo what the drill left on this node", Cmd::write_sh(UNDO_SCRIPT, args))
        };
        At::BOTH.into_iter().map(remedy).chain([self.unban(self.serving)]).collect()
    }

    /// The commands that restore the links. They come before anything else, because they are quick and need no answer
    /// from the cluster, whereas other commands may wait for the cluster until the links are back.
    pub fn links(&self) -> Vec<DrillCommand> {
        let unlink = |at| {
            DrillCommand::new(at, "tc: restore the links cut on this node", Cmd::write_sh(UNLINK, [self.name(at)]))
        };
        At::BOTH.map(unlink).to_vec()
    }

    /// A command on `at` that removes the ban constraints of a migration, for all VMs and the counter.
    pub fn unban(&self, at: At) -> DrillCommand {
        let names = self.answers.vms.iter().map(|vm| vm.name.as_str());
        let ids = std::iter::once(guest::ID).chain(names);
        // Only constraints that exist: one query instead of a command for each VM.
        let script = "there=$(cibadmin -Q -o constraints 2>/dev/null) || exit 0
for id; do
    case $there in *\"\\\"cli-ban-$id-on-\"*) crm_resource --clear --resource \"$id\" || exit 1 ;; esac
done";
        DrillCommand::new(at, "crm_resource --clear", Cmd::write_sh(script, ids))
    }
}

fn sysrq(at: At, key: &str) -> DrillCommand {
    DrillCommand::new(at, format!("echo {key} >/proc/sysrq-trigger"), Cmd::write_sh(SYSRQ_SCRIPT, [key]))
}

fn kill_all(at: At, program: &str) -> DrillCommand {
    DrillCommand::new(
        at,
        format!("kill -KILL $(pidof {program})"),
        Cmd::write_sh("pids=$(pidof \"$1\") || exit 1; kill -KILL $pids", [program]),
    )
}

fn timer(at: At, unit: &str, seconds: u64, back: &[&str]) -> DrillCommand {
    let seconds = seconds.to_string();
    let args = [unit, &seconds].into_iter().chain(back.iter().copied());
    DrillCommand::new(at, format!("systemd-run --on-active={seconds} {}", back.join(" ")), Cmd::write_sh(TIMER, args))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::status::tests::answers;
    use crate::node::Effect;

    fn orders(part: Part) -> Vec<DrillCommand> {
        let answers = answers();
        let vms = [(answers.vms[0].name.clone(), At::Second)];
        let mirrors = [Mirror::shared(&answers)];
        let ground = ScenarioContext { answers: &answers, serving: At::First, vms: &vms, mirrors: &mirrors };
        let bmcs = ["192.0.2.201".to_owned(), "192.0.2.202".to_owned()];
        ground.stages(part, &bmcs).into_iter().flat_map(|stage| stage.orders).collect()
    }

    #[test]
    fn a_fault_is_never_marked_as_a_read() {
        for part in Part::all().filter(|part| *part != Part::Migrate) {
            let orders = orders(part);
            assert!(!orders.is_empty(), "{part}");
            assert!(orders.iter().all(|order| order.cmd.effect == Effect::Write && !order.typed.is_empty()), "{part}");
        }
    }

    #[test]
    fn a_lasting_fault_has_a_timer_that_undoes_it_and_is_set_first() {
        for (part, fault) in
            [(Part::Standby, "crm_standby -v"), (Part::DiskError, "detach"), (Part::PoolFull, "fill the pool")]
        {
            let orders = orders(part);
            let timer = orders.iter().position(|order| order.typed.starts_with("systemd-run")).expect("a timer");
            let fault = orders.iter().position(|order| order.typed.contains(fault)).expect("the fault");
            assert!(timer < fault, "{part}");
        }
        let cut = orders(Part::ClusterLink);
        assert!(LINK.find("systemd-run").unwrap() < LINK.find("\ndrop() {").unwrap());
        assert_eq!(cut[0].cmd.argv[4..7], ["600", "10.0.0.2", "udp:5405"].map(str::to_owned), "{:?}", cut[0].cmd.argv);
    }

    #[test]
    fn a_move_takes_every_vm_away_from_its_own_node_and_back() {
        let answers = answers();
        let vms = [("vm01".to_owned(), At::Second)];
        let stages = ScenarioContext { answers: &answers, serving: At::First, vms: &vms, mirrors: &[] }
            .stages(Part::Migrate, &[]);
        let typed: Vec<String> =
            stages.iter().flat_map(|stage| &stage.migrations).map(|it| it.command_line(&answers)).collect();
        let moves = ["hapair-drill node2", "vm01 node1", "hapair-drill node1", "vm01 node2"];
        assert_eq!(typed, moves.map(|words| format!("hapair vm move {words}")));
    }

    #[test]
    fn a_vm_is_killed_on_its_own_node_as_by_a_crash() {
        let mut answers = answers();
        let vms = [(answers.vms[0].name.clone(), At::Second)];
        for (kind, typed) in [
            (HypervisorKind::Xen, "xl destroy $(xl domid vm01)"),
            (HypervisorKind::Kvm, "kill -KILL $(cat /run/libvirt/qemu/vm01.pid), the process of vm01"),
            (HypervisorKind::StandIn, "kill -KILL $(cat /run/hapair/StandIn-vm01.pid), the process of vm01"),
        ] {
            answers.hypervisor.kind = kind;
            let ground = ScenarioContext { answers: &answers, serving: At::First, vms: &vms, mirrors: &[] };
            let stages = ground.stages(Part::Kill, &[]);
            assert_eq!(stages.len(), 3);
            assert!(matches!(stages[0].until, Until::Restarted { .. }));
            let [counter, vm] = stages[0].orders.as_slice() else { panic!("{stages:?}") };
            assert_eq!((vm.at, vm.typed.as_str()), (At::Second, typed));
            assert_eq!(counter.at, At::First);
            assert!(counter.typed.contains("StandIn-hapair-drill.pid"), "{}", counter.typed);
        }
    }

    #[test]
    fn packets_on_a_cut_link_are_lost_and_not_refused() {
        // If packets were refused, knet would send nothing over the second link either, and one node would fence the
        // other.
        assert!(LINK.contains("[ \"$direction\" = ingress ] || verdict=trap"));
        assert!(!LINK.contains("action drop"));
    }

    #[test]
    fn links_are_restored_on_both_nodes_without_asking_the_cluster() {
        let answers = answers();
        let ground = ScenarioContext { answers: &answers, serving: At::First, vms: &[], mirrors: &[] };
        let tc = |order: &DrillCommand| order.cmd.argv[2].contains("tc qdisc del");
        assert_eq!(ground.links().iter().map(tc).collect::<Vec<_>>(), [true, true]);
        assert!(!ground.undo_commands().iter().any(tc));
        assert!(!UNLINK.contains("crm_") && !UNLINK.contains("drbdadm"));
    }

    #[test]
    fn the_bmcs_are_cut_off_before_the_links() {
        let orders = orders(Part::FencingDead);
        assert_eq!(orders[0].at, At::Second);
        assert!(!orders[0].typed.contains("10.0.0."), "{}", orders[0].typed);
        assert!(orders[1].typed.contains("10.0.0.2") && orders[1].typed.contains("192.0.2.201"), "{}", orders[1].typed);
        // Even if hapair is gone, the links are back before the nodes reset themselves, and the BMCs are not back before the links.
        assert_eq!(orders[1].cmd.argv[4], "120");
        assert_eq!(orders[0].cmd.argv[4], "600");
    }
}
