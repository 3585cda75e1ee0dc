//! Watches a guest during a test boot, and evaluates the result.
//!
//! A guest counts as booted only if it responds. Writes to its disk prove nothing: a system that is stuck in its boot
//! may keep writing.

use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use rustix::fs::OFlags;

use crate::features::backup::node::host;
use crate::features::backup::node::host::Host;
use crate::features::backup::node::{guest, reader};
use crate::pair::drbd::Role;
use crate::pair::guest::isolated;

/// The result for a guest that is still running at the end of its test.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Boot {
    /// The guest responded after `seconds`; `sign` says how.
    Answered { seconds: u64, sign: &'static str },
    /// The guest kept writing to its disk for `seconds`, without responding.
    Unconfirmed { seconds: u64 },
}

impl fmt::Display for Boot {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Answered { seconds, sign } => write!(out, "the copy has come up after {seconds} s: {sign}"),
            Self::Unconfirmed { seconds } => write!(
                out,
                "the boot is not confirmed: the guest writes to its disk, but has not answered in {seconds} s; \
                 install qemu-guest-agent in the guest, or give it a login prompt on its serial console"
            ),
        }
    }
}

/// What has been seen of the guest so far.
#[derive(Debug, Default)]
struct Observations {
    seconds: u64,
    has_agent: bool,
    console: String,
    /// The number of polls that found new writes to the guest's first disk.
    writes: u32,
}

impl Observations {
    fn answer(&self) -> Option<Boot> {
        let signs = [
            (self.has_agent, "its guest agent has started"),
            (self.console.contains(" login: "), "its console shows a login prompt"),
            (self.console.contains("demo guest: tick "), "the demo guest reports on its console"),
        ];
        signs.into_iter().find_map(|(is_seen, sign)| is_seen.then_some(Boot::Answered { seconds: self.seconds, sign }))
    }

    /// Returns the result when the time is up. A boot loader may write once, but only a kernel writes repeatedly. A
    /// guest whose agent responded at the time of the backup has failed if the agent does not respond in the test.
    fn without_answer(&self, needs_agent: bool) -> Option<Boot> {
        (self.writes >= 4 && !needs_agent).then_some(Boot::Unconfirmed { seconds: self.seconds })
    }
}

/// Returns a value that changes with each write to a disk.
fn writes(disk: &str) -> Option<String> {
    let real = fs::canonicalize(disk).ok()?;
    match real.strip_prefix("/dev") {
        Ok(device) => Some(
            fs::read_to_string(Path::new("/sys/block").join(device).join("stat"))
                .ok()?
                .split_whitespace()
                .nth(6)?
                .to_owned(),
        ),
        Err(_) => Some(format!("{:?}", real.metadata().ok()?.modified().ok()?)),
    }
}

/// Copies a Xen guest's console to a file. libvirt logs the console to that file itself, but Xen offers only a
/// terminal.
struct XenConsole {
    terminal: File,
    log: File,
}

impl XenConsole {
    fn open(copy: &str, log: &Path) -> Result<Self> {
        let key = format!("/local/domain/{}/console/tty", host::run(&["xl", "domid", copy])?);
        let flags = (OFlags::NONBLOCK | OFlags::NOCTTY).bits().cast_signed();
        let terminal = OpenOptions::new().read(true).custom_flags(flags).open(host::run(&["xenstore-read", &key])?)?;
        fs::create_dir_all(log.parent().context("not a path")?)?;
        Ok(Self { terminal, log: File::create(log)? })
    }

    fn copy_output(&mut self) {
        // The non-blocking copy always ends with an error, once nothing is left to read.
        let _ = io::copy(&mut self.terminal, &mut self.log);
    }
}

/// Waits up to `limit` seconds for the guest to respond.
pub(super) fn run(host: &Host, copy: &str, disk: &str, limit: u64, needs_agent: bool) -> Result<Boot> {
    let (began, console) = (Instant::now(), isolated::console(copy));
    let lost = || reader::drbd().devices.iter().filter(|it| it.peer_role == Role::Unknown).count();
    let (mut seen, mut last, lost_before, mut xen) = (Observations::default(), writes(disk), lost(), None);
    while seen.seconds < limit {
        for _ in 0..5 {
            std::thread::sleep(Duration::from_secs(1));
            // Abort if the peer is lost: a failover needs the memory that the copy uses.
            ensure!(
                lost() <= lost_before,
                "{} was lost meanwhile, so the test has given way to its VMs; see hapair status",
                host.peer
            );
        }
        seen.seconds = began.elapsed().as_secs();
        ensure!(
            guest::runs_here(host, copy),
            "the restored guest has crashed, rebooted or powered off after {} s",
            seen.seconds
        );
        if host.pair.hypervisor == "xen" {
            // The terminal appears some time after the domain.
            xen = xen.or_else(|| XenConsole::open(copy, Path::new(&console)).ok());
            xen.iter_mut().for_each(XenConsole::copy_output);
        }
        let now = writes(disk);
        seen.writes += u32::from(now != last);
        last = now;
        seen.has_agent = guest::has_agent(copy);
        seen.console = String::from_utf8_lossy(&fs::read(&console).unwrap_or_default()).into_owned();
        if let Some(boot) = seen.answer() {
            return Ok(boot);
        }
    }
    let Some(boot) = seen.without_answer(needs_agent) else {
        bail!(
            "the restored guest shows no sign of a running system after {limit} s; give it longer with --timeout, or read {console} on {}",
            host::name()
        )
    };
    Ok(boot)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writing(console: &str) -> Observations {
        Observations { seconds: 300, has_agent: false, console: console.to_owned(), writes: 60 }
    }

    #[test]
    fn a_guest_that_only_writes_has_not_booted() {
        for console in [
            "",
            "A start job is running for /dev/vdb (4min / no limit)",
            "Give root password for maintenance",
            "(initramfs) ",
        ] {
            assert_eq!(writing(console).answer(), None, "{console}");
            assert_eq!(writing(console).without_answer(false), Some(Boot::Unconfirmed { seconds: 300 }));
        }
    }

    #[test]
    fn an_agent_or_a_login_prompt_is_an_answer() {
        for seen in [
            Observations { has_agent: true, ..Observations::default() },
            writing("Debian 12\r\nweb login: "),
            writing("demo guest: tick 1"),
        ] {
            assert!(matches!(seen.answer(), Some(Boot::Answered { .. })), "{seen:?}");
        }
    }

    #[test]
    fn a_silent_agent_or_a_silent_disk_is_a_failure() {
        assert_eq!(writing("").without_answer(true), None);
        assert_eq!(Observations { writes: 1, ..writing("") }.without_answer(false), None);
    }
}
