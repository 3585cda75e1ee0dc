//! `hapair` on a terminal, and `hapair ask`: runs the wizard, a final review before the first change, and the install.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result};

use crate::answers::load::{self, LoadError, Secrets};
use crate::command::answers_file::{DEFAULT_FILE, write};
use crate::command::{install, print_message};
use crate::encoding;
use crate::exit;
use crate::plan::step::Catalog;
use crate::run::atomic;
use crate::run::cancel::Cancel;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};
use crate::terminal;
use crate::ui::report::style::Tone;
use crate::ui::wizard::Wizard;
use crate::ui::wizard::asker::Asker;
use crate::ui::wizard::draft::Draft;
use crate::ui::wizard::machines::{Machines, RealMachines};
use crate::ui::wizard::question::{Check, Choice, Kind, Question};
use crate::ui::wizard::terminal::{Terminal, is_interactive};

/// What to do with the answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AfterWizard {
    /// Only save the answers.
    Save,
    /// Show what will be done, ask for confirmation, install.
    Install {
        /// The preflight checks to ignore.
        ignore: Vec<String>,
    },
}

/// Runs the wizard on this terminal. `file` may already contain some answers, and the completed answers are saved
/// there.
///
/// # Errors
/// If the file can't be read or written, is invalid, or names a machine that can't be reached.
pub fn run(file: Option<&Path>, global_options: &GlobalOptions, then: &AfterWizard) -> Result<u8> {
    let draft = load_draft(file)?;
    if !is_interactive() {
        if *then == AfterWizard::Save && draft.load().is_ok() {
            print_message("hapair: the answers are complete; there is nothing to ask");
            return Ok(exit::DONE);
        }
        print_message(&missing(&draft, file));
        return Ok(exit::ANSWERS);
    }
    let cancel = Cancel::listen_with_immediate_exit()?;
    let mut terminal = Terminal::new();
    let mut machines = RealMachines::new(global_options.clone())?;
    match wizard(&mut terminal, &mut machines, file, draft, global_options, then, &cancel) {
        Err(error) if error.is::<crate::ui::wizard::asker::Interrupted>() => {
            terminal::restore();
            print_message("hapair: cancelled; nothing was changed");
            Ok(exit::INTERRUPTED)
        }
        other => other,
    }
}

/// Loads the answers given so far. An invalid value is an error; the wizard does not ask for it again.
fn load_draft(file: Option<&Path>) -> Result<Draft> {
    let Some(path) = file else { return Ok(Draft::new("", PathBuf::from("."))) };
    let text = match std::fs::read(path) {
        Ok(bytes) => match encoding::decode(&bytes) {
            Ok(text) => text.into_owned(),
            // The loader's error reports the position of the invalid bytes.
            Err(_) => return load::file(path, Secrets::Leave).map(|_| Draft::default()).map_err(Into::into),
        },
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
        Err(error) => return Err(LoadError::Io(path.to_owned(), error).into()),
    };
    let base = path.parent().unwrap_or(Path::new(".")).to_owned();
    let draft = Draft::new(text, base);
    if let Err(mut problems) = draft.load() {
        problems.list.retain(|problem| !problem.missing && !problem.message.contains("file is empty"));
        problems.file = path.to_owned();
        if !problems.list.is_empty() {
            return Err(LoadError::Problems(problems).into());
        }
    }
    Ok(draft)
}

/// Formats the error message that lists the missing answers.
fn missing(draft: &Draft, file: Option<&Path>) -> String {
    let draft = if draft.text().trim().is_empty() { Draft::new("{}", draft.base.clone()) } else { draft.clone() };
    let mut text = "hapair: there is no terminal to ask on, and answers are missing:\n".to_owned();
    for problem in draft.problems().iter().filter(|problem| problem.missing) {
        text.push_str(&format!("  {}: {}\n", problem.path, problem.message.trim_start_matches("is missing: ")));
    }
    let file = file.map_or_else(|| "FILE".to_owned(), |file| file.display().to_string());
    text.push_str(&format!(
        "Give them in an answers file (`hapair schema` describes it) and run: hapair install --answers {file}"
    ));
    text
}

