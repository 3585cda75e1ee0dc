//! `hapair vm console --vnc`: serves a guest's screen on a loopback port of this machine. Each viewer gets its own SSH
//! connection to the node where the guest currently runs, so nothing listens on the nodes' networks. Every user of this
//! machine can reach the loopback, so a viewer is admitted only if its socket belongs to the user who started the
//! command.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::fd::OwnedFd;

use anyhow::{Context as _, Result};

use super::console::{hypervisor, not_running};
use super::list;
use crate::command::{print, print_message};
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
/// Exit code 2 for an unknown VM or a port in use, 4 if the VM is not running or has no screen, 5 if a node can't be
/// reached.
pub fn run(setup: &Setup, name: &str, port: Option<u16>) -> Result<u8> {
    if !setup.answers.vms.iter().any(|vm| vm.name == name) {
        return Err(super::unknown(setup, name).into());
    }
    let (at, _) = locate(setup, name)?;
    let listener = listen(port)?;
    print_message(&format!(
        "The screen of {name} on {}, for a VNC viewer that you start on this machine. Ctrl-C ends this.",
        setup.answers.names()[at]
    ));
    print(&format!("vnc://{}\n", listener.local_addr()?))?;
    std::thread::scope(|scope| {
        loop {
            let (viewer, _) = listener.accept().context("waiting for a viewer")?;
            if !owner(&viewer).is_some_and(|user| callers().contains(&user)) {
                print_message("A viewer was refused: it does not run under your user id.");
                continue;
            }
            scope.spawn(|| match locate(setup, name).and_then(|place| relay(setup, &place, viewer.into())) {
                Ok(()) => print_message(&format!("A viewer has left {name}. If the VM has moved, connect again.")),
                Err(error) => print_message(&format!("{error:#}")),
            });
        }
    })
}

/// Returns the id of the user who started the command and, under sudo, also that of the user who called sudo.
fn callers() -> Vec<u32> {
    let own = rustix::process::getuid();
    let before_sudo = std::env::var("SUDO_UID").ok().and_then(|id| id.parse().ok()).filter(|_| own.is_root());
    before_sudo.into_iter().chain([own.as_raw()]).collect()
}

/// The user id of the other end of a connection over the loopback; `None` if no process has that end open.
fn owner(viewer: &TcpStream) -> Option<u32> {
    let ends = [viewer.peer_addr().ok()?, viewer.local_addr().ok()?];
    // A viewer may reach an IPv4 address through an IPv6 socket.
    ["/proc/net/tcp", "/proc/net/tcp6"]
        .into_iter()
        .find_map(|table| owner_in(&std::fs::read_to_string(table).ok()?, ends))
}

/// Looks up the socket with this local and remote address in a table of proc_net(5).
fn owner_in(table: &str, ends: [SocketAddr; 2]) -> Option<u32> {
    // The kernel prints an address as 32-bit words in the machine's byte order.
    let is_end = |field: &str, end: SocketAddr| {
        let IpAddr::V4(address) = end.ip() else { return false };
        [&address.octets()[..], &address.to_ipv6_mapped().octets()].iter().any(|bytes| {
            let words = bytes.chunks(4).map(|it| format!("{:08X}", u32::from_ne_bytes([it[0], it[1], it[2], it[3]])));
            field == format!("{}:{:04X}", words.collect::<String>(), end.port())
        })
    };
    table.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        // A socket that was closed has no inode, and is listed as root's.
        [_, local, remote, _, _, _, _, user, _, inode, ..]
            if inode != "0" && is_end(local, ends[0]) && is_end(remote, ends[1]) =>
        {
            user.parse().ok()
        }
        _ => None,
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

/// Returns the node that runs the guest, and the address of the guest's screen on that node.
pub fn locate(setup: &Setup, name: &str) -> Result<(At, String)> {
    let (answers, pair) = (&setup.answers, setup.connect_available_read_only()?);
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

/// Relays between a viewer's socket and a screen found by [`locate`], until either side disconnects.
pub fn relay(setup: &Setup, (at, address): &(At, String), viewer: OwnedFd) -> Result<()> {
    let relay = ["perl", "-e", RELAY, address].map(str::to_owned);
    interactive::relay(setup.target(&setup.answers.nodes[*at]).as_ref(), &relay, viewer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_viewer_is_known_by_its_socket_until_it_closes_that() {
        let listener = listen(Some(0)).expect("a port");
        let client = TcpStream::connect(listener.local_addr().expect("an address")).expect("a connection");
        let (viewer, _) = listener.accept().expect("a viewer");
        assert_eq!(owner(&viewer), Some(rustix::process::getuid().as_raw()));
        assert!(owner(&viewer).is_some_and(|user| callers().contains(&user)));
        drop(client);
        // A process that another test forks holds the socket until it executes its program.
        let began = std::time::Instant::now();
        while owner(&viewer).is_some() {
            assert!(began.elapsed().as_secs() < 60, "a closed socket still has an owner");
        }
    }

    #[test]
    fn the_owner_is_that_of_the_viewers_end_and_not_of_hapairs() {
        let row = |local: &str, remote: &str, user: u32, inode: u32| {
            format!("0: {local} {remote} 01 0:0 00:0 0 {user} 0 {inode} 1\n")
        };
        let ends = ["127.0.0.1:40000", "127.0.0.1:5900"].map(|end| end.parse().expect("an address"));
        for host in ["0100007F", "0000000000000000FFFF00000100007F"] {
            let (viewer, server) = (format!("{host}:9C40"), format!("{host}:170C"));
            let own = row(&server, &viewer, 1000, 7);
            assert_eq!(owner_in(&format!("{own}{}", row(&viewer, &server, 1001, 8)), ends), Some(1001));
            assert_eq!(owner_in(&format!("{own}{}", row(&viewer, &server, 0, 0)), ends), None);
        }
    }
}
