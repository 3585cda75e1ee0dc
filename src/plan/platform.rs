//! What differs between releases: names of packages and services, paths, dialects. One file per release in `steps/platform/`.

pub mod programs;

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use crate::answers::FencingMethod;
use crate::pair::facts::release::{parse_legacy_release, release_title, release_value};
use crate::plan::unique;

/// Values by group and key, as in `paths.drbd_resource`.
pub type Groups = BTreeMap<String, BTreeMap<String, String>>;

/// A release that hapair supports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Platform {
    /// The id, such as `debian-12`, which is also the name of the platform's file.
    pub id: String,
    /// Title to display: `Debian 12 (bookworm)`.
    pub title: String,
    /// `ID` of os-release.
    pub os: String,
    /// `VERSION_ID` of os-release.
    pub release: String,
    /// `corosync` or `heartbeat`.
    pub messaging: String,
    /// `systemd` or `sysv`.
    pub init: String,
    /// Dialect of DRBD's configuration when no module could be queried: `8.0`, `8.4`, `9`.
    pub drbd_dialect: String,
    /// One sentence on how well the platform is tested.
    pub proved: String,
    /// All values that steps and templates use: `packages`, `services`, `paths` and the file's other groups.
    #[serde(flatten)]
    pub groups: Groups,
}

/// A platform as written in its file. Missing values are inherited from the platform named in `like`.
#[derive(Debug, Clone, Default, Deserialize)]
struct PlatformFile {
    id: String,
    title: String,
    os: String,
    release: String,
    proved: String,
    #[serde(default)]
    like: Option<String>,
    #[serde(default)]
    messaging: Option<String>,
    #[serde(default)]
    init: Option<String>,
    #[serde(default)]
    drbd_dialect: Option<String>,
    #[serde(flatten)]
    groups: Groups,
}

impl PlatformFile {
    /// Fills in missing keys from the file that this one overrides, because a user's copy made for an earlier hapair
    /// lacks the keys that were added since. `supports` is not copied, because omitting a key there is how a limit is
    /// lifted.
    fn complete_from(&mut self, replaced: Self) {
        for (name, mut group) in replaced.groups.into_iter().filter(|(name, _)| name != "supports") {
            group.extend(self.groups.remove(&name).unwrap_or_default());
            self.groups.insert(name, group);
        }
    }
}

impl Platform {
    /// Loads the platforms from pairs of file name (`platform/debian-12.yaml`) and YAML text. A file overrides an
    /// earlier file with the same id.
    ///
    /// # Errors
    /// When a file can't be parsed, its `like` names an unknown platform, or a required value is neither set nor
    /// inherited.
    pub fn load(texts: &[(String, String)]) -> Result<Vec<Platform>> {
        let mut described: BTreeMap<String, PlatformFile> = BTreeMap::new();
        for (name, text) in texts {
            let mut platform: PlatformFile = serde_yaml::from_str(text).with_context(|| format!("steps/{name}"))?;
            let stem = name.rsplit('/').next().unwrap_or(name).trim_end_matches(".yaml");
            if stem != platform.id {
                bail!("steps/{name}: its id is {}, so the file must be named {}.yaml", platform.id, platform.id);
            }
            if let Some(replaced) = described.remove(&platform.id) {
                platform.complete_from(replaced);
            }
            described.insert(platform.id.clone(), platform);
        }
        described
            .keys()
            .map(|id| resolve(id, &described).with_context(|| format!("steps/platform/{id}.yaml")))
            .collect()
    }

    fn value(&self, group: &str, key: &str) -> Option<&str> {
        self.groups.get(group)?.get(key).map(String::as_str)
    }

    /// Names of the packages for these purposes, without duplicates. Of alternatives (`a|b`), the first is returned.
    pub fn packages(&self, purposes: &[&str]) -> Vec<&str> {
        let names = purposes.iter().filter_map(|key| self.value("packages", key)).flat_map(str::split_whitespace);
        unique(names.map(|name| name.split('|').next().unwrap_or(name)))
    }

    /// The packages for a fencing method's devices, as written in the platform's file. SBD for a watchdog is not
    /// included: the watchdog step installs SBD after configuring it.
    pub fn fencing_packages(&self, method: &FencingMethod) -> &str {
        let has_agent = method.individual_methods().iter().any(|level| matches!(level, FencingMethod::Agent { .. }));
        let name = if method.name() == "levels" && !has_agent { "ipmi" } else { method.name() };
        self.value("packages", &format!("fencing_{name}")).unwrap_or_default()
    }

