//! Changes the addresses of a running pair. An install does this first if the answers' addresses differ from those in
//! the pair's last revision.

use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::Result;
use serde_json::json;

use super::install::checks;
use super::operation::sequence::{Sequence, on_both, remove_mark, set_mark};
use super::operation::{Consent, Edit, Operation, Options, Runner};
use super::{power, print_message};
use crate::answers::load::{self, Secrets};
use crate::answers::{Answers, Connection, Layout};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::node::{At, Cmd};
use crate::pair::drbd::mirror::Mirror;
use crate::pair::facts::Depth;
use crate::pair::facts::link::Link;
use crate::pair::unfinished::ADDRESSES;
use crate::plan::PlannedStep;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::step::Step;
use crate::run::failure::{Failure, refused};
use crate::run::session::{RequiredNodes, Session};
use crate::run::setup::Setup;

const BOTH: RequiredNodes = RequiredNodes::Both("addresses are changed only while both nodes are up");

/// The change of one address of one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Change {
    at: At,
    old: Ipv4Addr,
    new: Ipv4Addr,
    /// Whether Corosync or DRBD is bound to the address.
    is_clusters: bool,
}

impl Change {
    fn all(before: &Answers, after: &Answers) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for (at, old, new) in At::BOTH.map(|at| (at, &before.nodes[at], &after.nodes[at])) {
            let links = [Some((old.address, new.address)), old.second_address.zip(new.second_address)];
            let cards = old.interfaces.iter().filter_map(|card| {
                Some((card.address, new.interfaces.iter().find(|it| it.interface == card.interface)?.address))
            });
            let links = links.into_iter().flatten().map(|both| (both, true));
            for ((old, new), is_clusters) in links.chain(cards.map(|both| (both, false))) {
                if old != new && !all.iter().any(|known| (known.old, known.new) == (old, new)) {
                    all.push(Self { at, old, new, is_clusters });
                }
            }
        }
        all
    }

    /// Formats the change as an argument of `steps/operations/address.sh`.
    fn script_argument(self, answers: &Answers) -> String {
        let node = &answers.nodes[self.at];
        let card = node.interfaces.iter().find(|card| card.address == self.new);
        let (prefix, gateway) =
            (card.map(|it| it.prefix.to_string()), card.and_then(|it| Some(it.gateway?.to_string())));
        format!(
            "{},{},{},{},{}",
            node.name,
            self.old,
            self.new,
            prefix.unwrap_or_default(),
            gateway.unwrap_or_default()
        )
    }

    /// Edits a node's interfaces so that they are as the change will leave them.
    fn predict(self, answers: &Answers, links: &mut [Link]) {
        let prefix = answers.nodes[self.at].interfaces.iter().find(|it| it.address == self.new).map(|it| it.prefix);
        let moves_to_other_interface = links.iter().any(|link| link.has(self.new) && !link.has(self.old));
        let Some(link) = links.iter_mut().find(|link| link.has(self.old) && !moves_to_other_interface) else { return };
        // An interrupted trial leaves the new address beside the old one.
        link.addresses.retain(|own| own.address != self.new);
        for own in link.addresses.iter_mut().filter(|own| own.address == self.old) {
            (own.address, own.prefix) = (self.new, prefix.unwrap_or(own.prefix));
        }
    }

    /// Refuses an edit of the answers that is incomplete, or that can't be applied to this pair.
    fn check(self, before: &Answers, answers: &Answers, all: &[Self]) -> Result<(), Failure> {
        let (Self { at, old, new, .. }, node) = (self, &answers.nodes[self.at]);
        let refuse = |what: String, next: &str| Err(refused(Some(&node.name), what, next));
        let known = &before.nodes[at].interfaces;
        // True if the cluster moves to another existing network interface of the node, so that no interface changes.
        let has_both = known.iter().any(|card| card.address == new);
        let mut cards = node.interfaces.iter();
        let mut named = [node.address].into_iter().chain(node.second_address).chain(cards.clone().map(|it| it.address));
        if self.is_clusters && answers.storage.layout == Layout::Ocfs2 {
            refuse(
                format!("with OCFS2, hapair does not change {old} to {new} while the cluster runs"),
                "see `New addresses` in docs/networks.md",
            )
        } else if all.iter().any(|other| other.old == new) {
            refuse(format!("{new} is in use by this pair"), "go through a free address, in two installs")
        } else if let Some(card) = cards
            .find(|it| it.address == new && !known.is_empty() && known.iter().all(|own| own.interface != it.interface))
        {
            refuse(
                format!("{} has no address yet", card.interface),
                "install its item of `interfaces` first, and change the rest afterwards",
            )
        } else if !has_both && named.any(|it| it == old) {
            refuse(
                format!("{old} becomes {new}, but the answers still have it"),
                "change it in `address`, `second_address` and `interfaces` alike",
            )
        } else if !has_both && matches!(&node.ssh, Connection::Ssh { host, .. } if *host == old.to_string()) {
            refuse(
                format!("hapair logs in at {old}, which goes away"),
                &format!("write {new} in `ssh`, and keep the old login as `initial_ssh`"),
            )
        } else {
            Ok(())
        }
    }
}

