//! The BMCs' network. Each machine has a separate link to this network, on which both BMCs appear at the standard IPMI
//! port. QEMU's user networking can't provide that: it doesn't translate ports, and the host's port 623 is reserved for
//! root and exists only once. This module therefore implements the other end of the link: it answers ARP requests, and
//! forwards IPMI datagrams to the ports on which the BMCs really listen.

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, UdpSocket};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::super::bmc;
use super::super::machines::Machine;

/// Address of a machine. The network is reserved for test labs (RFC 2544).
pub(super) fn address(machine: Machine) -> Ipv4Addr {
    match machine {
        Machine::First => Ipv4Addr::new(198, 18, 77, 1),
        Machine::Second => Ipv4Addr::new(198, 18, 77, 2),
    }
}

/// Address of a machine's BMC, as both machines see it.
pub(super) fn bmc(machine: Machine) -> Ipv4Addr {
    BMCS[machine.index()]
}

const BMCS: [Ipv4Addr; 2] = [Ipv4Addr::new(198, 18, 77, 101), Ipv4Addr::new(198, 18, 77, 102)];

/// How long to wait for further replies from a BMC. Longer than any pause within an IPMI session (60 s).
const IDLE: Duration = Duration::from_secs(90);
/// How often a thread checks whether the lab has been dropped.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest Ethernet frame.
const FRAME: usize = 1514;

type Mac = [u8; 6];

/// The host's end of one machine's link. Stops serving on drop.
#[derive(Debug)]
pub(super) struct HostEndpoint {
    ends: Arc<AtomicBool>,
}

impl HostEndpoint {
    /// Listens on the socket `here` for the machine whose network interface is at the socket `there`, and forwards the
    /// machine's packets for the BMCs to these UDP ports on 127.0.0.1.
    pub(super) fn start(here: &Path, there: &Path, ports: [u16; 2]) -> Result<HostEndpoint> {
        let socket = UnixDatagram::bind(here).with_context(|| format!("listen at {}", here.display()))?;
        socket.set_read_timeout(Some(POLL_INTERVAL)).context("set a time limit for frames")?;
        let ends = Arc::new(AtomicBool::new(false));
        let cable = Cable { socket, there: there.to_owned(), ends: Arc::clone(&ends) };
        thread::Builder::new()
            .name("management".to_owned())
            .spawn(move || Arc::new(cable).serve(ports))
            .context("start the management network's thread")?;
        Ok(HostEndpoint { ends })
    }
}

impl Drop for HostEndpoint {
    fn drop(&mut self) {
        self.ends.store(true, Ordering::Relaxed);
    }
}

struct Cable {
    socket: UnixDatagram,
    there: PathBuf,
    ends: Arc<AtomicBool>,
}

impl Cable {
    fn serve(self: Arc<Self>, ports: [u16; 2]) {
        // One socket for each port of the machine, since each program there uses its own port: otherwise answers would
        // go to the wrong program.
        let mut ways: HashMap<Endpoints, Weak<UdpSocket>> = HashMap::new();
        let mut room = [0; FRAME];
        while !self.ended() {
            // An error means that nothing has arrived.
            let Ok(length) = retry(|| self.socket.recv(&mut room)) else { continue };
            let frame = &room[..length];
            if let Some(answer) = arp_reply(frame) {
                self.send(&answer);
            } else if let Some((ends, words)) = datagram(frame) {
                let way = match ways.get(&ends).and_then(Weak::upgrade) {
                    Some(way) => way,
                    None => {
                        let Ok(way) = self.connect_to_bmc(ends, ports[ends.bmc]) else { continue };
                        ways.retain(|_, way| way.strong_count() > 0);
                        ways.insert(ends, Arc::downgrade(&way));
                        way
                    }
                };
                // While the BMC has no power, the datagram gets lost without an error, as on real hardware.
                let _ = retry(|| way.send(words));
            }
        }
    }

    /// Opens a connection to a BMC; its answers go back to where the request came from.
    fn connect_to_bmc(self: &Arc<Self>, ends: Endpoints, port: u16) -> io::Result<Arc<UdpSocket>> {
        let way = Arc::new(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?);
        way.connect((Ipv4Addr::LOCALHOST, port))?;
        way.set_read_timeout(Some(POLL_INTERVAL))?;
        let (cable, answers) = (Arc::clone(self), Arc::clone(&way));
        thread::Builder::new().name("ipmi".to_owned()).spawn(move || {
            let mut room = [0; FRAME - HEADERS];
            let mut last = Instant::now();
            while last.elapsed() < IDLE && !cable.ended() {
                // An error means that nothing has arrived, or that the BMC has no power.
                if let Ok(length) = retry(|| answers.recv(&mut room)) {
                    cable.send(&answer(ends, &room[..length]));
                    last = Instant::now();
                }
            }
        })?;
        Ok(way)
    }

