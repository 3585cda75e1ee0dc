//! Compares an `xl` configuration (xl.cfg(5)) with an allowlist.
//!
//! xl pastes many values into QEMU's options as they are, so a comma in a value can add an option that names a file.

use super::{PLACEHOLDER_PATH, is_word};
use crate::pair::guest::xl::{Assignments, target};
use crate::pair::guest::{PYGRUB, listeners};

/// Keys that stay inside the guest, if each value is a plain word.
const WORDS: &str = "uuid memory maxmem vcpus maxvcpus cpu_weight cap shadow_memory videoram mmio_hole \
    max_grant_frames max_maptrack_frames max_event_channels boot hdtype bios pae acpi acpi_s3 acpi_s4 acpi_laptop_slate apic nx hap oos \
    hpet viridian ms_vm_genid tsc_mode timer_mode vpt_align localtime rtc_timeoffset xen_platform_pci vendor_device \
    device_model_version dm_restrict stdvga vga nographic keymap soundhw usb usbversion vkb_device opengl vnc vncdisplay vncunused \
    vncconsole vncviewer spiceport spicetls_port spicedisable_ticketing spiceagent_mouse spicevdagent spice_clipboard_sharing \
    spiceusbredirection spice_image_compression spice_streaming_video";

/// Keys whose value is only data, or that xl reads only for a display that [`listeners`] has switched off.
const TEXTS: &str = "name root extra cmdline cpuid cpus cpus_soft vncpasswd spicepasswd spicehost";

const ON_END: &str = "on_poweroff on_reboot on_watchdog on_crash on_soft_reset";

/// The boot loaders of Debian's grub-xen-host, which run inside the guest.
const GRUB: &str =
    "/usr/lib/grub-xen/grub-x86_64-xen.bin /usr/lib/grub-xen/grub-i386-xen.bin /usr/lib/grub-xen/grub-i386-xen_pvh.bin";

fn has(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|own| own == word)
}

/// Whether each of the comma-separated options is allowed.
fn all_options(text: &str, is_allowed: impl Fn(&str, &str) -> bool) -> bool {
    let mut options = text.split(',').map(str::trim).filter(|option| !option.is_empty());
    options.all(|option| {
        let (key, value) = option.split_once('=').unwrap_or((option, ""));
        is_allowed(key, value)
    })
}

fn is_allowed(key: &str, value: &str, socket: &str) -> bool {
    match key {
        "bootloader" => value == PYGRUB,
        "kernel" => has(GRUB, value),
        "firmware" => has("bios uefi seabios rombios ovmf pvgrub32 pvgrub64", value),
        "serial" => has("pty null none vc", value),
        "usbdevice" => has("tablet mouse keyboard", value),
        "spice" | "sdl" => value == "0",
        "vnclisten" => value == socket,
        // xl also accepts any abbreviation of `hvm`, which hapair would not recognise.
        "type" | "builder" => has("pv pvh hvm generic linux", value),
        "disk" => {
            let options = value.split("target=").next().unwrap_or_default();
            let is_plain = |key: &str, value: &str| {
                has("format vdev access devtype backendtype discard no-discard direct-io-safe", key) && is_word(value)
            };
            [PLACEHOLDER_PATH, ""].contains(&target(value)) && all_options(options, is_plain)
        }
        "vif" => all_options(value, |key, value| match key {
            "script" => value == "vif-bridge",
            "ip" | "rate" => is_word(&value.replace(['/', '@'], "")),
            _ => has("mac bridge type model mtu vifname", key) && is_word(value),
        }),
        "vfb" => all_options(value, |key, value| match key {
            "vnclisten" => value == socket,
            "vncpasswd" => true,
            _ => has("type vnc vncunused keymap", key) && is_word(value),
        }),
        _ if has(ON_END, key) => has("destroy restart soft-reset", value),
        _ => has(TEXTS, key) || has(WORDS, key) && is_word(value),
    }
}

/// Each value that the list does not allow, as `key = "value"`.
pub(super) fn findings(text: &str, vm: &str) -> Vec<String> {
    let (given, socket) = (Assignments::read(text), listeners::xen_socket(vm));
    // Report lines that xl may parse differently from hapair; for example, xl reads `\057` as a slash.
    let is_unclear = |(number, line): &(usize, &str)| {
        given.unreadable_line() == Some(number + 1) || line.contains('\\') && !line.starts_with('#')
    };
    let unclear = text.lines().enumerate().filter(is_unclear).map(|(_, line)| line.replace(char::is_control, " "));
    let others = given.each().filter(|(key, value)| !is_allowed(key, value, &socket));
    unclear.chain(others.map(|(key, value)| format!("{} = {value:?}", key.escape_debug()))).collect()
}
