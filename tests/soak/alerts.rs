//! Rule 5: every lasting problem gives one alert, and planned work none.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hapair::diagnosis::status::problem::{Kind, Property};
use hapair::node::At;
use serde_json::Value;

use crate::event::{Event, Fault, Faults, Link, Run, Work};
use crate::lab::{Lab, NODES};
use crate::observe::until;
use crate::rules::Snapshot;
use crate::server::Server;

/// Runs a health check now. Waits for a running check first, which may have queried the pair before it settled.
const CHECK_NOW: &str = "while [ -L /run/systemd/units/invocation:hapair-alerts.service ]; do sleep 1; done
    systemctl start hapair-alerts.service";
/// How often `status` is asked whether a problem without an alert is still there.
const RECHECK_INTERVAL: Duration = Duration::from_secs(45);

/// The name, node and resource of each problem that passes `test`. A failed disk counts once, however many mirrors are
/// on it.
fn problems(list: &Value, test: fn(&Value) -> bool) -> BTreeSet<String> {
    let words = |problem: &Value| {
        let [name, node, resource] = ["name", "node", "resource"].map(|key| problem[key].as_str().unwrap_or("-"));
        [name, node, if name == "diskless" { "-" } else { resource }].join(" ")
    };
    list.as_array().into_iter().flatten().filter(|problem| test(problem)).map(words).collect()
}

/// The alerts that the administrator has received.
#[derive(Debug, Default)]
struct ReceivedAlerts {
    /// The problems that were reported and are not resolved yet.
    open: BTreeSet<String>,
    /// The problems of the alerts since the last event.
    new: Vec<String>,
    /// The problems in `new` that were already open.
    repeated: Vec<String>,
}

impl ReceivedAlerts {
    fn read(&mut self, message: &Value) {
        let resolved = problems(&message["resolved"], |_| true);
        self.open.retain(|problem| message["healthy"] != true && !resolved.contains(problem));
        for problem in problems(&message["new"], |_| true) {
            if !self.open.insert(problem.clone()) {
                self.repeated.push(problem.clone());
            }
            self.new.push(problem);
        }
    }

    fn check_nothing_missing(&self, status: &Value) -> Result<()> {
        let causes = problems(&status["troubles"], |it| it["because"].is_null());
        let missing: Vec<_> = causes.difference(&self.open).collect();
        ensure!(missing.is_empty(), "rule 5: no alert for {missing:?}");
        Ok(())
    }

    /// Forgets the problems that have ended while others last: their end causes no alert, but their return does. A disk
    /// stays broken or full while its node is off.
    fn forget_ended(&mut self, status: &Value, faults: &Faults) {
        let mut lasting = problems(&status["troubles"], |_| true);
        for at in At::BOTH {
            let disks = [(Fault::Disk(at), "diskless", "-"), (Fault::FullRoot(at), "filesystem-filling", "/")];
            let open = disks.into_iter().filter(|(fault, ..)| faults.has(*fault));
            lasting.extend(open.map(|(_, name, resource)| [name, NODES[at], resource].join(" ")));
        }
        // A stopped cluster hides the problems that only the cluster reports.
        if lasting.contains("cluster-down - -") {
            let kind = |problem: &str| problem.split(' ').next().and_then(Kind::parse);
            let hidden = self.open.iter().filter(|it| kind(it).is_some_and(|kind| kind.has(Property::SeenByCluster)));
            lasting.extend(hidden.cloned());
        }
        let lasting = &self.open & &lasting;
        if !lasting.is_empty() {
            self.open = lasting;
        }
    }
}

pub(crate) struct Inbox {
    server: Server,
    /// How much of the receiver's file has been read.
    position: usize,
    told: ReceivedAlerts,
}

impl Inbox {
    pub(crate) fn open() -> Result<Self> {
        Ok(Self { server: Server::start("alerts")?, position: 0, told: ReceivedAlerts::default() })
    }

    pub(crate) fn close(self) -> Result<()> {
        self.server.end()
    }

