//! The template variable `alerts`.

use serde_json::{Value, json};

use crate::answers::{Answers, Verify};
use crate::node::At;

/// Null without `alerts` in the answers.
pub(crate) fn variables(answers: &Answers, at: At) -> Value {
    let verifies = |verify: Verify| verify == Verify::Monthly && at == At::First;
    answers.alerts.as_ref().map_or(Value::Null, |alerts| json!({"verify": verifies(alerts.verify)}))
}
