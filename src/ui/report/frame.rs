//! Lays out the state of a run as lines of text. Pure functions, so that tests can compare the text.

use console::{measure_text_width, truncate_str};

use crate::change::{Progress, Risk};
use crate::ui::report::bars::Row;
use crate::ui::report::model::{Activity, Lane, Mark, Model, PermanentOutput, Step};
use crate::ui::report::style::{Style, Tone, columns};
use crate::ui::report::words;

/// The maximum number of remarks shown while a step runs.
const REMARKS: usize = 3;
/// Rows reserved for finished steps if the screen is too small for the whole list.
const FINISHED_ROWS: usize = 5;

/// The column in which the values of a failure's fields begin.
const FIELD: usize = 13;

/// The mark in front of a step.
fn mark(model: &Model, mark: Mark, style: Style) -> (Tone, String) {
    let (tone, unicode, ascii) = match mark {
        Mark::Waiting => (Tone::Faint, '·', '.'),
        Mark::Running => {
            let tick = usize::try_from(model.now.as_millis() / 125).unwrap_or(0);
            let unicode = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
            (Tone::Strong, unicode[tick % 10], ['|', '/', '-', '\\'][tick % 4])
        }
        Mark::Done => (Tone::Good, '✔', '+'),
        Mark::Skipped => (Tone::Faint, '–', '-'),
        Mark::Failed => (Tone::Bad, '✘', 'x'),
        Mark::Interrupted => (Tone::Warning, '!', '!'),
    };
    (tone, if style.unicode { unicode } else { ascii }.to_string())
}

/// The live area that is redrawn below the permanent output: the running step, both nodes, and the remaining steps.
pub(super) fn frame(model: &Model, width: usize, height: usize, style: Style) -> Vec<Row> {
    let width = columns(width);
    // Leave one row for the cursor, which is below the last line.
    let rows = height.saturating_sub(1).max(1);
    let mut lines: Vec<Row> = Vec::new();
    if let Some(step) = model.step() {
        lines.push(step_row(model, step, width, style).into());
    }
    lines.extend(lanes(model, width, style));
    if !model.active {
        lines.truncate(rows);
        return lines;
    }
    let footer = usize::from(rows > lines.len());
    if let Some(step) = model.step() {
        let room = rows.saturating_sub(lines.len() + footer).min(REMARKS);
        let from = step.remarks.len().saturating_sub(room);
        lines.extend(
            step.remarks[from..].iter().map(|(tone, text)| style.line(*tone, &format!("       {text}"), width).into()),
        );
    }
    // The last finished steps should stay visible, too.
    let over = model.steps.iter().filter(|step| !matches!(step.mark, Mark::Waiting | Mark::Running)).count();
    let room = rows.saturating_sub(lines.len() + footer + over.min(FINISHED_ROWS));
    let pending: Vec<&Step> = model.pending().collect();
    let shown = if pending.len() <= room { pending.len() } else { room.saturating_sub(1) };
    lines.extend(pending[..shown].iter().map(|step| step_row(model, step, width, style).into()));
    let hidden = pending.len() - shown;
    if hidden > 0 && room > 0 {
        let text = format!(" …     {}", words::count(hidden, "more step"));
        lines.push(style.line(Tone::Faint, &text, width).into());
    }
    if footer > 0 {
        lines.push(footer_row(model, width, style).into());
    }
    lines.truncate(rows);
    lines
}

fn step_row(model: &Model, step: &Step, width: usize, style: Style) -> String {
    let (tone, sign) = mark(model, step.mark, style);
    let right = match step.mark {
        Mark::Waiting | Mark::Skipped => String::new(),
        Mark::Running => words::seconds(model.now.saturating_sub(step.since).as_secs()),
        Mark::Done if !step.changed => format!("unchanged, {}", words::duration(step.seconds)),
        Mark::Done | Mark::Failed | Mark::Interrupted => words::duration(step.seconds),
    };
    let title = match step.mark {
        Mark::Running => Tone::Strong,
        Mark::Waiting | Mark::Skipped => Tone::Faint,
        _ => Tone::Plain,
    };
    let takes = match &step.takes {
        Some(takes) if step.mark == Mark::Running => format!(" (takes {takes})"),
        _ => String::new(),
    };
    let (sign, number) = (format!(" {sign}"), format!("  {:>2}  ", step.number));
    let parts = [(tone, sign.as_str()), (Tone::Faint, &number), (title, &step.title), (Tone::Faint, &takes)];
    style.row(&parts, &right, width)
}

