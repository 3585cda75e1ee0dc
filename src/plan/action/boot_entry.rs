//! Makes GRUB boot Xen with the wanted arguments.
//!
//! Debian's package makes Xen the default by itself (`/etc/default/grub.d/xen.cfg`), and the step `xen` adds its own file
//! next to it. This action reads the result: the menu that `update-grub` wrote.

mod legacy;

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::unfit;

const MENU: &str = "/boot/grub/grub.cfg";
/// Menu of GRUB Legacy, the first version.
const LEGACY_MENU: &str = "/boot/grub/menu.lst";
const ENVIRONMENT: &str = "/boot/grub/grubenv";

/// Ensures that GRUB's default entry boots Xen.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BootEntry {
    /// Arguments that Xen must get, such as `dom0_mem=1024M,max:1024M`.
    #[serde(default)]
    pub arguments: String,
    /// `grub` or `grub-legacy`.
    #[serde(default = "loader")]
    pub loader: String,
}

/// The platform's boot loader.
pub(super) fn loader() -> String {
    "{{ platform.boot.loader }}".to_owned()
}

fn is_legacy(loader: &str) -> bool {
    loader == "grub-legacy"
}

/// An entry of GRUB's menu, or a submenu.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// The title as the menu shows it.
    pub title: String,
    id: String,
    entries: Vec<Entry>,
    /// Arguments of the hypervisor, if this entry loads it.
    pub xen: Option<String>,
}

/// The menu and GRUB's environment, in one read.
pub fn menu_read(loader: &str) -> Cmd {
    if is_legacy(loader) { Cmd::read(["cat", LEGACY_MENU]) } else { Cmd::read(["cat", MENU, ENVIRONMENT]) }
}

/// What the boot loader will boot next, from [`menu_read`]; `None` if there is no menu.
pub fn next_entry(loader: &str, text: &str) -> Option<Entry> {
    if is_legacy(loader) { legacy::next_entry(text) } else { next_of_grub(text) }
}

fn next_of_grub(text: &str) -> Option<Entry> {
    let variable = |name: &str| {
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).filter(|value| !value.is_empty())
    };
    let set = text
        .lines()
        .filter_map(|line| line.trim().strip_prefix("set default=\"")?.strip_suffix('"'))
        .rfind(|value| *value != "${next_entry}")
        .unwrap_or("0");
    let default = match (variable("next_entry"), set) {
        (Some(once), _) => once,
        (None, "${saved_entry}") => variable("saved_entry").unwrap_or("0"),
        (None, set) => set,
    };
    let mut here = menu(text).entries;
    let mut found = None;
    for part in default.replace(">>", "\u{0}").split('>') {
        let part = part.replace('\u{0}', ">");
        let place = here
            .iter()
            .position(|entry| entry.title == part || entry.id == part)
            .or_else(|| part.parse::<usize>().ok().filter(|number| *number < here.len()))
            // GRUB falls back to the first entry when it finds none with that name.
            .unwrap_or(0);
        if here.is_empty() {
            break;
        }
        let mut entry = here.swap_remove(place);
        here = std::mem::take(&mut entry.entries);
        found = Some(entry);
    }
    found
}

/// The menu as a tree.
fn menu(text: &str) -> Entry {
    let mut open = vec![(Entry::default(), true)];
    for line in text.lines().map(str::trim) {
        if line.ends_with('{') {
            let is_entry = line.starts_with("menuentry ") || line.starts_with("submenu ");
            let mut entry = Entry::default();
            if is_entry {
                let mut quoted = line.split('\'').skip(1).step_by(2);
                entry.title = quoted.next().unwrap_or_default().to_owned();
                entry.id = quoted.last().unwrap_or_default().to_owned();
            }
            open.push((entry, is_entry));
        } else if line == "}" && open.len() > 1 {
            if let (Some((entry, true)), Some((parent, _))) = (open.pop(), open.last_mut()) {
                parent.entries.push(entry);
            }
        } else if let Some((entry, true)) = open.last_mut() {
            let mut words = line.split_whitespace();
            let loader = words.next().unwrap_or_default();
            let file = words.next().unwrap_or_default();
            if ["multiboot", "multiboot2", "xen_hypervisor"].contains(&loader) && file.contains("/xen-") {
                entry.xen = Some(words.collect::<Vec<_>>().join(" "));
            }
        }
    }
    open.into_iter().next().map(|(root, _)| root).unwrap_or_default()
}

