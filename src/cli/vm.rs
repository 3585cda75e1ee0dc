//! The subcommands of `hapair vm`.

pub mod devices;

use clap::{Args, Subcommand};
use serde::Serialize;

use crate::answers::load::size::size;
use crate::answers::{Answers, written};
use crate::command::vm::keys::Files;
use crate::command::vm::{clone, described, label};
use crate::exit::WrongUsage;
use crate::features::import::command as import;
use crate::node::At;
use crate::plan::vm::{VmOperation, is_label};

/// What to do with a VM.
#[derive(Debug, Clone, Subcommand)]
pub enum VmCommand {
    /// Show where each VM runs, its snapshots and its addresses
    List,
    /// Show the details of a VM, including changes that take effect at its next restart
    Show {
        /// Name of the VM
        name: String,
    },
    /// Create a VM, and add it to the answers file
    Add(Box<NewVm>),
    /// Change a VM's memory, CPUs or hardware (at its next start), or its CD (at once)
    Change {
        /// Name of the VM
        name: String,
        #[command(flatten)]
        keys: Box<Keys>,
        /// Eject the VM's CDs now, and delete their copies on the nodes
        #[arg(long)]
        eject: bool,
    },
    /// Add or remove a disk, while the VM runs
    #[command(subcommand)]
    Disk(devices::Disk),
    /// Add or remove a network interface, while the VM runs
    #[command(subcommand)]
    Nic(devices::Nic),
    /// Create a VM with a copy of another one's disks
    Clone(clone::Request),
    /// Import guests from libvirt, Proxmox VE or ESXi; without names, list the guests of the source host
    Import {
        /// Which guests to import, and up to which stage.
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
        /// Also delete the VM's disk, on both nodes; or delete the disk that a removed VM has left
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
        /// Force the VM off instead; data that the guest has not synced is lost
        #[arg(long)]
        force: bool,
    },
    /// Shut a VM down and start it again, which applies its pending changes
    Restart {
        /// Name of the VM
        name: String,
        /// Force the VM off instead of shutting it down; data that the guest has not synced is lost
        #[arg(long)]
        force: bool,
    },
    /// Open a VM's serial console, on whichever node it runs; Ctrl-] exits
    Console {
        /// Name of the VM
        name: String,
        /// Instead, forward the VM's screen to a VNC viewer on this machine, until Ctrl-C
        #[arg(long)]
        vnc: bool,
        /// The VNC port on 127.0.0.1 [default: the first free port from 5900]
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
    /// Take a snapshot of a VM's disk, while the VM runs
    Snapshot {
        /// Name of the VM
        name: String,
        /// Name of the snapshot [default: date and time]
        label: Option<String>,
        /// Remove this snapshot instead of taking it
        #[arg(long, requires = "label")]
        remove: bool,
    },
    /// Roll a VM's disk back to a snapshot; the VM must be off
    Rollback {
        /// Name of the VM
        name: String,
        /// Name of the snapshot
        label: String,
        /// Confirm without a prompt: the name of the VM or of the cluster
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// Enlarge a VM's disk, while the VM runs
    Grow {
        /// Name of the VM
        name: String,
        /// New total size, such as 20G
        size: String,
        /// Number of the disk, if the VM has several
        #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=16))]
        disk: u32,
    },
}

/// The arguments of `vm add`. The fields that are serialized are keys of the answers file.
#[derive(Debug, Clone, Args, Serialize)]
pub struct NewVm {
    /// Name of the VM
    #[serde(skip)]
    name: String,
    #[command(flatten)]
    #[serde(flatten)]
    keys: Keys,
    /// A cloud image, or the disk or configuration of an existing guest: a local file, NODE:/path, or a URL
    #[arg(long, value_name = "FILE|URL", conflicts_with_all = ["config", "image"])]
    from: Option<String>,
    /// Allow the imported configuration to use files or devices of the node; hapair lists them and prints the
    /// checksum
    #[arg(long, value_name = "VM:CHECKSUM", requires = "from")]
    #[serde(skip)]
    confirm: Option<String>,
    /// The checksum that the download must have
    #[arg(long, value_name = "HEX", requires = "from")]
    sha256: Option<String>,
    /// `raw` copies the disk unchanged; `auto` detects the format from the content [default: as declared in the
    /// guest's configuration; raw for a block device; else auto]
    #[arg(long, value_name = "FORMAT", requires = "from")]
    #[serde(rename = "format")]
    disk_format: Option<String>,
    /// Also read the files that an image on a node refers to, such as its backing file
    #[arg(long, requires = "from")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    other_files: bool,
    /// An installer CD: a local file, NODE:/path, or a URL; repeat the option to add a driver CD
    #[arg(long, value_name = "FILE|URL", conflicts_with = "config")]
    #[serde(skip)]
    iso: Vec<String>,
    /// Size of the disk, such as 20G [default: the size of the image; 20G for an installer; else 1G]
    #[arg(long, value_name = "SIZE")]
    disk: Option<String>,
    /// The pool for the VM's disks [default: main]
    #[arg(long, value_name = "POOL", conflicts_with = "config")]
    pool: Option<String>,
    /// Initial content of the disk: `demo`, `blank`, or an image on the first node (file:PATH) [default: demo]
    #[arg(long, value_name = "IMAGE", conflicts_with = "config")]
    image: Option<String>,
    /// Your own configuration on the first node (file:PATH), instead of all other options
    #[arg(long, value_name = "FILE")]
    config: Option<String>,
    #[command(flatten)]
    cloud_init: Cloud,
}

/// The keys of a VM in the answers file that can be changed later.
#[derive(Debug, Clone, Default, Args, Serialize)]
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
    /// MAC address of the VM's network interface
    #[arg(long, value_name = "ADDRESS")]
    mac: Option<String>,
    /// Boot firmware of the guest
    #[arg(long, value_parser = ["bios", "uefi"])]
    firmware: Option<String>,
    /// The operating system to tailor the virtual hardware to [default with --iso: linux]
    #[arg(long, value_parser = ["linux", "windows"])]
    os: Option<String>,
    /// Disk bus; use `sata` for a guest without virtio drivers
    #[arg(long, value_parser = ["virtio", "sata"])]
    disk_bus: Option<String>,
    /// Network interface model; use `e1000` or `e1000e` for a guest without virtio drivers
    #[arg(long, value_parser = ["virtio", "e1000", "e1000e"])]
    nic_model: Option<String>,
    /// A CD image to insert: a local file or NODE:/path
    #[arg(long, value_name = "FILE")]
    cd: Option<String>,
    /// Give the VM a TPM 2.0
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", value_parser = ["true", "false"])]
    tpm: Option<String>,
    /// Preferred node
    #[arg(long, value_name = "NODE")]
    prefer: Option<String>,
    /// Seconds to wait for the guest to shut down
    #[arg(long, value_name = "SECONDS")]
    shutdown_timeout: Option<String>,
    /// VMs that must start before this VM, separated by commas; or `none`
    #[arg(long, value_name = "VMS")]
    after: Option<String>,
    /// Start priority, 0 to 100; VMs with a higher priority start earlier
    #[arg(long, value_name = "NUMBER")]
    priority: Option<String>,
    /// How often the VM is backed up: hourly, daily, weekly or never
    #[arg(long, value_name = "SCHEDULE")]
    backup: Option<String>,
    /// Health check of the guest: `agent`, HOST:PORT, or `none`
    #[arg(long, value_name = "WHAT")]
    check: Option<String>,
    /// Seconds for which the health check may fail before the guest counts as hung [default: 300]
    #[arg(long, value_name = "SECONDS")]
    check_timeout: Option<String>,
    /// What to do when the guest hangs [default: report]
    #[arg(long, value_parser = ["report", "restart"])]
    on_hang: Option<String>,
    /// Limit on disk throughput in bytes per second, such as 50M; or `none`
    #[arg(long, value_name = "BYTES")]
    disk_rate: Option<String>,
    /// Limit on disk I/O operations per second
    #[arg(long, value_name = "NUMBER")]
    disk_iops: Option<String>,
    /// How often a snapshot is taken [default: never]
    #[arg(long, value_parser = ["hourly", "daily", "weekly", "never"])]
    snapshots: Option<String>,
    /// How many scheduled snapshots to keep [default: 7]
    #[arg(long, value_name = "NUMBER")]
    keep_snapshots: Option<String>,
}

/// The settings that are passed to cloud-init.
#[derive(Debug, Clone, Default, Args, Serialize)]
#[command(next_help_heading = "Cloud images")]
pub struct Cloud {
    /// A public key that may log in, or a file such as ~/.ssh/id_ed25519.pub; may be repeated
    #[arg(long, value_name = "KEY|FILE")]
    #[serde(skip)]
    ssh_key: Vec<String>,
    /// The user who logs in with the SSH key [default: cloud-user]
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// The guest's IP address, such as 192.0.2.10/24 [default: DHCP]
    #[arg(long, value_name = "CIDR")]
    address: Option<String>,
    /// The guest's default gateway
    #[arg(long, value_name = "IP", requires = "address")]
    gateway: Option<String>,
    /// The guest's name server [default: the gateway]
    #[arg(long, value_name = "IP", requires = "address")]
    dns: Option<String>,
    /// Your own user-data; it is copied beside the answers file
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    user_data: Option<String>,
}

impl VmCommand {
    /// For commands that edit a VM in the answers file: the VM's name, the edit, and the confirmation. `None` for all
    /// other commands.
    pub fn answers_edit(&self) -> anyhow::Result<Option<(String, described::VmEdit, Option<String>)>> {
        Ok(match self.clone() {
            Self::Add(new) => {
                let keys = written::keys(&new)?;
                let files =
                    Files { iso: new.iso, ssh_keys: new.cloud_init.ssh_key, user_data: new.cloud_init.user_data };
                Some((new.name, described::VmEdit::Add(keys, files), new.confirm))
            }
            Self::Change { name, keys, eject } => {
                let keys = written::keys(keys)?;
                if keys.is_empty() && !eject {
                    return Err(WrongUsage(format!(
                        "nothing to change for {name}: give at least one of the options that `hapair vm change --help` lists; to enlarge a disk, use hapair vm grow"
                    )).into());
                }
                Some((name, described::VmEdit::Change { keys, eject }, None))
            }
            Self::Remove { name, delete_disk, confirm } => {
                Some((name, described::VmEdit::Remove { disk: delete_disk }, confirm))
            }
            _ => None,
        })
    }

