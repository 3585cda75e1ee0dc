//! A node whose system disk is locked. The node waits in its initramfs, where an SSH server accepts nothing but the recovery key.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::SCRIPT;
use super::answers::{UNLOCK_PORT, boot_interface, tang_url};
use crate::answers::{Answers, Secret};
use crate::command::print_message;
use crate::node::process::Process;
use crate::node::target::{Target, option_path};
use crate::node::{At, Cmd, Pair, host_key, live};
use crate::run::failure::{failed, refused};
use crate::run::setup::Setup;
use crate::run::{atomic, state};

/// How long a node may take from being unlocked to accepting a login.
const BOOT_LIMIT: Duration = Duration::from_secs(600);

fn accepts_connections(address: SocketAddr) -> bool {
    TcpStream::connect_timeout(&address, Duration::from_secs(2)).is_ok()
}

/// The address at which a node waits for the recovery key, if it does.
pub(super) fn waiting_at(answers: &Answers, at: At) -> Option<Ipv4Addr> {
    let address = answers.encryption.as_ref().and(boot_interface(answers, at))?.address;
    accepts_connections((address, UNLOCK_PORT).into()).then_some(address)
}

/// Why a node that waits has not unlocked itself, as far as this machine can tell.
pub(super) fn cause(answers: &Answers) -> String {
    let url = tang_url(answers);
    let is_silent = !url.is_empty()
        && !Process::new(["curl", "-fs", "--noproxy", "*", "--max-time", "5", &format!("{url}/adv")]).output().ok();
    if is_silent {
        format!("the Tang server {url} does not answer")
    } else {
        "its TPM was cleared or is off, or it does not get its key from the Tang server".to_owned()
    }
}

fn known_hosts(setup: &Setup, at: At) -> PathBuf {
    setup.state.join(format!("unlock-key-{}", setup.answers.names()[at]))
}

/// Stores the host key of a node's initramfs in the state folder. `read` prints that key on the node `source`.
fn note_host_key(setup: &Setup, pair: &Pair, at: At, source: At, read: &Cmd) -> Result<()> {
    let key = pair.at(source).exec(read).map(|output| output.line()).unwrap_or_default();
    if let Some(own) = boot_interface(&setup.answers, at).filter(|_| key.starts_with("ssh-ed25519 ")) {
        let line = format!("{} {key}\n", host_key::listed_name(&own.address.to_string(), UNLOCK_PORT));
        state::make(&setup.state)?;
        atomic::write(&known_hosts(setup, at), line.as_bytes(), 0o600)?;
    }
    Ok(())
}

/// Notes the host keys while the nodes run, because both may be locked when the keys are needed.
pub(super) fn note_host_keys(setup: &Setup) -> Result<()> {
    let is_encrypted = setup.answers.encryption.is_some() && setup.answers.system.is_some();
    let Some(pair) = is_encrypted.then(|| setup.connect(false).ok()).flatten() else { return Ok(()) };
    pair.present().try_for_each(|(at, _)| note_host_key(setup, &pair, at, at, &Cmd::read([SCRIPT, "host-key"])))
}

/// Unlocks the system disk of a node that waits at `address`, and waits until the node has booted.
pub(super) fn unlock(setup: &Setup, at: At, address: Ipv4Addr, key: &Secret) -> Result<()> {
    let node = &setup.answers.nodes[at];
    let pair = setup.connect_available(false)?;
    note_host_key(setup, &pair, at, at.peer(), &Cmd::read(["cat", "/etc/hapair/peer-unlock-key"]))?;
    let (file, at_console) = (known_hosts(setup, at), "type the recovery key, with its hyphens, at the node's console");
    let unknown =
        "its system disk is locked, and neither this machine nor its peer knows the host key of its initramfs";
    ensure!(file.exists(), refused(Some(&node.name), unknown.to_owned(), at_console));
    let usual = setup.target(node).context("this machine is not locked")?;
    let target = Target { user: "root".to_owned(), host: address.to_string(), port: Some(UNLOCK_PORT), ..usual };
    let known = format!("UserKnownHostsFile={}", option_path(&file));
    let words = live::ssh(&target, &[&known, "StrictHostKeyChecking=yes", "BatchMode=yes"], "cryptroot-unlock");
    let output = Process::new(words).output_with(key.reveal().as_bytes());
    // The node ends the connection as soon as it goes on booting.
    if !output.ok() && waiting_at(&setup.answers, at).is_some() {
        let what = format!("its system disk stays locked: {}", output.errors().trim());
        return Err(failed(Some(&node.name), what, &format!("check the key, and try again; or {at_console}")).into());
    }
    print_message(&format!("The system disk of {} is unlocked; waiting for the node to boot.", node.name));
    let began = Instant::now();
    while setup.try_logins()?[at].is_some() && began.elapsed() < BOOT_LIMIT {
        std::thread::sleep(Duration::from_secs(6));
    }
    Ok(())
}
