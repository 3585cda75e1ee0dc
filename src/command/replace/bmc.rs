//! The BMC of a machine that replaces a node.

use std::io::IsTerminal as _;

use anyhow::Result;
use console::Term;
use dialoguer::Password;

use super::read_line;
use crate::answers::{Bmc, FencingMethod, edit};
use crate::command::print_message;
use crate::exit::WrongUsage;
use crate::node::{At, Pair};
use crate::pair::fencing::login::{self, Login};
use crate::run::config::CompanionFile;
use crate::run::failure::{refused, unreachable};
use crate::run::setup::Setup;

/// How the new machine's BMC differs from the one in the answers.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct NewBmc {
    /// Address of the new machine's BMC [default: the address in the answers; prompt if the login there fails]
    #[arg(long = "bmc-address", value_name = "ADDRESS")]
    address: Option<String>,
    /// User name for the new machine's BMC
    #[arg(long = "bmc-user", value_name = "USER")]
    user: Option<String>,
    /// Where to read the password of the new machine's BMC
    #[arg(long = "bmc-password", value_name = "file:PATH|env:NAME")]
    password: Option<String>,
}

/// Finds a node's BMC. Returns the section of the answers that contains it, the id of its fencing device, and its
/// settings.
fn find(setup: &Setup, at: At) -> Option<(String, String, &Bmc)> {
    let (method, name) = (&setup.answers.fencing.method, setup.answers.names()[at]);
    method.individual_methods().iter().enumerate().find_map(|(index, level)| match (method, level) {
        (FencingMethod::Ipmi { nodes }, _) => Some(("fencing".to_owned(), format!("fence-{name}"), &nodes[at])),
        (_, FencingMethod::Ipmi { nodes }) => {
            Some((format!("fencing.levels[{index}]"), format!("fence-{}-{name}", index + 1), &nodes[at]))
        }
        _ => None,
    })
}

impl NewBmc {
    /// Returns the answers text with these settings applied.
    pub(super) fn apply(&self, setup: &Setup, at: At, text: &str) -> Result<String> {
        let values = [("address", &self.address), ("user", &self.user), ("password", &self.password)];
        let mut given = values.into_iter().filter_map(|(key, value)| Some((key, value.as_deref()?))).peekable();
        if given.peek().is_none() {
            return Ok(text.to_owned());
        }
        if self.password.as_ref().is_some_and(|word| !word.starts_with("file:") && !word.starts_with("env:")) {
            return Err(WrongUsage(
                "--bmc-password: anybody could read it here; give file:PATH or env:NAME".to_owned(),
            )
            .into());
        }
        let no_bmc =
            || WrongUsage("the options --bmc-* are for `method: ipmi`; change `fencing` in the answers".to_owned());
        let (section, ..) = find(setup, at).ok_or_else(no_bmc)?;
        let named = format!("{section}.{}", setup.answers.names()[at]);
        let block =
            if edit::find(text, &named).is_some() { named } else { format!("{section}.node{}", at.index() + 1) };
        given.try_fold(text.to_owned(), |text, (key, value)| edit::set(&text, &format!("{block}.{key}"), value))
    }

    /// Prompts for the settings. Returns them together with the password, which is to be stored in `password_file`.
    fn ask(old: &Bmc, password_file: String) -> Result<(Self, CompanionFile)> {
        let ask = |what: &str, old: &str| {
            print_message(&format!("{what} of the new BMC (now {old}):"));
            read_line().map(Some)
        };
        let (address, user) = (ask("Address", &old.address)?, ask("User", &old.user)?);
        let password = Password::new().with_prompt("Its password").report(false).interact_on(&Term::stderr())?;
        Ok((Self { address, user, password: Some(format!("file:{password_file}")) }, (password_file, password)))
    }
}

/// Makes sure that the peer can log in to the node's BMC. On a terminal, prompts for new settings until the login
/// works. Returns the answers with the working settings, and whether these are new to the cluster.
pub(super) fn ensure_login(mut next: Setup, pair: &Pair, at: At, may_ask: bool) -> Result<(Setup, bool)> {
    let (name, peer) = (&pair.at(at).name, pair.at(at.peer()));
    loop {
        let Some((_, device, bmc)) = find(&next, at) else { return Ok((next, false)) };
        let privilege = bmc.privilege.as_deref().unwrap_or_default();
        let test = |device: &str| {
            let read = login::read(&bmc.address, &bmc.user, bmc.password.reveal(), privilege, device);
            peer.exec(&read).map_err(|lost| unreachable(&peer.name, &lost))
        };
        let Login::Fails(what, advice) = login::evaluate(&test("")?, &bmc.address, &bmc.user, name) else {
            let is_new = test(&device)?.line() != "trusted";
            return Ok((next, is_new));
        };
        if !may_ask || !std::io::stdin().is_terminal() {
            return Err(refused(
                None,
                what,
                &format!("{advice}; for other settings: --bmc-address, --bmc-user, --bmc-password"),
            )
            .into());
        }
        print_message(&format!("{what}."));
        let password_file = format!("{}-bmc-{name}-{}", next.answers.cluster, jiff::Timestamp::now().as_second());
        let (new, password) = NewBmc::ask(bmc, password_file)?;
        next = next.edited(&new.apply(&next, at, next.text()?)?, Some(&password))?;
    }
}
