//! What a pair is equipped with, and which parts of a drill it can run.

use crate::answers::{Answers, FencingMethod, Layout};
use crate::diagnosis::status::{ClusterStatus, Device};
use crate::plan::variables::supports_live_migration;
use crate::run::outcome::Part;

/// The equipment of a pair, as far as parts of a drill depend on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Capabilities {
    /// `Ok` if a dead node can be fenced; otherwise the reason why not.
    pub fencing: Result<(), String>,
    /// `Ok` if fencing works without the links between the nodes; otherwise the reason why not.
    pub fencing_apart: Result<(), String>,
    /// Addresses of the BMCs, if BMCs do the fencing.
    pub bmcs: Vec<String>,
    /// Corosync has a second link.
    pub second_link: bool,
    /// VMs migrate live.
    pub live: bool,
    /// Each VM has its own mirror, instead of one mount shared by all VMs.
    pub mirrored: bool,
}

impl Capabilities {
    /// The capabilities of a pair in its current state. In a rehearsal, SSH counts as fencing, because the machines can
    /// be reached by SSH as long as they run, and contain no data.
    pub fn new(answers: &Answers, status: &ClusterStatus) -> Self {
        let method = &answers.fencing.method;
        let served = |node: &str| status.fencing.devices.iter().any(|device| method.usable(&device.nodes, node));
        let fencing = if status.fencing.enabled != Some(true) {
            Err("fencing is off".to_owned())
        } else if let Some(node) = answers.nodes.iter().find(|node| !served(&node.name)) {
            Err(format!("no fencing device runs on {}", node.name))
        } else if method.uses_ssh() && !answers.is_rehearsal() {
            Err("fencing uses SSH, which can't switch off a dead node".to_owned())
        } else {
            Ok(())
        };
        let fencing_apart = match (&fencing, method) {
            (Err(why), _) => Err(why.clone()),
            (Ok(()), FencingMethod::Ssh) => Err("fencing by SSH needs the very links that are cut".to_owned()),
            (Ok(()), _) => Ok(()),
        };
        Self {
            fencing,
            fencing_apart,
            bmcs: bmcs(method),
            second_link: answers.nodes.iter().all(|node| node.second_address.is_some()),
            live: supports_live_migration(answers),
            mirrored: answers.storage.layout == Layout::DrbdPerVm,
        }
    }

    /// The best capabilities that a pair can have after it is repaired. Used for a pair that an interrupted drill left
    /// broken, so fencing that is currently down is ignored.
    pub fn after_repair(answers: &Answers, status: &ClusterStatus) -> Self {
        let mut status = status.clone();
        status.fencing.enabled = Some(true);
        let nodes = answers.nodes.iter().map(|node| node.name.clone()).collect();
        status.fencing.devices = vec![Device { id: String::new(), agent: String::new(), nodes, monitor: None }];
        Self::new(answers, &status)
    }

    /// Why this pair can't run `part`; `None` if it can.
    pub fn refuse(&self, part: Part) -> Option<String> {
        if part.needs_mirrors() && !self.mirrored {
            return Some("only for pairs where each VM has its own mirror (`layout: drbd-per-vm`)".to_owned());
        }
        match part {
            Part::Migrate | Part::Standby | Part::Halt | Part::DiskError => None,
            Part::MovePower if !self.live => Some("the VMs of this pair can't migrate live".to_owned()),
            Part::ClusterLink if self.second_link => None,
            Part::Power
            | Part::Panic
            | Part::ClusterLink
            | Part::ReplicationLink
            | Part::Kill
            | Part::MovePower
            | Part::PoolFull => self.fencing.clone().err(),
            Part::BothLinks => self.fencing_apart.clone().err(),
            Part::FencingDead => self.fencing_apart.clone().err().or_else(|| {
                self.bmcs.is_empty().then(|| {
                    "a drill can cut off BMCs only (fencing.method ipmi, or levels of ipmi and manual), and this pair has \
                     other fencing"
                        .to_owned()
                })
            }),
        }
    }
}

