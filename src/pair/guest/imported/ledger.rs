//! Accounts for every setting of a foreign configuration.
//!
//! A setting is removed from the ledger only when the translation consumes it, or when it matches a list of irrelevant
//! settings. Whatever remains is reported to the user, so an unknown setting or an unparsable value is never dropped
//! silently.

use std::collections::BTreeMap;

/// Substrings that mark a setting as secret, so that its value is never shown.
const SECRET: [&str; 7] = ["pass", "key", "secret", "token", "guestinfo", "property", "machine.id"];

/// The settings that have not been accounted for yet.
#[derive(Debug, Default)]
pub(super) struct Ledger(BTreeMap<String, String>);

impl<K: Into<String>, V: Into<String>> FromIterator<(K, V)> for Ledger {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(settings: I) -> Self {
        Self(settings.into_iter().map(|(key, value)| (key.into(), value.into())).collect())
    }
}

impl Ledger {
    /// The value of a setting, which stays in the ledger.
    pub(super) fn peek(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// The keys that are left, in alphabetical order.
    pub(super) fn keys(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    /// Removes a setting that the caller preserves or reports itself.
    pub(super) fn take(&mut self, key: &str) -> Option<String> {
        self.0.remove(key)
    }

    /// Removes a setting only if `read` can parse its value.
    pub(super) fn take_with<T>(&mut self, key: &str, read: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let value = read(self.peek(key)?)?;
        self.take(key);
        Some(value)
    }

    /// Removes a boolean setting.
    pub(super) fn take_flag(&mut self, key: &str) -> Option<bool> {
        self.take_with(key, flag)
    }

    /// Removes all settings of a device that the caller reports as a whole, or that is disabled.
    pub(super) fn take_device(&mut self, device: &str) {
        self.0.retain(|key, _| !key.strip_prefix(device).is_some_and(|rest| rest.starts_with('.')));
    }

    /// A message that lists the remaining settings; `None` if all are irrelevant. `owner` is `its`, or a phrase such as
    /// `its disk scsi0's`.
    ///
    /// `irrelevant` contains whitespace-separated, case-insensitive patterns: a key, or `key=value`. In a key, `#`
    /// matches a number, and a single `*` matches any text.
    pub(super) fn report(self, owner: &str, irrelevant: &str) -> Option<String> {
        let is_relevant =
            |(key, value): &(String, String)| !irrelevant.split_whitespace().any(|it| matches(it, key, value));
        let lost: Vec<String> =
            self.0.into_iter().filter(is_relevant).map(|(key, value)| shown(&key, &value)).collect();
        match lost.as_slice() {
            [] => None,
            [one] => Some(format!("{owner} setting {one} is not kept")),
            _ => Some(format!("{owner} settings {} are not kept", lost.join(", "))),
        }
    }
}

/// Parses a boolean in the spellings of Proxmox VE and VMware.
pub(super) fn flag(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "1" | "on" | "yes" | "true" => Some(true),
        "0" | "off" | "no" | "false" => Some(false),
        _ => None,
    }
}

/// Formats a setting for a message, omitting long values and values that may be secret.
pub(super) fn shown(key: &str, value: &str) -> String {
    let setting = format!("{key}={value}");
    let is_secret = SECRET.iter().any(|part| setting.to_lowercase().contains(part));
    printable(if is_secret || value.is_empty() || value.len() > 48 { key } else { &setting })
}

/// Replaces control characters in untrusted text, so that the text can't control a terminal.
pub(super) fn printable(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn matches(pattern: &str, key: &str, value: &str) -> bool {
    let (pattern, wanted) = pattern.split_once('=').unwrap_or((pattern, value));
    let (pattern, key) = (pattern.to_lowercase(), key.to_lowercase());
    let mut numbered: Vec<char> = key.chars().map(|c| if c.is_ascii_digit() { '#' } else { c }).collect();
    numbered.dedup_by(|one, other| *one == '#' && *other == '#');
    let fits = |key: &String| {
        pattern.split_once('*').map_or(*key == pattern, |(start, end)| key.starts_with(start) && key.ends_with(end))
    };
    wanted.eq_ignore_ascii_case(value) && [key, numbered.into_iter().collect()].iter().any(fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_taken_or_is_irrelevant_goes_unreported() {
        let settings = [("cores", "many"), ("memory", "512"), ("numa", "1"), ("disk10.redo", "a"), ("tools.x", "b")];
        let mut ledger = Ledger::from_iter(settings);
        let mut number = |key| ledger.take_with(key, |it| it.parse::<u32>().ok());
        assert_eq!([number("cores"), number("memory")], [None, Some(512)]);
        assert_eq!(
            ledger.report("its", "numa=0 disk#.redo Tools.*").as_deref(),
            Some("its settings cores=many, numa=1 are not kept")
        );
    }

    #[test]
    fn no_secret_and_no_control_character_is_shown() {
        let ledger = Ledger::from_iter([("vnc.Password", "hush"), ("a\x1b", "b\x07"), ("screen", "password=hush")]);
        assert_eq!(ledger.report("its", "").as_deref(), Some("its settings a =b , screen, vnc.Password are not kept"));
    }
}
