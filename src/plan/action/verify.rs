//! Checks the whole stack: DRBD, the shared mount, the cluster, its fencing, and that each VM runs exactly once.

use serde::{Deserialize, Serialize};

use super::given::{limit, number, words};
use super::wait::{views, waiting};
use super::{Act, ProbeOutputs, Settle, State, fencing_device};
use crate::node::named::{Outputs, Reads};
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView};
use crate::pair::drbd::{self, Device, Role};
use crate::pair::health::{self, Mount};
use crate::plan::unique;

/// Prints the names of the stand-ins whose process is running, one per line.
const STAND_INS: &str = r#"for file in /run/hapair/StandIn-*.pid; do
    [ -r "$file" ] && read -r pid < "$file" && kill -0 "$pid" 2>/dev/null || continue
    name=${file##*/StandIn-}
    echo "${name%.pid}"
done; exit 0"#;

/// Checks the whole stack, and changes nothing.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Verify {
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// DRBD's minor.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// Where the shared file system is mounted; empty if there is none.
    #[serde(default)]
    pub mount: String,
    /// If each VM has its own mirror: its name and the mirror's minor number, separated by white space.
    #[serde(default, deserialize_with = "words")]
    pub mirrors: Vec<String>,
    /// Names of the VMs, separated by white space.
    #[serde(default, deserialize_with = "words")]
    pub vms: Vec<String>,
    /// `xen`, `kvm` or `stand-in`: the hypervisor is queried, not only the cluster.
    pub hypervisor: String,
    /// Seconds that a pair may take to come up.
    #[serde(default = "limit", deserialize_with = "number")]
    pub limit: u64,
}

/// Something that is not as it should be.
struct Problem {
    what: String,
    /// Waiting does not help: for example, a disk is gone, DRBD has given up the connection, or a VM runs twice.
    for_good: bool,
}

impl Problem {
    fn transient(what: String) -> Self {
        Self { what, for_good: false }
    }
}

impl Verify {
    fn guests(&self) -> Cmd {
        match self.hypervisor.as_str() {
            "xen" => Cmd::read(["xl", "list"]),
            "kvm" => Cmd::read(["virsh", "list", "--name"]),
            _ => Cmd::read_sh(STAND_INS, [] as [&str; 0]),
        }
    }

    fn probes(&self) -> Reads {
        vec![
            ("cluster", Cmd::read(CRM_MON)),
            ("drbd", Cmd::read(["cat", "/proc/drbd"])),
            ("mounts", Cmd::read(["cat", "/proc/mounts"])),
            ("guests", self.guests()),
        ]
    }

    /// Checks each VM's own mirror: it must be healthy, and writable on one node at most.
    fn own_mirrors(&self, name: &str, outputs: &Outputs) -> Vec<Problem> {
        let proc = drbd::proc(&outputs["drbd"].text());
        let check = |pair: &[String]| {
            let vm = &pair[0];
            let Some(device) = pair[1].parse().ok().and_then(|minor| proc.minor(minor)) else {
                return Some(Problem::transient(format!("the mirror of {vm} is not up on {name}")));
            };
            if let Some(state) = health::degraded(device) {
                let what = format!("the mirror of {vm} is {state} on {name}");
                return Some(Problem { what, for_good: device.needs_repair() });
            }
            is_primary_on_both(device).then(|| Problem::transient(format!("both nodes may write to the disk of {vm}")))
        };
        self.mirrors.chunks_exact(2).filter_map(check).collect()
    }

