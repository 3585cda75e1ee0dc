//! Corosync's membership and quorum, the witness's vote, and SBD's reset of a node that loses quorum.

use std::collections::BTreeMap;

use anyhow::Result;

use crate::call::{Call, Reply, unknown};
use crate::clock::{SECOND, Time};
use crate::journal;
use crate::machine::{self, Machine, WITNESS};
use crate::world::World;

const WITNESS_KEY: &str = "quorum.device.net.host";
/// The watchdog timeout of diskless SBD, as `templates/corosync/watchdog.tera` sets it.
const WATCHDOG: Time = 15 * SECOND;

#[derive(Default)]
pub(crate) struct Corosync {
    /// corosync.conf as it was loaded, by the keys of `corosync-cmapctl`.
    settings: BTreeMap<String, String>,
    key: Vec<u8>,
    started: Time,
    /// While the peer is a member: when the peer's Corosync started, and when the peer was last heard.
    peer: Option<(Time, Time)>,
    /// `wait_for_all` has been satisfied.
    has_seen_all: bool,
    /// An administrator has lowered the expected votes to one.
    needs_no_votes: bool,
    /// Set by `corosync-quorumtool -v 2`.
    has_second_vote: bool,
    /// corosync-qdevice has seen a member with two votes, and has not been stopped since.
    has_device_failed: bool,
    /// While a second vote is returned, Corosync expects four votes and counts two.
    lacks_quorum_until: Time,
    /// The peer has been a member at some time.
    has_met_peer: bool,
    /// When the membership last changed.
    ring: Time,
    /// The result of the heuristics when the peer stopped responding.
    passes_heuristics: Option<bool>,
    /// When the node last had quorum.
    quorate_at: Option<Time>,
}

fn load(machine: &Machine) -> BTreeMap<String, String> {
    let (mut settings, mut path, mut nodes) = (BTreeMap::new(), Vec::new(), 0..);
    for line in machine.read("/etc/corosync/corosync.conf").lines().map(|line| line.split('#').next().unwrap().trim()) {
        match (line.strip_suffix(" {"), line.split_once(": ")) {
            (Some("node"), _) => path.push(format!("node.{}", nodes.next().unwrap())),
            (Some(section), _) => path.push(section.to_owned()),
            (_, Some((key, value))) => drop(settings.insert(format!("{}.{key}", path.join(".")), value.to_owned())),
            _ => drop(path.pop_if(|_| line == "}")),
        }
    }
    settings
}

fn of(world: &World, node: usize) -> Option<&Corosync> {
    world.system(node)?.corosync.as_ref()
}

pub(crate) fn start(world: &mut World, node: usize) {
    let machine = &world.machines[node];
    let key = std::fs::read(machine.path("/etc/corosync/authkey")).unwrap_or_default();
    let settings = load(machine);
    let has_seen_all = settings.get("quorum.wait_for_all").is_some_and(|value| value == "0");
    world.on(node).corosync =
        Some(Corosync { settings, has_seen_all, key, started: world.now(), ..Corosync::default() });
}

/// Stops Corosync cleanly, so that the peer does not wait for a timeout.
pub(crate) fn stop(world: &mut World, node: usize) {
    if hears_peer(world, node) {
        lose_peer(world, 1 - node);
    }
    world.on(node).corosync = None;
}

fn lose_peer(world: &mut World, node: usize) {
    let (now, own) = (world.now(), world.on(node).corosync.as_mut().unwrap());
    (own.peer, own.ring) = (None, now);
    if world.on(node).pacemaker.is_some() {
        journal::log(
            world,
            node,
            "pacemaker-controld",
            &format!("notice: Node {} state is now lost", machine::NAMES[1 - node]),
        );
    }
}

fn is_link_up(world: &World, link: usize) -> bool {
    let (Some(first), Some(second)) = (of(world, 0), of(world, 1)) else { return false };
    let is_filtered = (0..2).any(|node| world.system(node).unwrap().drops_udp[link]);
    first.key == second.key
        && !world.is_cut[link]
        && !is_filtered
        && (link == 0 || first.settings.contains_key("nodelist.node.0.ring1_addr"))
}

/// The peer counts as a member, whether or not it still answers.
pub(crate) fn has_peer(world: &World, node: usize) -> bool {
    of(world, node).is_some_and(|corosync| corosync.peer.is_some())
}

/// The peer is a member, and answers.
pub(crate) fn hears_peer(world: &World, node: usize) -> bool {
    let knows = |node: usize| Some(of(world, node)?.peer?.0 == of(world, 1 - node)?.started);
    knows(node) == Some(true) && knows(1 - node) == Some(true) && (0..2).any(|link| is_link_up(world, link))
}

