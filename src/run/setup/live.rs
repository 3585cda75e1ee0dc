//! Trust in a node that runs hapair's live system, whose host key changes with every boot.

use std::io::ErrorKind;
use std::path::PathBuf;

use anyhow::{Context as _, Result};

use super::Setup;
use crate::answers::NodeAnswers;
use crate::node::host_key::{self, KeyStatus};
use crate::node::live::Banner;
use crate::node::{At, Cmd, TransportError};
use crate::run::state;

impl Setup {
    /// The file that exists from the first contact with a live system until the node has been seen with its installed
    /// system. Only during that time may the node's host key change. Contains the fingerprint that a code has verified.
    fn live_note(&self, node: &NodeAnswers) -> PathBuf {
        self.state.join(format!("live-{}", node.name))
    }

    /// If the node's system is being installed, returns the noted fingerprint, which may be empty.
    pub fn noted_live_system(&self, node: &NodeAnswers) -> Option<String> {
        std::fs::read_to_string(self.live_note(node)).ok()
    }

    pub fn note_live_system(&self, node: &NodeAnswers, fingerprint: &str) -> Result<()> {
        state::make(&self.state)?;
        let path = self.live_note(node);
        crate::run::atomic::write(&path, fingerprint.as_bytes(), 0o600)
            .with_context(|| format!("writing {}", path.display()))
    }

    /// Ends the time in which the nodes' host keys may change.
    pub fn forget_live_systems(&self) -> Result<()> {
        for path in self.answers.nodes.iter().map(|node| self.live_note(node)) {
            match std::fs::remove_file(&path) {
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return Err(error).with_context(|| format!("removing {}", path.display()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Whether the node's system has yet to be installed, as far as this machine knows.
    pub fn awaits_system(&self, node: &NodeAnswers) -> bool {
        let Some(target) = self.target(node).filter(|_| !node.system_disks.is_empty() && !node.later) else {
            return false;
        };
        self.live_note(node).exists() || !matches!(host_key::key_status(&target), Ok(KeyStatus::Known))
    }

    /// Accepts the host key of a live system that proves that it has one of the node's system disks.
    pub(super) fn recognize_by_disks(&self, node: &NodeAnswers) -> Result<(), TransportError> {
        let Some(target) = self.target(node).filter(|_| node.host_key.is_none() && self.awaits_system(node)) else {
            return Ok(());
        };
        let Some(banner) = Banner::of(&target) else { return Ok(()) };
        if let Some(problem) = banner.problem {
            return Err(TransportError::Mismatch(format!("the server at {} reports: {problem}", target.host)));
        }
        if banner.accept_key(&target, &node.system_disks)?.is_some() {
            self.note_live_system(node, "").map_err(|error| TransportError::HostKey(format!("{error:#}")))?;
        }
        Ok(())
    }

    /// Logs in to each node, and returns the errors. The next command reuses the connections.
    pub fn try_logins(&self) -> Result<[Option<TransportError>; 2]> {
        self.query_first(|pair| {
            let lost = At::both(|at| pair.at(at).exec(&Cmd::read(["true"])).err());
            (lost.clone(), lost)
        })
    }
}
