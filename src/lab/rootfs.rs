//! Debian root trees as tar files, built by mmdebstrap and cached between runs. Both engines start from such a tree.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::command;
use crate::cache;

/// The packages of every machine in the lab, whatever the engine: a small Debian server with systemd and SSH, as an
/// administrator finds it after installation, and no cluster software.
pub const SERVER: &[&str] = &[
    "apt-utils",
    "dbus",
    "e2fsprogs",
    "fdisk",
    "ifupdown",
    "iproute2",
    "iputils-ping",
    "kmod",
    "less",
    "netbase",
    "openssh-server",
    "procps",
    "psmisc",
    "systemd",
    "systemd-sysv",
    "udev",
];

/// A command that mmdebstrap runs while it builds, with the tree's path as `$1`.
#[derive(Debug, Clone, Copy)]
pub struct Hook {
    /// `setup`, `extract`, `essential` or `customize`.
    pub when: &'static str,
    /// Shell commands.
    pub command: &'static str,
}

/// For an image that already has the packages: masks the daemons that would form a cluster of one node, as an install
/// does (`src/plan/action/packages/run.sh`).
pub const MASK_CLUSTER_DAEMONS: Hook = Hook {
    when: "essential",
    command: r#"mkdir -p "$1/etc/systemd/system" && for name in corosync pacemaker; do ln -s /dev/null "$1/etc/systemd/system/$name.service"; done"#,
};

/// Returns a tar file with a Debian root tree of this release with these packages (without recommended packages). If
/// the file is not cached yet, building it needs the network, so call this before entering a namespace.
pub fn tar(cache: &Path, release: &str, packages: &[&str], hooks: &[Hook], say: &dyn Fn(&str)) -> Result<PathBuf> {
    let mut include = packages.to_vec();
    include.sort_unstable();
    include.dedup();
    let include = include.join(",");
    let mut parts = vec![release, &include];
    for hook in hooks {
        parts.extend([hook.when, hook.command]);
    }
    cache::entry(cache, "rootfs", ".tar", &parts, say, |path| {
        say(&format!("building a Debian {release} root tree with mmdebstrap (half a minute to three minutes, once)"));
        let mut arguments = vec![
            "--variant=minbase".to_owned(),
            "--format=tar".to_owned(),
            "--quiet".to_owned(),
            "--aptopt=APT::Install-Recommends \"false\"".to_owned(),
            format!("--include={include}"),
            // A tree that is half built is thrown away, so dpkg need not sync each file.
            "--dpkgopt=force-unsafe-io".to_owned(),
            // Remove the host's proxy and the build options from the tree. They don't suit a machine whose power is cut
            // while dpkg works.
            r#"--customize-hook=rm -f "$1/etc/apt/apt.conf.d/99mmdebstrap" "$1/etc/dpkg/dpkg.cfg.d/99mmdebstrap""#
                .to_owned(),
        ];
        // Pass the settings one by one instead of in a file: without root, mmdebstrap reads files as another user, who
        // may not be allowed to read this user's files.
        arguments.extend(host_settings()?.lines().map(|line| format!("--aptopt={}", line.trim_end_matches(';'))));
        arguments.extend(hooks.iter().map(|hook| format!("--{}-hook={}", hook.when, hook.command)));
        arguments.extend([release.to_owned(), path.display().to_string()]);
        arguments.extend(sources(release)?);
        command::run("build a Debian root tree", "mmdebstrap", &arguments).map(drop).context(
            "mmdebstrap couldn't build the root tree; check its messages (network? proxy? disk space?) and try again",
        )
    })
}

/// The host's own sources for this Debian release, as lines for sources.list. Empty if the host has none that are known
/// to be Debian's; then mmdebstrap uses its default.
fn sources(release: &str) -> Result<Vec<String>> {
    let targets = command::run(
        "list the host's package sources",
        "apt-get",
        &["indextargets", "--format", "$(ORIGIN)|$(CODENAME)|$(COMPONENT)|$(REPO_URI)", "Created-By: Packages"],
    )?;
    Ok(debian_lines(&targets, release))
}

/// Picks Debian's main sources of a release from apt's list. The host may have third-party sources that use Debian's
/// release names; the origin in their signed Release file tells them apart.
fn debian_lines(targets: &str, release: &str) -> Vec<String> {
    let wanted = [release.to_owned(), format!("{release}-updates"), format!("{release}-security")];
    let mut lines = Vec::new();
    for target in targets.lines() {
        let [origin, codename, component, uri] = target.split('|').collect::<Vec<_>>()[..] else { continue };
        let line = format!("deb {uri} {codename} main");
        let ours = origin == "Debian" && component == "main" && wanted.iter().any(|name| name == codename);
        if ours && !lines.contains(&line) {
            lines.push(line);
        }
    }
    // A system can't be built from the updates without the release itself.
    let whole = lines.iter().any(|line| line.contains(&format!(" {release} ")));
    if whole { lines } else { Vec::new() }
}

/// The host's settings for reaching its sources (proxies, retries), in apt's format.
pub(super) fn host_settings() -> Result<String> {
    let all = command::run("read the host's apt settings", "apt-config", &["dump"])?;
    let wanted = ["Acquire::http", "Acquire::ftp", "Acquire::Retries", "Acquire::ForceIPv"];
    Ok(all
        .lines()
        .filter(|line| wanted.iter().any(|start| line.starts_with(start)))
        .fold(String::new(), |text, line| text + line + "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_only_debians_own_sources_of_the_release() {
        let targets = "Debian|bookworm|main|http://mirror.test/debian/\n\
                       Debian|bookworm|main|http://mirror.test/debian/\n\
                       Debian|bookworm|contrib|http://mirror.test/debian/\n\
                       Debian Backports|bookworm-backports|main|http://mirror.test/debian/\n\
                       Debian|bookworm-security|main|http://mirror.test/debian-security/\n\
                       Foreign|bookworm|main|http://foreign.test/\n\
                       |bookworm|main|http://unknown.test/\n";
        assert_eq!(
            debian_lines(targets, "bookworm"),
            [
                "deb http://mirror.test/debian/ bookworm main",
                "deb http://mirror.test/debian-security/ bookworm-security main"
            ]
        );
    }

    #[test]
    fn takes_none_when_the_release_itself_is_missing() {
        assert!(debian_lines("Debian|trixie-updates|main|http://mirror.test/debian/\n", "trixie").is_empty());
    }
}
