//! Whether sshd lets root log in from one node to the other with a key. Live migration needs such a login, and the step
//! `ssh-keys` comes long after the first change.

use std::net::Ipv4Addr;

use super::{Evidence, Finding};
use crate::answers::NodeAnswers;
use crate::node::{At, Cmd};

/// Prints sshd's effective settings. `$1` describes the connection, in the syntax of `sshd -T -C` (sshd(8)). OpenSSH
/// before 5.1 does not have this test mode and prints nothing.
const QUERY: &str = r#"sshd=$(command -v sshd) || sshd=/usr/sbin/sshd
[ -x "$sshd" ] || exit 0
"$sshd" -T -C "$1" 2>/dev/null || exit 0
echo "root-groups $(id -Gn root)"
echo "root-shell $(getent passwd root | cut -d : -f 7)"
case $(getent shadow root 2>/dev/null) in root:!*) echo "root-locked yes" ;; esac
exit 0"#;

/// The file to which the step `ssh-keys` adds the peer's key.
const KEYS: &str = "/root/.ssh/authorized_keys";

/// The command that reads a node's sshd settings for logins from the peer.
pub(super) fn read(own: &NodeAnswers, peer: &NodeAnswers) -> Cmd {
    let (name, from, to) = (&peer.name, peer.address, own.address);
    Cmd::read_sh(QUERY, [format!("user=root,host={name},addr={from},laddr={to},lport=22")])
}

/// The reason why sshd refuses the peer's root, and the remedy; `None` if the login is allowed or the settings could
/// not be read. `key` is the type of root's key.
pub(super) fn refusal(text: &str, peer: (&str, Ipv4Addr), key: &str) -> Option<(String, String)> {
    let all = |name: &str| -> Vec<&str> {
        let values = text.lines().filter_map(|line| line.split_once(' ').filter(|(key, _)| *key == name));
        values.flat_map(|(_, value)| value.split_whitespace()).collect()
    };
    let one = |name: &str| all(name).first().copied().unwrap_or_default();
    if one("permitrootlogin").is_empty() {
        return None;
    }
    let set = |what: &str| format!("{what} in /etc/ssh/sshd_config, run `systemctl reload ssh`, and check again");
    let only = format!("set it only for the peer, with `Match Address {}`:", peer.1);
    let user = |pattern: &&str| names_user(pattern, peer);
    let groups = all("root-groups");
    let in_group = |pattern: &&str| groups.iter().any(|group| glob(pattern, group));
    let (allowed, allowed_groups) = (all("allowusers"), all("allowgroups"));
    let kinds = [all("pubkeyacceptedalgorithms"), all("pubkeyacceptedkeytypes")].concat().join(",");
    let methods = all("authenticationmethods");
    let (why, next) = match one("permitrootlogin") {
        word @ ("no" | "forced-commands-only") => {
            (format!("PermitRootLogin is {word}"), set(&format!("{only} PermitRootLogin prohibit-password")))
        }
        _ if one("pubkeyauthentication") == "no" => {
            ("PubkeyAuthentication is no".to_owned(), set(&format!("{only} PubkeyAuthentication yes")))
        }
        _ if all("denyusers").iter().any(user) => {
            (format!("DenyUsers has {}", all("denyusers").join(" ")), set("remove root from DenyUsers"))
        }
        _ if !allowed.is_empty() && !allowed.iter().any(user) => {
            (format!("AllowUsers has only {}", allowed.join(" ")), set(&format!("add root@{} to AllowUsers", peer.1)))
        }
        _ if all("denygroups").iter().any(in_group) => {
            (format!("DenyGroups has {}", all("denygroups").join(" ")), set("remove root's group from DenyGroups"))
        }
        _ if !allowed_groups.is_empty() && !allowed_groups.iter().any(in_group) => {
            (format!("AllowGroups has only {}", allowed_groups.join(" ")), set("add the group root to AllowGroups"))
        }
        _ if !all("authorizedkeysfile").iter().any(|file| expanded(file) == KEYS) => (
            format!("AuthorizedKeysFile is {}, not {KEYS}", all("authorizedkeysfile").join(" ")),
            set(&format!("{only} AuthorizedKeysFile .ssh/authorized_keys")),
        ),
        _ if !methods.is_empty() && !methods.iter().any(|list| ["any", "publickey"].contains(list)) => (
            format!("AuthenticationMethods is {}: a key alone is not enough", methods.join(" ")),
            set(&format!("{only} AuthenticationMethods publickey")),
        ),
        _ if !kinds.is_empty() && !accepts(&kinds, key) => (
            format!("PubkeyAcceptedAlgorithms has no {key}, the type of key that root gets"),
            set(&format!("add {key} to PubkeyAcceptedAlgorithms")),
        ),
        _ if !["", "none"].contains(&one("forcecommand")) => (
            format!("ForceCommand always runs {}", all("forcecommand").join(" ")),
            set(&format!("{only} ForceCommand none")),
        ),
        _ if one("usepam") == "no" && one("root-locked") == "yes" => {
            ("root's account is locked, and UsePAM is no".to_owned(), "usermod -p '*' root, and check again".to_owned())
        }
        _ if ["nologin", "false"].iter().any(|none| one("root-shell").ends_with(&format!("/{none}"))) => (
            format!("root's shell is {}", one("root-shell")),
            "give root a shell with `usermod -s /bin/bash root`, and check again".to_owned(),
        ),
        _ => return None,
    };
    Some((format!("sshd does not let root log in from {}: {why}", peer.0), next))
}

