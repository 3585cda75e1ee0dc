//! The fencing configuration of a pair, as hashes. A proof is valid for one configuration.

use roxmltree::{Document, Node};

use super::object::WATCHDOG;
use super::sbd::{Sbd, short_hash};
use crate::pair::quorum;

/// Properties of the cluster that decide how it fences.
const PROPERTIES: [&str; 6] = [
    "stonith-enabled",
    "stonith-action",
    "stonith-timeout",
    "stonith-watchdog-timeout",
    "fence-reaction",
    "priority-fencing-delay",
];

/// A hash of everything that determines how a node is switched off: the fencing devices with their parameters, where
/// they may run, the levels, and the cluster's fencing properties. `xml` is the CIB's `<configuration>`, which contains
/// passwords. `salt` is the install id, which only root can read, so the passwords can't be guessed from the hash
/// alone.
pub fn hash(xml: &str, salt: &str) -> Result<String, String> {
    hash_without(xml, salt, &|_, _| false)
}

/// Like [`hash`], but ignores the addresses and credentials of `devices`.
pub fn hash_without_logins(xml: &str, salt: &str, devices: &[&str]) -> Result<String, String> {
    const LOGIN: [&str; 11] = [
        "ip",
        "ipaddr",
        "ipport",
        "userid",
        "username",
        "login",
        "passwd",
        "password",
        "priv",
        "privlvl",
        super::redfish::FINGERPRINT,
    ];
    hash_without(xml, salt, &|device, name| devices.contains(&device) && LOGIN.contains(&name))
}

/// `is_left_out` receives a device id and a parameter name.
fn hash_without(xml: &str, salt: &str, is_left_out: &dyn Fn(&str, &str) -> bool) -> Result<String, String> {
    let document = Document::parse(xml).map_err(|error| format!("cibadmin printed no XML: {error}"))?;
    let mut facts: Vec<String> = Vec::new();
    let mut devices: Vec<&str> = Vec::new();
    let all = || document.root_element().descendants().filter(Node::is_element);
    for device in all().filter(|node| node.has_tag_name("primitive") && node.attribute("class") == Some("stonith")) {
        let id = device.attribute("id").unwrap_or_default();
        devices.push(id);
        devices.extend(device.parent().and_then(|clone| clone.attribute("id")));
        facts.push(format!("device {id} {}", device.attribute("type").unwrap_or_default()));
        // The monitor interval has no influence on which node is switched off.
        for set in device.children().filter(|node| node.has_tag_name("instance_attributes")) {
            let given = set.children().filter(|pair| !is_template_parameter(*pair));
            let given = given.filter_map(pair).filter(|(name, _)| !is_left_out(id, name));
            facts.extend(given.map(|(name, value)| format!("parameter {id} {name}={value}")));
        }
    }
    // The levels after the first mention of the watchdog only repeat devices, to lengthen Pacemaker's timeout for the whole fencing.
    let index = |level: Node<'_, '_>| level.attribute("index").and_then(|index| index.parse::<u8>().ok());
    let last = all().filter(|node| node.attribute("devices") == Some(WATCHDOG)).filter_map(index).min();
    for node in all() {
        match node.tag_name().name() {
            "crm_config" => facts.extend(
                node.children()
                    .flat_map(|set| set.children().filter(|pair| !is_template_parameter(*pair)).filter_map(pair))
                    .filter(|(name, _)| PROPERTIES.contains(name))
                    .map(|(name, value)| format!("property {name}={value}")),
            ),
            "fencing-level" if last.is_none() || index(node) <= last => {
                facts.push(format!("level {}", attributes(node)));
            }
            "rsc_location" if node.attribute("rsc").is_some_and(|id| devices.contains(&id)) => {
                facts.push(format!("place {}", attributes(node)));
            }
            _ => {}
        }
    }
    facts.sort_unstable();
    Ok(short_hash(&format!("{salt}\n{}", facts.join("\n"))))
}

/// Whether SBD takes part in the fencing of a CIB: as a fencing device, whatever the method, or only through the watchdog.
/// `xml` is the CIB's `<configuration>`.
pub fn uses_sbd(xml: &str) -> bool {
    const AGENTS: [&str; 3] = ["external/sbd", "fence_sbd", "fence_watchdog"];
    let Ok(document) = Document::parse(xml) else { return false };
    document.descendants().any(|node| {
        let device = node.has_tag_name("primitive") && node.attribute("class") == Some("stonith");
        let alone = node.has_tag_name("nvpair") && node.attribute("name") == Some("stonith-watchdog-timeout");
        (device && node.attribute("type").is_some_and(|agent| AGENTS.contains(&agent)))
            || (alone && node.attribute("value").is_some_and(|value| !["0", "0s"].contains(&value)))
    })
}

/// The configuration for which a proof is valid: the hash of the CIB and, if SBD takes part, a hash of each node's SBD. Only
/// known parts are compared: a node that could not be read counts neither as changed nor as unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Configuration {
    cib: String,
    sbd: Vec<Result<String, String>>,
}

