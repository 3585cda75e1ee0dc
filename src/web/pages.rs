//! The pages. Each is made from the poller's last result; the browser fetches it again and again, and applies what has changed.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Form as Query, Path, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, HeaderName};
use serde_json::{Value, json};

use super::app::{App, Refusal, Reply};
use super::forms::Values;
use super::graphs::Subject;
use super::guard::Nonce;
use super::poller::Detail;
use super::{assets, history};
use crate::command::report;
use crate::command::vm::label;
use crate::node::quote;

/// From this age on, in seconds, the page warns that its data may no longer be true.
const STALE: u64 = 30;

/// Of the table of VMs. The last four are the figures of a VM's `usage`.
const COLUMNS: [&str; 7] = ["Name", "State", "Node", "Processor", "Memory", "Disks", "Network"];

/// The values that every page has. `pair` is null until the nodes have answered for the first time.
fn frame(app: &App, nonce: &Nonce) -> Value {
    let latest = app.poller.latest();
    let age = latest.overview.as_ref().map(|(_, made)| made.elapsed().as_secs());
    json!({
        "cluster": latest.setup.answers.cluster,
        "nodes": latest.setup.answers.names(),
        "pair": latest.overview.as_ref().map(|(overview, _)| &**overview),
        "age": age,
        "stale": age >= Some(STALE),
        "answers_error": latest.answers_error,
        "running": app.runs.unfinished(),
        "nonce": nonce.0,
    })
}

/// The entry of a list with this name; null if there is none.
fn named(list: &Value, name: &str) -> Value {
    list.as_array().and_then(|list| list.iter().find(|entry| entry["name"] == name)).cloned().unwrap_or_default()
}

pub(super) async fn overview(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Query(query): Query<Values>,
) -> Reply {
    let mut page = frame(&app, &nonce);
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
    for mend in problems.filter_map(|problem| problem["cause"]["mend"].as_array_mut()).flatten() {
        mend["button"] = button(&app, mend["command"].as_str().unwrap_or_default());
    }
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

pub(super) async fn vm(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Path(name): Path<String>,
    Query(query): Query<Values>,
) -> Reply {
    let mut page = frame(&app, &nonce);
    page["vm"] = named(&page["pair"]["vms"], &name);
    page["listed"] = named(&app.poller.detail(Detail::Listing)["vms"], &name);
    if !page["vm"].is_null() {
        add_graphs(&app, &mut page, Subject::Vm(name.clone()), &query);
    }
    page["name"] = json!(name);
    page["label"] = json!(label());
    page["missing"] = assets::missing();
    app.render("vm.html", page)
}

pub(super) async fn node(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Path(name): Path<String>,
    Query(query): Query<Values>,
) -> Reply {
    let number = app.poller.latest().setup.answers.names().iter().position(|node| *node == name);
    let subject = Subject::Node(number.ok_or_else(|| Refusal::not_found("This pair has no such node."))?);
    let mut page = frame(&app, &nonce);
    add_graphs(&app, &mut page, subject, &query);
    page["node"] = named(&page["pair"]["nodes"], &name);
    page["name"] = json!(name);
    app.render("node.html", page)
}

pub(super) async fn history(State(app): State<Arc<App>>, Extension(nonce): Extension<Nonce>) -> Reply {
    let setup = app.poller.latest().setup;
    let mut page = frame(&app, &nonce);
    page["journal"] = tokio::task::spawn_blocking(move || history::read(&setup)).await??;
    page["events"] = json!(*app.poller.detail(Detail::Events));
    page["started_here"] = json!(app.runs.all());
    app.render("history.html", page)
}

/// A download.
pub(super) async fn report(State(app): State<Arc<App>>) -> Reply<([(HeaderName, String); 1], String)> {
    // It has the whole configuration, which no page shows.
    if app.read_only {
        return Err(Refusal(StatusCode::FORBIDDEN, "This page was started with --read-only.".to_owned()));
    }
    let (setup, slot) = (app.poller.latest().setup, app.slot()?);
    let file = format!("attachment; filename=\"{}\"", report::file_name(&setup));
    let text = tokio::task::spawn_blocking(move || (report::text(&setup, report::DAYS), slot).0).await??;
    Ok(([(CONTENT_DISPOSITION, file)], text))
}

pub(super) async fn run(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Path(id): Path<usize>,
) -> Reply {
    let mut page = frame(&app, &nonce);
    page["run"] =
        json!(app.runs.get(id).ok_or_else(|| Refusal::not_found("This run is no longer kept; see the history."))?);
    app.render("run.html", page)
}
