//! Formats the resource usage of guests and nodes.

use crate::pair::device::bytes;
use crate::pair::metrics::{Pool, round_to_u64};

/// Formats a fraction between 0 and 1 as a percentage.
pub fn percent(share: f64) -> String {
    format!("{} %", round_to_u64(share * 100.0))
}

/// Formats a number of bytes.
pub fn size(number: f64) -> String {
    bytes(round_to_u64(number))
}

/// Formats a rate in bytes per second.
pub fn rate(number: f64) -> String {
    if number < 1024.0 { format!("{} B/s", round_to_u64(number)) } else { format!("{}/s", size(number)) }
}

/// `40 GiB used, 60 GiB free; full in 12 days at this rate`
pub(super) fn of_pool(pool: Pool) -> String {
    let forecast = match pool.full_in_days {
        Some(0 | 1) => "; full within a day at this rate".to_owned(),
        Some(days @ ..=730) => format!("; full in {days} days at this rate"),
        _ => String::new(),
    };
    format!("{} used, {} free{forecast}", bytes(pool.used), bytes(pool.size.saturating_sub(pool.used)))
}
