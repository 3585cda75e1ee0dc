//! Runs every test program that cargo builds. Many tests wait for something, so the programs run side by side.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::job;
use crate::summary::{Counts, Phase, Summary};

/// These run after the others, which run a node's scripts on this machine, and would find a simulated `corosync` among its processes.
const WITH_SIMULATED_PAIRS: [&str; 2] = ["test program", "test soak"];

/// `commands` are shell commands that run beside the programs. Only the output of what fails is shown.
pub(crate) fn run(root: &Path, commands: &[String], summary: &mut Summary) -> Result<()> {
    let jobs = programs()?;
    println!("running {} test programs; their output goes to target/logs", jobs.len());
    let run = |(name, command): (String, duct::Expression)| -> Result<Phase> {
        let ended = job::run(root, &name, &command, false)?;
        let phase = Phase { name, seconds: ended.seconds, counts: Some(Counts::of(&ended)) };
        println!("{}{phase}", if ended.success { "" } else { &ended.output });
        Ok(phase)
    };
    let side_by_side = |jobs: Vec<_>| {
        std::thread::scope(|scope| {
            let threads: Vec<_> = jobs.into_iter().map(|job| scope.spawn(move || run(job))).collect();
            threads.into_iter().map(|thread| thread.join().expect("a job does not panic")).collect::<Result<Vec<_>>>()
        })
    };
    let (last, first) = jobs.into_iter().partition(|(name, _)| WITH_SIMULATED_PAIRS.contains(&name.as_str()));
    std::thread::scope(|scope| {
        let commands = commands.iter().map(|command| (command.clone(), duct::cmd!("sh", "-ec", command)));
        let beside = scope.spawn(|| side_by_side(commands.collect()));
        summary.phases.extend(side_by_side(first)?);
        summary.phases.extend(side_by_side(last)?);
        summary.phases.extend(beside.join().expect("a job does not panic")?);
        Ok(())
    })
}

/// Each with its name. They are started without cargo, which would wait while clippy holds its lock.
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
