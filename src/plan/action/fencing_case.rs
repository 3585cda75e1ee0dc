//! The proof that one node can fence the other: a real fencing test, whose progress is evaluated from what both nodes
//! report.

mod wrong;

use std::time::Duration;

use roxmltree::Document;
use serde::{Deserialize, Serialize};

use super::given::flag;
use super::no_standby::without_idle_devices;
use super::wait::views;
use super::{ProbeOutputs, State, WriteCommand, join_ban};
use crate::node::named::Reads;
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView, NOT_CONNECTED, ResourceView};
use crate::pair::drbd;
use crate::pair::fencing::{
    Configuration, FencingRecords, Fields, Proof, hash, lines, parse, query, record_matches_cib, sbd, uses_sbd,
};
use crate::pair::health::Mount;
use crate::pair::refusal::Refusal;
use crate::plan::unique;

const READY: &str = include_str!("../../pair/fencing/ready.sh");

/// The parameters of a fencing proof, as given in a step.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingTrial {
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// The node that is fenced.
    pub victim: String,
    /// The victim's addresses on the cluster links, for the proof that cuts those links. Empty entries are ignored.
    #[serde(default)]
    pub links: Vec<String>,
    /// The fencing method from the answers.
    pub method: String,
    /// Where the shared file system is mounted.
    #[serde(default)]
    pub mount: String,
    /// `true`: the proof is skipped, and that is recorded.
    #[serde(default, deserialize_with = "flag")]
    pub skip: bool,
    /// Set to renew a proof while the victim is in standby: the boot id that the victim had after the old proof. The
    /// old proof is then ignored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renews: Option<String>,
}

/// What both nodes report about a fencing proof.
#[derive(Debug, Clone)]
pub struct Observation<'a> {
    trial: &'a FencingTrial,
    /// The node that is to be fenced.
    pub victim: At,
    kept: [FencingRecords; 2],
    views: [ClusterView; 2],
    /// The current fencing configuration, in the form in which the records store it.
    pub configuration: String,
    /// Each node's DRBD roles (`Primary/Secondary`), preceded by the connection and disk states if those are not
    /// healthy; `-` if DRBD is not up.
    drbd: [String; 2],
    mounted: [bool; 2],
    /// When the victim was last fenced successfully, according to the other node's fencing history.
    fenced: String,
}

/// The progress of a fencing proof.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    /// A proof is recorded for the current configuration.
    Proved(Proof),
    /// Skipped on request.
    Skipped,
    /// Not tried yet, or tried without effect.
    Open,
    /// The victim was fenced. Lists what has not yet returned to its earlier state.
    Recovering(Vec<String>),
    /// The victim was fenced, and the pair has fully recovered. Contains the resulting proof.
    Recovered(Proof),
    /// The wrong machine was fenced.
    Wrong(Refusal),
}

/// The progress of the proof in which the cluster link is cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkCutStage {
    /// Not tried yet, or tried without effect.
    Open,
    /// The named node was fenced. Lists what has not yet returned to its earlier state.
    Returning(String, Vec<String>),
    /// Done, not needed, or not possible here.
    Over,
    /// Both nodes were fenced, or the wrong machine was.
    Wrong(Refusal),
}

impl FencingTrial {
    /// The node that is to be fenced. Fails with the action's state if `victim` is not a node of the pair.
    pub fn at(&self) -> Result<At, State> {
        let at = At::BOTH.into_iter().find(|at| self.nodes[*at] == self.victim);
        at.ok_or_else(|| State::Unknown(format!("{} is neither of the two nodes", self.victim)))
    }

    /// The name of the node that fences the victim.
    pub fn fencer_name(&self) -> &str {
        self.nodes.iter().find(|name| **name != self.victim).map_or("its peer", String::as_str)
    }

    /// The file name of a record about this proof on the nodes, with the extension `end`.
    pub fn file(&self, end: &str) -> String {
        format!("fencing-{}.{end}", self.victim)
    }

