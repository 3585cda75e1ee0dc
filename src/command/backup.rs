//! `hapair backup run` and `list`, and how a backup is found. The work is done on the nodes: see `templates/backup/`.

mod new_vm;
pub mod restore;
pub mod verify;

use anyhow::Result;
use serde_json::json;

use super::operation::{Operation, Options, Runner};
use super::steps::columns;
use super::{print, print_json, say, vm};
use crate::exit::{self, WrongUsage};
use crate::judge::status::backup::local_time;
use crate::node::{At, Cmd, Pair};
use crate::pair::backup::{Job, JobState, Manifest, PROGRAM, Saved, consistency};
use crate::pair::device::bytes;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::{Plan, PlannedAction};
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::session::Needs;
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// Which backup is meant.
#[derive(Debug, Clone)]
pub struct Choice {
    /// The VM's name in the backup.
    pub vm: String,
    /// The backup's id; `None`: the latest.
    pub id: Option<String>,
}

fn configured(setup: &Setup) -> Result<(), Failure> {
    let missing = || {
        refused(
            None,
            "the answers have no `backup`".to_owned(),
            "add its repository and password, and run hapair install",
        )
    };
    setup.answers.backup.as_ref().map(drop).ok_or_else(missing)
}

fn not_installed(node: &str) -> Failure {
    refused(Some(node), "the backups are not set up there".to_owned(), "run hapair install")
}

/// Reads from the repository, through the first node that answers.
fn ask_repository(pair: &Pair, read: &Cmd) -> Result<String, Failure> {
    let first = pair.at(At::First).exec(read).map(|output| (At::First, output));
    let reply = first.or_else(|_| pair.at(At::Second).exec(read).map(|output| (At::Second, output)));
    let (at, output) = reply.map_err(|lost| unreachable(&pair.at(At::Second).name, &lost))?;
    let (name, errors) = (&pair.at(at).name, output.errors());
    match output.code {
        0 => Ok(output.text()),
        127 => Err(not_installed(name)),
        _ => {
            let (cause, next) =
                errors.trim().rsplit_once("; ").unwrap_or(("the repository does not answer", "check the server"));
            Err(failed(Some(name), cause.to_owned(), next))
        }
    }
}

/// The last job for a VM on each node that answers.
fn jobs(pair: &Pair, vm: &str) -> [Option<Job>; 2] {
    At::both(|at| Job::parse(&pair.at(at).exec(&Job::read(vm)).ok()?.text()))
}

/// The node and the token of a job that an interrupted run has left running.
fn running(jobs: &[Option<Job>; 2], kind: &str) -> Option<(At, String)> {
    At::BOTH.into_iter().find_map(|at| Some((at, jobs[at].as_ref().filter(|job| job.runs(kind))?.token.clone())))
}

/// The first word of a finished job's result, and the rest.
fn result(pair: &Pair, at: At, vm: &str) -> Option<(String, String)> {
    let JobState::Done(text) = Job::parse(&pair.at(at).exec(&Job::read(vm)).ok()?.text())?.state else { return None };
    text.split_once(' ').map(|(first, rest)| (first.to_owned(), rest.to_owned()))
}

/// The pair that asks, as its backups name it.
struct Owner<'a> {
    cluster: &'a str,
    /// `None` while its nodes save backups without it.
    install: Option<String>,
}

impl Owner<'_> {
    fn owns(&self, saved: &Saved) -> bool {
        saved.cluster == self.cluster && saved.install == self.install
    }

    /// Whether a backup has this pair's name, and is not known to be its own.
    fn is_namesake(&self, saved: &Saved) -> bool {
        saved.cluster == self.cluster && !self.owns(saved)
    }
}

/// All backups in the repository, oldest first, and who asks.
fn catalog<'a>(setup: &'a Setup, pair: &Pair) -> Result<(Vec<Saved>, Owner<'a>)> {
    let all = Saved::parse(&ask_repository(pair, &Saved::read())?)?;
    let install = Some(ask_repository(pair, &Saved::read_install())?.trim().to_owned()).filter(|id| !id.is_empty());
    Ok((all, Owner { cluster: &setup.answers.cluster, install }))
}

/// The pair of a backup, told from others of its name.
fn with_install(saved: &Saved) -> String {
    format!("{} (install {:.8})", saved.cluster, saved.install.as_deref().unwrap_or("unknown"))
}

