//! `hapair install`: installs everything, or continues where a run stopped.

pub(super) mod checks;
mod summary;

use anyhow::Result;

pub(crate) use self::checks::check_for_vm;
use self::checks::{check, has_new_addresses};
use self::summary::summary;
use crate::answers::Vm;
use crate::command::answers_file::with_disk;
use crate::command::operation::{Edit, Operation, Options, Runner};
use crate::command::{alone, first_login, readdress, step, system};
use crate::diagnosis::preflight;
use crate::exit;
use crate::node::At;
use crate::pair::guest::imported;
use crate::plan::action::Action;
use crate::plan::action::own_program::OwnProgram;
use crate::plan::variables::language;
use crate::plan::{self, Plan, PlannedStep};
use crate::run::continuation;
use crate::run::event::Event;
use crate::run::failure::{Failure, refused};
use crate::run::journal;
use crate::run::measure;
use crate::run::record;
use crate::run::session::Session;
use crate::run::setup::{Setup, Survey};

/// Which nodes an install needs, and how much it does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The steps of the install, on both nodes.
    Pair,
    /// The steps of the install, on both nodes; while a node is down, only their daily part, on the other node.
    PairOrAlone,
    /// The daily part of the steps, on both nodes, if a node has to catch up.
    CatchUp,
}

/// The options of an install run.
pub struct Run<'a> {
    pub extent: Extent,
    /// The command's name, such as `install` or `step drbd-sync`.
    pub command: String,
    /// Ids of the steps; all if `None`.
    pub steps: Option<Vec<String>>,
    /// For a single step: also run the steps that it needs and that are not done.
    pub with_needs: bool,
    /// When run on one of the nodes: continue automatically after its reboot.
    pub continue_after_reboot: bool,
    /// Whether the answers are stored on the pair.
    pub stores: bool,
    /// Whether [`super::join`] started this run.
    pub is_part_of_join: bool,
    /// The options of every operation.
    pub options: Options<'a>,
}

impl<'a> Run<'a> {
    /// A run of all steps, as part of `command`.
    pub fn whole(command: &str, options: Options<'a>) -> Self {
        Self {
            extent: Extent::Pair,
            command: command.to_owned(),
            steps: None,
            with_needs: false,
            continue_after_reboot: false,
            stores: true,
            is_part_of_join: false,
            options,
        }
    }
}

/// Like [`run`], but first writes the sizes that disks take from their images into the answers, since the images may be
/// deleted afterwards. Also fails if an image can't be used.
pub fn run_with_images(setup: Setup, how: &Run<'_>) -> Result<u8> {
    if !how.options.dry_run {
        measure::download_images(setup.answers.vms.iter().flat_map(Vm::disks).filter(|disk| disk.bytes == 0))?;
    }
    let setup = with_sizes(setup)?;
    let ended = if how.steps.is_none() { readdress::run(&setup, &how.options)? } else { None };
    let code = ended.map_or_else(|| run(&setup, how), Ok)?;
    if code == exit::DONE && how.steps.is_none() && !how.options.dry_run {
        crate::features::ALL.iter().try_for_each(|feature| (feature.after_install)(&setup))?;
    }
    Ok(code)
}

/// Returns the setup with the sizes of all images written into the text of its answers.
pub(super) fn with_sizes(mut setup: Setup) -> Result<Setup> {
    let measured = setup.measure()?;
    if measured.is_empty() {
        return Ok(setup);
    }
    let text =
        measured.iter().try_fold(setup.text()?.to_owned(), |text, it| with_disk(&text, it.vm, it.disk, it.bytes))?;
    let mut next = setup.edited(&text, None)?;
    next.answers.fencing.skip_proof = setup.answers.fencing.skip_proof;
    Ok(Setup { warnings: setup.warnings, told: setup.told, ..next })
}

/// Runs the install, and returns the exit code.
///
/// # Errors
/// Only for failures before the first event: the lock is held (exit code 7), or the journal can't be read.
pub fn run(setup: &Setup, run: &Run<'_>) -> Result<u8> {
    let may_prepare = run.steps.is_none() && !run.options.dry_run && run.extent != Extent::CatchUp;
    match attempt(setup, run, may_prepare)? {
        Pass::Prepared => Ok(attempt(setup, run, false)?.exit()),
        Pass::Outdated => self::run(setup, run),
        Pass::Joins => super::join::run(setup, &run.command, &run.options, &|setup, options, is_part_of_join| {
            self::run(setup, &Run { is_part_of_join, ..Run::whole(&run.command, options.clone()) })
        }),
        Pass::Ended(code) => Ok(code),
    }
}

