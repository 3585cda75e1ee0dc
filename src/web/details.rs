//! Data that is read from the nodes only while somebody asks for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::graphs::{self, Subject};
use crate::answers::Layout;
use crate::command::vm::{kept_disk, list};
use crate::command::{alone, config, events, pool, report};
use crate::diagnosis::timeline::{Cause, Event};
use crate::features::backup;
use crate::features::backup::catalog::{SavedBackup, consistency};
use crate::features::backup::protocol::RepositoryChoice;
use crate::node::{At, Cmd};
use crate::run::setup::Setup;

/// The folder on each node for the files that administrators upload.
pub(super) const UPLOADS: &str = "/var/lib/hapair-uploads";
/// The limit on the History page for each person's activities of one kind, and for the cluster's events.
const MAX_EVENTS: usize = 300;

/// Lists are sorted latest first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Detail {
    /// The output of `vm list`.
    Listing,
    Graphs(Subject),
    /// All events, and the lines of the History page.
    Events,
    /// The VMs that had to be restarted in the last day.
    Restarts,
    /// The backups in the repository, or in its copy.
    Backups {
        of_copy: bool,
    },
    /// The pools, and the disks of removed VMs.
    Storage,
    /// The uploads, bridges and network interfaces of the nodes.
    Inventory,
    /// The revisions of the configuration.
    Revisions,
}

impl Detail {
    /// How long a value is used if nothing is known to have changed.
    pub(super) fn lifetime(&self) -> Duration {
        // These two read the whole journal or the repository, and change only with a run or a VM's state.
        Duration::from_secs(if matches!(self, Self::Restarts | Self::Backups { .. }) { 600 } else { 60 })
    }

    pub(super) fn read(&self, setup: &Setup) -> Result<Value> {
        Ok(match self {
            Self::Listing => json!(list::query(&setup.answers, &setup.connect_available_read_only()?)?),
            Self::Graphs(subject) => graphs::read(&setup.connect_available_read_only()?, subject),
            Self::Events => {
                let (all, away) = events::query(setup, report::DAYS)?;
                let [lines, people] = [false, true].map(|is_by_people| {
                    latest(all.iter().filter(|it| ["run", "web"].contains(&it.kind) == is_by_people))
                });
                json!({"all": all.iter().rev().collect::<Vec<_>>(), "page": {"lines": lines, "people": people, "away": away}})
            }
            Self::Restarts => {
                let (all, since) = (events::query(setup, 0)?.0, Timestamp::now() - SignedDuration::from_hours(24));
                let is_unplanned =
                    |it: &&Event| it.time > since && it.outage.is_some_and(|it| it.cause != Cause::Stopped);
                json!({"lines": latest(all.iter().filter(is_unplanned))})
            }
            Self::Backups { .. } if setup.answers.backup.is_none() => json!({"all": []}),
            Self::Backups { of_copy } => {
                let which = if *of_copy { RepositoryChoice::Copy } else { RepositoryChoice::First };
                let entry = |(SavedBackup { id, vm, cluster, time, bytes, guest, .. }, is_present)| json!({"id": id, "vm": vm, "cluster": cluster, "time": time, "bytes": bytes, "consistency": consistency(&guest), "vm_exists": is_present});
                json!({"all": backup::command::all_with_presence(setup, which)?.into_iter().rev().map(entry).collect::<Vec<_>>()})
            }
            Self::Storage if setup.answers.storage.layout != Layout::DrbdPerVm => json!({"pools": [], "kept": {}}),
            Self::Storage => {
                let pair = alone::connect(setup, false)?;
                json!({"pools": pool::list::query(&setup.answers, &pair)?, "kept": kept_disk::all(setup, &pair)?})
            }
            Self::Inventory => inventory(setup)?,
            Self::Revisions => json!({"all": config::describe_history(setup)?.1.into_iter().rev().collect::<Vec<_>>()}),
        })
    }
}

fn inventory(setup: &Setup) -> Result<Value> {
    let (pair, read) = (setup.connect_available_read_only()?, Cmd::read_sh(include_str!("inventory.sh"), [UPLOADS]));
    let replies = At::both(|at| pair.at(at).exec(&read).ok().map(|output| output.text()));
    let (mut uploads, mut links, mut away) = (BTreeSet::new(), BTreeMap::<_, usize>::new(), Vec::new());
    for (node, reply) in setup.answers.names().into_iter().zip(&replies) {
        away.extend(reply.is_none().then_some(node));
        for (kind, rest) in reply.iter().flat_map(|text| text.lines()).filter_map(|line| line.split_once(' ')) {
            match kind.parse::<u64>() {
                Ok(bytes) => drop(uploads.insert((rest, node, bytes))),
                Err(_) => *links.entry((kind, rest)).or_default() += 1,
            }
        }
    }
    let named = |wanted: &str, nodes: usize| -> Vec<&str> {
        links
            .iter()
            .filter(|((kind, _), count)| *kind == wanted && **count >= nodes)
            .map(|((_, name), _)| *name)
            .collect()
    };
    let uploads: Vec<Value> = uploads.into_iter().map(|(name, node, bytes)| upload(node, name, bytes)).collect();
    Ok(
        json!({"uploads": uploads, "bridges": named("bridge", 2 - away.len()), "interfaces": named("interface", 1), "away": away}),
    )
}

/// Describes an upload. `path` is the value for an operation that takes a file.
pub(super) fn upload(node: &str, name: &str, bytes: u64) -> Value {
    json!({"name": name, "node": node, "bytes": bytes, "path": format!("{node}:{UPLOADS}/{name}")})
}

/// The lines of the latest events, latest first. The limit applies to each person and activity separately, so that
/// nobody can push another person's lines off the page, or hide their own changes behind harmless activity.
fn latest<'a>(events: impl DoubleEndedIterator<Item = &'a Event>) -> Vec<[String; 2]> {
    let mut counts = BTreeMap::new();
    let has_room = |event: &&'a Event| {
        let count = counts.entry((event.kind == "run", &event.actor)).or_insert(0);
        *count += 1;
        *count <= MAX_EVENTS
    };
    events.rev().filter(has_room).map(events::describe).collect()
}

#[test]
fn a_flood_pushes_only_its_own_kind_off_the_history() {
    use crate::diagnosis::timeline::Activity;
    let event = |person: &str, activity: Activity| Event {
        time: jiff::Timestamp::UNIX_EPOCH,
        kind: "run",
        node: None,
        vm: None,
        text: format!("{person} {activity:?}"),
        outage: None,
        exit_code: None,
        actor: Some((person.to_owned(), activity)),
    };
    let mut events = vec![event("ann", Activity::Attempt), event("bob", Activity::Change)];
    events.extend(vec![event("bob", Activity::Attempt); 1000]);
    let beyond_the_flood: Vec<_> = latest(events.iter()).into_iter().skip(MAX_EVENTS).map(|[_, text]| text).collect();
    assert_eq!(beyond_the_flood, ["bob Change", "ann Attempt"]);
}
