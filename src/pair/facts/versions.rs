//! Installed packages whose versions must be compatible.

use std::collections::BTreeMap;

/// Since this version of Pacemaker the CIB contains the times when a node joined, instead of true, false, online and offline.
const TIMES_IN_CIB: [u32; 3] = [2, 1, 7];
/// The first drbd-utils version whose fence handler can parse node join times in the CIB.
const HANDLER_READS_TIMES: [u32; 3] = [9, 28, 0];
/// The first Pacemaker version that runs the `external/*` agents through a program that needs python3-pacemaker.
const RUNNER_IN_PYTHON: [u32; 3] = [2, 1, 6];

/// Versions of installed packages, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Versions(BTreeMap<String, String>);

/// The command that lists the relevant packages and their versions.
pub const QUERY: [&str; 7] = [
    "dpkg-query",
    "-W",
    "-f",
    "${db:Status-Status} ${Package} ${Version}\\n",
    "pacemaker",
    "drbd-utils",
    "python3-pacemaker",
];

impl Versions {
    /// From the output of [`QUERY`].
    pub fn parse(text: &str) -> Self {
        let installed = text.lines().filter_map(|line| line.strip_prefix("installed "));
        Self(
            installed
                .filter_map(|line| line.split_once(' '))
                .map(|(name, version)| (name.into(), version.into()))
                .collect(),
        )
    }

    /// The upstream part of a package's version: 2.1.5 of `1:2.1.5-1+deb12u1`.
    fn version(&self, package: &str) -> Option<[u32; 3]> {
        let version = self.0.get(package)?;
        let upstream = version.split_once(':').map_or(version.as_str(), |(_, rest)| rest);
        let mut numbers = upstream.split(|sign: char| !sign.is_ascii_digit()).map(|word| word.parse().unwrap_or(0));
        Some([(); 3].map(|()| numbers.next().unwrap_or(0)))
    }

    /// Describes why DRBD's own fence handler does not work here: it considers the state of a fenced peer unknown forever.
    pub fn fence_handler_problem(&self) -> Option<String> {
        let (pacemaker, drbd) = (self.version("pacemaker")?, self.version("drbd-utils")?);
        (pacemaker >= TIMES_IN_CIB && drbd < HANDLER_READS_TIMES).then(|| {
            format!(
                "the fence handler of drbd-utils {} can't read the CIB of Pacemaker {}: when one node fails, the mirror on the other node freezes and both go down",
                self.0["drbd-utils"], self.0["pacemaker"]
            )
        })
    }

    /// Describes why Pacemaker can't run the fencing agents `external/*` here.
    pub fn external_agent_problem(&self) -> Option<String> {
        let needs = self.version("pacemaker")? >= RUNNER_IN_PYTHON && !self.0.contains_key("python3-pacemaker");
        needs.then(|| {
            format!(
                "Pacemaker {} can't run the fencing agents external/* without the package python3-pacemaker",
                self.0["pacemaker"]
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn versions(pacemaker: &str, drbd: &str) -> Versions {
        Versions::parse(&format!(
            "installed pacemaker {pacemaker}\ninstalled drbd-utils {drbd}\nconfig-files python3-pacemaker 3.0.0-2\n"
        ))
    }

    #[test]
    fn only_incompatible_versions_are_reported() {
        for (pacemaker, drbd, misread, no_runner) in [
            ("2.1.5-1+deb12u1", "9.22.0-1", false, false),
            ("2.1.6-5ubuntu2", "9.22.0-1build1", false, true),
            ("3.0.0-2", "9.22.0-1.1", true, true),
            ("1:2.1.7~rc1-1", "9.28.0-1", false, true),
            ("3.0.1-1", "10.0-1", false, true),
        ] {
            let versions = versions(pacemaker, drbd);
            assert_eq!(
                (versions.fence_handler_problem().is_some(), versions.external_agent_problem().is_some()),
                (misread, no_runner),
                "{versions:?}"
            );
        }
        assert!(
            Versions::parse("installed pacemaker 3.0.0-2\ninstalled python3-pacemaker 3.0.0-2\n")
                .external_agent_problem()
                .is_none()
        );
        assert_eq!(Versions::parse("").fence_handler_problem(), None);
    }
}