    /// Further values of this platform that `when` can test, besides messaging and init: the group `choices`.
    pub fn choices(&self) -> impl Iterator<Item = (&str, &str)> {
        self.groups.get("choices").into_iter().flatten().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Whether the kernel includes the DRBD module. If not, a step builds it.
    pub fn ships_drbd(&self) -> bool {
        self.value("choices", "drbd_module") == Some("shipped")
    }

    /// A path, from the group `paths`; empty if this platform has none.
    pub fn path(&self, name: &str) -> &str {
        self.value("paths", name).unwrap_or_default()
    }

    /// The version of QEMU's machine types that a new VM gets; empty if the platform names none.
    pub fn machine_version(&self) -> &str {
        self.groups.get("qemu").and_then(|qemu| qemu.get("machine_version")).map_or("", String::as_str)
    }

    /// If a pair can be upgraded to this platform, returns the id of the previous platform, and the apt suite names of
    /// the previous platform and of this one.
    pub fn upgrade(&self) -> Option<(&str, [&str; 2])> {
        let value = |key: &str| self.value("upgrade", key);
        Some((value("from")?, [value("old_suite")?, value("suite")?]))
    }

    /// Advice for the user on how to get a kernel with everything that hapair needs.
    pub fn kernel_advice(&self) -> &str {
        self.value("advice", "kernel").unwrap_or_default()
    }

    /// Returns a message for each answer that the platform's group `supports` excludes. No step exists for such an
    /// answer, and ignoring it silently would leave a pair without its fencing or its mount.
    pub fn unsupported(&self, choices: &BTreeMap<String, String>) -> Vec<String> {
        let Some(supports) = self.groups.get("supports") else { return Vec::new() };
        let wrong = |(key, values): (&String, &String)| {
            let value = choices.get(key)?;
            let known: Vec<&str> = values.split_whitespace().collect();
            (!known.contains(&value.as_str()))
                .then(|| format!("{} does not support `{key}: {value}`; it supports {}", self.id, known.join(" or ")))
        };
        supports.iter().filter_map(wrong).collect()
    }

    /// Finds the platform with this id. The error message lists the known platforms.
    pub fn named<'a>(id: &str, platforms: &'a [Platform]) -> Result<&'a Platform, String> {
        platforms.iter().find(|platform| platform.id == id).ok_or_else(|| {
            let known: Vec<&str> = platforms.iter().map(|platform| platform.id.as_str()).collect();
            format!("there is no platform {id}; known platforms: {}", known.join(", "))
        })
    }
}

fn resolve(id: &str, described: &BTreeMap<String, PlatformFile>) -> Result<Platform> {
    let mut line: Vec<&PlatformFile> = Vec::new();
    let mut next = Some(id);
    while let Some(id) = next {
        if line.iter().any(|one| one.id == id) {
            bail!(
                "`like` leads back to the platform itself, through {}",
                line.iter().map(|one| one.id.as_str()).collect::<Vec<_>>().join(", ")
            );
        }
        let Some(one) = described.get(id) else { bail!("`like` names {id}, and there is no such platform") };
        line.push(one);
        next = one.like.as_deref();
    }
    let own = line[0];
    let first = |get: fn(&PlatformFile) -> &Option<String>, key: &str| {
        line.iter().find_map(|one| get(one).clone()).with_context(|| format!("it has no {key}"))
    };
    let mut groups = Groups::new();
    for one in line.iter().rev() {
        for (name, group) in &one.groups {
            groups.entry(name.clone()).or_default().extend(group.clone());
        }
    }
    let platform = Platform {
        id: own.id.clone(),
        title: own.title.clone(),
        os: own.os.clone(),
        release: own.release.clone(),
        proved: own.proved.clone(),
        messaging: first(|one| &one.messaging, "messaging")?,
        init: first(|one| &one.init, "init")?,
        drbd_dialect: first(|one| &one.drbd_dialect, "drbd_dialect")?,
        groups,
    };
    for (key, value, known) in [
        ("messaging", &platform.messaging, &["corosync", "heartbeat"][..]),
        ("init", &platform.init, &["systemd", "sysv"]),
        ("drbd_dialect", &platform.drbd_dialect, &["8.0", "8.4", "9"]),
    ] {
        if !known.contains(&value.as_str()) {
            bail!("{key} is {value}; it must be one of {}", known.join(", "));
        }
    }
    Ok(platform)
}

