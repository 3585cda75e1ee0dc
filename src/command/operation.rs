//! A change to a pair as a value, and the one way to run it: lock, journal, preview, consent, engine, and the edit of the answers.

mod dry_run;
pub(super) mod hand_over;
mod locks;
pub mod sequence;

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::Result;

use self::locks::RunLocks;
use self::sequence::Sequence;
use super::{alone, consent, say};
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
use crate::run::session::{Needs, Session};
use crate::run::setup::Setup;
use crate::ui::report::{self, Format};

/// The options that all operations have.
#[derive(Clone)]
pub struct Options<'a> {
    /// Only show what would be done.
    pub dry_run: bool,
    /// The name that gives consent without a prompt.
    pub confirm: Option<String>,
    /// The one VM that is worked on. Its name gives consent wherever the cluster's would.
    pub vm: Option<String>,
    /// Output format.
    pub format: Format,
    /// Ctrl-C.
    pub cancel: &'a Cancel,
    /// The command that continues an interrupted run.
    pub resume: String,
    /// The command to repeat instead while nothing has been changed, if that is another one.
    pub retry: Option<String>,
    /// The sequence that this run is a stage of.
    pub sequence: Option<&'a Sequence>,
}

impl<'a> Options<'a> {
    /// For a real run, which asks for consent and shows text.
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
pub(super) struct Operation<'a> {
    pub(super) plan: Plan,
    /// An action may be needed only because of an earlier one, so a dry run can't leave out those that are satisfied now.
    pub(super) sequential: bool,
    /// Locks the nodes before the first query. Only for a plan that the engine never refuses, since taking the locks is a change.
    pub(super) locks_first: bool,
    /// What the user has to know beforehand.
    pub(super) preview: Option<String>,
    pub(super) consent: Option<Consent<'a>>,
    /// Checks whose findings belong into the journal of the run.
    pub(super) preflight: Option<Hook<'a>>,
    pub(super) edit: Option<Edit<'a>>,
    /// The command that lets the run continue by itself after a reboot of this machine.
    pub(super) continuation: Option<Cmd>,
    /// Called after success with the number of changes; returns the last lines for the user.
    pub(super) summary: Summary<'a>,
}

/// A name that the user has to type.
pub(super) struct Consent<'a> {
    pub(super) name: &'a str,
    /// What has this name: `this cluster`.
    pub(super) whose: &'static str,
    pub(super) question: String,
    /// Checks the preconditions again after a prompt, which may have been open for a long time, and returns the plan to run.
    pub(super) replan: Option<Box<dyn FnOnce() -> Result<Plan> + 'a>>,
}

/// The answers that the pair is to keep, and their file if they have one.
#[derive(Clone, Copy)]
pub(super) enum Edit<'a> {
    /// Before the first change, so that `install` can finish an interrupted run.
    Before(&'a Setup),
    /// After the steps have succeeded, so that the same command can.
    After(&'a Setup),
}

impl<'a> Consent<'a> {
    /// By the cluster's name, after a sentence about the consequences.
    pub(super) fn cluster(setup: &'a Setup, consequences: &str) -> Self {
        let question = format!("{consequences} Type the cluster's name to continue").trim_start().to_owned();
        Self { name: &setup.answers.cluster, whose: "this cluster", question, replan: None }
    }
}

impl<'a> Operation<'a> {
    /// Just a plan, with what to say if it has changed something.
    pub(super) fn new(plan: Plan, summary: Option<String>) -> Self {
        let summary = Box::new(|changed: usize| {
            let line = if changed == 0 { Some("Nothing to do: this is already the case.".to_owned()) } else { summary };
            Ok(line.iter().flat_map(|text| text.lines().map(str::to_owned)).collect())
        });
        Self {
            plan,
            sequential: false,
            locks_first: false,
            preview: None,
            consent: None,
            preflight: None,
            edit: None,
            continuation: None,
            summary,
        }
    }

    /// The same without what it would do on a node that is down.
    pub(super) fn without(mut self, absent: Option<At>) -> Self {
        for (action, at) in
            self.plan.steps.iter_mut().flat_map(|step| &mut step.actions).filter_map(|it| Some((it, absent?)))
        {
            if !action.is_pair() {
                action.instances[at] = None;
            }
        }
        self
    }

    /// From its file in `steps/operations`.
    pub(super) fn load(setup: &'a Setup, invocation: &Invocation) -> Result<Self> {
        let library = Library::load(setup.places.steps_dir.as_deref())?;
        let rendered = library.render(invocation, &setup.templates, setup.answers.names())?;
        let consent = rendered.consent.map(|consequences| Consent::cluster(setup, &consequences));
        Ok(Self { sequential: true, consent, ..Self::new(rendered.plan, rendered.summary) })
    }
}

/// One run of a command. A dry run takes no lock, writes no journal, and gets connections that can only read.
pub(super) struct Runner<'a> {
    setup: &'a Setup,
    options: &'a Options<'a>,
    /// `None` in a dry run.
    log: Option<Log>,
    began: Instant,
    /// Those of the install's plan, once that is made.
    keys: OnceLock<Secrets>,
    is_urgent: bool,
}

