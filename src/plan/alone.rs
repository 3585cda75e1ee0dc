//! Plans for changing a node while its peer is down, and for the peer's catch-up afterwards (docs/one-node.md).
//!
//! Changes that the answers describe need no record, because the install plan applies them to the peer later. Anything
//! else that a command would have done on the peer, such as deleting a disk, is saved on the survivor as a script. The
//! scripts run on the peer before the install plan.

use super::action::Action;
use super::action::command::{Command, script};
use super::step::Step;
use super::{Plan, PlannedAction, PlannedStep};
use crate::answers::Answers;
use crate::features;
use crate::node::{At, quote};
use crate::pair::fencing::object::ids;
use crate::pair::unfinished::{BEHIND, CATCH_UP};

const LIBRARY: &str = include_str!("alone.sh");

/// Whether a section of the answers can be changed while a node is down.
pub fn changes_alone(key: &str) -> bool {
    ["vms", "web"].contains(&key) || features::sections().any(|section| section.changes_alone && section.key == key)
}

/// Whether a step applies such a section. The actions for each VM do so too.
fn runs_alone(step: &str) -> bool {
    ["shutdown-limits", "order", "health", "web"].contains(&step)
        || features::sections().any(|section| section.changes_alone && section.step == step)
}

/// Forces a new DRBD volume to `UpToDate`. Refuses a volume that has ever contained data.
const FORCE_FIRST_USE: &str = r#"
case $(drbdadm get-gi "$1" </dev/null) in 0000000000000004:*) ;; *) echo "$1 has been in use before: nothing was done" >&2; exit 1 ;; esac
drbdadm primary --force "$1" || exit
for _ in $(seq 60); do drbdadm secondary "$1" && exit; sleep 1; done
exit 1
"#;
const IS_USABLE: &str = r#"grep -qsE "^ *$2: .* ds:(UpToDate|Consistent)/" /proc/drbd"#;

/// Adapts an install plan so that it runs without the `absent` node.
pub fn leave_out(plan: &mut Plan, absent: At) {
    for step in &mut plan.steps {
        step.actions.retain_mut(|action| {
            let from = if action.is_pair() { At::First } else { absent.peer() };
            let own = action.instances[from].take().and_then(|it| without_peer(it, absent));
            action.instances = [None, None];
            if let Some(own) = own {
                let at = if own.scope() == super::action::Scope::Pair { At::First } else { absent.peer() };
                action.instances[at] = Some(own);
            }
            action.any().is_some()
        });
    }
}

fn without_peer(mut action: Action, absent: At) -> Option<Action> {
    // Commands for the absent node run on the surviving node, which may have a different file at the same path. Make
    // the path invalid so that the wrong file is not used.
    let unreachable = |path: &mut String, on_second: bool| {
        if on_second == (absent == At::Second) {
            path.push_str(" (that node is down)");
        }
    };
    match &mut action {
        Action::SshTrust(_) | Action::SshLogin(_) => return None,
        Action::DrbdConnection(it) => it.is_alone = true,
        Action::Wait(it) => it.absent = Some(absent),
        Action::DrbdSync(it) => {
            let title = format!("declare the only copy of {} up to date", it.resource);
            return Some(Action::Command(script(
                title,
                FORCE_FIRST_USE,
                IS_USABLE,
                [&it.resource, &it.minor.to_string()],
            )));
        }
        Action::ImageImport(it) if it.local.is_empty() => unreachable(&mut it.source, it.on_second),
        Action::Cd(it) if !it.here => unreachable(&mut it.source, it.on_second),
        Action::DiskCopy(it) => unreachable(&mut it.source, false),
        _ => {}
    }
    Some(action).filter(|it| !it.kind().starts_with("fencing-"))
}

