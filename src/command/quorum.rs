//! The service `hapair-quorum`, which runs beside Corosync. It lets a pair survive one failure after another: docs/quorum.md has the
//! rules, and `tests/model` checks them.

mod lease;

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result};

use self::lease::Lease;
use super::print_message;
use crate::features::witness::votes;
use crate::features::witness::without_witness::WithoutWitness;
use crate::node::process::{Process, uptime};
use crate::pair::quorum::{LAST_NODE, NO_VOTE, SETTINGS, Settings, Votes, WAS_LAST_NODE, WITHOUT_WITNESS};

/// Seconds between two queries of the votes. A node without quorum has to regain it before its watchdog expires.
const QUICK: u64 = 2;
/// Seconds between two queries of everything else.
const SLOW: u64 = 10;

/// The subcommands that systemd calls.
#[derive(Debug, Clone, Copy, clap::Subcommand)]
pub enum QuorumCommand {
    /// Before Corosync starts
    Begin,
    /// While Corosync runs
    Watch,
    /// After Pacemaker has stopped
    Leave,
}

/// The peer's state as seen by this node's Pacemaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Peer {
    /// The peer is a full member, and has to be fenced if it is lost.
    Joined,
    /// The peer has been fenced, or its Pacemaker has stopped or has not started yet.
    Down,
    /// The peer is joining, or is lost and has not been fenced.
    Unknown,
    /// Pacemaker does not respond on this node.
    Unavailable,
}

impl Peer {
    pub(crate) fn query(settings: &Settings) -> Self {
        let path = format!("//node_state[@uname='{}']", settings.peer);
        let output = Process::new(["cibadmin", "-Q", "-l", "--xpath", &path]).output();
        match output.code {
            crate::pair::cluster::NOT_CONNECTED => Self::Unavailable,
            _ => Self::parse(&output.text()).unwrap_or(Self::Unknown),
        }
    }

    /// Parses a `node_state` element. Up to Pacemaker 2.1.6, `crmd` is `online` or `offline`. From 2.1.7 on, it is the
    /// time at which the node came online, or 0.
    fn parse(node_state: &str) -> Option<Self> {
        let document = roxmltree::Document::parse(node_state).ok()?;
        let state = document.root_element();
        state.attribute("in_ccm")?;
        let is_online = !matches!(state.attribute("crmd"), None | Some("offline" | "0"));
        match (is_online, state.attribute("join"), state.attribute("expected")) {
            (true, Some("member"), Some("member")) => Some(Self::Joined),
            (false, _, None | Some("down")) => Some(Self::Down),
            _ => None,
        }
    }
}

/// Runs a subcommand. Fails on a machine that is not a node, and if a file can't be written.
pub fn run(order: QuorumCommand) -> Result<()> {
    fs::create_dir_all("/run/hapair")?;
    match order {
        QuorumCommand::Watch => return watch(),
        QuorumCommand::Begin if exists(LAST_NODE) => create(WAS_LAST_NODE).and_then(|()| remove(LAST_NODE))?,
        QuorumCommand::Begin => remove(WAS_LAST_NODE)?,
        QuorumCommand::Leave => {}
    }
    create(NO_VOTE).and_then(|()| remove(WITHOUT_WITNESS))
}

/// Runs until an install has replaced the program; systemd then starts the new one.
fn watch() -> Result<()> {
    let (mut lease, mut without_witness) = (Lease::default(), WithoutWitness::default());
    let (mut last_votes, mut is_settled, mut next_slow_look) = (None, false, 0);
    while std::env::current_exe()?.exists() {
        let text = fs::read(SETTINGS).with_context(|| format!("this is no node of a pair: {SETTINGS}"))?;
        let (settings, now): (Settings, _) = (serde_json::from_slice(&text)?, uptime()?);
        let (votes, is_due) = (query_votes(), now >= next_slow_look);
        // A node that has just joined should be able to take over at once.
        let is_joining = lease.has_expired() && votes.as_ref().is_some_and(|votes| votes.peers.is_some());
        let is_due = is_due || is_joining;
        if !settings.is_single && (is_due || !is_settled || votes != last_votes) {
            let peer = Peer::query(&settings);
            is_settled = true;
            if let (Some(fencing), Some(votes)) = (&settings.witness, &votes) {
                // One failed command must not keep the lease from being renewed.
                let report = |error: anyhow::Error| print_message(&format!("{error:#}"));
                is_settled = votes::adjust(&settings, votes, peer).map_err(report).unwrap_or(false);
                without_witness.follow(&settings, fencing, peer, now).unwrap_or_else(report);
            }
            if is_due {
                lease.renew(&settings, peer, now)?;
                next_slow_look = now + SLOW;
            }
        }
        last_votes = votes;
        sleep(Duration::from_secs(if settings.witness.is_some() || is_joining { QUICK } else { SLOW }));
    }
    Ok(())
}

pub(crate) fn query_votes() -> Option<Votes> {
    // The exit code is ignored, because it is non-zero without quorum.
    Votes::parse(&Process::new(["corosync-quorumtool", "-s"]).output().text())
}

/// Whether the peer responds and its copy of the CIB contains an element that matches the XPath `path`.
pub(crate) fn peer_has(settings: &Settings, path: &str) -> bool {
    let node = format!("--node={}", settings.peer);
    Process::new(["cibadmin", "-Q", &node, "--timeout=3", "--xpath", path]).output().ok()
}

pub(crate) fn exists(path: &str) -> bool {
    Path::new(path).exists()
}

pub(crate) fn create(path: &str) -> Result<()> {
    File::create(path).and_then(|_| sync_folder_of(path)).with_context(|| format!("creating {path}"))
}

pub(crate) fn remove(path: &str) -> Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result.and_then(|()| sync_folder_of(path)).with_context(|| format!("removing {path}")),
    }
}

fn sync_folder_of(path: &str) -> std::io::Result<()> {
    File::open(Path::new(path).with_file_name("."))?.sync_all()
}

#[test]
fn a_peer_is_down_only_if_the_cluster_expects_that() {
    for (attributes, peer) in [
        (r#"in_ccm="true" crmd="online" join="member" expected="member""#, Some(Peer::Joined)),
        (r#"in_ccm="1766092000" crmd="1766092003" join="member" expected="member""#, Some(Peer::Joined)),
        (r#"in_ccm="false" crmd="offline" join="down" expected="down""#, Some(Peer::Down)),
        (r#"in_ccm="1766092000" crmd="0""#, Some(Peer::Down)),
        // Lost and not fenced; joining; never seen.
        (r#"in_ccm="0" crmd="0" join="down" expected="member""#, None),
        (r#"in_ccm="true" crmd="online" join="pending" expected="down""#, None),
        ("", None),
    ] {
        assert_eq!(Peer::parse(&format!("<node_state {attributes}/>")), peer, "{attributes}");
    }
}
