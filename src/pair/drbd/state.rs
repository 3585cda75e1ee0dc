//! The states of a DRBD device, with the names that DRBD prints.

use std::fmt;

use serde::{Serialize, Serializer};

/// Declares an enum whose variants are named as DRBD names them, unless another name is given.
macro_rules! states {
    ($(#[$doc:meta])* $type:ident { $($(#[$meta:meta])* $state:ident $(= $name:literal)?,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
        pub enum $type {
            $($(#[$meta])* $state,)*
        }

        impl $type {
            pub const ALL: &[Self] = &[$(Self::$state),*];

            /// The name in messages and in JSON.
            pub fn name(self) -> &'static str {
                match self { $(Self::$state => states!(@name $state $($name)?),)* }
            }

            /// The state with this name. Any other word gives the default, which never counts as healthy.
            pub fn parse(name: &str) -> Self {
                Self::ALL.iter().copied().find(|state| state.name() == name).unwrap_or_default()
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.name())
            }
        }

        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }
    };
    (@name $state:ident) => { stringify!($state) };
    (@name $state:ident $name:literal) => { $name };
}

states! {
    /// The connection state (`cs:`), in DRBD 8 terms. The suffix `S` marks the sync source, `T` the sync target.
    Connection {
        /// A state that hapair does not know.
        #[default]
        Unknown,
        Unconfigured,
        StandAlone,
        Disconnecting,
        Unconnected,
        Timeout,
        BrokenPipe,
        NetworkFailure,
        ProtocolError,
        TearDown,
        WFConnection,
        WFReportParams,
        Connected,
        /// `SkippedSyncS` and `SkippedSyncT` exist only in DRBD 8.0.
        SkippedSyncS,
        SkippedSyncT,
        StartingSyncS,
        StartingSyncT,
        WFBitMapS,
        WFBitMapT,
        WFSyncUUID,
        SyncSource,
        SyncTarget,
        PausedSyncS,
        PausedSyncT,
        VerifyS,
        VerifyT,
        Ahead,
        Behind,
    }
}

impl Connection {
    /// Whether the two nodes are connected. `tests/scripts/drbd_states.rs` checks that the scripts on the nodes use the
    /// same rule.
    pub fn is_connected(self) -> bool {
        self.is_settled()
            || self.is_syncing()
            || matches!(self, Self::SkippedSyncS | Self::SkippedSyncT | Self::Ahead | Self::Behind)
    }

    /// Writes are mirrored, and the handshake before a resync is over, so each side knows the state of its own copy.
    pub fn is_settled(self) -> bool {
        matches!(self, Self::Connected | Self::SyncSource | Self::SyncTarget) || self.is_paused() || self.is_verifying()
    }

    /// A resync is being prepared, runs or is paused.
    pub fn is_syncing(self) -> bool {
        self.is_sync_source()
            || matches!(
                self,
                Self::StartingSyncT | Self::WFBitMapT | Self::WFSyncUUID | Self::SyncTarget | Self::PausedSyncT
            )
    }

    /// This node is the source of a resync that is being prepared, running or paused.
    pub fn is_sync_source(self) -> bool {
        matches!(self, Self::StartingSyncS | Self::WFBitMapS | Self::SyncSource | Self::PausedSyncS)
    }

    /// A resync is paused.
    pub fn is_paused(self) -> bool {
        matches!(self, Self::PausedSyncS | Self::PausedSyncT)
    }

    /// The two copies are being compared.
    pub fn is_verifying(self) -> bool {
        matches!(self, Self::VerifyS | Self::VerifyT)
    }
}

states! {
    /// The role of a node (`ro:`). Only a Primary may write.
    Role {
        #[default]
        Unknown,
        Secondary,
        Primary,
    }
}

states! {
    /// The state of a node's copy (`ds:`).
    DiskState {
        /// Not a DRBD state: hapair's name for a volume that has no DRBD device.
        NotUp = "not up",
        #[default]
        DUnknown,
        Diskless,
        Attaching,
        Detaching,
        Failed,
        Negotiating,
        Inconsistent,
        Outdated,
        Consistent,
        UpToDate,
    }
}

impl DiskState {
    /// The states of a complete copy, from the oldest to the latest.
    pub const COMPLETE: [Self; 3] = [Self::Outdated, Self::Consistent, Self::UpToDate];

    /// DRBD has detached this disk or marked it as failed.
    pub fn is_lost(self) -> bool {
        matches!(self, Self::Diskless | Self::Failed)
    }
}