    /// Detects that the wrong machine was fenced, even while the cluster is not running on both nodes. Either the node
    /// that requested the fencing was rebooted, or Pacemaker has stopped on the intended victim after being notified
    /// that the victim was fenced.
    fn wrong_target(&self, victim: At, seen: &ProbeOutputs<'_>) -> Option<Refusal> {
        let by = victim.peer();
        let outputs = At::BOTH.map(|at| seen.named(at, &probes()));
        let kept = outputs.each_ref().map(|node| parse(&node["fencing"]));
        let attempt = kept[by].attempts.get(&self.victim)?;
        self.fencer_was_fenced(victim, &kept, attempt).or_else(|| {
            let configuration = hash(&outputs[by]["cib"].text(), &kept[by].install).ok()?;
            attempt.get("configuration").filter(|kept| record_matches_cib(kept, &configuration))?;
            self.victim_kept_running(
                victim,
                &kept,
                attempt,
                &last_success(&outputs[by]["history"].text(), &self.victim),
            )
        })
    }

    /// The reads of each node; [`FencingTrial::observe`] expects them from index 0 on.
    pub fn reads(&self) -> Vec<Cmd> {
        probes().into_iter().map(|(_, read)| read).collect()
    }

    /// Like [`FencingTrial::observe`], but if that fails and the wrong machine was fenced, the error is a refusal that reports
    /// this.
    pub fn watch(&self, seen: &ProbeOutputs<'_>) -> Result<Observation<'_>, State> {
        self.observe(seen).map_err(|state| {
            self.at().ok().and_then(|victim| self.wrong_target(victim, seen)).map_or(state, State::Refused)
        })
    }

    /// Evaluates the output of the reads. Fails with the action's state if the nodes can't be evaluated yet.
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
                code => format!("cibadmin failed with exit code {code} on {}", self.fencer_name()),
            }));
        }
        let (xml, salt) = (cib.text(), &kept[by].install);
        let cib = hash(&xml, salt).map_err(State::Unknown)?;
        let views = views(outputs.each_ref().map(|node| &node["cluster"]))?
            .map(|view| if self.renews.is_some() { without_idle_devices(view) } else { view });
        let told = At::BOTH.map(|at| sbd::parse(&outputs[at]["sbd"]));
        let parts = uses_sbd(&xml).then(|| told.each_ref().map(|sbd| sbd.as_ref().map_err(Clone::clone)));
        let names = self.nodes.each_ref().map(String::as_str);
        // An unreadable configuration is no reason to fence a node again, but does not count as proved either.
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
        ("fencing", query()),
        ("cluster", Cmd::read(CRM_MON)),
        ("drbd", Cmd::read(["cat", "/proc/drbd"])),
        ("mounts", Cmd::read(["cat", "/proc/mounts"])),
        ("cib", Cmd::read(["cibadmin", "-Q", "-o", "configuration"])),
        // Read the whole history. Without `--verbose`, stonith_admin should print the last success, but version 2.1.5
        // printed an older one when a node had three events. Read the history of all nodes, so that one query serves
        // both victims.
        ("history", Cmd::read(["stonith_admin", "--history", "*", "--verbose", "--output-as=xml"])),
        ("sbd", sbd::query()),
    ]
}

/// The DRBD roles as one word, preceded by the connection and disk states if those are not healthy.
fn roles(proc: &str) -> String {
    match drbd::proc(proc).minor(drbd::MINOR) {
        None => "-".to_owned(),
        Some(device) if device.is_in_sync() => format!("{}/{}", device.role, device.peer_role),
        Some(device) => {
            format!("{} {}/{} {}/{}", device.connection, device.disk, device.peer_disk, device.role, device.peer_role)
        }
    }
}

/// Like `roles`, for the layout with one device per VM. The roles are omitted, because they change when a VM migrates.
fn all_devices(proc: &str) -> String {
    let devices = drbd::proc(proc).devices;
    match devices.iter().find(|device| !device.is_in_sync()) {
        Some(device) => format!("{} {}/{}", device.connection, device.disk, device.peer_disk),
        None if devices.is_empty() => "-".to_owned(),
        None => format!("UpToDate,{}", devices.len()),
    }
}

