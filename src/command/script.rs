//! `plan --format sh`: the commands of the install as a shell script, with the explanations of the steps, for reading
//! and for building the pair by hand.
//!
//! If the nodes were queried, the script contains only what is still missing on them. Whatever depends on an earlier
//! step is written as for a new pair, and so is everything if the nodes were not queried. The script contains no
//! secrets: it reads passwords from the places that the answers name, or prompts for them, and generates the keys.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;

use super::plan::view::{Entry, View};
use crate::answers::load::{self, Secrets as Values};
use crate::answers::{Answers, Connection, MASK};
use crate::command::manual::shell::{FUNCTIONS, Shell, one_line};
use crate::command::manual::{self, Instruction, Part};
use crate::features::witness::transport as witness;
use crate::node::quote;
use crate::plan::action::Action;
use crate::plan::action::State;
use crate::plan::secrets::Secrets;
use crate::plan::{PlannedAction, PlannedStep};
use crate::run::setup::Setup;

/// Renders a plan as a script. Fails if an action can't list its commands.
pub fn text(setup: &Setup, view: &View<'_>) -> Result<String> {
    let mut shell = Shell::new();
    let mut steps = String::new();
    for (shown, entries) in &view.steps {
        step(&mut steps, &mut shell, view, shown, entries)?;
    }
    let passwords = passwords(setup)?;
    let mut text = header(setup, view, &passwords);
    let _ = write!(text, "\n# === The programs that hapair runs on the nodes\n\n{}", shell.definitions());
    text.push_str(&secrets(&passwords, &steps));
    text.push_str(&steps);
    Ok(text)
}

