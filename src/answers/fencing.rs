//! The section `fencing`: how a lost node is powered off.

mod agent;
mod bmc;
pub(crate) mod levels;
mod read;

use anyhow::Result;
use serde::Serialize;

use super::written::File;
use super::{NodeAnswers, Secret};

pub(crate) use agent::{is_public_parameter, timeout_parameters};
pub use bmc::Bmc;
pub(super) use read::METHOD_OF_KEY;

/// How a node is fenced by its peer.
#[derive(Debug, Clone, Serialize)]
pub struct Fencing {
    /// The method with its settings.
    pub method: FencingMethod,
    /// The user accepts `ssh` outside a rehearsal.
    pub accept_unsafe_ssh: bool,
    /// The user accepts the kernel's software watchdog.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub accept_unsafe_softdog: bool,
    /// Skip the fencing test. Only the command line can set this, not an answers file.
    #[serde(skip)]
    pub skip_proof: bool,
    /// Remove the devices and levels of the previous method once the new method's devices run. Only `hapair witness`
    /// sets this.
    #[serde(skip)]
    pub replace: bool,
}

#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FencingMethod {
    /// A BMC for each node.
    Ipmi {
        /// The BMCs, in node order.
        nodes: Box<[Bmc; 2]>,
    },
    /// Watchdog and a small shared disk.
    Sbd {
        /// The shared disks, by-id.
        devices: Vec<String>,
        /// The watchdog device.
        watchdog: String,
    },
    /// A node that has lost quorum is reset by its watchdog (diskless SBD). Valid alone, or as the last of several
    /// levels.
    Watchdog {
        /// The watchdog device.
        watchdog: String,
    },
    /// Any installed fence agent.
    Agent {
        /// The agent's name, such as `fence_apc_snmp`.
        name: String,
        /// Parameters for each node; values may be secret.
        nodes: Box<[Vec<(String, Secret)>; 2]>,
    },
    /// Several methods in order.
    Levels {
        /// The methods, in the order in which they are tried.
        methods: Vec<FencingMethod>,
    },
    /// The tutorial's `external/ssh`.
    Ssh,
    /// The user confirms that a node is off. Only as the last of several levels; there is no device.
    Manual,
}

impl Fencing {
    /// Adds the section to an answers file.
    pub(super) fn write(&self, file: &mut File, nodes: &[NodeAnswers; 2]) -> Result<()> {
        self.method.write(file, "fencing", nodes)?;
        let accepted = self.accept_unsafe_ssh.then_some("ssh").or(self.accept_unsafe_softdog.then_some("softdog"));
        file.set("fencing.accept_unsafe", accepted)
    }
}

impl FencingMethod {
    fn write(&self, file: &mut File, path: &str, nodes: &[NodeAnswers; 2]) -> Result<()> {
        file.set(&format!("{path}.method"), self.name())?;
        match self {
            FencingMethod::Ipmi { nodes: bmcs } => {
                for (node, bmc) in nodes.iter().zip(bmcs.iter()) {
                    bmc.write(file, &format!("{path}.{}", node.name))?;
                }
            }
            FencingMethod::Sbd { devices, watchdog } => {
                file.set(&format!("{path}.devices"), devices)?;
                file.set(&format!("{path}.watchdog"), watchdog)?;
            }
            FencingMethod::Watchdog { watchdog } => file.set(&format!("{path}.watchdog"), watchdog)?,
            FencingMethod::Agent { name, nodes: parameters } => {
                file.set(&format!("{path}.agent"), name)?;
                for (node, parameters) in nodes.iter().zip(parameters.iter()) {
                    for (key, value) in parameters {
                        file.set(&format!("{path}.{}.{key}", node.name), value.reveal())?;
                    }
                }
            }
            FencingMethod::Levels { methods } => {
                for (index, level) in methods.iter().enumerate() {
                    level.write(file, &format!("{path}.levels[{index}]"), nodes)?;
                }
            }
            FencingMethod::Ssh | FencingMethod::Manual => {}
        }
        Ok(())
    }

    /// A copy with placeholders for its secrets, for display. `env:NAME` and `file:PATH` stay: they are not secret.
    #[must_use]
    pub fn masked(mut self) -> Self {
        self.secrets().into_iter().for_each(|(_, secret)| secret.mask());
        self
    }

    /// Each secret that is passed to the fencing devices, with a description.
    pub fn secrets(&mut self) -> Vec<(String, &mut Secret)> {
        match self {
            FencingMethod::Ipmi { nodes } => {
                let of = |(index, bmc): (usize, _)| {
                    let bmc: &mut Bmc = bmc;
                    (
                        format!("the password of user {} at the BMC {} (node {})", bmc.user, bmc.address, index + 1),
                        &mut bmc.password,
                    )
                };
                nodes.iter_mut().enumerate().map(of).collect()
            }
            FencingMethod::Agent { name: agent, nodes } => {
                let all =
                    nodes.iter_mut().enumerate().flat_map(|(index, all)| all.iter_mut().map(move |one| (index, one)));
                all.filter(|(_, (name, _))| !is_public_parameter(name))
                    .map(|(index, (name, value))| (format!("{name} of {agent} (node {})", index + 1), value))
                    .collect()
            }
            FencingMethod::Levels { methods } => methods.iter_mut().flat_map(FencingMethod::secrets).collect(),
            FencingMethod::Sbd { .. } | FencingMethod::Watchdog { .. } | FencingMethod::Ssh | FencingMethod::Manual => {
                Vec::new()
            }
        }
    }