    fn send(&self, frame: &[u8]) {
        // A machine without power receives nothing.
        let _ = retry(|| self.socket.send_to(frame, &self.there));
    }

    fn ended(&self) -> bool {
        self.ends.load(Ordering::Relaxed)
    }
}

/// Repeats a system call that was interrupted by a signal: for a socket with a timeout, the kernel doesn't do that itself (signal(7)).
fn retry<T>(mut call: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match call() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            done => return done,
        }
    }
}

/// The two ends of a datagram: a program in the machine, and a BMC (0 or 1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Endpoints {
    mac: Mac,
    address: [u8; 4],
    port: u16,
    bmc: usize,
}

/// Lengths of the headers of Ethernet, IPv4 (without options) and UDP.
const HEADERS: usize = 14 + 20 + 8;
const IPV4: [u8; 2] = [8, 0];
const ARP: [u8; 2] = [8, 6];
const UDP: u8 = 17;

/// The MAC address of a BMC, in the same range as the machines' network interfaces.
fn mac(bmc: usize) -> Mac {
    [0x52, 0x54, 0, 0x77, 4, u8::from(bmc == 1) + 1]
}

fn bmc_index(address: &[u8]) -> Option<usize> {
    BMCS.iter().position(|bmc| bmc.octets() == address)
}

/// The answer to an ARP request for a BMC's address (RFC 826).
fn arp_reply(frame: &[u8]) -> Option<Vec<u8>> {
    // Ethernet, IPv4, lengths 6 and 4, request.
    let request = [0, 1, 8, 0, 6, 4, 0, 1];
    if frame.get(12..14)? != ARP || frame.get(14..22)? != request {
        return None;
    }
    let (asker, target) = (frame.get(22..32)?, frame.get(38..42)?);
    let own = mac(bmc_index(target)?);
    let parts: [&[u8]; 8] = [&asker[..6], &own, &ARP, &[0, 1, 8, 0, 6, 4, 0, 2], &own, target, asker, &[0; 18]];
    Some(parts.concat())
}

/// Parses a frame as a datagram for a BMC's IPMI port, and returns the endpoints and the payload.
fn datagram(frame: &[u8]) -> Option<(Endpoints, &[u8])> {
    let packet = frame.get(14..).filter(|_| frame[12..14] == IPV4)?;
    let header = usize::from(packet.first().filter(|first| *first >> 4 == 4)? & 15) * 4;
    // IPMI datagrams are never fragmented.
    if header < 20 || *packet.get(9)? != UDP || u16::from_be_bytes([packet[6], packet[7]]) & 0x3fff != 0 {
        return None;
    }
    let bmc = bmc_index(packet.get(16..20)?)?;
    let udp = packet.get(header..)?;
    let number = |at: usize| Some(u16::from_be_bytes([*udp.get(at)?, *udp.get(at + 1)?]));
    if number(2)? != bmc::PORT {
        return None;
    }
    let ends = Endpoints {
        mac: frame[6..12].try_into().ok()?,
        address: packet[12..16].try_into().ok()?,
        port: number(0)?,
        bmc,
    };
    // Short frames are padded.
    Some((ends, udp.get(8..usize::from(number(4)?))?))
}

/// A BMC's answer, as a frame.
fn answer(ends: Endpoints, words: &[u8]) -> Vec<u8> {
    // The length always fits, since the payload is no longer than a frame.
    let length = |more: usize| u16::try_from(words.len() + more).unwrap_or(u16::MAX).to_be_bytes();
    // Not fragmented, and at most 64 hops.
    let mut ip =
        [&[0x45, 0][..], &length(28), &[0, 0, 0x40, 0, 64, UDP, 0, 0], &BMCS[ends.bmc].octets(), &ends.address]
            .concat();
    let sum = checksum(&ip).to_be_bytes();
    ip[10..12].copy_from_slice(&sum);
    let (from, to) = (bmc::PORT.to_be_bytes(), ends.port.to_be_bytes());
    // A UDP checksum of zero means that there is none (RFC 768).
    [&ends.mac[..], &mac(ends.bmc), &IPV4, &ip, &from, &to, &length(8), &[0, 0], words].concat()
}

