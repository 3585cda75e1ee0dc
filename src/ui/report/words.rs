//! Texts that the reporters share: durations, progress, risks. Also makes output from a node safe to show.

use std::time::Duration;

use crate::change::{Change, Progress, Risk};
use crate::pair::device::STATE;

/// Formats a duration for display: `0.3 s`, `12 s`, `1 min 12 s`, `2 h 5 min`.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // both are kept off by max()
pub fn duration(seconds: f64) -> String {
    let seconds = if seconds.is_finite() { seconds.max(0.0) } else { 0.0 };
    if (0.05..0.95).contains(&seconds) {
        return format!("{seconds:.1} s");
    }
    let whole = seconds.round() as u64;
    match whole {
        0..60 => format!("{whole} s"),
        60..3600 => format!("{} min {} s", whole / 60, whole % 60),
        _ => {
            let minutes = (whole + 30) / 60;
            format!("{} h {} min", minutes / 60, minutes % 60)
        }
    }
}

/// Like [`duration`], for whole seconds.
pub fn seconds(seconds: u64) -> String {
    duration(Duration::from_secs(seconds).as_secs_f64())
}

/// The percentage, limited to 0 to 100 so that it can be drawn; `None` if it is not a finite number.
pub fn percent(progress: &Progress) -> Option<f64> {
    progress.percent.filter(|percent| percent.is_finite()).map(|percent| percent.clamp(0.0, 100.0))
}

/// Progress in words: `43 %, 27,400 K/sec, 2 min 10 s left`.
pub fn progress(progress: &Progress) -> String {
    // Rounded down: 100 % appears only when it is really reached.
    let percent = percent(progress).map(|percent| format!("{:.0} %", percent.floor()));
    let detail = Some(progress.detail.trim().to_owned()).filter(|detail| !detail.is_empty());
    let left = progress.eta_seconds.map(time_left);
    [percent, detail, left].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Formats the remaining time: `2 min 10 s left`. Ten minutes or more are shown without seconds, since an estimate is
/// not that exact.
pub fn time_left(seconds: u64) -> String {
    if (600..3600).contains(&seconds) {
        return format!("{} min left", seconds.div_ceil(60));
    }
    format!("{} left", self::seconds(seconds))
}

/// The risk of a change, for display; empty if there is none.
pub fn risk(risk: Risk) -> &'static str {
    match risk {
        Risk::None => "",
        Risk::RestartsCluster => "restarts the cluster's daemons",
        Risk::Reboots => "reboots",
        Risk::DestroysData => "destroys data",
    }
}

/// The maximum number of diff lines shown during a run.
const DIFF_LINES: usize = 40;

/// The path of the file that a change replaces, and the diff. `None` if nothing is replaced, or if the file contains a
/// secret, because such a change has no diff.
fn replaced_file(change: &Change) -> Option<(&str, &str)> {
    let diff = change.diff.as_deref()?;
    // A diff of the CIB is not about a file and has no path.
    let path = diff.strip_prefix("--- ")?.lines().next()?;
    (path.starts_with('/') && path != "/dev/null").then_some((path, diff))
}

/// For a change that replaces a file: a sentence about the old file, and the diff. `node` is where the backup copy is
/// stored, which is the first node for a file on both nodes.
pub fn replaced(node: &str, change: &Change) -> Option<(String, Vec<String>)> {
    let (path, diff) = replaced_file(change)?;
    let sentence = format!(
        "{path} already exists. If hapair did not write it, the old version is kept on {node} in {STATE}/backup; if it was edited since hapair wrote it, in {STATE}/changed"
    );
    let all = diff.lines().count();
    let mut lines: Vec<String> = diff.lines().take(DIFF_LINES).map(|line| format!("    {line}")).collect();
    if all > DIFF_LINES {
        lines.push(format!(
            "    ... {} more; before a run, `hapair plan` shows the whole diff",
            count(all - DIFF_LINES, "line")
        ));
    }
    Some((sentence, lines))
}

/// A one-line version of [`replaced`] for a terminal: how much changes, and where the old file is saved. The whole diff
/// is in `hapair plan` and in the journal.
pub fn replaced_in_short(node: &str, change: &Change) -> Option<String> {
    let (path, diff) = replaced_file(change)?;
    let count = |sign: char| diff.lines().skip(2).filter(|line| line.starts_with(sign)).count();
    let (new, old) = (count('+'), count('-'));
    Some(format!("{node}: changes {path} (+{new} -{old} lines); anything not written by hapair is kept in {STATE}"))
}

