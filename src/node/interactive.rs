//! Interactive commands, which the user controls on the real terminal, through a socket, or with Ctrl-C.

// The transport can't do this: it wraps a command, and collects its output.
#![allow(clippy::disallowed_methods)]

use std::io;
use std::os::fd::OwnedFd;
use std::process::Command;

use anyhow::{Context as _, Result};

use super::target::{Target, option_path};
use super::{Output, quote};
use crate::exit::INTERRUPTED;

/// Runs a command as root on a terminal, and returns its exit code: 255 if the connection was lost. Without a `target`,
/// the node is this machine. The host key must already be known.
pub fn run(target: Option<&Target>, argv: &[String]) -> Result<i32> {
    Ok(command(target, argv, "-tt").status().context("opening a terminal on the node")?.code().unwrap_or(1))
}

/// Like [`run`], with a socket as the command's standard input and output.
pub fn relay(target: Option<&Target>, argv: &[String], socket: OwnedFd) -> Result<()> {
    let (input, output) = (socket.try_clone()?, socket);
    command(target, argv, "-T").stdin(input).stdout(output).status().context("connecting to the node").map(drop)
}

/// Runs a program on this machine so that Ctrl-C also stops the program, in which case the exit code is
/// [`INTERRUPTED`].
pub fn run_local(program: &str, args: &[String]) -> io::Result<Output> {
    let output = Command::new(program).args(args).env("LC_ALL", "C").output()?;
    Ok(Output {
        code: output.status.code().unwrap_or(INTERRUPTED.into()),
        stdout: output.stdout,
        stderr: output.stderr,
    })
}

/// Opens a file in the user's editor, and waits for the editor to exit. Fails if the editor fails.
pub fn edit(file: &std::path::Path) -> Result<()> {
    // These variables hold a command line, such as `code --wait`.
    const EDIT: &str = r#"eval "${VISUAL:-${EDITOR:-$(command -v editor || echo vi)}} \"\$1\"""#;
    let is_chosen = ["VISUAL", "EDITOR"].iter().any(|name| std::env::var_os(name).is_some_and(|it| !it.is_empty()));
    anyhow::ensure!(
        is_chosen || io::IsTerminal::is_terminal(&io::stdin()),
        "there is no terminal for an editor; with ssh, add -t"
    );
    let status = Command::new("sh").args(["-c", EDIT, "sh"]).arg(file).status().context("starting the editor")?;
    anyhow::ensure!(status.success(), "the editor has failed, so nothing was changed; $EDITOR chooses another one");
    Ok(())
}

/// `terminal` is the ssh option that forces or disables terminal allocation.
fn command(target: Option<&Target>, argv: &[String], terminal: &str) -> Command {
    let sudo = target.map_or(!rustix::process::geteuid().is_root(), |target| target.sudo);
    let sudo = ["sudo", "-n", "--"].into_iter().filter(|_| sudo).map(str::to_owned);
    let argv: Vec<String> = sudo.chain(argv.iter().cloned()).collect();
    let mut command = Command::new(if target.is_some() { "ssh" } else { "env" });
    if let Some(target) = target {
        // Disable the escape character so that every key reaches the guest. The keepalive below detects a dead node.
        command.args([terminal, "-e", "none"]);
        for option in [
            "BatchMode=yes",
            "LogLevel=ERROR",
            "ServerAliveInterval=5",
            "StrictHostKeyChecking=yes",
            &format!("ConnectTimeout={}", target.connect_timeout.as_secs()),
            &format!("UserKnownHostsFile={}", option_path(&target.known_hosts)),
        ] {
            command.args(["-o", option]);
        }
        if let Some(key) = &target.key {
            command.args(["-o", "IdentitiesOnly=yes", "-i"]).arg(key);
        }
        if let Some(file) = &target.config_file {
            command.arg("-F").arg(file);
        }
        command.args(target.port.map(|port| format!("-p{port}")));
        command.args(["-l", &target.user, "--", &target.host, &quote::line(&argv)]);
    } else {
        command.args(argv);
    }
    command
}
