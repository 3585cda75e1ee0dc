//! A machine becomes unreachable for a while in the middle of a command: its network is cut without notice, as when a switch restarts.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::watch::Watch;
use super::{both_back, end, wait};
use crate::faults::Fault;
use hapair::exit;
use hapair::lab::machines::Machine;
use hapair::lab::proof::ProofContext;

/// Seconds of an outage that is short enough to wait out, since TCP retransmits.
const SHORT: u64 = 5;
/// Seconds of an outage that is too long for the installer to wait out.
const LONG: u64 = 300;

/// How long the silence lasts; `None` for any other fault.
pub(super) fn seconds(fault: Fault) -> Option<u64> {
    match fault {
        Fault::Silence => Some(SHORT),
        Fault::LongSilence => Some(LONG),
        Fault::KillSteps | Fault::KillActions | Fault::Power => None,
    }
}

/// Waits until the silence, which has already begun, is over; restores the network in any case. Returns whether the run
/// has ended, and what it reported.
///
/// # Errors
/// When a run ends because of a short silence, or reports anything but an unreachable machine; and when a second run,
/// started during a long silence, doesn't end in the same way.
pub(super) fn wait_out(
    stage: &mut ProofContext<'_>,
    words: &[&str],
    run: &duct::Handle,
    watch: &mut Watch,
    machine: Machine,
    seconds: u64,
) -> Result<(bool, String)> {
    let began = Instant::now();
    let told = in_it(stage, words, run, watch, Duration::from_secs(seconds));
    // The silence lasts the full time, however early the run has ended.
    while told.is_ok() && !stage.cancel.requested() && began.elapsed() < Duration::from_secs(seconds) {
        std::thread::sleep(Duration::from_millis(100));
    }
    stage.lab.set_login(machine, true)?;
    let told = told?;
    if told.0 {
        both_back(stage)?;
    }
    Ok(told)
}

fn in_it(
    stage: &mut ProofContext<'_>,
    words: &[&str],
    run: &duct::Handle,
    watch: &mut Watch,
    limit: Duration,
) -> Result<(bool, String)> {
    let first = unreachable(wait(run, stage, limit)?, watch)?;
    let Some(first) = first else { return Ok((false, "the run continued".to_owned())) };
    if limit < Duration::from_secs(LONG) {
        bail!("a machine was unreachable for only {} s, but the run ended: {first}", limit.as_secs());
    }
    // A user who tries again at once gets the same message, without a long wait.
    watch.begin()?;
    let second = stage.hapair.spawn(words)?;
    match unreachable(wait(&second, stage, limit)?, watch)? {
        Some(_) => Ok((true, format!("exit {}: {first}; a second run said the same", exit::UNREACHABLE))),
        None => {
            end(&second)?;
            bail!("a run that was started while a machine was unreachable did not end")
        }
    }
}

/// Why a run has ended, if it ended because a machine is unreachable; `None` if it is still running, or done.
fn unreachable(code: Option<i32>, watch: &mut Watch) -> Result<Option<String>> {
    watch.query()?;
    match code {
        None => Ok(None),
        // The run happened to finish at that moment.
        Some(code) if code == i32::from(exit::DONE) => Ok(None),
        Some(code) if code == i32::from(exit::UNREACHABLE) => {
            Ok(Some(watch.failure.clone().unwrap_or_else(|| "it gave no reason in the journal".to_owned())))
        }
        Some(code) => bail!("exit {code}: {}", watch.failure.as_deref().unwrap_or("it gave no reason")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_silence_a_run_may_only_report_an_unreachable_machine() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("journal.jsonl");
        let mut watch = Watch::new(path.clone());
        std::fs::write(&path, "{\"event\":\"failed\",\"node\":\"node2\",\"what\":\"cannot be reached\"}\n").unwrap();
        assert_eq!(unreachable(None, &mut watch).unwrap(), None);
        assert_eq!(unreachable(Some(i32::from(exit::DONE)), &mut watch).unwrap(), None);
        let told = unreachable(Some(i32::from(exit::UNREACHABLE)), &mut watch).unwrap();
        assert_eq!(told.as_deref(), Some("node2: cannot be reached"));
        let other = unreachable(Some(i32::from(exit::STEP_FAILED)), &mut watch).unwrap_err().to_string();
        assert!(other.contains("node2: cannot be reached"), "{other}");
        assert!(seconds(Fault::Power).is_none() && seconds(Fault::LongSilence) > seconds(Fault::Silence));
    }
}