/// Runs the wizard with the given user interface and machines.
///
/// # Errors
/// As [`run`], and [`crate::ui::wizard::asker::Interrupted`] if the user cancels.
pub fn wizard(
    asker: &mut dyn Asker,
    machines: &mut dyn Machines,
    file: Option<&Path>,
    draft: Draft,
    global_options: &GlobalOptions,
    then: &AfterWizard,
    cancel: &Cancel,
) -> Result<u8> {
    let catalog = Catalog::load(global_options.steps_dir.as_deref())?;
    asker.print(
        Tone::Strong,
        &format!("hapair {}: makes a high-availability pair of two machines", env!("CARGO_PKG_VERSION")),
    );
    asker.print(
        Tone::Faint,
        "Nothing is changed before you have reviewed and confirmed it. Press Ctrl-C to quit at any time.",
    );
    if global_options.lab == Some(crate::answers::LabProfile::StandIn) {
        asker.print(
            Tone::Warning,
            "These are throw-away machines without a hypervisor: a small service stands in for each virtual machine.",
        );
    }
    // Between the questions, the screen is free for other output.
    let mut wizard = Wizard::new(asker, machines, &catalog, global_options.lab.is_some(), draft);
    let mut is_changing = false;
    loop {
        let facts = wizard.ask()?;
        let Some(file) = file.map(Path::to_owned).or_else(|| wizard.draft.get("@file").map(PathBuf::from)) else {
            let question = file_question(&wizard.draft);
            wizard.ask_question(&question)?;
            continue;
        };
        // The menu of settings returns after each change, so that several changes need only one more slow review.
        is_changing = is_changing && wizard.choose_setting()?;
        if is_changing {
            continue;
        }
        let settings = wizard.review_settings();
        let (question, ignore, told) = match then {
            AfterWizard::Save if settings.is_empty() => return only_save(&mut wizard, &file, global_options),
            AfterWizard::Save => {
                wizard.asker().show(&settings);
                (save_question(), &[][..], Vec::new())
            }
            AfterWizard::Install { ignore } => {
                // The BMCs are tested with the passwords that will be written to files later.
                let loaded = wizard.draft.resolved().map_err(LoadError::Problems)?;
                let mut setup = Setup::new(loaded.answers, global_options.clone())?;
                setup.warnings = loaded.warnings;
                setup.ignore.clone_from(ignore);
                let review = wizard.review(&setup, &facts)?;
                let (width, style) = wizard.asker().page();
                wizard.asker().show(&review.lines(&setup, &settings, width, style));
                (final_question(review.refusals.is_empty(), !settings.is_empty()), &ignore[..], review.told)
            }
        };
        let reply = wizard.asker().ask(&question, &|_| Ok(()))?;
        match &reply {
            _ if reply.sets_note_to("install") => {
                save(&wizard.draft, &file)?;
                wizard.asker().print(Tone::Faint, &format!("The answers are in {}.", file.display()));
                return start_install(&file, global_options, ignore, told, cancel);
            }
            _ if reply.sets_note_to("change") => is_changing = true,
            _ if reply.sets_note_to("again") => {}
            _ if reply.sets_note_to("save") => return only_save(&mut wizard, &file, global_options),
            _ => {
                if !wizard.back() {
                    wizard
                        .asker()
                        .print(Tone::Faint, "There are no questions to go back to; edit the answers file instead.");
                }
            }
        }
    }
}

/// Saves the answers, and prints the command that installs with them.
fn only_save(wizard: &mut Wizard<'_>, file: &Path, global_options: &GlobalOptions) -> Result<u8> {
    save(&wizard.draft, file)?;
    wizard.asker().print(Tone::Good, &format!("The answers are in {}, readable by you only.", file.display()));
    wizard.asker().print(Tone::Plain, &format!("To install: {}", global_options.command("install", file)));
    Ok(exit::DONE)
}

const CHANGE: (&str, &str) = ("Change a setting", "change");
const BACK: (&str, &str) = ("Back", "back");
const CHANGE_HELP: &str = "Change a setting: asks for one of the settings above, and keeps your other answers.";
const BACK_HELP: &str = "Back: returns to the last question; from there, each Esc goes back one more. Ctrl-C quits without writing anything.";

fn last_menu(text: &str, choices: &[(&str, &str)], why: &str, more: String) -> Question {
    let choices = choices.iter().map(|(label, value)| Choice::value(*label, "@then", *value)).collect();
    Question::choose("@then", "Final review", text, choices).because((why.to_owned(), more))
}

/// The last question of `hapair ask`.
fn save_question() -> Question {
    let more = format!("Save: writes the answers file (mode 0600), and installs nothing.\n{CHANGE_HELP}\n{BACK_HELP}");
    let why = "hapair has proposed the settings above from what it found.";
    last_menu("Save the answers?", &[("Save", "save"), CHANGE, BACK], why, more)
}

/// The last question before the first change. `free` is true if nothing prevents the install.
fn final_question(free: bool, has_settings: bool) -> Question {
    let (text, first, why, what) = if free {
        (
            "Install now?",
            ("Install", "install"),
            "Nothing has been changed so far; the install runs the steps above.",
            "Install: writes the answers file (mode 0600), then runs the steps in order. Ctrl-C during the install finishes the \
             current action and stops; the same command continues from there.",
        )
    } else {
        (
            "The install can't start yet.",
            ("Check again", "again"),
            "The problems are listed above, each with what to do; nothing was changed.",
            "Check again: for when you have fixed something on the machines.",
        )
    };
    let mut choices = vec![first, ("Save the answers and quit", "save"), BACK];
    let mut more = vec![
        what,
        "Save the answers and quit: only writes the answers file. `hapair install` then does the same install without \
         questions, and `hapair plan` shows every change with its diff.",
        BACK_HELP,
    ];
    if has_settings {
        choices.insert(1, CHANGE);
        more.insert(1, CHANGE_HELP);
    }
    last_menu(text, &choices, why, more.join("\n"))
}

