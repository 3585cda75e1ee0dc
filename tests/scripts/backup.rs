//! Tests the nodes' backup program with the real restic and real servers, and a folder in place of the node. The disks
//! are files, as with OCFS2; the thin pool needs its own kernel, and is covered by the scenarios. Set RESTIC to test
//! another release of restic.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod limits;
mod locks;
mod node;
mod retention;
mod round_trip;
mod servers;
