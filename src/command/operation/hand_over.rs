//! Hands the rest of a command over to the peer, because hapair can't watch the reboot of the node that it runs on.

use std::time::Duration;

use anyhow::{Context as _, Result};

use super::Options;
use crate::command::{print_json, print_message};
use crate::exit;
use crate::node::{At, Cmd};
use crate::run::config::store::FOLDER;
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::setup::Setup;
use crate::run::{audit, lock};
use crate::ui::report::Format;

const SCRIPT: &str = include_str!("hand_over.sh");
const LOG: &str = "/var/lib/hapair/handover.log";
const POLL_INTERVAL: Duration = Duration::from_secs(3);

/// The error that ends a sequence's stages when the next node to work on is the one that hapair runs on.
#[derive(Debug)]
pub(super) struct HandOverNeeded;

impl std::fmt::Display for HandOverNeeded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("hapair itself runs on this node, and would not see it come back")
    }
}

impl std::error::Error for HandOverNeeded {}

/// Checks that the peer of `here` can continue the command.
pub(in crate::command) fn check(setup: &Setup, here: At) -> Result<(), Failure> {
    let [name, peer] = [here, here.peer()].map(|at| setup.answers.names()[at]);
    let pair = setup.connect_available_read_only().map_err(|error| failed(None, format!("{error:#}"), ""))?;
    let read = Cmd::read_sh(r#"[ -d "$1" ] && PATH=/usr/local/bin:$PATH hapair build"#, [FOLDER]);
    if pair.at(here.peer()).exec(&read).map_err(|lost| unreachable(peer, &lost))?.ok() {
        return Ok(());
    }
    let what = format!("{HandOverNeeded}; {peer} can't take over, since it lacks hapair or the pair's configuration");
    Err(refused(Some(name), what, "run hapair install first, or run this from a third machine"))
}

/// Starts hapair with the arguments `words` on the peer, and relays its output for as long as this node is up. Returns
/// the peer's exit code.
pub(in crate::command) fn run(setup: &Setup, words: &[&str], options: &Options<'_>) -> Result<u8> {
    let here = setup.local().context("hapair runs on neither node")?;
    let pair = setup.connect(true)?;
    let (name, peer) = (setup.answers.names()[here], pair.at(here.peer()));
    let format = if options.format == Format::Json { "json" } else { "text" };
    let (author, id) = (lock::author(), audit::current_id());
    let ignored = setup.ignore.iter().flat_map(|check| ["--ignore", check]);
    let start =
        ["start", &author, &id].into_iter().chain(words.iter().copied()).chain(["--format", format]).chain(ignored);
    let started = peer.exec(&Cmd::write_sh(SCRIPT, start)).map_err(|lost| unreachable(&peer.name, &lost))?;
    if !started.ok() {
        let what = format!("it can't take over the turn of {name}: {}", started.errors().trim());
        return Err(failed(Some(&peer.name), what, &format!("run there: hapair {}", words.join(" "))).into());
    }
    print_message(&format!(
        "It is the turn of {name}, where this runs, so {0} takes over. Your session here ends when {name} restarts; to see the rest, on {0}: tail -f {LOG}",
        peer.name
    ));
    let mut shown = 0;
    while !options.cancel.requested() {
        std::thread::sleep(POLL_INTERVAL);
        let follow = Cmd::read_sh(SCRIPT, ["follow", &(shown + 1).to_string()]);
        let output = peer.exec(&follow).map_err(|lost| unreachable(&peer.name, &lost))?;
        let mut lines = output.stdout.split_inclusive(|byte| *byte == b'\n');
        let state = String::from_utf8_lossy(lines.next().unwrap_or_default()).into_owned();
        for line in lines.filter(|line| line.ends_with(b"\n")) {
            shown += line.len();
            let line = String::from_utf8_lossy(line);
            if options.format == Format::Json && line.starts_with('{') {
                print_json(&line)?;
            } else {
                print_message(line.trim_end());
            }
        }
        if let Some(code) = state.strip_prefix("ended") {
            return Ok(code.trim().parse().unwrap_or(exit::STEP_FAILED));
        }
    }
    print_message(&format!("{} goes on by itself; to stop it, there: systemctl stop hapair-handover", peer.name));
    Ok(exit::INTERRUPTED)
}
