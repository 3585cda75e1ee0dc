//! Reads and writes the list of the web page's users on the reachable nodes.

use anyhow::{Context as _, Result, ensure};

use super::accounts::{EXCHANGE, FILE, Users};
use crate::command::print_message;
use crate::node::{At, Cmd, Node, Pair};
use crate::run::audit;
use crate::run::failure::{failed, refused, unreachable};

/// Returns the merged user list, and the reachable nodes.
pub(crate) fn read(pair: &Pair) -> Result<(Users, Vec<&Node>)> {
    let read = Cmd::read_sh(r#"[ ! -e "$1" ] || cat "$1""#, [FILE]).secret(true);
    let (mut users, mut nodes, replies) = (Users::parse(b"")?, Vec::new(), At::both(|at| pair.at(at).exec(&read)));
    for (at, node) in pair.present() {
        match &replies[at] {
            Ok(output) => {
                users.merge(Users::parse(&output.stdout).context(node.name.clone())?);
                nodes.push(node);
            }
            Err(lost) if lost.is_absence() && replies.iter().any(Result::is_ok) => {
                print_message(&format!(
                    "warning: {} can't be reached; it asks its peer for the users when it is back",
                    node.name
                ));
            }
            Err(lost) => return Err(unreachable(&node.name, lost).into()),
        }
    }
    Ok((users, nodes))
}

/// Stores the list on each node, even if that fails on the other node.
pub(crate) fn store(nodes: &[&Node], users: &Users) -> Result<()> {
    audit::begin_changes(nodes.iter().copied());
    let order = Cmd::write(EXCHANGE).stdin(serde_json::to_vec(users)?).secret(true);
    let replies: Vec<_> = nodes.iter().map(|node| (&node.name, node.exec(&order))).collect();
    for (node, reply) in replies {
        let output = reply.map_err(|lost| unreachable(node, &lost))?;
        let what = "its hapair knows no users".to_owned();
        ensure!(
            ![2, 127].contains(&output.code),
            refused(Some(node), what, "run hapair install first; it restarts no guest")
        );
        ensure!(
            output.ok(),
            failed(Some(node), output.errors().trim().to_owned(), "correct that, and repeat the command")
        );
    }
    Ok(())
}
