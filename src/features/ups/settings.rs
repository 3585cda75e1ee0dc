//! UPS state as reported by NUT, and the settings of a node's UPS watcher.

use serde::{Deserialize, Serialize};

pub use super::reading::{FULL, Indicators, Reading};
use crate::answers::{Answers, Secret, UpsLink};
use crate::node::At;

/// The [`Settings`] on a node.
pub const SETTINGS: &str = "/etc/hapair/ups.json";
/// This file exists if the node has left because of its battery. Until the next boot, the file says how: `poweroff` or
/// `reboot`.
pub const LEFT: &str = "/var/lib/hapair/ups-left";
/// The [`Login`] on a node, or `null`. Only root may read the file.
pub const LOGIN: &str = "/etc/hapair/ups-login.json";
/// Why the watcher is not logged in. The file exists only while the login fails.
pub const LOGIN_FAILURE: &str = "/run/hapair-ups-login-failure";
/// What to do about a login that fails.
pub const LOGIN_ADVICE: &str = "set `user` and `password` of this UPS to a login that has `upsmon secondary` in the server's upsd.users, and run hapair install";
/// What to do about `FSD` while on mains power.
pub const SHUTDOWN_FLAG_ADVICE: &str = "if the UPS always sets this flag, use the driver `nutdrv_qx` with the option `ignoresab`; \
    if the monitor of a foreign NUT server has set it, restart upsd there";
/// The id of the cluster's `stop-all-resources` setting while it is set because of a low battery.
pub const HOLD: &str = "hapair-ups-hold";
/// The minimum throughput assumed for a live migration.
const MIGRATION_MIB_PER_SECOND: u64 = 60;

/// The settings of one node's UPS watcher.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// This node's UPS, in `upsc` notation.
    pub own: String,
    /// The peer's UPS, which may be the same UPS.
    pub peer: String,
    /// The peer reads its UPS through this node, which therefore stays on.
    pub serves_peer: bool,
    /// Seconds that all guests need to shut down.
    pub shutdown_time: u64,
    /// Seconds that all guests need for live migration.
    pub move_time: u64,
    /// The UPSes, among `own` and `peer`, that are on a NUT server that hapair does not manage.
    #[serde(default)]
    pub foreign: Vec<String>,
    /// The peer's name, if the peer reads this node's UPS over its own connection, which may still work when this
    /// node's fails.
    #[serde(default)]
    pub second_reader: Option<String>,
}

impl Settings {
    /// `None` for a pair without a UPS.
    pub fn of(answers: &Answers, at: At) -> Option<Self> {
        let (own, peer) = (answers.ups_of(at.index())?, answers.ups_of(at.peer().index())?);
        let serves_peer = peer.cable() == Some(at.index());
        let second_reader = own.cable().is_none().then(|| answers.names()[at.peer()].to_owned());
        let foreign = answers.ups.iter().filter_map(|ups| ups.server().map(str::to_owned)).collect();
        let [own, peer] = [own, peer].map(|ups| match (ups.server(), ups.cable()) {
            (Some(server), _) => server.to_owned(),
            (_, Some(node)) if node != at.index() => format!("{}@{}", ups.name(), answers.nodes[node].address),
            _ => format!("{}@127.0.0.1", ups.name()),
        });
        let moves = answers.vms.iter().map(|vm| 15 + vm.memory_mib().unwrap_or_default() / MIGRATION_MIB_PER_SECOND);
        let move_time = (60 + moves.sum::<u64>()) * answers.timeout_factor();
        Some(Self { own, peer, serves_peer, shutdown_time: answers.shutdown_time(), move_time, foreign, second_reader })
    }
}

/// How a node logs in to the foreign NUT server of its UPS.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Login {
    /// `NAME@HOST[:PORT]`
    pub server: String,
    /// A user of that server's upsd.users.
    pub user: String,
    /// In clear text.
    pub password: String,
}

impl Login {
    /// `None` unless the node's UPS is on a foreign server. The defaults are the fixed login of a Synology NAS.
    pub fn of(answers: &Answers, at: At) -> Option<Self> {
        let UpsLink::Server { address, user, password } = &answers.ups_of(at.index())?.link else { return None };
        Some(Self {
            server: address.clone(),
            user: user.as_deref().unwrap_or("monuser").to_owned(),
            password: password.as_ref().map_or("secret", Secret::reveal).to_owned(),
        })
    }

    /// The name of the UPS on the server.
    pub fn ups(&self) -> &str {
        self.server.split('@').next().unwrap_or_default()
    }
}

/// Quotes `text` as a single word for NUT's configuration files and network protocol.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('#', r"\#"))
}
