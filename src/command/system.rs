//! What an install does around the steps that install the operating system: it waits for the servers, asks for a
//! one-time code, and arranges to continue after its own machine has rebooted.

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use anyhow::Result;
use console::Term;
use dialoguer::Input;

use super::print_message;
use crate::answers::{Connection, NodeAnswers, edit};
use crate::exit::{self, WrongUsage};
use crate::node::live::{self, Banner, Code};
use crate::node::target::Target;
use crate::node::{At, Cmd, TransportError, host_key};
use crate::run::cancel::Cancel;
use crate::run::continuation;
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::session::Session;
use crate::run::setup::Setup;
use crate::ui::report::style::Style;
use crate::ui::theme::Theme;

/// The environment variable with the one-time code, for a run without a terminal.
const CODE_VARIABLE: &str = "HAPAIR_CODE";
/// How long a server may take from power-on to an SSH login.
const BOOT_LIMIT: Duration = Duration::from_secs(20 * 60);
/// Longer than the time for which a failed connection is remembered.
const RETRY_INTERVAL: Duration = Duration::from_secs(6);

/// Waits for the nodes whose systems are being installed, and logs in with a code where necessary. The returned setup has
/// the host keys that codes have verified. Any other failure to connect is left to the install.
pub fn connect(mut setup: Setup, cancel: &Cancel) -> Result<Setup> {
    for at in At::BOTH {
        let node = setup.answers.nodes[at].clone();
        if !setup.awaits_system(&node) {
            continue;
        }
        setup = with_noted_key(setup, at)?;
        let is_refused = wait_for(&setup, at, cancel)?;
        let targets = [Some(&node.ssh), node.initial_ssh.as_ref()].into_iter().filter_map(|it| setup.target_of(it?));
        let needs_code = |target: &Target| Banner::of(target).is_some_and(|banner| banner.problem.is_none());
        if let Some(target) = targets.filter(|_| is_refused).find(needs_code) {
            log_in(&setup, &node, &target)?;
            setup = with_noted_key(setup, at)?;
        }
    }
    Ok(setup)
}

/// Waits for a node that is expected to boot. Returns whether the node's host key or the login was refused.
fn wait_for(setup: &Setup, at: At, cancel: &Cancel) -> Result<bool> {
    let (node, began) = (&setup.answers.nodes[at], Instant::now());
    let mut is_told = false;
    loop {
        let is_refused = match setup.try_logins()?[at] {
            None => return Ok(false),
            Some(TransportError::Unreachable(_) | TransportError::Dropped(_)) => false,
            Some(_) => true,
        };
        // Only a second attempt counts. A server that came up during the first attempt has not been recognized by its
        // disks, and a failure at the first of two addresses hides a live system at the second.
        if is_refused || node.initial_ssh.as_ref().and_then(|it| Banner::of(&setup.target_of(it)?)).is_some() {
            std::thread::sleep(RETRY_INTERVAL);
            return Ok(setup.try_logins()?[at].is_some());
        }
        if setup.noted_live_system(node).is_none() || began.elapsed() > BOOT_LIMIT {
            print_message(&format!(
                "{}: if the server runs from hapair's image, its console shows its addresses, or why it has none",
                node.name
            ));
            return Ok(false);
        }
        if cancel.requested() {
            return Err(
                Failure::new(exit::INTERRUPTED, Some(&node.name), "interrupted while waiting".to_owned(), "").into()
            );
        }
        if !std::mem::replace(&mut is_told, true) {
            print_message(&format!(
                "waiting for {} to boot, for up to {} minutes",
                node.name,
                BOOT_LIMIT.as_secs() / 60
            ));
        }
        std::thread::sleep(RETRY_INTERVAL);
    }
}

