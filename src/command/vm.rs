//! `hapair vm`: manages the VMs of a running pair.

pub mod described;
mod existing;

use std::time::Instant;

use anyhow::Result;

use super::install::Outcome;
use super::steps::columns;
use crate::answers::{HypervisorKind, Layout, Vm};
use crate::command::{answers_file, consent};
use crate::exit::{self, WrongUsage};
use crate::node::{At, Cmd, Output};
use crate::pair::cluster::{CRM_MON, ClusterView};
use crate::pair::drbd::{self, VOLUMES};
use crate::pair::facts::Depth;
use crate::pair::lvm::{self, Lvm};
use crate::plan::Plan;
use crate::plan::variables::{mirror, volumes};
use crate::plan::vm::{Disks, Found, Wish};
use crate::run::cancel::Cancel;
use crate::run::engine::Engine;
use crate::run::failure::{refused, unanswered};
use crate::run::log::Log;
use crate::run::session::Session;
use crate::run::setup::Setup;
use crate::screen::report;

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
    /// The command that continues an interrupted run.
    pub resume: String,
}

/// Default name of a snapshot: the current minute.
pub fn label() -> String {
    jiff::Zoned::now().strftime("%Y-%m-%d-%H%M").to_string()
}

/// Runs it.
///
/// # Errors
/// An unknown VM (2), a held lock (7), something that can't be done now (4), a node that does not answer (5).
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<Outcome> {
    let place = setup.answers.vms.iter().position(|vm| vm.name == options.vm);
    let number = place.ok_or_else(|| unknown(setup, &options.vm))?;
    let log = Log::begin(setup, &format!("vm {}", options.vm))?;
    let session = super::open(setup, setup.connect(true)?, &log, options.cancel)?;
    let seen = Seen::look(&session)?;
    let run = jiff::Timestamp::now().as_millisecond().to_string();
    let found = seen.vm(&session, &options.vm);
    let plan = found.plan(&options.wish, &run).map_err(|refusal| refused(None, refusal.what, &refusal.next))?;
    if let Wish::Rollback(label) = &options.wish {
        let question = format!(
            "Everything that {} has written since the snapshot {label} is lost. Type the cluster's name to continue",
            options.vm
        );
        if !consent::given(&setup.answers.cluster, options.confirm.as_deref(), &question, "nothing was changed")? {
            return Ok(Outcome { code: exit::USAGE });
        }
    }
    log.show_on(report::choose_here(options.format));
    let outcome = carry_out(&session, &log, options.cancel, options.resume.clone(), &plan, || {
        after(&session, &found, &options.wish)
    })?;
    if let (Wish::Grow(disk, mib), exit::DONE) = (&options.wish, outcome.code) {
        answers_file::keep_disk(setup, number, *disk as usize, mib << 20)?;
    }
    Ok(outcome)
}

/// Runs the plan for one VM; `after` makes the message to show if something was changed.
fn carry_out(
    session: &Session<'_>,
    log: &Log,
    cancel: &Cancel,
    resume: String,
    plan: &Plan,
    after: impl FnOnce() -> String,
) -> Result<Outcome> {
    log.say(&session.setup.started(&log.command, plan, |_| true))?;
    let began = Instant::now();
    let ended = session.run(log, Engine::new(&session.pair, log.sink(), cancel, resume), plan, None)?;
    Outcome::report(log, began, ended, |changed| {
        let summary = if changed == 0 { "Nothing to do: this is already the case.".to_owned() } else { after() };
        (!summary.is_empty()).then_some(summary).into_iter().collect()
    })
}

/// What the user has to know, or is left to do.
fn after(session: &Session<'_>, found: &Found<'_>, wish: &Wish) -> String {
    const ENLARGE: &str = "Now enlarge the partition and its file system inside the VM.";
    let name = found.name;
    match wish {
        Wish::Rollback(_) => "The VM is off; start it with `hapair vm start`.".to_owned(),
        Wish::Grow(..) if found.grows_with_resync() => format!(
            "DRBD is copying the new part: {name} can't fail over until `hapair status` no longer shows the resync. {ENLARGE}"
        ),
        Wish::Grow(..) => ENLARGE.to_owned(),
        Wish::Stop if was_forced_off(session, found) => format!(
            "{name} did not shut down within {} s and was forced off; what it had not synced is lost. To give it more time: \
             hapair vm change {name} --shutdown-timeout SECONDS",
            found.shutdown_timeout
        ),
        Wish::Start | Wish::Stop | Wish::Move(_) | Wish::Snapshot(_) | Wish::Forget(_) => String::new(),
    }
}