impl<'a> Runner<'a> {
    /// Locks the state folder and opens the journal.
    pub(super) fn begin(setup: &'a Setup, command: &str, options: &'a Options<'a>) -> Result<Self> {
        let begin = if options.sequence.is_some() { Log::begin_locked } else { Log::begin };
        Ok(Self::with((!options.dry_run).then(|| begin(setup, command)).transpose()?, setup, options))
    }

    /// For a run that nothing may hold up: neither a lock, nor the commands of another run, nor a journal that can't be written.
    pub(super) fn urgent(setup: &'a Setup, command: &str, options: &'a Options<'a>) -> Self {
        let log = || Log::begin(setup, command).unwrap_or_else(|_| Log::without_journal(command));
        Self { is_urgent: true, ..Self::with((!options.dry_run).then(log), setup, options) }
    }

    fn with(log: Option<Log>, setup: &'a Setup, options: &'a Options<'a>) -> Self {
        Self { setup, options, log, began: Instant::now(), keys: OnceLock::new(), is_urgent: false }
    }

    /// The journal of earlier runs.
    pub(super) fn history(&self) -> Result<Vec<Line>> {
        match &self.log {
            Some(log) => Ok(log.lines.clone()),
            None => Journal::read(&self.setup.state, &self.setup.answers.cluster),
        }
    }

    /// Shows events from now on, and returns where they go; `None` in a dry run.
    pub(super) fn show(&self) -> Option<&Log> {
        let log = self.log.as_ref()?;
        if !log.is_shown() {
            log.show_on(report::choose_here(self.options.format));
        }
        Some(log)
    }

    /// Tells the user something: as an event once those are shown, and on stderr until then.
    pub(super) fn note(&self, text: String) -> Result<()> {
        if let Some(log) = self.log.as_ref().filter(|log| log.is_shown()) {
            return log.note(text);
        }
        say(&text);
        Ok(())
    }

    /// A session with the survey of both nodes, and notes about the install.
    pub(super) fn survey(&self) -> Result<(Session<'a>, Vec<String>)> {
        let surveyed = self.survey_with(&Setup::connect)?;
        surveyed.0.refuse_behind()?;
        Ok(surveyed)
    }

