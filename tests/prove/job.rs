//! Runs a command with its output in `target/logs`.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

/// Variables of the calling make, which must not reach a make that a command starts.
const CALLER_VARIABLES: [&str; 6] = ["MAKEFLAGS", "MAKEOVERRIDES", "MAKELEVEL", "MINUTES", "NAME", "PART"];

pub(crate) struct Ended {
    pub(crate) success: bool,
    pub(crate) seconds: u64,
    pub(crate) output: String,
}

/// Runs the command to its end. With `follow`, its output is also shown as it comes.
pub(crate) fn run(root: &Path, name: &str, command: &duct::Expression, follow: bool) -> Result<Ended> {
    let folder = root.join("target/logs");
    let path = folder.join(format!("{}.log", name.replace([' ', '/'], "-")));
    // Use a file, not a pipe, because a process that the command leaves behind would keep a pipe open.
    let log = fs::create_dir_all(&folder).and_then(|()| File::create(&path));
    let log = log.with_context(|| format!("creating {}", path.display()))?;
    let mut written = File::open(&path)?;
    let command = CALLER_VARIABLES.iter().fold(command.dir(root), |command, name| command.env_remove(name));
    let began = Instant::now();
    let child = command.stdin_null().stderr_to_stdout().stdout_file(log).unchecked().start();
    let child = child.with_context(|| format!("starting {name}"))?;
    loop {
        let ended = child.try_wait()?;
        if follow {
            let mut new = Vec::new();
            written.read_to_end(&mut new)?;
            print!("{}", String::from_utf8_lossy(&new));
        }
        if let Some(ended) = ended {
            let output = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
            return Ok(Ended { success: ended.status.success(), seconds: began.elapsed().as_secs(), output });
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}
