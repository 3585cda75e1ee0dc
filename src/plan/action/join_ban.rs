//! Keeps the VMs off a replacement node until the install has proved its fencing.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::cib::ids;
use super::given::words;
use super::probe::first_ok;
use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};

/// The id of a ban is this prefix followed by the name of its VM.
pub const PREFIX: &str = "hapair-joining-";

/// Location constraints for the VMs that are already in the CIB.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JoinBan {
    /// The node to keep the VMs off; empty to lift all these bans.
    pub node: String,
    /// Names of the VMs, separated by white space.
    #[serde(default, deserialize_with = "words")]
    pub vms: Vec<String>,
}

/// The command that removes a location constraint.
pub(super) fn removal(id: &str) -> Cmd {
    Cmd::write(["cibadmin", "-D", "-o", "constraints", "--xml-text", &format!("<rsc_location id=\"{id}\"/>")])
}

impl JoinBan {
    fn commands(&self, cib: &str) -> Vec<Cmd> {
        let bans = ids(cib, "rsc_location");
        if self.node.is_empty() {
            return bans.iter().filter(|id| id.starts_with(PREFIX)).map(|id| removal(id)).collect();
        }
        let (defined, node) = (ids(cib, "primitive"), &self.node);
        let ban = |vm: &String| {
            let xml = format!(r#"<rsc_location id="{PREFIX}{vm}" rsc="{vm}" node="{node}" score="-INFINITY"/>"#);
            Cmd::write(["cibadmin", "-C", "-o", "constraints", "--xml-text", &xml])
        };
        self.vms.iter().filter(|vm| defined.contains(vm) && !bans.contains(&format!("{PREFIX}{vm}"))).map(ban).collect()
    }
}

impl Act for JoinBan {
    fn title(&self) -> String {
        match self.node.as_str() {
            "" => "let the VMs run on a node that was replaced".to_owned(),
            node => format!("keep the VMs off {node} until its fencing is proved"),
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [cib] = seen.of_both();
        match first_ok(cib) {
            Some((_, cib)) if !self.commands(&cib.text()).is_empty() => State::drift(self.title()),
            _ => State::Satisfied,
        }
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [cib] = seen.of_both();
        let Some((at, cib)) = first_ok(cib) else { return Ok(Vec::new()) };
        let mut commands = self.commands(&cib.text());
        if self.node.is_empty() {
            // VMs that prefer the new node move there now.
            commands.push(Cmd::write(["crm_resource", "--wait", "--timeout=3600s"]).timeout(Duration::from_secs(3660)));
        }
        Ok(commands.into_iter().map(|cmd| WriteCommand::new(at, cmd)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_defined_vms_are_banned_and_only_these_bans_are_lifted() {
        let cib = r#"<configuration><primitive id="web"/><primitive id="db"/>
            <rsc_location id="hapair-joining-db"/><rsc_location id="drbd-fence-by-handler-db"/></configuration>"#;
        let vms = ["web", "db", "new"].map(str::to_owned).to_vec();
        let [ban] = &JoinBan { node: "node1".to_owned(), vms }.commands(cib)[..] else { panic!("not one ban") };
        assert_eq!(ban.argv[5], r#"<rsc_location id="hapair-joining-web" rsc="web" node="node1" score="-INFINITY"/>"#);
        assert_eq!(JoinBan { node: String::new(), vms: Vec::new() }.commands(cib), [removal("hapair-joining-db")]);
    }
}
