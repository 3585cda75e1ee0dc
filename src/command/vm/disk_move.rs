//! `hapair vm disk move`: moves a disk to another pool while the guest runs.

use anyhow::Result;

use super::definition::{self, Subject};
use super::query;
use crate::command::operation::sequence::Sequence;
use crate::command::operation::{Edit, Operation, Options, Runner};
use crate::exit;
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Moves the disk with this number, counted from 1, and returns the exit code. `next` has the answers with the new pool.
pub(super) fn run(setup: &Setup, next: &Setup, vm: &str, number: u32, pool: &str, options: &Options<'_>) -> Result<u8> {
    let command = format!("vm disk move {vm}");
    Sequence::run(setup, &command, &[], options, |options| {
        let code = copy(setup, &command, vm, number, pool, options)?;
        if code != exit::DONE || options.dry_run {
            return Ok(code);
        }
        // The backups' settings name the pool too. The plan needs a new survey, which finds the volumes in their new place.
        let runner = Runner::begin(next, &command, options)?;
        let (session, plan) = definition::plan(&runner, vm, Subject::Existing)?;
        let summary = format!("Disk {number} of {vm} is in the pool {pool}, and has two current copies.");
        let operation = Operation { summary: Box::new(|_| Ok(vec![summary])), ..Operation::new(plan, None) };
        runner.execute(&session, Operation { edit: Some(Edit::After(next)), ..operation })
    })
}

fn copy(setup: &Setup, command: &str, vm: &str, number: u32, pool: &str, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(setup, command, options)?;
    let session =
        runner.live(&Setup::connect_available, RequiredNodes::Both("a disk moves only while both nodes are up"))?;
    session.refuse_behind()?;
    session.refuse_restoring(vm)?;
    session.refuse_during_job(vm)?;
    let turns = query(&session, vm)?.move_disk(number - 1, pool).map_err(|it| refused(None, it.what, &it.next))?;
    let mut operation = Operation::load(setup, &turns[0])?;
    let mut second = Operation::load(setup, &turns[1])?.plan.steps;
    for it in &mut second {
        it.step.id.push_str("-peer");
    }
    operation.plan.steps.extend(second);
    operation.preview = Some(format!(
        "{vm} keeps running. While each node copies disk {number} from its peer, the disk has only one current copy: if that peer fails, \
         {vm} can't run until the peer is back."
    ));
    runner.execute(&session, Operation { summary: Box::new(|_| Ok(Vec::new())), ..operation })
}
