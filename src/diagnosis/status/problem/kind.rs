//! The kinds of problem, each with its name and the properties that decide how alerts and commands treat it.

use std::fmt;

use serde::{Serialize, Serializer};

/// A property that several kinds of problem share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Property {
    /// Expected on a node while that node is in standby, off or booting.
    NodeAway,
    /// Possible on either node while one of the two is in standby, off or booting.
    PeerAway,
    /// Expected while a VM is added, migrated, changed or removed.
    VmChange,
    /// Expected while an install changes the nodes.
    Install,
    /// Expected while the pair is stopped or started.
    PairRestart,
    /// Also occurs briefly in normal operation, so the alert is delayed. Examples: a VM migrates back to its node, or a
    /// restore is between two stages and holds no lock.
    Transient,
    /// An intermediate state of a node or link that is recovering. The alert is delayed if a reported problem has just
    /// ended.
    Rejoin,
    /// Only the affected node can report the problem, and a reboot doesn't fix the problem.
    SurvivesReboot,
    /// Only a running cluster can report the problem, and stopping the cluster doesn't fix the problem.
    SeenByCluster,
    /// Does not block `hapair update`: either the problem is tolerable, or the drain checks for it separately.
    AllowsUpdate,
    /// Only the record of an event that is over.
    History,
    /// An unfinished operation, which is not a problem while a command is working on the pair.
    Unfinished,
    /// Would keep the cluster from stopping the VMs cleanly for `hapair shutdown`.
    BlocksShutdown,
    /// The node has left the cluster on purpose, which explains every problem of an absent node.
    LeftCluster,
}

macro_rules! kinds {
    ($($kind:ident $name:literal [$($property:ident),*];)*) => {
        /// The kind of a problem. `docs/troubles.md` describes what to do about each kind.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $(#[doc = $name] $kind,)*
        }

        impl Kind {
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The name in messages, JSON, metrics and alerts. Users' programs rely on these names.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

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
    LinkEncryption "link-encryption" [NodeAway, Install];
    Locked "locked" [];
    WouldNotUnlock "would-not-unlock" [SurvivesReboot, Install];
    NotEncrypted "not-encrypted" [SurvivesReboot, Install, Unfinished];
    NoRecoveryKey "no-recovery-key" [SurvivesReboot, Install];
    DiskMisplaced "disk-misplaced" [SurvivesReboot, VmChange, AllowsUpdate];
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
    UpsWaiting "ups-waiting" [LeftCluster];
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
    /// The kind with this name; `None` for a name that only another release knows.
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
