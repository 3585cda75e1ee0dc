//! The list of all kinds of actions.

#[allow(clippy::wildcard_imports, reason = "every module is named below")]
use super::*;
use crate::features::backup::action as backup_job;
use crate::features::encryption::action as encryption;
use crate::features::witness::action as witness;

/// Names each kind once: as a key of a step's YAML, as a type in a module of this folder, and with its scope.
macro_rules! kinds {
    ($($(#[$doc:meta])* $yaml:literal => $module:ident::$type:ident on $scope:ident;)*) => {
        /// An action of any kind.
        #[derive(Debug, Clone, Serialize, Deserialize)]
        pub enum Action {
            $($(#[$doc])* #[serde(rename = $yaml)] $type($module::$type),)*
        }

        impl Action {
            /// The key of a step's YAML, such as `drbd-sync`.
            pub fn kind(&self) -> &'static str {
                match self { $(Action::$type(_) => $yaml,)* }
            }

            /// Whether the action concerns one node or both together.
            pub fn scope(&self) -> Scope {
                if let Action::Command(command) = self {
                    return command.scope;
                }
                match self { $(Action::$type(_) => Scope::$scope,)* }
            }
        }

        impl std::ops::Deref for Action {
            type Target = dyn Act;

            fn deref(&self) -> &Self::Target {
                match self { $(Action::$type(action) => action,)* }
            }
        }

        /// All keys that name an action.
        pub(super) const KINDS: &[&str] = &[$($yaml),*];
    };
}

kinds! {
    /// The partitions, RAID and file systems of the system disks.
    "system-disks" => system_disks::SystemDisks on Node;
    /// A script that the live system runs on the new system.
    "system-script" => system_script::SystemScript on Node;
    /// The reboot from the live system into the installed one.
    "system-start" => system_start::SystemStart on Pair;
    /// Installed packages.
    "packages" => packages::Packages on Node;
    /// A whole file.
    "file" => file::File on Node;
    /// A copy of hapair itself.
    "own-program" => own_program::OwnProgram on Node;
    /// A node's name and the names of both in /etc/hosts.
    "host-names" => host_names::HostNames on Node;
    /// A static address.
    "address" => address::Address on Node;
    /// A bridge for the VMs.
    "bridge" => bridge::Bridge on Node;
    /// A service: enabled, active.
    "service" => service::Service on Node;
    /// A command, with a check of whether it is needed.
    "command" => command::Command on Node;
    /// The boot loader's default entry.
    "boot-entry" => boot_entry::BootEntry on Node;
    /// A reboot into Xen.
    "reboot" => reboot::Reboot on Node;
    /// A key for root.
    "ssh-key" => ssh_key::SshKey on Node;
    /// Root's keys and the host keys exchanged.
    "ssh-trust" => ssh_trust::SshTrust on Pair;
    /// Root's login on the other node, tested.
    "ssh-login" => ssh_login::SshLogin on Node;
    /// The backing device's partition.
    "partition" => partition::Partition on Pair;
    /// The thin pool under the disks of VMs that each have their own mirror.
    "thin-pool" => thin_pool::ThinPool on Node;
    /// An additional device in the thin pool.
    "pool-device" => pool_device::PoolDevice on Node;
    /// The thin pool's volumes, with DRBD's metadata.
    "thin-volumes" => thin_volumes::ThinVolumes on Pair;
    /// A kernel module, loaded now and at boot.
    "kernel-module" => kernel_module::KernelModule on Node;
    /// DRBD's metadata, created once.
    "drbd-metadata" => drbd_metadata::DrbdMetadata on Pair;
    /// A record on each node of what was created on the other.
    "node-record" => node_record::NodeRecord on Pair;
    /// A DRBD resource that is up and connected.
    "drbd-connection" => drbd_connection::DrbdConnection on Pair;
    /// The first synchronisation.
    "drbd-sync" => drbd_sync::DrbdSync on Pair;
    /// A DRBD resource's role.
    "drbd-role" => drbd_role::DrbdRole on Node;
    /// The cluster file system, created once.
    "filesystem" => filesystem::Filesystem on Pair;
    /// A mounted file system.
    "mount" => mount::Mount on Node;
    /// Each node reads what the other writes.
    "cross-read" => cross_read::CrossRead on Pair;
    /// Objects of the CIB.
    "cib" => cib::Cib on Pair;
    /// A wait for a state of the cluster.
    "wait" => wait::Wait on Pair;
    /// A disk image, created once.
    "disk-image" => disk_image::DiskImage on Pair;
    /// A fencing device that runs.
    "fencing-device" => fencing_device::FencingDevice on Pair;
    /// The fencing delay that decides which node wins when both fence.
    "fencing-delay" => fencing_delay::FencingDelay on Pair;
    /// A time limit that fits the fencing devices.
    "fencing-limit" => fencing_limit::FencingLimit on Pair;
    /// An OCFS2 heartbeat timeout that fits the fencing devices.
    "ocfs2-timeout" => ocfs2_timeout::Ocfs2Timeout on Pair;
    /// BMCs whose machines are known, so that a new login needs no new proof.
    "fencing-identity" => fencing_identity::FencingIdentity on Pair;
    /// A watchdog that has reset its node.
    "watchdog-reset" => watchdog_reset::WatchdogReset on Node;
    /// A Tang server on the witness.
    "tang-server" => encryption::TangServer on Pair;
    /// The key of the encrypted disks, sealed on both nodes.
    "disk-key" => encryption::DiskKey on Pair;
    /// The service on the witness.
    "witness-server" => witness::WitnessServer on Pair;
    /// The nodes' certificate for the witness.
    "witness-certificate" => witness::WitnessCertificate on Pair;
    /// A BMC that accepts its user and password.
    "fencing-login" => fencing_login::FencingLogin on Node;
    /// A fencing proof: the cluster link is cut, and the cluster switches a node off by itself.
    "fencing-cut" => fencing_cut::FencingCut on Pair;
    /// A fencing proof: one node switches the other off.
    "fencing-shot" => fencing_shot::FencingShot on Pair;
    /// The record of the fencing proof on both nodes.
    "fencing-proof" => fencing_proof::FencingProof on Pair;
    /// Neither a foreign cluster nor a cluster of one node.
    "ring" => ring::Ring on Node;
    /// A new key for a running cluster.
    "cluster-key" => cluster_key::ClusterKey on Pair;
    /// A file on the shared mount.
    "shared-file" => shared_file::SharedFile on Pair;
    /// An image copied to a VM's own mirror.
    "disk-copy" => disk_copy::DiskCopy on Pair;
    /// A VM's disk that starts as the disk in a file.
    "image-import" => image_import::ImageImport on Pair;
    /// A VM's CD on both nodes.
    "cd" => cd::Cd on Pair;
    /// The user's own configuration of a VM.
    "vm-config" => vm_config::VmConfig on Pair;
    /// The order in which the VMs start.
    "vm-order" => vm_order::VmOrder on Pair;
    /// No ban of DRBD's fence handler on a copy that is up to date.
    "drbd-unfence" => drbd_unfence::DrbdUnfence on Pair;
    /// The bans that keep VMs off a replacement node.
    "join-ban" => join_ban::JoinBan on Pair;
    /// No node in standby.
    "no-standby" => no_standby::NoStandby on Pair;
    /// No probe result from before an agent was installed.
    "stale-probes" => stale_probes::StaleProbes on Pair;
    /// A backup, restore or test of a backup, which runs by itself on a node.
    "backup-job" => backup_job::BackupJob on Node;
    /// A planned reboot.
    "node-reboot" => node_reboot::NodeReboot on Node;
    /// A state of the cluster or of DRBD, as one node sees it.
    "node-wait" => node_wait::NodeWait on Node;
    /// A check of the whole stack.
    "verify" => verify::Verify on Pair;
}
