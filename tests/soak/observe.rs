//! Reads the pair's real state from the nodes without hapair, and detects when the pair has finished reacting to an
//! event.

use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use hapair::node::At;
use hapair::pair::drbd::VOLUME_MINOR_STEP;

use crate::event::{Fault, Faults, Link};
use crate::lab::{self, Lab, NODES, Vm};

/// The timeout of a wait. It covers fencing, a boot, and the time for which OCFS2 holds a lost node's locks.
const LIMIT: Duration = Duration::from_secs(480);
/// The time to start and boot one guest on a slow host. A node has one processor for all guests.
const GUEST_START: Duration = Duration::from_secs(120);
const SHORTEST_PAUSE: Duration = Duration::from_millis(2500);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// Retries until `ask` succeeds.
pub(crate) fn until<T>(what: &str, ask: impl FnMut() -> Result<T>) -> Result<T> {
    within(LIMIT, what, ask)
}

/// Like [`until`], with extra time to start all guests.
pub(crate) fn until_guests<T>(what: &str, ask: impl FnMut() -> Result<T>) -> Result<T> {
    within(LIMIT + GUEST_START * lab::vms().len().try_into()?, what, ask)
}

fn within<T>(limit: Duration, what: &str, mut ask: impl FnMut() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        let asked = Instant::now();
        match ask() {
            Ok(value) => return Ok(value),
            Err(error) if began.elapsed() > limit => return Err(error.context(format!("gave up waiting for {what}"))),
            // Simulated time is free, but each query costs real time.
            Err(_) if lab::is_simulated() => {
                std::thread::sleep(began.elapsed().clamp(2 * SHORTEST_PAUSE, 2 * LONGEST_PAUSE));
            }
            // Poll a slow node less often, so that it can spend its time on the work that is being waited for.
            Err(_) => std::thread::sleep((3 * asked.elapsed()).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)),
        }
    }
}

/// The state of a node, with respect to one guest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct NodeState {
    pub(crate) boot_id: String,
    /// The DRBD minor of the guest's first disk, or 0 for the single shared mirror.
    pub(crate) minor: u32,
    /// The /proc/drbd line of the guest's disk that is in the worst state; empty if the mirror is down.
    pub(crate) drbd: String,
    pub(crate) qemu: bool,
    /// The UUID of the guest that runs here.
    pub(crate) uuid: Option<String>,
    pub(crate) pacemaker: bool,
    /// The state of the node's Pacemaker controller, if the node is the DC.
    controller: Option<String>,
    /// How many cluster members the node sees.
    members: usize,
    pub(crate) quorum: bool,
    /// The node has quorum, and its peer has left and is not fenced yet.
    fencing: bool,
    /// `None` without a witness; else whether the witness answers this node.
    witness: Option<bool>,
    /// The marker files that `hapair-quorum` has written.
    notes: Vec<String>,
}

impl NodeState {
    /// `text` is from `probe.sh`.
    fn parse(text: &str, vm: Vm) -> Result<Self> {
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).map(|rest| rest.trim().to_owned());
        let minor = value(&format!("minor {} ", vm.name)).map_or(Ok(0), |minor| minor.parse())?;
        let volumes = text.lines().filter_map(|line| line.strip_prefix("drbd ")?.split_once(' '));
        let own = volumes.filter(|(number, _)| number.parse().is_ok_and(|it: u32| it % VOLUME_MINOR_STEP == minor));
        let worst = own.map(|(_, line)| line).min_by_key(|line| line.matches("UpToDate").count());
        let uuid = value(&format!("qemu {} ", vm.name));
        let mut state = Self {
            boot_id: value("boot ").unwrap_or_default(),
            minor,
            drbd: worst.unwrap_or_default().to_owned(),
            qemu: uuid.is_some(),
            uuid,
            pacemaker: value("pacemaker ").is_some(),
            controller: value("controller "),
            witness: value("witness ").map(|count| count == "1"),
            notes: text.lines().filter_map(|line| line.strip_prefix("note ")).map(str::to_owned).collect(),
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

    /// Whether `hapair-quorum` has adapted the node to its peer and to the witness.
    fn has_its_votes(&self, faults: &Faults) -> bool {
        let has = |note: &str| self.notes.iter().any(|it| it == note);
        let is_away = faults.has(Fault::Witness);
        match (self.members, self.witness) {
            (2, None) => !has("no-lease"),
            (2, Some(answers)) => {
                let is_changed = is_away && !crate::witness::is_only_way_of_fencing();
                answers != is_away && has("without-witness") == is_changed && !has("no-lease") && !has("last-node")
            }
            (_, Some(_)) => !self.quorum || has("last-node"),
            (_, None) => true,
        }
    }

    pub(crate) fn has_good_copy(&self) -> bool {
        self.drbd.contains("ds:UpToDate")
    }
}

/// The state of both nodes with respect to one guest; `None` for a node that is off.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PairState(pub(crate) [Option<NodeState>; 2]);

impl PairState {
    /// Reads the pair's state for each guest.
    pub(crate) fn read(lab: &Lab, faults: &Faults) -> Result<Vec<Self>> {
        let probe = |at: At| (!faults.has(Fault::Off(at))).then(|| lab.ssh(at, include_str!("probe.sh"))).transpose();
        let [first, second] = At::both(probe);
        let (first, second) = (first?, second?);
        let node = |text: &Option<String>, vm: &Vm| text.as_ref().map(|text| NodeState::parse(text, *vm)).transpose();
        lab::vms().iter().map(|vm| Ok(Self([node(&first, vm)?, node(&second, vm)?]))).collect()
    }

    /// Waits until the cluster and DRBD have noticed all faults and have nothing left to do.
    pub(crate) fn settled(lab: &Lab, faults: &Faults) -> Result<Vec<Self>> {
        until_guests("the pair to settle", || {
            let state = Self::read(lab, faults)?;
            state.iter().try_for_each(|pair| pair.check_settled(faults))?;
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
                dc_idle && node.members == 1 + usize::from(together) && !node.fencing && node.has_its_votes(faults)
            } else {
                faults.has(Fault::Stopped(at))
            };
            let mirror = match node.drbd.split(' ').next().unwrap_or("") {
                "" | "cs:StandAlone" => true,
                // With OCFS2 the cluster evacuates a node that has no disk.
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

    /// The node on which the guest's QEMU runs.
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

#[test]
fn a_guest_has_its_own_mirror_with_the_state_of_its_worst_disk() {
    let text = "drbd 1 cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate\n\
                drbd 2 cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate\n\
                drbd 1002 cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate\n\
                minor vm01 1\nqemu vm01 <uuid>1</uuid>\nminor vm02 2\n";
    let [first, second] = ["vm01", "vm02"].map(|name| NodeState::parse(text, Vm { name, ..Vm::default() }).unwrap());
    assert!(first.qemu && first.has_good_copy(), "{first:?}");
    assert!(!second.qemu && second.drbd.starts_with("cs:SyncTarget"), "{second:?}");
}
