//! Conditions on the answers and the platform under which a step or an action runs. Conditions can only test for
//! equality.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

/// One value, or any of several.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "serde_yaml::Value")]
pub struct AnyOf(pub Vec<String>);

impl From<serde_yaml::Value> for AnyOf {
    fn from(value: serde_yaml::Value) -> Self {
        match value {
            serde_yaml::Value::Sequence(values) => AnyOf(values.iter().map(word).collect()),
            value => AnyOf(vec![word(&value)]),
        }
    }
}

fn word(value: &serde_yaml::Value) -> String {
    match value {
        serde_yaml::Value::String(text) => text.clone(),
        other => serde_yaml::to_string(other).unwrap_or_default().trim().to_owned(),
    }
}

/// Equality tests on enumerated answers or on the platform: all must hold.
pub type When = BTreeMap<String, AnyOf>;

/// The keys that `when` can test, with their values for the current answers.
pub type Choices = BTreeMap<String, String>;

/// Every key that `when` knows, with all its possible values.
const WHEN_KEYS: &[(&str, &[&str])] = &[
    // The values are the names of the files in steps/platform.
    ("platform", &[]),
    ("messaging", &["corosync", "heartbeat"]),
    ("init", &["systemd", "sysv"]),
    ("drbd_module", &["shipped", "built"]),
    ("fence_handler", &["shipped", "translated"]),
    ("toolstack", &["xl", "xend"]),
    ("hypervisor", &["xen", "kvm", "stand-in"]),
    ("accelerator", &["kvm", "tcg"]),
    ("rejoin", &["true", "false"]),
    ("start", &["cluster", "script"]),
    ("layout", &["ocfs2", "drbd-per-vm"]),
    ("fencing", &["ipmi", "sbd", "watchdog", "agent", "levels", "ssh"]),
    ("pinned_bmc", &["true", "false"]),
    ("initial_sync", &["full", "skip"]),
    ("image", &["demo", "file", "from", "blank", "uefi", "config"]),
    ("firmware", &["bios", "uefi"]),
    ("secure_boot", &["true", "false"]),
    ("uefi_certificates", &["shipped", "added"]),
    ("guest_packages", &["true", "false"]),
    ("cloud_init", &["true", "false"]),
    ("cd", &["true", "false"]),
    ("media", &["true", "false"]),
    ("tpm", &["true", "false"]),
    ("live", &["true", "false"]),
    ("system_disks", &["none", "set"]),
    ("fix", &["none", "set"]),
    ("fix_sources", &["none", "set"]),
    ("fix_clock", &["none", "set"]),
    ("fix_sleep", &["none", "set"]),
    ("fix_watchdog", &["none", "set"]),
    ("interfaces", &["none", "set"]),
    ("volume_group", &["none", "set"]),
    ("same_uuid", &["true", "false"]),
    ("nftables", &["true", "false"]),
    ("networks", &["none", "set"]),
    ("checks", &["none", "set", "removed"]),
    ("web", &["none", "set", "removed"]),
    ("watchdog", &["none", "set", "removed"]),
    ("link_encryption", &["none", "set", "removed"]),
    ("timing", &["fast", "patient"]),
    ("mirror", &["none", "set"]),
    ("ssh_port", &["usual", "other"]),
];

/// Whether all conditions of `when` are met.
pub fn is_met(when: &When, choices: &Choices) -> bool {
    when.iter().all(|(key, any)| choices.get(key).is_some_and(|value| any.0.contains(value)))
}

/// Checks the keys and values of `when`.
pub(super) fn check(when: &When) -> Result<()> {
    let mut keys = WHEN_KEYS.to_vec();
    for section in crate::features::sections() {
        keys.push((section.key, &["none", "set", "removed"]));
        keys.extend(section.conditions.iter().map(|(key, _)| (*key, &["none", "set"][..])));
    }
    for (key, any) in when {
        let Some((_, values)) = keys.iter().find(|(known, _)| known == key) else {
            let known: Vec<&str> = keys.iter().map(|(known, _)| *known).collect();
            bail!("when: there is no key {key}; known keys: {}", known.join(", "));
        };
        for value in &any.0 {
            if key != "platform" && !values.contains(&value.as_str()) {
                bail!("when: {key} is never {value}; possible values: {}", values.join(", "));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn when_holds_if_all_keys_are_equal() {
        let when: When = serde_yaml::from_str("{start: cluster, fencing: [ssh, ipmi]}").expect("parses");
        let choices = |start: &str, fencing: &str| {
            Choices::from([("start".to_owned(), start.to_owned()), ("fencing".to_owned(), fencing.to_owned())])
        };
        assert!(is_met(&when, &choices("cluster", "ipmi")));
        assert!(!is_met(&when, &choices("script", "ipmi")));
        assert!(!is_met(&when, &choices("cluster", "sbd")));
    }
}
