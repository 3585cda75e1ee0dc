//! Host keys: answering at a node's address does not prove that a machine is that node.
//!
//! Each run has its own list of known keys. Keys from the user's own files are copied into it. An unknown
//! key is added only when its fingerprint is the one in the answers, or when the user confirmed it.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ssh_key::{HashAlg, PublicKey};

use super::local::run;
use super::target::Target;
use super::{Output, TransportError};

/// Timeout of programs that only read files.
const SHORT: Duration = Duration::from_secs(10);

/// Key types in order of preference: the prefix of the type's name, and the word used in sshd's key file names.
const KINDS: [(&str, &str); 3] = [("ssh-ed25519", "ed25519"), ("ecdsa-", "ecdsa"), ("ssh-rsa", "rsa")];

/// A key with which a node proves its identity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostKey {
    /// `ssh-ed25519` and so on.
    pub kind: String,
    /// `SHA256:...`
    pub fingerprint: String,
    /// The key's line in a known_hosts file.
    pub line: String,
    /// `@cert-authority` or `@revoked`.
    pub marker: Option<String>,
}

impl HostKey {
    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_ascii_whitespace().peekable();
        let marker = words.next_if(|word| word.starts_with('@')).map(str::to_owned);
        let (_names, kind, blob) = (words.next()?, words.next()?, words.next()?);
        let fingerprint = fingerprint(&format!("{kind} {blob}"))?;
        Some(Self { kind: kind.to_owned(), fingerprint, line: line.to_owned(), marker })
    }

    /// The file on the node that holds the public key, at sshd's default path.
    pub fn file(&self) -> String {
        format!("/etc/ssh/ssh_host_{}_key.pub", KINDS.get(self.rank()).unwrap_or(&KINDS[0]).1)
    }

    /// Lower is better: the best of a node's keys is shown to the user.
    fn rank(&self) -> usize {
        KINDS.iter().position(|(kind, _)| self.kind.starts_with(kind)).unwrap_or(KINDS.len())
    }
}

/// How ssh itself would connect: its configuration may set another host name, or a proxy.
#[derive(Debug)]
struct Route {
    /// The host's name in lists of known hosts.
    name: String,
    address: String,
    port: u16,
    proxied: bool,
    files: Vec<PathBuf>,
}

impl Route {
    fn to(target: &Target) -> Self {
        let mut argv = ["ssh", "-G", "-l", &target.user].map(str::to_owned).to_vec();
        if let Some(port) = target.port {
            argv.extend(["-p".to_owned(), port.to_string()]);
        }
        if let Some(file) = &target.config_file {
            argv.extend(["-F".to_owned(), file.display().to_string()]);
        }
        argv.extend(["--".to_owned(), target.host.clone()]);
        let text = local(&argv, b"").map(|out| out.text()).unwrap_or_default();
        let value = |key: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(' '));
            line.map(str::trim).filter(|value| *value != "none" && !value.is_empty())
        };
        let address = value("hostname").unwrap_or(&target.host).to_lowercase();
        let port = target.port.or_else(|| value("port")?.parse().ok()).unwrap_or(22);
        let name = value("hostkeyalias").map_or_else(|| listed_name(&address, port), str::to_owned);
        let files = ["userknownhostsfile", "globalknownhostsfile"].into_iter().filter_map(value);
        let files: Vec<PathBuf> = files.flat_map(str::split_ascii_whitespace).map(PathBuf::from).collect();
        Self {
            name,
            address,
            port,
            proxied: value("proxyjump").or(value("proxycommand")).is_some(),
            files: if files.is_empty() { usual_files() } else { files },
        }
    }

    /// A key under the name that ssh will look up, which may differ from the address that was scanned.
    fn named(&self, key: HostKey) -> HostKey {
        let rest = key.line.split_once(' ').map_or(key.line.as_str(), |(_, rest)| rest);
        HostKey { line: format!("{} {rest}", self.name), ..key }
    }
}

