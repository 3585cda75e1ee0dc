//! What NUT says about a UPS, and what a node's watcher has to know about the pair.

mod reading;

use serde::{Deserialize, Serialize};

pub use self::reading::{FULL, Reading, Signs};
use crate::answers::{Answers, Secret, UpsLink};
use crate::node::At;

/// The [`Settings`] on a node.
pub const SETTINGS: &str = "/etc/hapair/ups.json";
/// The [`Login`] on a node, or `null`. Only root may read the file.
pub const LOGIN: &str = "/etc/hapair/ups-login.json";
/// Why the watcher is not logged in. The file exists only while the login fails.
pub const LOGIN_FAILURE: &str = "/run/hapair-ups-login-failure";
/// What to do about a login that fails.
pub const LOGIN_ADVICE: &str = "set `user` and `password` of this UPS to a login that has `upsmon secondary` in the server's upsd.users, and run hapair install";
/// What to do about `FSD` on mains.
pub const SHUTDOWN_FLAG_ADVICE: &str = "if the UPS always sets this flag, use the driver `nutdrv_qx` with the option `ignoresab`; \
    if the monitor of a foreign NUT server has set it, restart upsd there";
/// The id of the cluster's `stop-all-resources` while a low battery is the reason for it.
pub const HOLD: &str = "hapair-ups-hold";
/// What a live move carries at least.
const MOVED_MIB_PER_SECOND: u64 = 60;

/// What one node watches.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Its own UPS, as `upsc` takes it.
    pub own: String,
    /// That of the peer, which may be the same.
    pub peer: String,
    /// The peer reads its UPS through this node, which therefore stays on.
    pub serves_peer: bool,
    /// Seconds that all guests need to shut down.
    pub shutdown_time: u64,
    /// Seconds that they need to move.
    pub move_time: u64,
    /// Those of `own` and `peer` that are on a NUT server that hapair does not manage.
    #[serde(default)]
    pub foreign: Vec<String>,
    /// The name of the peer, if it reads this node's UPS by a way of its own, which may still work when this node's way does not.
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
        let moves = answers.vms.iter().map(|vm| 15 + vm.memory_mib().unwrap_or_default() / MOVED_MIB_PER_SECOND);
        let move_time = (60 + moves.sum::<u64>()) * answers.pace();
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

/// `text` as one word of NUT's files and of its network protocol.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('#', r"\#"))
}
