//! The hypervisor's view of the guests. To Pacemaker a paused or crashed guest is still started.

use std::collections::BTreeMap;

use serde::Serialize;

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::answers::HypervisorKind;
use crate::node::{Cmd, Output};

/// Seconds to wait for the hypervisor: libvirtd hangs along with a guest's disk.
const TIMEOUT_SECONDS: &str = "15";
const TIMEOUT_MESSAGE: &str = "no answer within";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "state", content = "reason", rename_all = "kebab-case")]
pub enum GuestState {
    /// The guest is running, or is only paused briefly while it starts, migrates or stops.
    Running,
    /// The guest is paused, for the given reason.
    Paused(&'static str),
    /// The guest has suspended itself to memory.
    Suspended,
    /// The guest's kernel has crashed.
    Crashed,
}

impl GuestState {
    /// Paused because its disk returned an error.
    pub const IO_ERROR: Self = Self::Paused("I/O error");

    /// From `virDomainState` and `virDomainPausedReason` (libvirt-domain.h).
    fn of_libvirt(state: &str, reason: &str) -> Self {
        match (state, reason) {
            ("3", "1") => Self::Paused("on request"),
            ("3", "5") => Self::IO_ERROR,
            ("3", "6") => Self::Paused("watchdog"),
            ("3", "13") => Self::Paused("failed migration"),
            ("3", "10") | ("6", _) => Self::Crashed,
            ("3", _) if !["2", "3", "4", "8", "9", "11", "12"].contains(&reason) => Self::Paused("reason unknown"),
            ("7", _) => Self::Suspended,
            _ => Self::Running,
        }
    }

    /// Describes an abnormal state, such as `paused (I/O error)`; `None` for a running guest.
    pub fn fault(self) -> Option<String> {
        match self {
            Self::Running => None,
            Self::Paused(reason) => Some(format!("paused ({reason})")),
            Self::Suspended => Some("suspended".to_owned()),
            Self::Crashed => Some("crashed".to_owned()),
        }
    }
}

/// The state of a node's guests by name, or the error from querying the hypervisor.
pub type Guests = Result<BTreeMap<String, GuestState>, String>;

/// The command that lists all guests for [`parse`]; `None` without a hypervisor.
pub(super) fn read(kind: HypervisorKind) -> Option<Cmd> {
    let query: &[&str] = match kind {
        HypervisorKind::Kvm => &["virsh", "-r", "-c", "qemu:///system", "domstats", "--state", "--list-active"],
        HypervisorKind::Xen => &["xl", "list"],
        HypervisorKind::StandIn => return None,
    };
    Some(Cmd::read(["timeout", "-k", "2", TIMEOUT_SECONDS].iter().chain(query).copied()))
}

/// Parses the output of [`read`].
pub(super) fn parse(kind: HypervisorKind, output: &Output) -> Guests {
    match output.code {
        0 => {}
        Output::TIMED_OUT | 137 => return Err(format!("{TIMEOUT_MESSAGE} {TIMEOUT_SECONDS} s")),
        code => return Err(output.errors().trim().lines().last().map_or(format!("exit code {code}"), str::to_owned)),
    }
    let text = output.text();
    Ok(if kind == HypervisorKind::Xen {
        text.lines().skip(1).filter_map(xen_row).collect()
    } else {
        text.split("Domain: '").filter_map(libvirt_block).collect()
    })
}

/// Whether an error from [`parse`] means that the hypervisor timed out.
pub(super) fn is_timeout(error: &str) -> bool {
    error.starts_with(TIMEOUT_MESSAGE)
}

/// Parses a row of `xl list` such as `web  3  512  1  --p---  12.5`, with the flags of xl(1).
fn xen_row(row: &str) -> Option<(String, GuestState)> {
    let mut words = row.split_whitespace();
    let name = words.next()?;
    let state = match words.nth(3)? {
        flags if flags.contains('c') => GuestState::Crashed,
        flags if flags.contains('p') && !flags.contains(['s', 'd']) => GuestState::Paused("reason unknown"),
        _ => GuestState::Running,
    };
    Some((name.to_owned(), state))
}

fn libvirt_block(block: &str) -> Option<(String, GuestState)> {
    let (name, fields) = block.split_once("'\n")?;
    let field = |key| fields.lines().find_map(|line| line.trim().strip_prefix(key));
    Some((name.to_owned(), GuestState::of_libvirt(field("state.state=")?, field("state.reason=")?)))
}

/// Hypervisors that don't answer, guests that don't run, and guests that did not shut down.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let xen = seen.answers.hypervisor.kind == HypervisorKind::Xen;
    let mut found = Vec::new();
    for (name, node) in seen.reached() {
        // A node outside the cluster has been reported already, and may still be booting.
        if let Some(why) = node.hypervisor_error().filter(|_| node.cluster.is_ok()) {
            found.push(hypervisor_down(name, why, xen));
        }
        if seen.lacks_kvm(node) {
            let what =
                format!("KVM is not loaded on {name}, so no VM can run there: is virtualization off in its firmware?");
            found.push(
                Problem::new(Kind::HypervisorDown, Some(name), what)
                    .safe(name, "modprobe kvm_intel || modprobe kvm_amd"),
            );
        }
        let vms = seen.vms_on(name);
        let watched =
            vms.iter().filter(|vm| vm.guest == Some(GuestState::IO_ERROR) || !node.is_paused_on_purpose(&vm.name));
        found.extend(watched.filter_map(|vm| not_running(name, &vm.name, vm.guest?, xen)));
        for vm in seen.vms.iter().map(|vm| &vm.name).filter(|vm| node.notes.contains_key(&format!("forced-stop-{vm}")))
        {
            let what = format!(
                "{vm} did not shut down in time on {name}, so its power was cut: what it had not synced is lost. Check its \
                 file systems, and that it reacts to the power button"
            );
            let problem = Problem::new(Kind::VmForcedStop, Some(name), what).about(vm);
            found.push(problem.hapair(&format!("recover dismiss {vm}"), "none: it dismisses this report"));
        }
    }
    found
}

fn hypervisor_down(name: &str, why: &str, xen: bool) -> Problem {
    let what = format!("the hypervisor on {name} does not answer ({why}): no VM can start, stop or move there");
    let problem = Problem::new(Kind::HypervisorDown, Some(name), what);
    if xen {
        return problem.diagnostic(name, "cat /sys/hypervisor/type; systemctl status xen");
    }
    let problem = problem.diagnostic(name, "journalctl -b -u libvirtd -n 40");
    problem.remedy(name, "systemctl restart libvirtd", "the guests keep running, but a move that is under way fails")
}

fn not_running(node: &str, vm: &str, state: GuestState, xen: bool) -> Option<Problem> {
    let what = format!("{vm} is {} on {node}, although the cluster counts it as started", state.fault()?);
    let command = |xl: &str, virsh: &str| if xen { format!("xl {xl} {vm}") } else { format!("virsh {virsh} {vm}") };
    if state == GuestState::Crashed {
        let risk = "the guest's memory is lost; the cluster starts it again and records a failure";
        let problem = Problem::new(Kind::VmCrashed, Some(node), what).about(vm);
        return Some(problem.remedy(node, command("destroy", "destroy"), risk));
    }
    let resume = command("unpause", if state == GuestState::Suspended { "dompmwakeup" } else { "resume" });
    let risk = if state == GuestState::IO_ERROR { "none: it pauses again if its disk still fails" } else { "none" };
    Some(Problem::new(Kind::VmPaused, Some(node), what).about(vm).remedy(node, resume, risk))
}
