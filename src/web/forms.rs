//! The operations that have a button, and the command line that a filled-in form stands for.

use std::collections::BTreeMap;

use serde::Serialize;

pub(super) type Values = BTreeMap<String, String>;

#[derive(Debug, Serialize)]
pub(super) struct Form {
    pub(super) id: &'static str,
    /// The label of the button that runs it.
    verb: &'static str,
    #[serde(skip)]
    command: &'static [&'static str],
    /// The arguments that come from the button, in order. The first is the VM or the node.
    #[serde(skip)]
    given: &'static [&'static str],
    /// What the user fills in.
    pub(super) fields: &'static [Field],
}

#[derive(Debug, Serialize)]
pub(super) struct Field {
    name: &'static str,
    label: &'static str,
    example: &'static str,
    kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    /// Required, and passed by position.
    Argument,
    /// `--name VALUE`, unless it is empty.
    Option,
    /// `--name`.
    Flag,
}

const fn argument(name: &'static str, label: &'static str, example: &'static str) -> Field {
    Field { name, label, example, kind: Kind::Argument }
}

const fn option(name: &'static str, label: &'static str, example: &'static str) -> Field {
    Field { name, label, example, kind: Kind::Option }
}

const fn flag(name: &'static str, label: &'static str) -> Field {
    Field { name, label, example: "", kind: Kind::Flag }
}

const MEMORY: Field = option("memory", "Memory", "2G");
const VCPUS: Field = option("vcpus", "Virtual CPUs", "2");
const BRIDGE: Field = option("bridge", "Bridge", "br0");
const PREFER: Field = option("prefer", "Preferred node", "");

const ADD: &[Field] = &[
    argument("name", "Name", "web"),
    option("from", "Cloud image, disk or definition", "a file, NODE:/path or a URL"),
    option("sha256", "SHA-256 of the download", ""),
    option("disk-format", "Format of that disk", "raw or auto"),
    flag("other-files", "Also read the files that an image on a node names"),
    option("iso", "Or the CD of an installer", "a file or NODE:/path"),
    option("os", "System", "linux or windows"),
    MEMORY,
    VCPUS,
    option("disk", "Disk", "20G"),
    BRIDGE,
    PREFER,
    option("ssh-key", "File with a public SSH key", "/root/.ssh/id_ed25519.pub"),
    option("address", "Address", "192.0.2.10/24"),
    option("gateway", "Gateway", "192.0.2.1"),
];

const CHANGE: &[Field] = &[
    MEMORY,
    VCPUS,
    BRIDGE,
    PREFER,
    option("shutdown-timeout", "Seconds to shut down", "120"),
    option("disk-bus", "Disk bus", "virtio or sata"),
    option("nic-model", "Model of its network cards", "virtio, e1000 or e1000e"),
    option("cd", "Put a CD in", "a file or NODE:/path"),
    flag("eject", "Take its CDs out"),
];

const NIC: &[Field] = &[argument("bridge", "Bridge", "br0"), option("mac", "MAC address, if it matters", "")];
const CLONE: &[Field] =
    &[argument("new", "Name of the clone", "web-copy"), option("snapshot", "Snapshot to clone, if any", ""), BRIDGE];

const GROW: &[Field] = &[argument("size", "New size", "40G"), option("disk", "Which disk", "1")];

