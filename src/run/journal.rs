//! The journal records what can't be read back from the system later, so that a run can resume wherever it was
//! interrupted.
//!
//! The file has one JSON object per line. An event that announces a change is on disk (fdatasync) before the change is
//! made, and the result is on disk before the next change. Purely informative events are synced along with the next
//! such event. The first line names the format. Each line ends with a checksum over the line and the previous line's
//! checksum, so flipped bits, missing lines and misplaced lines are all detected. An incomplete last line was being
//! written when the run ended; the change that it announced was not made, so the line is dropped. Any other unreadable
//! content is an error, because guessing could lose data.
//!
//! Format 1 has no checksums. A run that opens such a journal rewrites it in format 2.
//!
//! The most recent runs are stored in full. Of earlier runs, only what `undo` and `status` need remains ([`trim`]).
//!
//! The journal is never taken as proof that something is satisfied: a resumed run repeats every check.

mod pending;
mod trim;

use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::run::atomic;
use crate::run::event::{Event, Sink};

pub use pending::{is_first_install_unfinished, pending_reboots, started_actions, unfinished};
pub use trim::RUNS;

const FILE: &str = "journal.jsonl";

/// Format of the journal's lines.
pub const FORMAT: u32 = 2;

/// First line of a journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Header {
    #[serde(rename = "hapair-journal")]
    format: u32,
    cluster: String,
}

/// A line of the journal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Line {
    /// Stored as RFC 3339, in UTC.
    pub time: jiff::Timestamp,
    #[serde(flatten)]
    pub event: Event,
}

/// An open journal: the first sink of every event.
#[derive(Debug)]
pub struct Journal {
    file: File,
    path: PathBuf,
    /// Checksum of the last line. `whole` is the file's length up to the end of that line.
    last: String,
    whole: u64,
    /// Set after a failed write. The end of the file is then unknown, so nothing more is appended.
    broken: bool,
}

impl Journal {
    /// Opens or creates the journal of a state folder, and returns its lines.
    ///
    /// # Errors
    /// When the file can't be read or written, is not a journal, has a newer format or belongs to another cluster.
    pub fn open(state: &Path, cluster: &str) -> Result<(Self, Vec<Line>)> {
        let path = state.join(FILE);
        let Parsed { format, mut lines, whole, mut last } = load(&path, cluster)?;
        let mut whole = whole as u64;
        let fewer = trim::trimmed(&lines);
        if whole == 0 || format < FORMAT || fewer.is_some() {
            lines = fewer.unwrap_or(lines);
            (last, whole) = write_new(state, &path, cluster, &lines)?;
        }
        let file = OpenOptions::new()
            .append(true)
            .open(&path)
            .with_context(|| format!("opening the journal {}", path.display()))?;
        if file.metadata().with_context(|| format!("the journal {}", path.display()))?.len() > whole {
            file.set_len(whole)
                .and_then(|()| file.sync_data())
                .with_context(|| format!("removing the incomplete last line of {}", path.display()))?;
        }
        Ok((Self { file, path, last, whole, broken: false }, lines))
    }

    /// Reads a journal without opening it for writing. Returns no lines if there is no journal.
    pub fn read(state: &Path, cluster: &str) -> Result<Vec<Line>> {
        Ok(load(&state.join(FILE), cluster)?.lines)
    }

    fn append(&mut self, line: &Line) -> Result<()> {
        if self.broken {
            bail!("an earlier write to the journal {} failed; nothing more is changed", self.path.display());
        }
        let (bytes, check) = line_with_checksum(line, &self.last)?;
        // Use a single write, so that only a power failure or a full disk can tear a line, never a concurrent write.
        let kept = || if is_informational(&line.event) { Ok(()) } else { self.file.sync_data() };
        match (&self.file).write_all(&bytes).and_then(|()| kept()) {
            Ok(()) => {
                self.last = check;
                self.whole += bytes.len() as u64;
                Ok(())
            }
            Err(error) => {
                self.broken = true;
                // The file may end in a partial line. If truncating fails, the next run drops that line.
                let _ = self.file.set_len(self.whole);
                Err(error)
                    .with_context(|| format!("writing the journal {}; nothing more is changed", self.path.display()))
            }
        }
    }
}

/// Whether an event neither announces a change nor reports the result of one.
fn is_informational(event: &Event) -> bool {
    matches!(
        event,
        Event::RunStarted { .. }
            | Event::NodeReached { .. }
            | Event::Note { .. }
            | Event::StepStarted { .. }
            | Event::StepSkipped { .. }
            | Event::StepDone { .. }
            | Event::Command { .. }
    )
}

