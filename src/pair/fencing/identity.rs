//! Asks a BMC which machine it belongs to, and whether a login may switch that off.

use serde::{Deserialize, Serialize};

use super::redfish;
use super::sbd::short;
use crate::answers::{Answers, FencingMethod};
use crate::node::{At, Cmd, Output};

/// A session at the level OPERATOR or above may switch the power. Many mainboards share a GUID, so their serial numbers count too.
const IPMI: &str = r#"IFS= read -r IPMI_PASSWORD
export IPMI_PASSWORD
set -- ipmitool -I lanplus -H "$1" -U "$2" -E -N 2 -R 2 -L "${3:-ADMINISTRATOR}"
guid=$("$@" raw 6 0x37 || "$@" raw 6 8) || exit 0
echo id $guid $("$@" fru print 0 | sed -n 's/^ *Board Serial *://p')
echo may-switch"#;

/// The question to one BMC. It has the password.
#[derive(Clone, Serialize, Deserialize)]
pub struct Query {
    /// The id of its fencing device.
    pub device: String,
    /// The command.
    pub argv: Vec<String>,
    /// Its standard input.
    pub input: String,
}

/// For the BMCs that switch this node off.
pub fn queries(answers: &Answers, victim: At) -> Vec<Query> {
    let (method, name) = (&answers.fencing.method, answers.names()[victim]);
    let query = |(number, level): (usize, &FencingMethod)| {
        let (argv, input) = match level {
            FencingMethod::Ipmi { nodes } => {
                let bmc = &nodes[victim];
                let read = Cmd::read_sh(IPMI, [&bmc.address, &bmc.user, bmc.privilege.as_deref().unwrap_or_default()]);
                (read.argv, format!("{}\n", bmc.password.reveal()))
            }
            FencingMethod::Agent { name, nodes } if name == redfish::AGENT => {
                let (read, login) = redfish::Bmc(&nodes[victim]).request()?;
                ([read.argv, vec!["identity".to_owned()]].concat(), login)
            }
            _ => return None,
        };
        let level = if matches!(method, FencingMethod::Levels { .. }) { format!("{number}-") } else { String::new() };
        Some(Query { device: format!("fence-{level}{name}"), argv, input })
    };
    (1..).zip(method.single()).filter_map(query).collect()
}

/// A hash of what the BMC says about its machine; `None` if it says nothing.
pub fn machine(output: &Output) -> Option<String> {
    let text = output.text();
    let is_set = |id: &&str| id.contains(|c: char| !"0fF- ".contains(c));
    text.lines().find_map(|line| line.strip_prefix("id ")).filter(is_set).map(short)
}

/// Whether the login has the right to switch the power.
pub fn may_switch(output: &Output) -> bool {
    output.text().lines().any(|line| line == "may-switch")
}
