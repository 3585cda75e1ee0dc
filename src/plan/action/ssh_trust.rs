//! Root of each node may log in to the other, and knows the other's host keys.
//!
//! Keys are appended; no other line of these files changes. The host keys are read from each node itself, over the
//! connection that is already trusted, so that nobody in between can insert their own.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::file::whole::reads;
use super::file::{backup_name, edit};
use super::ssh_key::{SSH, kind, public_key_read};
use super::undoing::UndoContext;
use super::{Act, ByHand, NodeValue, ProbeOutputs, State, WriteCommand, output_of};
use crate::node::{At, Cmd, Output};

/// Prints the line numbers of the hashed entries for these names, which only ssh-keygen can identify. `$1` known_hosts,
/// the rest: names.
const HASHED: &str = r#"file=$1
shift
grep -qs '^|' "$file" || exit 0
for name; do
    ssh-keygen -F "$name" -f "$file"
done | sed -n 's/^# Host .* found: line \([0-9]*\).*/\1/p'"#;

/// The node's own host keys.
const HOST_KEYS: &str = "cat /etc/ssh/ssh_host_*_key.pub";

/// These two scripts print the wanted content of authorized_keys and known_hosts. `authorizes` and `knows` check
/// whether the files already have that content.
const AUTHORIZE: &str = include_str!("ssh_trust/authorize.sh");
const KNOW: &str = include_str!("ssh_trust/know.sh");

/// Keys exchanged both ways.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SshTrust {
    /// Names of both nodes.
    pub nodes: [String; 2],
    /// The addresses of both nodes.
    pub addresses: [String; 2],
    /// Kind of root's key.
    #[serde(default = "kind")]
    pub kind: String,
}

/// The SSH keys and files of one node.
struct SshState {
    /// Root's public key.
    key: String,
    folder_mode: Option<String>,
    file_mode: Option<String>,
    authorized: String,
    known: String,
    /// Numbers of the hashed lines that are for the peer, counted from 1.
    hashed: BTreeSet<usize>,
    /// The node's host keys, one per line.
    host_keys: String,
}

impl SshTrust {
    fn peer_names(&self, at: At) -> [&str; 2] {
        [&self.nodes[at.peer()], &self.addresses[at.peer()]]
    }

    fn ssh_state(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<SshState> {
        let [key, hashed, host_keys, folder, file, authorized, known] = seen.of(at);
        let (name, host_keys) = (&self.nodes[at], host_keys.line());
        ensure!(key.ok(), "root of {name} has no key yet");
        ensure!(!host_keys.is_empty(), "{name} has no host keys in /etc/ssh");
        let mode = |stat: &Output| stat.line().split_whitespace().next().map(str::to_owned);
        Ok(SshState {
            key: key.line(),
            hashed: hashed.text().lines().filter_map(|line| line.parse().ok()).collect(),
            host_keys,
            folder_mode: mode(folder),
            file_mode: mode(file),
            authorized: authorized.text(),
            known: known.text(),
        })
    }

    /// The write commands that a node still needs, each with its reason.
    fn missing(&self, at: At, own: &SshState, peer: &SshState) -> Vec<(String, WriteCommand)> {
        let (name, peer_name) = (&self.nodes[at], &self.nodes[at.peer()]);
        let mut missing = Vec::new();
        let mut order = |why: String, cmd| missing.push((format!("{name}: {why}"), WriteCommand::new(at, cmd)));
        if own.folder_mode.as_deref() != Some("700") {
            let make = Cmd::write(["install", "-d", "-m", "0700", "-o", "root", "-g", "root", SSH]);
            order(format!("make {SSH} private"), make);
        }
        let path = format!("{SSH}/authorized_keys");
        if !authorizes(&own.authorized, &peer.key) {
            order(
                format!("authorise root of {peer_name}"),
                edit(&path, AUTHORIZE, &[&peer.key, &format!("root@{peer_name}")]),
            );
        }
        if own.file_mode.as_deref() != Some("600") {
            order(format!("make {path} private"), Cmd::write(["chmod", "0600", &path]));
        }
        let names = self.peer_names(at);
        if !knows(&own.known, &names, &own.hashed, &peer.host_keys) {
            let cmd = edit(&format!("{SSH}/known_hosts"), KNOW, &[&peer.host_keys, names[0], names[1]]);
            order(format!("add the host keys of {peer_name}"), cmd);
        }
        missing
    }

    fn all(&self, seen: &ProbeOutputs<'_>) -> Result<Vec<(String, WriteCommand)>> {
        let (first, second) = (self.ssh_state(At::First, seen)?, self.ssh_state(At::Second, seen)?);
        Ok([self.missing(At::First, &first, &second), self.missing(At::Second, &second, &first)].concat())
    }
}

/// The key itself, between its kind and its comment.
fn body(key: &str) -> Option<&str> {
    key.split_whitespace().nth(1)
}

/// Whether authorized_keys has this key, with or without options.
fn authorizes(text: &str, key: &str) -> bool {
    let mut words = text.lines().filter(|line| !line.trim_start().starts_with('#')).flat_map(str::split_whitespace);
    body(key).is_none_or(|body| words.any(|word| word == body))
}

/// Whether known_hosts has these keys for these names, and no other (stale) keys for them. Lines for other hosts and
/// lines with a marker are ignored. `hashed`: the numbers of the hashed lines that ssh-keygen found for the names.
fn knows(text: &str, names: &[&str], hashed: &BTreeSet<usize>, keys: &str) -> bool {
    let keys: Vec<&str> = keys.lines().filter_map(body).collect();
    let mut there: BTreeSet<(&str, &str)> = BTreeSet::new();
    let mut good_hashed: Vec<&str> = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let mut words = line.split_whitespace();
        let (hosts, body) = (words.next().unwrap_or_default(), words.nth(1).unwrap_or_default());
        let ours: Vec<&str> = hosts.split(',').filter(|host| names.contains(host)).collect();
        // A hashed line does not reveal which of the names it is for.
        let is_hashed = hosts.starts_with('|') && hashed.contains(&(index + 1));
        if (is_hashed || !ours.is_empty()) && !keys.contains(&body) {
            return false;
        }
        good_hashed.extend(is_hashed.then_some(body));
        there.extend(ours.into_iter().map(|host| (host, body)));
    }
    keys.iter().all(|key| {
        // Assume that two hashed lines with the same key cover both names.
        good_hashed.iter().filter(|body| *body == key).count() >= names.len()
            || names.iter().all(|name| there.contains(&(*name, *key)))
    })
}