/// The checksum of an IPv4 header whose own checksum is zero (RFC 1071).
fn checksum(header: &[u8]) -> u16 {
    let sum = header.chunks_exact(2).fold(0_u16, |sum, two| {
        let (sum, carry) = sum.overflowing_add(u16::from_be_bytes([two[0], two[1]]));
        // Never overflows again: after a carry the sum is below its maximum.
        sum + u16::from(carry)
    });
    !sum
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: Mac = [0x52, 0x54, 0, 0x77, 3, 1];

    fn request(target: Ipv4Addr) -> Vec<u8> {
        let parts: [&[u8]; 7] = [
            &[0xff; 6],
            &MACHINE,
            &ARP,
            &[0, 1, 8, 0, 6, 4, 0, 1],
            &MACHINE,
            &[198, 18, 77, 1, 0, 0, 0, 0, 0, 0],
            &target.octets(),
        ];
        parts.concat()
    }

    /// A datagram from the first machine, padded to the minimum frame size, as a network interface may do.
    fn question(target: Ipv4Addr, from: u16, to: u16, words: &[u8]) -> Vec<u8> {
        let length = |more: usize| u16::try_from(words.len() + more).unwrap().to_be_bytes();
        let mut frame =
            [&[0; 6][..], &MACHINE, &IPV4, &[0x45, 0], &length(28), &[0, 1, 0x40, 0, 64, UDP, 0, 0]].concat();
        frame.extend([198, 18, 77, 1]);
        frame.extend(target.octets());
        frame.extend([from.to_be_bytes(), to.to_be_bytes(), length(8), [0, 0]].concat());
        frame.extend(words);
        frame.resize(frame.len().max(60), 0);
        frame
    }

    /// The usual example of an IPv4 header for RFC 1071 (192.168.0.1 to 192.168.0.199, UDP).
    #[test]
    fn the_checksum_is_that_of_ipv4() {
        let header = [0x45, 0, 0, 0x73, 0, 0, 0x40, 0, 0x40, 0x11, 0, 0, 0xc0, 0xa8, 0, 1, 0xc0, 0xa8, 0, 0xc7];
        assert_eq!(checksum(&header), 0xb861);
    }

    #[test]
    fn a_machine_finds_both_bmcs_and_each_program_gets_its_own_answer() {
        let folder = tempfile::tempdir().unwrap();
        let (here, there) = (folder.path().join("far"), folder.path().join("card"));
        let listening = [(); 2].map(|()| UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap());
        let ports = listening.each_ref().map(|bmc| bmc.local_addr().unwrap().port());
        let card = UnixDatagram::bind(&there).unwrap();
        // Only a hang takes this long.
        card.set_read_timeout(Some(Duration::from_secs(300))).unwrap();
        let end = HostEndpoint::start(&here, &there, ports).unwrap();
        let send = |frame: &[u8]| retry(|| card.send_to(frame, &here)).unwrap();
        let mut room = [0; FRAME];
        let mut heard = || {
            let length = retry(|| card.recv(&mut room)).unwrap();
            room[..length].to_vec()
        };

        // Frames that aren't for a BMC get no answer: the next one to arrive is the answer to the last request.
        send(&request(Ipv4Addr::new(198, 18, 77, 2)));
        send(&[1, 2, 3]);
        send(&[]);
        send(&request(bmc(Machine::Second)));
        let found = heard();
        assert_eq!((&found[..6], &found[6..12]), (&MACHINE[..], &mac(1)[..]));
        assert_eq!(&found[20..32], [&[0, 2][..], &mac(1), &[198, 18, 77, 102]].concat());

        send(&question(bmc(Machine::Second), 4001, 624, b"other port"));
        send(&question(bmc(Machine::Second), 4001, 623, b"one"));
        send(&question(bmc(Machine::Second), 4002, 623, b"two"));
        let mut asked = [0; 100];
        let mut from = Vec::new();
        for words in [b"one", b"two"] {
            let (length, peer) = retry(|| listening[1].recv_from(&mut asked)).unwrap();
            assert_eq!(&asked[..length], words);
            from.push(peer);
        }
        listening[1].send_to(b"for two", from[1]).unwrap();
        let frame = heard();
        assert_eq!((&frame[..6], &frame[6..12]), (&MACHINE[..], &mac(1)[..]));
        assert_eq!(checksum(&frame[14..34]), 0, "the header adds up");
        assert_eq!(&frame[26..34], [198, 18, 77, 102, 198, 18, 77, 1]);
        assert_eq!(&frame[34..38], [623_u16.to_be_bytes(), 4002_u16.to_be_bytes()].concat());
        assert_eq!(&frame[38..40], 15_u16.to_be_bytes());
        assert_eq!(&frame[42..], b"for two");
        listening[1].send_to(b"for one", from[0]).unwrap();
        assert!(heard().ends_with(b"for one"));

        send(&question(bmc(Machine::First), 4001, 623, b"first"));
        let (length, _) = retry(|| listening[0].recv_from(&mut asked)).unwrap();
        assert_eq!(&asked[..length], b"first");
        drop(end);
    }
}
