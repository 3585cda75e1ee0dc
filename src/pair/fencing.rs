//! Fencing proofs: their records on both nodes, and the configuration for which a proof is valid.
//!
//! A device that answers its monitor may still switch off the wrong machine, or none. Fencing is proved only when one node
//! has really switched off the other, and only for the configuration at that time.

mod configuration;
pub mod identity;
pub mod login;
pub mod object;
pub mod redfish;
pub mod sbd;

use std::collections::BTreeMap;

use serde::Serialize;

use crate::node::{Cmd, Output};

pub use configuration::{Configuration, hash, hash_without_logins, record_matches_cib, uses_sbd};

const QUERY: &str = include_str!("fencing/look.sh");
const SAVE_RECORD: &str = include_str!("fencing/keep.sh");

/// The fields of a record, stored as lines `KEY=VALUE`.
pub type Fields = BTreeMap<String, String>;

/// The record that one node switched off the other, which both nodes store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Proof {
    /// The node that was switched off.
    pub victim: String,
    /// The node that requested the fencing.
    pub by: String,
    /// The fencing method in the answers.
    pub method: String,
    /// The cluster fenced the node on its own after the cluster link was cut; hapair did not request the fencing.
    pub cut: bool,
    /// Time of the proof: RFC 3339, UTC.
    pub date: String,
    /// Seconds from the fencing request, or from cutting the link, until the cluster reported success; `None` if the
    /// run ended earlier.
    pub seconds: Option<u64>,
    /// Seconds that the fencing devices themselves took; `None` in older records.
    pub device_seconds: Option<u64>,
    /// Seconds from the fencing request until both nodes were healthy again.
    pub whole_after: Option<u64>,
    /// The victim's boot id before it was switched off.
    pub old_boot: String,
    /// The victim's boot id afterwards.
    pub new_boot: String,
    /// The victim's machine id; empty in older records. Not serialized, because machine-id(5) treats the id as
    /// confidential.
    #[serde(skip)]
    pub machine: String,
    /// The fencing configuration for which the proof is valid, as returned by [`Configuration::text`].
    pub configuration: String,
}

impl Proof {
    fn parse(fields: &Fields) -> Option<Self> {
        let text = |key: &str| fields.get(key).cloned();
        let number = |key: &str| fields.get(key).and_then(|value| value.parse().ok());
        Some(Self {
            victim: text("victim")?,
            by: text("by")?,
            method: text("method")?,
            cut: fields.get("way").is_some_and(|way| way == "cut"),
            date: text("date")?,
            seconds: number("seconds"),
            device_seconds: number("device-seconds"),
            whole_after: number("whole-after"),
            old_boot: text("old-boot")?,
            new_boot: text("new-boot")?,
            machine: text("machine").unwrap_or_default(),
            configuration: text("configuration")?,
        })
    }

    /// Whether the node with these records is the machine that was switched off, and not its replacement.
    pub fn is_for(&self, victim: &FencingRecords) -> bool {
        if !self.machine.is_empty() {
            return self.machine == victim.machine;
        }
        // Only the fenced machine has its own record of the proof, or of the attempt that led to the proof.
        victim.proofs.get(&self.victim) == Some(self)
            || victim.boot == self.new_boot
            || victim.attempts.get(&self.victim).is_some_and(|attempt| attempt.get("old-boot") == Some(&self.old_boot))
    }

    /// The text of the record.
    pub fn text(&self) -> String {
        let number = |value: Option<u64>| value.map(|value| value.to_string()).unwrap_or_default();
        lines(&[
            ("victim", &self.victim),
            ("by", &self.by),
            ("method", &self.method),
            ("way", if self.cut { "cut" } else { "order" }),
            ("date", &self.date),
            ("seconds", &number(self.seconds)),
            ("device-seconds", &number(self.device_seconds)),
            ("whole-after", &number(self.whole_after)),
            ("old-boot", &self.old_boot),
            ("new-boot", &self.new_boot),
            ("machine", &self.machine),
            ("configuration", &self.configuration),
        ])
    }

    /// Describes the proof: `node2 by node1 on 2026-..., method ipmi, with the cluster link cut, 24 s`.
    pub fn describe(&self) -> String {
        let took = match (self.seconds, self.whole_after) {
            (Some(seconds), Some(whole)) => format!(", {seconds} s, healthy again after {whole} s"),
            (Some(seconds), None) => format!(", {seconds} s"),
            _ => String::new(),
        };
        let cut = if self.cut { ", with the cluster link cut" } else { "" };
        format!(
            "{} by {} on {}, method {}{cut}{took}",
            self.victim,
            self.by,
            crate::time::reformat(&self.date),
            self.method
        )
    }
}

/// The record that the user skipped the proof.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Skipped {
    pub date: String,
    /// The fencing configuration for which the proof was skipped, as returned by [`Configuration::text`].
    pub configuration: String,
}

/// The fencing records stored on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FencingRecords {
    /// The node's boot id.
    pub boot: String,
    pub machine: String,
    /// The node's uptime in seconds.
    pub uptime: u64,
    /// The node's current time.
    pub now: String,
    /// Id of the install.
    pub install: String,
    /// The pair has a witness, but the node does not request the witness's vote yet.
    pub lacks_vote: bool,
    /// Proofs, by the name of the victim.
    pub proofs: BTreeMap<String, Proof>,
    /// Unfinished attempts, by the name of the victim.
    pub attempts: BTreeMap<String, Fields>,
    /// Set if the user skipped the proof.
    pub skipped: Option<Skipped>,
}

