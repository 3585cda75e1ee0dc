//! The variable `quorum`.

use serde_json::{Value, json};

use crate::answers::{Answers, FencingMethod};
use crate::node::At;
use crate::pair::quorum::{Fencing, RESUME_SECONDS, Settings};

/// `handler` is the path of DRBD's fence handler.
pub(super) fn variables(answers: &Answers, at: At, handler: &str) -> Value {
    let (method, names, pace) = (&answers.fencing.method, answers.names(), answers.timeout_factor());
    let first = method
        .individual_methods()
        .first()
        .filter(|it| matches!(it, FencingMethod::Ipmi { .. } | FencingMethod::Agent { .. }));
    let level = if matches!(method, FencingMethod::Levels { .. }) { "1-" } else { "" };
    let fencing = Fencing {
        has_watchdog: method.watchdog().is_some(),
        devices: first.map(|_| [at, at.peer()].map(|at| format!("fence-{level}{}", names[at]))),
        device_seconds: first.map_or(0, FencingMethod::seconds_before_watchdog) * pace,
    };
    let settings = Settings {
        node: names[at].to_owned(),
        peer: names[at.peer()].to_owned(),
        is_first: at == At::First,
        is_single: answers.is_single(),
        pace,
        handler: handler.to_owned(),
        witness: answers.witness.as_ref().map(|_| fencing),
    };
    json!({"settings": format!("{:#}\n", json!(settings)), "resume_seconds": RESUME_SECONDS * pace})
}
