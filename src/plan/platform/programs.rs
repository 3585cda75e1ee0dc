//! Programs that fence agents call. A package that contains all agents depends on only some of these programs, and an agent
//! without its program can't switch anything off.

use super::Platform;
use crate::answers::{FencingMethod, Secret};
use crate::plan::unique;

/// Programs, each with the agents that always call it (fence-agents 4.12).
const CALLS: [(&str, &str); 10] = [
    ("ipmitool", "fence_idrac fence_ilo3 fence_ilo4 fence_ilo5 fence_imm fence_ipmilan fence_ipmilanplus"),
    (
        "snmpset",
        "fence_apc_snmp fence_cisco_mds fence_eaton_snmp fence_emerson fence_ibmblade fence_ifmib fence_intelmodular \
         fence_ipdu fence_lindypdu fence_tripplite_snmp",
    ),
    ("gnutls-cli", "fence_ilo fence_ilo2"),
    // These agents log in by SSH by default.
    ("ssh", "fence_alom fence_cyberpower_ssh fence_ilo_moonshot fence_ldom fence_lpar fence_vbox fence_virsh"),
    ("amttool", "fence_amt"),
    ("fence_xvm", "fence_xvm"),
    ("mpathpersist", "fence_mpath"),
    ("openstack", "fence_ironic"),
    ("powerman", "fence_powerman"),
    ("sg_persist", "fence_scsi"),
];

/// Agents that log in by telnet unless SSH is configured.
const TELNET: &str = "fence_apc fence_bladecenter fence_brocade fence_cdu fence_drac fence_drac5 fence_hds_cb \
    fence_hpblade fence_ilo3_ssh fence_ilo4_ssh fence_ilo5_ssh fence_ilo_mp fence_ilo_ssh fence_netio fence_raritan \
    fence_raritan_px3 fence_rsa fence_rsb fence_sanbox2 fence_wti";

fn program(agent: &str, nodes: &[Vec<(String, Secret)>; 2]) -> Option<&'static str> {
    let is_in = |agents: &str| agents.split(' ').any(|name| name == agent);
    if let Some((program, _)) = CALLS.iter().find(|(_, agents)| is_in(agents)) {
        return Some(program);
    }
    let by_ssh = |(key, value): &(String, Secret)| {
        ["ssh", "secure"].contains(&key.as_str()) && ["1", "yes", "true", "on"].contains(&value.reveal())
    };
    let login = if nodes.iter().flatten().any(by_ssh) { "ssh" } else { "telnet" };
    is_in(TELNET).then_some(login)
}

/// The platform's packages with the programs that a method's agents call, separated by spaces and without duplicates.
pub fn packages(method: &FencingMethod, platform: &Platform) -> String {
    let methods = if let FencingMethod::Levels { methods } = method { methods } else { std::slice::from_ref(method) };
    let package = |method: &FencingMethod| {
        let FencingMethod::Agent { name, nodes } = method else { return None };
        platform.value("programs", program(name, nodes)?)
    };
    unique(methods.iter().filter_map(package)).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples::platform;

    #[test]
    fn an_agent_gets_the_programs_it_calls() {
        let agent = |name: &str, parameters: &[(&str, &str)]| {
            let parameters: Vec<_> =
                parameters.iter().map(|(key, value)| ((*key).to_owned(), Secret::new(*value))).collect();
            FencingMethod::Agent { name: name.to_owned(), nodes: Box::new([parameters.clone(), parameters]) }
        };
        for release in ["debian-12", "debian-13", "ubuntu-24.04"] {
            let platform = platform(release);
            let of = |method: &FencingMethod| packages(method, &platform);
            for (name, package) in [
                ("fence_ipmilan", "ipmitool"),
                ("fence_ilo5", "ipmitool"),
                ("fence_apc_snmp", "snmp"),
                ("fence_apc", "telnet"),
                ("fence_virsh", "openssh-client"),
                ("fence_ilo2", "gnutls-bin"),
                // This agent needs only Python.
                ("fence_redfish", ""),
            ] {
                assert_eq!(of(&agent(name, &[("ip", "10.9.0.9")])), package, "{name}");
            }
            assert_eq!(of(&agent("fence_apc", &[("ssh", "1")])), "openssh-client");
            let levels = vec![agent("fence_idrac", &[]), agent("fence_ipdu", &[]), agent("fence_ipdu", &[])];
            assert_eq!(of(&FencingMethod::Levels { methods: levels }), "ipmitool snmp");
            assert_eq!(of(&FencingMethod::Ssh), "");
            // Every program has its package.
            for (program, _) in CALLS.iter().chain([&("telnet", "")]) {
                assert!(platform.groups["programs"].contains_key(*program), "{program}");
            }
        }
    }
}