fn reaches_witness(world: &World, node: usize) -> bool {
    let runs = |machine: usize, unit: &str| world.system(machine).is_some_and(|system| system.systemd.is_active(unit));
    let has_failed = of(world, node).is_some_and(|it| it.has_device_failed);
    !has_failed && runs(node, "corosync-qdevice.service") && runs(WITNESS, "corosync-qnetd.service")
}

pub(crate) fn has_quorum(world: &World, node: usize) -> bool {
    let is_enough_alone =
        |it: &Corosync| if it.settings.contains_key(WITNESS_KEY) { world.vote == Some(node) } else { it.has_seen_all };
    let own = of(world, node).filter(|it| it.lacks_quorum_until <= world.now());
    own.is_some_and(|it| it.peer.is_some() || it.needs_no_votes || it.has_second_vote || is_enough_alone(it))
}

pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let Some(own) = of(world, node) else { return Ok(()) };
    let (now, is_linked) = (world.now(), (0..2).any(|link| is_link_up(world, link)));
    if hears_peer(world, node) || is_linked && own.peer.is_none() && !has_peer(world, 1 - node) {
        for side in 0..2 {
            let peer = Some((of(world, 1 - side).unwrap().started, now));
            let it = world.on(side).corosync.as_mut().unwrap();
            if it.peer.is_none() {
                (it.ring, it.has_met_peer) = (now, true);
            }
            (it.peer, it.has_seen_all, it.needs_no_votes, it.passes_heuristics) = (peer, true, false, None);
        }
    } else if let Some((_, heard)) = own.peer {
        let milliseconds = |key: &str| own.settings.get(key).and_then(|value| value.parse::<u64>().ok());
        let token = milliseconds("totem.token").unwrap_or(3000);
        let patience = (token + milliseconds("totem.consensus").unwrap_or(token * 6 / 5)) * SECOND / 1000;
        if let Some(program) =
            own.settings.get("quorum.device.heuristics.exec_vms").filter(|_| own.passes_heuristics.is_none())
        {
            let passes = world.system(node).unwrap().command(&[program]).output()?.status.success();
            world.on(node).corosync.as_mut().unwrap().passes_heuristics = Some(passes);
        }
        if is_linked || now > heard + patience {
            lose_peer(world, node);
        }
    }
    let has_two = |side: usize| of(world, side).is_some_and(|it| it.has_second_vote);
    let sees_two = has_two(node) || has_peer(world, node) && has_two(1 - node);
    let system = world.on(node);
    let own = system.corosync.as_mut().unwrap();
    own.has_device_failed = system.systemd.is_active("corosync-qdevice.service") && (own.has_device_failed || sees_two);
    // ffsplit: the better heuristics, then the node that has the vote, then the first.
    let candidates = (0..2).filter(|side| reaches_witness(world, *side) && !hears_peer(world, *side));
    world.vote = candidates.min_by_key(|side| {
        (of(world, *side).and_then(|it| it.passes_heuristics) != Some(true), world.vote != Some(*side))
    });
    let (has_quorum, system) = (has_quorum(world, node), world.on(node));
    let quorate_at = &mut system.corosync.as_mut().unwrap().quorate_at;
    if has_quorum || system.pacemaker.is_none() {
        *quorate_at = has_quorum.then_some(now);
    } else if system.systemd.is_active("sbd.service") && quorate_at.is_some_and(|time| now > time + WATCHDOG) {
        world.trace(node, "SBD resets the node, which has lost quorum");
        machine::reset(world, node);
    }
    Ok(())
}

fn quorum_status(world: &World, node: usize, own: &Corosync) -> Reply {
    let (word, code) = if has_quorum(world, node) { ("Yes", 0) } else { ("No", 2) };
    let expected = if own.needs_no_votes { 1 } else { 2 + u8::from(own.settings.contains_key(WITNESS_KEY)) };
    let row = |side: usize| {
        let votes = 1 + u8::from(of(world, side).is_some_and(|it| it.has_second_vote));
        format!("{:10} {votes:10} {}{}\n", side + 1, machine::NAMES[side], if side == node { " (local)" } else { "" })
    };
    let rows: Vec<String> = (0..2).filter(|side| *side == node || own.peer.is_some()).map(row).collect();
    let (nodes, ring, rows) = (rows.len(), own.ring, rows.concat());
    let head = format!("Nodes:            {nodes}\nRing ID:          1.{ring:x}\nQuorate:          {word}");
    Reply::line(format!("{head}\nExpected votes:   {expected}\n{}", rows.trim_end())).with_code(code)
}