impl Sink for Journal {
    fn event(&mut self, event: &Event) -> Result<()> {
        if matches!(event, Event::Waiting { .. } | Event::CommandRuns { .. }) {
            return Ok(());
        }
        self.append(&Line { time: jiff::Timestamp::now(), event: event.clone() })
    }
}

/// Writes a new journal atomically, and returns the last checksum and the length.
fn write_new(state: &Path, path: &Path, cluster: &str, lines: &[Line]) -> Result<(String, u64)> {
    let (mut bytes, mut last) = line_with_checksum(&Header { format: FORMAT, cluster: cluster.to_owned() }, "")?;
    for line in lines {
        let (more, check) = line_with_checksum(line, &last)?;
        bytes.extend(more);
        last = check;
    }
    atomic::write(path, &bytes, 0o666)
        .and_then(|()| File::open(state)?.sync_all())
        .with_context(|| format!("writing the journal {}", path.display()))?;
    Ok((last, bytes.len() as u64))
}

/// Serialises a value as a complete line, with checksum and newline. Returns the line and the checksum.
fn line_with_checksum<T: Serialize>(value: &T, before: &str) -> Result<(Vec<u8>, String)> {
    let text = serde_json::to_string(value).context("an event as JSON")?;
    let check = checksum(&text, before);
    let open = text.strip_suffix('}').unwrap_or(&text);
    Ok((format!("{open}{CHECK}{check}\"}}\n").into_bytes(), check))
}

/// What precedes the checksum, which is the last field.
const CHECK: &str = ",\"check\":\"";

/// 64 bits of SHA-256 over the checksum of the line before, and this line without its own checksum.
fn checksum(text: &str, before: &str) -> String {
    let mut hash = Sha256::new();
    hash.update(before);
    hash.update(text);
    hash.finalize().iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

/// Splits a line into its text and its checksum; `None` if the checksum is wrong.
fn verify_line(line: &[u8], before: &str) -> Option<(String, String)> {
    let line = std::str::from_utf8(line).ok()?;
    let (open, check) = line.strip_suffix("\"}")?.rsplit_once(CHECK)?;
    let text = format!("{open}}}");
    (checksum(&text, before) == check).then(|| (text, check.to_owned()))
}

/// The parsed content of a journal.
struct Parsed {
    format: u32,
    lines: Vec<Line>,
    /// Length of all complete lines in bytes.
    whole: usize,
    /// Checksum of the last complete line.
    last: String,
}

const RESTORE_HINT: &str = "restore the file from a backup, or move it away: the nodes are checked again in any case";

/// Reads and parses the journal at `path`. A missing file counts as an empty journal.
fn load(path: &Path, cluster: &str) -> Result<Parsed> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        read => read.with_context(|| format!("reading the journal {}", path.display()))?,
    };
    parse(&bytes, cluster).with_context(|| format!("the journal {}", path.display()))
}

fn parse(bytes: &[u8], cluster: &str) -> Result<Parsed> {
    let mut parsed = Parsed { format: FORMAT, lines: Vec::new(), whole: 0, last: String::new() };
    let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    // A journal that was just being created may have half a header.
    let begun = HEADER.len().min(bytes.len());
    if end == 0 && bytes[..begun] != HEADER.as_bytes()[..begun] {
        bail!("its first line is not the header of a journal; move it away, or choose another folder with --state-dir");
    }
    for (index, line) in bytes[..end].split_inclusive(|byte| *byte == b'\n').enumerate() {
        let is_last = parsed.whole + line.len() == end;
        let text = &line[..line.len() - 1];
        if index == 0 {
            let header: Header = serde_json::from_slice(text).context(
                "its first line is not the header of a journal; move it away, or choose another folder with --state-dir",
            )?;
            if header.format > FORMAT {
                bail!(
                    "it has format {}, written by a newer hapair; this version reads formats up to {FORMAT}: use the newer version",
                    header.format
                );
            }
            parsed.format = header.format;
            if header.format > 1 {
                let (_, check) =
                    verify_line(text, "").with_context(|| format!("its first line is damaged; {RESTORE_HINT}"))?;
                parsed.last = check;
            }
            if header.cluster != cluster {
                bail!(
                    "it belongs to the cluster {}, not to {cluster}; choose another folder with --state-dir",
                    header.cluster
                );
            }
        } else if parsed.format == 1 {
            let line = serde_json::from_slice(text)
                .with_context(|| format!("its line {} is damaged; {RESTORE_HINT}", index + 1))?;
            parsed.lines.push(line);
        } else {
            match verify_line(text, &parsed.last) {
                Some((text, check)) => {
                    let line = serde_json::from_str(&text).with_context(|| {
                        format!("its line {} is intact, but this version does not know its type: use the newer hapair that wrote it", index + 1)
                    })?;
                    parsed.lines.push(line);
                    parsed.last = check;
                }
                // After a power failure the file may have its full length but lack some bytes of the last line.
                None if is_last && is_one_line(text) => break,
                None => bail!("its line {} is damaged; {RESTORE_HINT}", index + 1),
            }
        }
        parsed.whole += line.len();
    }
    if !is_one_line(&bytes[end..]) {
        bail!("its last line is damaged; {RESTORE_HINT}");
    }
    Ok(parsed)
}

