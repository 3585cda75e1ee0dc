//! The three stages of a button: its form, the preview, and the run. The last two are the command itself, in a process of its own.

use std::sync::Arc;

use axum::extract::{Form as Posted, Path, State};
use axum::http::StatusCode;
use serde_json::{Value, json};

use super::app::{App, Refusal, Reply};
use super::forms::{Form, Values};
use crate::node::{child, quote};

fn find<'a>(app: &'a App, id: &str) -> Reply<&'a Form> {
    app.forms.iter().find(|form| form.id == id).ok_or_else(|| Refusal::not_found("There is no such operation."))
}

/// The words after `hapair`, and the whole line as it would be typed.
fn command(app: &App, form: &Form, values: &Values) -> Reply<(Vec<String>, String)> {
    let mut words = form.arguments(values).map_err(|why| Refusal(StatusCode::UNPROCESSABLE_ENTITY, why))?;
    words.extend(app.pair_options.iter().cloned());
    let line = format!("hapair {}", quote::line(&words));
    words.extend(["--format", "json"].map(str::to_owned));
    Ok((words, line))
}

/// Goes straight to the preview if there is nothing to fill in.
pub(super) async fn form(State(app): State<Arc<App>>, Path(id): Path<String>, Posted(values): Posted<Values>) -> Reply {
    let form = find(&app, &id)?;
    if form.fields.is_empty() {
        return preview(State(Arc::clone(&app)), Path(id), Posted(values)).await;
    }
    let field = |field| {
        let mut field = json!(field);
        field["value"] = json!(field["name"].as_str().and_then(|name| values.get(name)).cloned().unwrap_or_default());
        field
    };
    let (fields, more): (Vec<Value>, Vec<Value>) =
        form.fields.iter().map(field).partition(|field| field["is_usual"] == true);
    app.render(
        "form.html",
        json!({"form": form, "title": form.title(&values), "hidden": form.given(&values), "fields": fields, "more": more}),
    )
}

pub(super) async fn preview(
    State(app): State<Arc<App>>,
    Path(id): Path<String>,
    Posted(values): Posted<Values>,
) -> Reply {
    let (form, slot) = (find(&app, &id)?, app.slot()?);
    let (mut words, line) = command(&app, form, &values)?;
    words.push("--dry-run".to_owned());
    let output = tokio::task::spawn_blocking(move || (child::output(&words), slot).0).await??;
    let plan: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let page = json!({
        "form": form,
        "title": form.title(&values),
        "hidden": values.iter().collect::<Vec<_>>(),
        "command": line,
        "possible": output.ok(),
        "messages": output.errors().trim(),
        "plan": plan["text"].as_str().map(str::trim),
        "updates": plan["updates"],
        "question": plan["question"],
    });
    app.render("preview.html", page)
}

/// Starts it, and returns the address of its page.
pub(super) async fn run(
    State(app): State<Arc<App>>,
    Path(id): Path<String>,
    Posted(values): Posted<Values>,
) -> Reply<(StatusCode, String)> {
    let (form, slot) = (find(&app, &id)?, app.slot()?);
    let (words, line) = command(&app, form, &values)?;
    let poller = Arc::clone(&app.poller);
    let id = app.runs.start(form.title(&values), line, &words, move || {
        poller.refresh();
        drop(slot);
    })?;
    Ok((StatusCode::CREATED, format!("/{}/runs/{id}", app.token)))
}
