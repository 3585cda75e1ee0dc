//! The state of a run, built from its events. Needs no terminal and has no clock of its own.

use std::time::Duration;

use crate::change::{Progress, Risk};
use crate::run::event::Event;
use crate::run::failure::Failure;
use crate::run::outcome::Verdict;
use crate::ui::report::style::Tone;
use crate::ui::report::{drilled, words};

/// The state of a step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Mark {
    #[default]
    Waiting,
    Running,
    Done,
    Skipped,
    Failed,
    Interrupted,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Step {
    pub(super) id: String,
    pub(super) title: String,
    pub(super) number: usize,
    pub(super) takes: Option<String>,
    pub(super) mark: Mark,
    pub(super) since: Duration,
    pub(super) seconds: f64,
    pub(super) changed: bool,
    /// Messages that get a line of their own below the step.
    pub(super) remarks: Vec<(Tone, String)>,
}

/// What a node is doing at the moment.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) enum Activity {
    #[default]
    Nothing,
    Changing {
        summary: String,
        risk: Risk,
    },
    Command(String),
    Rebooting,
    Waiting {
        what: String,
        progress: Option<Progress>,
        heard: Duration,
    },
    Done(String),
}

/// The display line of one node, or of both nodes together.
#[derive(Debug, Clone, Default)]
pub(super) struct Lane {
    /// The node's name; empty for both.
    pub(super) label: String,
    pub(super) doing: Activity,
    pub(super) since: Duration,
    /// When the node's current reboot started; `None` if the node is not rebooting.
    pub(super) reboots: Option<Duration>,
}

impl Lane {
    fn new(label: &str) -> Lane {
        Lane { label: label.to_owned(), ..Lane::default() }
    }
}

/// Permanent output, which is printed once and never redrawn.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum PermanentOutput {
    /// A finished step, by its index, with its remarks.
    Step(usize),
    /// A sentence, wrapped between words.
    Text(Tone, String),
    /// A field of a failure whose value is a sentence; wrapped and indented.
    Field(String),
    /// A line that the user may copy, so it is never wrapped.
    Verbatim(Tone, String),
    /// The time that each step took.
    Times,
    /// An empty line.
    Gap,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Model {
    /// The current time, counted from when the reporter was created.
    pub(super) now: Duration,
    pub(super) begun: Duration,
    /// True between the first and the last event of a run.
    pub(super) active: bool,
    pub(super) steps: Vec<Step>,
    /// The ids of the steps that don't apply to this kind of pair, and (`passed`) how many of them the run has skipped.
    unlisted: Vec<String>,
    passed: usize,
    pub(super) running: Option<usize>,
    pub(super) lanes: Vec<Lane>,
    pub(super) both: Lane,
    /// The node that rebooted in this run, and how long the reboot took. The peer's reboot will take about as long.
    pub(super) rebooted: Option<(String, Duration)>,
}

impl Model {
    /// The running step.
    pub(super) fn step(&self) -> Option<&Step> {
        self.running.and_then(|index| self.steps.get(index))
    }