impl Choice {
    /// Without an id this install's own backups come first, then those under this pair's name, then all. Any but its own count only if
    /// they are all of one install.
    fn select<'a>(&self, all: &'a [Saved], owner: &Owner<'_>) -> Result<&'a Saved, WrongUsage> {
        let (vm, list) = (&self.vm, "`hapair backup list` shows them");
        let mut of_vm = all.iter().rev().filter(|saved| saved.vm == *vm);
        if let Some(id) = &self.id {
            return of_vm
                .find(|saved| id.starts_with(&saved.id))
                .ok_or_else(|| WrongUsage(format!("{vm} has no backup {id}; {list}")));
        }
        if let Some(own) = of_vm.clone().find(|saved| owner.owns(saved)) {
            return Ok(own);
        }
        let has_namesakes = of_vm.clone().any(|saved| owner.is_namesake(saved));
        let mut others = of_vm.filter(|saved| !has_namesakes || owner.is_namesake(saved));
        let latest = others.next().ok_or_else(|| WrongUsage(format!("there is no backup of {vm}; {list}")))?;
        if others.any(|saved| (&saved.cluster, &saved.install) != (&latest.cluster, &latest.install)) {
            return Err(WrongUsage(format!(
                "several pairs or installs have backups of a VM {vm}, and this one has none; choose one with --id: {list}"
            )));
        }
        Ok(latest)
    }

    fn find(&self, setup: &Setup, pair: &Pair) -> Result<(Saved, Manifest)> {
        let (all, owner) = catalog(setup, pair)?;
        let saved = self.select(&all, &owner)?;
        if owner.is_namesake(saved) {
            say(&format!(
                "warning: the backup {} is of {}, which may be another pair of this name",
                saved.id,
                with_install(saved)
            ));
        }
        let manifest = Manifest::parse(&ask_repository(pair, &saved.read_manifest())?).map_err(|why| {
            refused(None, format!("the backup {} can't be used: {why:#}", saved.id), "choose another with --id")
        })?;
        Ok((saved.clone(), manifest))
    }
}

fn describe(saved: &Saved) -> String {
    let Saved { id, vm, cluster, .. } = saved;
    format!(
        "Backup {id}: {vm} of {cluster}, {}, {}, {}.",
        local_time(saved.time),
        bytes(saved.bytes),
        consistency(&saved.guest)
    )
}

/// Prints the backups in the repository, or those of one VM.
///
/// # Errors
/// A repository that can't be read (1), answers without `backup` (4), no node that answers (5).
pub fn list(setup: &Setup, vm: Option<&str>, format: Format) -> Result<u8> {
    configured(setup)?;
    let (mut all, owner) = catalog(setup, &setup.connect_what_answers()?)?;
    all.retain(|saved| vm.is_none_or(|vm| saved.vm == vm));
    let row = |it: &Saved| {
        [
            it.id.clone(),
            it.vm.clone(),
            if owner.is_namesake(it) { with_install(it) } else { it.cluster.clone() },
            local_time(it.time),
            bytes(it.bytes),
            consistency(&it.guest).to_owned(),
        ]
    };
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"backups": all})))?;
    } else if all.is_empty() {
        say("There is no backup yet; `hapair backup run` makes one.");
    } else {
        let head = ["ID", "VM", "PAIR", "TAKEN", "SIZE", "GUEST"].map(str::to_owned);
        print(&columns(&[head].into_iter().chain(all.iter().map(row)).collect::<Vec<_>>()))?;
        if all.iter().any(|saved| owner.is_namesake(saved)) {
            say(
                "This pair never removes the backups that are listed with an install. If they are its own, run on a node: hapair-backup adopt INSTALL",
            );
        }
    }
    Ok(exit::DONE)
}