    /// A session for daily work, which does without a node that is down.
    pub(super) fn survey_even_one(&self) -> Result<Session<'a>> {
        let (session, _) = self.survey_with(&alone::connect)?;
        session.refuse_behind()?;
        Ok(session)
    }

    /// [`Runner::survey`] for a command that can deal with a node that has not caught up.
    pub(super) fn survey_with(&self, connect: Connect<'_>) -> Result<(Session<'a>, Vec<String>)> {
        let (mut session, notes) = self.survey_on(connect(self.setup, self.log.is_some())?)?;
        alone::recall_peer(&mut session)?;
        Ok((session, notes))
    }

    /// The same over these connections.
    pub(super) fn survey_on(&self, pair: Pair) -> Result<(Session<'a>, Vec<String>)> {
        let setup = self.setup;
        if let Some(log) = &self.log {
            return Session::to_change(setup, pair, &log.lines, self.options.cancel, &|text| self.note(text));
        }
        let session = Session::to_look(setup, pair, Depth::Whole)?;
        Install::verified(&setup.state, &setup.answers, &session.survey.records)?;
        Ok((session, Vec::new()))
    }

    /// The plan of the install for the nodes of the session, and notes about its keys. A dry run makes no keys.
    pub(super) fn install_plan(&self, session: &Session<'_>) -> Result<(Plan, Vec<String>)> {
        let (mut plan, notes) = self.plan_of_pair(session)?;
        if let Some(lost) = session.lost() {
            leave_out(&mut plan, lost);
        }
        Ok((plan, notes))
    }

    /// [`Runner::install_plan`] with the actions of a node that is down.
    pub(super) fn plan_of_pair(&self, session: &Session<'_>) -> Result<(Plan, Vec<String>)> {
        if self.log.is_none() {
            return Ok((session.plan()?, Vec::new()));
        }
        let survey = &session.survey;
        let (secrets, notes) = self.setup.keys_to_install(&session.pair, &survey.platform)?;
        Ok((self.setup.plan(&survey.platform, &survey.found, self.keys.get_or_init(|| secrets))?, notes))
    }

    /// Makes [`Runner::install_plan`] use new keys, which the pair's next revision then has.
    pub(super) fn with_new_keys(self) -> Result<Self> {
        Ok(Self { keys: Secrets::random()?.into(), ..self })
    }

    /// A session on a running pair, of which a node may be down.
    pub(super) fn live(&self, connect: Connect<'_>, needs: Needs) -> Result<Session<'a, ()>> {
        let cancel = self.log.as_ref().filter(|_| !self.is_urgent).map(|_| self.options.cancel);
        Session::live(self.setup, connect(self.setup, self.log.is_some())?, needs, cancel, &|text| self.note(text))
    }

    /// Whether the user consents: by the option, or at a prompt. A refusal has been reported by then.
    pub(super) fn confirm(&self, consent: &Consent<'_>) -> Result<bool> {
        let vm = self.options.vm.as_deref().filter(|_| consent.name == self.setup.answers.cluster);
        consent::by_name(consent.whose, consent.name, vm, self.options.confirm.as_deref(), &consent.question)
    }

    /// The engine for this run.
    pub(super) fn engine<'b>(&'b self, pair: &'b Pair, log: &'b Log) -> Engine<'b> {
        let engine = Engine::new(pair, log.sink(), self.options.cancel, self.options.resume.clone());
        Engine { local: self.setup.local(), retry: self.options.retry.clone(), ..engine }
    }

    /// Fails with what the engine would refuse in this plan.
    pub(super) fn refuse<S>(&self, session: &Session<'_, S>, plan: &Plan) -> Result<()> {
        let Some(log) = &self.log else { return Ok(()) };
        let engine = Engine { memory: session.memory.clone().into(), ..self.engine(&session.pair, log) };
        // Without a step, it counts as not yet shown.
        Ok(engine.refuse(plan).map_err(|failure| Failure { step: None, ..*failure })?)
    }

    /// The dry run of an operation whose nodes can't be asked yet.
    pub(super) fn show_offline(&self, operation: &Operation<'_>) -> Result<u8> {
        operation.preview.iter().for_each(|preview| say(preview));
        dry_run::show::<()>(self.setup, None, operation, self.options.format)
    }

    /// Runs an operation, or shows it in a dry run, and returns the exit code. The failure of a step has been shown by then.
    pub(super) fn execute<S>(&self, session: &Session<'_, S>, mut operation: Operation<'_>) -> Result<u8> {
        let Options { confirm, format, .. } = self.options;
        let lost = session.lost().filter(|lost| {
            let has_missed = defer(&mut operation.plan, *lost, self.setup.answers.names()[*lost], &run_id());
            has_missed || operation.edit.is_some()
        });
        operation = operation.without(session.pair.absent());
        if let Some(preview) = &operation.preview {
            say(preview);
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
            // The time at the prompt does not count.
            began = Instant::now();
            if let Some(replan) = consent.replan.filter(|_| confirm.is_none()) {
                operation.plan = replan()?;
            }
        }
        for action in
            operation.plan.steps.iter_mut().flat_map(|step| &mut step.actions).flat_map(|it| &mut it.instances)
        {
            if let Some(Action::BackupJob(job)) = action {
                job.who = lock::who(&log.command);
            }
        }
        self.show();
        log.say(&self.setup.started(&log.command, &operation.plan, |_| true))?;
        if let Some(preview) = operation.preview.take() {
            log.keep_note(preview)?;
        }
        call(operation.preflight.take())?;
        match self.run(session, log, &operation, lost)? {
            Ok(Ended::Interrupted | Ended::Rebooting) => Ok(exit::INTERRUPTED),
            Err(failure) => Ok(failure.exit),
            Ok(Ended::Done { changed }) => {
                let summary = (operation.summary)(changed)?;
                log.say(&Event::RunDone { changed, seconds: began.elapsed().as_secs_f64(), summary })?;
                Ok(exit::DONE)
            }
        }
    }

    /// Runs a plan and stores the answers. Both nodes are locked before the first change, until the end of the run or of its sequence.
    /// `lost` is a node that will have to catch up on this run. The inner failure has been shown; the outer one says that another run
    /// has taken over a node.
    fn run<S>(
        &self,
        session: &Session<'_, S>,
        log: &Log,
        operation: &Operation<'_>,
        lost: Option<At>,
    ) -> Result<Result<Ended, Box<Failure>>, Failure> {
        let Self { setup, options, is_urgent, .. } = *self;
        let (plan, edit, continuation) = (&operation.plan, operation.edit, operation.continuation.clone());
        let claim = session.claim(log);
        let (both, keys) = (session.absent.is_none().then_some(&session.pair), self.keys.get());
        let has_begun = AtomicBool::new(false);
        let actions = || plan.steps.iter().flat_map(|step| &step.actions);
        let only_jobs = edit.is_none() && actions().flat_map(PlannedAction::each).all(|(_, it)| it.goes_on_alone());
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
            is_urgent,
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
                // A full disk must not hide it.
                let _ = log.say(&Event::Failed(failure.clone()));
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

/// Makes the connections, given whether they may write: [`Setup::connect_even_one`], or scripted nodes.
pub(super) type Connect<'a> = &'a dyn Fn(&Setup, bool) -> Result<Pair>;

/// The node with a name that the user has typed.
pub(super) fn node_named(answers: &Answers, name: &str) -> Result<At, WrongUsage> {
    let names = answers.names();
    let found = At::BOTH.into_iter().find(|at| names[*at] == name);
    found.ok_or_else(|| WrongUsage(format!("there is no node {name} in the answers, only {}", names.join(" and "))))
}
