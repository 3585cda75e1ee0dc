//! Reads the user's own steps and templates: `--steps-dir`, `--templates-dir`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, anyhow};

use crate::encoding;

/// Returns the path (relative to `dir`) and text of every file below `dir` whose name ends in `.extension`, sorted.
pub fn texts(dir: &Path, extension: &str) -> Result<Vec<(String, String)>> {
    let mut found = Vec::new();
    walk(dir, dir, extension, &mut found)?;
    found.sort();
    Ok(found)
}

fn walk(root: &Path, dir: &Path, extension: &str, found: &mut Vec<(String, String)>) -> Result<()> {
    for entry in fs::read_dir(dir).with_context(|| format!("reading the folder {}", dir.display()))? {
        let path = entry.with_context(|| format!("reading the folder {}", dir.display()))?.path();
        if path.is_dir() {
            walk(root, &path, extension, found)?;
        } else if path.extension().is_some_and(|ending| ending == extension) {
            let bytes = fs::read(&path).with_context(|| format!("reading {}", path.display()))?;
            let text = encoding::decode(&bytes).map_err(|valid| {
                anyhow!("{} is not UTF-8 text after its first {} bytes; save it as UTF-8", path.display(), valid.len())
            })?;
            let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().into_owned();
            found.push((name, text.into_owned()));
        }
    }
    Ok(())
}
