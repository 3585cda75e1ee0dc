//! Loads an answers file and reports every problem at once, each with its line and column.

mod build;
mod correction;
mod design;
pub(super) mod disk_limit;
pub(crate) mod form;
pub(crate) mod net;
pub(crate) mod public_key;
pub(crate) mod read;
mod release;
pub(super) mod report;
pub(super) mod secret;
pub(crate) mod size;
mod typo;
pub(crate) mod value;

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{File, Metadata};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

pub use report::{Problem, Problems};

use super::design::Design;
use super::tree::{self, Node};
use super::{Answers, Secret};
use crate::encoding;
use read::Reader;
use secret::References;

pub(crate) use build::{HEARTBEAT, unsupported};

/// What to do with secrets that are given as `env:NAME` or `file:PATH`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Secrets {
    /// Resolve the references at once; a missing secret is a problem.
    Resolve,
    /// Keep `env:NAME` itself as the secret, for commands that need no nodes, such as `render`.
    Leave,
}

/// Answers, and warnings about them.
#[derive(Debug, Clone)]
pub struct Loaded {
    pub answers: Answers,
    /// Each warning starts with its position: `answers.yaml:3:1: ...`.
    pub warnings: Vec<String>,
    /// Paths of the secrets that come from the environment (`env:NAME`).
    pub from_environment: Vec<String>,
}

/// Why a file could not be loaded.
#[derive(Debug)]
pub enum LoadError {
    /// The file could not be read.
    Io(PathBuf, io::Error),
    /// The file's content is invalid.
    Problems(Problems),
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LoadError::Io(path, error) if error.kind() == io::ErrorKind::NotFound => {
                let path = path.display();
                write!(f, "there is no file {path}; to create it with the wizard: hapair ask --answers {path}")
            }
            LoadError::Io(path, error) => write!(f, "{}: {error}", path.display()),
            LoadError::Problems(problems) => problems.fmt(f),
        }
    }
}

// No source: the message already includes the system's error text.
impl std::error::Error for LoadError {}

/// Loads a file for a new pair. Referenced secrets are read from the environment and from paths relative to the file.
pub fn file(path: &Path, secrets: Secrets) -> Result<Loaded, LoadError> {
    let (source, is_open) = read(path)?;
    with_references(&source, path, secrets, &BTreeMap::new(), is_open, None)
}

/// Returns the text of a file, and whether other users can read the file. The file is read only once, so it may be a
/// pipe.
pub fn read(path: &Path) -> Result<(String, bool), LoadError> {
    let io = |error| LoadError::Io(path.to_owned(), error);
    let file = File::open(path).map_err(io)?;
    let open = others_can_read(&file.metadata().map_err(io)?);
    let mut bytes = Vec::new();
    // One byte more than allowed is enough to see that the file is too large.
    file.take(tree::LIMIT as u64 + 1).read_to_end(&mut bytes).map_err(io)?;
    let source = match encoding::decode(&bytes) {
        Ok(source) => source,
        // The limit cut a character in two. The file is too large anyway, and its size is all that is reported.
        Err(valid) if bytes.len() > tree::LIMIT && valid.len() + 4 > bytes.len() => " ".repeat(bytes.len()).into(),
        Err(valid) => return Err(LoadError::Problems(not_utf8_problem(path, &valid))),
    };
    Ok((source.into_owned(), open))
}

/// Loads a text as if it were the file `path`. References (`PATH` or `env:NAME`) are looked up in `kept` first, then on
/// this machine. `is_open` means that other users can read the text. `installed` is the pair's design, or `None` for a
/// new pair.
pub fn with_references(
    source: &str,
    path: &Path,
    secrets: Secrets,
    kept: &BTreeMap<String, Secret>,
    is_open: bool,
    installed: Option<Design>,
) -> Result<Loaded, LoadError> {
    let references =
        References { secrets, env: &environment, base: path.parent().unwrap_or(Path::new(".")), kept, typed: None };
    load(source, path, references, is_open, installed).map_err(LoadError::Problems)
}

/// Like [`with_references`], for a text that comes from a node. Such a text must not access this machine's files and variables,
/// so only the references in `typed` are resolved locally.
pub fn stored(
    source: &str,
    path: &Path,
    secrets: Secrets,
    kept: &BTreeMap<String, Secret>,
    typed: &[&str],
    installed: Option<Design>,
) -> Result<Loaded, LoadError> {
    let base = path.parent().unwrap_or(Path::new("."));
    load(source, path, References { secrets, env: &environment, base, kept, typed: Some(typed) }, false, installed)
        .map_err(LoadError::Problems)
}

/// Loads a text. `name` is the file name shown in messages, and `base` is the folder to which `file:PATH` is relative.
pub fn text(
    source: &str,
    name: &Path,
    base: &Path,
    env: &dyn Fn(&str) -> Option<String>,
    secrets: Secrets,
) -> Result<Loaded, Problems> {
    load(source, name, References { secrets, env, base, kept: &BTreeMap::new(), typed: None }, false, None)
}

