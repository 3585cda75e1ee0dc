//! `hapair recover copies`: both copies of a mirror get one node's version of the blocks that differ.

use anyhow::{Context as _, Result};
use serde_json::json;

use super::comparison::Comparison;
use super::status::comparison;
use crate::answers::{Answers, Layout};
use crate::command::operation::{Consent, Operation, Options, Runner, node_named};
use crate::command::recover::split_brain::check_vm;
use crate::diagnosis::status::ClusterStatus;
use crate::exit::WrongUsage;
use crate::node::At;
use crate::plan::operation::Invocation;
use crate::plan::variables;
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

const SEE_STATUS: &str = "`hapair status` says what to do";

/// Repairs the copies, and returns the exit code.
pub fn run(setup: &Setup, vm: Option<&str>, keep: &str, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    check_vm(answers, vm)?;
    let keep = node_named(answers, keep)?;
    let unnamed = || WrongUsage("name the VM whose copies differ; `hapair status` lists them".to_owned());
    let vm = if answers.storage.layout == Layout::Ocfs2 { None } else { Some(vm.ok_or_else(unnamed)?) };
    let resource = vm.map_or_else(|| answers.storage.resource.clone(), variables::mirror);

    let runner = Runner::begin(setup, format!("recover copies {}", vm.unwrap_or_default()).trim_end(), options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("a repair needs both copies"))?;
    let propose = || propose(answers, &ClusterStatus::query(answers, &session.pair), &resource, keep);
    let (shown, invocation) = propose()?;
    let mut consent = Consent::cluster(setup, "");
    if let Some(vm) = vm {
        (consent.name, consent.whose, consent.question) = (vm, "this VM", "Type the VM's name to continue".to_owned());
    }
    consent.replan = Some(Box::new(|| {
        let (now, invocation) = propose()?;
        if now.blocks != shown.blocks {
            return Err(refused(None, "the finding has changed meanwhile".to_owned(), "run the command again").into());
        }
        Ok(Operation::load(setup, &invocation)?.plan)
    }));
    let preview = Some(preview(&resource, &shown, answers.names()[keep]));
    let operation = Operation::load(setup, &invocation)?;
    let summary = Box::new(|changed: usize| {
        let after = comparison(&ClusterStatus::query(answers, &session.pair).nodes, &resource).unwrap_or_default();
        let mut lines = (operation.summary)(changed)?;
        if after.rewritten > 0 {
            lines.push(format!(
                "The guest had written to {} of these blocks since, perhaps on top of bad data. That stays: check its file systems.",
                after.rewritten
            ));
        }
        Ok(lines)
    });
    runner.execute(&session, Operation { preview, consent: Some(consent), summary, ..operation })
}

fn propose(answers: &Answers, status: &ClusterStatus, resource: &str, keep: At) -> Result<(Comparison, Invocation)> {
    let refuse = |what: String, next: &str| Err(refused(None, what, next).into());
    let names = answers.names();
    let mirror = status.mirrors.iter().find(|mirror| mirror.resource == resource).context("it has no mirror")?;
    let Some(found) = comparison(&status.nodes, resource).filter(|found| found.blocks > 0) else {
        let next = "nothing was changed; `hapair-verify` on a node compares them now";
        return refuse(format!("no difference between the copies of {resource} is recorded"), next);
    };
    if !mirror.healthy() {
        return refuse(format!("{resource} has no two connected copies; the finding is kept until it has"), SEE_STATUS);
    }
    if found.unreadable[keep] > found.unreadable[keep.peer()] {
        let what = format!("{} could not read {} of these blocks", names[keep], found.unreadable[keep]);
        return refuse(what, &format!("use --keep {}", names[keep.peer()]));
    }
    let mut wanted = status.vms.iter().filter(|vm| mirror.vms.contains(&vm.name) && (vm.node.is_some() || !vm.to_stop));
    let host = match wanted.next() {
        Some(vm) if mirror.shared => {
            let what = format!("the repair writes below the shared file system, and {} is not stopped", vm.name);
            return refuse(what, "stop all VMs with `hapair vm stop`");
        }
        Some(vm) if vm.node.is_none() => {
            let what = format!("the cluster may start {} at any moment", vm.name);
            return refuse(what, &format!("wait until it runs, or run `hapair vm stop {}`", vm.name));
        }
        vm => vm.and_then(|vm| vm.node.as_deref()),
    };
    let variables = json!({
        "mirror": resource,
        "shared": mirror.shared,
        "node": host.unwrap_or(names[At::First]),
        "guest": host.map_or(json!("off"), |_| json!(answers.hypervisor.kind)),
        "kept": names[keep],
        "keep": keep.index() + 1,
        "revision": found.revision,
    });
    Ok((found, Invocation::new("recover-copies", variables)))
}

fn preview(resource: &str, found: &Comparison, kept: &str) -> String {
    let mut text = format!(
        "The copies of {resource} differ in {}. Both get {kept}'s version, except where the guest has written since.",
        found.amount()
    );
    if found.is_partial {
        text.push_str(
            "\nThe record is full, so the rest is compared again. What a resync has overwritten of that is not brought back.",
        );
    }
    text
}
