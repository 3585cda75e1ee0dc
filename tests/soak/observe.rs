//! What the pair really does, read from the nodes without hapair, and when it has finished reacting to an event.

use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use hapair::node::At;

use crate::event::{Fault, Faults, Link};
use crate::lab::{Lab, NODES};

/// Fencing, a boot, and the time that OCFS2 holds a lost node's locks.
const LIMIT: Duration = Duration::from_secs(480);

/// Asks until the answer is no error.
pub(crate) fn until<T>(what: &str, mut ask: impl FnMut() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        match ask() {
            Ok(value) => return Ok(value),
            Err(error) if began.elapsed() > LIMIT => return Err(error.context(format!("gave up waiting for {what}"))),
            Err(_) => std::thread::sleep(Duration::from_millis(2500)),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct NodeState {
    pub(crate) boot_id: String,
    /// Its line of /proc/drbd; empty if the mirror is down.
    pub(crate) drbd: String,
    pub(crate) qemu: bool,
    /// The UUID of the guest that runs here.
    pub(crate) uuid: Option<String>,
    pub(crate) pacemaker: bool,
    /// The state of its controller, if it is the DC.
    controller: Option<String>,
    /// How many nodes it counts as members.
    members: usize,
    pub(crate) quorum: bool,
    /// It has quorum, and a node has left that is not fenced yet.
    fencing: bool,
}

impl NodeState {
    fn read(lab: &Lab, at: At) -> Result<Self> {
        let text = lab.ssh(at, include_str!("probe.sh"))?;
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).map(|rest| rest.trim().to_owned());
        let mut state = Self {
            boot_id: value("boot ").unwrap_or_default(),
            drbd: value("drbd ").unwrap_or_default().split(' ').take(3).collect::<Vec<_>>().join(" "),
            qemu: value("qemu ").is_some(),
            uuid: value("qemu "),
            pacemaker: value("pacemaker ").is_some(),
            controller: value("controller "),
            ..Self::default()
        };
        if let Some(start) = text.find("<cib ") {
            let cib = roxmltree::Document::parse(&text[start..])?;
            state.quorum = matches!(cib.root_element().attribute("have-quorum"), Some("1" | "true"));
            for node in cib.descendants().filter(|node| node.has_tag_name("node_state")) {
                let online = !matches!(node.attribute("crmd"), None | Some("offline" | "0"));
                state.members += usize::from(online && node.attribute("join") == Some("member"));
                state.fencing |= state.quorum && !online && node.attribute("expected") == Some("member");
            }
        }
        Ok(state)
    }

    pub(crate) fn has_good_copy(&self) -> bool {
        self.drbd.contains("ds:UpToDate")
    }
}

/// Both nodes; `None` for one that is off.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PairState(pub(crate) [Option<NodeState>; 2]);

impl PairState {
    pub(crate) fn read(lab: &Lab, faults: &Faults) -> Result<Self> {
        let read = |at: At| (!faults.has(Fault::Off(at))).then(|| NodeState::read(lab, at)).transpose();
        std::thread::scope(|scope| {
            let second = scope.spawn(|| read(At::Second));
            Ok(Self([read(At::First)?, second.join().unwrap()?]))
        })
    }

    /// Waits until the cluster and DRBD have noticed all faults and have nothing left to do.
    pub(crate) fn settled(lab: &Lab, faults: &Faults) -> Result<Self> {
        until("the pair to settle", || {
            let state = Self::read(lab, faults)?;
            state.check_settled(faults)?;
            // The controller is also idle for a moment between two transitions.
            ensure!(Self::read(lab, faults)? == state, "it is still changing");
            Ok(state)
        })
    }

    fn check_settled(&self, faults: &Faults) -> Result<()> {
        let cut = |link: Link| faults.has(Fault::Cut(link));
        let both = |test: fn(&NodeState) -> bool| self.0.iter().flatten().filter(|node| test(node)).count() == 2;
        let together = both(|node| node.pacemaker) && !(cut(Link::Cluster) && cut(Link::Second));
        let linked = both(|node| !node.drbd.is_empty() && !node.drbd.contains("StandAlone")) && !cut(Link::Cluster);
        let idle = |node: &NodeState| node.controller.as_deref().is_some_and(|state| state.contains("S_IDLE"));
        for at in At::BOTH {
            let Some(node) = &self.0[at] else { continue };
            let cluster = if node.pacemaker {
                let dc_idle = if together { self.0.iter().flatten().any(idle) } else { idle(node) };
                dc_idle && node.members == 1 + usize::from(together) && !node.fencing
            } else {
                faults.has(Fault::Stopped(at))
            };
            let mirror = match node.drbd.split(' ').next().unwrap_or("") {
                "" | "cs:StandAlone" => true,
                // With OCFS2 the cluster empties a node that has no disk.
                "cs:Connected" => linked && !node.drbd.contains("Primary/Primary ds:Diskless"),
                "cs:SyncSource" | "cs:SyncTarget" => faults.loaded,
                // A Primary waits for its fence handler until the peer's disk has a state.
                "cs:WFConnection" => !linked && !node.drbd.contains("Primary/Unknown ds:UpToDate/DUnknown"),
                _ => false,
            };
            if !cluster || !mirror {
                bail!("{} is still at work: {self:#?}", NODES[at]);
            }
        }
        ensure!(!both(|node| node.qemu), "the guest runs on both nodes");
        Ok(())
    }

    /// Where the guest's QEMU is.
    pub(crate) fn host(&self) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.0[*at].as_ref().is_some_and(|node| node.qemu))
    }

    /// The guest's node reaches a good copy.
    pub(crate) fn guest_can_work(&self) -> bool {
        self.0.iter().flatten().any(|node| node.qemu && node.drbd.contains("UpToDate"))
    }

    pub(crate) fn redundant(&self) -> bool {
        let sound = |node: &NodeState| node.members == 2 && node.drbd.ends_with("ds:UpToDate/UpToDate");
        self.0.iter().all(|node| node.as_ref().is_some_and(sound))
    }
}
