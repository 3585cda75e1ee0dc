//! The one table of the keys of an answers file.
//!
//! Unknown-key errors, defaults, the JSON Schema, the reference page and the questions of the wizard
//! all come from [`FIELDS`]. In a path, `[]` stands for the items of a list, `<node>` for a key that is a
//! node's name and `<parameter>` for a key that the user chooses.

mod field;

use Need::{Default, Optional, Required, When};

pub use self::field::{Field, Kind, Need};
use self::field::{field, secret, text};
use super::load::form;
pub use super::load::form::{Form, Shape};

const BY_METHOD: Need = When("`method: ipmi` or `method: agent`");
const BACKUP: Need = When("`backup`");
const S3: Need = When("a repository on S3");
const IPMI: Need = When("`method: ipmi`");

/// Every key, in the order of the wizard's questions and of the reference page.
pub static FIELDS: &[Field] = &[
    text(
        "cluster",
        &form::CLUSTER,
        Required,
        "Name of the cluster in the files of Corosync, OCFS2 and hapair: 1 to 15 characters from a-z, 0-9 and `-`.",
    ),
    text("platform", &form::PLATFORM, Default("auto"), "The release that the nodes run; `auto` detects it."),
    field(
        "nodes",
        Kind::Sections,
        Required,
        "The two machines, exactly two; actions that are needed only once, such as mkfs, run on the first.",
    ),
    text(
        "nodes[].name",
        &form::HOST_LABEL,
        Required,
        "Host name as `uname -n` prints it, or will print it once hapair has set it: lower case, no dot, no underscore.",
    ),
    text(
        "nodes[].ssh",
        &form::SSH,
        Required,
        "How to log in: user@host[:port], or `local` if hapair runs on this node; for any user other than root, `sudo -n` is used.",
    ),
    text(
        "nodes[].host_key",
        &form::HOST_KEY,
        Optional,
        "Fingerprint of the node's SSH host key, so that an unattended install can trust a node it has never connected to.",
    ),
    text(
        "nodes[].address",
        &form::ADDRESS,
        Required,
        "IPv4 address for DRBD, OCFS2 and the first cluster link, preferably in a dedicated network.",
    ),
    text(
        "nodes[].second_address",
        &form::ADDRESS,
        Optional,
        "IPv4 address for the second cluster link, on both nodes or on neither: with it, a single broken cable does not split the cluster.",
    ),
    text(
        "nodes[].device",
        &form::DEVICE,
        When("there is no `storage.device`"),
        "This node's backing partition, instead of `storage.device`.",
    ),
    text(
        "nodes[].erase",
        &form::ERASE,
        Optional,
        "Serial number or by-id name of the disk: your consent to destroy what the backing device holds; an empty device needs none.",
    ),
    field("storage", Kind::Section, Optional, "The mirrored storage of the VMs."),
    text(
        "storage.device",
        &form::DEVICE,
        When("a node has no `device` of its own"),
        "The partition that DRBD mirrors, the same path on both nodes.",
    ),
    text(
        "storage.create",
        &form::CREATE,
        Default("no"),
        "Whether to create the partition where it is missing: `rest` uses all free space after the last partition, a size such as 200G only that much, `no` never creates one.",
    ),
    text(
        "storage.layout",
        &form::LAYOUT,
        Default("ocfs2"),
        "How the disks of the VMs are mirrored: `drbd-per-vm` is one mirror per VM, as the wizard recommends; `ocfs2` is one mirror for all VMs, with a cluster file system. A pair keeps the layout that it was created with.",
    ),
    text("storage.resource", &form::RESOURCE, Default("r0"), "OCFS2 only: name of the DRBD resource."),
    text(
        "storage.port",
        &form::PORT,
        Default("7788"),
        "DRBD's TCP port. With `drbd-per-vm` it is the base of a range: the first VM has the next port, and so on. 22, 3121, 5405 and 7777 are taken.",
    ),
    text("storage.mount", &form::MOUNT, Default("/drbd0"), "OCFS2 only: where it is mounted on both nodes."),
    text(
        "storage.initial_sync",
        &form::SYNC,
        Default("full"),
        "`full` copies the whole device once; `skip` declares both sides identical, is only for devices without data, and is the default with `layout: drbd-per-vm`.",
    ),
    text(
        "storage.sync_rate",
        &form::RATE,
        Default("auto"),
        "Bytes per second that a resynchronisation may use, such as 10M; `auto` derives it from the speed of the link.",
    ),
    text(
        "storage.start",
        &form::START,
        Default("cluster"),
        "OCFS2 only: what promotes DRBD and mounts the file system after a reboot: `cluster` (clones in the CIB) or `script` (the tutorial's boot script).",
    ),
    field("hypervisor", Kind::Section, Optional, "What runs the VMs."),
    text("hypervisor.kind", &form::KIND, Default("xen"), "The hypervisor."),
    text(
        "hypervisor.accelerator",
        &form::ACCELERATOR,
        Default("kvm"),
        "With `kind: kvm`: `kvm` uses hardware virtualization; `tcg` emulates the guests, many times slower, for trying hapair on VMs without nested virtualization.",
    ),
    text(
        "hypervisor.dom0_memory",
        &form::DOM0,
        Default("1G"),
        "Memory that Xen reserves for the node itself, at least 512M.",
    ),
    field("packages", Kind::Section, Optional, "Where packages come from."),
    text(
        "packages.mirror",
        &form::MIRROR,
        Default("none"),
        "A URL that replaces the nodes' package sources during the install, or `none`; security updates come from `URL-security`, from the URL itself, or from the node's own source, whichever answers first.",
    ),
    field(
        "fencing",
        Kind::Section,
        Required,
        "How a node that no longer answers is switched off by its peer; without fencing, both would write to the same data.",
    ),
    text(
        "fencing.method",
        &form::METHOD,
        Required,
        "`ipmi` (a BMC in each node), `sbd` (watchdogs and a small shared disk), `watchdog` (watchdogs and a `witness`), `agent` (any fence agent), `levels` (several methods in order), or the tutorial's `ssh`, which cannot stop a node that hangs. `manual` (you confirm that a node is off) is allowed only as the last of several levels.",
    ),
    text(
        "fencing.accept_unsafe",
        &form::ACCEPT,
        Optional,
        "`ssh` accepts that fencing over ssh is not real fencing; without it, the method is refused outside a rehearsal. `softdog` accepts, for `sbd` and `watchdog`, a software watchdog, which does not fire when the kernel itself hangs.",
    ),
    field(
        "fencing.<node>",
        Kind::Section,
        BY_METHOD,
        "One block for each node, named after the node (or `node1` and `node2`): what switches this node off.",
    ),
    text("fencing.<node>.address", &form::HOST, IPMI, "Address of the node's BMC."),
    text("fencing.<node>.user", &form::BMC_USER, IPMI, "User of the BMC, with the right to switch the power."),
    secret("fencing.<node>.password", IPMI, "Password of the BMC user."),
    text(
        "fencing.<node>.privilege",
        &form::PRIVILEGE,
        Optional,
        "IPMI privilege level to request, for `method: ipmi`: with `OPERATOR`, the user needs no right other than to switch the power. The default is ipmitool's own, ADMINISTRATOR. Changing it on a running pair changes the fencing device, so the proof of the fencing is repeated.",
    ),
    text("fencing.agent", &form::AGENT, When("`method: agent`"), "Name of the fence agent, such as fence_apc_snmp."),
    secret(
        "fencing.<node>.<parameter>",
        When("`method: agent`"),
        "Any parameter of the agent, such as `ip`, `plug` or `password`.",
    ),
    field(
        "fencing.devices",
        Kind::Texts(&form::DEVICE),
        When("`method: sbd`"),
        "One to three small shared disks for sbd, preferably by their by-id paths.",
    ),
    text("fencing.watchdog", &form::DEVICE, Default("/dev/watchdog"), "The watchdog device, for `sbd` and `watchdog`."),
    field(
        "fencing.levels",
        Kind::Sections,
        When("`method: levels`"),
        "The methods in the order in which they are tried: `ipmi` and `agent`, each item with the same keys as `fencing`. The last of several may be `method: watchdog`, or `method: manual`, which has no device: when all others have failed, nothing is taken over from the lost node until you have made sure that it is off and have typed `stonith_admin --confirm NODE` on the other node; `hapair status` tells you when.",
    ),
    field("witness", Kind::Section, Optional, "A third Debian machine, whose vote decides which node may go on."),
    text("witness.ssh", &form::SSH, When("`witness`"), "How to log in to it, as for a node."),
    text("witness.host_key", &form::HOST_KEY, Optional, "Fingerprint of its SSH host key."),
    text(
        "witness.address",
        &form::HOST,
        Optional,
        "Where the nodes reach its TCP port 5403; by default the host of `ssh`.",
    ),
    text(
        "timing",
        &form::TIMING,
        Default("patient"),
        "How soon a silent node counts as lost: `patient` after 22 s; `fast` after 5 s, or 7 s with only one cluster link.",
    ),
    field("cib", Kind::Section, Optional, "Cluster properties that you may want to tune."),
    text(
        "cib.stickiness",
        &form::STICKINESS,
        Default("INFINITY"),
        "How strongly a VM stays where it is; with `prefer`, 50 gives failback.",
    ),
    text(
        "cib.failure_stickiness",
        &form::FAILURE,
        Default("-500"),
        "How strongly a failure drives a VM away: used as it is on ubuntu-7.10, converted to migration-threshold elsewhere.",
    ),
    field(
        "networks",
        Kind::Sections,
        Optional,
        "Bridges for the VMs, which hapair creates on both nodes with ifupdown, systemd-networkd or netplan.",
    ),
    text("networks[].bridge", &form::NEW_BRIDGE, Required, "Name of the new bridge."),
    text(
        "networks[].interface",
        &form::INTERFACE,
        Required,
        "The network card or existing bond that it is on, with the same name on both nodes. Its static addresses and its MAC address move to the bridge.",
    ),
    text("networks[].vlan", &form::VLAN, Optional, "A tagged VLAN on that interface, instead of its untagged network."),
    field("vms", Kind::Sections, Optional, "The virtual machines; a pair can be set up without any."),
    text("vms[].name", &form::VM_NAME, Required, "Name of the VM, and of its resource in the cluster."),
    text(
        "vms[].config",
        &form::CONFIG,
        Optional,
        "OCFS2 only: your own configuration on the first node (file:PATH), instead of the keys below: an xl file, or with `kind: kvm` a libvirt domain. Its disks must be under `storage.mount`, and everything else that it names must exist on both nodes.",
    ),
    text("vms[].memory", &form::VM_MEMORY, Default("256M"), "Memory of the VM."),
    text("vms[].vcpus", &form::VCPUS, Default("1"), "Virtual CPUs."),
    text(
        "vms[].firmware",
        &form::FIRMWARE,
        Default("bios"),
        "What starts the guest. A guest that was installed with UEFI needs `uefi`.",
    ),
    text(
        "vms[].uefi_variables",
        &form::FROM,
        Optional,
        "With `firmware: uefi`: the file with an existing guest's variables, as `from`; without it the guest begins without boot entries.",
    ),
    text(
        "vms[].definition",
        &form::DEFINITION,
        Optional,
        "Configuration of an existing guest, beside this file; `hapair vm add --from` writes it. Everything that has no key here comes from it: UUID, machine type, devices.",
    ),
    text("vms[].disk", &form::DISK, Default("1G"), "Size of its disk."),
    text(
        "vms[].image",
        &form::IMAGE,
        Default("demo"),
        "Initial content of the disk: `demo` (a tiny guest built from the node's own kernel), `blank`, or an image on the first node (file:PATH).",
    ),
    text(
        "vms[].from",
        &form::SOURCE,
        Optional,
        "An existing guest's disk image, instead of `image`, with the machine that it is on: NODE:/path, or here:/path for the machine where hapair runs, which also downloads a URL. It may be raw, qcow2, VMDK, VHD, VHDX, VDI or an OVA, also compressed; without `disk` the VM's disk is as large as the one in it.",
    ),
    text("vms[].sha256", &form::SHA256, Optional, "The checksum that the download of `from` must have."),
    text("vms[].member", &form::MEMBER, Optional, "Which disk, if `from` is an OVA with several: its file name there."),
    text(
        "vms[].format",
        &form::DISK_FORMAT,
        Optional,
        "`raw` copies `from` as it is; with `auto` its content tells the format. Without this key, a block device is raw, and so is a disk that `definition` gives no other format.",
    ),
    text(
        "vms[].other_files",
        &form::FLAG,
        Optional,
        "Allows a `from` on a node to bring the files that it names: a backing file, a data file, or the parts of a VMDK. The guest gets their content.",
    ),
    field(
        "vms[].disks",
        Kind::Sections,
        Optional,
        "All disks of a VM with more than one, instead of `disk`, `image` and `from`. The guest boots from the first.",
    ),
    text(
        "vms[].disks[].size",
        &form::DISK,
        When("there is no `from`"),
        "Size of the disk; with `from`, that of the disk in the image unless it is given.",
    ),
    text(
        "vms[].disks[].image",
        &form::IMAGE,
        Default("blank"),
        "Initial content, as `image` of a VM with one disk; `demo` is for the first disk only.",
    ),
    text("vms[].disks[].from", &form::SOURCE, Optional, "An existing disk image, as `from` of a VM with one disk."),
    text("vms[].disks[].sha256", &form::SHA256, Optional, "As `sha256` of a VM with one disk."),
    text("vms[].disks[].member", &form::MEMBER, Optional, "As `member` of a VM with one disk."),
    text("vms[].disks[].format", &form::DISK_FORMAT, Optional, "As `format` of a VM with one disk."),
    text("vms[].disks[].other_files", &form::FLAG, Optional, "As `other_files` of a VM with one disk."),
    text(
        "vms[].os",
        &form::OS,
        When("there is an `iso`"),
        "Gives the VM a screen and the hardware for this system; with Xen it becomes an HVM guest. Under KVM, `windows` adds Hyper-V's enlightenments, a clock in local time, and with `firmware: uefi` Secure Boot.",
    ),
    field(
        "vms[].iso",
        Kind::Texts(&form::FROM),
        Optional,
        "CDs, the installer first; they are copied to both nodes. The VM boots from the first as long as its disk is empty.",
    ),
    text(
        "vms[].tpm",
        &form::FLAG,
        Default("false"),
        "A TPM 2.0, with KVM. With `drbd-per-vm` its state is mirrored like the disks.",
    ),
    field("vms[].cloud_init", Kind::Section, Optional, "What a cloud image is told at its first start."),
    text("vms[].cloud_init.user", &form::USER, Default("cloud-user"), "The user who may log in and use sudo."),
    field(
        "vms[].cloud_init.ssh_keys",
        Kind::Texts(&form::SSH_KEY),
        When("there is no `user_data`"),
        "That user's public keys.",
    ),
    text("vms[].cloud_init.address", &form::CIDR, Optional, "Address of the first network card; without it, DHCP."),
    text("vms[].cloud_init.gateway", &form::SERVER, Optional, "With `address`: the default gateway."),
    text("vms[].cloud_init.dns", &form::SERVER, Optional, "With `address`: the name server; without it, the gateway."),
    text(
        "vms[].cloud_init.user_data",
        &form::DEFINITION,
        Optional,
        "Your own user-data, beside this file, of at most 64 KiB; what it sets counts more than the keys above.",
    ),
    text(
        "vms[].cloud_init.instance_id",
        &form::INSTANCE_ID,
        Optional,
        "With a new one, cloud-init starts over; by default the VM's UUID.",
    ),
    text(
        "vms[].bridge",
        &form::BRIDGE,
        Default("none"),
        "A bridge that exists on both nodes, or `none` for a VM without a network.",
    ),
    text(
        "vms[].mac",
        &form::MAC,
        Optional,
        "MAC address of its network card, for a guest whose network configuration or DHCP lease depends on it; by default it is derived from the names of the cluster and the VM.",
    ),
    field(
        "vms[].interfaces",
        Kind::Sections,
        Optional,
        "All network cards of a VM with more than one, instead of `bridge` and `mac`.",
    ),
    text("vms[].interfaces[].bridge", &form::BRIDGE, Required, "A bridge that exists on both nodes."),
    text(
        "vms[].interfaces[].mac",
        &form::MAC,
        Optional,
        "MAC address of this network card, as `mac` of a VM with one.",
    ),
    text("vms[].prefer", &form::HOST_LABEL, Optional, "Name of the node that it runs on when both nodes are healthy."),
    text(
        "vms[].shutdown_timeout",
        &form::TIMEOUT,
        Default("200"),
        "Seconds that the guest gets to shut down before its power is cut.",
    ),
    field("vms[].after", Kind::Texts(&form::VM_NAME), Optional, "VMs that start before it, and shut down after it."),
    text("vms[].priority", &form::PRIORITY, Default("0"), "VMs with a higher one start earlier, and shut down later."),
    text("vms[].check", &form::CHECK, Optional, "What a working guest answers: QEMU's guest agent, or a TCP port."),
    text("vms[].check_timeout", &form::TIMEOUT, Default("300"), "Seconds for which it may not answer, also at a boot."),
    text(
        "vms[].on_hang",
        &form::ON_HANG,
        Default("report"),
        "`restart` cuts the power of a guest that has stopped answering.",
    ),
    text(
        "vms[].backup",
        &form::SCHEDULE,
        Optional,
        "Instead of `backup.schedule`; with `never` it is backed up only by name.",
    ),
    field("alerts", Kind::Section, Optional, "Who is told when the pair is not healthy; a timer on each node checks."),
    text("alerts.mail", &form::MAIL, Optional, "The address that gets a mail for each change."),
    text("alerts.from", &form::MAIL, Optional, "Their sender; without it, the recipient."),
    secret(
        "alerts.smtp",
        Optional,
        "The mail server, as smtp://HOST or smtps://USER:PASSWORD@HOST; without it, `sendmail`.",
    ),
    secret("alerts.webhook", Optional, "A URL that gets each change as a POST."),
    text(
        "alerts.format",
        &form::WEBHOOK_FORMAT,
        Default("auto"),
        "The service behind that URL; `auto` goes by its host.",
    ),
    secret(
        "alerts.heartbeat",
        Optional,
        "A URL that is fetched every minute, for a service that notices when that stops.",
    ),
    text("alerts.verify", &form::VERIFY, Default("monthly"), "How often both copies of each mirror are compared."),
    field("backup", Kind::Section, Optional, "Backups of all VMs with restic; a timer on each node runs them."),
    text(
        "backup.repository",
        &form::REPOSITORY,
        BACKUP,
        "A folder that both nodes mount, sftp:USER@HOST:/folder, s3:URL/BUCKET, or rest:URL.",
    ),
    secret("backup.password", BACKUP, "What the backups are encrypted with; keep a copy outside the pair."),
    text(
        "backup.host_key",
        &form::HOST_KEY,
        Optional,
        "Fingerprint of the SFTP server, unless root on both nodes knows its key.",
    ),
    secret("backup.access_key", S3, "The access key."),
    secret("backup.secret_key", S3, "The secret key."),
    secret("backup.login", Optional, "USER:PASSWORD for a REST server."),
    text("backup.append_only", &form::FLAG, Default("false"), "The nodes remove nothing; another machine prunes."),
    field("backup.copy", Kind::Section, Optional, "A second repository, which gets a copy of each backup."),
    text("backup.copy.repository", &form::REPOSITORY, When("`backup.copy`"), "As `backup.repository`."),
    secret("backup.copy.password", Optional, "Without it, `backup.password`."),
    text("backup.copy.host_key", &form::HOST_KEY, Optional, "As `backup.host_key`."),
    secret("backup.copy.access_key", S3, "The access key."),
    secret("backup.copy.secret_key", S3, "The secret key."),
    secret("backup.copy.login", Optional, "As `backup.login`."),
    text("backup.copy.append_only", &form::FLAG, Default("false"), "As `backup.append_only`."),
    text(
        "backup.verify",
        &form::TEST_SCHEDULE,
        Default("monthly"),
        "How often the repository is checked and each VM's backup is booted.",
    ),
    text("backup.memory", &form::JOB_MEMORY, Default("1G"), "The most that one job may take."),
    text("backup.files", &form::FLAG, Default("false"), "Installs libguestfs on the nodes, for `hapair backup files`."),
    text(
        "backup.schedule",
        &form::SCHEDULE,
        Default("daily"),
        "How often each VM is backed up; `weekly` is on Sundays.",
    ),
    text(
        "backup.at",
        &form::TIME,
        Default("02:00"),
        "When, by the nodes' clock; with `hourly` only the minute counts.",
    ),
    text(
        "backup.freeze",
        &form::FLAG,
        Default("true"),
        "Whether a guest agent freezes the guest's file systems for a moment.",
    ),
    field("backup.keep", Kind::Section, Optional, "Which backups of each VM are kept; one rule is enough to keep one."),
    text("backup.keep.last", &form::COUNT, Default("3"), "So many of the latest."),
    text("backup.keep.daily", &form::COUNT, Default("7"), "The last one of so many days."),
    text("backup.keep.weekly", &form::COUNT, Default("4"), "The last one of so many weeks."),
    text("backup.keep.monthly", &form::COUNT, Default("6"), "The last one of so many months."),
];

