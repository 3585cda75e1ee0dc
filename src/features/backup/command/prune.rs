//! `hapair backup prune`: applies retention rules to a repository in which the nodes can't delete. The repository's
//! content is not trusted, so the rules come from the command line.

use anyhow::Result;
use clap::{ArgGroup, Args};
use serde_json::json;

use super::describe;
use crate::command::{print, print_json, print_message};
use crate::exit::WrongUsage;
use crate::features::backup::catalog::{SavedBackup, Snapshot, is_future};
use crate::features::backup::node::prune::expire;
use crate::features::backup::node::restic::Restic;
use crate::features::backup::node::retention::Policy;
use crate::ui::report::Format;

/// The repository and the rules.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("rules").required(true).multiple(true)))]
pub struct Request {
    /// The repository, in the form that restic on this machine accepts
    #[arg(long, value_name = "PLACE")]
    repository: String,
    /// The file that contains the repository's password [default: restic's own environment variables]
    #[arg(long, value_name = "FILE")]
    password_file: Option<String>,
    /// Prune only the backups of the pair with this name
    #[arg(long, value_name = "CLUSTER")]
    pair: Option<String>,
    /// Keep the latest COUNT backups
    #[arg(long, value_name = "COUNT", group = "rules")]
    keep_last: Option<u16>,
    /// Keep the last backup of each of COUNT days
    #[arg(long, value_name = "COUNT", group = "rules")]
    keep_daily: Option<u16>,
    /// Keep the last backup of each of COUNT weeks
    #[arg(long, value_name = "COUNT", group = "rules")]
    keep_weekly: Option<u16>,
    /// Keep the last backup of each of COUNT months
    #[arg(long, value_name = "COUNT", group = "rules")]
    keep_monthly: Option<u16>,
    /// Keep all backups of the last DAYS days, because an intruder on a node can add backups that push the real ones
    /// out
    #[arg(long, value_name = "DAYS", default_value_t = 14)]
    keep_within: u16,
}

/// Removes the expired backups and prints them.
///
/// # Errors
/// Exit code 2 if the rules keep nothing, 1 if the repository can't be used.
pub fn run(request: &Request, dry_run: bool, format: Format) -> Result<()> {
    let keep = [request.keep_last, request.keep_daily, request.keep_weekly, request.keep_monthly]
        .map(Option::unwrap_or_default);
    if keep == [0; 4] {
        return Err(
            WrongUsage("these rules would keep no backup at all; set one of them to 1 or more".to_owned()).into()
        );
    }
    let restic = Restic::elsewhere(&request.repository, request.password_file.as_deref());
    let policy = Policy { keep, within_days: request.keep_within, needed: Vec::new() };
    let is_meant = |snapshot: &Snapshot| request.pair.as_ref().is_none_or(|pair| *pair == snapshot.cluster);
    let [expired, all] = expire(&restic, &policy, is_meant, dry_run)?.map(|snapshots| SavedBackup::all(&snapshots));
    for saved in all.iter().filter(|saved| is_future(saved.time, jiff::Timestamp::now())) {
        print_message(&format!(
            "warning: this is dated in the future, so a clock is wrong or it is forged. {}",
            describe(saved)
        ));
    }
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"expired": expired})))?;
    } else {
        print(&expired.iter().map(|saved| format!("{}\n", describe(saved))).collect::<String>())?;
    }
    print_message(&format!(
        "{} of {} backups {}.",
        expired.len(),
        all.len(),
        if dry_run { "would be removed" } else { "removed" }
    ));
    Ok(())
}