impl Configuration {
    /// `cib` is the result of [`hash`], `names` are the nodes' names, and `sbd` is the SBD of each node, or why it is unknown;
    /// `None` if SBD takes no part.
    pub fn new(cib: String, salt: &str, names: [&str; 2], sbd: Option<[Result<&Sbd, String>; 2]>) -> Self {
        let of = |(name, sbd): (&str, Result<&Sbd, String>)| {
            sbd.and_then(|sbd| sbd.hash(salt)).map_err(|why| format!("{name}: {why}"))
        };
        Self { cib, sbd: sbd.map(|sbd| names.into_iter().zip(sbd).map(of).collect()).unwrap_or_default() }
    }

    /// The text that is stored in a record.
    pub fn text(&self) -> Result<String, String> {
        let why = self.unknown_reasons();
        if !why.is_empty() {
            return Err(format!("the settings of SBD are unknown: {why}"));
        }
        let sbd = self.sbd.iter().filter_map(|part| part.as_deref().ok());
        Ok([self.cib.as_str()].into_iter().chain(sbd).collect::<Vec<_>>().join("+"))
    }

    /// Why parts of the configuration are unknown; empty if all parts are known.
    pub fn unknown_reasons(&self) -> String {
        self.sbd.iter().filter_map(|part| part.as_ref().err()).cloned().collect::<Vec<_>>().join("; ")
    }

    /// Whether the configuration matches the recorded text `kept`; `None` if that can't be determined.
    pub fn matches_record(&self, kept: &str) -> Option<bool> {
        let mut parts = kept.split('+');
        if parts.next() != Some(&self.cib) || parts.clone().count() != self.sbd.len() {
            return Some(false);
        }
        let same: Vec<Option<bool>> =
            self.sbd.iter().zip(parts).map(|(now, kept)| now.as_ref().ok().map(|now| now == kept)).collect();
        if same.contains(&Some(false)) {
            return Some(false);
        }
        (!same.contains(&None)).then_some(true)
    }

    /// Describes how the configuration differs from the recorded text `kept`.
    pub fn difference(&self, kept: &str) -> &'static str {
        if !record_matches_cib(kept, &self.cib) {
            "the fencing configuration was changed since the last proof"
        } else if !kept.contains('+') {
            "SBD's own settings were not part of the last proof"
        } else {
            "SBD's settings, or the header of its disk, were changed since the last proof"
        }
    }
}

/// Whether a record belongs to a CIB with this hash.
pub fn record_matches_cib(kept: &str, cib: &str) -> bool {
    kept.split('+').next() == Some(cib)
}

/// Whether `pair` is a retry, timeout or delay parameter from hapair's templates rather than from the answers file.
/// Early proofs were recorded without these parameters, which don't affect which node is switched off.
fn is_template_parameter(pair: Node<'_, '_>) -> bool {
    const NAMES: [&str; 7] = [
        "priority-fencing-delay",
        "pcmk_delay_base",
        "pcmk_reboot_retries",
        "pcmk_reboot_timeout",
        "disable_timeout",
        "login_timeout",
        "shell_timeout",
    ];
    let (name, id) = (pair.attribute("name").unwrap_or_default(), pair.attribute("id").unwrap_or_default());
    // `hapair-quorum` only disables an already proved level temporarily, so its changes are ignored too.
    NAMES.contains(&name) && (id.ends_with("-once") || id.ends_with("-own")) || id.starts_with(quorum::CHANGE_ID_PREFIX)
}

fn pair<'a>(node: Node<'a, 'a>) -> Option<(&'a str, &'a str)> {
    node.has_tag_name("nvpair")
        .then(|| (node.attribute("name").unwrap_or_default(), node.attribute("value").unwrap_or_default()))
}

