//! Random bytes from the operating system.

use std::fmt::Write as _;
use std::io;

/// `N` random bytes from getrandom(2).
pub fn bytes<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)
        .map_err(|error| io::Error::other(format!("the system provides no random bytes: {error}")))?;
    Ok(bytes)
}

/// `N` random bytes as hexadecimal digits, two per byte.
pub fn hex<const N: usize>() -> io::Result<String> {
    Ok(bytes::<N>()?.iter().fold(String::with_capacity(2 * N), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    }))
}
