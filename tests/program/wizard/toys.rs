//! Mock machines for the wizard.

use std::sync::Arc;

use hapair::answers::Connection;
use hapair::answers::design::Design;
use hapair::node::host_key::{HostKey, KeyStatus};
use hapair::node::scripted::{Scripted, fails, succeeds};
use hapair::node::{Cmd, Node, Output, Pair, TransportError};
use hapair::pair::facts::Facts;
use hapair::pair::facts::disk::{Content, Disk, DiskPartition, Gap};
use hapair::pair::facts::link::{Address, Link};
use hapair::pair::network::cable::Cable;
use hapair::run::setup::Setup;
use hapair::ui::wizard::machines::{Account, Machines, Protocol};
use hapair::ui::wizard::review::Review;

/// Mock machines. Only the terminal is real.
#[derive(Default)]
pub(crate) struct MockMachines {
    /// Simulates unknown machines that refuse the login, and on which nothing is detected.
    pub(crate) odd: bool,
    /// Report the obstacles that the final review finds. A mock machine lacks nearly everything.
    pub(crate) in_the_way: bool,
    pub(crate) accepted: Vec<String>,
    pub(crate) copied: Vec<String>,
}

fn host(reach: &Connection) -> String {
    reach.to_string().split('@').next_back().unwrap_or_default().to_owned()
}

impl Machines for MockMachines {
    fn check_host_key(&mut self, reach: &Connection) -> Result<KeyStatus, TransportError> {
        if !self.odd || self.accepted.contains(&format!("{reach:?}")) {
            return Ok(KeyStatus::Known);
        }
        let (kind, fingerprint) = ("ssh-ed25519".to_owned(), format!("SHA256:{}", "k".repeat(43)));
        Ok(KeyStatus::Unknown(vec![HostKey { kind, fingerprint, line: String::new(), marker: None }]))
    }
    fn accept(&mut self, reach: &Connection, _: &HostKey) -> Result<(), TransportError> {
        self.accepted.push(format!("{reach:?}"));
        Ok(())
    }
    fn log_in(&mut self, reach: &Connection) -> Result<Output, TransportError> {
        if self.odd && !self.copied.contains(&host(reach)) {
            return Err(TransportError::Auth("Permission denied (publickey)".to_owned()));
        }
        Ok(Output::default())
    }
    fn lacks_key(&self, _: &Connection) -> bool {
        false
    }
    fn own_key(&self) -> Option<String> {
        Some("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@desk".to_owned())
    }
    fn copy_key(&mut self, reach: &Connection, _: Account) -> anyhow::Result<()> {
        self.copied.push(host(reach));
        Ok(())
    }
    fn is_live(&self, _: &Connection) -> bool {
        false
    }

    fn log_in_with_code(&mut self, _: &Connection, _: &hapair::node::live::Code) -> anyhow::Result<String> {
        anyhow::bail!("these machines have a system")
    }

    fn inspect_disk(&mut self, _: &Connection, _: &str) -> Option<hapair::plan::action::system_disks::Loss> {
        None
    }

    fn probe_bmc(&mut self, _: &Connection, _: &str) -> Protocol {
        Protocol::Ipmi
    }
    fn bmc_fingerprint(&mut self, _: &Connection, _: &str) -> Option<String> {
        None
    }
    fn design(&mut self, _: &Connection) -> Option<Design> {
        None
    }
    fn find_cables(&mut self, _: [&Connection; 2], _: &[Vec<String>; 2]) -> Result<Vec<Cable>, TransportError> {
        Ok(Vec::new())
    }

    fn survey(&mut self, _: [&Connection; 2]) -> Result<[Facts; 2], (usize, String)> {
        if self.odd {
            let links = vec![Link { name: "br0".to_owned(), kind: "bridge".to_owned(), ..Link::default() }];
            let nothing = Facts { hostname: "localhost".to_owned(), links, ..Facts::default() };
            return Ok([nothing.clone(), nothing]);
        }
        Ok([facts("left", 1), facts("right", 2)])
    }
    fn review(&mut self, setup: &Setup, facts: [Facts; 2]) -> anyhow::Result<Review> {
        let mut review = Review::new(setup, &Pair([node("left"), node("right")]), facts)?;
        if !self.in_the_way {
            review.refusals.clear();
        }
        Ok(review)
    }
}

/// A fresh node: scripts find nothing, programs are not there.
fn node(name: &str) -> Node {
    let answer = |cmd: &Cmd| Ok(if cmd.argv[0] == "sh" { succeeds("") } else { fails(127, "not found") });
    Node { name: name.to_owned(), transport: Arc::new(Scripted::new(answer)) }
}

fn facts(name: &str, last: u8) -> Facts {
    let link = |name: &str, net: u8| Link {
        name: name.to_owned(),
        megabits: Some(1000),
        addresses: vec![Address { address: std::net::Ipv4Addr::new(10, net, 0, last), prefix: 24 }],
        ..Link::default()
    };
    let part = |number: u32, uses: Vec<String>| DiskPartition {
        path: format!("/dev/sda{number}"),
        number,
        bytes: 100 << 30,
        content: Content { kind: "ext4".to_owned(), label: "data".to_owned() },
        uses,
        ..DiskPartition::default()
    };
    Facts {
        hostname: name.to_owned(),
        os_release: "ID=debian\nVERSION_ID=\"12\"\n".to_owned(),
        release: "Debian GNU/Linux 12 (bookworm)".to_owned(),
        links: vec![link("eth0", 1), link("eth1", 2)],
        disks: vec![Disk {
            name: "sda".to_owned(),
            bytes: 500 << 30,
            model: "Samsung SSD 870".to_owned(),
            serial: format!("S{last}"),
            table: "gpt".to_owned(),
            parts: vec![part(1, vec!["mounted on /".to_owned()]), part(2, Vec::new())],
            gaps: vec![Gap { start: 200 << 30, bytes: 300 << 30, last: true }],
            ..Disk::default()
        }],
        ..Facts::default()
    }
}