const DEVICE: Field = option("device", "Partition for the mirror, if its name differs", "/dev/sda3");
const ERASE: Field = option("erase", "Serial number of its disk, to destroy what it holds", "");
const MACHINE: &[Field] = &[
    option("host-key", "Fingerprint of the new host key", "SHA256:…"),
    DEVICE,
    ERASE,
    option("bmc-address", "Address of its BMC, if it differs", "192.0.2.12"),
    option("bmc-user", "User of its BMC, if it differs", ""),
    option("bmc-password", "File with the password of its BMC, if it differs", "file:/root/bmc"),
];
const POOL: &[Field] = &[argument("device", "Empty disk or partition, on both nodes", "/dev/sdb")];
const WITNESS: &[Field] = &[
    argument("login", "Login to a third Debian machine", "root@192.0.2.9"),
    option("host-key", "Fingerprint of its host key", "SHA256:…"),
    option("address", "Where the nodes reach it, if that differs", "192.0.2.9"),
];
const ID: Field = option("id", "Id of the backup, if not the latest", "0ff78386");
const AS: Field = option("as", "Name of a new VM", "web-copy");
const RELEASE: Field = option("release", "Next release, for an upgrade to it", "debian-13");

const fn form(id: &'static str, verb: &'static str, command: &'static [&'static str]) -> Form {
    Form { id, verb, command, given: &["name"], fields: &[] }
}

const FORMS: &[Form] = &[
    form("vm-start", "Start", &["vm", "start"]),
    form("vm-stop", "Shut down", &["vm", "stop"]),
    form("vm-power-off", "Cut power", &["vm", "stop", "--force"]),
    form("vm-restart", "Restart", &["vm", "restart"]),
    Form { given: &["name", "node"], ..form("vm-move", "Move", &["vm", "move"]) },
    Form {
        fields: &[argument("label", "Name of the snapshot", "")],
        ..form("vm-snapshot", "Take snapshot", &["vm", "snapshot"])
    },
    Form {
        given: &["name", "label"],
        ..form("vm-snapshot-remove", "Remove snapshot", &["vm", "snapshot", "--remove"])
    },
    Form { given: &["name", "label"], ..form("vm-rollback", "Roll back", &["vm", "rollback"]) },
    Form { fields: GROW, ..form("vm-grow", "Grow disk", &["vm", "grow"]) },
    Form { fields: &[argument("size", "Size", "20G")], ..form("vm-disk-add", "Add disk", &["vm", "disk", "add"]) },
    Form { given: &["name", "number"], ..form("vm-disk-remove", "Delete disk", &["vm", "disk", "remove"]) },
    Form { fields: NIC, ..form("vm-nic-add", "Add network card", &["vm", "nic", "add"]) },
    Form { given: &["name", "card"], ..form("vm-nic-remove", "Remove network card", &["vm", "nic", "remove"]) },
    Form { fields: CLONE, ..form("vm-clone", "Clone", &["vm", "clone"]) },
    Form { fields: CHANGE, ..form("vm-change", "Change", &["vm", "change"]) },
    Form { given: &[], fields: ADD, ..form("vm-add", "Add VM", &["vm", "add"]) },
    Form {
        fields: &[flag("delete-disk", "Also delete its disk, on both nodes")],
        ..form("vm-remove", "Remove", &["vm", "remove"])
    },
    form("node-drain", "Drain", &["node", "drain"]),
    form("node-resume", "Resume", &["node", "resume"]),
    form("node-reboot", "Reboot", &["node", "reboot"]),
    Form { fields: MACHINE, ..form("node-replace", "Replace machine", &["node", "replace"]) },
    Form { fields: &[DEVICE, ERASE], ..form("node-replace-disk", "Replace disk", &["node", "replace-disk"]) },
    Form { given: &[], fields: &[RELEASE], ..form("update", "Update", &["update"]) },
    Form { given: &[], ..form("backup-run", "Back up all VMs", &["backup", "run"]) },
    form("backup-vm", "Back up", &["backup", "run"]),
    Form { fields: &[ID], ..form("backup-verify", "Verify a backup", &["backup", "verify"]) },
    Form { fields: &[ID, AS, BRIDGE], ..form("backup-restore", "Restore", &["backup", "restore"]) },
    Form {
        given: &[],
        fields: &[argument("name", "Name of the VM in the backup", "web"), ID, AS, BRIDGE],
        ..form("backup-restore-any", "Restore", &["backup", "restore"])
    },
    Form { given: &[], ..form("alerts-test", "Test the alerts", &["alerts", "test"]) },
    Form { given: &[], fields: POOL, ..form("pool-grow", "Grow pool", &["pool", "grow"]) },
    Form { given: &[], fields: WITNESS, ..form("witness-add", "Add witness", &["witness", "add"]) },
    Form { given: &[], ..form("witness-remove", "Remove witness", &["witness", "remove"]) },
    Form { given: &[], ..form("shutdown", "Shut the pair down", &["shutdown"]) },
    Form { given: &[], ..form("startup", "Start the pair", &["startup"]) },
];

