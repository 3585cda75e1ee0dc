//! How full the pools of the VMs' disks are, in the layout with one mirror per VM.

use super::problem::{Kind, PAIR_OPTIONS, Problem};
use crate::answers::MAIN_POOL;
use crate::pair::lvm::usage::PoolUsage;
use crate::pair::lvm::{self, POOL};

/// Pool usage in percent at which a problem is reported. At 90 % or more, `hapair vm snapshot` refuses to run.
const WARNING_PERCENT: u64 = 80;

/// Reports a node's pool if it is filling up, full or damaged.
pub(super) fn problem(name: &str, pool: &str, room: PoolUsage) -> Option<Problem> {
    let (fullest, group) = (room.fullest(), lvm::group(pool));
    let the_pool = if pool == MAIN_POOL { "the pool of the VMs' disks".to_owned() } else { lvm::describe(pool) };
    let usage = format!("lvs -a {group}; vgs {group}");
    let more_metadata = format!("lvextend --poolmetadatasize +64M {group}/{POOL}");
    if room.read_only || room.metadata >= 100 {
        let what = format!(
            "on {name} the metadata of {the_pool} is full or damaged: writes to new blocks fail, and DRBD \
             detaches those disks and uses the peer's"
        );
        let mut problem = Problem::new(Kind::PoolFull, Some(name), what).diagnostic(name, usage);
        if room.metadata >= WARNING_PERCENT {
            problem = problem.remedy(name, more_metadata, "none: the volume group has a reserve for this");
        }
        // Activation runs thin_check, which clears the kernel's needs_check flag (lvmthin(7)).
        let check = format!(
            "vms=$(grep -lF /dev/{group}/ /etc/drbd.d/vm-*.res | xargs basename -s .res); drbdadm detach $vms; \
             vgchange -a n {group} && vgchange -a y {group} && drbdadm attach $vms"
        );
        let risk = "the VMs of this pool use the peer's disks meanwhile, so all of those must be UpToDate. If the pool does not come up \
                    again, it needs `lvconvert --repair`";
        return Some(problem.remedy(name, check, risk));
    }
    if fullest < WARNING_PERCENT {
        return None;
    }
    let problem = if fullest >= 100 {
        let what = format!(
            "on {name} {the_pool} is full: a VM that needs new blocks hangs until there is free space. Do NOT \
             stop or move such a VM, or put its node into standby: the stop would hang too, and the node would be fenced with \
             all its VMs"
        );
        Problem::new(Kind::PoolFull, Some(name), what)
    } else {
        let what = format!("{the_pool} on {name} is {fullest} % full, and a full pool stops its VMs");
        Problem::new(Kind::PoolFilling, Some(name), what)
    };
    let problem = problem.hapair(
        "vm list",
        "none: read-only; it lists the snapshots, and `hapair vm snapshot --remove` frees their space",
    );
    let problem = if room.metadata > room.data {
        problem.remedy(name, more_metadata, "none; extend the pool on both nodes by the same amount")
    } else {
        let grow = format!("hapair pool grow DISK{} {PAIR_OPTIONS}", lvm::option(pool));
        problem.remedy("here, with a new DISK in each node", grow, "none: a disk that holds anything is refused")
    };
    Some(problem.diagnostic(name, usage))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::lvm::usage::parse;

    fn room(status: &str) -> Option<PoolUsage> {
        parse(&Output { stdout: format!("hapair {status}").into(), ..Output::default() }).remove(MAIN_POOL)
    }

    #[test]
    fn a_pool_is_reported_before_it_is_full() {
        let of = |data: &str| {
            let status =
                format!("0 3072000 thin-pool 1 10/4096 {data} - rw discard_passdown queue_if_no_space - 1024\n");
            room(&status).and_then(|room| problem("node1", MAIN_POOL, room)).map(|problem| problem.kind.name())
        };
        assert_eq!(
            ["120/24000", "19200/24000", "24000/24000"].map(of),
            [None, Some("pool-filling"), Some("pool-full")]
        );
        assert_eq!(room("0 3072000 thin-pool Fail\n"), None);
        let full_of_metadata = PoolUsage { data: 3, metadata: 95, ..PoolUsage::default() };
        assert!(
            problem("node1", MAIN_POOL, full_of_metadata).unwrap().remedies[1].command.contains("--poolmetadatasize")
        );
    }

    #[test]
    fn full_data_and_full_metadata_get_different_advice() {
        let of = |usage: &str| {
            problem("node1", MAIN_POOL, room(&format!("0 3072000 thin-pool 1 {usage}\n")).unwrap()).unwrap()
        };
        let data = of("10/4096 24000/24000 - out_of_data_space");
        assert!(data.what.contains("Do NOT stop") && data.remedies[1].command.contains("pool grow"), "{data:?}");
        let metadata = of("4090/4096 120/24000 - ro");
        assert!(
            metadata.kind.name() == "pool-full" && metadata.what.contains("writes to new blocks fail"),
            "{metadata:?}"
        );
        assert!(metadata.remedies[1].command.contains("--poolmetadatasize"));
    }
}
