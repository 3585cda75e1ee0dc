//! The pages. Each is made from the poller's last result; the browser fetches it again and again, and applies what has changed.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use serde_json::{Value, json};

use super::app::{App, Refusal, Reply};
use super::guard::Nonce;
use super::{assets, history};
use crate::command::vm::label;

/// From this age on, in seconds, the page warns that its data may no longer be true.
const STALE: u64 = 30;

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

pub(super) async fn overview(State(app): State<Arc<App>>, Extension(nonce): Extension<Nonce>) -> Reply {
    app.render("overview.html", frame(&app, &nonce))
}

pub(super) async fn vm(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Path(name): Path<String>,
) -> Reply {
    app.poller.want_listing();
    let mut page = frame(&app, &nonce);
    page["vm"] = named(&page["pair"]["vms"], &name);
    page["listed"] = named(&app.poller.latest().listing["vms"], &name);
    page["name"] = json!(name);
    page["label"] = json!(label());
    page["missing"] = assets::missing();
    app.render("vm.html", page)
}

pub(super) async fn node(
    State(app): State<Arc<App>>,
    Extension(nonce): Extension<Nonce>,
    Path(name): Path<String>,
) -> Reply {
    if !app.poller.latest().setup.answers.names().contains(&name.as_str()) {
        return Err(Refusal::not_found("This pair has no such node."));
    }
    let mut page = frame(&app, &nonce);
    page["node"] = named(&page["pair"]["nodes"], &name);
    page["name"] = json!(name);
    app.render("node.html", page)
}

pub(super) async fn history(State(app): State<Arc<App>>, Extension(nonce): Extension<Nonce>) -> Reply {
    let setup = app.poller.latest().setup;
    let mut page = frame(&app, &nonce);
    page["journal"] = tokio::task::spawn_blocking(move || history::read(&setup)).await??;
    page["started_here"] = json!(app.runs.all());
    app.render("history.html", page)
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
