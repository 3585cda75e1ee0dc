//! Markers for operations that have started but not finished. Each marker is a file in the node's record
//! (docs/node-record.md).

/// Set on a node that changed the pair while its peer was down. The file lists the numbers of the mirrors that the peer
/// has.
pub const CATCH_UP: &str = "unfinished-catch-up";
/// On both nodes, during `hapair config rotate-keys`.
pub const KEYS: &str = "unfinished-keys";
/// Set on both nodes from the first step that changes their addresses until the end of that install.
pub const ADDRESSES: &str = "unfinished-addresses";

/// The id of the constraint that keeps all VMs off a node until that node has caught up.
pub const BEHIND: &str = "hapair-behind";
