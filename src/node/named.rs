//! Reads whose outputs are looked up by name.

use std::collections::BTreeMap;
use std::ops::Index;

use super::{Cmd, Node, Output, TransportError};

/// Reads for one round trip, each with its name.
pub type Reads = Vec<(&'static str, Cmd)>;

/// The outputs of [`Reads`]. Indexing by the name of a read that was not made gives [`Output::NOT_RUN`].
#[derive(Debug, Clone, Default)]
pub struct Outputs(BTreeMap<&'static str, Output>);

impl Outputs {
    /// The output of a read, if it was made.
    pub fn get(&self, name: &str) -> Option<&Output> {
        self.0.get(name)
    }
}

impl Index<&str> for Outputs {
    type Output = Output;

    fn index(&self, name: &str) -> &Output {
        self.get(name).unwrap_or(Output::NOT_RUN)
    }
}

impl FromIterator<(&'static str, Output)> for Outputs {
    fn from_iter<T: IntoIterator<Item = (&'static str, Output)>>(outputs: T) -> Self {
        Self(outputs.into_iter().collect())
    }
}

impl Output {
    /// Placeholder for the output of a read that was not run.
    pub const NOT_RUN: &'static Output = &Output { code: -1, stdout: Vec::new(), stderr: Vec::new() };

    /// The first `N` outputs, for a pattern that names them. Those that are missing are [`Output::NOT_RUN`].
    pub fn leading<const N: usize>(outputs: &[Output]) -> [&Output; N] {
        std::array::from_fn(|read| outputs.get(read).unwrap_or(Output::NOT_RUN))
    }
}

impl Node {
    /// Runs these reads in one round trip.
    pub fn read_named(&self, reads: Reads) -> Result<Outputs, TransportError> {
        let (names, commands): (Vec<_>, Vec<_>) = reads.into_iter().unzip();
        Ok(names.into_iter().zip(self.read_all(&commands)?).collect())
    }
}
