//! Packages: their sources, whether they are available, and the space for them.

use std::collections::HashSet;

use super::asked::Sources;
use super::{Evidence, Finding};
use crate::answers::{Fix, Start};
use crate::node::At;
use crate::plan::action::packages::source_advice;

/// Free space that an install needs, in MiB, by folder. The whole stack with Xen is about 500 MiB unpacked and 70 MiB to
/// download (measured on Debian 12); two initramfs images are built at the same time.
const REQUIRED_SPACE_MIB: [(&str, u64); 3] = [("/usr", 1024), ("/var", 512), ("/boot", 100)];

/// Package sources and packages.
pub(super) fn packages(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (name, sources, software) = (e.name(at), &e.asked[at].sources, &e.facts[at].software);
        let sources = if e.will_fix(at, Fix::Sources) { &Sources::default() } else { sources };
        for failed in &sources.failed {
            let what = failed.trim_start_matches("Failed to fetch ").to_owned();
            let next = format!("{}; `apt-get update` shows the same", source_advice(failed));
            found.push(Finding::error("package-source", Some(name), what, &next));
        }
        let missing: Vec<&str> =
            sources.missing.iter().filter(|name| !sources.available.contains(name)).map(String::as_str).collect();
        if !missing.is_empty() && sources.asked {
            let universe = e.platform().is_some_and(|platform| platform.os == "ubuntu");
            let what = format!("its package sources have no {}", missing.join(", "));
            let next = if universe {
                "enable the section universe in its package sources, or set a `packages.mirror` that has them"
            } else {
                "add what is missing to its package sources (section main of its own release), or set a `packages.mirror`"
            };
            found.push(Finding::error("package-missing", Some(name), what, next));
        }
        for (what, next) in incompatible_versions(e, at) {
            found.push(Finding::error("package-versions", Some(name), what, next));
        }
        if sources.outdated {
            let what = "`packages.mirror` has no security updates for the release, and no other source of them answers"
                .to_owned();
            let next = "mirror them, too: at the same address with -security appended, or as a suite next to the release. Or run `apt-get upgrade` with the node's own sources right after the install";
            found.push(Finding::warning("package-security", Some(name), what, next));
        }
        if let Some((pid, lock)) = &software.locked_by {
            let what = format!("process {pid} holds {lock}");
            let next = "wait until it has finished; the daily update may take a few minutes";
            found.push(Finding::warning("package-lock", Some(name), what, next));
        }
        if !software.unfinished.is_empty() {
            let what = format!("not fully installed: {}", software.unfinished.join(", "));
            let next = "run `dpkg --configure -a`, and check its output";
            found.push(Finding::warning("package-unfinished", Some(name), what, next));
        }
        if sources.missing.is_empty() {
            continue;
        }
        let mut told = HashSet::new();
        for (path, mib) in REQUIRED_SPACE_MIB {
            let Some(space) = software.space_of(path) else { continue };
            let needed: u64 = REQUIRED_SPACE_MIB
                .iter()
                .filter(|(other, _)| software.space_of(other).is_some_and(|other| other.mount == space.mount))
                .map(|(_, mib)| mib)
                .sum();
            let needed = needed.max(mib);
            if space.free < needed << 20 && told.insert(&space.mount) {
                let what =
                    format!("{} has {} MiB free; the install needs about {needed} MiB", space.mount, space.free >> 20);
                let next = "free some space (`apt-get clean`, remove old kernels), or enlarge the file system";
                found.push(Finding::error("disk-space", Some(name), what, next));
            }
        }
    }
}

