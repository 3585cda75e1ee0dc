//! A node's own name, and the names of both nodes in /etc/hosts.
//!
//! DRBD, OCFS2, Heartbeat and Pacemaker all identify a node by `uname -n`. Debian's installer maps the node's own name
//! to 127.0.1.1, where the peer can't reach it. Such an entry makes OCFS2 and the cluster talk to themselves. A fully
//! qualified name on that line moves with the node's name, so that the output of `hostname -f` stays the same. If
//! cloud-init rewrites the file at each boot, hapair disables that.

use std::net::IpAddr;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::file::before::restore_original;
use super::file::{edit, with_diff, write_whole};
use super::given::peer;
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::change::Change;
use crate::node::{At, Cmd};
use crate::pair::facts::hosts_owner::{self, CloudInit, OVERRIDE_FILE};

/// `$1` the node's wanted name, `$2` the peer's. Programs that run under another name are listed only if the node has another
/// name; the names of processes are read without starting a process for each.
const READ: &str = r#"own=$(uname -n)
echo "uname=$own"
if [ "$own" != "$1" ]; then
    for file in /proc/[0-9]*/comm; do
        { read -r name <"$file"; } 2>/dev/null || continue
        case $name in corosync | heartbeat | pacemakerd) echo "runs=$name" ;; esac
    done
    [ ! -r /proc/drbd ] || sed -n 's/^ *\([0-9]*\): cs:.*/runs=DRBD (minor \1)/p' /proc/drbd
fi
full=$(getent hosts "$own")
echo "full=$full"
[ "$own" = "$1" ] || full=$(getent hosts "$1")
echo "getent=$full"
echo "getent=$(getent hosts "$2")"
cat /etc/hostname 2>/dev/null"#;

/// A configuration file that makes cloud-init leave /etc/hosts alone. cloud-init reads its folder in the order of the
/// file names.
const CLOUD_INIT_OVERRIDE: &str =
    "# Written by hapair: the names of both nodes have to stay in /etc/hosts.\nmanage_etc_hosts: false\n";

/// Writes the setting of `CLOUD_INIT_OVERRIDE` if cloud-init's folder exists; for a node that was not queried about cloud-init.
const LEAVE_IF_THERE: &str = r#"[ ! -d "${1%/*}" ] || echo 'manage_etc_hosts: false' >"$1""#;

/// Prints the wanted /etc/hosts on the node. [`HostNames::hosts`] computes the same text beforehand, for the evaluation
/// and the diff.
const HOSTS: &str = include_str!("host_names/hosts.sh");

/// Names of both nodes, on one of them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostNames {
    /// The name that `uname -n` must print.
    #[serde(default = "name")]
    pub name: String,
    /// Address of the cluster link.
    #[serde(default = "address")]
    pub address: String,
    /// The peer's name.
    #[serde(default = "peer")]
    pub peer: String,
    /// The peer's address.
    #[serde(default = "peer_address")]
    pub peer_address: String,
}

fn name() -> String {
    "{{ node.name }}".to_owned()
}

fn address() -> String {
    "{{ node.address }}".to_owned()
}

fn peer_address() -> String {
    "{{ peer.address }}".to_owned()
}

/// The parsed output of the reads.
struct NameState {
    uname: String,
    hostname: String,
    runs: Vec<String>,
    /// First word of getent's output for the node's own name and for the peer's.
    addresses: Vec<String>,
    hosts: String,
    /// What `hostname -f` prints; empty if nothing.
    full: String,
    /// Set if cloud-init rewrites /etc/hosts at each boot and hapair can override that setting.
    cloud_init: Option<CloudInit>,
}

impl NameState {
    fn read(at: At, seen: &ProbeOutputs<'_>) -> Self {
        let [names, hosts, owner] = seen.of(at);
        let text = names.text();
        let all =
            |key: &str| text.lines().filter_map(|line| line.strip_prefix(key)).map(str::to_owned).collect::<Vec<_>>();
        Self {
            uname: all("uname=").concat(),
            hostname: text.lines().filter(|line| !line.contains('=') && !line.trim().is_empty()).collect(),
            runs: all("runs="),
            addresses: all("getent=")
                .iter()
                .map(|line| line.split_whitespace().next().unwrap_or_default().to_owned())
                .collect(),
            hosts: hosts.text(),
            // The word after the address, as `hostname -f` would print it.
            full: all("full=").concat().split_whitespace().nth(1).unwrap_or_default().to_owned(),
            // The preflight reports a setting that can't be overridden.
            cloud_init: hosts_owner::cloud_init(owner).filter(CloudInit::can_be_overridden),
        }
    }

