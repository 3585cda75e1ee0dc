//! The one table of the keys of an answers file.
//!
//! Unknown-key errors, defaults, the JSON Schema, the reference page and the questions of the wizard
//! all come from [`all`]. In a path, `[]` stands for the items of a list, `<node>` for a key that is a
//! node's name and `<parameter>` for a key that the user chooses.

pub(crate) mod field;
mod lookup;
mod vms;
mod web;

use Requirement::{Default, Optional, Required, When};

pub use self::field::{Field, Kind, Requirement};
use self::field::{field, secret, text};
pub(super) use self::lookup::named;
pub use self::lookup::{children, find, items, join};
use super::load::form;
pub use super::load::form::{Form, Shape};
pub use super::spelling::nearest;

const BY_METHOD: Requirement = When("`method: ipmi` or `method: agent`");
const NOT_LATER: Requirement = When("there is no `later`");
const IPMI: Requirement = When("`method: ipmi`");

/// Every key, in the order of the wizard's questions and of the reference page.
pub fn all() -> impl Iterator<Item = &'static Field> {
    let of_features = crate::features::sections().map(|section| section.fields);
    [PAIR, vms::FIELDS].into_iter().chain(of_features).chain([web::FIELDS]).flatten()
}

static PAIR: &[Field] = &[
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
        NOT_LATER,
        "How to log in: user@host[:port], or `local` if hapair runs on this node; for any user other than root, `sudo -n` is used.",
    ),
    text(
        "nodes[].later",
        &form::FLAG,
        Default("false"),
        "The second node joins later; until then it needs only its name and addresses.",
    ),
    text(
        "nodes[].initial_ssh",
        &form::SSH,
        Optional,
        "How to log in until hapair has given the node the address in `ssh`, and again after an undo. It needs `host_key`.",
    ),
    text(
        "nodes[].login_user",
        &form::LOGIN_USER,
        Optional,
        "An ordinary user with su or sudo. If root does not accept your SSH key, `install` adds it through this user, and `undo` removes it.",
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
    field(
        "nodes[].interfaces",
        Kind::Sections,
        Optional,
        "Static addresses that hapair sets, with ifupdown: on cards that have none, or instead of DHCP.",
    ),
    text("nodes[].interfaces[].name", &form::INTERFACE, Required, "The network card or existing bond."),
    text(
        "nodes[].interfaces[].address",
        &form::CIDR,
        Required,
        "Its address, which no DHCP server may hand out to others.",
    ),
    text("nodes[].interfaces[].gateway", &form::SERVER, Optional, "The default gateway, if it is behind this card."),
    text(
        "nodes[].volume_group",
        &form::VOLUME_GROUP,
        Optional,
        "With `drbd-per-vm`, instead of a device: an existing volume group, of whose free space the VMs get as much as `storage.create` says.",
    ),
    text(
        "nodes[].device",
        &form::DEVICE,
        When("there is neither `storage.device` nor `volume_group`"),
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
        Default("drbd-per-vm"),
        "How the disks of the VMs are mirrored: `drbd-per-vm` is one mirror per VM; `ocfs2` is one mirror for all VMs, with a cluster file system, and the default on ubuntu-7.10. The default is for new pairs: an installed pair keeps its layout.",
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
        Default("skip"),
        "`full` copies the whole device once, and is the default with `layout: ocfs2`; `skip` declares both sides identical, and is only for devices without data.",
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
    text(
        "hypervisor.kind",
        &form::KIND,
        Default("kvm"),
        "The hypervisor; on ubuntu-7.10 the default is `xen`. The default is for new pairs: an installed pair keeps its hypervisor.",
    ),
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
        "fix",
        Kind::Texts(&form::FIX),
        Optional,
        "What hapair may repair on both nodes: `sources` replaces the installer's DVD by Debian's package sources, `clock` sets up time synchronization, `sleep` masks suspend and hibernation, `watchdog` loads the watchdog's driver.",
    ),
    field(
        "fencing",
        Kind::Section,
        NOT_LATER,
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
        "Any parameter of the agent, such as `ip`, `plug` or `password`. With fence_redfish, `ssl_fingerprint` pins the BMC's certificate.",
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
        "The methods in the order in which they are tried: `ipmi` and `agent`, each item with the same keys as `fencing`. The last of several may be `method: watchdog`, after at most three others, or `method: manual`, which has no device: when all others have failed, nothing is taken over from the lost node until you have made sure that it is off and have run `hapair recover alone`; `hapair status` tells you when.",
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
    field("bonds", Kind::Sections, Optional, "Bonds that hapair creates on both nodes, so that a cable may fail."),
    text("bonds[].name", &form::NEW_BOND, Required, "Name of the new bond."),
    field(
        "bonds[].members",
        Kind::Texts(&form::INTERFACE),
        Required,
        "Its cards. It takes over the addresses or the bridge of the first; the others must be unused.",
    ),
    field(
        "bonds[].second_members",
        Kind::Texts(&form::INTERFACE),
        Optional,
        "Their names on the second node, if these differ.",
    ),
    text(
        "bonds[].mode",
        &form::BOND_MODE,
        Default("active-backup"),
        "`lacp` uses all cables at once, and needs a switch that is set up for it.",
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
        "The network card or existing bond that it is on. Its static addresses and its MAC address move to the bridge.",
    ),
    text("networks[].second_interface", &form::INTERFACE, Optional, "Its name on the second node, if that differs."),
    text("networks[].vlan", &form::VLAN, Optional, "A tagged VLAN on that interface, instead of its untagged network."),
];
