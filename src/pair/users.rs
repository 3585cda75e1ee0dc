//! The people and programs that may use the nodes' web page; docs/node-record.md has the format.
//!
//! They are not part of the answers, which change only while both nodes are up. Each node has the list, and of two entries for one
//! name the later counts, if it was made from the other.

pub mod secrets;
mod used_codes;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

use self::used_codes::UsedCodes;

/// On each node.
pub const FILE: &str = "/etc/hapair/users.json";
/// Exists on a node whose peer, or root, has vouched for its list since it booted.
pub const CONFIRMED: &str = "/run/hapair-users-confirmed";
/// How every token begins.
pub const TOKEN_PREFIX: &str = "hapair_";
/// Adds the list on its input to a node's, and prints the result.
pub const EXCHANGE: [&str; 3] = ["hapair", "web-service", "exchange"];
const FORMAT: u32 = 1;

/// What a user may do; `src/web/roles.rs` has the lists.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Sees the pair, and changes nothing
    #[default]
    Viewer,
    /// Also starts, stops, moves, snapshots and backs up the named VMs, and uses their consoles
    Operator,
    /// May do everything, and so is root on both nodes
    Administrator,
}

/// One entry.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct User {
    /// In microseconds since 1970. A login lasts only while this stays the same.
    pub changed: i64,
    /// That time of each entry that this one was made from.
    #[serde(default)]
    pub ancestors: BTreeSet<i64>,
    /// The entry stays, so that a node that was away does not bring the user back.
    pub is_removed: bool,
    /// Neither the password nor a token is accepted.
    pub is_locked: bool,
    /// Nobody asked for that lock: each node has changed the user without knowing of the other.
    #[serde(default)]
    pub is_in_conflict: bool,
    /// What it may do.
    pub role: Role,
    /// Those of an operator.
    pub vms: BTreeSet<String>,
    /// Its Argon2 hash; a program has none.
    pub password: Option<String>,
    /// The key of the second factor, in Base32.
    pub totp: Option<String>,
    /// By their labels.
    pub tokens: BTreeMap<String, Token>,
}

impl User {
    fn lineage(&self) -> impl Iterator<Item = i64> {
        self.ancestors.iter().copied().chain([self.changed])
    }

    /// If each node has changed the user without knowing of the other, either change may have been a lock-out. So a person has to look.
    fn merged(self, other: Self) -> Self {
        let (earlier, mut later) = if self < other { (self, other) } else { (other, self) };
        if later.lineage().any(|time| time == earlier.changed) {
            return later;
        }
        let ancestors = later.lineage().chain(earlier.lineage()).collect();
        // Both nodes have made the same change, so there is nothing to decide.
        if later == (Self { changed: later.changed, ancestors: later.ancestors.clone(), ..earlier.clone() }) {
            return Self { changed: later.changed + 1, ancestors, ..later };
        }
        later.tokens.retain(|label, token| earlier.tokens.get(label) == Some(token));
        Self {
            changed: later.changed + 1,
            ancestors,
            is_removed: later.is_removed || earlier.is_removed,
            is_locked: true,
            is_in_conflict: true,
            ..later
        }
    }
}

/// A program's credential.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Token {
    /// See [`secrets::digest`].
    pub digest: String,
    /// From then on it is refused.
    pub expires: jiff::Timestamp,
}

/// The whole list.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_field_names, reason = "these are the keys of the file")]
pub struct Users {
    format: u32,
    users: BTreeMap<String, User>,
    /// Not part of a user's entry, because a login must not count as a change to the user.
    #[serde(default, skip_serializing_if = "UsedCodes::is_empty")]
    pub used_codes: UsedCodes,
}

