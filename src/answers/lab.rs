//! The settings that differ on the throw-away machines of a rehearsal. They all depend on [`Answers::lab`], and a run
//! with that field set refuses any node that lacks [`MARKER`].

use serde::{Deserialize, Serialize};

use super::{Accelerator, Answers, HypervisorKind};

/// The file that distinguishes a rehearsal's machine from a real server.
pub const MARKER: &str = "/etc/hapair-lab";

/// Seconds that pass on an emulated machine in each second of the host.
pub const EMULATED_CLOCK_RATE: f64 = 0.4;

/// The kind of throw-away machines, by what runs their VMs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum LabProfile {
    /// No hypervisor: a small service stands in for each VM.
    StandIn,
    /// libvirt with emulated guests, on User-Mode Linux machines.
    Uml,
    /// Xen or KVM, as on real hardware.
    Whole,
    /// Xen or KVM on emulated machines; see [`Answers::emulated`].
    Emulated,
    /// Xen on an emulator that can't run PVH guests; see [`Answers::pv_guests`].
    EmulatedPv,
}

impl Answers {
    /// Adapts the answers to the given kind of rehearsal machines.
    pub fn rehearse_on(&mut self, machines: LabProfile) {
        self.lab = Some(machines);
        (self.hypervisor.kind, self.hypervisor.accelerator) = match machines {
            LabProfile::StandIn => (HypervisorKind::StandIn, Accelerator::Kvm),
            LabProfile::Uml => (HypervisorKind::Kvm, Accelerator::Tcg),
            LabProfile::Whole | LabProfile::Emulated | LabProfile::EmulatedPv => return,
        };
    }

    /// Whether the machines are disposable and contain no data. If so, hapair accepts fencing by SSH, a software
    /// watchdog, a BMC login with more rights than needed, and a cluster link that also carries the default route.
    pub fn is_rehearsal(&self) -> bool {
        self.lab.is_some()
    }

    /// Whether guests have to be PV guests, which can't be migrated live: the emulator can't run Xen's PVH guests.
    pub fn pv_guests(&self) -> bool {
        self.lab == Some(LabProfile::EmulatedPv)
    }

    /// Whether the machines are emulated. If so, guests read the processor's own time stamp counter (`tsc_mode`, xl.cfg(5)),
    /// since Xen can't emulate the instruction that the emulator reports to it.
    pub fn emulated(&self) -> bool {
        matches!(self.lab, Some(LabProfile::Emulated | LabProfile::EmulatedPv))
    }

    /// Seconds that pass on the nodes in each second of the host.
    pub fn clock_rate(&self) -> f64 {
        if self.emulated() { EMULATED_CLOCK_RATE } else { 1.0 }
    }

    /// Factor for the timeouts and intervals of the cluster and of O2CB. On emulated machines the cluster monitors its
    /// resources less often and with longer timeouts, since starting the agents would otherwise take all the processor's time.
    pub fn timeout_factor(&self) -> u64 {
        if self.emulated() { 2 } else { 1 }
    }

    /// Factor for the intervals at which the cluster monitors O2CB, the shared mount and the VMs on it. Their agents start many
    /// processes, and would take half the time of a User-Mode Linux machine from its guests.
    pub fn monitor_interval_factor(&self) -> u64 {
        if self.lab == Some(LabProfile::Uml) { 6 } else { self.timeout_factor() }
    }

    /// The fencing delay, in seconds, that lets one node win when both try to fence each other. The delay has to cover
    /// an election, the start of a fence agent and the power-off itself. On a rehearsal's machines processes start so
    /// slowly that this can take ten seconds, which would leave both nodes powered off.
    pub fn fencing_delay(&self) -> u64 {
        match self.lab {
            None => 10,
            Some(LabProfile::Uml) => 15,
            Some(_) => 30,
        }
    }

    /// Seconds that a node may take to accept a login. An emulated node may need half a minute.
    pub fn connect_timeout(&self) -> u64 {
        if self.is_rehearsal() { 45 } else { 15 }
    }
}
