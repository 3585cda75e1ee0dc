//! `hapair undo`: undoes what can be undone, in reverse order, and reports what can't.

use anyhow::Result;

use super::operation::{Consent, Operation, Options, Runner};
use super::root_key;
use super::step::known;
use crate::node::{At, Cmd, Pair};
use crate::plan::action::Action;
use crate::plan::action::file::RECORDED;
use crate::plan::action::file::before::{NOT_MOUNTED, changed_since};
use crate::plan::action::undoing::UndoFacts;
use crate::plan::action::{JournalFacts, State, ssh_key};
use crate::plan::undo::{self, Undo};
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::engine::{EvaluatedAction, evaluate};
use crate::run::failure::{Failure, refused, unanswered};
use crate::run::journal::{self, Line};
use crate::run::setup::Setup;

const AUTHORIZED: &str = "/root/.ssh/authorized_keys";

/// Undoes the step `until` and all later steps, or everything, and returns the exit code.
///
/// # Errors
/// Only for failures before the first event: the lock is held (exit code 7), the step does not exist (2), or the
/// journal can't be read.
pub fn run(setup: &Setup, until: Option<&str>, options: &Options<'_>) -> Result<u8> {
    if let Some(id) = until {
        known(&setup.catalog, id)?;
    }
    // An interrupted undo may have removed root's key from one node.
    root_key::install(setup, options.dry_run)?;
    let runner = Runner::begin(setup, "undo", options)?;
    let (session, _) = runner.survey_with(&Setup::connect)?;
    let Undo { mut plan, left } = undo_plan(&session.pair, &session.plan()?, until, &runner.history()?)?;
    if until.is_none() {
        root_key::remove_last(&mut plan, &setup.answers);
    }
    let todo = pending_actions(&session.pair, &plan)?;
    let mut operation = Operation { preview: Some(text(&todo, &left)), ..Operation::new(plan, None) };
    if todo.is_empty() {
        // Nobody has consented to undoing anything that may appear in the meantime.
        operation.plan.steps.clear();
        operation.summary = Box::new(|_| Ok(vec!["There was nothing to undo.".to_owned()]));
    } else {
        let mut consequences = format!("This stops all VMs of {}.", setup.answers.cluster);
        if until.is_none() && setup.file().is_none() {
            consequences
                .push_str(" The nodes forget the answers; to keep them, first run `hapair config export FILE`.");
        }
        operation.consent = Some(Consent::cluster(setup, &consequences));
        operation.summary = Box::new(|_| Ok(std::iter::once("Undone. This stays:".to_owned()).chain(left).collect()));
    }
    runner.execute(&session, operation)
}

/// Returns the plan that undoes the install, and notes about the files that stay because somebody has changed them
/// since. Fails with exit code 5 if a node can't be queried.
pub fn undo_plan(pair: &Pair, plan: &Plan, until: Option<&str>, lines: &[Line]) -> Result<Undo, Failure> {
    let names = pair.0.each_ref().map(|node| node.name.clone());
    let paths = At::BOTH.map(|at| {
        let mut paths = written(plan, at);
        paths.extend(RECORDED.map(|path| (path.to_owned(), String::new())));
        paths
    });
    let kind = plan.steps.iter().flat_map(|step| &step.actions).find_map(|action| match action.any() {
        Some(Action::SshKey(key)) => Some(key.kind.as_str()),
        _ => None,
    });
    let kind = kind.unwrap_or("ed25519");
    let reads = paths.each_ref().map(|paths| {
        let first = [
            ssh_key::public_key_read(kind),
            Cmd::read(["cat", "--", AUTHORIZED]),
            Cmd::read(["cibadmin", "-Q", "-o", "configuration"]),
        ];
        let files = paths.iter().map(|(path, guard)| changed_since(path, guard));
        first.into_iter().chain(files).collect::<Vec<Cmd>>()
    });
    let outputs = pair.read_both([&reads[0], &reads[1]]).map_err(unanswered(pair))?;
    let (mut changed, mut public_keys, mut has_cluster) = (Vec::new(), [None, None], [false; 2]);
    for at in At::BOTH {
        let [key, _authorized, cib, files @ ..] = &outputs[at][..] else { continue };
        public_keys[at] = key.ok().then(|| key.line());
        has_cluster[at] = cib.ok();
        let (name, kept) = (&pair.at(at).name, crate::pair::device::STATE);
        for ((path, guard), output) in paths[at].iter().zip(files) {
            match output.code {
                0 => changed.push(format!(
                    "{path} on {name} has been changed since hapair wrote it, so it stays; the original is in {kept}/backup."
                )),
                NOT_MOUNTED => changed.push(format!(
                    "{guard} is not mounted on {name}, so {path} stays; the original is in {kept}/backup on {name}."
                )),
                _ => {}
            }
        }
    }
    let known = UndoFacts {
        public_keys,
        cluster_on_second: has_cluster == [false, true],
        begun: journal::started_actions(lines),
    };
    let mut undo = undo::plan(plan, until, &names, &known);
    let taken_back = |step: &PlannedStep| undo.plan.steps.iter().any(|back| back.step.id == step.step.id);
    let trusts = |step: &PlannedStep| step.actions.iter().any(|a| matches!(a.any(), Some(Action::SshTrust(_))));
    if plan.steps.iter().any(|step| taken_back(step) && trusts(step)) {
        for at in At::BOTH.into_iter().filter(|at| known.public_keys[*at].is_none()) {
            let (name, peer) = (&pair.at(at).name, &pair.at(at.peer()).name);
            // The keys that hapair generates end with this comment.
            let end = format!(" root@{name}");
            if outputs[at.peer()][1].text().lines().any(|line| line.trim_end().ends_with(&end)) {
                changed.push(format!(
                    "root's public key on {name} can't be read, so a line ending in{end} stays in {AUTHORIZED} on {peer}."
                ));
            }
        }
    }
    undo.left.splice(0..0, changed);
    Ok(undo)
}

