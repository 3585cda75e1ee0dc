//! Lets tests run a command next to a simulated pair.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// The base answers, to which a test adds its VMs.
pub(crate) const ANSWERS: &str = include_str!("answers.yaml");

/// The simulator's path. Cargo builds no examples for `cargo test --test NAME`, so the Makefile builds the simulator
/// and passes its path in `SIMULATOR_PROGRAM`.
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

/// The hapair under test. Set `PROGRAM` to test another binary, such as a release build.
pub(crate) fn hapair() -> PathBuf {
    std::env::var_os("PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_hapair").into()).into()
}

/// A simulator command. Append the command to run as further arguments.
pub(crate) fn command(answers: &Path) -> Command {
    let mut command = Command::new(&*SIMULATOR);
    command.arg(hapair()).arg(answers);
    command
}
