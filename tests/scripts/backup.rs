//! The nodes' backup program, with the real restic and real servers, and a folder in place of the node. Its disks are files, as with OCFS2:
//! the thin pool needs a kernel of its own, which the scenarios have. The variable RESTIC names another release of restic.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod limits;
mod locks;
mod node;
mod retention;
mod round_trip;
mod servers;
