//! A library that User-Mode Linux needs so that a machine's power can be cut, and to run on the newest processors.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::lab::command;

/// Compiles the library that is preloaded into User-Mode Linux (`LD_PRELOAD`) in `folder`, and returns its path.
/// `tracer.c` explains what it does.
pub fn library(folder: &Path) -> Result<PathBuf> {
    let (source, library) = (folder.join("tracer.c"), folder.join("tracer.so"));
    fs::write(&source, include_str!("tracer.c")).with_context(|| format!("write {}", source.display()))?;
    let words = ["-O2", "-shared", "-fPIC", "-o"].map(Path::new);
    let words = words.into_iter().chain([library.as_path(), source.as_path()]).collect::<Vec<_>>();
    command::run("compile the library for User-Mode Linux", "cc", &words)?;
    Ok(library)
}
