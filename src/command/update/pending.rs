//! The pending update work on a node, according to apt and hapair's notes.

use std::time::Duration;

use crate::command::steps::columns;
use crate::node::{At, Cmd, Pair};
use crate::run::failure::{Failure, refused, unreachable};

const SCRIPT: &str = concat!(
    include_str!("../../../steps/operations/apt.sh"),
    include_str!("../../../steps/operations/next_release.sh"),
    include_str!("pending.sh"),
);

/// What there is to do on a node.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Pending {
    /// Name, installed version and new version.
    pub(super) packages: Vec<[String; 3]>,
    /// Set during an unfinished update: the boot id in the fencing proof that the update renews.
    pub(super) begun: Option<String>,
    /// The stage of an upgrade to the next release.
    pub(super) release: Option<String>,
    /// Packages that would be removed.
    removed: Vec<String>,
    /// Packages that a pin or a hold keeps at the old release.
    kept: Vec<String>,
    /// Whether dpkg has unfinished work.
    broken: bool,
}

impl Pending {
    /// Queries a node. For an upgrade to the next release, `release` contains the old suite, the new suite and
    /// additional packages; otherwise it is empty.
    pub(super) fn read(pair: &Pair, at: At, release: &[String]) -> Result<Self, Failure> {
        let node = pair.at(at);
        let read = Cmd::read_sh(SCRIPT, release).timeout(Duration::from_secs(900));
        let output = node.exec(&read).map_err(|lost| unreachable(&node.name, &lost))?;
        if !output.ok() {
            let what = format!("apt can't tell what there is to upgrade: {}", output.errors().trim());
            return Err(refused(Some(&node.name), what, "make `apt-get update` and `apt-get check` succeed there"));
        }
        Ok(Self::parse(&output.text()))
    }

    /// apt prints `Inst NAME [OLD] (NEW ORIGIN [ARCH])`, without `[OLD]` for a new package.
    fn parse(text: &str) -> Self {
        let package = |line: &str| {
            let (name, rest) = line.strip_prefix("Inst ")?.split_once(' ')?;
            let (old, new) = rest.split_once('(')?;
            Some([name, old.trim().trim_matches(['[', ']']), new.split(' ').next()?].map(str::to_owned))
        };
        Self {
            packages: text.lines().filter_map(package).collect(),
            begun: text.lines().find_map(|line| line.strip_prefix("begun ")).map(str::to_owned),
            release: text.lines().find_map(|line| line.strip_prefix("release ")).map(str::to_owned),
            removed: text
                .lines()
                .filter_map(|line| Some(line.strip_prefix("Remv ")?.split(' ').next()?.to_owned()))
                .collect(),
            kept: text.lines().filter_map(|line| line.strip_prefix("Kept ")).map(str::to_owned).collect(),
            broken: text.lines().any(|line| line == "broken"),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn describe(&self, name: &str) -> String {
        let state = match (&self.begun, self.packages.len()) {
            (Some(_), _) => "an interrupted update is continued".to_owned(),
            _ if self.is_empty() => "up to date".to_owned(),
            (None, 0) if self.release.is_some() => "the upgrade to the new release is finished".to_owned(),
            (None, 1) => "1 package".to_owned(),
            (None, count) => format!("{count} packages"),
        };
        let row = |[name, old, new]: &[String; 3]| {
            [format!("  {name}"), if old.is_empty() { "(new)".to_owned() } else { old.clone() }, format!("-> {new}")]
        };
        let others =
            [(&self.removed, "(removed)"), (&self.kept, "(kept back by a pin or a hold)")].into_iter().flat_map(
                |(names, what)| names.iter().map(move |name| [format!("  {name}"), what.to_owned(), String::new()]),
            );
        format!("{name}: {state}\n{}", columns(&self.packages.iter().map(row).chain(others).collect::<Vec<_>>()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upgraded_and_new_packages_are_listed() {
        let pending = Pending::parse(
            "Reading package lists...\nInst libc6 [2.36-9] (2.36-9+deb12u4 Debian:12.5/stable [amd64]) []\n\
             Inst linux-image-6.1.0-18-amd64 (6.1.76-1 Debian:12.5/stable [amd64])\nConf libc6 (2.36-9+deb12u4 Debian:12.5/stable [amd64])\n",
        );
        assert_eq!(
            pending.packages,
            [["libc6", "2.36-9", "2.36-9+deb12u4"], ["linux-image-6.1.0-18-amd64", "", "6.1.76-1"]]
        );
        assert!(pending.describe("a").starts_with("a: 2 packages\n  libc6 "));
    }

    #[test]
    fn a_node_without_packages_may_still_need_its_turn() {
        let empty = ["0 upgraded\n", "begun 1234\n", "broken\n"].map(|text| Pending::parse(text).is_empty());
        assert_eq!(empty, [true, false, false]);
    }
}
