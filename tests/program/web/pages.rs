//! What a user does in the browser, on simulated nodes.

use hapair::run::event::{Event, Sink as _};
use hapair::run::journal::{Journal, RUNS};
use hapair::run::outcome::{Outcome, Part, Verdict};

use super::browser::{Browser, ENTER, ESCAPE, LEFT, SHIFT};
use super::server::Server;
use super::simulated::Cluster;
use crate::sshd::until;

const NODE1: &str = "[aria-label=node1]";
const NODE2: &str = "[aria-label=node2]";

#[test]
fn the_overview_follows_the_pair_until_both_nodes_are_gone() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    browser.open(&server.url(""));
    browser.wait_for("#verdict", "office: healthy");
    browser.wait_for(NODE1, "if node1 is lost: web, archive would start on node2");
    browser.wait_for(&format!("{NODE1} code"), "hapair recover alone node2");
    browser.set_size(360, 700);
    assert_eq!(browser.value("document.documentElement.scrollWidth <= innerWidth"), true);

    cluster.fail_web("<img id=injected src=x>");
    browser.wait_for(".problems", "<img id=injected src=x>");
    assert_eq!(browser.value("document.querySelector('#injected') === null"), true);

    cluster.lose_node2();
    browser.wait_for(NODE2, "can't be reached");
    browser.wait_for(NODE2, "in the cluster it is UNCLEAN");
    browser.wait_for(NODE1, "frozen");
    browser.wait_for("#verdict", "OUTAGE");
    assert!(!browser.text(NODE2).contains("runs") && !browser.text(NODE1).contains("runs"));
    let agrees = || cluster.hapair(&["status", "--health"]).1.lines().next() == Some(browser.text("#verdict").trim());
    until("the page has the verdict of status", agrees);

    cluster.switch("power-off 1");
    browser.wait_for("#verdict", "neither node can be reached");
    cluster.switch("power-on 1");
    browser.wait_for(NODE1, "online");

    cluster.edit_answers("vms: [", "vms: [{ name: new }, ");
    browser.wait_for("main", "not in the cib");
    cluster.edit_answers("vms: [", "wms: [");
    browser.wait_for("#notices", "wms");
    assert_eq!(browser.errors(), [""; 0]);

    drop(server);
    browser.wait_for("#offline", "hapair web does not answer. This page is from");
}

