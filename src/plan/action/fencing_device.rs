//! Checks that the fencing devices run and, as far as the cluster knows, can fence each node.
//!
//! This action fences nothing. A device that passes its monitor may still power off the wrong machine, which only real
//! fencing can show.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::{flag, limit, number, words};
use super::probe::first_ok;
use super::wait::{views, waiting};
use super::{Act, ProbeOutputs, Settle, State, WriteCommand, no_standby};
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView};
use crate::pair::fencing::object::{FencingObject, WATCHDOG, is_ours, objects, unwanted};

/// Fencing that is enabled, with devices that run.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingDevice {
    /// Names of the nodes. Each node needs a device that can fence it.
    pub nodes: [String; 2],
    /// Ids of the devices and levels that the method has, separated by white space.
    #[serde(deserialize_with = "words")]
    pub objects: Vec<String>,
    /// How long to wait for the devices, in seconds.
    #[serde(default = "limit", deserialize_with = "number")]
    pub limit: u64,
    /// Remove the objects that hapair loaded for an earlier method, once the devices of the current method run.
    #[serde(default, deserialize_with = "flag")]
    pub replace: bool,
}

/// Lists what keeps the pair from fencing, as one node sees it. The devices in `left` are to be removed, so they don't
/// have to run.
pub(super) fn missing(view: &ClusterView, left: &[&FencingObject]) -> Vec<String> {
    let mut missing = Vec::new();
    if !view.fencing_enabled {
        missing.push("stonith-enabled is false".to_owned());
    }
    let tops = tops(view, left);
    if tops.is_empty() {
        missing.push("the CIB has no fencing device".to_owned());
    } else {
        // A run that was killed while the cluster was adopting running resources (step `boot`) leaves the cluster in
        // maintenance mode. The devices still run, and the step `boot`, which comes later, ends that mode.
        let mut view = view.clone();
        if view.maintenance {
            view.maintenance = false;
            view.resources.iter_mut().for_each(|resource| resource.managed = true);
        }
        missing.extend(view.missing_resources(&tops));
    }
    missing
}

/// Whether `stonith_admin --list` found a device for the node: its last line is `1 fence device found`.
fn knows_device(list: &str) -> bool {
    list.lines()
        .any(|line| line.starts_with(|first: char| ('1'..='9').contains(&first)) && line.contains(" fence device"))
}

fn tops(view: &ClusterView, left: &[&FencingObject]) -> Vec<String> {
    let stays = |id: &str| left.iter().all(|object| object.id != id);
    view.fencing_devices().filter(|device| stays(&device.id)).map(|device| device.top_level_id().to_owned()).collect()
}

impl FencingDevice {
    /// The fencing objects in the CIB, from the first node that answers.
    fn objects(seen: &ProbeOutputs<'_>) -> Result<Vec<FencingObject>, State> {
        let [_crm_mon, _device_list, cib] = seen.of_both();
        let (_, cib) = first_ok(cib).ok_or_else(|| State::Unknown("the CIB can't be read".to_owned()))?;
        objects(&cib.text()).map_err(State::Unknown)
    }

    /// Refuses fencing that is not in the answers and that the cluster would keep using.
    fn refused(left: &[&FencingObject]) -> State {
        let what: Vec<String> = left.iter().map(|object| format!("{}: {}", object.words, object.does)).collect();
        let commands: Vec<&str> = left.iter().flat_map(|object| &object.removal).map(String::as_str).collect();
        State::failed(
            format!(
                "the CIB contains fencing that is not in the answers: it belongs to another method or was added by hand. {}",
                what.join("; ")
            ),
            format!(
                "remove it on one node, in this order, and run this again (the devices in the answers are already running): {}. Or \
                 describe it under `fencing` in the answers",
                commands.join("; ")
            ),
        )
    }

    fn may_remove(&self, left: &[&FencingObject]) -> bool {
        self.replace && left.iter().all(|object| is_ours(&object.id, self.nodes.each_ref().map(String::as_str)))
    }

