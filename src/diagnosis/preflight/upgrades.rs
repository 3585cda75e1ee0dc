//! Checks for unattended package upgrades that would restart the cluster or reboot the node.

use super::{Evidence, Finding};
use crate::node::At;

pub(super) fn upgrades(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let software = &e.facts[at].software;
        let mut warn = |what: &str, next: &str| {
            found.push(Finding::warning("package-upgrades", Some(e.name(at)), what.to_owned(), next));
        };
        if software.upgrades_cluster {
            warn(
                "unattended-upgrades is installed, and may upgrade the cluster's packages",
                "the install excludes them; upgrade them yourself from then on, one node at a time, in standby",
            );
        }
        if software.reboots {
            warn(
                "unattended-upgrades reboots this node, whatever the state of its peer",
                "set Unattended-Upgrade::Automatic-Reboot to \"false\" in /etc/apt/apt.conf.d",
            );
        }
        if software.restarts_cluster {
            warn(
                "/usr/sbin/policy-rc.d is not hapair's, and lets a package upgrade restart the cluster",
                "add this line at its top: /usr/local/sbin/hapair-policy-rc.d \"$@\" || exit",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::diagnosis::preflight::samples::Sample;

    #[test]
    fn automatic_upgrades_and_reboots_are_warnings() {
        let mut sample = Sample::default();
        sample.facts[0].software.upgrades_cluster = true;
        sample.facts[1].software.reboots = true;
        assert_eq!(sample.names(), ["package-upgrades"; 2]);
        assert!(sample.find().iter().all(|finding| !finding.error));
    }
}