#[test]
fn usage_is_sorted_drawn_and_exported_and_a_failure_has_a_button() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    cluster.add_samples();
    let metrics = cluster.hapair(&["status", "--health", "--format", "prometheus"]).1;
    assert!(metrics.contains(r#"node="node1",vm="web",direction="written"} 900000"#), "{metrics}");
    let server = cluster.serve(&[]);
    browser.open(&server.url("?sort=Processor"));
    browser.wait_for("#vm-table tbody tr:first-child", "archive");
    browser.wait_for(NODE1, "820 GiB used, 1.1 TiB free; full in 140 days");

    // The VM's usage history is on the node that the VM has left.
    assert_eq!(cluster.hapair(&["vm", "move", "web", "node2"]).0, 0);
    browser.open(&server.url("vm/web?span=month"));
    browser.wait_for("#graphs", "written 878.9 KiB/s");
    assert_eq!(browser.value("document.querySelectorAll('#graphs path').length"), 6);
    assert_eq!(browser.value("document.querySelector('.axis').children.length"), 4);
    browser.value("document.querySelector('[aria-label^=Disks]').focus()");
    let latest = browser.text("#reading");
    browser.type_keys(LEFT);
    assert!(
        browser.text("#reading").ends_with("written 878.9 KiB/s") && browser.text("#reading") != latest,
        "{latest}"
    );

    cluster.fail_web("no luck");
    cluster.switch("mend virsh create");
    browser.open(&server.url(""));
    browser.click("Try again…");
    browser.wait_for("#summary", "The cluster forgets the failures of web");
    browser.run("Try again");
    assert_eq!(cluster.calls("--cleanup --resource web"), 1);
    assert_eq!(browser.errors(), [""; 0]);
}

#[test]
fn a_report_has_what_the_nodes_tell_and_no_password() {
    let cluster = Cluster::new();
    cluster.fail_web("no luck with geheim-eins");
    cluster.lose_node2();
    let file = cluster.place().join("report.txt");
    let report = ["report", "--out", file.to_str().unwrap()];
    assert_eq!([cluster.hapair(&report).0, cluster.hapair(&report).0], [0, 2]);
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(
        text.contains("no luck with ********") && text.contains("===== node1: DRBD") && !text.contains("geheim"),
        "{text}"
    );
}

#[test]
fn a_move_by_keyboard_is_previewed_takes_the_lock_and_outlives_its_tab() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    browser.open(&server.url(""));
    browser.tab_to("web");
    browser.type_keys(ENTER);
    browser.wait_for("h1", "web");
    browser.tab_to("Move to node2");
    browser.type_keys(ENTER);
    browser.wait_for("#summary", "web migrates to node2 while it runs");
    browser.tab_to("Show the command");
    browser.type_keys(ENTER);
    browser.wait_for("dialog", "hapair vm move web node2 --answers");
    assert!(browser.text("dialog .log").contains("move web to node2"));
    assert_eq!(cluster.calls("--ban"), 0);

    cluster.switch("hang crm_resource --ban");
    browser.tab_to("Move");
    browser.type_keys(ENTER);
    browser.wait_for("dialog #run .log", "node1  vm: move web to node2");
    assert_eq!(cluster.hapair(&["vm", "stop", "db"]).0, 7);
    browser.open("about:blank");
    cluster.switch("mend crm_resource --ban");
    until("the move is over", || server.get("runs/1").text.contains(">done<"));
    assert!(cluster.on(2, "virsh list --name").contains("web"));

    browser.open(&server.url("history"));
    browser.wait_for("main", "done in");
    assert!(browser.text("main").contains("Move web to node2"));
    assert_eq!(browser.errors(), [""; 0]);
}

#[test]
fn consent_and_refusals_are_those_of_the_command_line() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    assert_eq!(cluster.hapair(&["vm", "snapshot", "archive", "before-upgrade"]).0, 0);
    browser.open(&server.url("vm/archive"));
    browser.click("Shut down…");
    browser.run("Shut down");
    browser.click("Roll back…");
    browser.wait_for("dialog", "Type the cluster's name");
    browser.type_keys(&format!("offce{ENTER}"));
    browser.wait_for_error("confirm", "the name of this cluster is office; nothing was changed");
    browser.type_keys(ESCAPE);

    browser.click("Grow disk 1");
    browser.wait_for("dialog", "New total size");
    browser.type_keys(&format!("<b>1G{ENTER}"));
    browser.wait_for_error("size", "<b>1G");
    browser.fill(&[("size", "20992M")]);
    browser.click("Preview");
    browser.click("Back");
    browser.wait_until("document.querySelector('dialog [name=size]:focus')?.value === '20992M'");
    browser.click("Preview");
    browser.run("Grow disk");
    browser.wait_for("#hardware", "20992 MiB");
    browser.wait_for("#verdict", "office: healthy");

    browser.click("Start…");
    browser.run("Start");
    browser.wait_for("#content", "runs on node1");

    cluster.lose_node2();
    browser.open(&server.url("node/node1"));
    browser.click("Drain…");
    browser.wait_for("dialog", "This can't be done");
    assert!(browser.text("dialog .error").contains("node2") && browser.text("dialog .actions").trim() == "Close");
    assert_eq!(browser.errors(), [""; 0]);
}

