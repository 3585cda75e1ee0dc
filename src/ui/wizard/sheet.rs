//! The text around a question's prompt. Pure functions, so that tests can compare the text.

use console::measure_text_width;

use super::question::{Kind, Question};
use crate::ui::report::style::{Style, Tone, columns};

/// The lines above the prompt. `heading` is true for the first question of a section, which also draws the heading.
pub(super) fn sheet(
    question: &Question,
    wrong: Option<&str>,
    heading: bool,
    (height, width): (usize, usize),
    style: Style,
) -> Vec<String> {
    let wrap = |tone, text: &str, hang| style.wrap(tone, text, 1, hang, columns(width));
    let mut lines = if heading { self::heading(question.part, style).to_vec() } else { Vec::new() };
    lines.extend(wrap(Tone::Strong, &question.text, 0));
    let mut rest = wrap(Tone::Faint, &keys(question, style), 0);
    rest.extend(wrong.into_iter().flat_map(|wrong| wrap(Tone::Bad, wrong, 2)));
    let prompt = if let Kind::Choose { choices, .. } = &question.kind { choices.len() + 1 } else { 1 };
    let why = wrap(Tone::Faint, &question.why, 0);
    // If there is not enough room, leave out the reason: `?` shows it.
    if !question.why.is_empty() && lines.len() + why.len() + rest.len() + prompt < height {
        lines.extend(why);
    }
    lines.extend(rest);
    lines
}

/// An empty line and a heading.
pub(super) fn heading(part: &str, style: Style) -> [String; 2] {
    let rule = if style.unicode { "──" } else { "--" };
    [String::new(), style.paint(Tone::Good, &format!("{rule} {part}"))]
}

/// The line that remains after a question was answered.
pub(super) fn answered(question: &Question, answer: &str, width: usize, style: Style) -> String {
    let mark = if style.unicode { "✔" } else { "+" };
    // If the line is too long, the answer matters more than the end of the question. 5: the mark and the colon.
    let room = columns(width).saturating_sub(measure_text_width(answer) + 5).max(columns(width) / 3);
    let text = style.line(Tone::Plain, question.text.trim_end_matches(['?', ':', '.']), room);
    style.row(
        &[(Tone::Good, &format!(" {mark} ")), (Tone::Faint, &format!("{text}: ")), (Tone::Plain, answer)],
        "",
        columns(width),
    )
}

fn keys(question: &Question, style: Style) -> String {
    let explain = if question.more.is_empty() { "" } else { ", ? for help" };
    match &question.kind {
        Kind::Choose { .. } => {
            let arrows = if style.unicode { "↑ ↓" } else { "Up, Down" };
            format!("{arrows} and Enter to choose, Esc to go back{explain}")
        }
        Kind::Text { default: Some(default), .. } => {
            format!("Enter for {}, Esc to go back{explain}", if default.is_empty() { "nothing" } else { default })
        }
        Kind::Text { .. } => format!("Esc to go back{explain}"),
        Kind::Secret { .. } => "Your input is not shown. Esc to go back, ? and Enter for help".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_question_is_cut_off_before_its_answer_is() {
        let question = Question::text("alerts", "Alerts", "Where should alerts go? A mail address, or `none`", None);
        let line = answered(&question, "me@example.org", 50, Style { colour: false, unicode: false });
        assert!(line.starts_with(" + Where should alerts go?") && line.ends_with(": me@example.org"), "{line}");
    }

    #[test]
    fn the_reason_is_left_out_on_a_small_screen() {
        let question = Question::text("cluster", "Names", "Name of the cluster", Some("web".to_owned()))
            .because(("It names the state folder.".to_owned(), "More.".to_owned()));
        let plain = Style { colour: false, unicode: false };
        let seen = |height| sheet(&question, Some("`Web` is not a name"), true, (height, 60), plain).join("\n");
        let (head, keys) = ("\n-- Names\n Name of the cluster\n", " Enter for web, Esc to go back, ? for help\n");
        assert_eq!(seen(24), format!("{head} It names the state folder.\n{keys} `Web` is not a name"));
        assert_eq!(seen(7), format!("{head}{keys} `Web` is not a name"));
    }
}