    fn storage(&self, name: &str, outputs: &Outputs) -> Vec<Problem> {
        if self.mount.is_empty() {
            return self.own_mirrors(name, outputs);
        }
        let mut missing = Vec::new();
        match drbd::proc(&outputs["drbd"].text()).minor(self.minor) {
            None => missing.push(Problem::transient(format!("DRBD's device {} is not up on {name}", self.minor))),
            Some(device) if device.is_in_sync() && is_primary_on_both(device) => {}
            Some(device @ Device { connection, role, peer_role, disk, peer_disk, .. }) => {
                let connected = format!("{role}/{peer_role} and {disk}/{peer_disk}");
                let state = if device.connected() { connected } else { connection.to_string() };
                missing.push(Problem { what: format!("DRBD is {state} on {name}"), for_good: device.needs_repair() });
            }
        }
        if !Mount::find(&outputs["mounts"].text(), &self.mount).is_some_and(|mount| mount.usable()) {
            missing.push(Problem::transient(format!("{} is not mounted read-write on {name}", self.mount)));
        }
        missing
    }

    fn vms(&self, view: &ClusterView, outputs: &[Outputs; 2]) -> Vec<Problem> {
        let mut missing = Vec::new();
        for vm in &self.vms {
            let Some(resource) = view.resources.iter().find(|resource| resource.id == *vm) else {
                missing.push(Problem::transient(format!("{vm} is not in the CIB")));
                continue;
            };
            let here: Vec<&str> = At::BOTH
                .into_iter()
                .filter(|at| runs(&outputs[*at]["guests"].text(), vm))
                .map(|at| self.nodes[at].as_str())
                .collect();
            match here.as_slice() {
                _ if resource.is_target_stopped() && here.is_empty() => {}
                [one] if resource.nodes.iter().map(String::as_str).eq([*one]) => {}
                [one] => missing.push(Problem::transient(format!(
                    "{vm} runs on {one}, but the cluster reports it as {} on {}",
                    resource.role.to_lowercase(),
                    if resource.nodes.is_empty() { "no node".to_owned() } else { resource.nodes.join(" and ") }
                ))),
                [] => missing.push(Problem::transient(format!("{vm} is not running"))),
                // During a live migration both hypervisors list the VM.
                _ if resource.pending.is_some() => missing.push(Problem::transient(format!("{vm} is moving"))),
                several => {
                    let what = format!("{vm} RUNS TWICE, on {}", several.join(" and "));
                    missing.push(Problem { what, for_good: true });
                }
            }
        }
        missing
    }
}

fn is_primary_on_both(device: &Device) -> bool {
    device.role == Role::Primary && device.peer_role == Role::Primary
}

/// Whether a list of guests (`xl list`, or just names) contains `vm`.
fn runs(list: &str, vm: &str) -> bool {
    list.lines().any(|line| line.split_whitespace().next() == Some(vm))
}

impl Act for Verify {
    fn title(&self) -> String {
        "check the whole stack".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.probes().into_iter().map(|(_, read)| read).collect()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let outputs = At::BOTH.map(|at| seen.named(at, &self.probes()));
        let views = match views(outputs.each_ref().map(|node| &node["cluster"])) {
            Ok(views) => views,
            Err(state) => return state,
        };
        let mut missing: Vec<Problem> =
            At::BOTH.into_iter().flat_map(|at| self.storage(&self.nodes[at], &outputs[at])).collect();
        let view = &views[0];
        let members = views.iter().flat_map(|view| view.missing_membership(&self.nodes));
        let resources = view.missing_resources(&[]).into_iter().chain(fencing_device::missing(view, &[]));
        missing.extend(members.chain(resources).map(Problem::transient));
        missing.extend(self.vms(view, &outputs));
        let given_up = missing.iter().any(|missing| missing.for_good);
        let mut missing = unique(missing.into_iter().map(|missing| missing.what));
        if missing.is_empty() {
            return State::Satisfied;
        }
        let hopeless = view.permanent_problems(&[], &["o2cb".to_owned()]);
        if given_up || !hopeless.is_empty() {
            missing.extend(hopeless);
            return State::failed(
                missing.join("; "),
                "check `hapair status`, and /var/log/pacemaker/pacemaker.log and `dmesg` on the node that is named",
            );
        }
        waiting("the stack is not healthy", &missing)
    }