    fn missing(
        &self,
        view: &ClusterView,
        objects: &[FencingObject],
        left: &[&FencingObject],
        seen: &ProbeOutputs<'_>,
    ) -> Vec<String> {
        let [_crm_mon, device_list, _cib] = seen.of_both();
        let mut missing = missing(view, left);
        let absent = self.objects.iter().filter(|id| objects.iter().all(|object| object.id != **id));
        missing.extend(absent.map(|id| format!("{id} is not in the CIB")));
        for at in At::BOTH {
            let (target, shooter) = (&self.nodes[at], at.peer());
            let standby = view.node(&self.nodes[shooter]).is_some_and(|node| node.standby);
            // A watchdog is known only to its own node.
            if !standby && self.objects != [WATCHDOG] && !knows_device(&device_list[shooter].text()) {
                missing.push(format!("{} knows no device that can shoot {target}", self.nodes[shooter]));
            }
        }
        missing
    }
}

impl Act for FencingDevice {
    fn title(&self) -> String {
        "check that fencing is enabled and its devices run".to_owned()
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        vec![
            Cmd::read(CRM_MON),
            // Ask whether this node can fence its peer. A node's ability to fence itself does not count.
            Cmd::read(["stonith_admin", "--list", &self.nodes[at.peer()]]),
            Cmd::read(["cibadmin", "-Q", "-o", "configuration"]),
        ]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [crm_mon, _device_list, _cib] = seen.of_both();
        let [view, _] = match views(crm_mon) {
            Ok(views) => views,
            Err(state) => return state,
        };
        if view.nodes.iter().all(|node| node.standby && !node.pending)
            && let Some(refusal) = no_standby::refusal(&view, "no fencing device can run")
        {
            return refusal;
        }
        let objects = match Self::objects(seen) {
            Ok(objects) => objects,
            Err(state) => return state,
        };
        let left = unwanted(&objects, &self.objects);
        let missing = self.missing(&view, &objects, &left, seen);
        if missing.is_empty() {
            let words: Vec<&str> = left.iter().map(|object| object.words.as_str()).collect();
            return match words[..] {
                [] => State::Satisfied,
                _ if self.may_remove(&left) => State::drift(format!("remove {}", words.join(", "))),
                _ => Self::refused(&left),
            };
        }
        let tops = tops(&view, &left);
        let hopeless = if tops.is_empty() { Vec::new() } else { view.permanent_problems(&tops, &[]) };
        if !hopeless.is_empty() {
            return State::failed(
                hopeless.join("; "),
                "check that the device's address, user and password are right and its network is up",
            );
        }
        waiting("wait for fencing", &missing)
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [crm_mon, _device_list, _cib] = seen.of_both();
        let (Ok([view, _]), Ok(objects)) = (views(crm_mon), Self::objects(seen)) else { return Ok(Vec::new()) };
        let left = unwanted(&objects, &self.objects);
        let is_due = self.may_remove(&left) && self.missing(&view, &objects, &left, seen).is_empty();
        let commands = left.iter().filter(|_| is_due).flat_map(|object| &object.removal);
        Ok(commands.map(|line| WriteCommand::new(At::First, Cmd::write_sh(line, [""; 0]))).collect())
    }

    fn is_incremental(&self) -> bool {
        self.replace
    }