impl Users {
    /// An empty text is an empty list.
    ///
    /// # Errors
    /// When it is damaged, or of a later release.
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        if bytes.is_empty() {
            return Ok(Self { format: FORMAT, users: BTreeMap::new(), used_codes: UsedCodes::default() });
        }
        let damaged = || format!("{FILE} is damaged; delete it, and the node takes its peer's");
        let users: Self = serde_json::from_slice(bytes).ok().with_context(damaged)?;
        ensure!(users.format == FORMAT, "{FILE} has format {}; use the newer hapair", users.format);
        Ok(users)
    }

    /// Those that have not been removed.
    pub fn all(&self) -> impl Iterator<Item = (&String, &User)> {
        self.users.iter().filter(|(_, user)| !user.is_removed)
    }

    /// One of those.
    pub fn get(&self, name: &str) -> Option<&User> {
        self.users.get(name).filter(|user| !user.is_removed)
    }

    /// It is later than the entry before it, whatever the clock says.
    pub fn set(&mut self, name: &str, user: User) {
        let old = self.users.get(name);
        let changed = jiff::Timestamp::now().as_microsecond().max(old.map_or(0, |old| old.changed + 1));
        let ancestors = old.into_iter().flat_map(User::lineage).collect();
        self.users.insert(name.to_owned(), User { changed, ancestors, ..user });
    }

    /// Takes the entries that are later in another list.
    pub fn merge(&mut self, other: Self) {
        self.used_codes.merge(other.used_codes);
        for (name, user) in other.users {
            let user = self.users.remove(&name).into_iter().fold(user, User::merged);
            self.users.insert(name, user);
        }
    }
}

#[test]
fn a_node_that_was_away_brings_nobody_back_whatever_its_clock_said() {
    let mut stale = Users::parse(b"").unwrap();
    stale.users.insert("a".to_owned(), User { changed: i64::MAX / 2, ..User::default() });
    let mut current = stale.clone();
    current.set("a", User { is_removed: true, ..User::default() });
    stale.set("b", User::default());
    for (mut own, other) in [(stale.clone(), current.clone()), (current, stale)] {
        own.merge(other);
        assert!(own.all().map(|(name, _)| name).eq(["b"]));
    }
}

#[test]
fn a_change_on_a_node_that_has_missed_a_lock_out_does_not_undo_it() {
    let token = Token { digest: String::new(), expires: jiff::Timestamp::MAX };
    let user = User { role: Role::Administrator, tokens: [("ci".to_owned(), token)].into(), ..User::default() };
    for lock_out in [
        User { is_locked: true, ..user.clone() },
        User { is_removed: true, ..User::default() },
        User { role: Role::Viewer, ..user.clone() },
        User { tokens: BTreeMap::new(), ..user.clone() },
    ] {
        let mut stale = Users::parse(b"").unwrap();
        stale.set("a", user.clone());
        let mut current = stale.clone();
        current.set("a", lock_out.clone());
        std::thread::sleep(std::time::Duration::from_millis(1));
        stale.set("a", user.clone());
        let mut both = current.clone();
        both.merge(stale.clone());
        stale.merge(current.clone());
        assert!(both == stale && both.get("a").is_none() == lock_out.is_removed);
        assert!(both.get("a").is_none_or(|it| it.is_locked && it.is_in_conflict && it.tokens == lock_out.tokens));
        both.set("a", user.clone());
        current.merge(both);
        assert!(!current.get("a").unwrap().is_locked);
    }
}

#[test]
fn equal_changes_on_both_nodes_are_no_conflict() {
    let locked = |role| {
        let mut users = Users::parse(b"").unwrap();
        let entry = serde_json::json!({"changed": 0, "is_removed": false, "is_locked": true, "role": role, "vms": [], "tokens": {}});
        users.set("ann", serde_json::from_value(entry).unwrap());
        std::thread::sleep(std::time::Duration::from_millis(1));
        users
    };
    let is_in_conflict = |roles: [Role; 2]| {
        let [mut first, second] = roles.map(locked);
        first.merge(second);
        first.get("ann").unwrap().is_in_conflict
    };
    assert!(!is_in_conflict([Role::Viewer; 2]));
    assert!(is_in_conflict([Role::Viewer, Role::Administrator]));
}
