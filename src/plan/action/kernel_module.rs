//! A kernel module: loaded now, and at each boot.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::file::backup_name;
use super::given::{flag, init};
use super::undoing::UndoContext;
use crate::node::{At, Cmd};
use crate::pair::drbd;
use crate::pair::unfit;
use crate::plan::action::{Act, ProbeOutputs, State, WriteCommand};

/// Loaded now and at boot.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KernelModule {
    /// Name as in `lsmod`.
    pub name: String,
    /// `systemd` (/etc/modules-load.d) or `sysv` (/etc/modules).
    #[serde(default = "init")]
    pub init: String,
    /// For DRBD: `8.0`, `8.4` or `9`, the dialect in which the configuration will be written.
    #[serde(default)]
    pub dialect: String,
    /// Advice on how to get a kernel that has the module.
    #[serde(default = "advice")]
    pub advice: String,
    /// An earlier action of the step builds the module, so it may be missing until then.
    #[serde(default, deserialize_with = "flag")]
    pub built: bool,
}

fn advice() -> String {
    "{{ platform.advice.kernel }}".to_owned()
}

const READ: &str = r#"
# $1 module, $2 init
read -r release </proc/sys/kernel/osrelease
printf 'release=%s\n' "$release"
if [ -d "/sys/module/$1" ]; then
	echo loaded=yes
	[ -r "/sys/module/$1/version" ] && read -r version <"/sys/module/$1/version" && printf 'version=%s\n' "$version"
