//! Names of the releases that hapair supports, in the ways people write them: `debian-12`, `Debian 12.5`, `bookworm`.

use std::sync::LazyLock;

use include_dir::{Dir, include_dir};
use serde::Deserialize;

use super::value::{any_case, quote};

/// One file for each platform. The `title` in a file is the release name that people use.
static FILES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/steps/platform");

static RELEASES: LazyLock<Vec<Release>> = LazyLock::new(|| {
    let texts = FILES.files().filter_map(|file| file.contents_utf8());
    let mut releases: Vec<Release> =
        texts.filter_map(|text| Release::from_platform(&serde_yaml::from_str(text).ok()?)).collect();
    releases.sort_by(|one, other| one.platform.cmp(&other.platform));
    releases
});

static PLATFORMS: LazyLock<Vec<&'static str>> =
    LazyLock::new(|| std::iter::once("auto").chain(RELEASES.iter().map(|release| release.platform.as_str())).collect());

/// The valid platforms, including `auto`, which detects the platform from the nodes.
pub(crate) fn platforms() -> &'static [&'static str] {
    &PLATFORMS
}

#[derive(Deserialize)]
struct Named {
    id: String,
    title: String,
}

/// A release: its platform, and the words of its name in this order: distributor, an optional word, version, an optional word,
/// code name.
struct Release {
    platform: String,
    words: [String; 5],
}

/// Characters that may separate two words.
const SEPARATORS: &str = " -_()";

/// What follows `word` and its separators in `text`; `None` if `text` does not begin with `word`, in upper or lower case.
fn after<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let found = !word.is_empty() && text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    found.then(|| text[word.len()..].trim_start_matches(|c| SEPARATORS.contains(c)))
}

impl Release {
    /// Parses a title like `Debian 12 (bookworm)`.
    fn from_platform(named: &Named) -> Option<Self> {
        let title = named.title.to_lowercase();
        let (release, code) = title.strip_suffix(')')?.split_once(" (")?;
        let (maker, version) = release.split_once(' ')?;
        let more = if maker == "debian" { "gnu/linux" } else { "" };
        let support = if maker == "ubuntu" && version.ends_with(".04") { "lts" } else { "" };
        Some(Self { platform: named.id.clone(), words: [maker, more, version, support, code].map(str::to_owned) })
    }

    /// Whether `text` names this release: by its code name, optionally after the distributor, or by distributor and
    /// version, optionally followed by the remaining words.
    fn matches_name(&self, text: &str) -> bool {
        let [maker, more, version, support, code] = self.words.each_ref().map(String::as_str);
        let Some(rest) = after(text, maker) else { return after(text, code) == Some("") };
        let rest = after(rest, more).unwrap_or(rest);
        let Some(rest) = after(rest, version) else { return after(rest, code) == Some("") };
        // The number of a point release: 12.5, 24.04.1.
        let rest = match rest.strip_prefix('.') {
            Some(update) => {
                let digits = update.bytes().take_while(u8::is_ascii_digit).count();
                if digits == 0 {
                    return false;
                }
                update[digits..].trim_start_matches(|c| SEPARATORS.contains(c))
            }
            None => rest,
        };
        let rest = after(rest, support).unwrap_or(rest);
        rest.is_empty() || after(rest, code) == Some("")
    }

    /// A regular expression that accepts the same names as [`Release::matches_name`].
    fn pattern(&self) -> String {
        let between = "[ _()-]*";
        let word = |word: &str| any_case(word) + between;
        let maybe = |text: &str| if text.is_empty() { String::new() } else { format!("({})?", word(text)) };
        let [maker, more, version, support, code] = self.words.each_ref().map(String::as_str);
        format!(
            "{}|{}{}({}|{}([.][0-9]+)?{between}{}{})",
            word(code),
            word(maker),
            maybe(more),
            word(code),
            any_case(version) + between,
            maybe(support),
            maybe(code)
        )
    }
}

/// The regular expression for a platform in the JSON Schema.
pub(crate) fn pattern() -> String {
    let releases: Vec<String> = RELEASES.iter().map(Release::pattern).collect();
    format!("^({}|{})$", any_case("auto"), releases.join("|"))
}

pub(crate) fn platform(text: &str) -> Result<String, String> {
    if text.eq_ignore_ascii_case("auto") {
        return Ok("auto".to_owned());
    }
    if let Some(release) = RELEASES.iter().find(|release| release.matches_name(text)) {
        return Ok(release.platform.clone());
    }
    let all = platforms().join(", ");
    Err(match nearest(&text.to_lowercase()) {
        Some(near) => {
            format!("{} is not supported; the closest supported platform is {near} (all: {all})", quote(text))
        }
        None => format!("{} is not a platform; use one of {all}", quote(text)),
    })
}

fn nearest(text: &str) -> Option<&'static str> {
    let words: Vec<&str> = text.split(|c: char| !c.is_ascii_alphanumeric()).collect();
    let has = |names: &[&str]| words.iter().any(|word| names.contains(word));
    let release = text
        .split(|c: char| !c.is_ascii_digit())
        .find(|digits| !digits.is_empty())
        .and_then(|digits| digits.parse::<u32>().ok());
    if has(&["gutsy", "hardy", "feisty", "intrepid", "lenny", "etch", "squeeze", "wheezy"]) {
        return Some("ubuntu-7.10");
    }
    if has(&["trixie", "forky", "sid", "testing", "unstable"]) {
        return Some("debian-13");
    }
    if has(&["noble", "jammy", "focal", "plucky", "questing"]) {
        return Some("ubuntu-24.04");
    }
    if text.contains("ubuntu") {
        return Some(if release.is_some_and(|r| r <= 12) { "ubuntu-7.10" } else { "ubuntu-24.04" });
    }
    if text.contains("debian") {
        return Some(match release {
            Some(0..=7) => "ubuntu-7.10",
            Some(8..=12) => "debian-12",
            _ => "debian-13",
        });
    }
    let others = [
        "suse", "sles", "rhel", "redhat", "centos", "fedora", "rocky", "alma", "bookworm", "bullseye", "buster",
        "devuan", "mint", "arch", "alpine", "gentoo",
    ];
    others.iter().any(|name| text.contains(name)).then_some("debian-12")
}

#[cfg(test)]
mod tests {
    use super::platform;

    #[test]
    fn a_release_has_several_names() {
        for (text, id) in [
            ("AUTO", "auto"),
            ("Debian 12", "debian-12"),
            ("debian12", "debian-12"),
            ("bookworm", "debian-12"),
            ("Debian GNU/Linux 12 (bookworm)", "debian-12"),
            ("debian-12.5", "debian-12"),
            ("Debian Trixie", "debian-13"),
            ("Ubuntu 24.04.1 LTS", "ubuntu-24.04"),
            ("noble", "ubuntu-24.04"),
            ("ubuntu 7.10", "ubuntu-7.10"),
            ("Gutsy", "ubuntu-7.10"),
        ] {
            assert_eq!(platform(text), Ok(id.to_owned()), "{text}");
        }
        for text in [
            "12",
            "debian",
            "debian 121",
            "debian 12 trixie",
            "debian 12.",
            "ubuntu 24",
            "ubuntu 24.10",
            "debian-11",
            "stable",
        ] {
            assert!(platform(text).is_err(), "{text}");
        }
    }
}
