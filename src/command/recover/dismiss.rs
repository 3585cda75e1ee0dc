//! `hapair recover dismiss`: ends the report that a VM was forced off.

use anyhow::Result;
use serde_json::json;

use crate::command::operation::{Operation, Options, Runner};
use crate::command::vm::unknown;
use crate::plan::operation::Invocation;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Dismisses the report, and returns the exit code.
pub fn run(setup: &Setup, vm: &str, options: &Options<'_>) -> Result<u8> {
    setup.answers.vm(vm).ok_or_else(|| unknown(setup, vm))?;
    let runner = Runner::begin(setup, &format!("recover dismiss {vm}"), options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let operation = Operation::load(setup, &Invocation::new("recover-dismiss", json!({"vm": vm})))?;
    runner.execute(&session, operation.without(session.absent))
}
