//! The formats of scalar values. Each has a description, a JSON Schema shape and a validation function.

use super::disk_limit;
use super::{net, release, size, value};

/// The format of a scalar value.
#[derive(Debug)]
pub struct Form {
    /// Describes the expected value, including the article: "a cluster name".
    pub expects: &'static str,
    /// For the JSON Schema, which is less strict than `check`.
    pub shape: Shape,
    /// Validates a text. The error says what is wrong and what to do.
    pub check: fn(&str) -> Result<(), String>,
}

/// The part of a format that a JSON Schema can express.
#[derive(Debug)]
pub enum Shape {
    /// Any text.
    Any,
    /// A text that this regular expression matches.
    Pattern(&'static str),
    /// One of these words, case-insensitive.
    OneOf(&'static [&'static str]),
    /// One of the listed names, or an alias that matches the regular expression.
    Named(fn() -> &'static [&'static str], fn() -> String),
    /// A whole number in a range.
    Integer(i64, i64),
    /// A whole number or this word.
    Score(&'static str),
    /// `true` or `false`.
    Flag,
}

use Shape::{Any, Flag, Integer, Named, OneOf, Pattern, Score};

impl Form {
    /// Matches the text, case-insensitively, against the words that the format allows.
    pub(crate) fn choice(&self, text: &str) -> Result<&'static str, String> {
        value::choice(text, if let OneOf(words) = self.shape { words } else { &[] })
    }
}

macro_rules! forms {
    ($($name:ident: $expects:expr, $shape:expr, $parse:expr;)*) => {
        $(pub(crate) static $name: Form = Form {
            expects: $expects,
            shape: $shape,
            check: |text| $parse(text).map(|_| ()),
        };)*
    };
}

pub(crate) use forms;

const SIZE: &str = "^[0-9]+([.][0-9]{1,2})? ?[KMGTkmgt]([Ii]?[Bb]|[Ii])?$";

