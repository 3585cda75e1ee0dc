//! The question about the storage layout, and detection of the design that installed machines already have.

use anyhow::Result;

use super::question::{Choice, Kind, Question, Values};
use super::{MACHINES, QuestionContext, Wizard};
use crate::answers::design::{Design, HYPERVISOR, LAYOUT};
use crate::pair::drbd::dialect;

fn values(design: Design) -> Values {
    [LAYOUT, HYPERVISOR].map(str::to_owned).into_iter().zip(design.words()).collect()
}

impl Wizard<'_> {
    /// The design that an existing install or the platform imposes on the machines.
    pub(super) fn find_design(&mut self) -> Result<Option<Design>> {
        let reaches: Vec<_> = MACHINES[..self.draft.machines()].iter().filter_map(|it| self.reach(it)).collect();
        self.wait("looking for an installed pair", |machines| reaches.iter().find_map(|it| machines.design(it)))
    }

    /// Writes the design of an installed pair into its answers file, so that it is neither asked for nor left to a default.
    pub(super) fn adopt_installed_design(&mut self) -> Result<()> {
        if let Some(design) = self.installed.filter(|_| !self.new) {
            let omitted = values(design).into_iter().filter(|(key, _)| !self.draft.has(key));
            self.draft = self.draft.with(&omitted.collect())?;
        }
        Ok(())
    }
}

/// Whether the answers have keys that don't fit the default of `key`.
pub(super) fn rules_out_default(known: &QuestionContext<'_>, key: &str) -> bool {
    known.draft.problems().iter().any(|problem| problem.missing && problem.path == key)
}

/// Asks how the VMs' disks are mirrored. The layout can't be changed later, so only the recommended one is proposed.
pub(super) fn layout(known: &QuestionContext<'_>) -> Option<Question> {
    if known.draft.has(LAYOUT) {
        return None;
    }
    let label = "a mirror for each VM, written by one node at a time (recommended)";
    let other = known.facts.iter().find_map(|facts| facts.kernel.drbd.as_deref().filter(|it| dialect(it) != "8.4"));
    let own = match other {
        Some(version) => Choice::disabled(label, format!("needs the DRBD of the kernel, and there is {version}")),
        None if rules_out_default(known, LAYOUT) => {
            Choice::disabled(label, "the answers file has keys that are only for OCFS2")
        }
        None => Choice::value(label, LAYOUT, "drbd-per-vm"),
    };
    let shared = "one mirror for all, with the cluster file system OCFS2, written by both nodes";
    let mut choices = vec![own, Choice::value(shared, LAYOUT, "ocfs2")];
    let mut default = choices.iter().position(Choice::is_enabled).unwrap_or_default();
    if !known.draft.has(HYPERVISOR) {
        // The platform may support no other design, or the machines may already have the tutorial's design.
        if known.installed == Some(Design::TUTORIAL) {
            default = choices.len();
        }
        choices.push(Choice::values("the tutorial's design: Xen on OCFS2", values(Design::TUTORIAL)));
    }
    let why = "With a mirror of its own a VM is back sooner after a node is lost, and has snapshots. A pair keeps its layout.";
    let (_, more) = known.step("drbd-resource", LAYOUT);
    let text = "How are the disks of the virtual machines mirrored?";
    let question = Question::new(LAYOUT, "Storage", text, Kind::Choose { choices, default });
    Some(question.proposed_if(default == 0, "Storage layout").because((why.to_owned(), more)))
}
