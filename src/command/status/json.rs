//! The status as JSON.

use serde_json::{Value, json};

use super::StatusReport;
use crate::diagnosis::status::node::NodeStatus;
use crate::node::{At, TransportError};
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::Device;
use crate::pair::drbd::mirror::Mirror;

pub(super) fn render(shown: &StatusReport<'_>) -> Value {
    let status = &shown.status;
    let answers = &shown.setup.answers;
    let nodes: Vec<Value> =
        answers.nodes.iter().zip(&status.nodes).map(|(answer, node)| of_node(&answer.name, node)).collect();
    let mut all = json!({
        "cluster": answers.cluster,
        "healthy": shown.code() == crate::exit::DONE,
        "outage": status.outage(),
        "nodes": nodes,
        "pacemaker": status.view.as_ref().map(of_view),
        "vms": status.vms,
        "mirrors": status.mirrors.iter().map(|mirror| of_mirror(mirror, answers.names())).collect::<Vec<_>>(),
        "fencing": status.fencing,
        "move_proof": status.move_proof,
        "losses": status.losses,
        "drift": shown.drift,
        "under_way": status.under_way,
        "troubles": status.problems,
        "notices": status.notices,
        "checkpoints": shown.checkpoints,
    });
    for (pointer, key, value) in &status.features.json {
        if let Some(object) = all.pointer_mut(pointer) {
            object[key] = value.clone();
        }
    }
    all
}

fn of_node(name: &str, node: &Result<NodeStatus, TransportError>) -> Value {
    match node {
        Err(why) => json!({"name": name, "reachable": false, "why": why.to_string()}),
        Ok(node) => json!({
            "name": name,
            "reachable": true,
            "hypervisor": node.hypervisor,
            "memory": node.memory,
            "pool": node.pools.get(crate::answers::MAIN_POOL),
            "pools": node.pools,
            "link_encryption": node.link_encryption(),
            "load": node.load,
            "mount": node.mount,
            "links": node.links,
            "cluster": match &node.cluster { Ok(_) => "running", Err(why) => why },
            "drbd": node.drbd.device.as_ref().map(of_device),
        }),
    }
}

fn of_device(device: &Device) -> Value {
    json!({
        "connection": device.connection,
        "role": device.role,
        "peer-role": device.peer_role,
        "disk": device.disk,
        "peer-disk": device.peer_disk,
        "out-of-sync-kib": device.out_of_sync_kib,
        "resync": device.sync.as_ref().map(|sync| json!({
            "percent": sync.percent,
            "left-kib": sync.left_kib,
            "eta-seconds": sync.eta_seconds,
            "kib-per-second": sync.speed_kib,
        })),
    })
}

/// Renders a mirror. Each node's entry contains the fields of its worst volume, and a list of all its volumes.
fn of_mirror(mirror: &Mirror, names: [&str; 2]) -> Value {
    let fields = |device: Option<&Device>| device.map_or_else(|| json!({}), of_device);
    let nodes = At::BOTH.map(|at| {
        let Some(replica) = mirror.on(at) else { return json!({"name": names[at], "reachable": false}) };
        let volumes = replica.volumes.iter().map(|volume| {
            let mut value = fields(volume.device.as_ref());
            value["volume"] = volume.number.into();
            value
        });
        let mut node = fields(replica.worst());
        node["name"] = names[at].into();
        node["reachable"] = true.into();
        node["up"] = replica.is_up().into();
        node["volumes"] = volumes.collect();
        node
    });
    json!({
        "resource": mirror.resource,
        "vms": mirror.vms,
        "healthy": mirror.healthy(),
        "split-brain": mirror.split_brain(),
        "nodes": nodes,
    })
}

fn of_view(view: &ClusterView) -> Value {
    json!({
        "dc": view.dc,
        "quorum": view.quorum,
        "maintenance": view.maintenance,
        "nodes": view.nodes.iter().map(|node| json!({"name": node.name, "state": node.state_label()})).collect::<Vec<_>>(),
        "resources": view.resources.iter().map(|resource| json!({
            "id": resource.id, "role": resource.role, "nodes": resource.nodes,
        })).collect::<Vec<_>>(),
        "bans": view.bans.iter().map(|ban| json!({
            "id": ban.id, "resource": ban.resource, "node": ban.node,
        })).collect::<Vec<_>>(),
    })
}
