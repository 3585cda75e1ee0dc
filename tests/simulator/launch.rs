//! For the tests: how to run something beside a simulated pair.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// To these a test adds its VMs.
pub(crate) const ANSWERS: &str = include_str!("answers.yaml");

/// Cargo builds no example for `cargo test --test NAME`. The Makefile has built it, and says where.
static SIMULATOR: LazyLock<PathBuf> = LazyLock::new(|| {
    std::env::var_os("SIMULATOR_PROGRAM").map_or_else(
        || {
            let built = Command::new(env!("CARGO")).args(["build", "--quiet", "--example", "simulator"]).status();
            assert!(built.unwrap().success(), "the simulator can't be built");
            Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("debug/examples/simulator")
        },
        PathBuf::from,
    )
});

/// `PROGRAM` names another one, such as a release build.
pub(crate) fn hapair() -> PathBuf {
    std::env::var_os("PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_hapair").into()).into()
}

/// Its further arguments are the command to run.
pub(crate) fn command(answers: &Path) -> Command {
    let mut command = Command::new(&*SIMULATOR);
    command.arg(hapair()).arg(answers);
    command
}
