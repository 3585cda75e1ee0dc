//! Code shared by bridges and static addresses. The node applies the new network files by itself, and restores the old
//! files unless a new connection confirms the change. See `templates/network/bridge.tera`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use similar::TextDiff;

use super::command::Command;
use super::{ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::network::{Configuration, Edit};

/// Seconds that are enough for a rollback, and for a reboot after that.
pub(super) const LIMIT: u64 = 900;

/// The command line that calls `hapair-bridge`, which the step has installed on the node.
pub(super) fn script<'a>(words: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ["/usr/local/sbin/hapair-bridge"].into_iter().chain(words).map(str::to_owned).collect()
}

pub(super) fn parse(at: At, seen: &ProbeOutputs<'_>) -> Configuration {
    Configuration::parse(seen.only(at))
}

pub(super) fn diff(node: &Configuration, edit: &Edit) -> String {
    let diff = |(path, new): (&String, &String)| {
        let (from, old) = node.files.get(path).map_or(("/dev/null", ""), |old| (path, old));
        // No context lines, because they may contain the password of another interface.
        TextDiff::from_lines(old, new).unified_diff().context_radius(0).header(from, path).to_string()
    };
    edit.files.iter().map(diff).collect()
}

pub(super) fn unfinished(node: &Configuration) -> Option<State> {
    node.get("busy").or(node.get("pending")).map(|_| State::drift("the node has not finished a change of its network"))
}

/// Returns a failure if the last attempt was rolled back.
pub(super) fn restored(node: &Configuration, hint: &str) -> Option<State> {
    let what = format!("the node has restored its old network configuration: {}", node.get("failed")?.trim());
    Some(State::failed(what, format!("`journalctl -u hapair-bridge` there has the details; {hint}")))
}

/// The commands that continue a change that is already under way. `name` is the name of the bridge or the network
/// interface.
pub(super) fn continued(at: At, node: &Configuration, name: &str) -> Option<Vec<WriteCommand>> {
    let order = |words: &[&str]| vec![WriteCommand::new(at, Cmd::write(script(words.iter().copied())))];
    match [node.get("busy"), node.get("pending"), node.get("applied")] {
        [Some(_), _, Some(_)] => Some(order(&["confirm", name])),
        [Some(_), ..] => Some(Vec::new()),
        [None, Some(_), _] => Some(order(&["finish"])),
        _ => None,
    }
}

pub(super) fn begin<'a>(words: impl IntoIterator<Item = &'a str>, edit: &Edit) -> Cmd {
    let files: String = edit.files.iter().map(|(path, text)| format!("{} {path}\n", STANDARD.encode(text))).collect();
    Cmd::write(script(words)).stdin(files)
}

pub(super) fn removal(title: String, name: &str) -> Command {
    let gone = ["test", "!", "-e", &format!("/var/lib/hapair/network/{name}/confirmed")].map(str::to_owned).to_vec();
    Command { title, wait: 180, ..Command::new(script(["remove", name]), gone) }
}
