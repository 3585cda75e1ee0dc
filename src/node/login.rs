//! The first login. ssh asks the user for key and password directly, on the real terminal.

// These processes are not commands on a node: ssh, su and sudo ask the user for the passwords, so hapair never sees them.
#![allow(clippy::disallowed_methods)]

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, bail};

use super::quote;
use super::target::{Target, option_path};

/// Runs the script `$1` as root, with the argument `$2`. Debian's installer gives its user sudo only if root has no password.
const AS_ROOT: &str = r#"
if command -v sudo >/dev/null && id -nG | grep -qwE 'sudo|admin|wheel'; then exec sudo -k sh -c "$1" sh "$2"; fi
echo "su asks for the password of root."
su -s /bin/sh -c "$1" root sh "$2"
ended=$?
[ $ended = 1 ] && command -v sudo >/dev/null || exit $ended
exec sudo -k sh -c "$1" sh "$2"
"#;

/// Adds the key `$1` to root's authorized_keys.
const ADD_KEY: &str = r#"
if /usr/sbin/sshd -T 2>/dev/null | grep -qixE 'permitrootlogin (no|forced-commands-only)'; then exit 21; fi
umask 077
keys=/root/.ssh/authorized_keys
mkdir -p /root/.ssh && touch $keys || exit 22
grep -qxF "$1" $keys || { [ -z "$(tail -c 1 $keys)" ] || echo; printf '%s\n' "$1"; } >>$keys && sync $keys || exit 22
"#;

/// The suffix of a line that hapair added to root's authorized_keys.
pub const MARK: &str = " added-by-hapair";

/// The user's own public keys, where ssh-copy-id looks for them.
pub fn public_keys() -> Vec<PathBuf> {
    let Some(home) = std::env::home_dir() else { return Vec::new() };
    ["ed25519", "ecdsa", "rsa"]
        .iter()
        .map(|kind| home.join(format!(".ssh/id_{kind}.pub")))
        .filter(|path| path.is_file())
        .collect()
}

/// Whether there is a key to copy: one that was named, one in the usual place, or one in an agent.
pub fn has_key(target: &Target) -> bool {
    let in_agent = || Command::new("ssh-add").arg("-L").output().is_ok_and(|output| output.status.success());
    target.key.is_some() || !public_keys().is_empty() || in_agent()
}

/// Creates a key in the usual place. It has no passphrase, because nobody could type one during an install.
pub fn make_key() -> Result<PathBuf> {
    let home = std::env::var_os("HOME").map(PathBuf::from).context("can't create an SSH key: HOME is not set")?;
    let path = home.join(".ssh/id_ed25519");
    std::fs::create_dir_all(home.join(".ssh")).context("creating ~/.ssh")?;
    let status = Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(&path).status();
    if !status.context("running ssh-keygen")?.success() {
        bail!("ssh-keygen did not create a key");
    }
    Ok(path)
}

/// Copies the user's key with ssh-copy-id, which talks to the user directly. The host key must already be known.
pub fn copy_key(target: &Target) -> Result<()> {
    let mut command = Command::new("ssh-copy-id");
    if let Some(key) = target.key.clone().or_else(|| public_keys().into_iter().next()) {
        command.arg("-i").arg(key);
    }
    let status = with_target(&mut command, target).status();
    if !status.context("running ssh-copy-id (package openssh-client)")?.success() {
        bail!("ssh-copy-id did not copy the key");
    }
    Ok(())
}

/// Logs in as the target's user, becomes root with su or sudo, and adds the key to root's authorized_keys. Nothing else
/// is left on the machine.
pub fn copy_key_to_root(target: &Target) -> Result<()> {
    let (Target { user, host, .. }, key) = (target, public_key(target)? + MARK);
    let mut command = Command::new("ssh");
    command.args(["-t", "-o", "ControlPath=none", "-o", "LogLevel=ERROR"]);
    // Keep standard output free, because another program may parse it.
    command.stdout(std::io::stderr());
    if let Some(key) = &target.key {
        command.arg("-i").arg(key);
    }
    let line = quote::for_any_shell(&["sh", "-c", AS_ROOT, "sh", ADD_KEY, &key].map(str::to_owned));
    match with_target(&mut command, target).arg(line).status().context("running ssh (package openssh-client)")?.code() {
        Some(0) => Ok(()),
        Some(21) => bail!(
            "The sshd of {host} lets root in not even with a key (PermitRootLogin), so nothing was changed. \
             Set that to prohibit-password, or give {user} sudo without a password"
        ),
        Some(22) => bail!("/root/.ssh/authorized_keys can't be written on {host}"),
        Some(255) | None => bail!("{user} could not log in to {host}; check the name and the password"),
        Some(_) => bail!("{user} could not become root on {host}; su wants root's password, and sudo that of {user}"),
    }
}

/// The key that hapair will log in with, as one line.
pub(super) fn public_key(target: &Target) -> Result<String> {
    let printed = |command: &mut Command| {
        command.output().ok().filter(|it| it.status.success()).and_then(|it| String::from_utf8(it.stdout).ok())
    };
    let text = match &target.key {
        Some(key) => std::fs::read_to_string(format!("{}.pub", key.display()))
            .ok()
            .or_else(|| printed(Command::new("ssh-keygen").arg("-yf").arg(key))),
        // A key in the agent is unlocked already.
        None => {
            printed(Command::new("ssh-add").arg("-L")).or_else(|| std::fs::read_to_string(public_keys().first()?).ok())
        }
    };
    let line =
        text.as_deref().and_then(|text| text.lines().next()).map(str::trim).filter(|line| line.contains(" AAAA"));
    line.map(str::to_owned).context("Your public SSH key can't be read; name the key with --identity")
}

/// Adds the options that ssh and ssh-copy-id share, and the login.
fn with_target<'a>(command: &'a mut Command, target: &Target) -> &'a mut Command {
    if let Some(file) = &target.config_file {
        command.arg("-F").arg(file);
    }
    let known = format!("UserKnownHostsFile={}", option_path(&target.known_hosts));
    command.args(["-o", &known, "-o", "StrictHostKeyChecking=yes"]);
    if let Some(port) = target.port {
        command.args(["-p", &port.to_string()]);
    }
    command.arg(format!("{}@{}", target.user, target.host))
}