/// Proposes where to save the answers.
fn file_question(draft: &Draft) -> Question {
    let cluster = draft.get("cluster").unwrap_or_default();
    // Prefer the name that the other commands look for. A second pair in the same folder gets a file named after it.
    let own = (1..100).map(|n| if n == 1 { format!("{cluster}.yaml") } else { format!("{cluster}-{n}.yaml") });
    let default = std::iter::once(DEFAULT_FILE.to_owned()).chain(own).find(|name| !Path::new(name).exists());
    let check: Check = Arc::new(|typed: &str| {
        let path = Path::new(typed);
        if path.exists() {
            return Err(format!(
                "{typed} already exists; choose another name, or start with `hapair ask --answers {typed}`."
            ));
        }
        let folder = atomic::folder(path);
        if !folder.is_dir() {
            return Err(format!("there is no folder {}", folder.display()));
        }
        Ok(vec![("@file".to_owned(), typed.to_owned())])
    });
    let question = Question::new(
        "@file",
        "The answers",
        "In which file should the answers be saved?",
        Kind::Text { default, check },
    );
    question.proposed("Answers file").because((
        "With this file, you can repeat the install unattended, continue it where it stopped, and check the pair later.".to_owned(),
        "It is written before the first change, and only you can read it (mode 0600).".to_owned(),
    ))
}

/// Writes the answers and the secret files that they refer to, readable by the user only.
fn save(draft: &Draft, file: &Path) -> Result<()> {
    let folder = atomic::folder(file);
    let mut text = draft.text().to_owned();
    for (name, secret) in &draft.files {
        let line = format!("{}\n", secret.reveal());
        // Another answers file in this folder may have a secret with the same name: don't overwrite it.
        let ours = |name: &String| match std::fs::read(folder.join(name)) {
            Ok(there) => there == line.as_bytes(),
            Err(error) => error.kind() == std::io::ErrorKind::NotFound,
        };
        let names = (1..100).map(|n| if n == 1 { name.clone() } else { format!("{name}-{n}") });
        let free =
            { names }.find(ours).with_context(|| format!("every file name for the secret {name} is already in use"))?;
        write(&folder.join(&free), line.as_bytes())?;
        text = text.replace(&format!("file:{name}"), &format!("file:{free}"));
    }
    if !text.starts_with('#') && !file.exists() {
        text.insert_str(0, "# Answers for hapair; `hapair schema` and docs/answers.md describe the keys. Keys that are not here have their defaults.\n");
    }
    write(file, text.as_bytes())
}

/// Installs, like `hapair install --answers FILE`. `told` contains the warnings that the user has already seen.
fn start_install(
    file: &Path,
    global_options: &GlobalOptions,
    ignore: &[String],
    told: Vec<String>,
    cancel: &Cancel,
) -> Result<u8> {
    // The install needs an ordinary terminal, like any other command.
    terminal::restore();
    let mut setup =
        Setup::open(&Source::File(file.to_owned()), global_options.clone(), Secrets::Resolve, Purpose::Propose)?;
    setup.ignore = ignore.to_vec();
    // The warnings about the answers were shown too, but without the name of the file.
    setup.told = [told, setup.warnings.clone()].concat();
    cancel.enable_graceful_stop();
    let options = super::operation::Options::new(cancel, global_options.command("install", file));
    install::run_with_images(setup, &install::Run::whole("install", options))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_of_other_answers_is_not_overwritten() {
        let folder = tempfile::tempdir().expect("a folder");
        let draft = |password: &str| {
            let values = [("fencing.a.password", "file:web.a.password"), ("@secret:web.a.password", password)];
            let values = values.map(|(path, value)| (path.to_owned(), value.to_owned())).to_vec();
            Draft::default().with(&values).expect("a draft")
        };
        let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).expect(name);
        for (password, file) in [("one", "web.yaml"), ("two", "web-2.yaml"), ("two", "web-3.yaml")] {
            save(&draft(password), &folder.path().join(file)).expect("saved");
        }
        assert_eq!((read("web.a.password").as_str(), read("web.a.password-2").as_str()), ("one\n", "two\n"));
        assert!(read("web.yaml").ends_with("file:web.a.password\n"), "{}", read("web.yaml"));
        for file in ["web-2.yaml", "web-3.yaml"] {
            assert!(read(file).ends_with("file:web.a.password-2\n"), "{}", read(file));
        }
        assert!(!folder.path().join("web.a.password-3").exists());
    }
}
