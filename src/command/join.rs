//! The install of a second node that joins a node that was installed alone. The fencing is proved last, since the VMs
//! have to migrate for the proof.

use anyhow::{Result, ensure};

use super::operation::sequence::Sequence;
use super::operation::{Operation, Options, Runner};
use super::{print_message, prove};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::plan::operation::run_id;
use crate::plan::step::Step;
use crate::plan::{Plan, PlannedStep, single};
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Runs all steps of an install. The flag is true while the join is still in progress.
type Install<'a> = &'a dyn Fn(&Setup, &Options<'_>, bool) -> Result<u8>;

/// Returns the exit code.
pub(super) fn run(setup: &Setup, command: &str, options: &Options<'_>, install: Install<'_>) -> Result<u8> {
    let (answers, [first, second]) = (&setup.answers, setup.answers.names());
    let what = format!("a watchdog or a witness can't be set up on {first} while its guests have nowhere to go");
    let next = "join with a BMC or another fence agent, and change the fencing afterwards";
    ensure!(answers.witness.is_none() && !answers.fencing.method.needs_watchdog(), refused(None, what, next));
    let proves = !answers.fencing.skip_proof;
    print_message(&format!("{second} joins {first}, and gets a copy of each disk. The guests keep running."));
    if proves {
        print_message("Each node is then switched off once, after its guests have moved to the other.");
    }
    let mut unproved = setup.edited(setup.text()?, None)?;
    unproved.answers.fencing.skip_proof = true;
    Sequence::run(setup, command, &["install"], options, |options| {
        let mut code = exit::DONE;
        if !prove::is_begun(setup, &ClusterStatus::query(answers, &setup.connect(false)?)) {
            code = install(&unproved, options, true)?;
        }
        if code == exit::DONE && !options.dry_run && proves {
            code = prove::both_nodes(setup, options)?;
        }
        if code == exit::DONE && !options.dry_run {
            code = note_end(setup, command, options)?;
        }
        if code != exit::DONE || options.dry_run {
            return Ok(code);
        }
        // Install again, to apply the limits that are derived from the proofs' measurements.
        install(setup, options, false)
    })
}

fn note_end(setup: &Setup, command: &str, options: &Options<'_>) -> Result<u8> {
    let (runner, [first, second]) = (Runner::begin(setup, command, options)?, setup.answers.names());
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("a join is finished on both nodes"))?;
    let step = Step { id: "join".to_owned(), title: format!("Finish the join of {second}"), ..Step::default() };
    let plan =
        Plan { steps: vec![PlannedStep { step, skipped: None, actions: vec![single::joined()] }], hash: run_id() };
    runner.execute(&session, Operation::new(plan, Some(format!("{second} has joined {first}."))))
}
