//! What the host needs for this engine.

use std::env;
use std::path::Path;

/// Programs that the engine starts on the host, each with the Debian package that has it.
pub const TOOLS: &[(&str, &str)] = &[
    ("cc", "gcc libc6-dev"),
    ("mmdebstrap", "mmdebstrap"),
    ("dpkg-scanpackages", "dpkg-dev"),
    ("dpkg-deb", "dpkg"),
    ("mke2fs", "e2fsprogs"),
    ("depmod", "kmod"),
    ("sfdisk", "fdisk"),
    ("ip", "iproute2"),
    ("ipmi_sim", "openipmi"),
    ("perl", "perl-base"),
    ("ssh", "openssh-client"),
    ("ssh-keygen", "openssh-client"),
    ("chrt", "util-linux"),
    ("taskset", "util-linux"),
    ("unshare", "util-linux"),
    ("setpriv", "util-linux"),
    ("mount", "mount"),
    ("apt-get", "apt"),
    ("tar", "tar"),
    ("sha256sum", "coreutils"),
];

/// Says which programs are missing here and how to install them; `None` if none are missing.
pub fn missing() -> Option<String> {
    crate::lab::command::missing("User-Mode Linux", TOOLS, is_there)
}

fn is_there(program: &str) -> bool {
    // Also search the system folders that `path` adds, because not every user has them in PATH.
    env::split_paths(&path()).any(|folder| folder.join(program).is_file())
}

/// PATH with the folders of the system's programs, for everything this engine starts.
pub(super) fn path() -> String {
    let mut folders: Vec<_> = env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
    for folder in ["/usr/sbin", "/usr/bin", "/sbin", "/bin"] {
        if !folders.iter().any(|known| known == Path::new(folder)) {
            folders.push(folder.into());
        }
    }
    env::join_paths(folders).map(|joined| joined.to_string_lossy().into_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_what_every_system_has_and_not_what_none_has() {
        assert!(is_there("sh"));
        assert!(!is_there("no-such-program"));
    }
}