else
	printf 'version=%s\n' "$(modinfo -F version "$1" 2>/dev/null)"
	# A module that was compiled for another kernel is in that kernel's folder, or is rejected by this one.
	built=$(modinfo -F vermagic "$1" 2>/dev/null)
	case ${built%% *} in
	'' | "$release") modprobe -n -q "$1" 2>/dev/null && echo there=yes ;;
	*) printf 'other=%s\n' "${built%% *}" ;;
	esac
	for file in /lib/modules/*/kernel/drivers/block/"$1".ko; do
		[ -e "$file" ] || continue
		file=${file#/lib/modules/}
		[ "${file%%/*}" = "$release" ] || printf 'other=%s\n' "${file%%/*}"
	done
fi
if [ "$2" = systemd ]; then file=/etc/modules-load.d/$1.conf; else file=/etc/modules; fi
[ -r "$file" ] && while read -r line _; do [ "$line" = "$1" ] && echo boot=yes; done <"$file"
exit 0
"#;

const BOOT: &str = r#"
# $1 module, $2 init, $3 name of the file in the record
umask 022
if [ "$2" = systemd ]; then
	mkdir -p /etc/modules-load.d || exit 1
	file=/etc/modules-load.d/$1.conf
	# For undo: a file that existed before hapair must not be removed.
	[ -e "$file" ] || (umask 077; mkdir -p /var/lib/hapair/absent && : >"/var/lib/hapair/absent/$3") || exit 1
	printf '%s\n' "$1" >"$file.hapair-new" || exit 1
else
	file=/etc/modules
	{ [ ! -r "$file" ] || cat "$file"; printf '%s\n' "$1"; } >"$file.hapair-new" || exit 1
fi
mv "$file.hapair-new" "$file" && sync
"#;

impl KernelModule {
    /// The name of the record which says that the module's file in /etc/modules-load.d did not exist before hapair.
    fn absent(&self) -> String {
        backup_name(&format!("/etc/modules-load.d/{}.conf", self.name))
    }
}

impl Act for KernelModule {
    fn title(&self) -> String {
        format!("load the kernel module {}, now and at boot", self.name)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(READ, [self.name.clone(), self.init.clone()])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let text = seen.only(at).text();
        let value = |key: &str| text.lines().find_map(|l| l.strip_prefix(key)).filter(|v| !v.is_empty());
        let release = value("release=").unwrap_or("?");
        let loaded = value("loaded=").is_some();
        if !loaded && value("there=").is_none() {
            let other = value("other=");
            if self.built {
                let other = other.map(|kernel| format!("; there is one for {kernel}, which is not running"));
                let other = other.unwrap_or_default();
                return State::Unknown(format!("the module {} is not built yet for {release}{other}", self.name));
            }
            let advice = match other {
                Some(kernel) => format!("boot the kernel {kernel}, which has it; or: {}", self.advice),
                None => self.advice.clone(),
            };
            return State::Refused(unfit::without_module(&self.name, release, &advice));
        }
        if let (false, Some(version)) = (self.dialect.is_empty(), value("version=")) {
            let speaks = drbd::dialect(version);
            if speaks != self.dialect {
                return State::preflight(
                    format!(
                        "the module {} is version {version}, which needs a configuration in the {speaks} dialect, not {}",
                        self.name, self.dialect
                    ),
                    "both nodes must run the same kernel and the same module: compare `modinfo drbd` on both",
                );
            }
        }
        match (loaded, value("boot=").is_some()) {
            (true, true) => State::Satisfied,
            (true, false) => State::drift(format!("load the module {} at boot", self.name)),
            (false, true) => State::drift(format!("load the module {}", self.name)),
            (false, false) => State::drift(format!("load the module {}, now and at boot", self.name)),
        }
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const REMOVE: &str =
            r#"rm -f "/etc/modules-load.d/$1.conf" && sync /etc/modules-load.d && rm -f "/var/lib/hapair/absent/$2""#;
        // Remove the file only if it contains nothing else and did not exist before hapair.
        const NONE: &str =
            r#"[ ! -e "/var/lib/hapair/absent/$2" ] || [ "$(cat "/etc/modules-load.d/$1.conf" 2>/dev/null)" != "$1" ]"#;
        if self.init != "systemd" {
            return Vec::new();
        }
        let title = format!("stop loading the module {} at boot", self.name);
        vec![script(title, REMOVE, NONE, [&self.name, &self.absent()])]
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![
            WriteCommand::new(at, Cmd::write(["modprobe", &self.name])),
            WriteCommand::new(at, Cmd::write_sh(BOOT, [self.name.clone(), self.init.clone(), self.absent()])),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(text: &str, built: bool) -> State {
        let module = KernelModule {
            name: "drbd".into(),
            init: "systemd".into(),
            dialect: "8.4".into(),
            advice: "install another".into(),
            built,
        };
        let out = [Output { stdout: text.into(), ..Output::default() }];
        module.evaluate(At::First, &ProbeOutputs { outputs: [&out, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn loaded_and_at_boot() {
        assert_eq!(judge("release=6.1.0-56-amd64\nloaded=yes\nversion=8.4.11\nboot=yes\n", false), State::Satisfied);
        assert!(matches!(judge("release=6.1.0-56-amd64\nloaded=yes\nversion=8.4.11\n", false), State::Drift(_)));
        assert!(matches!(judge("release=6.1.0-56-amd64\nversion=8.4.11\nthere=yes\n", false), State::Drift(_)));
    }

    #[test]
    fn missing_or_wrong() {
        let State::Refused(r) = judge("release=6.1.0-56-cloud-amd64\nversion=\n", false) else { panic!("not refused") };
        assert!(r.what.contains("cloud kernel") && r.next == "install another");
        let State::Refused(r) = judge("release=6.1.0-55-amd64\nother=6.1.0-56-amd64\n", false) else {
            panic!("not refused")
        };
        assert!(r.next.starts_with("boot the kernel 6.1.0-56-amd64"), "{}", r.next);
        assert!(matches!(judge("release=2.6.22-14-xen\nversion=\n", true), State::Unknown(_)));
        let other = judge("release=2.6.22-14-xen\nversion=\nother=2.6.22-14-generic\n", true);
        assert!(
            matches!(other, State::Unknown(why) if why.ends_with("for 2.6.22-14-xen; there is one for 2.6.22-14-generic, which is not running"))
        );
        assert!(
            matches!(judge("release=6.1.0\nloaded=yes\nversion=9.2.2\nboot=yes\n", false), State::Refused(r) if r.what.contains("9.2.2"))
        );
    }
}