fn usual_files() -> Vec<PathBuf> {
    let home = std::env::var_os("HOME").map(PathBuf::from);
    let own = home.map(|home| home.join(".ssh/known_hosts"));
    own.into_iter().chain([PathBuf::from("/etc/ssh/ssh_known_hosts")]).collect()
}

/// A host's name in lists of known hosts: with the port, unless it is 22.
pub fn listed_name(host: &str, port: u16) -> String {
    if port == 22 { host.to_owned() } else { format!("[{host}]:{port}") }
}

/// The keys of a host in a list, whose entries may be hashed. Empty when the list does not exist.
pub fn known(file: &Path, name: &str) -> Vec<HostKey> {
    if !file.is_file() {
        return Vec::new();
    }
    // hapair's own list has only plain names, for which no process is needed.
    if let Some(text) = fs::read_to_string(file).ok().filter(|text| !text.contains(['|', '*', '?', '!', ',', '@'])) {
        let is_meant = |line: &&str| line.split_whitespace().next().is_some_and(|it| it.eq_ignore_ascii_case(name));
        return text.lines().filter(is_meant).filter_map(HostKey::parse).collect();
    }
    let found = local(&["ssh-keygen".as_ref(), "-F".as_ref(), name.as_ref(), "-f".as_ref(), file.as_os_str()], b"");
    let text = found.map(|out| out.text()).unwrap_or_default();
    text.lines().filter(|line| !line.starts_with('#')).filter_map(HostKey::parse).collect()
}

/// Copies the target's keys from the user's own files into the run's list, and returns all keys that the list then has.
fn copy_user_keys(target: &Target, route: &Route) -> Result<Vec<HostKey>, TransportError> {
    let mut have = known(&target.known_hosts, &route.name);
    for key in route.files.iter().filter(|file| **file != target.known_hosts).flat_map(|file| known(file, &route.name))
    {
        if !have.iter().any(|old| (&old.fingerprint, &old.marker) == (&key.fingerprint, &key.marker)) {
            accept(&target.known_hosts, &key)?;
            have.push(key);
        }
    }
    Ok(have)
}

/// The keys that a host presents, the best one first. They prove nothing yet: any machine could answer at that address.
pub fn scan(host: &str, port: u16, limit: Duration) -> Result<Vec<HostKey>, TransportError> {
    let secs = limit.as_secs().max(1).to_string();
    let port_text = port.to_string();
    let argv = ["ssh-keyscan", "-T", &secs, "-p", &port_text, "-t", "ed25519,ecdsa,rsa", "--", host];
    let out =
        run(&argv, b"", limit * 3 + SHORT).map_err(|e| TransportError::Unreachable(format!("ssh-keyscan: {e}")))?;
    let out = out.unwrap_or_default();
    let text = out.text();
    let mut keys: Vec<HostKey> = text.lines().filter(|l| !l.starts_with('#')).filter_map(HostKey::parse).collect();
    keys.sort_by_key(HostKey::rank);
    if keys.is_empty() {
        let errors = out.errors();
        let said = errors.lines().map(str::trim).rfind(|line| !line.is_empty() && !line.starts_with('#'));
        let said = said.unwrap_or("no answer");
        // OpenSSH since 9.8 (sshd_config(5), PerSourcePenalties). Each scan of its keys is such a connection.
        if ["closed by remote host", "reset by peer"].iter().any(|end| said.to_lowercase().contains(end)) {
            return Err(TransportError::Unreachable(format!(
                "the SSH server at {} closes the connection immediately; it may block this machine for a while after several \
                 connections without a login: try again in a minute",
                listed_name(host, port)
            )));
        }
        return Err(TransportError::Unreachable(format!("no SSH server at {}: {said}", listed_name(host, port))));
    }
    Ok(keys)
}

/// SHA256 fingerprint of a public key (`ssh-ed25519 AAAA...`), unless it is damaged.
pub fn fingerprint(public: &str) -> Option<String> {
    let kind_and_key: Vec<&str> = public.split_whitespace().take(2).collect();
    Some(PublicKey::from_openssh(&kind_and_key.join(" ")).ok()?.fingerprint(HashAlg::Sha256).to_string())
}

