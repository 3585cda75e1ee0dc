//! The files that the `hapair-quorum` service reads and writes on a node, and Corosync's votes. docs/quorum.md
//! describes the rules.

use serde::{Deserialize, Serialize};

/// The service's [`Settings`].
pub const SETTINGS: &str = "/etc/hapair/quorum.json";
/// The uptime, in seconds, until which this node may take over the peer's VMs. DRBD's fence handler reads the file.
pub const LEASE: &str = "/run/hapair/lease";
/// While this file exists, the node does not ask for the witness's vote.
pub const NO_VOTE: &str = "/run/hapair/no-vote";
/// While this file exists, the node takes a second vote as soon as it loses its peer.
pub const WITHOUT_WITNESS: &str = "/run/hapair/without-witness";
/// While this file exists, the node has two votes because its peer is down.
pub const LAST_NODE: &str = "/var/lib/hapair/last-node";
/// [`LAST_NODE`] is moved to this path before Corosync starts, so that the marker applies to one start only.
pub const WAS_LAST_NODE: &str = "/run/hapair/was-last-node";
/// Id prefix of the changes that a node makes to the fencing devices while it can't reach the witness.
pub const CHANGE_ID_PREFIX: &str = "hapair-without-witness";

/// To take over its peer's VMs, a node must fence the peer within this many seconds of their last contact.
pub const LEASE_SECONDS: u64 = 210;
/// Seconds after which a node that is alone lets its own VMs write again. By then the peer's lease has expired.
pub const RESUME_SECONDS: u64 = LEASE_SECONDS + 20;

/// What the service knows of the pair.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Settings {
    /// The name of this node.
    pub node: String,
    /// The name of its peer.
    pub peer: String,
    /// This node is the first one of the pair.
    pub is_first: bool,
    /// The peer has not joined yet.
    pub is_single: bool,
    /// Multiplier for all time limits.
    pub pace: u64,
    /// The path of DRBD's fence handler.
    pub handler: String,
    /// `None` if the pair has no witness.
    pub witness: Option<Fencing>,
}

/// How a pair with a witness fences.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Fencing {
    /// The watchdogs are the fencing method, or the method's last level.
    pub has_watchdog: bool,
    /// The ids of the first devices that switch off this node and its peer; `None` if the pair has no such devices.
    pub devices: Option<[String; 2]>,
    /// The usual timeout for such a device, in seconds.
    pub device_seconds: u64,
}

/// The parsed output of `corosync-quorumtool -s`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Votes {
    /// Changes with each change of the membership.
    pub ring: String,
    /// The number of votes from which the quorum is calculated.
    pub expected: u32,
    /// The votes of this node.
    pub own: u32,
    /// The votes of the peer; `None` if the peer is not a member.
    pub peers: Option<u32>,
}

impl Votes {
    /// `None` if Corosync has not answered.
    pub fn parse(text: &str) -> Option<Self> {
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).map(str::trim);
        let of_member = |is_local: bool| {
            let rows = text.lines().filter(|line| line.trim_end().ends_with("(local)") == is_local);
            rows.map(str::split_whitespace).find_map(|mut words| {
                // The quorum device has the id 0.
                words.next().filter(|id| ["1", "2"].contains(id))?;
                words.next()?.parse().ok()
            })
        };
        Some(Self {
            ring: value("Ring ID:")?.to_owned(),
            expected: value("Expected votes:")?.parse().ok()?,
            own: of_member(true)?,
            peers: of_member(false),
        })
    }
}

#[test]
fn the_quorum_device_is_not_taken_for_the_peer() {
    let text = "Nodes:            1\nNode ID:          2\nRing ID:          2.1d\nQuorate:          Yes\n\nExpected votes:   3\n\
                Total votes:      3\n\n    Nodeid      Votes    Qdevice Name\n         2          2    A,V,NMW node2 (local)\n\
                \x20        0          1            Qdevice\n";
    let alone = Votes { ring: "2.1d".to_owned(), expected: 3, own: 2, peers: None };
    assert_eq!(Votes::parse(text), Some(alone.clone()));
    let both = format!("{text}         1          1         NR node1\n");
    assert_eq!(Votes::parse(&both), Some(Votes { peers: Some(1), ..alone }));
    assert_eq!(Votes::parse("Cannot initialize CMAP service"), None);
}
