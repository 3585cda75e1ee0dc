//! The one way in which a time is written for people.

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// In the reader's zone: `2026-12-31 15:32:20 CET`.
pub fn show(time: Timestamp) -> String {
    time.to_zoned(TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S %Z").to_string()
}

/// The same for a time that a node has written with its offset. Any other text stays as it is.
pub fn reword(text: &str) -> String {
    let pacemakers = |format: &str| Timestamp::strptime(format, text).ok();
    let time = text.parse().ok().or_else(|| ["%a %b %e %T %Y %z", "%F %T%.f %:z"].into_iter().find_map(pacemakers));
    time.map_or_else(|| text.to_owned(), show)
}

#[test]
fn all_ways_of_the_nodes_read_the_same() {
    for text in [
        "2026-12-01T15:18:39Z",
        "2026-12-01 15:18:39Z",
        "2026-12-01 16:18:39.25 +01:00",
        "Tue Dec  1 16:18:39 2026 +0100",
    ] {
        assert_eq!(reword(text), show(Timestamp::from_second(1_796_138_319).unwrap()), "{text}");
    }
    assert_eq!(reword("never"), "never");
}
