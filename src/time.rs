//! Formats and parses times, so that all output for people uses one format.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

/// Formats a time in the local time zone: `2026-12-31 15:32:20 CET`.
pub fn show(time: Timestamp) -> String {
    time.to_zoned(TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S %Z").to_string()
}

/// Reformats a node's timestamp (with UTC offset) like [`show`]. Any other text is returned unchanged.
pub fn reformat(text: &str) -> String {
    parse_node_time(text).map_or_else(|| text.to_owned(), show)
}

/// Parses a timestamp with UTC offset as a node prints it, including Pacemaker's formats.
pub fn parse_node_time(text: &str) -> Option<Timestamp> {
    let pacemakers = |format: &str| Timestamp::strptime(format, text).ok();
    text.parse().ok().or_else(|| ["%a %b %e %T %Y %z", "%F %T%.f %:z"].into_iter().find_map(pacemakers))
}

/// Parses an upper time limit typed by the user, in the local time zone unless the text has an offset. The limit
/// includes the whole day, minute or second that the text names.
pub fn parse_limit(text: &str) -> Result<Timestamp, String> {
    let local = || text.parse::<DateTime>()?.to_zoned(TimeZone::system());
    let span = match text.split_once([' ', 'T']) {
        None => 1.day(),
        Some((_, time)) if time.get(5..6) == Some(":") => 1.second(),
        Some(_) => 1.minute(),
    };
    let start = text.parse::<Timestamp>().map(|time| time.to_zoned(TimeZone::system())).or_else(|_| local());
    let end = start.and_then(|start| start.checked_add(span)?.checked_sub(1.nanosecond()));
    end.map(|end| end.timestamp())
        .map_err(|_| "write a date such as 2027-01-31, or a time such as '2027-01-31 14:30'".to_owned())
}

#[test]
fn a_limit_includes_all_of_what_it_names() {
    let limit =
        |text: &str| parse_limit(text).map(|time| time.to_zoned(TimeZone::system()).strftime("%F %T").to_string());
    assert_eq!(limit("2027-01-31").as_deref(), Ok("2027-01-31 23:59:59"));
    assert_eq!(limit("2027-01-31 14:30").as_deref(), Ok("2027-01-31 14:30:59"));
    assert_eq!(limit("2027-01-31T14:30:05").as_deref(), Ok("2027-01-31 14:30:05"));
    assert_eq!(parse_limit("2027-01-31T14:30:05+01:00").map(Timestamp::as_second), Ok(1_801_402_205));
    assert!(["yesterday", "31.1.2027", "2027-02-30", ""].iter().all(|text| limit(text).is_err()));
}

#[test]
fn all_ways_of_the_nodes_read_the_same() {
    for text in [
        "2026-12-01T15:18:39Z",
        "2026-12-01 15:18:39Z",
        "2026-12-01 16:18:39.25 +01:00",
        "Tue Dec  1 16:18:39 2026 +0100",
    ] {
        assert_eq!(reformat(text), show(Timestamp::from_second(1_796_138_319).unwrap()), "{text}");
    }
    assert_eq!(reformat("never"), "never");
}
