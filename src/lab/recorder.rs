//! Talks to a lab guest over the guest's network interface: makes the guest write numbered, synced records, and reads
//! them back. `uml/recorder.sh` is the guest's side.

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, bail};

/// The bridge on each machine to which its guests are connected.
pub const BRIDGE: &str = "br0";
/// The first three octets of the guests' network, from the range for test labs (RFC 2544).
pub(super) const NETWORK: [u8; 3] = [198, 18, 80];
/// How many guests get an address.
pub(super) const MOST_GUESTS: u8 = 200;
const PORT: u16 = 7000;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// MAC address of the guest with this number, counted from 1.
pub fn mac(guest: u8) -> String {
    format!("02:68:61:70:ff:{guest:02x}")
}

/// An answer of the guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    /// Changes with each boot of the guest, but not during a live migration.
    pub boot_id: String,
    /// The body of the reply.
    pub lines: Vec<String>,
}

impl Reply {
    fn parse(text: &str) -> Result<Self> {
        match text.lines().map(str::to_owned).collect::<Vec<_>>().as_slice() {
            [boot_id, lines @ .., last] if last == "ok" => Ok(Self { boot_id: boot_id.clone(), lines: lines.to_vec() }),
            _ => bail!("the guest did not finish its answer"),
        }
    }
}

/// A guest, and the records that it has acknowledged as synced.
#[derive(Debug, Clone)]
pub struct Recorder {
    address: SocketAddr,
    /// The suffix that selects the disk in a request; empty for the first disk.
    disk: String,
    next: u32,
    acknowledged: BTreeSet<u32>,
}

impl Recorder {
    /// A recorder for the guest with this number. The guest's disk must have no records yet, because an old record
    /// would hide the loss of a new one.
    pub fn new(guest: u8) -> Self {
        let [a, b, c] = NETWORK;
        let address = (Ipv4Addr::new(a, b, c, guest), PORT).into();
        Self { address, disk: String::new(), next: 0, acknowledged: BTreeSet::new() }
    }

    /// Uses another disk of the guest, such as `vdb`.
    #[must_use]
    pub fn on_disk(self, disk: &str) -> Self {
        Self { disk: format!(" {disk}"), ..self }
    }

    /// Sends one of the requests that `uml/recorder.sh` lists.
    pub fn ask(&self, request: &str) -> Result<Reply> {
        let mut stream =
            TcpStream::connect_timeout(&self.address, CONNECT_TIMEOUT).context("the guest can't be reached")?;
        stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        stream.write_all(format!("{request}\n").as_bytes())?;
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes).context("the guest doesn't answer")?;
        Reply::parse(&String::from_utf8_lossy(&bytes))
    }

    /// Makes the guest write and sync the next record, and returns the guest's boot id. After an error, the record may
    /// or may not be on the disk.
    pub fn write(&mut self) -> Result<String> {
        let number = self.next;
        self.next += 1;
        let reply = self.ask(&format!("write {number}{}", self.disk))?;
        self.acknowledged.insert(number);
        Ok(reply.boot_id)
    }

    /// Continues after the records that the disk has already.
    pub fn resume(&mut self) -> Result<()> {
        const SCANNED: u32 = 4096;
        self.acknowledged = records(&self.ask(&format!("read {SCANNED}{}", self.disk))?);
        self.next = self.acknowledged.last().map_or(0, |last| last + 1);
        Ok(())
    }

    /// How many records the guest has acknowledged.
    pub fn acknowledged(&self) -> usize {
        self.acknowledged.len()
    }

    /// The acknowledged records that the guest doesn't find on its disk.
    pub fn lost(&self) -> Result<Vec<u32>> {
        let found = records(&self.ask(&format!("read {}{}", self.next, self.disk))?);
        Ok(self.acknowledged.difference(&found).copied().collect())
    }
}

fn records(reply: &Reply) -> BTreeSet<u32> {
    reply.lines.iter().filter_map(|line| line.strip_prefix("record ")?.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn only_a_record_that_was_acknowledged_can_be_lost() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut recorder = Recorder { address: listener.local_addr().unwrap(), ..Recorder::new(1) };
        let guest = std::thread::spawn(move || {
            ["a\nok\n", "a\n", "a\nok\n", "b\nrecord 0\nok\n"].map(|answer| {
                let (mut stream, mut request) = (listener.accept().unwrap().0, String::new());
                BufReader::new(&stream).read_line(&mut request).unwrap();
                stream.write_all(answer.as_bytes()).unwrap();
                request
            })
        });
        assert_eq!([(); 3].map(|()| recorder.write().is_ok()), [true, false, true]);
        assert_eq!(recorder.lost().unwrap(), [2]);
        assert_eq!(guest.join().unwrap(), ["write 0\n", "write 1\n", "write 2\n", "read 3\n"]);
    }
}
