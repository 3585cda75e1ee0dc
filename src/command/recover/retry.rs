//! `hapair recover retry`: clears a resource's failures, so that the cluster tries the resource again.

use anyhow::Result;
use serde_json::json;

use crate::command::operation::{Operation, Options, Runner};
use crate::diagnosis::status::ClusterStatus;
use crate::exit::WrongUsage;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Clears the failures, and returns the exit code.
pub fn run(setup: &Setup, resource: &str, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(setup, &format!("recover retry {resource}"), options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let (status, _) = ClusterStatus::quick_query(&setup.answers, &session.pair, None);
    let silent = || refused(None, "the cluster does not answer".to_owned(), "`hapair status` says what to do");
    let (at, view) = status.cluster().ok_or_else(silent)?;
    let is_known = view.resources.iter().any(|it| it.id == resource || it.top_level_id() == resource)
        || view.failures.iter().any(|failure| failure.resource == resource);
    if !is_known {
        return Err(WrongUsage(format!(
            "the cluster has no resource {resource}; `hapair status` names what has failed"
        ))
        .into());
    }
    let variables = json!({"resource": resource, "cluster_node": setup.answers.names()[at], "run": run_id()});
    runner.execute(&session, Operation::load(setup, &Invocation::new("recover-retry", variables))?)
}
