//! The wizard's questions as test data, with invalid and valid answers.

/// Input that matches no item of a list, and the resulting error message.
pub(crate) const ZZ: &str = "zz\r";
pub(crate) const NOTHING: &str = "Nothing in this list begins with `zz`";

/// A question's text, an invalid answer, the expected error message, and the valid answer.
pub(crate) type Question = (&'static str, &'static str, &'static str, &'static str);

/// The questions for ordinary machines, in order.
pub(crate) const QUESTIONS: &[Question] = &[
    ("How should hapair log in to the first machine?", "left\r", "has no user", "root@left\r"),
    (
        "How should hapair log in to the second machine?",
        "root@left\r",
        "same machine as the first",
        "root@right:2222\r",
    ),
    ("Name of the pair", "My_Pair\r", "is not a cluster name", "web\r"),
    ("Which network carries DRBD", ZZ, NOTHING, "\r"),
    ("Which network is the second link", ZZ, NOTHING, "\r"),
    ("How are the disks of the virtual machines mirrored", ZZ, NOTHING, "\r"),
    ("Which device of left", "\x1b[B\x1b[B\r", "can't be used: mounted on /", "\x1b[A\r"),
    ("type its serial (S1)", "yes\r", "does not name this disk; it is S1", "S1\r"),
    ("Which device of right", ZZ, NOTHING, "\r"),
    ("How large should the new partition be", "10X\r", "no unit", "\r"),
    ("How can a machine that no longer responds", ZZ, NOTHING, "\r"),
    ("Address of the BMC of left", "10.1.0.1\r", "node's own address", "10.9.0.1\r"),
    ("User name for the BMC of left", "\r", "Type an answer", "admin\r"),
    ("Where should the passwords be kept", ZZ, NOTHING, "\r"),
    ("Password for the BMC of left", "\r", "Type it", "geheim\r"),
    ("Address of the BMC of right", "10.9.0.1\r", "other node's BMC", "10.9.0.2\r"),
    ("User name for the BMC of right", "administrator-of-right\r", "16 bytes", "\r"),
    ("Password for the BMC of right", "\r", "Type it", "geheim2\r"),
    ("What fences a node when a BMC does not answer", ZZ, NOTHING, "nothing\r"),
    ("The BMCs are the only way of fencing", "yes\r", "Type the word accept", "accept\r"),
    ("Which hypervisor runs", ZZ, NOTHING, "\r"),
    ("Which bridge should hapair create", ZZ, NOTHING, "\r"),
    ("Should hapair create a virtual machine", ZZ, NOTHING, "\r"),
    ("Name of the virtual machine", "left\r", "name of a node", "vm1\r"),
    ("What does vm1 start from", ZZ, NOTHING, "a tiny\r"),
    ("Memory of vm1", "1\r", "has no unit", "\r"),
    ("Virtual CPUs of vm1", "0\r", "is not a number of CPUs", "\r"),
    ("Size of the disk of vm1", "1G1\r", "is no unit", "\r"),
    ("Which bridge is vm1 connected to", ZZ, NOTHING, "\r"),
    ("Where should vm1 run", ZZ, NOTHING, "\r"),
    ("Another virtual machine", ZZ, NOTHING, "\r"),
    ("When does a silent machine count as lost", ZZ, NOTHING, "\r"),
    ("Do the machines have a UPS", ZZ, NOTHING, "\r"),
    ("How do you want to be told of problems", ZZ, NOTHING, "no\r"),
    ("Where should the VMs be backed up", ZZ, NOTHING, "no\r"),
    ("Should both machines serve a web page", ZZ, NOTHING, "\r"),
    ("In which file should the answers be saved", "/no/such/folder/x\r", "there is no folder", "\r"),
];

