//! What all requests share.

use std::sync::Arc;

use anyhow::{Result, anyhow};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use include_dir::{Dir, include_dir};
use serde_json::{Value, json};
use tera::{Context, Tera};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::forms::Form;
use super::poller::Poller;
use super::runs::Runs;
use crate::random;
use crate::run::config::Source;
use crate::run::setup::GlobalOptions;

/// Not in `templates/`: every command would parse them, and they would count as part of a plan.
static PAGES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/src/web/html");

/// How many previews, runs and consoles may be open at once. Each has its own connections to the nodes.
const SLOTS: usize = 16;

pub(super) struct App {
    /// The first part of every path.
    pub(super) token: String,
    pub(super) read_only: bool,
    pub(super) poller: Arc<Poller>,
    pub(super) runs: Runs,
    pub(super) forms: Vec<Form>,
    /// The options with which a command finds this pair.
    pub(super) pair_options: Vec<String>,
    slots: Arc<Semaphore>,
    tera: Tera,
}

/// A request that gets an error status, with plain text that says why.
#[derive(Debug)]
pub(super) struct Refusal(pub(super) StatusCode, pub(super) String);

pub(super) type Reply<T = Html<String>> = Result<T, Refusal>;

impl Refusal {
    pub(super) fn not_found(what: impl Into<String>) -> Self {
        Self(StatusCode::NOT_FOUND, what.into())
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

impl App {
    pub(super) fn new(source: &Source, places: GlobalOptions, read_only: bool, cli: &clap::Command) -> Result<Self> {
        let mut tera = Tera::new();
        tera.autoescape_on(vec![".html"]);
        let pages = PAGES.files().filter_map(|file| Some((file.path().to_str()?, file.contents_utf8()?)));
        tera.add_raw_templates(pages).map_err(|error| anyhow!("a page can't be read: {error}"))?;
        Ok(Self {
            token: random::hex::<24>()?,
            read_only,
            pair_options: places.options(source),
            poller: Arc::new(Poller::new(source, places)?),
            runs: Runs::default(),
            forms: Form::all(cli),
            slots: Arc::new(Semaphore::new(SLOTS)),
            tera,
        })
    }

    /// Renders a template with the fields of `values`.
    pub(super) fn render(&self, name: &str, mut values: Value) -> Reply {
        values["root"] = json!(format!("/{}/", self.token));
        values["read_only"] = json!(self.read_only);
        Ok(Html(self.tera.render(name, &Context::from_serialize(&values)?)?))
    }

    /// The permission to start a process that talks to the nodes.
    pub(super) fn slot(&self) -> Reply<OwnedSemaphorePermit> {
        let busy = || format!("{SLOTS} previews, runs and consoles are open already: close one, or wait");
        Arc::clone(&self.slots).try_acquire_owned().map_err(|_| Refusal(StatusCode::TOO_MANY_REQUESTS, busy()))
    }
}