    /// Steps that have not started.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|step| step.mark == Mark::Waiting)
    }

    /// Applies an event that happened at `now`. Returns the output that stays on the screen.
    pub(super) fn apply(&mut self, event: &Event, now: Duration) -> Vec<PermanentOutput> {
        self.now = now;
        match event {
            Event::RunStarted { version, cluster, command, nodes, steps, .. } => {
                *self = Model { now, begun: now, active: true, ..Model::default() };
                self.lanes = nodes.iter().map(|node| Lane::new(node)).collect();
                for name in steps {
                    if name.is_for_other_pairs {
                        self.unlisted.push(name.id.clone());
                    } else {
                        self.add(&name.id, &name.title);
                    }
                }
                let [first, second] = nodes;
                let heading = format!("hapair {version}, {command}: cluster {cluster}, nodes {first} and {second}");
                return vec![PermanentOutput::Text(Tone::Strong, heading)];
            }
            Event::NodeReached { node, summary } => {
                let pad = self.lanes.iter().map(|lane| lane.label.chars().count()).max().unwrap_or(0);
                return vec![PermanentOutput::Text(Tone::Plain, format!("{node:pad$}  {summary}"))];
            }
            Event::Note { text } => return self.remark(Tone::Warning, text.clone()),
            Event::StepStarted { step, title, number, takes, .. } => {
                let said = self.end_step(Mark::Waiting, None);
                let index = self.find(step, title);
                let entry = &mut self.steps[index];
                entry.title.clone_from(title);
                (entry.number, entry.takes) = (number.saturating_sub(self.passed), takes.clone());
                (entry.mark, entry.since) = (Mark::Running, now);
                self.running = Some(index);
                return said;
            }
            Event::StepSkipped { step, .. } if self.unlisted.contains(step) => self.passed += 1,
            Event::StepSkipped { step, why } => {
                let index = self.find(step, step);
                self.steps[index].mark = Mark::Skipped;
                self.steps[index].remarks.push((Tone::Faint, format!("skipped: {why}")));
                if self.running == Some(index) {
                    self.running = None;
                    self.set_idle();
                }
                return vec![PermanentOutput::Step(index)];
            }
            Event::ActionStarting { node, change, .. } => {
                let summary = change.summary.clone();
                self.set(node.as_deref(), Activity::Changing { summary, risk: change.risk }, now);
                // Print the message immediately, not when the step ends, so that it is seen before the old content is
                // replaced.
                let first = self.lanes.first().map_or("the first node", |lane| lane.label.as_str());
                if let Some(sentence) = words::replaced_in_short(node.as_deref().unwrap_or(first), change) {
                    return vec![PermanentOutput::Text(Tone::Warning, sentence)];
                }
                if change.risk >= Risk::Reboots {
                    let node = node.as_deref().unwrap_or("both nodes");
                    let text = format!("{node}: {} [{}]", change.summary, words::risk(change.risk));
                    return self.remark(change.risk.into(), text);
                }
            }
            Event::Command { node, command } => self.set(Some(node), Activity::Command(command.clone()), now),
            // The lane already shows the elapsed time.
            Event::CommandRuns { .. } => {}
            Event::Rebooting { node, .. } => {
                self.set(Some(node), Activity::Rebooting, now);
                self.lane(node).reboots = Some(now);
            }
            Event::Waiting { node, what, progress, seconds, .. } => {
                let since = now.saturating_sub(Duration::from_secs(*seconds));
                let (what, progress) = (what.clone(), progress.clone());
                self.set(node.as_deref(), Activity::Waiting { what, progress, heard: now }, since);
            }
            Event::ActionDone { node, title, .. } => self.done(node.as_deref(), title),
            Event::StepDone { step, changed, seconds } => {
                let index = self.find(step, step);
                self.running = Some(index);
                self.steps[index].changed = *changed;
                return self.end_step(Mark::Done, Some(*seconds));
            }
            Event::Failed(failure) => return self.failed(failure),
            Event::Interrupted { resume, .. } => {
                let mut said = self.end(Mark::Interrupted);
                let text = "Interrupted after the running action was finished. To continue:";
                said.extend([
                    PermanentOutput::Gap,
                    PermanentOutput::Text(Tone::Warning, text.to_owned()),
                    PermanentOutput::Verbatim(Tone::Strong, format!("  {resume}")),
                ]);
                return said;
            }
            Event::Measured(outcome) => {
                let tone = match outcome.verdict {
                    Verdict::Passed => Tone::Good,
                    Verdict::Failed(_) => Tone::Bad,
                    Verdict::Skipped(_) => Tone::Faint,
                };
                return drilled::lines(outcome).into_iter().flat_map(|line| self.remark(tone, line)).collect();
            }
            Event::DrillDone { passed, seconds, parts, report } => {
                let mut said = self.end(Mark::Waiting);
                let tone = if *passed { Tone::Good } else { Tone::Bad };
                said.push(PermanentOutput::Gap);
                said.push(PermanentOutput::Text(tone, format!("Drill finished after {}.", words::duration(*seconds))));
                let lines = drilled::ended(*passed, parts, report.as_ref());
                said.extend(lines.into_iter().map(|line| PermanentOutput::Verbatim(Tone::Plain, line)));
                return said;
            }
            Event::RunDone { changed, seconds, summary } => {
                let mut said = self.end(Mark::Waiting);
                let done = PermanentOutput::Text(Tone::Good, words::done(*changed, *seconds));
                said.extend([PermanentOutput::Gap, done, PermanentOutput::Times, PermanentOutput::Gap]);
                let summary = summary.iter().flat_map(|text| text.split('\n'));
                // Indented lines are tables or commands.
                said.extend(summary.map(|line| {
                    let kind =
                        if line.starts_with([' ', '\t']) { PermanentOutput::Verbatim } else { PermanentOutput::Text };
                    kind(Tone::Plain, line.to_owned())
                }));
                return said;
            }
        }
        Vec::new()
    }

    fn failed(&mut self, failure: &Failure) -> Vec<PermanentOutput> {
        let mut said = self.end(Mark::Failed);
        let left = self.pending().count();
        if left > 0 {
            said.push(PermanentOutput::Text(Tone::Faint, format!("       {} not started", words::count(left, "step"))));
        }
        said.push(PermanentOutput::Gap);
        let text = failure.to_string();
        said.extend(text.lines().enumerate().map(|(index, line)| match index {
            0 => PermanentOutput::Text(Tone::Bad, format!("Failed: {line}")),
            _ if line.starts_with("  next:") => PermanentOutput::Field(line.to_owned()),
            _ => PermanentOutput::Verbatim(Tone::Plain, line.to_owned()),
        }));
        said
    }

    /// Adds a message: below the running step, or printed at once if no step runs.
    fn remark(&mut self, tone: Tone, text: String) -> Vec<PermanentOutput> {
        match self.running.and_then(|index| self.steps.get_mut(index)) {
            Some(step) => {
                step.remarks.push((tone, text));
                Vec::new()
            }
            None => vec![PermanentOutput::Text(tone, text)],
        }
    }

    fn end(&mut self, mark: Mark) -> Vec<PermanentOutput> {
        self.active = false;
        self.end_step(mark, None)
    }

    /// Ends the running step, if there is one. `seconds` is the duration that the engine measured; the default is the
    /// model's own measurement.
    fn end_step(&mut self, mark: Mark, seconds: Option<f64>) -> Vec<PermanentOutput> {
        self.set_idle();
        let Some(index) = self.running.take() else { return Vec::new() };
        let now = self.now;
        let step = &mut self.steps[index];
        step.mark = mark;
        step.seconds = seconds.unwrap_or_else(|| now.saturating_sub(step.since).as_secs_f64());
        // A step that neither finished nor failed still has to run, so it is not shown as finished.
        if mark == Mark::Waiting { Vec::new() } else { vec![PermanentOutput::Step(index)] }
    }

    /// Progress of a node's reboot, estimated from its peer's; `None` if the peer has not rebooted yet or was faster.
    pub(super) fn reboot(&self, lane: &Lane) -> Option<Progress> {
        let since = self.now.saturating_sub(lane.reboots?);
        let (node, took) = self.rebooted.as_ref().filter(|(node, _)| *node != lane.label)?;
        let left = took.checked_sub(since).filter(|left| !left.is_zero())?;
        Some(Progress {
            percent: Some(since.as_secs_f64() / took.as_secs_f64() * 100.0),
            eta_seconds: Some(left.as_secs()),
            detail: format!("{node} took {}", words::duration(took.as_secs_f64())),
        })
    }

    /// Marks both nodes as idle.
    fn set_idle(&mut self) {
        for lane in self.lanes.iter_mut().chain([&mut self.both]) {
            (lane.doing, lane.reboots) = (Activity::Nothing, None);
        }
    }

    fn set(&mut self, node: Option<&str>, doing: Activity, since: Duration) {
        let lane = match node {
            // An action on both nodes replaces each node's own activity.
            None => {
                self.set_idle();
                &mut self.both
            }
            Some(node) => self.lane(node),
        };
        (lane.doing, lane.since) = (doing, since);
    }

    fn done(&mut self, node: Option<&str>, title: &str) {
        let now = self.now;
        let done = Activity::Done(title.to_owned());
        if let Some(name) = node {
            self.set(node, done, now);
            if let Some(since) = self.lane(name).reboots.take() {
                self.rebooted = Some((name.to_owned(), now.saturating_sub(since)));
            }
            return;
        }
        self.both.doing = Activity::Nothing;
        for lane in &mut self.lanes {
            (lane.doing, lane.since) = (done.clone(), now);
        }
    }

    fn lane(&mut self, node: &str) -> &mut Lane {
        let found = self.lanes.iter().position(|lane| lane.label == node);
        let index = found.unwrap_or_else(|| {
            self.lanes.push(Lane::new(node));
            self.lanes.len() - 1
        });
        &mut self.lanes[index]
    }

    /// The index of a step. A step that was not announced is added.
    fn find(&mut self, id: &str, title: &str) -> usize {
        let found = self.steps.iter().position(|step| step.id == id);
        found.unwrap_or_else(|| self.add(id, title))
    }

    fn add(&mut self, id: &str, title: &str) -> usize {
        let number = self.steps.len() + 1;
        self.steps.push(Step {
            id: id.to_owned(),
            title: title.to_owned(),
            number,
            since: self.now,
            ..Step::default()
        });
        number - 1
    }
}

#[test]
fn a_step_for_other_pairs_gets_neither_a_line_nor_a_number() {
    use crate::run::event::StepName;
    let text = str::to_owned;
    let steps =
        vec![StepName { is_for_other_pairs: true, ..StepName::new("xen-boot", "Xen") }, StepName::new("vms", "VMs")];
    let nodes = ["a", "b"].map(text);
    let events = [
        Event::RunStarted {
            version: text("1"),
            cluster: text("c"),
            command: text("install"),
            nodes,
            steps,
            plan: text(""),
        },
        Event::StepSkipped { step: text("xen-boot"), why: text("only with hypervisor: xen") },
        Event::StepStarted { step: text("vms"), title: text("VMs"), number: 2, of: 2, takes: None },
    ];
    let mut model = Model::default();
    assert_eq!(events.map(|event| model.apply(&event, Duration::ZERO).len()), [1, 0, 0]);
    assert_eq!(model.steps.iter().map(|step| (step.number, &step.id[..])).collect::<Vec<_>>(), [(1, "vms")]);
}