/// Backs up these VMs, or all. Returns the exit code.
///
/// # Errors
/// An unknown VM (2), one that can't be backed up now (4), no node that answers (5), a held lock (7).
pub fn run(setup: &Setup, names: &[String], options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let answers = &setup.answers;
    let own_config = |name: &str| format!("{name} has a configuration of your own, so hapair does not know its disks");
    for name in names {
        if answers.vm(name).ok_or_else(|| vm::unknown(setup, name))?.config().is_some() {
            return Err(refused(
                None,
                own_config(name),
                "take it over with `hapair vm add --from`, or back it up from inside",
            )
            .into());
        }
    }
    let wanted = answers.vms.iter().filter(|vm| names.is_empty() || names.contains(&vm.name));
    let (vms, left_out): (Vec<_>, Vec<_>) = wanted.partition(|vm| vm.config().is_none());
    let runner = Runner::begin(setup, "backup run", options)?;
    let session = runner.live(&Setup::connect_even_one, Needs::Either)?;
    for vm in left_out {
        runner.note(format!("warning: {}; it is left out", own_config(&vm.name)))?;
    }
    let (mut plan, mut readers) = (Plan { steps: Vec::new(), hash: run_id() }, Vec::new());
    for vm in vms.iter().map(|vm| vm.name.as_str()) {
        let (at, token) = reader(&session.pair, vm)?;
        let variables = json!({"vm": vm, "node": answers.names()[at], "token": token});
        let mut steps = Operation::load(setup, &Invocation::new("backup-run", variables))?.plan.steps;
        readers.push((vm, at));
        match plan.steps.first_mut() {
            None => plan.steps = steps,
            Some(step) => {
                let id = format!("{}-backup", readers.len());
                step.actions
                    .extend(steps.remove(0).actions.into_iter().map(|it| PlannedAction { id: id.clone(), ..it }));
            }
        }
    }
    let mut operation = Operation::new(plan, None);
    if !readers.is_empty() {
        let line = |(vm, at): &(&str, At)| {
            result(&session.pair, *at, vm).map(|(id, guest)| format!("{vm}: backup {id}, {}.", consistency(&guest)))
        };
        operation.summary = Box::new(move |_| Ok(readers.iter().filter_map(line).collect()));
    }
    runner.execute(&session, operation)
}

/// The node that backs up a VM now, and the token of that job.
fn reader(pair: &Pair, vm: &str) -> Result<(At, String), Failure> {
    let is_known = Cmd::read(["test", "-e", &format!("/etc/hapair/backup/vms/{vm}")]);
    let reads = [Job::read(vm), Cmd::read([PROGRAM, "is_reader", vm]), is_known];
    let replies = At::both(|at| pair.at(at).read_all(&reads).ok());
    if let Some(at) = At::BOTH.into_iter().find(|at| replies[*at].as_ref().is_some_and(|it| !it[2].ok())) {
        return Err(not_installed(&pair.at(at).name));
    }
    let jobs = replies.each_ref().map(|reply| Job::parse(&reply.as_ref()?[0].text()));
    let free = At::BOTH.into_iter().find(|at| replies[*at].as_ref().is_some_and(|it| it[1].ok()));
    running(&jobs, "backup").or(free.map(|at| (at, run_id()))).ok_or_else(|| {
        refused(
            None,
            format!("no node has a copy of {vm} that is known to be up to date"),
            "`hapair status` says what to do",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The id that is chosen among backups, each "PAIR" or "PAIR/INSTALL" and numbered from 1, when `asks` does.
    fn chosen(all: &[&str], id: Option<&str>, asks: &str) -> String {
        fn owner(text: &str) -> Owner<'_> {
            let (cluster, install) =
                text.split_once('/').map_or((text, None), |(name, id)| (name, Some(id.to_owned())));
            Owner { cluster, install }
        }
        let saved = |(text, number): (&&str, u32)| Saved {
            id: number.to_string(),
            vm: "web".to_owned(),
            cluster: owner(text).cluster.to_owned(),
            install: owner(text).install,
            time: jiff::Timestamp::UNIX_EPOCH,
            bytes: 1,
            guest: "off".to_owned(),
        };
        let all: Vec<Saved> = all.iter().zip(1..).map(saved).collect();
        let choice = Choice { vm: "web".to_owned(), id: id.map(str::to_owned) };
        choice.select(&all, &owner(asks)).map_or_else(|_| "none".to_owned(), |saved| saved.id.clone())
    }

    #[test]
    fn another_pairs_backup_is_taken_only_if_there_is_no_doubt() {
        let all = ["office", "office", "shop"];
        assert_eq!(
            [chosen(&all, None, "office"), chosen(&all[..2], None, "new"), chosen(&all, Some("3"), "office")],
            ["2", "2", "3"]
        );
        assert_eq!(
            [chosen(&all, None, "new"), chosen(&all, Some("4"), "office"), chosen(&[], None, "office")],
            ["none"; 3]
        );
    }

    #[test]
    fn the_latest_backup_goes_by_the_install_and_not_by_the_name() {
        for (all, asks, expected) in [
            (&["office/a", "office/b", "office"][..], "office/a", "1"),
            // Right after an upgrade, and after the pair was built anew.
            (&["office", "office", "shop/b"], "office/a", "2"),
            (&["office/b", "office/b", "shop/c"], "office/a", "2"),
            (&["office", "office/b"], "office/a", "none"),
            (&["office/b", "office/c"], "office/a", "none"),
            (&["shop/b", "shop/c"], "office/a", "none"),
            // Its nodes still have the earlier program.
            (&["office", "office/b"], "office", "1"),
        ] {
            assert_eq!(chosen(all, None, asks), expected, "{all:?}, {asks}");
        }
    }
}