    fn settle(&self) -> Option<Settle> {
        // Runs on the first node, which has to fence the second. The device for the second node runs there.
        let other = crate::node::quote::word(&self.nodes[usize::from(self.objects != [WATCHDOG])]);
        Some(Settle::within(
            self.limit,
            "the fencing devices to run",
            format!("stonith_admin --list {other} | grep -q '^[1-9]' && crm_resource --wait --timeout=60s"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;

    use crate::pair::fencing::object::tests::{SSH, cib};

    const RUNNING: &str = include_str!("../../../tests/crm_mon/running.xml");
    const NULL: &str = r#"<primitive id="fence-null" class="stonith" type="null"/>"#;
    const CAN: &str = "fence-null\n1 fence device found\n";

    fn judge_with(xml: &str, can: &str, cib: &str, objects: &str) -> State {
        let nodes = ["node1".to_owned(), "node2".to_owned()];
        let device = FencingDevice {
            nodes,
            objects: objects.split_whitespace().map(str::to_owned).collect(),
            limit: limit(),
            replace: false,
        };
        let out = |text: &str| Output { code: 0, stdout: text.into(), stderr: Vec::new() };
        let outputs = [out(xml), out(can), out(cib)];
        device.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING })
    }

    fn judge(xml: &str, can: &str) -> State {
        judge_with(xml, can, &cib(NULL, "", ""), "fence-null")
    }

    #[test]
    fn enabled_running_and_able() {
        assert_eq!(judge(RUNNING, CAN), State::Satisfied);
        let State::Drift(change) = judge(RUNNING, "0 fence devices found\n") else { panic!("not drift") };
        let why = "node2 knows no device that can shoot node1; node1 knows no device that can shoot node2";
        assert!(change.summary.ends_with(why), "{}", change.summary);
        let off = RUNNING.replace("stonith-enabled=\"true\"", "stonith-enabled=\"false\"");
        assert!(matches!(judge(&off, CAN), State::Drift(_)));
    }

    /// The sample's device, twice: as the devices of a method that has one BMC per node.
    fn ipmi(cib: &str) -> State {
        let device = |id: &str| RUNNING_DEVICE.replace("fence-null", id);
        let both = [device("fence-node1"), device("fence-node2")].concat();
        judge_with(&RUNNING.replace(RUNNING_DEVICE, &both), CAN, cib, "fence-node1 fence-node2")
    }

    const RUNNING_DEVICE: &str = r#"<resource id="fence-null" resource_agent="stonith:null" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="node2" id="2" cached="true"/>
    </resource>"#;
    const BMCS: &str = r#"<primitive id="fence-node1" class="stonith" type="external/ipmi"/><primitive id="fence-node2" class="stonith" type="external/ipmi"/>"#;

    #[test]
    fn devices_of_ssh_that_a_change_to_ipmi_left_are_refused_with_the_command() {
        assert_eq!(ipmi(&cib(BMCS, "", "")), State::Satisfied);
        let State::Refused(refusal) = ipmi(&cib(&(BMCS.to_owned() + SSH), "", "")) else { panic!("not refused") };
        // Not a preflight refusal, which would stop the whole run before the new devices are loaded.
        assert_eq!(refusal.kind, RefusalKind::Failed);
        assert!(refusal.what.contains("fencing device stonith-ssh (external/ssh): it reports success"), "{refusal:?}");
        assert!(refusal.next.contains("cibadmin -D --xpath \"//clone[@id='stonithclone']\""), "{refusal:?}");
        // The old devices stay until the new devices exist.
        let State::Drift(change) = ipmi(&cib(SSH, "", "")) else { panic!("not drift") };
        assert!(change.summary.contains("fence-node1 is not in the CIB"), "{}", change.summary);
    }

    #[test]
    fn levels_that_a_change_to_ipmi_left_are_refused_with_the_commands() {
        let old = r#"<primitive id="fence-1-node1" class="stonith" type="external/ipmi"/>"#;
        let level = r#"<fencing-level id="level-node1-1" target="node1" index="1" devices="fence-1-node1"/>"#;
        let State::Refused(refusal) = ipmi(&cib(&(BMCS.to_owned() + old), "", level)) else { panic!("not refused") };
        assert!(refusal.what.contains("fencing level level-node1-1 (node1: fence-1-node1)"), "{refusal:?}");
        let place = |text: &str| refusal.next.find(text).unwrap_or_else(|| panic!("{text}: {refusal:?}"));
        assert!(place("//fencing-level[@id='level-node1-1']") < place("//primitive[@id='fence-1-node1']"));
    }
}
