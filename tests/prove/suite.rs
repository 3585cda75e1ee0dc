//! Runs every test program that cargo builds. Many tests wait for something, so the programs run side by side.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::job;
use crate::summary::{Counts, Phase, Summary};

/// This program keeps every core busy, so it runs after the others. Beside it, the tests with a browser would take longer, and their
/// simulated pairs would use more processor time, because those pairs keep working while a test waits.
const RUNS_LAST: &str = "test soak";

/// Runs the test programs, and the shell `commands` in parallel with them. Only the output of failures is shown.
pub(crate) fn run(root: &Path, commands: &[String], summary: &mut Summary) -> Result<()> {
    let mut jobs = programs()?;
    println!("running {} test programs; their output goes to target/logs", jobs.len());
    jobs.extend(commands.iter().map(|command| (command.clone(), duct::cmd!("sh", "-ec", command))));
    let run = |(name, command): (String, duct::Expression)| -> Result<Phase> {
        let ended = job::run(root, &name, &command, false)?;
        let phase = Phase { name, seconds: ended.seconds, counts: Some(Counts::of(&ended)) };
        // The lines of the tests that have passed would bury the failures.
        let failures = ended.output.find("\nfailures:\n").map_or(&*ended.output, |start| &ended.output[start..]);
        println!("{}{phase}", if ended.success { "" } else { failures });
        Ok(phase)
    };
    let (last, first): (Vec<_>, Vec<_>) = jobs.into_iter().partition(|(name, _)| name == RUNS_LAST);
    std::thread::scope(|scope| {
        for jobs in [first, last] {
            let threads: Vec<_> = jobs.into_iter().map(|job| scope.spawn(move || run(job))).collect();
            for thread in threads {
                summary.phases.push(thread.join().expect("a job does not panic")?);
            }
        }
        Ok(())
    })
}

/// The test programs with their names. They are started without cargo, which would wait while clippy holds the build
/// lock.
fn programs() -> Result<Vec<(String, duct::Expression)>> {
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    let build = duct::cmd!(cargo, "build", "--quiet", "--tests", "--message-format=json-render-diagnostics");
    let program = |line: &str| {
        let built = serde_json::from_str::<Value>(line).ok().filter(|built| built["profile"]["test"] == true)?;
        let name = format!("{} {}", built["target"]["kind"][0].as_str()?, built["target"]["name"].as_str()?);
        Some((name, duct::cmd!(built["executable"].as_str()?)))
    };
    let mut programs: Vec<_> = build.read().context("building the tests")?.lines().filter_map(program).collect();
    ensure!(!programs.is_empty(), "cargo has named no test program");
    programs.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(programs)
}