impl Act for BootEntry {
    fn title(&self) -> String {
        "make Xen GRUB's default entry".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![menu_read(&self.loader), Cmd::read(unfit::SECURE_BOOT)]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [menu, secure_boot] = seen.of(at);
        if unfit::has_secure_boot(secure_boot) {
            return State::Refused(unfit::secure_boot());
        }
        let Some(entry) = next_entry(&self.loader, &menu.text()) else {
            let (menu, packages) =
                if is_legacy(&self.loader) { (LEGACY_MENU, "grub") } else { (MENU, "grub-pc or grub-efi-amd64") };
            return State::preflight(
                format!("{menu} is missing or empty: this node is not booted by GRUB, which Xen needs"),
                format!("install {packages} and boot the node with it"),
            );
        };
        let Some(has) = &entry.xen else {
            return State::drift(format!("make Xen GRUB's default entry (now it is {:?})", entry.title));
        };
        let has: Vec<&str> = has.split_whitespace().collect();
        let missing: Vec<&str> = self.arguments.split_whitespace().filter(|wanted| !has.contains(wanted)).collect();
        if missing.is_empty() {
            return State::Satisfied;
        }
        State::drift(format!("boot Xen with the arguments {}", missing.join(" ")))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const NONE: &str = r#"! grep -qF -e "$1" /boot/grub/grub.cfg"#;
        vec![script("remove hapair's arguments for Xen from GRUB's menu", "update-grub", NONE, [&self.arguments])]
    }