/// The field at a path of this table, such as `nodes[].ssh`.
pub fn find(path: &str) -> Option<&'static Field> {
    FIELDS.iter().find(|field| field.path == path)
}

/// The fields with this key, in any section.
pub(super) fn named(key: &str) -> impl Iterator<Item = &'static Field> {
    FIELDS.iter().filter(move |field| field.path.rsplit('.').next() == Some(key))
}

/// The path of `key` inside `parent`, where the empty path is the whole file.
pub fn join(parent: &str, key: &str) -> String {
    if parent.is_empty() { key.to_owned() } else { format!("{parent}.{key}") }
}

/// The path of the items of a list of mappings.
pub fn items(list: &str) -> String {
    // A level has the same keys as `fencing`.
    if list == "fencing.levels" { "fencing".to_owned() } else { format!("{list}[]") }
}

/// The fields directly inside `parent`, with their keys.
pub fn children(parent: &str) -> impl Iterator<Item = (&'static str, &'static Field)> {
    FIELDS.iter().filter_map(move |field| {
        let rest = field.path.strip_prefix(parent)?;
        let key = if parent.is_empty() { rest } else { rest.strip_prefix('.')? };
        let direct = !key.is_empty() && !key.contains(['.', '[']);
        direct.then_some((key, field))
    })
}

/// The word in `known` that `word` is most likely a misspelling of.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // A typo is in a short word, and computing the distance takes quadratic time.
    if word.chars().count() > 40 {
        return None;
    }
    let word = word.to_lowercase().replace(['-', ' '], "_");
    // The number of letters to change, add, drop or swap with their neighbour.
    let scored = known.into_iter().map(|known| (strsim::osa_distance(&word, known), known));
    let (distance, known) = scored.min_by_key(|(distance, _)| *distance)?;
    (distance <= 1 + known.len().min(word.len()) / 4).then_some(known)
}