fn step(
    text: &mut String,
    shell: &mut Shell,
    view: &View<'_>,
    shown: &PlannedStep,
    entries: &[Entry<'_>],
) -> Result<()> {
    let _ = writeln!(text, "\n\n# === {}: {}", shown.step.id, shown.step.title);
    if let Some(why) = &shown.skipped {
        let _ = writeln!(text, "# skipped: {why}");
        return Ok(());
    }
    text.push_str("#\n");
    comment(text, &shown.step.why);
    for warning in &shown.step.warnings {
        text.push_str("#\n");
        comment(text, &format!("Warning: {}", one_line(warning)));
    }
    if view.looked.is_none() {
        for (action, part) in manual::parts(shown)? {
            items(text, shell, action, &part);
        }
    } else {
        for entry in entries {
            missing(text, shell, view, entry)?;
        }
    }
    if let Some(verify) = &shown.step.verify {
        text.push('\n');
        comment(text, &format!("To check that it worked: {}", one_line(verify)));
    }
    Ok(())
}

/// What an action still has to do on a node that was queried.
fn missing(text: &mut String, shell: &mut Shell, view: &View<'_>, entry: &Entry<'_>) -> Result<()> {
    let (action, at) = (entry.shown, entry.at);
    let Some(instance) = action.on(at) else { return Ok(()) };
    let part = match (&entry.state, &view.looked) {
        (Some(State::Satisfied), _) => return Ok(()),
        (Some(State::Refused(refusal)), _) => {
            let _ = writeln!(text, "\n# {}\n# refused: {}", one_line(&instance.title()), one_line(&refusal.what));
            return Ok(());
        }
        // A VM's configuration belongs to the user and may contain a password, so it is copied on the node itself.
        (Some(State::Drift(_)), Some(looked)) if !matches!(instance, Action::VmConfig(_)) => {
            let orders = looked.with(entry.index, &view.memory, |seen| instance.writes(at, seen))?;
            let orders = orders.into_iter().map(|order| manual::write_item(instance, order));
            let items = orders.chain(manual::wait_item(instance, at)).collect();
            Part { title: instance.title(), items, told: Vec::new() }
        }
        // An earlier step has to run first, so this is the same as on a new pair.
        _ => manual::part(action, &[at])?,
    };
    items(text, shell, action, &Part { title: format!("{}: {}", view.whom(action.is_pair(), at), part.title), ..part });
    Ok(())
}

fn items(text: &mut String, shell: &mut Shell, action: &PlannedAction, part: &Part) {
    if part.items.is_empty() {
        return;
    }
    let kind = action.any().map_or("order", |action| action.kind());
    let _ = writeln!(text, "\n# {}", one_line(&part.title));
    for (place, item) in part.items.iter().enumerate() {
        let asks = matches!(item.what, Instruction::Decide(_));
        if asks {
            text.push_str("# This part ends with a question.\n");
        }
        let lines = shell.lines(kind, item, &part.told);
        if lines.contains(MASK) {
            let _ = writeln!(text, "# This part has a password that is not shown: write it in place of {MASK} first.");
        }
        let _ = writeln!(text, "{lines}");
        // Anything pasted after a question would be read as its answer.
        if asks && place + 1 < part.items.len() {
            let _ = writeln!(text, "\n\n# === After the answer: {}", one_line(&part.title));
        }
    }
}

fn header(setup: &Setup, view: &View<'_>, passwords: &[(String, String)]) -> String {
    let what = if view.looked.is_none() {
        "starting from two new machines. No node was contacted"
    } else {
        "starting from the current state of its nodes"
    };
    let mut text = format!(
        "#!/bin/sh\n# The cluster {}, step by step, {what}: the commands that hapair {} runs.\n\
         # hapair itself checks the nodes before and after each of them and refuses anything dangerous; here that is up to you.\n\
         # All data on the devices is lost.\n",
        setup.answers.cluster,
        env!("CARGO_PKG_VERSION"),
    );
    if !passwords.is_empty() {
        text.push_str("# This script contains no passwords. It reads them from the places that the answers name, and asks for any that it can't find:\n");
        for (words, _) in passwords {
            let _ = writeln!(text, "#   {words}");
        }
    }
    text.push_str("# It generates random keys for the cluster and for DRBD when it runs.\n");
    let (top, rest) = FUNCTIONS.split_once("QUOTED\n").unwrap_or((FUNCTIONS, ""));
    text.push_str(top);
    text.push_str("# at 1|2 LINE: runs a line in the shell of that node\nat() {\n");
    let nodes =
        (1..).zip(&setup.answers.nodes).map(|(number, node)| (number.to_string(), &node.ssh, node.name.as_str()));
    let witness =
        setup.answers.witness.as_ref().map(|witness| ("witness".to_owned(), &witness.ssh, witness.address.as_str()));
    if witness.is_some() {
        let _ = writeln!(text, "    marked=\"$environment '{}'\"", witness::MARK);
        text.push_str("    case $2 in \"$marked\"*) set -- witness \"$environment ${2#\"$marked\"}\" ;; esac\n");
    }
    text.push_str("    case $1 in\n");
    for (label, reach, name) in nodes.chain(witness) {
        let command = match reach {
            Connection::Local => "sh -c \"$2\"".to_owned(),
            Connection::Ssh { user, host, port } => {
                let sudo = if user == "root" { "" } else { "sudo -n " };
                let global_options = [("-F", &setup.global_options.ssh_config), ("-i", &setup.global_options.identity)];
                let given = global_options.into_iter().filter_map(|(option, path)| Some((option, path.as_ref()?)));
                let given: String = given
                    .map(|(option, path)| format!("{option} {} ", quote::word(&path.display().to_string())))
                    .collect();
                let port = port.map_or_else(String::new, |port| format!("-p {port} "));
                format!(
                    "ssh -o ConnectTimeout=15 -o ServerAliveInterval=15 {given}{port}{} \"{sudo}$2\"",
                    quote::word(&format!("{user}@{host}"))
                )
            }
        };
        let _ = writeln!(text, "    {label}) {command} ;; # {name}");
    }
    let _ = write!(text, "    esac\n}}\n\n{}{rest}", quote::FUNCTION);
    text
}

/// The passwords in the answers: a description of each, and the shell word that yields it, which may be empty.
fn passwords(setup: &Setup) -> Result<Vec<(String, String)>> {
    let mut answers: Answers = match setup.file() {
        Some(file) => {
            let (text, design) = (load::read(file)?.0, Some(setup.answers.design()));
            load::with_references(&text, file, Values::Leave, &std::collections::BTreeMap::new(), false, design)?
                .answers
        }
        None => setup.answers.clone(),
    };
    let folder = setup.file().and_then(Path::parent).unwrap_or(Path::new("."));
    let word = |(words, secret): (String, &mut crate::answers::Secret)| {
        let text = secret.reveal();
        if let Some(name) = text.strip_prefix("env:") {
            (format!("{words}, from the environment: {name}"), format!("\"${{{name}-}}\""))
        } else if let Some(path) = text.strip_prefix("file:") {
            let path = load::secret_file(path, folder).unwrap_or_else(|_| folder.join(path)).display().to_string();
            (format!("{words}, from the file {path}"), format!("\"$(cat -- {} 2>/dev/null)\"", quote::word(&path)))
        } else {
            (format!("{words}, which it asks for"), "''".to_owned())
        }
    };
    Ok(answers.secrets().into_iter().map(word).collect())
}

/// The part of the script that reads or generates the secrets that the steps use.
fn secrets(passwords: &[(String, String)], steps: &str) -> String {
    let mut lines = String::new();
    for (number, (words, value)) in passwords.iter().enumerate() {
        let name = format!("{}{}", Secrets::NAMED, number + 1);
        if steps.contains(&name) {
            let words = quote::word(words);
            let _ = writeln!(
                lines,
                "    {name}=$(secret {value} {words}) || failed missing: {words} || return\n    export {name}"
            );
        }
    }
    for name in Secrets::NAMES.into_iter().filter(|name| steps.contains(name)) {
        let _ =
            writeln!(lines, "    {name}=$(head -c 20 /dev/urandom | od -An -tx1 | tr -d ' \\n')\n    export {name}");
    }
    if lines.is_empty() {
        return lines;
    }
    format!("# === The secrets: this part asks for those that it can't find\n\nsecrets() {{\n{lines}}}\nsecrets\n")
}

/// Appends the lines as comments.
fn comment(text: &mut String, words: &str) {
    for line in words.trim().lines() {
        let _ = writeln!(text, "# {line}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::plan::{Format, Options, text};
    use crate::run::setup::GlobalOptions;

    #[test]
    fn nothing_pasted_is_read_as_an_answer() {
        let file = Path::new("tests/examples/tutorial.yaml");
        let setup = Setup::load(file, GlobalOptions::default(), Values::Leave).expect("a setup");
        let options = Options { step: None, offline: true, format: Format::Sh };
        let script = text(&setup, &options).expect("a script");
        let asking: Vec<&str> = script.split("\n# === ").filter(|part| part.contains("\ndecide ")).collect();
        assert_eq!(asking.len(), 1);
        for part in asking {
            let (_, after) = part.split_once("\ndecide ").expect("it asks");
            let rest: Vec<&str> =
                after.lines().skip(1).filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
            assert_eq!(rest, Vec::<&str>::new());
        }
    }

    #[test]
    fn a_password_that_is_not_shown_is_mentioned() {
        let setup = Setup::load(Path::new("tests/answers/good/existing.yaml"), GlobalOptions::default(), Values::Leave)
            .expect("a setup");
        let script = text(&setup, &Options { step: None, offline: true, format: Format::Sh }).expect("a script");
        let (before, _) = script.split_once("passwd=\"********\"").expect("the guest's screen has a password");
        assert!(before.rsplit("\n\n").next().is_some_and(|part| part.contains("write it in place of ********")));
    }

    #[test]
    fn the_script_waits_for_a_node_only_after_switching_it_off() {
        let setup = Setup::load(Path::new("tests/examples/tutorial.yaml"), GlobalOptions::default(), Values::Leave)
            .expect("a setup");
        let script = text(&setup, &Options { step: None, offline: true, format: Format::Sh }).expect("a script");
        let (mut off, mut back) = (0, 0);
        for line in script.lines().filter(|line| line.starts_with("on ") || line.starts_with("wait_for ")) {
            off += usize::from(line.contains("program fencing-shot"));
            back += usize::from(line.contains("unclean=") && line.contains("crm_resource --wait --timeout=600s"));
            assert!(back <= off, "nobody has switched off what this waits for: {line}");
        }
        assert_eq!((off, back), (2, 2));
    }
}
