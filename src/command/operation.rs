//! Represents a change to a pair as a value, and runs all such changes in the same way: lock, journal, preview,
//! consent, engine, and the update of the answers.

mod dry_run;
pub(crate) mod hand_over;
mod locks;
pub mod sequence;

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::Result;

use self::locks::{Precedence, RunLocks};
use self::sequence::Sequence;
use super::{alone, consent, print_message};
use crate::answers::Answers;
use crate::exit::{self, WrongUsage};
use crate::node::{At, Cmd, Pair};
use crate::pair::facts::Depth;
use crate::plan::action::Action;
use crate::plan::alone::{defer, leave_out};
use crate::plan::operation::{Invocation, Library, run_id};
use crate::plan::secrets::Secrets;
use crate::plan::{Plan, PlannedAction};
use crate::run::cancel::Cancel;
use crate::run::engine::{Ended, Engine};
use crate::run::event::Event;
use crate::run::failure::Failure;
use crate::run::journal::{Journal, Line};
use crate::run::lock;
use crate::run::log::Log;
use crate::run::record::Install;
use crate::run::session::{RequiredNodes, Session};
use crate::run::setup::Setup;
use crate::ui::report::{self, Format};

/// The options that all operations have.
#[derive(Clone)]
pub struct Options<'a> {
    /// Only show what would be done.
    pub dry_run: bool,
    /// The name that gives consent without a prompt.
    pub confirm: Option<String>,
    /// The VM that the operation works on. The VM's name is accepted as confirmation wherever the cluster's name is.
    pub vm: Option<String>,
    pub format: Format,
    /// Signals Ctrl-C.
    pub cancel: &'a Cancel,
    /// The command that continues an interrupted run.
    pub resume: String,
    /// The command to suggest instead of `resume` while nothing has been changed yet, if the two differ.
    pub retry: Option<String>,
    /// The sequence that this run is a stage of.
    pub sequence: Option<&'a Sequence>,
}

impl<'a> Options<'a> {
    /// The options for a real run that prompts for consent and prints text.
    pub fn new(cancel: &'a Cancel, resume: String) -> Self {
        Self {
            dry_run: false,
            confirm: None,
            vm: None,
            format: Format::Text,
            cancel,
            resume,
            retry: None,
            sequence: None,
        }
    }
}

type Hook<'a> = Box<dyn FnOnce() -> Result<()> + 'a>;
type Summary<'a> = Box<dyn FnOnce(usize) -> Result<Vec<String>> + 'a>;

/// A change whose preconditions hold, ready to be shown or run.
pub(crate) struct Operation<'a> {
    pub(crate) plan: Plan,
    /// Whether an action may be needed only because of an earlier action. If so, a dry run can't omit the actions that
    /// are currently satisfied.
    pub(crate) sequential: bool,
    /// Locks the nodes before the first query. Only for a plan that the engine never refuses, since taking the locks is a change.
    pub(crate) locks_first: bool,
    /// Takes no lock on the nodes, and stores nothing there. A live system would lose both when it reboots.
    pub(crate) is_on_live_system: bool,
    /// Text that is shown before the run and before any prompt.
    pub(crate) preview: Option<String>,
    pub(crate) consent: Option<Consent<'a>>,
    /// Checks whose findings belong in the run's journal.
    pub(crate) preflight: Option<Hook<'a>>,
    pub(crate) edit: Option<Edit<'a>>,
    /// The command that lets the run continue by itself after a reboot of this machine.
    pub(crate) continuation: Option<Cmd>,
    /// Called after success with the number of changes; returns the last lines for the user.
    pub(crate) summary: Summary<'a>,
}

/// A name that the user has to type.
pub(crate) struct Consent<'a> {
    pub(crate) name: &'a str,
    /// What the name belongs to, such as "this cluster".
    pub(crate) whose: &'static str,
    pub(crate) question: String,
    /// Checks the preconditions again after a prompt, which may have been open for a long time, and returns the plan to run.
    pub(crate) replan: Option<Box<dyn FnOnce() -> Result<Plan> + 'a>>,
}

