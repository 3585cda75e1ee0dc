//! The HTML pages. Each is rendered from the poller's latest result; the browser fetches the page repeatedly and
//! applies the differences.

mod settings;
mod vm;

use std::sync::Arc;

use axum::http::StatusCode;
use axum::http::header::CONTENT_DISPOSITION;
use serde_json::{Value, json};

use super::app::{App, RequestContext};
use super::call::{Answer, Page, Refusal, Reply};
use super::details::Detail;
use super::forms::Values;
use super::graphs::Subject;
use super::machines::named;
use super::poller::Latest;
use super::{history, resources, user_file};
use crate::command::report;
use crate::features::users;
use crate::node::quote;

/// The age in seconds from which the page warns that its data may be out of date.
const STALE: u64 = 30;
const BACKUPS_PER_PAGE: usize = 50;

/// The columns of the VM table. The last four are the figures of a VM's `usage`.
const COLUMNS: [&str; 7] = ["Name", "State", "Node", "Processor", "Memory", "Disks", "Network"];

/// A page whose variables are being collected.
struct Draft<'a> {
    visit: &'a RequestContext<'a>,
    query: &'a Values,
    latest: Latest,
    values: Value,
}

pub(super) fn serve(visit: &RequestContext<'_>, page: &Page, query: &Values) -> Reply {
    let (app, person) = (visit.app, &visit.person);
    if matches!(page, Page::Vm(name) if app.poller.latest().setup.answers.vm(name).is_none()) {
        // The VM may have been added a moment ago.
        app.poller.current();
    }
    let mut draft = Draft::new(visit, query);
    let template = match page {
        Page::Overview => draft.overview(),
        Page::Vm(name) => draft.vm(name)?,
        Page::Node(name) => draft.node(name)?,
        Page::Storage => draft.storage(),
        Page::Backups => draft.backups(),
        Page::Settings => draft.settings()?,
        Page::History => draft.history()?,
        Page::Run(id) => draft.with("run", json!(app.runs.get(*id, person)?), "run.html"),
        Page::Users => {
            draft.with("users", user_file::read()?.all().map(users::command::as_json).collect(), "users.html")
        }
        Page::Account => {
            let own = person.name.as_ref().map(|name| users::command::as_json((name, &person.user)));
            draft.with("account", json!(own), "account.html")
        }
    };
    app.render(template, draft.values)
}

impl<'a> Draft<'a> {
    /// Starts with the variables that every page has. `pair` is null until the nodes have answered for the first time.
    fn new(visit: &'a RequestContext<'a>, query: &'a Values) -> Self {
        let RequestContext { app, person, client } = visit;
        let (latest, running) = (app.poller.watch(), app.runs.unfinished_of(person));
        let age = latest.overview.as_ref().map(|(_, made)| made.elapsed().as_secs());
        let values = json!({
            "cluster": latest.setup.answers.cluster,
            "nodes": latest.setup.answers.names(),
            "pair": latest.overview.as_ref().map(|(overview, _)| &**overview),
            "age": age,
            "stale": age >= Some(STALE),
            "answers_error": latest.answers_error,
            "own_processes": running.iter().map(|run| run.process).collect::<Vec<_>>(),
            "running": running,
            "nonce": client.nonce,
            "user": person.name,
            "role": person.user.role,
            "read_only": !person.is_administrator(),
        });
        Self { visit, query, latest, values }
    }

    /// Sets a variable, and returns the name of the template.
    fn with(&mut self, name: &str, value: Value, template: &'static str) -> &'static str {
        self.values[name] = value;
        template
    }

    /// Returns a detail, or null if it has not been read yet. An outdated detail raises the age that the page shows.
    fn detail(&mut self, detail: &Detail) -> Arc<Value> {
        let (value, read) = self.visit.app.poller.detail(detail);
        self.values["age"] = json!(self.values["age"].as_u64().max(read.map(|time| time.elapsed().as_secs())));
        value
    }

    fn add_graphs(&mut self, subject: Subject) {
        let span = self.query.get("span").map_or("hour", String::as_str);
        self.values["graphs"] = named(&self.detail(&Detail::Graphs(subject)), span).clone();
        self.values["span"] = json!(span);
    }

    fn overview(&mut self) -> &'static str {
        self.values["restarts"] = self.detail(&Detail::Restarts)["lines"].clone();
        let (page, query) = (&mut self.values, self.query);
        let column = COLUMNS.iter().position(|name| query.get("sort").is_some_and(|sort| sort == name)).unwrap_or(0);
        let mut rows = page["pair"]["vms"].as_array().cloned().unwrap_or_default();
        let text = |vm: &Value, key: &str| vm.pointer(key).and_then(Value::as_str).map(str::to_owned);
        rows.sort_by_cached_key(|vm| {
            (["/name", "/state/text", "/node"].get(column).map(|key| text(vm, key)), text(vm, "/name"))
        });
        if let Some(figure) = column.checked_sub(3) {
            let value = |vm: &Value| vm["usage"][figure]["value"].as_f64().unwrap_or(-1.0);
            rows.sort_by(|a, b| value(b).total_cmp(&value(a)));
        }
        (page["rows"], page["columns"], page["sort"]) = (json!(rows), json!(COLUMNS), json!(COLUMNS[column]));
        let problems = page.pointer_mut("/pair/problems").and_then(Value::as_array_mut).into_iter().flatten();
        for remedy in problems.filter_map(|problem| problem["cause"]["mend"].as_array_mut()).flatten() {
            remedy["button"] = button(self.visit.app, remedy["command"].as_str().unwrap_or_default());
        }
        "overview.html"
    }

