//! A command on a node that the user talks to, on the real terminal.

// The transport can't do this: it wraps a command, and collects its output.
#![allow(clippy::disallowed_methods)]

use std::process::Command;

use anyhow::{Context as _, Result};

use super::quote;
use super::target::{Target, option_path};

/// Runs it as root until it ends, and returns its exit code: 255 if the connection was lost. Without a `target`, the node is this machine.
/// The host key must already be known.
///
/// # Errors
/// When it can't be started.
pub fn run(target: Option<&Target>, argv: &[String]) -> Result<i32> {
    let sudo = target.map_or(!rustix::process::geteuid().is_root(), |target| target.sudo);
    let sudo = ["sudo", "-n", "--"].into_iter().filter(|_| sudo).map(str::to_owned);
    let argv: Vec<String> = sudo.chain(argv.iter().cloned()).collect();
    let mut command = Command::new(if target.is_some() { "ssh" } else { "env" });
    if let Some(target) = target {
        // Every key is the guest's, and a node that dies is noticed.
        command.args(["-tt", "-e", "none"]);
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
    Ok(command.status().context("opening a terminal on the node")?.code().unwrap_or(1))
}
