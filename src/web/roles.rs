//! What each role may do. Anything not listed here is refused, so a new button or option is limited to administrators.

use axum::http::StatusCode;

use super::call::{Page, Refusal, Reply, Request, Resource};
use crate::features::users::accounts::{Role, User};

pub(super) const READ_ONLY: &str = "This page was started with --read-only.";
pub(super) const FORGED: &str = "This request does not come from hapair's own page.";

/// The operations that an operator may run, each with the fields allowed besides the VM's name and the confirmation.
/// None of these operations takes a path, a bridge or a definition.
const OPERATOR_OPERATIONS: &[(&str, &[&str])] = &[
    ("vm-start", &[]),
    ("vm-stop", &[]),
    ("vm-power-off", &[]),
    ("vm-restart", &[]),
    ("vm-move", &["node"]),
    ("vm-snapshot", &["label"]),
    ("vm-snapshot-remove", &["label"]),
    ("vm-rollback", &["label"]),
    ("backup-vm", &[]),
];

#[derive(PartialEq, Eq)]
pub(super) struct Person {
    /// `None` for a user of `hapair web`, who is authenticated by the token in the URL.
    pub(super) name: Option<String>,
    pub(super) user: User,
}

pub(super) fn is_for_operators(operation: &str) -> bool {
    OPERATOR_OPERATIONS.iter().any(|(id, _)| *id == operation)
}

impl Person {
    pub(super) fn with_address(read_only: bool) -> Self {
        Self {
            name: None,
            user: User { role: if read_only { Role::Viewer } else { Role::Administrator }, ..User::default() },
        }
    }

    pub(super) fn is_administrator(&self) -> bool {
        self.user.role == Role::Administrator
    }

    pub(super) fn operates(&self, vm: &str) -> bool {
        self.is_administrator() || self.user.role == Role::Operator && self.user.vms.contains(vm)
    }

    pub(super) fn permit(&self, request: &Request) -> Reply<()> {
        let why = match request {
            Request::Forged => FORGED.to_owned(),
            _ if self.is_administrator() => return Ok(()),
            Request::Page(
                Page::Overview
                | Page::Vm(_)
                | Page::Node(_)
                | Page::Storage
                | Page::Backups
                | Page::History
                | Page::Run(_)
                | Page::Account,
                _,
            )
            | Request::Resource(
                Resource::Status
                | Resource::Vms
                | Resource::Vm(_)
                | Resource::Snapshots(_)
                | Resource::Nodes
                | Resource::Pools
                | Resource::Backups(_)
                | Resource::Events(_),
            )
            | Request::Logout
            | Request::OpenApi
            | Request::Jobs
            | Request::Job(_) => return Ok(()),
            _ if self.name.is_none() => READ_ONLY.to_owned(),
            // A person sees only the person's own runs.
            Request::Cancel(_) if self.user.role == Role::Operator => return Ok(()),
            Request::Console(_, vm) if self.operates(vm) => return Ok(()),
            Request::Console(_, vm) => format!("The consoles of {vm:?} are for its operators."),
            Request::Operation(_, id, values) => match OPERATOR_OPERATIONS.iter().find(|(known, _)| known == id) {
                None => format!("{id:?} is for administrators."),
                Some((_, fields)) => {
                    let vm = values.get("name").map_or("", String::as_str);
                    match values.keys().find(|key| !fields.iter().chain(&["name", "confirm"]).any(|it| it == key)) {
                        Some(field) => format!("The option {field:?} is for administrators."),
                        None if self.operates(vm) => return Ok(()),
                        None => format!("{id} of {vm:?} is for its operators."),
                    }
                }
            },
            Request::Report => "The report has the whole configuration, so it is for administrators.".to_owned(),
            _ => "This is for administrators.".to_owned(),
        };
        Err(Refusal(StatusCode::FORBIDDEN, why))
    }
}
