//! The variable `alerts`: what a node needs to check the pair by itself.

use clap::ValueEnum as _;
use serde_json::{Value, json};

use crate::answers::{Answers, LabProfile, Verify, written};
use crate::node::At;

/// Null without `alerts` in the answers.
pub(super) fn variables(answers: &Answers, at: At) -> Value {
    let Some(alerts) = &answers.alerts else { return Value::Null };
    let lab = answers.lab.as_ref().and_then(LabProfile::to_possible_value);
    json!({
        // Only users' own templates use this variable. Serializing the answers is not known to fail.
        "answers": written::text(&answers.for_monitoring(at.index())).unwrap_or_default(),
        "lab": lab.map(|lab| format!(" --lab {}", lab.get_name())).unwrap_or_default(),
        "verify": alerts.verify == Verify::Monthly && at == At::First,
    })
}