/// Loads a text and resolves its secrets. `kept` contains the secrets that have not been written to a file yet, keyed
/// by the PATH of `file:PATH`.
///
/// # Errors
/// All problems in the text, including missing secrets.
pub fn with_unsaved_secrets(
    source: &str,
    name: &Path,
    base: &Path,
    kept: &BTreeMap<String, Secret>,
) -> Result<Loaded, Problems> {
    load(
        source,
        name,
        References { secrets: Secrets::Resolve, env: &environment, base, kept, typed: None },
        false,
        None,
    )
}

/// Reads a text file of at most 64 KiB, without its trailing line breaks. `path` may begin with `~`, or be relative to
/// `base`.
pub fn small_text(path: &str, base: &Path) -> Result<String, String> {
    References { secrets: Secrets::Resolve, env: &environment, base, kept: &BTreeMap::new(), typed: None }.file(path)
}

/// Reads the public SSH keys in a file, which must contain at least one.
///
/// # Errors
/// A message with the file's name and what the file contains instead of a key.
pub fn public_keys(path: &str) -> Result<Vec<String>, String> {
    let text = small_text(path, Path::new(".")).map_err(|why| format!("{path}: {why}"))?;
    let mut lines: Vec<(usize, &str)> =
        (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| !line.is_empty() && !line.starts_with('#')).collect();
    if lines.is_empty() {
        lines.push((1, ""));
    }
    let key = |(number, line): (usize, &str)| public_key::parse(line).map_err(|why| format!("{path}:{number}: {why}"));
    lines.into_iter().map(key).collect()
}

/// Converts a path typed by the user to the answers' `MACHINE:/path` form. A path without a machine refers to this
/// machine.
pub fn with_machine(typed: &str) -> String {
    let names_one =
        typed.split_once(':').is_some_and(|(machine, _)| !machine.contains('/') && !Path::new(typed).exists());
    match secret_file(typed, Path::new(".")) {
        Ok(path) if !names_one && !typed.is_empty() => format!("here:{}", path.display()),
        _ => typed.to_owned(),
    }
}

/// The absolute path of a secret that is given as `file:PATH`; `base` is the folder of the answers file.
///
/// # Errors
/// When PATH begins with `~` and the home directory is not known.
pub fn secret_file(path: &str, base: &Path) -> Result<std::path::PathBuf, String> {
    secret::absolute_path(path, &environment, base)
}

fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Whether the group or others can read a file.
fn others_can_read(metadata: &Metadata) -> bool {
    use std::os::unix::fs::PermissionsExt;
    metadata.permissions().mode() & 0o044 != 0
}

fn not_utf8_problem(path: &Path, before: &str) -> Problems {
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    let message = "the file is not UTF-8 text; give an answers file in YAML, saved as UTF-8";
    Problems {
        file: path.to_owned(),
        source: String::new(),
        list: vec![Problem { line, column, path: String::new(), message: message.to_owned(), missing: false }],
    }
}

/// `open` means that other users can read the text.
fn load(
    source: &str,
    name: &Path,
    references: References<'_>,
    open: bool,
    installed: Option<Design>,
) -> Result<Loaded, Problems> {
    let source = source.strip_prefix('\u{feff}').unwrap_or(source);
    let new = || Reader {
        problems: Vec::new(),
        warnings: Vec::new(),
        clear: Vec::new(),
        from_environment: Vec::new(),
        references,
        name,
        legacy: false,
        installed,
        is_single: false,
        names: [None, None],
        addresses: Vec::new(),
    };
    let mut tree = tree::parse(source);
    let mut reader = new();
    let answers = reader.tree(&tree);
    if !reader.problems.is_empty() {
        let slips = typo::find(source);
        if !slips.is_empty() {
            let mended = correction::parse(source, &slips).unwrap_or_default();
            reader = new();
            // If the repaired text still can't be parsed, the typos are the cause, and only they are reported.
            if mended.root.is_some() {
                reader.tree(&mended);
            }
            let at = |line: usize, column: usize| {
                slips.iter().any(|slip| (slip.flaw.at.line, slip.flaw.at.column) == (line, column))
            };
            reader.problems.retain(|problem| !at(problem.line, problem.column));
            for slip in &slips {
                reader.problem(slip.flaw.at, "", slip.flaw.message.as_str());
            }
            tree = mended;
        }
    }
    if open && !reader.clear.is_empty() {
        let which = reader.clear.join(", ");
        reader.warnings.push(format!(
            "{}: other users can read this file, and it contains a secret in clear text ({which}); \
             `chmod 600` it, or give the secret as env:NAME or file:PATH",
            name.display()
        ));
    }
    match answers {
        Some(answers) if reader.problems.is_empty() => {
            Ok(Loaded { answers, warnings: reader.warnings, from_environment: reader.from_environment })
        }
        _ => Err(report(source, name, tree.root.as_ref(), reader.problems)),
    }
}

fn report(source: &str, name: &Path, root: Option<&Node>, mut list: Vec<Problem>) -> Problems {
    list.sort_by_key(|problem| (problem.line, problem.column));
    list.dedup();
    let source = match root {
        _ if source.len() > tree::LIMIT => String::new(),
        Some(root) => {
            let mut ranges = Vec::new();
            report::secrets(root, "", &mut ranges);
            report::hide(source, &ranges)
        }
        None => report::hide_unparsed(source),
    };
    Problems { file: name.to_owned(), source, list }
}
