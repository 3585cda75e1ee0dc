//! A Unix socket that controls the power, disks and links of machines that are kept running. A scenario sends one line
//! and reads the reply.

use std::fs::{File, Permissions};
use std::io::{BufRead as _, BufReader, ErrorKind, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::machines::{Lab, Link, Machine};
use super::saved;
use crate::run::cancel::Cancel;
use crate::run::setup::Setup;

const USAGE: &str = "power-off|unplug|power-on|is-on|fail-disk|restore-disk|replace-disk|replace-machine 1|2, \
                     power-off|power-on witness, cut|restore cluster|second, save FOLDER";

/// Name of the socket.
pub(super) const SOCKET: &str = "switches";

/// Opens the socket in a folder, for its owner only.
pub(super) fn listen(folder: &Path) -> Result<UnixListener> {
    // A socket's path may have at most 107 bytes, and the folder's own path may be longer.
    let open = File::open(folder).with_context(|| format!("open {}", folder.display()))?;
    open.set_permissions(Permissions::from_mode(0o700))?;
    let listener = UnixListener::bind(format!("/proc/self/fd/{}/{SOCKET}", open.as_raw_fd()))
        .with_context(|| format!("listen in {}", folder.display()))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Serves requests until Ctrl-C. The reply is `ok`, `on` or `off`, or starts with `error:`.
pub(super) fn serve(listener: &UnixListener, lab: &mut dyn Lab, setup: &Setup, cancel: &Cancel) -> Result<()> {
    while !cancel.requested() {
        let mut stream = match listener.accept() {
            Ok((stream, _)) => stream,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                std::thread::sleep(Duration::from_millis(50));
                continue;
            }
            Err(error) => return Err(error).context("wait for a request to the machines"),
        };
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        let mut request = String::new();
        if BufReader::new(&stream).read_line(&mut request).is_ok() {
            let answer = execute(request.trim(), lab, setup).map_or_else(|e| format!("error: {e:#}"), str::to_owned);
            // A client that has left doesn't need the answer.
            let _ = writeln!(stream, "{answer}");
        }
    }
    Ok(())
}

fn execute(request: &str, lab: &mut dyn Lab, setup: &Setup) -> Result<&'static str> {
    let (verb, object) = request.split_once(' ').unwrap_or((request, ""));
    let machine = match object {
        "1" => Some(Machine::First),
        "2" => Some(Machine::Second),
        _ => None,
    };
    match (verb, object, machine) {
        ("is-on", _, Some(machine)) => return Ok(if lab.is_on(machine) { "on" } else { "off" }),
        ("power-off" | "power-on", "witness", _) => {
            lab.witness().context("this engine has no witness: use --engine uml")?.set_power(verb == "power-on")?;
        }
        ("power-off" | "unplug", _, Some(machine)) => {
            // Otherwise fencing would power the machine on again.
            lab.set_broken(machine, true);
            lab.power_off(machine)?;
            if verb == "unplug" {
                lab.set_bmc(machine, false)?;
            }
        }
        ("power-on", _, Some(machine)) => {
            lab.set_bmc(machine, true)?;
            lab.set_broken(machine, false);
            lab.power_on(machine)?;
        }
        ("fail-disk" | "restore-disk", _, Some(machine)) => lab.disks()?.set_failed(machine, verb == "fail-disk")?,
        ("replace-disk", _, Some(machine)) => lab.disks()?.replace_data_disk(machine)?,
        ("replace-machine", _, Some(machine)) => lab.disks()?.replace_machine(machine)?,
        ("cut" | "restore", "cluster", _) => lab.set_link(Link::Cluster, verb == "restore")?,
        ("cut" | "restore", "second", _) => lab.set_link(Link::Second, verb == "restore")?,
        ("save", folder, _) if folder.starts_with('/') => saved::save(lab, setup, Path::new(folder))?,
        _ => bail!("unknown request {request:?}; there are: {USAGE}"),
    }
    Ok("ok")
}
