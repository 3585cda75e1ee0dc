//! Renders the status as one screen of text.

use std::fmt::Write as _;

use super::{Drift, StatusReport};
use crate::answers::Layout;
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::guest::GuestState;
use crate::diagnosis::status::loss::Loss;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::problem::Problem;
use crate::diagnosis::status::vm::{Downtime, VmStatus};
use crate::features::{Below, table_row as row};
use crate::pair::drbd::{Device, Sync};

/// The maximum number of differences to show; `hapair plan` shows all.
const DIFFERENCES: usize = 6;

pub(super) fn render(shown: &StatusReport<'_>) -> String {
    page(shown, &drift(&shown.drift))
}

/// Everything but the differences from the answers.
pub(super) fn health(shown: &StatusReport<'_>) -> String {
    page(shown, "")
}

fn page(shown: &StatusReport<'_>, differences: &str) -> String {
    let status = &shown.status;
    let mut text = format!("{}\n\n", headline(shown));
    for run in &status.under_way {
        let percent = run.percent.map(|percent| format!(", {percent:.0} %")).unwrap_or_default();
        let _ = writeln!(text, "under way: {}", run.headline);
        text.extend((!run.doing.is_empty()).then(|| format!("    {}{percent}\n", run.doing)));
        text.push('\n');
    }
    text.push_str(&table(shown));
    if !status.vms.is_empty() {
        text.push_str("\nVMs\n");
        for vm in &status.vms {
            let _ = writeln!(text, "  {:14} {}", vm.name, of_vm(vm));
            if !vm.pending.is_empty() {
                let _ = writeln!(text, "  {:14} waits for a restart: {}", "", vm.pending.join("; "));
            }
        }
    }
    text.extend(of_features(status, Below::Vms));
    text.push_str(&if shown.setup.answers.is_single() { "\n".to_owned() } else { redundancy(shown) });
    text.push_str(differences);
    text.push_str(&checkpoints(shown));
    if !status.notices.is_empty() {
        text.push_str("\nNotices:\n");
        for notice in &status.notices {
            let _ = writeln!(text, "- {} [{}]\n     {}", notice.what, notice.name, notice.next);
        }
    }
    if !status.problems.is_empty() {
        text.push_str("\nProblems:\n");
        for (number, problem) in status.causes().enumerate() {
            text.push_str(&of_problem(number + 1, problem));
            text.push_str(&consequences(status, problem));
        }
    }
    text
}

/// What protects the VMs, and what the loss of each machine would mean.
fn redundancy(shown: &StatusReport<'_>) -> String {
    let (status, mut text) = (&shown.status, fencing(shown));
    text.extend(status.move_proof.iter().map(|proof| format!("live move: {}\n", proof.describe())));
    text.extend(of_features(status, Below::Fencing));
    text.push('\n');
    let [first, second] = &status.losses;
    for (loss, other) in [(first, second), (second, first)] {
        let _ = writeln!(text, "{}", of_loss(loss, other));
        if !loss.lost_already && !other.lost_already {
            text.extend(loss.obstacles.iter().chain(&loss.without_power).map(|obstacle| format!("    {obstacle}\n")));
        }
    }
    text.extend(of_features(status, Below::Losses));
    text
}

pub(super) fn headline(shown: &StatusReport<'_>) -> String {
    let cluster = &shown.setup.answers.cluster;
    let status = &shown.status;
    if let Some(outage) = status.outage() {
        return format!("{cluster}: {outage}");
    }
    match status.causes().count() {
        _ if status.unreachable() => format!("{cluster}: neither node can be reached"),
        0 if status.is_busy() => format!("{cluster}: being worked on"),
        0 if shown.drift.is_none() => format!("{cluster}: healthy"),
        0 => format!("{cluster}: works, but differs from the answers"),
        1 if shown.setup.answers.is_single() => format!("{cluster}: works on one node; nothing is redundant"),
        1 => format!("{cluster}: degraded, 1 problem"),
        many => format!("{cluster}: degraded, {many} problems"),
    }
}

fn of_features(status: &ClusterStatus, place: Below) -> impl Iterator<Item = &str> {
    status.features.text.iter().filter(move |(below, _)| *below == place).map(|(_, text)| text.as_str())
}