/// Adds a key to a list of known hosts.
pub fn accept(file: &Path, key: &HostKey) -> Result<(), TransportError> {
    let write = || {
        if let Some(dir) = file.parent() {
            fs::create_dir_all(dir)?;
        }
        let whole = fs::read(file).map_or(true, |old| old.is_empty() || old.ends_with(b"\n"));
        let line = format!("{}{}\n", if whole { "" } else { "\n" }, key.line);
        // A single write, because both nodes may be added at the same time.
        OpenOptions::new().append(true).create(true).mode(0o600).open(file)?.write_all(line.as_bytes())
    };
    write().map_err(|e| TransportError::HostKey(format!("{} cannot be written: {e}", file.display())))
}

/// Appends the keys in the known_hosts file `from` that `into` lacks.
pub fn merge(from: &Path, into: &Path) -> Result<(), TransportError> {
    let [new, old] = [from, into].map(|file| fs::read_to_string(file).unwrap_or_default());
    let lacking = new.lines().filter(|line| !old.lines().any(|there| there == *line));
    lacking.filter_map(HostKey::parse).try_for_each(|key| accept(into, &key))
}

/// Adds the target's keys as known to a trusted machine. `found` is the output of `ssh-keygen -F` on that machine.
pub fn add_trusted_keys(target: &Target, found: &str) -> Result<(), TransportError> {
    let (route, have) = (Route::to(target), fs::read_to_string(&target.known_hosts).unwrap_or_default());
    let is_new = |line: &&str| {
        let key = line.split_once(' ').map_or("", |(_, key)| key);
        !line.starts_with(['#', '@']) && !have.contains(&format!("{} {key}", route.name))
    };
    found
        .lines()
        .filter(is_new)
        .filter_map(HostKey::parse)
        .try_for_each(|key| accept(&target.known_hosts, &route.named(key)))
}

/// A target for the same machine at another address, where the machine must present one of the same keys.
pub fn at_address(target: &Target, address: &str) -> Result<Target, TransportError> {
    let route = Route::to(target);
    let other = Target { host: address.to_owned(), port: Some(route.port), ..target.clone() };
    let keys = copy_user_keys(target, &route)?;
    let is_revoked = |key: &HostKey| {
        keys.iter().any(|it| it.fingerprint == key.fingerprint && it.marker.as_deref() == Some("@revoked"))
    };
    let lines: Vec<&str> = keys.iter().filter(|key| !is_revoked(key)).map(|key| key.line.as_str()).collect();
    add_trusted_keys(&other, &lines.join("\n"))?;
    Ok(other)
}

/// Makes sure that the run's list contains the target's key before anything connects.
///
/// If the key is known, there is nothing to do: ssh itself compares it. If not, the key with the fingerprint `expected` is added.
///
/// # Errors
/// [`TransportError::HostKey`], with fingerprints and what to do, when the key is unknown or differs from the known one;
/// [`TransportError::Unreachable`] when the host does not answer.
pub fn ensure_known(target: &Target, expected: Option<&str>) -> Result<(), TransportError> {
    let route = Route::to(target);
    let have = copy_user_keys(target, &route)?;
    let expected = expected.map(normalize_fingerprint);
    let trusted = |key: &&HostKey| key.marker.as_deref() != Some("@revoked");
    match &expected {
        None if have.iter().any(|key| trusted(&key)) => return Ok(()),
        Some(want) if have.iter().filter(trusted).any(|key| key.fingerprint == *want) => return Ok(()),
        // A certificate authority vouches for the host's key, whichever it is; ssh checks that when it connects.
        Some(_) if have.iter().any(|key| key.marker.as_deref() == Some("@cert-authority")) => return Ok(()),
        _ => {}
    }
    if route.proxied {
        return Err(TransportError::HostKey(behind_proxy(target, &route)));
    }
    let shown = scan(&route.address, route.port, target.connect_timeout)?;
    let Some(expected) = expected else { return Err(TransportError::HostKey(unknown(&route, &shown))) };
    let Some(key) = shown.iter().find(|key| key.fingerprint == expected) else {
        return Err(TransportError::HostKey(format!(
            "{} presents {}, but the answers file has {expected}. {}",
            route.name,
            list(&shown),
            advice(&shown)
        )));
    };
    let old: Vec<HostKey> = have.into_iter().filter(|old| old.kind == key.kind).collect();
    if !old.is_empty() {
        return Err(TransportError::HostKey(changed(target, &route, &list(std::slice::from_ref(key)), &old)));
    }
    accept(&target.known_hosts, &route.named(key.clone()))
}