/// The new answers, and when to store them on the pair and in their file, if they have one.
#[derive(Clone, Copy)]
pub(crate) enum Edit<'a> {
    /// Before the first change, so that `install` can finish an interrupted run.
    Before(&'a Setup),
    /// After the steps have succeeded, so that repeating the command can finish an interrupted run.
    After(&'a Setup),
}

impl<'a> Consent<'a> {
    /// Asks for the cluster's name, after a sentence about the consequences.
    pub(crate) fn cluster(setup: &'a Setup, consequences: &str) -> Self {
        let question = format!("{consequences} Type the cluster's name to continue").trim_start().to_owned();
        Self { name: &setup.answers.cluster, whose: "this cluster", question, replan: None }
    }
}

impl<'a> Operation<'a> {
    /// An operation that consists only of a plan. `summary` is printed if the plan has changed something.
    pub(crate) fn new(plan: Plan, summary: Option<String>) -> Self {
        let summary = Box::new(|changed: usize| {
            let line = if changed == 0 { Some("Nothing to do: this is already the case.".to_owned()) } else { summary };
            Ok(line.iter().flat_map(|text| text.lines().map(str::to_owned)).collect())
        });
        Self {
            plan,
            sequential: false,
            locks_first: false,
            is_on_live_system: false,
            preview: None,
            consent: None,
            preflight: None,
            edit: None,
            continuation: None,
            summary,
        }
    }

    /// Removes the actions that would run on the absent node.
    pub(crate) fn without(mut self, absent: Option<At>) -> Self {
        for (action, at) in
            self.plan.steps.iter_mut().flat_map(|step| &mut step.actions).filter_map(|it| Some((it, absent?)))
        {
            if !action.is_pair() {
                action.instances[at] = None;
            }
        }
        self
    }

    /// Loads an operation from its file in `steps/operations`.
    pub(crate) fn load(setup: &'a Setup, invocation: &Invocation) -> Result<Self> {
        let library = Library::load(setup.global_options.steps_dir.as_deref())?;
        let rendered = library.render(invocation, &setup.templates, setup.answers.names())?;
        let consent = rendered.consent.map(|consequences| Consent::cluster(setup, &consequences));
        Ok(Self { sequential: true, consent, ..Self::new(rendered.plan, rendered.summary) })
    }
}

/// One run of a command. A dry run takes no lock, writes no journal, and gets connections that can only read.
pub(crate) struct Runner<'a> {
    setup: &'a Setup,
    options: &'a Options<'a>,
    /// `None` in a dry run.
    log: Option<Log>,
    began: Instant,
    /// The keys of the install's plan, once that plan has been made.
    keys: OnceLock<Secrets>,
    precedence: Precedence,
}

impl<'a> Runner<'a> {
    /// Locks the state folder and opens the journal.
    pub(crate) fn begin(setup: &'a Setup, command: &str, options: &'a Options<'a>) -> Result<Self> {
        let begin = if options.sequence.is_some() { Log::begin_locked } else { Log::begin };
        Ok(Self::with((!options.dry_run).then(|| begin(setup, command)).transpose()?, setup, options))
    }

    /// Starts a run that nothing may delay: not a lock, another run's commands, or an unwritable journal.
    pub(crate) fn urgent(setup: &'a Setup, command: &str, options: &'a Options<'a>) -> Self {
        let log = || Log::begin(setup, command).unwrap_or_else(|_| Log::without_journal(command));
        Self { precedence: Precedence::Seizes, ..Self::with((!options.dry_run).then(log), setup, options) }
    }

    /// Like [`Runner::urgent`], but any other run keeps its locks and continues.
    pub(crate) fn beside_others(setup: &'a Setup, command: &str, options: &'a Options<'a>) -> Self {
        Self { precedence: Precedence::Beside, ..Self::urgent(setup, command, options) }
    }

    fn with(log: Option<Log>, setup: &'a Setup, options: &'a Options<'a>) -> Self {
        Self { setup, options, log, began: Instant::now(), keys: OnceLock::new(), precedence: Precedence::Normal }
    }

    /// The journal of earlier runs.
    pub(crate) fn history(&self) -> Result<Vec<Line>> {
        match &self.log {
            Some(log) => Ok(log.lines.clone()),
            None => Journal::read(&self.setup.state, &self.setup.answers.cluster),
        }
    }

    /// Starts displaying events, and returns the log that receives them. Returns `None` in a dry run.
    pub(crate) fn show(&self) -> Option<&Log> {
        let log = self.log.as_ref()?;
        if !log.is_shown() {
            log.show_on(report::choose_reporter(self.options.format));
        }
        Some(log)
    }

    /// Prints a note: as an event once events are displayed, and on stderr until then.
    pub(crate) fn note(&self, text: String) -> Result<()> {
        if let Some(log) = self.log.as_ref().filter(|log| log.is_shown()) {
            return log.note(text);
        }
        print_message(&text);
        Ok(())
    }

    /// Surveys both nodes. Returns the session and notes about the install.
    pub(crate) fn survey(&self) -> Result<(Session<'a>, Vec<String>)> {
        let surveyed = self.survey_with(&Setup::connect)?;
        surveyed.0.refuse_behind()?;
        surveyed.0.refuse_other_release()?;
        Ok(surveyed)
    }