fn footer_row(model: &Model, width: usize, style: Style) -> String {
    let done = model.steps.iter().filter(|step| matches!(step.mark, Mark::Done | Mark::Skipped)).count();
    let time = words::seconds(model.now.saturating_sub(model.begun).as_secs());
    let text = format!("       {done} of {} done, {time} so far", model.steps.len());
    style.line(Tone::Faint, &text, width)
}

/// One line for each node, or a single line while both nodes do something together. A progress bar follows below if the
/// progress is known.
fn lanes(model: &Model, width: usize, style: Style) -> Vec<Row> {
    let idle = |lane: &Lane| lane.doing == Activity::Nothing;
    let all_idle = model.lanes.iter().all(idle);
    if all_idle && idle(&model.both) && model.step().is_none() {
        return Vec::new();
    }
    let together = all_idle && !idle(&model.both);
    let shown: Vec<(&str, &Lane)> = if together {
        vec![("both", &model.both)]
    } else {
        let doing = |lane| if idle(lane) { &model.both } else { lane };
        model.lanes.iter().map(|lane| (lane.label.as_str(), doing(lane))).collect()
    };
    let (indent, wide) = if width < 60 { (3, 8) } else { (7, 16) };
    let pad = model.lanes.iter().map(|lane| measure_text_width(&lane.label)).fold(4, usize::max).min(wide);
    let mut lines = Vec::new();
    for (label, lane) in shown {
        let (tone, mut text) = activity_text(lane, style);
        let runs = !matches!(lane.doing, Activity::Nothing | Activity::Done(_));
        let seconds = model.now.saturating_sub(lane.since).as_secs();
        let right = if runs && seconds > 0 { words::seconds(seconds) } else { String::new() };
        let label = truncate_str(label, pad, "");
        let label = format!("{:indent$}{label:pad$}  ", "");
        let blank = " ".repeat(measure_text_width(&label));
        let mut below = None;
        // The progress, and the seconds since it was reported.
        let standing = match &lane.doing {
            Activity::Waiting { progress: Some(progress), heard, .. } => {
                Some((progress.clone(), model.now.saturating_sub(*heard).as_secs()))
            }
            // A rebooting node reports nothing itself.
            Activity::Waiting { progress: None, .. } | Activity::Rebooting => {
                model.reboot(lane).map(|progress| (progress, 0))
            }
            _ => None,
        };
        if let Some((progress, age)) = standing {
            let so_far = progress_layout(&progress, age, width.saturating_sub(blank.len()));
            if let Some(over) = so_far.over {
                text = format!("{text}: {over}");
            }
            below = match words::percent(&progress) {
                Some(percent) => Some(gauge(&blank, percent, so_far.bar, &so_far.text, width, style)),
                None if so_far.text.is_empty() => None,
                None => Some(style.line(Tone::Plain, &format!("{blank}{}", so_far.text), width).into()),
            };
        }
        lines.push(style.row(&[(Tone::Faint, &label), (tone, &text)], &right, width).into());
        lines.extend(below);
    }
    lines
}

fn gauge(indent: &str, percent: f64, cells: usize, text: &str, width: usize, style: Style) -> Row {
    let indent = &indent[..indent.len().min(width - 1)];
    let cells = cells.min(width - indent.len());
    let painted = style.paint(Tone::Good, "|");
    let (colour, reset) = painted.split_once('|').unwrap_or_default();
    let text = style.line(Tone::Plain, &format!("  {text}"), width - indent.len() - cells);
    Row { before: format!("{indent}{colour}"), gauge: Some((percent, cells)), after: format!("{reset}{text}") }
}

