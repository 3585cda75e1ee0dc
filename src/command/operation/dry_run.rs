//! `--dry-run`: shows an operation in the same form as `hapair plan` shows an install.

use anyhow::Result;
use serde_json::json;

use super::{Edit, Operation};
use crate::command::plan::view::View;
use crate::command::{print, print_json, print_message};
use crate::exit;
use crate::pair::refusal::RefusalKind;
use crate::plan::action::State;
use crate::run::config::Config;
use crate::run::session::Session;
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// Prints what would be done. Returns the exit code with which the run would be refused, or 0.
pub(super) fn show<S>(
    setup: &Setup,
    session: Option<&Session<'_, S>>,
    operation: &Operation<'_>,
    format: Format,
) -> Result<u8> {
    let mut view = View::new(setup, &operation.plan, &operation.plan, session, None)?;
    view.offline = "The nodes were not asked, so some of this may not be needed. Nothing was changed.";
    let (mut first_change, mut refusal) = (None, None);
    for entry in view.steps.iter_mut().flat_map(|(_, entries)| entries) {
        match &entry.state {
            Some(State::Refused(why)) if why.kind == RefusalKind::Preflight => {
                refusal = refusal.or(Some(exit::PREFLIGHT));
            }
            Some(State::Refused(why)) if why.kind == RefusalKind::Consent => refusal = refusal.or(Some(exit::CONSENT)),
            _ if operation.sequential && first_change.is_some_and(|index| index < entry.index) => {
                // For an entry without a state, only the action's title is printed.
                entry.state = None;
            }
            Some(State::Satisfied) => {}
            _ => first_change = first_change.or(Some(entry.index)),
        }
    }
    let edited = match operation.edit {
        Some(Edit::Before(next) | Edit::After(next)) => {
            next.would_commit()?.iter().for_each(|note| print_message(note));
            next.file()
                .filter(|_| next.config.as_ref().is_some_and(Config::changes_file))
                .map(|file| file.display().to_string())
        }
        None => None,
    };
    let mut text = view.text();
    if format == Format::Json {
        for entry in view.steps.iter_mut().flat_map(|(_, entries)| entries) {
            entry.state.get_or_insert_with(|| State::Unknown("it depends on earlier actions".to_owned()));
        }
        let mut value = view.json();
        value["preview"] = json!(operation.preview);
        value["confirm"] = json!(operation.consent.as_ref().map(|consent| consent.name));
        value["question"] = json!(operation.consent.as_ref().map(|consent| &consent.question));
        value["text"] = json!(text);
        value["updates"] = json!(edited);
        print_json(&format!("{value:#}\n"))?;
    } else {
        text.extend(edited.map(|file| format!("{file} would be updated.\n")));
        text.extend(operation.consent.iter().map(|consent| format!("You would be asked: {}\n", consent.question)));
        print(&text)?;
    }
    Ok(refusal.unwrap_or(exit::DONE))
}