forms! {
    CLUSTER: "a cluster name", Pattern("^[a-z0-9]([a-z0-9-]{0,13}[a-z0-9])?$"), value::cluster;
    PLATFORM: "a platform", Named(release::platforms, release::pattern), release::platform;
    HOST_LABEL: "a host name", Pattern("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"), net::host_label;
    SSH: "`local` or user@host[:port]",
        Pattern("^([Ll][Oo][Cc][Aa][Ll]|[A-Za-z0-9_][A-Za-z0-9._-]*@[A-Za-z0-9_][A-Za-z0-9._-]*(:[0-9]+)?)$"),
        net::reach;
    LOGIN_USER: "a user name", Pattern("^[A-Za-z0-9_][A-Za-z0-9._-]{0,31}$"), net::login_user;
    HOST_KEY: "an SSH fingerprint", Pattern("^SHA256:[A-Za-z0-9+/]{43}$"), net::host_key;
    ADDRESS: "an IPv4 address", Pattern("^[0-9]{1,3}(\\.[0-9]{1,3}){3}$"), net::address;
    HOST: "an IPv4 address or a host name", Pattern("^[A-Za-z0-9.-]+$"), net::host;
    DEVICE: "the path of a device", Pattern("^/dev/.+$"), value::device;
    VOLUME_GROUP: "a volume group", Pattern("^[A-Za-z0-9_+][A-Za-z0-9._+-]{0,99}$"), value::volume_group;
    POOL: "the name of a pool", Pattern("^[a-z][a-z0-9]{0,15}$"), value::pool;
    SERIAL: "a disk's serial number", Any, value::serial;
    SYSTEM_SIZE: "a size", Pattern(SIZE), size::system;
    TIME_ZONE: "a time zone", Any, value::time_zone;
    ERASE: "a serial number or a by-id name", Any, value::erase;
    CREATE: "`no`, `rest` or a size", Pattern("^([Nn][Oo]|[Ff][Aa][Ll][Ss][Ee]|[Rr][Ee][Ss][Tt]|[0-9]+([.][0-9]{1,2})? ?[KMGTkmgt]([Ii]?[Bb]|[Ii])?)$"),
        size::create;
    LAYOUT: "a layout", OneOf(&["ocfs2", "drbd-per-vm"]), |text| LAYOUT.choice(text);
    RESOURCE: "a resource name", Pattern("^[a-z0-9][a-z0-9_-]{0,31}$"), value::resource;
    PORT: "a port", Integer(1, 65535), net::port;
    MOUNT: "an absolute path", Pattern("^/[A-Za-z0-9]"), value::mount;
    SYNC: "`full` or `skip`", OneOf(&["full", "skip"]), |text| SYNC.choice(text);
    RATE: "`auto` or bytes per second", Pattern("^([Aa][Uu][Tt][Oo]|[0-9]+([.][0-9]{1,2})? ?([KMGTkmgt]([Ii]?B|[Ii])?|[kmgt]i?b)(/[Ss]|ps)?)$"),
        size::rate;
    START: "`cluster` or `script`", OneOf(&["cluster", "script"]), |text| START.choice(text);
    KIND: "`xen` or `kvm`", OneOf(&["xen", "kvm"]), |text| KIND.choice(text);
    ACCELERATOR: "`kvm` or `tcg`", OneOf(&["kvm", "tcg"]), |text| ACCELERATOR.choice(text);
    DOM0: "a size", Pattern(SIZE), size::dom0_memory;
    MIRROR: "`none` or a URL", Pattern("^([Nn][Oo][Nn][Ee]|https?://.+|file:/.+)$"), value::mirror;
    FIX: "a repair", OneOf(&["sources", "clock", "sleep", "watchdog"]), |text| FIX.choice(text);
    METHOD: "a fencing method", OneOf(&["ipmi", "sbd", "watchdog", "agent", "levels", "ssh", "manual"]), |text| METHOD.choice(text);
    LINK_ENCRYPTION: "`auto`, `always` or `never`", OneOf(&["auto", "always", "never"]), |text| LINK_ENCRYPTION.choice(text);
    TIMING: "`fast` or `patient`", OneOf(&["fast", "patient"]), |text| TIMING.choice(text);
    ACCEPT: "`ssh` or `softdog`", OneOf(&["ssh", "softdog"]), |text| ACCEPT.choice(text);
    AGENT: "a fence agent", Pattern("^fence_[A-Za-z0-9_-]+$"), value::agent;
    BMC_USER: "a string of at most 16 bytes", Pattern("^.{1,16}$"), value::bmc_user;
    PRIVILEGE: "`OPERATOR` or `ADMINISTRATOR`", OneOf(value::PRIVILEGES), value::privilege;
    SECRET: "a string, env:NAME or file:PATH", Any, value::line;
    STICKINESS: "a number or INFINITY", Score("INFINITY"), value::stickiness;
    FAILURE: "a number or -INFINITY", Score("-INFINITY"), value::failure_stickiness;
    VM_NAME: "a VM name", Pattern("^[A-Za-z][A-Za-z0-9._-]{0,62}$"), value::vm_name;
    VM_MEMORY: "a size", Pattern(SIZE), size::vm_memory;
    VCPUS: "a number of CPUs", Integer(1, 512), value::vcpus;
    TIMEOUT: "a number of seconds", Integer(10, 7200), value::timeout;
    PRIORITY: "a priority", Integer(0, 100), value::priority;
    CHECK: "`agent`, HOST:PORT or `none`", Pattern("^([Aa][Gg][Ee][Nn][Tt]|[Nn][Oo][Nn][Ee]|[A-Za-z0-9.-]+:[0-9]+)$"), net::guest_check;
    ON_HANG: "`report` or `restart`", OneOf(&["report", "restart"]), |text| ON_HANG.choice(text);
    DEFINITION: "the path of a file", Any, value::line;
    FIRMWARE: "`bios` or `uefi`", OneOf(&["bios", "uefi"]), |text| FIRMWARE.choice(text);
    DISK: "a size", Pattern(SIZE), size::disk;
    IMAGE: "`demo`, `blank` or file:PATH", Pattern("^([Dd][Ee][Mm][Oo]|[Bb][Ll][Aa][Nn][Kk]|file:/.+)$"), value::image;
    FROM: "NODE:/path or here:/path", Pattern("^[A-Za-z0-9-]+:/.*[^/]$"), value::from;
    SOURCE: "NODE:/path, here:/path or a URL", Pattern("^[A-Za-z0-9-]+:/.*[^/]$"), value::image_source;
    SHA256: "a SHA-256 checksum", Pattern("^[0-9A-Fa-f]{64}$"), value::sha256;
    DISK_FORMAT: "`raw` or `auto`", OneOf(&["raw", "auto"]), |text| DISK_FORMAT.choice(text);
    MEMBER: "the name of a file", Any, value::line;
    OS: "`linux` or `windows`", OneOf(&["linux", "windows"]), |text| OS.choice(text);
    DISK_BUS: "`virtio` or `sata`", OneOf(&["virtio", "sata"]), |text| DISK_BUS.choice(text);
    NIC_MODEL: "`virtio`, `e1000` or `e1000e`", OneOf(&["virtio", "e1000", "e1000e"]), |text| NIC_MODEL.choice(text);
    DISK_NUMBER: "the number of a disk", Integer(1, 16), value::disk_number;
    PCI_BUS: "a PCI bus", Integer(1, 12), value::pci_bus;
    FLAG: "`true` or `false`", Flag, value::flag;
    USER: "a user name", Pattern("^[a-z][a-z0-9_-]{0,31}$"), value::user;
    SSH_KEY: "a public SSH key", Pattern("^[a-z0-9@.-]+ +AAAA"), super::public_key::parse;
    CIDR: "an IPv4 address with its prefix", Pattern("^[0-9]{1,3}(\\.[0-9]{1,3}){3}/[0-9]{1,2}$"), net::cidr;
    SERVER: "an IPv4 address", Pattern("^[0-9]{1,3}(\\.[0-9]{1,3}){3}$"), net::server;
    BRIDGE: "`none` or a bridge", Pattern("^[A-Za-z0-9_][A-Za-z0-9._-]{0,14}$"), value::bridge;
    NEW_BRIDGE: "a name for a bridge", Pattern("^[A-Za-z0-9_][A-Za-z0-9_-]{0,14}$"), net::new_bridge;
    INTERFACE: "a network interface or a bond", Pattern("^[A-Za-z0-9_][A-Za-z0-9._-]{0,14}$"), net::interface;
    NEW_BOND: "a name for a bond", Pattern("^[A-Za-z0-9_][A-Za-z0-9_-]{0,14}$"), net::new_bridge;
    BOND_MODE: "`active-backup` or `lacp`", OneOf(&["active-backup", "lacp"]), |text| BOND_MODE.choice(text);
    VLAN: "a VLAN", Integer(1, 4094), net::vlan;
    MAC: "a MAC address", Pattern("^[0-9A-Fa-f]{2}([:-][0-9A-Fa-f]{2}){5}$"), value::mac;
    MAIL: "a mail address", Pattern("^[A-Za-z0-9._+=-]+@[A-Za-z0-9._+=-]+$"), net::mail_address;
    MAILS: "mail addresses, separated by commas",
        Pattern("^[A-Za-z0-9._+=-]+@[A-Za-z0-9._+=-]+( *, *[A-Za-z0-9._+=-]+@[A-Za-z0-9._+=-]+)*$"), net::mail_addresses;
    WEBHOOK_FORMAT: "a format", OneOf(&["auto", "json", "slack", "teams", "discord", "ntfy", "google-chat"]), |text| WEBHOOK_FORMAT.choice(text);
    VERIFY: "`monthly` or `never`", OneOf(&["monthly", "never"]), |text| VERIFY.choice(text);
    SCHEDULE: "`hourly`, `daily`, `weekly` or `never`", OneOf(&["hourly", "daily", "weekly", "never"]), |text| SCHEDULE.choice(text);
    TEST_SCHEDULE: "`weekly`, `monthly` or `never`", OneOf(&["weekly", "monthly", "never"]), |text| TEST_SCHEDULE.choice(text);
    JOB_MEMORY: "a size", Pattern(SIZE), size::job_memory;
    INSTANCE_ID: "an id", Pattern("^[A-Za-z0-9._-]{1,64}$"), value::instance_id;
    DISK_RATE: "`none` or bytes per second", Any, disk_limit::rate;
    DISK_IOPS: "`none` or requests per second", Score("none"), disk_limit::iops;
    SNAPSHOTS: "a number of snapshots", Integer(1, 100), disk_limit::snapshot_count;
    CONFIG: "file:PATH", Pattern("^file:/.+$"), value::config;
}
