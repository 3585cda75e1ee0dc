//! The resources of the API. The pages show the same data.

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::app::RequestContext;
use super::call::{Refusal, Reply, Resource};
use super::details::Detail;
use super::machines::{items, named};
use super::user_file;
use crate::features::users;

/// The backups that this person may see, of one VM or of all. Only administrators see the backups of removed VMs and of
/// other pairs.
pub(super) fn backups<'a>(visit: &RequestContext<'_>, detail: &'a Value, vm: Option<&str>) -> Vec<&'a Value> {
    let is_visible = |backup: &&Value| visit.person.is_administrator() || backup["vm_exists"] == true;
    items(&detail["all"]).filter(|backup| vm.is_none_or(|vm| backup["vm"] == vm)).filter(is_visible).collect()
}

/// Reads a resource. The result shows the effect of every job that has ended.
pub(super) fn read(visit: &RequestContext<'_>, resource: &Resource) -> Reply<Value> {
    let poller = &visit.app.poller;
    let detail = |detail: Detail| {
        let value = poller.current_detail(&detail);
        let failure = value["error"].as_str().map(|why| Refusal(StatusCode::SERVICE_UNAVAILABLE, why.to_owned()));
        failure.map_or(Ok(value), Err)
    };
    let vm = |name: &str| {
        let vm = named(&poller.current().resources["vms"], name).clone();
        if vm.is_null() { Err(Refusal::not_found("This pair has no such VM.")) } else { Ok(vm) }
    };
    Ok(match resource {
        Resource::Status => json!(*poller.current().status),
        Resource::Vms => poller.current().resources["vms"].clone(),
        Resource::Vm(name) => {
            let mut vm = vm(name)?;
            let listing = poller.current_detail(&Detail::Listing);
            vm["addresses"] = items(&named(&listing["vms"], name)["addresses"]).cloned().collect();
            vm
        }
        Resource::Snapshots(name) => {
            vm(name)?;
            items(&named(&detail(Detail::Listing)?["vms"], name)["snapshots"]).cloned().collect()
        }
        Resource::Nodes => poller.current().resources["nodes"].clone(),
        Resource::Pools => detail(Detail::Storage)?["pools"].clone(),
        Resource::Backups(vm) => json!(backups(visit, &*detail(Detail::Backups { of_copy: false })?, vm.as_deref())),
        Resource::Events(vm) => {
            let is_meant = |event: &&Value| vm.as_ref().is_none_or(|vm| event["vm"] == *vm);
            items(&detail(Detail::Events)?["all"]).filter(is_meant).cloned().collect()
        }
        Resource::Users => user_file::read()?.all().map(users::command::as_json).collect(),
    })
}
