//! `hapair check`: runs only the preflight. Reports everything that would make an install refuse, and changes nothing.

use std::fmt::Write as _;

use anyhow::Result;

use crate::command::print;
use crate::diagnosis::preflight::{self, Finding, wire::LinkMeasurements};
use crate::exit;
use crate::node::Pair;
use crate::pair::facts::{Depth, Facts};
use crate::pair::refusal::{Part, Refusal, RefusalKind};
use crate::plan::Plan;
use crate::plan::action::State;
use crate::run::engine::EvaluatedAction;
use crate::run::failure::{Failure, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Prints the findings and returns the exit code. Fails if a node can't be reached.
pub fn run(setup: &Setup) -> Result<u8> {
    let pair = setup.connect(false)?;
    let checked = check_pair(setup, &pair)?;
    print(&checked.text(setup))?;
    Ok(checked.code())
}

/// What `hapair check` found.
#[derive(Debug, Clone)]
pub struct CheckReport {
    pub facts: [Facts; 2],
    /// Findings, errors first.
    pub findings: Vec<Finding>,
    /// Findings that the user wants to ignore.
    pub ignored: Vec<Finding>,
    /// Measurements of the link between the nodes.
    pub wire: LinkMeasurements,
}

/// Checks a pair without changing the nodes. Fails if a node can't be reached.
pub fn check_pair(setup: &Setup, pair: &Pair) -> Result<CheckReport> {
    let (facts, records) = setup.read(pair, Depth::Whole)?;
    let platforms = setup.platforms(&facts);
    let planned = match &platforms {
        [Ok(first), Ok(second)] if first.id == second.id => {
            let session = Session::surveyed(setup, pair.clone(), setup.survey_from_facts(facts.clone(), records)?)?;
            Some((session.plan()?, session))
        }
        _ => None,
    };
    let packages = planned.as_ref().map(|(plan, _)| plan.packages()).unwrap_or_default();
    let evidence = preflight::gather(pair, &setup.answers, &facts, &platforms, &packages).map_err(unanswered(pair))?;
    let mut findings = preflight::findings(&evidence);
    findings.extend(crate::features::ALL.iter().flat_map(|feature| (feature.warnings)(&setup.answers, pair)));
    let wire = evidence.wire.clone();
    if let Some((plan, session)) = &planned {
        add_step_refusals(session, plan, &mut findings)?;
    }
    let ignored = preflight::remove_ignored(&mut findings, &setup.ignore);
    findings.sort_by_key(|finding| !finding.error);
    Ok(CheckReport { facts, findings, ignored, wire })
}

/// Adds the steps' refusals to `findings`, without duplicates: the preflight finds some of the same problems, and
/// several steps check the same device.
fn add_step_refusals(session: &Session<'_>, plan: &Plan, findings: &mut Vec<Finding>) -> Result<(), Failure> {
    // The text of each finding, without the name of its step.
    let mut told: Vec<String> = findings.iter().map(|finding| finding.what.clone()).collect();
    for EvaluatedAction { step, action, at, state } in session.evaluate(plan)? {
        let State::Refused(Refusal { kind, check, what, next, parts }) = state else { continue };
        if kind == RefusalKind::Failed {
            continue;
        }
        let on_both = action.is_pair() && parts.is_empty();
        let parts = if parts.is_empty() { vec![Part { at, check, what, next }] } else { parts };
        for Part { at, check, what, next } in parts {
            let node = (!on_both).then(|| session.pair.at(at).name.as_str());
            let mut known = findings.iter_mut().zip(&told);
            match known.find(|(finding, told)| finding.node.as_deref() == node && **told == what) {
                // Missing consent is reported as such, whichever check found it first.
                Some((known, _)) if check == "consent" => *known = Finding::error(check, node, what, &next),
                Some(_) => {}
                None => {
                    told.push(what.clone());
                    let what = if check == "step" { format!("step {}: {what}", step.step.id) } else { what };
                    findings.push(Finding::error(check, node, what, &next));
                }
            }
        }
    }
    Ok(())
}

impl CheckReport {
    /// Exit code: 0, 4, or 6 when only consent is missing.
    pub fn code(&self) -> u8 {
        let mut errors = self.findings.iter().filter(|finding| finding.error).peekable();
        if errors.peek().is_none() {
            exit::DONE
        } else if errors.all(|finding| finding.name == "consent") {
            exit::CONSENT
        } else {
            exit::PREFLIGHT
        }
    }

    /// The findings as text.
    pub fn text(&self, setup: &Setup) -> String {
        let mut text = String::new();
        for (node, facts) in setup.answers.nodes.iter().filter(|node| !node.later).zip(&self.facts) {
            let _ = writeln!(text, "{}: {}", node.name, facts.summary());
        }
        if let Some(rate) = self.wire.rate() {
            let latency = self.wire.0.iter().filter_map(|talk| talk.latency).min().unwrap_or(0);
            let _ = writeln!(
                text,
                "link between them: {} MB/s, round trip {}.{:02} ms (measured)",
                rate / 1_000_000,
                latency / 1000,
                latency % 1000 / 10
            );
        }
        for warning in &setup.warnings {
            let _ = writeln!(text, "warning: {warning}");
        }
        let findings = preflight::merge_duplicate_warnings(&self.findings);
        for finding in &findings {
            let word = if finding.error { "error" } else { "warning" };
            let _ = writeln!(text, "{word}: {}: {}", finding.name, finding.sentence());
            let _ = writeln!(text, "    why:  {}\n    next: {}", finding.why, finding.next);
        }
        for finding in &self.ignored {
            let _ = writeln!(text, "ignored: {}: {}", finding.name, finding.sentence());
        }
        let errors = findings.iter().filter(|finding| finding.error).count();
        let warnings = findings.len() - errors;
        let count = |count: usize, word: &str| match count {
            1 => format!("1 {word}"),
            count => format!("{count} {word}s"),
        };
        let end = match (errors, warnings) {
            (0, 0) => "Nothing prevents the install.".to_owned(),
            (0, _) => format!("Nothing prevents the install; {}.", count(warnings, "warning")),
            _ => format!(
                "{}, {}: the install would refuse. Nothing was changed.",
                count(errors, "error"),
                count(warnings, "warning")
            ),
        };
        let _ = writeln!(text, "{end}");
        text
    }
}
