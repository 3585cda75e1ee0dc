//! The three stages of a button: the form, the preview and the run. The preview and the run execute the hapair command
//! in a child process.

use std::sync::Arc;

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::app::{App, RequestContext};
use super::call::{Answer, Refusal, Reply, Stage};
use super::forms::{Form, Values};
use super::runs::Run;
use crate::node::{child, quote};
use crate::run::audit::{self, Entry, RUN_ID};
use crate::run::lock::AUTHOR;

pub(super) fn find<'a>(app: &'a App, id: &str) -> Reply<&'a Form> {
    app.forms.iter().find(|form| form.id == id).ok_or_else(|| Refusal::not_found("There is no such operation."))
}

/// The words after `hapair`, and the whole line as it would be typed.
fn command(app: &App, form: &Form, values: &Values) -> Reply<(Vec<String>, String)> {
    let mut words = form.arguments(values).map_err(Refusal::invalid)?;
    words.extend(app.pair_options.iter().cloned());
    let line = format!("hapair {}", quote::line(&words));
    words.extend(["--format", "json"].map(str::to_owned));
    Ok((words, line))
}

pub(super) fn serve(visit: &RequestContext<'_>, stage: Stage, id: &str, values: &Values) -> Reply {
    let (app, form) = (visit.app, find(visit.app, id)?);
    match stage {
        Stage::Form if !form.fields.is_empty() => fields(app, form, values),
        Stage::Form | Stage::Preview => {
            let mut page = preview(visit, form, values)?;
            (page["form"], page["title"]) = (json!(form), json!(form.title(values)));
            page["hidden"] = json!(values.iter().collect::<Vec<_>>());
            app.render("preview.html", page)
        }
        Stage::DryRun => Ok(Answer::json(StatusCode::OK, &preview(visit, form, values)?)),
        Stage::Run => {
            Ok(Answer::text(StatusCode::CREATED, format!("{}runs/{}", app.root(), start(visit, form, values)?.id)))
        }
        Stage::Job => Ok(Answer::json(StatusCode::ACCEPTED, &json!(start(visit, form, values)?))),
    }
}

fn fields(app: &App, form: &Form, values: &Values) -> Reply {
    let field = |field| {
        let mut field = json!(field);
        field["value"] = json!(field["name"].as_str().and_then(|name| values.get(name)).cloned().unwrap_or_default());
        field
    };
    let (fields, more): (Vec<Value>, Vec<Value>) =
        form.fields.iter().map(field).partition(|field| field["is_usual"] == true);
    app.render(
        "form.html",
        json!({"form": form, "title": form.title(values), "hidden": form.given(values), "fields": fields, "more": more}),
    )
}

fn preview(visit: &RequestContext<'_>, form: &Form, values: &Values) -> Reply<Value> {
    let ((mut words, line), _slot) = (command(visit.app, form, values)?, visit.slot()?);
    words.push("--dry-run".to_owned());
    let output = child::output(&words)?;
    let plan: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    Ok(json!({
        "command": line,
        "possible": output.ok(),
        "messages": output.errors().trim(),
        "plan": plan["text"].as_str().map(str::trim),
        "updates": plan["updates"],
        "question": plan["question"],
    }))
}

fn start(visit: &RequestContext<'_>, form: &Form, values: &Values) -> Reply<Run> {
    let ((words, line), slot) = (command(visit.app, form, values)?, visit.slot()?);
    if let Some(name) = visit.person.name.as_ref().filter(|_| !visit.person.is_administrator()) {
        super::audit::count_run(name)?;
    }
    let audited = visit.author().map(|author| audit::Run::new(&words, author)).transpose()?;
    let variables = audited.iter().flat_map(|run| [(AUTHOR, run.author.clone()), (RUN_ID, run.id.clone())]).collect();
    let (poller, process) = (Arc::clone(&visit.app.poller), child::start(&words, variables)?);
    Ok(visit.app.runs.follow(Run::new(form.title(values), line, &visit.person), process, move |code| {
        // Log the result here, because the process records nothing if it is refused or has nothing to do, and no result
        // if it is killed.
        if let Some(run) = audited {
            Entry::Run(audit::Run { exit_code: code.try_into().ok(), ..run }).write_here();
        }
        poller.refresh();
        drop(slot);
    }))
}