impl Form {
    pub(super) fn named(id: &str) -> Option<&'static Self> {
        FORMS.iter().find(|form| form.id == id)
    }

    /// `Move: web`
    pub(super) fn title(&self, values: &Values) -> String {
        values.get("name").map_or_else(|| self.verb.to_owned(), |name| format!("{}: {name}", self.verb))
    }

    /// The values that came from the button.
    pub(super) fn given<'a>(&self, values: &'a Values) -> Vec<(&'a String, &'a String)> {
        values.iter().filter(|(name, _)| self.given.contains(&name.as_str())).collect()
    }

    /// The words after `hapair`. Whether the values make sense is for that command to say.
    pub(super) fn arguments(&self, values: &Values) -> Result<Vec<String>, String> {
        let given = self.given.iter().map(|name| (*name, Kind::Argument));
        let fields = self.fields.iter().map(|field| (field.name, field.kind));
        let all: Vec<_> = given.chain(fields).chain([("confirm", Kind::Option)]).collect();
        if let Some(name) = values.keys().find(|name| !all.iter().any(|(known, _)| known == name)) {
            return Err(format!("{} has no field {name:?}", self.id));
        }
        let mut words: Vec<String> = self.command.iter().map(|word| (*word).to_owned()).collect();
        for (name, kind) in all {
            let value = values.get(name).map_or("", |value| value.trim());
            // It would be taken for an option.
            if value.starts_with('-') || value.contains(char::is_control) {
                return Err(format!("{name}: a value can't begin with a hyphen, or contain control characters"));
            }
            match kind {
                Kind::Argument if value.is_empty() => return Err(format!("{name} is missing")),
                Kind::Argument => words.push(value.to_owned()),
                _ if value.is_empty() => {}
                Kind::Option => words.extend([format!("--{name}"), value.to_owned()]),
                Kind::Flag => words.push(format!("--{name}")),
            }
        }
        Ok(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(id: &str, values: &[(&str, &str)]) -> Result<String, String> {
        let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Form::named(id).expect("a form").arguments(&values).map(|words| words.join(" "))
    }

    #[test]
    fn every_form_is_a_valid_command() {
        for form in FORMS {
            let names = form.given.iter().copied().chain(form.fields.iter().map(|field| field.name));
            let value = |name| match name {
                "os" => "linux",
                "disk-bus" | "nic-model" => "virtio",
                "size" => "1G",
                _ => "1",
            };
            let values: Vec<_> = names.map(|name| (name, value(name))).collect();
            let line = format!("hapair {}", arguments(form.id, &values).expect("complete"));
            crate::cli::command().try_get_matches_from(line.split(' ')).expect(&line);
        }
    }

    #[test]
    fn a_value_never_becomes_an_option() {
        assert_eq!(
            arguments("vm-grow", &[("name", "web"), ("size", " 4G"), ("disk", "")]).as_deref(),
            Ok("vm grow web 4G")
        );
        for bad in [("name", "--steps-dir=/tmp"), ("name", " -h"), ("name", "a\nb"), ("name", "")] {
            assert!(arguments("vm-stop", &[bad]).is_err(), "{bad:?}");
        }
        assert!(arguments("vm-stop", &[("name", "web"), ("ignore", "pool-reserve")]).is_err());
    }
}
