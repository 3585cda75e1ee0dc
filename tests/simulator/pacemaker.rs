//! Pacemaker's daemons: who is a member, who is the DC, and each node's copy of the CIB. What the cluster does is decided by the real
//! scheduler (`transition.rs`).

mod executor;
pub(crate) mod fencer;
pub(crate) mod tools;
mod transition;

use std::collections::BTreeMap;

use anyhow::Result;

use crate::clock::{SECOND, Time};
use crate::machine::{Boot, NAMES};
use crate::world::World;
use crate::{corosync, journal};

const FILE: &str = "/var/lib/pacemaker/cib/cib.xml";
const SCHEMA: &str = "pacemaker-3.9";
const EMPTY: &str = r#"<configuration><crm_config/><nodes><node id="1" uname="node1"/><node id="2" uname="node2"/></nodes><resources/><constraints/></configuration>"#;
/// `dc-deadtime`: how long a node waits for a DC before it elects itself.
const ELECTION: Time = 20 * SECOND;
const JOIN: Time = 2 * SECOND;

/// What a node knows about its peer's Pacemaker.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Peer {
    #[default]
    Unseen,
    Member,
    /// The peer has disappeared without a clean shutdown, and is not fenced yet.
    Lost,
    Down,
}

/// A node's part of the CIB's status section.
#[derive(Clone, Default, PartialEq, Eq)]
struct NodeStatus {
    attributes: BTreeMap<String, String>,
    /// By resource: the attributes that name its agent, and each `lrm_rsc_op` by its id.
    history: BTreeMap<String, (String, BTreeMap<String, String>)>,
}

#[derive(Default)]
pub(crate) struct Pacemaker {
    started: Time,
    epoch: u64,
    configuration: String,
    dc: Option<usize>,
    peer: Peer,
    status: NodeStatus,
    /// The peer's status as last received.
    peer_status: NodeStatus,
    /// Whether the peer was a member, and whether there was quorum, when Corosync was last queried.
    membership: (bool, bool),
    /// Something has changed that the scheduler has to see.
    needs_plan: bool,
    transition: transition::Transition,
    executor: executor::Executor,
    fencings: Vec<fencer::Fencing>,
}

fn of(world: &mut World, node: usize) -> Option<&mut Pacemaker> {
    world.machines[node].system.as_mut()?.pacemaker.as_mut()
}

/// This node, and its peer if messages get there.
fn members(world: &mut World, node: usize) -> Vec<usize> {
    let is_joined = corosync::hears_peer(world, node)
        && (0..2).all(|side| of(world, side).is_some_and(|it| it.peer == Peer::Member));
    [node].into_iter().chain(is_joined.then(|| 1 - node)).collect()
}

/// Corosync delivers no messages between the peer's last response and the peer being declared lost.
fn is_stalled(world: &World, node: usize) -> bool {
    corosync::has_peer(world, node) && !corosync::hears_peer(world, node)
}

