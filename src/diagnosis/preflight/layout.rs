//! Checks for settings that the storage layout does not support, and that a pair keeps the layout it was created with.

use super::{Evidence, Finding};
use crate::answers::{Layout, Start};
use crate::node::At;
use crate::pair::drbd;
use crate::pair::lvm;

/// Strings that no volume name may contain, because LVM uses them for its own volumes (lvm(8), VALID NAMES).
const RESERVED: [&str; 16] = [
    "_cdata", "_cmeta", "_corig", "_cpool", "_cvol", "_iorig", "_imeta", "_mimage", "_mlog", "_pmspare", "_rimage",
    "_rmeta", "_tdata", "_tmeta", "_vdata", "_vorigin",
];

pub(super) fn layout(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let mut refuse =
        |node: Option<&str>, what: String, next: &str| found.push(Finding::error("layout", node, what, next));
    for at in At::BOTH {
        let mut disks = e.facts[at].presence.drbd_disks.iter().map(|drbd| &drbd.disk);
        let (what, next) = match e.answers.storage.layout {
            Layout::Ocfs2 if disks.any(|disk| lvm::split(disk).is_some_and(|(_, name)| name.starts_with("vm-"))) => {
                ("one mirror per VM (`layout: drbd-per-vm`)", "set `layout: drbd-per-vm` under `storage`")
            }
            Layout::DrbdPerVm if e.is_cluster_member(at) && disks.any(|disk| *disk == e.answers.nodes[at].device) => {
                ("one mirror for all VMs (`layout: ocfs2`)", "set `layout: ocfs2` under `storage`")
            }
            _ => continue,
        };
        refuse(Some(e.name(at)), format!("this pair was created with {what}, and a pair keeps its layout"), next);
    }
    if e.answers.storage.layout == Layout::Ocfs2 {
        return;
    }
    if e.answers.storage.start == Start::Script {
        let what = "`start: script` is for the shared file system, which drbd-per-vm does not have".to_owned();
        let next = "leave `start` out: the cluster itself makes a VM's disk writable on the node where the VM runs";
        refuse(None, what, next);
    }
    for vm in &e.answers.vms {
        let name = &vm.name;
        if vm.config().is_some() {
            let what = format!(
                "{name} has a configuration of its own (`config`), which is for the shared file system of `layout: ocfs2`"
            );
            refuse(None, what, "leave this VM out, install the pair, then: hapair vm add NAME --from FILE");
        }
        if let Some(word) = RESERVED.iter().find(|word| name.contains(*word)) {
            let what = format!("LVM can't name a volume after the VM {name}: names with {word} are reserved");
            refuse(None, what, "give the VM another name");
        }
    }
    for at in At::BOTH {
        let version = e.facts[at].kernel.drbd.as_deref().filter(|version| drbd::dialect(version) != "8.4");
        if let Some(version) = version {
            let what =
                format!("the DRBD module is version {version}, but drbd-per-vm needs 8.4, which comes with the kernel");
            refuse(Some(e.name(at)), what, "remove that module, or use `layout: ocfs2`");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::answers::{Layout, Start};
    use crate::diagnosis::preflight::samples::Sample;
    use crate::pair::facts::presence::DrbdDisk;

    fn found(sample: &Sample) -> String {
        let layout = sample.find().into_iter().filter(|finding| finding.name == "layout");
        layout.map(|finding| finding.sentence()).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn what_drbd_per_vm_does_not_support_is_refused() {
        let mut sample = Sample::default();
        assert_eq!(found(&sample), "");
        sample.answers.storage.layout = Layout::DrbdPerVm;
        assert_eq!(found(&sample), "");
        sample.answers.storage.start = Start::Script;
        sample.answers.vms[0].name = "db_tdata".to_owned();
        sample.facts[1].kernel.drbd = Some("9.2.8".to_owned());
        for part in ["start: script", "names with _tdata", "node2: the DRBD module is version 9.2.8"] {
            assert!(found(&sample).contains(part), "{part}: {}", found(&sample));
        }
    }

    #[test]
    fn a_pair_keeps_its_layout() {
        let created_with = |resource: &str, disk: &str, asked: Layout| {
            let mut sample = Sample::default();
            sample.answers.storage.layout = asked;
            let presence = &mut sample.facts[0].presence;
            presence.corosync_cluster = "pair".to_owned();
            presence.corosync_nodes = ["node1", "node2"].map(str::to_owned).to_vec();
            presence.drbd_disks.push(DrbdDisk { resource: resource.to_owned(), disk: disk.to_owned() });
            found(&sample)
        };
        let (shared, own) = (("r0", "/dev/sda3"), ("vm-web", "/dev/hapair/vm-web"));
        assert_eq!(created_with(shared.0, shared.1, Layout::Ocfs2), "");
        assert_eq!(created_with(own.0, own.1, Layout::DrbdPerVm), "");
        let refused = created_with(own.0, own.1, Layout::Ocfs2);
        assert!(refused.contains("created with one mirror per VM"), "{refused}");
        let refused = created_with(shared.0, shared.1, Layout::DrbdPerVm);
        assert!(refused.contains("created with one mirror for all VMs"), "{refused}");
    }
}