    /// Opens a session for daily work, which can proceed while a node is down. Reads only the facts that the plan needs.
    pub(crate) fn survey_allowing_absent(&self) -> Result<Session<'a>> {
        let (mut session, _) = self.survey_on(alone::connect(self.setup, self.log.is_some())?, Depth::Plan)?;
        alone::fill_in_absent_peer(&mut session)?;
        session.refuse_behind()?;
        session.refuse_other_release()?;
        Ok(session)
    }

    /// [`Runner::survey`] for a command that can deal with a node that has not caught up.
    pub(crate) fn survey_with(&self, connect: Connect<'_>) -> Result<(Session<'a>, Vec<String>)> {
        let (mut session, notes) = self.survey_on(connect(self.setup, self.log.is_some())?, Depth::Whole)?;
        alone::fill_in_absent_peer(&mut session)?;
        Ok((session, notes))
    }

    /// Like [`Runner::survey`], over existing connections and without refusing a node that has not caught up.
    pub(crate) fn survey_on(&self, pair: Pair, depth: Depth) -> Result<(Session<'a>, Vec<String>)> {
        let setup = self.setup;
        if let Some(log) = &self.log {
            return Session::for_change(setup, pair, depth, &log.lines, self.options.cancel, &|text| self.note(text));
        }
        let session = Session::for_query(setup, pair, depth)?;
        Install::verified(&setup.state, &setup.answers, &session.survey.records)?;
        Ok((session, Vec::new()))
    }

    /// The plan of the install for the nodes of the session, and notes about its keys. A dry run makes no keys.
    pub(crate) fn install_plan(&self, session: &Session<'_>) -> Result<(Plan, Vec<String>)> {
        let (mut plan, notes) = self.plan_of_pair(session)?;
        if let Some(lost) = session.lost() {
            leave_out(&mut plan, lost);
        }
        Ok((plan, notes))
    }

    /// Like [`Runner::install_plan`], but includes the actions of a node that is down.
    pub(crate) fn plan_of_pair(&self, session: &Session<'_>) -> Result<(Plan, Vec<String>)> {
        if self.log.is_none() {
            return Ok((session.plan()?, Vec::new()));
        }
        let survey = &session.survey;
        let (secrets, notes) = self.setup.keys_to_install(&session.pair, &survey.platform)?;
        Ok((self.setup.plan(&survey.platform, &survey.found, self.keys.get_or_init(|| secrets))?, notes))
    }

    /// Makes [`Runner::install_plan`] use new keys, which are stored in the pair's next revision.
    pub(crate) fn with_new_keys(self) -> Result<Self> {
        Ok(Self { keys: Secrets::random()?.into(), ..self })
    }

    /// Opens a session on a running pair, one of whose nodes may be down.
    pub(crate) fn live(&self, connect: Connect<'_>, needs: RequiredNodes) -> Result<Session<'a, ()>> {
        let cancel = self.log.as_ref().filter(|_| self.precedence == Precedence::Normal).map(|_| self.options.cancel);
        Session::live(self.setup, connect(self.setup, self.log.is_some())?, needs, cancel, &|text| self.note(text))
    }

    /// Whether the user consents, by option or at a prompt. A refusal has already been reported when this returns.
    pub(crate) fn confirm(&self, consent: &Consent<'_>) -> Result<bool> {
        let vm = self.options.vm.as_deref().filter(|_| consent.name == self.setup.answers.cluster);
        consent::by_name(consent.whose, consent.name, vm, self.options.confirm.as_deref(), &consent.question)
    }

    pub(crate) fn engine<'b>(&'b self, pair: &'b Pair, log: &'b Log) -> Engine<'b> {
        let engine = Engine::new(pair, log.sink(), self.options.cancel, self.options.resume.clone());
        Engine { local: self.setup.local(), retry: self.options.retry.clone(), ..engine }
    }

    /// Fails with what the engine would refuse in this plan.
    pub(crate) fn refuse<S>(&self, session: &Session<'_, S>, plan: &Plan) -> Result<()> {
        let Some(log) = &self.log else { return Ok(()) };
        let engine = Engine { memory: session.memory.clone().into(), ..self.engine(&session.pair, log) };
        // A failure without a step counts as not yet reported.
        Ok(engine.check_only(plan).map_err(|failure| Failure { step: None, ..*failure })?)
    }

    /// Shows the dry run of an operation whose nodes can't be queried yet.
    pub(crate) fn show_offline(&self, operation: &Operation<'_>) -> Result<u8> {
        operation.preview.iter().for_each(|preview| print_message(preview));
        dry_run::show::<()>(self.setup, None, operation, self.options.format)
    }

    /// Runs an operation, or shows it in a dry run, and returns the exit code. A step's failure has already been
    /// reported when this returns.
    pub(crate) fn execute<S>(&self, session: &Session<'_, S>, mut operation: Operation<'_>) -> Result<u8> {
        let Options { confirm, format, .. } = self.options;
        let lost = session.lost().filter(|lost| {
            let has_missed = defer(&mut operation.plan, *lost, self.setup.answers.names()[*lost], &run_id());
            has_missed || operation.edit.is_some()
        });
        operation = operation.without(session.pair.absent());
        if let Some(preview) = &operation.preview {
            print_message(preview);
        }
        let Some(log) = &self.log else {
            call(operation.preflight.take())?;
            return dry_run::show(self.setup, Some(session), &operation, *format);
        };
        let mut began = self.began;
        if let Some(consent) = operation.consent.take() {
            if !self.confirm(&consent)? {
                return Ok(exit::USAGE);
            }
            // Time spent at the prompt does not count towards the run's duration.
            began = Instant::now();
            if let Some(replan) = consent.replan.filter(|_| confirm.is_none()) {
                operation.plan = replan()?;
            }
        }
        for action in
            operation.plan.steps.iter_mut().flat_map(|step| &mut step.actions).flat_map(|it| &mut it.instances)
        {
            if let Some(Action::BackupJob(job)) = action {
                job.who = lock::describe_owner(&log.command);
            }
        }
        self.show();
        log.report(&self.setup.started(&log.command, &operation.plan, |_| true))?;
        if let Some(preview) = operation.preview.take() {
            log.record_note(preview)?;
        }
        call(operation.preflight.take())?;
        match self.run(session, log, &operation, lost)? {
            Ok(Ended::Interrupted | Ended::Rebooting) => Ok(exit::INTERRUPTED),
            Err(failure) => Ok(failure.exit),
            Ok(Ended::Done { changed }) => {
                let summary = (operation.summary)(changed)?;
                log.report(&Event::RunDone { changed, seconds: began.elapsed().as_secs_f64(), summary })?;
                Ok(exit::DONE)
            }
        }
    }

    /// Runs a plan and stores the answers. Both nodes are locked from before the first change until the end of the run
    /// or its sequence. `lost` is a node that will have to catch up on this run. The inner failure has already been
    /// reported. The outer failure means that another run has taken over a node's lock.
    fn run<S>(
        &self,
        session: &Session<'_, S>,
        log: &Log,
        operation: &Operation<'_>,
        lost: Option<At>,
    ) -> Result<Result<Ended, Box<Failure>>, Failure> {
        let Self { setup, options, precedence, .. } = *self;
        let (plan, edit, continuation) = (&operation.plan, operation.edit, operation.continuation.clone());
        if operation.is_on_live_system {
            return Ok(Engine { continuation, ..self.engine(&session.pair, log) }.run(plan, None));
        }
        let claim = session.claim(log);
        let (both, keys) = (session.absent.is_none().then_some(&session.pair), self.keys.get());
        let has_begun = AtomicBool::new(false);
        let actions = || plan.steps.iter().flat_map(|step| &step.actions);
        let only_jobs =
            edit.is_none() && actions().flat_map(PlannedAction::each).all(|(_, it)| it.waits_without_lock());
        let ends_with_job = edit.is_none() && actions().count() == 1;
        let needs_no_lock = only_jobs && !session.was_locked && options.sequence.is_none();
        let locks = RunLocks {
            setup,
            options,
            log,
            claim: &claim,
            both,
            lost,
            edit,
            keys,
            precedence,
            ends_with_job,
            needs_no_lock,
            locks_first: operation.locks_first,
            has_begun,
        };
        let memory = session.memory.clone().into();
        let engine = Engine { continuation, locks: Some(&locks), memory, ..self.engine(&session.pair, log) };
        let ended = claim.renewed_during(options.cancel, || {
            let ended = engine.run(plan, None)?;
            if matches!(ended, Ended::Done { .. })
                && let Err(mut failure) = locks.finish()
            {
                failure.resume.get_or_insert_with(|| options.retry.clone().unwrap_or_else(|| options.resume.clone()));
                // Ignore a journal error, so that a full disk does not hide the failure.
                let _ = log.report(&Event::Failed(failure.clone()));
                return Err(Box::new(failure));
            }
            Ok(ended)
        });
        match options.sequence {
            Some(sequence) => sequence.keep(claim),
            None => claim.release(),
        }
        ended
    }
}

fn call(hook: Option<Hook<'_>>) -> Result<()> {
    hook.map_or(Ok(()), |hook| hook())
}

/// Connects to the nodes; the flag says whether the connections may write. Either [`Setup::connect_available`] or
/// scripted nodes.
pub(crate) type Connect<'a> = &'a dyn Fn(&Setup, bool) -> Result<Pair>;

/// Looks up a node by the name that the user has typed.
pub(crate) fn node_named(answers: &Answers, name: &str) -> Result<At, WrongUsage> {
    let names = answers.names();
    let found = At::BOTH.into_iter().find(|at| names[*at] == name);
    found.ok_or_else(|| WrongUsage(format!("there is no node {name} in the answers, only {}", names.join(" and "))))
}
