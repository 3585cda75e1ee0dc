//! `make bench`: the overview with 50 VMs beside `status --health`, on simulated nodes, which answer faster than real ones.

use std::time::{Duration, Instant};

use super::server::Server;
use super::simulated::Cluster;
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
