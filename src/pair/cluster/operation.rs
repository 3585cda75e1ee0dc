//! The results of a resource's actions, and when each result last changed.

use roxmltree::Node;

use super::elements::text;

/// An action that was executed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OperationView {
    pub resource: String,
    pub node: String,
    /// `start`, `monitor`, `migrate_from`...
    pub task: String,
    /// `ok`, `error`...
    pub result: String,
    /// Interval in milliseconds; 0 for a non-recurring action.
    pub interval_ms: u64,
    /// When the result last changed, in Pacemaker's format.
    pub changed: String,
    /// UTC offset of `changed`, such as `+0100`, if known.
    pub offset: String,
}

impl OperationView {
    /// `ok since 2026-11-22 17:52:30 CET, every 60 s`.
    pub fn describe(&self) -> String {
        let every = match self.interval_ms / 1000 {
            0 => String::new(),
            seconds => format!(", every {seconds} s"),
        };
        format!("{} since {}{every}", self.result, self.time())
    }

    /// [`Self::changed`], formatted for display.
    pub fn time(&self) -> String {
        crate::time::reformat(format!("{} {}", self.changed, self.offset).trim_end())
    }
}

/// All operations of a `<node_history>`.
pub(super) fn all(history: Node<'_, '_>) -> Vec<OperationView> {
    history
        .descendants()
        .filter(|node| node.has_tag_name("operation_history"))
        .map(|operation| {
            let above = |tag: &str, name: &str| {
                operation
                    .ancestors()
                    .find(|node| node.has_tag_name(tag))
                    .map(|node| text(node, name))
                    .unwrap_or_default()
            };
            OperationView {
                resource: above("resource_history", "id"),
                node: above("node", "name"),
                task: text(operation, "task"),
                result: text(operation, "rc_text"),
                interval_ms: text(operation, "interval").trim_end_matches("ms").parse().unwrap_or_default(),
                changed: text(operation, "last-rc-change"),
                offset: String::new(),
            }
        })
        .collect()
}
