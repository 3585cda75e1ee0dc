//! A node's clock.

use crate::node::{Cmd, Output};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Clock {
    /// Whether the clock is synchronised (NTP); `None` if unknown.
    pub synchronized: Option<bool>,
}

/// Whether the kernel's clock is synchronised: adjtimex(2) reports its maximum error, and 16 s or more means that nothing
/// synchronises it. timedatectl applies the same rule, but it starts a service to answer, so it is used only if Perl can't.
const SYNCHRONIZED: &str = r#"perl -e 'use Config;
my $call = $Config{archname} =~ /^x86_64/ ? 159 : $Config{archname} =~ /^aarch64/ ? 171 : exit 1;
my $timex = "\0" x 256;
exit 1 if syscall($call, $timex) < 0;
print unpack("x24 q", $timex) < 16_000_000 ? "yes\n" : "no\n";' 2>/dev/null ||
	exec timedatectl show -p NTPSynchronized --value"#;

/// Does not read the time, because a survey takes too long to compare two clocks. `preflight` measures the offset with
/// [`now`].
pub(super) fn reads() -> Vec<Cmd> {
    vec![Cmd::read_sh(SYNCHRONIZED, [""; 0])]
}

/// The command that prints seconds and nanoseconds since 1970.
pub fn now() -> Cmd {
    Cmd::read(["date", "-u", "+%s.%N"])
}

/// Milliseconds from the output of [`now`].
pub fn millis(output: &Output) -> Option<i64> {
    let text = output.line();
    let (seconds, nanos) = text.split_once('.')?;
    let seconds: i64 = seconds.parse().ok()?;
    let millis: i64 = nanos.get(..3)?.parse().ok()?;
    Some(seconds * 1000 + millis)
}

pub(super) fn parse(outputs: &[Output]) -> Clock {
    let synchronized = outputs.first().filter(|output| output.ok()).and_then(|output| match output.line().as_str() {
        "yes" => Some(true),
        "no" => Some(false),
        _ => None,
    });
    Clock { synchronized }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::{fails, succeeds};

    #[test]
    fn a_clock_is_read() {
        assert_eq!(parse(&[succeeds("yes\n")]).synchronized, Some(true));
        assert_eq!(parse(&[succeeds("no")]).synchronized, Some(false));
        assert_eq!(parse(&[fails(1, "Failed to connect to bus")]).synchronized, None);
        assert_eq!(millis(&succeeds("1795380000.123456789\n")), Some(1_795_380_000_123));
        assert_eq!(millis(&succeeds("1.5")), None);
    }
}