/// Renders both nodes side by side.
fn table(shown: &StatusReport<'_>) -> String {
    let answers = &shown.setup.answers;
    let mut text = row("", shown.setup.names());
    let nodes = &shown.status.nodes;
    let each = |say: &dyn Fn(&NodeStatus) -> String| {
        nodes.each_ref().map(|node| node.as_ref().map_or_else(|_| "?".to_owned(), say))
    };
    text += &row(
        "cluster",
        [0, 1].map(|index| {
            let name = &answers.nodes[index].name;
            if answers.nodes[index].later {
                return "has not joined yet".to_owned();
            }
            let Some(view) = &shown.status.view else {
                return match &nodes[index] {
                    Ok(node) => node.cluster.as_ref().err().cloned().unwrap_or_default(),
                    Err(_) => "can't be reached".to_owned(),
                };
            };
            let dc = if view.dc.as_ref() == Some(name) { ", DC" } else { "" };
            format!("{}{dc}", view.node(name).map_or("unknown", |node| node.state_label()))
        }),
    );
    text += &row(
        "links",
        each(&|node| match node.links.as_slice() {
            [] => "none".to_owned(),
            links => links.iter().map(|link| format!("{} {}", link.number, link.state)).collect::<Vec<_>>().join(", "),
        }),
    );
    text.extend(of_features(&shown.status, Below::Links));
    if answers.storage.layout == Layout::Ocfs2 {
        text += &row(
            &format!("DRBD {}", answers.storage.resource),
            each(&|node| match &node.drbd.device {
                None => "not up".to_owned(),
                Some(device) => format!("{}, {}", device.role, device.disk),
            }),
        );
        text += &row(
            "",
            each(&|node| match &node.drbd.device {
                None => String::new(),
                Some(device) => match (&device.sync, device.out_of_sync_kib) {
                    (Some(sync), _) => format!("{} {}", device.connection, of_sync(sync)),
                    (None, None | Some(0)) => device.connection.to_string(),
                    (None, Some(kib)) => format!("{}, {} MiB out of sync", device.connection, kib.div_ceil(1024)),
                },
            }),
        );
        text += &row(
            &answers.storage.mount,
            each(&|node| match &node.mount {
                None => "not mounted".to_owned(),
                Some(mount) if mount.read_only => format!("{}, READ-ONLY", mount.kind),
                Some(mount) => format!("{}, mounted", mount.kind),
            }),
        );
    } else {
        let whole =
            |node: &NodeStatus| node.replicas.values().filter(|replica| replica.all(Device::is_in_sync)).count();
        text += &row("mirrors", each(&|node| format!("{} of {} healthy", whole(node), shown.status.mirrors.len())));
        let pools = answers.all_pools();
        for name in pools.iter().map(|pool| &pool.name) {
            let title = if pools.len() == 1 { "pool".to_owned() } else { format!("pool {name}") };
            text += &row(
                &title,
                each(&|node| node.pools.get(name).map_or("?".to_owned(), |room| format!("{} % full", room.data))),
            );
        }
    }
    if shown.status.nodes.iter().flatten().any(|node| node.link_encryption().is_some()) {
        text += &row("IPsec", each(&|node| node.link_encryption().unwrap_or("not set up").to_owned()));
    }
    text += &row("hypervisor", each(&|node| node.hypervisor.clone()));
    text += &row(
        "memory",
        each(&|node| {
            node.memory.map_or_else(
                || "?".to_owned(),
                |memory| format!("{} of {} MiB free", memory.free_mib, memory.total_mib),
            )
        }),
    );
    text.extend(of_features(&shown.status, Below::Memory));
    text += &row("load", each(&|node| node.load.clone()));
    text
}

/// `SyncSource 48 %, 0:07 left, 36 MiB/s`
pub(super) fn of_sync(sync: &Sync) -> String {
    let mut text = format!("{:.0} %", sync.percent);
    if let Some(seconds) = sync.eta_seconds {
        let _ = write!(text, ", {}:{:02}:{:02} left", seconds / 3600, seconds / 60 % 60, seconds % 60);
    }
    if sync.stalled {
        text.push_str(", stalled");
    }
    text
}

fn of_vm(vm: &VmStatus) -> String {
    let Some(node) = &vm.node else { return vm.role.to_lowercase() + if vm.to_stop { " on request" } else { "" } };
    match vm.downtime.filter(|_| vm.guest.and_then(GuestState::fault).is_none() && vm.role == "Started") {
        Some(Downtime::Off) => return format!("off: it ran on {node}, which is lost"),
        Some(Downtime::Frozen) => return format!("frozen on {node}: its disk takes no writes"),
        None => {}
    }
    let since = vm.started.as_ref().map(|since| format!(" since {since}")).unwrap_or_default();
    let moves = match &vm.bound {
        None => "can move".to_owned(),
        Some(why) => format!("can't move: {why}"),
    };
    let fault = vm.guest.and_then(GuestState::fault).map(|fault| format!(", but {fault}")).unwrap_or_default();
    format!("{} on {node}{since}{fault}; {moves}", vm.role.to_lowercase())
}

