//! The proof that one node can switch the other off: how far it has got, judged from what both nodes report.

mod wrong;

use std::time::Duration;

use roxmltree::Document;
use serde::{Deserialize, Serialize};

use super::given::flag;
use super::no_standby::without_idle_devices;
use super::wait::views;
use super::{Order, ProbeOutputs, State, join_ban};
use crate::node::named::Reads;
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView, NOT_CONNECTED, ResourceView};
use crate::pair::drbd;
use crate::pair::fencing::{Configuration, Fields, Kept, Proof, by_sbd, hash, is_of, lines, look, parse, sbd};
use crate::pair::health::Mount;
use crate::pair::refusal::Refusal;
use crate::plan::unique;

const READY: &str = include_str!("../../pair/fencing/ready.sh");

/// A proof that a node can be switched off, as a step describes it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trial {
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// The one that is switched off.
    pub victim: String,
    /// Its addresses on the cluster's links, for the proof that cuts them; empty ones are ignored.
    #[serde(default)]
    pub links: Vec<String>,
    /// Method of the answers.
    pub method: String,
    /// Where the shared file system is mounted.
    #[serde(default)]
    pub mount: String,
    /// `true`: the proof is skipped, and that is recorded.
    #[serde(default, deserialize_with = "flag")]
    pub skip: bool,
    /// To renew a proof while the victim is in standby: the boot id with which it came back from that proof, which no longer counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renews: Option<String>,
}

/// What both nodes report about it.
#[derive(Debug, Clone)]
pub struct Observation<'a> {
    trial: &'a Trial,
    /// The node that is to be switched off.
    pub victim: At,
    kept: [Kept; 2],
    views: [ClusterView; 2],
    /// The current fencing configuration, in the form in which records keep it.
    pub configuration: String,
    /// Each node's DRBD: `Primary/Secondary`, preceded by connection and disks unless all is well; `-` if it is not up.
    drbd: [String; 2],
    mounted: [bool; 2],
    /// When the victim was last fenced successfully, according to the other node's fencing history.
    fenced: String,
}

/// How far the proof has got.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    /// Recorded, for the current configuration.
    Proved(Proof),
    /// Skipped on request.
    Skipped,
    /// Not tried yet, or tried without effect.
    Open,
    /// The node was switched off; says what is not yet as before.
    Returning(Vec<String>),
    /// The node was switched off, and everything is as before: the proof that results from it.
    Back(Proof),
    /// Something else was switched off.
    Wrong(Refusal),
}

/// How far the test with the cluster link cut has got.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cut {
    /// Not tried yet, or tried without effect.
    Open,
    /// The node with this name was switched off; says what is not yet as before.
    Returning(String, Vec<String>),
    /// Done, not needed, or not possible here.
    Over,
    /// Both nodes were switched off, or something else was.
    Wrong(Refusal),
}

impl Trial {
    /// The node that is to be switched off.
    ///
    /// # Errors
    /// The action's state, if the step names no node of the pair.
    pub fn at(&self) -> Result<At, State> {
        let at = At::BOTH.into_iter().find(|at| self.nodes[*at] == self.victim);
        at.ok_or_else(|| State::Unknown(format!("{} is neither of the two nodes", self.victim)))
    }

    /// Name of the node that switches it off.
    pub fn by(&self) -> &str {
        self.nodes.iter().find(|name| **name != self.victim).map_or("its peer", String::as_str)
    }

    /// Name of a record about it on the nodes.
    pub fn file(&self, end: &str) -> String {
        format!("fencing-{}.{end}", self.victim)
    }

