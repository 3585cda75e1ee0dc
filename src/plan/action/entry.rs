//! An action as written in a step. Only the kinds that `kinds.rs` lists can be used there.

use anyhow::{Context as _, Result};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::kinds::{Action, KINDS};
use crate::plan::step::when::When;

/// What an entry is repeated for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Loop {
    /// Each virtual machine of the answers, as `vm`.
    Vms,
    /// Each disk of each virtual machine, as `volume`, with its VM as `vm`. `image` in `when` refers to the disk's
    /// image.
    Volumes,
    /// Each pool, the main pool included, as `pool`.
    Pools,
    /// Each bond of the answers, as `bond`.
    Bonds,
    /// Each bridge of the answers, as `network`.
    Networks,
    /// Each static address of the node, as `interface`. The node with fewer addresses gets empty entries for the rest.
    Interfaces,
    /// Each CD of each virtual machine, as `cd`, with its VM as `vm`.
    Cds,
}

/// An action as written in a step: exactly one kind, with its templates, and the answers for which it applies.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    /// Conditions on the answers or the platform under which the action runs.
    #[serde(default)]
    pub when: When,
    /// Repeats the action.
    #[serde(default, rename = "for")]
    pub each: Option<Loop>,
    /// While a new machine replaces a node of an existing cluster, the action runs at the start of this step instead of in its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_rejoin: Option<String>,
    /// Kind and fields.
    #[serde(flatten, deserialize_with = "one_kind")]
    action: Map<String, Value>,
}

/// Deserializes an action's kind and fields, and checks that the entry has exactly one kind.
fn one_kind<'de, D: Deserializer<'de>>(from: D) -> Result<Map<String, Value>, D::Error> {
    let mut action = Map::deserialize(from)?;
    if let Some(unknown) = action.keys().find(|kind| !KINDS.contains(&kind.as_str())) {
        return Err(D::Error::custom(format!("{unknown} is not a kind of action; known are {}", KINDS.join(", "))));
    }
    let kinds: Vec<&str> = action.keys().map(String::as_str).collect();
    match kinds.as_slice() {
        [] => return Err(D::Error::custom(format!("no action; known are {}", KINDS.join(", ")))),
        [_] => {}
        _ => {
            let (count, names) = (kinds.len(), kinds.join(", "));
            return Err(D::Error::custom(format!("{count} actions in one entry: {names}; each needs its own dash")));
        }
    }
    // The default of an omitted field may be a template. Insert such defaults, so that they are rendered like explicit
    // templates.
    let typed = typed(action.clone()).and_then(|action| Ok(serde_json::to_value(action)?));
    let typed = typed.map_err(|error| D::Error::custom(format!("{error:#}")))?;
    let fields = action.values_mut().next().and_then(Value::as_object_mut);
    let all = typed.as_object().and_then(|kinds| kinds.values().next()).and_then(Value::as_object);
    if let (Some(fields), Some(all)) = (fields, all) {
        for (name, value) in all.iter().filter(|(_, value)| value.as_str().is_some_and(|text| text.contains("{{"))) {
            fields.entry(name.as_str()).or_insert_with(|| value.clone());
        }
    }
    Ok(action)
}

fn typed(action: Map<String, Value>) -> Result<Action> {
    let kind = action.keys().next().cloned().unwrap_or_default();
    serde_json::from_value(Value::Object(action)).context(kind)
}

impl Entry {
    /// Whether the entry is an action of this kind.
    pub fn is(&self, kind: &str) -> bool {
        self.action.contains_key(kind)
    }

    /// The action, after `fill` has replaced its templates with values.
    ///
    /// # Errors
    /// When a field then has an invalid value.
    pub fn filled(&self, fill: &mut dyn FnMut(&mut Value) -> Result<()>) -> Result<Action> {
        let mut action = self.action.clone();
        if let Some(fields) = action.values_mut().next() {
            fill(fields)?;
        }
        typed(action)
    }

    /// Parses the action without rendering its templates, so typed fields that are templates don't have their real
    /// values.
    pub fn action(&self) -> Result<Action> {
        typed(self.action.clone())
    }
}
