//! `hapair vm console --vnc`: the screen of a guest on a port of this machine's loopback. Each viewer gets an SSH connection of its own to
//! the node where the guest runs at that moment, so nothing listens on the nodes' networks.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::OwnedFd;

use anyhow::{Context as _, Result};

use super::console::{hypervisor, not_running};
use super::list;
use crate::command::{print, say};
use crate::exit::WrongUsage;
use crate::node::{At, Cmd, interactive};
use crate::run::failure::{refused, unreachable};
use crate::run::setup::Setup;

const RELAY: &str = include_str!("screen.pl");

/// The ports of VNC's first hundred displays.
const DISPLAYS: std::ops::Range<u16> = 5900..6000;

/// Prints the address, and serves viewers until Ctrl-C.
///
/// # Errors
/// An unknown VM or a port in use (2), a VM that is not running or has no screen (4), a node that can't be reached (5).
pub fn run(setup: &Setup, name: &str, port: Option<u16>) -> Result<u8> {
    if !setup.answers.vms.iter().any(|vm| vm.name == name) {
        return Err(super::unknown(setup, name).into());
    }
    let (at, _) = locate(setup, name)?;
    let listener = listen(port)?;
    say(&format!(
        "The screen of {name} on {}, for a VNC viewer on this machine. Ctrl-C ends this.",
        setup.answers.names()[at]
    ));
    print(&format!("vnc://{}\n", listener.local_addr()?))?;
    std::thread::scope(|scope| {
        loop {
            let (viewer, _) = listener.accept().context("waiting for a viewer")?;
            scope.spawn(|| match locate(setup, name).and_then(|place| relay(setup, &place, viewer.into())) {
                Ok(()) => say(&format!("A viewer has left {name}. If the VM has moved, connect again.")),
                Err(error) => say(&format!("{error:#}")),
            });
        }
    })
}

fn listen(port: Option<u16>) -> Result<TcpListener, WrongUsage> {
    let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let bound: io::Result<TcpListener> = match port {
        Some(port) => bind(port),
        None => { DISPLAYS }.find_map(|port| bind(port).ok()).map_or_else(|| bind(0), Ok),
    };
    bound.map_err(|error| {
        WrongUsage(format!("can't listen on 127.0.0.1:{}: {error}; choose another --port", port.unwrap_or(0)))
    })
}

/// The node that runs the guest, and where its screen is there.
///
/// # Errors
/// A VM that is not running or has no screen (4), a node that can't be reached (5).
pub fn locate(setup: &Setup, name: &str) -> Result<(At, String)> {
    let (answers, pair) = (&setup.answers, setup.connect_what_answers()?);
    let listing = list::query(answers, &pair)?;
    let (state, node) = listing.state_of(name);
    let host = At::BOTH.into_iter().find(|at| state == "runs" && node == Some(answers.names()[*at]));
    let at = host.ok_or_else(|| not_running(name, state))?;
    let read = Cmd::read_sh(include_str!("screen.sh"), [hypervisor(setup), name]);
    let address = pair.at(at).exec(&read).map_err(|lost| unreachable(&pair.at(at).name, &lost))?.line();
    if address.is_empty() {
        let next = format!(
            "use its serial console; or give it one from its next start on, with `hapair vm change {name} --os linux`, or with VNC in \
             its own configuration"
        );
        return Err(refused(None, format!("{name} has no VNC screen"), &next).into());
    }
    Ok((at, address))
}

/// Connects a viewer's socket to the screen at this place, until either side ends.
///
/// # Errors
/// When the connection fails.
pub fn relay(setup: &Setup, (at, address): &(At, String), viewer: OwnedFd) -> Result<()> {
    let relay = ["perl", "-e", RELAY, address].map(str::to_owned);
    interactive::relay(setup.target(&setup.answers.nodes[*at]).as_ref(), &relay, viewer)
}
