//! `make screenshots`: pictures of the pages, on simulated nodes.

use std::fs;
use std::path::Path;

use super::browser::Browser;
use super::simulated::Cluster;

#[test]
#[ignore = "writes pictures for a person to look at: make screenshots"]
fn take() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("screenshots");
    fs::create_dir_all(&folder).unwrap();
    let browser = Browser::start();
    let save = |name: &str| {
        for (width, scheme) in [(1200, "light"), (1200, "dark"), (390, "light")] {
            fs::write(folder.join(format!("{name}-{width}-{scheme}.png")), browser.screenshot(width, scheme)).unwrap();
        }
    };
    let cluster = Cluster::new();
    cluster.add_samples();
    let server = cluster.serve(&[]);
    browser.open(&server.url(""));
    save("healthy");
    browser.click("Add VM…");
    browser.wait_for("dialog", "Source");
    save("add");
    cluster.hapair(&["vm", "snapshot", "archive", "before-upgrade"]);
    cluster.hapair(&["vm", "stop", "archive"]);
    browser.open(&server.url("vm/archive"));
    browser.click("Roll back…");
    browser.wait_for("dialog", "Type the cluster's name");
    save("preview");
    cluster.hapair(&["vm", "start", "archive"]);
    browser.open(&server.url("vm/web"));
    browser.set_size(1200, 720);
    browser.wait_for("#graphs", "Network");
    browser.click("Serial console");
    browser.wait_for("#console", "login:");
    save("vm");
    browser.click("Move to node2…");
    browser.click("Move");
    browser.wait_for("#run .state", "done");
    save("run");
    browser.open(&server.url("history"));
    save("history");
    cluster.on(1, "drbdadm disk-options --resync-rate=700k vm-web; drbdadm invalidate vm-web");
    browser.open(&server.url(""));
    browser.wait_for("main", "Resync");
    save("resync");
    cluster.lose_node2();
    browser.wait_for("main", "in the cluster it is UNCLEAN");
    save("degraded");
    cluster.switch("power-off 1");
    browser.wait_for("#verdict", "neither");
    save("unreachable");

    for count in [1, 12, 50] {
        let cluster = Cluster::with_vms(count);
        cluster.add_samples();
        let server = cluster.serve(&[]);
        browser.open(&server.url(""));
        save(&format!("{count}-vms"));
    }
    println!("the pictures are in {}", folder.display());
}
