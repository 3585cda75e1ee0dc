//! The wizard's questions as test data, with invalid and valid answers.

/// Input that matches no item of a list, and the resulting error message.
pub(crate) const ZZ: &str = "zz\r";
pub(crate) const NOTHING: &str = "Nothing in this list begins with `zz`";

/// The last question of `hapair ask`, and the menu that its choice "Change a setting" opens.
pub(crate) const SAVE: &str = "Save the answers?";
pub(crate) const MENU: &str = "Which setting do you want to change?";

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
    ("Which device of left", "\x1b[B\x1b[B\r", "can't be used: mounted on /", "\x1b[A\r"),
    ("type its serial (S1)", "yes\r", "does not name this disk; it is S1", "S1\r"),
    ("Which device of right", ZZ, NOTHING, "\r"),
    ("Addresses of the BMCs of left and right", "10.1.0.1\r", "node's own address", "10.9.0.1\r"),
    ("Address of the BMC of right", "10.9.0.1\r", "other node's BMC", "10.9.0.2\r"),
    ("User name for the BMCs", "administrator-of-right\r", "16 bytes", "admin\r"),
    ("Password for the BMCs", "\r", "Type it", "geheim\r"),
    ("Login to a witness", "yes\r", "or the word accept", "accept\r"),
    ("Where should alerts go", "\r", "Type an answer", "none\r"),
    ("Where should the VMs be backed up", "\r", "Type an answer", "none\r"),
    (SAVE, ZZ, NOTHING, "\r"),
];

/// The questions that only arise for unknown machines, on which nothing can be detected.
pub(crate) const ODD_QUESTIONS: &[Question] = &[
    ("How should hapair log in to the first machine?", "left\r", "has no user", "admin@left\r"),
    ("Is this the host key of admin@left", ZZ, NOTHING, "yes\r"),
    ("Install your SSH key for root, through admin", ZZ, NOTHING, "\r"),
    ("How should hapair log in to the second machine?", "root@left\r", "same machine as the first", "root@right\r"),
    ("Is this the host key of root@right", ZZ, NOTHING, "y\r"),
    ("Which user logs in with a password", "admin@right\r", "without the machine", "admin\r"),
    ("Address of node1 for DRBD", "fe80::1\r", "IPv6 address", "10.1.0.1\r"),
    ("Address of node2 for DRBD", "10.1.0.1\r", "is already used as", "10.1.0.2\r"),
    ("No free device was found on node1", "/dev/drbd0\r", "own device", "/dev/sda3\r"),
    ("No free device was found on node2", "/dev/drbd0\r", "own device", "/dev/sda3\r"),
    ("Addresses of the BMCs", "a b c\r", "Type two addresses", "none\r"),
    ("How can a machine that no longer responds", ZZ, NOTHING, "a fence\r"),
    ("Name of the fence agent", "apc\r", "is not a fence agent", "fence_apc_snmp\r"),
    ("Agent parameters for switching off node1", "ip\r", "is not a parameter", "ip=10.9.0.1 plug=1\r"),
    ("Agent parameters for switching off node2", "passwd=x\r", "What you type here is visible", "ip=10.9.0.1 plug=2\r"),
    ("Where should alerts go", "\r", "Type an answer", "none\r"),
    ("Where should the VMs be backed up", "\r", "Type an answer", "none\r"),
    (SAVE, ZZ, NOTHING, "\r"),
];

/// Settings of ordinary machines: the first letters of each in the review's menu, and its question.
pub(crate) const SETTINGS: &[(&str, Question)] = &[
    ("Name of the pair", ("Enter for pair", "My_Pair\r", "is not a cluster name", "web\r")),
    ("Link for", ("Which network carries DRBD", ZZ, NOTHING, "\r")),
    ("Size of", ("How large should the new partition be", "10X\r", "no unit", "\r")),
    ("Name of VM", ("Name of the virtual machine", "left\r", "name of a node", "vm1\r")),
    ("Source of", ("What does vm1 start from", ZZ, NOTHING, "a tiny\r")),
    ("Memory of", ("Enter for 256M", "1\r", "has no unit", "512M\r")),
    ("Web page", ("Should both machines serve a web page", ZZ, NOTHING, "no\r")),
    (
        "Answers file",
        ("In which file should the answers be saved", "/no/such/folder/x\r", "there is no folder", "web.yaml\r"),
    ),
];

/// A text that only appears in the question's help.
pub(crate) fn help_marker(question: &str) -> &'static str {
    match question {
        SAVE | "In which file should the answers be saved" => "mode 0600",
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
