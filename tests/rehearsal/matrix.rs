//! The rehearsal with the faults and proofs that only this project needs: `tests/rehearsal/run --help`.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Context, Result};
use clap::Parser;
use hapair::answers::{LabProfile, Layout};
use hapair::command::check::CheckReport;
use hapair::command::print_message;
use hapair::drill::Part;
use hapair::exit;
use hapair::lab::absence::{self, Loss};
use hapair::lab::proof::ProofContext;
use hapair::lab::scenario::{self, Scenario};
use hapair::lab::times::Times;
use hapair::lab::{self, Options};
use hapair::plan::step::Catalog;
use hapair::run::setup::{GlobalOptions, Setup};

use crate::faults::{self, Fault};
use crate::process_lists::ProcessLists;
use crate::{by_hand, disks, drilled, finished, guests, imported, mixed_up, on_node, step_ranges, undone};

/// The variable that contains the options, one per line, because the test harness consumes the command line.
pub(crate) const OPTIONS: &str = "REHEARSAL_OPTIONS";

/// `hapair rehearse`, with faults and further proofs
#[derive(Debug, Parser)]
#[command(name = "tests/rehearsal/run", no_binary_name = true)]
struct Matrix {
    #[command(flatten)]
    lab: Options,
    /// After the install, lose a node for a while in this way; the pair has to keep working [default: power]
    #[arg(long, value_enum, value_name = "HOW", num_args = 1.., value_delimiter = ',')]
    away: Vec<Loss>,
    /// How long the node stays away at least, in seconds [default: 200 with OCFS2, else until the VM runs again]
    #[arg(long, value_name = "SECONDS")]
    away_for: Option<u64>,
    /// Leave out the proofs in which one node or both are lost
    #[arg(long, conflicts_with = "away")]
    no_outage: bool,
    /// Inject faults during the install, and resume it each time
    #[arg(long, value_enum, value_name = "FAULT", conflicts_with = "load")]
    fault: Option<Fault>,
    /// Inject faults in these steps only; FIRST..END stops before END, and either may be left out
    #[arg(long, requires = "fault", value_name = "ID", num_args = 1.., value_delimiter = ',')]
    fault_in: Vec<String>,
    /// Cut the power of both machines while dpkg works, once in each of these steps
    #[arg(long, requires = "with_apt", value_name = "ID", value_delimiter = ',')]
    #[arg(conflicts_with_all = ["fault", "by_hand", "on_node", "load"])]
    cut_dpkg_in: Vec<String>,
    /// First install with the BMCs of the two nodes swapped: the fencing proof must detect that
    #[arg(long, conflicts_with = "load")]
    swap_bmcs: bool,
    /// First build the pair by hand, with the printed script and the keys that earlier releases printed
    #[arg(long, conflicts_with_all = ["fault", "swap_bmcs", "on_node", "load"])]
    by_hand: bool,
    /// Run the install on the first machine itself: it resumes by itself after each boot of that machine
    #[arg(long, conflicts_with_all = ["fault", "swap_bmcs", "load"])]
    on_node: bool,
    /// Run `hapair vm` commands on the running pair: add and remove VMs, take snapshots, grow disks
    #[arg(long)]
    in_use: bool,
    /// After the proofs: undo everything, install again, and prove the result again
    #[arg(long)]
    undo: bool,
    /// After the install: run the drill, either all of it or the named parts
    #[arg(long, value_name = "NAME", value_enum, num_args = 0.., value_delimiter = ',')]
    drill: Option<Vec<Part>>,
    /// Write the drill's report to this file
    #[arg(long, value_name = "FILE.html")]
    drill_report: Option<PathBuf>,
    #[command(flatten)]
    global_options: GlobalOptions,
}

/// The hapair under test: the built binary, or `$PROGRAM`, a copy that a concurrent build can't replace.
pub(crate) fn program() -> PathBuf {
    std::env::var_os("PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_hapair").into()).into()
}

