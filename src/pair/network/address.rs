//! Writes a static address to interfaces(5), for a network interface that has no address or uses DHCP.

use super::ifupdown::{Line, MAIN, lines};
use super::{Configuration, Edit, Files, Manager, Problem, appended};
use crate::answers::{Network, StaticAddress};

const RESOLV_CONF: &str = "/etc/resolv.conf";

/// Options that apply only to the `dhcp` method.
const DHCP_OPTIONS: [&str; 5] = ["hostname", "leasehours", "leasetime", "vendor", "client"];

impl Configuration {
    /// Whether the node has the wanted address permanently, on the interface or on a bridge that contains the
    /// interface.
    ///
    /// # Errors
    /// If the node has the address with a different prefix length or gateway, or only until the next reboot.
    pub fn has_static(&self, wanted: &StaticAddress) -> Result<bool, Problem> {
        let (own, gateways) = (self.all("permanent"), self.all("gateway"));
        let gateway = wanted.gateway.map(|gateway| gateway.to_string());
        let what = match gateway.filter(|gateway| !gateways.contains(&gateway.as_str())) {
            _ if own.is_empty() => return Ok(false),
            _ if !own.contains(&wanted.cidr().as_str()) => format!("has {}, and not {}", own[0], wanted.cidr()),
            Some(gateway) => format!("has no default route through {gateway}"),
            None if self.get("unsaved").is_some() => {
                let what = format!("the node has {} only until its next boot: it is in none of its files", own[0]);
                return Err((what, "remove it with `ip address delete`, and hapair sets it for good".to_owned()));
            }
            None => return Ok(true),
        };
        let next = "hapair does not change an address that is static: correct `interfaces`, or the node's own files";
        Err((format!("the node {what}"), next.to_owned()))
    }

    /// Computes the file changes that set the address. Fails if the interface can't have this address, or hapair can't
    /// write the configuration safely.
    pub fn edit_address(&self, wanted: &StaticAddress) -> Result<Edit, Problem> {
        let (name, address) = (&wanted.interface, wanted.address);
        let yourself =
            format!("give {name} the address {} yourself, at the node's console, and then continue", wanted.cidr());
        let refuse = |what: String, next: &str| Err((what, next.to_owned()));
        if self.get("kind").is_none() && self.get("master").is_none() {
            let what = format!("there is no interface {name}; the node has {}", self.all("link").join(", "));
            return refuse(what, "correct its name under `interfaces`");
        } else if let Some(master) = self.get("master") {
            return refuse(format!("{name} belongs to {master}"), "name that one under `interfaces`");
        } else if self.get("kind") != Some("wired") {
            return refuse(format!("{name} is a bridge or wireless"), &yourself);
        } else if let Some(mac) = self.get("taken") {
            let what = format!("the address {address} is in use: the machine with the MAC address {mac} has it");
            return refuse(what, "choose a free one, outside the range of the DHCP server");
        } else if let Some(own) = self.all("address").into_iter().find(|own| !self.all("dhcp").contains(own)) {
            return refuse(
                format!("{name} has the static address {own} already"),
                "use that one, and delete this item of `interfaces`",
            );
        } else if self.get("cluster").is_some() && self.get("address").is_some() {
            return refuse(format!("{name} would be down for a moment, while the cluster runs"), &yourself);
        } else if self.get("network-manager").is_some() {
            let gateway = wanted.gateway.map(|gateway| format!(" ipv4.gateway {gateway}")).unwrap_or_default();
            let next = format!(
                "{yourself}: nmcli connection modify NAME ipv4.method manual ipv4.addresses {}{gateway}",
                wanted.cidr()
            );
            return refuse(format!("{name} is managed by NetworkManager, which hapair does not configure"), &next);
        }
        let card = Network { bridge: String::new(), interface: name.clone(), second_interface: None, vlan: None };
        let edited = match (self.manager(&card), self.get("unreadable")) {
            (_, Some(path)) => Err(format!("{path} is not text in UTF-8, or larger than 256 KiB")),
            (Ok(Manager::Ifupdown), _) => edit(self, wanted),
            (Ok(other), _) => {
                Err(format!("the node uses {}, and hapair sets addresses only with ifupdown", other.name()))
            }
            (Err((what, _)), _) => Err(what),
        };
        let files = edited.map_err(|why| (format!("hapair does not give {name} its address: {why}"), yourself))?;
        Ok(self.persistent_edit(Manager::Ifupdown, files))
    }

