//! Tests, on a real file system, the hook that lets a guest start on a node whose disk is full.
#![allow(clippy::unwrap_used)]

use hapair::node::Cmd;
use hapair::plan::template::Templates;
use serde_json::json;

/// Runs a script on a node whose /var/lib has this size, and returns the output. The shell function `guest` writes as
/// much as libvirt does, and prints whether that worked.
fn on_node(size: &str, script: &str) -> String {
    const FUNCTIONS: &str = r#"text=$1
        hook() { sh -c "$text" hook web "$1" begin - || echo refused; }
        fill() { fallocate -l $(($(stat -f -c '%a * %S' /var/lib))) "$(mktemp -p /var/lib)"; }
        guest() { if head -c 20K /dev/zero >"$(mktemp -p /var/lib)"; then echo starts; else echo fails; fi; }
        reserve() { echo $(($(stat -c %s /var/lib/hapair/reserve) >> 20)); }"#;
    let hook = Templates::load(None).unwrap().render("kvm/hook.tera", &json!({})).unwrap();
    let prepare = format!("mount -t tmpfs -o size={size} none /var/lib && mkdir /var/lib/hapair || exit");
    let output = crate::namespace::run(&prepare, &[], &Cmd::write_sh(&format!("{FUNCTIONS}\n{script}"), [hook]));
    String::from_utf8(output.stdout).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn each_guest_gets_room_although_the_disk_fills_again() {
    let script =
        "hook prepare; fill; guest; hook prepare; guest; fill; hook stopped; guest; hook prepare; guest; reserve";
    assert_eq!(on_node("300M", script), "fails starts fails starts 62");
}

#[test]
fn the_reserve_is_made_whole_again_but_never_fills_a_disk_itself() {
    assert_eq!(on_node("400M", "hook prepare; fill; hook prepare; rm /var/lib/tmp.*; hook prepare; reserve"), "64");
    assert_eq!(on_node("100M", "hook prepare; reserve; fill; hook prepare; reserve"), "0 0");
}
