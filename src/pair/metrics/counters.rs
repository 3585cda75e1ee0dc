//! The counters of libvirt and the kernel, and the rates between two readings.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{Usage, to_f64};

/// The command that prints libvirt's counters for all running guests, without waiting for a busy guest.
pub const DOMSTATS: [&str; 12] = [
    "virsh",
    "-r",
    "-c",
    "qemu:///system",
    "domstats",
    "--list-active",
    "--nowait",
    "--cpu-total",
    "--balloon",
    "--vcpu",
    "--block",
    "--interface",
];

/// One reading of a guest or a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Counters {
    /// The node's uptime, which unlike the clock can't be set.
    pub uptime: f64,
    /// Seconds of work, divided by the number of processors.
    cpu: f64,
    memory: u64,
    /// Bytes read, written, received and sent.
    bytes: [u64; 4],
}

impl Counters {
    /// The usage since an earlier reading. A guest that started or migrated here in between counts from zero.
    pub fn since(&self, earlier: &Self) -> Option<Usage> {
        let seconds = Some(self.uptime - earlier.uptime).filter(|seconds| *seconds >= 1.0)?;
        let is_same = self.cpu >= earlier.cpu;
        // Only the sum over all devices is known, and the sum drops if a device was removed.
        let rate =
            |it: usize| to_f64(self.bytes[it].saturating_sub(if is_same { earlier.bytes[it] } else { 0 })) / seconds;
        let cpu = (self.cpu - if is_same { earlier.cpu } else { 0.0 }) / seconds;
        let [read, written, received, sent] = [0, 1, 2, 3].map(rate);
        Some(Usage { cpu: cpu.min(1.0), memory: to_f64(self.memory), read, written, received, sent })
    }

    /// The counters of a guest that was not running at this uptime.
    pub fn zero(uptime: f64) -> Self {
        Self { uptime, ..Self::default() }
    }
}

/// Parses the output of [`DOMSTATS`]; `None` for a guest whose disks libvirt could not query.
pub fn of_guests(text: &str, uptime: f64) -> BTreeMap<String, Option<Counters>> {
    let guest = |part: &str| {
        let (name, rest) = part.split_once("'\n")?;
        let number = |line: &'_ str| line.trim().split_once('=').and_then(|(_, value)| value.parse::<u64>().ok());
        let all = |start: &str, end: &str| {
            let is_meant = |line: &&str| {
                line.trim().split('=').next().is_some_and(|key| key.starts_with(start) && key.ends_with(end))
            };
            rest.lines().filter(is_meant).filter_map(number).reduce(u64::saturating_add)
        };
        let counters = || {
            let most = all("balloon.current", "")?;
            let [received, sent] = [".rx.bytes", ".tx.bytes"].map(|end| all("net.", end).unwrap_or(0));
            Some(Counters {
                uptime,
                cpu: to_f64(all("cpu.time", "")?) / 1e9 / to_f64(all("vcpu.current", "")?.max(1)),
                memory: all("balloon.rss", "").map_or(most, |held| held.min(most)).saturating_mul(1024),
                bytes: [all("block.", ".rd.bytes")?, all("block.", ".wr.bytes")?, received, sent],
            })
        };
        Some((name.to_owned(), counters()))
    };
    text.split("Domain: '").filter_map(guest).collect()
}

/// The counters of the machine whose /proc and /sys are under `root`. Only physical disks and network interfaces count;
/// including stacked devices would count the same traffic again.
pub fn of_node(root: &Path) -> Option<Counters> {
    let read = |path: &Path| fs::read_to_string(root.join(path)).ok();
    let word = |text: &str, place: usize| text.split_whitespace().nth(place)?.parse::<u64>().ok();
    let stat = read("proc/stat".as_ref())?;
    // All fields except idle and iowait, in hundredths of a second. Guest time is included in the first two fields.
    let busy: u64 = [1, 2, 3, 6, 7].into_iter().filter_map(|place| word(&stat, place)).sum();
    let processors = stat.lines().skip(1).filter(|line| line.starts_with("cpu")).count().max(1);
    let meminfo = read("proc/meminfo".as_ref())?;
    let kib = |key: &str| word(meminfo.lines().find(|line| line.starts_with(key))?, 1);
    let sum = |folder: &str, file: &str, place: usize| -> u64 {
        let all = fs::read_dir(root.join(folder)).into_iter().flatten().flatten().map(|entry| entry.path());
        all.filter(|path| path.join("device").exists()).filter_map(|path| word(&read(&path.join(file))?, place)).sum()
    };
    let [sectors_read, sectors_written] = [2, 6].map(|place| sum("sys/block", "stat", place));
    let [received, sent] = ["statistics/rx_bytes", "statistics/tx_bytes"].map(|file| sum("sys/class/net", file, 0));
    Some(Counters {
        uptime: read("proc/uptime".as_ref())?.split(' ').next()?.parse().ok()?,
        cpu: to_f64(busy) / 100.0 / to_f64(processors as u64),
        memory: kib("MemTotal:")?.saturating_sub(kib("MemAvailable:")?) << 10,
        bytes: [sectors_read << 9, sectors_written << 9, received, sent],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn web(uptime: f64, seconds: u64, written: u64) -> Counters {
        let text = format!(
            "Domain: 'busy'\n  cpu.time=5\n  vcpu.current=1\n  balloon.current=9\n\nDomain: 'web'\n  cpu.time={seconds}000000000\n  cpu.user=7\n  \
             balloon.current=2048\n  balloon.rss=3000\n  vcpu.current=2\n  net.0.rx.bytes=0\n  block.0.rd.bytes=0\n  \
             block.0.wr.bytes={written}\n  block.1.wr.bytes={written}\n  block.1.wr.reqs=99\n"
        );
        let all = of_guests(&text, uptime);
        assert_eq!(all["busy"], None);
        all["web"].expect("counters")
    }

    #[test]
    fn a_guest_that_has_started_anew_counts_from_zero() {
        let usage = |cpu, written| Some(Usage { cpu, memory: 2_097_152.0, written, ..Usage::default() });
        assert_eq!(web(160.0, 130, 900).since(&web(100.0, 100, 300)), usage(0.25, 20.0));
        assert_eq!(web(160.0, 60, 300).since(&web(100.0, 100, 900)), usage(0.5, 10.0));
        assert_eq!(web(160.0, 60, 300).since(&Counters::zero(100.0)), usage(0.5, 10.0));
        assert_eq!(web(160.0, 900, 300).since(&web(100.0, 100, 900)), usage(1.0, 0.0));
        assert_eq!(web(100.5, 900, 300).since(&web(100.0, 100, 900)), None);
    }

    #[test]
    fn this_machine_has_worked_and_uses_memory() {
        assert!(of_node(Path::new("/")).is_some_and(|it| it.cpu > 0.0 && it.memory > 0 && it.uptime > 0.0));
    }
}
