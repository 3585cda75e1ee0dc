//! The address and login of a node that is reached over SSH.

use std::path::{Path, PathBuf};
use std::time::Duration;

/// Where a node is, and how to log in there.
#[derive(Debug, Clone)]
pub struct Target {
    /// Login name.
    pub user: String,
    /// Host name, address, or a `Host` of the user's ssh configuration.
    pub host: String,
    /// TCP port; `None` for the one in the ssh configuration.
    pub port: Option<u16>,
    /// Only this key is offered; `None` for the agent's keys and the usual ones.
    pub key: Option<PathBuf>,
    /// The run's own list of known host keys; no other key is accepted.
    pub known_hosts: PathBuf,
    /// Used instead of `~/.ssh/config`.
    pub config_file: Option<PathBuf>,
    /// Directory for the control sockets: private, and with a short path; see [`super::ssh::control_dir`].
    pub control_dir: PathBuf,
    /// Timeout for connecting.
    pub connect_timeout: Duration,
    /// Factor for the timeouts of commands: 1, except on emulated machines.
    pub pace: u32,
    /// See [`super::Transport::clock_rate`].
    pub clock_rate: f64,
    /// The login is not root: everything runs through `sudo -n`.
    pub sudo: bool,
}

/// A path as the value of an ssh option: one word in which nothing is expanded.
pub(crate) fn option_path(path: &Path) -> String {
    format!("\"{}\"", path.display().to_string().replace('%', "%%"))
}
