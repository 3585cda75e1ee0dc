//! The simulated pair: two nodes in namespaces, on which the built hapair installs and operates as on real machines.
//! docs/simulated-pair.md describes which parts are real.
//!
//!     simulator HAPAIR ANSWERS COMMAND...
//!
//! runs the command next to a pair that is installed with these answers, with the variables of `tests/lab/run`. When
//! invoked under any other name, this program stands in for one of a node's daemons.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stderr, clippy::print_stdout)]

mod apt;
mod call;
mod clock;
mod corosync;
mod daemon;
mod drbd;
mod guest;
mod hardware;
mod image;
mod journal;
mod libvirt;
mod lvm;
mod machine;
mod nut;
mod pacemaker;
mod programs;
mod ssh;
mod switches;
mod systemd;
mod world;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, bail, ensure};
use hapair::cache;
use sha2::{Digest as _, Sha256};

use machine::shell;
use world::World;

/// The first argument when this program re-executes itself inside the namespaces.
const INSIDE: &str = "--inside";

fn main() -> Result<ExitCode> {
    let words: Vec<String> = std::env::args().collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [name, ..] if !name.ends_with("simulator") => daemon::run(name),
        [_, INSIDE, folder, image, hapair, answers, saved, ref command @ ..] => {
            let status = simulate(Path::new(folder), image, hapair, answers, saved, command);
            status.map(|()| ExitCode::SUCCESS).map_err(|error| world::abort(&error))
        }
        [_, hapair, answers, ref command @ ..] if !command.is_empty() => {
            let (hapair, image) = (fs::canonicalize(hapair).context(hapair.to_owned())?, image::build()?);
            let parts = [stamp(&hapair)?, stamp(&std::env::current_exe()?)?, fs::read_to_string(answers)?];
            let run = |saved: &Path, command| in_namespaces([&image, &hapair, Path::new(answers), saved], command);
            let parts = parts.each_ref().map(String::as_str);
            // Each pair has a lock of its own, so that several can be installed at once.
            let kind = format!("pair-{:.8x}", Sha256::digest(parts[2]));
            let saved = cache::entry(&image::pairs()?, &kind, ".tar", &parts, &|_| {}, |saved| run(saved, &[]))?;
            Ok(if run(&saved, command).is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
        }
        _ => bail!("usage: simulator HAPAIR ANSWERS COMMAND..."),
    }
}

/// A stamp that changes when a program is rebuilt.
fn stamp(program: &Path) -> Result<String> {
    Ok(format!("{:?}", fs::metadata(program)?.modified()?))
}

/// Runs the simulation in new namespaces, which contain all processes, mounts and traffic of the pair and end with it.
fn in_namespaces(paths: [&Path; 4], command: &[&str]) -> Result<()> {
    // Prefer an in-memory folder, because hapair syncs its journal after each event.
    let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir())?;
    let mut unshare = Command::new("unshare");
    // Polling produces many errors, and capturing a backtrace for each is expensive.
    unshare.env("RUST_LIB_BACKTRACE", "0");
    unshare.args(["--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]);
    // Use a shell as process 1, which gets no Ctrl-C and has to reap orphans.
    unshare.args(["sh", "-c", r#"PATH=$PATH:/usr/sbin:/sbin; "$@"; exit $?"#, "sh"]);
    let status =
        unshare.arg(std::env::current_exe()?).arg(INSIDE).arg(folder.path()).args(paths).args(command).status()?;
    ensure!(status.success(), "the simulated pair has failed");
    Ok(())
}

/// Without a command, installs the pair and saves it. With a command, runs the command next to a copy of the saved
/// pair.
fn simulate(folder: &Path, image: &str, hapair: &str, answers: &str, saved: &str, command: &[&str]) -> Result<()> {
    let own = std::env::current_exe()?;
    shell(folder, include_str!("room.sh"), &[own.to_str().unwrap(), hapair, saved, image])?;
    World::start(folder, PathBuf::from(image))?;
    let place = folder.display();
    let options = format!("--answers {place}/desk/answers.yaml --state-dir {place}/desk/state");
    let at_the_desk = |words: &[&str]| {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).env("LD_PRELOAD", format!("{image}/{}", image::PRELOAD));
        command.env("PATH", format!("{place}/bin:{}", std::env::var("PATH")?));
        command.env("SIMULATOR", folder.join("shared")).env("XDG_RUNTIME_DIR", folder).env("HOME", folder.join("desk"));
        command.env("PROGRAM", folder.join("shared/hapair")).env("LAB_OPTIONS", &options).env("FROM", "");
        command
            .env("LAB_ANSWERS", folder.join("desk/answers.yaml"))
            .env("LAB_SWITCHES", folder.join("shared/switches"));
        for (name, node) in [("LAB_SSH_1", 0), ("LAB_SSH_2", 1), ("LAB_SSH_witness", machine::WITNESS)] {
            command.env(name, format!("-oStrictHostKeyChecking=no root@{}", ssh::login_address(node)));
        }
        let status = command.status().with_context(|| words[0].to_owned())?;
        ensure!(status.success(), "{} has ended with {status}", words[0]);
        Ok(())
    };
    if !command.is_empty() {
        return at_the_desk(command);
    }
    fs::copy(answers, folder.join("desk/answers.yaml"))?;
    let install = r#"chmod 600 "$LAB_ANSWERS"
        said=$("$PROGRAM" install $LAB_OPTIONS 2>&1) || { echo "$said" | tail -n 20 >&2; exit 1; }
        exec "$PROGRAM" shutdown --confirm "$(sed -n 's/^cluster: //p' "$LAB_ANSWERS")" $LAB_OPTIONS 2>/dev/null"#;
    at_the_desk(&["sh", "-c", install])?;
    world::wait(|world| world.machines[..2].iter().all(|machine| !machine.is_on()));
    world::lock().save()?;
    shell(
        folder,
        r#"tar --sparse --xattrs -cf "$1" desk machines/*/disk/root machines/*/dev machines/*.json"#,
        &[saved],
    )
}