/// Detects a node's platform from its os-release or an older release file.
pub fn detect<'a>(os_release: &str, platforms: &'a [Platform]) -> Result<&'a Platform, String> {
    let os = release_value(os_release, "ID")
        .or_else(|| release_value(os_release, "DISTRIB_ID").map(|id| id.to_lowercase()))
        .or_else(|| parse_legacy_release(os_release).map(|(id, _, _)| id))
        .unwrap_or_default();
    let release = release_value(os_release, "VERSION_ID")
        .or_else(|| release_value(os_release, "DISTRIB_RELEASE"))
        .or_else(|| parse_legacy_release(os_release).map(|(_, release, _)| release))
        .unwrap_or_default();
    if let Some(found) = platforms.iter().find(|platform| platform.os == os && platform.release == release) {
        return Ok(found);
    }
    let family = release_value(os_release, "ID_LIKE").unwrap_or_default();
    let related = |platform: &&Platform| platform.os == os || family.split_whitespace().any(|like| like == platform.os);
    let distance = |platform: &&Platform| {
        // For a release without a number (Debian testing) the newest platform is the nearest.
        let wanted = number(&release).unwrap_or(u64::MAX);
        number(&platform.release).unwrap_or(0).abs_diff(wanted)
    };
    let own = platforms.iter().filter(|platform| platform.os == os).min_by_key(distance);
    // A release is closer to another distribution of the same era than to a much later release of its own distribution.
    let name = format!("{os}-{release}");
    let of_its_time = platforms.iter().find(|platform| {
        platform.value("nearest", "to").is_some_and(|names| names.split_whitespace().any(|other| other == name))
    });
    let nearest = of_its_time
        .or(own)
        .or_else(|| platforms.iter().filter(related).max_by_key(|platform| number(&platform.release)));
    let id = if os.is_empty() {
        "ID".to_owned()
    } else {
        format!("{os}-{}", if release.is_empty() { "RELEASE" } else { &release })
    };
    let known: Vec<&str> = platforms.iter().map(|platform| platform.id.as_str()).collect();
    Err(format!(
        "{} is not supported; {}; to add it, write steps/platform/{id}.yaml",
        release_title(os_release),
        match nearest {
            Some(platform) => format!("the nearest supported platform is {}", platform.id),
            None => format!("supported platforms: {}", known.join(", ")),
        }
    ))
}

