//! The audit log, as `hapair events` and the History show it.

use serde_json::Value;

use super::simulated::Cluster;
use super::site::{Site, add_users};
use super::team::body;
use crate::sshd::until;

/// Each run as `COMMAND: RESULT`.
fn runs(cluster: &Cluster) -> Vec<String> {
    let output = cluster.command(&["events", "--format", "json"]).output().unwrap();
    let all: Value = serde_json::from_slice(&output.stdout).unwrap();
    let runs = all["events"].as_array().unwrap().iter().filter(|event| event["kind"] == "run");
    let brief = |event: &Value| {
        let text = event["text"].as_str().unwrap();
        let (command, rest) = text.split_once(": hapair ").unwrap().1.rsplit_once(", by ").unwrap();
        format!("{command}: {}", rest.rsplit(": ").next().unwrap())
    };
    runs.map(brief).collect()
}

/// Runs a job through the API, and returns its exit code.
fn run_job(site: &Site, token: &str, operation: &str, values: &str) -> Value {
    let job = body(site.ask(&format!("POST /api/run/{operation}"), &[token], values));
    let job = format!("GET /api/jobs/{}", job["id"]);
    until("the job has ended", || !body(site.ask(&job, &[token], ""))["exit_code"].is_null());
    body(site.ask(&job, &[token], ""))["exit_code"].take()
}

#[test]
fn each_run_has_one_line_with_its_arguments_and_its_result() {
    let cluster = Cluster::new();
    let [_, operator, administrator] = &add_users(|script| cluster.on(1, script), "web");
    let (site, earlier) = (Site::start(&cluster, 1), runs(&cluster).len());
    let hapair = |line: &str| cluster.hapair(&line.split(' ').collect::<Vec<_>>());
    for line in
        ["vm snapshot web one", "vm snapshot web other --dry-run", "vm snapshot web one --remove", "vm clone web copy"]
    {
        let (code, said) = hapair(line);
        assert_eq!(code, 0, "{said}");
    }
    hapair("user change viewer --locked");
    cluster.switch("fail lvcreate");
    hapair("vm snapshot web two");
    cluster.switch("mend lvcreate");
    run_job(&site, operator, "vm-power-off", r#"{"name": "web"}"#);
    let taken = r#"{"name": "db", "iso": "https://ann:SECRET@h.invalid/a.iso?SECRET"}"#;
    assert_eq!(site.ask("POST /api/run/vm-add", &[administrator], taken).0, 422);

    cluster.switch("hang lvcreate");
    let calls = || runs(&cluster).len();
    let (before, mut killed) = (calls(), cluster.command(&["vm", "snapshot", "db", "cut"]).spawn().unwrap());
    until("the run has begun", || calls() > before);
    killed.kill().unwrap();
    killed.wait().unwrap();
    cluster.switch("mend lvcreate");

    let expected = [
        "vm snapshot web one: done",
        "vm snapshot web one --remove: done",
        "vm clone web copy: done",
        "user change viewer --locked: done",
        "vm snapshot web two: failed with exit code 1",
        "vm stop --force web: done",
        "vm add db --iso https://h.invalid/a.iso: failed with exit code 2",
        "vm snapshot db cut: no result (still running, or cut off)",
    ];
    assert_eq!(runs(&cluster)[earlier..], expected);
    assert!(!cluster.on(1, "cat /var/lib/hapair/audit/*").contains("SECRET"));
    let line = "hapair vm stop --force web, by operator (from 127.0.0.1): done";
    until("the History has it", || site.ask("GET /history", &[operator], "").1.contains(line));
    // Each node alone reports the same runs, except for the run that was refused on the other node's page.
    cluster.switch("power-off 1");
    assert_eq!(runs(&cluster)[earlier..], [&expected[..6], &expected[7..]].concat());
}

#[test]
fn no_flood_hides_what_somebody_did() {
    let cluster = Cluster::new();
    let [viewer, ..] = &add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    let administrator = site.administrators_cookie(&cluster);
    for number in 0..310 {
        assert_eq!(site.ask("POST /preview/vm-stop", &[viewer], &format!("name=vm{number}")).0, 403);
    }
    for _ in 0..25 {
        site.cookie("viewer");
        site.ask("GET /api/jobs", &["Authorization: Bearer hapair_old"], "");
    }
    // Simulate a partial line after a power failure, and a log with more days than are retained.
    cluster.on(1, "cd /var/lib/hapair/audit; printf '{\"for' >>$(ls | tail -n 1); for day in $(seq 1000 1420); do : >1999$day.jsonl; done");
    site.cookie("operator");
    assert_eq!(cluster.on(1, "ls /var/lib/hapair/audit | wc -l"), "400");

    let (_, events) = cluster.hapair(&["events"]);
    let lines =
        ["viewer (from 127.0.0.1) was refused", "viewer (from 127.0.0.1) has logged in", "This token is unknown"];
    assert_eq!(lines.map(|line| events.matches(line).count()), [20; 3], "{events}");
    let mut history = String::new();
    until("the History is read", || {
        history = site.ask("GET /history", &[&administrator], "").1;
        history.contains("was refused")
    });
    for line in
        ["hapair user add viewer", "administrator (from 127.0.0.1) has logged in", "operator (from 127.0.0.1) has"]
    {
        assert!(history.contains(line) && events.contains(line), "{line}");
    }
}