/// The outcome of one attempt at an install.
///
/// The links between the nodes and their package sources can be tested only once they exist. Machines that need the
/// first steps for this get those steps in a separate pass (`Prepared`), and are then surveyed again.
enum Pass {
    Prepared,
    /// The survey is out of date: a node has run the commands that it had missed, or has started its new system.
    Outdated,
    /// Nothing was done: the second node has to join a node that was installed alone.
    Joins,
    Ended(u8),
}

impl Pass {
    fn exit(self) -> u8 {
        if let Self::Ended(code) = self { code } else { exit::DONE }
    }
}

fn attempt(setup: &Setup, run: &Run<'_>, may_prepare: bool) -> Result<Pass> {
    let runner = Runner::begin(setup, &run.command, &run.options)?;
    let Some(log) = runner.show() else { return run_pass(setup, run, &runner, may_prepare) };
    let error = match run_pass(setup, run, &runner, may_prepare) {
        Ok(pass) => return Ok(pass),
        Err(error) => error,
    };
    let mut failure = error.downcast::<Failure>()?;
    // The engine reports its own failures. Failures from before the engine started have no step.
    if failure.step.is_none() {
        failure.resume.get_or_insert_with(|| run.options.retry.as_ref().unwrap_or(&run.options.resume).clone());
        log.report(&Event::Failed(failure.clone()))?;
    }
    Ok(Pass::Ended(failure.exit))
}

/// Runs the first steps, unless the rest would be refused anyway.
fn prepare(session: &Session<'_>, runner: &Runner<'_>, whole: &Plan) -> Result<Pass> {
    let mut plan = whole.clone();
    plan.steps.retain(|step| ["prepare", "addresses"].contains(&step.step.id.as_str()) && step.skipped.is_none());
    let mut operation = Operation::new(plan, Some("The machines are prepared; the install goes on.".to_owned()));
    operation.preflight = Some(Box::new(|| {
        // The second pass reports the preflight's warnings.
        check(session, false, &whole.packages(), None, &|_| Ok(()))?;
        runner.refuse(session, whole)
    }));
    let code = runner.execute(session, operation)?;
    Ok(if code == exit::DONE { Pass::Prepared } else { Pass::Ended(code) })
}

/// Installs the operating system on the nodes that run hapair's live system.
fn install_system(session: &Session<'_>, run: &Run<'_>, runner: &Runner<'_>) -> Result<Pass> {
    let (setup, mut plan) = (session.setup, session.plan()?);
    let is_later = |id: &&String| setup.catalog.step(id).is_some_and(|step| !step.installs_system());
    let later = run.steps.iter().flatten().find(is_later);
    if let (Some(id), false) = (later, run.with_needs) {
        let what = format!("the step {id} needs an installed system, but a node runs from hapair's image");
        return Err(
            refused(None, what, &format!("run {} first", setup.command("step system-start --with-needs"))).into()
        );
    }
    let goes_on = run.steps.is_none() || later.is_some();
    let wanted = if goes_on { None } else { steps(session, run, &plan)? };
    plan.steps.retain(|it| it.step.installs_system() && wanted.as_ref().is_none_or(|ids| ids.contains(&it.step.id)));
    let summary = goes_on.then(|| "Debian is installed; the install goes on.".to_owned());
    let continuation = if goes_on { system::continuation(session)? } else { None };
    let mut operation =
        Operation { is_on_live_system: true, continuation: continuation.clone(), ..Operation::new(plan, summary) };
    operation.preflight = Some(Box::new(|| {
        check(session, false, &[], None, &|text| runner.note(text))?;
        if run.options.dry_run { Ok(()) } else { system::begin(session, continuation.as_ref()) }
    }));
    let code = runner.execute(session, operation)?;
    Ok(if code == exit::DONE && goes_on && !run.options.dry_run { Pass::Outdated } else { Pass::Ended(code) })
}

