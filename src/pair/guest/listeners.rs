//! Removes a guest's displays and ports from the node's network.
//!
//! A display listens only on a root-only local socket, where `hapair vm console` and the web page find it. A port that
//! listens on TCP or UDP becomes a pseudo-terminal. These edits take effect at the next start; a running guest migrates
//! with the definition that it was started with.

use std::ops::Range;

use roxmltree::Node;

use super::domain::attribute;
use super::xl::{Assignments, option};
use super::{Language, is_under, xml};

/// The folders in which libvirt creates the sockets of a guest's channels, if the definition names no path.
const CHANNELS: [&str; 3] =
    ["/var/lib/libvirt/qemu/channel", "/run/libvirt/qemu/channel", "/var/run/libvirt/qemu/channel"];

/// Which listeners are closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// All displays and ports, for a definition that was written for another host.
    All,
    /// Only displays without a password, for a `config` that the administrator wrote for this pair.
    OpenScreens,
}

/// The listen address for a VM's display under Xen. Only root can enter the folder, which also contains Xen's own
/// sockets.
pub fn xen_socket(vm: &str) -> String {
    format!("unix:/var/run/xen/vnc-{vm}")
}

/// The configuration without the listeners in `scope`. Under Xen, the display then listens at `xen_address`. Text that
/// can't be parsed is returned unchanged; the configuration reader reports the parse error.
pub fn close(language: Language, text: &str, scope: Scope, xen_address: &str) -> String {
    match language {
        Language::Libvirt => close_in_domain(text, scope),
        Language::Xl => close_in_xl(text, scope, xen_address),
    }
}

/// Sentences for the user that describe what [`close`] changes in an imported guest.
pub fn changes(language: Language, text: &str) -> Vec<String> {
    let (has_screen, has_port) = match language {
        Language::Libvirt => {
            let Ok(document) = xml::parse(text) else { return Vec::new() };
            let devices = || all_devices(document.root_element());
            (devices().any(is_reachable_screen), devices().any(is_listening_port))
        }
        Language::Xl => {
            let given = Assignments::read(text);
            (has_xl_screen(&given), given.all("serial").iter().any(|port| is_listening_xl_port(port)))
        }
    };
    let sentences = [
        (has_screen, "its screen no longer listens on a network address: open it with `hapair vm console --vnc`"),
        (has_port, "its ports that listen on the network become local terminals: `hapair vm console` opens the first"),
    ];
    sentences.into_iter().filter(|(applies, _)| *applies).map(|(_, sentence)| sentence.to_owned()).collect()
}

/// libvirt reads every `<devices>`, not only the first.
fn all_devices<'a, 'i>(domain: Node<'a, 'i>) -> impl Iterator<Item = Node<'a, 'i>> {
    domain.children().filter(|it| it.has_tag_name("devices")).flat_map(|it| it.children()).filter(Node::is_element)
}

fn is_screen(device: Node<'_, '_>, kinds: &[&str]) -> bool {
    device.has_tag_name("graphics") && device.attribute("type").is_some_and(|kind| kinds.contains(&kind))
}

/// Without an address, libvirt lets a display listen on the loopback interface, which every user of the node can reach.
fn is_reachable_screen(device: Node<'_, '_>) -> bool {
    let mut listens = device.children().filter(|it| it.has_tag_name("listen")).peekable();
    let is_local = match listens.peek() {
        None => device.has_attribute("socket"),
        Some(_) => listens.all(|listen| matches!(listen.attribute("type"), Some("socket" | "none"))),
    };
    is_screen(device, &["vnc", "spice", "rdp"]) && !is_local
}

fn is_port(device: Node<'_, '_>) -> bool {
    ["serial", "console", "parallel", "channel", "redirdev", "smartcard"].iter().any(|name| device.has_tag_name(*name))
}

fn is_listening_port(device: Node<'_, '_>) -> bool {
    let binds = device.children().any(|it| it.has_tag_name("source") && it.attribute("mode") == Some("bind"));
    is_port(device) && (device.attribute("type") == Some("udp") || device.attribute("type") == Some("tcp") && binds)
}

