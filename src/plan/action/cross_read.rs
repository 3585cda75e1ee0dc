//! Proves that the file system is shared: each node reads what the other writes.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::node::{At, Cmd};
use crate::plan::action::{Act, ProbeOutputs, Settle, State, WriteCommand};

/// Each node has its own small file under the mount point, and both nodes read the same text from both files.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CrossRead {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// Mount point.
    pub path: String,
}

const READ: &str = r#"
# $1 mount point, $2 and $3 names
grep -qF " $1 " /proc/mounts || exit 7
for node in "$2" "$3"; do
	said=
	[ -r "$1/.hapair-$node" ] && read -r said <"$1/.hapair-$node"
	printf '%s\n' "$said"
done
"#;

const WRITE: &str = r#"
# $1 mount point, $2 own name
grep -qF " $1 " /proc/mounts || { echo "nothing is mounted on $1" >&2; exit 1; }
read -r word </proc/sys/kernel/random/uuid
printf '%s %s\n' "$2" "$word" >"$1/.hapair-$2.new" && mv "$1/.hapair-$2.new" "$1/.hapair-$2" && sync
"#;

impl CrossRead {
    /// The content of the two files, as this node reads them.
    fn file_contents(at: At, seen: &ProbeOutputs<'_>) -> [String; 2] {
        let text = seen.only(at).text();
        let mut lines = text.lines().map(str::to_owned);
        [lines.next().unwrap_or_default(), lines.next().unwrap_or_default()]
    }
}

impl Act for CrossRead {
    fn title(&self) -> String {
        format!("check that each node reads what the other writes under {}", self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(READ, [self.path.as_str(), &self.nodes[0], &self.nodes[1]])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        for at in At::BOTH {
            if seen.only(at).code == 7 {
                return State::Unknown(format!("nothing is mounted at {} on {} yet", self.path, self.nodes[at]));
            }
        }
        let said = At::BOTH.map(|at| Self::file_contents(at, seen));
        for writer in At::BOTH {
            if said[writer][writer].split(' ').next() != Some(&self.nodes[writer]) {
                return State::drift(format!(
                    "write a small file on each node under {} and read it on the other",
                    self.path
                ));
            }
        }
        for writer in At::BOTH {
            let reader = writer.peer();
            if said[reader][writer] != said[writer][writer] {
                return State::drift(format!(
                    "{} does not read what {} wrote under {}",
                    self.nodes[reader], self.nodes[writer], self.path
                ));
            }
        }
        State::Satisfied
    }

    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(At::BOTH.map(|at| WriteCommand::new(at, Cmd::write_sh(WRITE, [&self.path, &self.nodes[at]]))).to_vec())
    }

    fn settle(&self) -> Option<Settle> {
        let files: Vec<String> = self.nodes.iter().map(|n| format!("[ -s {}/.hapair-{n} ]", self.path)).collect();
        Some(Settle::within(60, "each node to read what the other wrote", files.join(" && ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(first: (&str, i32), second: (&str, i32)) -> State {
        let action = CrossRead { nodes: ["node1".into(), "node2".into()], path: "/drbd0".into() };
        let out = |(s, code): (&str, i32)| [Output { stdout: s.into(), code, ..Output::default() }];
        let (a, b) = (out(first), out(second));
        action.evaluate(At::First, &ProbeOutputs { outputs: [&a, &b], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn both_nodes_must_read_the_same() {
        assert_eq!(judge(("node1 a\nnode2 b\n", 0), ("node1 a\nnode2 b\n", 0)), State::Satisfied);
        assert!(matches!(judge(("\n\n", 0), ("\n\n", 0)), State::Drift(_)));
        // Two separate file systems.
        assert!(
            matches!(judge(("node1 a\nnode2 old\n", 0), ("node1 a\nnode2 b\n", 0)), State::Drift(c) if c.summary.starts_with("node1 does not read"))
        );
        assert!(matches!(judge(("", 7), ("\n\n", 0)), State::Unknown(_)));
    }
}