/// Whether a pattern of AllowUsers matches the peer's root: `USER` or `USER@HOST`, where the host is a name, an address or a network.
fn names_user(pattern: &str, (name, address): (&str, Ipv4Addr)) -> bool {
    let Some((user, host)) = pattern.rsplit_once('@') else { return glob(pattern, "root") };
    let network =
        host.split_once('/').and_then(|(network, prefix)| Some((network.parse().ok()?, prefix.parse().ok()?)));
    let from = match network {
        Some((network, prefix)) => {
            crate::pair::facts::link::Address { address: network, prefix }.is_same_network(address)
        }
        None => glob(host, name) || glob(host, &address.to_string()),
    };
    glob(user, "root") && from
}

/// Matches sshd's patterns with `*` and `?`.
fn glob(pattern: &str, text: &str) -> bool {
    wildmatch::WildMatch::new(pattern).matches(text)
}

/// Resolves an AuthorizedKeysFile value for root: expands tokens, and makes a relative path start at root's home
/// (sshd_config(5), TOKENS).
fn expanded(file: &str) -> String {
    let file = file.replace("%h", "/root").replace("%u", "root").replace("%U", "0").replace("%%", "%");
    if file.starts_with('/') { file } else { format!("/root/{file}") }
}

fn accepts(kinds: &str, key: &str) -> bool {
    let wanted: &[&str] = if key == "rsa" { &["ssh-rsa", "rsa-sha2-512", "rsa-sha2-256"] } else { &["ssh-ed25519"] };
    kinds.split(',').any(|kind| wanted.iter().any(|wanted| glob(kind, wanted)))
}

/// Reports each node that does not let its peer's root log in.
pub(super) fn root_login(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let key =
        e.platform().and_then(|platform| platform.groups.get("ssh")?.get("key")).map_or("ed25519", String::as_str);
    for at in At::BOTH {
        let peer = &e.answers.nodes[at.peer()];
        let Some((what, next)) = refusal(&e.asked[at].sshd, (&peer.name, peer.address), key) else { continue };
        // On a running pair there may be another way in, which this check can't see.
        found.push(Finding {
            error: !e.is_cluster_member(at),
            ..Finding::error("root-login", Some(e.name(at)), what, &next)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples::Sample;

    /// The relevant settings of Debian 12.
    const VALID_SETTINGS: &str = "port 22\nusepam yes\npermitrootlogin without-password\npubkeyauthentication yes\nforcecommand none\n\
        authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2\npubkeyacceptedalgorithms ssh-ed25519,rsa-sha2-512\n\
        authenticationmethods any\nroot-groups root\nroot-shell /bin/bash\nroot-locked yes\n";

    fn why(changed: &str) -> Option<String> {
        let key = changed.split(' ').next().unwrap_or_default();
        let kept = VALID_SETTINGS.lines().filter(|line| line.split(' ').next() != Some(key));
        let text: String = kept.chain(changed.lines()).map(|line| format!("{line}\n")).collect();
        refusal(&text, ("node2", Ipv4Addr::new(10, 0, 0, 2)), "ed25519").map(|(what, next)| format!("{what}; {next}"))
    }

    #[test]
    fn the_reason_that_keeps_root_out_is_reported() {
        assert_eq!(
            (
                refusal(VALID_SETTINGS, ("node2", Ipv4Addr::LOCALHOST), "rsa"),
                refusal("", ("b", Ipv4Addr::LOCALHOST), "")
            ),
            (None, None)
        );
        for (changed, word) in [
            ("permitrootlogin no", "PermitRootLogin is no"),
            ("permitrootlogin forced-commands-only", "PermitRootLogin is forced"),
            ("pubkeyauthentication no", "PubkeyAuthentication is no"),
            ("allowusers admin\nallowusers backup@10.0.0.*", "AllowUsers has only admin backup@10.0.0.*"),
            ("allowusers root@192.0.2.*", "add root@10.0.0.2 to AllowUsers"),
            ("denyusers r??t", "DenyUsers has r??t"),
            ("allowgroups sshusers", "AllowGroups has only sshusers"),
            ("denygroups root", "DenyGroups has root"),
            ("authorizedkeysfile /etc/ssh/keys/%u", "AuthorizedKeysFile is /etc/ssh/keys/%u"),
            ("authenticationmethods publickey,keyboard-interactive", "a key alone is not enough"),
            ("pubkeyacceptedalgorithms rsa-sha2-512", "has no ed25519"),
            ("forcecommand /usr/bin/menu --all", "ForceCommand always runs /usr/bin/menu --all"),
            ("usepam no", "root's account is locked"),
            ("root-shell /usr/sbin/nologin", "root's shell is"),
        ] {
            let said = why(changed).unwrap_or_else(|| panic!("{changed}"));
            assert!(said.starts_with("sshd does not let root log in from node2: ") && said.contains(word), "{said}");
        }
        for fine in [
            "permitrootlogin yes",
            "allowusers admin\nallowusers root@10.0.0.0/24",
            "allowusers root@node?",
            "denyusers root@192.0.2.0/24",
            "allowgroups r*",
            "authorizedkeysfile %h/.ssh/authorized_keys",
            "authenticationmethods publickey,password publickey",
            "root-locked no\nusepam no",
        ] {
            assert_eq!(why(fine), None, "{fine}");
        }
    }

    #[test]
    fn a_refused_login_stops_the_install_before_anything_is_copied() {
        let mut sample = Sample::default();
        sample.asked[1].sshd = VALID_SETTINGS.replace("without-password", "no");
        let findings = sample.find();
        assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "root-login", true));
        assert!(findings[0].sentence().starts_with("node2: sshd does not let root log in from node1"));
        // On a running pair, the finding does not stop the next install.
        sample.facts[1].presence.heartbeat_nodes = vec!["node1".to_owned(), "node2".to_owned()];
        assert!(!sample.find().iter().any(|finding| finding.error));
    }
}
