//! The state that all requests share.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use axum::http::StatusCode;
use include_dir::{Dir, include_dir};
use serde_json::{Value, json};
use tera::{Context, Kwargs, State, Tera};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::audit;
use super::call::{Answer, Client, Refusal, Reply};
use super::forms::{Form, Values};
use super::login::Logins;
use super::poller::Poller;
use super::roles::Person;
use super::runs::Runs;
use crate::command::status::overview;
use crate::pair::device::bytes;
use crate::run::audit::Topic;
use crate::run::config::Source;
use crate::run::setup::GlobalOptions;

/// The HTML templates. They are not in `templates/`, because there every command would parse them and they would count
/// as part of a plan.
static PAGES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/src/web/html");

/// How many previews, runs and consoles may be open at once. Each has its own connections to the nodes.
const SLOTS: usize = 16;

/// How users are authenticated.
pub(super) enum AccessMode {
    /// By a secret token, which is the first segment of every path.
    Address {
        token: String,
        read_only: bool,
    },
    Login(Box<Logins>),
}

pub(super) struct App {
    pub(super) door: AccessMode,
    pub(super) poller: Arc<Poller>,
    pub(super) runs: Runs,
    pub(super) forms: Vec<Form>,
    /// The options with which a command finds this pair.
    pub(super) pair_options: Vec<String>,
    /// One pool for non-administrators and one for administrators, so that operators can't exhaust the administrators'
    /// slots.
    slots: [Arc<Semaphore>; 2],
    tera: Tera,
}

impl App {
    pub(super) fn new(
        source: &Source,
        global_options: GlobalOptions,
        door: AccessMode,
        cli: &clap::Command,
    ) -> Result<Self> {
        let mut tera = Tera::new();
        tera.autoescape_on(vec![".html"]);
        tera.register_filter("time", |text: &str, _: Kwargs, _: &State<'_>| crate::time::reformat(text));
        tera.register_filter("bytes", |count: u64, _: Kwargs, _: &State<'_>| bytes(count));
        tera.register_filter("exact_size", |count: u64, _: Kwargs, _: &State<'_>| overview::size(count >> 20));
        tera.register_filter("with_code", |text: &str, _: Kwargs, _: &State<'_>| with_code(text));
        let pages = PAGES.files().filter_map(|file| Some((file.path().to_str()?, file.contents_utf8()?)));
        tera.add_raw_templates(pages).map_err(|error| anyhow!("a page can't be read: {error}"))?;
        let is_service = matches!(door, AccessMode::Login(_));
        Ok(Self {
            door,
            pair_options: global_options.options(source),
            poller: Arc::new(Poller::new(source, global_options, is_service)?),
            // Job ids start at the current time, so that after a restart an API client can't mistake another job for
            // its own.
            runs: Runs::after(if is_service { jiff::Timestamp::now().as_millisecond().try_into()? } else { 0 }),
            forms: Form::all(cli)?,
            slots: [(); 2].map(|()| Arc::new(Semaphore::new(SLOTS))),
            tera,
        })
    }

    /// The prefix of every URL path.
    pub(super) fn root(&self) -> String {
        if let AccessMode::Address { token, .. } = &self.door { format!("/{token}/") } else { "/".to_owned() }
    }

    /// Renders a template with the fields of `values`.
    pub(super) fn render(&self, name: &str, mut values: Value) -> Reply {
        values["root"] = json!(self.root());
        let page = self.tera.render(name, &Context::from_serialize(&values)?)?;
        Ok(Answer::new(StatusCode::OK, "text/html; charset=utf-8", page))
    }

    /// A dialog that asks a question, and then sends `values` to `route` again, with `confirm` set.
    pub(super) fn confirm(&self, route: &str, values: &Values, question: &str, verb: &str) -> Reply {
        self.render(
            "confirm.html",
            json!({"route": route, "hidden": Vec::from_iter(values), "question": question, "verb": verb}),
        )
    }

    /// Waits briefly for the processes of the consoles to end. Their connections must already be closed.
    pub(super) fn await_consoles(&self) {
        let began = Instant::now();
        while self.slots[1].available_permits() + self.runs.unfinished().len() < SLOTS && began.elapsed().as_secs() < 2
        {
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

/// Turns a message into HTML, in which the parts between backticks are marked as code.
fn with_code(message: &str) -> tera::TeraResult<tera::Value> {
    let mut escaped = Vec::new();
    tera::escape_html(message, &mut escaped)?;
    let escaped = String::from_utf8_lossy(&escaped);
    let mark =
        |(index, part): (usize, &str)| if index % 2 == 1 { format!("<code>{part}</code>") } else { part.to_owned() };
    Ok(tera::Value::safe_string(&escaped.split('`').enumerate().map(mark).collect::<String>()))
}

/// One authenticated request.
pub(super) struct RequestContext<'a> {
    pub(super) app: &'a App,
    pub(super) person: Person,
    pub(super) client: &'a Client,
}

impl RequestContext<'_> {
    /// Acquires a permit to start a process that talks to the nodes.
    pub(super) fn slot(&self) -> Reply<OwnedSemaphorePermit> {
        let busy = || format!("{SLOTS} previews, runs and consoles are open already: close one, or wait");
        let slots = &self.app.slots[usize::from(self.person.is_administrator())];
        Arc::clone(slots).try_acquire_owned().map_err(|_| Refusal(StatusCode::TOO_MANY_REQUESTS, busy()))
    }

    /// Refuses a change beyond the hourly limit, which does not apply to administrators.
    pub(super) fn count_change(&self) -> Reply<()> {
        self.person.name.as_deref().filter(|_| !self.person.is_administrator()).map_or(Ok(()), audit::count_run)
    }

    /// The author for the audit log, such as `anna (from 192.0.2.7)`; `None` for the user of `hapair web`.
    pub(super) fn author(&self) -> Option<String> {
        self.person.name.as_ref().map(|name| audit::author(name, self.client))
    }

    /// Adds an entry to the audit log, which the History page shows.
    pub(super) fn audit(&self, topic: Topic, what: &str) {
        self.person.name.iter().for_each(|name| audit::write(name, self.client, topic, what));
    }
}

#[cfg(test)]
mod tests {
    use super::with_code;

    #[test]
    fn a_message_stays_text_inside_and_outside_its_code() {
        let html = with_code("<b> failed: run `a && <i>`, or `b").unwrap();
        assert_eq!(html.as_str(), Some("&lt;b&gt; failed: run <code>a &amp;&amp; &lt;i&gt;</code>, or <code>b</code>"));
    }
}
