//! Chooses proofs, runs them, and records those that pass on committed files.

use std::path::Path;
use std::time::Instant;

use anyhow::{Result, bail, ensure};
use jiff::{Timestamp, Unit};

use crate::catalogue::{Catalogue, Proof, covers};
use crate::checkout::Checkout;
use crate::passes::{self, Pass, Passes, State};
use crate::summary::{Counts, Phase, Summary};
use crate::{job, page};

/// The sources of hapair. If any of them has uncommitted changes, a proof has not tested the program of its commit.
const SOURCES: [&str; 5] = ["src", "steps", "templates", "Cargo", "build.rs"];

#[derive(clap::Args)]
pub(crate) struct Selection {
    /// Proofs to run one after the other, by name, part, pair or command [default: the stalest]
    pub(crate) names: Vec<String>,
    /// Without names: start only the proofs that are expected to finish within this time
    #[arg(long, default_value_t = 60)]
    pub(crate) minutes: u64,
    /// With names: if a proof is not expected to end within this time after `--began`, run its `shorter` proof instead
    #[arg(long, value_name = "MINUTES")]
    pub(crate) deadline: Option<u64>,
}

pub(crate) struct Runner<'a> {
    pub(crate) root: &'a Path,
    pub(crate) catalogue: &'a Catalogue,
    /// An environment variable that is set and makes the commands do something other than the catalogue claims.
    pub(crate) altered_by: Option<&'a str>,
}

impl Runner<'_> {
    /// A proof that fails does not stop the others.
    pub(crate) fn run(&self, selection: &Selection, summary: &mut Summary) -> Result<()> {
        let named = self.catalogue.named(&selection.names)?;
        if named.is_empty() {
            self.stalest(selection.minutes, summary)?;
        }
        for proof in named {
            let is_late = selection.deadline.is_some_and(|deadline| summary.minutes() + proof.minutes > deadline);
            let proof = match &proof.shorter {
                Some(shorter) if is_late => {
                    println!("== {} is left out, because it would not end in time; {shorter} runs instead", proof.name);
                    self.catalogue.named(std::slice::from_ref(shorter))?[0]
                }
                _ => proof,
            };
            summary.phases.push(self.prove(proof)?);
        }
        Ok(())
    }

    fn stalest(&self, minutes: u64, summary: &mut Summary) -> Result<()> {
        let began = Instant::now();
        let mut left = 0;
        let all = Passes::load(self.root)?.stalest_first(self.catalogue, &Checkout::read(self.root)?);
        for (_, proof) in all.into_iter().filter(|(state, _)| *state != State::Current) {
            if began.elapsed().as_secs() / 60 + proof.minutes <= minutes {
                summary.phases.push(self.prove(proof)?);
            } else {
                left += 1;
            }
        }
        println!("stale proofs that did not fit into {minutes} min: {left}; `make proofs` lists them");
        Ok(())
    }

    fn prove(&self, proof: &Proof) -> Result<Phase> {
        let name = &proof.name;
        println!("== {name}, about {} min: {}", proof.minutes, proof.command.trim_end());
        let before = self.committed(proof).inspect_err(|why| println!("== {name} will not be recorded: {why:#}"));
        let mut ended = job::run(self.root, name, &duct::cmd!("sh", "-ec", &proof.command), true)?;
        if ended.output.lines().any(|line| line == "running 0 tests") {
            println!("== {name}: a filter in its command matches no test; correct it in the catalogue");
            ended.success = false;
        }
        let counts = Counts::of(&ended);
        if counts.failed > 0 {
            println!("== {name} has FAILED");
        } else if let Err(why) = before.and_then(|before| self.record(proof, &before, ended.seconds)) {
            println!("== {name} has passed, but is not recorded: {why:#}");
        } else {
            println!("== {name} has passed; commit {} and {}", passes::FILE, page::FILE);
        }
        Ok(Phase { name: name.clone(), seconds: ended.seconds, counts: Some(counts) })
    }

    /// The checkout, or the reason why a pass would not be valid for its commit.
    fn committed(&self, proof: &Proof) -> Result<Checkout> {
        if let Some(variable) = self.altered_by {
            bail!("{variable} is set");
        }
        let checkout = Checkout::read(self.root)?;
        for file in &checkout.uncommitted {
            ensure!(!proof.has_input(file) && !SOURCES.iter().any(|it| covers(it, file)), "{file} is not committed");
        }
        Ok(checkout)
    }

    fn record(&self, proof: &Proof, before: &Checkout, seconds: u64) -> Result<()> {
        let inputs = before.hash(proof);
        ensure!(self.committed(proof)?.hash(proof) == inputs, "its inputs changed while it ran");
        let date = Timestamp::now().round(Unit::Second)?;
        Passes::record(self.root, proof, Pass { commit: before.commit.clone(), date, seconds, inputs })?;
        page::write(self.root, self.catalogue)
    }
}
