//! The one table of the keys of an answers file.
//!
//! Unknown-key errors, defaults, the JSON Schema, the reference page and the questions of the wizard
//! all come from [`all`]. In a path, `[]` stands for the items of a list, `<node>` for a key that is a
//! node's name and `<parameter>` for a key that the user chooses.

pub(crate) mod field;
mod lookup;
mod vms;
mod web;

use std::sync::LazyLock;

use Requirement::{Default, Optional, Required, When};

pub use self::field::{Field, Kind, Requirement};
use self::field::{field, secret, text};
pub(super) use self::lookup::named;
pub use self::lookup::{children, find, items, join};
use super::load::form;
pub use super::load::form::{Form, Shape};
pub use super::spelling::nearest;

const BY_METHOD: Requirement = When("`method` is `ipmi` or `agent`");
const NOT_LATER: Requirement = When("`later` is not set");
const IPMI: Requirement = When("`method` is `ipmi`");

/// Every key, in the order of the wizard's questions and of the reference page.
pub fn all() -> impl Iterator<Item = &'static Field> {
    static ALL: LazyLock<Vec<&Field>> = LazyLock::new(|| {
        let before =
            |path| crate::features::sections().filter(move |it| it.listed_before == path).flat_map(|it| it.fields);
        [PAIR, vms::FIELDS, web::FIELDS]
            .into_iter()
            .flatten()
            .flat_map(|field| before(field.path).chain([field]))
            .collect()
    });
    ALL.iter().copied()
}

