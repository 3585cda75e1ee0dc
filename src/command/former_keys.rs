//! Revokes the SSH keys of a node's former machines.
//!
//! A key in root's `authorized_keys` belongs to a node if its comment is `root@NODE`, or if hapair added the line. If
//! the node no longer has such a key, the key is on a machine or a disk that has left the pair.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use sha2::{Digest as _, Sha256};

use super::print_message;
use crate::features;
use crate::node::{At, Cmd, Node, Output};
use crate::plan::action::file::backup_name;
use crate::run::failure::{failed, unreachable};
use crate::run::setup::Setup;

pub(crate) const AUTHORIZED: &str = "/root/.ssh/authorized_keys";
const SCRIPT: &str = include_str!("former_keys.sh");

/// What is known of a node's keys.
pub(crate) struct FormerKeys<'a> {
    pub(crate) node: &'a str,
    /// The keys that the node still has.
    held: &'a str,
    /// The former keys in the peer's file.
    on_peer: &'a BTreeSet<&'a str>,
}

impl FormerKeys<'_> {
    /// The former keys in the `authorized_keys` of another machine.
    pub(crate) fn among<'a>(&'a self, authorized: &'a str) -> BTreeSet<&'a str> {
        let mut keys = former_keys(authorized, "", self.node, self.held);
        keys.extend(self.on_peer.iter().filter(|key| authorized.contains(**key)));
        keys
    }
}

pub(crate) fn content(path: &str) -> Cmd {
    Cmd::read_sh(&format!("{SCRIPT}\ncontent \"$1\""), [path])
}

pub(crate) fn removal(keys: &BTreeSet<&str>) -> Cmd {
    Cmd::write_sh(&format!("{SCRIPT}\nremove \"$@\""), [AUTHORIZED].into_iter().chain(keys.iter().copied()))
}

/// Removes a node's former keys from its peer, and from the machines of the features.
pub(super) fn revoke(setup: &Setup, at: At) -> Result<()> {
    let pair = setup.connect(true)?;
    let (own, peer) = (pair.at(at), pair.at(at.peer()));
    let output = |node: &Node, cmd: &Cmd| checked(&node.name, &exec(node, cmd)?);
    let on_peer = output(peer, &content(AUTHORIZED))?;
    let written = output(peer, &content(&format!("/var/lib/hapair/written/{}", backup_name(AUTHORIZED))))?;
    let held = output(own, &Cmd::read_sh(&format!("{SCRIPT}\nheld /root/.ssh"), [""; 0]))?;
    let former = former_keys(&on_peer, &written, &own.name, &held);
    // Clean the peer last: a key with a different comment can be attributed to the node only through the peer's file.
    for feature in features::ALL {
        (feature.revoke_keys)(&setup.answers, &pair, &FormerKeys { node: &own.name, held: &held, on_peer: &former })?;
    }
    if !former.is_empty() {
        output(peer, &removal(&former))?;
        print_message(&format!("{} no longer accepts the former SSH keys of {}.", peer.name, own.name));
    }
    Ok(())
}

pub(crate) fn exec(node: &Node, cmd: &Cmd) -> Result<Output> {
    Ok(node.exec(cmd).map_err(|lost| unreachable(&node.name, &lost))?)
}

/// The text of a command that has run on the machine `name`.
pub(crate) fn checked(name: &str, output: &Output) -> Result<String> {
    let what = format!("former SSH keys can't be revoked: {}", output.errors().trim());
    ensure!(output.ok(), failed(Some(name), what, "correct that, and run the same command again"));
    Ok(output.text())
}

/// Returns the Base64 keys of `node` that are in `authorized` but not in `held`. `written` contains the checksum of
/// each version of the file that hapair has written. Each such version ended with the key that hapair added, which
/// identifies keys added by releases that preserved the key's original comment.
fn former_keys<'a>(authorized: &'a str, written: &str, node: &str, held: &str) -> BTreeSet<&'a str> {
    let (comment, mut so_far) = (format!("root@{node}"), Sha256::new());
    let lines = authorized.split_inclusive('\n').filter(|line| {
        so_far.update(line);
        let sum = format!("{:x}", so_far.clone().finalize());
        let is_its = line.split_whitespace().next_back() == Some(&comment) || written.lines().any(|it| it == sum);
        is_its && !line.trim_start().starts_with('#')
    });
    // A key starts with the four-byte length of its type name, which is "AAAA" in Base64.
    let keys = lines.filter_map(|line| line.split_whitespace().find(|word| word.starts_with("AAAA")));
    keys.filter(|key| !held.split_whitespace().any(|word| word == *key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::{Transport as _, local::Local};

    #[test]
    fn only_keys_of_the_node_that_it_no_longer_has_are_former_ones() {
        let installed = "ssh-rsa AAAAadmin ann@laptop\nssh-ed25519 AAAAfirst root@debian\n";
        let written = format!("{:x}\n", Sha256::digest(installed));
        let all = format!(
            "{installed}ssh-ed25519 AAAAlater bob@desk\nfrom=\"10.0.0.2\" ssh-ed25519 AAAArotated root@node2\r\n\
             # ssh-ed25519 AAAAnote root@node2\nssh-ed25519 AAAAother root@node20\nssh-ed25519 AAAAnew root@node2"
        );
        let former = |written: &str, held: &str| Vec::from_iter(former_keys(&all, written, "node2", held)).join(" ");
        assert_eq!(former(&written, "ssh-ed25519 AAAAnew root@node2\n"), "AAAAfirst AAAArotated");
        assert_eq!(former("", ""), "AAAAnew AAAArotated");
        assert_eq!(former(&written, "a AAAAnew\na AAAAfirst\na AAAArotated\n"), "");
    }

    #[test]
    fn the_other_lines_and_a_link_to_the_file_stay() {
        let folder = tempfile::tempdir().unwrap();
        let (file, link) = (folder.path().join("file"), folder.path().join("link"));
        std::fs::write(&file, "a AAAAold/+ x\nb AAAAkept y\nc AAAAolder z\n").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        let remove = |keys: &str| {
            let cmd = Cmd::write_sh(&format!("{SCRIPT}\nremove \"$1\" {keys}"), [link.to_str().unwrap()]);
            assert!(Local::new().exec(&cmd).unwrap().ok() && link.is_symlink());
            std::fs::read_to_string(&file).unwrap()
        };
        assert_eq!(remove("AAAAold/+ AAAAolder"), "b AAAAkept y\n");
        assert_eq!(remove("AAAAkept"), "");
    }
}
