//! Rebuilds when a step, a template or a page is added or removed: the folders are embedded in the binary, and
//! the embedding macro alone does not notice a new file. Gives `--version` its words.

// Built before there is a node or a transport.
#![allow(clippy::disallowed_methods)]

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=steps");
    println!("cargo::rerun-if-changed=templates");
    println!("cargo::rerun-if-changed=src/web");
    println!("cargo::rerun-if-changed=build.rs");
    let version = std::env::var("CARGO_PKG_VERSION").unwrap_or_default();
    let words = commit().map_or_else(|| version.clone(), |commit| format!("{version} ({commit})"));
    println!("cargo::rustc-env=HAPAIR_VERSION={words}");
}

/// The commit that a release is built from, with `-dirty` where a file differs from it; `None` where that can't be told: in an
/// unpacked tarball, or without git. A build for tests has none, or each commit would build all of them anew.
fn commit() -> Option<String> {
    // A tarball may lie in somebody else's repository.
    if std::env::var("PROFILE").ok()? != "release" || !Path::new(".git").exists() {
        return None;
    }
    for path in ["src", "Cargo.toml", "Cargo.lock"] {
        println!("cargo::rerun-if-changed={path}");
    }
    // The log of HEAD grows with each commit, HEAD itself only with another branch.
    for name in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["describe", "--always", "--dirty", "--exclude=*"])
}

fn git(words: &[&str]) -> Option<String> {
    let output = Command::new("git").args(words).env("GIT_OPTIONAL_LOCKS", "0").output().ok()?;
    let line = String::from_utf8(output.stdout).ok()?.trim().to_owned();
    (output.status.success() && !line.is_empty()).then_some(line)
}
