//! The protocol between the front end, which parses HTTP, and the privileged broker. Each request is one line of JSON
//! on its own connection.
//!
//! On a node these are two processes, and the broker trusts nothing from the front end except the client's address.

use std::os::unix::net::UnixStream;

use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderName, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::forms::Values;

/// A request to the broker.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Request {
    LoginPage,
    Login(Values),
    Logout,
    /// A cross-site request: another site has made a browser send it.
    Forged,
    /// A page, with the values of its query string.
    Page(Page, Values),
    Report,
    Account(OwnChange, Values),
    Users(UserChange, Values),
    BackupFiles(Values),
    /// After a response with status 200, the connection carries the file.
    BackupDownload(Values),
    Operation(Stage, String, Values),
    /// After the response, the connection carries the console's data.
    Console(Console, String),
    Uploads,
    /// The file's name and size. After a response with status 100 the connection carries the file, then a second
    /// response.
    Upload(String, u64),
    RemoveUpload(String),
    /// Like `RemoveUpload`, for either node and with a confirmation.
    RemoveUploadFromPage(Values),
    Resource(Resource),
    Jobs,
    Job(usize),
    Cancel(usize),
    OpenApi,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Page {
    Overview,
    Vm(String),
    Node(String),
    Storage,
    Backups,
    History,
    Run(usize),
    Settings,
    Users,
    Account,
}

/// What the API can read.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Resource {
    Status,
    Vms,
    Vm(String),
    Snapshots(String),
    Nodes,
    Pools,
    /// Of all VMs, or of the named VM.
    Backups(Option<String>),
    Events(Option<String>),
    Users,
}

/// What a user does to the user's own account.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum OwnChange {
    Password,
    Authenticator,
    Token,
    Revoke,
}

/// What an administrator does to another user.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum UserChange {
    /// Only shows the form for `Add` or `Change`.
    Form,
    Add,
    Change,
    Revoke,
    Remove,
}

/// The stage of an operation. `Form`, `Preview` and `Run` belong to a button; `DryRun` and `Job` belong to the API.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Stage {
    Form,
    Preview,
    Run,
    DryRun,
    Job,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Console {
    Serial,
    Screen,
}

/// The address and credentials of the client that sent a request.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Client {
    pub(super) address: Option<std::net::IpAddr>,
    pub(super) cookie: Option<String>,
    pub(super) token: Option<String>,
    /// The CSP nonce that lets xterm.js add its style sheets; new for each response.
    pub(super) nonce: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) status: u16,
    headers: Vec<(String, String)>,
    pub(super) body: String,
}

/// An error response: the status, and the reason as plain text.
#[derive(Debug)]
pub(super) struct Refusal(pub(super) StatusCode, pub(super) String);

pub(super) type Reply<T = Answer> = Result<T, Refusal>;

impl Answer {
    pub(super) fn new(status: StatusCode, kind: &str, body: String) -> Self {
        Self { status: status.as_u16(), headers: Vec::new(), body }.with(&CONTENT_TYPE, kind)
    }

    pub(super) fn text(status: StatusCode, body: impl Into<String>) -> Self {
        Self::new(status, "text/plain; charset=utf-8", body.into())
    }

    /// Tells the page to close its dialog.
    pub(super) fn done() -> Self {
        Self::text(StatusCode::NO_CONTENT, "")
    }

    pub(super) fn json(status: StatusCode, body: &serde_json::Value) -> Self {
        Self::new(status, "application/json", body.to_string())
    }

    pub(super) fn with(mut self, name: &HeaderName, value: &str) -> Self {
        self.headers.push((name.to_string(), value.to_owned()));
        self
    }

    pub(super) fn send(&self, mut stream: &UnixStream) -> std::io::Result<()> {
        std::io::Write::write_all(&mut stream, (serde_json::to_string(self)? + "\n").as_bytes())
    }

    pub(super) async fn receive(connection: &mut Connection) -> Reply<Self> {
        let mut line = String::new();
        connection.read_line(&mut line).await?;
        Ok(serde_json::from_str(&line)?)
    }
}

impl IntoResponse for Answer {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        (status, AppendHeaders(self.headers), axum::body::Body::from(self.body)).into_response()
    }
}

impl Refusal {
    pub(super) fn not_found(what: impl Into<String>) -> Self {
        Self(StatusCode::NOT_FOUND, what.into())
    }

    pub(super) fn invalid(what: impl Into<String>) -> Self {
        Self(StatusCode::UNPROCESSABLE_ENTITY, what.into())
    }
}

impl<E: Into<anyhow::Error>> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(StatusCode::INTERNAL_SERVER_ERROR, format!("{:#}", error.into()))
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, self.1).into_response()
    }
}

pub(super) type Connection = BufReader<tokio::net::UnixStream>;
