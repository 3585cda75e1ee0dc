//! The page that the nodes serve: logins, roles, uploads and the API.

use std::path::Path;

use serde_json::{Value, json};

use super::browser::Browser;
use super::simulated::Cluster;
use super::site::{PASSWORD, Site, add_users, log_in};
use crate::sshd::until;

pub(super) fn body((_, text): (u16, String)) -> Value {
    serde_json::from_str(text.split_once("\r\n\r\n").unwrap().1).expect(&text)
}

pub(super) fn assert_refused((status, text): (u16, String), wanted: u16, why: &str) {
    assert!(status == wanted && text.contains(why), "{wanted} {why}: {text}");
}

/// Each route with the expected status for an anonymous client, a viewer, the operator of `web` and an administrator.
const ROUTES: &[(&str, [u16; 4])] = &[
    ("GET /", [303, 200, 200, 200]),
    ("GET /vm/db", [303, 200, 200, 200]),
    ("GET /node/node1", [303, 200, 200, 200]),
    ("GET /history", [303, 200, 200, 200]),
    ("GET /storage", [303, 200, 200, 200]),
    ("POST /uploads/delete", [401, 403, 403, 422]),
    ("GET /backups", [303, 200, 200, 200]),
    ("POST /backups/files", [401, 403, 403, 200]),
    ("GET /backups/download", [401, 403, 403, 422]),
    ("GET /settings", [303, 403, 403, 200]),
    ("GET /users", [303, 403, 403, 200]),
    ("POST /users/add", [401, 403, 403, 422]),
    ("GET /account", [303, 200, 200, 200]),
    // A token can't change its own user.
    ("POST /account/token", [401; 4]),
    ("GET /runs/1", [303, 404, 404, 404]),
    ("POST /runs/1/cancel", [401, 403, 404, 404]),
    ("GET /report", [401, 403, 403, 200]),
    ("GET /vm/web/serial", [401, 403, 101, 101]),
    ("GET /vm/web/screen", [401, 403, 101, 101]),
    ("GET /vm/db/serial", [401, 403, 403, 101]),
    ("GET /vm/db/screen", [401, 403, 403, 101]),
    ("GET /assets/page.js", [200; 4]),
    ("GET /xterm/xterm.css", [200; 4]),
    ("GET /novnc/core/rfb.js", [200; 4]),
    ("GET /login", [200; 4]),
    ("POST /logout", [202; 4]),
    ("GET /api/openapi.json", [401, 200, 200, 200]),
    ("GET /api/status", [401, 200, 200, 200]),
    ("GET /api/vms", [401, 200, 200, 200]),
    ("GET /api/vms/db", [401, 200, 200, 200]),
    ("GET /api/vms/db/snapshots", [401, 200, 200, 200]),
    ("GET /api/nodes", [401, 200, 200, 200]),
    ("GET /api/pools", [401, 200, 200, 200]),
    ("GET /api/backups", [401, 200, 200, 200]),
    ("GET /api/events", [401, 200, 200, 200]),
    ("GET /api/users", [401, 403, 403, 200]),
    ("POST /api/jobs/1/cancel", [401, 403, 404, 404]),
    ("GET /api/jobs", [401, 200, 200, 200]),
    ("GET /api/jobs/1", [401, 404, 404, 404]),
    ("GET /api/uploads", [401, 403, 403, 200]),
    ("PUT /api/uploads/a.iso", [401, 403, 403, 201]),
    ("DELETE /api/uploads/a.iso", [401, 403, 403, 200]),
];
const STAGES: [&str; 5] = ["form", "preview", "run", "api/preview", "api/run"];
const OF_OPERATORS: &str =
    "vm-start vm-stop vm-power-off vm-restart vm-move vm-snapshot vm-snapshot-remove vm-rollback backup-vm";

#[test]
fn the_table_has_every_route() {
    let routes = include_str!("../../../src/web/routes.rs")
        .lines()
        .filter_map(|line| line.trim().trim_start_matches('(').strip_prefix('"')?.split('"').next());
    for route in routes.filter(|route| *route != "/" && !STAGES.contains(&route.trim_end_matches("/{operation}"))) {
        let (start, end) = (route.split('{').next().unwrap(), route.rsplit('}').next().unwrap());
        assert!(ROUTES.iter().any(|(it, _)| it.contains(&format!(" /{start}")) && it.ends_with(end)), "{route}");
    }
}

