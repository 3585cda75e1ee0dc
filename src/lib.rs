//! hapair turns two fresh Linux machines into a high-availability pair: Xen or KVM, DRBD, OCFS2, Corosync and
//! Pacemaker.
//!
//! Each module imports only from those below it in the list in `docs/architecture.md`; `tests/files/imports.rs` enforces that.

pub mod answers;
pub mod cache;
pub mod change;
pub mod cli;
pub mod command;
pub mod diagnosis;
mod disk;
pub mod drill;
pub mod encoding;
pub mod exit;
pub mod features;
mod file_server;
pub mod folder;
pub mod lab;
pub mod node;
pub mod pair;
pub mod plan;
pub mod random;
pub mod run;
pub mod terminal;
pub mod time;
pub mod ui;
pub mod web;
