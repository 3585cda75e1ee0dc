//! `hapair config`: the answers that the pair stores, and their history.

pub mod set;

use std::io::IsTerminal as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Confirm;
use serde_json::json;

use super::operation::Options;
use super::{install, print, print_json, print_message, print_script};
use crate::answers::document::{Document, read_named};
use crate::answers::load;
use crate::answers::settings::{Change, Settings};
use crate::exit::{self, WrongUsage};
use crate::node::{At, interactive};
use crate::run::config::export;
use crate::run::config::proposal::{self, Stale};
use crate::run::config::revision::{FileVersion, Forget, Revision};
use crate::run::config::store::Store;
use crate::run::failure::{refused, unanswered};
use crate::run::setup::Setup;
use crate::run::{atomic, state};
use crate::ui::report::Format;
use crate::ui::report::style::Style;
use crate::ui::theme::Theme;

/// Reads all revisions. Fails if there are none.
fn revisions(setup: &Setup) -> Result<Store> {
    let store = setup.read_store(true)?;
    store.conflict().iter().for_each(|it| print_message(&format!("warning: {}", it.to_string().trim_end())));
    if store.history().is_empty() {
        // If the history is empty because a node does not respond, report that instead.
        setup.connect(false)?;
        let what = "the pair keeps no configuration yet".to_owned();
        return Err(refused(None, what, &format!("it gets it from: {}", setup.command("install"))).into());
    }
    Ok(store)
}

/// Prints the answers of a revision, by default the latest.
///
/// # Errors
/// Exit code 2 if the revision does not exist, 4 if the pair stores no configuration, 5 if no node responds.
pub fn show(setup: &Setup, number: Option<u64>, with_secrets: bool, format: Format) -> Result<u8> {
    let store = revisions(setup)?;
    let found = store.history().iter().rfind(|it| number.is_none_or(|number| it.number() == number));
    let unknown =
        || WrongUsage(format!("there is no revision {}; `hapair config history` lists them", number.unwrap_or(0)));
    let revision = found.ok_or_else(unknown)?;
    let text = if with_secrets { revision.document().text } else { revision.document().redacted() };
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"revision": revision.number(), "answers": text})))?;
    } else {
        print_message(&revision.describe());
        print_script(&text)?;
    }
    Ok(exit::DONE)
}

/// Prints each revision with its changes, oldest first. Fails like [`show`].
pub fn history(setup: &Setup, format: Format) -> Result<u8> {
    let (text, rows) = describe_history(setup)?;
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"revisions": rows})))?;
    } else {
        print(&text)?;
    }
    Ok(exit::DONE)
}

/// The revisions with their changes, oldest first, as text and as JSON.
pub fn describe_history(setup: &Setup) -> Result<(String, Vec<serde_json::Value>)> {
    let store = revisions(setup)?;
    let (mut text, mut rows, mut before) = (String::new(), Vec::new(), None::<(&Revision, Settings)>);
    for revision in store.history() {
        let (own, settings) = (&revision.content, revision.document().settings());
        let mut changes = Vec::new();
        if let Some((last, old)) = &before {
            changes.extend(old.changes(&settings).iter().map(ToString::to_string));
            changes.extend((last.content.keys != own.keys).then(|| "a key of the cluster was replaced".to_owned()));
            changes.extend((last.content.overrides != own.overrides).then(|| "other steps or templates".to_owned()));
        }
        let file = own.file.as_ref().map(|file| &file.path);
        text.push_str(&format!(
            "{}{}\n",
            revision.describe(),
            file.map(|path| format!(", with {path}")).unwrap_or_default()
        ));
        text.extend(changes.iter().map(|change| format!("  {change}\n")));
        if changes.is_empty() {
            text.push_str(if before.is_some() {
                "  only comments, layout or logins\n"
            } else {
                "  the first answers\n"
            });
        }
        rows.push(json!({
            "revision": revision.number(),
            "time": own.time,
            "author": own.author,
            "command": own.command,
            "file": file,
            "changes": changes,
        }));
        before = Some((revision, settings));
    }
    Ok((text, rows))
}

