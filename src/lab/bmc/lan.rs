//! The network port of a BMC: forwards everything to ipmi_sim, except for the one request that ipmi_sim never answers.
//! ipmitool asks for the BMC's cipher suites before each session, and would wait 20 s for the answer.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

/// How often the thread checks whether it has to stop.
const TICK: Timespec = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };

/// How long a client may be silent before it is forgotten; IPMI 2.0 ends a session after a minute.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(70);

/// Larger than any IPMI packet.
const PACKET: usize = 2048;

/// The BMC's open UDP port, which is closed on drop.
#[derive(Debug)]
pub(super) struct Lan {
    ended: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Lan {
    /// Listens on `address` and `port`, and forwards to the same port at the address that [`backend_address`] returns. Fails if
    /// the port is in use.
    pub(super) fn open(address: &str, port: u16) -> Result<Lan> {
        let inner = (backend_address(address)?, port);
        let socket = UdpSocket::bind((address, port)).with_context(|| format!("open UDP port {port} of {address}"))?;
        socket.set_nonblocking(true).context("a BMC's port")?;
        let ended = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&ended);
        let thread = thread::Builder::new()
            .name("bmc-lan".to_owned())
            .spawn(move || serve(&socket, &inner, &seen))
            .context("start a thread for a BMC's port")?;
        Ok(Lan { ended, thread: Some(thread) })
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// The address where ipmi_sim itself listens: a loopback address that only this BMC uses, so that no free port has to be found for it.
pub(super) fn backend_address(address: &str) -> Result<String> {
    let outer: Ipv4Addr = address.parse().with_context(|| format!("{address} as a BMC's address"))?;
    let [_, second, third, fourth] = outer.octets();
    Ok(Ipv4Addr::new(127, second ^ 0x80, third, fourth).to_string())
}

/// Forwards packets until `ended` is set. Each client gets its own socket to ipmi_sim, so that the replies can be told
/// apart. A packet that can't be sent is lost, as on any network, and the client retries.
fn serve(socket: &UdpSocket, inner: &(String, u16), ended: &AtomicBool) {
    let mut clients: HashMap<SocketAddr, (UdpSocket, Instant)> = HashMap::new();
    let mut packet = [0; PACKET];
    while !ended.load(Ordering::Relaxed) {
        let mut ready: Vec<PollFd<'_>> = vec![PollFd::new(socket, PollFlags::IN)];
        ready.extend(clients.values().map(|(upstream, _)| PollFd::new(upstream, PollFlags::IN)));
        if poll(&mut ready, Some(&TICK)).is_err() {
            continue;
        }
        clients.retain(|_, (_, last)| last.elapsed() < CLIENT_TIMEOUT);
        for (who, (upstream, _)) in &clients {
            while let Ok(length) = upstream.recv(&mut packet) {
                let _ = socket.send_to(&packet[..length], who);
            }
        }
        while let Ok((length, who)) = socket.recv_from(&mut packet) {
            let packet = &packet[..length];
            if let Some(answer) = cipher_suites(packet) {
                let _ = socket.send_to(&answer, who);
                continue;
            }
            let Some(upstream) =
                clients.remove(&who).map_or_else(|| connect(inner).ok(), |(upstream, _)| Some(upstream))
            else {
                continue;
            };
            let _ = upstream.send(packet);
            clients.insert(who, (upstream, Instant::now()));
        }
    }
}

fn connect((address, port): &(String, u16)) -> std::io::Result<UdpSocket> {
    let upstream = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    upstream.connect((address.as_str(), *port))?;
    upstream.set_nonblocking(true)?;
    Ok(upstream)
}

/// The response to Get Channel Cipher Suites outside a session (IPMI 2.0, 22.15); `None` for any other packet. Offers
/// suite 3 (HMAC-SHA1, HMAC-SHA1-96, AES-CBC-128; table 22-20), the strongest that ipmi_sim supports.
fn cipher_suites(packet: &[u8]) -> Option<Vec<u8>> {
    /// RMCP of class IPMI; an RMCP+ packet with an IPMI message (13.6), outside any session.
    const HEAD: [u8; 14] = [6, 0, 0xff, 7, 6, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    const SUITE: [u8; 5] = [0xc0, 3, 0x01, 0x41, 0x81];
    /// Network function "application": request and response.
    const NETFN_REQUEST: u8 = 0x06 << 2;
    const NETFN_RESPONSE: u8 = 0x07 << 2;
    const COMMAND: u8 = 0x54;
    const DONE: u8 = 0;
    /// The response is for the first channel.
    const CHANNEL: u8 = 1;
    let message = packet.strip_prefix(&HEAD)?.get(2..)?;
    let &[controller, NETFN_REQUEST, _, asker, sequence, COMMAND, _, _, index, _] = message else { return None };
    // The client may ask for several lists; the only suite fits into the first one.
    let suites: &[u8] = if index % 64 == 0 { &SUITE } else { &[] };
    let mut answer = vec![asker, NETFN_RESPONSE];
    answer.push(checksum(&answer));
    let body = [&[controller, sequence, COMMAND, DONE, CHANNEL], suites].concat();
    answer.extend(&body);
    answer.push(checksum(&body));
    let length = u16::try_from(answer.len()).ok()?;
    Some([&HEAD, length.to_le_bytes().as_slice(), &answer].concat())
}

/// The byte that makes the sum of all bytes zero (13.8).
fn checksum(bytes: &[u8]) -> u8 {
    bytes.iter().fold(0_u8, |sum, byte| sum.wrapping_add(*byte)).wrapping_neg()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bmc_has_its_own_loopback_address() {
        assert_eq!(backend_address("127.0.0.1").unwrap(), "127.128.0.1");
        assert_eq!(backend_address("198.18.77.101").unwrap(), "127.146.77.101");
        assert!(backend_address("bmc1").unwrap_err().to_string().contains("bmc1"));
    }

    #[test]
    fn only_the_request_for_cipher_suites_is_answered_here() {
        let ask = |index: u8| {
            let message = [0x20, 0x18, 0xc8, 0x81, 0x04, 0x54, 0x0e, 0x00, index];
            [&[6, 0, 0xff, 7, 6, 0, 0, 0, 0, 0, 0, 0, 0, 0, 10, 0], &message[..], &[checksum(&message[3..])]].concat()
        };
        let answer = cipher_suites(&ask(0x80)).unwrap();
        assert_eq!(answer[16..24], [0x81, 0x1c, 0x63, 0x20, 0x04, 0x54, 0, 1]);
        assert_eq!(answer[24..29], [0xc0, 3, 0x01, 0x41, 0x81]);
        assert_eq!(usize::from(answer[14]), answer.len() - 16);
        assert_eq!(checksum(&answer[19..]), 0);
        assert_eq!(cipher_suites(&ask(0x81)).unwrap().len(), answer.len() - 5);
        // Get Channel Authentication Capabilities, and a session's first packet.
        let other = [6, 0, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 9, 0x20, 0x18, 0xc8, 0x81, 0, 0x38, 0x0e, 4, 0x35];
        assert_eq!(cipher_suites(&other), None);
        assert_eq!(cipher_suites(&[6, 0, 0xff, 7, 6, 0x10, 0, 0, 0, 0, 0, 0, 0, 0, 32, 0]), None);
        assert_eq!(cipher_suites(&[]), None);
    }
}
