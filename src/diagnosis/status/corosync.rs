//! The cluster's links, as Corosync sees them.

use serde::Serialize;

use crate::node::Cmd;

/// A link between the nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Link {
    /// The link number, counted from 0.
    pub number: String,
    /// The node's own address on this link.
    pub address: String,
    /// State towards the peer: `connected`, `disconnected`...
    pub state: String,
}

/// The [`Link::name`] of the link that also carries DRBD.
pub(super) const REPLICATION_LINK: &str = "link 0";

impl Link {
    /// The link's name in problem reports.
    pub(super) fn name(&self) -> String {
        format!("link {}", self.number)
    }

    /// Whether the peer can be reached over this link.
    pub fn is_up(&self) -> bool {
        self.state == "connected"
    }
}

/// The command whose output [`links`] parses: `corosync-cfgtool -s` (see its man page).
pub fn read() -> Cmd {
    Cmd::read(["corosync-cfgtool", "-s"])
}

/// Parses the output of `corosync-cfgtool -s` of Corosync 3 with knet.
pub fn links(text: &str) -> Vec<Link> {
    let mut links: Vec<Link> = Vec::new();
    for line in text.lines().map(str::trim) {
        if let Some(rest) = line.strip_prefix("LINK ID ") {
            let number = rest.split_whitespace().next().unwrap_or_default().to_owned();
            links.push(Link { number, address: String::new(), state: String::new() });
            continue;
        }
        let Some(link) = links.last_mut() else { continue };
        if let Some((_, address)) = line.split_once('=').filter(|(key, _)| key.trim() == "addr") {
            address.trim().clone_into(&mut link.address);
        } else if let Some(rest) = line.strip_prefix("nodeid:") {
            let state = rest.split_once(':').map_or("", |(_, state)| state.trim());
            if state != "localhost" {
                state.clone_into(&mut link.state);
            }
        }
    }
    links
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO: &str = "Local node ID 1, transport knet\nLINK ID 0 udp\n\taddr\t= 10.77.0.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tconnected\nLINK ID 1 udp\n\taddr\t= 10.78.0.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tdisconnected\n";

    #[test]
    fn reads_both_links_with_the_peers_state() {
        let links = links(TWO);
        assert_eq!(links.len(), 2);
        assert_eq!((links[0].address.as_str(), links[0].is_up()), ("10.77.0.1", true));
        assert_eq!((links[1].number.as_str(), links[1].state.as_str()), ("1", "disconnected"));
    }

    #[test]
    fn an_error_message_is_no_link() {
        assert!(super::links("Could not initialize corosync configuration API error 2\n").is_empty());
    }
}