/// Installed package versions that are incompatible, unless the install works around the problem on this platform.
fn incompatible_versions(e: &Evidence<'_>, at: At) -> Vec<(String, &'static str)> {
    const RELEASE: &str = "install the versions of the node's own release (`apt-cache policy pacemaker drbd-utils`), or drbd-utils 9.28 or later";
    let (Some(platform), versions) = (e.platform(), &e.facts[at].software.versions) else { return Vec::new() };
    let translated = platform.choices().any(|choice| choice == ("fence_handler", "translated"));
    let method = &e.answers.fencing.method;
    let brought = platform.fencing_packages(method).split_whitespace().any(|name| name == "python3-pacemaker");
    let misread = versions.fence_handler_problem().filter(|_| !translated && e.answers.storage.start == Start::Cluster);
    let no_runner = versions.external_agent_problem().filter(|_| !brought && method.uses_plugins());
    let misread = misread.map(|what| (what, RELEASE));
    misread.into_iter().chain(no_runner.map(|what| (what, "apt-get install python3-pacemaker"))).collect()
}

#[cfg(test)]
mod tests {

    use crate::diagnosis::preflight::samples::Sample;
    use crate::pair::facts::software::Space;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn package_sources_and_packages_are_checked() {
        let mut sample = Sample::default();
        sample.asked[0].sources.missing = words("sbd drbd-utils");
        sample.asked[0].sources.available = words("sbd drbd-utils");
        assert!(sample.names().is_empty());
        sample.asked[0].sources.available = words("drbd-utils");
        sample.asked[1].sources.failed = vec!["Failed to fetch http://192.0.2.77/x Could not connect".to_owned()];
        let findings = sample.find();
        let told: Vec<(&str, &str)> = findings.iter().map(|finding| (finding.name, finding.what.as_str())).collect();
        assert_eq!(
            told,
            [
                ("package-missing", "its package sources have no sbd"),
                ("package-source", "http://192.0.2.77/x Could not connect")
            ]
        );
        sample = Sample::default();
        sample.asked[1].sources.outdated = true;
        assert_eq!((sample.names(), sample.find()[0].error), (vec!["package-security"], false));
        // A node whose package sources were not checked has no missing packages.
        sample = Sample::default();
        sample.asked[0].sources =
            crate::diagnosis::preflight::asked::Sources { missing: words("sbd"), asked: false, ..Default::default() };
        assert!(sample.names().is_empty());
    }

    #[test]
    fn incompatible_versions_are_refused_unless_the_install_makes_up_for_them() {
        let mut sample = Sample::default();
        let installed = "installed pacemaker 3.0.0-2\ninstalled drbd-utils 9.22.0-1\n";
        sample.facts[1].software.versions = crate::pair::facts::versions::Versions::parse(installed);
        assert_eq!(sample.names(), ["package-versions", "package-versions"]);
        assert!(sample.find().iter().all(|finding| finding.error && finding.node.as_deref() == Some("node2")));
        sample.platforms = [(); 2].map(|()| Ok(crate::diagnosis::preflight::samples::platform("debian-13")));
        assert!(sample.names().is_empty(), "{:?}", sample.find());
    }

    #[test]
    fn locks_and_half_installed_packages_are_reported() {
        let mut sample = Sample::default();
        sample.facts[0].software.locked_by = Some((4231, "/var/lib/dpkg/lock".to_owned()));
        sample.facts[1].software.unfinished = words("corosync");
        let findings = sample.find();
        assert_eq!(
            findings.iter().map(|finding| finding.name).collect::<Vec<_>>(),
            ["package-lock", "package-unfinished"]
        );
        assert!(findings.iter().all(|finding| !finding.error));
    }

    #[test]
    fn space_is_needed_only_for_missing_packages() {
        let mut sample = Sample::default();
        let space = |mount: &str, mib: u64| Space { mount: mount.to_owned(), bytes: 10 << 30, free: mib << 20 };
        sample.facts[0].software.space = vec![space("/", 1200), space("/boot", 90)];
        assert!(sample.names().is_empty());
        sample.asked[0].sources.missing = words("sbd");
        sample.asked[0].sources.available = words("sbd");
        let findings = sample.find();
        let told: Vec<&str> = findings.iter().map(|finding| finding.what.as_str()).collect();
        assert_eq!(
            told,
            [
                "/ has 1200 MiB free; the install needs about 1536 MiB",
                "/boot has 90 MiB free; the install needs about 100 MiB"
            ]
        );
        sample.facts[0].software.space = vec![space("/", 1636)];
        assert!(sample.names().is_empty());
    }
}
