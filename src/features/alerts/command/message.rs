//! The content of an alert, independent of the delivery channel.

use serde::{Deserialize, Serialize};

use crate::diagnosis::status::problem::{Kind, Problem, Property};

/// A root cause: a problem that is not the consequence of another problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ReportedProblem {
    /// The kind of problem. Stored as text, because the record may come from a release that knows more kinds.
    name: String,
    node: Option<String>,
    resource: Option<String>,
    pub(super) what: String,
}

impl ReportedProblem {
    pub(super) fn of(problem: &Problem) -> Self {
        let Problem { kind, node, resource, what, .. } = problem.clone();
        Self { name: kind.to_string(), node, resource, what }
    }

    fn kind(&self) -> Option<Kind> {
        Kind::parse(&self.name)
    }

    /// Whether `others` contains this problem. The description is not compared, because it can change (a percentage, an
    /// error message) while the problem stays the same.
    pub(super) fn is_among(&self, others: &[Self]) -> bool {
        // All mirrors of a node share one disk, and each mirror notices the disk's failure only at its next write.
        let is_per_node = self.kind() == Some(Kind::Diskless);
        others
            .iter()
            .any(|it| (&it.name, &it.node) == (&self.name, &self.node) && (is_per_node || it.resource == self.resource))
    }

    /// Whether the pair's current problems show that this problem is over. A problem that another one hides is not over: a broken
    /// disk stays broken while its node is off, and a node stays in standby while the cluster is stopped.
    pub(super) fn has_ended(&self, all: &[Self]) -> bool {
        let is_cluster_down = all.iter().any(|other| other.kind() == Some(Kind::ClusterDown));
        if is_cluster_down && self.kind().is_some_and(|kind| kind.has(Property::SeenByCluster)) {
            return false;
        }
        let hides_it = |other: &Self| match other.kind() {
            Some(Kind::NodeUnreachable | Kind::HostKey) => {
                self.kind().is_some_and(|kind| kind.has(Property::SurvivesReboot))
            }
            Some(Kind::DrbdDown) => self.kind() == Some(Kind::Diskless),
            _ => false,
        };
        !self.is_among(all) && !all.iter().any(|other| other.node == self.node && hides_it(other))
    }
}

/// The payload of a webhook with the format `json`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Message {
    pub(super) cluster: String,
    /// The node that sends the message.
    pub(super) from: String,
    pub(super) healthy: bool,
    pub(super) subject: String,
    pub(super) text: String,
    pub(super) new: Vec<ReportedProblem>,
    pub(super) resolved: Vec<ReportedProblem>,
}

impl Message {
    /// Returns the subject in a form that is safe in a mail or HTTP header.
    pub(super) fn header(&self) -> String {
        self.subject.chars().map(|c| if c.is_ascii_graphic() { c } else { ' ' }).take(200).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(name: &str, node: &str, resource: &str) -> ReportedProblem {
        let (node, resource) = (Some(node.to_owned()), Some(resource.to_owned()));
        ReportedProblem { name: name.to_owned(), node, resource, what: String::new() }
    }

    #[test]
    fn the_mirrors_on_a_failed_disk_are_one_problem() {
        let reported = [problem("diskless", "a", "web"), problem("standalone", "a", "web")];
        let later = [problem("diskless", "a", "db"), problem("diskless", "b", "web"), problem("standalone", "a", "db")];
        assert_eq!(later.map(|it| it.is_among(&reported)), [true, false, false]);
    }

    #[test]
    fn a_problem_of_a_machine_is_over_only_when_that_machine_can_show_it() {
        for (reported, now, on, has_ended) in [
            ("diskless", "node-unreachable", "a", false),
            ("raid-degraded", "node-unreachable", "a", false),
            ("filesystem-filling", "host-key", "a", false),
            ("diskless", "drbd-down", "a", false),
            ("raid-degraded", "drbd-down", "a", true),
            ("diskless", "node-unreachable", "b", true),
            ("unit-failed", "node-unreachable", "a", true),
        ] {
            let all = [problem(now, on, "")];
            assert_eq!(problem(reported, "a", "x").has_ended(&all), has_ended, "{reported} beside {now} on {on}");
        }
    }
}
