//! Checks names, addresses and ports. Every error says what is wrong and what to do.

use std::net::{Ipv4Addr, Ipv6Addr};

use ipnet::Ipv4Net;

use super::value::{decimal, is_alphanumeric_or, quote};
use crate::answers::Connection;

/// The host in text copied from a browser or a command line: 10.9.0.1 in `https://10.9.0.1:8443/login`.
fn host_within(text: &str) -> Option<&str> {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    let place = rest.split(['/', '?', '#']).next()?;
    let place = place.rsplit_once('@').map_or(place, |(_, place)| place);
    let host = place.rsplit_once(':').map_or(place, |(host, _)| host);
    let right = !host.is_empty()
        && host != text
        && !host.contains(':')
        && is_alphanumeric_or(host, ".-")
        && !host.starts_with(['-', '.']);
    right.then_some(host)
}

pub(crate) fn host_label(text: &str) -> Result<String, String> {
    let shown = quote(text);
    let lower = text.to_lowercase();
    if text != lower {
        return Err(format!(
            "{shown} has upper-case letters, and Corosync, OCFS2 and DRBD compare names with \
             `uname -n` case-sensitively; write {}",
            quote(&lower)
        ));
    }
    if let Some((first, _)) = text.split_once('.') {
        return Err(format!(
            "{shown} has a dot; give the host name without its domain, as `uname -n` prints it: write {}",
            quote(first)
        ));
    }
    if text.contains('_') {
        return Err(format!(
            "{shown} has an underscore, which is not allowed in host names; write {}",
            quote(&text.replace('_', "-"))
        ));
    }
    if text == "localhost" {
        return Err("`localhost` is the name of every machine; give the node its own name".to_owned());
    }
    if text.is_empty()
        || text.len() > 63
        || !is_alphanumeric_or(text, "-")
        || text.starts_with('-')
        || text.ends_with('-')
    {
        return Err(format!(
            "{shown} is not a valid host name; use 1 to 63 characters from a-z, 0-9 and `-`, with no \
             `-` at either end"
        ));
    }
    Ok(text.to_owned())
}

/// The login in text copied from a command line or a browser, in the form for the answers file: `ssh -p 2222 root@node1`
/// becomes `root@node1:2222`.
fn login_within(text: &str) -> Option<String> {
    let mut words: Vec<&str> = text.split_whitespace().filter(|word| *word != "ssh").collect();
    let port = words.iter().position(|word| *word == "-p").filter(|at| at + 1 < words.len());
    let port = port.map(|at| words.drain(at..at + 2).nth(1).unwrap_or_default());
    let [login] = words[..] else { return None };
    let login = login.strip_prefix("ssh://").unwrap_or(login).trim_end_matches('/');
    let login = port.map_or_else(|| login.to_owned(), |port| format!("{login}:{port}"));
    (login != text && reach(&login).is_ok()).then_some(login)
}

pub(crate) fn reach(text: &str) -> Result<Connection, String> {
    if text.eq_ignore_ascii_case("local") {
        return Ok(Connection::Local);
    }
    let shown = quote(text);
    if text.contains([' ', '/'])
        && let Some(login) = login_within(text)
    {
        return Err(format!("{shown} contains more than the login; write {}", quote(&login)));
    }
    let Some((user, rest)) = text.split_once('@') else {
        return Err(format!(
            "{shown} has no user; write `root@{}`, or `local` for the machine hapair runs on",
            if is_alphanumeric_or(text, "._-:") && !text.is_empty() { text } else { "host" }
        ));
    };
    if user.contains(':') {
        return Err(format!("{shown} contains a password, but hapair logs in with your SSH key; write user@host"));
    }
    if rest.starts_with('[') || rest.parse::<Ipv6Addr>().is_ok() {
        return Err(format!("{shown} has an IPv6 address, which is not supported; give an IPv4 address"));
    }
    let (host, port) = match rest.split_once(':') {
        Some((host, port)) => {
            let wrong = || format!("{shown} has no valid port after the colon; use 1 to 65535");
            (host, Some(decimal(port, 1, u16::MAX).ok_or_else(wrong)?))
        }
        None => (rest, None),
    };
    if !is_user(user) {
        return Err(format!("{shown} has no valid user before the `@`; write `user@host`"));
    }
    if host.is_empty() || !is_alphanumeric_or(host, "._-") || host.starts_with(['-', '.']) || host.len() > 253 {
        return Err(format!("{shown} has no valid host after the `@`; write `user@host[:port]`"));
    }
    Ok(Connection::Ssh { user: user.to_owned(), host: host.to_owned(), port })
}

