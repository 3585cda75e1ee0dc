//! Asks Pacemaker's scheduler where the resources would run after the loss of a node.
//!
//! Only the scheduler knows everything that keeps a resource off a node: rules, colocations, fail counts, and probes that found
//! no agent, which `crm_mon` does not list as failures.

use crate::node::{Cmd, Output};

/// The resources at the end of a simulated transition.
#[derive(Debug, Clone, Default)]
pub struct Forecast {
    /// Each started primitive, with its node.
    started: Vec<(String, String)>,
}

impl Forecast {
    /// The read-only command that simulates the loss of a node.
    pub fn read(lost: &str) -> Cmd {
        Cmd::read_sh(include_str!("scheduler.sh"), [lost])
    }

    /// Parses the output of [`Forecast::read`].
    pub fn parse(output: &Output) -> Result<Self, String> {
        let text = output.text();
        let Some((_, revised)) = text.split_once("Revised Cluster Status:") else {
            let errors = output.errors();
            let why = errors.lines().last().unwrap_or("crm_simulate printed no result");
            return Err(format!("{why} (exit code {})", output.code));
        };
        // `* vm01 (ocf:hapair:vm): Started node2`
        let started = revised.lines().filter_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["*", id, _, "Started", node, ..] => Some((id.to_owned(), node.to_owned())),
            _ => None,
        });
        Ok(Self { started: started.collect() })
    }

    /// Whether a resource would end up running on this node.
    pub fn runs(&self, id: &str, node: &str) -> bool {
        self.started.iter().any(|(resource, host)| resource == id && host == node)
    }
}
