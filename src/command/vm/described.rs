//! Adds, changes and removes VMs on a running pair. The answers file is updated too, so that it stays correct.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::existing::{self, Existing};
use super::{Seen, carry_out};
use crate::answers::load::{self, LoadError};
use crate::answers::{Secret, edit};
use crate::command::answers_file::{rewrite, text, with_disk, with_vm, write};
use crate::command::install::{self, Outcome};
use crate::command::{consent, say, undo};
use crate::exit::{self, WrongUsage};
use crate::plan::Plan;
use crate::plan::secrets::Secrets;
use crate::plan::vm::disk_is_gone;
use crate::run::cancel::Cancel;
use crate::run::failure::refused;
use crate::run::log::Log;
use crate::run::session::Session;
use crate::run::setup::Setup;
use crate::screen::report;

/// What to do with a VM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wish {
    /// Add it, with these keys of the answers file.
    Add(Vec<(&'static str, String)>),
    /// Set these keys to new values.
    Change(Vec<(&'static str, String)>),
    /// Remove it.
    Remove {
        /// Delete its disk too.
        disk: bool,
    },
}

/// What to do, and how to show it.
pub struct Options<'a> {
    /// Name of the VM.
    pub vm: String,
    /// What to do with it.
    pub wish: Wish,
    /// The cluster's name, as consent.
    pub confirm: Option<String>,
    /// Output format.
    pub format: report::Format,
    /// Ctrl-C.
    pub cancel: &'a Cancel,
}

/// Runs it.
///
/// # Errors
/// A name that is in use, or that no VM has (2); answers that would be invalid (3); a pair that refuses the change (4).
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<Outcome> {
    let file = setup.file.as_deref().context("there is no answers file")?;
    let text = text(file)?;
    let vms = &setup.answers.vms;
    let place = vms.iter().position(|vm| vm.name == options.vm);
    match (&options.wish, place) {
        (Wish::Add(_), Some(_)) => {
            Err(WrongUsage(format!("there is already a VM {0}; to change it: hapair vm change {0}", options.vm)).into())
        }
        (Wish::Add(keys), None) => {
            let number = vms.len();
            let named = edit::set(&text, &format!("vms[{number}].name"), &options.vm)?;
            let written = with_vm(&named, number, keys)?;
            let next = validated(setup, file, &written, &BTreeMap::new())?;
            let Some(Existing { keys: own, file: (name, definition) }) =
                existing::read(&next, &next.answers.vms[number], keys)?
            else {
                return apply(setup, options, file, &written, None);
            };
            let given: Vec<_> = keys.iter().filter(|(key, _)| !existing::replaced(key)).cloned().collect();
            let written = with_vm(&with_vm(&named, number, &given)?, number, &own)?;
            apply(setup, options, file, &written, Some((&name, &definition)))
        }
        (Wish::Change(keys), Some(number)) => apply(setup, options, file, &with_vm(&text, number, keys)?, None),
        (Wish::Remove { disk }, Some(number)) => {
            let left = edit::remove(&text, &format!("vms[{number}]"))?;
            validated(setup, file, &left, &BTreeMap::new())?;
            remove(setup, options, *disk, file, &left)
        }
        (Wish::Change(_) | Wish::Remove { .. }, None) => Err(super::unknown(setup, &options.vm).into()),
    }
}

/// The setup for the changed answers. Nothing is written before they are valid: `kept` holds the files that the answers name and that don't
/// exist yet.
fn validated(setup: &Setup, file: &Path, text: &str, kept: &BTreeMap<String, Secret>) -> Result<Setup> {
    let base = file.parent().unwrap_or(Path::new("."));
    let loaded = load::unwritten(text, file, base, kept).map_err(LoadError::Problems)?;
    let mut next = Setup::new(loaded.answers, setup.places.clone())?;
    next.file = Some(file.to_owned());
    next.warnings = loaded.warnings;
    Ok(next)
}

/// Applies a new or changed description of a VM: does what an install does for this VM, and nothing else. `definition` is written beside the
/// answers file: name and content.
fn apply(
    setup: &Setup,
    options: &Options<'_>,
    file: &Path,
    text: &str,
    definition: Option<(&str, &str)>,
) -> Result<Outcome> {
    let kept = definition.iter().map(|(name, text)| ((*name).to_owned(), Secret::new(*text))).collect();
    let mut next = validated(setup, file, text, &kept)?;
    let mut text = text.to_owned();
    for disk in next.measure()? {
        // The image may be deleted later, and the answers still have to tell the size.
        text = with_disk(&text, disk.vm, disk.disk, disk.bytes)?;
    }
    let log = Log::begin(&next, &command(options))?;
    let (session, _) = open_session(&next, &log, options)?;
    let (secrets, _) = Secrets::of_pair(&next.state, &session.pair, &session.survey.platform)?;
    let whole = next.plan(&session.survey.platform, &session.survey.found, &secrets)?;
    let warn = |text: String| {
        say(&text);
        Ok(())
    };
    install::check(&session, true, &whole, &warn)?;
    if let Some((name, text)) = definition {
        let place = file.with_file_name(name);
        write(&place, text.as_bytes())?;
        say(&format!("wrote {}, the guest's own configuration", place.display()));
    }
    rewrite(file, text.as_bytes())?;
    say(&format!("updated {}", file.display()));
    // A change of the preferred node or of the timeout takes effect immediately.
    let after = match &options.wish {
        Wish::Change(keys) if keys.iter().any(|(key, _)| !["prefer", "shutdown_timeout"].contains(key)) => {
            format!(
                "The change takes effect at the next start: hapair vm stop {0}, then hapair vm start {0}.",
                options.vm
            )
        }
        _ => String::new(),
    };
    run_plan(&session, &log, options, &whole.of_vm(&options.vm), &after)
}

fn remove(setup: &Setup, options: &Options<'_>, disk: bool, file: &Path, text: &str) -> Result<Outcome> {
    let log = Log::begin(setup, &command(options))?;
    let (session, seen) = open_session(setup, &log, options)?;
    seen.vm(&session, &options.vm)
        .refuse_full_pool("removed")
        .map_err(|refusal| refused(None, refusal.what, &refusal.next))?;
    let plan = session.plan()?.of_vm(&options.vm);
    // With the whole plan, more would be undone than what belongs to the VM.
    let first = plan.steps.first().map(|step| step.step.id.clone()).unwrap_or_default();
    let mut back = undo::prepared(&session.pair, &plan, Some(&first), &log.lines)?.plan;
    if disk {
        back.steps.extend(disk_is_gone(&setup.answers, &options.vm).steps);
    }
    let vm = &options.vm;
    let also = if disk { ", and its disk is deleted on both nodes" } else { "; its disk stays" };
    let question = format!("{vm} is shut down and removed from the cluster{also}. Type the cluster's name to continue");
    if !consent::given(&setup.answers.cluster, options.confirm.as_deref(), &question, "nothing was changed")? {
        return Ok(Outcome { code: exit::USAGE });
    }
    let after = if disk { String::new() } else { format!("If you add a VM named {vm} again, it gets this disk back.") };
    let outcome = run_plan(&session, &log, options, &back, &after)?;
    if outcome.code == exit::DONE {
        // This comes last: until then, the same command can continue an interrupted run.
        rewrite(file, text.as_bytes())?;
    }
    Ok(outcome)
}

fn command(options: &Options<'_>) -> String {
    let word = match options.wish {
        Wish::Add(_) => "add",
        Wish::Change(_) => "change",
        Wish::Remove { .. } => "remove",
    };
    format!("vm {word} {}", options.vm)
}

/// Starts a session that may change the pair. The cluster has to answer.
fn open_session<'a>(setup: &'a Setup, log: &Log, options: &Options<'_>) -> Result<(Session<'a>, Seen)> {
    let session = crate::command::open(setup, setup.connect(true)?, log, options.cancel)?;
    let seen = Seen::look(&session)?;
    Ok((session, seen))
}

fn run_plan(session: &Session<'_>, log: &Log, options: &Options<'_>, plan: &Plan, after: &str) -> Result<Outcome> {
    // A new VM is already in the answers file, so an install continues with it.
    let resume = match options.wish {
        Wish::Remove { .. } => session.setup.command(&log.command),
        _ => session.setup.command("install"),
    };
    log.show_on(report::choose_here(options.format));
    carry_out(session, log, options.cancel, resume, plan, || after.to_owned())
}