fn activity_text(lane: &Lane, style: Style) -> (Tone, String) {
    match &lane.doing {
        Activity::Nothing => (Tone::Faint, "checking".to_owned()),
        Activity::Changing { summary, risk: Risk::None } => (Tone::Plain, summary.clone()),
        Activity::Changing { summary, risk } => ((*risk).into(), format!("{summary} [{}]", words::risk(*risk))),
        Activity::Command(command) => (Tone::Plain, format!("$ {command}")),
        Activity::Rebooting => (Tone::Warning, "rebooting".to_owned()),
        Activity::Waiting { what, .. } => (Tone::Plain, format!("waiting for {what}")),
        Activity::Done(title) => (Tone::Faint, format!("{} {title}", if style.unicode { '✔' } else { '+' })),
    }
}

/// The progress of a wait, fitted into the available width.
struct ProgressLayout {
    bar: usize,
    text: String,
    /// The rate or stage, if it did not fit beside the bar.
    over: Option<String>,
}

/// Lays out percentage, remaining time and rate beside the bar, as far as they fit. They have this priority because
/// users first want to know when the wait will end. `age` is the number of seconds since the last report, and is
/// subtracted from the remaining time.
fn progress_layout(progress: &Progress, age: u64, room: usize) -> ProgressLayout {
    let left = progress.eta_seconds.map(|eta| words::time_left(eta.saturating_sub(age)));
    let detail = Some(words::sanitize_line(progress.detail.trim())).filter(|detail| !detail.is_empty());
    let Some(percent) = words::percent(progress) else {
        return ProgressLayout { bar: 0, text: left.unwrap_or_default(), over: detail };
    };
    // The bar's width does not depend on the text beside it, or the bar would jump every second.
    let mut bar = (room * 3 / 8).clamp(6, 40);
    let mut text = format!("{:>3.0} %", percent.floor());
    if let Some(left) = left {
        let longer = format!("{text}  {left}");
        let fits = room.saturating_sub(measure_text_width(&longer) + 2);
        if fits >= 5 {
            (bar, text) = (bar.min(fits), longer);
        }
    }
    let Some(detail) = detail else { return ProgressLayout { bar, text, over: None } };
    let longer = format!("{text}  {detail}");
    if bar + 2 + measure_text_width(&longer) <= room {
        ProgressLayout { bar, text: longer, over: None }
    } else {
        ProgressLayout { bar, text, over: Some(detail) }
    }
}

/// Renders the permanent output as lines.
pub(super) fn permanent_lines(model: &Model, said: &[PermanentOutput], width: usize, style: Style) -> Vec<String> {
    let width = columns(width);
    let mut lines = Vec::new();
    for said in said {
        match said {
            PermanentOutput::Step(index) => {
                let Some(step) = model.steps.get(*index) else { continue };
                lines.push(step_row(model, step, width, style));
                for (tone, text) in &step.remarks {
                    lines.extend(style.wrap(*tone, text, 7, 2, width));
                }
            }
            PermanentOutput::Text(tone, text) => lines.extend(style.wrap(*tone, text, 0, 2, width)),
            PermanentOutput::Field(text) => lines.extend(style.wrap(Tone::Plain, text, 0, FIELD, width)),
            PermanentOutput::Verbatim(tone, text) => lines.push(style.paint(*tone, &style.clean(text))),
            PermanentOutput::Times => lines.extend(times(model, width, style)),
            PermanentOutput::Gap => lines.push(String::new()),
        }
    }
    lines
}

/// The time of each step that changed something, in two columns if they fit, so that the summary of a run fits on one screen.
fn times(model: &Model, width: usize, style: Style) -> Vec<String> {
    let over: Vec<&Step> = model.steps.iter().filter(|step| step.changed).collect();
    let id = over.iter().map(|step| measure_text_width(&step.id)).max().unwrap_or(0);
    let cell = |step: &Step| {
        let (tone, sign) = mark(model, step.mark, style);
        let time = words::duration(step.seconds);
        let (sign, time) = (style.paint(tone, &sign), style.paint(Tone::Faint, &format!("{time:>12}")));
        format!(" {sign}  {:id$}  {time}", style.clean(&step.id))
    };
    let columns = if 2 * (id + 18) + 2 <= width && over.len() > 4 { 2 } else { 1 };
    let rows = over.len().div_ceil(columns);
    let line = |row: usize| {
        let cells: Vec<String> = over.iter().skip(row).step_by(rows).map(|step| cell(step)).collect();
        cells.join("    ")
    };
    (0..rows).map(line).collect()
}

#[cfg(test)]
mod tests;
