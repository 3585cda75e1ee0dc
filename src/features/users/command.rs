//! `hapair user`: manages who may use the nodes' web page. The command takes no lock and needs only one node, so that
//! nothing can delay locking a user out.

use std::io::{IsTerminal as _, Read as _, stdin};

use anyhow::{Result, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::accounts::{CONFIRMED, Role, TOKEN_PREFIX, Token, User, Users, secrets};
use super::store::{read, store};
use crate::answers::load::value;
use crate::command::steps::columns;
use crate::command::{print, print_json, print_message};
use crate::exit::{self, WrongUsage};
use crate::node::{Cmd, Node};
use crate::run::failure::{failed, unreachable};
use crate::run::setup::Setup;
use crate::time;
use crate::ui::report::Format;

/// What to do.
#[derive(Debug, clap::Subcommand)]
pub enum UserCommand {
    /// Add a user; prompts for a password, unless the user only gets a token
    Add(Settings),
    /// List the users and their tokens
    List,
    /// Change a user; this ends the user's sessions and consoles
    Change(Settings),
    /// Remove a user; this ends the user's sessions and consoles
    Remove {
        /// Name of the user
        name: String,
    },
    /// Confirm the user list on a node that has booted without its peer
    ///
    /// Such a node admits only viewers, because it may have missed that a user was locked out. Check `hapair user list`
    /// first, and repeat any change that was made while the node was off.
    Confirm,
}

/// The settings of a user.
#[derive(Debug, Default, clap::Args)]
pub struct Settings {
    /// Name of the user
    #[arg(value_parser = name)]
    pub(crate) name: String,
    /// What the user may do [default for a new user: viewer]
    #[arg(long, value_enum)]
    pub(crate) role: Option<Role>,
    /// The complete list of an operator's VMs, such as web,db
    #[arg(long, value_delimiter = ',')]
    pub(crate) vms: Vec<String>,
    /// Ask for a new password; without a terminal, read it from standard input
    #[arg(long)]
    pub(crate) password: bool,
    /// Print a new key for an authenticator app, and require its codes at each login; =false removes the key
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) totp: Option<bool>,
    /// Refuse the user's password and tokens; =false accepts them again
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) locked: Option<bool>,
    /// Print a new token for a program, replacing any token with the same label
    #[arg(long, value_name = "LABEL", value_parser = name)]
    pub(crate) token: Option<String>,
    /// Number of days for which the new token is valid
    #[arg(long, value_name = "COUNT", default_value_t = 365, requires = "token")]
    pub(crate) days: u16,
    /// Remove a token
    #[arg(long, value_name = "LABEL")]
    pub(crate) revoke: Option<String>,
}

pub(crate) fn name(text: &str) -> Result<String, String> {
    let is_plain = text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-".contains(c));
    (is_plain && text.len() <= 32 && text.starts_with(char::is_alphabetic))
        .then(|| text.to_owned())
        .ok_or_else(|| "use up to 32 of a-z, 0-9 and ._-, with a letter first".to_owned())
}

/// Runs a subcommand, and returns the exit code.
pub fn run(setup: &Setup, command: &UserCommand, dry_run: bool, format: Format) -> Result<u8> {
    let pair = setup.connect_available(!dry_run)?;
    let (mut users, nodes) = read(&pair)?;
    let new_secrets = match command {
        UserCommand::List => return list(&users, format),
        UserCommand::Confirm => return confirm(&nodes, &users, dry_run, format),
        UserCommand::Add(new) => {
            let taken = WrongUsage(format!("there is already a user {}; use `hapair user change`", new.name));
            ensure!(users.get(&new.name).is_none(), taken);
            let password = (!dry_run && (new.password || new.token.is_none())).then_some(|| ask_password(&new.name));
            new.apply(setup, &mut users, password)?
        }
        UserCommand::Change(new) => {
            let why = "nothing to change; add --password to set a new password, or one of --role, --vms, --totp, --locked, --token and --revoke";
            ensure!(!new.is_empty(), WrongUsage(why.to_owned()));
            known(&users, &new.name)?;
            new.apply(setup, &mut users, (!dry_run && new.password).then_some(|| ask_password(&new.name)))?
        }
        UserCommand::Remove { name } => remove(&mut users, name).map(|()| Vec::new())?,
    };
    if dry_run {
        print_message("Nothing was changed. The users would be:");
        return list(&users, format);
    }
    store(&nodes, &users)?;
    if setup.answers.web.is_none() {
        print_message("The nodes serve no page yet: add `web: {}` to the answers, and run hapair install.");
    }
    if format == Format::Json {
        print_json(&format!("{:#}\n", serde_json::Value::from_iter(new_secrets)))?;
    } else if !new_secrets.is_empty() {
        print_message("This is shown only once:");
        print(&new_secrets.into_iter().map(|(_, text)| text + "\n").collect::<String>())?;
    }
    Ok(exit::DONE)
}

pub(crate) fn known<'a>(users: &'a Users, name: &str) -> Result<&'a User, WrongUsage> {
    users.get(name).ok_or_else(|| WrongUsage(format!("there is no user {name}; `hapair user list` shows them")))
}

pub(crate) fn remove(users: &mut Users, name: &str) -> Result<(), WrongUsage> {
    known(users, name)?;
    users.set(name, User { is_removed: true, ..User::default() });
    Ok(())
}