/// The addresses of the BMCs if they are the only fencing devices. Empty if there is another device, because a drill
/// can't cut that device off.
fn bmcs(method: &FencingMethod) -> Vec<String> {
    match method {
        FencingMethod::Ipmi { nodes } => nodes.iter().map(|bmc| bmc.address.clone()).collect(),
        FencingMethod::Levels { methods } => {
            let only = |method: &FencingMethod| matches!(method, FencingMethod::Ipmi { .. } | FencingMethod::Manual);
            if methods.iter().all(only) { methods.iter().flat_map(bmcs).collect() } else { Vec::new() }
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn capabilities() -> Capabilities {
        Capabilities {
            fencing: Ok(()),
            fencing_apart: Ok(()),
            bmcs: vec!["192.0.2.1".to_owned(), "192.0.2.2".to_owned()],
            second_link: true,
            live: true,
            mirrored: true,
        }
    }

    #[test]
    fn a_pair_with_bmcs_and_two_links_can_run_every_part() {
        assert!(Part::all().all(|part| capabilities().refuse(part).is_none()));
    }

    #[test]
    fn without_fencing_only_parts_that_need_none_can_run() {
        let dead = Capabilities {
            fencing: Err("no".into()),
            fencing_apart: Err("no".into()),
            second_link: false,
            ..capabilities()
        };
        let done: Vec<&str> = Part::all().filter(|part| dead.refuse(*part).is_none()).map(Part::id).collect();
        assert_eq!(done, ["migrate", "standby", "halt", "disk-error"]);
    }

    #[test]
    fn a_pair_with_a_shared_mount_refuses_parts_that_need_a_mirror_for_each_vm() {
        let shared = Capabilities { mirrored: false, ..capabilities() };
        let refused = Part::all().filter(|part| shared.refuse(*part).is_some()).map(Part::id);
        assert_eq!(refused.collect::<Vec<_>>(), ["move-power", "pool-full"]);
    }

    #[test]
    fn ssh_can_not_fence_over_a_cut_link() {
        let ssh = Capabilities { fencing_apart: Err("over the links".into()), bmcs: Vec::new(), ..capabilities() };
        assert_eq!(ssh.refuse(Part::Power), None);
        assert_eq!(ssh.refuse(Part::BothLinks).as_deref(), Some("over the links"));
        let agent = Capabilities { bmcs: Vec::new(), ..capabilities() };
        assert!(agent.refuse(Part::FencingDead).is_some_and(|why| why.contains("BMCs")));
    }

    #[test]
    fn one_device_of_sbd_serves_both_nodes_and_one_of_a_bmc_does_not() {
        let sbd = FencingMethod::Sbd { devices: vec!["/dev/sdz".to_owned()], watchdog: "/dev/watchdog".to_owned() };
        let running = ["node1".to_owned()];
        assert!(sbd.usable(&running, "node1") && sbd.usable(&running, "node2") && !sbd.usable(&[], "node1"));
        assert!(ipmi("192.0.2.1").usable(&running, "node1") && !ipmi("192.0.2.1").usable(&running, "node2"));
    }

    fn ipmi(first: &str) -> FencingMethod {
        let bmc = |address: &str| crate::answers::Bmc {
            address: address.to_owned(),
            user: "u".to_owned(),
            password: crate::answers::Secret::new("p"),
            privilege: None,
        };
        FencingMethod::Ipmi { nodes: Box::new([bmc(first), bmc("bmc2.example")]) }
    }

    #[test]
    fn the_bmcs_of_all_levels_count_unless_something_else_fences_too() {
        assert_eq!(bmcs(&ipmi("bmc1.example")), ["bmc1.example", "bmc2.example"]);
        let levels = |methods| bmcs(&FencingMethod::Levels { methods });
        assert_eq!(levels(vec![ipmi("192.0.2.1"), FencingMethod::Manual]), ["192.0.2.1", "bmc2.example"]);
        // A PDU on the next level would still fence, and can't be cut off.
        let pdu = FencingMethod::Agent { name: "fence_apc_snmp".to_owned(), nodes: Box::default() };
        assert_eq!(levels(vec![ipmi("192.0.2.1"), pdu, FencingMethod::Manual]), [""; 0]);
        assert_eq!(bmcs(&FencingMethod::Ssh), [""; 0]);
    }

    #[test]
    fn a_pair_that_is_repaired_first_is_not_judged_by_what_is_down_now() {
        let file = include_str!("../../tests/examples/tutorial.yaml");
        let here = std::path::Path::new("pair.yaml");
        let load = crate::answers::load::text(file, here, here, &|_| None, crate::answers::load::Secrets::Leave);
        let mut answers = load.unwrap().answers;
        let gone = || Err(crate::node::TransportError::Unreachable("off".to_owned()));
        let status = ClusterStatus::evaluate(&answers, [gone(), gone()]);
        assert!(Capabilities::new(&answers, &status).refuse(Part::Power).is_some());
        assert_eq!(Capabilities::after_repair(&answers, &status).refuse(Part::FencingDead), None);
        // What the answers themselves rule out stays ruled out.
        answers.fencing.method = FencingMethod::Ssh;
        assert!(Capabilities::after_repair(&answers, &status).refuse(Part::Power).is_some());
    }
}
