//! The operations that have a button, as `buttons.yaml` lists them. The fields of their forms come from the command
//! line's definitions.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use serde::Deserialize;

/// Lists of names are separated by spaces.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Button {
    pub(super) id: String,
    /// The label of the button that runs the operation.
    pub(super) verb: String,
    /// The dialog's heading, if it differs from `verb`.
    pub(super) title: Option<String>,
    /// The words after `hapair`, with the flags that are always set.
    pub(super) command: String,
    /// The names of the leading arguments, which the page usually supplies. The first is the VM or the node.
    pub(super) given: String,
    /// The fields that are shown without expanding the form. If empty, all fields are shown.
    pub(super) usual: String,
    /// Options that the form omits, for example because another button covers them.
    pub(super) left_out: String,
    /// For `config set`: the section of the answers whose keys are the fields, instead of the command's options.
    pub(super) section: Option<String>,
    /// The name of a field for a secret that the command reads from standard input.
    pub(super) input: Option<String>,
    /// The label and the help of those fields for which the command line's words don't suit a form.
    pub(super) labels: BTreeMap<String, [String; 2]>,
    /// The sentences of the preview. Each is a template whose variables are the fields.
    pub(super) happens: String,
    pub(super) pauses: Option<String>,
    pub(super) lost: Option<String>,
}

pub(super) fn all() -> Result<Vec<Button>> {
    serde_yaml::from_str(include_str!("buttons.yaml")).context("buttons.yaml")
}