/// Whether a target's host key is known before the first connection.
#[derive(Debug)]
pub enum KeyStatus {
    /// The key is known; ssh itself verifies it.
    Known,
    /// The host presents these unknown keys, best first. They can be passed to [`accept`].
    Unknown(Vec<HostKey>),
}

/// Whether the target's key is already known. Keys from the user's own files are copied into the run's list.
///
/// # Errors
/// [`TransportError::Unreachable`] when the host does not answer; [`TransportError::HostKey`] when its key can't be scanned.
pub fn key_status(target: &Target) -> Result<KeyStatus, TransportError> {
    let route = Route::to(target);
    if copy_user_keys(target, &route)?.iter().any(|key| key.marker.as_deref() != Some("@revoked")) {
        return Ok(KeyStatus::Known);
    }
    if route.proxied {
        return Err(TransportError::HostKey(behind_proxy(target, &route)));
    }
    let shown = scan(&route.address, route.port, target.connect_timeout)?;
    Ok(KeyStatus::Unknown(shown.into_iter().map(|key| route.named(key)).collect()))
}

/// The keys that a target currently presents, best first, regardless of what is known. They can be passed to
/// [`replace`].
pub fn presented(target: &Target) -> Result<Vec<HostKey>, TransportError> {
    let route = Route::to(target);
    if route.proxied {
        return Err(TransportError::HostKey(behind_proxy(target, &route)));
    }
    Ok(scan(&route.address, route.port, target.connect_timeout)?.into_iter().map(|key| route.named(key)).collect())
}

/// Makes `key` the target's only key in the run's list. Returns the user's own known_hosts files that contain a
/// different key; those files are not changed.
pub fn replace(target: &Target, key: &HostKey) -> Result<Vec<PathBuf>, TransportError> {
    let route = Route::to(target);
    // Removal fails only if there is no list yet.
    let list = target.known_hosts.as_os_str();
    let _ = local(&["ssh-keygen".as_ref(), "-R".as_ref(), route.name.as_ref(), "-f".as_ref(), list], b"");
    accept(&target.known_hosts, &route.named(key.clone()))?;
    let is_old = |old: &HostKey| old.kind == key.kind && old.fingerprint != key.fingerprint;
    Ok(route.files.iter().filter(|file| known(file, &route.name).iter().any(is_old)).cloned().collect())
}

fn behind_proxy(target: &Target, route: &Route) -> String {
    format!(
        "the host key of {} is unknown and can't be scanned through a proxy: log in once with `ssh {}`, compare the \
         fingerprint, and run this again",
        route.name, target.host
    )
}

/// The message for the user after ssh itself refused a host key with this text.
pub(super) fn explained(target: &Target, text: &str) -> String {
    let route = Route::to(target);
    let old = known(&target.known_hosts, &route.name);
    if old.is_empty() {
        return match scan(&route.address, route.port, target.connect_timeout) {
            Ok(shown) if !route.proxied => unknown(&route, &shown),
            _ => format!("the host key of {} is unknown", route.name),
        };
    }
    let sent = text.split_ascii_whitespace().find(|word| word.starts_with("SHA256:"));
    changed(target, &route, sent.map_or("another key", |sent| sent.trim_end_matches('.')), &old)
}

fn unknown(route: &Route, shown: &[HostKey]) -> String {
    let best = shown.first().map(|key| key.fingerprint.as_str()).unwrap_or_default();
    format!(
        "{} presents {}, which is not a known host key. {}; if they match, add this line to the node in the answers file:\n\
         host_key: {best}",
        route.name,
        list(shown),
        advice(shown)
    )
}

