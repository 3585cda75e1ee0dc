//! Real guests boot an installer from an upload and from a URL, with nothing but the page. `tests/guests/build` makes the ISO.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use super::browser::{Browser, ENTER};
use super::lab::NODES;
use super::machines::{HAS_PICTURE, ROWS};

const ISO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/guests/installer.iso");

/// Presses Enter in the serial console until the guest shows `prompt`, which is given without its blanks.
fn await_prompt(browser: &Browser, prompt: &str) {
    browser.wait_until("!!document.querySelector('#console textarea')");
    browser.wait(prompt, || {
        browser.value("document.querySelector('#console textarea').focus()");
        browser.type_keys(ENTER);
        std::thread::sleep(Duration::from_secs(3));
        browser.value(&format!("{ROWS}.endsWith('{prompt}')")) == true
    });
}

/// `browser` has an administrator's session.
pub(super) fn install_a_guest(browser: &Browser) {
    browser.click("Storage");
    browser.wait_until("!!document.querySelector('[type=file]')");
    browser.upload(Path::new(ISO));
    browser.click("Add a VM from installer.iso");
    browser.add_vm(&[("name", "small"), ("memory", "192M"), ("disk", "64M"), ("bridge", "none")], &[]);
    browser.wait_until(HAS_PICTURE);
    browser.save_pictures("installer");

    browser.click("Serial console");
    await_prompt(browser, "Installto/dev/vda?");
    browser.type_keys(&format!("yes{ENTER}"));
    await_prompt(browser, "installedsystem>");
    browser.type_keys(&format!("mark=kept{ENTER}"));
    println!("proof: an uploaded installer has written the disk of a new VM, and the installed system has booted");

    let target = NODES.into_iter().find(|node| browser.text("#content").contains(&format!("Move to {node}"))).unwrap();
    browser.operate(&format!("Move to {target}…"), &[], "Move");
    await_prompt(browser, "installedsystem>");
    browser.type_keys(&format!("echo was-$mark{ENTER}"));
    browser.wait_for("#console", "was-kept");
    println!("proof: the installed system has moved to {target}, and its shell has kept a variable");

    browser.click("Remove…");
    browser.fill(&[("delete-disk", "")]);
    browser.click("Preview");
    browser.fill(&[("confirm", "small")]);
    browser.run("Remove");
    browser.wait_for("#content", "There is no VM small");
}

/// Serves the ISO for one download, at the address that this test has in the lab's network. Returns the URL.
fn serve_iso() -> String {
    let listener = TcpListener::bind("198.18.77.254:0").unwrap();
    let url = format!("http://{}/installer.iso", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut stream, iso) = (listener.accept().unwrap().0, std::fs::read(ISO).unwrap());
        BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty);
        write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", iso.len()).unwrap();
        stream.write_all(&iso).unwrap();
    });
    url
}

/// `browser` has an administrator's session.
pub(super) fn boot_from_a_url(browser: &Browser) {
    browser.click("Overview");
    browser.click("Add VM…");
    let url = serve_iso();
    browser.add_vm(&[("name", "fetched"), ("url", &url), ("memory", "192M"), ("disk", "64M"), ("bridge", "none")], &[]);
    browser.click("Serial console");
    await_prompt(browser, "Installto/dev/vda?");
    println!("proof: a new VM has booted an installer that its node has downloaded");
    browser.operate("Cut power…", &[], "Cut power");
}
