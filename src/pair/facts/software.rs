//! The state of the package manager, and the disk space available to it.

use super::versions::{self, Versions};
use crate::node::{Cmd, Output};

/// Locks of dpkg and apt.
const LOCKS: [&str; 4] =
    ["/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", "/var/lib/apt/lists/lock", "/var/cache/apt/archives/lock"];

/// Space in a file system.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Space {
    pub mount: String,
    /// Size in bytes.
    pub bytes: u64,
    /// Bytes that are free for users.
    pub free: u64,
}

/// The package manager.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Software {
    /// The process that holds a lock of dpkg or apt, and the lock's path.
    pub locked_by: Option<(u32, String)>,
    /// The packages that `dpkg --audit` reports as not completely installed.
    pub unfinished: Vec<String>,
    /// The file systems of /, /boot, /var, /usr and /tmp, each listed once.
    pub space: Vec<Space>,
    /// Installed packages whose versions must be compatible.
    pub versions: Versions,
    /// unattended-upgrades is installed, and may upgrade the cluster's packages.
    pub upgrades_cluster: bool,
    /// unattended-upgrades may reboot the node.
    pub reboots: bool,
    /// Another policy-rc.d replaces hapair's, and allows packages to restart the cluster.
    pub restarts_cluster: bool,
    /// LVM has a `global_filter` that does not reject DRBD's devices.
    pub scans_drbd: bool,
    /// A RAID controller driver is in use.
    pub has_raid_controller: bool,
}

impl Software {
    /// The surveyed file system that contains `path`, if any.
    pub fn space_of(&self, path: &str) -> Option<&Space> {
        self.space
            .iter()
            .filter(|space| space.mount == "/" || path == space.mount || path.starts_with(&format!("{}/", space.mount)))
            .max_by_key(|space| space.mount.len())
    }
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![
        Cmd::read(["stat", "-c", "%i %n"].into_iter().chain(LOCKS)),
        Cmd::read(["head", "-n", "1000", "/proc/locks"]),
        Cmd::read(["dpkg", "--audit"]),
        Cmd::read(["df", "-kP", "/", "/boot", "/var", "/usr", "/tmp"]),
        Cmd::read(versions::QUERY),
        Cmd::read_sh(include_str!("settings.sh"), [""; 0]),
    ]
}

pub(super) fn parse(outputs: &[Output]) -> Software {
    let [files, locks, audit, df, installed, settings] = super::texts(outputs);
    let has = |word: &str| settings.lines().any(|line| line == word);
    Software {
        locked_by: lock(&files, &locks),
        unfinished: unfinished(&audit),
        space: space(&df),
        versions: Versions::parse(&installed),
        upgrades_cluster: has("upgrades-cluster"),
        reboots: has("reboots"),
        restarts_cluster: has("restarts-cluster"),
        scans_drbd: has("scans-drbd"),
        has_raid_controller: has("raid-controller"),
    }
}

/// Looks for a line such as `1: POSIX  ADVISORY  WRITE 4231 08:01:131 0 EOF` of proc_locks(5), with the inode of a lock file. A
/// process in a line with `->` is only waiting for the lock.
fn lock(files: &str, locks: &str) -> Option<(u32, String)> {
    locks.lines().find_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [_, _, _, "WRITE", pid, place, ..] = words[..] else { return None };
        let inode = place.rsplit(':').next()?;
        let (_, path) = files.lines().filter_map(|file| file.split_once(' ')).find(|(number, _)| *number == inode)?;
        Some((pid.parse().ok()?, path.to_owned()))
    })
}

/// Extracts package names from the `dpkg --audit` lines that are indented by one space: ` corosync      cluster
/// engine`.
fn unfinished(audit: &str) -> Vec<String> {
    audit
        .lines()
        .filter(|line| line.starts_with(' ') && !line.starts_with("  "))
        .filter_map(|line| line.split_whitespace().next())
        .map(str::to_owned)
        .collect()
}

fn space(df: &str) -> Vec<Space> {
    let mut found: Vec<Space> = Vec::new();
    for line in df.lines().skip(1) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [_, size, _, free, _, mount] = words[..] else { continue };
        if let (Ok(size), Ok(free)) = (size.parse::<u64>(), free.parse::<u64>())
            && !found.iter().any(|space| space.mount == mount)
        {
            found.push(Space { mount: mount.to_owned(), bytes: size * 1024, free: free * 1024 });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn software(texts: [&str; 4]) -> Software {
        parse(&texts.map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() }))
    }

    const FILES: &str = "131 /var/lib/dpkg/lock-frontend\n132 /var/lib/dpkg/lock\n";

    #[test]
    fn the_holder_of_the_lock_is_found() {
        let locks = "1: POSIX  ADVISORY  READ 23313 00:28:131 0 EOF\n2: POSIX  ADVISORY  WRITE 4231 08:01:131 0 EOF\n\
            2: -> POSIX  ADVISORY  WRITE 4300 08:01:132 0 EOF\n";
        assert_eq!(software([FILES, locks, "", ""]).locked_by, Some((4231, "/var/lib/dpkg/lock-frontend".to_owned())));
        assert_eq!(software([FILES, "1: FLOCK  ADVISORY  WRITE 5 08:01:9131 0 EOF\n", "", ""]).locked_by, None);
    }

    #[test]
    fn half_installed_packages_are_found() {
        let audit = "The following packages are only half configured, probably due to problems\nconfiguring them the first time.  The configuration should be retried using\ndpkg --configure <package> or the configure menu option in dselect:\n corosync             cluster engine daemon and utilities\n pacemaker            cluster resource manager\n\n";
        assert_eq!(software(["", "", audit, ""]).unfinished, ["corosync", "pacemaker"]);
        assert!(software(["", "", "", ""]).unfinished.is_empty());
    }

    #[test]
    fn the_space_of_a_path_is_that_of_its_file_system() {
        let df = "Filesystem     1024-blocks     Used Available Capacity Mounted on\n/dev/sda1          6167456   859360   4973664      15% /\n/dev/sda2           498444    60000    400000      14% /boot\n/dev/sda1          6167456   859360   4973664      15% /\n";
        let found = software(["", "", "", df]);
        assert_eq!(found.space.len(), 2);
        assert_eq!(found.space_of("/boot").map(|space| space.free), Some(400_000 * 1024));
        assert_eq!(found.space_of("/var/cache").map(|space| space.free), Some(4_973_664 * 1024));
        assert_eq!(Software::default().space_of("/"), None);
    }
}
