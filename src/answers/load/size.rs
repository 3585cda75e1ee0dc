//! Sizes and rates in the ways people write them.

use super::value::{MIB, quote};
use crate::answers::written::{UNITS, size as written};
use crate::answers::{Create, SyncRate};

const KIB: u64 = 1024;

/// No version of DRBD accepts a higher rate (`drbd_limits.h`).
const HIGHEST_RATE: u64 = 4 << 30;

/// The highest rate that DRBD 8.0 accepts: 700000 KiB per second.
pub(crate) const HIGHEST_RATE_OF_8_0: u64 = 700_000 * 1024;

const EXAMPLE: &str = "write a number followed by K, M, G or T, such as 512M or 8G";

/// Splits a size into its whole number, its fraction in hundredths, and the unit in bytes. `None` if the text is
/// malformed.
fn parts(text: &str) -> Option<(u64, u64, u64)> {
    let letters = text.find(|c: char| c != '.' && !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(letters);
    let mut unit = unit.strip_prefix(' ').unwrap_or(unit).chars().map(|c| c.to_ascii_uppercase());
    let letter = unit.next()?;
    let (shift, _) = UNITS.into_iter().find(|(_, unit)| *unit == letter)?;
    if !["", "B", "IB", "I"].contains(&unit.collect::<String>().as_str()) {
        return None;
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    // Three digits after the point are refused, because the point may be meant as a thousands separator.
    if whole.is_empty() || !(1..=2).contains(&fraction.len()) {
        return None;
    }
    let hundredths = fraction.parse::<u64>().ok()? * if fraction.len() == 1 { 10 } else { 1 };
    Some((whole.parse().ok()?, hundredths, 1 << shift))
}

/// A size in bytes.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    let shown = quote(text);
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if digits {
        return Err(format!("{shown} has no unit; {EXAMPLE}"));
    }
    let large = || format!("{shown} is larger than any disk; {EXAMPLE}");
    let Some((whole, hundredths, factor)) = parts(text) else {
        let many = text.bytes().take_while(u8::is_ascii_digit).count() > 19;
        let unit = text.trim_start_matches(|c: char| c == '.' || c.is_ascii_digit());
        // If the unit is valid, the number is what is wrong.
        let foreign = unit.len() < text.len() && !unit.is_empty() && parts(&format!("1{unit}")).is_none();
        let unit = if foreign { format!(": there is no unit {}", quote(unit)) } else { String::new() };
        return Err(if many { large() } else { format!("{shown} is not a size{unit}; {EXAMPLE}") });
    };
    let bytes = whole.checked_mul(factor).and_then(|bytes| bytes.checked_add(factor * hundredths / 100));
    bytes.filter(|bytes| *bytes <= i64::MAX.unsigned_abs()).ok_or_else(large)
}

fn at_least(text: &str, bytes: u64, least: u64) -> Result<u64, String> {
    if bytes < least {
        return Err(format!("{} is too small; use at least {}", quote(text), written(least)));
    }
    Ok(bytes)
}

fn whole_mib(text: &str, least: u64) -> Result<u64, String> {
    let bytes = at_least(text, size(text)?, least * MIB)?;
    if bytes % MIB != 0 {
        return Err(format!("{} is not a whole number of MiB; write it with M or G", quote(text)));
    }
    Ok(bytes / MIB)
}

/// The smallest root file system, in MiB.
pub(crate) const SMALLEST_SYSTEM_MIB: u64 = 8 << 10;

pub(crate) fn system(text: &str) -> Result<u64, String> {
    whole_mib(text, SMALLEST_SYSTEM_MIB)
}

pub(crate) fn dom0_memory(text: &str) -> Result<u64, String> {
    whole_mib(text, 512)
}

pub(crate) fn vm_memory(text: &str) -> Result<u64, String> {
    whole_mib(text, 32)
}

pub(crate) fn job_memory(text: &str) -> Result<u64, String> {
    whole_mib(text, 256)
}

/// Size of the smallest disk that a VM can have.
pub(crate) const SMALLEST_DISK: u64 = 16 * MIB;

pub(crate) fn disk(text: &str) -> Result<u64, String> {
    at_least(text, size(text)?, SMALLEST_DISK)
}

pub(crate) fn create(text: &str) -> Result<Create, String> {
    const CHOICES: &str =
        "write `rest` to use all free space, a size such as 200G to use only that much, or `no` to create no partition";
    match text.to_lowercase().as_str() {
        "no" | "false" => Ok(Create::No),
        "rest" => Ok(Create::Rest),
        "yes" | "true" | "on" | "y" => Err(format!("{} does not say how much; {CHOICES}", quote(text))),
        _ if text.starts_with(|c: char| c.is_ascii_digit()) => {
            at_least(text, size(text)?, 256 * MIB).map(Create::Bytes)
        }
        _ => Err(format!("{} is not a valid choice; {CHOICES}", quote(text))),
    }
}

pub(crate) fn rate(text: &str) -> Result<SyncRate, String> {
    if text.eq_ignore_ascii_case("auto") {
        return Ok(SyncRate::Auto);
    }
    let size_alone = ["/s", "/S", "ps"].iter().find_map(|end| text.strip_suffix(end)).unwrap_or(text);
    // Network speeds are given in bits, and copy rates in bytes.
    let bits = size_alone.to_lowercase().ends_with("bit")
        || (size_alone.ends_with('b') && size_alone != size_alone.to_lowercase());
    if bits {
        return Err(format!(
            "{} looks like bits; give the rate in bytes per second, an eighth of that: 1 Gbit/s is 119M",
            quote(text)
        ));
    }
    let bytes = size(size_alone).map_err(|message| format!("{message} (bytes per second), or `auto`"))?;
    if bytes > HIGHEST_RATE {
        return Err(format!(
            "{} is more than DRBD supports; write 4G (bytes per second) or less, or `auto` to match the link",
            quote(text)
        ));
    }
    at_least(text, bytes, 64 * KIB).map(SyncRate::BytesPerSecond)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unambiguous_sizes_are_accepted() {
        const GIB: u64 = 1 << 30;
        for text in ["8G", "8g", "8 G", "8GB", "8 GB", "8gb", "8GiB", "8 gib", "8Gi", "8.0G", "8192M", "8192 MB"] {
            assert_eq!(size(text), Ok(8 * GIB), "{text}");
        }
        assert_eq!((size("1.5G"), size("0.25 TB")), (Ok(3 * GIB / 2), Ok(256 * GIB)));
        for text in
            ["", "8", "8 ", "G", "1.500G", "1,5G", "8  G", "8GX", "-8G", "8Gbit", "0x8G", "1e3M", ".5G", "8.G", "8 g b"]
        {
            assert!(size(text).is_err(), "{text}");
        }
        assert_eq!((create("No"), create("REST")), (Ok(Create::No), Ok(Create::Rest)));
        for text in ["yes", "true", "all"] {
            let message = create(text).unwrap_err();
            assert!(["`rest`", "200G", "`no`"].iter().all(|choice| message.contains(choice)), "{message}");
        }
    }

    #[test]
    fn a_rate_is_one_that_drbd_accepts() {
        let of = |mib: u64| Ok(SyncRate::BytesPerSecond(mib * MIB));
        assert_eq!((rate("4G"), rate("10 MB/s"), rate("10M")), (of(4096), of(10), of(10)));
        assert!(rate("10G").unwrap_err().contains("write 4G"));
        assert!(rate("1 Gbit/s").unwrap_err().contains("119M") && rate("10Gb").unwrap_err().contains("bits"));
    }
}
