//! Daily work on one node while its peer is down, and `hapair catch-up` for the peer's return (docs/one-node.md).

use std::collections::BTreeSet;

use anyhow::Result;

use crate::answers::Layout;
use crate::node::process::Process;
use crate::node::{At, Cmd, Pair, TransportError};
use crate::pair::cluster::{CRM_MON, ClusterView, NodeView};
use crate::pair::facts::cpu;
use crate::pair::health::cluster_view;
use crate::pair::unfinished::{BEHIND, CATCH_UP};
use crate::plan::alone::changes_alone;
use crate::run::failure::{Failure, unanswered, unreachable};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Returns the node that has not responded to this command, if the storage layout lets the other node work alone.
fn unresponsive_node(setup: &Setup) -> Option<At> {
    let is_possible = setup.answers.storage.layout == Layout::DrbdPerVm && !setup.answers.is_single();
    setup.config.as_ref()?.unresponsive_node().filter(|_| is_possible)
}

/// Whether the cluster knows that a node is off. Only then is it certain that the node runs no VM and changes nothing.
fn is_off(view: &ClusterView, name: &str) -> bool {
    view.quorum && view.fencing_enabled && view.node(name).is_some_and(|node| !node.online && !node.unclean)
}

fn view_of(pair: &Pair, at: At) -> Option<ClusterView> {
    cluster_view(&pair.at(at).exec(&Cmd::read(CRM_MON)).ok()?).ok()
}

/// Connects for daily work, leaving out an unresponsive node that the cluster knows to be off.
pub(crate) fn connect(setup: &Setup, may_write: bool) -> Result<Pair> {
    let Some(lost) = unresponsive_node(setup) else { return setup.connect(may_write) };
    let pair = setup.connect_without(lost, may_write)?;
    let (name, survivor) = (setup.answers.names()[lost], setup.answers.names()[lost.peer()]);
    let Some(view) = view_of(&pair, lost.peer()).filter(|view| view.node(name).is_some_and(|node| !node.online)) else {
        return setup.connect(may_write);
    };
    let is_behind = view.bans.iter().any(|ban| ban.id == BEHIND && ban.node == survivor);
    if is_off(&view, name) && !is_behind {
        return Ok(pair);
    }
    let why = if is_behind {
        format!("{survivor} has not caught up on what {name} has changed")
    } else {
        "the cluster does not know whether it is off".to_owned()
    };
    let pair = setup.connect_available(may_write)?;
    match pair.at(lost).exec(&Cmd::read(["true"])) {
        Ok(_) => Ok(pair),
        Err(error) => {
            let next = format!("switch it on; or, if you have seen that it is off: hapair recover alone {survivor}");
            let failure = unreachable(name, &error);
            Err(Failure { what: format!("{}\n  {why}; nothing was changed", failure.what), next, ..failure }.into())
        }
    }
}

/// Connects for an install. An install can run without a node only to change the sections of [`changes_alone`], or to finish such a change.
pub(super) fn connect_to_install(setup: &Setup, may_write: bool) -> Result<Pair> {
    let (Some(lost), Some(config)) = (unresponsive_node(setup), &setup.config) else { return setup.connect(may_write) };
    let pair = connect(setup, may_write)?;
    let (Some(head), true) = (config.head(), pair.absent().is_some()) else { return Ok(pair) };
    let (stored, own) = (head.document().settings(), config.document.settings());
    let changes = stored.changes(&own);
    let changed: BTreeSet<&str> = changes.iter().filter_map(|change| change.key.split(['.', '[']).next()).collect();
    if let Some(section) = changed.iter().find(|section| !changes_alone(section)) {
        let why = format!("`{section}` can be changed only while both nodes are up; nothing was changed");
        return Err(unreachable(setup.answers.names()[lost], &TransportError::Unreachable(why)).into());
    }
    let mark = Cmd::read(["test", "-e", &format!("/var/lib/hapair/{CATCH_UP}")]);
    let has_work = !changed.is_empty() || pair.at(lost.peer()).exec(&mark).is_ok_and(|output| output.ok());
    if has_work { Ok(pair) } else { setup.connect(may_write) }
}

/// Completes the survey with the facts that would have come from the node that is down.
pub(super) fn fill_in_absent_peer(session: &mut Session<'_>) -> Result<()> {
    let Some(survivor) = session.lost().map(At::peer) else { return Ok(()) };
    // This guest definition contains the CPU model that the last install found to be common to both nodes.
    let read = Cmd::read(["cat", "/etc/hapair/move-proof.xml"]);
    let [definition, _] = session.pair.read_one([&read, &read]).map_err(unanswered(&session.pair))?;
    let survey = &mut session.survey;
    survey.found.common_cpu = cpu::common_in(&definition.text());
    let reserved = survey.records[survivor].unfinished.get(CATCH_UP).into_iter().flat_map(|text| text.split(' '));
    survey
        .found
        .drbd_minors
        .extend(reserved.filter_map(|minor| Some((format!("peer's {minor}"), minor.parse().ok()?))));
    Ok(())
}

/// Runs on a node: whether the cluster knows that the node's peer is off.
pub(super) fn is_peer_off() -> bool {
    let view = cluster_view(&Process::new(CRM_MON).output());
    view.is_ok_and(|view| view.nodes.iter().any(|node| is_off(&view, &node.name)))
}

/// Runs on a node: whether the node's peer is ready to catch up. Returns false during a node replacement, because the
/// new node catches up as part of its own install.
pub fn is_peer_back() -> bool {
    let is_replaced = std::fs::read_dir("/var/lib/hapair").is_ok_and(|mut files| {
        files.any(|file| file.is_ok_and(|it| it.file_name().as_encoded_bytes().starts_with(b"replacing-")))
    });
    let view = cluster_view(&Process::new(CRM_MON).output());
    !is_replaced && view.is_ok_and(|view| view.nodes.iter().all(NodeView::is_ready))
}
