//! Tells what stays readable on a node whose pools are encrypted.

use crate::answers::Answers;
use crate::diagnosis::preflight::Finding;
use crate::node::{Cmd, Pair};

/// Prints `system` and `swap` for whichever of the two has no dm-crypt device below it.
const READABLE: &str = r#"
is_plain() { ! lsblk -nsro TYPE "$1" | grep -qx crypt; }
! is_plain "$(findmnt -nvo SOURCE -T /etc)" || echo system
for area in $(sed '1d; s/ .*//; /zram/d' /proc/swaps); do
	[ -b "$area" ] || area=$(findmnt -nvo SOURCE -T "$area")
	! is_plain "$area" || echo swap
done
"#;

pub(super) fn warnings(answers: &Answers, pair: &Pair) -> Vec<Finding> {
    let mut found = Vec::new();
    for (_, node) in pair.present().filter(|_| answers.encryption.is_some()) {
        let text = node.exec(&Cmd::read_sh(READABLE, [""; 0])).map(|output| output.text()).unwrap_or_default();
        let mut warn =
            |what: &str, next| found.push(Finding::warning("readable", Some(&node.name), what.to_owned(), next));
        if text.contains("system") {
            warn(
                "its system disk is not encrypted, and holds the passwords of the BMCs and the backups, the cluster's keys, and uploaded images",
                "wipe that disk before it leaves the building; if it is lost, change those passwords and run hapair config rotate-keys",
            );
        }
        if text.contains("swap") {
            warn(
                "its swap space is not encrypted, and may hold parts of the guests' memory",
                "run swapoff -a, and remove the swap from /etc/fstab",
            );
        }
    }
    found
}
