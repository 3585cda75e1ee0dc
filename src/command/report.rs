//! `hapair report`: collects diagnostics for support in one file. The content comes from an allowlist, because the CIB
//! and Pacemaker's logs contain the BMCs' passwords.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use anyhow::{Context as _, Result};

use super::{print, print_message};
use crate::exit::WrongUsage;
use crate::node::{At, Cmd, Output, child};
use crate::plan::action::own_program::BUILD;
use crate::run::setup::Setup;

/// The default number of days of events in a report.
pub const DAYS: u16 = 30;

const NODE_QUERIES: [(&str, &str); 10] = [
    ("system", "uname -a; cat /etc/debian_version /proc/uptime; date; free -m; df -hl -x tmpfs -x devtmpfs"),
    (
        "packages",
        "dpkg-query -W corosync pacemaker drbd-utils lvm2 libvirt-daemon qemu-system-x86 'xen-hypervisor-*' restic 2>/dev/null",
    ),
    ("failed units", "systemctl --failed --plain --no-legend"),
    ("addresses", "ip -brief address"),
    ("links", "corosync-cfgtool -s; corosync-quorumtool -s"),
    ("resources", "crm_mon -1 --inactive --failcounts"),
    ("constraints", "cibadmin -Q -o constraints"),
    ("DRBD", "cat /proc/drbd /proc/mdstat"),
    ("volumes", "lvs -a"),
    ("the kernel on DRBD", "journalctl -q -o short-iso _TRANSPORT=kernel --grep 'drbd|thin' -n 300"),
];

/// Writes the report, and prints its path. A failed query of a node is noted in the report. Fails with exit code 2 if
/// the file exists or can't be created.
pub fn run(setup: &Setup, out: Option<PathBuf>, days: u16) -> Result<()> {
    let path = out.unwrap_or_else(|| file_name(setup).into());
    let mut file =
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(|why| {
            WrongUsage(format!("{} can't be created: {why}; name a new file with --out", path.display()))
        })?;
    file.write_all(text(setup, days)?.as_bytes()).with_context(|| format!("writing {}", path.display()))?;
    print_message(
        "It has no password and no key, but the names and addresses of your machines. Read it before you pass it on.",
    );
    print(&format!("{}\n", path.display()))
}

/// The default file name, which contains the current time.
pub fn file_name(setup: &Setup) -> String {
    format!("hapair-report-{}-{}.txt", setup.answers.cluster, jiff::Zoned::now().strftime("%Y%m%d-%H%M%S"))
}

/// Builds the report, with the events of the last `days` days. Fails if hapair can't start itself as a child process.
pub fn text(setup: &Setup, days: u16) -> Result<String> {
    let (cluster, now, options) = (&setup.answers.cluster, jiff::Zoned::now(), &setup.config()?.options);
    let mut text = format!("The pair {cluster} on {}, by hapair {BUILD}\n", now.strftime("%Y-%m-%d %H:%M:%S %Z"));
    let mut add = |title: &str, content: &str| text.extend(["\n===== ", title, "\n\n", content.trim_end(), "\n"]);
    let both = |output: &Output| output.text() + &output.errors();
    for command in ["status --health", &format!("events --days {days}"), "config show", "config history"] {
        let words: Vec<String> = command.split(' ').map(str::to_owned).chain(options.iter().cloned()).collect();
        add(&format!("hapair {command}"), &both(&child::output(&words, "")?));
    }
    let pair = setup.connect_available_read_only()?;
    let reads = NODE_QUERIES.map(|(title, script)| (title, Cmd::read_sh(script, [""; 0]))).to_vec();
    for (node, reply) in setup.answers.names().into_iter().zip(At::both(|at| pair.at(at).read_named(reads.clone()))) {
        match reply {
            Ok(outputs) => {
                for (title, _) in NODE_QUERIES {
                    add(&format!("{node}: {title}"), &both(&outputs[title]));
                }
            }
            Err(lost) => add(node, &lost.to_string()),
        }
    }
    // Mask the secrets of all revisions: a fence agent may have quoted its parameters, even under an earlier revision.
    let mut words = setup.config()?.document.secret_words();
    words.extend(setup.read_store(true)?.history().iter().flat_map(|it| it.document().secret_words()));
    words.sort_by(|a, b| (b.len(), b).cmp(&(a.len(), a)));
    words.dedup();
    for word in words.iter().filter(|word| word.len() >= 4) {
        text = text.replace(word, "********");
    }
    Ok(text)
}