/// `1 step`, `18 steps`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// The first line of the summary of a run.
pub fn done(changed: usize, seconds: f64) -> String {
    let took = duration(seconds);
    match changed {
        0 => format!("Done in {took}: nothing had to be changed."),
        _ => format!("Done in {took}: {} changed something.", count(changed, "action")),
    }
}

/// One line that is safe to show: output from a node may contain colours, cursor movements or line breaks, which could
/// garble the screen or fake its contents.
pub fn sanitize_line(text: &str) -> String {
    sanitize(text.trim_end()).replace('\n', "\\n").replace('\t', " ")
}

/// Makes a text safe to show on a terminal. Line breaks and tabs are preserved.
pub fn sanitize(text: &str) -> String {
    let text = console::strip_ansi_codes(text);
    let kept = text.chars().filter(|character| *character != '\r');
    kept.map(|character| if is_unsafe(character) && !"\n\t".contains(character) { '?' } else { character }).collect()
}

/// Equivalent JSON that is safe to show: escapes the characters that JSON allows but that a terminal would obey.
pub fn sanitize_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for character in json.chars() {
        if character != '\n' && is_unsafe(character) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Whether a character is a control character or changes the writing direction, which can make one command look like another.
fn is_unsafe(character: char) -> bool {
    character.is_control() || matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations() {
        let said: Vec<String> = [0.0, 0.31, 0.97, 12.4, 59.6, 72.0, 3599.9, 7500.0, -3.0, f64::NAN, f64::INFINITY]
            .into_iter()
            .map(duration)
            .collect();
        let expected =
            ["0 s", "0.3 s", "1 s", "12 s", "1 min 0 s", "1 min 12 s", "1 h 0 min", "2 h 5 min", "0 s", "0 s", "0 s"];
        assert_eq!(said, expected);
    }

    #[test]
    fn progress_says_what_it_knows() {
        let all = Progress { percent: Some(99.97), eta_seconds: Some(130), detail: "27,400 K/sec".to_owned() };
        assert_eq!(progress(&all), "99 %, 27,400 K/sec, 2 min 10 s left");
        let none = Progress { percent: Some(f64::NAN), eta_seconds: None, detail: String::new() };
        assert_eq!(progress(&none), "");
    }

    #[test]
    fn a_replaced_file_is_shown_with_the_place_of_the_old_one() {
        let change = |diff: &str| Change::new("change /etc/drbd.conf").diff(diff);
        let short = change("--- /etc/drbd.conf\n+++ /etc/drbd.conf\n@@ -1 +1 @@\n-old\n+new\n");
        let (sentence, lines) = replaced("beta", &short).expect("a file is replaced");
        assert_eq!(
            sentence,
            "/etc/drbd.conf already exists. If hapair did not write it, the old version is kept on beta in /var/lib/hapair/backup; if it was edited since hapair wrote it, in /var/lib/hapair/changed"
        );
        assert_eq!(
            lines,
            ["    --- /etc/drbd.conf", "    +++ /etc/drbd.conf", "    @@ -1 +1 @@", "    -old", "    +new"]
        );

        let long = format!("--- /etc/drbd.conf\n+++ /etc/drbd.conf\n{}", "-old\n".repeat(50));
        let (_, lines) = replaced("beta", &change(&long)).expect("a file is replaced");
        assert_eq!(lines.len(), 41);
        assert_eq!(lines[40], "    ... 12 lines more; before a run, `hapair plan` shows the whole diff");

        // A new file, the CIB, and a secret, which has no diff.
        for diff in
            ["--- /dev/null\n+++ /etc/drbd.conf\n@@ -0,0 +1 @@\n+new\n", "-<op id=\"a\"/>\n+<op id=\"b\"/>\n", ""]
        {
            assert_eq!(replaced("beta", &change(diff)), None, "{diff}");
        }
        assert_eq!(replaced("beta", &Change::new("change /etc/x (it is secret)")), None);
    }

    #[test]
    fn nothing_from_a_node_moves_the_cursor() {
        let text = "\u{1b}[2J\u{1b}]0;title\u{7}-old\tline\r\n+\u{9b}2Jnew\u{8}\u{202e} \n";
        assert_eq!(sanitize(text), "-old\tline\n+new?? \n");
        let json = serde_json::to_string(text).expect("JSON");
        assert!(json.contains('\u{9b}'));
        let shown = sanitize_json(&json);
        assert!(shown.is_ascii(), "{shown}");
        assert_eq!(serde_json::from_str::<String>(&shown).expect("JSON"), text);
        assert_eq!(sanitize_line("\u{1b}[31mred\u{1b}[0m\ta\r\nb\u{1b}]0;title\u{7}\u{8}\u{202e}x\n"), "red a\\nb??x");
    }
}
