//! Ties an operator's rights to one VM, so that they do not pass to a later VM with the same name.

use std::collections::BTreeSet;

use anyhow::Result;

use super::accounts::{Role, User};
use super::store as user_list;
use crate::node::Pair;
use crate::run::config::Config;
use crate::run::setup::Setup;

/// Revokes operators' rights for the names of all VMs that `next` adds or removes, and returns a message per affected
/// operator. Called before the pair stores the new answers. A node that is down receives the change with the user list,
/// before it admits anyone but viewers.
pub(crate) fn withdraw(next: &Setup, pair: &Pair) -> Result<Vec<String>> {
    let Some(head) = next.config.as_ref().and_then(Config::head) else { return Ok(Vec::new()) };
    let stored = head.document().settings();
    let before: BTreeSet<&str> =
        stored.iter().filter_map(|it| it.key.strip_prefix("vms[")?.strip_suffix("].name")).collect();
    let after: BTreeSet<&str> = next.answers.vms.iter().map(|vm| vm.name.as_str()).collect();
    if before == after {
        return Ok(Vec::new());
    }
    let ((mut users, nodes), mut notes) = (user_list::read(pair)?, Vec::new());
    for (name, user) in users.clone().all() {
        let stays = |vm: &String| before.contains(vm.as_str()) && after.contains(vm.as_str());
        let (vms, lost): (BTreeSet<String>, _) = user.vms.iter().cloned().partition(stays);
        if !lost.is_empty() {
            let (role, rest) = if vms.is_empty() { (Role::Viewer, ", and is a viewer now") } else { (user.role, "") };
            notes.push(format!("{name} is no longer an operator of {}{rest}", Vec::from_iter(lost).join(", ")));
            users.set(name, User { role, vms, ..user.clone() });
        }
    }
    if !notes.is_empty() {
        user_list::store(&nodes, &users)?;
    }
    Ok(notes)
}