fn is_user(text: &str) -> bool {
    !text.is_empty() && is_alphanumeric_or(text, "._-") && !text.starts_with(['-', '.']) && text.len() <= 32
}

pub(crate) fn login_user(text: &str) -> Result<String, String> {
    if !is_user(text) || text == "root" {
        return Err(format!("{} is not the name of an ordinary user; write the one that you log in with", quote(text)));
    }
    Ok(text.to_owned())
}

pub(crate) fn host_key(text: &str) -> Result<String, String> {
    let digest = text.strip_prefix("SHA256:").unwrap_or_default();
    if digest.len() == 43 && is_alphanumeric_or(digest, "+/") {
        return Ok(text.to_owned());
    }
    // The user may have pasted a whole line of ssh-keygen's output.
    let word = text.split_whitespace().find(|word| *word != text && host_key(word).is_ok());
    if let Some(word) = word {
        return Err(format!("{} contains more than the fingerprint; write {}", quote(text), quote(word)));
    }
    Err(format!(
        "{} is not an SSH fingerprint; write `SHA256:` and 43 characters, as \
         `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` on the node prints it",
        quote(text)
    ))
}

pub(crate) fn address(text: &str) -> Result<Ipv4Addr, String> {
    let shown = quote(text);
    let bare = text.trim_start_matches('[').trim_end_matches(']');
    if bare.contains(':') && bare.split(['%', '/']).next().is_some_and(|a| a.parse::<Ipv6Addr>().is_ok()) {
        return Err(format!("{shown} is an IPv6 address, which is not supported; give an IPv4 address"));
    }
    if let Some((address, _)) = text.split_once('/').filter(|(address, _)| address.parse::<Ipv4Addr>().is_ok()) {
        return Err(format!("{shown} is a network; write only the address: {}", quote(address)));
    }
    let Ok(address) = text.parse::<Ipv4Addr>() else {
        if let Some(host) = host_within(text).filter(|host| host.parse::<Ipv4Addr>().is_ok()) {
            return Err(format!("{shown} contains more than the address; write {}", quote(host)));
        }
        return Err(format!("{shown} is not an IPv4 address; write four numbers such as 10.0.0.1"));
    };
    let first = address.octets()[0];
    let what = if address.is_loopback() {
        "a loopback address, which the other node cannot reach"
    } else if address.is_multicast() {
        "a multicast address"
    } else if address.is_unspecified() || first == 0 {
        "an address that means \"any\""
    } else if address.is_broadcast() {
        "the broadcast address"
    } else if first >= 240 {
        "a reserved address"
    } else if address.octets()[3] == 0 {
        "the address of a network"
    } else {
        return Ok(address);
    };
    Err(format!("{shown} is {what}; give the node's own address in the cluster network"))
}

/// An IPv4 address or a host name, such as that of a BMC.
pub(crate) fn host(text: &str) -> Result<String, String> {
    if let Some(host) = host_within(text) {
        return Err(format!("{} contains more than the address; write {}", quote(text), quote(host)));
    }
    let numeric = !text.is_empty() && text.chars().all(|c| c.is_ascii_digit() || c == '.');
    if numeric || text.contains([':', '/', '[']) {
        return address(text).map(|address| address.to_string());
    }
    let right = !text.is_empty()
        && text.len() <= 253
        && text.split('.').all(|label| {
            !label.is_empty() && label.len() <= 63 && is_alphanumeric_or(label, "-") && !label.starts_with('-')
        });
    if right {
        return Ok(text.to_owned());
    }
    Err(format!("{} is neither an IPv4 address nor a host name; give one of them", quote(text)))
}

