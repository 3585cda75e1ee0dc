//! A reboot into Xen.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::boot_entry::{loader, menu_read, next_entry};
use super::given::init;
use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};

/// Reboots after a short delay, so that the reply to this command still gets out. systemd does the waiting, because a
/// waiting process would be killed with hapair if hapair runs as a unit on the same node.
pub(crate) const SYSTEMD: [&str; 6] =
    ["systemd-run", "--quiet", "--on-active=1", "--timer-property=AccuracySec=100ms", "systemctl", "reboot"];
const SYSV: &str = "setsid sh -c 'sleep 1; exec shutdown -r now' </dev/null >/dev/null 2>&1 &";

/// What must run after the reboot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BootTarget {
    /// Xen, with this node as its privileged domain.
    Xen,
}

/// A reboot, unless the node already runs what it is to be rebooted into.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reboot {
    /// What must run after the reboot.
    pub into: BootTarget,
    /// `systemd` or `sysv`.
    #[serde(default = "init")]
    pub init: String,
    /// `grub` or `grub-legacy`.
    #[serde(default = "loader")]
    pub loader: String,
}

impl Act for Reboot {
    fn title(&self) -> String {
        "reboot into Xen".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![
            // Read the boot id first, so that if the id is new, the other outputs are from the new boot too.
            Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"]),
            Cmd::read(["cat", "/sys/hypervisor/type", "/proc/xen/capabilities"]),
            menu_read(&self.loader),
        ]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [boot_id, hypervisor, menu] = seen.of(at);
        let hypervisor = hypervisor.text();
        let under_xen = hypervisor.lines().any(|line| line == "xen");
        if hypervisor.contains("control_d") {
            return State::Satisfied;
        }
        if under_xen {
            return State::preflight(
                "this node is itself a Xen guest: it can't become the privileged domain",
                "use a physical machine, or a virtual machine of another kind",
            );
        }
        let boot_id = boot_id.line();
        let entry = next_entry(&self.loader, &menu.text());
        let memory = seen.memory;
        // A node that is shutting down may kill the read.
        if memory.boot_before[at].as_ref().is_some_and(|before| *before == boot_id || boot_id.is_empty()) {
            return State::drift("wait for the node to go down");
        }
        let earlier = memory.rebooted[at].as_ref().filter(|before| **before != boot_id);
        if memory.boot_before[at].is_some() || earlier.is_some() {
            let default = entry.map_or_else(|| "unknown".to_owned(), |entry| format!("{:?}", entry.title));
            return State::failed(
                format!("the node came back without Xen (boot id {boot_id}); GRUB's default entry is now {default}"),
                "watch its console while it boots: `Debian GNU/Linux, with Xen hypervisor` in GRUB's menu shows why Xen does \
                 not come up; a machine that fell back has tried it and was reset",
            );
        }
        match entry {
            Some(entry) if entry.xen.is_some() => {
                State::Drift(Change::new(format!("reboot into {:?}", entry.title)).risk(Risk::Reboots))
            }
            Some(entry) => State::Unknown(format!(
                "Xen is not GRUB's default entry yet (it is {:?}); the step xen changes that",
                entry.title
            )),
            None => State::Unknown("GRUB has no menu".to_owned()),
        }
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("The nodes keep running under Xen until they are rebooted.".to_owned())
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let reboot = if self.init == "sysv" { Cmd::write_sh(SYSV, [] as [&str; 0]) } else { Cmd::write(SYSTEMD) };
        Ok(vec![WriteCommand::new(at, reboot)])
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle {
            what: "the node to come back under Xen".to_owned(),
            limit: Duration::from_secs(15 * 60),
            reboots: true,
            shell: "grep -q control_d /proc/xen/capabilities".to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::boot_entry::tests::GRUB;
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;
    use crate::plan::action::JournalFacts;

    fn judge(hypervisor: &str, menu: &str, before: Option<&str>) -> State {
        let outputs =
            ["new\n", hypervisor, menu].map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() });
        let memory = JournalFacts { boot_before: [before.map(str::to_owned), None], ..JournalFacts::default() };
        let reboot = Reboot { into: BootTarget::Xen, init: "systemd".to_owned(), loader: "grub".to_owned() };
        reboot.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], memory: &memory })
    }

    #[test]
    fn only_the_privileged_domain_is_satisfied() {
        assert_eq!(judge("xen\ncontrol_d\n", "", None), State::Satisfied);
        assert!(matches!(judge("xen\n", GRUB, None), State::Refused(_)));
    }

    #[test]
    fn it_reboots_only_into_xen() {
        let State::Drift(change) = judge("", GRUB, None) else { panic!("not drift") };
        assert_eq!(
            (change.summary.as_str(), change.risk),
            ("reboot into \"Debian GNU/Linux, with Xen hypervisor\"", Risk::Reboots)
        );
        let native = GRUB.replace("set default=\"Debian GNU/Linux, with Xen hypervisor\"", "set default=\"0\"");
        assert!(matches!(judge("", &native, None), State::Unknown(_)));
    }

    #[test]
    fn a_reboot_that_an_earlier_run_ordered_is_not_silently_repeated() {
        let outputs = ["new\n", "", GRUB].map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() });
        let reboot = Reboot { into: BootTarget::Xen, init: "systemd".to_owned(), loader: "grub".to_owned() };
        let judge = |before: &str| {
            let memory = JournalFacts { rebooted: [Some(before.to_owned()), None], ..JournalFacts::default() };
            reboot.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], memory: &memory })
        };
        assert!(matches!(judge("old"), State::Refused(refusal) if refusal.what.contains("came back without Xen")));
        assert!(matches!(judge("new"), State::Drift(change) if change.risk == Risk::Reboots), "it did not go down");
    }

    #[test]
    fn coming_back_without_xen_is_not_the_same_as_not_yet_gone() {
        assert_eq!(judge("", GRUB, Some("new")), State::drift("wait for the node to go down"));
        let State::Refused(refusal) = judge("", GRUB, Some("old")) else { panic!("not refused") };
        assert_eq!(refusal.kind, RefusalKind::Failed);
        assert!(refusal.what.contains("came back without Xen") && refusal.what.contains("with Xen hypervisor"));
        assert_eq!(judge("xen\ncontrol_d\n", GRUB, Some("old")), State::Satisfied);
    }

    #[test]
    fn a_boot_id_that_could_not_be_read_is_no_new_boot() {
        let outputs = [(); 3].map(|()| Output { code: 143, ..Output::default() });
        let memory = JournalFacts { boot_before: [Some("old".to_owned()), None], ..JournalFacts::default() };
        let reboot = Reboot { into: BootTarget::Xen, init: "systemd".to_owned(), loader: "grub".to_owned() };
        let state = reboot.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], memory: &memory });
        assert_eq!(state, State::drift("wait for the node to go down"));
    }
}
