//! The wizard: asks only what is left to decide, and writes an answers file that every other command can use.
//!
//! The next question depends only on the answers so far and on the facts about the machines ([`QuestionContext::next`]). Each
//! answer goes into the text of an answers file ([`draft::Draft`]), which the regular loader validates, so the wizard
//! accepts nothing that a file could not contain. An [`asker::Asker`] presents the questions.
//!
//! A question with an obvious answer is [a proposal](Question::proposed): it is only asked if the user changes it in the review.

mod addresses;
pub mod asker;
pub(crate) mod bmc;
mod bridges;
mod cloud;
mod design;
mod disks;
pub mod draft;
mod fencing;
mod hints;
mod history;
mod hosts;
mod keys;
mod live;
mod login;
pub mod machines;
mod picture;
mod prompt;
pub mod question;
mod repairs;
pub mod review;
pub(crate) mod secret;
pub(crate) mod services;
mod settings;
mod sheet;
mod system;
pub mod terminal;
mod vms;

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};

use self::asker::Asker;
use self::draft::Draft;
use self::history::{History, Source};
use self::machines::Machines;
use self::question::{Kind, Question, Reply, as_typed};
use crate::answers::design::Design;
use crate::answers::load::net;
use crate::answers::{Connection, Fix, fields};
use crate::node::TransportError;
use crate::node::host_key::KeyStatus;
use crate::pair::facts::Facts;
use crate::pair::network::cable::Cable;
use crate::plan::step::Catalog;
use crate::run::failure::unreachable;
use crate::run::setup::Setup;
use crate::ui::report::style::Tone;

/// The sections of the answers that name a machine to log in to.
const MACHINES: [&str; 3] = ["nodes[0]", "nodes[1]", "witness"];

/// Everything that a question depends on.
pub(crate) struct QuestionContext<'a> {
    /// Answers so far.
    pub(crate) draft: &'a Draft,
    /// What was found on the machines.
    facts: &'a [Facts; 2],
    /// The install steps, which supply the explanations for the questions.
    catalog: &'a Catalog,
    /// The machines are throw-away machines of a rehearsal.
    lab: bool,
    /// The wizard started without any answers, so optional features are offered too.
    pub(crate) new: bool,
    /// The wizard started with an incomplete answers file.
    is_half_written: bool,
    /// The design that an existing install or the platform imposes on the machines.
    installed: Option<Design>,
    /// The user's public SSH key, or its file.
    own_key: Option<String>,
}

impl QuestionContext<'_> {
    /// The next question, if anything is left to decide.
    fn next(&self) -> Option<Question> {
        let is_pair = self.draft.machines() == 2;
        let of_features = || crate::features::ALL.iter().filter_map(|feature| (feature.question)(self));
        hosts::names(self)
            .or_else(|| hosts::cluster(self))
            .or_else(|| repairs::offer(self, &[Fix::Sources, Fix::Clock, Fix::Sleep]))
            .or_else(|| addresses::addresses(self))
            .or_else(|| hosts::network(self))
            .or_else(|| system::question(self))
            .or_else(|| design::layout(self))
            .or_else(|| disks::devices(self))
            .or_else(|| fencing::fencing(self).filter(|_| is_pair))
            .or_else(|| of_features().find(|question| question.part == bmc::PART))
            .or_else(|| repairs::watchdog(self))
            .or_else(|| vms::hypervisor(self))
            .or_else(|| bridges::bridge(self))
            .or_else(|| vms::vms(self))
            .or_else(|| fencing::timing(self))
            .or_else(|| of_features().min_by_key(|question| question.part == services::PART))
            .or_else(|| services::web(self))
            .or_else(|| self.leftover())
    }

    /// Asks for a key that a half-written file still needs and that none of the questions above covers.
    fn leftover(&self) -> Option<Question> {
        let problem = self.draft.problems().into_iter().find(|problem| problem.missing)?;
        let secret = problem.path.rsplit('.').next().is_some_and(|key| key.contains("password"));
        let check = as_typed(&problem.path);
        let kind = if secret { Kind::Secret { check } } else { Kind::Text { default: None, check } };
        let text = format!("Value of {}", problem.path);
        let why = problem.message.trim_start_matches("is missing: ").to_owned();
        Some(Question::new(problem.path, "Still missing", text, kind).because((why, String::new())))
    }

    /// Name of a node, or a placeholder until it has one.
    pub(crate) fn name(&self, n: usize) -> String {
        self.draft.get(&format!("nodes[{n}].name")).unwrap_or_else(|| format!("node{}", n + 1))
    }

    /// The explanation for a question: the key's short hint, and a long text that describes the key, the step and the
    /// step's warnings.
    pub(crate) fn step(&self, id: &str, field: &str) -> (String, String) {
        let doc = fields::find(field).map(|field| field.doc).unwrap_or_default();
        let hint = hints::of(field).unwrap_or(doc).to_owned();
        let Some(step) = self.catalog.steps.iter().find(|step| step.id == id) else {
            return (hint, doc.to_owned());
        };
        let why = step.why.split_whitespace().collect::<Vec<_>>().join(" ");
        let mut more = format!("`{field}` in the answers file: {doc}\n\n{}: {why}", step.title);
        for warning in &step.warnings {
            more.push_str(&format!("\n\nWarning: {}", warning.split_whitespace().collect::<Vec<_>>().join(" ")));
        }
        more.push_str(&format!("\n\n`hapair explain {id}` describes this step in detail."));
        (hint, more)
    }
}