/// The part of the install plan that applies the sections of [`changes_alone`]. This part neither reboots nor fences a node, and does not
/// wait for a resync.
pub fn day_to_day_part(whole: &Plan) -> Plan {
    let mut plan = whole.clone();
    for step in plan.steps.iter_mut().filter(|step| !runs_alone(&step.step.id)) {
        step.actions.retain(|action| match action.any() {
            Some(Action::ThinVolumes(_)) => true,
            Some(Action::DrbdSync(_)) => false,
            _ => action.vm.is_some(),
        });
        (step.step.takes, step.step.warnings) = (None, Vec::new());
    }
    plan.only(|_| true)
}

/// Builds a command that calls `function` of `alone.sh`, unless the check `<function>_done` succeeds.
fn call(title: String, function: &str, args: &[&str]) -> Command {
    let [run, check] = ["", "_done"].map(|end| format!("{LIBRARY}{function}{end} \"$@\""));
    script(title, &run, &check, args.iter().copied())
}

fn on(at: At, id: String, command: Command) -> PlannedAction {
    let mut instances = [None, None];
    instances[at] = Some(Action::Command(command));
    PlannedAction { id, vm: None, instances }
}

/// Replaces each command for the `lost` node with one that saves the command on the survivor, at the same position in
/// the plan. `run` is a unique id of this run. Returns whether any command was deferred.
pub fn defer(plan: &mut Plan, lost: At, name: &str, run: &str) -> bool {
    let mut count = 0;
    for step in &mut plan.steps {
        let mut actions = Vec::new();
        for mut action in std::mem::take(&mut step.actions) {
            let missed = if action.is_pair() { None } else { action.instances[lost].take() };
            if let Some(Action::Command(command)) = missed {
                count += 1;
                let (token, title) = (format!("{run}-{count}"), command.title.replace('\n', " "));
                let (check, order) = (quote::line(&command.unless), quote::line(&command.run));
                let text = format!("# {token}\n# {title}\n{{\n{check} >/dev/null 2>&1 ||\n{order}\n}} </dev/null");
                let keep = call(format!("keep for {name}: {title}"), "keep", &[&token, &text]);
                actions.push(on(lost.peer(), format!("{}-missed", action.id), keep));
            }
            actions.extend(Some(action).filter(|action| action.any().is_some()));
        }
        step.actions = actions;
    }
    count > 0
}

/// Bans the VMs from the `lost` node until that node has caught up. Runs on the survivor, before the first change.
pub fn ban_until_caught_up(answers: &Answers, lost: At) -> Command {
    let (name, devices) = (answers.names()[lost], ids(&answers.fencing.method, answers.names()).join("|"));
    // The constraint uses a pattern so that it also covers VMs added later. The node's fencing devices are exempt.
    let constraint =
        format!(r#"<rsc_location id="{BEHIND}" rsc-pattern="!^({devices})$" node="{name}" score="-INFINITY"/>"#);
    call(format!("keep the VMs off {name} until it has caught up"), "hold", &[CATCH_UP, BEHIND, &constraint])
}

fn step(id: &str, title: String, at: At, command: Command) -> PlannedStep {
    let actions = vec![on(at, format!("1-{id}"), command)];
    PlannedStep { step: Step { id: id.to_owned(), title, ..Step::default() }, skipped: None, actions }
}

/// Runs on the node `name` the commands that the node `ahead` has saved for it.
pub fn replay(ahead: At, name: &str) -> PlannedStep {
    let command = call(format!("run the commands that {name} has missed"), "replay", &[name]);
    step("missed", format!("Do on {name} what it has missed"), ahead, Command { timeout: 3600, ..command })
}

/// Drops the saved commands when a machine is replaced: the new machine has nothing that they would change.
pub fn discard() -> Command {
    call("drop the commands that the old machine has missed".to_owned(), "discard", &[])
}

/// Reverts [`ban_until_caught_up`].
pub fn release(ahead: At, name: &str) -> PlannedStep {
    let command = call(format!("let the VMs run on {name} again"), "release", &[CATCH_UP, BEHIND]);
    step("caught-up", format!("Note that {name} has caught up"), ahead, command)
}
