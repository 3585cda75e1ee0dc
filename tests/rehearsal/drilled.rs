//! `hapair drill` on the throw-away machines.

use std::cell::RefCell;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use hapair::command::{drill, operation, print_message};
use hapair::drill::Part;
use hapair::drill::injector::{FaultInjector, Plug};
use hapair::lab::machines::{Lab, Link, Machine};
use hapair::lab::proof::ProofContext;
use hapair::run::setup::Setup;
use hapair::ui::report::Format;

/// Pulls cables and plugs for the drill: at the bridges, the BMCs and the power strips.
struct LabFaultInjector<'a> {
    lab: &'a mut dyn Lab,
    setup: &'a Setup,
}

impl FaultInjector for LabFaultInjector<'_> {
    fn can_unplug(&self) -> bool {
        true
    }

    fn set(&mut self, plug: Plug, up: bool) -> Result<()> {
        match plug {
            Plug::Links => [Link::Cluster, Link::Second].into_iter().try_for_each(|link| self.lab.set_link(link, up)),
            Plug::Bmcs => {
                self.lab.set_power_strips(up)?;
                Machine::BOTH.into_iter().try_for_each(|machine| self.lab.set_bmc(machine, up))
            }
        }
    }

    /// With fencing by SSH, powers a stopped machine on again, because there is no BMC to do so. A User-Mode Linux
    /// machine stops when its kernel panics.
    fn on_wait(&mut self) -> Result<()> {
        for machine in Machine::BOTH {
            if self.setup.answers.fencing.method.uses_ssh() && !self.lab.is_on(machine) {
                print_message(&format!(
                    "{} has stopped; switching it on",
                    self.setup.answers.nodes[machine.index()].name
                ));
                self.lab.power_on(machine)?;
            }
        }
        Ok(())
    }
}

/// Runs the drill on the machines.
pub(super) fn run(only: &[Part], report: Option<PathBuf>, format: Format, stage: &mut ProofContext<'_>) -> Result<()> {
    let ProofContext { lab, setup, cancel, .. } = stage;
    let ground = format!(
        "A rehearsal on two throw-away machines ({}): these times say nothing about a real pair.",
        lab.engine()
    );
    let hand = RefCell::new(LabFaultInjector { lab: &mut **lab, setup });
    let run = operation::Options {
        vm: None,
        dry_run: false,
        confirm: Some(setup.answers.cluster.clone()),
        format,
        cancel,
        resume: "make drill (a rehearsal always starts from scratch)".to_owned(),
        retry: None,
        sequence: None,
    };
    let code = drill::run(setup, &drill::Options { only, report, run, ground: Some(ground), hand: &hand })?;
    ensure!(code == hapair::exit::DONE, "the drill ended with exit code {code}");
    Ok(())
}