/// The questions that only arise for unknown machines, on which nothing can be detected.
pub(crate) const ODD_QUESTIONS: &[Question] = &[
    ("How should hapair log in to the first machine?", "left\r", "has no user", "admin@left\r"),
    ("Is this the host key of admin@left", ZZ, NOTHING, "yes\r"),
    ("Install your SSH key for root, through admin", ZZ, NOTHING, "\r"),
    ("How should hapair log in to the second machine?", "root@left\r", "same machine as the first", "root@right\r"),
    ("Is this the host key of root@right", ZZ, NOTHING, "y\r"),
    ("Which user logs in with a password", "admin@right\r", "without the machine", "admin\r"),
    ("Name of the first machine", "node_1\r", "has an underscore", "\r"),
    ("Name of the second machine", "node1\r", "also the name of the first node", "\r"),
    ("Name of the pair", "My_Pair\r", "is not a cluster name", "\r"),
    ("Address of node1 for DRBD", "fe80::1\r", "IPv6 address", "10.1.0.1\r"),
    ("Address of node2 for DRBD", "10.1.0.1\r", "is already used as", "10.1.0.2\r"),
    ("How are the disks of the virtual machines mirrored", ZZ, NOTHING, "\r"),
    ("No free device was found on node1", "/dev/drbd0\r", "own device", "/dev/sda3\r"),
    ("No free device was found on node2", "/dev/drbd0\r", "own device", "/dev/sda3\r"),
    ("How can a machine that no longer responds", ZZ, NOTHING, "another\r"),
    ("Name of the fence agent", "apc\r", "is not a fence agent", "fence_apc_snmp\r"),
    ("Agent parameters for switching off node1", "ip\r", "is not a parameter", "ip=10.9.0.1 plug=1\r"),
    ("Agent parameters for switching off node2", "passwd=x\r", "What you type here is visible", "ip=10.9.0.1 plug=2\r"),
    ("Which hypervisor runs", ZZ, NOTHING, "xen\r"),
    ("Should hapair create a virtual machine", ZZ, NOTHING, "\r"),
    ("Name of the virtual machine", "node1\r", "name of a node", "vm1\r"),
    ("What does vm1 start from", ZZ, NOTHING, "the disk image\r"),
    ("Where is the image?", "images/x\r", "does not say where the file is", "node2:/srv/x.img\r"),
    ("Memory of vm1", "1\r", "has no unit", "\r"),
    ("Virtual CPUs of vm1", "0\r", "is not a number of CPUs", "\r"),
    ("Size of the disk of vm1", "1G1\r", "is no unit", "\r"),
    ("Which bridge is vm1 connected to", ZZ, NOTHING, "br0\r"),
    ("Where should vm1 run", ZZ, NOTHING, "either\r"),
    ("Another virtual machine", ZZ, NOTHING, "no\r"),
    ("When does a silent machine count as lost", ZZ, NOTHING, "\r"),
    ("Do the machines have a UPS", ZZ, NOTHING, "\r"),
    ("How do you want to be told of problems", ZZ, NOTHING, "no\r"),
    ("Where should the VMs be backed up", ZZ, NOTHING, "no\r"),
    ("Should both machines serve a web page", ZZ, NOTHING, "\r"),
    ("In which file should the answers be saved", "/no/such/folder/x\r", "there is no folder", "\r"),
];

/// A text that only appears in the question's help.
pub(crate) fn help_marker(question: &str) -> &'static str {
    match question {
        "In which file should the answers be saved" => "mode 0600",
        question if question.contains("hapair log in to") => "agent",
        question if question.starts_with("Is this the host key") => "cloud-init",
        question if question.starts_with("Install your SSH key") || question.starts_with("Which user") => {
            "authorized_keys"
        }
        _ => "hapair explain",
    }
}

/// The keys that give the same answer when the question is repeated. A list starts at its default again.
pub(crate) fn once_more(right: &str) -> &str {
    if right.starts_with("\x1b[A") { "\x1b[B\r" } else { right }
}

/// The keys that show a question's help. At a password prompt, `?` is ordinary input until Enter is pressed.
pub(crate) fn explain(question: &str) -> &'static str {
    if question.starts_with("Password") { "?\r" } else { "?" }
}
