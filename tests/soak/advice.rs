//! Rule 4: an administrator who types what `hapair status` advises ends with a healthy pair.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use hapair::node::At;
use serde_json::Value;

use crate::lab::{Lab, NODES};
use crate::observe::until;

/// For each root-cause problem, the first advised command that changes something, and where to run it.
fn commands(status: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let causes = status["troubles"].as_array().into_iter().flatten().filter(|problem| problem["because"].is_null());
    causes
        .filter_map(|problem| {
            problem["mend"].as_array()?.iter().find(|remedy| !text(&remedy["risk"]).contains("read-only"))
        })
        .map(|remedy| (text(&remedy["on"]), text(&remedy["command"])))
        .collect()
}

/// Fails unless `status` advises this command of hapair.
pub(crate) fn expect(lab: &Lab, command: &str) -> Result<()> {
    let problems = lab.status()?["troubles"].take();
    if !problems.to_string().contains(&format!("hapair {command}")) {
        bail!("rule 4: status does not advise `hapair {command}`: {problems:#}");
    }
    Ok(())
}

/// Runs each command once, until the pair is healthy.
pub(crate) fn follow(lab: &Lab) -> Result<()> {
    let mut done = BTreeSet::new();
    until("a healthy pair", || {
        let status = lab.status()?;
        if status["healthy"] == true {
            return Ok(());
        }
        if let Some((on, command)) = commands(&status).into_iter().find(|advice| done.insert(advice.clone())) {
            let result = match command.strip_prefix("hapair ") {
                Some(words) => lab.hapair(words.split(" --answers").next().unwrap_or(words)),
                None => lab.ssh(if on == NODES[1] { At::Second } else { At::First }, &command),
            };
            eprintln!(
                "      advice, on {on}: {command}{}",
                result.map_or_else(|e| format!(": {e:#}"), |_| String::new())
            );
        }
        bail!("{:#}", status["troubles"])
    })
    .context("rule 4: the advice of status does not lead to a healthy pair")
}