    /// Recognises that something else was switched off, even while the cluster is not running on both nodes: the node that gave the
    /// order was rebooted, or Pacemaker has stopped on the intended victim because it was told that the node had been fenced.
    fn wrong(&self, victim: At, seen: &ProbeOutputs<'_>) -> Option<Refusal> {
        let by = victim.peer();
        let outputs = At::BOTH.map(|at| seen.named(at, &probes()));
        let kept = outputs.each_ref().map(|node| parse(&node["fencing"]));
        let attempt = kept[by].attempts.get(&self.victim)?;
        self.mixed_up(victim, &kept, attempt).or_else(|| {
            let configuration = hash(&outputs[by]["cib"].text(), &kept[by].install).ok()?;
            attempt.get("configuration").filter(|kept| is_of(kept, &configuration))?;
            self.ran_on(victim, &kept, attempt, &last_success(&outputs[by]["history"].text(), &self.victim))
        })
    }

    /// The reads of each node; [`Trial::observe`] expects them from index 0 on.
    pub fn reads(&self) -> Vec<Cmd> {
        probes().into_iter().map(|(_, read)| read).collect()
    }

    /// Like [`Trial::observe`], but if something else was switched off, that is the state.
    ///
    /// # Errors
    /// As [`Trial::observe`].
    pub fn watch(&self, seen: &ProbeOutputs<'_>) -> Result<Observation<'_>, State> {
        self.observe(seen)
            .map_err(|state| self.at().ok().and_then(|victim| self.wrong(victim, seen)).map_or(state, State::Refused))
    }

    /// Evaluates the output of the reads.
    ///
    /// # Errors
    /// The action's state, if the nodes can't be judged yet.
    pub fn observe(&self, seen: &ProbeOutputs<'_>) -> Result<Observation<'_>, State> {
        let victim = self.at()?;
        let by = victim.peer();
        let outputs = At::BOTH.map(|at| seen.named(at, &probes()));
        let kept = outputs.each_ref().map(|node| parse(&node["fencing"]));
        let cib = &outputs[by]["cib"];
        if !cib.ok() {
            return Err(State::Unknown(match cib.code {
                127 => "Pacemaker is not installed yet".to_owned(),
                NOT_CONNECTED => "the cluster is not running yet".to_owned(),
                code => format!("cibadmin failed with exit code {code} on {}", self.by()),
            }));
        }
        let (xml, salt) = (cib.text(), &kept[by].install);
        let cib = hash(&xml, salt).map_err(State::Unknown)?;
        let views = views(outputs.each_ref().map(|node| &node["cluster"]))?
            .map(|view| if self.renews.is_some() { without_idle_devices(view) } else { view });
        let told = At::BOTH.map(|at| sbd::parse(&outputs[at]["sbd"]));
        let parts = by_sbd(&xml).then(|| told.each_ref().map(|sbd| sbd.as_ref().map_err(Clone::clone)));
        let names = self.nodes.each_ref().map(String::as_str);
        // A configuration that can't be read is no reason to switch a node off again, and no proof either.
        let configuration = Configuration::new(cib, salt, names, parts).text().map_err(State::Unknown)?;
        Ok(Observation {
            views,
            drbd: At::BOTH.map(|at| {
                let text = outputs[at]["drbd"].text();
                if self.mount.is_empty() { all_devices(&text) } else { roles(&text) }
            }),
            mounted: outputs.each_ref().map(|node| Mount::find(&node["mounts"].text(), &self.mount).is_some()),
            fenced: last_success(&outputs[by]["history"].text(), &self.victim),
            trial: self,
            victim,
            kept,
            configuration,
        })
    }
}

fn probes() -> Reads {
    vec![
        ("fencing", look()),
        ("cluster", Cmd::read(CRM_MON)),
        ("drbd", Cmd::read(["cat", "/proc/drbd"])),
        ("mounts", Cmd::read(["cat", "/proc/mounts"])),
        ("cib", Cmd::read(["cibadmin", "-Q", "-o", "configuration"])),
        // The whole history: without `--verbose` it is meant to print the last success, but has been seen to print an older one
        // (stonith_admin 2.1.5, with three events for one node). Of all nodes, so that one look answers for both victims.
        ("history", Cmd::read(["stonith_admin", "--history", "*", "--verbose", "--output-as=xml"])),
        ("sbd", sbd::look()),
    ]
}

/// The roles as one word, preceded by the connection and the disks unless those are as they should be.
fn roles(proc: &str) -> String {
    match drbd::proc(proc).minor(drbd::MINOR) {
        None => "-".to_owned(),
        Some(device) if device.whole() => format!("{}/{}", device.role, device.peer_role),
        Some(device) => {
            format!("{} {}/{} {}/{}", device.connection, device.disk, device.peer_disk, device.role, device.peer_role)
        }
    }
}

/// The same if each VM has its own device, without the roles: they change when the VM moves.
fn all_devices(proc: &str) -> String {
    let devices = drbd::proc(proc).devices;
    match devices.iter().find(|device| !device.whole()) {
        Some(device) => format!("{} {}/{}", device.connection, device.disk, device.peer_disk),
        None if devices.is_empty() => "-".to_owned(),
        None => format!("UpToDate,{}", devices.len()),
    }
}

/// When a node was last fenced successfully; empty if it never was, or if the cluster does not say.
fn last_success(xml: &str, victim: &str) -> String {
    let Ok(document) = Document::parse(xml) else { return String::new() };
    document
        .descendants()
        .filter(|node| node.has_tag_name("fence_event"))
        .filter(|node| node.attribute("target") == Some(victim) && node.attribute("status") == Some("success"))
        .filter_map(|node| node.attribute("completed"))
        .max()
        .unwrap_or_default()
        .to_owned()
}

impl Observation<'_> {
    /// What the node that gives the order has recorded.
    fn by(&self) -> &Kept {
        &self.kept[self.victim.peer()]
    }

    /// The cluster, as that node sees it.
    fn view(&self) -> &ClusterView {
        &self.views[self.victim.peer()]
    }

    /// The proof that is valid for the current configuration, from whichever node has it.
    fn proof_of(&self, node: &str) -> Option<&Proof> {
        let proofs = self.kept.iter().filter_map(|kept| kept.proofs.get(node));
        let mut proofs = proofs.filter(|proof| Some(&proof.new_boot) != self.trial.renews.as_ref());
        let at = if node == self.trial.victim { self.victim } else { self.victim.peer() };
        proofs.find(|proof| proof.configuration == self.configuration && proof.is_for(&self.kept[at]))
    }

    /// Whether the victim has taken the place of a machine that was proved.
    pub fn is_replacement(&self) -> bool {
        self.by().proofs.get(&self.trial.victim).is_some_and(|proof| !proof.is_for(&self.kept[self.victim]))
    }

    /// Ids of the bans that keep VMs off a replacement node.
    pub fn join_bans(&self) -> Vec<&str> {
        self.view().bans.iter().map(|ban| ban.id.as_str()).filter(|id| id.starts_with(join_ban::PREFIX)).collect()
    }

    /// Whether a node has recorded this proof.
    pub fn has(&self, at: At, proof: &Proof) -> bool {
        self.kept[at].proofs.get(&self.trial.victim) == Some(proof)
    }

    /// Whether a node has recorded that the proof is skipped for the current configuration.
    pub fn skipped(&self, at: At) -> bool {
        let skipped = self.kept[at].skipped.as_ref();
        skipped.is_some_and(|skipped| skipped.configuration == self.configuration)
    }

    /// The attempt for the current configuration. The shooter's record is preferred: it also says how long the fencing took.
    fn attempt(&self) -> Option<&Fields> {
        [self.by(), &self.kept[self.victim]]
            .into_iter()
            .filter_map(|kept| kept.attempts.get(&self.trial.victim))
            .filter(|attempt| attempt.get("machine").is_none_or(|id| *id == self.kept[self.victim].machine))
            .find(|attempt| attempt.get("configuration") == Some(&self.configuration))
    }

    /// How far the proof has got.
    pub fn stage(&self) -> Stage {
        if let Some(proof) = self.proof_of(&self.trial.victim) {
            return Stage::Proved(proof.clone());
        }
        if self.trial.renews.is_none() && At::BOTH.into_iter().any(|at| self.skipped(at)) {
            return Stage::Skipped;
        }
        let Some(attempt) = self.attempt() else { return Stage::Open };
        let field = |key: &str| attempt.get(key).map_or("", String::as_str);
        let wrong = self.trial.mixed_up(self.victim, &self.kept, attempt);
        if let Some(wrong) = wrong.or_else(|| self.trial.ran_on(self.victim, &self.kept, attempt, &self.fenced)) {
            return Stage::Wrong(wrong);
        }
        let ran_on = self.kept[self.victim].boot == field("old-boot");
        if ran_on || self.fenced.is_empty() || self.fenced == field("fenced-before") {
            return Stage::Open;
        }
        let missing = self.missing(attempt);
        if missing.is_empty() { Stage::Back(self.proves(attempt)) } else { Stage::Returning(missing) }
    }

    /// How far the test with the cluster link cut has got.
    pub fn cut(&self) -> Cut {
        match (self.stage(), self.attempt()) {
            (Stage::Proved(_) | Stage::Skipped | Stage::Back(_), _) => Cut::Over,
            (_, None) => Cut::Open,
            // It was left to an explicit order, or is not possible here.
            (_, Some(attempt)) if attempt.get("way").is_none_or(|way| way != "cut") => Cut::Over,
            (_, Some(attempt)) if attempt.contains_key("cut-not") => Cut::Over,
            (Stage::Wrong(wrong), _) => Cut::Wrong(wrong),
            (Stage::Returning(missing), _) => Cut::Returning(self.trial.victim.clone(), missing),
            (Stage::Open, Some(attempt)) => {
                let ordered = attempt.get("ordered").is_some_and(|word| word == "yes");
                if !ordered || attempt.get("own-boot") == Some(&self.by().boot) {
                    return Cut::Open;
                }
                let missing = self.missing(attempt);
                if missing.is_empty() { Cut::Over } else { Cut::Returning(self.trial.by().to_owned(), missing) }
            }
        }
    }

    /// What is not as it was before the attempt.
    fn missing(&self, attempt: &Fields) -> Vec<String> {
        let mut missing = self.missing_members();
        // Right after the victim has joined, its peer returns the second vote, and both lose the quorum for a moment.
        if self.kept.iter().any(|kept| kept.lacks_vote) {
            missing.push("the nodes do not ask for the witness's vote yet".to_owned());
        }
        // After a renewal, the end of the standby waits for the storage.
        for at in At::BOTH.into_iter().filter(|_| self.trial.renews.is_none()) {
            let node = &self.trial.nodes[at];
            let field = |key: &str| attempt.get(&format!("{key}-{}", at.index() + 1)).map_or("", String::as_str);
            let drbd = &self.drbd[at];
            if drbd != field("drbd") {
                missing.push(format!("DRBD on {node} is {drbd} and was {}", field("drbd")));
            }
            if field("mounted") == "yes" && !self.mounted[at] {
                missing.push(format!("{} is not yet mounted again on {node}", self.trial.mount));
            }
        }
        unique(missing)
    }

    fn missing_members(&self) -> Vec<String> {
        self.views.iter().flat_map(|view| view.missing_membership(&self.trial.nodes)).collect()
    }

    /// Why the proof must not be tried now; empty if it may.
    pub fn obstacles(&self) -> Vec<String> {
        let mut found = self.missing_members();
        let view = self.view();
        // An order waits for those that the cluster starts by itself.
        let (starting, devices): (Vec<_>, Vec<_>) = view.fencing_devices().partition(|device| device.will_start());
        if !devices.is_empty() {
            let devices: Vec<String> = devices.iter().map(|device| device.top().to_owned()).collect();
            found.extend(view.missing_resources(&devices));
        } else if starting.is_empty() {
            found.push("the CIB has no fencing device".to_owned());
        }
        // With OCFS2 a node in standby runs no DRBD, so its peer can't depend on it.
        let is_detached = self.trial.renews.is_some() && self.drbd[self.victim] == "-";
        for at in At::BOTH.into_iter().filter(|_| !is_detached) {
            let drbd = &self.drbd[at];
            // Something precedes the roles: it is not connected, or a disk is not UpToDate.
            if drbd.contains(' ') {
                found.push(format!("DRBD on {} is {drbd}", self.trial.nodes[at]));
            }
        }
        found.dedup();
        found
    }

    /// The order to wait for fencing devices that do not run yet: after a change of their parameters, or because one did not answer in
    /// time on a node that was busy with the proof before.
    pub fn wait_for_devices(&self) -> Option<Order> {
        let starting: Vec<&ResourceView> = self.view().fencing_devices().filter(|device| device.will_start()).collect();
        let wait = Cmd::write_sh(READY, starting.iter().map(|device| &device.id)).timeout(Duration::from_secs(660));
        (!starting.is_empty()).then(|| Order::new(self.victim.peer(), wait))
    }

    /// Whether the other node has yet to be switched off: the second node's turn comes after the first's.
    pub fn waits_for_other(&self) -> bool {
        self.victim == At::Second && self.proof_of(self.trial.by()).is_none()
    }

    /// Resources that would die with the victim: all but fencing devices and clones.
    pub fn vms_on_victim(&self) -> Vec<String> {
        let there = self.mortal().filter(|resource| resource.nodes.iter().any(|node| node == &self.trial.victim));
        there.map(|resource| resource.id.clone()).collect()
    }

    /// Whether anything runs that would die with one of the nodes.
    pub fn runs_vms(&self) -> bool {
        self.mortal().any(|resource| !resource.nodes.is_empty())
    }

    fn mortal(&self) -> impl Iterator<Item = &ResourceView> {
        self.view()
            .resources
            .iter()
            .filter(|resource| resource.clone.is_none() && !resource.agent.starts_with("stonith:"))
    }

    /// The record of an attempt that is about to start.
    pub fn note(&self) -> String {
        let (victim, by) = (&self.kept[self.victim], self.by());
        let yes = |at: At| if self.mounted[at] { "yes" } else { "no" };
        lines(&[
            ("configuration", &self.configuration),
            ("date", &by.now),
            ("old-boot", &victim.boot),
            ("machine", &victim.machine),
            ("own-boot", &by.boot),
            ("uptime", &by.uptime.to_string()),
            ("fenced-before", &self.fenced),
            ("drbd-1", &self.drbd[0]),
            ("drbd-2", &self.drbd[1]),
            ("mounted-1", yes(At::First)),
            ("mounted-2", yes(At::Second)),
        ])
    }

    /// The record that the proof is skipped.
    pub fn skip(&self) -> String {
        lines(&[("date", &self.kept[0].now), ("configuration", &self.configuration)])
    }

    fn proves(&self, attempt: &Fields) -> Proof {
        let field = |key: &str| attempt.get(key).cloned().unwrap_or_default();
        let by = self.by();
        let began: Option<u64> = field("uptime").parse().ok();
        let seconds: Option<u64> = field("seconds").parse().ok();
        Proof {
            victim: self.trial.victim.clone(),
            by: self.trial.by().to_owned(),
            method: self.trial.method.clone(),
            cut: field("way") == "cut",
            date: by.now.clone(),
            seconds,
            device_seconds: field("device-seconds").parse().ok(),
            // A run that was interrupted and resumed later can't tell: it was not watching.
            whole_after: seconds.and(began).map(|began| by.uptime.saturating_sub(began)),
            old_boot: field("old-boot"),
            new_boot: self.kept[self.victim].boot.clone(),
            machine: self.kept[self.victim].machine.clone(),
            configuration: self.configuration.clone(),
        }
    }
}
