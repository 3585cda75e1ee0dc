//! Copies a VM's CD image to the same path on both nodes, so that the VM finds it wherever it starts or migrates.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::given::flag;
use super::undoing::UndoContext;
use super::upload::{self, Upload};
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::Change;
use crate::node::local::Local;
use crate::node::named::{Outputs, Reads};
use crate::node::{At, Cmd, Transport as _};
use crate::pair::device::bytes;
use crate::pair::image::{self, File};
use crate::plan::variables::UPLOADS;

const COPY: &str = include_str!("cd/copy.sh");

/// Timeout in seconds: enough for a DVD over a link of 1 MB/s.
const LIMIT: u64 = 4 * 3600;

/// An ISO that is copied to both nodes. Once one node has a copy, the source is not needed any more.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cd {
    /// Name of the VM.
    pub vm: String,
    /// The path of the source ISO.
    pub source: String,
    /// The source is on the second node.
    #[serde(deserialize_with = "flag")]
    pub on_second: bool,
    /// The source is on the machine where hapair runs.
    #[serde(deserialize_with = "flag")]
    pub here: bool,
    /// The source must not be uploaded, because its path comes only from the configuration stored on the pair.
    #[serde(skip)]
    pub is_withheld: bool,
    /// The path of the copy on each node.
    pub path: String,
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
}

impl Cd {
    /// The node that gets the ISO first.
    fn first(&self) -> At {
        if self.on_second { At::Second } else { At::First }
    }

    fn uploaded(&self) -> String {
        format!("{UPLOADS}/{}+{}", self.vm, self.path.rsplit('/').next().unwrap_or_default())
    }

    fn named_reads(&self, at: At) -> Reads {
        let source = if at == self.first() && !self.here { self.source.as_str() } else { "" };
        vec![
            ("copy", Cmd::read(["stat", "-c", "%s", "--", &self.path])),
            ("source", Cmd::read_sh(image::READ, [source])),
            ("upload", upload::read(&self.uploaded())),
        ]
    }

    fn outputs(&self, seen: &ProbeOutputs<'_>) -> [Outputs; 2] {
        At::BOTH.map(|at| seen.named(at, &self.named_reads(at)))
    }

    /// Returns the ISO's size in bytes, after checking that the source is a CD image.
    fn size(&self, found: &[Outputs; 2]) -> Result<u64, State> {
        if let Some(size) = found.iter().find_map(|node| node["copy"].line().parse().ok()) {
            return Ok(size);
        }
        let here = || Local::new().exec(&Cmd::read_sh(image::READ, [self.source.as_str()])).ok();
        let output = if self.here { here() } else { Some(found[self.first()]["source"].clone()) };
        let Some(file) = output.as_ref().and_then(File::parse) else {
            let place = if self.here { "here".to_owned() } else { format!("on {}", self.nodes[self.first()]) };
            let next = "put it there, or correct `iso` in the answers";
            return Err(State::preflight(format!("there is no file {} {place}", self.source), next));
        };
        file.require_cd(&self.source).map_err(|(what, next)| State::preflight(what, next))?;
        Ok(file.bytes)
    }

    fn upload(&self, found: &[Outputs; 2]) -> Option<Upload<'_>> {
        let needed = self.here && !found.iter().any(|node| node["copy"].ok());
        Upload::unfinished(&self.source, self.is_withheld, &found[At::First]["upload"]).filter(|_| needed)
    }

    fn copy(&self, to: At, how: &str, from: &str) -> WriteCommand {
        WriteCommand::new(to, Cmd::write_sh(COPY, [how, from, &self.path]).timeout(Duration::from_secs(LIMIT)))
    }

    fn copy_from_peer(&self, to: At) -> WriteCommand {
        self.copy(to, "peer", &self.nodes[to.peer()])
    }
}

