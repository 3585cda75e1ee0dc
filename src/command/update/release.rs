//! `hapair update --release`: upgrades the pair to the next distribution release, one node after the other. The nodes'
//! notes record where to continue.

use anyhow::Result;
use serde_json::json;

use super::pending::Pending;
use super::{NEEDS, modules, require_health};
use crate::answers::{HypervisorKind, edit};
use crate::command::install;
use crate::command::node::{self, LIVE_MIGRATION, NodeOperation};
use crate::command::operation::sequence::{Sequence, Turn, Turns};
use crate::command::operation::{Operation, Options, Runner};
use crate::diagnosis::status::ClusterStatus;
use crate::exit::{self, WrongUsage};
use crate::node::{At, Cmd, Output, Pair};
use crate::pair::facts::Depth;
use crate::plan::action::{Action, State};
use crate::plan::operation::{Invocation, run_id};
use crate::plan::platform::{self, Platform};
use crate::plan::{Plan, PlannedAction};
use crate::run::failure::{Failure, refused, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// A node's last stage. Only the proof of its fencing remains, which an ordinary update renews.
const UPGRADED: &str = "upgraded";

/// Refuses an ordinary update during an unfinished release upgrade: the update would fence a node that could not
/// rejoin.
pub(super) fn refuse_unfinished(pair: &Pair, pending: &[Pending; 2]) -> Result<(), Failure> {
    let read = [Cmd::read(["grep", "^VERSION_ID=", "/etc/os-release"])];
    let [first, second] = pair.read_both([&read, &read]).map_err(unanswered(pair))?;
    if first != second || pending.iter().any(|node| node.release.as_ref().is_some_and(|stage| stage != UPGRADED)) {
        let what = "the upgrade to the next release has not been finished".to_owned();
        return Err(refused(None, what, "continue it: hapair update --release ID"));
    }
    Ok(())
}

/// The data that both nodes' turns share.
struct Upgrade<'a> {
    setup: &'a Setup,
    to: &'a Platform,
    suites: [&'a str; 2],
    /// The packages of the new release that the pair needs.
    packages: Vec<String>,
    /// The actions that write the hapair files whose content differs in the new release.
    files: Plan,
}

/// Upgrades the pair, and returns the exit code.
pub fn run(mut setup: Setup, id: &str, options: &Options<'_>) -> Result<u8> {
    if setup.answers.hypervisor.kind == HypervisorKind::Xen {
        // Xen guests are restarted rather than live-migrated. The user is asked to confirm those restarts.
        setup.ignore.push(LIVE_MIGRATION.to_owned());
    }
    let again = ["update", "--release", id, "--confirm", &setup.answers.cluster];
    Sequence::run(&setup, &format!("update --release {id}"), &again, options, |options| stages(&setup, id, options))
}

fn stages(setup: &Setup, id: &str, options: &Options<'_>) -> Result<u8> {
    let text = setup.text()?;
    let is_confirmed = match upgrade_nodes(setup, id, options)? {
        Outcome::Ended(code) => return Ok(code),
        Outcome::Upgraded { is_confirmed } => is_confirmed,
    };
    let is_named = ["auto", id].contains(&setup.answers.platform.as_str());
    let mut next = setup.edited(&if is_named { text.to_owned() } else { edit::set(text, "platform", id)? }, None)?;
    next.measure()?;
    let pair = next.connect(false)?;
    // An interrupted ordinary update has left a node in standby, which the install may refuse.
    let note = Cmd::read(["test", "-e", "/var/lib/hapair/update"]);
    let is_proving = pair.read_one([&note, &note]).map_err(unanswered(&pair))?.iter().any(Output::ok);
    let confirm = is_confirmed.then(|| next.answers.cluster.clone()).or(options.confirm.clone());
    let confirmed = Options { confirm, ..options.clone() };
    let install = install::Run::whole(&format!("update --release {id}"), options.clone());
    match if is_proving { exit::DONE } else { install::run(&next, &install)? } {
        exit::DONE => super::run(&next, &confirmed),
        code => Ok(code),
    }
}

enum Outcome {
    /// The command ends, with this exit code.
    Ended(u8),
    /// The install and the proofs remain. `is_confirmed` is true if the user has consented in this run.
    Upgraded { is_confirmed: bool },
}

fn upgrade_nodes(setup: &Setup, id: &str, options: &Options<'_>) -> Result<Outcome> {
    let targets = || setup.platforms.iter().filter_map(|it| Some((it, it.upgrade()?)));
    let (to, (from, suites)) = targets().find(|(it, _)| it.id == id).ok_or_else(|| {
        let known: Vec<&str> = targets().map(|(it, _)| it.id.as_str()).collect();
        WrongUsage(format!("--release {id}: hapair can upgrade a pair to {}", known.join(", ")))
    })?;
    let (from, names) = (Platform::named(from, &setup.platforms).map_err(anyhow::Error::msg)?, setup.answers.names());
    let runner = Runner::begin(setup, &format!("update --release {id}"), options)?;
    let session = runner.live(&Setup::connect_available, NEEDS)?;
    // Read the facts without disks and mounts: an install's full survey would refuse two different releases.
    let (facts, records) = setup.read(&session.pair, Depth::Plan)?;
    let runs = |at: At, wanted: &Platform| {
        platform::detect(&facts[at].os_release, &setup.platforms).is_ok_and(|it| it.id == wanted.id)
    };
    if let Some(at) = At::BOTH.into_iter().find(|at| !runs(*at, from) && !runs(*at, to)) {
        let what = format!("it does not run {}, the release before {id}", from.title);
        return Err(refused(Some(names[at]), what, "install it anew, and use hapair node replace").into());
    }
    let read = |release: &[String]| {
        let [first, second] = At::both(|at| Pending::read(&session.pair, at, release));
        Ok::<_, Failure>([first?, second?])
    };
    let ordinary = read(&[])?;
    let stages = ordinary.each_ref().map(|node| node.release.as_deref());
    let is_done = |at: At| runs(at, to) && stages[at].is_none_or(|stage| stage == UPGRADED);
    let status = ClusterStatus::query(&setup.answers, &session.pair);
    let turns =
        Turns::new(setup, &status, "upgrade", At::BOTH.map(|at| !is_done(at)), stages.map(|stage| stage.is_some()));
    let Some(&first) = turns.nodes.first() else {
        if stages != [None; 2] && !options.dry_run {
            return Ok(Outcome::Upgraded { is_confirmed: false });
        }
        let left = "Both nodes are upgraded. The install would run, and each node would be fenced once.";
        let preview = (stages != [None; 2]).then(|| left.to_owned());
        let nothing = Operation { preview, ..Operation::new(Plan { steps: Vec::new(), hash: run_id() }, None) };
        return runner.execute(&session, nothing).map(Outcome::Ended);
    };

    turns.require_hand_over()?;
    let (found, secrets) = (setup.found(&facts), setup.keys_to_compare(&session.pair, from)?);
    let (old, new) = (setup.plan(from, &found, &secrets)?, setup.plan(to, &found, &secrets)?);
    if stages == [None; 2] {
        // Debian supports the upgrade only from the latest packages, and an older OpenSSH refuses logins in the middle of it.
        if let Some(at) = turns.nodes.iter().find(|at| !ordinary[**at].is_empty()) {
            return Err(refused(
                Some(names[*at]),
                format!("its packages of {} are not up to date", from.id),
                "run hapair update first",
            )
            .into());
        }
        // Require a completed install, which among other things pins each guest's machine type.
        let surveyed =
            Session::surveyed(setup, session.pair.clone(), setup.survey_from_facts(facts.clone(), records)?)?;
        if surveyed.evaluate(&old)?.iter().any(|judged| judged.state != State::Satisfied) {
            return Err(refused(
                None,
                "the pair differs from the answers".to_owned(),
                "run hapair install first; it restarts no guest",
            )
            .into());
        }
    }
    let old_files = At::BOTH.map(|at| old.files(at));
    let differs = |action: &PlannedAction| {
        action.each().any(|(at, it)| {
            matches!(it, Action::File(_)) && !it.files().iter().all(|file| old_files[at].contains(file))
        })
    };
    let packages = new.packages().into_iter().filter(|name| !name.contains('|')).collect();
    let upgrade = Upgrade { setup, to, suites, packages, files: new.only(differs) };

    let arguments: Vec<String> =
        suites.iter().map(|suite| (*suite).to_owned()).chain(upgrade.packages.iter().cloned()).collect();
    let advice = format!(
        "its sources must name the release as {}, each of them must offer {}, and no setting of apt may hold it back",
        suites[0], suites[1]
    );
    let pending = read(&arguments).map_err(|failure| match failure.exit {
        exit::PREFLIGHT => Failure { next: advice.clone(), ..failure },
        _ => failure,
    })?;
    let is_fresh = |at: At| turns.nodes.contains(&at) && stages[at].is_none_or(|stage| stage == "begun");
    let has_release =
        |at: At| pending[at].packages.iter().any(|[name, _, new]| name == "base-files" && new.starts_with(&to.release));
    if let Some(at) = At::BOTH.into_iter().find(|at| is_fresh(*at) && !has_release(*at)) {
        let what =
            format!("with {} in place of {}, its package sources don't offer {}", suites[1], suites[0], to.title);
        return Err(refused(Some(names[at]), what, &advice).into());
    }
    let prepare = |turn: &Turn<'_>| upgrade.prepare(turn, stages[turn.at]);
    let first_turn = turns.plan(first, &status, &prepare)?;
    let mut download =
        Operation::load(setup, &upgrade.with_variables(Invocation::new("update-release", json!({"run": run_id()}))))?;
    for action in download.plan.steps.iter_mut().flat_map(|step| &mut step.actions) {
        At::BOTH.into_iter().filter(|at| !is_fresh(*at)).for_each(|at| action.instances[at] = None);
    }
    download.plan = download.plan.only(|action| action.any().is_some());
    let describe = |at: &At| {
        if is_fresh(*at) {
            pending[*at].describe(names[*at])
        } else {
            format!("{}: its upgrade is continued\n", names[*at])
        }
    };
    let mut preview: String = turns.nodes.iter().map(describe).collect();
    if options.dry_run {
        download.plan.steps.extend(first_turn.plan.steps);
        preview.push_str("What is shown for the first node is repeated for the other. Then each is fenced once.");
    }
    download.preview = Some(preview.trim_end().to_owned());
    download.summary = Box::new(|_| Ok(Vec::new()));
    let code = runner.execute(&session, download)?;
    if code != exit::DONE || options.dry_run {
        return Ok(Outcome::Ended(code));
    }
    drop((session, runner));
    Ok(match turns.run(options, &prepare)? {
        exit::DONE => Outcome::Upgraded { is_confirmed: true },
        code => Outcome::Ended(code),
    })
}

impl<'a> Upgrade<'a> {
    fn with_variables(&self, invocation: Invocation) -> Invocation {
        let xen = self.setup.answers.hypervisor.kind == HypervisorKind::Xen;
        invocation.with(json!({"release": self.to.id, "suites": self.suites, "packages": self.packages, "xen": xen}))
    }

    /// Checks the preconditions of a node's turn, which continues after `stage`.
    fn prepare(&self, turn: &Turn<'_>, stage: Option<&str>) -> Result<Operation<'a>> {
        let (setup, answers, Turn { at, status, is_resumed, is_last }) = (self.setup, &self.setup.answers, *turn);
        if !is_resumed {
            require_health(setup, status)?;
        }
        let drains = stage.is_none_or(|stage| stage == "begun");
        let request = if drains { NodeOperation::Reboot } else { NodeOperation::Resume };
        let (invocation, ignored) = node::prepare(setup, status, at, request, "update-release-node")?;
        let xen = answers.hypervisor.kind == HypervisorKind::Xen;
        let invocation = self.with_variables(invocation).with(json!({
            "modules": modules(answers),
            "drains": drains,
            "upgrades": !matches!(stage, Some("booted" | UPGRADED)),
            "stops_migration": xen && drains && !is_last,
            "allows_migration": xen && is_last,
            "all_vms": status.vms.iter().map(|vm| &vm.name).collect::<Vec<_>>(),
        }));
        let mut operation = Operation { preview: ignored, ..Operation::load(setup, &invocation)? };
        for step in &mut operation.plan.steps {
            let Some(reboot) = step.actions.iter().position(|it| matches!(it.any(), Some(Action::NodeReboot(_))))
            else {
                continue;
            };
            let files = self.files.steps.iter().flat_map(|step| &step.actions).cloned().map(|mut action| {
                action.instances[at.peer()] = None;
                action
            });
            step.actions.splice(reboot..reboot, files);
        }
        Ok(operation)
    }
}
