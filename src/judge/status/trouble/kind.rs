//! The kinds of trouble, each with its name and with how alerts and commands treat it.

use std::fmt;

use serde::{Serialize, Serializer};

/// Something that several kinds of trouble have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Property {
    /// A node has it while it is in standby, off or booting.
    NodeAway,
    /// Either node may have it while one of them is in standby, off or booting.
    PeerAway,
    /// A VM has it while it is added, moved, changed or removed.
    VmChange,
    /// The nodes have it while an install changes them.
    Install,
    /// The pair has it while it is stopped or started.
    PairRestart,
    /// It also comes and goes in good times, so an alert waits: a VM moves back to its node, or a restore is between two of its
    /// stages and holds no lock.
    Transient,
    /// A stage of a node or link that is coming back. An alert waits if a reported problem has just ended.
    Rejoin,
    /// Only the node itself can report it, and a reboot doesn't fix it.
    SurvivesReboot,
    /// Only a running cluster can report the problem, and stopping the cluster doesn't fix the problem.
    SeenByCluster,
    /// `hapair update` goes on: a pair may live with it, or the drain judges it itself.
    AllowsUpdate,
    /// It is only the record of something that is over.
    History,
    /// It is an operation that has not ended, and so no problem while a command works on the pair.
    Unfinished,
    /// The cluster could not stop its VMs cleanly for `hapair shutdown`.
    BlocksShutdown,
}

macro_rules! kinds {
    ($($kind:ident $name:literal [$($property:ident),*];)*) => {
        /// What kind of thing is wrong. `docs/troubles.md` says what each one asks for.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $(#[doc = $name] $kind,)*
        }

        impl Kind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The name in messages, JSON, metrics and alerts. Users' programs rely on it.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

            /// Whether it has this property.
            pub fn has(self, property: Property) -> bool {
                match self { $(Self::$kind => [$(Property::$property),*].contains(&property),)* }
            }
        }
    };
}