/// When a node was last fenced successfully; empty if it never was, or if the cluster's history is unavailable.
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
    /// The records of the node that requests the fencing.
    fn fencer_records(&self) -> &FencingRecords {
        &self.kept[self.victim.peer()]
    }

    /// The cluster as seen by the node that requests the fencing.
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

    /// Whether the victim has replaced a machine for which a proof exists.
    pub fn is_replacement(&self) -> bool {
        self.fencer_records().proofs.get(&self.trial.victim).is_some_and(|proof| !proof.is_for(&self.kept[self.victim]))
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

    /// The record of the attempt for the current configuration. The fencing node's record is preferred, because it also
    /// contains the duration of the fencing.
    fn attempt(&self) -> Option<&Fields> {
        [self.fencer_records(), &self.kept[self.victim]]
            .into_iter()
            .filter_map(|kept| kept.attempts.get(&self.trial.victim))
            .filter(|attempt| attempt.get("machine").is_none_or(|id| *id == self.kept[self.victim].machine))
            .find(|attempt| attempt.get("configuration") == Some(&self.configuration))
    }

    pub fn stage(&self) -> Stage {
        if let Some(proof) = self.proof_of(&self.trial.victim) {
            return Stage::Proved(proof.clone());
        }
        if self.trial.renews.is_none() && At::BOTH.into_iter().any(|at| self.skipped(at)) {
            return Stage::Skipped;
        }
        let Some(attempt) = self.attempt() else { return Stage::Open };
        let field = |key: &str| attempt.get(key).map_or("", String::as_str);
        let wrong = self.trial.fencer_was_fenced(self.victim, &self.kept, attempt);
        if let Some(wrong) =
            wrong.or_else(|| self.trial.victim_kept_running(self.victim, &self.kept, attempt, &self.fenced))
        {
            return Stage::Wrong(wrong);
        }
        let ran_on = self.kept[self.victim].boot == field("old-boot");
        if ran_on || self.fenced.is_empty() || self.fenced == field("fenced-before") {
            return Stage::Open;
        }
        let missing = self.missing(attempt);
        if missing.is_empty() { Stage::Recovered(self.proof_from(attempt)) } else { Stage::Recovering(missing) }
    }

    pub fn cut(&self) -> LinkCutStage {
        match (self.stage(), self.attempt()) {
            (Stage::Proved(_) | Stage::Skipped | Stage::Recovered(_), _) => LinkCutStage::Over,
            (_, None) => LinkCutStage::Open,
            // The proof was left to an explicit fencing request, or cutting the link is not possible here.
            (_, Some(attempt)) if attempt.get("way").is_none_or(|way| way != "cut") => LinkCutStage::Over,
            (_, Some(attempt)) if attempt.contains_key("cut-not") => LinkCutStage::Over,
            (Stage::Wrong(wrong), _) => LinkCutStage::Wrong(wrong),
            (Stage::Recovering(missing), _) => LinkCutStage::Returning(self.trial.victim.clone(), missing),
            (Stage::Open, Some(attempt)) => {
                let ordered = attempt.get("ordered").is_some_and(|word| word == "yes");
                if !ordered || attempt.get("own-boot") == Some(&self.fencer_records().boot) {
                    return LinkCutStage::Open;
                }
                let missing = self.missing(attempt);
                if missing.is_empty() {
                    LinkCutStage::Over
                } else {
                    LinkCutStage::Returning(self.trial.fencer_name().to_owned(), missing)
                }
            }
        }
    }

    /// Lists what has not yet returned to its state before the attempt.
    fn missing(&self, attempt: &Fields) -> Vec<String> {
        let mut missing = self.missing_members();
        // Right after the victim has joined, its peer gives up its second vote, and both nodes lose quorum for a
        // moment.
        if self.kept.iter().any(|kept| kept.lacks_vote) {
            missing.push("the nodes do not ask for the witness's vote yet".to_owned());
        }
        // For a renewal the storage is not checked here: ending the standby waits for the storage.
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

    /// The reasons why the proof must not be attempted now; empty if it may be.
    pub fn obstacles(&self) -> Vec<String> {
        let mut found = self.missing_members();
        let view = self.view();
        // Devices that the cluster is about to start are no obstacle: a separate command waits for them.
        let (starting, devices): (Vec<_>, Vec<_>) = view.fencing_devices().partition(|device| device.will_start());
        if !devices.is_empty() {
            let devices: Vec<String> = devices.iter().map(|device| device.top_level_id().to_owned()).collect();
            found.extend(view.missing_resources(&devices));
        } else if starting.is_empty() {
            found.push("the CIB has no fencing device".to_owned());
        }
        // With OCFS2 a node in standby runs no DRBD, so its peer can't depend on it.
        let is_detached = self.trial.renews.is_some() && self.drbd[self.victim] == "-";
        for at in At::BOTH.into_iter().filter(|_| !is_detached) {
            let drbd = &self.drbd[at];
            // A space means that states precede the roles: DRBD is not connected, or a disk is not UpToDate.
            if drbd.contains(' ') {
                found.push(format!("DRBD on {} is {drbd}", self.trial.nodes[at]));
            }
        }
        found.dedup();
        found
    }

    /// A command that waits for fencing devices that are not running yet. That happens after a change of their
    /// parameters, or when a device timed out on a node that was busy with the previous proof.
    pub fn wait_for_devices(&self) -> Option<WriteCommand> {
        let starting: Vec<&ResourceView> = self.view().fencing_devices().filter(|device| device.will_start()).collect();
        let wait = Cmd::write_sh(READY, starting.iter().map(|device| &device.id)).timeout(Duration::from_secs(660));
        (!starting.is_empty()).then(|| WriteCommand::new(self.victim.peer(), wait))
    }

    /// Whether the other node's proof must come first: the second node is fenced only after the first.
    pub fn waits_for_other(&self) -> bool {
        self.victim == At::Second && self.proof_of(self.trial.fencer_name()).is_none()
    }

    /// The resources that fencing the victim would kill: all except fencing devices and clones.
    pub fn vms_on_victim(&self) -> Vec<String> {
        let there =
            self.guest_resources().filter(|resource| resource.nodes.iter().any(|node| node == &self.trial.victim));
        there.map(|resource| resource.id.clone()).collect()
    }

    /// Whether any resource is running that fencing one of the nodes would kill.
    pub fn runs_vms(&self) -> bool {
        self.guest_resources().any(|resource| !resource.nodes.is_empty())
    }

    fn guest_resources(&self) -> impl Iterator<Item = &ResourceView> {
        self.view()
            .resources
            .iter()
            .filter(|resource| resource.clone.is_none() && !resource.agent.starts_with("stonith:"))
    }

    /// The record of an attempt that is about to start.
    pub fn attempt_record(&self) -> String {
        let (victim, by) = (&self.kept[self.victim], self.fencer_records());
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
    pub fn skip_record(&self) -> String {
        lines(&[("date", &self.kept[0].now), ("configuration", &self.configuration)])
    }

    fn proof_from(&self, attempt: &Fields) -> Proof {
        let field = |key: &str| attempt.get(key).cloned().unwrap_or_default();
        let by = self.fencer_records();
        let began: Option<u64> = field("uptime").parse().ok();
        let seconds: Option<u64> = field("seconds").parse().ok();
        Proof {
            victim: self.trial.victim.clone(),
            by: self.trial.fencer_name().to_owned(),
            method: self.trial.method.clone(),
            cut: field("way") == "cut",
            date: by.now.clone(),
            seconds,
            device_seconds: field("device-seconds").parse().ok(),
            // Unknown if the run was interrupted and resumed later, because nothing was watching in between.
            whole_after: seconds.and(began).map(|began| by.uptime.saturating_sub(began)),
            old_boot: field("old-boot"),
            new_boot: self.kept[self.victim].boot.clone(),
            machine: self.kept[self.victim].machine.clone(),
            configuration: self.configuration.clone(),
        }
    }
}