#[test]
fn every_route_with_every_role() {
    let cluster = Cluster::new();
    let [viewer, operator, administrator] = &add_users(|script| cluster.on(2, script), "web");
    let (site, people) = (Site::start(&cluster, 1), ["X-Nobody: 1", viewer, operator, administrator]);
    for (route, statuses) in ROUTES {
        assert_eq!(people.map(|who| site.ask(route, &[who], "data").0), *statuses, "{route}");
    }
    let description = body(site.ask("GET /api/openapi.json", &[viewer], ""));
    let operations = description["paths"].as_object().unwrap().keys().filter_map(|path| path.strip_prefix("/api/run/"));
    for (id, stage) in operations.flat_map(|id| STAGES.map(|stage| (id, stage))) {
        // No command accepts this confirmation, so even a permitted request fails before anything runs.
        let status = |who: &str, vm: &str| {
            let values = if stage.starts_with("api") {
                json!({"name": vm, "confirm": "-"}).to_string()
            } else {
                format!("name={vm}&confirm=-")
            };
            Some(site.ask(&format!("POST /{stage}/{id}"), &[who], &values).0)
                .filter(|status| ![200, 422].contains(status))
        };
        let is_own = OF_OPERATORS.split(' ').any(|own| own == id);
        assert_eq!(
            people.map(|who| status(who, "web")),
            [Some(401), Some(403), (!is_own).then_some(403), None],
            "{stage} {id}"
        );
        assert!(!is_own || status(operator, "db") == Some(403), "{stage} {id}");
    }
    assert_refused(site.ask("POST /run/vm-start", &[operator], "name=web&steps-dir=/srv"), 403, "for administrators");
    assert_eq!(body(site.ask("GET /api/jobs", &[administrator], "")), json!([]));

    let job = body(site.ask("POST /api/run/vm-move", &[operator], r#"{"name": "web", "node": "node2"}"#));
    let job = format!("GET /api/jobs/{}", job["id"]);
    until("the job has ended", || body(site.ask(&job, &[operator], ""))["exit_code"] == 0);
    assert_refused(site.ask(&job, &[viewer], ""), 404, "not yours");
    let (_, events) = cluster.hapair(&["events"]);
    for line in [
        "vm move web node2, by operator (from 127.0.0.1): done",
        "viewer (from 127.0.0.1) was refused",
        "opened the serial console of db",
    ] {
        assert!(events.contains(line), "{line}");
    }
}

#[test]
fn bad_input_gets_its_cause() {
    let cluster = Cluster::new();
    let [viewer, _, administrator] = &add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    for (command, why) in [
        ("add viewer", "already a user"),
        ("add anna", "10 to 200 characters"),
        ("add anna --role operator", "need each other"),
        ("change operator --vms web,none", "no VM none"),
        ("remove anna", "no user anna"),
        ("change viewer", "add --password"),
    ] {
        assert!(cluster.on(1, &format!("hapair user {command} 2>&1; [ $? = 2 ]")).contains(why), "{command}");
    }
    let cookie = site.administrators_cookie(&cluster);
    for origin in ["Origin: https://example.org", "Origin: https://127.0.0.1:1", "Origin:"] {
        assert_refused(site.ask("POST /run/vm-stop", &[&cookie, origin], "name=web"), 403, "own page");
    }
    let old = format!(
        "Authorization: Bearer {}",
        cluster.on(1, "hapair user change viewer --revoke script --token old --days 0")
    );
    assert_refused(site.ask("GET /api/status", &[&old], ""), 401, "has expired");
    assert_refused(site.ask("GET /api/status", &[viewer], ""), 401, "revoked");

    let upload = |name: &str, size: u64| {
        site.ask(&format!("PUT /api/uploads/{name}"), &[administrator, &format!("Content-Length: {size}")], "data")
    };
    assert_refused(upload("a.iso", 1 << 40), 413, "the limit is");
    // On a larger disk, the size limit is reached before the free space.
    let free: u64 = cluster.on(1, "df -B 1 --output=avail /var/lib | tail -n 1").trim().parse().unwrap();
    assert_refused(upload("a.iso", 2 * free), 413, if 2 * free > 256 << 30 { "the limit is" } else { "can spare" });
    assert_refused(upload("a%2Fb.iso", 4), 422, "letters, digits");
    assert_eq!([upload("a.iso", 4).0, upload("a.iso", 4).0], [201, 409]);
    assert_eq!(cluster.on(1, "ls -A /var/lib/hapair-uploads"), "a.iso");

    cluster.switch("pause-ms 1000");
    let address = cluster.on(1, "hapair user change operator --totp");
    let key = totp_rs::Secret::Encoded(address.split(['=', '&']).nth(1).unwrap().to_owned()).to_bytes().unwrap();
    let code = totp_rs::TOTP::new(totp_rs::Algorithm::SHA1, 6, 0, 30, key)
        .unwrap()
        .generate(cluster.on(1, "date +%s").parse().unwrap());
    let login = |password: &str, code: &str| {
        site.ask("POST /login", &[], &format!("name=operator&password={password}&code={code}"))
    };
    assert_eq!([login(PASSWORD, "").0, login(PASSWORD, &code).0, login(PASSWORD, &code).0], [401, 202, 401]);
    assert!((0..20).any(|_| login("a wrong guess", "").0 == 429));
    assert!(!cluster.on(2, "cat /etc/hapair/users.json").contains(PASSWORD));
}

#[test]
fn a_team_works_in_the_browser_and_a_lock_out_needs_one_node() {
    let (cluster, browser) = (Cluster::new(), Browser::start());
    let [_, token, _] = &add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    let on_node = &|script: &str| cluster.on(1, script);
    let picture = |name: &str| browser.save_pictures(&format!("team-{name}"));
    let log_out = || {
        browser.click("Log out");
        browser.wait_for("h1", "Log in");
    };
    log_in(&browser, &site.origin, "administrator", on_node);
    let file = site.folder.path().join("my disk.iso");
    std::fs::write(&file, vec![7; 3 << 20]).unwrap();
    browser.click("Storage");
    browser.wait_for("h1", "Pools");
    browser.upload(&file);
    browser.wait_for("#uploads", "my_disk.iso\ton node1\t3 MiB");
    picture("administrator");
    log_out();
    picture("login");

    log_in(&browser, &site.origin, "viewer", on_node);
    assert_eq!(browser.value("document.querySelectorAll('main button').length"), 0);
    cluster.switch("hang drbdadm new-current-uuid");
    let add = cluster
        .ssh(2, "HAPAIR_AUTHOR=anna hapair vm add new --image blank --bridge none 2>&1")
        .stdin_null()
        .stdout_capture()
        .start()
        .unwrap();
    browser.wait_for("#notices", "hapair vm add new, started by anna");
    until("the mirror is half made", || cluster.on(1, "cat /proc/drbd").contains("Inconsistent/Inconsistent"));
    let (code, status) = cluster.hapair(&["status"]);
    assert!(code == 0 && status.contains("under way: hapair vm add new"), "{status}");
    cluster.switch("mend drbdadm new-current-uuid");
    let said = String::from_utf8_lossy(&add.wait().unwrap().stdout);
    assert!(said.contains("Define new") && !said.contains("prove fencing") && !said.contains("terabyte"), "{said}");
    browser.click("History");
    browser.wait_for("#people", "administrator (from 127.0.0.1) has uploaded my_disk.iso");
    picture("history");
    log_out();

    log_in(&browser, &site.origin, "operator", on_node);
    browser.open(&format!("{}/vm/web", site.origin));
    browser.click("Serial console");
    browser.wait_for("#console", "web on node1 login:");
    picture("operator");
    assert_eq!(browser.errors(), [""; 0]);
    // Stall the page's polling, or the page would navigate away by itself.
    browser.value("window.fetch = () => new Promise(() => {}), 0");
    let consoles =
        || cluster.on(1, "cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' ' | grep -c 'vm [c]onsole web' || :");
    assert_eq!(consoles(), "1");
    cluster.switch("power-off 2");
    assert!(cluster.on(1, "hapair user change operator --locked 2>&1").contains("node2 can't be reached"));
    until("the console has ended", || consoles() == "0");
    browser.open(&site.origin);
    browser.wait_for("h1", "Log in");
    cluster.switch("power-on 2");
    // Until node2 has joined, it may still be fenced.
    until("node2 has joined", || cluster.command(&["status", "--health"]).output().unwrap().status.success());
    assert_refused(Site::start(&cluster, 2).ask("GET /api/status", &[token], ""), 401, "is locked");
}

#[test]
fn the_list_says_why_a_user_of_two_histories_is_locked() {
    let cluster = Cluster::new();
    cluster.on(1, "hapair user add ci --token first 2>&1");
    let of_node2 = r#"sed -i 's/"changed":[0-9]*/"changed":1/; s/"viewer"/"administrator"/' /etc/hapair/users.json"#;
    cluster.on(2, of_node2);
    let list = |after: &str| cluster.on(1, &format!("hapair user change ci {after} 2>&1 && hapair user list 2>&1"));
    assert!(list("--role viewer").contains("ci is locked, because each node has changed that user"));
    assert!(!list("--locked=false").contains("locked"));
}

/// Fuzzes the API as an operator, whose jobs can't break the pair, and then as an administrator without the `run`
/// endpoints.
#[test]
#[ignore = "needs schemathesis from PyPI: make prove NAME=web-api"]
fn the_api_keeps_to_its_description() {
    let cluster = Cluster::new();
    let [_, operator, administrator] = add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/schemathesis/bin/schemathesis");
    for (token, paths) in [(operator, "--include-path-regex"), (administrator, "--exclude-path-regex")] {
        let words = ["run", &format!("{}/api/openapi.json", site.origin), "-H", &token, paths, "^/api/run/"];
        let options =
            "--checks all --tls-verify false --seed 1 --max-examples 10 --request-timeout 300 --no-color".split(' ');
        duct::cmd(&program, words.into_iter().chain(options))
            .env("NO_PROXY", "*")
            .dir(site.folder.path())
            .run()
            .unwrap();
    }
}
