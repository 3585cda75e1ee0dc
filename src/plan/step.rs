//! A step: one section of the tutorial, as data, in `steps/NN-id.yaml`.

pub mod when;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, bail};
use include_dir::{Dir, include_dir};
use serde::{Deserialize, Serialize};

use self::when::{Choices, When, is_met};
use crate::plan::action::entry::Entry;

pub(super) static EMBEDDED: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/steps");

/// Whether a step runs on both nodes at once or on one after the other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Target {
    /// Both nodes at the same time.
    #[default]
    Both,
    /// One node after the other, with a check in between that the peer is healthy.
    InTurn,
}

/// One section of the tutorial.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// A stable id, which scripts rely on.
    pub id: String,
    /// Title: a sentence without the full stop.
    pub title: String,
    /// Section of the tutorial.
    pub section: String,
    /// What the step is for, and what goes wrong without it.
    pub why: String,
    /// What the tutorial said, what was wrong with it, and what is done here instead.
    #[serde(default)]
    pub tutorial: Option<String>,
    /// Sentences to show before the step runs.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// What can go wrong, and what to do about it; one symptom each.
    #[serde(default)]
    pub trouble: Vec<String>,
    /// How an administrator can check by hand that the step worked.
    #[serde(default)]
    pub verify: Option<String>,
    /// Ids of the steps that must be done before.
    #[serde(default)]
    pub needs: Vec<String>,
    #[serde(default)]
    pub on: Target,
    /// The approximate duration, in words.
    #[serde(default)]
    pub takes: Option<String>,
    /// Conditions under which the step runs; otherwise it is skipped.
    #[serde(default)]
    pub when: When,
    /// What is checked and done, in order.
    pub actions: Vec<Entry>,
}

impl Step {
    /// Whether the step installs the operating system, and therefore runs on hapair's live system.
    pub fn installs_system(&self) -> bool {
        self.when.contains_key("system_disks")
    }
}

/// All steps, in order.
#[derive(Debug, Clone)]
pub struct Catalog {
    /// The steps, in the order of their file numbers.
    pub steps: Vec<Step>,
    /// The platform files, as file name and YAML text. The user's files come after the embedded ones.
    pub platforms: Vec<(String, String)>,
    /// File names and texts of the steps, for the plan's hash.
    pub sources: Vec<(String, String)>,
}

impl Catalog {
    /// Loads the embedded steps, and those of `dir`, which replace embedded ones of the same name.
    ///
    /// # Errors
    /// When a file is not a step, `needs` names something other than an earlier step, or `when` uses an unknown key or value.
    pub fn load(dir: Option<&Path>) -> Result<Self> {
        let mut texts: Vec<(String, String)> = Vec::new();
        for file in EMBEDDED.files().chain(EMBEDDED.dirs().flat_map(Dir::files)) {
            let name = file.path().to_string_lossy().into_owned();
            let text = file.contents_utf8().with_context(|| format!("steps/{name} is not UTF-8"))?;
            texts.push((name, text.to_owned()));
        }
        if let Some(dir) = dir {
            texts.extend(crate::folder::texts(dir, "yaml")?);
        }
        // A numbered file is a step of the install, in whichever folder it is.
        texts
            .retain(|(name, _)| name.strip_prefix("operations/").is_none_or(|name| name.starts_with(char::is_numeric)));
        let (platforms, sources): (Vec<_>, Vec<_>) =
            texts.into_iter().partition(|(name, _)| name.starts_with("platform/"));
        let sources: Vec<(String, String)> = BTreeMap::from_iter(sources).into_iter().collect();
        let steps = sources
            .iter()
            .map(|(name, text)| {
                let step: Step = serde_yaml::from_str(text).with_context(|| format!("steps/{name}"))?;
                if name.trim_end_matches(".yaml").split_once('-').map(|(_, id)| id) != Some(step.id.as_str()) {
                    bail!("steps/{name}: its id is {}, so the file must be named NN-{}.yaml", step.id, step.id);
                }
                Ok(step)
            })
            .collect::<Result<Vec<_>>>()?;
        let catalog = Self { steps, platforms, sources };
        catalog.check()?;
        Ok(catalog)
    }

    pub fn step(&self, id: &str) -> Option<&Step> {
        self.steps.iter().find(|step| step.id == id)
    }

    /// The actions of a step while a new machine replaces a node; see [`Entry::on_rejoin`].
    pub fn rejoin_actions<'a>(&'a self, step: &'a Step, choices: &Choices) -> Vec<&'a Entry> {
        let all = self.steps.iter().filter(|step| is_met(&step.when, choices)).flat_map(|step| &step.actions);
        let moved = all.filter(|entry| entry.on_rejoin.as_ref() == Some(&step.id));
        moved.chain(step.actions.iter().filter(|entry| entry.on_rejoin.is_none())).collect()
    }

    fn check(&self) -> Result<()> {
        let mut known: BTreeSet<&str> = BTreeSet::new();
        for step in &self.steps {
            for need in &step.needs {
                if !known.contains(need.as_str()) {
                    bail!("step {}: it needs {need}, which is not an earlier step", step.id);
                }
            }
            if !known.insert(&step.id) {
                bail!("step {}: there are two steps with this id", step.id);
            }
            when::check(&step.when).with_context(|| format!("step {}", step.id))?;
            for (index, entry) in step.actions.iter().enumerate() {
                when::check(&entry.when).with_context(|| format!("step {}: actions[{index}]", step.id))?;
                if let Some(id) = entry.on_rejoin.as_ref().filter(|id| self.step(id).is_none()) {
                    bail!("step {}: actions[{index}]: on_rejoin: there is no step {id}", step.id);
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_step_is_there_in_order() {
        let catalog = Catalog::load(None).expect("embedded steps parse");
        let ids: Vec<&str> = catalog.steps.iter().map(|step| step.id.as_str()).collect();
        assert_eq!(
            ids,
            [
                "system-disks",
                "system-files",
                "system-start",
                "prepare",
                "addresses",
                "hosts",
                "network",
                "encryption",
                "partition",
                "xen",
                "xen-boot",
                "watchdog",
                "drbd-module",
                "o2cb",
                "link-encryption",
                "drbd-resource",
                "drbd-sync",
                "drbd-promote",
                "mkfs",
                "mount",
                "ssh-keys",
                "witness",
                "program",
                "messaging",
                "cib-bootstrap",
                "stonith",
                "boot",
                "shutdown-limits",
                "vms",
                "alerts",
                "backups",
                "order",
                "health",
                "firewall",
                "copies",
                "move-proof",
                "ups",
                "web",
                "system-unlock",
                "verify"
            ]
        );
    }
}
