//! Triggers a rebuild when a step, a template or a page is added or removed: the folders are embedded in the binary,
//! and the embedding macro alone does not notice a new file. Also generates the text of `--version` and the build
//! identifier that `hapair build` prints, which is used to compare two builds.

// A build script has no node or transport to run commands through.
#![allow(clippy::disallowed_methods)]

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=steps");
    println!("cargo::rerun-if-changed=templates");
    println!("cargo::rerun-if-changed=src");
    println!("cargo::rerun-if-changed=Cargo.lock");
    println!("cargo::rerun-if-changed=build.rs");
    let version = std::env::var("CARGO_PKG_VERSION").unwrap_or_default();
    let words = commit().map_or_else(|| version.clone(), |commit| format!("{version} ({commit})"));
    println!("cargo::rustc-env=HAPAIR_VERSION={words}");
    let time = Path::new(".git").exists().then(|| git(&["log", "-1", "--format=%ct"])).flatten();
    let mut hash = DefaultHasher::new();
    std::env::var("PROFILE").unwrap_or_default().hash(&mut hash);
    for path in ["src", "steps", "templates", "Cargo.lock"] {
        add(Path::new(path), &mut hash);
    }
    println!("cargo::rustc-env=HAPAIR_BUILD={version} {} {:016x}", time.as_deref().unwrap_or("0"), hash.finish());
}

/// Hashes a file, or a folder recursively.
fn add(path: &Path, hash: &mut DefaultHasher) {
    let mut inside: Vec<_> = path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    inside.sort();
    (path, std::fs::read(path).ok()).hash(hash);
    for path in inside {
        add(&path, hash);
    }
}

/// The commit that a release is built from, with `-dirty` if a file differs from the commit. `None` in an unpacked
/// tarball or without git. Also `None` for non-release builds, because otherwise every commit would rebuild all tests.
fn commit() -> Option<String> {
    // Check for `.git` here, because a tarball may have been unpacked inside an unrelated repository.
    if std::env::var("PROFILE").ok()? != "release" || !Path::new(".git").exists() {
        return None;
    }
    println!("cargo::rerun-if-changed=Cargo.toml");
    // The reflog of HEAD changes with each commit; HEAD itself changes only when the branch is switched.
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
