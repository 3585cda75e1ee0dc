//! `hapair config rotate-keys`: new keys for Corosync, DRBD, the encrypted link and the nodes' SSH, while the guests run.

use anyhow::Result;
use serde_json::json;

use super::operation::sequence::{on_both, remove_mark, set_mark};
use super::operation::{Edit, Operation, Options, Runner};
use super::{former_keys, install};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::node::At;
use crate::pair::drbd::mirror::Mirror;
use crate::pair::unfinished::KEYS;
use crate::plan::action::Action;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::refused;
use crate::run::setup::Setup;

/// Rotates the keys, and returns the exit code.
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    rotate(setup, options, !options.dry_run)
}

/// With `may_repair`, an install may first give both nodes the keys of an interrupted rotation.
fn rotate(setup: &Setup, options: &Options<'_>, may_repair: bool) -> Result<u8> {
    let refuse = |what: &str, next: &str| Err(refused(None, what.to_owned(), next).into());
    let own = setup.config()?;
    // The files that contain a key also contain other settings, which only an install may change.
    if own.head().is_none_or(|head| !head.document().settings().changes(&own.document.settings()).is_empty()) {
        return refuse("these answers have not been installed yet", &setup.command("install"));
    }
    let runner = Runner::begin(setup, "config rotate-keys", options)?.with_new_keys()?;
    let (session, _) = runner.survey()?;
    if session.survey.platform.messaging != "corosync" {
        return refuse(
            "this release's DRBD and OpenSSH take no new key while they run",
            "move the VMs to a newer pair",
        );
    }
    let (status, _) = ClusterStatus::quick_query(&setup.answers, &session.pair, None);
    let are_members = status.view.is_some_and(|view| view.nodes.iter().all(|node| node.online));
    if !are_members || !status.mirrors.iter().all(Mirror::healthy) {
        if may_repair && session.survey.records.iter().any(|record| record.unfinished.contains_key(KEYS)) {
            drop((session, runner));
            let code = install::run(setup, &install::Run::whole("config rotate-keys", options.clone()))?;
            return if code == exit::DONE { rotate(setup, options, false) } else { Ok(code) };
        }
        let next = "`hapair status` says what to do";
        return refuse("keys are replaced only while both nodes are in the cluster and all mirrors are healthy", next);
    }
    let whole = runner.install_plan(&session)?.0;
    let mut keyed = whole.only(|action| match action.any() {
        Some(Action::File(file)) => file.secret && file.path.starts_with("/etc/drbd"),
        other => matches!(other, Some(Action::DrbdConnection(_) | Action::ClusterKey(_))),
    });
    // The tunnel's key is derived from DRBD's secret.
    let tunnel = whole
        .step("link-encryption")
        .filter(|step| !step.actions.is_empty() && session.survey.found.has_link_encryption);
    keyed.steps.splice(..0, tunnel.cloned());
    let variables = json!({"nodes": setup.answers.names(), "run": run_id()});
    let mut operation = Operation::load(setup, &Invocation::new("config-rotate-keys", variables))?;
    operation.plan.steps.splice(..0, keyed.steps);
    let steps = &mut operation.plan.steps;
    if let Some(first) = steps.first_mut() {
        first
            .actions
            .insert(0, on_both("begin", set_mark("note that the keys are being replaced".to_owned(), KEYS, "begun")));
    }
    if let Some(last) = steps.last_mut() {
        last.actions.push(on_both("end", remove_mark("note that the keys have been replaced".to_owned(), KEYS)));
    }
    operation.edit = Some(Edit::Before(setup));
    let code = runner.execute(&session, operation)?;
    if code != exit::DONE || options.dry_run {
        return Ok(code);
    }
    // Called for its side effect: replaces the old keys in the state folder.
    setup.keys_to_install(&session.pair, &session.survey.platform)?;
    At::BOTH.into_iter().try_for_each(|at| former_keys::revoke(setup, at))?;
    Ok(code)
}