    fn node(&mut self, name: &str) -> Reply<&'static str> {
        let number = self.latest.setup.answers.names().iter().position(|node| *node == name);
        self.add_graphs(Subject::Node(number.ok_or_else(|| Refusal::not_found("This pair has no such node."))?));
        self.values["node"] = named(&self.values["pair"]["nodes"], name).clone();
        Ok(self.with("name", json!(name), "node.html"))
    }

    fn storage(&mut self) -> &'static str {
        self.values["storage"] = json!(*self.detail(&Detail::Storage));
        let inventory = self.visit.person.is_administrator().then(|| self.detail(&Detail::Inventory));
        self.with("inventory", json!(inventory.as_deref()), "storage.html")
    }

    /// Adds the variables of `backup-table.html`: at most `count` backups, after the first `skip`.
    fn add_backups(&mut self, select: impl Fn(&Value) -> bool, of_copy: bool, skip: usize, count: usize) {
        let detail = self.detail(&Detail::Backups { of_copy });
        let mut all = resources::backups(self.visit, &detail, None);
        all.retain(|backup| select(backup));
        let rows: Vec<_> = all.iter().skip(skip).take(count).collect();
        self.values["backups"] = json!({"is_known": !detail.is_null(), "error": detail["error"], "total": all.len(), "rows": rows, "of_copy": of_copy});
    }

    fn backups(&mut self) -> &'static str {
        let (query, has_copy) =
            (self.query, self.latest.setup.answers.backup.as_ref().is_some_and(|it| it.copy.is_some()));
        let (vm, of_copy) = (query.get("vm").filter(|vm| !vm.is_empty()), has_copy && query.contains_key("copy"));
        let skip = query.get("skip").and_then(|text| text.parse::<u32>().ok()).map_or(0, |skip| skip as usize);
        self.add_backups(|backup| vm.is_none_or(|vm| backup["vm"] == *vm), of_copy, skip, BACKUPS_PER_PAGE);
        let all = self.detail(&Detail::Backups { of_copy });
        let saved = resources::backups(self.visit, &all, None);
        let names: std::collections::BTreeSet<_> = saved.iter().filter_map(|backup| backup["vm"].as_str()).collect();
        let vms = self.latest.setup.answers.vms.iter().map(|vm| vm.name.as_str());
        let lacking: Vec<_> =
            vms.filter(|vm| !saved.iter().any(|it| it["vm"] == *vm && it["vm_exists"] == true)).collect();
        // Only a known name goes into the links.
        let vm = vm.filter(|vm| names.contains(vm.as_str()));
        let list = json!({"vm": vm, "names": names, "lacking": lacking, "skip": skip, "step": BACKUPS_PER_PAGE, "has_copy": has_copy});
        self.with("list", list, "backups.html")
    }

    fn history(&mut self) -> Reply<&'static str> {
        self.values["journal"] = history::read(&self.latest.setup)?;
        let events = self.detail(&Detail::Events);
        self.values["events"] = events.get("page").unwrap_or(&events).clone();
        Ok(self.with("started_here", json!(self.visit.app.runs.all(&self.visit.person)), "history.html"))
    }
}

/// The form and its values, if a remedy is one of hapair's operations; otherwise null.
fn button(app: &App, command: &str) -> Value {
    let line = command.strip_suffix(&quote::line(&app.pair_options)).unwrap_or(command).trim_end();
    let found = app.forms.iter().find_map(|form| Some((form, form.values(line)?)));
    json!(
        found
            .map(|(form, values)| json!({"id": form.id(), "verb": form.button.verb, "values": Vec::from_iter(values)}))
    )
}

/// Serves the support report as a download.
pub(super) fn report(visit: &RequestContext<'_>) -> Reply {
    let (setup, _slot) = (visit.app.poller.latest().setup, visit.slot()?);
    let file = format!("attachment; filename=\"{}\"", report::file_name(&setup));
    Ok(Answer::text(StatusCode::OK, report::text(&setup, report::DAYS)?).with(&CONTENT_DISPOSITION, &file))
}
