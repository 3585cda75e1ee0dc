//! Plans for a node without its peer, and for the peer's catching up (docs/one-node.md).
//!
//! What the answers describe needs no record: the install's plan brings it about on the peer later. Everything else that a command would
//! have done on the peer, such as deleting a disk, is kept on the survivor as a script, and is run on the peer before that plan.

use super::action::Action;
use super::action::command::{Command, script};
use super::step::Step;
use super::{Plan, PlannedAction, PlannedStep};
use crate::answers::Answers;
use crate::node::{At, quote};
use crate::pair::fencing::object::ids;
use crate::pair::unfinished::{BEHIND, CATCH_UP};

const LIBRARY: &str = include_str!("alone.sh");

/// The sections of the answers that can be changed on one node.
pub const SECTIONS: [&str; 5] = ["vms", "alerts", "backup", "ups", "web"];
/// The steps that follow from [`SECTIONS`], beside the actions for each VM.
const STEPS: [&str; 7] = ["shutdown-limits", "alerts", "backups", "order", "health", "ups", "web"];

/// Only a volume that has never held data may be forced.
const FIRST_USE: &str = r#"
case $(drbdadm get-gi "$1" </dev/null) in 0000000000000004:*) ;; *) echo "$1 has been in use before: nothing was done" >&2; exit 1 ;; esac
drbdadm primary --force "$1" || exit
for _ in $(seq 60); do drbdadm secondary "$1" && exit; sleep 1; done
exit 1
"#;
const IS_USABLE: &str = r#"grep -qsE "^ *$2: .* ds:(UpToDate|Consistent)/" /proc/drbd"#;

/// Makes a plan of the install do without a node.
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
    // The other node answers for the absent one, and may have another file at that path.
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
            return Some(Action::Command(script(title, FIRST_USE, IS_USABLE, [&it.resource, &it.minor.to_string()])));
        }
        Action::ImageImport(it) if it.local.is_empty() => unreachable(&mut it.source, it.on_second),
        Action::Cd(it) if !it.here => unreachable(&mut it.source, it.on_second),
        Action::DiskCopy(it) => unreachable(&mut it.source, false),
        _ => {}
    }
    Some(action).filter(|it| !it.kind().starts_with("fencing-"))
}

/// The part of the install's plan that follows from [`SECTIONS`]. It neither reboots nor fences a node, and waits for no resync.
#[must_use]
pub fn daily_part(whole: &Plan) -> Plan {
    let mut plan = whole.clone();
    for step in plan.steps.iter_mut().filter(|step| !STEPS.contains(&step.step.id.as_str())) {
        step.actions.retain(|action| match action.any() {
            Some(Action::ThinVolumes(_)) => true,
            Some(Action::DrbdSync(_)) => false,
            _ => action.vm.is_some(),
        });
        (step.step.takes, step.step.warnings) = (None, Vec::new());
    }
    plan.only(|_| true)
}

/// Calls a function of `alone.sh`, unless the function with `_done` appended to its name succeeds.
fn call(title: String, function: &str, args: &[&str]) -> Command {
    let [run, check] = ["", "_done"].map(|end| format!("{LIBRARY}{function}{end} \"$@\""));
    script(title, &run, &check, args.iter().copied())
}

fn on(at: At, id: String, command: Command) -> PlannedAction {
    let mut instances = [None, None];
    instances[at] = Some(Action::Command(command));
    PlannedAction { id, vm: None, instances }
}

/// Makes the survivor keep each command that the plan has for the `lost` node, at the moment at which that command would have run.
/// Returns whether there is any. `run` tells this run from all others.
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

/// Keeps the VMs off the `lost` node until it has caught up. For the survivor, before its first change.
pub fn hold(answers: &Answers, lost: At) -> Command {
    let (name, devices) = (answers.names()[lost], ids(&answers.fencing.method, answers.names()).join("|"));
    // A pattern, so that it also covers the VMs that are added later. The node's fencing devices stay usable.
    let constraint =
        format!(r#"<rsc_location id="{BEHIND}" rsc-pattern="!^({devices})$" node="{name}" score="-INFINITY"/>"#);
    call(format!("keep the VMs off {name} until it has caught up"), "hold", &[CATCH_UP, BEHIND, &constraint])
}

fn step(id: &str, title: String, at: At, command: Command) -> PlannedStep {
    let actions = vec![on(at, format!("1-{id}"), command)];
    PlannedStep { step: Step { id: id.to_owned(), title, ..Step::default() }, skipped: None, actions }
}

/// Runs on the node `name` the commands that the node `ahead` has kept for it.
pub fn replay(ahead: At, name: &str) -> PlannedStep {
    let command = call(format!("run the commands that {name} has missed"), "replay", &[name]);
    step("missed", format!("Do on {name} what it has missed"), ahead, Command { timeout: 3600, ..command })
}

/// For the replacement of a machine, which has nothing that those commands would change.
pub fn discard() -> Command {
    call("drop the commands that the old machine has missed".to_owned(), "discard", &[])
}

/// Takes [`hold`] back.
pub fn release(ahead: At, name: &str) -> PlannedStep {
    let command = call(format!("let the VMs run on {name} again"), "release", &[CATCH_UP, BEHIND]);
    step("caught-up", format!("Note that {name} has caught up"), ahead, command)
}
