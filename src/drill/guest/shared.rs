//! The counter on a pair where the VMs share a mount. It writes to its own folder there.

use anyhow::Result;
use serde_json::json;

use super::{ACKS, ID, PER_SECOND};
use crate::answers::Start;
use crate::drill::order::DrillCommand;
use crate::node::{At, Cmd, quote};
use crate::plan::platform::Platform;
use crate::run::setup::Setup;

/// Writes a file atomically, by a rename.
const WRITE: &str = r#"mkdir -p "${1%/*}" && cat >"$1.new" && chmod 755 "$1.new" && mv "$1.new" "$1""#;

/// The counter's folder.
fn folder(setup: &Setup) -> String {
    format!("{}/{ID}", setup.answers.storage.mount)
}

fn agent(platform: &Platform) -> String {
    let folder = platform.groups.get("paths").and_then(|paths| paths.get("agents"));
    format!("{}/StandIn", folder.map_or("/usr/lib/ocf/resource.d/hapair", String::as_str))
}

/// The commands that start the counter where the VMs share a mount. Elsewhere [`super::mirrored::Counter`] starts it.
pub fn start(setup: &Setup, platform: &Platform) -> Result<Vec<DrillCommand>> {
    let agent = agent(platform);
    let text = setup.templates.render("stand-in/StandIn.tera", &json!({"version": env!("CARGO_PKG_VERSION")}))?;
    let storage = &setup.answers.storage;
    let objects = setup.templates.render(
        "drill/guest.xml.tera",
        &json!({
            "dir": folder(setup),
            "per_second": PER_SECOND,
            "pace": setup.answers.timeout_factor(),
            "acks": ACKS,
            "resource": storage.resource,
            "start": if storage.start == Start::Cluster { "cluster" } else { "script" },
        }),
    )?;
    let mut orders: Vec<DrillCommand> = At::BOTH
        .into_iter()
        .map(|at| {
            let write = Cmd::write_sh(WRITE, [agent.clone()]).stdin(text.clone());
            DrillCommand::new(at, format!("write {agent}, the counter's resource agent"), write)
        })
        .collect();
    let make = Cmd::write_sh(
        "grep -qF \" $1 ocfs2 \" /proc/mounts || { echo \"$1 is not mounted\" >&2; exit 1; }; mkdir -p \"$2\"",
        [storage.mount.clone(), folder(setup)],
    );
    orders.push(DrillCommand::new(At::First, format!("mkdir {}", folder(setup)), make));
    orders.push(DrillCommand::new(
        At::First,
        format!("cibadmin -M -c: add the resource {ID}, which counts {PER_SECOND} times a second"),
        Cmd::write(["cibadmin", "-M", "-c", "-o", "configuration", "--xml-pipe"]).stdin(objects),
    ));
    Ok(orders)
}

pub(super) fn remove(setup: &Setup, platform: &Platform, stand_ins: bool) -> Vec<DrillCommand> {
    let folder = folder(setup);
    let clean = Cmd::write_sh("rm -f \"$1/ticks\" && { [ ! -d \"$1\" ] || rmdir \"$1\"; }", [folder.clone()]);
    let mut orders = vec![DrillCommand::new(At::First, format!("rm -r {folder}"), clean)];
    let files: Vec<String> = (!stand_ins).then(|| agent(platform)).into_iter().chain([ACKS.to_owned()]).collect();
    let remove =
        |at| DrillCommand::new(at, format!("rm {}", files.join(" ")), Cmd::write_sh("rm -f \"$@\"", files.clone()));
    orders.extend(At::BOTH.map(remove));
    orders
}

pub(super) fn written(setup: &Setup) -> String {
    let ticks = quote::word(&format!("{}/ticks", folder(setup)));
    format!("{{ cat {ticks} || echo unreadable; }}")
}
