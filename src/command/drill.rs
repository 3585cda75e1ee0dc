//! `hapair drill`: causes failures on a running pair on purpose and measures the effects. Asks first, and refuses a pair that is
//! not healthy.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Result;

use super::operation::{self, Consent, Runner};
use super::status::Drift;
use crate::answers::Layout;
use crate::diagnosis::status::ClusterStatus;
use crate::drill::capabilities::Capabilities;
use crate::drill::guest::{self, mirrored::Counter};
use crate::drill::injector::FaultInjector;
use crate::drill::mirror::Mirror;
use crate::drill::page::{self, Head};
use crate::drill::run::{Drill, Stop, remedies};
use crate::drill::stage::ScenarioContext;
use crate::drill::unfinished::UnfinishedDrill;
use crate::drill::watch::Watch;
use crate::exit;
use crate::node::{At, Pair};
use crate::pair::facts::Facts;
use crate::run::atomic;
use crate::run::engine::Ended;
use crate::run::event::{Event, StepName};
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::log::Log;
use crate::run::outcome::part::selected;
use crate::run::outcome::{Outcome, Part, Verdict};
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// The options of a drill.
pub struct Options<'a> {
    /// Run only these parts; all if empty.
    pub only: &'a [Part],
    /// Where to write the report page.
    pub report: Option<PathBuf>,
    /// The options that all operations have.
    pub run: operation::Options<'a>,
    /// What kind of machines these are, if they are not the user's own.
    pub ground: Option<String>,
    /// Injects the faults that need direct access to the machines.
    pub hand: &'a RefCell<dyn FaultInjector + 'a>,
}

/// Runs the drill and returns the exit code: 0 if every requested part has passed.
///
/// # Errors
/// Only for failures before the first event: exit code 7 if the lock is held, 5 if a node can't be reached, 4 if the
/// pair is not healthy.
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    check_report_path(options.report.as_deref())?;
    check_observer(setup)?;
    run_with(setup, &|| setup.connect(!options.run.dry_run), options)
}

/// Like [`run`], over the connections that `connect` makes.
pub fn run_with(setup: &Setup, connect: &dyn Fn() -> Result<Pair>, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(setup, "drill", &options.run)?;
    let (session, _) = runner.survey_on(connect()?, crate::pair::facts::Depth::Whole)?;
    let (pair, survey) = (&session.pair, &session.survey);
    if survey.platform.messaging != "corosync" {
        let what =
            format!("a drill needs Corosync and Pacemaker; {} has {}", survey.platform.id, survey.platform.messaging);
        return Err(refused(None, what, "drills are not available on this platform").into());
    }
    let mut kept = UnfinishedDrill::load(&setup.state)?.unwrap_or_default();
    let mirrored = setup.answers.storage.layout == Layout::DrbdPerVm;
    let parts = selected(options.only, mirrored);
    let counter = mirrored.then(|| Counter::new(setup, survey)).transpose()?;
    let mirrors = counter.as_ref().map_or_else(|| vec![Mirror::shared(&setup.answers)], |own| own.mirrors.clone());
    // Retry the parts that were skipped earlier: they may be possible by now.
    kept.outcomes.retain(|outcome| parts.contains(&outcome.part) && !matches!(outcome.verdict, Verdict::Skipped(_)));
    let status = ClusterStatus::query(&setup.answers, pair);
    // An unfinished part must be undone before the pair's health can be evaluated. Until then, the capabilities are
    // derived from the answers.
    let capabilities = if kept.running.is_none() {
        check_healthy(setup, pair, &status)?;
        Capabilities::new(&setup.answers, &status)
    } else {
        Capabilities::after_repair(&setup.answers, &status)
    };
    let harms = kept.running.is_some() || parts.iter().any(|part| capabilities.refuse(*part).is_none());
    let preview = announcement(setup, &status, &capabilities, &mirrors, &parts, &kept, &*options.hand.borrow());
    if !options.run.dry_run {
        super::print_message(&preview);
        let consequences = format!("The drill interrupts the VMs of {} repeatedly.", setup.answers.cluster);
        if harms && !runner.confirm(&Consent::cluster(setup, &consequences))? {
            return Ok(exit::USAGE);
        }
    }
    let Some(log) = runner.show() else {
        match options.run.format {
            Format::Text => super::print(&preview)?,
            Format::Json => super::print_json(&format!("{:#}\n", serde_json::json!({"preview": preview})))?,
        }
        return Ok(exit::DONE);
    };
    let emit = |event: &Event| log.report(event);
    emit(&started(setup, &parts))?;
    for (at, facts) in At::BOTH.into_iter().zip(&survey.facts) {
        emit(&Event::NodeReached { node: pair.at(at).name.clone(), summary: facts.summary() })?;
    }
    let began = Instant::now();
    let claim = session.claim(log);
    let watch = Watch::new(&setup.answers, pair);
    let start = counter.as_ref().map(|own| {
        || match runner.engine(pair, log).run(&own.plan, None) {
            Ok(Ended::Done { .. }) => Ok(()),
            Ok(Ended::Interrupted | Ended::Rebooting) => Err(Stop::Interrupted),
            Err(failure) => Err(Stop::Failed(failure)),
        }
    });
    let mut drill = Drill {
        setup,
        platform: &survey.platform,
        pair,
        capabilities,
        mirrors,
        counter: start.as_ref().map(|start| start as &dyn Fn() -> Result<(), Stop>),
        cancel: options.run.cancel,
        watch: &watch,
        emit: &emit,
        hand: options.hand,
    };
    let ended = claim.during(options.run.cancel, || {
        claim.take()?;
        watch.during(|| run_parts(&mut drill, &parts, &mut kept, harms))
    })?;
    if let Some(path) = &options.report {
        let drbd = |facts: &Facts| facts.kernel.drbd.as_ref().map(|version| format!(", DRBD {version}"));
        let node =
            |(name, facts): (String, &Facts)| format!("{name}: {}{}", facts.summary(), drbd(facts).unwrap_or_default());
        let head = Head {
            began: kept.began,
            nodes: setup.names().into_iter().zip(&survey.facts).map(node).collect(),
            fencing: status.fencing.method.to_owned(),
            ground: options.ground.clone(),
        };
        page::write(setup, &head, &kept.outcomes, path)?;
    }
    finish(setup, options, log, ended, &kept, &parts, began)
}

