//! Health of the nodes' hardware and operating system: RAID arrays, SMART state, system file systems, bonds and the
//! guests' bridges.

mod smart;

use std::collections::BTreeMap;

use self::smart::Disk;
use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::answers::{HypervisorKind, Vm};
use crate::node::{At, Cmd};
use crate::pair::device::bytes;

/// Usage in percent, of an SSD's rated writes or of a file system, at which a problem is reported.
const USAGE_WARNING_PERCENT: u64 = 90;
/// A file system with this much free space is never reported, however large it is.
const PLENTY_KIB: u64 = 10 << 20;
/// ext4 reports up to 16 MiB as free that not even root can use.
const UNUSABLE_BYTES: u64 = 17 << 20;

/// The hardware state of one node.
#[derive(Debug, Clone, Default)]
pub struct Hardware {
    degraded_arrays: Vec<String>,
    disks: Vec<Disk>,
    /// Disks that have stopped answering SMART queries, each with the path of the file that records the disk.
    silent_disks: Vec<(String, Disk)>,
    /// Used and free KiB, by mount point.
    space: BTreeMap<String, [u64; 2]>,
    /// The disk is too full for the hypervisor to write the files that a guest needs to start.
    pub(super) is_full: bool,
    /// The node's network interfaces; empty if the node was not queried.
    links: Vec<String>,
    /// Whether each bond member is up, keyed by `[bond, interface]`.
    members: BTreeMap<[String; 2], bool>,
}

impl Hardware {
    pub(super) fn read() -> Cmd {
        Cmd::read_sh(include_str!("hardware.sh"), [""; 0])
    }

    pub(crate) fn parse(text: &str) -> Self {
        let mut found = Self::default();
        for (kind, rest) in text.lines().filter_map(|line| line.split_once(' ')) {
            match (kind, &rest.split(' ').collect::<Vec<_>>()[..]) {
                ("raid", [array, missing]) if *missing != "0" => found.degraded_arrays.push((*array).to_owned()),
                ("smart", _) => found.disks.extend(Disk::parse(rest)),
                ("silent", [file, json @ ..]) => {
                    found.silent_disks.extend(Disk::parse(&json.join(" ")).map(|disk| ((*file).to_owned(), disk)));
                }
                ("member", [bond, card, state]) => {
                    found.members.extend([([*bond, *card].map(str::to_owned), *state == "up")]);
                }
                ("links", names) => found.links = names.iter().map(|name| (*name).to_owned()).collect(),
                ("blocks", ["0", for_root, size]) => {
                    let blocks = for_root.parse::<u64>().ok().zip(size.parse().ok());
                    found.is_full = blocks.is_some_and(|(count, size)| count.saturating_mul(size) < UNUSABLE_BYTES);
                }
                ("space", [used, free, folder]) => {
                    found
                        .space
                        .extend(used.parse().ok().zip(free.parse().ok()).map(|it| ((*folder).to_owned(), it.into())));
                }
                _ => {}
            }
        }
        found
    }

    fn problems(&self, node: &str) -> Vec<Problem> {
        let mut found = Vec::new();
        for array in &self.degraded_arrays {
            let what = format!("the RAID array {array} on {node} lacks a disk, or is still rebuilding one");
            found.push(
                Problem::new(Kind::RaidDegraded, Some(node), what)
                    .about(array)
                    .diagnostic(node, format!("mdadm --detail /dev/{array}")),
            );
        }
        for disk in &self.disks {
            let what = |state: &str| format!("a disk of {node} ({}) {state}: replace it", disk.name);
            let problem = if disk.has_failed {
                Problem::new(Kind::DiskFailing, Some(node), what("says that it is failing"))
            } else if disk.wear >= USAGE_WARNING_PERCENT {
                Problem::new(Kind::DiskWorn, Some(node), what(&format!("has used {} % of its rated writes", disk.wear)))
            } else {
                continue;
            };
            found.push(problem.about(&disk.name).diagnostic(node, format!("smartctl -a {}", disk.arguments)));
        }
        for (file, disk) in &self.silent_disks {
            let what = format!("a disk of {node} ({}) is gone, or no longer answers", disk.name);
            let problem = Problem::new(Kind::DiskMissing, Some(node), what).about(&disk.name);
            let problem = problem.diagnostic(node, format!("smartctl -a {}", disk.arguments));
            found.push(problem.remedy(
                node,
                format!("rm {file}"),
                "only once it is replaced or no longer needed: hapair then forgets it",
            ));
        }
        for (folder, [used, free]) in &self.space {
            let percent = (100 * used).checked_div(used + free).unwrap_or_default();
            if percent >= USAGE_WARNING_PERCENT && *free < PLENTY_KIB {
                let what = format!("{folder} on {node} is {percent} % full, with {} left", bytes(free << 10));
                let filling = Problem::new(Kind::FilesystemFilling, Some(node), what)
                    .about(folder)
                    .diagnostic(node, format!("du -xh --max-depth 3 {folder} | sort -h | tail"));
                found.push(filling.remedy(
                    node,
                    "apt-get clean; apt-get autoremove",
                    "it lists what it would remove, such as old kernels, and asks",
                ));
            }
        }
        found
    }
}