/// The state of the wizard between two questions.
pub struct Wizard<'a> {
    asker: &'a mut dyn Asker,
    machines: &'a mut dyn Machines,
    catalog: &'a Catalog,
    lab: bool,
    new: bool,
    is_half_written: bool,
    installed: Option<Design>,
    /// Answers so far.
    pub draft: Draft,
    history: History,
    /// The machines where the login succeeded, each with the fingerprint of its host key if the key was accepted in the
    /// wizard.
    entered: BTreeMap<String, Option<String>>,
    /// How the machines were reached, and the facts gathered from them.
    found: Option<([Connection; 2], [Facts; 2])>,
    /// The result of the last search for cables between those machines.
    cables: Option<Vec<Cable>>,
    /// The user through whom root of the first node got the SSH key. That consent covers the second node too.
    key_user: Option<String>,
}

impl<'a> Wizard<'a> {
    /// Starts with the answers given so far.
    pub fn new(
        asker: &'a mut dyn Asker,
        machines: &'a mut dyn Machines,
        catalog: &'a Catalog,
        lab: bool,
        draft: Draft,
    ) -> Self {
        let new = draft.text().trim().is_empty();
        let is_half_written = !new && draft.load().is_err();
        Self {
            asker,
            machines,
            catalog,
            lab,
            new,
            is_half_written,
            installed: None,
            draft,
            history: History::default(),
            entered: BTreeMap::new(),
            found: None,
            cables: None,
            key_user: None,
        }
    }

    /// Asks until nothing is left to decide. Returns the facts about the machines.
    ///
    /// # Errors
    /// [`asker::Interrupted`]; a [`Failure`](crate::run::failure::Failure) if a machine in the given answers can't be
    /// reached.
    pub fn ask(&mut self) -> Result<[Facts; 2]> {
        loop {
            // Connect to every machine named so far before asking the next question.
            if !self.connect_all()? {
                continue;
            }
            let is_at_console = !self.draft.has("nodes") && self.machines.is_live(&Connection::Local);
            if let Some(question) = is_at_console.then(live::other_server).or_else(|| hosts::reach(&self.draft)) {
                self.ask_question(&question)?;
                continue;
            }
            let Some(facts) = self.survey()? else { continue };
            self.adopt_installed_design()?;
            self.draft = live::with_later_logins(self.draft.clone(), &facts)?;
            self.inspect_system_disks(&facts)?;
            if self.draft.machines() == 2 {
                self.probe_bmc(&facts)?;
                self.find_cables(&facts)?;
            }
            self.pin_certificates(&facts)?;
            let Some(question) = self.next(&facts) else { return Ok(facts) };
            self.ask_question(&question)?;
        }
    }