/// Undoes what an earlier drill left, runs all parts and removes the counter guest. After Ctrl-C, undoes as much as
/// possible.
fn run_parts(drill: &mut Drill<'_>, parts: &[Part], kept: &mut UnfinishedDrill, harms: bool) -> Result<(), Stop> {
    match undo_earlier(drill, kept).and_then(|()| drill.all(parts, kept)) {
        Ok(()) if !harms => Ok(()),
        Ok(()) => drill.remove_guest(),
        Err(stop) => {
            match drill.clean_up() {
                Ok(()) if matches!(stop, Stop::Interrupted) => {
                    kept.running = None;
                    kept.save(&drill.setup.state)?;
                }
                Ok(()) => {}
                // The original error is returned below. The next run undoes the rest.
                Err(Stop::Failed(failure)) => (drill.emit)(&Event::Note {
                    text: format!(
                        "not everything could be undone; run the same command again to finish that first: {failure}"
                    ),
                })?,
                Err(other) => return Err(other),
            }
            Err(stop)
        }
    }
}

/// Undoes what an earlier drill left, and then runs the health check that had to be postponed.
fn undo_earlier(drill: &mut Drill<'_>, kept: &mut UnfinishedDrill) -> Result<(), Stop> {
    if kept.running.is_none() {
        return Ok(());
    }
    drill.restore(kept)?;
    Ok(check_healthy(drill.setup, drill.pair, &ClusterStatus::query(&drill.setup.answers, drill.pair))?)
}

/// Reports the end of a drill, and returns the exit code.
fn finish(
    setup: &Setup,
    options: &Options<'_>,
    log: &Log,
    ended: Result<(), Stop>,
    kept: &UnfinishedDrill,
    parts: &[Part],
    began: Instant,
) -> Result<u8> {
    let code = match ended {
        Ok(()) => None,
        Err(Stop::Interrupted) => {
            let step = parts.iter().find(|part| !kept.outcomes.iter().any(|outcome| outcome.part == **part));
            let step = step.map_or_else(|| "drill".to_owned(), ToString::to_string);
            log.report(&Event::Interrupted { step, resume: options.run.resume.clone() })?;
            Some(exit::INTERRUPTED)
        }
        Err(Stop::Failed(mut failure)) => {
            failure.resume.get_or_insert_with(|| options.run.resume.clone());
            log.report(&Event::Failed((*failure).clone()))?;
            Some(failure.exit)
        }
        Err(Stop::Error(error)) => return Err(error),
    };
    let whole = parts.len() == kept.outcomes.len();
    let passed = code.is_none() && whole && kept.outcomes.iter().all(Outcome::passed);
    if code.is_none() {
        UnfinishedDrill::remove(&setup.state)?;
    }
    log.report(&Event::DrillDone {
        passed,
        seconds: began.elapsed().as_secs_f64(),
        parts: kept.outcomes.clone(),
        report: options.report.as_ref().map(|path| path.display().to_string()),
    })?;
    Ok(code.unwrap_or(if passed { exit::DONE } else { exit::STEP_FAILED }))
}