kinds! {
    ActionFailed "action-failed" [History];
    AddressChangeUnfinished "address-change-unfinished" [Unfinished];
    AllStopped "all-stopped" [PairRestart];
    BackupCopyOverdue "backup-copy-overdue" [AllowsUpdate];
    BackupDamaged "backup-damaged" [AllowsUpdate];
    BackupNotBooted "backup-not-booted" [AllowsUpdate];
    BackupNotPruned "backup-not-pruned" [AllowsUpdate];
    BackupOverdue "backup-overdue" [AllowsUpdate];
    BanLeft "ban-left" [VmChange, Transient, History];
    BmcCertificate "bmc-certificate" [];
    BondDegraded "bond-degraded" [PeerAway, Install, Rejoin];
    BridgeMissing "bridge-missing" [NodeAway, Install, Rejoin];
    CertificateExpiring "certificate-expiring" [SurvivesReboot, AllowsUpdate];
    ClusterDown "cluster-down" [PairRestart];
    CopiesDiffer "copies-differ" [];
    CopyUnconfirmed "copy-unconfirmed" [];
    Disconnected "disconnected" [PeerAway, VmChange, Rejoin];
    DiskFailing "disk-failing" [SurvivesReboot];
    DiskMissing "disk-missing" [SurvivesReboot, AllowsUpdate];
    DiskWorn "disk-worn" [SurvivesReboot, AllowsUpdate];
    Diskless "diskless" [SurvivesReboot];
    DrbdDown "drbd-down" [NodeAway, VmChange, Rejoin];
    DrbdFenceLeft "drbd-fence-left" [PeerAway, Transient];
    FenceHandler "fence-handler" [];
    FencingFailed "fencing-failed" [History];
    FencingLeft "fencing-left" [];
    FencingNotProved "fencing-not-proved" [Install, PairRestart, AllowsUpdate];
    FencingOff "fencing-off" [SeenByCluster];
    FencingRunner "fencing-runner" [];
    FencingUntold "fencing-untold" [PeerAway];
    FilesystemFilling "filesystem-filling" [SurvivesReboot];
    HostKey "host-key" [];
    HypervisorDown "hypervisor-down" [NodeAway, Rejoin];
    JoinUnfinished "join-unfinished" [Unfinished];
    KeyRotationUnfinished "key-rotation-unfinished" [Unfinished];
    LinkDown "link-down" [PeerAway, Install, Rejoin, SeenByCluster];
    Maintenance "maintenance" [Install, PairRestart, BlocksShutdown, SeenByCluster];
    MemoryShort "memory-short" [AllowsUpdate];
    MountReadOnly "mount-read-only" [];
    MoveNotProved "move-not-proved" [Install];
    NoQuorum "no-quorum" [PairRestart, Transient];
    NodeBehind "node-behind" [Unfinished, Transient];
    NodeMaintenance "node-maintenance" [BlocksShutdown, SeenByCluster];
    NodeOffline "node-offline" [NodeAway, Rejoin, SeenByCluster];
    NodeStandby "node-standby" [NodeAway, SeenByCluster];
    NodeUnclean "node-unclean" [NodeAway];
    NodeUnknown "node-unknown" [];
    NodeUnreachable "node-unreachable" [NodeAway];
    NotMounted "not-mounted" [NodeAway, Rejoin];
    NotRedundant "not-redundant" [];
    NotUpToDate "not-up-to-date" [PeerAway, VmChange, Rejoin];
    PoolFilling "pool-filling" [SurvivesReboot, AllowsUpdate];
    PoolFull "pool-full" [SurvivesReboot, BlocksShutdown];
    PoolOvercommitted "pool-overcommitted" [SurvivesReboot, AllowsUpdate];
    PrintedKey "printed-key" [];
    QuorumServiceStopped "quorum-service-stopped" [NodeAway, Install, Transient];
    RaidDegraded "raid-degraded" [SurvivesReboot];
    ReplacementUnfinished "replacement-unfinished" [Unfinished];
    ResourceDown "resource-down" [VmChange, Transient];
    RestoreUnfinished "restore-unfinished" [VmChange, Transient];
    Resync "resync" [PeerAway, VmChange, Transient];
    RollbackUnfinished "rollback-unfinished" [VmChange];
    SbdDisk "sbd-disk" [];
    SbdHeader "sbd-header" [];
    SbdMessage "sbd-message" [];
    SbdSlot "sbd-slot" [];
    SbdSoftdog "sbd-softdog" [];
    SbdStopped "sbd-stopped" [NodeAway, Install, Rejoin];
    SbdTwoDisks "sbd-two-disks" [];
    SbdUnknown "sbd-unknown" [NodeAway, Install];
    SbdUnwatched "sbd-unwatched" [];
    SbdWatchdog "sbd-watchdog" [];
    SnapshotMissed "snapshot-missed" [PeerAway, VmChange, AllowsUpdate];
    SplitBrain "split-brain" [];
    Standalone "standalone" [PeerAway, VmChange, Rejoin];
    UnitFailed "unit-failed" [];
    UpdateUnfinished "update-unfinished" [Unfinished, AllowsUpdate];
    UpsLost "ups-lost" [PeerAway, Install, Rejoin, AllowsUpdate];
    UpsNoLogin "ups-no-login" [Install, Transient, AllowsUpdate];
    UpsOnBattery "ups-on-battery" [];
    UpsUnwatched "ups-unwatched" [NodeAway, Install, Rejoin];
    UpsWaiting "ups-waiting" [];
    UpsWorn "ups-worn" [SurvivesReboot, AllowsUpdate];
    VmCrashed "vm-crashed" [];
    VmForcedStop "vm-forced-stop" [];
    VmHung "vm-hung" [AllowsUpdate];
    VmMissing "vm-missing" [VmChange, Transient, SeenByCluster];
    VmNoFailover "vm-no-failover" [PeerAway, VmChange, Rejoin];
    VmPaused "vm-paused" [];
    VmUnstable "vm-unstable" [];
    WebDown "web-down" [NodeAway, Install, Transient, AllowsUpdate];
    WitnessLost "witness-lost" [NodeAway, Install];
    WitnessStopped "witness-stopped" [NodeAway, Install, Rejoin];
}

impl Kind {
    /// The kind with this name; `None` for one that only another release knows.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
