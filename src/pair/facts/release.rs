//! The release of a system, from os-release, lsb-release, or their predecessors.

/// A value from os-release (or from lsb-release, for releases older than os-release).
pub fn release_value(text: &str, key: &str) -> Option<String> {
    text.lines().find_map(|line| {
        let value = line.trim().strip_prefix(key)?.strip_prefix('=')?;
        Some(value.trim_matches(['"', '\'']).to_owned())
    })
}

/// The release in one line: `Debian GNU/Linux 12 (bookworm)`.
pub fn release_title(text: &str) -> String {
    release_value(text, "PRETTY_NAME")
        .or_else(|| release_value(text, "DISTRIB_DESCRIPTION"))
        .or_else(|| {
            let (_, release, title) = parse_legacy_release(text)?;
            Some(if release.is_empty() { title } else { format!("{title} {release}") })
        })
        .unwrap_or_else(|| "an unknown release".to_owned())
}

/// Id, release and title of a system without os-release and lsb-release, from /etc/debian_version (`5.0.10`, `lenny/sid`) or
/// /etc/SuSE-release (`openSUSE 11.1 (x86_64)`).
pub(crate) fn parse_legacy_release(text: &str) -> Option<(String, String, String)> {
    let first = text.lines().find(|line| !line.trim().is_empty())?.trim();
    if first.contains('=') {
        return None;
    }
    if first.to_lowercase().contains("suse") {
        let release = first.split_whitespace().find(|word| word.starts_with(|c: char| c.is_ascii_digit()));
        return Some(("opensuse".to_owned(), release.unwrap_or_default().to_owned(), "openSUSE".to_owned()));
    }
    let mut parts = first.split('.');
    let (major, minor) = (parts.next()?, parts.next().unwrap_or("0"));
    let numbers = [major, minor].iter().all(|part| part.chars().all(|c| c.is_ascii_digit()) && !part.is_empty());
    let release = if numbers { format!("{major}.{minor}") } else { String::new() };
    let known = numbers || first.contains('/');
    known.then(|| ("debian".to_owned(), release, "Debian GNU/Linux".to_owned()))
}
