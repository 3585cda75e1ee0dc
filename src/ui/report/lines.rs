//! Turns an event into plain lines.

use super::words::{self, count, done, duration, progress, replaced, risk, sanitize_line};
use crate::run::event::Event;
use crate::ui::report::drilled;

/// What [`lines`] needs to know beyond the event itself.
#[derive(Debug, Clone, Default)]
pub(super) struct Context {
    /// Width of the node name column.
    pub pad: usize,
    /// Id of the running step.
    pub step: String,
    /// Name of the first node.
    pub first: String,
}

impl Context {
    fn at(&self, node: Option<&str>, step: &str, text: &str) -> String {
        let (node, pad) = (node.unwrap_or("both"), self.pad);
        if step.is_empty() { format!("{node:pad$}  {text}") } else { format!("{node:pad$}  {step}: {text}") }
    }
}

/// An event as plain lines: several for a replaced file, a failure, a drill and the summary at the end, otherwise one.
pub(super) fn lines(event: &Event, context: &Context) -> Vec<String> {
    let line = match event {
        Event::RunStarted { version, cluster, command, nodes: [first, second], steps, plan } => format!(
            "hapair {version}, {command}: cluster {cluster}, nodes {first} and {second}, {}{}",
            count(steps.len(), "step"),
            // A drill follows no plan.
            if plan.is_empty() {
                String::new()
            } else {
                format!(", plan {}", plan.chars().take(12).collect::<String>())
            }
        ),
        Event::NodeReached { node, summary } => context.at(Some(node), "", summary),
        Event::Note { text } => format!("note: {text}"),
        Event::StepStarted { step, title, number, of, takes } => {
            let takes = takes.as_ref().map(|takes| format!(" (takes {takes})")).unwrap_or_default();
            format!("step {number} of {of}, {step}: {title}{takes}")
        }
        Event::StepSkipped { step, why } => format!("step {step}: skipped: {why}"),
        Event::ActionStarting { step, node, change, .. } => {
            let risk = match risk(change.risk) {
                "" => String::new(),
                risk => format!(" [{risk}]"),
            };
            let mut lines = vec![context.at(node.as_deref(), step, &format!("{}{risk}", change.summary))];
            if let Some((sentence, diff)) = replaced(node.as_deref().unwrap_or(&context.first), change) {
                lines.push(context.at(node.as_deref(), step, &sentence));
                lines.extend(diff);
            }
            return lines.iter().map(|line| sanitize_line(line)).collect();
        }
        Event::Command { node, command } => context.at(Some(node), &context.step, &format!("$ {command}")),
        Event::CommandRuns { node, seconds } => {
            context.at(Some(node), &context.step, &format!("the command still runs, {}", words::seconds(*seconds)))
        }
        Event::Rebooting { node, .. } => context.at(Some(node), &context.step, "rebooting"),
        Event::Waiting { step, node, what, progress: so_far, seconds } => {
            let so_far = so_far.as_ref().map(progress).filter(|so_far| !so_far.is_empty());
            let so_far = so_far.map(|so_far| format!(": {so_far}")).unwrap_or_default();
            let waited = words::seconds(*seconds);
            context.at(node.as_deref(), step, &format!("waiting for {what}, {waited}{so_far}"))
        }
        Event::ActionDone { step, node, title, seconds, .. } => {
            context.at(node.as_deref(), step, &format!("done in {}: {title}", duration(*seconds)))
        }
        Event::StepDone { step, changed: true, seconds } => format!("step {step}: done in {}", duration(*seconds)),
        Event::StepDone { step, changed: false, seconds } => {
            format!("step {step}: nothing to change ({})", duration(*seconds))
        }
        Event::Failed(failure) => {
            let text = format!("failed: {failure}");
            return text.lines().map(sanitize_line).collect();
        }
        Event::Interrupted { step, resume } => format!("interrupted in step {step}; continue with: {resume}"),
        Event::Measured(outcome) => return drilled::lines(outcome).iter().map(|line| sanitize_line(line)).collect(),
        Event::DrillDone { passed, seconds, parts, report } => {
            let lines = drilled::ended(*passed, parts, report.as_ref()).into_iter().map(|line| sanitize_line(&line));
            return std::iter::once(format!("Drill finished after {}.", duration(*seconds))).chain(lines).collect();
        }
        Event::RunDone { changed, seconds, summary } => {
            let summary = summary.iter().flat_map(|text| text.split('\n')).map(sanitize_line);
            return std::iter::once(done(*changed, *seconds)).chain(summary).collect();
        }
    };
    vec![sanitize_line(&line)]
}
