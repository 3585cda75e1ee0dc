//! The operations that have a button. The fields of their forms come from the command line's definitions.

pub(super) struct Button {
    pub(super) id: &'static str,
    /// The label of the button that runs the operation.
    pub(super) verb: &'static str,
    /// The words after `hapair`, with the flags that are always set.
    pub(super) command: &'static str,
    /// The leading arguments, which the page supplies. The first is the VM or the node.
    pub(super) given: &'static [&'static str],
    /// The fields that are shown without expanding the form, separated by spaces. If empty, all fields are shown.
    pub(super) usual: &'static str,
    /// Options that the form omits, for example because another button covers them.
    pub(super) left_out: &'static str,
}

/// A button that acts on one VM or node.
const fn of_one(id: &'static str, verb: &'static str, command: &'static str) -> Button {
    Button { id, verb, command, given: &["name"], usual: "", left_out: "" }
}

const fn of_pair(id: &'static str, verb: &'static str, command: &'static str) -> Button {
    Button { given: &[], ..of_one(id, verb, command) }
}

pub(super) const BUTTONS: &[Button] = &[
    of_one("vm-start", "Start", "vm start"),
    Button { left_out: "force", ..of_one("vm-stop", "Shut down", "vm stop") },
    of_one("vm-power-off", "Cut power", "vm stop --force"),
    Button { left_out: "force", ..of_one("vm-restart", "Restart", "vm restart") },
    Button { given: &["name", "node"], ..of_one("vm-move", "Move", "vm move") },
    Button { left_out: "remove", ..of_one("vm-snapshot", "Take snapshot", "vm snapshot") },
    Button { given: &["name", "label"], ..of_one("vm-snapshot-remove", "Remove snapshot", "vm snapshot --remove") },
    Button { given: &["name", "label"], ..of_one("vm-rollback", "Roll back", "vm rollback") },
    of_one("vm-grow", "Grow disk", "vm grow"),
    of_one("vm-disk-add", "Add disk", "vm disk add"),
    Button { given: &["name", "number"], ..of_one("vm-disk-remove", "Delete disk", "vm disk remove") },
    of_one("vm-nic-add", "Add network interface", "vm nic add"),
    Button { given: &["name", "card"], ..of_one("vm-nic-remove", "Remove network interface", "vm nic remove") },
    of_one("vm-clone", "Clone", "vm clone"),
    Button {
        usual: "memory vcpus bridge prefer shutdown-timeout cd eject",
        ..of_one("vm-change", "Change", "vm change")
    },
    Button {
        usual: "name from iso os memory vcpus disk bridge prefer ssh-key address gateway",
        ..of_pair("vm-add", "Add VM", "vm add")
    },
    of_pair("vm-import", "Import", "vm import"),
    of_one("vm-remove", "Remove", "vm remove"),
    of_one("node-drain", "Drain", "node drain"),
    of_one("node-resume", "Resume", "node resume"),
    of_one("node-reboot", "Reboot", "node reboot"),
    of_one("node-replace", "Replace machine", "node replace"),
    of_one("node-replace-disk", "Replace disk", "node replace-disk"),
    of_one("recover-retry", "Try again", "recover retry"),
    of_one("recover-alone", "Run alone", "recover alone"),
    of_pair("recover-copies", "Repair the copies", "recover copies"),
    of_pair("recover-split-brain", "End the split brain", "recover split-brain"),
    Button { left_out: "continue-after-reboot skip-fencing-proof", ..of_pair("install", "Install", "install") },
    of_pair("update", "Update", "update"),
    of_one("backup-vm", "Back up", "backup run"),
    Button { left_out: "vms", ..of_pair("backup-run", "Back up all VMs", "backup run") },
    of_one("backup-verify", "Verify a backup", "backup verify"),
    Button { left_out: "all", ..of_one("backup-restore", "Restore", "backup restore") },
    of_pair("backup-restore-any", "Restore", "backup restore"),
    of_pair("alerts-test", "Test the alerts", "alerts test"),
    of_pair("pool-grow", "Grow pool", "pool grow"),
    of_pair("witness-add", "Add witness", "witness add"),
    of_pair("witness-remove", "Remove witness", "witness remove"),
    of_pair("shutdown", "Shut the pair down", "shutdown"),
    of_pair("startup", "Start the pair", "startup"),
];
