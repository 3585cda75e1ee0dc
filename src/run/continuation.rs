//! Lets a run on one of the nodes continue automatically after the run has rebooted that node. A systemd unit runs
//! once, at the next boot, and removes itself before it does anything else.

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};

use crate::node::{Cmd, Node};
use crate::run::failure::{Failure, failed, unreachable};

pub const UNIT: &str = "hapair-continue.service";

/// Writes the unit (from standard input) atomically, and enables it for the next boot. `$1` is the unit's name.
const INSTALL: &str = r#"set -eu
dir=/etc/systemd/system
[ -d /run/systemd/system ] || { echo 'systemd is not running here, so hapair could not continue by itself after the reboot' >&2; exit 1; }
umask 022
cat >"$dir/.$1.new"
sync "$dir/.$1.new"
mv -f -T "$dir/.$1.new" "$dir/$1"
systemctl daemon-reload
systemctl enable "$1"
sync"#;

pub fn install_command(unit: &str) -> Cmd {
    Cmd::write_sh(INSTALL, [UNIT]).stdin(unit)
}

/// Tests for a unit that was installed for a reboot that never happened, because the run was killed first or the reboot
/// command failed. A unit that has run has removed itself.
const HAS_LEFTOVER_UNIT: &str =
    r#"[ -e "/etc/systemd/system/$1" ] || [ -L "/etc/systemd/system/multi-user.target.wants/$1" ]"#;

const REMOVE: &str = r#"set -eu
rm -f "/etc/systemd/system/$1" "/etc/systemd/system/multi-user.target.wants/$1"
sync
systemctl daemon-reload"#;

/// Removes a unit that an earlier run left behind, so that the next boot, whatever its reason, does not install
/// anything. Returns whether there was such a unit.
pub fn remove_unit(node: &Node) -> Result<bool, Failure> {
    let left = node.exec(&Cmd::read_sh(HAS_LEFTOVER_UNIT, [UNIT])).map_err(|lost| unreachable(&node.name, &lost))?;
    if !left.ok() {
        return Ok(false);
    }
    let removed = node.exec(&Cmd::write_sh(REMOVE, [UNIT])).map_err(|lost| unreachable(&node.name, &lost))?;
    if !removed.ok() {
        let what = format!("{UNIT} of an earlier run can't be removed: {}", removed.errors().trim());
        return Err(failed(Some(&node.name), what, &format!("systemctl disable {UNIT}, then continue")));
    }
    Ok(true)
}

/// How often a run may continue automatically: after the reboot into Xen, after the fencing test has powered off this
/// node, and after this node has lost the fencing race when the link was cut.
const MAX_CONTINUATIONS: u32 = 3;

/// Environment variable that says how often the run has continued already.
const COUNT: &str = "HAPAIR_CONTINUED";

/// Environment variable with the console, such as `tty1`, at which the user of the live system watches the install.
const CONSOLE: &str = "HAPAIR_CONSOLE";

/// Runs a command on the console `$1`, in place of the login prompt.
const ON_CONSOLE: &str = r#"tty=$1; shift; case $tty in tty[0-9]*) getty=getty@$tty ;; *) getty=serial-getty@$tty ;; esac; systemctl stop "$getty"; setsid -wc "$@" <>"/dev/$tty" >&0 2>&0; systemctl --no-block start "$getty""#;

/// The text of a unit that runs the current command again. The last permitted continuation omits
/// `--continue-after-reboot`, so that a machine that does not come back as expected is not rebooted forever.
///
/// # Errors
/// When the program's path, the working directory or an argument can't be represented in a unit file.
pub fn unit() -> Result<String> {
    let times = 1 + std::env::var(COUNT).ok().and_then(|count| count.parse().ok()).unwrap_or(0);
    let last = times >= MAX_CONTINUATIONS;
    unit_for(std::env::args_os().skip(1).filter(|word| !last || word != "--continue-after-reboot").collect(), times)
}

/// Like [`unit`], for any arguments of hapair. `times` is the number of the continuation.
pub fn unit_for(mut words: Vec<OsString>, times: u32) -> Result<String> {
    let mut program = installed(std::env::current_exe().context("the path of this program")?);
    let folder = std::env::current_dir().context("the working directory of this program")?;
    if let Some(console) = std::env::var_os(CONSOLE) {
        let hapair = std::mem::replace(&mut program, "/bin/sh".into());
        words.splice(..0, ["-c".into(), ON_CONSOLE.into(), "sh".into(), console, hapair.into()]);
    }
    let kept = ["HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME", "HAPAIR_LAB", "HAPAIR_ANSWERS", CONSOLE, "TERM", "LANG"];
    let mut environment: Vec<_> = kept.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?))).collect();
    environment.push((COUNT, times.to_string().into()));
    let user = rustix::process::geteuid();
    text(&program, &folder, &words, &environment, (!user.is_root()).then(|| user.as_raw()))
}

