//! `hapair plan`: shows what an install would change. Access to the nodes is read-only.

mod head;
pub mod view;

use anyhow::Result;
use clap::ValueEnum;

use self::view::{FIRST_COPY, View};
use crate::command::{print, script};
use crate::diagnosis::preflight;
use crate::pair::facts::Depth;
use crate::plan::platform::Platform;
use crate::plan::variables::StableFacts;
use crate::run::first_copy::FirstCopy;
use crate::run::session::Session;
use crate::run::setup::Setup;

pub use self::view::NOTHING_TO_DO;

/// Output format of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people, with diffs
    Text,
    /// For programs
    Json,
    /// As a shell script, to do the install by hand
    Sh,
}

/// What to show.
#[derive(Debug, Clone, clap::Args)]
pub struct Options {
    /// Only this step
    #[arg(long, value_name = "ID")]
    pub step: Option<String>,
    /// Don't contact the nodes; show everything that a fresh pair would need
    #[arg(long)]
    pub offline: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

/// Prints the plan. Fails if a node can't be reached or the step is unknown.
pub fn run(setup: &Setup, options: &Options) -> Result<()> {
    let text = text(setup, options)?;
    setup.would_commit()?.iter().for_each(|note| super::print_message(note));
    match options.format {
        Format::Text => print(&text),
        Format::Json => super::print_json(&text),
        Format::Sh => super::print_script(&text),
    }
}

/// Renders the plan. Fails if a node can't be reached or the step is unknown.
pub fn text(setup: &Setup, options: &Options) -> Result<String> {
    if let Some(id) = &options.step {
        super::step::known(&setup.catalog, id)?;
    }
    let to_show = |platform: &Platform, found: &StableFacts| match options.format {
        Format::Sh => setup.plan_by_hand(platform, found),
        Format::Text | Format::Json => setup.shown_plan(platform, found),
    };
    let (plan, shown, asked) = if options.offline {
        let (platform, found) = setup.offline()?;
        let plan = to_show(&platform, &found)?;
        (plan.clone(), plan, None)
    } else {
        let session = Session::for_query(setup, setup.connect(false)?, Depth::Whole)?;
        // The plan is compared using the real keys and passwords, but shown with placeholders for them.
        let plan = session.plan()?;
        let shown = to_show(&session.survey.platform, &session.survey.found)?;
        (plan, shown, Some(session))
    };
    let mut view = View::new(setup, &plan, &shown, asked.as_ref(), options.step.as_deref())?;
    if let Some(Session { pair, survey, .. }) = asked.as_ref().filter(|_| view.would_change(FIRST_COPY)) {
        let messaging = &survey.platform.messaging;
        let wire = preflight::measure_network(pair, &setup.answers, messaging, &survey.facts)
            .map_err(crate::run::failure::unanswered(pair))?;
        view.first_copy = FirstCopy::expected(&setup.answers, &survey.facts, wire.rate());
    }
    match options.format {
        Format::Text => Ok(head::text(setup, &view) + &view.text()),
        Format::Json => Ok(format!("{:#}\n", view.json())),
        Format::Sh => script::text(setup, &view),
    }
}
