//! Sends a datagram to each machine two hundred times a second, to work around lost interrupts.
//!
//! A signal tells User-Mode Linux that a disk request has finished, and an idle kernel sometimes misses that signal.
//! The request then hangs until another device raises an interrupt. With DRBD, the symptoms are `lo:7` in /proc/drbd
//! for seconds while both machines are idle, and mkfs.ocfs2 taking 66 s instead of 3 s. An arriving packet raises the
//! needed interrupt.

use std::net::{Ipv4Addr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result};

/// The interval between datagrams, which is the longest that a disk request can hang.
const INTERVAL: Duration = Duration::from_millis(5);

/// The port of the discard service (RFC 863): nothing answers there, and nothing has to.
const PORT: u16 = 9;

/// Sends datagrams until it is dropped.
#[derive(Debug)]
pub(super) struct Pulse {
    ended: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Pulse {
    /// Starts sending to these addresses. It is no error if a machine is off and doesn't receive anything.
    pub(super) fn start(addresses: Vec<String>) -> Result<Pulse> {
        let open = |address: String| {
            let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).context("open a socket for a machine's pulse")?;
            socket.set_nonblocking(true)?;
            Ok((socket, address))
        };
        // Use one socket per machine: datagrams queued for a machine that is off fill the socket's buffer, and must not
        // delay the other machine's datagrams.
        let sockets = addresses.into_iter().map(open).collect::<Result<Vec<_>>>()?;
        let ended = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&ended);
        let thread = thread::Builder::new()
            .name("pulse".to_owned())
            .spawn(move || {
                while !flag.load(Ordering::Relaxed) {
                    for (socket, address) in &sockets {
                        // Ignore errors. "Connection refused" is the machine's reply to the previous datagram, and
                        // shows that the machine is awake.
                        let _ = socket.send_to(&[0], (address.as_str(), PORT));
                    }
                    thread::sleep(INTERVAL);
                }
            })
            .context("start a thread for the machines' pulse")?;
        Ok(Pulse { ended, thread: Some(thread) })
    }
}

impl Drop for Pulse {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // The thread can't panic, and there is nobody to report to.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beats_until_it_is_dropped() {
        // The port is fixed, so this can only test that the thread stops immediately, whether or not anything listens.
        let pulse = Pulse::start(vec!["127.0.0.1".to_owned()]).unwrap();
        thread::sleep(INTERVAL * 2);
        let flag = Arc::clone(&pulse.ended);
        drop(pulse);
        assert_eq!((flag.load(Ordering::Relaxed), Arc::strong_count(&flag)), (true, 1));
    }
}
