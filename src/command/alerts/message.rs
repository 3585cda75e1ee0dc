//! What an alert says, whichever way it is sent.

use serde::{Deserialize, Serialize};

use crate::judge::status::trouble::Trouble;

/// A trouble that is not the consequence of another one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Problem {
    name: String,
    node: Option<String>,
    resource: Option<String>,
    pub(super) what: String,
}

impl Problem {
    pub(super) fn of(trouble: &Trouble) -> Self {
        let Trouble { name, node, resource, what, .. } = trouble.clone();
        Self { name: name.to_owned(), node, resource, what }
    }

    /// Its text changes with a percentage or an error message, while it stays the same problem.
    pub(super) fn is_among(&self, others: &[Self]) -> bool {
        // A node has one disk for all mirrors, and each of them notices its failure only at its next write.
        let is_per_node = self.name == "diskless";
        others
            .iter()
            .any(|it| (&it.name, &it.node) == (&self.name, &self.node) && (is_per_node || it.resource == self.resource))
    }
}

/// What a webhook with the format `json` gets.
#[derive(Debug, Default, Serialize)]
pub(super) struct Message {
    pub(super) cluster: String,
    /// The node that sends it.
    pub(super) from: String,
    pub(super) healthy: bool,
    pub(super) subject: String,
    pub(super) text: String,
    pub(super) new: Vec<Problem>,
    pub(super) resolved: Vec<Problem>,
}

impl Message {
    /// The subject, as a header can carry it.
    pub(super) fn header(&self) -> String {
        self.subject.chars().map(|c| if c.is_ascii_graphic() { c } else { ' ' }).take(200).collect()
    }
}

#[test]
fn the_mirrors_on_a_failed_disk_are_one_problem() {
    let problem = |name: &str, node: &str, vm: &str| Problem {
        name: name.to_owned(),
        node: Some(node.to_owned()),
        resource: Some(vm.to_owned()),
        what: String::new(),
    };
    let reported = [problem("diskless", "a", "web"), problem("standalone", "a", "web")];
    let later = [problem("diskless", "a", "db"), problem("diskless", "b", "web"), problem("standalone", "a", "db")];
    assert_eq!(later.map(|it| it.is_among(&reported)), [true, false, false]);
}
