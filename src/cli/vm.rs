//! The subcommands of `hapair vm`.

pub mod devices;

use clap::{Args, Subcommand};

use crate::answers::Answers;
use crate::answers::load::size::size;
use crate::command::vm::keys::Files;
use crate::command::vm::{clone, described, import, label};
use crate::exit::WrongUsage;
use crate::node::At;
use crate::plan::vm::{VmOperation, is_label};

/// What to do with a VM.
#[derive(Debug, Clone, Subcommand)]
pub enum Order {
    /// Show where each VM runs, its snapshots and its addresses
    List,
    /// Show all about one VM, with the changes that wait for a restart
    Show {
        /// Name of the VM
        name: String,
    },
    /// Create a VM, and add it to the answers file
    Add {
        /// Name of the VM
        name: String,
        /// Its properties
        #[command(flatten)]
        keys: Box<Keys>,
        /// A cloud image, or the disk or configuration of an existing guest: a file here, NODE:/path, or a URL
        #[arg(long, value_name = "FILE|URL", conflicts_with_all = ["config", "image"])]
        from: Option<String>,
        /// Accept that its configuration uses files or devices of the node; hapair prints the checksum with their list
        #[arg(long, value_name = "VM:CHECKSUM", requires = "from")]
        confirm: Option<String>,
        /// The checksum that the download must have
        #[arg(long, value_name = "HEX", requires = "from")]
        sha256: Option<String>,
        /// `raw` copies the disk as it is; with `auto` its content tells the format [default: what its configuration declares; raw for a block device; else auto]
        #[arg(long, value_name = "FORMAT", requires = "from")]
        disk_format: Option<String>,
        /// Also read the files that an image on a node names, such as its backing file
        #[arg(long, requires = "from")]
        other_files: bool,
        /// The CD of an installer, here or as NODE:/path; once more for a CD with drivers
        #[arg(long, value_name = "FILE", conflicts_with = "config")]
        iso: Vec<String>,
        /// Size of its disk, such as 20G [default: that of the image; 20G for an installer; else 1G]
        #[arg(long, value_name = "SIZE")]
        disk: Option<String>,
        /// What the disk starts as: `demo`, `blank`, or an image on the first node (file:PATH) [default: demo]
        #[arg(long, value_name = "IMAGE", conflicts_with = "config")]
        image: Option<String>,
        /// Your own configuration on the first node (file:PATH), instead of all other options
        #[arg(long, value_name = "FILE")]
        config: Option<String>,
        /// For a cloud image
        #[command(flatten)]
        cloud: Box<Cloud>,
    },
    /// Change memory, processors or hardware at the next start, or its CD now
    Change {
        /// Name of the VM
        name: String,
        /// Its properties
        #[command(flatten)]
        keys: Box<Keys>,
        /// Take its CDs out now, and delete their copies on the nodes
        #[arg(long)]
        eject: bool,
    },
    /// Add or remove a disk, while it runs
    #[command(subcommand)]
    Disk(devices::Disk),
    /// Add or remove a network card, while it runs
    #[command(subcommand)]
    Nic(devices::Nic),
    /// Create a VM with a copy of another one's disks
    Clone(clone::Request),
    /// Move guests in from libvirt, Proxmox VE or ESXi; without names, list those of the host
    Import {
        /// Which, and how far.
        #[command(flatten)]
        request: import::Request,
        /// Confirm without a prompt: the name of the VM or of the cluster
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// Remove a VM from the pair and the answers file; its disk stays
    Remove {
        /// Name of the VM
        name: String,
        /// Also delete its disk, on both nodes; or delete the disk that a removed VM has left
        #[arg(long)]
        delete_disk: bool,
        /// Confirm without a prompt: the name of the VM or of the cluster
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// Start a VM
    Start {
        /// Name of the VM
        name: String,
    },
    /// Shut a VM down; it stays off until you start it
    Stop {
        /// Name of the VM
        name: String,
        /// Cut its power instead; what it has not synced is lost
        #[arg(long)]
        force: bool,
    },
    /// Shut a VM down and start it again, with the changes that wait for that
    Restart {
        /// Name of the VM
        name: String,
        /// Cut its power instead of shutting it down; what it has not synced is lost
        #[arg(long)]
        force: bool,
    },
    /// Open its serial console, on whichever node it runs; Ctrl-] leaves it
    Console {
        /// Name of the VM
        name: String,
        /// Offer its screen to a VNC viewer on this machine instead, until Ctrl-C
        #[arg(long)]
        vnc: bool,
        /// The port for that, on 127.0.0.1 [default: the first free one from 5900]
        #[arg(long, requires = "vnc")]
        port: Option<u16>,
    },
    /// Move a running VM to the other node
    Move {
        /// Name of the VM
        name: String,
        /// Node to move to
        node: String,
    },
    /// Take a snapshot of its disk, while it runs
    Snapshot {
        /// Name of the VM
        name: String,
        /// Name of the snapshot [default: date and time]
        label: Option<String>,
        /// Remove this snapshot instead of taking it
        #[arg(long, requires = "label")]
        remove: bool,
    },
    /// Roll its disk back to a snapshot; the VM must be off
    Rollback {
        /// Name of the VM
        name: String,
        /// Name of the snapshot
        label: String,
        /// Confirm without a prompt: the name of the VM or of the cluster
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// Enlarge its disk, while it runs
    Grow {
        /// Name of the VM
        name: String,
        /// New total size, such as 20G
        size: String,
        /// Which disk, if it has several
        #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=16))]
        disk: u32,
    },
}

/// The keys of a VM in the answers file that can be changed later.
#[derive(Debug, Clone, Default, Args)]
pub struct Keys {
    /// Memory, such as 2G
    #[arg(long, value_name = "SIZE")]
    memory: Option<String>,
    /// Virtual CPUs
    #[arg(long, value_name = "COUNT")]
    vcpus: Option<String>,
    /// A bridge that exists on both nodes, or `none`
    #[arg(long)]
    bridge: Option<String>,
    /// MAC address of its network card
    #[arg(long, value_name = "ADDRESS")]
    mac: Option<String>,
    /// What starts the guest
    #[arg(long, value_parser = ["bios", "uefi"])]
    firmware: Option<String>,
    /// The system that its hardware is made for [default with --iso: linux]
    #[arg(long, value_parser = ["linux", "windows"])]
    os: Option<String>,
    /// `sata` is for a guest without virtio drivers
    #[arg(long, value_parser = ["virtio", "sata"])]
    disk_bus: Option<String>,
    /// The same for its network cards
    #[arg(long, value_parser = ["virtio", "e1000", "e1000e"])]
    nic_model: Option<String>,
    /// A CD for its drive, here or as NODE:/path
    #[arg(long, value_name = "FILE")]
    cd: Option<String>,
    /// Give it a TPM 2.0
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", value_parser = ["true", "false"])]
    tpm: Option<String>,
    /// Preferred node
    #[arg(long, value_name = "NODE")]
    prefer: Option<String>,
    /// Time that the guest gets to shut down
    #[arg(long, value_name = "SECONDS")]
    shutdown_timeout: Option<String>,
    /// VMs that start before it, separated by commas; or `none`
    #[arg(long, value_name = "VMS")]
    after: Option<String>,
    /// 0 to 100; higher ones start earlier
    #[arg(long, value_name = "NUMBER")]
    priority: Option<String>,
    /// How often it is backed up: hourly, daily, weekly or never
    #[arg(long, value_name = "SCHEDULE")]
    backup: Option<String>,
    /// What a working guest answers: `agent`, HOST:PORT, or `none`
    #[arg(long, value_name = "WHAT")]
    check: Option<String>,
    /// Time for which it may not answer [default: 300]
    #[arg(long, value_name = "SECONDS")]
    check_timeout: Option<String>,
    /// What is done then [default: report]
    #[arg(long, value_parser = ["report", "restart"])]
    on_hang: Option<String>,
    /// The most that its disks read and write in a second, such as 50M; or `none`
    #[arg(long, value_name = "BYTES")]
    disk_rate: Option<String>,
    /// The same in requests
    #[arg(long, value_name = "NUMBER")]
    disk_iops: Option<String>,
    /// How often a snapshot is taken [default: never]
    #[arg(long, value_parser = ["hourly", "daily", "weekly", "never"])]
    snapshots: Option<String>,
    /// How many of those are kept [default: 7]
    #[arg(long, value_name = "NUMBER")]
    keep_snapshots: Option<String>,
}

/// What cloud-init is told.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Cloud images")]
pub struct Cloud {
    /// A public key that may log in, such as ~/.ssh/id_ed25519.pub; may be repeated
    #[arg(long, value_name = "FILE")]
    ssh_key: Vec<String>,
    /// The user for that key [default: cloud-user]
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Its address, such as 192.0.2.10/24 [default: DHCP]
    #[arg(long, value_name = "CIDR")]
    address: Option<String>,
    /// Its default gateway
    #[arg(long, value_name = "IP", requires = "address")]
    gateway: Option<String>,
    /// Its name server [default: the gateway]
    #[arg(long, value_name = "IP", requires = "address")]
    dns: Option<String>,
    /// Your own user-data; it is copied beside the answers file
    #[arg(long, value_name = "FILE")]
    user_data: Option<String>,
}

/// The keys that have a value.
fn given<const N: usize>(all: [(&str, Option<String>); N]) -> Vec<(String, String)> {
    all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}

impl Keys {
    fn given(self) -> Vec<(String, String)> {
        given([
            ("memory", self.memory),
            ("vcpus", self.vcpus),
            ("bridge", self.bridge),
            ("mac", self.mac),
            ("firmware", self.firmware),
            ("os", self.os),
            ("disk_bus", self.disk_bus),
            ("nic_model", self.nic_model),
            ("cd", self.cd),
            ("tpm", self.tpm),
            ("prefer", self.prefer),
            ("shutdown_timeout", self.shutdown_timeout),
            ("after", self.after),
            ("priority", self.priority),
            ("backup", self.backup),
            ("check", self.check),
            ("check_timeout", self.check_timeout),
            ("on_hang", self.on_hang),
            ("disk_rate", self.disk_rate),
            ("disk_iops", self.disk_iops),
            ("snapshots", self.snapshots),
            ("keep_snapshots", self.keep_snapshots),
        ])
    }
}

impl Order {
    /// For commands that edit a VM in the answers file: the VM's name, the edit, and the confirmation. `None` for all others.
    ///
    /// # Errors
    /// `change` without anything to change.
    pub fn described(&self) -> Result<Option<(String, described::VmEdit, Option<String>)>, WrongUsage> {
        Ok(match self.clone() {
            Self::Add {
                name,
                keys,
                from,
                sha256,
                disk_format,
                other_files,
                iso,
                cloud,
                disk,
                image,
                config,
                confirm,
            } => {
                let own = given([
                    ("from", from),
                    ("sha256", sha256),
                    ("format", disk_format),
                    ("other_files", other_files.then(|| "true".to_owned())),
                    ("disk", disk),
                    ("image", image),
                    ("config", config),
                    ("cloud_init.user", cloud.user),
                    ("cloud_init.address", cloud.address),
                    ("cloud_init.gateway", cloud.gateway),
                    ("cloud_init.dns", cloud.dns),
                ]);
                let files = Files { iso, ssh_keys: cloud.ssh_key, user_data: cloud.user_data };
                Some((name, described::VmEdit::Add([keys.given(), own].concat(), files), confirm))
            }
            Self::Change { name, keys, eject } => {
                let keys = keys.given();
                if keys.is_empty() && !eject {
                    return Err(WrongUsage(format!(
                        "nothing to change for {name}: give --memory, --vcpus, --bridge, --mac, --firmware, --os, --disk-bus, --nic-model, --cd, --tpm, --prefer, --shutdown-timeout, --after, --priority, --backup, --check or --eject; to enlarge its disk, use hapair vm grow"
                    )));
                }
                Some((name, described::VmEdit::Change { keys, eject }, None))
            }
            Self::Remove { name, delete_disk, confirm } => {
                Some((name, described::VmEdit::Remove { disk: delete_disk }, confirm))
            }
            _ => None,
        })
    }

    /// For all other commands: the VM's name, what to do with it, and the confirmation. `None` for `list`, `show` and `console`.
    ///
    /// # Errors
    /// A node, snapshot name or size that is not valid.
    pub fn operation(self, answers: &Answers) -> Result<Option<(String, VmOperation, Option<String>)>, WrongUsage> {
        let operation = match self {
            Self::List
            | Self::Show { .. }
            | Self::Console { .. }
            | Self::Add { .. }
            | Self::Change { .. }
            | Self::Disk(_)
            | Self::Nic(_)
            | Self::Clone(_)
            | Self::Import { .. }
            | Self::Remove { .. } => {
                return Ok(None);
            }
            Self::Start { name } => (name, VmOperation::Start, None),
            Self::Stop { name, force } => (name, if force { VmOperation::PowerOff } else { VmOperation::Stop }, None),
            Self::Restart { name, force } => (name, VmOperation::Restart { force }, None),
            Self::Move { name, node } => {
                let nodes @ [one, other] = answers.names();
                let Some(to) = At::BOTH.into_iter().find(|at| nodes[*at] == node) else {
                    let why = format!("{node} is not a node of this pair; its nodes are {one} and {other}");
                    return Err(WrongUsage(why));
                };
                (name, VmOperation::Move(to), None)
            }
            Self::Snapshot { name, label: given, remove } => {
                let label = checked(given.unwrap_or_else(label))?;
                (name, if remove { VmOperation::RemoveSnapshot(label) } else { VmOperation::Snapshot(label) }, None)
            }
            Self::Rollback { name, label, confirm } => (name, VmOperation::Rollback(checked(label)?), confirm),
            Self::Grow { name, size: text, disk } => {
                let bytes = size(&text).map_err(WrongUsage)?;
                (name, VmOperation::Grow(disk - 1, bytes.div_ceil(1 << 20)), None)
            }
        };
        Ok(Some(operation))
    }
}

fn checked(label: String) -> Result<String, WrongUsage> {
    if is_label(&label) {
        return Ok(label);
    }
    Err(WrongUsage(format!("{label:?} is not a valid snapshot name: use up to 40 letters, digits, dots and hyphens")))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use crate::cli::{Cli, Command};
    use crate::node::At;
    use crate::plan::vm::VmOperation;

    fn operation(line: &str) -> Result<Option<VmOperation>, String> {
        let words = ["hapair", "vm"].into_iter().chain(line.split(' '));
        let cli = Cli::try_parse_from(words).map_err(|error| error.to_string())?;
        let Some(Command::Vm { order, .. }) = cli.command else { panic!("not a VM's") };
        let answers = crate::judge::preflight::samples::answers();
        order.operation(&answers).map(|operation| operation.map(|(_, operation, _)| operation)).map_err(|error| error.0)
    }

    #[test]
    fn options_become_keys_of_the_answers_file() {
        use crate::command::vm::described::VmEdit::{Add, Change, Remove};
        let described = |line: &str| {
            let cli = Cli::try_parse_from(["hapair", "vm"].into_iter().chain(line.split(' '))).expect(line);
            let Some(Command::Vm { order, .. }) = cli.command else { panic!("not a VM's") };
            order.described().map(|found| found.map(|(_, operation, _)| operation)).map_err(|error| error.0)
        };
        let key = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        let added = Add(vec![key("memory", "2G"), key("disk", "20G")], super::Files::default());
        assert_eq!(described("add web --disk 20G --memory 2G"), Ok(Some(added)));
        assert_eq!(described("change --tpm web"), Ok(Some(Change { keys: vec![key("tpm", "true")], eject: false })));
        assert_eq!(described("change web --eject"), Ok(Some(Change { keys: Vec::new(), eject: true })));
        assert_eq!(described("remove web --delete-disk"), Ok(Some(Remove { disk: true })));
        assert!(described("change web").unwrap_err().contains("--memory"));
        assert_eq!(described("list"), Ok(None));
    }

    #[test]
    fn each_subcommand_is_understood() {
        assert_eq!(operation("list"), Ok(None));
        assert_eq!(operation("stop web --force"), Ok(Some(VmOperation::PowerOff)));
        assert_eq!(operation("restart web"), Ok(Some(VmOperation::Restart { force: false })));
        assert_eq!(operation("move web node2"), Ok(Some(VmOperation::Move(At::Second))));
        assert_eq!(operation("grow web 20G"), Ok(Some(VmOperation::Grow(0, 20 << 10))));
        assert_eq!(operation("grow web 20G --disk 2"), Ok(Some(VmOperation::Grow(1, 20 << 10))));
        assert_eq!(operation("snapshot web old --remove"), Ok(Some(VmOperation::RemoveSnapshot("old".to_owned()))));
        assert!(matches!(operation("snapshot web"), Ok(Some(VmOperation::Snapshot(label))) if label.starts_with("20")));
        for (line, why) in [
            ("move web node3", "not a node of this pair"),
            ("grow web 20", "has no unit"),
            ("rollback web a_b", "not a valid snapshot name"),
            ("snapshot web --remove", "<LABEL>"),
        ] {
            let said = operation(line).expect_err(line);
            assert!(said.contains(why), "{line}: {said}");
        }
    }
}
