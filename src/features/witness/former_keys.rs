//! Revokes the SSH keys of a node's former machines on the witness.

use anyhow::Result;

use super::transport::UNREACHABLE;
use crate::answers::Answers;
use crate::command::former_keys::{AUTHORIZED, FormerKeys, checked, content, exec, removal};
use crate::command::print_message;
use crate::node::{At, Pair};

/// An unreachable witness is skipped with a warning.
pub(super) fn revoke(answers: &Answers, pair: &Pair, keys: &FormerKeys<'_>) -> Result<()> {
    let Some(first) = answers.witness.as_ref().map(|_| pair.at(At::First)) else { return Ok(()) };
    let (read, node) = (exec(first, &content(AUTHORIZED).on_witness())?, keys.node);
    let text = read.text();
    let there = keys.among(&text);
    if read.code == UNREACHABLE {
        let why = read.errors();
        print_message(&format!(
            "warning: {}; if its {AUTHORIZED} has a former key of {node}, remove that line",
            why.trim()
        ));
    } else if !there.is_empty() {
        checked("the witness", &exec(first, &removal(&there).on_witness())?)?;
        print_message(&format!("The witness no longer accepts the former SSH keys of {node}."));
    }
    Ok(())
}
