//! Logging in to a node's web interface: after an outage, with a one-time code, and through a reverse proxy.

use super::simulated::Cluster;
use super::site::{PASSWORD, Site, add_users};
use super::team::assert_refused;
use crate::simulator;
use crate::sshd::until;

fn switch_on(cluster: &Cluster, node: usize) {
    cluster.switch(&format!("power-on {node}"));
    until("the node has booted", || cluster.ssh(node, ":").stdin_null().stderr_null().run().is_ok());
}

fn is_healthy(cluster: &Cluster) -> bool {
    cluster.command(&["status", "--health"]).output().unwrap().status.success()
}

#[test]
fn a_node_catches_up_with_the_users_although_nobody_uses_its_page() {
    let cluster = Cluster::new();
    let [viewer, operator, administrator] = &add_users(|script| cluster.on(1, script), "web");
    cluster.switch("power-off 2");
    cluster.on(1, "hapair user remove administrator 2>&1");
    cluster.switch("power-on 2");
    until("node2 has joined", || is_healthy(&cluster));
    let (_first, second) = (Site::start(&cluster, 1), Site::start(&cluster, 2));
    // Lock a user out on node1 only, while node2 keeps running.
    cluster.on(1, r#"sed -i -E 's/("viewer":[^}]*"is_locked":)false/\1true/' /etc/hapair/users.json"#);
    until("node2 has the lock-out", || cluster.on(2, "cat /etc/hapair/users.json").contains(r#""is_locked":true"#));
    cluster.switch("power-off 1");
    assert_refused(second.ask("GET /api/jobs", &[administrator], ""), 401, "unknown");
    assert_refused(second.ask("POST /login", &[], &format!("name=administrator&password={PASSWORD}")), 401, "wrong");
    assert_refused(second.ask("GET /api/jobs", &[viewer], ""), 401, "is locked");
    assert_eq!(second.ask("GET /api/jobs", &[operator], "").0, 200);
}

#[test]
fn a_node_that_boots_alone_admits_only_viewers_until_root_or_its_peer_confirms() {
    let cluster = Cluster::new();
    let [viewer, operator, administrator] = &add_users(|script| cluster.on(1, script), "web");
    let statuses = |site: &Site| [viewer, operator, administrator].map(|it| site.ask("GET /api/jobs", &[it], "").0);
    cluster.switch("power-off 2");
    cluster.on(1, "hapair user change operator --locked 2>&1");
    cluster.switch("power-off 1");
    switch_on(&cluster, 2);
    let site = Site::start(&cluster, 2);
    assert_eq!(statuses(&site), [200, 403, 403]);
    let login = site.ask("POST /login", &[], &format!("name=administrator&password={PASSWORD}"));
    assert_refused(login, 403, "hapair user confirm");
    cluster.on(2, "hapair user confirm --dry-run 2>&1");
    assert_eq!(statuses(&site), [200, 403, 403]);
    assert!(cluster.on(2, "hapair user confirm 2>&1").contains("administrator"));
    drop(site);
    // The confirmation outlasts a restart of the service, but not a boot.
    assert_eq!(statuses(&Site::start(&cluster, 2)), [200; 3]);
    cluster.switch("power-off 2");
    switch_on(&cluster, 2);
    let site = Site::start(&cluster, 2);
    assert_eq!(statuses(&site), [200, 403, 403]);
    switch_on(&cluster, 1);
    until("node2 has heard from its peer", || statuses(&site) == [200, 401, 200]);
}

#[test]
fn a_code_works_once_on_either_node_and_after_a_restart() {
    let cluster = Cluster::new();
    let address = cluster.on(1, &format!("echo {PASSWORD} | hapair user add ann --totp 2>/dev/null"));
    let key = totp_rs::Secret::Encoded(address.split(['=', '&']).nth(1).unwrap().to_owned()).to_bytes().unwrap();
    let totp = totp_rs::TOTP::new(totp_rs::Algorithm::SHA1, 6, 0, 30, key).unwrap();
    let sites = [1, 2].map(|node| Site::start(&cluster, node));
    cluster.switch("pause-ms 1000");
    let now = || cluster.on(1, "date +%s").parse::<u64>().unwrap();
    let login = |site: &Site, time: u64| {
        site.ask("POST /login", &[], &format!("name=ann&password={PASSWORD}&code={}", totp.generate(time))).0
    };
    // The next period's code, which stays valid for a minute at least.
    let next = now() + 30;
    assert_eq!([login(&sites[0], next), login(&sites[1], next)], [202, 401]);
    drop(sites);
    let restarted = Site::start(&cluster, 1);
    assert_eq!(login(&restarted, next), 401);
    assert!(now() / 30 <= next / 30 + 1, "the code has expired, so its refusal proves nothing");
}

#[test]
fn logins_work_behind_a_reverse_proxy() {
    let cluster = Cluster::new();
    let [viewer, ..] = &add_users(|script| cluster.on(1, script), "web");
    let site = Site::start_with(&cluster, 1, "proxies: [127.0.0.1, 192.0.2.1]");
    let form = &format!("name=viewer&password={PASSWORD}");
    let origin = "Origin: https://pair.example.org";
    for host in ["Host: pair.example.org", "Host: Pair.example.org:443", "X-Forwarded-Host: pair.example.org, inner"] {
        assert_eq!(site.ask("POST /login", &[origin, host], form).0, 202, "{host}");
    }
    for host in ["Host: 192.0.2.11", "Host: pair.example.org:8443", "X-Forwarded-Host: other.example.org"] {
        assert_refused(site.ask("POST /login", &[origin, host], form), 403, "proxy_set_header Host $http_host");
    }

    let cookie = site.cookie("viewer");
    let large = format!("Cookie: sso={}", "x".repeat(12_000));
    for other in
        ["Authorization: Basic Z2F0ZTpleGFtcGxl", "Authorization: Bearer of.the.proxy", "Cookie: a=\u{f6}", &large]
    {
        assert_eq!(site.ask("GET /api/jobs", &[other, &cookie], "").0, 200, "{other:.40}");
    }
    assert_eq!(site.ask("GET /api/jobs", &[&cookie.replace(": ", ": city=K\u{f6}ln; ")], "").0, 200);
    assert_eq!(site.ask("GET /api/jobs", &[&viewer.replace("Bearer", "bearer")], "").0, 200);

    cluster.on(1, "echo 'gr\u{fc}ne Wiese 7' | hapair user add ute 2>&1");
    assert_eq!(site.ask("POST /login", &[], "name=ute&password=gru%CC%88ne+Wiese+7").0, 202);

    // One user's typing errors don't delay a colleague at the same address.
    assert!((0..40).any(|_| site.ask("POST /login", &[], "name=ute&password=x").0 == 429));
    assert_eq!(site.ask("POST /login", &[], form).0, 202);

    // The first address was forged by the client, and the last address is an outer proxy.
    let guess = ["X-Forwarded-For: 203.0.113.9, 198.51.100.7, 192.0.2.1"];
    assert!((0..40).any(|n| site.ask("POST /login", &guess, &format!("name=guess{n}&password=x")).0 == 429));
    assert_eq!(site.ask("POST /login", &["X-Forwarded-For: 203.0.113.9"], form).0, 202);
    assert_eq!(Site::start(&cluster, 2).ask("POST /login", &["X-Forwarded-For: 203.0.113.10"], form).0, 202);
    let (_, events) = cluster.hapair(&["events"]);
    for line in
        ["somebody (from 198.51.100.7) could not", "(from 203.0.113.9) has", "node2: viewer (from 127.0.0.1) has"]
    {
        assert!(events.contains(line), "{line}: {events}");
    }
}

#[test]
fn the_page_runs_as_a_user_of_its_own_and_a_bad_proxy_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let hapair = |web: &str, words: &[&str]| {
        std::fs::write(folder.path().join("hapair.yaml"), format!("{}\nweb: {web}\n", simulator::ANSWERS)).unwrap();
        let command = duct::cmd(simulator::hapair(), words).dir(folder.path()).env("XDG_STATE_HOME", folder.path());
        command.stderr_to_stdout().unchecked().read().unwrap()
    };
    let script = hapair("{}", &["plan", "--offline", "--step", "web", "--format", "sh"]);
    let places = ["useradd --system", "User=hapair-web", "user hapair-web;", "-g hapair-web /run/hapair-broker"];
    let places = places.map(|line| script.find(line).expect(line));
    assert!(places.is_sorted() && !script.contains("www-data"), "{script}");
    for proxy in ["0.0.0.0", "10.0.0.0/8", "'proxy; deny all'"] {
        let said = hapair(&format!("{{ proxies: [{proxy}] }}"), &["plan", "--offline"]);
        assert!(said.contains("web.proxies[0]") && said.contains("IPv4 address"), "{said}");
    }
}
