//! Asks a BMC which machine it controls, and whether a login may switch that machine off.

use serde::{Deserialize, Serialize};

use super::redfish;
use super::sbd::short_hash;
use crate::answers::{Answers, FencingMethod};
use crate::node::{At, Cmd, Output};

/// A session at level OPERATOR or above may control the power. Many mainboards share a GUID, so the board serial number
/// is part of the identity.
const IPMI: &str = r#"IFS= read -r IPMI_PASSWORD
export IPMI_PASSWORD
set -- ipmitool -I lanplus -H "$1" -U "$2" -E -N 2 -R 2 -L "${3:-ADMINISTRATOR}"
guid=$("$@" raw 6 0x37 || "$@" raw 6 8) || exit 0
echo id $guid $("$@" fru print 0 | sed -n 's/^ *Board Serial *://p')
echo may-switch"#;

/// A query to one BMC. Contains the password.
#[derive(Clone, Serialize, Deserialize)]
pub struct Query {
    /// Id of the BMC's fencing device.
    pub device: String,
    pub argv: Vec<String>,
    /// Standard input for the command.
    pub input: String,
}

/// The queries for the BMCs that can switch `victim` off.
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
    (1..).zip(method.individual_methods()).filter_map(query).collect()
}

/// A hash of the machine identity that the BMC reports; `None` if the BMC reports none.
pub fn machine(output: &Output) -> Option<String> {
    let text = output.text();
    let is_set = |id: &&str| id.contains(|c: char| !"0fF- ".contains(c));
    text.lines().find_map(|line| line.strip_prefix("id ")).filter(is_set).map(short_hash)
}

/// Whether the login has the right to switch the power.
pub fn may_switch(output: &Output) -> bool {
    output.text().lines().any(|line| line == "may-switch")
}