/// Whether a port has a path that libvirt generated at the guest's last start, and would generate again if it were
/// missing.
fn has_generated_path(device: Node<'_, '_>) -> bool {
    let path = attribute(device, "source", "path");
    match device.attribute("type") {
        None | Some("pty") => is_port(device) && (path.is_some() || device.has_attribute("tty")),
        Some("unix") => {
            device.has_tag_name("channel") && path.is_some_and(|path| CHANNELS.iter().any(|own| is_under(path, own)))
        }
        _ => false,
    }
}

/// The element without the attributes and children with these names, and with a new first attribute and first child.
fn rebuilt(element: Node<'_, '_>, without: &[&str], new_attribute: &str, new_child: &str) -> String {
    let (text, name) = (element.document().input_text(), element.tag_name().name());
    let attributes = element.attributes().filter(|it| !without.contains(&it.name()));
    let attributes: String = attributes.map(|it| format!(" {}", &text[it.range()])).collect();
    let children = element.children().filter(|it| it.is_element() && !without.contains(&it.tag_name().name()));
    let children: String = children.map(|it| &text[it.range()]).collect();
    format!("<{name}{new_attribute}{attributes}>{new_child}{children}</{name}>")
}

fn close_in_domain(text: &str, scope: Scope) -> String {
    const SOCKET: &str = r#"<listen type="socket"/>"#;
    // SPICE's `defaultMode` and `channel` can demand TLS, which a socket does not have.
    const OF_THE_NETWORK: [&str; 8] =
        ["listen", "port", "tlsPort", "autoport", "websocket", "socket", "defaultMode", "channel"];
    let Ok(document) = xml::parse(text) else { return text.to_owned() };
    let devices = || all_devices(document.root_element());
    // The consoles speak only VNC, which QEMU can't combine with OpenGL.
    let mut needs_vnc = !devices().any(|it| is_screen(it, &["vnc"]) || attribute(it, "gl", "enable") == Some("yes"));
    let mut edits: Vec<(Range<usize>, String)> = Vec::new();
    for device in devices() {
        let is_meant = match scope {
            Scope::All => is_screen(device, &["vnc", "spice", "rdp", "sdl", "desktop"]),
            Scope::OpenScreens => is_reachable_screen(device) && device.attribute("passwd").is_none_or(str::is_empty),
        };
        let new = if is_meant {
            let has_socket = is_screen(device, &["vnc", "spice"]);
            let own = if has_socket { rebuilt(device, &OF_THE_NETWORK, "", SOCKET) } else { String::new() };
            if std::mem::take(&mut needs_vnc) {
                format!(r#"{own}<graphics type="vnc">{SOCKET}</graphics>"#)
            } else {
                own
            }
        } else if scope == Scope::All && is_listening_port(device) {
            rebuilt(device, &["type", "source", "protocol"], r#" type="pty""#, "")
        } else if scope == Scope::All && has_generated_path(device) {
            rebuilt(device, &["tty", "source"], "", "")
        } else {
            continue;
        };
        edits.push((device.range(), new));
    }
    let mut text = text.to_owned();
    for (range, new) in edits.into_iter().rev() {
        text.replace_range(range, &new);
    }
    text
}

fn is_on(value: Option<&str>) -> bool {
    value.is_some_and(|value| value != "0")
}

/// An HVM guest has VNC unless it is switched off (xl.cfg(5)).
fn has_xl_vnc(given: &Assignments) -> bool {
    let is_hvm = [given.first("type"), given.first("builder")].contains(&Some("hvm"));
    is_on(given.first("vnc").or(is_hvm.then_some("1")))
}

fn has_xl_screen(given: &Assignments) -> bool {
    has_xl_vnc(given) || is_on(given.first("spice")) || is_on(given.first("sdl")) || !given.all("vfb").is_empty()
}

/// QEMU's notations: `tcp:HOST:PORT,server`, `telnet:` and `websocket:` alike, and `udp:`, which always receives.
fn is_listening_xl_port(port: &str) -> bool {
    let port = port.trim_start_matches("mon:");
    port.starts_with("udp:") || !port.starts_with("unix:") && port.contains(",server")
}

/// In an xl file the last assignment wins, so the new values are appended.
fn close_in_xl(text: &str, scope: Scope, address: &str) -> String {
    let given = Assignments::read(text);
    let is_meant = |password: Option<&str>| scope == Scope::All || password.is_none_or(str::is_empty);
    let list = |items: Vec<String>| {
        let quoted = |item: &String| format!("\"{}\"", item.replace('\\', r"\\").replace('"', "\\\""));
        format!("[ {} ]", items.iter().map(quoted).collect::<Vec<_>>().join(", "))
    };
    let mut lines = Vec::new();
    // xl can give SPICE no socket, so VNC takes its place.
    let spice_password = given.first("spicepasswd").filter(|_| !is_on(given.first("spicedisable_ticketing")));
    let replaced = [("spice", is_meant(spice_password)), ("sdl", scope == Scope::All)];
    lines.extend(
        replaced.iter().filter(|(key, is)| *is && is_on(given.first(key))).map(|(key, _)| format!("{key} = 0")),
    );
    let gets_vnc = !lines.is_empty();
    lines.extend(gets_vnc.then(|| "vnc = 1".to_owned()));
    if (gets_vnc || has_xl_vnc(&given) || !given.all("vnclisten").is_empty()) && is_meant(given.first("vncpasswd")) {
        // With `vncunused`, xl passes a range of ports, which QEMU refuses for a socket.
        lines.push(format!("vnclisten = \"{address}\"\nvncdisplay = 0\nvncunused = 0"));
    }
    // QEMU shows only the first frame buffer.
    if let Some(screen) = given.all("vfb").first()
        && is_meant(option(screen, "vncpasswd"))
    {
        let kept = ["vncpasswd", "keymap"].map(|key| option(screen, key).map(|value| format!(",{key}={value}")));
        let kept: String = kept.into_iter().flatten().collect();
        lines.push(format!("vfb = {}", list(vec![format!("type=vnc,vnc=1,vnclisten={address},vncunused=0{kept}")])));
    }
    let ports = given.all("serial");
    if scope == Scope::All && ports.iter().any(|port| is_listening_xl_port(port)) {
        let local = |port: &String| if is_listening_xl_port(port) { "pty".to_owned() } else { port.clone() };
        lines.push(format!("serial = {}", list(ports.iter().map(local).collect())));
    }
    if lines.is_empty() {
        return text.to_owned();
    }
    format!(
        "{}\n\n# Written by hapair: open the screen with `hapair vm console --vnc`.\n{}\n",
        text.trim_end(),
        lines.join("\n")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const VNC: &str = r#"<graphics type="vnc"><listen type="socket"/></graphics>"#;

    fn domain(devices: &str) -> String {
        format!("<domain>\n<!-- mine -->\n<devices>{devices}</devices></domain>")
    }

    fn closed(devices: &str, scope: Scope) -> String {
        close(Language::Libvirt, &domain(devices), scope, "")
    }

    #[test]
    fn every_screen_of_libvirt_gets_a_socket() {
        for screen in [
            r#"<graphics type="vnc" port='5900' autoport='no' listen='0.0.0.0'><listen type='address' address='0.0.0.0'/></graphics>"#,
            r#"<graphics type="vnc" websocket='5700'><listen type='address' address='::'/></graphics>"#,
            r#"<graphics type="vnc"><listen type='network' network='default'/></graphics>"#,
            r#"<graphics type="vnc"/>"#,
            "<graphics type='rdp' port='3389'/>",
        ] {
            for scope in [Scope::All, Scope::OpenScreens] {
                assert_eq!(closed(screen, scope), domain(VNC), "{screen}");
            }
            assert_eq!(changes(Language::Libvirt, &domain(screen)).len(), 1, "{screen}");
        }
        assert_eq!(closed(r#"<graphics type="vnc" socket='/etc/a'/>"#, Scope::All), domain(VNC));
        assert_eq!(closed(VNC, Scope::All), domain(VNC));
        assert!(changes(Language::Libvirt, &domain(VNC)).is_empty());
    }

    #[test]
    fn spice_stays_and_the_consoles_get_vnc_beside_it() {
        let spice = "<graphics type='spice' tlsPort='5901' defaultMode='secure'><channel name='main' mode='secure'/>\
                     <image compression='off'/></graphics>";
        let local = r#"<graphics type='spice'><listen type="socket"/><image compression='off'/></graphics>"#;
        assert_eq!(closed(spice, Scope::All), domain(&format!("{local}{VNC}")));
        assert_eq!(closed(&format!("{VNC}{spice}"), Scope::All), domain(&format!("{VNC}{local}")));
    }

    #[test]
    fn a_password_is_kept_and_only_in_your_own_configuration_it_keeps_the_address() {
        let screen = "<graphics type='vnc' listen='0.0.0.0' passwd='a&amp;b' keymap='de'/>";
        let local = r#"<graphics type='vnc' passwd='a&amp;b' keymap='de'><listen type="socket"/></graphics>"#;
        assert_eq!(closed(screen, Scope::All), domain(local));
        assert_eq!(closed(screen, Scope::OpenScreens), domain(screen));
        assert!(!closed(&screen.replace("a&amp;b", ""), Scope::OpenScreens).contains("0.0.0.0"));
    }

    #[test]
    fn ports_of_libvirt_listen_nowhere_and_lose_generated_paths() {
        for (port, new) in [
            (
                "<serial type='tcp'><source mode='bind' host='0.0.0.0' service='4555'/><protocol type='telnet'/><target port='0'/></serial>",
                r#"<serial type="pty"><target port='0'/></serial>"#,
            ),
            ("<console type='udp'><source mode='bind' service='9'/></console>", r#"<console type="pty"></console>"#),
            (
                "<console type='pty' tty='/dev/pts/3'><source path='/dev/pts/3'/></console>",
                "<console type='pty'></console>",
            ),
            (
                "<channel type='unix'><source mode='bind' path='/run/libvirt/qemu/channel/1-db/agent'/></channel>",
                "<channel type='unix'></channel>",
            ),
        ] {
            assert_eq!(closed(port, Scope::All), domain(new));
            assert_eq!(closed(port, Scope::OpenScreens), domain(port));
        }
    }

    fn closed_xl(text: &str, scope: Scope) -> Assignments {
        Assignments::read(&close(Language::Xl, text, scope, &xen_socket("web")))
    }

    #[test]
    fn every_screen_of_xen_gets_a_socket() {
        for text in [
            "builder = 'hvm'\nvnclisten = '0.0.0.0'\nvncdisplay = 3",
            "type = 'hvm'",
            "vnc = 1\nvnclisten = '192.0.2.1:4' # a PV guest",
            "type = 'hvm'\nvnc = 0\nspice = 1\nspicehost = '0.0.0.0'\nspicepasswd = 'x'\nspicedisable_ticketing = 1",
        ] {
            for new in [Scope::All, Scope::OpenScreens].map(|scope| closed_xl(text, scope)) {
                let values = ["vnclisten", "vncdisplay", "vncunused"].map(|key| new.first(key));
                assert_eq!(values, ["unix:/var/run/xen/vnc-web", "0", "0"].map(Some), "{text}");
                assert!(has_xl_vnc(&new) && !is_on(new.first("spice")), "{text}");
            }
            assert_eq!(changes(Language::Xl, text).len(), 1, "{text}");
        }
        let buffer = closed_xl("vfb = [ 'type=vnc,vnclisten=0.0.0.0,vncdisplay=2,keymap=de', 'vnc=1' ]", Scope::All);
        assert_eq!(buffer.all("vfb"), ["type=vnc,vnc=1,vnclisten=unix:/var/run/xen/vnc-web,vncunused=0,keymap=de"]);
    }

    #[test]
    fn under_xen_ports_are_closed_and_what_is_not_open_stays() {
        let ports = "serial = [ 'telnet:0.0.0.0:7000,server,nowait', 'null', 'udp::4555' ]";
        assert_eq!(closed_xl(ports, Scope::All).all("serial"), ["pty", "null", "pty"]);
        for text in
            [ports, "type = 'pvh'", "type = 'hvm'\nvnc = 0", "type = 'hvm'\nvnclisten = '0.0.0.0'\nvncpasswd = 'x'"]
        {
            assert_eq!(close(Language::Xl, text, Scope::OpenScreens, ""), text);
        }
    }
}
