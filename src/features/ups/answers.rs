//! The list `ups`: the UPS units that supply the nodes during a power failure, and how NUT monitors them.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;

use super::nut::{driver, finds_its_port, option, server};
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::{net, value};
use crate::answers::written::File;
use crate::answers::{Answers, Layout, NodeAnswers, Secret, Vm, start_orders};

/// NUT's driver for a UPS with a network management card.
pub const SNMP_DRIVER: &str = "snmp-ups";
/// Seconds added to the guests' shutdown time, to notice a low battery and to power a node off.
const RESERVE: u64 = 120;

#[derive(Debug, Clone, Serialize)]
pub struct Ups {
    /// The index of the node that the UPS supplies; `None` if it supplies both nodes.
    pub feeds: Option<usize>,
    pub link: UpsLink,
}

/// How the state of a UPS is read.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum UpsLink {
    /// From a NUT server that hapair does not manage.
    Server {
        /// NAME@HOST, or NAME@HOST:PORT.
        address: String,
        /// The user for the login that makes the server wait for the pair.
        user: Option<String>,
        /// The password of `user`.
        password: Option<Secret>,
    },
    /// By a driver on the nodes.
    Driver {
        /// The driver's name in NUT.
        name: String,
        /// `port` in ups.conf(5).
        port: String,
        /// The index of the node that the data cable is attached to; `None` if each node reads the UPS over the
        /// network.
        cable: Option<usize>,
        /// The SNMP community.
        community: Option<Secret>,
        /// More lines for ups.conf.
        options: Vec<String>,
    },
}

impl Ups {
    /// The index of the node that the data cable is attached to. The UPS can't be read without that node.
    pub fn cable(&self) -> Option<usize> {
        if let UpsLink::Driver { cable, .. } = self.link { cable } else { None }
    }

    /// NAME@HOST, if the UPS is on a NUT server that hapair does not manage.
    pub fn server(&self) -> Option<&str> {
        if let UpsLink::Server { address, .. } = &self.link { Some(address) } else { None }
    }

    /// The name of the UPS's section in ups.conf.
    pub fn name(&self) -> String {
        self.feeds.map_or_else(|| "ups".to_owned(), |node| format!("ups{}", node + 1))
    }

    pub(crate) fn secret(&mut self) -> Option<(String, &mut Secret)> {
        let name = self.name();
        match &mut self.link {
            UpsLink::Server { password, .. } => Some((format!("the NUT password of {name}"), password.as_mut()?)),
            UpsLink::Driver { community, .. } => Some((format!("the SNMP community of {name}"), community.as_mut()?)),
        }
    }

    pub(crate) fn write(&self, file: &mut File, path: &str, nodes: &[NodeAnswers; 2]) -> Result<()> {
        let at = |key: &str| format!("{path}.{key}");
        file.set(&at("feeds"), self.feeds.map(|node| nodes[node].name.as_str()))?;
        match &self.link {
            UpsLink::Server { address, user, password } => {
                file.set(&at("server"), address)?;
                file.set(&at("user"), user.as_deref())?;
                file.set(&at("password"), password.as_ref().map(Secret::reveal))
            }
            UpsLink::Driver { name, port, cable, community, options } => {
                file.set(&at("driver"), name)?;
                file.set(&at("port"), port)?;
                file.set(&at("cable"), cable.map(|node| nodes[node].name.as_str()))?;
                file.set(&at("community"), community.as_ref().map(Secret::reveal))?;
                file.set(&at("options"), options)
            }
        }
    }
}

/// Splits an item of `options` into name and value. As in ups.conf, quotes around the value are removed.
pub fn driver_option(option: &str) -> (&str, Option<String>) {
    let Some((name, value)) = option.split_once('=') else { return (option.trim(), None) };
    let value = value.trim();
    let Some(inner) = ['"', '\''].iter().find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote)) else {
        return (name.trim(), Some(value.to_owned()));
    };
    let mut characters = inner.chars();
    let unescaped = std::iter::from_fn(|| {
        characters.next().map(|it| if it == '\\' { characters.next().unwrap_or(it) } else { it })
    });
    (name.trim(), Some(unescaped.collect()))
}

impl Answers {
    /// The UPS that supplies the node with this index.
    pub fn ups_of(&self, node: usize) -> Option<&Ups> {
        self.ups.iter().find(|ups| ups.feeds.is_none_or(|fed| fed == node))
    }