/// The query for a node's fencing records.
pub fn query() -> Cmd {
    Cmd::read_sh(QUERY, [] as [&str; 0])
}

/// Parses the output of [`query`].
pub fn parse(output: &Output) -> FencingRecords {
    let text = output.text();
    let mut kept = FencingRecords::default();
    let mut files: BTreeMap<String, Fields> = BTreeMap::new();
    for line in text.lines() {
        let Some((name, value)) = line.split_once(' ') else { continue };
        match name {
            "boot" => kept.boot = value.to_owned(),
            "machine" => kept.machine = value.to_owned(),
            "uptime" => kept.uptime = value.parse().unwrap_or_default(),
            "now" => kept.now = value.to_owned(),
            "witness" => kept.lacks_vote = true,
            "install" => kept.install = value.to_owned(),
            file => {
                if let Some((key, value)) = value.split_once('=') {
                    files.entry(file.to_owned()).or_default().insert(key.to_owned(), value.to_owned());
                }
            }
        }
    }
    for (name, fields) in files {
        let of = |end: &str| name.strip_prefix("fencing-").and_then(|name| name.strip_suffix(end)).map(str::to_owned);
        if let Some(victim) = of(".proved") {
            kept.proofs.extend(Proof::parse(&fields).map(|proof| (victim, proof)));
        } else if let Some(victim) = of(".trying") {
            kept.attempts.insert(victim, fields);
        } else if name == "fencing.skipped" {
            let text = |key: &str| fields.get(key).cloned().unwrap_or_default();
            kept.skipped = Some(Skipped { date: text("date"), configuration: text("configuration") });
        }
    }
    kept
}

/// The command that atomically writes the record `name` in /var/lib/hapair, and then removes the record `instead`.
pub fn save_record(name: &str, text: &str, instead: &str) -> Cmd {
    Cmd::write_sh(SAVE_RECORD, [name, text, instead])
}

/// Like [`save_record`], but passes the text on standard input so that it appears on no command line.
pub fn save_secret_record(name: &str, text: String) -> Cmd {
    Cmd::write_sh(&format!("set -- \"$1\" \"$(cat)\n\" ''\n{SAVE_RECORD}"), [name]).stdin(text).secret(true)
}

/// Fields as the text of a record.
pub fn lines(fields: &[(&str, &str)]) -> String {
    fields.iter().map(|(key, value)| format!("{key}={}\n", value.replace(['\n', '\r'], " "))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let proof = Proof {
            machine: "m1".to_owned(),
            victim: "node2".to_owned(),
            by: "node1".to_owned(),
            method: "ipmi".to_owned(),
            cut: false,
            date: "2026-11-23T00:40:00Z".to_owned(),
            seconds: Some(24),
            device_seconds: Some(3),
            whole_after: None,
            old_boot: "aa".to_owned(),
            new_boot: "bb".to_owned(),
            configuration: "0123".to_owned(),
        };
        let file: String = proof.text().lines().map(|line| format!("fencing-node2.proved {line}\n")).collect();
        let text = format!(
            "boot x1\nuptime 99\nnow 2026-11-23T01:00:00Z\ninstall i1\n{file}fencing-node1.trying old-boot=cc\nfencing.skipped date=d\nfencing.skipped configuration=c\n"
        );
        let kept = parse(&Output { stdout: text.into_bytes(), ..Output::default() });
        assert_eq!((kept.boot.as_str(), kept.uptime, kept.install.as_str()), ("x1", 99, "i1"));
        assert_eq!(kept.proofs["node2"], proof);
        assert_eq!(kept.attempts["node1"]["old-boot"], "cc");
        assert_eq!(kept.skipped, Some(Skipped { date: "d".to_owned(), configuration: "c".to_owned() }));
        assert_eq!(
            proof.describe(),
            format!("node2 by node1 on {}, method ipmi, 24 s", crate::time::reformat("2026-11-23T00:40:00Z"))
        );
    }

    /// Runs the real scripts on this machine, in their own directory.
    #[test]
    fn the_scripts_write_and_read_records() {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().unwrap();
        let here = |cmd: &Cmd| {
            let mut cmd = cmd.clone();
            cmd.argv[2] = cmd.argv[2].replace("/var/lib/hapair", &folder.path().to_string_lossy());
            Local::new().exec(&cmd).expect("an output")
        };
        assert!(here(&save_record("fencing-node2.trying", "old-boot=aa\n", "")).ok());
        assert!(parse(&here(&query())).attempts.contains_key("node2"));
        assert!(here(&save_record("fencing.skipped", "date=d\nconfiguration=c\n", "fencing-node2.trying")).ok());
        let kept = parse(&here(&query()));
        assert!(kept.attempts.is_empty() && kept.skipped.is_some());
        assert!(kept.boot.len() > 30 && kept.uptime > 0 && kept.now.ends_with('Z'), "{kept:?}");
    }
}