    /// Runs slow work on the machines while showing a busy indicator.
    fn wait<T>(&mut self, what: &str, work: impl Fn(&mut dyn Machines) -> T) -> Result<T> {
        let mut done = None;
        let machines = &mut *self.machines;
        self.asker.busy(what, &mut || {
            done = Some(work(machines));
            Ok(())
        })?;
        done.context("the machines were not asked")
    }

    fn next(&self, facts: &[Facts; 2]) -> Option<Question> {
        self.known(&addresses::facts_with_planned_addresses(&self.draft, facts)).next()
    }

    fn known<'b>(&'b self, facts: &'b [Facts; 2]) -> QuestionContext<'b> {
        QuestionContext {
            draft: &self.draft,
            facts,
            catalog: self.catalog,
            lab: self.lab,
            new: self.new,
            is_half_written: self.is_half_written,
            installed: self.installed,
            own_key: self.machines.own_key(),
        }
    }

    /// Checks both machines against the whole plan while showing a busy indicator.
    pub fn review(&mut self, setup: &Setup, facts: &[Facts; 2]) -> Result<review::Review> {
        self.wait("checking both machines against the whole plan", |machines| machines.review(setup, facts.clone()))?
    }

    /// The asker, for messages that are not questions.
    pub fn asker(&mut self) -> &mut dyn Asker {
        self.asker
    }

    /// Goes back to the last question that was asked; `false` at the first one.
    pub fn back(&mut self) -> bool {
        self.history.back().map(|draft| self.draft = draft).is_some()
    }

    /// Adds the answer to a question to the draft, or goes back. The user is not asked if the question is a proposal,
    /// or was answered before a setting was changed.
    pub fn ask_question(&mut self, question: &Question) -> Result<()> {
        let draft = &self.draft;
        let (input, values, source) = match self.history.answer(question, draft) {
            Some(answer) => answer,
            None => match self.asker.ask(&self.history.preselect(question), &|values| draft.evaluate(values))? {
                Reply::Answer { input, values } => (input, values, Source::User),
                Reply::Back => {
                    if !self.back() {
                        self.asker.print(Tone::Faint, "This is the first question. Ctrl-C quits; nothing was changed.");
                    }
                    return Ok(());
                }
            },
        };
        let next = self.draft.with(&values)?;
        self.history.push(std::mem::replace(&mut self.draft, next), question, input, source);
        Ok(())
    }

    /// Asks a yes-or-no question that is not part of the answers. Esc means no.
    fn confirm(&mut self, question: &Question) -> Result<bool> {
        Ok(self.asker.ask(question, &|_| Ok(()))?.sets_note_to("yes"))
    }

    /// How a machine is reached before the install. `section` is one of [`MACHINES`].
    fn reach(&self, section: &str) -> Option<Connection> {
        let login = |key: &str| self.draft.get(&format!("{section}.{key}"));
        net::reach(&login("initial_ssh").or_else(|| login("ssh"))?).ok()
    }