    /// The individual methods: the method of each level (levels can't be nested), or just `self`.
    pub fn individual_methods(&self) -> &[FencingMethod] {
        match self {
            FencingMethod::Levels { methods } => methods,
            method => std::slice::from_ref(method),
        }
    }

    /// The method's name in the answers file.
    pub fn name(&self) -> &'static str {
        match self {
            FencingMethod::Ipmi { .. } => "ipmi",
            FencingMethod::Sbd { .. } => "sbd",
            FencingMethod::Watchdog { .. } => "watchdog",
            FencingMethod::Agent { .. } => "agent",
            FencingMethod::Levels { .. } => "levels",
            FencingMethod::Ssh => "ssh",
            FencingMethod::Manual => "manual",
        }
    }

    /// A fence agent in use that passes its password to `ipmitool` as an argument, where every user of the node can read it
    /// while it runs (fence_ipmilan of fence-agents, `create_command`; the others are names of the same program).
    pub fn agent_that_shows_its_password(&self) -> Option<&str> {
        const AGENTS: [&str; 7] = [
            "fence_ipmilan",
            "fence_ipmilanplus",
            "fence_idrac",
            "fence_ilo3",
            "fence_ilo4",
            "fence_ilo5",
            "fence_imm",
        ];
        self.individual_methods().iter().find_map(|method| match method {
            FencingMethod::Agent { name, .. } => AGENTS.contains(&name.as_str()).then_some(name.as_str()),
            _ => None,
        })
    }

    /// Whether every fencing device is a BMC. A BMC loses power together with its machine, so a node without power
    /// can't be fenced. The level `manual` does not count as a device, because nobody confirms within OCFS2's two and a
    /// half minutes.
    pub fn relies_only_on_bmcs(&self) -> bool {
        const ON_BOARD: [&str; 10] = [
            "fence_ipmilan",
            "fence_ipmilanplus",
            "fence_idrac",
            "fence_drac5",
            "fence_ilo",
            "fence_ilo3",
            "fence_ilo4",
            "fence_ilo5",
            "fence_imm",
            "fence_redfish",
        ];
        match self {
            FencingMethod::Ipmi { .. } => true,
            FencingMethod::Agent { name, .. } => ON_BOARD.contains(&name.as_str()),
            FencingMethod::Levels { methods } => {
                methods.iter().all(|method| matches!(method, FencingMethod::Manual) || method.relies_only_on_bmcs())
            }
            FencingMethod::Sbd { .. } | FencingMethod::Watchdog { .. } | FencingMethod::Ssh | FencingMethod::Manual => {
                false
            }
        }
    }

    /// Whether Pacemaker uses a cluster-glue plugin (`external/...`) for this method.
    pub fn uses_plugins(&self) -> bool {
        let plugin = |method: &FencingMethod| {
            matches!(method, FencingMethod::Ipmi { .. } | FencingMethod::Sbd { .. } | FencingMethod::Ssh)
        };
        self.individual_methods().iter().any(plugin)
    }

    /// Whether the method is SBD with a shared disk; never true for levels.
    pub fn uses_sbd(&self) -> bool {
        matches!(self, FencingMethod::Sbd { .. })
    }

    /// The watchdog device, if `watchdog` is the only method or the last level.
    pub fn watchdog(&self) -> Option<&str> {
        match self.individual_methods().last()? {
            FencingMethod::Watchdog { watchdog } => Some(watchdog),
            _ => None,
        }
    }

    /// Whether a node's safety depends on its watchdog, with or without a shared disk.
    pub fn needs_watchdog(&self) -> bool {
        self.uses_sbd() || self.watchdog().is_some()
    }

    /// The timeout of this level, in seconds, when the last level is the watchdog. An agent powers the node off and on
    /// again, which takes longer than a reset.
    pub fn seconds_before_watchdog(&self) -> u64 {
        match self {
            FencingMethod::Ipmi { .. } => 8,
            FencingMethod::Agent { .. } => 40,
            _ => 0,
        }
    }

    /// Whether `node` can fence with a device that runs on the nodes `running`. The device has to run on `node` itself,
    /// except with SBD. With SBD either node will do, since each node writes to the shared disk itself (sbd(8)) or,
    /// without a disk, only has to wait.
    pub fn usable(&self, running: &[String], node: &str) -> bool {
        running.iter().any(|at| at == node || self.needs_watchdog())
    }

    /// Whether the method is the tutorial's `external/ssh`; never true for levels.
    pub fn uses_ssh(&self) -> bool {
        matches!(self, FencingMethod::Ssh)
    }

    /// Whether the last of several levels is [`FencingMethod::Manual`].
    pub fn has_manual_level(&self) -> bool {
        matches!(self.individual_methods().last(), Some(FencingMethod::Manual))
    }
}

/// The warning for a pair whose fencing [relies only on BMCs](FencingMethod::goes_with_the_power).
pub const BMC_ONLY_WARNING: &str = "fencing relies on the machines' own BMCs alone: a node that loses its power together with its BMC can't be \
                                       fenced, so its VMs stay off and those of the other node freeze";
/// The remedy for [`BMC_ONLY_WARNING`].
pub const BMC_ONLY_REMEDY: &str = "a second fencing method that does not lose its power with the node: `hapair witness add` sets up a witness and the nodes' watchdogs. With OCFS2: two power supplies on two circuits, or `method: levels` with a switched power strip after the BMC";