fn attributes(node: Node<'_, '_>) -> String {
    let mut all: Vec<String> =
        node.attributes().map(|attribute| format!("{}={}", attribute.name(), attribute.value())).collect();
    all.sort_unstable();
    all.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<configuration><crm_config><cluster_property_set id="o"><nvpair id="a" name="stonith-enabled" value="true"/><nvpair id="b" name="cluster-delay" value="60s"/></cluster_property_set></crm_config>
<resources><primitive id="vm01" class="ocf" type="Xen"/><primitive id="fence-node2" class="stonith" type="external/ipmi"><instance_attributes id="p"><nvpair id="c" name="passwd" value="old"/><nvpair id="d" name="ipaddr" value="192.0.2.12"/></instance_attributes><operations><op id="m" name="monitor" interval="60s"/></operations></primitive></resources>
<constraints><rsc_location id="l" rsc="fence-node2" node="node2" score="-INFINITY"/><rsc_location id="v" rsc="vm01" node="node1" score="100"/></constraints></configuration>"#;

    fn changed(from: &str, to: &str) -> bool {
        assert!(CIB.contains(from), "{from}");
        hash(CIB, "i1").unwrap() != hash(&CIB.replace(from, to), "i1").unwrap()
    }

    #[test]
    fn what_can_not_be_read_is_neither_changed_nor_unchanged() {
        use crate::pair::fencing::sbd::tests::{HEALTHY, said};
        let sound = said(HEALTHY).unwrap();
        let other = said(&HEALTHY.replace("(msgwait)  : 10", "(msgwait)  : 20")).unwrap();
        let lost = said(&HEALTHY.replace("slot 0", "lost\nslot 0")).unwrap();
        let of = |first, second| Configuration::new("c1".into(), "i1", ["node1", "node2"], Some([first, second]));
        let away = || Err("it can't be asked".to_owned());
        let now = of(Ok(&sound), Ok(&sound));
        let kept = now.text().unwrap();
        assert!(kept.starts_with("c1+") && kept.matches('+').count() == 2, "{kept}");
        assert_eq!(now.matches_record(&kept), Some(true));
        assert_eq!(of(Ok(&sound), Ok(&lost)).matches_record(&kept), None);
        assert_eq!(of(away(), Ok(&sound)).matches_record(&kept), None);
        assert_eq!(of(away(), Ok(&sound)).unknown_reasons(), "node1: it can't be asked");
        assert!(of(away(), Ok(&sound)).text().unwrap_err().contains("node1: it can't be asked"));
        // One node that differs is enough, whatever the state of the other one.
        assert_eq!(of(away(), Ok(&other)).matches_record(&kept), Some(false));
        assert!(now.difference(&of(Ok(&other), Ok(&sound)).text().unwrap()).starts_with("SBD's settings"));
        // An old record without SBD; and pairs without SBD, for which nothing has changed.
        assert_eq!(now.matches_record("c1"), Some(false));
        assert!(
            now.difference("c1").contains("not part of the last proof") && now.difference("c2").contains("changed")
        );
        let without = Configuration::new("c1".into(), "i1", ["node1", "node2"], None);
        assert_eq!(
            (without.text(), without.matches_record("c1"), without.matches_record("c2")),
            (Ok("c1".into()), Some(true), Some(false))
        );
    }

    #[test]
    fn levels_count_up_to_that_of_the_watchdog() {
        let of = |devices: &[&str]| {
            let level = |(index, devices)| format!(r#"<fencing-level index="{index}" devices="{devices}"/>"#);
            hash(&format!("<c>{}</c>", (1..).zip(devices).map(level).collect::<String>()), "").unwrap()
        };
        assert_eq!(of(&["bmc", WATCHDOG]), of(&["bmc", WATCHDOG, "bmc", WATCHDOG]));
        assert_ne!(of(&["bmc", WATCHDOG]), of(&["pdu", WATCHDOG]));
        assert_ne!(of(&["bmc", WATCHDOG]), of(&["bmc"]));
        assert_ne!(of(&["bmc"]), of(&["bmc", "pdu"]));
    }

    #[test]
    fn sbd_takes_part_as_a_device_or_through_the_watchdog_alone() {
        let without = uses_sbd(CIB);
        let levels = CIB.replace("external/ipmi", "fence_sbd");
        let alone = CIB.replace("cluster-delay", "stonith-watchdog-timeout");
        assert_eq!((without, uses_sbd(&levels), uses_sbd(&alone)), (false, true, true));
        assert!(!uses_sbd(&alone.replace("60s\"/></cluster", "0\"/></cluster")));
    }

    #[test]
    fn the_hash_changes_only_with_what_determines_who_is_switched_off() {
        assert!(changed("value=\"old\"", "value=\"new\""));
        assert!(changed("192.0.2.12", "192.0.2.13"));
        assert!(changed("external/ipmi", "fence_ipmilan"));
        assert!(changed("score=\"-INFINITY\"", "score=\"0\""));
        assert!(changed("name=\"stonith-enabled\" value=\"true\"", "name=\"stonith-enabled\" value=\"false\""));
        assert!(!changed("value=\"60s\"", "value=\"61s\""));
        assert!(!changed("interval=\"60s\"", "interval=\"30s\""));
        assert!(!changed("score=\"100\"", "score=\"200\""));
        let once = |id: &str| format!("<nvpair id=\"{id}\" name=\"pcmk_reboot_retries\" value=\"1\"/><nvpair id=\"d\"");
        assert!(!changed("<nvpair id=\"d\"", &once("fence-1-node2-once")), "what hapair itself has added");
        assert!(changed("<nvpair id=\"d\"", &once("fence-1-node2-params-pcmk_reboot_retries")), "what the answers say");
        let limit =
            "<nvpair id=\"fence-node2-disable_timeout-own\" name=\"disable_timeout\" value=\"false\"/><nvpair id=\"d\"";
        assert!(!changed("<nvpair id=\"d\"", limit), "a proof that was made without it holds");
        let head_start =
            |id: &str| format!("<nvpair id=\"{id}\" name=\"priority-fencing-delay\" value=\"9s\"/><nvpair id=\"b\"");
        assert!(
            !changed("<nvpair id=\"b\"", &head_start("hapair-head-start-own"))
                && changed("<nvpair id=\"b\"", &head_start("c"))
        );
        assert!(!changed("<primitive id=\"vm01\" class=\"ocf\" type=\"Xen\"/>", ""));
        assert_ne!(hash(CIB, "i1"), hash(CIB, "i2"));
        assert!(hash("none", "i1").is_err());
    }
}
