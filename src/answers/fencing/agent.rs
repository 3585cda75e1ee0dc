//! The parameters of fence agents, for `method: agent`.

use crate::answers::Secret;
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::value::{is_alphanumeric_or, quote};
use crate::answers::tree::Value;

/// Parameters of a fencing device that hapair sets itself: each device fences one node, and one device has a delay.
const RESERVED_PARAMETERS: [&str; 2] = ["pcmk_host_list", "pcmk_delay_base"];

/// Whether a fence agent's parameter is known not to be a secret; any parameter not listed here may be a secret. The
/// list contains the options that fence agents share (`fencing.py` of the package fence-agents).
pub(crate) fn is_public_parameter(parameter: &str) -> bool {
    const NAMES: [&str; 36] = [
        "auth",
        "cipher",
        "delay",
        "disable_timeout",
        "identity_file",
        "inet4_only",
        "inet6_only",
        "ip",
        "ipaddr",
        "ipport",
        "lanplus",
        "login",
        "login_timeout",
        "method",
        "plug",
        "port",
        "power_timeout",
        "power_wait",
        "privlvl",
        "redfish_uri",
        "retry_on",
        "secure",
        "shell_timeout",
        "snmp_auth_prot",
        "snmp_priv_prot",
        "snmp_sec_level",
        "snmp_version",
        "ssh",
        "ssl",
        "ssl_fingerprint",
        "ssl_insecure",
        "ssl_secure",
        "systems_uri",
        "switch",
        "telnet_over_ssh",
        "username",
    ];
    NAMES.contains(&parameter) || parameter.starts_with("pcmk_")
}

/// The timeout parameters that a fence agent needs when Pacemaker runs it. Without them the agent has no timeouts, and
/// waits forever for a machine that it has powered off to come back on. The fencing then fails although the node is
/// off, and the other node stops too.
pub(crate) fn timeout_parameters(agent: &str) -> &'static [(&'static str, &'static str)] {
    /// Agents that don't use the library with these parameters (`fencing.py`).
    const OTHERS: [&str; 4] = ["fence_kdump", "fence_sanlock", "fence_virt", "fence_xvm"];
    if OTHERS.contains(&agent) {
        return &[];
    }
    // With timeouts enabled, the agent's default would abort a slow login after 5 s.
    &[("disable_timeout", "false"), ("login_timeout", "30"), ("shell_timeout", "30")]
}

fn is_fingerprint(text: &str) -> bool {
    let digits = text.replace(':', "");
    digits.len() == 64 && digits.chars().all(|digit| digit.is_ascii_hexdigit())
}

impl Reader<'_> {
    pub(super) fn parameters(&mut self, node: &Section<'_>) -> Option<Vec<(String, Secret)>> {
        if node.entries.is_empty() && !node.broken {
            let message = "has no parameters; give what the agent needs, such as `ip` and `plug`";
            self.problem(node.at, node.path.as_str(), message);
        }
        let mut parameters = Vec::new();
        for entry in node.entries.iter().filter(|entry| !entry.duplicate) {
            // `{ password: one, two }`: the second half may be part of the secret.
            if matches!(entry.value.value, Value::Null) && node.follows_secret(entry) {
                let message = "there is a key without a value here; if it is part of the secret before it, put the whole secret in single quotes ('...')";
                self.problem(entry.at, node.path.as_str(), message);
                parameters.push(None);
                continue;
            }
            let path = node.path_of(&entry.key);
            if !is_alphanumeric_or(&entry.key, "_-") {
                let message = format!("{} is not a valid parameter name", quote(&entry.key));
                self.problem(entry.at, node.path.as_str(), message);
            }
            if RESERVED_PARAMETERS.contains(&entry.key.as_str()) {
                self.problem(entry.at, path.as_str(), "is set by hapair for each device; delete it");
            }
            if entry.key == "ssl_fingerprint"
                && !matches!(&entry.value.value, Value::Scalar(text) if is_fingerprint(text))
            {
                let message = "is not a SHA-256 fingerprint: write its 64 hexadecimal digits, with or without colons. \
                               Without this line, `hapair check` shows the fingerprint that the BMC has";
                self.problem(entry.value.at, path.as_str(), message);
            }
            parameters.push(self.secret(entry, &path).map(|v| (entry.key.clone(), v)));
        }
        parameters.into_iter().collect()
    }
}

/// Whether both nodes are on the same plug of the same device. Without a plug, many agents use the node's name, which differs.
pub(super) fn same_plug([first, second]: &[Vec<(String, Secret)>; 2]) -> bool {
    first.iter().any(|(key, _)| key == "plug" || key == "port")
        && first.len() == second.len()
        && first.iter().all(|parameter| second.contains(parameter))
}