/// Whether the rest of a file can be a single line that was being written. A checksum ends a line, so no checksum may
/// occur before the end.
fn is_one_line(rest: &[u8]) -> bool {
    let sealed = CHECK.len() + "0123456789abcdef\"}".len();
    rest.windows(CHECK.len()).position(|window| window == CHECK.as_bytes()).is_none_or(|at| rest.len() <= at + sealed)
}

/// How every journal begins.
const HEADER: &str = "{\"hapair-journal\":";

#[cfg(test)]
#[allow(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    clippy::panic,
    clippy::print_stdout
)]
mod tests {
    use super::*;

    fn note(text: &str) -> Event {
        Event::Note { text: text.to_owned() }
    }

    fn journal(texts: &[String]) -> Vec<u8> {
        let state = tempfile::tempdir().expect("a folder");
        let (mut journal, _) = Journal::open(state.path(), "x").expect("new");
        for text in texts {
            journal.event(&note(text)).expect("kept");
        }
        std::fs::read(state.path().join("journal.jsonl")).expect("read")
    }

    #[test]
    fn a_torn_last_line_is_dropped_and_nothing_else() {
        let state = tempfile::tempdir().expect("a folder");
        let path = state.path().join("journal.jsonl");
        {
            let (mut journal, lines) = Journal::open(state.path(), "x").expect("new");
            assert!(lines.is_empty());
            journal.event(&note("one")).expect("kept");
            journal.event(&note("two")).expect("kept");
        }
        let whole = std::fs::read(&path).expect("read");
        // Half a line, a line of zeros as left by a power failure, and a line whose middle was never written.
        for torn in [&b"{\"time\":\"2026-"[..], &[0; 200], b"{\"time\":\"20\0\0\0\0\0\0\"}\n"] {
            std::fs::write(&path, [&whole[..], torn].concat()).expect("torn");
            let (mut journal, lines) = Journal::open(state.path(), "x").expect("opens");
            assert_eq!(lines.len(), 2);
            journal.event(&note("three")).expect("kept");
            let lines = Journal::read(state.path(), "x").expect("reads");
            assert_eq!(
                lines.iter().map(|line| line.event.clone()).collect::<Vec<_>>(),
                [note("one"), note("two"), note("three")]
            );
        }
    }

    #[test]
    fn every_truncation_gives_a_prefix() {
        let bytes = journal(&["one".to_owned(), "two".to_owned(), "three".to_owned()]);
        let all = parse(&bytes, "x").expect("parses").lines;
        assert_eq!(all.len(), 3);
        for end in 0..bytes.len() {
            let parsed = parse(&bytes[..end], "x").expect("a prefix parses");
            assert!(parsed.whole <= end);
            assert_eq!(parsed.lines[..], all[..parsed.lines.len()]);
        }
    }

    #[test]
    fn every_single_bit_that_flips_is_noticed() {
        let bytes = journal(&["one".to_owned(), "two".to_owned(), "three".to_owned()]);
        let all = parse(&bytes, "x").expect("parses").lines;
        let last = bytes[..bytes.len() - 1].iter().rposition(|byte| *byte == b'\n').expect("lines") + 1;
        for place in 0..bytes.len() {
            for bit in 0..8 {
                let mut flipped = bytes.clone();
                flipped[place] ^= 1 << bit;
                match parse(&flipped, "x") {
                    // Only damage in the last line may be treated as an interrupted write.
                    Ok(parsed) => {
                        assert!(place >= last, "byte {place}, bit {bit}: {}", String::from_utf8_lossy(&flipped));
                        assert_eq!(parsed.lines[..], all[..2]);
                    }
                    Err(error) => assert!(!format!("{error:#}").is_empty()),
                }
            }
        }
    }

