//! What the host's storage stack would do to the disks of the guests.

use super::{Evidence, Finding, is_a_pair};
use crate::node::At;
use crate::pair::device::split;
use crate::pair::facts::Facts;
use crate::pair::facts::disk::stable_path;

/// Compares the sector sizes. DRBD takes each node's sector size from the local disk, and never compares the two.
pub(super) fn sector_sizes(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let [Some(first), Some(second)] = At::BOTH.map(|at| e.facts[at].sector_size(&e.answers.nodes[at].device)) else {
        return;
    };
    if first != second {
        let [one, other] = e.answers.names();
        let what = format!("the disk has sectors of {first} bytes on {one} and of {second} bytes on {other}");
        let next = "use disks with the same logical sector size (`blockdev --getss`); many can be reformatted (`nvme format`, `sg_format`), which erases them";
        // Only a warning on a running pair, which must still be able to run `install` for repairs.
        found
            .push(Finding { error: !is_a_pair(e.answers, e.facts), ..Finding::error("sector-size", None, what, next) });
    } else if first > 512 && e.uses_xen() && !e.uses_ocfs2() {
        let what = format!("the disks have sectors of {first} bytes, and Xen passes that size on to its guests");
        let next = "an image that was partitioned for 512 bytes does not boot: use disks with 512-byte sectors, or KVM";
        found.push(Finding::warning("sector-size", None, what, next));
    }
}

pub(super) fn device_names(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let device = &e.answers.nodes[at].device;
        let Some(stable) = better_name(&e.facts[at], device) else { continue };
        let what = format!("after the next boot, {device} may be another one of its disks");
        // The disks may have changed their names already.
        let next = format!("at the moment it is {stable}; if that is the right disk, use it as this node's `device`");
        found.push(Finding::warning("device-name", Some(e.name(at)), what, &next));
    }
}

/// The by-id name of a device whose kernel name can go to another disk: Linux probes disks of these kinds in parallel.
fn better_name(facts: &Facts, device: &str) -> Option<String> {
    let kind = ["/dev/sd", "/dev/nvme"].into_iter().find(|kind| device.starts_with(kind))?;
    let (disk, _) = facts.locate_device(device)?;
    if disk.by_id.is_empty() || facts.disks.iter().filter(|it| it.path().starts_with(kind)).count() < 2 {
        return None;
    }
    Some(if disk.has_path(device) {
        stable_path(device, &disk.by_id)
    } else {
        disk.stable_partition_path(split(device)?.1)
    })
}

/// Warns about a custom LVM filter that does not reject DRBD devices. The install sets a filter only where there is
/// none.
pub(super) fn lvm_filter(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH.into_iter().filter(|at| !e.uses_ocfs2() && e.facts[*at].software.scans_drbd) {
        let what = "LVM has a global_filter of your own, which does not reject the disks of the VMs".to_owned();
        let next = r#"put "r|^/dev/drbd|", "r|^/dev/block/147:|" at the start of that list"#;
        found.push(Finding::warning("lvm-filter", Some(e.name(at)), what, next));
    }
}

pub(super) fn raid_controller(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH.into_iter().filter(|at| e.facts[*at].software.has_raid_controller) {
        let what = "it has a RAID controller, and hapair can't tell when one of its arrays has lost a disk".to_owned();
        let next = "have the BMC or the vendor's tool report that; or pass the disks through, and use md RAID";
        found.push(Finding::warning("raid-controller", Some(e.name(at)), what, next));
    }
}

#[cfg(test)]
mod tests {
    use crate::answers::Layout;
    use crate::diagnosis::preflight::samples::Sample;
    use crate::pair::facts::disk::Disk;

    #[test]
    fn unequal_sectors_are_refused_and_large_ones_warn_under_xen() {
        let errors = |sizes: [u64; 2]| {
            let mut sample = Sample::default();
            sample.answers.storage.layout = Layout::DrbdPerVm;
            for (facts, sector) in sample.facts.iter_mut().zip(sizes) {
                facts.disks = vec![Disk { name: "sda".to_owned(), sector, ..Disk::default() }];
            }
            sample.find().iter().filter(|it| it.name == "sector-size").map(|it| it.error).collect::<Vec<_>>()
        };
        assert_eq!(errors([512, 4096]), [true]);
        assert_eq!(errors([4096, 4096]), [false]);
        assert!(errors([512, 512]).is_empty() && errors([512, 0]).is_empty());
    }

    #[test]
    fn a_kernel_name_that_another_disk_could_get_has_a_warning() {
        for (disks, device, advised) in [
            ("sda sdb", "/dev/sdb", Some("of-sdb")),
            ("sda sdb", "/dev/sda3", Some("of-sda-part3")),
            ("nvme0n1 nvme1n1", "/dev/nvme1n1", Some("of-nvme1n1")),
            ("nvme0n1 nvme1n1", "/dev/nvme0n1p4", Some("of-nvme0n1-part4")),
            ("sda nvme0n1", "/dev/sda3", None),
            ("vda vdb", "/dev/vdb", None),
            ("sda sdb", "/dev/disk/by-id/of-sdb", None),
            ("sda sdb", "/dev/sdc", None),
        ] {
            let mut sample = Sample::default();
            let disk =
                |name: &str| Disk { name: name.to_owned(), by_id: vec![format!("of-{name}")], ..Disk::default() };
            sample.facts[1].disks = disks.split(' ').map(disk).collect();
            sample.answers.nodes[1].device = device.to_owned();
            let findings = sample.find();
            let warning = findings.iter().find(|it| it.name == "device-name" && !it.error);
            let name = warning.and_then(|it| it.next.split_once("/dev/disk/by-id/")?.1.split(';').next());
            assert_eq!(name, advised, "{device} among {disks}");
        }
    }

    #[test]
    fn a_filter_of_your_own_matters_only_with_a_mirror_per_vm() {
        let mut sample = Sample::default();
        sample.facts[0].software.scans_drbd = true;
        assert!(sample.names().is_empty());
        sample.answers.storage.layout = Layout::DrbdPerVm;
        assert_eq!(sample.names(), ["lvm-filter"]);
    }

    #[test]
    fn a_raid_controller_gets_a_warning() {
        let mut sample = Sample::default();
        sample.facts[1].software.has_raid_controller = true;
        assert_eq!(sample.names(), ["raid-controller"]);
    }
}
