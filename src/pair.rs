//! Models and parsers for the state of the two nodes: disks, links, DRBD, the cluster, fencing and guests.

pub mod cluster;
pub mod crashes;
pub mod device;
pub mod drbd;
pub mod facts;
pub mod fencing;
pub mod guest;
pub mod guest_check;
pub mod health;
pub mod image;
pub mod link_encryption;
pub mod lvm;
pub mod metrics;
pub mod network;
pub mod quorum;
pub mod refusal;
pub mod unfinished;
pub mod unfit;
pub mod vm_id;
