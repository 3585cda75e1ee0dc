//! The UPS of each node, as that node reads it.

use super::settings::LEFT;
use super::settings::{HOLD, LOGIN_ADVICE, LOGIN_FAILURE, Reading, Settings};
use crate::answers::{Answers, UpsLink};
use crate::command::status::overview::Grade;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::features::{Below, Panel, Report, table_row};
use crate::node::named::Reads;
use crate::node::{At, Cmd, Output};

/// What a node knows about its power.
#[derive(Debug, Clone)]
pub struct UpsStatus {
    /// The UPS reading, or the reason why there is none.
    pub reading: Result<Reading, String>,
    is_watched: bool,
    /// Whether the cluster keeps the VMs off because of a low battery.
    holds_vms: bool,
    /// The error from logging in to an external NUT server with the credentials in the answers.
    login_failure: Option<String>,
}

impl UpsStatus {
    pub(crate) fn reads(answers: &Answers, at: At) -> Reads {
        let Some(settings) = Settings::of(answers, at) else { return Vec::new() };
        let watcher = Cmd::read(["systemctl", "is-active", "hapair-ups"]);
        let mut reads = vec![("ups", Cmd::read(Reading::query(&settings.own))), ("ups-watcher", watcher)];
        reads.push(("ups-left", Cmd::read(["cat", LEFT])));
        // A server without a monitor has no users and halts nothing, so only `check` warns if the default login fails.
        if answers.ups_of(at.index()).is_some_and(|ups| matches!(ups.link, UpsLink::Server { password: Some(_), .. })) {
            reads.push(("ups-login", Cmd::read(["cat", LOGIN_FAILURE])));
        }
        reads
    }

    pub(crate) fn of(node: &NodeStatus) -> Option<Self> {
        let (outputs, cib) = (&node.outputs, node.outputs["cib"].text());
        let (reading, state) = (Reading::parse(outputs.get("ups")?), outputs["ups-watcher"].line());
        let login_failure = outputs.get("ups-login").filter(|output| output.ok()).map(Output::line);
        Some(Self { reading, is_watched: state.starts_with("activ"), holds_vms: cib.contains(HOLD), login_failure })
    }

    /// A short description for a table cell.
    pub fn describe(&self) -> String {
        self.reading.as_ref().map_or_else(|_| "no answer".to_owned(), Reading::describe)
    }
}

/// Adds the UPS problems. If a low battery has stopped all VMs, also rewords the `all-stopped` problem to say so.
pub(crate) fn add_problems(seen: CheckContext<'_>, found: &mut Vec<Problem>) {
    let is_shared = seen.answers.ups.len() == 1;
    let is_waiting = |name: &str| {
        seen.reached().any(|(it, node)| it == name && node.outputs["ups-left"].ok() && node.cluster.is_err())
    };
    for (name, ups) in seen.reached().filter_map(|(name, node)| Some((name, UpsStatus::of(node)?))) {
        if !ups.is_watched {
            let what = format!("{name} does not watch its UPS, so an empty battery would crash its guests");
            found.push(Problem::new(Kind::UpsUnwatched, Some(name), what).hapair("install", "none"));
        }
        for stopped in found.iter_mut().filter(|it| ups.holds_vms && it.kind == Kind::AllStopped) {
            "the VMs are off because a battery ran low; they start by themselves once the mains are back and it has recharged"
                .clone_into(&mut stopped.what);
        }
        if is_waiting(name) {
            let what = format!("{name} has left the pair because its battery ran low, and waits for the mains");
            let advice = "check the mains; the node joins by itself once its battery has recharged";
            found.push(Problem::new(Kind::UpsWaiting, Some(name), what).safe("the UPS", advice));
        }
        let reading = match &ups.reading {
            Ok(reading) => reading,
            Err(why) => {
                let what = format!("{name} can't read its UPS, and would not notice a power failure: {why}");
                found.push(
                    Problem::new(Kind::UpsLost, Some(name), what)
                        .diagnostic("both nodes", "journalctl -n 20 -u 'nut-*'"),
                );
                continue;
            }
        };
        if let Some(why) = &ups.login_failure {
            let what = format!("the NUT server would not wait for {name}, which {why}");
            found.push(Problem::new(Kind::UpsNoLogin, Some(name), what).safe("the answers", LOGIN_ADVICE));
        }
        let (node, whose) = if is_shared { (None, "both nodes") } else { (Some(name), name) };
        for (kind, applies, advice) in [
            (Kind::UpsOnBattery, reading.on_battery, "check the mains; the nodes take care of the guests"),
            (Kind::UpsWorn, reading.worn, "replace its battery"),
        ] {
            if applies && !found.iter().any(|known| known.kind == kind && known.node.as_deref() == node) {
                let what = format!("the UPS of {whose} is {}", reading.describe());
                found.push(Problem::new(kind, node, what).safe("the UPS", advice));
            }
        }
    }
}

pub(super) fn report(seen: CheckContext<'_>, report: &mut Report) {
    let (mut cells, mut states) = (["?", "?"].map(String::from), Vec::new());
    for (at, node) in At::BOTH.into_iter().filter_map(|at| Some((at, seen.node(at)?))) {
        let ups = UpsStatus::of(node);
        let reading = ups.as_ref().and_then(|ups| ups.reading.as_ref().ok());
        let is_good = reading.is_some_and(|reading| !reading.on_battery && !reading.worn);
        cells[at] = ups.iter().map(UpsStatus::describe).collect();
        states.push(Grade::good_if(is_good, Grade::Bad).with(format!("{}: {}", seen.names[at], cells[at])));
        report.json.push((format!("/nodes/{}", at.index()), "ups", serde_json::json!(reading)));
    }
    if !seen.answers.ups.is_empty() {
        report.text.push((Below::Memory, table_row("UPS", cells)));
        report.panels.extend((!states.is_empty()).then_some(Panel { title: "UPS", states, loss: None }));
    }
}

pub(super) fn add_metrics(seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
    gauges.help.extend([
        ("ups_up", "Whether the node can read its UPS."),
        ("ups_on_battery", "Whether the mains of the node's UPS have failed."),
        ("ups_battery_worn", "Whether that UPS asks for a new battery."),
        ("ups_charge_ratio", "How full its battery is."),
        ("ups_runtime_seconds", "How long its battery would last."),
    ]);
    for (name, node) in seen.reached() {
        let (labels, Some(ups)) = ([("node", name)], UpsStatus::of(node)) else { continue };
        gauges.flag("ups_up", &labels, ups.reading.is_ok());
        let Ok(reading) = ups.reading else { continue };
        gauges.flag("ups_on_battery", &labels, reading.on_battery);
        gauges.flag("ups_battery_worn", &labels, reading.worn);
        if let Some(percent) = reading.charge {
            gauges.set("ups_charge_ratio", &labels, format!("{}.{:02}", percent / 100, percent % 100));
        }
        if let Some(seconds) = reading.runtime {
            gauges.set("ups_runtime_seconds", &labels, seconds);
        }
    }
}
