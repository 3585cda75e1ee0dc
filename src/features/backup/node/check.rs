//! Checks the structure of the repositories, and reads a different tenth of their data each time.

use anyhow::{Result, bail};

use super::host::{self, Host};
use super::restic::{self, Restic};
use super::{busy, diagnose, note};
use crate::features::backup::protocol::RepositoryChoice;

const PARTS: u64 = 10;

/// The note that contains "TIME PART" of the last completed check.
pub(super) const CHECKED: &str = "backup-checked";

/// Checks the repositories, and records the outcome on both nodes.
pub(super) fn run(host: &Host, all: bool) -> Result<()> {
    let _busy = busy::keep_from_pruning(host, busy::READ)?;
    let part = note::read(CHECKED).split(' ').nth(1).and_then(|part| part.parse::<u64>().ok()).unwrap_or(0) % PARTS + 1;
    // Recorded damage is cleared only by a check that reads all data.
    let all = all || note::time("backup-damaged").is_some();
    let data = if all { "--read-data".to_owned() } else { format!("--read-data-subset={part}/{PARTS}") };
    let mut damage = Vec::new();
    for (which, key) in [(RepositoryChoice::First, "backup.repository"), (RepositoryChoice::Copy, "backup.copy")] {
        let Some(restic) = Restic::read("settings", which)? else { continue };
        // Try without restic's lock first, because the lock would block all backups for hours. Repeat a failed check
        // with the lock, because without it another machine's prune looks like damage.
        match restic
            .run(&["--no-lock", "check", &data])
            .or_else(|_| restic.retry_while_locked(|| restic.run(&["check", &data])))
        {
            Ok(_) => {}
            Err(error) if restic::error_matches(&error, diagnose::is_damaged) => {
                error.downcast_ref::<restic::Failed>().iter().for_each(|failed| host::log(failed.0.errors().trim()));
                damage.push(key);
            }
            Err(error) => return Err(error.context(key)),
        }
    }
    let (now, damage) = (host::now(), damage.join(" and "));
    note::write_on_both(host, CHECKED, &format!("{now} {part}"))?;
    note::write_on_both(
        host,
        "backup-damaged",
        &if damage.is_empty() { String::new() } else { format!("{now} {damage}") },
    )?;
    if !damage.is_empty() {
        bail!("restic has found damage in {damage}; \"A damaged repository\" in docs/backups.md says how to repair it");
    }
    Ok(())
}
