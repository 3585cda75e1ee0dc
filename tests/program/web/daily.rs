//! `make matrix PART=web-daily`: everyday VM operations in Chromium, on a lab pair. Each result is verified inside the
//! guest.

use hapair::lab::recorder::{self, Recorder};
use hapair::node::At;

use super::browser::Browser;
use super::lab::{CLUSTER, Lab, NODES, VMS};
use super::machines::{begin, write};
use super::server::Server;
use crate::sshd::until;

const VM: &str = VMS[0].name;

/// Waits until the guest's reply to `request` contains `word`, or, if `has` is false, does not contain it.
fn expect(guest: &Recorder, request: &str, word: &str, has: bool) {
    let what = format!("the {request} of the guest have {word}: {has}");
    until(&what, || guest.ask(request).is_ok_and(|reply| reply.lines.concat().contains(word) == has));
}

/// Fills in the form of a button, and runs it.
fn operate(browser: &Browser, verb: &str, values: &[(&str, &str)]) {
    browser.operate(&format!("{verb}…"), values, verb);
}

fn host(lab: &Lab, vm: &str) -> At {
    let runs = |at: &At| lab.ssh(*at, &format!("test -e /run/libvirt/qemu/{vm}.pid")).is_ok();
    At::BOTH.into_iter().find(runs).expect(vm)
}

/// Calls a function of `tests/lab/lib.sh`.
fn shell(call: &str) {
    duct::cmd!("sh", "-c", format!(". tests/lab/lib.sh; {call}")).run().unwrap();
}

#[test]
#[ignore = "needs two machines: make matrix PART=web-daily"]
fn the_daily_work_is_done_from_the_page() {
    let (lab, server, browser, mut guest) = begin();
    browser.open(&server.url(&format!("vm/{VM}")));
    devices(&browser, &mut guest);
    restarts(&lab, &browser, &mut guest);
    clone(&lab, &browser, &guest);
    crash(&lab, &server, &browser, &mut guest);
    plain_hardware(&server, &browser);
    assert_eq!(guest.lost().unwrap(), [0; 0]);
}

fn devices(browser: &Browser, guest: &mut Recorder) {
    const MAC: &str = "02:ff:00:00:00:02";
    let boot_id = write(guest);
    operate(browser, "Add disk", &[("size", "16M")]);
    operate(browser, "Add network interface", &[("bridge", recorder::BRIDGE), ("mac", MAC)]);
    expect(guest, "disks", "vdb 16", true);
    expect(guest, "cards", MAC, true);
    browser.click("Delete…");
    browser.fill(&[("confirm", VM)]);
    browser.run("Delete disk");
    browser.click("Remove network interface 2");
    browser.run("Remove network interface");
    expect(guest, "disks", "vdb", false);
    expect(guest, "cards", MAC, false);
    assert_eq!(write(guest), boot_id);
    println!("proof: the guest has got and lost a disk and a card, in one boot");
}

fn restarts(lab: &Lab, browser: &Browser, guest: &mut Recorder) {
    let first = write(guest);
    operate(browser, "Change", &[("memory", "120M")]);
    browser.wait_for("#content", "then 120M");
    operate(browser, "Restart", &[]);
    let second = write(guest);
    assert_eq!(guest.ask("shutdown").unwrap().lines, [first]);
    assert!(lab.ssh(host(lab, VM), &format!("virsh dominfo {VM}")).unwrap().contains("122880 KiB"));
    browser.wait_until("!document.querySelector('#content').innerText.includes('Waits for a restart')");
    operate(browser, "Cut power", &[]);
    assert!(guest.write().is_err());
    operate(browser, "Start", &[]);
    assert_ne!(write(guest), second);
    assert_ne!(guest.ask("shutdown").unwrap().lines, [second]);
    println!("proof: a change has waited for a clean restart; after `Cut power` the guest had not shut down");
}

fn clone(lab: &Lab, browser: &Browser, original: &Recorder) {
    let before = original.ask("read 64").unwrap();
    operate(browser, "Clone", &[("new", "twin"), ("bridge", recorder::BRIDGE)]);
    let cards = lab.ssh(host(lab, "twin"), "virsh -q domiflist twin").unwrap();
    let twin = Recorder::new(u8::from_str_radix(cards.trim().rsplit(':').next().unwrap(), 16).unwrap());
    expect(&twin, "read 64", &before.lines.concat(), true);
    assert_ne!(twin.ask("size").unwrap().boot_id, before.boot_id);
    assert_eq!(original.ask("size").unwrap().boot_id, before.boot_id);
    lab.hapair(&format!("vm remove twin --delete-disk --confirm {CLUSTER}")).unwrap();
    println!("proof: a clone has booted beside its original, with its {} records", before.lines.len());
}

fn crash(lab: &Lab, server: &Server, browser: &Browser, guest: &mut Recorder) {
    browser.wait_until("document.querySelectorAll('#graphs path').length === 6");
    let boot_id = write(guest);
    lab.ssh(host(lab, VM), &format!("kill -KILL $(cat /run/libvirt/qemu/{VM}.pid)")).unwrap();
    assert_ne!(write(guest), boot_id);
    browser.open(&server.url(""));
    operate(browser, "Try again", &[]);
    browser.wait_for("#verdict", &format!("{CLUSTER}: healthy"));
    browser.click("History");
    browser.wait_for("#events", "after its crash was noticed");
    browser.value(
        "fetch(document.querySelector('a[download]').href).then((it) => it.text()).then((text) => window.report = text), 0",
    );
    browser.wait_until(&format!("window.report?.includes('===== {}: DRBD')", NODES[1]));
    assert!(browser.value("window.report").as_str().unwrap().contains("after its crash was noticed"));
    println!("proof: the guest has graphs; its crash was cleared, and is in the History and in the report");
}

fn plain_hardware(server: &Server, browser: &Browser) {
    let (folder, guest, mac) = (tempfile::tempdir().unwrap(), Recorder::new(9), recorder::mac(9));
    let cd = folder.path().join("tools.iso").display().to_string();
    shell(&format!("full_kernel on; cd_image {cd} tools"));
    browser.open(&server.url(""));
    let sizes =
        [("name", "plain"), ("source", "demo"), ("memory", "192M"), ("disk", "16M"), ("bridge", recorder::BRIDGE)];
    let hardware = [("mac", mac.as_str()), ("disk-bus", "sata"), ("nic-model", "e1000")];
    browser.click("Add VM…");
    browser.add_vm(&sizes, &hardware);
    expect(&guest, "disks", "sda", true);
    expect(&guest, "cards", "e1000", true);
    browser.open(&server.url("vm/plain"));
    operate(browser, "Change", &[("cd", &cd)]);
    expect(&guest, "cd", "tools", true);
    println!("proof: a new guest has SATA and e1000, and reads the CD that it was given while it ran");
}
