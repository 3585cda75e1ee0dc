//! Scripted machines.

use super::*;

pub(super) struct FakeMachines {
    pub(super) facts: [Facts; 2],
    pub(super) strange: bool,
    pub(super) sudo: bool,
    pub(super) lets_in: bool,
    pub(super) surveys: usize,
    pub(super) copied: Vec<String>,
    pub(super) bmc: machines::Protocol,
    pub(super) trusts_bmcs: bool,
    pub(super) design: Option<Design>,
    /// What each search for cables finds.
    pub(super) cables: VecDeque<Vec<Cable>>,
    /// Fingerprints of the accepted host keys.
    pub(super) kept: Vec<String>,
}

pub(super) const KEY: &str = "SHA256:9w0vY0cZf0v4yU5cN1xqk5Y0D1lq3m2u8a7s6d5f4g3";
pub(super) const CODE: &str = "1234-5678-9012-3456";
pub(super) const PUBLIC: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@desk";

impl Machines for FakeMachines {
    fn check_host_key(&mut self, reach: &Connection) -> Result<KeyStatus, TransportError> {
        if let Connection::Ssh { host, .. } = reach
            && host == "nobody"
        {
            return Err(TransportError::Unreachable("no SSH server at nobody".to_owned()));
        }
        let key =
            HostKey { kind: "ssh-ed25519".to_owned(), fingerprint: KEY.to_owned(), line: String::new(), marker: None };
        // A second key, which nobody compares.
        let other = HostKey { kind: "ssh-rsa".to_owned(), fingerprint: "SHA256:other".to_owned(), ..key.clone() };
        Ok(if self.strange && *reach != Connection::Local {
            KeyStatus::Unknown(vec![key, other])
        } else {
            KeyStatus::Known
        })
    }

    fn accept(&mut self, _: &Connection, key: &HostKey) -> Result<(), TransportError> {
        self.kept.push(key.fingerprint.clone());
        Ok(())
    }

    fn log_in(&mut self, reach: &Connection) -> Result<Output, TransportError> {
        let host = |login: &str| login.split(['@', ' ']).nth(1).map(str::to_owned);
        if !self.lets_in && self.copied.iter().all(|login| host(login) != host(&reach.to_string())) {
            return Err(TransportError::Auth("Permission denied (publickey)".to_owned()));
        }
        if !self.sudo && !reach.to_string().starts_with("root@") {
            // The wording of the real transport: src/node/wrap.rs.
            return Err(TransportError::Sudo("sudo: a password is required".to_owned()));
        }
        Ok(Output::default())
    }

    fn lacks_key(&self, _: &Connection) -> bool {
        false
    }

    fn own_key(&self) -> Option<String> {
        Some(PUBLIC.to_owned())
    }

    fn copy_key(&mut self, reach: &Connection, to: machines::Account) -> anyhow::Result<()> {
        self.copied.push(format!("{reach} {to:?}"));
        Ok(())
    }

    fn is_live(&self, _: &Connection) -> bool {
        self.facts[0].is_live
    }

    fn log_in_with_code(&mut self, _: &Connection, code: &crate::node::live::Code) -> anyhow::Result<String> {
        anyhow::ensure!(code.grouped() == CODE, "that is not the code of the server");
        Ok(KEY.to_owned())
    }

    fn inspect_disk(&mut self, _: &Connection, serial: &str) -> Option<crate::plan::action::system_disks::Loss> {
        let disk = self.facts.iter().flat_map(|facts| &facts.disks).find(|disk| disk.serial == serial)?;
        let loss =
            crate::plan::action::system_disks::Loss { what: "partitions".to_owned(), consent: serial.to_owned() };
        (!disk.table.is_empty()).then_some(loss)
    }

    fn probe_bmc(&mut self, _: &Connection, _: &str) -> machines::Protocol {
        self.bmc
    }

    fn bmc_fingerprint(&mut self, _: &Connection, address: &str) -> Option<String> {
        (!self.trusts_bmcs).then(|| address[address.len() - 1..].repeat(64))
    }

    fn design(&mut self, _: &Connection) -> Option<Design> {
        self.design
    }

    fn find_cables(&mut self, _: [&Connection; 2], _: &[Vec<String>; 2]) -> Result<Vec<Cable>, TransportError> {
        Ok(self.cables.pop_front().unwrap())
    }

    fn survey(&mut self, _: [&Connection; 2]) -> Result<[Facts; 2], (usize, String)> {
        self.surveys += 1;
        Ok(self.facts.clone())
    }

    fn review(&mut self, _: &Setup, _: [Facts; 2]) -> anyhow::Result<review::Review> {
        anyhow::bail!("this test only asks the questions")
    }
}

fn facts(name: &str, last: u8) -> Facts {
    let link = |name: &str, net: u8, default_route| Link {
        name: name.to_owned(),
        megabits: Some(1000),
        addresses: vec![Address { address: std::net::Ipv4Addr::new(10, net, 0, last), prefix: 24 }],
        default_route,
        ..Link::default()
    };
    let part = |number: u32, kind: &str, uses: &[&str]| DiskPartition {
        path: format!("/dev/sda{number}"),
        number,
        bytes: 100 << 30,
        content: Content { kind: kind.to_owned(), label: "data".to_owned() },
        uses: uses.iter().map(|word| (*word).to_owned()).collect(),
        ..DiskPartition::default()
    };
    Facts {
        hostname: name.to_owned(),
        links: vec![link("eth0", 1, true), link("eth1", 2, false)],
        disks: vec![Disk {
            name: "sda".to_owned(),
            bytes: 500 << 30,
            serial: format!("S{last}"),
            table: "gpt".to_owned(),
            parts: vec![part(1, "ext4", &["mounted on /"]), part(2, "ext4", &[])],
            gaps: vec![Gap { start: 200 << 30, bytes: 300 << 30, last: true }],
            ..Disk::default()
        }],
        ..Facts::default()
    }
}

pub(super) fn fake_machines() -> FakeMachines {
    FakeMachines {
        facts: [facts("left", 1), facts("right", 2)],
        strange: false,
        sudo: true,
        lets_in: true,
        surveys: 0,
        copied: Vec::new(),
        bmc: machines::Protocol::Ipmi,
        trusts_bmcs: false,
        design: None,
        cables: VecDeque::new(),
        kept: Vec::new(),
    }
}
