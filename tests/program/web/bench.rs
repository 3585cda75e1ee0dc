//! `make bench`: the speed of the web page. The simulated nodes respond faster than real ones.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::server::Server;
use super::simulated::Cluster;
use super::site::{Site, add_users};
use super::team::body;
use crate::sshd::until;

fn timed(work: impl FnOnce()) -> Duration {
    let began = Instant::now();
    work();
    began.elapsed()
}

fn median(work: impl Fn()) -> Duration {
    let rounds: usize = std::env::var("ROUNDS").map_or(5, |rounds| rounds.parse().unwrap());
    let mut times: Vec<_> = (0..rounds).map(|_| timed(&work)).collect();
    times.sort();
    times[rounds / 2]
}

fn set_up_backups(cluster: &Cluster) {
    let settings = "backup.repository=/simulator/backups backup.schedule=never --stdin";
    cluster.on(1, &format!("echo backup.password=geheim-drei | hapair config set {settings} 2>&1"));
}

/// Gives the pair 1,000 backups and 10,000 events. The backups exist only in restic's list, which a script prints.
fn add_history(cluster: &Cluster) {
    set_up_backups(cluster);
    let now = jiff::Timestamp::now();
    let backup = |number: i64| {
        let tags = format!(
            "hapair-backup vm=app{:02} bytes=1000000 guest=off taken={}",
            number % 40 + 1,
            now.as_second() - 600 * number
        );
        json!({"id": format!("{number:08x}"), "time": now, "hostname": "office", "tags": tags.split(' ').collect::<Vec<_>>()})
    };
    let event = |number: i64| {
        let (id, author) = (number.to_string(), format!("user{}", number % 3));
        let entry = json!({"kind": "run", "id": id, "host": "desk", "author": author, "command": "hapair vm start web", "exit_code": 0});
        format!("{}\n", json!({"format": 1, "time": now.as_microsecond() - number * 1_000_000, "entry": entry}))
    };
    let list = r#"#!/bin/sh
case $* in *snapshots*) exec cat /root/backups.json ;; esac
exec /usr/local/sbin/real-backup "$@""#;
    for (script, input) in [
        ("cat >/root/backups.json", (0..1000).map(backup).collect::<Value>().to_string()),
        ("cd /usr/local/sbin && cp hapair-backup real-backup && cat >hapair-backup", list.to_owned()),
        ("cat >>/var/lib/hapair/audit/$(date -u +%Y%m%d).jsonl", (0..10_000).rev().map(event).collect()),
    ] {
        cluster.ssh(1, script).stdin_bytes(input).run().unwrap();
    }
}

#[test]
#[ignore = "a benchmark: make bench"]
fn pages() {
    assert!(std::env::var_os("PROGRAM").is_some(), "PROGRAM names the hapair to measure");
    let cluster = Cluster::with_vms(50);
    add_history(&cluster);
    let server = Server::start(cluster.command(&["web"]));
    println!("50 VMs, 1,000 backups and 10,000 events on simulated nodes; medians");
    let status = median(|| assert!(cluster.command(&["status", "--health"]).output().unwrap().status.success()));
    println!("hapair status --health  {status:9.1?}");
    for (path, text) in [
        ("", "app43"),
        ("vm/app01", "Firmware"),
        ("node/node1", "Usage"),
        ("storage", "Used by"),
        ("backups", "Older"),
        ("history", "user2"),
        ("settings", "hapair config set"),
    ] {
        until(text, || server.get(path).text.contains(text));
        let time = median(|| assert_eq!(server.get(path).status, 200));
        println!("/{path:22} {time:9.1?}  {:.3} x", time.div_duration_f64(status));
    }
}

/// Each daily operation with its command line and the values of its form. The whole list leaves the pair as it was.
fn daily_commands() -> Vec<(&'static str, &'static str, Value)> {
    let shop = |mut values: Value| {
        values["name"] = json!("shop");
        values
    };
    let remove = |vm: &str| json!({"name": vm, "delete-disk": true, "confirm": vm});
    vec![
        (
            "vm-add",
            "vm add shop --image demo --bridge none --disk 1G --prefer node1",
            shop(json!({"image": "demo", "bridge": "none", "disk": "1G", "prefer": "node1"})),
        ),
        ("vm-move", "vm move shop node2", shop(json!({"node": "node2"}))),
        ("vm-change", "vm change shop --memory 1G", shop(json!({"memory": "1G"}))),
        ("vm-restart", "vm restart shop", shop(json!({}))),
        ("vm-grow", "vm grow shop 2G", shop(json!({"size": "2G"}))),
        ("vm-disk-add", "vm disk add shop 1G", shop(json!({"size": "1G"}))),
        ("vm-disk-remove", "vm disk remove shop 2 --confirm shop", shop(json!({"number": 2, "confirm": "shop"}))),
        ("vm-nic-add", "vm nic add shop br0", shop(json!({"bridge": "br0"}))),
        ("vm-nic-remove", "vm nic remove shop 1", shop(json!({"card": "1"}))),
        ("vm-snapshot", "vm snapshot shop first", shop(json!({"label": "first"}))),
        ("backup-vm", "backup run shop", shop(json!({}))),
        ("vm-clone", "vm clone shop copy", shop(json!({"new": "copy"}))),
        ("vm-remove", "vm remove copy --delete-disk --confirm copy", remove("copy")),
        ("vm-stop", "vm stop shop", shop(json!({}))),
        ("vm-rollback", "vm rollback shop first --confirm shop", shop(json!({"label": "first", "confirm": "shop"}))),
        ("vm-snapshot-remove", "vm snapshot shop first --remove", shop(json!({"label": "first"}))),
        ("vm-start", "vm start shop", shop(json!({}))),
        ("backup-restore", "backup restore shop --as copy", shop(json!({"as": "copy"}))),
        ("vm-remove", "vm remove copy --delete-disk --confirm copy", remove("copy")),
        ("vm-remove", "vm remove shop --delete-disk --confirm shop", remove("shop")),
        ("node-drain", "node drain node2", json!({"name": "node2"})),
        ("node-resume", "node resume node2", json!({"name": "node2"})),
        ("node-drain", "node drain node1", json!({"name": "node1"})),
        ("node-resume", "node resume node1", json!({"name": "node1"})),
    ]
}

