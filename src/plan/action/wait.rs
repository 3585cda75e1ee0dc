//! Waits for something that takes time: a membership that forms, resources that start.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::{limit, number, words};
use super::no_standby::without_idle_devices;
use super::{Act, ProbeOutputs, Settle, State};
use crate::change::{Change, Progress};
use crate::node::{At, Cmd, Output};
use crate::pair::cluster::{CRM_MON, ClusterView, NOT_CONNECTED};
use crate::plan::unique;

/// A condition for a shell: both nodes are online.
pub(super) const MEMBERS: &str = r#"[ "$(crm_mon -1 --output-as=xml | grep ' online="true"' | grep ' pending="false"' | grep -c ' unclean="false"')" -eq 2 ]"#;

/// What to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    /// Both nodes online, a controller elected, and quorum, as seen from both nodes.
    Membership,
    /// A controller elected.
    Dc,
    /// The cluster partition has quorum.
    Quorum,
    /// Everything that should run runs where it should.
    Resources,
}

/// Waits for the cluster, and changes nothing.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wait {
    /// What to wait for.
    #[serde(rename = "for")]
    pub goal: Goal,
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// Resources or clones that must exist and run, separated by white space; if none is named, all those in the CIB.
    #[serde(default, deserialize_with = "words")]
    pub resources: Vec<String>,
    /// Resources whose failures the cluster forgets within the limit, since their `failure-timeout` is short; separated
    /// by white space.
    #[serde(default, deserialize_with = "words")]
    pub heals: Vec<String>,
    /// The timeout in seconds.
    #[serde(default = "limit", deserialize_with = "number")]
    pub limit: u64,
    /// The node that is down, or has not joined yet.
    #[serde(skip)]
    pub absent: Option<At>,
}

/// What both nodes see, or why that is not known.
pub(crate) fn views(crm_mon: [&Output; 2]) -> Result<[ClusterView; 2], State> {
    let view = |at: At| {
        let output = crm_mon[at];
        match output.code {
            0 => ClusterView::parse(&output.text()).map(without_idle_devices).map_err(State::drift),
            127 => Err(State::Unknown("Pacemaker is not installed yet".to_owned())),
            NOT_CONNECTED => Err(pending("the cluster is not running yet".to_owned(), "no answer".to_owned())),
            code => {
                let errors = output.errors();
                let last = errors.lines().last().unwrap_or("no error message");
                Err(pending(format!("crm_mon failed with exit code {code}: {last}"), "no answer".to_owned()))
            }
        }
    };
    Ok([view(At::First)?, view(At::Second)?])
}

/// A drift that lists what is missing, for conditions that only waiting can resolve.
pub(super) fn waiting(what: &str, missing: &[String]) -> State {
    let detail = missing.join("; ");
    pending(format!("{what}: {detail}"), detail)
}

fn pending(summary: String, detail: String) -> State {
    State::Drift(Change::new(summary).progress(Progress { percent: None, eta_seconds: None, detail }))
}

impl Wait {
    fn what(&self) -> String {
        match self.goal {
            Goal::Membership if self.absent.is_some() => format!("{} to be online", self.members().concat()),
            Goal::Membership => format!("{} to be online with a controller (DC) and quorum", self.nodes.join(" and ")),
            Goal::Dc => "a controller (DC)".to_owned(),
            Goal::Quorum => "quorum".to_owned(),
            Goal::Resources if self.resources.is_empty() => "all resources to run where they should".to_owned(),
            Goal::Resources => format!("{} to run", self.resources.join(", ")),
        }
    }

    fn members(&self) -> Vec<String> {
        At::BOTH.into_iter().filter(|at| self.absent != Some(*at)).map(|at| self.nodes[at].clone()).collect()
    }

    fn missing_members(&self, view: &ClusterView) -> Vec<String> {
        let mut view = view.clone();
        view.nodes.retain(|node| self.absent.is_none_or(|at| node.name != self.nodes[at]));
        view.missing_membership(&self.members())
    }

    /// Lists what is still missing for the goal in one node's view.
    fn missing(&self, view: &ClusterView) -> Vec<String> {
        match self.goal {
            Goal::Membership => self.missing_members(view),
            Goal::Dc if view.dc.is_none() => vec!["no controller (DC) is elected".to_owned()],
            Goal::Quorum if !view.quorum => vec!["this partition has no quorum".to_owned()],
            Goal::Dc | Goal::Quorum => Vec::new(),
            Goal::Resources => {
                let mut missing = self.missing_members(view);
                missing.extend(view.missing_resources(&self.resources));
                missing
            }
        }
    }
}