    /// For commands that operate on a VM without editing its answers: the VM's name, the operation, and the
    /// confirmation. `None` for all other commands, including `list`, `show` and `console`.
    pub fn operation(self, answers: &Answers) -> Result<Option<(String, VmOperation, Option<String>)>, WrongUsage> {
        let operation = match self {
            Self::List
            | Self::Show { .. }
            | Self::Console { .. }
            | Self::Add(_)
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
                let label = validated_label(given.unwrap_or_else(label))?;
                (name, if remove { VmOperation::RemoveSnapshot(label) } else { VmOperation::Snapshot(label) }, None)
            }
            Self::Rollback { name, label, confirm } => (name, VmOperation::Rollback(validated_label(label)?), confirm),
            Self::Grow { name, size: text, disk } => {
                let bytes = size(&text).map_err(WrongUsage)?;
                (name, VmOperation::Grow(disk - 1, bytes.div_ceil(1 << 20)), None)
            }
        };
        Ok(Some(operation))
    }
}

fn validated_label(label: String) -> Result<String, WrongUsage> {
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
        let answers = crate::diagnosis::preflight::samples::answers();
        order.operation(&answers).map(|operation| operation.map(|(_, operation, _)| operation)).map_err(|error| error.0)
    }

    #[test]
    fn options_become_keys_of_the_answers_file() {
        use crate::command::vm::described::VmEdit::{Add, Change, Remove};
        let described = |line: &str| {
            let cli = Cli::try_parse_from(["hapair", "vm"].into_iter().chain(line.split(' '))).expect(line);
            let Some(Command::Vm { order, .. }) = cli.command else { panic!("not a VM's") };
            order
                .answers_edit()
                .map(|found| found.map(|(_, operation, _)| operation))
                .map_err(|error| error.to_string())
        };
        let key = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        let added = Add(vec![key("memory", "2G"), key("disk", "20G")], super::Files::default());
        assert_eq!(described("add web --disk 20G --memory 2G"), Ok(Some(added)));
        let keys =
            vec![key("from", "a"), key("format", "raw"), key("other_files", "true"), key("cloud_init.user", "u")];
        let files = super::Files { ssh_keys: vec!["k".to_owned()], ..super::Files::default() };
        let line = "add web --from a --disk-format raw --other-files --user u --ssh-key k --confirm c";
        assert_eq!(described(line), Ok(Some(Add(keys, files))));
        assert_eq!(described("change --tpm web"), Ok(Some(Change { keys: vec![key("tpm", "true")], eject: false })));
        assert_eq!(described("change web --eject"), Ok(Some(Change { keys: Vec::new(), eject: true })));
        assert_eq!(described("remove web --delete-disk"), Ok(Some(Remove { disk: true })));
        assert!(described("change web").unwrap_err().contains("hapair vm change --help"));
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
