//! `hapair encryption enable`: encrypts the pools of a running pair in place, on one node after the other.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::json;

use super::answers::Unlock;
use super::{fields, recovery_key};
use crate::answers::edit;
use crate::command::operation::sequence::Sequence;
use crate::command::operation::{Consent, Edit, Operation, Options, Runner};
use crate::command::print_message;
use crate::diagnosis::status::ClusterStatus;
use crate::exit::{self, WrongUsage};
use crate::node::At;
use crate::pair::drbd::{Connection, DiskState};
use crate::plan::operation::Invocation;
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

const COMMAND: &str = "encryption enable";

/// The section `encryption`, as options.
#[derive(Debug, Clone, clap::Args)]
pub struct Settings {
    /// What a node needs to unlock its disks by itself [default: `encryption.unlock` of the answers]
    #[arg(long, value_enum)]
    unlock: Option<Unlock>,
    /// The URL of a Tang server on a third machine, or `witness` to set one up there
    #[arg(long, value_name = "URL", value_parser = fields::tang, requires = "unlock")]
    tang: Option<String>,
    /// The thumbprint that `tang-show-keys` prints on the Tang server
    #[arg(long, value_name = "THUMBPRINT", value_parser = fields::thumbprint, requires = "tang")]
    tang_thumbprint: Option<String>,
}

impl Settings {
    /// Returns the answers text with these settings as its section `encryption`.
    fn apply(&self, setup: &Setup) -> Result<String> {
        let (text, has_section) = (setup.text()?, setup.answers.encryption.is_some());
        let Some(unlock) = self.unlock else {
            ensure!(
                has_section,
                WrongUsage("say how the nodes unlock: --unlock tpm, or --unlock tang --tang URL".to_owned())
            );
            return Ok(text.to_owned());
        };
        let text = if has_section { edit::remove_key(text, "encryption")? } else { text.to_owned() };
        let keys =
            [("unlock", json!(unlock)), ("tang", json!(self.tang)), ("tang_thumbprint", json!(self.tang_thumbprint))];
        let mut given = keys.iter().filter_map(|(key, value)| Some((key, value.as_str()?)));
        given.try_fold(text, |text, (key, value)| edit::set(&text, &format!("encryption.{key}"), value))
    }
}

/// Sets up the keys, hands out the recovery key, and encrypts the pools. Returns the exit code.
pub(super) fn enable(setup: &Setup, settings: &Settings, key_file: Option<&Path>, options: &Options<'_>) -> Result<u8> {
    let next = setup.edited(&settings.apply(setup)?, None)?;
    next.require_pair("the guests need the second node's copy while the first node's pools are set up for encryption")?;
    Sequence::run(&next, COMMAND, &[], options, |options| {
        let code = set_up_keys(&next, options)?;
        if code != exit::DONE {
            return Ok(code);
        }
        if !options.dry_run {
            recovery_key::ensure_given(&next, key_file)?;
        }
        for at in At::BOTH {
            let runner = Runner::begin(&next, COMMAND, options)?;
            let session = runner
                .live(&Setup::connect_available, RequiredNodes::Both("the guests use the peer's copy for a moment"))?;
            let minors =
                require_good_copies(&ClusterStatus::quick_query(&next.answers, &session.pair, None).0, at.peer())?;
            let variables = json!({"node": next.answers.names()[at], "minors": minors.join(" ")});
            let code =
                runner.execute(&session, Operation::load(&next, &Invocation::new("encryption-enable", variables))?)?;
            if code != exit::DONE {
                return Ok(code);
            }
        }
        if !options.dry_run {
            print_message("All pools are encrypted. `hapair check` says what stays readable.");
        }
        Ok(exit::DONE)
    })
}

/// Runs the step `encryption`, and stores the answers once the keys are sealed.
fn set_up_keys(next: &Setup, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(next, COMMAND, options)?;
    let (session, _) = runner.survey()?;
    let (mut plan, _) = runner.install_plan(&session)?;
    plan.steps.retain(|it| ["encryption", "system-unlock"].contains(&it.step.id.as_str()));
    let consent = Consent::cluster(
        next,
        "Each node encrypts its pools in place, and overwrites every plain block; that takes about as long as reading and writing the whole \
         disks. The VMs keep running, but have only one current copy for about a minute per node. This can't be undone.",
    );
    let operation = Operation { summary: Box::new(|_| Ok(Vec::new())), ..Operation::new(plan, None) };
    runner.execute(&session, Operation { consent: Some(consent), edit: Some(Edit::After(next)), ..operation })
}

/// Checks that the node `source` can serve every VM while its peer has no disks. Returns the minor numbers of the mirrors.
fn require_good_copies(status: &ClusterStatus, source: At) -> Result<Vec<String>> {
    let mut minors = Vec::new();
    for mirror in status.mirrors.iter().filter(|mirror| !mirror.vms.is_empty()) {
        let is_good = mirror.on(source).is_some_and(|copy| {
            minors.extend(copy.devices().filter_map(|device| device.minor).map(|minor| minor.to_string()));
            copy.all(|device| {
                device.disk == DiskState::UpToDate && (device.connection == Connection::Connected || device.syncing())
            })
        });
        let what =
            format!("the mirror {} is not connected, is being compared, or has only one good copy", mirror.resource);
        ensure!(is_good, refused(None, what, "`hapair status` says what to do; then repeat the command"));
    }
    Ok(minors)
}
