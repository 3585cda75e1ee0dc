//! Converts a password login into a login that hapair can use: an SSH key, and root privileges without a prompt.

use anyhow::Result;

use super::hosts::PART;
use super::machines::Account;
use super::question::{Choice, Question, Reply};
use super::{MACHINES, Wizard, describe_reach};
use crate::answers::Connection;
use crate::answers::load::net;
use crate::node::TransportError;
use crate::ui::report::style::Tone;

const ROOT: &str = "root";

impl Wizard<'_> {
    /// Logs in, and offers once to install the key. The inner error is a message for the user.
    pub(super) fn log_in(&mut self, section: &str, reach: &Connection) -> Result<Result<(), String>> {
        let who = describe_reach(reach);
        let (user, lacks_login) = match (self.try_login(reach)?, reach) {
            (Ok(()), _) => return Ok(Ok(())),
            (Err(TransportError::Sudo(_)), Connection::Local) => {
                return Ok(Err(
                    "On this machine hapair needs root: quit, and start it again after `su -` or with sudo.".to_owned(),
                ));
            }
            (Err(TransportError::Auth(_)), Connection::Ssh { user, .. }) => (user, true),
            (Err(TransportError::Sudo(_)), Connection::Ssh { user, .. }) => (user, false),
            (Err(lost), _) => return Ok(Err(format!("{who} {lost}"))),
        };
        let lack =
            if lacks_login { "does not accept your SSH key yet" } else { "can't become root without a password" };
        self.asker.print(Tone::Warning, &format!("{who} {lack}."));
        let key = if self.machines.lacks_key(reach) { "a new SSH key" } else { "your SSH key" };
        let answer = if section == MACHINES[1] && self.key_user.as_ref() == Some(user) {
            self.asker.print(Tone::Plain, &format!("Installing {key} for root, as on the first machine."));
            Some(ROOT.to_owned())
        } else {
            let question = if user == ROOT {
                password_user_question(&who, key)
            } else {
                key_account_question(user, key, lacks_login, section == MACHINES[0])
            };
            match self.asker.ask(&question, &|_| Ok(()))? {
                Reply::Answer { values, .. } => values.into_iter().next().map(|(_, value)| value),
                Reply::Back => None,
            }
        };
        let (login, account) = match (user == ROOT, answer.as_deref()) {
            (true, Some(ROOT)) | (false, Some("own")) => (reach.clone(), Account::Own),
            (true, Some(other)) => (with_user(reach, other), Account::Root),
            (false, Some(ROOT)) => (reach.clone(), Account::Root),
            _ => {
                return Ok(Err(
                    "hapair needs a key for root there, or for a user with sudo without a password.".to_owned()
                ));
            }
        };
        if let Err(error) = self.machines.copy_key(&login, account) {
            return Ok(Err(format!("{error:#}.")));
        }
        if section == MACHINES[0] && user != ROOT && account == Account::Root {
            self.key_user = Some(user.clone());
        }
        let through = match &login {
            Connection::Ssh { user, .. } if account == Account::Root && section.starts_with("nodes") => {
                Some(user.clone())
            }
            _ => None,
        };
        let reach = if account == Account::Root { with_user(reach, ROOT) } else { login };
        if let Err(lost) = self.try_login(&reach)? {
            return Ok(Err(format!("The key is installed, but {} {lost}", describe_reach(&reach))));
        }
        let mut values = vec![(format!("{section}.ssh"), reach.to_string())];
        values.extend(through.map(|user| (format!("{section}.login_user"), user)));
        self.draft = self.draft.with(&values)?;
        Ok(Ok(()))
    }

    fn try_login(&mut self, reach: &Connection) -> Result<Result<(), TransportError>> {
        Ok(match self.wait(&format!("logging in to {}", describe_reach(reach)), |machines| machines.log_in(reach))? {
            Ok(output) if !output.ok() => Err(TransportError::Dropped("even `true` fails there".to_owned())),
            other => other.map(drop),
        })
    }
}

fn with_user(reach: &Connection, name: &str) -> Connection {
    let mut reach = reach.clone();
    if let Connection::Ssh { user, .. } = &mut reach {
        name.clone_into(user);
    }
    reach
}

fn why() -> (String, String) {
    (
        "An install can't ask for a password each time. ssh, su and sudo ask for it once, and hapair never sees it.".to_owned(),
        "Your public key is added to /root/.ssh/authorized_keys there, and from then on hapair logs in as root, which Debian allows \
         with a key. Nothing else is changed, and no rule for sudo is left. `hapair undo` removes it from a node.\n\
         If you have no key yet, ssh-keygen first creates ~/.ssh/id_ed25519, without a passphrase: nobody could type one during an \
         install. To use another key, start hapair with --identity."
            .to_owned(),
    )
}

/// The question about installing the key when the login is that of an ordinary user.
fn key_account_question(user: &str, key: &str, lacks_login: bool, is_first: bool) -> Question {
    const ID: &str = "@root_key";
    let own =
        lacks_login.then(|| Choice::value(format!("Only for {user}, who has sudo without a password"), ID, "own"));
    let yes = if is_first { "Yes, and on the second machine too if it needs that" } else { "Yes" };
    let choices = [Some(Choice::value(yes, ID, ROOT)), own, Some(Choice::value("No, I'll do it myself", ID, "no"))];
    let text = format!("Install {key} for root, through {user} and su or sudo?");
    Question::choose(ID, PART, text, choices.into_iter().flatten().collect()).because(why())
}

/// Asks which ordinary user can install root's key, because Debian's sshd accepts no password for root.
fn password_user_question(who: &str, key: &str) -> Question {
    const ID: &str = "@through";
    let check = |typed: &str| match net::reach(&format!("{typed}@host")) {
        Ok(_) => Ok(vec![(ID.to_owned(), typed.to_owned())]),
        Err(_) => Err("Type the name of a user, without the machine.".to_owned()),
    };
    let text = format!("Which user logs in with a password to install {key} for {who}? (on Debian, not root)");
    Question::checked(ID, PART, text, None, check).because(why())
}
