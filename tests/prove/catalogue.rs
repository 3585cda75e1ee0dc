//! The catalogue of proofs. The top of `tests/proofs.yaml` explains its keys.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

pub(crate) const FILE: &str = "tests/proofs.yaml";

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Catalogue {
    pub(crate) variables: Vec<String>,
    groups: BTreeMap<String, Vec<String>>,
    pub(crate) pairs: Vec<Pair>,
    pub(crate) proofs: Vec<Proof>,
    pub(crate) by_hand: Vec<String>,
    pub(crate) not_proved: Vec<String>,
}

/// A kind of machines on which proofs run.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Pair {
    pub(crate) name: String,
    pub(crate) title: String,
    pub(crate) about: String,
    inputs: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Proof {
    pub(crate) name: String,
    #[serde(default)]
    part_of: Vec<String>,
    pub(crate) claim: String,
    pub(crate) pair: String,
    pub(crate) command: String,
    /// After loading, this contains only paths, including the paths from the proof's groups, pair and command.
    pub(crate) inputs: Vec<String>,
    pub(crate) minutes: u64,
    pub(crate) shorter: Option<String>,
}

impl Catalogue {
    pub(crate) fn load(root: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(root.join(FILE)).with_context(|| format!("reading {FILE}"))?;
        let mut catalogue: Self = serde_yaml::from_str(&text).context(FILE)?;
        let mut names = BTreeSet::new();
        for proof in &mut catalogue.proofs {
            let name = &proof.name;
            ensure!(names.insert(name.clone()), "{FILE}: two proofs are named {name}; rename one");
            let pair = catalogue.pairs.iter().find(|pair| pair.name == proof.pair);
            let pair =
                pair.with_context(|| format!("{FILE}: {name} has the pair {}; take one of `pairs`", proof.pair))?;
            let expand = |input: &String| catalogue.groups.get(input).cloned().unwrap_or_else(|| vec![input.clone()]);
            let listed = proof.inputs.iter().chain(&pair.inputs).flat_map(expand);
            proof.inputs = listed.chain(files_named_in(&proof.command, root)).collect();
        }
        Ok(catalogue)
    }

    /// The proofs whose name, part, pair or command is one of these words, without duplicates and in the order of the
    /// words.
    pub(crate) fn named(&self, words: &[String]) -> Result<Vec<&Proof>> {
        let mut found: Vec<&Proof> = Vec::new();
        for word in words {
            let fits = |it: &&Proof| [&it.name, &it.pair, &it.command].contains(&word) || it.part_of.contains(word);
            ensure!(self.proofs.iter().any(|it| fits(&it)), "{FILE} has no proof {word}; `make proofs` lists them");
            for proof in self.proofs.iter().filter(fits) {
                if found.iter().all(|it| it.name != proof.name) {
                    found.push(proof);
                }
            }
        }
        Ok(found)
    }
}

/// The scripts, answers files and scenarios among the words of a command.
fn files_named_in(command: &str, root: &Path) -> Vec<String> {
    let path = |word: &str| match word.strip_prefix("tests/") {
        Some(_) => word.to_owned(),
        None => format!("tests/scenarios/{}", word.trim_end_matches("-killed")),
    };
    command.split([' ', '\n', '=', '\'', '"']).map(path).filter(|path| root.join(path).is_file()).collect()
}

/// Whether an input covers a file: `src/web` covers `src/web.rs` and everything in `src/web/`, and `steps/00*` covers
/// every path with that prefix.
pub(crate) fn covers(input: &str, file: &str) -> bool {
    match input.strip_suffix('*') {
        Some(start) => file.starts_with(start),
        None => file.strip_prefix(input).is_some_and(|rest| rest.is_empty() || rest.starts_with(['/', '.'])),
    }
}

impl Proof {
    pub(crate) fn has_input(&self, file: &str) -> bool {
        self.inputs.iter().any(|input| covers(input, file))
    }
}