/// The bridges of a VM that a node lacks.
pub(super) fn missing_bridges<'a>(seen: CheckContext<'a>, vm: &str, at: At) -> impl Iterator<Item = &'a str> {
    let links = seen.node(at).map(|node| &node.hardware.links).filter(|links| !links.is_empty());
    let cards =
        seen.answers.vm(vm).filter(|_| seen.answers.hypervisor.kind != HypervisorKind::StandIn).map(Vm::interfaces);
    let bridges = cards.into_iter().flatten().map(|card| &card.bridge);
    bridges.filter(move |bridge| links.is_some_and(|links| !links.contains(bridge))).map(String::as_str)
}

/// Reports failed bond members, including those of bonds that hapair did not create. For bonds in the answers, a member
/// interface that has disappeared entirely is also reported.
fn lost_members(seen: CheckContext<'_>, at: At) -> Vec<Problem> {
    let Some(hardware) = seen.node(at).map(|node| &node.hardware) else { return Vec::new() };
    let (node, mut members) = (seen.names[at], hardware.members.clone());
    for bond in seen.answers.bonds.iter().filter(|bond| hardware.links.contains(&bond.name)) {
        for card in &bond.members[at] {
            members.entry([bond.name.clone(), card.clone()]).or_default();
        }
    }
    let lost = members.into_iter().filter(|(_, works)| !works).map(|([bond, card], _)| {
        let what = format!("the bond {bond} on {node} has lost its member {card}: check its cable and its port");
        Problem::new(Kind::BondDegraded, Some(node), what)
            .about(&card)
            .diagnostic(node, format!("cat /proc/net/bonding/{bond}"))
    });
    lost.collect()
}

pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let mut found: Vec<Problem> = seen.reached().flat_map(|(name, node)| node.hardware.problems(name)).collect();
    for at in At::BOTH {
        found.extend(lost_members(seen, at));
        let (node, mut users) = (seen.names[at], BTreeMap::<&str, Vec<&str>>::new());
        for vm in seen.vms.iter().filter(|vm| vm.role != "not in the CIB") {
            missing_bridges(seen, &vm.name, at).for_each(|bridge| users.entry(bridge).or_default().push(&vm.name));
        }
        for (bridge, vms) in users {
            let what = format!("{node} lacks the bridge {bridge}, without which {} can't start there", vms.join(", "));
            let problem = Problem::new(Kind::BridgeMissing, Some(node), what).about(bridge);
            found.push(if seen.answers.networks.iter().any(|network| network.bridge == bridge) {
                problem.hapair("install", "none: it creates the bridge again")
            } else {
                problem.safe(node, format!("ifup {bridge} || networkctl reload"))
            });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(text: &str) -> String {
        let found = Hardware::parse(text).problems("node1");
        found
            .iter()
            .map(|it| format!("{} {}", it.kind.name(), it.resource.clone().unwrap_or_default()))
            .collect::<Vec<_>>()
            .join("; ")
    }

    #[test]
    fn only_a_disk_that_says_so_is_failing_or_worn() {
        let ata = |left: u8| {
            format!(r#","ata_smart_attributes":{{"table":[{{"id":177,"name":"Wear_Leveling_Count","value":{left}}}]}}"#)
        };
        for (passed, more, expected) in [
            (false, String::new(), "disk-failing /dev/sda, S1"),
            (
                true,
                r#","nvme_smart_health_information_log":{"percentage_used":104}"#.to_owned(),
                "disk-worn /dev/sda, S1",
            ),
            (true, r#","scsi_percentage_used_endurance_indicator":89"#.to_owned(), ""),
            (true, ata(7), "disk-worn /dev/sda, S1"),
            (true, ata(0), ""),
            (true, ata(200), ""),
        ] {
            let line = format!(
                r#"smart {{"device":{{"name":"/dev/sda","type":"sat"}},"serial_number":"S1","smart_status":{{"passed":{passed}}}{more}}}"#
            );
            assert_eq!(problems(&line), expected, "{line}");
        }
        assert_eq!(problems("smart {\"device\":{\"name\":\"/dev/sda\",\"type\":\"scsi\"}}\nsmart {\"dev"), "");
    }

    #[test]
    fn a_disk_is_too_full_for_a_guest_only_when_not_even_root_has_room() {
        let lines = ["blocks 0 4096 4096", "blocks 0 0 512", "blocks 0 50000 4096", "blocks 300 300 4096", ""];
        assert_eq!(lines.map(|line| Hardware::parse(line).is_full), [true, true, false, false, false]);
    }

    #[test]
    fn arrays_and_file_systems_are_reported_once_each() {
        let text = "raid md0 0\nraid md1 1\nspace Used Available Mounted on\nspace 95 5 /\nspace 95 5 /\nspace 80 20 /boot\nspace 950000000 50000000 /var\n";
        assert_eq!(problems(text), "raid-degraded md1; filesystem-filling /");
    }
}
