//! Lets one node run the VMs although its peer is gone for good.

use super::{StepBuilder, call, dependent_resources, is_started_by_script};
use crate::answers::Answers;
use crate::node::{At, Cmd};
use crate::pair::drbd::mirror::{HANDLER_BAN, Mirror};
use crate::pair::unfinished::BEHIND;
use crate::plan::PlannedStep;

const LIBRARY: &str = include_str!("alone.sh");

/// The read that prints why a node's copy may not be used, or nothing. It works without a running cluster.
pub fn objection(mirror: &Mirror, node: &str) -> Cmd {
    Cmd::read_sh(&call(LIBRARY, "objection"), copy(mirror, node))
}

fn copy(mirror: &Mirror, node: &str) -> [String; 3] {
    [mirror.resource.clone(), mirror.handler_ban(), node.to_owned()]
}

/// The step that puts the survivor's copies of these mirrors into use.
///
/// `is_running`: the survivor's cluster is at work and has quorum, and all these mirrors are up. The step then leaves out the actions
/// that would bring that about, because even their checks keep the VMs off for longer.
pub fn step(answers: &Answers, survivor: At, mirrors: &[&Mirror], is_running: bool) -> PlannedStep {
    let (name, gone) = (answers.names()[survivor], answers.names()[survivor.peer()]);
    let mut step = StepBuilder::new(LIBRARY);
    let is_running = is_running && !is_started_by_script(answers);
    for mirror in mirrors.iter().filter(|_| !is_running) {
        step.add(survivor, format!("bring {} up on {name}", mirror.resource), "attach_copy", &copy(mirror, name));
    }
    let (confirm, quorum) = (format!("tell the cluster that {gone} is off"), format!("stop waiting for {gone}"));
    if is_started_by_script(answers) {
        // mountdrbd promotes the copy once there is quorum, and Pacemaker only starts after it.
        step.add(survivor, quorum, "grant_quorum", &[""; 0]);
        step.add(survivor, format!("mount {}", answers.storage.mount), "mount_shared", &[&answers.storage.mount]);
        step.add(survivor, confirm, "confirm_off", &[gone]);
    } else {
        if !is_running {
            step.add(survivor, format!("start the cluster on {name}"), "start_cluster", &[""; 0]);
        }
        // DRBD's fence handler blocks a promotion until the peer is confirmed to be off.
        step.add(survivor, confirm, "confirm_off", &[gone]);
        if !is_running {
            let title = "end the maintenance mode of an interrupted key rotation";
            step.add(survivor, title, "end_hold", &["hapair-new-key"]);
        }
        for mirror in mirrors {
            let resource = &mirror.resource;
            let vm = if mirror.shared { String::new() } else { mirror.promoter() };
            let ban = [mirror.handler_ban(), constraint(mirror, name, gone), vm];
            step.add(survivor, format!("ban {gone}'s copy of {resource} until it has caught up"), "ban_peer", &ban);
            let title = format!("declare {name}'s copy of {resource} up to date");
            step.add(survivor, title, "accept_copy", &copy(mirror, name));
        }
        // The peer, which had the later configuration, is gone.
        step.add(
            survivor,
            format!("let the VMs run on {name}, although it may lack recent changes"),
            "admit",
            &[BEHIND, name],
        );
        // Last, or the cluster would try to fence the peer, and to start VMs on copies that DRBD still refuses.
        if !is_running {
            step.add(survivor, quorum, "grant_quorum", &[""; 0]);
        }
    }
    step.start(survivor, &mirrors.iter().flat_map(|mirror| dependent_resources(answers, mirror)).collect::<Vec<_>>());
    step.finish("recover".to_owned(), format!("Run on {name} alone"))
}

/// Exactly what the mirror's fence handler writes: LINBIT's compares the text, down to the old name of the role.
fn constraint(mirror: &Mirror, survivor: &str, gone: &str) -> String {
    let (id, resource) = (mirror.handler_ban(), mirror.promoter());
    if !mirror.shared {
        return format!(r#"<rsc_location id="{id}" rsc="{resource}" node="{gone}" score="-INFINITY"/>"#);
    }
    let prefix = format!("{HANDLER_BAN}{}", mirror.resource);
    format!(
        r##"<rsc_location rsc="{resource}" id="{id}">
  <rule role="Master" score="-INFINITY" id="{prefix}-rule-{resource}">
    <expression attribute="#uname" operation="ne" value="{survivor}" id="{prefix}-expr-{resource}"/>
  </rule>
</rsc_location>"##
    )
}
