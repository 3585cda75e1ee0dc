//! The simulator's binary when invoked under the name of a daemon: the process of a [`crate::machine::Daemon`].

use std::io::{Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use anyhow::Result;

pub(crate) const NAMES: [&str; 7] =
    ["corosync", "corosync-qnetd", "libvirtd", "pacemakerd", "qemu-system-x86_64", "sbd-watch", "sshd"];
/// The process name of SBD's main process.
const SBD: &str = "sbd: inquisitor";

pub(crate) fn run(program: &str) -> Result<ExitCode> {
    let name = program.rsplit('/').next().unwrap_or_default();
    if name == "sbd-watch" {
        return Err(Command::new("/usr/lib/daemons/sbd").arg0(SBD).exec().into());
    }
    let _watchdog = (name == SBD).then(|| std::fs::File::open("/dev/watchdog")).transpose()?;
    // The preflight checks that these ports accept connections.
    if let Some((_, port)) = [("sshd", 22), ("corosync-qnetd", 5403)].into_iter().find(|(daemon, _)| *daemon == name) {
        let listener = std::net::TcpListener::bind(("0.0.0.0", port))?;
        std::thread::spawn(move || {
            listener.incoming().flatten().filter_map(|mut it| writeln!(it, "SSH-2.0").ok()).count()
        });
    }
    println!("{}", std::process::id());
    std::io::stdin().read_to_end(&mut Vec::new())?;
    Ok(ExitCode::SUCCESS)
}