/// Removes the secrets that are no longer in use from both nodes.
///
/// # Errors
/// As [`show`]; also exit code 4 if the nodes disagree, and 5 if either node does not respond.
pub fn forget_secrets(setup: &Setup, dry_run: bool) -> Result<u8> {
    let pair = setup.connect(!dry_run)?;
    let (store, lost) = Store::read(&pair, &setup.answers.cluster, true);
    if let Some(lost) = At::BOTH.into_iter().zip(lost).find_map(|(at, lost)| Some((at, lost?))) {
        return Err(unanswered(&pair)(lost).into());
    }
    let behind =
        |at| refused(Some(&pair.at(at).name), "it lacks the last revision".to_owned(), &setup.command("install"));
    if let Some(failure) = store.conflict().or_else(|| store.behind().map(behind)) {
        return Err(failure.into());
    }
    crate::run::audit::begin_changes(pair.present().map(|(_, node)| node).filter(|_| !dry_run));
    let numbers: Vec<String> =
        store.forget_secrets(&pair, Forget::SecretsAndComments, dry_run)?.iter().map(u64::to_string).collect();
    print_message(&if numbers.is_empty() {
        "No earlier revision has a replaced secret.".to_owned()
    } else {
        let verb = if dry_run { "would be" } else { "were" };
        format!("Replaced secrets and comments {verb} removed from these revisions: {}", numbers.join(", "))
    });
    Ok(exit::DONE)
}

/// Writes the pair's answers to a file. An existing file keeps its logins, and as many of its local changes as
/// possible.
///
/// # Errors
/// As [`show`]; also exit code 2 if the file exists but is not this pair's answers file, and 1 if it can't be written.
pub fn export(setup: &Setup, path: &Path, dry_run: bool) -> Result<u8> {
    let store = revisions(setup)?;
    let head = store.history().last().context("there is no revision")?;
    let (stored, name) = (head.document(), path.display());
    let (mut wanted, mut lost) = (stored.with_logins(&logins(setup, &stored))?, Vec::new());
    if path.metadata().is_ok_and(|it| !it.is_file() || it.len() > 0) {
        let text = if path.is_file() { load::read(path)?.0 } else { String::new() };
        let own =
            Document::new(&text, |it| read_named(it, atomic::folder(path)).or_else(|| stored.named.get(it).cloned()));
        let (settings, is_complete) =
            (own.settings(), own.named.keys().all(|it| read_named(it, atomic::folder(path)).is_some()));
        if !settings.has_part("storage") && settings.get("cluster").is_none()
            || !settings.agrees(&stored.settings(), "cluster")
        {
            return Err(WrongUsage(format!(
                "{name} exists, and is no answers file of {}; choose another name",
                head.content.cluster
            ))
            .into());
        }
        match Stale::evaluate(settings.clone(), &FileVersion::of(path), &setup.state, store.history()) {
            Some(stale) => {
                let (colliding, free): (Vec<_>, Vec<_>) =
                    stale.own_changes().into_iter().partition(|it| stale.collides(it));
                let left;
                (wanted, left) = stored.with_logins(&settings)?.with_changes(&own, free);
                lost.extend(colliding.iter().chain(&left).map(ToString::to_string));
            }
            None if is_complete => {
                print_message(&format!("{name} has everything of revision {} already.", head.number()));
                return if dry_run { Ok(()) } else { proposal::note_seen(&setup.state, FileVersion::of(path), head) }
                    .map(|()| exit::DONE);
            }
            None => wanted = own.clone(),
        }
    }
    if dry_run {
        print_message(&format!("{name} would get revision {}.", head.number()));
    } else {
        if !lost.is_empty() {
            print_message(&format!("{name} is kept as {}", export::save_old_copy(path)?.display()));
        }
        export::write(path, &wanted, &|text| {
            print_message(&text);
            Ok(())
        })?;
        proposal::note_seen(&setup.state, FileVersion::of(path), head)?;
        print_message(&format!(
            "{name} has revision {} now. It holds the pair's passwords, or names files that do.",
            head.number()
        ));
    }
    list("Your own changes in it, which are not installed yet:", &stored.settings().changes(&wanted.settings()));
    if !lost.is_empty() {
        print_message(&format!(
            "Your changes that could not be carried over; make them again if you want them:\n  {}",
            lost.join("\n  ")
        ));
    }
    Ok(exit::DONE)
}