/// A release number that can be compared: `24.04` is 2404.
fn number(release: &str) -> Option<u64> {
    let (major, minor) = release.split_once('.').unwrap_or((release, "0"));
    Some(major.parse::<u64>().ok()? * 100 + minor.parse::<u64>().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    // Copied from the real file.
    const BOOKWORM: &str = "PRETTY_NAME=\"Debian GNU/Linux 12 (bookworm)\"\nNAME=\"Debian GNU/Linux\"\nVERSION_ID=\"12\"\nVERSION=\"12 (bookworm)\"\nVERSION_CODENAME=bookworm\nID=debian\n";

    fn texts() -> Vec<(String, String)> {
        ["debian-12", "debian-13", "ubuntu-24.04", "ubuntu-7.10"]
            .map(|id| {
                let name = format!("platform/{id}.yaml");
                let path = format!("{}/steps/{name}", env!("CARGO_MANIFEST_DIR"));
                (name, std::fs::read_to_string(path).expect("a platform file"))
            })
            .to_vec()
    }

    #[test]
    fn every_platform_has_the_same_keys() {
        let platforms = Platform::load(&texts()).expect("they load");
        assert_eq!(platforms.len(), 4);
        let keys = |platform: &Platform| -> Vec<String> {
            let groups = platform.groups.iter();
            groups
                // Groups that no template reads.
                .filter(|(name, _)| !["supports", "nearest", "programs", "upgrade", "image"].contains(&name.as_str()))
                .flat_map(|(name, group)| group.keys().map(move |key| format!("{name}.{key}")))
                // Only releases that hapair was never run on have this key.
                .filter(|key| key != "advice.unproved")
                .collect()
        };
        for platform in &platforms {
            // A template that uses a key must render on every platform.
            assert_eq!(keys(platform), keys(&platforms[0]), "{}", platform.id);
        }
        assert_eq!(platforms[0].packages(&["tools", "drbd", "tools"]), ["busybox-static", "cpio", "drbd-utils"]);
        let (twelve, noble) = (&platforms[0], &platforms[2]);
        assert_eq!((twelve.id.as_str(), noble.init.as_str()), ("debian-12", "systemd"));
        assert_eq!(platforms[3].messaging, "heartbeat");
    }

    #[test]
    fn a_release_is_recognised() {
        let platforms = Platform::load(&texts()).expect("they load");
        assert_eq!(detect(BOOKWORM, &platforms).map(|platform| platform.id.as_str()), Ok("debian-12"));
        let gutsy =
            "DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=7.10\nDISTRIB_CODENAME=gutsy\nDISTRIB_DESCRIPTION=\"Ubuntu 7.10\"\n";
        assert_eq!(detect(gutsy, &platforms).map(|platform| platform.id.as_str()), Ok("ubuntu-7.10"));
    }

    #[test]
    fn an_unsupported_release_gets_the_nearest_platform() {
        let platforms = Platform::load(&texts()).expect("they load");
        let eleven = "PRETTY_NAME=\"Debian GNU/Linux 11 (bullseye)\"\nVERSION_ID=\"11\"\nID=debian\n";
        assert_eq!(
            detect(eleven, &platforms).expect_err("unknown"),
            "Debian GNU/Linux 11 (bullseye) is not supported; the nearest supported platform is debian-12; to add it, write steps/platform/debian-11.yaml"
        );
        for (text, nearest) in [
            ("PRETTY_NAME=\"Debian GNU/Linux forky/sid\"\nID=debian\n", "platform is debian-13"),
            ("ID=ubuntu\nVERSION_ID=\"22.04\"\nID_LIKE=debian\n", "platform is ubuntu-24.04"),
            ("ID=linuxmint\nVERSION_ID=\"22\"\nID_LIKE=\"ubuntu debian\"\n", "platform is ubuntu-24.04"),
            ("ID=alpine\nVERSION_ID=3.20.1\n", "supported platforms: debian-12, debian-13, ubuntu-24.04, ubuntu-7.10"),
        ] {
            let error = detect(text, &platforms).expect_err("unknown");
            assert!(error.contains(nearest), "{error}");
        }
    }

    #[test]
    fn the_releases_that_readers_used_get_the_nearest_platform() {
        let platforms = Platform::load(&texts()).expect("they load");
        let hardy =
            "DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=8.04\nDISTRIB_CODENAME=hardy\nDISTRIB_DESCRIPTION=\"Ubuntu 8.04\"\n";
        for (text, title, file) in [
            (hardy, "Ubuntu 8.04", "ubuntu-8.04"),
            ("5.0.10\n", "Debian GNU/Linux 5.0", "debian-5.0"),
            ("openSUSE 11.1 (x86_64)\nVERSION = 11.1\n", "openSUSE 11.1", "opensuse-11.1"),
        ] {
            assert_eq!(
                detect(text, &platforms).expect_err("not supported"),
                format!(
                    "{title} is not supported; the nearest supported platform is ubuntu-7.10; to add it, write steps/platform/{file}.yaml"
                )
            );
        }
        assert!(detect("trixie/sid\n", &platforms).expect_err("unknown").contains("platform is debian-13"));
        assert_eq!(release_title("no such thing\n"), "an unknown release");
    }

    #[test]
    fn an_answer_that_a_platform_does_not_support_is_reported() {
        let platforms = Platform::load(&texts()).expect("they load");
        let choices = |fencing: &str| {
            BTreeMap::from([("fencing".to_owned(), fencing.to_owned()), ("start".to_owned(), "script".to_owned())])
        };
        assert_eq!(platforms[3].unsupported(&choices("ssh")), Vec::<String>::new());
        assert_eq!(
            platforms[3].unsupported(&choices("sbd")),
            ["ubuntu-7.10 does not support `fencing: sbd`; it supports ipmi or ssh"]
        );
        assert_eq!(platforms[0].unsupported(&choices("sbd")), Vec::<String>::new());
    }

    #[test]
    fn a_later_file_overrides_values_and_lifts_limits() {
        let own =
            "{id: ubuntu-7.10, like: debian-12, title: t, os: x, release: '1', proved: p, packages: {ocfs2: mine}}";
        let mut texts = texts();
        texts.push(("platform/ubuntu-7.10.yaml".to_owned(), own.to_owned()));
        let platform = Platform::load(&texts).expect("they load").remove(3);
        assert_eq!(platform.packages(&["ocfs2", "cluster"]), ["mine", "heartbeat-2"]);
        assert!(platform.unsupported(&BTreeMap::from([("fencing".to_owned(), "sbd".to_owned())])).is_empty());
    }

    #[test]
    fn missing_values_are_inherited_through_like() {
        let head = |id: &str| format!("id: {id}\ntitle: t\nos: x\nrelease: '1'\nproved: p\n");
        let text = |id: &str, more: &str| (format!("platform/{id}.yaml"), head(id) + more);
        let base = text("a", "messaging: corosync\ninit: systemd\ndrbd_dialect: '8.4'\npackages: {one: x, two: y}\n");
        let platforms = Platform::load(&[base.clone(), text("b", "like: a\npackages: {two: z}\n")]).expect("they load");
        assert_eq!(platforms[1].groups["packages"]["one"], "x");
        assert_eq!(platforms[1].groups["packages"]["two"], "z");
        for (more, word) in
            [("like: b\n", "back to the platform itself"), ("like: nobody\n", "no such platform"), ("", "no messaging")]
        {
            let error = format!("{:#}", Platform::load(&[base.clone(), text("b", more)]).expect_err(word));
            assert!(error.contains(word), "{error}");
        }
    }
}
