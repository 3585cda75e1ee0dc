//! The list `bonds`: network interfaces that hapair bonds, so that one cable may fail.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::Answers;
use super::load::read::{Reader, Section};
use super::load::{form, net};
use super::written::File;

const MEMBERS: [&str; 2] = ["members", "second_members"];

/// A bond on both nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Bond {
    pub name: String,
    /// The member interfaces on each node, at least two. The bond takes over the configuration of the first member.
    pub members: [Vec<String>; 2],
    pub mode: BondMode,
}

/// How a bond uses its member interfaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BondMode {
    /// Uses the first member, and another member while the first has no link.
    ActiveBackup,
    /// Uses all members, as negotiated with the switch.
    Lacp,
}

impl BondMode {
    /// The mode's name in the kernel and in the network managers.
    pub fn kernel_name(self) -> &'static str {
        if self == Self::Lacp { "802.3ad" } else { "active-backup" }
    }
}

impl Bond {
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        file.set(&format!("{path}.name"), &self.name)?;
        for (key, cards) in MEMBERS.iter().zip(&self.members) {
            file.set(&format!("{path}.{key}"), cards)?;
        }
        file.set(&format!("{path}.mode"), self.mode)
    }
}

impl Reader<'_> {
    pub(super) fn bonds(&mut self, file: &Section<'_>) -> Vec<Bond> {
        let sections = self.sections(file, "bonds").unwrap_or_default();
        if self.legacy && !sections.is_empty() {
            self.problem(file.place("bonds"), "bonds", "hapair can't create bonds on ubuntu-7.10; delete this list");
        }
        sections.iter().filter_map(|section| self.bond(section)).collect()
    }

    fn bond(&mut self, section: &Section<'_>) -> Option<Bond> {
        let (name, mode) =
            (self.take(section, "name", net::new_bridge), self.one_of(section, "mode", &form::BOND_MODE));
        self.required(section, "members")?;
        let [first, second] = MEMBERS.map(|key| {
            let cards: Vec<String> =
                self.texts(section, key, net::interface).into_iter().map(|got| got.value).collect();
            let is_valid = (2..=8).contains(&cards.len());
            if section.has(key) && !is_valid {
                self.problem(
                    section.place(key),
                    section.path_of(key),
                    "a bond has 2 to 8 network interfaces, such as [eno1, eno2]",
                );
            }
            is_valid.then_some(cards)
        });
        Some(Bond { name: name?, members: [first.clone()?, second.or(first)?], mode: mode? })
    }
}

/// Finds interface names that are used twice, or that name a bond member where the bond is needed or vice versa.
/// Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let mut found = std::collections::BTreeMap::new();
    for (node, own) in answers.nodes.iter().enumerate() {
        let mut taken: std::collections::BTreeSet<&String> = answers.networks.iter().map(|it| &it.bridge).collect();
        for (index, Bond { name, members, .. }) in answers.bonds.iter().enumerate() {
            let cards = &members[node];
            if let Some(twice) = [name].into_iter().chain(cards).find(|it| !taken.insert(it)) {
                found.insert(
                    format!("bonds[{index}].name"),
                    format!("{twice} is named twice among the bonds, their members and the bridges"),
                );
            }
            if let Some(n) = answers.networks.iter().position(|it| cards.contains(&it.on_nodes()[node].interface)) {
                found.insert(format!("networks[{n}].interface"), format!("is a member of a bond; write {name}"));
            }
            if let Some(n) =
                own.interfaces.iter().position(|it| it.interface == *name || cards[1..].contains(&it.interface))
            {
                let why = format!("{name} takes over the address of its first member; write {}", cards[0]);
                found.insert(format!("nodes[{node}].interfaces[{n}].name"), why);
            }
        }
    }
    found.into_iter().collect()
}