static PAIR: &[Field] = &[
    text(
        "cluster",
        &form::CLUSTER,
        Required,
        "Name of the cluster in the configuration files of Corosync, OCFS2 and hapair: 1 to 15 characters from a-z, 0-9 and `-`.",
    ),
    text(
        "platform",
        &form::PLATFORM,
        Default("auto"),
        "The operating system release of the nodes; `auto` detects the release.",
    ),
    field(
        "nodes",
        Kind::Sections,
        Required,
        "The machines of the pair, exactly two. Actions that are needed only once, such as mkfs, run on the first node.",
    ),
    text(
        "nodes[].name",
        &form::HOST_LABEL,
        Required,
        "The node's host name, as `uname -n` prints it now or after hapair has set it: lower case, without dots or underscores.",
    ),
    text(
        "nodes[].ssh",
        &form::SSH,
        NOT_LATER,
        "The SSH login for the node: user@host[:port], or `local` if hapair runs on this node. For any user other than root, hapair uses `sudo -n`.",
    ),
    text(
        "nodes[].later",
        &form::FLAG,
        Default("false"),
        "Whether the second node joins the pair later. Until the node joins, only its name and addresses are required.",
    ),
    text(
        "nodes[].initial_ssh",
        &form::SSH,
        Optional,
        "The SSH login that hapair uses until it has given the node the address in `ssh`, and again after an undo. Requires `host_key`.",
    ),
    text(
        "nodes[].login_user",
        &form::LOGIN_USER,
        Optional,
        "An ordinary user who can use su or sudo. If root does not accept your SSH key, `install` logs in as this user to authorize the key, and `undo` removes the key again.",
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
        "IPv4 address for the second cluster link; set it on both nodes or on neither. With a second link, a single broken cable does not split the cluster.",
    ),
    field(
        "nodes[].interfaces",
        Kind::Sections,
        Optional,
        "Static addresses that hapair configures with ifupdown, on network interfaces that have no address or that use DHCP.",
    ),
    text(
        "nodes[].interfaces[].name",
        &form::INTERFACE,
        Required,
        "Name of the network interface or of an existing bond.",
    ),
    text(
        "nodes[].interfaces[].address",
        &form::CIDR,
        Required,
        "The static address of the network interface. No DHCP server may assign this address to another machine.",
    ),
    text(
        "nodes[].interfaces[].gateway",
        &form::SERVER,
        Optional,
        "The default gateway, if the node reaches it through this network interface.",
    ),
    field(
        "nodes[].system_disks",
        Kind::Texts(&form::SERIAL),
        Optional,
        "For a server that was booted from hapair's image: the serial number of the disk on which hapair installs Debian, or two serial numbers for RAID 1. Without a `device`, the rest of these disks stores the VMs.",
    ),
    field(
        "nodes[].erase_system_disks",
        Kind::Texts(&form::SERIAL),
        Optional,
        "The serial number of each system disk that holds data, as your consent to destroy that data. For a disk with a system that hapair has installed, give the ID from the error message instead.",
    ),
    text(
        "nodes[].volume_group",
        &form::VOLUME_GROUP,
        Optional,
        "With `drbd-per-vm`: an existing LVM volume group to use instead of a device. `storage.create` sets how much of the group's free space is used for the VMs.",
    ),
    text(
        "nodes[].device",
        &form::DEVICE,
        When("there is no `storage.device`, `volume_group` or `system_disks`"),
        "The partition that DRBD mirrors on this node. Overrides `storage.device`.",
    ),
    text(
        "nodes[].erase",
        &form::ERASE,
        Optional,
        "Serial number or by-id name of the disk, as your consent to destroy the data on the backing device. Not required for an empty device.",
    ),
    field(
        "system",
        Kind::Section,
        Optional,
        "Settings of the Debian that hapair installs on `system_disks`. Later changes don't affect an installed node.",
    ),
    text(
        "system.size",
        &form::SYSTEM_SIZE,
        Default("32G"),
        "Size of the root file system, at least 8G. On a node with a separate `device`, the root file system fills the system disks instead.",
    ),
    field("system.name_servers", Kind::Texts(&form::SERVER), Optional, "The DNS servers of the nodes."),
    text("system.time_zone", &form::TIME_ZONE, Default("Etc/UTC"), "The nodes' time zone, such as Europe/Berlin."),
    secret(
        "system.root_password_hash",
        Optional,
        "Root's password for the console, as `openssl passwd -6` prints it. Without this key, root can log in only with an SSH key.",
    ),
    field("storage", Kind::Section, Optional, "The mirrored storage of the VMs."),
    text(
        "storage.device",
        &form::DEVICE,
        When("a node has no `device` of its own"),
        "The partition that DRBD mirrors, if its path is the same on both nodes.",
    ),
    text(
        "storage.create",
        &form::CREATE,
        Default("no"),
        "Whether to create the partition on a node that lacks it: `rest` uses all free space after the last partition, a size such as 200G creates a partition of that size, and `no` creates no partition.",
    ),
    text(
        "storage.layout",
        &form::LAYOUT,
        Default("drbd-per-vm"),
        "How the disks of the VMs are mirrored: `drbd-per-vm` uses one mirror per VM; `ocfs2` uses one mirror with a cluster file system for all VMs, and is the default on ubuntu-7.10. The default applies only to new pairs: an installed pair keeps its layout.",
    ),
    text("storage.resource", &form::RESOURCE, Default("r0"), "OCFS2 only: name of the DRBD resource."),
    text(
        "storage.port",
        &form::PORT,
        Default("7788"),
        "DRBD's TCP port. With `drbd-per-vm`, the base of a port range: the first VM uses this port plus one, and so on. Ports 22, 3121, 5405 and 7777 are reserved.",
    ),
    text(
        "storage.mount",
        &form::MOUNT,
        Default("/drbd0"),
        "OCFS2 only: the mount point of the shared file system on both nodes.",
    ),
    text(
        "storage.initial_sync",
        &form::SYNC,
        Default("skip"),
        "The initial synchronization of the mirror: `full` copies the whole device once, and is the default with `layout: ocfs2`; `skip` declares both copies identical, and is only for devices without data.",
    ),
    text(
        "storage.sync_rate",
        &form::RATE,
        Default("auto"),
        "Bandwidth that a resynchronization may use, in bytes per second, such as 10M; `auto` derives the rate from the speed of the link.",
    ),
    text(
        "storage.start",
        &form::START,
        Default("cluster"),
        "OCFS2 only: what promotes DRBD and mounts the file system after a reboot: `cluster` (clones in the CIB) or `script` (the tutorial's boot script).",
    ),
    field(
        "pools",
        Kind::Sections,
        Optional,
        "With `drbd-per-vm`: further pools for the VMs' disks, beside the pool `main` on the nodes' `device`.",
    ),
    text("pools[].name", &form::POOL, Required, "Name of the pool: up to 16 lower-case letters and digits."),
    text("pools[].device", &form::DEVICE, Required, "The existing disk or partition for the pool."),
    text(
        "pools[].second_device",
        &form::DEVICE,
        Optional,
        "The path of the pool's disk or partition on the second node, if it differs from `device`.",
    ),
    text(
        "pools[].erase",
        &form::ERASE,
        Optional,
        "Consent to destroy the data on the first node's device: the serial number or by-id name of that device.",
    ),
    text("pools[].second_erase", &form::ERASE, Optional, "Consent to destroy the data on the second node's device."),
    text(
        "link_encryption",
        &form::LINK_ENCRYPTION,
        Default("auto"),
        "Whether IPsec protects the replication and the live migrations: `auto` encrypts unless the nodes' `address` is on a cable of its own, and never turns the encryption off again.",
    ),
    field("hypervisor", Kind::Section, Optional, "The hypervisor that runs the VMs."),
    text(
        "hypervisor.kind",
        &form::KIND,
        Default("kvm"),
        "Which hypervisor to use; on ubuntu-7.10 the default is `xen`. The default applies only to new pairs: an installed pair keeps its hypervisor.",
    ),
    text(
        "hypervisor.accelerator",
        &form::ACCELERATOR,
        Default("kvm"),
        "With `kind: kvm`: `kvm` uses hardware virtualization; `tcg` emulates the guests, which is many times slower, and is meant for trying hapair on VMs without nested virtualization.",
    ),
    text(
        "hypervisor.dom0_memory",
        &form::DOM0,
        Default("1G"),
        "Memory that Xen reserves for the node itself (dom0), at least 512M.",
    ),
    field("packages", Kind::Section, Optional, "The package sources for the install."),
    text(
        "packages.mirror",
        &form::MIRROR,
        Default("none"),
        "URL of a package mirror that replaces the nodes' package sources during the install, or `none`. Security updates come from `URL-security`, from the URL itself, or from the node's own source, whichever responds first.",
    ),
    field(
        "fix",
        Kind::Texts(&form::FIX),
        Optional,
        "The repairs that hapair may make on both nodes: `sources` replaces the installer's DVD with Debian's package sources, `clock` sets up time synchronization, `sleep` disables suspend and hibernation, and `watchdog` loads the watchdog driver.",
    ),
    field(
        "fencing",
        Kind::Section,
        NOT_LATER,
        "How a node that stops responding is powered off by its peer. Without fencing, both nodes could write to the same data.",
    ),
    text(
        "fencing.method",
        &form::METHOD,
        Required,
        "The fencing method: `ipmi` (a BMC in each node), `sbd` (watchdogs and a small shared disk), `watchdog` (watchdogs and a `witness`), `agent` (any fence agent), `levels` (several methods in order), or the tutorial's `ssh`, which cannot stop a node that hangs. `manual` (you confirm that a node is off) is allowed only as the last of several levels.",
    ),
    text(
        "fencing.accept_unsafe",
        &form::ACCEPT,
        Optional,
        "Your consent to unsafe fencing. `ssh` allows `method: ssh`, which is not real fencing and is otherwise refused outside a rehearsal. `softdog` allows the methods `sbd` and `watchdog` to use a software watchdog, which does not fire when the kernel itself hangs.",
    ),
    field(
        "fencing.<node>",
        Kind::Section,
        BY_METHOD,
        "The fencing device that powers off this node. Write one block for each node, with the node's name (or `node1` and `node2`) as the key.",
    ),
    text("fencing.<node>.address", &form::HOST, IPMI, "Address of the node's BMC."),
    text("fencing.<node>.user", &form::BMC_USER, IPMI, "The BMC user, who must have the right to control the power."),
    secret("fencing.<node>.password", IPMI, "Password of the BMC user."),
    text(
        "fencing.<node>.privilege",
        &form::PRIVILEGE,
        Optional,
        "With `method: ipmi`: the IPMI privilege level to request. With `OPERATOR`, the BMC user needs only the right to control the power. The default is ADMINISTRATOR, as in ipmitool. Changing the level on a running pair changes the fencing device, so hapair tests the fencing again.",
    ),
    text(
        "fencing.agent",
        &form::AGENT,
        When("`method` is `agent`"),
        "Name of the fence agent, such as fence_apc_snmp.",
    ),
    secret(
        "fencing.<node>.<parameter>",
        When("`method` is `agent`"),
        "Any parameter of the fence agent, such as `ip`, `plug` or `password`. With fence_redfish, `ssl_fingerprint` pins the BMC's certificate.",
    ),
    field(
        "fencing.devices",
        Kind::Texts(&form::DEVICE),
        When("`method` is `sbd`"),
        "One to three small shared disks for sbd, preferably by their by-id paths.",
    ),
    text(
        "fencing.watchdog",
        &form::DEVICE,
        Default("/dev/watchdog"),
        "The watchdog device, for the methods `sbd` and `watchdog`.",
    ),
    field(
        "fencing.levels",
        Kind::Sections,
        When("`method` is `levels`"),
        "The fencing methods in the order in which they are tried. Each item has the same keys as `fencing`, and uses the method `ipmi` or `agent`. The last of several levels may instead be `method: watchdog` (after at most three other levels) or `method: manual`. A manual level has no device: if all other levels fail, the failed node's VMs do not fail over until you have made sure that the node is off and have run `hapair recover alone`. `hapair status` tells you when that is necessary.",
    ),
    text(
        "timing",
        &form::TIMING,
        Default("patient"),
        "How soon a node that stops responding counts as failed: `patient` after 22 s; `fast` after 5 s, or after 7 s with only one cluster link.",
    ),
    field("cib", Kind::Section, Optional, "Cluster properties that you may want to tune."),
    text(
        "cib.stickiness",
        &form::STICKINESS,
        Default("INFINITY"),
        "Resource stickiness: how strongly a VM prefers to stay on its current node. With 50, a VM that has `prefer` fails back to its preferred node.",
    ),
    text(
        "cib.failure_stickiness",
        &form::FAILURE,
        Default("-500"),
        "The score by which a failure pushes a VM away from its node. Used unchanged on ubuntu-7.10, and converted to migration-threshold on other releases.",
    ),
    field(
        "bonds",
        Kind::Sections,
        Optional,
        "Network bonds that hapair creates on both nodes, so that a link survives the failure of one cable.",
    ),
    text("bonds[].name", &form::NEW_BOND, Required, "Name of the new bond."),
    field(
        "bonds[].members",
        Kind::Texts(&form::INTERFACE),
        Required,
        "The network interfaces in the bond. The bond takes over the addresses or the bridge of the first interface; the other interfaces must be unused.",
    ),
    field(
        "bonds[].second_members",
        Kind::Texts(&form::INTERFACE),
        Optional,
        "The names of the bond's network interfaces on the second node, if they differ from `members`.",
    ),
    text(
        "bonds[].mode",
        &form::BOND_MODE,
        Default("active-backup"),
        "The bonding mode. `lacp` uses all cables at once, and needs a switch that is configured for LACP.",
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
        "The network interface or existing bond that the bridge is attached to. The interface's static addresses and MAC address move to the bridge.",
    ),
    text(
        "networks[].second_interface",
        &form::INTERFACE,
        Optional,
        "The name of the bridge's network interface on the second node, if it differs from `interface`.",
    ),
    text(
        "networks[].vlan",
        &form::VLAN,
        Optional,
        "Attaches the bridge to this tagged VLAN on `interface`, instead of the untagged network.",
    ),
];