/// Returns the paths of the files that hapair writes in full on a node, each with the shared mount that contains it
/// (empty if none).
fn written(plan: &Plan, at: At) -> Vec<(String, String)> {
    let actions = plan.steps.iter().flat_map(|step| &step.actions).filter_map(|action| action.on(at));
    let mut paths: Vec<(String, String)> = actions
        .flat_map(|action| match action {
            Action::SharedFile(file) => vec![(file.path.clone(), file.guard.clone())],
            Action::VmConfig(config) => vec![(config.path.clone(), config.mount.clone())],
            other => other.files().into_iter().map(|file| (file.path, String::new())).collect(),
        })
        .collect();
    paths.sort();
    paths.dedup();
    paths
}

/// Lists what would be undone: the step's id, and the nodes and title of the action.
///
/// # Errors
/// A [`Failure`] with exit code 5 if a node can't be queried, or 4 if it is impossible to tell whether there is
/// something to undo.
pub fn pending_actions(pair: &Pair, plan: &Plan) -> Result<Vec<(String, String)>, Failure> {
    let judged = evaluate(pair, &plan.steps, &JournalFacts::default())?;
    let title = |action: &PlannedAction| action.any().map(|action| action.title()).unwrap_or_default();
    for EvaluatedAction { step, action, at, state } in &judged {
        let why = match state {
            State::Unknown(why) => why,
            State::Refused(refusal) => &refusal.what,
            State::Satisfied | State::Drift(_) => continue,
        };
        return Err(refused(
            Some(&pair.at(*at).name),
            format!("step {}: {}: {why}; nothing was changed", step.step.id, title(action)),
            "fix that (if the cluster is down: systemctl start corosync pacemaker) and run the same command again; \
             without --until, everything is undone, even if the cluster is down",
        ));
    }
    let open: Vec<EvaluatedAction<'_>> = judged.into_iter().filter(|judged| judged.state != State::Satisfied).collect();
    let same_action = |one: &EvaluatedAction<'_>, next: &EvaluatedAction<'_>| std::ptr::eq(one.action, next.action);
    let line = |nodes: &[EvaluatedAction<'_>]| {
        let EvaluatedAction { step, action, .. } = nodes[0];
        let names: Vec<&str> = nodes.iter().map(|judged| pair.at(judged.at).name.as_str()).collect();
        let on = if action.is_pair() { String::new() } else { format!("{}: ", names.join(", ")) };
        (step.step.id.clone(), format!("{on}{}", title(action)))
    };
    Ok(open.chunk_by(same_action).map(line).collect())
}

fn text(todo: &[(String, String)], left: &[String]) -> String {
    let head = if todo.is_empty() { "There is nothing to undo.\n" } else { "This is undone, in this order:\n" };
    let mut text = head.to_owned();
    for lines in todo.chunk_by(|(step, _), (next, _)| step == next) {
        text.push_str(&format!("{}\n", lines[0].0));
        text.extend(lines.iter().map(|(_, line)| format!("  {line}\n")));
    }
    text.push_str("This stays:\n");
    text.extend(left.iter().map(|line| format!("  {line}\n")));
    text
}