fn changed(target: &Target, route: &Route, shown: &str, old: &[HostKey]) -> String {
    let files = std::iter::once(&target.known_hosts).chain(&route.files);
    let files: Vec<&PathBuf> = files.filter(|file| !known(file, &route.name).is_empty()).collect();
    let remove: Vec<String> = files
        .iter()
        .map(|file| {
            let argv = ["ssh-keygen", "-R", &route.name, "-f", &file.display().to_string()].map(str::to_owned);
            super::quote::line(&argv)
        })
        .collect();
    format!(
        "{} presents {shown}, but the known key is {}. Either someone is intercepting the connection, or the node was \
         reinstalled; if it was reinstalled, remove the old key:\n{}",
        route.name,
        list(old),
        remove.join("\n")
    )
}

fn advice(shown: &[HostKey]) -> String {
    let file = shown.first().map_or_else(|| "/etc/ssh/ssh_host_ed25519_key.pub".to_owned(), HostKey::file);
    format!("Compare it on the node's console with `ssh-keygen -lf {file}`")
}

fn list(keys: &[HostKey]) -> String {
    let keys: Vec<String> = keys.iter().map(|key| format!("{} ({})", key.fingerprint, key.kind)).collect();
    keys.join(", ")
}

/// Users copy fingerprints with or without the prefix.
fn normalize_fingerprint(fingerprint: &str) -> String {
    let bare = fingerprint.trim().trim_end_matches('=');
    format!("SHA256:{}", bare.strip_prefix("SHA256:").unwrap_or(bare))
}

fn local<S: Into<std::ffi::OsString> + Clone>(argv: &[S], stdin: &[u8]) -> Option<Output> {
    run(argv, stdin, SHORT).ok().flatten().filter(Output::ok)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIC0nBXuT3Jyj0xaRkG1mEyPgmrBqLRgMbyUbmxHzCcmY";

    #[test]
    fn a_fingerprint_is_as_ssh_shows_it() {
        // ssh-keygen -l -f prints the same for this key.
        let line = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl github";
        assert_eq!(fingerprint(line).as_deref(), Some("SHA256:+DiY3wvvV6TuJJhbpZisF/zLDA0zPMSvHdkr4UvCOqU"));
        assert_eq!(fingerprint("ssh-ed25519"), None);
        assert_eq!(fingerprint("ssh-ed25519 ???"), None);
    }

    #[test]
    fn names_and_fingerprints() {
        assert_eq!(listed_name("n", 22), "n");
        assert_eq!(listed_name("n", 2222), "[n]:2222");
        assert_eq!(normalize_fingerprint(" abc= "), "SHA256:abc");
        assert_eq!(normalize_fingerprint("SHA256:abc"), "SHA256:abc");
        assert_eq!(fingerprint("ssh-ed25519 nonsense"), None);
        let found = fingerprint(KEY).unwrap();
        assert_eq!((found.len(), &found[..7]), (50, "SHA256:"));
    }

    #[test]
    fn lists_are_read_hashed_or_not_and_appended_to() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("new/known_hosts");
        assert!(known(&file, "n1").is_empty());
        let key = HostKey::parse(&format!("n1 {KEY}")).unwrap();
        accept(&file, &key).unwrap();
        fs::write(&file, fs::read_to_string(&file).unwrap().trim_end()).unwrap();
        accept(&file, &HostKey::parse(&format!("@revoked [n2]:2222 {KEY}")).unwrap()).unwrap();
        assert_eq!(known(&file, "n1"), [key]);
        assert_eq!(known(&file, "[n2]:2222")[0].marker.as_deref(), Some("@revoked"));
        assert!(known(&file, "n2").is_empty());
        local(&["ssh-keygen".as_ref(), "-H".as_ref(), "-f".as_ref(), file.as_os_str()], b"").unwrap();
        assert!(!fs::read_to_string(&file).unwrap().contains("n1 "));
        assert_eq!(known(&file, "n1").len(), 1);
    }
}