    /// Seconds of battery that the guests need to shut down in order, if each guest uses its full timeout.
    pub fn shutdown_time(&self) -> u64 {
        let timeout = |vm: &Vm| vm.shutdown_timeout.unwrap_or(Vm::SHUTDOWN_TIMEOUT);
        let own: BTreeMap<&str, u64> = self.vms.iter().map(|vm| (vm.name.as_str(), timeout(vm))).collect();
        let (orders, mut off_after) = (start_orders(&self.vms), own.clone());
        // No dependency chain is longer than the number of VMs, so this many rounds are enough.
        for _ in 0..own.len() {
            let before = off_after.clone();
            for [last, first] in &orders {
                let wait = first.iter().map(|vm| off_after[vm]).max().unwrap_or_default();
                for vm in last {
                    off_after.insert(vm, off_after[vm].max(wait + own[vm]));
                }
            }
            if off_after == before {
                break;
            }
        }
        off_after.into_values().max().unwrap_or_default() + RESERVE
    }
}

impl Reader<'_> {
    pub(crate) fn ups_list(&mut self, file: &Section<'_>, layout: Option<Layout>) -> Vec<Ups> {
        let sections = self.sections(file, "ups").unwrap_or_default();
        if !sections.is_empty() && layout == Some(Layout::Ocfs2) {
            let why = "with OCFS2 a node never starts without its peer; delete this, and let NUT run `hapair shutdown`";
            self.problem(file.place("ups"), "ups", why);
        }
        let mut all: Vec<Ups> = Vec::new();
        for section in &sections {
            let feeds = self.node_index(section, "feeds");
            if all.iter().any(|other| other.feeds.zip(feeds).is_none_or(|(one, two)| one == two)) {
                let why = "a node has one UPS: list one for both, or one with `feeds` for each";
                self.problem(section.place("feeds"), section.path_of("feeds"), why);
            }
            all.extend(self.ups_link(section, feeds).map(|link| Ups { feeds, link }));
        }
        if let ([_], [Ups { feeds: Some(_), .. }]) = (&sections[..], &all[..]) {
            let why = "the other node would lose power with its BMC, and could not be fenced; list its UPS too, or delete this line";
            self.problem(sections[0].place("feeds"), sections[0].path_of("feeds"), why);
        }
        all
    }

    fn ups_link(&mut self, section: &Section<'_>, feeds: Option<usize>) -> Option<UpsLink> {
        if section.has("server") {
            let others = ["driver", "port", "cable", "community", "options"];
            self.exclude(section, "server", &others, ", which has its own driver; delete one of the two");
            let user = self.take(section, "user", value::line);
            let password = section.entry("password").and_then(|it| self.secret(it, &section.path_of("password")));
            return Some(UpsLink::Server { address: self.take(section, "server", server)?, user, password });
        }
        self.exclude(section, "driver", &["user", "password"], ", which needs no login; delete this line");
        let name = self.read_required(section, "driver", driver)?.value;
        let options = self.texts(section, "options", option).into_iter().map(|got| got.value).collect();
        let community = section.entry("community").and_then(|entry| self.secret(entry, &section.path_of("community")));
        let (port, cable) = if name == SNMP_DRIVER {
            self.exclude(section, "driver: snmp-ups", &["cable"], ", which each node reads itself; delete this line");
            (self.read_required(section, "port", net::host).map(|got| got.value), None)
        } else {
            self.exclude(section, &format!("driver: {name}"), &["community"], "; delete this line");
            if !finds_its_port(name) && !section.has("port") {
                self.missing(
                    section,
                    "port",
                    &format!("`{name}` can't search for the UPS; name its port, such as /dev/ttyS0"),
                );
            }
            (self.take(section, "port", value::line), self.node_index(section, "cable").or(feeds).or(Some(0)))
        };
        Some(UpsLink::Driver { name: name.to_owned(), port: port?, cable, community, options })
    }

    fn node_index(&mut self, section: &Section<'_>, key: &str) -> Option<usize> {
        let got = self.read(section, key, net::host_label)?;
        let index = self.names.iter().position(|name| name.as_ref() == Some(&got.value));
        if let (None, [Some(a), Some(b)]) = (index, &self.names) {
            self.refuse(&got, format!("{} is not the name of a node; use {a} or {b}", value::quote(&got.value)));
        }
        index
    }
}
