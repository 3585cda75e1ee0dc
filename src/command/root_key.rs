//! The SSH key with which hapair logs in as root on nodes that have a `login_user`. The key is installed before
//! anything else, and removed last.

use anyhow::Result;

use super::print_message;
use crate::answers::Answers;
use crate::exit;
use crate::node::At;
use crate::node::login::{self, MARK};
use crate::node::target::Target;
use crate::plan::action::Action;
use crate::plan::action::command::{no_op, script};
use crate::plan::{Plan, PlannedAction};
use crate::run::failure::Failure;
use crate::run::setup::Setup;

/// Removes the key. `$1` is the mark at the end of the key's line.
const REMOVE: &str = r#"keys=/root/.ssh/authorized_keys; sed -i --follow-symlinks "/$1\$/d" $keys && sync $keys"#;

/// Succeeds if nothing is to be removed: the key is absent, or the user `$2` can't log in, so that the key may be the
/// last way in.
const STAYS: &str = r#"grep -qs "$1\$" /root/.ssh/authorized_keys && entry=$(getent passwd "$2") || exit 0
/usr/sbin/sshd -T 2>/dev/null | grep -qx 'passwordauthentication no' && [ ! -s "$(echo "$entry" | cut -d : -f 6)/.ssh/authorized_keys" ]"#;

/// Installs the key on each node where the root login is refused. ssh, su and sudo prompt for their passwords
/// themselves.
///
/// # Errors
/// A [`Failure`] with exit code 5 if a password is wrong, if there is no terminal to prompt on, or in a dry run, which
/// can't query the node without the key.
pub fn install(setup: &Setup, dry_run: bool) -> Result<()> {
    for node in &setup.answers.nodes {
        let Some(user) = &node.login_user else { continue };
        let Some(target) = setup.target_rejecting_key(node)? else { continue };
        let what = format!("your SSH key to /root/.ssh/authorized_keys, through {user} and su or sudo");
        let failure = |what: String, next: &str| Failure::new(exit::UNREACHABLE, Some(&node.name), what, next);
        if dry_run {
            let what = format!("hapair would first add {what}; until then it can't see the node");
            return Err(failure(what, "`hapair plan --offline` shows the rest").into());
        }
        print_message(&format!("{}: adding {what}", node.name));
        login::copy_key_to_root(&Target { user: user.clone(), ..target })
            .map_err(|error| failure(format!("{error:#}"), "run the same command again, on a terminal"))?;
    }
    Ok(())
}

/// Ends the plan of a whole undo with the removal of the keys that hapair has added.
pub(super) fn remove_last(plan: &mut Plan, answers: &Answers) {
    let users = answers.nodes.each_ref().map(|node| node.login_user.as_deref());
    let Some(last) = plan.steps.last_mut().filter(|_| users != [None; 2]) else { return };
    let title = "remove the SSH key that hapair has added for root; `login_user` logs in as before";
    let instances = At::BOTH.map(|at| {
        let command = users[at].map(|user| script(title, REMOVE, STAYS, [MARK, user]));
        Some(Action::Command(command.unwrap_or_else(|| no_op(title.to_owned()))))
    });
    last.actions.push(PlannedAction { id: format!("{}-undo", last.actions.len() + 1), vm: None, instances });
}

#[cfg(test)]
#[allow(clippy::disallowed_methods)]
mod tests {
    use super::*;

    /// Returns root's keys after an undo. The user anna has the keys `own`, or does not exist if `own` is `None`.
    fn left(keys: &str, own: Option<&str>, passwords: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let (home, file) = (folder.path().to_str().unwrap(), folder.path().join("keys"));
        std::fs::create_dir(folder.path().join(".ssh")).unwrap();
        std::fs::write(folder.path().join(".ssh/authorized_keys"), own.unwrap_or_default()).unwrap();
        std::fs::write(&file, keys).unwrap();
        let node = format!(
            "getent() {{ {} && echo anna:x:1:1::{home}:/bin/sh; }}; sshd() {{ echo passwordauthentication {passwords}; }}",
            own.is_some()
        );
        let all = format!("{node}\n({STAYS}) || {{ {REMOVE}; }}");
        let all = all.replace("/root/.ssh/authorized_keys", file.to_str().unwrap()).replace("/usr/sbin/", "");
        duct::cmd!("sh", "-c", all, "sh", MARK, "anna").run().unwrap();
        std::fs::read_to_string(file).unwrap()
    }

    #[test]
    fn only_the_key_that_hapair_added_goes_and_only_if_there_is_another_way_in() {
        let others = format!("ssh-rsa AAAA me\nssh-rsa AAAB{MARK} and kept\n");
        let keys = format!("ssh-rsa AAAA me{MARK}\n{others}");
        assert_eq!(left(&keys, Some(""), "yes"), others);
        assert_eq!(left(&keys, Some("ssh-rsa AAAA me"), "no"), others);
        assert_eq!(left(&keys, Some(""), "no"), keys);
        assert_eq!(left(&keys, None, "yes"), keys);
    }
}
