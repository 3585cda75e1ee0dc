//! The last pass of each proof, and whether that pass is still valid.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use anyhow::{Context, Result};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::catalogue::{Catalogue, Proof};
use crate::checkout::Checkout;

pub(crate) const FILE: &str = "tests/passes.yaml";

/// Passes expire, because no list of inputs is complete and Debian's packages change too.
const EXPIRY: SignedDuration = SignedDuration::from_hours(90 * 24);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Pass {
    pub(crate) commit: String,
    pub(crate) date: Timestamp,
    pub(crate) seconds: u64,
    /// See [`Checkout::hash`].
    pub(crate) inputs: String,
}

impl fmt::Display for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}, {} min", self.date.strftime("%F"), self.commit, self.seconds.div_ceil(60))
    }
}

/// How stale a proof is; the stalest comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum State {
    NoRecord,
    Changed,
    Expired,
    Current,
}

impl State {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::NoRecord => "no record",
            Self::Changed => "inputs changed",
            Self::Expired => "expired",
            Self::Current => "current",
        }
    }
}

pub(crate) struct Passes(BTreeMap<String, Pass>);

impl Passes {
    pub(crate) fn load(root: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(root.join(FILE)).with_context(|| format!("reading {FILE}"))?;
        serde_yaml::from_str(&text).map(Self).context(FILE)
    }

    /// Replaces the record of a proof in the file.
    pub(crate) fn record(root: &Path, proof: &Proof, pass: Pass) -> Result<()> {
        let Self(mut all) = Self::load(root)?;
        all.insert(proof.name.clone(), pass);
        let text =
            format!("# Written by `make prove` when a proof passes. Do not edit.\n{}", serde_yaml::to_string(&all)?);
        std::fs::write(root.join(FILE), text).with_context(|| format!("writing {FILE}"))
    }

    pub(crate) fn get(&self, proof: &Proof) -> Option<&Pass> {
        self.0.get(&proof.name)
    }

    /// All proofs, sorted by state, then by the date of their pass, then in catalogue order.
    pub(crate) fn stalest_first<'a>(&self, catalogue: &'a Catalogue, checkout: &Checkout) -> Vec<(State, &'a Proof)> {
        let state = |proof: &Proof| match self.get(proof) {
            None => State::NoRecord,
            Some(pass) if pass.inputs != checkout.hash(proof) => State::Changed,
            Some(_) if checkout.uncommitted.iter().any(|file| proof.has_input(file)) => State::Changed,
            Some(pass) if Timestamp::now().duration_since(pass.date) > EXPIRY => State::Expired,
            Some(_) => State::Current,
        };
        let mut all: Vec<_> = catalogue.proofs.iter().map(|proof| (state(proof), proof)).collect();
        all.sort_by_key(|(state, proof)| (*state, self.get(proof).map(|pass| pass.date)));
        all
    }
}