    /// The domain in the node's own fully qualified name: `example.org`.
    fn domain(&self) -> Option<&str> {
        let (label, domain) = self.full.split_once('.')?;
        let own = self.uname.split('.').next().unwrap_or_default();
        (label.eq_ignore_ascii_case(own) && !domain.is_empty()).then_some(domain)
    }
}

impl HostNames {
    fn wanted(&self) -> [(&str, &str); 2] {
        [(&self.name, &self.address), (&self.peer, &self.peer_address)]
    }

    /// The wanted /etc/hosts: the two names at their addresses and nowhere else, and everything else unchanged. `domain` is the
    /// node's own domain, if any.
    fn hosts(&self, old: &str, domain: Option<&str>) -> String {
        let mut new = String::new();
        let mut there = [false, false];
        let own = domain.map(|domain| format!("{}.{domain}", self.name));
        let [first, second] = self.wanted().map(|(name, right)| full_name(old, name, right));
        let full = [own.or(first).filter(|full| *full != self.name), second.filter(|full| *full != self.peer)];
        for line in old.split_inclusive('\n') {
            let (entry, comment) = line.split_at(line.find('#').unwrap_or(line.trim_end_matches('\n').len()));
            let mut words = entry.split_whitespace();
            let address = words.next().unwrap_or_default();
            let names: Vec<&str> = words.collect();
            let mut kept = names.clone();
            for (index, (name, right)) in self.wanted().into_iter().enumerate() {
                let full = full[index].as_deref();
                if same(address, right) {
                    let first = !there[index] && names.iter().any(|other| other.eq_ignore_ascii_case(name));
                    there[index] |= first;
                    // The first name on the first line is the node's canonical name.
                    if let Some(full) = full.filter(|full| first && !names[0].eq_ignore_ascii_case(full)) {
                        kept.retain(|other| !other.eq_ignore_ascii_case(full));
                        kept.insert(0, full);
                    }
                } else {
                    // The full name may point to another address of the node, but not to a loopback address.
                    let loops = address.parse().is_ok_and(|address: IpAddr| address.is_loopback());
                    let gone = [Some(name), full.filter(|_| loops)];
                    kept.retain(|other| !gone.iter().flatten().any(|name| other.eq_ignore_ascii_case(name)));
                }
            }
            if kept == names {
                new.push_str(line);
            } else if !kept.is_empty() {
                new.push_str(&format!("{address}\t{}", kept.join(" ")));
                if comment.starts_with('#') {
                    new.push_str("  ");
                }
                new.push_str(if comment.is_empty() { "\n" } else { comment });
            }
        }
        for (index, (name, address)) in self.wanted().into_iter().enumerate() {
            if !there[index] {
                if !new.is_empty() && !new.ends_with('\n') {
                    new.push('\n');
                }
                let full = full[index].as_ref().map(|full| format!("{full} ")).unwrap_or_default();
                new.push_str(&format!("{address}\t{full}{name}\n"));
            }
        }
        new
    }
}

/// Finds the fully qualified form of `name` on the lines from which the name will be removed: lines whose address is
/// not `right`.
fn full_name(hosts: &str, name: &str, right: &str) -> Option<String> {
    let begin = format!("{}.", name.to_lowercase());
    hosts.lines().find_map(|line| {
        let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
        let address = words.next()?;
        let names: Vec<&str> = words.collect();
        let loses = !same(address, right) && names.iter().any(|other| other.eq_ignore_ascii_case(name));
        names.iter().find(|other| loses && other.to_lowercase().starts_with(&begin)).map(|full| (*full).to_owned())
    })
}

/// Whether both are spellings of the same address.
fn same(one: &str, other: &str) -> bool {
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => one == other,
        _ => one == other,
    }
}