#[test]
#[ignore = "tests/rehearsal/run and the other tests start it"]
fn driver() -> Result<()> {
    let mut matrix = Matrix::parse_from(std::env::var(OPTIONS).context("run tests/rehearsal/run")?.lines());
    let catalog = Catalog::load(matrix.global_options.steps_dir.as_deref())?;
    matrix.fault_in = step_ranges::expand(&catalog, &matrix.fault_in)?;
    matrix.cut_dpkg_in = step_ranges::expand(&catalog, &matrix.cut_dpkg_in)?;
    // The images of `--in-use` contain test patterns, not an operating system.
    let lab = matrix.in_use.then_some(LabProfile::StandIn).or(matrix.global_options.lab);
    let code = lab::run(&matrix.lab, GlobalOptions { lab, ..matrix.global_options.clone() }, &matrix).unwrap_or_else(
        |error| {
            print_message(&format!("{error:#}"));
            exit::STEP_FAILED
        },
    );
    std::process::exit(code.into())
}

impl Scenario for Matrix {
    fn program(&self) -> Option<PathBuf> {
        Some(program())
    }

    fn install(&self, stage: &mut ProofContext<'_>, times: &mut Times) -> Result<u8> {
        // Not on emulated machines: there, scanning takes the processor time that the cluster's monitors need.
        let scan = stage.lab.engine() == "uml" && self.lab.load.is_none();
        let lists = scan.then(|| ProcessLists::watch(stage.setup, &stage.lab.bmcs())).transpose()?;
        if self.swap_bmcs {
            mixed_up::prove(stage)?;
            stage.reconnect()?;
        }
        let began = Instant::now();
        if self.on_node {
            on_node::install(stage)?;
            times.add("install, on the machine itself", began);
        } else if let Some(fault) = self.fault {
            faults::run(stage, fault, &self.fault_in, &["install"])?;
        } else if !self.cut_dpkg_in.is_empty() {
            faults::dpkg::install(stage, &self.cut_dpkg_in)?;
        } else if self.by_hand {
            by_hand::build(stage)?;
            times.add("the pair, built by hand", began);
            stage.hapair.run_ok(&["install"], stage.cancel)?;
            stage.reconnect()?;
            by_hand::restart_vm(stage)?;
        } else {
            let code = self.lab.install(stage, times)?;
            if code != exit::DONE {
                return Ok(code);
            }
        }
        lists.map_or(Ok(()), ProcessLists::prove)?;
        Ok(exit::DONE)
    }

    fn prove(&self, stage: &mut ProofContext<'_>, times: &mut Times) -> Result<()> {
        if let Some(only) = &self.drill {
            let began = Instant::now();
            drilled::run(only, self.drill_report.clone(), self.lab.format, stage)?;
            times.add("drill", began);
            // The proofs have to hold for the pair as the drill left it.
            stage.reconnect()?;
        }
        let mut guest = scenario::health_and_move(stage, times)?;
        let answers = &stage.setup.answers;
        if self.in_use {
            let began = Instant::now();
            if let (Layout::DrbdPerVm, Some(vm)) = (answers.storage.layout, answers.vms.first()) {
                disks::prove(stage, &vm.name)?;
            }
            guests::prove(stage)?;
            imported::prove(stage)?;
            times.add("proof: `hapair vm` commands", began);
        }
        if !self.no_outage {
            scenario::outages(stage, &mut guest, &absence::wanted(&self.away, answers, self.away_for), times)?;
        }
        if self.undo {
            let killed = matches!(self.fault, Some(Fault::KillSteps | Fault::KillActions));
            undone::prove(stage, &mut guest, killed)?;
        }
        Ok(())
    }

    fn finish(&self, setup: &Setup, fresh: Option<&CheckReport>) -> Result<()> {
        fresh.map_or(Ok(()), |fresh| finished::prove_check(setup, fresh))?;
        finished::prove_plan(setup)
    }
}