#[test]
fn the_serial_console_follows_a_move_and_a_missing_package_is_named() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    browser.open(&server.url("vm/web"));
    browser.click("Serial console");
    browser.wait_for("#console", "web on node1 login:");
    browser.type_keys(&format!("root{ENTER}"));
    browser.wait_for("#console", "the guest got root");
    assert_eq!(cluster.hapair(&["vm", "move", "web", "node2"]).0, 0);
    browser.wait_for("#console", "web on node2 login:");
    browser.type_keys(&format!("{SHIFT}{ESCAPE}"));
    assert_eq!(browser.text(":focus"), "Serial console");
    assert_eq!(browser.errors(), [""; 0]);

    browser.click("Screen");
    browser.wait_for("#console-state", "web has no VNC screen");
    let answers = cluster.place().join("answers.yaml");
    let console = format!("console\0web\0--answers\0{}", answers.display());
    until("the serial console has ended", || crate::sshd::with_argument(&console).is_empty());

    let mut bare = cluster.command(&["web"]);
    bare.env("XDG_DATA_DIRS", cluster.place());
    let page = Server::start(bare).get("vm/web").text;
    assert!(page.contains("apt install node-xterm") && page.contains("apt install novnc"), "{page}");
}

#[test]
fn a_hung_guest_can_be_powered_off_and_a_run_can_be_cancelled() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    assert_eq!(cluster.hapair(&["vm", "change", "web", "--shutdown-timeout", "7200"]).0, 0);
    cluster.switch("fail virsh shutdown");
    let boot_id = || cluster.on(1, "cat /run/libvirt/qemu/web.pid");
    let before = boot_id();
    browser.open(&server.url("vm/web"));
    browser.click("Restart…");
    browser.click("Restart");
    browser.wait_for("#run", "shut web down");
    browser.click("Close");
    browser.click("Cut power…");
    browser.run("Cut power");
    browser.wait("the end of the restart", || server.get("runs/1").text.contains(">done<"));
    assert_ne!(boot_id(), before);

    browser.click("Shut down…");
    browser.click("Shut down");
    browser.click("Cancel the run");
    browser.wait_for("#run .state", "cancelled");
    browser.click("Close");
    browser.operate("Cut power…", &[], "Cut power");
    browser.wait_for("#verdict", "office: healthy");

    assert_eq!(cluster.hapair(&["vm", "change", "db", "--shutdown-timeout", "10"]).0, 0);
    cluster.hapair(&["vm", "stop", "db"]);
    browser.click("Overview");
    browser.wait_for(".problems", "db did not shut down in time");
    browser.operate("Dismiss…", &[], "Dismiss");
    browser.wait_for("#verdict", "office: healthy");
    assert_eq!(browser.errors(), [""; 0]);
}

#[test]
fn a_failover_offers_no_override_and_is_reported_afterwards() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let server = cluster.serve(&[]);
    browser.open(&server.url(""));
    cluster.switch("pause-ms 1000");
    cluster.switch("power-off 2");
    browser.wait_until("!!document.querySelector('#failover') && !document.body.innerText.includes('recover alone')");
    cluster.switch("pause-ms 100");
    browser.wait_for("#restarts tr", "db was started on node1");
    // The first start of each VM followed the installation's fencing test, and was not a restart.
    assert_eq!(browser.value("document.querySelectorAll('#restarts tr').length"), 1);
}

#[test]
fn the_history_has_the_last_drill_long_after_its_run() {
    let cluster = Cluster::new();
    let server = cluster.serve(&[]);
    let run = |command: &str, end: Event| {
        let (mut journal, _) = Journal::open(&cluster.place().join("state/office"), "office").unwrap();
        let [version, cluster, plan] = [""; 3].map(str::to_owned);
        let nodes = ["node1", "node2"].map(str::to_owned);
        journal
            .event(&Event::RunStarted { version, cluster, command: command.to_owned(), nodes, steps: Vec::new(), plan })
            .unwrap();
        journal.event(&end).unwrap();
    };
    let measured = Outcome { verdict: Verdict::Passed, acknowledged: 312, ..Outcome::skipped(Part::Power, "") };
    let parts = vec![measured, Outcome::skipped(Part::Migrate, "no VM runs")];
    run("drill", Event::DrillDone { passed: true, seconds: 90.0, parts, report: None });
    for _ in 0..RUNS + 5 {
        run("install", Event::RunDone { changed: 0, seconds: 1.0, summary: Vec::new() });
    }
    let page = server.get("history").text;
    assert!(page.contains("0 of 312") && page.contains("skipped: no VM runs"), "{page}");
    assert_eq!(page.matches("hapair install").count(), RUNS);
}