/// Returns the SSH logins for a new file: those that work from this machine. On a node, the stored logins are left
/// unchanged, since the file is meant for another machine.
fn logins(setup: &Setup, stored: &Document) -> Settings {
    let ([first, second], is_node) = (&setup.answers.nodes, setup.local().is_some());
    let text = json!({"nodes": [{"ssh": first.ssh.to_string()}, {"ssh": second.ssh.to_string()}]}).to_string();
    Settings::of(if is_node { "" } else { &text }, &stored.named)
}

fn list(head: &str, changes: &[Change<'_>]) {
    if !changes.is_empty() {
        print_message(&format!("{head}{}", changes.iter().map(|change| format!("\n  {change}")).collect::<String>()));
    }
}

/// Lets the user edit the answers, and installs them. Returns the exit code.
pub fn edit(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    setup.text()?;
    let old = &setup.config()?.document;
    state::make(&setup.state)?;
    let draft = tempfile::Builder::new().prefix("edit-").suffix(".yaml").tempfile_in(&setup.state)?.into_temp_path();
    std::fs::write(&draft, old.masked()).with_context(|| format!("writing {}", draft.display()))?;
    let result = edit_draft(setup, old, &draft, options);
    let is_stored = setup
        .config()?
        .head()
        .is_some_and(|head| head.document().masked().as_bytes() == std::fs::read(&draft).unwrap_or_default());
    let is_edited = std::fs::read(&draft).is_ok_and(|text| text != old.masked().as_bytes());
    if is_edited && !is_stored && !matches!(result, Ok(exit::DONE)) {
        print_message(&format!("Your edit is kept in {}.", draft.keep()?.display()));
    }
    result
}

fn edit_draft(setup: &Setup, old: &Document, draft: &Path, options: &Options<'_>) -> Result<u8> {
    let ask = |question: &str, default: bool| {
        let theme = Theme::new(Style::detect());
        Confirm::with_theme(&theme).with_prompt(question).default(default).interact_on(&Term::stderr())
    };
    let is_terminal = std::io::stdin().is_terminal();
    let next = loop {
        interactive::edit(draft)?;
        let text = load::read(draft)?.0;
        if text == old.masked() {
            print_message("Nothing was changed.");
            return Ok(exit::DONE);
        }
        let unmasked = old.unmask(&text).map_err(|error| WrongUsage(format!("{error:#}")).into());
        match unmasked.and_then(|text| setup.edited(&text, None)) {
            Ok(next) => break next,
            Err(error) if is_terminal => {
                print_message(format!("{error:#}").trim_end());
                if !ask("Edit it again?", true)? {
                    return Ok(exit::ANSWERS);
                }
            }
            Err(error) => return Err(error),
        }
    };
    list("You have changed:", &old.settings().changes(&next.config()?.document.settings()));
    if is_terminal
        && !options.dry_run
        && !ask("Install this? `hapair config edit --dry-run` would only show its plan.", false)?
    {
        return Ok(exit::USAGE);
    }
    install_edited(next, "config edit", options)
}

/// Changes keys of the answers, and installs the result. Returns the exit code.
pub fn set(setup: &Setup, settings: &[set::Assignment], options: &Options<'_>) -> Result<u8> {
    let next = setup.edited(&set::apply(setup.text()?, settings)?, None)?;
    list("Changed settings:", &setup.config()?.document.settings().changes(&next.config()?.document.settings()));
    install_edited(next, "config set", options)
}

fn install_edited(next: Setup, command: &str, options: &Options<'_>) -> Result<u8> {
    let options = Options { resume: next.command("install"), retry: Some(options.resume.clone()), ..options.clone() };
    let run = install::Run { extent: install::Extent::PairOrAlone, ..install::Run::whole(command, options) };
    install::run_with_images(next, &run)
}