    /// Connects to the machines that have been named. Returns `false` if a question has to be asked again.
    fn connect_all(&mut self) -> Result<bool> {
        let is_pair = self.draft.machines() == 2;
        for section in MACHINES.into_iter().take(if is_pair { MACHINES.len() } else { 1 }) {
            let Some(reach) = self.reach(section) else { continue };
            let name = format!("{reach:?}");
            if let Some(accepted) = self.entered.get(&name).cloned() {
                // The user went back and named the machine again, so its host key is already accepted.
                self.store_host_key(section, accepted)?;
                continue;
            }
            match self.connect(section, &reach)? {
                Ok(()) => {
                    let accepted = self.draft.get(&format!("{section}.host_key"));
                    // Read the login again, because `meet` may have changed it to root.
                    self.entered.insert(format!("{:?}", self.reach(section).unwrap_or(reach)), accepted);
                }
                Err(why) => {
                    self.ask_again(&describe_reach(&reach), &why, &TransportError::Unreachable(why.clone()))?;
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Reports why a machine can't be used, and goes back to the last question. Fails if there is no earlier question,
    /// which means that the machine came from the given answers.
    fn ask_again(&mut self, who: &str, why: &str, lost: &TransportError) -> Result<()> {
        self.asker.print(Tone::Bad, why);
        if self.back() { Ok(()) } else { Err(unreachable(who, lost).into()) }
    }

    /// Checks host key, login and sudo. The inner error is a message for the user: the question is asked again.
    fn connect(&mut self, section: &str, reach: &Connection) -> Result<Result<(), String>> {
        let who = describe_reach(reach);
        let expected = self.draft.get(&format!("{section}.host_key"));
        let keys = match self.wait(&format!("connecting to {who}"), |machines| machines.check_host_key(reach))? {
            Err(lost) => return Ok(Err(format!("{who} {lost}"))),
            Ok(KeyStatus::Known) => return self.log_in(section, reach),
            Ok(KeyStatus::Unknown(keys)) => keys,
        };
        if self.wait(&format!("connecting to {who}"), |machines| machines.is_live(reach))? {
            return self.log_in_with_code(section, reach);
        }
        let Some(best) = keys.first() else { return Ok(Err(format!("{who} offers no host key."))) };
        // Show, compare and store a single key: a man in the middle could offer the right key along with keys of their
        // own.
        let compared = if let Some(want) = expected {
            let Some(same) = keys.iter().find(|key| key.fingerprint == want) else {
                let has = &best.fingerprint;
                return Ok(Err(format!("{who} has the host key {has}, but the answers say {want}.")));
            };
            same
        } else {
            self.asker.print(Tone::Warning, &format!("The host key of {who} is not known yet:"));
            self.asker.print(Tone::Plain, &format!("  {} {}", best.kind, best.fingerprint));
            let file = best.file();
            let compare =
                format!("Compare it with what this prints on the machine's own console: ssh-keygen -lf {file}");
            self.asker.print(Tone::Faint, &compare);
            if !self.confirm(&hosts::confirm_host_key(&who, &file))? {
                return Ok(Err(format!("The host key of {who} was not accepted; nothing was sent there.")));
            }
            best
        };
        if let Err(lost) = self.machines.accept(reach, compared) {
            return Ok(Err(lost.to_string()));
        }
        self.store_host_key(section, Some(compared.fingerprint.clone()))?;
        self.log_in(section, reach)
    }

    /// Adds an accepted host key to the answers, so that the file also works when hapair runs on another machine.
    fn store_host_key(&mut self, section: &str, accepted: Option<String>) -> Result<()> {
        let path = format!("{section}.host_key");
        if let (Some(fingerprint), false) = (accepted, self.draft.has(&path)) {
            self.draft = self.draft.with(&vec![(path, fingerprint)])?;
        }
        Ok(())
    }

    /// Inspects both machines and caches the result. Returns `None` if a question has to be asked again.
    fn survey(&mut self) -> Result<Option<[Facts; 2]>> {
        // If there is only one machine, its facts are used for both nodes.
        let count = self.draft.machines();
        let (Some(left), Some(right)) = (self.reach(MACHINES[0]), self.reach(MACHINES[count - 1])) else {
            return Ok(None);
        };
        if let Some((_, facts)) = self.found.as_ref().filter(|(reaches, _)| *reaches == [left.clone(), right.clone()]) {
            return Ok(Some(facts.clone()));
        }
        let what = format!("inspecting {}", [describe_reach(&left), describe_reach(&right)][..count].join(" and "));
        match self.wait(&what, |machines| machines.survey([&left, &right]))? {
            Ok(facts) => {
                for (reach, facts) in [&left, &right].into_iter().zip(&facts[..count]) {
                    self.asker.print(
                        Tone::Faint,
                        &format!("{}: {}, {}", describe_reach(reach), facts.hostname, facts.summary()),
                    );
                }
                self.installed = self.find_design()?;
                self.found = Some(([left, right], facts.clone()));
                self.cables = None;
                Ok(Some(facts))
            }
            Err((n, why)) => {
                let who = describe_reach(if n == 0 { &left } else { &right });
                self.ask_again(&who, &format!("{who} {why}"), &TransportError::Dropped(why))?;
                Ok(None)
            }
        }
    }
}

/// `root@192.0.2.1`, or `this machine`.
fn describe_reach(reach: &Connection) -> String {
    match reach {
        Connection::Local => "this machine".to_owned(),
        ssh @ Connection::Ssh { .. } => ssh.to_string(),
    }
}

#[cfg(test)]
mod tests;