/// Changes the addresses. Returns the exit code if the install ends here: after a failure, and in a dry run.
pub(super) fn run(setup: &Setup, options: &Options<'_>) -> Result<Option<u8>> {
    let Some(stored) = setup.config.as_ref().and_then(|config| Some(config.head()?.document())) else {
        return Ok(None);
    };
    let Ok(before) = load::with_references(
        &stored.text,
        Path::new(""),
        Secrets::Leave,
        &stored.named,
        false,
        Some(setup.answers.design()),
    ) else {
        return Ok(None);
    };
    let (answers, names, changes) =
        (&setup.answers, setup.answers.names(), Change::all(&before.answers, &setup.answers));
    if before.answers.is_single() && changes.iter().any(|change| change.is_clusters) {
        let what = "the addresses of the cluster can't be changed before the second node has joined".to_owned();
        return Err(
            refused(None, what, "put the earlier ones back into the answers, and change them afterwards").into()
        );
    } else if changes.is_empty() {
        return Ok(None);
    }
    let (status, _) = ClusterStatus::quick_query(&before.answers, &setup.connect(false)?, None);
    let was_installed =
        status.nodes.iter().flatten().any(|node| !node.fencing.proofs.is_empty() || node.fencing.skipped.is_some());
    // Nothing to do here if the edit corrects a mistake in a first install, or if the user has changed the addresses by
    // hand.
    if status.view.is_none() && (!was_installed || answers.storage.layout == Layout::Ocfs2) {
        return Ok(None);
    }
    changes.iter().try_for_each(|change| change.check(&before.answers, answers, &changes))?;
    let stops = changes.iter().any(|change| change.is_clusters);
    let has_guests = stops && status.vms.iter().any(|vm| vm.node.is_some());
    let unhealthy = (!status.mirrors.iter().all(Mirror::healthy)).then(|| "a mirror is not healthy".to_owned());
    if let Some(what) = power::obstacle(&status).or(unhealthy).filter(|_| has_guests) {
        return Err(refused(None, what, "`hapair status` says what to do; then change the addresses").into());
    }
    if has_guests {
        check_in_advance(setup, &changes)?;
    }
    let cluster = status.cluster_to_stop().filter(|_| stops);
    let members = cluster.iter().flat_map(|(_, view)| &view.nodes).filter(|node| node.online);
    let variables = json!({
        "changes": changes.iter().map(|change| change.script_argument(answers)).collect::<Vec<_>>(),
        "targets": changes.iter().filter(|change| change.is_clusters).map(|change| change.new).collect::<Vec<_>>(),
        "stops": stops,
        "cluster_runs": cluster.is_some(),
        "cluster_node": cluster.map(|(at, _)| names[at]),
        "members": members.map(|node| &node.name).collect::<Vec<_>>(),
        "limit": power::timeouts(answers, &status).sum::<u64>() + 900,
        "run": run_id(),
    });
    for Change { at, old, new, .. } in &changes {
        print_message(&format!("{}: {old} becomes {new}", names[*at]));
    }
    let code = Sequence::run(setup, "install", &[], options, |options| {
        let stage = |name: &str, edit: Option<Edit<'_>>| {
            let runner = Runner::begin(setup, "install", options)?;
            let mut operation = Operation::load(setup, &Invocation::new(name, variables.clone()))?;
            if let (Some(first), true) = (operation.plan.steps.first_mut(), edit.is_some()) {
                let mark = set_mark("note that the addresses are being changed".to_owned(), ADDRESSES, "begun");
                first.actions.insert(0, on_both("begin", mark));
            }
            runner.execute(&runner.live(&Setup::connect_available, BOTH)?, Operation { edit, ..operation })
        };
        if has_guests {
            print_message(
                "Corosync and DRBD can't change addresses while they run: all VMs are shut down, and start again in a few minutes.",
            );
            if !options.dry_run && !Runner::begin(setup, "install", options)?.confirm(&Consent::cluster(setup, ""))? {
                return Ok(exit::USAGE);
            }
        }
        let tried = stage("readdress-try", None)?;
        let logins = if tried == exit::DONE && !options.dry_run { require_logins(setup) } else { Ok(()) };
        let ended = stage("readdress-untry", None)?;
        logins?;
        [tried, ended]
            .into_iter()
            .find(|code| *code != exit::DONE)
            .map_or_else(|| stage("readdress", Some(Edit::After(setup))), Ok)
    })?;
    Ok((code != exit::DONE || options.dry_run).then_some(code))
}

/// Runs the install's preflight as if the addresses had already changed. The install starts the VMs again, so a refusal
/// after the change would leave them off.
fn check_in_advance(setup: &Setup, changes: &[Change]) -> Result<()> {
    let mut session = Session::for_query(setup, setup.connect(false)?, Depth::Whole)?;
    for change in changes {
        change.predict(&setup.answers, &mut session.survey.facts[change.at].links);
    }
    // The install reports the warnings.
    checks::check(&session, true, &[], None, &|_| Ok(()))
}

/// Returns the last step of an install that has changed the addresses.
pub(super) fn last_step() -> PlannedStep {
    let step =
        Step { id: "new-addresses".to_owned(), title: "Finish the change of addresses".to_owned(), ..Step::default() };
    let unmark = remove_mark("note that the addresses have been changed".to_owned(), ADDRESSES);
    PlannedStep { step, skipped: None, actions: vec![on_both("end", unmark)] }
}

/// Checks that hapair will still be able to log in once the old addresses are gone.
fn require_logins(setup: &Setup) -> Result<()> {
    let mut later = setup.edited(setup.text()?, None)?;
    later.answers.nodes.iter_mut().for_each(|node| node.initial_ssh = None);
    for node in &later.connect_available_read_only()?.0 {
        let cut_off = |lost| {
            refused(
                Some(&node.name),
                format!("with the new addresses it {lost}"),
                "they were taken back; correct them, or `ssh`",
            )
        };
        node.exec(&Cmd::read(["true"])).map_err(cut_off)?;
    }
    Ok(())
}
