//! `hapair drill`: causes faults on a running pair on purpose, and measures what they cost.
//!
//! Faults are caused by commands on the nodes or, in a rehearsal, by a fault [`injector`] that acts on the machines.
//! The cost of a fault is measured from the machine where hapair runs: a counter ([`guest`]) writes ten times a second,
//! its acknowledgements arrive over the network ([`watch`], [`ledger`]), and afterwards its data is read from disk.

pub mod capabilities;
pub mod guest;
pub mod injector;
pub mod ledger;
pub mod migration;
pub mod mirror;
pub mod order;
pub mod page;
pub mod run;
pub mod stage;
pub mod takeover;
pub mod unfinished;
pub mod watch;

pub use crate::run::outcome::Part;