pub(crate) fn port(text: &str) -> Result<u16, String> {
    let user = match decimal(text, 1, u16::MAX) {
        None => return Err(format!("{} is not a port; use a number from 1 to 65535", quote(text))),
        Some(22) => "SSH",
        Some(3121) => "pacemaker-remote",
        Some(5405) => "Corosync",
        Some(7777) => "OCFS2",
        Some(port) => return Ok(port),
    };
    Err(format!("{} is the port of {user}; use another, such as 7788", quote(text)))
}

/// Whether `address` is in the network `own`/`prefix`.
pub(crate) fn is_within(address: Ipv4Addr, (own, prefix): (Ipv4Addr, u8)) -> bool {
    Ipv4Net::new(own, prefix).is_ok_and(|network| network.contains(&address))
}

pub(crate) fn interface(text: &str) -> Result<String, String> {
    if (1..=15).contains(&text.len())
        && is_alphanumeric_or(text, "._-")
        && !text.starts_with(['-', '.'])
        && text != "lo"
    {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not a network interface or a bond; write a name that `ip link` shows, such as eno1",
        quote(text)
    ))
}

/// Validates the name of a new bridge. Dots are refused, because ifupdown treats a name with a dot as a VLAN.
pub(crate) fn new_bridge(text: &str) -> Result<String, String> {
    let plain = |name: &String| !name.contains('.') && !name.eq_ignore_ascii_case("none");
    interface(text).ok().filter(plain).ok_or_else(|| {
        format!("{} is not a name for a bridge; use up to 15 letters, digits, `_` and `-`, such as br0", quote(text))
    })
}

pub(crate) fn vlan(text: &str) -> Result<u16, String> {
    decimal(text, 1, 4094).ok_or_else(|| format!("{} is not a VLAN; use 1 to 4094, or delete the line", quote(text)))
}

/// The address of a guest's gateway or name server.
pub(crate) fn server(text: &str) -> Result<Ipv4Addr, String> {
    let usable = |it: &Ipv4Addr| !it.is_loopback() && (1..224).contains(&it.octets()[0]);
    let wrong = || format!("{} is not the IPv4 address of a machine; write one such as 192.0.2.1", quote(text));
    text.parse().ok().filter(usable).ok_or_else(wrong)
}

/// An address with the length of its network's prefix.
pub(crate) fn cidr(text: &str) -> Result<(Ipv4Addr, u8), String> {
    let parsed = text
        .split_once('/')
        .and_then(|(address, prefix)| Some((server(address).ok()?, u8::try_from(decimal(prefix, 1, 32)?).ok()?)));
    let Some((address, prefix)) = parsed else {
        return Err(format!("{} is not an IPv4 address with its prefix; write one such as 192.0.2.10/24", quote(text)));
    };
    if prefix < 31 && Ipv4Net::new(address, prefix).is_ok_and(|net| [net.network(), net.broadcast()].contains(&address))
    {
        return Err(format!("{} is the first or last address of its network; choose one in between", quote(text)));
    }
    Ok((address, prefix))
}

/// `agent` or HOST:PORT; `None` for `none`.
pub(crate) fn guest_check(text: &str) -> Result<Option<String>, String> {
    match (super::value::choice(text, &["agent", "none"]), text.rsplit_once(':')) {
        (Ok(word), _) => Ok((word != "none").then(|| word.to_owned())),
        (_, Some((name, number))) if !name.contains([':', '/']) => {
            Ok(Some(format!("{}:{}", host(name)?, port(number)?)))
        }
        _ => Err(format!("{} is not a check; write `agent`, or a TCP port such as 192.0.2.7:22", quote(text))),
    }
}

pub(crate) fn mail_address(text: &str) -> Result<String, String> {
    let plain = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || "._+-=".contains(c));
    match text.split_once('@') {
        Some((user, domain)) if plain(user) && plain(domain) && !text.starts_with('-') => Ok(text.to_owned()),
        _ => Err("is not one plain mail address; write it as root@example.org".to_owned()),
    }
}

/// One or more mail addresses, separated by commas.
pub(crate) fn mail_addresses(text: &str) -> Result<Vec<String>, String> {
    let addresses: Result<_, _> = text.split(',').map(|address| mail_address(address.trim())).collect();
    addresses.map_err(|why| format!("{why}, and separate several addresses with commas"))
}
