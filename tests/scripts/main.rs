//! The scripts that a node gets, run as they stand, with folders and stand-ins of the test for what a node has.
#![allow(missing_docs)]

mod backup;
mod certificate;
mod console;
mod crm_mon;
mod device_time;
mod drbd_states;
mod drill_scripts;
mod executable;
mod fence_peer;
mod fencing_agent;
mod firewall;
mod heuristics;
mod import;
mod libvirt_hook;
mod link_speed;
mod lint;
mod mountdrbd;
mod namespace;
mod next_release;
mod node_record;
mod o2cb_agent;
mod policy_rc;
mod quorum_device;
mod redfish;
mod room;
mod saved_address;
mod security_updates;
mod shared_record;
mod smart;
mod sources;
mod stand_in;
mod start_failure;
mod takeover;
mod vm_fence_peer;
mod vm_guest;