fn run_pass(setup: &Setup, run: &Run<'_>, runner: &Runner<'_>, may_prepare: bool) -> Result<Pass> {
    // What the answers alone rule out is refused before any node is contacted.
    if let Some(why) = setup.answers.refusals().first() {
        return Err(refused(None, why.clone(), "change `fencing` in the answers file").into());
    }
    let connect = if run.extent == Extent::PairOrAlone { alone::connect_to_install } else { Setup::connect };
    let (mut session, mut settled) = runner.survey_with(&connect)?;
    if !session.survey.found.live.is_empty() {
        return install_system(&session, run, runner);
    }
    setup.forget_live_systems()?;
    if let Some(pass) = replay(&session, run, runner)? {
        return Ok(pass);
    }
    settled.extend(super::vm::kept_disk::admit_new_entries(&mut session)?);
    let (pair, survey, single) = (&session.pair, &session.survey, run.steps.is_some());
    if survey.found.is_joining && !single && !run.is_part_of_join {
        return Ok(Pass::Joins);
    }
    let (mut plan, taken) = runner.install_plan(&session)?;
    let is_daily = session.lost().is_some() || run.extent == Extent::CatchUp;
    if is_daily {
        plan = plan::alone::day_to_day_part(&plan);
    } else if may_prepare && preflight::preparation::is_due(&setup.answers, &survey.facts) {
        return prepare(&session, runner, &plan);
    }
    let packages = plan.packages();
    if let Some(wanted) = steps(&session, run, &plan)? {
        plan.steps.retain(|step| wanted.contains(&step.step.id));
    }
    if !single && session.absent.is_none() {
        plan.steps.extend(last_steps(&session, is_daily));
    }
    let continues_on = setup.local().filter(|_| run.continue_after_reboot);
    let warn = |text: String| match runner.show() {
        Some(log) if setup.told.iter().any(|told| text.contains(told)) => log.record_note(text),
        _ => runner.note(text),
    };
    let new: Vec<&Vm> = setup.answers.vms.iter().filter(|vm| !survey.found.defined.contains(&vm.name)).collect();
    let downloads = plan.step("vms").is_some() && !run.options.dry_run;
    // A resumed install may already have defined its VMs.
    let history = runner.history()?;
    let is_continued = journal::is_first_install_unfinished(&history);
    let program = plan.only(|action| matches!(action.any(), Some(Action::OwnProgram(_))));
    let mut operation = Operation { edit: run.stores.then_some(Edit::Before(setup)), ..Operation::new(plan, None) };
    operation.preflight = Some(Box::new(|| {
        if let Some(log) = runner.show() {
            for (at, node) in pair.present() {
                log.report(&Event::NodeReached { node: node.name.clone(), summary: survey.facts[at].summary() })?;
            }
        }
        for text in settled.into_iter().chain(taken).chain(notes(setup, survey, &history)) {
            warn(text)?;
        }
        // A catch-up runs unattended, so nobody can pass `--ignore`. The node that is ahead has already passed the
        // checks for these changes.
        if run.extent != Extent::CatchUp {
            check(&session, single || is_daily, &packages, None, &warn)?;
        }
        measure::download_images(new.iter().filter(|_| downloads).flat_map(|vm| vm.disks()))?;
        if let Some(at) = continues_on.filter(|_| std::env::var_os("SSH_AUTH_SOCK").is_some()) {
            runner.note(format!(
                "there is no SSH agent after the reboot: the login to {} must work with a key file (--identity)",
                pair.at(at.peer()).name
            ))?;
        }
        Ok(())
    }));
    if continues_on.is_some() {
        operation.continuation = Some(continuation::install_command(&continuation::unit()?));
    }
    operation.summary = Box::new(|changed| {
        if changed > 0 {
            save_node_records(&session)?;
        }
        let mut lines = summary(setup, &survey.platform.messaging, changed, single || is_daily || run.is_part_of_join);
        lines.extend(without_program(&session, &program));
        let is_new = |vm: &&Vm| is_continued || !survey.found.defined.contains(&vm.name);
        for vm in setup.answers.vms.iter().filter(is_new).filter(|_| changed > 0 && !single) {
            measure::delete_unverified_downloads(vm);
            lines.extend(first_login::advice(setup, vm).iter().flat_map(|text| text.lines().map(str::to_owned)));
        }
        Ok(lines)
    });
    runner.execute(&session, operation).map(Pass::Ended)
}

/// Runs the commands that a returning node has missed, if any. Returns the attempt's outcome, or `None` if the attempt
/// continues.
fn replay(session: &Session<'_>, run: &Run<'_>, runner: &Runner<'_>) -> Result<Option<Pass>> {
    let Some(ahead) = session.ahead.filter(|_| session.absent.is_none()) else {
        return Ok((run.extent == Extent::CatchUp).then_some(Pass::Ended(exit::DONE)));
    };
    if !session.survey.records[ahead].has_missed_work {
        return Ok(None);
    }
    let steps = vec![plan::alone::replay(ahead, &session.pair.at(ahead.peer()).name)];
    let code = runner.execute(session, Operation::new(Plan { steps, hash: plan::operation::run_id() }, None))?;
    Ok(Some(if code == exit::DONE && !run.options.dry_run { Pass::Outdated } else { Pass::Ended(code) }))
}

