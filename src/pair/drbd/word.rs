//! The keywords and limits of DRBD's configuration file. They are defined only in this module.
//!
//! drbdadm parses every word that it knows as a keyword, in any position, and a short digit string as a number.
//! Anything in double quotes is a name. Quotes are added only where needed, because the file of a running pair must not
//! change.

use std::borrow::Cow;

/// Known to every drbdadm. The lists come from the scanners in drbd-utils (`drbdadm_scanner.fl` of each release line).
const ALWAYS: &str = "address ask common device dialog-refresh disable-ip-verification disk flexible-meta-disk floating \
    global handlers include inside ipv4 ipv6 meta-disk minor minor-count net no on outside proxy resource sci sdp skip ssocks \
    stacked-on-top-of startup syncer usage-count yes";

/// Options, which are keywords up to 8.4.
const UP_TO_8_4: &str = "after after-resync-target after-sb-0pri after-sb-1pri after-sb-2pri al-extents allow-two-primaries \
    always-asbp become-primary-on before-resync-source before-resync-target c-delay-target c-fill-target c-max-rate \
    c-min-rate c-plan-ahead compression congestion-extents congestion-fill connect-int cpu-mask cram-hmac-alg csums-alg \
    data-integrity-alg degr-wfc-timeout delay-probe-interval delay-probe-volume discard-my-data disk-timeout fence-peer \
    fencing hold-off-threshold ignore-on initial-split-brain ko-count local-io-error max-bio-bvecs max-buffers \
    max-epoch-size memlimit no-disk-barrier no-disk-drain no-disk-flushes no-md-flushes no-tcp-cork on-congestion \
    on-io-error on-no-data-accessible out-of-sync outdate-peer outdated-wfc-timeout ping-int ping-timeout plugin pri-lost \
    pri-lost-after-sb pri-on-incon-degr protocol rate rcvbuf-size read-loops rr-conflict shared-secret size sndbuf-size \
    split-brain stacked-timeouts throttle-threshold timeout unplug-watermark use-bmbv use-rle verify-alg wait-after-sb \
    wfc-timeout";

/// Known only to 8.4.
const ONLY_8_4: &str = "al-updates alternate-link-address bwlimit csums-after-crash-only disable-write-same \
    discard-zeroes-if-aligned disk-barrier disk-drain disk-flushes md-flushes read-balancing resync-after resync-rate \
    rs-discard-granularity socket-check-timeout tcp-cork unfence-peer";

/// Known since 8.4.
const SINCE_8_4: &str = "cmd-timeout-long cmd-timeout-medium cmd-timeout-short options udev-always-use-vnr volume";

/// Known since 9. The drbdadm of 9 also reads files for 8.4, as long as no module is loaded.
const SINCE_9: &str = "connection connection-mesh host hosts node-id outside-address path port \
    require-drbd-module-version-eq require-drbd-module-version-ge require-drbd-module-version-gt \
    require-drbd-module-version-le require-drbd-module-version-lt require-drbd-module-version-ne template-file tiebreaker via";

/// A name or path for a file of this dialect (`8.0`, `8.4` or `9`), quoted if drbdadm would read it as anything else.
pub fn quote_if_needed<'a>(text: &'a str, dialect: &str) -> Cow<'a, str> {
    if is_name(text, dialect) {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")))
    }
}

fn is_name(text: &str, dialect: &str) -> bool {
    const LONGEST: usize = 128;
    let plain = (1..=LONGEST).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(&byte));
    plain && !is_number(text) && !keywords(dialect).iter().any(|list| list.split_whitespace().any(|word| word == text))
}

/// The keywords of a dialect, as lists separated by spaces.
pub fn keywords(dialect: &str) -> &'static [&'static str] {
    match dialect {
        "8.0" => &[ALWAYS, UP_TO_8_4],
        "9" => &[ALWAYS, SINCE_8_4, SINCE_9],
        _ => &[ALWAYS, UP_TO_8_4, ONLY_8_4, SINCE_8_4, SINCE_9],
    }
}

/// Whether drbdadm parses `text` as a number (up to eight digits, with or without a unit) or as an IPv4 address.
fn is_number(text: &str) -> bool {
    let digits = text.strip_suffix(['M', 'K', 'G', 's']).unwrap_or(text);
    ((1..=8).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit()))
        || text.parse::<std::net::Ipv4Addr>().is_ok()
}

/// The highest resynchronisation rate that a dialect accepts, in KiB per second (`drbd_limits.h`).
pub fn highest_rate(dialect: &str) -> u64 {
    if dialect == "8.0" { 700_000 } else { 4 << 20 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_drbdadm_would_misread_is_quoted() {
        for name in
            ["r0", "node1", "/dev/sda3", "/dev/disk/by-id/scsi-0QEMU_HARDDISK_A1-part3", "123456789", "10m", "1-2"]
        {
            assert!(["8.0", "8.4", "9"].iter().all(|dialect| quote_if_needed(name, dialect) == name), "{name}");
        }
        for name in ["disk", "01", "10s", "/dev/disk/by-id/md-name-node1:0", "/dev/mapper/a+b", &"a".repeat(129)] {
            assert!(
                ["8.0", "8.4", "9"].iter().all(|dialect| quote_if_needed(name, dialect) == format!("\"{name}\"")),
                "{name}"
            );
        }
        assert_eq!(
            ["8.0", "8.4", "9"].map(|dialect| quote_if_needed("size", dialect)),
            ["\"size\"", "\"size\"", "size"]
        );
        assert_eq!(
            ["8.0", "8.4", "9"].map(|dialect| quote_if_needed("host", dialect)),
            ["host", "\"host\"", "\"host\""]
        );
    }
}
