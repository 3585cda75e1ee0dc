//! The HTML pages. Each is rendered from the poller's latest result; the browser fetches the page repeatedly and
//! applies the differences.

use axum::http::StatusCode;
use axum::http::header::CONTENT_DISPOSITION;
use serde_json::{Value, json};

use super::app::{App, RequestContext};
use super::call::{Answer, Refusal, Reply};
use super::forms::Values;
use super::graphs::Subject;
use super::poller::Detail;
use super::{assets, history, uploads};
use crate::command::report;
use crate::command::vm::label;
use crate::node::quote;

/// The age in seconds from which the page warns that its data may be out of date.
const STALE: u64 = 30;

/// The columns of the VM table. The last four are the figures of a VM's `usage`.
const COLUMNS: [&str; 7] = ["Name", "State", "Node", "Processor", "Memory", "Disks", "Network"];

/// The values that every page has. `pair` is null until the nodes have answered for the first time.
fn common_values(RequestContext { app, person, client }: &RequestContext<'_>) -> Value {
    let (latest, running) = (app.poller.watch(), app.runs.unfinished_of(person));
    let age = latest.overview.as_ref().map(|(_, made)| made.elapsed().as_secs());
    json!({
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
    })
}

/// The entry of a list with this name; null if there is none.
fn named(list: &Value, name: &str) -> Value {
    list.as_array().and_then(|list| list.iter().find(|entry| entry["name"] == name)).cloned().unwrap_or_default()
}

pub(super) fn overview(visit: &RequestContext<'_>, query: &Values) -> Reply {
    let app = visit.app;
    let mut page = common_values(visit);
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
        remedy["button"] = button(app, remedy["command"].as_str().unwrap_or_default());
    }
    page["uploads"] =
        json!((visit.person.name.is_some() && visit.person.is_administrator()).then(|| uploads::list(app)));
    app.render("overview.html", page)
}

/// The form and its values, if a remedy is one of hapair's operations; otherwise null.
fn button(app: &App, command: &str) -> Value {
    let line = command.strip_suffix(&quote::line(&app.pair_options)).unwrap_or(command).trim_end();
    let found = app.forms.iter().find_map(|form| Some((form, form.values(line)?)));
    json!(found.map(|(form, values)| json!({"form": form, "values": values.into_iter().collect::<Vec<_>>()})))
}

fn add_graphs(app: &App, page: &mut Value, subject: Subject, query: &Values) {
    let span = query.get("span").map_or("hour", String::as_str);
    (page["graphs"], page["span"]) = (named(&app.poller.detail(Detail::Graphs(subject)), span), json!(span));
}

pub(super) fn vm(visit: &RequestContext<'_>, name: &str, query: &Values) -> Reply {
    let app = visit.app;
    let mut page = common_values(visit);
    page["vm"] = named(&page["pair"]["vms"], name);
    page["listed"] = named(&app.poller.detail(Detail::Listing)["vms"], name);
    if !page["vm"].is_null() {
        add_graphs(app, &mut page, Subject::Vm(name.to_owned()), query);
    }
    page["name"] = json!(name);
    page["operates"] = json!(visit.person.operates(name));
    page["label"] = json!(label());
    page["missing"] = assets::missing();
    app.render("vm.html", page)
}

pub(super) fn node(visit: &RequestContext<'_>, name: &str, query: &Values) -> Reply {
    let app = visit.app;
    let number = app.poller.latest().setup.answers.names().iter().position(|node| *node == name);
    let subject = Subject::Node(number.ok_or_else(|| Refusal::not_found("This pair has no such node."))?);
    let mut page = common_values(visit);
    add_graphs(app, &mut page, subject, query);
    page["node"] = named(&page["pair"]["nodes"], name);
    page["name"] = json!(name);
    app.render("node.html", page)
}

pub(super) fn history(visit: &RequestContext<'_>) -> Reply {
    let app = visit.app;
    let setup = app.poller.latest().setup;
    let mut page = common_values(visit);
    page["journal"] = history::read(&setup)?;
    page["events"] = json!(*app.poller.detail(Detail::Events));
    page["started_here"] = json!(app.runs.all(&visit.person));
    app.render("history.html", page)
}

/// Serves the support report as a download.
pub(super) fn report(visit: &RequestContext<'_>) -> Reply {
    let (setup, _slot) = (visit.app.poller.latest().setup, visit.slot()?);
    let file = format!("attachment; filename=\"{}\"", report::file_name(&setup));
    Ok(Answer::text(StatusCode::OK, report::text(&setup, report::DAYS)?).with(&CONTENT_DISPOSITION, &file))
}

pub(super) fn run(visit: &RequestContext<'_>, id: usize) -> Reply {
    let app = visit.app;
    let mut page = common_values(visit);
    page["run"] = json!(app.runs.get(id, &visit.person)?);
    app.render("run.html", page)
}
