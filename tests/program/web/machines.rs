//! `make matrix PART=web`: Chromium against a pair of the lab with a real guest. `tests/lab/run` starts it in the pair's network.

use std::process::Command;
use std::time::{Duration, Instant};

use hapair::lab::recorder::Recorder;
use hapair::node::At;

use super::browser::{Browser, CONTROL, ENTER};
use super::lab::{CLUSTER, Lab, NODES, VMS};
use super::server::Server;
use crate::sshd::until;

const VM: &str = VMS[0].name;

/// True once noVNC's canvas has more than one colour.
pub(super) const HAS_PICTURE: &str = "[...document.querySelectorAll('#console canvas')].some((it) => it.width > 0 && \
                           new Set(new Uint32Array(it.getContext('2d').getImageData(0, 0, it.width, it.height).data.buffer)).size > 1)";

/// The text of the serial console, without the blanks, which each version of xterm.js draws in its own way.
pub(super) const ROWS: &str = r"document.querySelector('.xterm-rows').innerText.replace(/\s/g, '')";

/// Makes the guest sync a record, and returns the guest's boot id.
pub(super) fn write(guest: &mut Recorder) -> String {
    let mut boot_id = None;
    until("the guest answers", || {
        boot_id = guest.write().ok();
        boot_id.is_some()
    });
    boot_id.unwrap()
}

/// Opens the page of the lab's pair, waits until the pair is healthy, and connects to the first guest.
pub(super) fn begin() -> (Lab, Server, Browser, Recorder) {
    let lab = Lab::attach().unwrap();
    if std::env::var_os("INSTALL_FIRST").is_some() {
        until("the cluster answers", || lab.status().is_ok_and(|status| status["vms"][0]["node"].is_string()));
        lab.hapair("install").unwrap();
    }
    let mut web = Command::new(&lab.program);
    web.arg("web").args(&lab.options);
    let (server, browser, mut guest) = (Server::start(web), Browser::start(), Recorder::new(1));
    browser.open(&server.url(""));
    browser.wait_for("#verdict", &format!("{CLUSTER}: healthy"));
    until("the guest answers", || guest.resume().is_ok());
    (lab, server, browser, guest)
}

#[test]
#[ignore = "needs two machines: make matrix PART=web"]
fn a_real_guest_is_managed_from_the_page() {
    let (lab, server, browser, mut guest) = begin();
    let healthy = format!("{CLUSTER}: healthy");
    let boot_id = write(&mut guest);
    let host = if lab.status().unwrap()["vms"][0]["node"] == NODES[0] { At::First } else { At::Second };
    let target = NODES[host.peer()];

    let page = server.url(&format!("vm/{VM}"));
    let screen = browser.new_tab(&page);
    browser.click("Screen");
    browser.wait_until(HAS_PICTURE);
    browser.value("window.before = document.querySelector('#console canvas')");
    let serial = browser.new_tab(&page);
    browser.click("Serial console");
    browser.wait_for("#console", "demo guest: tick");
    browser.type_keys("typed in the page");
    browser.wait_for("#console", "typed in the page");
    browser.click(&format!("Move to {target}…"));
    browser.run("Move");
    browser.wait_for("#content", &format!("runs on {target}"));
    assert_eq!(write(&mut guest), boot_id);
    println!("proof: {VM} was moved to {target} from the page, and has kept its boot id");

    // Ctrl-R makes the guest's kernel reprint the unfinished input line, which proves that the keys reached the guest.
    browser.wait_until(&format!("/{VM}on{target}.*tick/.test({ROWS})"));
    browser.value("document.querySelector('#console textarea').focus()");
    browser.type_keys(&format!("{CONTROL}r"));
    browser.wait_until(&format!("{ROWS}.includes('^Rtypedinthepage')"));
    browser.click("Serial console");
    browser.switch_to(&screen);
    browser.wait_until(&format!("!window.before.isConnected && {HAS_PICTURE}"));
    browser.click("Screen");
    println!("proof: both consoles have followed the move, and the guest has repeated what was typed before it");

    browser.switch_to(&serial);
    browser.click("Take snapshot…");
    browser.click("Preview");
    browser.run("Take snapshot");
    browser.wait_for("#content", "Roll back…");
    browser.click("Grow disk 1");
    browser.wait_for("dialog", "New total size");
    browser.type_keys(&format!("64M{ENTER}"));
    browser.run("Grow disk");
    until("the guest sees its larger disk", || {
        guest.ask("size").is_ok_and(|reply| reply.lines.concat().parse::<u64>().unwrap() >= 64 << 11)
    });
    println!("proof: a snapshot, and a larger disk that the guest sees");

    browser.open(&server.url(""));
    browser.wait_for("#verdict", &healthy);
    // Let the nodes settle: the page waits longer for a node that was recently overloaded, as the lab's nodes are by
    // each operation.
    std::thread::sleep(Duration::from_secs(30));
    lab.machine("power-off", host.peer()).unwrap();
    let cut = Instant::now();
    let (by_status, by_page) = std::thread::scope(|scope| {
        let status = scope.spawn(|| {
            assert_eq!(lab.status().unwrap()["nodes"][host.peer().index()]["reachable"], false);
            cut.elapsed()
        });
        browser.wait_for(&format!("[aria-label={target}]"), "can't be reached");
        let by_page = cut.elapsed();
        (status.join().unwrap(), by_page)
    });
    println!("proof: {target} has lost power; status said so after {by_status:.1?}, the page after {by_page:.1?}");
    assert!(by_page < by_status + Duration::from_secs(5));
    browser.wait_for(&format!("[aria-label={}] .vms", NODES[host]), "runs");
    assert_ne!(write(&mut guest), boot_id);
    assert_eq!(guest.lost().unwrap(), [0; 0]);
    lab.machine("power-on", host.peer()).unwrap();
    browser.wait_for("#verdict", &healthy);
    browser.click("History");
    browser.wait_for("main", &format!("of {target} by {}: success", NODES[host]));
    println!("proof: the page has shown the takeover, the fencing and the healthy pair; the guest has all its records");

    browser.open(&page);
    browser.wait_for("#content", "Roll back…");
    browser.click("Remove…");
    browser.click("Preview");
    browser.wait_for("dialog", "Type the cluster's name");
    browser.type_keys(CLUSTER);
    browser.run("Remove");
    browser.wait_for("#content", &format!("There is no VM {VM}"));
    assert!(guest.write().is_err());
    println!("proof: {VM} was removed after its consent was typed");

    browser.open(&server.url(&format!("node/{target}")));
    for (verb, state) in [("Drain", "standby"), ("Resume", "online")] {
        browser.click(&format!("{verb}…"));
        browser.run(verb);
        browser.wait_for("#content .heading", state);
    }
    browser.click("Overview");
    browser.click("Add VM…");
    browser.add_vm(
        &[("name", "second"), ("source", "demo"), ("memory", "128M"), ("disk", "32M"), ("bridge", "none")],
        &[],
    );
    browser.wait_for("#console", "demo guest: tick");
    println!("proof: a node was drained and resumed, and a new VM has booted");
}