fn configuration_of(cib: &str) -> Option<&str> {
    Some(&cib[cib.find("<configuration>")?..cib.find("</configuration>")? + "</configuration>".len()])
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

impl NodeStatus {
    fn xml(&self, node: usize, state: &str) -> String {
        let id = node + 1;
        let pair = |(name, value): (&String, _)| {
            format!("<nvpair id=\"status-{id}-{}\" name=\"{name}\" value=\"{value}\"/>\n", name.replace('#', "."))
        };
        let resource = |(name, (agent, operations)): (_, &(_, BTreeMap<_, String>))| {
            format!(
                "<lrm_resource id=\"{name}\" {agent}>\n{}</lrm_resource>\n",
                operations.values().cloned().collect::<String>()
            )
        };
        format!(
            "<node_state id=\"{id}\" uname=\"{}\" {state}>\n<transient_attributes id=\"{id}\"><instance_attributes id=\"status-{id}\">\n{}\
             </instance_attributes></transient_attributes>\n<lrm id=\"{id}\"><lrm_resources>\n{}</lrm_resources></lrm>\n</node_state>\n",
            NAMES[node],
            self.attributes.iter().map(pair).collect::<String>(),
            self.history.iter().map(resource).collect::<String>()
        )
    }
}

impl Pacemaker {
    /// The CIB as this node has it.
    fn cib(&self, node: usize, schema: &str) -> String {
        const MEMBER: &str = r#"in_ccm="true" crmd="online" join="member" expected="member""#;
        let Some(dc) = self.dc else { return self.document(schema, "", "") };
        let (has_peer, has_quorum) = self.membership;
        let absent = |expected| format!(r#"in_ccm="{has_peer}" crmd="offline" join="down" expected="{expected}""#);
        let peer = match self.peer {
            Peer::Unseen if !has_peer => None,
            Peer::Member => Some(MEMBER.to_owned()),
            Peer::Lost => Some(absent("member")),
            Peer::Unseen | Peer::Down => Some(absent("down")),
        };
        let mut states =
            [self.status.xml(node, MEMBER), peer.map(|it| self.peer_status.xml(1 - node, &it)).unwrap_or_default()];
        states.rotate_left(node);
        self.document(
            schema,
            &format!(r#" have-quorum="{}" dc-uuid="{}""#, u8::from(has_quorum), dc + 1),
            &states.concat(),
        )
    }

    fn document(&self, schema: &str, attributes: &str, status: &str) -> String {
        let Self { epoch, configuration, .. } = self;
        format!(
            "<cib crm_feature_set=\"3.16.1\" validate-with=\"{schema}\" epoch=\"{epoch}\" num_updates=\"0\" admin_epoch=\"0\"{attributes}>\n  \
             {configuration}\n<status>\n{status}</status>\n</cib>\n"
        )
    }

    fn set_peer(&mut self, peer: Peer, node: usize) {
        if self.dc == Some(1 - node) {
            (self.dc, self.transition) = (Some(node), transition::Transition::default());
        }
        (self.peer, self.needs_plan) = (peer, true);
        self.peer_status.attributes.clear();
    }
}

/// Gives all members a new configuration.
fn configure(world: &mut World, node: usize, epoch: u64, configuration: &str) {
    for member in members(world, node) {
        let it = of(world, member).unwrap();
        (it.epoch, it.configuration, it.needs_plan) = (epoch, configuration.to_owned(), true);
        let text = it.document(SCHEMA, "", "");
        // On a full disk, the cluster goes on with what it has in memory.
        let _ = world.machines[member].write(FILE, &text);
    }
}

pub(crate) fn start(world: &mut World, node: usize) {
    let file = world.machines[node].read(FILE);
    let epoch = file.split_once(" epoch=\"").and_then(|(_, rest)| rest.split('"').next()?.parse().ok()).unwrap_or(0);
    let configuration = configuration_of(&file).unwrap_or(EMPTY).to_owned();
    world.on(node).pacemaker = Some(Pacemaker { started: world.now(), epoch, configuration, ..Pacemaker::default() });
}

/// Asks the DC to shut this node down. After `seconds`, systemd kills Pacemaker.
pub(crate) fn stop(boot: Boot, seconds: u64) -> Result<()> {
    boot.change(|world| {
        let now = world.now() / SECOND;
        if let Some(own) = of(world, boot.node) {
            own.status.attributes.insert("shutdown".to_owned(), now.to_string());
            own.needs_plan = true;
        }
        Ok(())
    })?;
    boot.wait(seconds, |world| of(world, boot.node).is_none_or(|own| own.dc.is_none()))?;
    boot.query(|world| world.on(boot.node).pacemaker = None)
}

fn leave(world: &mut World, node: usize) {
    world.trace(node, "Pacemaker has stopped");
    if let [_, peer] = members(world, node)[..] {
        of(world, peer).unwrap().peer_status = of(world, node).unwrap().status.clone();
        of(world, peer).unwrap().set_peer(Peer::Down, peer);
    }
    world.on(node).pacemaker = None;
}

/// The configuration with the higher epoch wins, and the node that has run longer is the DC.
fn join(world: &mut World) {
    let dc = (0..2).min_by_key(|node| of(world, *node).unwrap().started / SECOND).unwrap();
    let newer = [1 - dc, dc].into_iter().max_by_key(|node| of(world, *node).unwrap().epoch).unwrap();
    let fencings = of(world, dc).unwrap().fencings.clone();
    let other = of(world, 1 - dc).unwrap();
    (other.fencings, other.transition) = (fencings, transition::Transition::default());
    for node in 0..2 {
        let it = of(world, node).unwrap();
        (it.peer, it.dc) = (Peer::Member, Some(dc));
        journal::log(
            world,
            node,
            "pacemaker-controld",
            &format!("notice: Node {} state is now member", NAMES[1 - node]),
        );
    }
    let (epoch, configuration) = of(world, newer).map(|it| (it.epoch, it.configuration.clone())).unwrap();
    configure(world, dc, epoch, &configuration);
    world.trace(dc, "is the DC of both nodes");
}

pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let (now, hears_peer) = (world.now(), corosync::hears_peer(world, node));
    let membership = (corosync::has_peer(world, node), corosync::has_quorum(world, node));
    let other = of(world, 1 - node).filter(|_| hears_peer).map(|it| (it.started, it.peer));
    let Some(own) = of(world, node) else { return Ok(()) };
    own.needs_plan |= std::mem::replace(&mut own.membership, membership) != membership;
    let has_left = !membership.0 || hears_peer && other.is_none_or(|(_, peer)| peer != Peer::Member);
    if own.peer == Peer::Member && has_left {
        own.set_peer(Peer::Lost, node);
    } else if own.peer != Peer::Member && other.is_some_and(|(started, _)| now > started.max(own.started) + JOIN) {
        join(world);
    } else if own.dc.is_none() && now > own.started + ELECTION {
        (own.dc, own.needs_plan) = (Some(node), true);
    }
    executor::react(world, node);
    transition::react(world, node)?;
    share_status(world, node);
    Ok(())
}

fn share_status(world: &mut World, node: usize) {
    if members(world, node).len() == 2 {
        let [first, second] = world
            .machines
            .get_disjoint_mut([0, 1])
            .unwrap()
            .map(|it| it.system.as_mut().unwrap().pacemaker.as_mut().unwrap());
        for (copy, status) in [(&mut first.peer_status, &second.status), (&mut second.peer_status, &first.status)] {
            if copy != status {
                copy.clone_from(status);
            }
        }
    }
}
