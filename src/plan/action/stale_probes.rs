//! Makes Pacemaker probe a resource again where it once found the agent missing.
//!
//! A "not installed" probe result keeps the resource off the node. `crm_mon` does not list that result among the
//! failures; it appears only in the CIB's status section.

use anyhow::Result;
use roxmltree::{Document, Node};
use serde::{Deserialize, Serialize};

use super::given::words;
use super::probe::first_ok;
use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::plan::unique;

/// `OCF_ERR_INSTALLED`.
const NOT_INSTALLED: &str = "5";

/// Resources with one of hapair's own agents.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StaleProbes {
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// Ids of the resources, separated by white space.
    #[serde(deserialize_with = "words")]
    pub resources: Vec<String>,
    /// The directory with hapair's agents.
    pub agents: String,
}

impl StaleProbes {
    /// The node and resource of each failed probe whose agent has been installed since.
    fn stale(&self, seen: &ProbeOutputs<'_>) -> Vec<(At, &String)> {
        let [probes, agents] = seen.of_both();
        let status = first_ok(probes).map(|(_, status)| status.text()).unwrap_or_default();
        let Ok(document) = Document::parse(&status) else { return Vec::new() };
        let failed_probe = |operation: &Node<'_, '_>| {
            ["operation", "interval", "rc-code"].map(|name| operation.attribute(name))
                == ["monitor", "0", NOT_INSTALLED].map(Some)
        };
        unique(document.descendants().filter(failed_probe).filter_map(|operation| {
            let resource = operation.parent()?;
            let id = self.resources.iter().find(|id| resource.attribute("id") == Some(id.as_str()))?;
            let node = operation.ancestors().find_map(|element| element.attribute("uname"))?;
            let at = At::BOTH.into_iter().find(|at| self.nodes[*at] == node)?;
            let installed = agents[at].text().lines().any(|agent| resource.attribute("type") == Some(agent));
            (installed && probes[at].ok()).then_some((at, id))
        }))
    }
}

impl Act for StaleProbes {
    fn title(&self) -> String {
        "probe again where the cluster once found an agent missing".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "status"]), Cmd::read(["ls", &self.agents])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let stale: Vec<String> =
            self.stale(seen).iter().map(|(at, id)| format!("{id} on {}", self.nodes[*at])).collect();
        if stale.is_empty() {
            return State::Satisfied;
        }
        State::drift(format!("clear the probe result \"not installed\" of {}", stale.join(", ")))
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let refresh = |(at, id): (At, &String)| {
            WriteCommand::new(
                at,
                Cmd::write(["crm_resource", "--refresh", "--resource", id, "--node", &self.nodes[at]]),
            )
        };
        Ok(self.stale(seen).into_iter().map(refresh).collect())
    }

    fn settle(&self) -> Option<Settle> {
        let shell = format!("! cibadmin -Q -o status 2>/dev/null | grep -q 'rc-code=\"{NOT_INSTALLED}\"'");
        Some(Settle::within(120, "the cluster to find its agents", shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::output_of;

    #[test]
    fn a_probe_is_repeated_once_its_agent_is_there() {
        let commands = |code: u8, agents: &str| {
            let status = format!(
                r#"<status><node_state uname="b"><lrm><lrm_resources><lrm_resource id="web" type="vm">
                <lrm_rsc_op operation="monitor" interval="0" rc-code="{code}"/>
                </lrm_resource></lrm_resources></lrm></node_state></status>"#
            );
            let nodes = ["a", "b"].map(str::to_owned);
            let action = StaleProbes { nodes, resources: vec!["web".to_owned()], agents: String::new() };
            let outputs = [output_of(status), output_of(agents)];
            let orders =
                action.writes(At::First, &ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING });
            orders.expect("orders").iter().map(|order| order.cmd.shown()).collect::<Vec<_>>()
        };
        assert_eq!(commands(5, "vm\n"), ["crm_resource --refresh --resource web --node b"]);
        assert!(commands(5, "").is_empty() && commands(7, "vm\n").is_empty());
    }
}