/// Compares the daily commands on a node's command line with the same operations through the page and the API, and measures how soon
/// a change reaches an open page.
#[test]
#[ignore = "a benchmark: make bench"]
fn daily_work() {
    for count in [3, 30] {
        let cluster = Cluster::with_vms(count);
        let [_, _, token] = &add_users(|script| cluster.on(1, script), "web");
        let sites = [1, 2].map(|node| Site::start(&cluster, node));
        let ask = |request: &str, body: &str| sites[0].ask(request, &[token], body);
        let await_job = |id: &str| {
            let job = loop {
                let job = body(ask(&format!("GET /api/jobs/{id}"), ""));
                if !job["exit_code"].is_null() {
                    break job;
                }
                std::thread::sleep(Duration::from_millis(50));
            };
            assert_eq!(job["exit_code"], 0, "{job}");
        };
        let by_page = |id: &str, values: &Value| {
            let field = |(name, value): (&String, &Value)| match value {
                Value::String(text) => format!("{name}={text}"),
                Value::Bool(_) => format!("{name}=on"),
                number => format!("{name}={number}"),
            };
            let form: Vec<String> = values.as_object().unwrap().iter().map(field).collect();
            let (status, text) = ask(&format!("POST /run/{id}"), &form.join("&"));
            assert_eq!(status, 201, "{id}: {text}");
            await_job(text.rsplit('/').next().unwrap());
        };
        let by_api = |id: &str, values: &Value| {
            await_job(&body(ask(&format!("POST /api/run/{id}"), &values.to_string()))["id"].to_string());
        };
        set_up_backups(&cluster);
        // A VM stays where a drain has put it, so each round begins and ends with all VMs on node2.
        cluster.on(1, "hapair node drain node1 2>&1 && hapair node resume node1 2>&1");
        let work = daily_commands();
        let shell: Vec<_> =
            work.iter().map(|(_, line, _)| timed(|| drop(cluster.on(1, &format!("hapair {line} 2>&1"))))).collect();
        let page: Vec<_> = work.iter().map(|(id, _, values)| timed(|| by_page(id, values))).collect();
        let api: Vec<_> = work.iter().map(|(id, _, values)| timed(|| by_api(id, values))).collect();
        println!("{count} VMs: the command line, the page without its preview, the API");
        for (index, (id, ..)) in work.iter().enumerate() {
            let [page, api] = [page[index], api[index]].map(|time| time.div_duration_f64(shell[index]));
            println!("{id:20} {:9.1?}  {page:.2} x  {api:.2} x", shell[index]);
        }
        let shell = median(|| drop(cluster.on(1, "hapair vm list")));
        let [page, api] =
            ["GET /", "GET /api/vms"].map(|request| median(|| drop(ask(request, ""))).div_duration_f64(shell));
        println!("{:20} {shell:9.1?}  {page:.2} x  {api:.2} x", "list");
        for (site, label) in sites.iter().zip(["seen-here", "seen-on-the-peer"]) {
            let shows = |text: &str| site.ask("GET /vm/db", &[token], "").1.contains(text);
            until("the snapshots are listed", || shows("None on the nodes") || shows("Roll back"));
            cluster.on(1, &format!("hapair vm snapshot db {label} 2>&1"));
            println!("{label}: {:.1?}, plus up to 1 s until the browser asks", timed(|| until(label, || shows(label))));
        }
    }
}

/// Measures the load on the nodes as the number of programs started, and the page's own cost as the broker's CPU time.
#[test]
#[ignore = "a benchmark: make bench"]
fn open_pages() {
    let cluster = Cluster::new();
    let [viewer, ..] = &add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    cluster.switch("pause-ms 1000");
    let script = r#"date +%s; cut -d ' ' -f 14-15 "$(dirname "$(grep -lsxz '[b]roker' /proc/[0-9]*/cmdline | head -n 1)")/stat""#;
    let counters = || {
        let numbers: Vec<usize> = cluster.on(1, script).split_whitespace().map(|word| word.parse().unwrap()).collect();
        [numbers[0], cluster.calls("virsh domstats"), 10 * (numbers[1] + numbers[2])]
    };
    for pages in [0, 1, 10] {
        let (before, began) = (counters(), Instant::now());
        while began.elapsed().as_secs() < 40 {
            let took = timed(|| (0..pages).for_each(|_| assert_eq!(site.ask("GET /", &[viewer], "").0, 200)));
            std::thread::sleep(Duration::from_secs(2).saturating_sub(took));
        }
        let [seconds, looks, milliseconds] = [0, 1, 2].map({
            let after = counters();
            move |index| after[index] - before[index]
        });
        println!(
            "{pages:2} open pages, in {seconds} s of the nodes: {looks} looks at them, and {milliseconds} ms in the broker"
        );
    }
}
