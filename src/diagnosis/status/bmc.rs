//! Detects a Redfish BMC whose certificate differs from the one pinned in the answers.

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::node::At;
use crate::pair::fencing::redfish::{Bmc, FINGERPRINT};

/// Reports the mismatches that the fence agent has noted. The note is on the node that uses the BMC, which is the peer
/// of the BMC's own node.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let of_node = |at: At| {
        Bmc::of(&seen.answers.fencing.method, at).filter_map(move |bmc| {
            let found = seen.node(at.peer())?.notes.get(&format!("bmc-certificate-{}", bmc.fingerprint()?))?;
            let (name, peer) = (seen.names[at], seen.names[at.peer()]);
            let what = format!(
                "the BMC of {name} has another certificate than the answers name, so {peer} can't use it to switch {name} off for a failover"
            );
            let edit = format!("in the answers, set `{FINGERPRINT}: {found}` for the BMC of {name}");
            let risk = "unless you have renewed the certificate or updated the BMC, another machine may be posing as the BMC, \
                        and would get its password: compare the fingerprint with the one that the BMC's own settings show";
            Some(Problem::new(Kind::BmcCertificate, Some(name), what).remedy("here", edit, risk).hapair("install", "none"))
        })
    };
    At::BOTH.into_iter().flat_map(of_node).collect()
}