/// Makes the reachable nodes admit all users in this list, until their next boot.
fn confirm(nodes: &[&Node], users: &Users, dry_run: bool, format: Format) -> Result<u8> {
    if dry_run {
        print_message("Nothing was changed. These users would be admitted:");
        return list(users, format);
    }
    store(nodes, users)?;
    for node in nodes {
        let output = node.exec(&Cmd::write(["touch", CONFIRMED])).map_err(|lost| unreachable(&node.name, &lost))?;
        let what = output.errors().trim().to_owned();
        ensure!(output.ok(), failed(Some(&node.name), what, "correct that, and repeat the command"));
    }
    print_message("These users are admitted now. Lock or remove any who should not be:");
    list(users, format)
}

impl Settings {
    /// Whether no option is set. The pattern names every field, so that a new option can't be forgotten here.
    fn is_empty(&self) -> bool {
        matches!(self, Self { name: _, role: None, vms, password: false, totp: None, locked: None, token: None, days: _, revoke: None } if vms.is_empty())
    }

    /// Adds or changes the user, and returns the secrets that were generated for the user. `password` is called only
    /// if the other settings are valid.
    pub(crate) fn apply(
        &self,
        setup: &Setup,
        users: &mut Users,
        password: Option<impl FnOnce() -> Result<String>>,
    ) -> Result<Vec<(&'static str, String)>> {
        let (name, cluster, mut made) = (&self.name, &setup.answers.cluster, Vec::new());
        let mut user = users.get(name).cloned().unwrap_or_default();
        (user.role, user.is_locked) = (self.role.unwrap_or(user.role), self.locked.unwrap_or(user.is_locked));
        user.is_in_conflict &= self.locked.is_none();
        if let Some(vm) = self.vms.iter().find(|vm| setup.answers.vm(vm).is_none()) {
            return Err(crate::command::vm::unknown(setup, vm).into());
        } else if !self.vms.is_empty() || user.role != Role::Operator {
            user.vms = self.vms.iter().cloned().collect();
        }
        let mismatch = WrongUsage("--role operator and --vms need each other".to_owned());
        ensure!(user.vms.is_empty() != (user.role == Role::Operator), mismatch);
        if let Some(label) = &self.revoke {
            user.tokens
                .remove(label)
                .ok_or_else(|| WrongUsage(format!("{name} has no token {}", value::quote(label))))?;
        }
        if let Some(password) = password {
            user.password = Some(secrets::hash(&password()?)?);
        }
        if let Some(is_wanted) = self.totp {
            user.totp = is_wanted.then(secrets::totp_key).transpose()?;
            made.extend(user.totp.iter().map(|key| ("totp", secrets::totp_address(cluster, name, key))));
        }
        if let Some(label) = &self.token {
            let token = format!("{TOKEN_PREFIX}{}", crate::random::hex::<32>()?);
            let expires = Timestamp::now() + SignedDuration::from_hours(24 * i64::from(self.days));
            user.tokens.insert(label.clone(), Token { digest: secrets::digest(&token), expires });
            made.push(("token", token));
        }
        users.set(name, user);
        Ok(made)
    }
}

fn ask_password(name: &str) -> Result<String> {
    let password = if stdin().is_terminal() {
        let question = dialoguer::Password::new().with_prompt(format!("Password of {name}")).report(false);
        question.with_confirmation("Again", "The two differ.").interact()?
    } else {
        std::io::read_to_string(stdin().take(2048))?
            .trim_start_matches('\u{feff}')
            .trim_end_matches(['\r', '\n'])
            .to_owned()
    };
    Ok(usable_password(&password)?)
}

pub(crate) fn usable_password(password: &str) -> Result<String, WrongUsage> {
    let is_usable = (10..=200).contains(&password.chars().count()) && !password.contains(char::is_control);
    let why = "a password is one line of 10 to 200 characters; nothing was changed";
    is_usable.then(|| password.to_owned()).ok_or_else(|| WrongUsage(why.to_owned()))
}

/// A user without the secrets, as `user list --format json` prints it.
pub(crate) fn as_json((name, user): (&String, &User)) -> serde_json::Value {
    let tokens: Vec<_> = user.tokens.iter().map(|(label, it)| json!({"label": label, "expires": it.expires})).collect();
    json!({
        "name": name, "role": user.role, "vms": user.vms, "locked": user.is_locked, "conflict": user.is_in_conflict,
        "password": user.password.is_some(), "totp": user.totp.is_some(), "tokens": tokens,
    })
}

fn list(users: &Users, format: Format) -> Result<u8> {
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"users": users.all().map(as_json).collect::<Vec<_>>()})))?;
        return Ok(exit::DONE);
    }
    for (name, _) in users.all().filter(|(_, it)| it.is_in_conflict) {
        print_message(&format!(
            "warning: {name} is locked, because each node has changed that user while the other was away; check the role and \
             tokens, then: hapair user change {name} --locked=false"
        ));
    }
    let row = |(name, it): (&String, &User)| {
        let login = match (it.is_locked, &it.password, &it.totp) {
            (true, ..) => "locked",
            (_, None, _) => "none",
            (_, _, None) => "password",
            _ => "password and code",
        };
        let tokens: Vec<_> =
            it.tokens.iter().map(|(label, it)| format!("{label} until {}", time::show(it.expires))).collect();
        let vms: Vec<_> = it.vms.iter().cloned().collect();
        [name.clone(), format!("{:?}", it.role).to_lowercase(), vms.join(","), login.to_owned(), tokens.join(", ")]
    };
    let head = ["USER", "ROLE", "VMS", "LOGIN", "TOKENS"].map(str::to_owned);
    print(&columns(&[head].into_iter().chain(users.all().map(row)).collect::<Vec<_>>())).map(|()| exit::DONE)
}
