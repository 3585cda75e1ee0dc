//! Parses a VM's disk I/O limits and the number of snapshots to keep.

use super::{size, value};
use crate::answers::SyncRate;

pub(in crate::answers) fn rate(text: &str) -> Result<Option<u64>, String> {
    match size::rate(text) {
        Ok(SyncRate::BytesPerSecond(bytes)) => Ok(Some(bytes)),
        _ if text.eq_ignore_ascii_case("none") => Ok(None),
        _ => Err(format!("{} is no limit; write bytes per second from 64K to 4G, or `none`", value::quote(text))),
    }
}

pub(in crate::answers) fn iops(text: &str) -> Result<Option<u64>, String> {
    match text.parse() {
        Ok(count @ 10..=1_000_000) if !text.starts_with(['+', '0']) => Ok(Some(count)),
        _ if text.eq_ignore_ascii_case("none") => Ok(None),
        _ => {
            Err(format!("{} is no limit; write requests per second from 10 to 1000000, or `none`", value::quote(text)))
        }
    }
}

pub(in crate::answers) fn snapshot_count(text: &str) -> Result<usize, String> {
    let count = value::decimal(text, 1, 100).map(usize::from);
    count.ok_or_else(|| format!("{} is not a number of snapshots; write one from 1 to 100", value::quote(text)))
}