fn fencing(shown: &StatusReport<'_>) -> String {
    let fencing = &shown.status.fencing;
    let state = match fencing.enabled {
        Some(true) => "on",
        Some(false) => "OFF",
        None => "unknown",
    };
    let mut text = format!("\nfencing: {state}, method {}\n", fencing.method);
    for device in &fencing.devices {
        let place =
            if device.nodes.is_empty() { "not running".to_owned() } else { format!("on {}", device.nodes.join(", ")) };
        let monitor = device.monitor.as_ref().map(|monitor| format!("; monitor {monitor}")).unwrap_or_default();
        let _ = writeln!(text, "  {} ({}) {place}{monitor}", device.id, device.agent);
    }
    for proved in &fencing.proved {
        let _ = writeln!(text, "  {}", proved.describe());
    }
    for event in &fencing.history {
        let _ = writeln!(text, "  {event}");
    }
    if let Some(last) = &fencing.last_level {
        let _ = writeln!(text, "  last level: {last}");
    }
    if let Some(warning) = &fencing.warning {
        let _ = writeln!(text, "  warning: {warning}");
    }
    text
}

/// Describes what the loss of a node would mean, without the obstacles. `other` is the `Loss` of the other node.
pub(super) fn of_loss(loss: &Loss, other: &Loss) -> String {
    let (gone, left) = (&loss.node, &other.node);
    if loss.lost_already {
        return format!("{gone} is lost");
    }
    let vms = loss.taken_over.join(", ");
    if other.lost_already {
        let whom = if vms.is_empty() { String::new() } else { format!(" for {vms}") };
        return format!("if {gone} is lost too: no node is left{whom} until {left} is back");
    }
    let starting = loss.would_start.join(", ");
    let stuck: Vec<&str> =
        loss.taken_over.iter().filter(|vm| !loss.would_start.contains(vm)).map(String::as_str).collect();
    let but = if loss.obstacles.is_empty() && loss.without_power.is_none() { "" } else { ", but" };
    let what = match (starting.as_str(), stuck.join(", ").as_str()) {
        ("", "") => format!("no VM is affected{but}"),
        (starting, "") => format!("{starting} would start on {left}{but}"),
        ("", stuck) => format!("{stuck} can't safely start on {left}:"),
        (starting, stuck) => format!("{starting} would start on {left}, but not {stuck}:"),
    };
    format!("if {gone} is lost: {what}")
}

pub(super) fn drift(drift: &Drift) -> String {
    match drift {
        Drift::NotLooked(why) => format!("differences from the answers: not checked ({why})\n"),
        Drift::Found(found) if found.is_empty() => "differences from the answers: none\n".to_owned(),
        Drift::Found(found) => {
            let lines: String = found.iter().take(DIFFERENCES).map(|line| format!("    {line}\n")).collect();
            let more = found.len().saturating_sub(DIFFERENCES);
            let more = if more > 0 { format!("    and {more} more\n") } else { String::new() };
            let count = found.len();
            format!(
                "differences from the answers: {count} (hapair plan shows them, hapair install fixes them)\n{lines}{more}"
            )
        }
    }
}

/// Lists the steps that were started from this machine and not completed. Whether the pair itself is complete follows
/// from the drift.
fn checkpoints(shown: &StatusReport<'_>) -> String {
    let open = shown.checkpoints.iter().filter(|checkpoint| checkpoint.is_unfinished());
    let list: Vec<String> = open.map(|checkpoint| format!("{} {}", checkpoint.step, checkpoint.words())).collect();
    if list.is_empty() { String::new() } else { format!("checkpoints: {}\n", list.join("; ")) }
}

fn of_problem(number: usize, problem: &Problem) -> String {
    let mut text = format!("{number}. {} [{}]\n", problem.what, problem.kind);
    for remedy in &problem.remedies {
        let _ =
            writeln!(text, "     {}{}: {}", if remedy.on == "here" { "" } else { "on " }, remedy.on, remedy.command);
        let _ = writeln!(text, "         risk: {}", remedy.risk);
    }
    text
}

/// Lists the problems that go away with `cause`. They need no remedy of their own.
fn consequences(status: &ClusterStatus, cause: &Problem) -> String {
    let cause = Some(cause.as_cause());
    let follows = |problem: &&Problem| problem.because == cause;
    let all: Vec<String> = status
        .problems
        .iter()
        .filter(follows)
        .map(|problem| format!("       {} [{}]\n", problem.what, problem.kind))
        .collect();
    if all.is_empty() {
        String::new()
    } else {
        format!("     as a consequence, until that is fixed:\n{}", all.concat())
    }
}
