//! The people and programs that may use the nodes' web page; docs/node-record.md describes the format.
//!
//! Users are not part of the answers file, which changes only while both nodes are up. Each node stores the list. Of
//! two entries for one name, the later entry wins if it was derived from the earlier one.

pub mod secrets;
mod used_codes;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

use self::used_codes::UsedCodes;

/// Path of the user list on each node.
pub const FILE: &str = "/etc/hapair/users.json";
/// This file exists once the peer, or root, has confirmed the node's user list since the node booted.
pub const CONFIRMED: &str = "/run/hapair-users-confirmed";
pub const TOKEN_PREFIX: &str = "hapair_";
/// The command that merges the list on its standard input into the node's list, and prints the result.
pub const EXCHANGE: [&str; 3] = ["hapair", "web-service", "exchange"];
const FORMAT: u32 = 1;

/// What a user may do; `src/web/roles.rs` lists the permissions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Sees the pair, and changes nothing
    #[default]
    Viewer,
    /// Also starts, stops, migrates, snapshots and backs up the named VMs, and uses their consoles
    Operator,
    /// May do everything, and so is root on both nodes
    Administrator,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct User {
    /// Time of the last change, in microseconds since 1970. A login session is valid only while this value is
    /// unchanged.
    pub changed: i64,
    /// The `changed` times of all entries from which this entry was derived.
    #[serde(default)]
    pub ancestors: BTreeSet<i64>,
    /// A removed user's entry is retained, so that a node that was offline does not restore the user.
    pub is_removed: bool,
    /// Neither the password nor a token is accepted.
    pub is_locked: bool,
    /// The user was locked automatically, because both nodes changed the entry independently.
    #[serde(default)]
    pub is_in_conflict: bool,
    pub role: Role,
    /// The VMs that an operator may manage.
    pub vms: BTreeSet<String>,
    /// Argon2 hash of the password; `None` for a program.
    pub password: Option<String>,
    /// The key of the second factor, in Base32.
    pub totp: Option<String>,
    /// Tokens by label.
    pub tokens: BTreeMap<String, Token>,
}

impl User {
    fn lineage(&self) -> impl Iterator<Item = i64> {
        self.ancestors.iter().copied().chain([self.changed])
    }

    /// Merges two entries for one user. If both nodes changed the user independently, either change may have been a
    /// lock-out, so the user is locked until an administrator reviews the entry.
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
    /// The token is refused from this time on.
    pub expires: jiff::Timestamp,
}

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
    /// Empty input gives an empty list. Fails if the list is damaged, or comes from a later release.
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        if bytes.is_empty() {
            return Ok(Self { format: FORMAT, users: BTreeMap::new(), used_codes: UsedCodes::default() });
        }
        let damaged = || format!("{FILE} is damaged; delete it, and the node takes its peer's");
        let users: Self = serde_json::from_slice(bytes).ok().with_context(damaged)?;
        ensure!(users.format == FORMAT, "{FILE} has format {}; use the newer hapair", users.format);
        Ok(users)
    }

    /// All users that have not been removed.
    pub fn all(&self) -> impl Iterator<Item = (&String, &User)> {
        self.users.iter().filter(|(_, user)| !user.is_removed)
    }

    /// The user with this name, unless removed.
    pub fn get(&self, name: &str) -> Option<&User> {
        self.users.get(name).filter(|user| !user.is_removed)
    }

    /// Stores an entry. Its `changed` time is always later than the previous entry's, even if the clock is behind.
    pub fn set(&mut self, name: &str, user: User) {
        let old = self.users.get(name);
        let changed = jiff::Timestamp::now().as_microsecond().max(old.map_or(0, |old| old.changed + 1));
        let ancestors = old.into_iter().flat_map(User::lineage).collect();
        self.users.insert(name.to_owned(), User { changed, ancestors, ..user });
    }

    /// Merges another node's list into this list.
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
