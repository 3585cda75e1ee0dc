//! The page that `install` sets up on a pair of the lab, with a real guest. `tests/lab/run` starts it in the pair's network.

use hapair::node::At;

use super::browser::Browser;
use super::installer::{boot_from_a_url, install_a_guest};
use super::lab::{Lab, NODES};
use super::machines::HAS_PICTURE;
use super::site::{add_users, log_in};

#[test]
#[ignore = "needs two machines: make prove NAME=web-team"]
fn each_role_logs_in_and_goes_on_at_the_other_node() {
    let install = ". tests/lab/lib.sh; offer 1 web & offer 2 web; wait; section web '{}'; hapair install; hapair install; said 'Nothing to do'";
    duct::cmd!("sh", "-c", install).run().unwrap();
    let (lab, browser) = (Lab::attach().unwrap(), Browser::start());
    add_users(|script| lab.ssh(At::First, script).unwrap(), "vm01");
    let front_and_worker = "$(systemctl show -P MainPID hapair-web) $(pgrep -P $(cat /run/hapair-nginx.pid))";
    let owners =
        lab.ssh(At::First, &format!("for pid in {front_and_worker}; do ps -o user:20= -p $pid; done")).unwrap();
    assert_eq!(owners.split_whitespace().collect::<Vec<_>>(), ["hapair-web"; 2]);
    assert_eq!(lab.ssh(At::First, "find /var/lib/nginx -user hapair-web").unwrap().trim(), "");
    let host = if lab.status().unwrap()["vms"][0]["node"] == NODES[0] { At::First } else { At::Second };
    let work = |at: At, role: &str| {
        let origin = format!("https://198.18.77.{}", at.index() + 1);
        log_in(&browser, &origin, role, &|script| lab.ssh(at, script).unwrap());
        browser.open(&format!("{origin}/vm/vm01"));
        browser.wait_for("#content", &format!("runs on {}", NODES[at]));
        assert_eq!(browser.text("#content").contains("Change…"), role == "administrator");
        if role == "viewer" {
            assert_eq!(browser.text("#consoles"), "");
        } else {
            browser.click("Screen");
            browser.wait_until(HAS_PICTURE);
            browser.click("Serial console");
            browser.wait_for("#console", "demo guest: tick");
        }
        if role == "administrator" {
            // The address at which the browser reaches the node moves to the new bridge.
            browser.click("Settings");
            browser.operate("Add to Networks", &[("bridge", "lan"), ("interface", "vec2")], "Save");
            for at in At::BOTH {
                lab.ssh(at, "test -e /sys/class/net/lan/brif/vec2").unwrap();
            }
            install_a_guest(&browser);
            boot_from_a_url(&browser);
        }
        browser.click("Log out");
        browser.wait_for("h1", "Log in");
        println!("proof: the {role} has worked on the page of {}", NODES[at]);
    };
    for role in ["viewer", "administrator"] {
        work(host, role);
    }
    // Block the first link, so that the peer can get the list of users only over the second link.
    let forget = "rm /etc/hapair/users.json; printf 'Match host node?\\nPort 1\\n' >/root/.ssh/config; systemctl restart hapair-broker";
    lab.ssh(
        host.peer(),
        &format!("{forget}; until [ -n \"$(ss -Hlx src /run/hapair-broker/socket)\" ]; do sleep 1; done"),
    )
    .unwrap();
    log_in(&browser, &format!("https://198.18.77.{}", host.peer().index() + 1), "viewer", &|_| String::new());
    browser.click("Log out");
    lab.ssh(host.peer(), "rm /root/.ssh/config").unwrap();
    lab.machine("power-off", host).unwrap();
    work(host.peer(), "operator");
}