impl Act for Cd {
    fn title(&self) -> String {
        format!("copy the CD {} of {} to both nodes", self.source, self.vm)
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        self.named_reads(at).into_iter().map(|(_, read)| read).collect()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = self.outputs(seen);
        if found.iter().all(|node| node["copy"].ok()) {
            return State::Satisfied;
        }
        let size = match self.size(&found) {
            Ok(size) => size,
            Err(state) => return state,
        };
        // An upload does its own check for space, which allows for the part that is already uploaded.
        let lacking = |at: &At| !(found[*at]["copy"].ok() || self.here && *at == At::First);
        for at in At::BOTH.into_iter().filter(lacking) {
            if let Some(free) = upload::free(&found[at]["upload"]).filter(|free| *free < size) {
                let what = format!(
                    "{} needs {} in /var/lib on {}; {} are free",
                    self.source,
                    bytes(size),
                    self.nodes[at],
                    bytes(free)
                );
                return State::preflight(what, "free some space there");
            }
        }
        let change = Change::new(format!("{} ({})", self.title(), bytes(size)));
        match self.upload(&found) {
            Some(upload) => upload.state(change),
            None => State::Drift(change),
        }
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let found = self.outputs(seen);
        Ok(vec![match (At::BOTH.into_iter().find(|at| found[*at]["copy"].ok()), self.upload(&found)) {
            (Some(at), _) => self.copy_from_peer(at.peer()),
            (None, Some(upload)) => WriteCommand::new(At::First, upload.next(&self.uploaded())?),
            (None, None) if self.here => self.copy(At::First, "move", &self.uploaded()),
            (None, None) => self.copy(self.first(), "copy", &self.source),
        }])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let orders = vec![self.copy(self.first(), "copy", &self.source), self.copy_from_peer(self.first().peer())];
        let decide = self.here.then(|| format!("Copy {} to the same path on {} first.", self.source, self.nodes[0]));
        Ok(ByHand { orders, decide, ..ByHand::default() })
    }

    fn is_incremental(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle::within(3 * LIMIT, format!("the CD of {} to be copied", self.vm), format!("[ -e {} ]", self.path)))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        let words = |words: &[&str]| words.iter().copied().chain([self.path.as_str()]).map(str::to_owned).collect();
        let title = format!("delete the CD {} of {}", self.source, self.vm);
        vec![Command { title, ..Command::new(words(&["rm", "-f"]), words(&["test", "!", "-e"])) }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::plan::action::output_of;

    const ISO: &str = "source-size 4194304\nsource-cd 4344303031\nsource-blocks 00080000\n";

    /// The state and the write command for an ISO on the second node.
    fn outcome(copies: [bool; 2], source: &str, free_kib: u64) -> (State, String) {
        let cd: Cd = serde_yaml::from_str(
            "{vm: web, source: /a.iso, on_second: true, here: false, path: /m/cd.iso, nodes: [a, b]}",
        )
        .expect("parses");
        let copy = |there| if there { output_of("4194304\n") } else { Output { code: 1, ..Output::default() } };
        let [first, second] =
            copies.map(|there| [copy(there), output_of(source), output_of(format!("free {free_kib}\n"))]);
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        let order = cd.writes(At::First, &seen).expect("an order").remove(0);
        (cd.evaluate(At::First, &seen), format!("{:?} {}", order.at, order.cmd.argv[4..].join(" ")))
    }

    #[test]
    fn it_goes_to_one_node_and_from_there_to_the_other() {
        assert_eq!(outcome([false, false], ISO, 5000).1, "Second copy /a.iso /m/cd.iso");
        // The source is no longer needed.
        let (state, order) = outcome([false, true], "", 5000);
        assert!(matches!(state, State::Drift(_)) && order == "First peer b /m/cd.iso", "{state:?} {order}");
        assert_eq!(outcome([true, true], "", 0).0, State::Satisfied);
    }

    #[test]
    fn what_is_no_whole_cd_or_has_no_room_is_refused() {
        for (source, free, why) in [
            ("", 5000, "there is no file /a.iso on b"),
            ("source-size 4194304\n", 5000, "is not an ISO"),
            (&ISO.replace("4194304", "100000"), 5000, "is truncated"),
            (ISO, 4000, "needs 4 MiB"),
        ] {
            let (state, _) = outcome([false, false], source, free);
            assert!(matches!(&state, State::Refused(refusal) if refusal.what.contains(why)), "{why}: {state:?}");
        }
    }
}