impl Act for HostNames {
    fn title(&self) -> String {
        format!("name this node {}, and put both names into /etc/hosts", self.name)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(READ, [&self.name, &self.peer]), Cmd::read(["cat", "/etc/hosts"]), hosts_owner::read()]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [names, _hosts, _owner] = seen.of(at);
        if names.code < 0 {
            return State::Unknown("the node was not queried".to_owned());
        }
        let found = NameState::read(at, seen);
        if found.uname != self.name && !found.runs.is_empty() {
            let mut runs = found.runs.clone();
            runs.sort();
            runs.dedup();
            return State::preflight(
                format!(
                    "this node is called {} and already runs {} under that name; it must not be renamed to {}",
                    found.uname,
                    runs.join(", "),
                    self.name
                ),
                format!(
                    "use its current name ({}) in the answers, or stop what runs there and remove its configuration",
                    found.uname
                ),
            );
        }
        let mut wrong: Vec<String> = Vec::new();
        if found.uname != self.name {
            wrong.push(format!("rename this node from {} to {}", found.uname, self.name));
        } else if found.hostname != self.name {
            wrong.push(format!("write {} into /etc/hostname", self.name));
        }
        if let Some(cloud_init) = &found.cloud_init {
            wrong.push(format!(
                "tell cloud-init to leave /etc/hosts alone (it rewrites the file at each boot: manage_etc_hosts in {})",
                cloud_init.file
            ));
        }
        let hosts = self.hosts(&found.hosts, found.domain());
        if hosts != found.hosts {
            wrong.push("change /etc/hosts".to_owned());
            return State::Drift(with_diff(
                Change::new(wrong.join(", ")),
                "/etc/hosts",
                Some(found.hosts.as_bytes()),
                hosts.as_bytes(),
            ));
        }
        if !wrong.is_empty() {
            return State::drift(wrong.join(", "));
        }
        for ((name, address), is) in self.wanted().into_iter().zip(&found.addresses) {
            if !same(is, address) {
                let is = if is.is_empty() { "nothing" } else { is };
                return State::preflight(
                    format!("{name} resolves to {is} on this node, although /etc/hosts says {address}"),
                    "check that the line `hosts:` in /etc/nsswitch.conf begins with `files`, and that no daemon caches old names",
                );
            }
        }
        State::Satisfied
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        // What others wrote into /etc/hosts since stays.
        const LINES: &str = r#"set -eu
full() { printf '%s' "$1" | sed 's/[.]/[.]/g; s/\t\(.*\)$/\t\1[.][^ ]* \1/'; }
grep -vxF -e "$1" -e "$2" /etc/hosts >/etc/.hosts.hapair-rest || [ "$?" = 1 ]
grep -vx -e "$(full "$1")" -e "$(full "$2")" /etc/.hosts.hapair-rest >/etc/.hosts.hapair-new || [ "$?" = 1 ]
rm -f /etc/.hosts.hapair-rest
chmod 0644 /etc/.hosts.hapair-new
sync /etc/.hosts.hapair-new
mv -f -T /etc/.hosts.hapair-new /etc/hosts
rm -f /var/lib/hapair/backup/%2Fetc%2Fhosts /var/lib/hapair/absent/%2Fetc%2Fhosts
rm -f /var/lib/hapair/written/%2Fetc%2Fhosts"#;
        const NO_LINES: &str = r#"[ -e /var/lib/hapair/backup/%2Fetc%2Fhosts ] || exit 0
full() { printf '%s' "$1" | sed 's/[.]/[.]/g; s/\t\(.*\)$/\t\1[.][^ ]* \1/'; }
! grep -qxF -e "$1" -e "$2" /etc/hosts && ! grep -qx -e "$(full "$1")" -e "$(full "$2")" /etc/hosts"#;
        let lines = [format!("{}\t{}", self.address, self.name), format!("{}\t{}", self.peer_address, self.peer)];
        vec![
            restore_original("/etc/hostname"),
            script(
                "set this node's name to the one in /etc/hostname",
                "hostname \"$(cat /etc/hostname)\"",
                "[ ! -s /etc/hostname ] || [ \"$(uname -n)\" = \"$(cat /etc/hostname)\" ]",
                [""; 0],
            ),
            restore_original(OVERRIDE_FILE),
            restore_original("/etc/hosts"),
            script("remove both names from /etc/hosts", LINES, NO_LINES, lines),
        ]
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let found = NameState::read(at, seen);
        let mut orders = Vec::new();
        let hosts = self.hosts(&found.hosts, found.domain());
        // The name must resolve at all times, so /etc/hosts comes first.
        if hosts != found.hosts {
            orders.push(edit("/etc/hosts", HOSTS, &[&self.name, &self.address, &self.peer, &self.peer_address]));
        }
        if found.cloud_init.is_some() {
            orders.push(write_whole(OVERRIDE_FILE, "0644", "root:root", CLOUD_INIT_OVERRIDE.as_bytes().to_vec()));
        }
        if found.hostname != self.name {
            orders.push(write_whole("/etc/hostname", "0644", "root:root", format!("{}\n", self.name).into_bytes()));
        }
        if found.uname != self.name {
            orders.push(Cmd::write(["hostname", &self.name]));
        }
        Ok(orders.into_iter().map(|cmd| WriteCommand::new(at, cmd)).collect())
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let mut orders = self.writes(at, &ProbeOutputs::NOTHING)?;
        orders.push(WriteCommand::new(at, Cmd::write_sh(LEAVE_IF_THERE, [OVERRIDE_FILE])));
        Ok(ByHand { orders, ..ByHand::default() })
    }
}

#[cfg(test)]
mod tests;
