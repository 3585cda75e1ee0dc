//! Root's own SSH key on a node: created if there is none, never overwritten.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};

/// Root's SSH folder; if root's home is elsewhere, sshd would not look there either.
pub const SSH: &str = "/root/.ssh";

/// Derives the public key from the private key, because the `.pub` file may be missing or belong to another key. After
/// `config rotate-keys`, a dedicated key (`hapair_KIND`) is used for the peer.
const PUBLIC: &str = r#"key=$1/hapair_$2
[ -e "$key" ] || key=$1/id_$2
[ -e "$key" ] || exit 3
exec ssh-keygen -y -P '' -f "$key" </dev/null"#;

/// Creates the key atomically. The final step is a hard link, which never overwrites an existing key. `$1` folder, `$2`
/// comment, `$3` kind.
const MAKE: &str = r#"set -eu
umask 077
mkdir -p "$1"
key=$1/id_$3
new=$1/.id_$3.hapair-new
[ ! -e "$key" ] || exit 0
rm -f "$new" "$new.pub"
ssh-keygen -q -t "$3" -N '' -C "$2" -f "$new" </dev/null
sync "$new" "$new.pub"
if [ -e "$key.pub" ]; then
    mv "$key.pub" "$key.pub.without-private-key"
fi
mv "$new.pub" "$key.pub"
ln "$new" "$key"
rm -f "$new"
sync "$1""#;

/// Root's key.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SshKey {
    /// Comment in a new key.
    #[serde(default = "comment")]
    pub comment: String,
    /// `ed25519`, or `rsa` where OpenSSH is older than 6.5.
    #[serde(default = "kind")]
    pub kind: String,
}

/// The kind of key that the platform's OpenSSH supports.
pub(super) fn kind() -> String {
    "{{ platform.ssh.key }}".to_owned()
}

fn comment() -> String {
    "root@{{ node.name }}".to_owned()
}

/// The read that prints root's public key: exit code 3 if there is no key.
pub fn public_key_read(kind: &str) -> Cmd {
    Cmd::read_sh(PUBLIC, [SSH, kind])
}

impl Act for SshKey {
    fn title(&self) -> String {
        "create an SSH key for root".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![public_key_read(&self.kind)]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let output = seen.only(at);
        let key = format!("{SSH}/id_{}", self.kind);
        match output.code {
            0 if output.line().starts_with(&format!("ssh-{} ", self.kind)) => State::Satisfied,
            3 => State::drift(format!("create an SSH key for root: {key}")),
            126 | 127 => State::Unknown("ssh-keygen is not installed".to_owned()),
            _ => State::preflight(
                format!(
                    "root has a key {key} that can't be used without a prompt: {}",
                    output.errors().lines().last().unwrap_or_default().trim()
                ),
                format!(
                    "remove its passphrase (ssh-keygen -p -f {key}), or move the key away: nobody can type a passphrase during live migration"
                ),
            ),
        }
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(format!("Root's own key {SSH}/id_{} stays on each node; the other node no longer accepts it.", self.kind))
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![WriteCommand::new(at, Cmd::write_sh(MAKE, [SSH, &self.comment, &self.kind]))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(code: i32, stdout: &str, stderr: &str) -> State {
        let outputs = [Output { code, stdout: stdout.as_bytes().to_vec(), stderr: stderr.as_bytes().to_vec() }];
        let key = SshKey { comment: "root@node1".to_owned(), kind: "ed25519".to_owned() };
        key.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn a_key_is_created_only_if_there_is_none() {
        assert_eq!(judge(0, "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI root@node1\n", ""), State::Satisfied);
        assert_eq!(judge(3, "", ""), State::drift("create an SSH key for root: /root/.ssh/id_ed25519"));
        // As printed by OpenSSH 9.2.
        let locked = "Load key \"/root/.ssh/id_ed25519\": incorrect passphrase supplied to decrypt private key\n";
        let State::Refused(refusal) = judge(255, "", locked) else { panic!("not refused") };
        assert!(refusal.what.contains("incorrect passphrase"));
    }
}
