//! The settings that the wizard has proposed: their list in the review, and the menu that changes one.

use anyhow::Result;
use console::measure_text_width;

use super::Wizard;
use super::history::Setting;
use super::question::{Choice, Question, Reply};
use super::sheet::heading;
use crate::ui::report::style::{Style, Tone};

const PART: &str = "Settings";
/// The id of the menu, and the note that names the chosen step.
const MENU: &str = "@setting";

impl Wizard<'_> {
    /// The settings as lines for the review; empty if there are none. Call it once nothing is left to ask.
    pub fn review_settings(&mut self) -> Vec<String> {
        self.history.end_change();
        let (width, style) = self.asker.page();
        table(&self.history.settings(), width, style)
    }

    /// Asks which setting to change, and returns to its question, which [`Wizard::ask`] then asks. Returns `false` if
    /// the user changes nothing.
    pub fn choose_setting(&mut self) -> Result<bool> {
        self.history.end_change();
        let mut choices = vec![Choice::value("Done, back to the review", MENU, "")];
        choices.extend(
            self.history.settings().into_iter().map(|Setting { step, title, value }| {
                Choice::value(format!("{title}: {value}"), MENU, step.to_string())
            }),
        );
        let question = Question::choose(MENU, PART, "Which setting do you want to change?", choices).because((
            "Type its first letters to find it.".to_owned(),
            "The wizard asks for that setting, and for whatever the new value needs. Your other answers are kept if they \
             are still valid. Esc at the setting's question leaves it as it is."
                .to_owned(),
        ));
        let Reply::Answer { values, .. } = self.asker.ask(&question, &|_| Ok(()))? else { return Ok(false) };
        let Some(step) = values.first().and_then(|(_, step)| step.parse().ok()) else { return Ok(false) };
        self.draft = self.history.begin_change(step, self.draft.clone());
        Ok(true)
    }
}

/// Values are wrapped and never cut off, because the review is where the user consents to them.
fn table(settings: &[Setting], width: usize, style: Style) -> Vec<String> {
    let Some(longest) = settings.iter().map(|setting| measure_text_width(&setting.title)).max() else {
        return Vec::new();
    };
    let indent = longest + 3;
    let mut lines = heading(PART, style).to_vec();
    for Setting { title, value, .. } in settings {
        if indent > width / 2 {
            lines.extend(style.wrap(Tone::Plain, &format!("{title}: {value}"), 1, 2, width));
            continue;
        }
        // A URL or a key may be longer than the column, and has no space to wrap at.
        let split = |line: &String| -> Vec<String> {
            line.chars().collect::<Vec<_>>().chunks(width - indent).map(String::from_iter).collect()
        };
        for (row, text) in style.wrap(Tone::Plain, value, 0, 0, width - indent).iter().flat_map(split).enumerate() {
            let title = if row == 0 { title } else { "" };
            lines.push(format!(" {}  {text}", style.paint(Tone::Faint, &format!("{title:longest$}"))));
        }
    }
    lines
}

#[test]
fn the_table_fits_every_width_and_cuts_nothing_off() {
    let value = "the same, 10.1.0.1: reserve it in the DHCP server";
    let settings = [Setting { step: 0, title: "Address of left on eno1".to_owned(), value: value.to_owned() }];
    for width in 20..100 {
        let lines = table(&settings, width, Style { colour: false, unicode: false });
        assert!(lines.iter().all(|line| line.len() <= width), "{width}: {lines:?}");
        assert!(lines.join(" ").split_whitespace().collect::<Vec<_>>().join(" ").ends_with(value), "{lines:?}");
    }
}
