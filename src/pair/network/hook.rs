//! Classifies how a command in interfaces(5), such as `post-up`, is affected when a port joins a bridge.

/// Commands that configure the interface itself.
const LINK_COMMANDS: [&[&str]; 6] = [
    &["ethtool"],
    &["mii-tool"],
    &["ip", "link", "add"],
    &["ip", "link", "delete"],
    &["ip", "link", "set"],
    &["ip", "l", "set"],
];
/// Commands that need the address.
const ROUTE_COMMANDS: [&[&str]; 6] =
    [&["route"], &["ip", "route"], &["ip", "ro"], &["ip", "r"], &["ip", "rule"], &["ip", "ru"]];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hook {
    /// The command works unchanged: it does not name the port, or only configures the link.
    Unaffected,
    /// The command sets a route, so it must move with the address.
    Route { names_port: bool },
    /// The command does something else with the port.
    Unknown,
}

impl Hook {
    /// Classifies a command. `is_own` means that `$IFACE` refers to `port`.
    pub(super) fn of(words: &[&str], port: &str, is_own: bool) -> Self {
        let text = words.join(" ");
        let names_port = occurrences(&text, port).next().is_some() || is_own && text.contains("IFACE");
        let commands: Vec<Vec<&str>> = text.split([';', '&', '|']).map(program).collect();
        let all = |test: &dyn Fn(&[&str]) -> bool| {
            commands.iter().all(|command| matches!(command[..], [] | ["true" | ":"]) || test(command))
        };
        let is_among = |starts: &[&[&str]], command: &[&str]| starts.iter().any(|start| command.starts_with(start));
        let is_of_link = |command: &[&str]| {
            is_among(&LINK_COMMANDS, command)
                || matches!(command, ["ifconfig", _, "up" | "down" | "promisc" | "0.0.0.0", ..])
        };
        if all(&|command| is_among(&ROUTE_COMMANDS, command)) {
            Self::Route { names_port }
        } else if !names_port || all(&is_of_link) {
            Self::Unaffected
        } else {
            Self::Unknown
        }
    }
}

/// The words of a command, without options and without the program's directory.
fn program(command: &str) -> Vec<&str> {
    let mut words: Vec<&str> = command.split_whitespace().filter(|word| !word.starts_with('-')).collect();
    if let Some(first) = words.first_mut() {
        *first = first.rsplit('/').next().unwrap_or_default();
    }
    words
}

/// The offsets at which `name` occurs in `text`, other than as part of a longer name such as a VLAN's.
fn occurrences<'a>(text: &'a str, name: &'a str) -> impl Iterator<Item = usize> + 'a {
    let continues = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    text.match_indices(name).map(|(at, _)| at).filter(move |at| {
        let rest = &text[at + name.len()..];
        let is_vlan = rest.strip_prefix('.').is_some_and(|id| id.starts_with(|c: char| c.is_ascii_digit()));
        !text[..*at].ends_with(continues) && !rest.starts_with(continues) && !is_vlan
    })
}

/// The line with the bridge in the place of the port.
pub(super) fn renamed(line: &str, port: &str, bridge: &str) -> String {
    let (mut text, mut done) = (String::new(), 0);
    for at in occurrences(line, port) {
        text.extend([&line[done..at], bridge]);
        done = at + port.len();
    }
    text + &line[done..]
}
