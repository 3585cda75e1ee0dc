//! The three stages of a button: the form, the preview and the run. The preview and the run execute the hapair command
//! in a child process.

use std::sync::Arc;

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::app::{App, RequestContext};
use super::call::{Answer, Refusal, Reply, Stage};
use super::forms::{Form, Invocation, Values};
use super::runs::Run;
use super::{dialog, errors};
use crate::command::plan::view::NOTHING_TO_DO;
use crate::node::{child, quote};
use crate::run::audit::{self, Entry, RUN_ID};
use crate::run::lock::AUTHOR;

pub(super) fn find<'a>(app: &'a App, id: &str) -> Reply<&'a Form> {
    app.forms.iter().find(|form| form.id() == id).ok_or_else(|| Refusal::not_found("There is no such operation."))
}

/// The command, and its line as it would be typed.
fn command(app: &App, form: &Form, values: &Values) -> Reply<(Invocation, String)> {
    let mut invocation = form.invocation(values).map_err(Refusal::invalid)?;
    if form.changes_nothing(&invocation) {
        return Err(Refusal(StatusCode::CONFLICT, "Nothing was changed in this form.".to_owned()));
    }
    invocation.words.extend(app.pair_options.iter().cloned());
    let line = format!("hapair {}", quote::line(&invocation.words));
    invocation.words.extend(["--format", "json"].map(str::to_owned));
    Ok((invocation, line))
}

pub(super) fn serve(visit: &RequestContext<'_>, stage: Stage, id: &str, mut values: Values) -> Reply {
    let (app, form) = (visit.app, find(visit.app, id)?);
    if matches!(stage, Stage::Form)
        && let Some(variables) = dialog::variables(visit, form, &values)?
    {
        return app.render("form.html", variables);
    }
    match stage {
        Stage::Form | Stage::Preview => {
            if id == "vm-add" {
                dialog::resolve_source(&mut values)?;
            }
            let (mut page, exit_code) = preview(visit, form, &values)?;
            if exit_code != 0 {
                return Err(errors::refusal(form, &values, exit_code, page["messages"].as_str().unwrap_or_default()));
            }
            (page["id"], page["verb"], page["title"]) =
                (json!(id), json!(form.button.verb), json!(form.title(&values)));
            page["is_needless"] =
                json!(page["plan"].as_str().is_some_and(|it| it.ends_with(NOTHING_TO_DO)) && page["updates"].is_null());
            page["entered"] = json!(dialog::entered(form, &values));
            page["hidden"] = json!(values.iter().collect::<Vec<_>>());
            app.render("preview.html", page)
        }
        Stage::DryRun => Ok(Answer::json(StatusCode::OK, &preview(visit, form, &values)?.0)),
        Stage::Run => {
            Ok(Answer::text(StatusCode::CREATED, format!("{}runs/{}", app.root(), start(visit, form, &values)?.id)))
        }
        Stage::Job => Ok(Answer::json(StatusCode::ACCEPTED, &json!(start(visit, form, &values)?))),
    }
}

/// The result of a dry run, and its exit code.
fn preview(visit: &RequestContext<'_>, form: &Form, values: &Values) -> Reply<(Value, i32)> {
    let ((mut invocation, line), _slot) = (command(visit.app, form, values)?, visit.slot()?);
    invocation.words.push("--dry-run".to_owned());
    let output = child::output(&invocation.words, &invocation.stdin)?;
    // A command with several stages prints a plan for each.
    let plans: Vec<Value> =
        serde_json::Deserializer::from_slice(&output.stdout).into_iter().map_while(Result::ok).collect();
    let first = |key: &str| plans.iter().map(|plan| &plan[key]).find(|value| !value.is_null());
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let actions = plans.iter().flat_map(|plan| list(&plan["steps"])).flat_map(|step| list(&step["actions"]));
    let refusals = actions.filter_map(|action| {
        Some(format!("{}\n  next: {}\n", action["refusal"]["what"].as_str()?, action["refusal"]["next"].as_str()?))
    });
    let messages = output.errors() + &refusals.collect::<String>();
    let text: String = plans.iter().filter_map(|plan| plan["text"].as_str()).collect();
    let preview = json!({
        "command": line,
        "possible": output.ok(),
        "summary": form.summary(&visit.app.poller.latest().setup.templates, values)?,
        "messages": messages.trim(),
        "plan": Some(text.trim()).filter(|text| !text.is_empty()),
        "updates": first("updates"),
        "question": first("question"),
    });
    Ok((preview, output.code))
}

/// Starts a run. Fails if the command is refused before its first change.
fn start(visit: &RequestContext<'_>, form: &Form, values: &Values) -> Reply<Run> {
    let ((Invocation { words, stdin }, line), slot) = (command(visit.app, form, values)?, visit.slot()?);
    visit.count_change()?;
    let audited = visit.author().map(|author| audit::Run::new(&words, author)).transpose()?;
    let variables = audited.iter().flat_map(|run| [(AUTHOR, run.author.clone()), (RUN_ID, run.id.clone())]).collect();
    let (poller, process) = (Arc::clone(&visit.app.poller), child::start(&words, &stdin, variables)?);
    let mut run = Run::new(form.title(values), line, &visit.person);
    run.next_page = console_of_new_vm(form, values);
    let run = visit.app.runs.follow(run, process, move |code| {
        // Log the result here, because the process records nothing if it is refused or has nothing to do, and no result
        // if it is killed.
        if let Some(run) = audited {
            Entry::Run(audit::Run { exit_code: code.try_into().ok(), ..run }).write_here();
        }
        poller.refresh();
        drop(slot);
    });
    match run.exit_code.filter(|code| !run.has_begun && errors::REFUSALS.map(i32::from).contains(code)) {
        Some(code) => Err(errors::refusal(form, values, code, &Vec::from(run.output).join("\n"))),
        None => Ok(run),
    }
}

/// The page that follows a successful `vm add`. An installer needs the screen; cloud images and the demo guest talk on the serial line.
fn console_of_new_vm(form: &Form, values: &Values) -> Option<String> {
    let has = |name: &str, value: Option<&str>| {
        values.get(name).is_some_and(|it| value.map_or(!it.is_empty(), |value| it == value))
    };
    let console = if has("ssh-key", None) || has("image", Some("demo")) { "serial" } else { "screen" };
    values.get("name").filter(|_| form.id() == "vm-add").map(|name| format!("vm/{}#{console}", name.trim()))
}