/// Logs in to a live system with the code from its console, and notes its host key.
pub(super) fn log_in(setup: &Setup, node: &NodeAnswers, target: &Target) -> Result<()> {
    let failure = |what: String, next: &str| Failure::new(exit::UNREACHABLE, Some(&node.name), what, next);
    let code = match std::env::var(CODE_VARIABLE) {
        Ok(typed) => Code::parse(&typed).map_err(|why| WrongUsage(format!("{CODE_VARIABLE}: {why}")))?,
        Err(_) if std::io::stdin().is_terminal() => {
            print_message(&format!("{} runs from hapair's image. Type the one-time code from its console:", node.name));
            let theme = Theme::new(Style::detect());
            let input =
                Input::<String>::with_theme(&theme).validate_with(|typed: &String| Code::parse(typed).map(drop));
            Code::parse(&input.report(false).interact_on(&Term::stderr())?).map_err(WrongUsage)?
        }
        Err(_) => {
            let what = "the server runs from hapair's image, and needs the one-time code from its console".to_owned();
            return Err(failure(what, &format!("run this command on a terminal, or set {CODE_VARIABLE}")).into());
        }
    };
    crate::run::state::make(&setup.state)?;
    let key = live::log_in(target, &code).map_err(|error| failure(format!("{error:#}"), "repeat the command"))?;
    // The installed system keeps the key, perhaps at another address.
    if let Some(later) = setup.target(node) {
        host_key::replace(&later, &key).map_err(|lost| unreachable(&node.name, &lost))?;
    }
    setup.note_live_system(node, &key.fingerprint)
}

/// Returns the setup with the host key that a code has verified, in this run or an earlier one.
pub(super) fn with_noted_key(setup: Setup, at: At) -> Result<Setup> {
    let node = &setup.answers.nodes[at];
    let is_new = |noted: &String| !noted.is_empty() && Some(noted) != node.host_key.as_ref();
    let Some(fingerprint) = setup.noted_live_system(node).filter(is_new) else { return Ok(setup) };
    let text = edit::set(setup.text()?, &format!("nodes[{}].host_key", at.index()), &fingerprint)?;
    Ok(Setup { warnings: setup.warnings.clone(), ..setup.edited(&text, None)? })
}

/// Prepares for the reboots of the live systems. `continuation` is the result of [`continuation`].
pub(super) fn begin(session: &Session<'_>, continuation: Option<&Cmd>) -> Result<()> {
    let setup = session.setup;
    for at in session.survey.found.live.iter().copied() {
        let (answers, node) = (&setup.answers.nodes[at], session.pair.at(at));
        if answers.ssh != Connection::Local {
            setup.note_live_system(answers, &setup.noted_live_system(answers).unwrap_or_default())?;
        } else if let Some(cmd) = continuation {
            // The step `system-files` copies the unit, so that the install also continues after a power failure.
            let output = node.exec(cmd).map_err(|lost| unreachable(&node.name, &lost))?;
            anyhow::ensure!(
                output.ok(),
                failed(Some(&node.name), output.errors(), "correct that, and repeat the command")
            );
        }
    }
    Ok(())
}

/// If hapair runs on a live system, returns the command that writes the unit that continues the install.
pub(super) fn continuation(session: &Session<'_>) -> Result<Option<Cmd>> {
    let setup = session.setup;
    let Some(at) = setup.local().filter(|at| session.survey.facts[*at].is_live) else { return Ok(None) };
    let node = session.pair.at(at);
    let mut needed = [std::env::current_dir()?, setup.state.clone()].into_iter().chain(setup.file().map(Into::into));
    if let Some(path) = needed.find(|path| !path.canonicalize().is_ok_and(|path| path.starts_with("/root"))) {
        let what = format!("{} would be lost at the reboot: the new system gets only /root", path.display());
        return Err(refused(Some(&node.name), what, "move the answers file to /root, and run the command there").into());
    }
    if let Some(name) = setup.from_environment.first() {
        let what = format!("{name} comes from an environment variable, which is gone after the reboot");
        return Err(refused(Some(&node.name), what, "give the secret as file:PATH, in /root").into());
    }
    let mut words = vec!["install".to_owned(), "--continue-after-reboot".to_owned()];
    words.extend(setup.config()?.options.iter().cloned());
    words.extend(setup.ignore.iter().map(|check| format!("--ignore={check}")));
    let unit = continuation::unit_for(words.into_iter().map(OsString::from).collect(), 0)?;
    Ok(Some(continuation::install_command(&unit)))
}
