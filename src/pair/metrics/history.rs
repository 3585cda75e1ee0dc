//! The history of one guest, node or pool on one node: a file of fixed size, with a ring of averages for each [`Span`].
//!
//! A slot contains its index since 1970, its sample count, and six averages, each as four little-endian bytes.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use base64::Engine as _;

use super::{round_to_u64, to_f64};
use crate::node::Cmd;

/// The folder with the history files on each node. A file is named `node`, `vm-NAME`, or as [`pool_file`] says.
pub const FOLDER: &str = "/var/lib/hapair/metrics";

/// The name of a pool's history file.
pub fn pool_file(pool: &str) -> String {
    if pool == crate::answers::MAIN_POOL { "pool".to_owned() } else { format!("pool-{pool}") }
}

const SLOT_BYTES: usize = 32;
const DAY: i64 = 24 * 3600;

/// What one graph covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// `hour`, `day` or `month`.
    pub name: &'static str,
    /// The length of each slot.
    pub seconds: i64,
    /// The number of slots.
    pub slots: usize,
    /// Position of the span's first slot in the file.
    start: usize,
}

/// In the order of the file.
pub const SPANS: [Span; 3] = [
    Span { name: "hour", seconds: 60, slots: 60, start: 0 },
    Span { name: "day", seconds: 600, slots: 144, start: 60 },
    Span { name: "month", seconds: 4 * 3600, slots: 180, start: 204 },
];

const FILE_BYTES: usize = (SPANS[2].start + SPANS[2].slots) * SLOT_BYTES;

impl Span {
    fn number(self, time: i64) -> u32 {
        u32::try_from(time / self.seconds).unwrap_or(0)
    }

    fn offset(self, number: u32) -> usize {
        (self.start + number as usize % self.slots) * SLOT_BYTES
    }
}

/// The content of one history file. Slots missing from a short or absent file have no samples.
#[derive(Debug, Clone, Default)]
pub struct History(Vec<u8>);

impl History {
    /// The query whose output [`History::parse`] parses.
    pub fn read(name: &str) -> Cmd {
        Cmd::read(["base64", "-w0", &format!("{FOLDER}/{name}")])
    }

    /// From the output of [`History::read`].
    pub fn parse(text: &str) -> Self {
        Self(base64::engine::general_purpose::STANDARD.decode(text.trim()).unwrap_or_default())
    }

    /// The number of samples and their averages, unless the slot is from an earlier round of its ring, or damaged.
    fn slot(&self, span: Span, number: u32) -> Option<(u32, [f64; 6])> {
        let (words, _) = self.0.get(span.offset(number)..)?.get(..SLOT_BYTES)?.as_chunks::<4>();
        let [own, count] = [words[0], words[1]].map(u32::from_le_bytes);
        let values = [2, 3, 4, 5, 6, 7].map(|place| f64::from(f32::from_le_bytes(words[place])));
        (own == number && count > 0 && values.iter().all(|it| (0.0..1e18).contains(it))).then_some((count, values))
    }

    /// Adds a sample to a file, and returns the updated history. Nothing is synced, so a power failure loses a few
    /// minutes of a graph.
    pub fn add(path: &Path, time: i64, values: [f64; 6]) -> io::Result<Self> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        let mut history = Self::default();
        (&file).take(FILE_BYTES as u64).read_to_end(&mut history.0)?;
        history.0.resize(FILE_BYTES, 0);
        for span in SPANS {
            let number = span.number(time);
            let (count, old) = history.slot(span, number).unwrap_or_default();
            #[allow(clippy::cast_possible_truncation, reason = "seven digits are enough")]
            let mean = |(old, new): (f64, f64)| ((old + (new - old) / (f64::from(count) + 1.0)) as f32).to_le_bytes();
            let head = [number, count.saturating_add(1)].map(u32::to_le_bytes);
            let slot: Vec<u8> = head.into_iter().chain(old.into_iter().zip(values).map(mean)).flatten().collect();
            file.write_all_at(&slot, span.offset(number) as u64)?;
            history.0[span.offset(number)..][..SLOT_BYTES].copy_from_slice(&slot);
        }
        Ok(history)
    }

    /// Days until the first of the six values, currently `now`, reaches `limit`, extrapolated linearly from the last
    /// week.
    pub fn days_until(&self, time: i64, now: f64, limit: f64) -> Option<u64> {
        let span = SPANS[2];
        let mut week = (1..=7 * DAY / span.seconds).rev();
        let (back, then) =
            week.find_map(|back| Some((back, self.slot(span, span.number(time - back * span.seconds))?.1[0])))?;
        let days = to_f64((back * span.seconds).unsigned_abs()) / to_f64(DAY.unsigned_abs());
        (days >= 1.0 && now > then).then(|| round_to_u64((limit - now) / (now - then) * days))
    }
}

/// The averages of a span up to this time, oldest first, from all nodes that have seen the guest.
pub fn series(histories: &[History], span: Span, time: i64) -> Vec<Option<[f64; 6]>> {
    let at = |number: u32| {
        let slots: Vec<_> = histories.iter().filter_map(|history| history.slot(span, number)).collect();
        let samples: f64 = slots.iter().map(|(count, _)| f64::from(*count)).sum();
        let mean = |it: usize| slots.iter().map(|(count, values)| f64::from(*count) * values[it] / samples).sum();
        (!slots.is_empty()).then(|| [0, 1, 2, 3, 4, 5].map(mean))
    };
    let mut all: Vec<_> = (0..=span.number(time)).rev().take(span.slots).map(at).collect();
    all.reverse();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 20_000 * DAY;

    fn firsts(histories: &[History], span: Span, time: i64) -> Vec<Option<u64>> {
        series(histories, span, time).into_iter().map(|values| values.map(|it| round_to_u64(it[0]))).collect()
    }

    #[test]
    fn a_move_leaves_no_gap() {
        let folder = tempfile::tempdir().unwrap();
        let add = |node: &str, minute: i64, value: f64| {
            History::add(&folder.path().join(node), START + 60 * minute, [value; 6]).unwrap()
        };
        let both = [(0..8).map(|minute| add("a", minute, 10.0)).fold(History::default(), |_, it| it), {
            add("b", 8, 60.0);
            add("b", 9, 60.0)
        }];
        assert_eq!(
            firsts(&both, SPANS[0], START + 540)[49..],
            [vec![None], vec![Some(10); 8], vec![Some(60); 2]].concat()
        );
        assert_eq!(firsts(&both, SPANS[1], START + 540)[142..], [None, Some(20)]);
        // The ring has wrapped around, and nothing was written since.
        assert_eq!(firsts(&both, SPANS[0], START + 540 + 3600), [None; 60]);
    }

    #[test]
    fn the_file_never_grows_and_tells_when_a_pool_is_full() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), [0xff; 999]).unwrap();
        let mut days = Vec::new();
        for hour in 0..24 * 70 {
            let (time, used) = (START + i64::from(hour) * 3600, f64::from(hour));
            days.push(History::add(file.path(), time, [used; 6]).unwrap().days_until(time, used, 2400.0));
        }
        assert_eq!((days[20], days[24 * 10 + 2], days[24 * 69 + 2]), (None, Some(90), Some(31)));
        assert_eq!(file.path().metadata().unwrap().len(), FILE_BYTES as u64);
    }
}