    fn receive(&mut self) -> Result<()> {
        let heard = std::fs::read_to_string(self.server.folder.join("heard"))?;
        for line in heard[self.position..].split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            self.position += line.len();
            if let Some(body) = line.strip_prefix("POST ") {
                self.told.read(&serde_json::from_str(body).context("an alert is not JSON")?);
            }
        }
        Ok(())
    }

    fn check_split(&mut self) -> Result<Vec<String>> {
        until("the alert", || {
            self.receive()?;
            let is_told = self.told.open.iter().any(|it| it.starts_with("node-unreachable"));
            ensure!(is_told, "rule 5: no alert says that the nodes are apart: {:?}", self.told.open);
            Ok(())
        })?;
        self.told.repeated.clear();
        Ok(std::mem::take(&mut self.told.new))
    }

    /// Returns the problems that the event's alerts have named.
    pub(crate) fn check(
        &mut self,
        lab: &Lab,
        before: &[Snapshot],
        event: Event,
        after: &[Snapshot],
    ) -> Result<Vec<String>> {
        let was_healthy = before[0].faults.is_empty() && before[0].status["healthy"] == true;
        let (faults, mut status, mut looked) = (&after[0].faults, after[0].status.clone(), Instant::now());
        let Some(sender) = At::BOTH.into_iter().find(|at| !faults.has(Fault::Off(*at))) else { return Ok(Vec::new()) };
        // Without a link, each node reports on its own, and knows less about its peer than `status` does from here.
        let is_split = [Link::Cluster, Link::Second].into_iter().all(|link| faults.has(Fault::Cut(link)));
        if is_split && !faults.has(Fault::Off(sender.peer())) {
            return self.check_split();
        }
        // An update has drained a node, and faults of that node count as maintenance.
        let is_drained = matches!(event, Event::During(Work::Update, _));
        let needs_alert =
            was_healthy && !faults.is_empty() && (!is_drained || after.iter().any(|it| it.guest.is_none()));
        until("the alert", || {
            self.receive()?;
            // Check against the soak's own list of faults, in case `status` misses the fault too.
            ensure!(!needs_alert || !self.told.new.is_empty(), "rule 5: the fault has made no alert");
            if looked.elapsed() > RECHECK_INTERVAL {
                (status, looked) = (lab.status()?, Instant::now());
            }
            if is_drained || faults.loaded { Ok(()) } else { self.told.check_nothing_missing(&status) }
        })?;
        ensure!(!needs_alert || self.told.repeated.is_empty(), "rule 5: two alerts for {:?}", self.told.repeated);
        // While a node boots, a problem may end and return, so repeats only count once the pair has settled.
        self.told.repeated.clear();
        until("a check of the nodes", || {
            lab.ssh(sender, CHECK_NOW)?;
            self.receive()?;
            let is_over = status["healthy"] != true || self.told.open.is_empty();
            ensure!(is_over, "rule 5: nobody was told that this is over: {:?}", self.told.open);
            Ok(())
        })?;
        ensure!(self.told.repeated.is_empty(), "rule 5: another alert for {:?}", self.told.repeated);
        let new = std::mem::take(&mut self.told.new);
        ensure!(new.is_empty() || !was_healthy || !is_planned(event), "rule 5: planned work has made alerts: {new:?}");
        self.told.forget_ended(&status, faults);
        Ok(new)
    }
}

/// Whether the event is planned work that hapair completes, or that does not involve hapair.
fn is_planned(event: Event) -> bool {
    match event {
        Event::Update(run) | Event::Shutdown(run) | Event::PoolGrow(run) => run == Run::Straight,
        Event::Scenario(scenario, run) => run == Run::Straight && scenario.is_planned_work(),
        Event::VmRestart
        | Event::VmKill
        | Event::Clone
        | Event::Attach(_)
        | Event::Detach(_)
        | Event::Move
        | Event::Grow
        | Event::Snapshot
        | Event::Install
        | Event::NodeReboot(_)
        | Event::GuestReboot => true,
        _ => false,
    }
}

#[test]
fn a_missing_and_a_repeated_alert_are_noticed() {
    use serde_json::json;
    let (link, standby) = (json!({"name": "link-down"}), json!({"name": "node-standby", "node": "node2"}));
    let consequence = json!({"name": "vm-no-failover", "resource": "vm01", "because": "node-standby"});
    let both = json!({"troubles": [link, standby, consequence]});
    let mut told = ReceivedAlerts::default();
    told.read(&json!({"new": [link]}));
    assert!(told.check_nothing_missing(&both).unwrap_err().to_string().contains("node-standby node2 -"));
    told.read(&json!({"new": [standby]}));
    assert!(told.check_nothing_missing(&both).is_ok() && told.repeated.is_empty());
    told.forget_ended(&json!({"troubles": [link]}), &Faults::default());
    assert!(told.check_nothing_missing(&both).is_err(), "it has returned");
    told.read(&json!({"new": [standby, link]}));
    assert_eq!(told.repeated, ["link-down - -"]);
    told.read(&json!({"healthy": true}));
    assert!(told.open.is_empty());
}