/// Whether the VM's agent had to cut the guest's power, on the node where it ran.
fn was_forced_off(session: &Session<'_>, found: &Found<'_>) -> bool {
    let marker = Cmd::read(["test", "-e", &format!("/run/hapair/forced-stop-{}", found.name)]);
    found.runs_on().is_some_and(|at| session.pair.at(at).exec(&marker).is_ok_and(|output| output.ok()))
}

fn unknown(setup: &Setup, name: &str) -> WrongUsage {
    let names: Vec<&str> = setup.answers.vms.iter().map(|vm| vm.name.as_str()).collect();
    let known = if names.is_empty() { "nor any other".to_owned() } else { format!("only {}", names.join(", ")) };
    WrongUsage(format!("there is no VM {name} in the answers, {known}"))
}

/// What both nodes report about the VMs.
struct Seen {
    view: ClusterView,
    outputs: [Vec<Output>; 2],
}

impl Seen {
    fn look(session: &Session<'_>) -> Result<Self> {
        let reads =
            [Cmd::read(CRM_MON), Cmd::read_sh("cat /proc/drbd 2>/dev/null || :", [] as [&str; 0]), lvm::look("")];
        let outputs = session.pair.read_both([&reads, &reads]).map_err(unanswered(&session.pair))?;
        let [first, second] = outputs.each_ref().map(|outputs| ClusterView::parse(&outputs[0].text()));
        let view = first.or_else(|why| second.map_err(|_| why)).map_err(|why| {
            let what = format!("the cluster does not answer on either node: {why}");
            refused(None, what, "run hapair status, which says what helps")
        })?;
        Ok(Self { view, outputs })
    }

    fn vm<'a>(&self, session: &'a Session<'_>, name: &'a str) -> Found<'a> {
        let answers = &session.setup.answers;
        let minor = session.survey.found.drbd_minors.get(&mirror(name)).map_or(0, |minor| minor % VOLUMES);
        let own = answers.vms.iter().find(|vm| vm.name == name);
        let volumes = own.map(|vm| volumes(answers, vm)).unwrap_or_default();
        let devices = |at: At| {
            let proc = drbd::proc(&self.outputs[at][1].text());
            volumes.iter().map(|volume| proc.minor(minor + volume * VOLUMES).cloned()).collect()
        };
        Found {
            name,
            nodes: [&answers.nodes[0].name, &answers.nodes[1].name],
            view: self.view.clone(),
            kvm: answers.hypervisor.kind == HypervisorKind::Kvm,
            shutdown_timeout: own.and_then(|vm| vm.shutdown_timeout).unwrap_or(Vm::SHUTDOWN_TIMEOUT),
            disks: (answers.storage.layout == Layout::DrbdPerVm).then(|| Disks {
                minor,
                drbd: At::BOTH.map(devices),
                volumes: volumes.clone(),
                lvm: At::BOTH.map(|at| Lvm::parse(&self.outputs[at][2])),
            }),
        }
    }
}

/// The VMs of the answers: where each runs, and its snapshots.
///
/// # Errors
/// A node that does not answer (5).
pub fn list(setup: &Setup) -> Result<String> {
    let session = Session::to_look(setup, setup.connect(false)?, Depth::Plan)?;
    let seen = Seen::look(&session)?;
    let mut rows = vec![["VM", "STATE", "NODE", "SNAPSHOTS"].map(str::to_owned)];
    for vm in &setup.answers.vms {
        let found = seen.vm(&session, &vm.name);
        let resource = seen.view.resources.iter().find(|resource| resource.id == vm.name);
        let state = resource.map_or("not defined", |resource| match resource.role.as_str() {
            "Started" => "runs",
            "Stopped" if resource.is_to_stop() => "off",
            other => other,
        });
        let node = found.runs_on().map_or("", |at| found.nodes[at]);
        let snapshots: Vec<String> =
            found.snapshots().into_iter().map(|(at, label)| format!("{label} (on {})", found.nodes[at])).collect();
        rows.push([vm.name.clone(), state.to_owned(), node.to_owned(), snapshots.join(", ")]);
    }
    Ok(columns(&rows))
}