/// The path at which the program is installed. If an upgrade has replaced the running executable, the kernel appends "
/// (deleted)" to the path; the run then continues with the new executable.
fn installed(running: PathBuf) -> PathBuf {
    match running.to_str().and_then(|path| path.strip_suffix(" (deleted)")) {
        Some(path) if !running.exists() => path.into(),
        _ => running,
    }
}

fn text(
    program: &std::path::Path,
    folder: &std::path::Path,
    words: &[OsString],
    environment: &[(&str, OsString)],
    user: Option<u32>,
) -> Result<String> {
    let command = std::iter::once(program.as_os_str()).chain(words.iter().map(OsString::as_os_str)).map(quoted);
    let command = command.collect::<Result<Vec<_>>>()?.join(" ");
    let variable = |(name, value): &(&str, OsString)| {
        let mut pair = OsString::from(format!("{name}="));
        pair.push(value);
        Ok(format!("Environment={}\n", quoted(&pair)?.replace("$$", "$")))
    };
    let variables = environment.iter().map(variable).collect::<Result<String>>()?;
    // The run continues as the user who started it, with their keys and their state folder.
    let user = user.map(|id| format!("User={id}\n")).unwrap_or_default();
    let folder = folder.to_str().filter(|path| !path.contains('\n')).context("the folder's name is not plain text")?;
    let folder = folder.replace('%', "%%");
    // Don't use `Type=oneshot`: such a unit is "starting" for as long as it runs, which delays the end of the boot.
    // Also, when systemd reloads its units in the meantime (`enable` causes that), this file is gone and the default
    // start timeout applies again, which would kill the run in the middle of a step.
    Ok(format!(
        "# Written by hapair, which rebooted this machine and goes on once after the boot. It removes itself.\n\
         [Unit]\n\
         Description=hapair goes on after the reboot\n\
         Wants=network-online.target\n\
         After=network-online.target ssh.service getty.target\n\
         \n\
         [Service]\n\
         Type=exec\n\
         WorkingDirectory={folder}\n\
         {user}{variables}\
         ExecStartPre=+/bin/rm -f /etc/systemd/system/{UNIT} /etc/systemd/system/multi-user.target.wants/{UNIT}\n\
         ExecStart={command}\n\
         \n\
         [Install]\n\
         WantedBy=multi-user.target\n"
    ))
}

/// Quotes one word of a command line in a unit (systemd.service(5), "Command lines"; systemd.unit(5), "Specifiers").
fn quoted(word: &std::ffi::OsStr) -> Result<String> {
    let Some(word) = word.to_str().filter(|word| !word.contains('\n')) else {
        bail!("an argument that is not plain text can't be written into a unit: {}", PathBuf::from(word).display());
    };
    let word = word.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%").replace('$', "$$");
    Ok(format!("\"{word}\""))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn a_run_goes_on_with_the_program_that_an_upgrade_has_installed() {
        assert_eq!(installed("/no/such/hapair (deleted)".into()), Path::new("/no/such/hapair"));
        assert_eq!(installed("/no/such/hapair".into()), Path::new("/no/such/hapair"));
    }

    #[test]
    fn the_unit_runs_the_same_command_and_removes_itself_first() {
        let words = ["install", "--answers", "my 100% \"pair\".yaml"].map(OsString::from);
        let environment = [("HOME", OsString::from("/root"))];
        let text =
            text(Path::new("/usr/bin/hapair"), Path::new("/root/a b"), &words, &environment, None).expect("a unit");
        assert!(text.contains("\nType=exec\n"), "{text}");
        assert!(
            text.contains("ExecStart=\"/usr/bin/hapair\" \"install\" \"--answers\" \"my 100%% \\\"pair\\\".yaml\"\n")
        );
        assert!(text.contains("WorkingDirectory=/root/a b\n") && text.contains("Environment=\"HOME=/root\"\n"));
        let remove =
            text.find("ExecStartPre=+/bin/rm -f /etc/systemd/system/hapair-continue.service").expect("removes itself");
        assert!(remove < text.find("ExecStart=").expect("runs"));
        assert!(!text.contains("User="));
        let of_a_user =
            super::text(Path::new("/usr/bin/hapair"), Path::new("/home/a"), &words, &environment, Some(1000));
        assert!(of_a_user.expect("a unit").contains("\nUser=1000\n"));
        assert!(quoted(std::ffi::OsStr::new("a\nb")).is_err());
    }
}