    /// A journal that is truncated anywhere and has flipped bits anywhere yields either a prefix of what was written or
    /// an error message. Runs the same few hundred cases every time, or as many random cases as the variable
    /// `GENERATED` specifies.
    #[test]
    fn damage_gives_a_prefix_or_a_message() {
        use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
        let wanted: Option<u32> = std::env::var("GENERATED").ok().map(|count| count.parse().expect("a number"));
        let cases = wanted.unwrap_or(300);
        let damaged = (
            proptest::collection::vec("\\PC{0,40}", 0..12),
            proptest::option::of(0.0..1.0_f64),
            proptest::collection::vec((0.0..1.0_f64, 0..8_u32), 0..4),
        );
        let refused = std::cell::Cell::new(0);
        let config = Config { failure_persistence: None, ..Config::with_cases(cases) };
        let mut runner = match wanted {
            Some(_) => TestRunner::new(config),
            None => TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha)),
        };
        let run = runner.run(&damaged, |(texts, cut, flips)| {
            let header = Header { format: FORMAT, cluster: "x".to_owned() };
            let (mut bytes, mut last) = line_with_checksum(&header, "").expect("sealed");
            let mut all = Vec::new();
            for text in &texts {
                let line = Line { time: jiff::Timestamp::UNIX_EPOCH, event: note(text) };
                let (more, check) = line_with_checksum(&line, &last).expect("sealed");
                bytes.extend(more);
                last = check;
                all.push(line);
            }
            let place = |share: f64, of: usize| (share * of as f64) as usize;
            if let Some(cut) = cut {
                bytes.truncate(place(cut, bytes.len()));
            }
            for (share, bit) in flips {
                if !bytes.is_empty() {
                    let place = place(share, bytes.len());
                    bytes[place] ^= 1 << bit;
                }
            }
            match parse(&bytes, "x") {
                Ok(parsed) => proptest::prop_assert_eq!(&parsed.lines[..], &all[..parsed.lines.len()]),
                Err(error) => {
                    refused.set(refused.get() + 1);
                    let words = format!("{error:#}");
                    proptest::prop_assert!(words.len() > 20);
                }
            }
            Ok(())
        });
        run.unwrap_or_else(|error| panic!("{error}"));
        let refused: u32 = refused.get();
        assert!(refused > cases / 4 && refused < cases);
        println!(
            "journal: {cases} times cut off and bits flipped at random: {} read as a prefix, {refused} refused in words",
            cases - refused
        );
    }

    #[test]
    fn a_line_that_is_missing_or_moved_is_noticed() {
        let bytes = journal(&["one".to_owned(), "two".to_owned(), "three".to_owned()]);
        let lines: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
        for other in [[0, 2, 3, 3], [0, 1, 3, 2], [0, 1, 1, 2]] {
            let text = other.map(|index| lines[index]).concat();
            let error = parse(&text, "x").map(|parsed| parsed.lines.len()).expect_err("noticed");
            assert!(error.to_string().contains("is damaged"), "{error}");
        }
    }

    #[test]
    fn what_is_not_a_journal_is_refused_with_a_reason() {
        for (text, word) in [
            ("hello\n".to_owned(), "first line"),
            ("no end".to_owned(), "first line"),
            ("{\"hapair-journal\":9,\"cluster\":\"x\"}\n".to_owned(), "newer"),
            ("{\"hapair-journal\":1,\"cluster\":\"y\"}\n".to_owned(), "cluster y"),
            ("{\"hapair-journal\":1,\"cluster\":\"x\"}\nrubbish\n".to_owned(), "line 2"),
            ("{\"hapair-journal\":2,\"cluster\":\"x\",\"check\":\"0\"}\n".to_owned(), "damaged"),
        ] {
            let error = format!("{:#}", parse(text.as_bytes(), "x").map(|parsed| parsed.whole).expect_err(&text));
            assert!(error.contains(word), "{error}");
        }
    }

    #[test]
    fn an_unknown_type_of_event_is_not_called_damage() {
        let (mut bytes, last) =
            line_with_checksum(&Header { format: FORMAT, cluster: "x".to_owned() }, "").expect("sealed");
        let line = serde_json::json!({ "time": "2026-11-22T18:00:00Z", "event": "from-tomorrow" });
        bytes.extend(line_with_checksum(&line, &last).expect("sealed").0);
        let error = format!("{:#}", parse(&bytes, "x").map(|parsed| parsed.whole).expect_err("unknown"));
        assert!(error.contains("newer"), "{error}");
    }

    #[test]
    fn a_clock_that_jumps_back_changes_nothing() {
        let state = tempfile::tempdir().expect("a folder");
        let (mut journal, _) = Journal::open(state.path(), "x").expect("new");
        for (second, text) in [(2_000_000_000, "one"), (1_000_000_000, "two"), (-5, "three"), (3_000_000_000, "four")] {
            let time = jiff::Timestamp::from_second(second).expect("a time");
            journal.append(&Line { time, event: note(text) }).expect("kept");
        }
        let texts: Vec<Event> =
            Journal::read(state.path(), "x").expect("reads").into_iter().map(|line| line.event).collect();
        assert_eq!(texts, ["one", "two", "three", "four"].map(note));
    }
}
