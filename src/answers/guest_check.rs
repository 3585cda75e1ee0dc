//! The key `check` of a VM: the health check that the nodes run against the guest.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::{form, net, value};
use super::written::File;

/// A guest's health check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestCheck {
    /// `agent`, or HOST:PORT.
    pub target: String,
    /// Seconds for which the guest may be unresponsive.
    pub timeout: u64,
    /// What happens when the timeout expires.
    pub on_hang: OnHang,
}

/// What is done about a guest that has stopped answering.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OnHang {
    /// Report the hang as a problem in `status`.
    Report,
    /// Report the hang and force the guest off; the cluster then restarts it.
    Restart,
}

impl GuestCheck {
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        file.set(&format!("{path}.check"), &self.target)?;
        file.set(&format!("{path}.check_timeout"), self.timeout)?;
        file.set(&format!("{path}.on_hang"), self.on_hang)
    }
}

impl Reader<'_> {
    /// `has_agent`: whether the VM may have a channel for the guest agent.
    pub(super) fn guest_check(&mut self, section: &Section<'_>, has_agent: bool) -> Option<GuestCheck> {
        let timeout = self.take(section, "check_timeout", value::timeout);
        let on_hang = self.one_of(section, "on_hang", &form::ON_HANG);
        if !section.has("check") {
            for entry in ["check_timeout", "on_hang"].into_iter().filter_map(|key| section.entry(key)) {
                self.problem(
                    entry.at,
                    section.path_of(&entry.key),
                    "has no effect without `check`; add that, or delete this line",
                );
            }
        }
        let got = self.read(section, "check", net::guest_check)?;
        let target = got.value.clone()?;
        if self.legacy {
            self.refuse(&got, "is not possible on ubuntu-7.10; delete it");
        } else if target == "agent" && !has_agent {
            self.refuse(&got, "the guest agent needs KVM; name a TCP port instead, such as 192.0.2.7:22");
        }
        Some(GuestCheck { target, timeout: timeout?, on_hang: on_hang? })
    }
}