    /// The resolver settings written by the DHCP client, which some clients remove when they exit.
    fn resolver(&self) -> Vec<&str> {
        self.all("resolver").into_iter().filter(|_| self.get("dhcp").is_some()).collect()
    }
}

fn stanza(node: &Configuration, wanted: &StaticAddress) -> String {
    let name = &wanted.interface;
    let mut text = format!("iface {name} inet static\n    address {}\n", wanted.cidr());
    text.extend(wanted.gateway.map(|gateway| format!("    gateway {gateway}\n")));
    for (key, option) in [("nameserver ", "dns-nameservers"), ("search ", "dns-search")] {
        let values: Vec<&str> = node.resolver().into_iter().filter_map(|line| line.strip_prefix(key)).collect();
        text.extend((!values.is_empty()).then(|| format!("    {option} {}\n", values.join(" "))));
    }
    text
}

/// Changes only the interface's own stanza. Adds `auto`, because nothing waits at boot for an interface that has only
/// `allow-hotplug`.
fn edit(node: &Configuration, wanted: &StaticAddress) -> Result<Files, String> {
    let name = wanted.interface.as_str();
    let all = node.files_of("ifupdown");
    let names = |line: &Line<'_>, keys: &[&str]| keys.contains(&line.key().as_str()) && line.words[1..].contains(&name);
    let is_auto = all.iter().any(|(_, text)| lines(text).iter().any(|line| names(line, &["auto", "allow-auto"])));
    let mut new =
        Some(format!("{}{}", if is_auto { String::new() } else { format!("auto {name}\n") }, stanza(node, wanted)));
    let mut files = Files::new();
    for (path, old) in &all {
        let mut text = String::new();
        for part in lines(old).chunk_by(|_, next| !next.ends_stanza()) {
            let (head, options) = (&part[0], part[1..].iter());
            match head.words[..] {
                ["mapping" | "rename", ..] => return Err(format!("{path} has `{}`", head.key())),
                ["allow-hotplug", only] if only == name => text.extend(options.map(|line| line.text)),
                ["iface", own, "inet", "dhcp" | "manual"] if own == name => {
                    text.push_str(&new.take().ok_or_else(|| format!("{path} has a second stanza for {name}"))?);
                    text.extend(
                        options.filter(|line| !DHCP_OPTIONS.contains(&line.key().as_str())).map(|line| line.text),
                    );
                }
                ["iface", own, ..] if own == name && head.words.get(2) != Some(&"inet6") => {
                    return Err(format!("{path} has `{}` in line {}", head.text.trim(), head.number));
                }
                _ => text.extend(part.iter().map(|line| line.text)),
            }
        }
        if text != *old {
            files.insert((*path).to_owned(), text);
        }
    }
    if let Some(stanza) = new {
        if let Some(address) = node.get("address") {
            return Err(format!("{name} has the address {address}, which is in none of its files"));
        }
        let text = appended(files.get(MAIN).or(node.files.get(MAIN)).map_or("", String::as_str), &stanza);
        files.insert(MAIN.to_owned(), text);
    }
    // If resolv.conf is a symbolic link, resolvconf generates it from the stanza.
    if node.get("resolver-file").is_some() && !node.resolver().is_empty() {
        files.insert(RESOLV_CONF.to_owned(), node.resolver().iter().flat_map(|line| [*line, "\n"]).collect());
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    use super::*;
    use crate::node::scripted::succeeds;

    const INSTALLED: &str = "source /etc/network/interfaces.d/*\n\nauto lo\niface lo inet loopback\n\n\
        # The primary network interface\nallow-hotplug eno1\niface eno1 inet dhcp\n\
        # This is an autoconfigured IPv6 interface\niface eno1 inet6 auto\n";
    const LEASE: &str = "address 192.0.2.57\ndhcp 192.0.2.57\nresolver-file\nresolver search example.org\nresolver nameserver 192.0.2.1";

    fn edited(name: &str, file: &str, facts: &str) -> Result<Files, String> {
        let output = succeeds(format!("kind wired\nifupdown {MAIN}\nfile {} {MAIN}\n{facts}", STANDARD.encode(file)));
        let gateway = (name == "eno1").then(|| [192, 0, 2, 1].into());
        let wanted = StaticAddress { interface: name.to_owned(), address: [192, 0, 2, 10].into(), prefix: 24, gateway };
        Configuration::parse(&output).edit_address(&wanted).map(|edit| edit.files).map_err(|(what, _)| what)
    }

    #[test]
    fn a_lease_becomes_a_static_address_with_the_same_name_server() {
        let files = edited("eno1", INSTALLED, LEASE).unwrap();
        let own = "auto eno1\niface eno1 inet static\n    address 192.0.2.10/24\n    gateway 192.0.2.1\n    \
                   dns-nameservers 192.0.2.1\n    dns-search example.org\n";
        assert_eq!(files[MAIN], INSTALLED.replace("allow-hotplug eno1\niface eno1 inet dhcp\n", own));
        assert_eq!(files[RESOLV_CONF], "search example.org\nnameserver 192.0.2.1\n");
    }

    #[test]
    fn a_static_address_counts_only_as_the_answers_have_it() {
        let gateway = Some([192, 0, 2, 1].into());
        let wanted = StaticAddress { interface: "eno1".into(), address: [192, 0, 2, 10].into(), prefix: 24, gateway };
        let has = |facts: &str| Configuration::parse(&succeeds(facts)).has_static(&wanted).map_err(|(what, _)| what);
        assert_eq!(has("kind wired"), Ok(false));
        assert_eq!(has("permanent 192.0.2.10/24\ngateway 10.0.0.1\ngateway 192.0.2.1"), Ok(true));
        assert!(has("permanent 192.0.2.10/16\ngateway 192.0.2.1").unwrap_err().contains("/16, and not 192.0.2.10/24"));
        assert!(
            has("permanent 192.0.2.10/24\ngateway 192.0.2.1\nunsaved").unwrap_err().contains("until its next boot")
        );
        for routes in ["", "gateway 192.0.2.11"] {
            assert!(has(&format!("permanent 192.0.2.10/24\n{routes}")).unwrap_err().contains("through 192.0.2.1"));
        }
    }

    #[test]
    fn other_options_and_other_cards_stay() {
        let file =
            "auto lo eno1\nallow-hotplug eno1 eno3\niface eno1 inet dhcp\n\thostname x\n\tmtu 9000\n\tup /usr/bin/hook";
        let text = &edited("eno1", file, "address 192.0.2.57\ndhcp 192.0.2.57").unwrap()[MAIN];
        assert_eq!(
            text,
            &file.replace("dhcp\n\thostname x", "static\n    address 192.0.2.10/24\n    gateway 192.0.2.1")
        );
        let files = edited("eno2", INSTALLED, "resolver-file\nresolver nameserver 192.0.2.1").unwrap();
        let idle = format!("{INSTALLED}\nauto eno2\niface eno2 inet static\n    address 192.0.2.10/24\n");
        assert_eq!(files, Files::from([(MAIN.to_owned(), idle)]));
    }

    #[test]
    fn whatever_could_cut_a_node_off_is_refused_with_its_cause() {
        for (file, facts, cause) in [
            (INSTALLED, "taken 02:00:00:00:00:07", "is in use: the machine with the MAC address 02:00:00:00:00:07"),
            (INSTALLED, "address 192.0.2.8", "has the static address 192.0.2.8 already"),
            (INSTALLED, "master bond0", "belongs to bond0"),
            (INSTALLED, "network-manager", "NetworkManager"),
            (INSTALLED, &format!("{LEASE}\ncluster"), "while the cluster runs"),
            ("iface eno1 inet dhcp\niface eno1 inet dhcp\n", "", "a second stanza"),
            ("iface eno1 inet static\n address 192.0.2.3/24\n", "", "in line 1"),
            ("iface eno3 inet dhcp\n", LEASE, "in none of its files"),
            ("", "networkd", "the node uses systemd-networkd"),
        ] {
            let why = edited("eno1", file, facts).unwrap_err();
            assert!(why.contains(cause), "{why}");
        }
    }
}