    fn settle(&self) -> Option<Settle> {
        let mirrors = if self.mount.is_empty() {
            "! grep ' cs:' /proc/drbd | grep -qv 'cs:Connected .* ds:UpToDate/UpToDate'"
        } else {
            "grep -q 'cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate' /proc/drbd"
        };
        let shell = format!("{mirrors} && crm_resource --wait --timeout=60s");
        Some(Settle::within(self.limit, "the whole stack to be healthy", shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    const RUNNING: &str = include_str!("../../../tests/crm_mon/running.xml");
    const DRBD: &str = "version: 8.4.11 (api:1/proto:86-101)\nsrcversion: F73C670A7EC572DB9CF3E5B \n 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n";
    const MOUNTS: &str = "proc /proc proc rw 0 0\n/dev/drbd0 /drbd0 ocfs2 rw,relatime,_netdev,heartbeat=local 0 0\n";
    const XL: &str = "Name                                        ID   Mem VCPUs\tState\tTime(s)\nDomain-0                                     0  1024     2     r-----   1234.5\nb                                            3   256     1     -b----     12.3\n";

    fn judge(drbd: &str, mounts: &str, guests: [&str; 2]) -> State {
        let verify = Verify {
            nodes: ["node1".to_owned(), "node2".to_owned()],
            minor: 0,
            mount: "/drbd0".to_owned(),
            mirrors: Vec::new(),
            vms: vec!["b".to_owned()],
            hypervisor: "xen".to_owned(),
            limit: limit(),
        };
        let out = |text: &str| Output { code: 0, stdout: text.into(), stderr: Vec::new() };
        let node = |guests: &str| [out(RUNNING), out(drbd), out(mounts), out(guests)];
        let (first, second) = (node(guests[0]), node(guests[1]));
        verify.evaluate(At::First, &ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn a_healthy_pair_is_satisfied() {
        assert_eq!(judge(DRBD, MOUNTS, [XL, ""]), State::Satisfied);
    }

    #[test]
    fn every_problem_is_named() {
        let State::Drift(change) = judge(&DRBD.replace("Primary/Primary", "Secondary/Primary"), "", ["", ""]) else {
            panic!("not drift")
        };
        for part in ["Secondary/Primary", "/drbd0 is not mounted read-write on node2", "b is not running"] {
            assert!(change.summary.contains(part), "{part}: {}", change.summary);
        }
    }

    #[test]
    fn a_vm_s_own_mirror_is_healthy_and_written_by_one_node() {
        let found = |line: &str| {
            let verify = Verify {
                nodes: ["node1".to_owned(), "node2".to_owned()],
                minor: 0,
                mount: String::new(),
                mirrors: ["web", "3"].map(str::to_owned).to_vec(),
                vms: Vec::new(),
                hypervisor: "stand-in".to_owned(),
                limit: limit(),
            };
            let outputs = [("drbd", Output { stdout: line.into(), ..Output::default() })].into_iter().collect();
            verify.storage("node1", &outputs).into_iter().map(|missing| missing.what).collect::<Vec<_>>().join("; ")
        };
        assert_eq!(found(" 3: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n"), "");
        assert!(
            found(" 3: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n")
                .contains("both nodes may write")
        );
        assert!(
            found(" 3: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n").contains("WFConnection")
        );
        assert!(found(" 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n").contains("is not up"));
    }

    #[test]
    fn a_vm_that_runs_twice_is_a_failure() {
        let State::Refused(refusal) = judge(DRBD, MOUNTS, [XL, XL]) else { panic!("not refused") };
        assert!(refusal.what.contains("b RUNS TWICE, on node1 and node2"));
        assert!(matches!(judge(&DRBD.replace("cs:Connected", "cs:StandAlone"), MOUNTS, [XL, ""]), State::Refused(_)));
    }
}