pub(crate) fn tool(call: &Call) -> Result<Reply> {
    let (node, words) = (call.boot().node, call.words());
    call.boot().change(|world| {
        if let ("corosync-qnetd-tool", ["-l", "-c", _]) = (call.program(), &words[..]) {
            return Ok(Reply::lines(
                (0..2).filter(|node| reaches_witness(world, *node)).map(|node| format!("Node ID {}:", node + 1)),
            ));
        }
        let Some(own) = of(world, node) else { return Ok(Reply::failure(1, "Cannot initialize CMAP service")) };
        let show = |(key, value): (&String, &String)| {
            format!("{key} ({}) = {value}", if value.parse::<u32>().is_ok() { "u32" } else { "str" })
        };
        Ok(match (call.program().trim_start_matches("corosync-"), &words[..]) {
            ("cfgtool", ["-s"]) => Reply::lines((0..2).filter_map(|link| {
                let address = own.settings.get(&format!("nodelist.node.{node}.ring{link}_addr"))?;
                let state = if is_link_up(world, link) { "connected" } else { "disconnected" };
                Some(format!("LINK ID {link} udp\n\taddr\t= {address}\n\tstatus:\n\t\tnodeid: {}:\t{state}", 2 - node))
            })),
            ("cfgtool", ["-R"]) => {
                for side in [node].into_iter().chain(hears_peer(world, node).then(|| 1 - node)) {
                    world.on(side).corosync.as_mut().unwrap().settings = load(&world.machines[side]);
                    let key = std::fs::read(world.machines[side].path("/etc/corosync/authkey"))?;
                    let it = world.on(side).corosync.as_mut().unwrap();
                    (it.key, it.has_second_vote) = (key, false);
                }
                Reply::OK
            }
            ("cmapctl", ["-m", "stats", "-g", key]) => {
                Reply::line(format!("{key} (u8) = {}", u8::from(is_link_up(world, key.contains("link1").into()))))
            }
            ("cmapctl", ["-g", key]) => own
                .settings
                .get_key_value(*key)
                .map_or_else(|| Reply::failure(1, "Can't get key"), |it| Reply::line(show(it))),
            ("cmapctl", ["-s", "quorum.cancel_wait_for_all", "u8", "1"]) => {
                // Corosync reads its votes from the configuration again.
                let it = world.on(node).corosync.as_mut().unwrap();
                (it.has_seen_all, it.has_second_vote) = (true, false);
                Reply::OK
            }
            ("cmapctl", ["-s", "quorum.hapair_reset", "u64", _]) | ("quorumtool", ["-v", "2"]) => {
                world.on(node).corosync.as_mut().unwrap().has_second_vote = words[0] == "-v";
                let (until, is_four) = (world.now() + SECOND, words[0] == "-s" && hears_peer(world, node));
                for side in (0..2).filter(|_| is_four) {
                    world.on(side).corosync.as_mut().unwrap().lacks_quorum_until = until;
                }
                Reply::OK
            }
            ("cmapctl", ["runtime.members."]) => {
                let members = (0..2).filter(|side| *side == node || own.has_met_peer);
                Reply::lines(members.map(|side| format!("runtime.members.{}.status (str) = joined", side + 1)))
            }
            ("cmapctl", prefixes) if prefixes.iter().all(|it| !it.starts_with('-')) => Reply::lines(
                own.settings.iter().filter(|(key, _)| prefixes.iter().any(|it| key.starts_with(it))).map(show),
            ),
            ("quorumtool", ["-s"]) => quorum_status(world, node, own),
            ("quorumtool", ["-e", "1"]) => {
                world.on(node).corosync.as_mut().unwrap().needs_no_votes = true;
                Reply::OK
            }
            ("qdevice-tool", ["-s"]) => match own.settings.get(WITNESS_KEY) {
                Some(host) if world.system(node).unwrap().systemd.is_active("corosync-qdevice.service") => {
                    let state = if reaches_witness(world, node) { "Connected" } else { "Connect failed" };
                    Reply::line(format!("QNetd host:\t\t{host}:5403\nState:\t\t\t{state}"))
                }
                _ => Reply::failure(1, "Can't connect to QDevice socket (is QDevice running?)"),
            },
            _ => return unknown(),
        })
    })
}

/// The witness's certificates are not modelled: these programs only create the files that the next program expects.
pub(crate) fn certificates(call: &Call) -> Result<Reply> {
    let known = if call.program().starts_with("corosync") {
        "-c= -i -m -n= -s"
    } else {
        "-A -L -N -R -W= -d= -i= -n= -o= -s= -t= -z= --empty-password"
    };
    if let Some(file) = call.options(known)?.get("-o") {
        call.boot().query(|world| world.machines[call.boot().node].write(file, "a key"))??;
    }
    Ok(Reply::OK)
}
