//! The broker handles the front end's requests: it authenticates the client, checks the role, and only then acts.

use std::io::{BufRead as _, BufReader, Read as _};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use axum::http::StatusCode;
use axum::http::header::LOCATION;
use serde_json::json;

use super::app::{AccessMode, App, RequestContext};
use super::call::{Answer, Client, Refusal, Reply, Request, Stage};
use super::roles::Person;
use super::{account, api, backup_files, console, operations, pages, resources, uploads};
use crate::run::audit::Topic;
use crate::run::ticker;

const LONGEST_CALL: u64 = 256 << 10;
/// How often a console or an upload checks whether its user has been locked out.
const RECHECK: Duration = Duration::from_millis(500);

/// Serves one connection until it ends.
pub(super) fn serve(app: &App, stream: &UnixStream) {
    let answer = read(stream).and_then(|(client, request)| authorize_and_handle(app, &client, request, stream));
    if let Some(answer) = answer.unwrap_or_else(|Refusal(status, why)| Some(Answer::text(status, why))) {
        // The browser may have gone.
        let _ = answer.send(stream);
    }
}

fn read(stream: &UnixStream) -> Reply<(Client, Request)> {
    let mut line = String::new();
    BufReader::new(stream.take(LONGEST_CALL)).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

/// Authorizes and handles a request. Returns `None` if the response has already been sent.
fn authorize_and_handle(
    app: &App,
    client: &Client,
    mut request: Request,
    stream: &UnixStream,
) -> Reply<Option<Answer>> {
    let identify = || match &app.door {
        AccessMode::Address { read_only, .. } => Ok(Person::with_address(*read_only)),
        AccessMode::Login(logins) => logins.identify(client),
    };
    let is_page = matches!(request, Request::Page(..));
    let person = match (&app.door, &request) {
        (AccessMode::Login(_), Request::LoginPage) => return app.render("login.html", json!({})).map(Some),
        (AccessMode::Login(logins), Request::Login(values)) => {
            return logins.log_in(client, values, |name, key| account::enrolment(app, name, key, false)).map(Some);
        }
        (AccessMode::Login(logins), Request::Account(change, values)) => {
            return account::change_own(app, logins, client, *change, values).map(Some);
        }
        (AccessMode::Login(logins), Request::Logout) => return Ok(Some(logins.log_out(client))),
        _ => match identify() {
            Err(Refusal(StatusCode::UNAUTHORIZED, why)) if is_page => {
                return Ok(Some(Answer::text(StatusCode::SEE_OTHER, why).with(&LOCATION, "/login")));
            }
            other => other?,
        },
    };
    let visit = RequestContext { app, person, client };
    if let Request::Operation(Stage::DryRun | Stage::Job, id, values) = &mut request {
        *values = operations::find(app, id)?.values_from_json(values).map_err(Refusal::invalid)?;
    }
    visit
        .person
        .permit(&request)
        .inspect_err(|Refusal(_, why)| visit.audit(Topic::Refusal, &format!("was refused: {why}")))?;
    let recheck = |_| {
        if !identify().is_ok_and(|person| person == visit.person) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    };
    ticker::during(RECHECK, recheck, || answer(&visit, request, stream))
}

fn answer(visit: &RequestContext<'_>, request: Request, stream: &UnixStream) -> Reply<Option<Answer>> {
    let no_such_page = || Refusal::not_found("There is no such page.");
    let found = |value: serde_json::Value| Answer::json(StatusCode::OK, &value);
    Ok(Some(match request {
        Request::Page(page, query) => pages::serve(visit, &page, &query)?,
        Request::Report => pages::report(visit)?,
        Request::Users(change, values) => {
            let AccessMode::Login(logins) = &visit.app.door else { return Err(no_such_page()) };
            account::change_other(visit, logins, change, &values)?
        }
        Request::BackupFiles(values) => backup_files::list(visit, &values)?,
        Request::BackupDownload(values) => return backup_files::download(visit, &values, stream).map(|()| None),
        Request::Operation(stage, id, values) => operations::serve(visit, stage, &id, values)?,
        Request::Console(kind, vm) => return console::serve(visit, kind, &vm, stream).map(|()| None),
        Request::Uploads => found(json!(uploads::list(visit.app))),
        Request::Upload(name, bytes) => uploads::receive(visit, &name, bytes, stream)?,
        Request::RemoveUpload(name) => uploads::remove(visit, &name)?,
        Request::RemoveUploadFromPage(values) => uploads::remove_from_page(visit, &values)?,
        Request::Resource(resource) => found(resources::read(visit, &resource)?),
        Request::Cancel(id) => found(json!(visit.app.runs.cancel(id, &visit.person)?)),
        Request::Jobs => found(json!(visit.app.runs.all(&visit.person))),
        Request::Job(id) => found(json!(visit.app.runs.get(id, &visit.person)?)),
        Request::OpenApi => found(api::description(&visit.app.forms)?),
        Request::LoginPage | Request::Login(_) | Request::Logout | Request::Account(..) | Request::Forged => {
            return Err(no_such_page());
        }
    }))
}
