//! `hapair sample`, run by a timer on each node: records the resource usage of the node and its guests. Sampling needs
//! neither the answers nor the other node.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::node::local::Local;
use crate::node::{Cmd, Transport as _};
use crate::pair::lvm::{self, usage};
use crate::pair::metrics::counters::{self, Counters, DOMSTATS};
use crate::pair::metrics::history::pool_file;
use crate::pair::metrics::history::{FOLDER, History};
use crate::pair::metrics::{LATEST, Pool, Sample, to_f64};

const READINGS: &str = "/run/hapair/counters";

/// How long a history file is retained after its last update. Longer than the longest graph's period.
const RETENTION: Duration = Duration::from_secs(32 * 24 * 3600);

/// Takes one sample. Fails if /proc can't be read or the result can't be written.
pub fn run() -> Result<()> {
    let node = counters::of_node(Path::new("/")).context("/proc does not tell what this node uses")?;
    let ask =
        |read: Cmd| Local::new().exec(&read.timeout(Duration::from_secs(40))).ok().filter(crate::node::Output::ok);
    let text = Path::new("/run/libvirt/qemu").exists().then(|| ask(Cmd::read(DOMSTATS)));
    let earlier: Option<(Counters, BTreeMap<String, Counters>)> =
        fs::read(READINGS).ok().and_then(|text| serde_json::from_slice(&text).ok());
    let mut sample = Sample { time: jiff::Timestamp::now().as_second(), ..Sample::default() };
    sample.node = earlier.as_ref().and_then(|(then, _)| node.since(then));
    // If libvirt does not respond, keep the old counters, so that the next sample also covers this minute.
    let mut guests = earlier.clone().map(|(_, guests)| guests).unwrap_or_default();
    if let Some(output) = text.flatten() {
        let all = counters::of_guests(&output.text(), node.uptime);
        guests.retain(|name, _| all.contains_key(name));
        // Skip the temporary guest that a backup verification boots.
        for (name, now) in all.into_iter().filter(|(name, _)| !name.starts_with('_') && !name.contains('/')) {
            let Some(now) = now else { continue };
            let then =
                guests.insert(name.clone(), now).or(earlier.as_ref().map(|(then, _)| Counters::zero(then.uptime)));
            sample.vms.extend(then.and_then(|then| now.since(&then)).map(|usage| (name, usage)));
        }
    }
    let add = |name: &str, values: [f64; 6]| {
        History::add(&Path::new(FOLDER).join(name), sample.time, values)
            .with_context(|| format!("writing {FOLDER}/{name}"))
    };
    sample.node.map(|usage| add("node", usage.values())).transpose()?;
    sample.vms.iter().try_for_each(|(name, usage)| add(&format!("vm-{name}"), usage.values()).map(drop))?;
    let pools = Some(lvm::active_pools()).filter(|pools| !pools.is_empty()).and_then(|pools| ask(usage::read(pools)));
    for (name, usage) in pools.iter().flat_map(usage::parse) {
        let (used, size) = (usage.used_bytes, usage.size_bytes);
        let history = add(&pool_file(&name), [to_f64(used), to_f64(size), 0.0, 0.0, 0.0, 0.0])?;
        sample.pools.insert(
            name,
            Pool { used, size, full_in_days: history.days_until(sample.time, to_f64(used), to_f64(size)) },
        );
    }
    replace(READINGS, &serde_json::to_string(&(node, guests))?)?;
    replace(LATEST, &serde_json::to_string(&sample)?)?;
    forget_removed_vms();
    note_agents(sample.time)
}

/// Records which guests have a guest agent, and since when an agent has been disconnected. Reads libvirt's state files,
/// so no guest is queried.
fn note_agents(now: i64) -> Result<()> {
    for path in fs::read_dir("/run/libvirt/qemu").into_iter().flatten().flatten().map(|it| it.path()) {
        let Some(vm) =
            path.file_name().and_then(|it| it.to_str()?.strip_suffix(".xml")).filter(|it| !it.starts_with('_'))
        else {
            continue;
        };
        let (known, silent) = (format!("/var/lib/hapair/has-agent-{vm}"), format!("/run/hapair/agent-silent-{vm}"));
        let is_connected =
            fs::read_to_string(&path).is_ok_and(|text| text.contains("org.qemu.guest_agent.0' state='connected'"));
        if is_connected {
            let _ = fs::remove_file(&silent);
        }
        let note = if is_connected { known } else { silent };
        if !Path::new(&note).exists() {
            replace(&note, &now.to_string())?;
        }
    }
    Ok(())
}

fn replace(path: &str, line: &str) -> Result<()> {
    fs::create_dir_all("/run/hapair")?;
    crate::run::atomic::write(Path::new(path), format!("{line}\n").as_bytes(), 0o644)
        .with_context(|| format!("writing {path}"))
}

fn forget_removed_vms() {
    for file in fs::read_dir(FOLDER).into_iter().flatten().flatten() {
        if file
            .metadata()
            .and_then(|it| it.modified())
            .is_ok_and(|time| time.elapsed().is_ok_and(|age| age > RETENTION))
        {
            let _ = fs::remove_file(file.path());
        }
    }
}