/// Returns the final steps that complete a pending address change or catch-up.
fn last_steps(session: &Session<'_>, is_daily: bool) -> Vec<PlannedStep> {
    let addresses = (has_new_addresses(session) && !is_daily).then(readdress::last_step);
    let caught_up = session.ahead.map(|ahead| plan::alone::release(ahead, &session.pair.at(ahead.peer()).name));
    addresses.into_iter().chain(caught_up).collect()
}

/// Returns a warning for each node on which this build of hapair does not run. `program` is the part of the plan that
/// copies the binary.
fn without_program(session: &Session<'_>, program: &Plan) -> Vec<String> {
    let Some(action) = program.steps.first().and_then(|step| step.actions.first()?.any()) else { return Vec::new() };
    let lacks = At::both(|at| {
        let node = session.pair.at(at);
        let (why, has_older) = OwnProgram::incompatibility(&node.exec(action.reads(at).first()?).ok()?)?;
        let missing = match (has_older, &session.setup.answers.alerts) {
            (true, _) => "It keeps its older one",
            (false, Some(_)) => "It has no command hapair, and can't send alerts",
            (false, None) => "It has no command hapair",
        };
        Some(format!(
            "warning: this hapair does not run on {}: {why}. {missing}; install hapair's package there.",
            node.name
        ))
    });
    lacks.into_iter().flatten().collect()
}

/// Saves the nodes' records to the state folder after a run, in case a node loses its record.
fn save_node_records(session: &Session<'_>) -> Result<()> {
    let (setup, mut install) = (session.setup, session.install.clone());
    let read = record::read(&setup.answers.storage.resource);
    // If a node does not respond, the next run reads its record.
    install
        .merge_records(&At::both(|at| session.pair.at(at).exec(&read).as_ref().map(record::parse).unwrap_or_default()));
    install.save(&setup.state)
}

fn notes(setup: &Setup, survey: &Survey, lines: &[journal::Line]) -> Vec<String> {
    let mut notes = setup.warnings.clone();
    if let Some(Event::ActionStarting { step, title, node, .. }) = journal::unfinished(lines) {
        let node = node.as_deref().unwrap_or("both nodes");
        notes.push(format!(
            "the previous run ended in the step {step} on {node}, during: {title}; everything is checked again"
        ));
    }
    for (vm, own) in setup.answers.vms.iter().filter_map(|vm| Some((&vm.name, vm.definition()?))) {
        let obstacles = imported::read(language(&setup.answers), &own.text).unwrap_or_default().obstacles;
        notes.extend(obstacles.iter().map(|why| format!("{vm} stays as it is, but check {}: {why}", own.path)));
    }
    let is_unknown = |vm: &&String| setup.answers.vm(vm).is_none() && survey.found.defined.contains(*vm);
    for vm in survey.found.vm_identities.keys().filter(is_unknown) {
        notes.push(format!(
            "the cluster has a VM {vm} that the answers lack. It stays as it is; to change, back up or remove it, put it back into them"
        ));
    }
    if setup.answers.fencing.skip_proof && !survey.found.is_joining {
        notes.push(
            "skipping the proof of the fencing, as requested (--skip-fencing-proof): it is unknown whether a lost node can be \
             switched off, and `hapair status` will keep reporting this"
                .to_owned(),
        );
    }
    if setup.answers.fencing.method.uses_ssh() && !setup.answers.is_single() && survey.platform.messaging == "corosync"
    {
        notes.push(
            "fencing over SSH is proved only by an explicit fencing command, not by cutting the cluster link: SSH uses that link"
                .to_owned(),
        );
    }
    let cib = &setup.answers.cib;
    if survey.platform.messaging == "corosync" {
        let threshold = crate::plan::variables::migration_threshold(&cib.stickiness, &cib.failure_stickiness);
        notes.push(format!(
            "cib.failure_stickiness {} of Heartbeat 2 becomes migration-threshold {threshold} of Pacemaker",
            cib.failure_stickiness
        ));
    }
    notes
}

/// Returns the steps to run. A single step is extended by its unfinished prerequisites, or refused if `with_needs` is
/// not set.
fn steps(session: &Session<'_>, run: &Run<'_>, plan: &Plan) -> Result<Option<Vec<String>>> {
    let Some(ids) = &run.steps else { return Ok(None) };
    let mut wanted = ids.clone();
    for id in ids {
        let missing = step::missing(&session.pair, plan, id, &session.memory)?;
        if !run.with_needs {
            step::refuse(id, &missing, |name| session.setup.command(name))?;
        }
        wanted.extend(missing.into_iter().map(|missing| missing.step));
    }
    Ok(Some(wanted))
}