    fn undo_last(&self) -> bool {
        true
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("Xen stays installed and remains GRUB's default entry, as its package sets it up; to change that: apt-get purge xen-system-amd64.".to_owned())
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let cmd = if is_legacy(&self.loader) {
            Cmd::write_sh(legacy::SET, [LEGACY_MENU, &self.arguments])
        } else {
            Cmd::write(["update-grub"])
        };
        Ok(vec![WriteCommand::new(at, cmd.timeout(Duration::from_secs(600)))])
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::node::Output;

    /// As written by update-grub on Debian 12, shortened.
    pub(in crate::plan::action) const GRUB: &str = r#"if [ -s $prefix/grubenv ]; then
  set have_grubenv=true
  load_env
fi
if [ "${next_entry}" ] ; then
   set default="${next_entry}"
   set next_entry=
   save_env next_entry
   set boot_once=true
else
   set default="Debian GNU/Linux, with Xen hypervisor"
fi
function savedefault {
  if [ -z "${boot_once}" ]; then
    saved_entry="${chosen}"
    save_env saved_entry
  fi
}
menuentry 'Debian GNU/Linux' --class debian --class os $menuentry_id_option 'gnulinux-simple-6c1e7c5e-0001' {
	load_video
	linux	/boot/vmlinuz-6.1.0-56-amd64 root=/dev/sda1 ro console=ttyS0,115200 quiet
	initrd	/boot/initrd.img-6.1.0-56-amd64
}
submenu 'Advanced options for Debian GNU/Linux' $menuentry_id_option 'gnulinux-advanced-6c1e7c5e-0001' {
	menuentry 'Debian GNU/Linux, with Linux 6.1.0-56-amd64' --class debian --class os $menuentry_id_option 'gnulinux-6.1.0-56-amd64-advanced-6c1e7c5e-0001' {
		linux	/boot/vmlinuz-6.1.0-56-amd64 root=/dev/sda1 ro console=ttyS0,115200 quiet
	}
}
menuentry 'Debian GNU/Linux, with Xen hypervisor' --class debian --class xen $menuentry_id_option 'xen-gnulinux-simple-6c1e7c5e-0001' {
	echo	'Loading Xen 4.17-amd64 ...'
        if [ "$grub_platform" = "pc" -o "$grub_platform" = "" ]; then
            xen_rm_opts=
        else
            xen_rm_opts="no-real-mode edd=off"
        fi
	multiboot2	/boot/xen-4.17-amd64.gz placeholder  dom0_mem=1024M,max:1024M  ${xen_rm_opts}
	module2	/boot/vmlinuz-6.1.0-56-amd64 placeholder root=/dev/sda1 ro console=ttyS0,115200 quiet
	module2	--nounzip   /boot/initrd.img-6.1.0-56-amd64
}
submenu 'Advanced options for Debian GNU/Linux (with Xen hypervisor)' $menuentry_id_option 'gnulinux-advanced-6c1e7c5e-0001' {
	submenu 'Xen hypervisor, version 4.17-amd64' $menuentry_id_option 'xen-hypervisor-4.17-amd64-6c1e7c5e-0001' {
		menuentry 'Debian GNU/Linux, with Xen 4.17-amd64 and Linux 6.1.0-56-amd64' --class debian --class xen $menuentry_id_option 'xen-gnulinux-6.1.0-56-amd64-advanced-6c1e7c5e-0001' {
			multiboot2	/boot/xen-4.17-amd64.gz placeholder  dom0_mem=1024M,max:1024M  ${xen_rm_opts}
		}
	}
}
"#;

    const NATIVE: &str = "set default=\"Debian GNU/Linux, with Xen hypervisor\"";

    fn booted(change: &str) -> (String, bool) {
        let entry = next_of_grub(&GRUB.replace(NATIVE, change)).expect("an entry");
        (entry.title, entry.xen.is_some())
    }

    fn judge(menu: &str, secure: &str) -> State {
        let outputs = [menu, secure].map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() });
        let action = BootEntry { arguments: "dom0_mem=1024M,max:1024M".to_owned(), loader: "grub".to_owned() };
        action.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn grub_takes_the_entry_by_title_id_number_or_path() {
        assert_eq!(booted(NATIVE), ("Debian GNU/Linux, with Xen hypervisor".to_owned(), true));
        assert_eq!(booted("set default=\"0\""), ("Debian GNU/Linux".to_owned(), false));
        assert!(booted("set default=\"2\"").1);
        assert!(booted("set default=\"xen-gnulinux-simple-6c1e7c5e-0001\"").1);
        assert_eq!(booted("set default=\"gone\"").0, "Debian GNU/Linux");
        assert_eq!(booted("set default=\"3>0>0\"").0, "Debian GNU/Linux, with Xen 4.17-amd64 and Linux 6.1.0-56-amd64");
        assert!(!booted("set default=\"1>0\"").1);
        assert_eq!(next_of_grub(""), None);
    }

    #[test]
    fn the_saved_entry_counts() {
        let saved = GRUB.replace(NATIVE, "set default=\"${saved_entry}\"");
        let xen = |text: String| next_of_grub(&text).is_some_and(|entry| entry.xen.is_some());
        assert!(!xen(saved.clone()));
        assert!(xen(saved + "# GRUB Environment Block\nsaved_entry=2\n####"));
        // An entry set by grub-reboot applies once, whatever the default is.
        assert!(!xen(GRUB.to_owned() + "# GRUB Environment Block\nnext_entry=0\n####"));
    }

    #[test]
    fn default_and_arguments_are_both_checked() {
        assert_eq!(judge(GRUB, ""), State::Satisfied);
        let native = GRUB.replace(NATIVE, "set default=\"0\"");
        assert_eq!(judge(&native, ""), State::drift("make Xen GRUB's default entry (now it is \"Debian GNU/Linux\")"));
        let without = GRUB.replace("dom0_mem=1024M,max:1024M", "");
        assert_eq!(judge(&without, ""), State::drift("boot Xen with the arguments dom0_mem=1024M,max:1024M"));
        for (menu, secure) in [(GRUB, "   1\n"), ("", "")] {
            assert!(matches!(judge(menu, secure), State::Refused(_)));
        }
    }
}