impl Act for SshTrust {
    fn title(&self) -> String {
        format!("let root of {} log in to the other node without a prompt", self.nodes.join(" and "))
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let known_hosts = format!("{SSH}/known_hosts");
        let [folder, _] = reads(SSH);
        let [file, authorized] = reads(&format!("{SSH}/authorized_keys"));
        let [_, known] = reads(&known_hosts);
        let names = self.peer_names(at);
        vec![
            public_key_read(&self.kind),
            Cmd::read_sh(HASHED, [known_hosts.as_str(), names[0], names[1]]),
            Cmd::read_sh(HOST_KEYS, [""; 0]),
            folder,
            file,
            authorized,
            known,
        ]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        match self.all(seen) {
            Ok(missing) if missing.is_empty() => State::Satisfied,
            Ok(missing) => {
                let why: Vec<String> = missing.into_iter().map(|(why, _)| why).collect();
                State::drift(why.join("; "))
            }
            Err(error) => State::Unknown(format!("{error:#}")),
        }
    }

    fn undo(&self, at: At, undoing: &UndoContext<'_>) -> Vec<Command> {
        // A key that was there before hapair wrote to the file (`backup`) must not be removed.
        const KEY: &str = r#"set -eu
# An empty text would match every line.
[ -n "$2" ] || exit 1
file=$1/authorized_keys
cp -p "$file" "$file.hapair-new"
grep -vF -e "$2" "$file" >"$file.hapair-new" || [ "$?" = 1 ]
sync "$file.hapair-new"
mv -f -T "$file.hapair-new" "$file"
# What is there now is what a later install starts from.
rm -f "/var/lib/hapair/backup/$3" "/var/lib/hapair/absent/$3" "/var/lib/hapair/written/$3""#;
        const NO_KEY: &str = r#"[ -n "$2" ] && grep -qF -e "$2" "$1/authorized_keys" 2>/dev/null || exit 0
kept=/var/lib/hapair
[ ! -e "$kept/absent/$3" ] || exit 1
[ -e "$kept/backup/$3" ] || exit 0
grep -v '^[[:space:]]*#' "$kept/backup/$3" | grep -qF -e "$2""#;
        const LINES: &str = r#"file=$1/known_hosts before=/var/lib/hapair/backup/$2 absent=/var/lib/hapair/absent/$2 written=/var/lib/hapair/written/$2
shift 2
# $1 file; the lines for all names.
lines() {
    for name in $names; do ssh-keygen -F "$name" -f "$1" 2>/dev/null; done | grep -v '^#' | sort -u
}
names=$*
"#;
        const HOSTS: &str = r#"for name; do
    ssh-keygen -q -R "$name" -f "$file" >/dev/null || exit 1
done
[ ! -s "$before" ] || lines "$before" >>"$file" || exit 1
sync "$file"
rm -f "$before" "$absent" "$written""#;
        const NO_HOSTS: &str = r#"[ -e "$before" ] || [ -e "$absent" ] || exit 0
[ -s "$file" ] || exit 0
was=
[ ! -s "$before" ] || was=$(lines "$before")
[ "$(lines "$file")" = "$was" ]"#;
        let peer = &self.nodes[at.peer()];
        let key = undoing.known.public_keys[at.peer()].as_deref().and_then(body).unwrap_or_default();
        let kept = ["authorized_keys", "known_hosts"].map(|name| backup_name(&format!("{SSH}/{name}")));
        let mut hosts = vec![SSH, &kept[1]];
        hosts.extend(self.peer_names(at));
        let [forget, forgotten] = [HOSTS, NO_HOSTS].map(|script| format!("{LINES}{script}"));
        vec![
            script(format!("revoke the access of root of {peer}"), KEY, NO_KEY, [SSH, key, &kept[0]]),
            script(format!("remove the host keys of {peer}"), &forget, &forgotten, hosts),
        ]
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let mut told = Vec::new();
        let outputs = At::BOTH.map(|at| {
            let node = at.index() + 1;
            let texts = [format!("ssh-key of-node-{node}"), String::new(), format!("ssh-host-key of-node-{node}")];
            for (text, read) in texts.iter().zip(self.reads(at)).filter(|(text, _)| !text.is_empty()) {
                told.push(NodeValue { text: text.clone(), at, read });
            }
            texts.map(output_of).to_vec()
        });
        ByHand::when(self, at, outputs, told)
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(self.all(seen)?.into_iter().map(|(_, order)| order).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::{Output, Transport as _};

    // Real keys, because ssh-keygen rejects invalid ones.
    const GOOD: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHZTHBLLtKI2D520Ah0Gqe/k8o/BHQqJawWUuarBXxbm";
    const OTHER: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIv0/DxZnRpvX4/YPAuuF5lFaUbmXLd4Px1bKM5l3dAV";
    const STALE: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKjlOe6sDy9lLwHNCwbdZJvdzr/6ksyzc7CSVJ5sxWxK";

    const NAMES: [&str; 2] = ["node2", "10.0.0.2"];

    /// The output of the edit script `program` for a file that contains `old`.
    fn edited(program: &str, old: &str, args: &[&str]) -> String {
        let scratch = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(scratch.path(), old).expect("written");
        let file = scratch.path().to_str().expect("text");
        let script = format!("file=$1; shift; export file; exec <\"$file\"\n{program}");
        let cmd = Cmd::read_sh(&script, std::iter::once(file).chain(args.iter().copied()));
        let output = crate::node::local::Local::new().exec(&cmd).expect("runs");
        assert!(output.ok(), "{}", output.errors());
        output.text()
    }

    /// The known_hosts of a node after it gets the keys [`GOOD`] and [`OTHER`]. Also asserts that the script and
    /// `knows` agree.
    fn hosts(old: &str) -> String {
        let keys = format!("{GOOD}\n{OTHER}");
        let judged = |text: &str| {
            let scratch = tempfile::NamedTempFile::new().expect("a file");
            std::fs::write(scratch.path(), text).expect("written");
            let found = edited(HASHED, "", &[scratch.path().to_str().expect("text"), NAMES[0], NAMES[1]]);
            knows(text, &NAMES, &found.lines().filter_map(|line| line.parse().ok()).collect(), &keys)
        };
        let new = edited(KNOW, old, &[&keys, NAMES[0], NAMES[1]]);
        assert_eq!(judged(old), new == old, "{old}");
        assert!(judged(&new), "{new}");
        new
    }

    /// A hashed line of known_hosts.
    fn hash(name: &str, key: &str) -> String {
        let scratch = tempfile::tempdir().expect("a folder");
        let file = scratch.path().join("known");
        std::fs::write(&file, format!("{name} {key}\n")).expect("written");
        let cmd = Cmd::read(["ssh-keygen", "-q", "-H", "-f", file.to_str().expect("text")]);
        assert!(crate::node::local::Local::new().exec(&cmd).expect("runs").ok());
        std::fs::read_to_string(&file).expect("read")
    }

    #[test]
    fn keys_are_appended_once() {
        let key = "ssh-ed25519 AAAAkey root@node2";
        let added = |old: &str| {
            let new = edited(AUTHORIZE, old, &["ssh-ed25519 AAAAkey root@debian", "root@node2"]);
            assert!(authorizes(old, key) == (new == old) && authorizes(&new, key), "{old}");
            new
        };
        assert_eq!(added(""), format!("{key}\n"));
        assert_eq!(added("ssh-rsa AAAAold me"), format!("ssh-rsa AAAAold me\n{key}\n"));
        for old in ["ssh-ed25519 AAAAkey other comment\n", "from=\"10.0.0.2\" ssh-ed25519 AAAAkey x\n"] {
            assert_eq!(added(old), old);
        }
        assert_ne!(added("#ssh-ed25519 AAAAkey\n"), "#ssh-ed25519 AAAAkey\n");
    }

    #[test]
    fn host_keys_are_known_by_name_and_address() {
        let done = format!("node2,10.0.0.2 {GOOD}\nnode2,10.0.0.2 {OTHER}\n");
        assert_eq!(hosts(""), done);
        assert_eq!(hosts(&done), done);
        assert_eq!(
            hosts(&format!("node2 {GOOD}\n")),
            format!("node2 {GOOD}\n10.0.0.2 {GOOD}\nnode2,10.0.0.2 {OTHER}\n")
        );
    }

    #[test]
    fn only_stale_keys_of_these_names_are_removed() {
        let done = format!("node2,10.0.0.2 {GOOD}\nnode2,10.0.0.2 {OTHER}\n");
        let other = hash("other", STALE);
        let old =
            format!("github.com {STALE}\nnode2,backup {STALE}\n10.0.0.2 {STALE}\n{}{other}", hash("node2", STALE));
        assert_eq!(hosts(&old), format!("github.com {STALE}\nbackup {STALE}\n{other}{done}"));
    }

    #[test]
    fn the_nodes_write_what_was_judged() {
        let hashed = hash("node2", GOOD) + &hash("10.0.0.2", GOOD) + &format!("node2,10.0.0.2 {OTHER}\n");
        assert_eq!(hosts(&hashed), hashed);
        let marked = format!("# node2\n@revoked node2 {STALE}\n");
        assert_eq!(hosts(&marked), format!("{marked}node2,10.0.0.2 {GOOD}\nnode2,10.0.0.2 {OTHER}\n"));
        // `hosts` itself asserts that the script and `knows` agree.
        hosts(&(hash("node2", STALE) + &hash("10.0.0.2", GOOD) + &hash("other", STALE)));
    }

    fn outputs(name: &str, peer: &str, done: bool) -> Vec<Output> {
        let out = |code, text: String| Output { code, stdout: text.into_bytes(), stderr: Vec::new() };
        let address = if peer == "node1" { "10.0.0.1" } else { "10.0.0.2" };
        let (mode, authorized, known) = if done {
            let authorized = format!("ssh-ed25519 AAAA{peer} root@{peer}\n");
            (600, authorized, format!("{peer},{address} ssh-ed25519 AAAAhost{peer}\n"))
        } else {
            (644, "ssh-rsa AAAAadmin admin\n".to_owned(), String::new())
        };
        vec![
            out(0, format!("ssh-ed25519 AAAA{name} root@{name}\n")),
            out(0, String::new()),
            out(0, format!("ssh-ed25519 AAAAhost{name} root@{name}\n")),
            out(0, "700 root:root directory\n".to_owned()),
            out(0, format!("{mode} root:root regular file\n")),
            out(0, authorized),
            out(0, known),
        ]
    }

    fn trust() -> SshTrust {
        serde_yaml::from_str("{nodes: [node1, node2], addresses: [10.0.0.1, 10.0.0.2]}").expect("parses")
    }

    #[test]
    fn both_ways() {
        let pair = [outputs("node1", "node2", true), outputs("node2", "node1", true)];
        let seen = ProbeOutputs { outputs: [&pair[0], &pair[1]], ..ProbeOutputs::NOTHING };
        assert_eq!(trust().evaluate(At::First, &seen), State::Satisfied);
        let pair = [outputs("node1", "node2", false), outputs("node2", "node1", true)];
        let seen = ProbeOutputs { outputs: [&pair[0], &pair[1]], ..ProbeOutputs::NOTHING };
        let orders = trust().writes(At::First, &seen).expect("orders");
        assert_eq!(orders.len(), 3);
        assert!(orders.iter().all(|order| order.at == At::First));
        assert_eq!(orders[0].cmd.argv[8..], ["ssh-ed25519 AAAAnode2 root@node2", "root@node2"]);
        assert_eq!(orders[2].cmd.argv[8..], ["ssh-ed25519 AAAAhostnode2 root@node2", "node2", "10.0.0.2"]);
        let mut pair = pair;
        pair[1][0] = Output { code: 3, ..Output::default() };
        let seen = ProbeOutputs { outputs: [&pair[0], &pair[1]], ..ProbeOutputs::NOTHING };
        assert_eq!(trust().evaluate(At::First, &seen), State::Unknown("root of node2 has no key yet".to_owned()));
    }
}