/// Checks that the report can be written, before the drill disrupts anything.
fn check_report_path(report: Option<&Path>) -> Result<()> {
    let Some(path) = report else { return Ok(()) };
    if path.is_dir() || tempfile::tempfile_in(atomic::folder(path)).is_err() {
        let why = format!("--report {}: can't write a file there", path.display());
        return Err(exit::WrongUsage(why).into());
    }
    Ok(())
}

/// Checks that hapair does not run on a node, since the drill switches nodes off.
fn check_observer(setup: &Setup) -> Result<()> {
    if let Some(at) = setup.local() {
        let what = "hapair runs on this node, but a drill switches the nodes off";
        return Err(refused(
            Some(&setup.answers.nodes[at].name),
            what.to_owned(),
            "run it on a third machine, with ssh: root@ADDRESS",
        )
        .into());
    }
    Ok(())
}

/// Applies the same criteria as `hapair status`: a drill never touches a pair that is not healthy.
fn check_healthy(setup: &Setup, pair: &Pair, status: &ClusterStatus) -> Result<(), Failure> {
    for (at, node) in At::BOTH.into_iter().zip(&status.nodes) {
        if let Err(why) = node {
            return Err(unreachable(&pair.at(at).name, why));
        }
    }
    if !status.problems.is_empty() {
        let what: Vec<&str> = status.problems.iter().map(|problem| problem.what.as_str()).collect();
        let what = format!("the pair is not healthy, and a drill would make it worse: {}", what.join("; "));
        return Err(refused(None, what, &format!("hapair status; {}", remedies(&status.problems))));
    }
    if let Some(vm) = status.vms.iter().find(|vm| vm.to_stop) {
        let what = format!("{} is stopped, and a drill checks that every VM comes back", vm.name);
        return Err(refused(None, what, &format!("hapair vm start {}", vm.name)));
    }
    if let Drift::Found(found) = Drift::query(setup, pair)
        && !found.is_empty()
    {
        let what = format!("the pair differs from the answers: {}", found.join("; "));
        return Err(refused(None, what, "hapair plan shows the differences, hapair install fixes them"));
    }
    Ok(())
}

/// Describes what the drill will do. Shown before the user is asked to confirm.
fn announcement(
    setup: &Setup,
    status: &ClusterStatus,
    capabilities: &Capabilities,
    mirrors: &[Mirror],
    parts: &[Part],
    kept: &UnfinishedDrill,
    hand: &dyn FaultInjector,
) -> String {
    let answers = &setup.answers;
    let mut text = format!(
        "Drill on {}: it causes these failures on purpose, each on the node that runs the counter at that time (shown for {}).\n\
         The counter ({}) runs only during the drill. All VMs are affected.\n",
        answers.cluster,
        answers.nodes[0].name,
        guest::ID
    );
    if let Some(part) = kept.running {
        text.push_str(&format!(
            "An earlier drill was ended in {part}: what it did is undone first. Then hapair checks again what this pair can \
             survive, and skips the parts that it can't.\n"
        ));
    }
    let of = |name: &String| At::BOTH.into_iter().find(|at| answers.nodes[*at].name == *name);
    let vms: Vec<(String, At)> =
        status.vms.iter().filter_map(|vm| Some((vm.name.clone(), of(vm.node.as_ref()?)?))).collect();
    let ground = ScenarioContext { answers, serving: At::First, vms: &vms, mirrors };
    for part in parts {
        text.push_str(&format!("{part}: {}\n", part.title()));
        if kept.outcomes.iter().any(|outcome| outcome.part == *part) {
            text.push_str("  already measured\n");
            continue;
        }
        if let Some(why) = capabilities.refuse(*part) {
            text.push_str(&format!("  skipped: {why}\n"));
            continue;
        }
        for stage in ground.stages(*part, &capabilities.bmcs).into_iter().map(|stage| stage.with(hand)) {
            for plug in stage.plugs {
                text.push_str(&format!("  {plug}\n"));
            }
            for migration in stage.migrations {
                text.push_str(&format!("  {}\n", migration.command_line(answers)));
            }
            for order in stage.orders {
                text.push_str(&format!("  {}: {}\n", answers.nodes[order.at].name, order.typed));
            }
        }
        text.push_str(&format!("  then: {}\n", part.recovery_description()));
        if *part == Part::Migrate && !capabilities.live {
            text.push_str("  not live: the VMs are stopped and started again\n");
        }
    }
    text
}

fn started(setup: &Setup, parts: &[Part]) -> Event {
    Event::RunStarted {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        cluster: setup.answers.cluster.clone(),
        command: "drill".to_owned(),
        nodes: setup.names(),
        steps: parts.iter().map(|part| StepName::new(part.id(), part.title())).collect(),
        plan: String::new(),
    }
}