impl Act for Wait {
    fn title(&self) -> String {
        format!("wait for {}", self.what())
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(CRM_MON)]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [crm_mon] = seen.of_both();
        let views = match views(crm_mon) {
            Ok(views) => views,
            Err(state) => return state,
        };
        // While a membership forms, each node has its own view: the goal is reached only when both agree.
        let missing = unique(views.iter().flat_map(|view| self.missing(view)));
        if missing.is_empty() {
            return State::Satisfied;
        }
        if self.goal == Goal::Resources {
            let hopeless = views[0].permanent_problems(&self.resources, &self.heals);
            if !hopeless.is_empty() {
                return State::failed(hopeless.join("; "), "check /var/log/pacemaker/pacemaker.log on that node");
            }
        }
        waiting(&self.title(), &missing)
    }

    /// Avoids repeated full checks, which would take a third of the time of nodes that are busy starting guests.
    fn readiness_probe(&self) -> Option<(At, Cmd)> {
        (self.goal == Goal::Resources).then(|| (At::First, Cmd::read(["crm_resource", "--wait", "--timeout=10s"])))
    }

    fn settle(&self) -> Option<Settle> {
        let seconds = self.limit;
        let shell = match self.goal {
            Goal::Membership => {
                format!("{MEMBERS} && crm_mon -1 --output-as=xml | grep -q 'with_quorum=\"true\"'")
            }
            Goal::Dc => "crm_mon -1 --output-as=xml | grep -q '<current_dc.* present=\"true\"'".to_owned(),
            Goal::Quorum => "crm_mon -1 --output-as=xml | grep -q 'with_quorum=\"true\"'".to_owned(),
            Goal::Resources => format!("crm_resource --wait --timeout={seconds}s"),
        };
        Some(Settle::within(seconds, self.what(), shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;

    const EARLY: &str = include_str!("../../../tests/crm_mon/early.xml");
    const ONLINE: &str = include_str!("../../../tests/crm_mon/online.xml");
    const RUNNING: &str = include_str!("../../../tests/crm_mon/running.xml");
    const FAILED: &str = include_str!("../../../tests/crm_mon/failed.xml");

    fn judge(goal: &str, resources: &str, first: &str, second: &str) -> State {
        let yaml = format!("{{for: {goal}, nodes: [node1, node2], resources: {resources:?}}}");
        let wait: Wait = serde_yaml::from_str(&yaml).expect("parses");
        let out = |text: &str| {
            let code = if text.is_empty() { NOT_CONNECTED } else { 0 };
            [Output { code, stdout: text.into(), stderr: Vec::new() }]
        };
        let (first, second) = (out(first), out(second));
        wait.evaluate(At::First, &ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn both_must_see_both() {
        assert_eq!(judge("membership", "", ONLINE, ONLINE), State::Satisfied);
        let State::Drift(change) = judge("membership", "", ONLINE, EARLY) else { panic!("not drift") };
        let detail = change.progress.expect("progress").detail;
        assert_eq!(detail, "node1 is UNCLEAN (offline); node2 is UNCLEAN (offline); no controller (DC) is elected");
    }

    #[test]
    fn a_cluster_that_is_not_running_yet_is_waited_for() {
        assert!(matches!(judge("dc", "", "", ONLINE), State::Drift(_)));
        assert!(matches!(judge("dc", "", EARLY, EARLY), State::Drift(_)));
        assert_eq!(judge("quorum", "", ONLINE, ONLINE), State::Satisfied);
    }

    #[test]
    fn resources_must_be_there_and_run() {
        assert_eq!(judge("resources", "", RUNNING, RUNNING), State::Satisfied);
        let State::Drift(change) = judge("resources", "fs-r0-clone", RUNNING, RUNNING) else { panic!("not drift") };
        assert!(change.summary.ends_with("fs-r0-clone is not in the CIB"), "{}", change.summary);
    }

    #[test]
    fn a_permanent_failure_ends_the_wait_and_names_the_command_that_fixes_it() {
        let State::Refused(refusal) = judge("resources", "", FAILED, FAILED) else { panic!("not refused") };
        assert_eq!(refusal.kind, RefusalKind::Failed);
        assert!(refusal.what.contains("crm_resource --cleanup -r"), "{}", refusal.what);
    }
}
