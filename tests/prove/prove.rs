//! Runs the proofs of `tests/proofs.yaml` and records their passes; also runs the test programs for `make test`.
//! The Makefile and `.ci/run` start it, in the root of the repository.
#![allow(clippy::disallowed_methods, clippy::print_stdout, clippy::print_stderr)]

mod catalogue;
mod checkout;
mod job;
mod page;
mod passes;
mod runner;
mod suite;
mod summary;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};

use catalogue::Catalogue;
use checkout::Checkout;
use passes::Passes;
use runner::{Runner, Selection};
use summary::Summary;

#[derive(Parser)]
struct Cli {
    /// When the caller began to install packages and to build, as `date +%s` prints it
    #[arg(long, global = true)]
    began: Option<i64>,
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Run proofs, and record those that pass
    Run(Selection),
    /// List the proofs, the stalest first
    List,
    /// Write docs/proofs.md
    Page,
    /// Run all test programs side by side
    Suite {
        /// Shell commands to run beside them
        commands: Vec<String>,
    },
}

fn main() -> ExitCode {
    match run(Cli::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("prove: {error:#}");
            ExitCode::from(2)
        }
    }
}

/// Returns whether everything that ran has passed.
fn run(cli: Cli) -> Result<bool> {
    let root = &std::env::current_dir()?;
    let mut summary = Summary::new(cli.began);
    match cli.task {
        Task::List => return list(root).map(|()| true),
        Task::Page => return page::write(root, &Catalogue::load(root)?).map(|()| true),
        Task::Suite { commands } => suite::run(root, &commands, &mut summary)?,
        Task::Run(selection) => {
            let catalogue = &Catalogue::load(root)?;
            let is_set = |name: &&String| std::env::var_os(name).is_some_and(|value| !value.is_empty());
            let altered_by = catalogue.variables.iter().find(is_set).map(String::as_str);
            Runner { root, catalogue, altered_by }.run(&selection, &mut summary)?;
        }
    }
    println!("\n{summary}");
    Ok(summary.total().failed == 0)
}

fn list(root: &Path) -> Result<()> {
    let (catalogue, passes) = (Catalogue::load(root)?, Passes::load(root)?);
    for (state, proof) in passes.stalest_first(&catalogue, &Checkout::read(root)?) {
        let pass = passes.get(proof).map(ToString::to_string).unwrap_or_default();
        println!("{:24} {:3} min  {:17} {pass}", proof.name, proof.minutes, state.label());
    }
    Ok(())
}
