//! `make bench`: compares the overview page for 50 VMs with `status --health`. The simulated nodes respond faster than
//! real ones.

use std::time::{Duration, Instant};

use super::server::Server;
use super::simulated::Cluster;
use super::site::{Site, add_users};
use crate::sshd::until;

fn timed(work: impl FnOnce()) -> Duration {
    let began = Instant::now();
    work();
    began.elapsed()
}

#[test]
#[ignore = "a benchmark: make bench"]
fn overview() {
    assert!(std::env::var_os("PROGRAM").is_some(), "PROGRAM names the hapair to measure");
    let rounds: usize = std::env::var("ROUNDS").map_or(5, |rounds| rounds.parse().unwrap());
    let cluster = Cluster::with_vms(50);
    let server = Server::start(cluster.command(&["web"]));
    until("the nodes have been asked", || server.get("").text.contains("office: healthy"));
    let round = |_| {
        let page = timed(|| assert!(server.get("").text.contains("app43")));
        (page, timed(|| assert!(cluster.command(&["status", "--health"]).output().unwrap().status.success())))
    };
    let (pages, statuses): (Vec<_>, Vec<_>) = (0..rounds).map(round).unzip();
    let [page, status] = [pages, statuses].map(|mut times| {
        times.sort();
        times[rounds / 2]
    });
    println!("50 VMs on simulated nodes, medians of {rounds} rounds");
    println!("hapair status --health      {status:9.1?}");
    println!("the overview of hapair web  {page:9.1?}  {:.3} x", page.div_duration_f64(status));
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
