//! `make screenshots`: pictures of the pages, on simulated nodes.

use std::fs;
use std::path::Path;

use super::browser::Browser;
use super::simulated::Cluster;

const SYNC: [&str; 2] = [
    "cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n    oos:409600\n\t[===>....] sync'ed: 38.7% (400/652)M\n\tfinish: 0:01:04 speed: 10,024 (9,876) K/sec",
    "cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n    oos:409600\n\t[===>....] sync'ed: 38.7% (400/652)M\n\tfinish: 0:01:04 speed: 10,024 (9,876) K/sec",
];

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
    browser.wait_for("dialog", "Gateway");
    save("add");
    cluster.edit_state("vm archive node1", "vm archive -");
    browser.open(&server.url("vm/archive"));
    browser.click("Roll back…");
    browser.wait_for("dialog", "Type the cluster's name");
    save("preview");
    cluster.edit_state("vm archive -", "vm archive node1");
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
    cluster.edit_state("vm web node2", "vm web node1");
    cluster.set_mirrors(|node, vm| (vm == "web").then_some(SYNC[node - 1]));
    browser.open(&server.url(""));
    browser.wait_for("main", "Resync");
    save("resync");
    cluster.lose_node2();
    browser.wait_for("main", "in the cluster it is UNCLEAN");
    save("degraded");
    cluster.pair.set_power(1, false);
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
