//! What the host's storage stack would do to the disks of the guests.

use super::{Evidence, Finding, is_a_pair};
use crate::node::At;

/// DRBD takes each side's sector size from its own disk, and never compares the two.
pub(super) fn sector_sizes(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let [Some(first), Some(second)] = At::BOTH.map(|at| e.facts[at].sector_size(&e.answers.nodes[at].device)) else {
        return;
    };
    if first != second {
        let [one, other] = e.answers.names();
        let what = format!("the disk has sectors of {first} bytes on {one} and of {second} bytes on {other}");
        let next = "use disks with the same logical sector size (`blockdev --getss`); many can be reformatted (`nvme format`, `sg_format`), which erases them";
        // A pair that already runs like this must still be able to install its repairs.
        found
            .push(Finding { error: !is_a_pair(e.answers, e.facts), ..Finding::error("sector-size", None, what, next) });
    } else if first > 512 && e.uses_xen() && !e.uses_ocfs2() {
        let what = format!("the disks have sectors of {first} bytes, and Xen passes that size on to its guests");
        let next = "an image that was partitioned for 512 bytes does not boot: use disks with 512-byte sectors, or KVM";
        found.push(Finding::warning("sector-size", None, what, next));
    }
}

/// The install sets a filter only where there is none.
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
    use crate::judge::preflight::samples::Sample;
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
