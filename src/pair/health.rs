//! The definition of healthy, shared by `status`, the drill, the operations and the install steps.

use serde::Serialize;

use crate::node::named::{Outputs, Reads};
use crate::node::{Cmd, Output};
use crate::pair::cluster::{ClusterView, NOT_CONNECTED};
use crate::pair::drbd::{self, Device};

/// Why the cluster does not answer on a fresh machine.
pub const NOT_INSTALLED: &str = "Pacemaker is not installed";

/// A mounted file system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Mount {
    /// The device that is mounted.
    pub device: String,
    /// `ocfs2`.
    pub kind: String,
    /// The mount is read-only, as OCFS2 becomes after an error.
    pub read_only: bool,
}

impl Mount {
    /// The last mount on a folder, from `/proc/mounts` (fstab(5): blanks in names are `\040`).
    pub fn find(mounts: &str, folder: &str) -> Option<Self> {
        mounts.lines().rev().find_map(|line| {
            let words: Vec<&str> = line.split(' ').collect();
            let [device, place, kind, options, ..] = words.as_slice() else { return None };
            (place.replace("\\040", " ") == folder).then(|| Mount {
                device: (*device).to_owned(),
                kind: (*kind).to_owned(),
                read_only: options.split(',').any(|option| option == "ro"),
            })
        })
    }

    /// Whether VMs can run from this mount.
    pub fn usable(&self) -> bool {
        self.kind == "ocfs2" && !self.read_only
    }
}

/// The cluster from the output of crm_mon, or why it does not answer.
pub fn cluster_view(output: &Output) -> Result<ClusterView, String> {
    match output.code {
        0 => ClusterView::parse(&output.text()),
        127 => Err(NOT_INSTALLED.to_owned()),
        NOT_CONNECTED => Err("Pacemaker is not running".to_owned()),
        _ => Err(output.errors().lines().last().unwrap_or("crm_mon printed no error").trim().to_owned()),
    }
}

/// Describes a mirror's connection and disk states; `None` if the mirror is connected and both copies are up to date.
pub fn degraded(device: &Device) -> Option<String> {
    (!device.is_in_sync()).then(|| format!("{} and {}/{}", device.connection, device.disk, device.peer_disk))
}

/// Prints `/proc/drbd`, and then the minor numbers of the VMs' own mirrors, if they have any.
const MIRRORS: &str = r"cat /proc/drbd 2>/dev/null
sed -n 's/.* minor \([0-9]*\);.*/own=\1/p' /etc/drbd.d/vm-*.res 2>/dev/null || :";

/// The queries for [`node_ready`].
pub fn reads() -> Reads {
    let cluster = "pidof corosync pacemakerd >/dev/null 2>&1 || exit 7; crm_mon -1 --output-as=xml";
    vec![("drbd", Cmd::read_sh(MIRRORS, [""; 0])), ("cluster", Cmd::read_sh(cluster, [""; 0]))]
}

/// Checks that everything installed on a node so far is healthy, so that an install may continue with the peer. The
/// error describes what is missing.
pub fn node_ready(outputs: &Outputs) -> Result<(), String> {
    // Only our own mirrors count: we don't wait for other DRBD resources on the node.
    let text = outputs["drbd"].text();
    let mirrors = text.lines().filter_map(|line| line.strip_prefix("own=")?.parse().ok());
    let devices = drbd::proc(&text);
    if let Some(state) = std::iter::once(drbd::MINOR).chain(mirrors).find_map(|minor| degraded(devices.minor(minor)?)) {
        return Err(format!("DRBD is {state}"));
    }
    if outputs["cluster"].code == 7 {
        return Ok(());
    }
    let view =
        cluster_view(&outputs["cluster"]).map_err(|error| format!("the cluster does not answer yet: {error}"))?;
    match view.nodes.iter().find(|node| !node.is_ready()) {
        Some(node) => Err(format!("the cluster does not see {} online yet", node.name)),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIRROR: &str = " 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n \
                          3: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n";

    fn judged(drbd: &str) -> Result<(), String> {
        let alone = Output { code: 7, ..Output::default() };
        node_ready(
            &[("drbd", Output { stdout: drbd.into(), ..Output::default() }), ("cluster", alone)].into_iter().collect(),
        )
    }

    #[test]
    fn only_our_own_mirrors_are_waited_for() {
        assert_eq!(judged(MIRROR), Ok(()));
        assert_eq!(judged(&format!("{MIRROR}own=3\n")), Err("DRBD is WFConnection and UpToDate/Outdated".to_owned()));
        assert_eq!(judged(&format!("{MIRROR}own=4\n")), Ok(()));
    }
}
