//! Lists the guests of a source host, with the obstacles to importing each.

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::source::{Kind, Source};
use super::tpm;
use crate::features::backup::node::host::Host;
use crate::features::import::protocol::Candidate;
use crate::node::quote;
use crate::pair::device::bytes;
use crate::pair::guest::Language;
use crate::pair::guest::imported::{self, UEFI_VARIABLES_BYTES, proxmox, vmx};

/// The throughput of SSH over a 1 Gbit/s link.
const BYTES_PER_MINUTE: u64 = 60 * 110_000_000;

/// Lists the guests whose name or id is in `wanted`, or all guests if `wanted` is empty.
pub(crate) fn list(node: &Host, host: &str, wanted: &[String]) -> Result<Vec<Candidate>> {
    limit_memory(node)?;
    let source = Source::connect(host)?;
    let entry = |line: &str| {
        let (id, name) = match source.kind {
            Kind::Esxi => {
                let (path, setting) = line.split_once('\t').unwrap_or((line, ""));
                let file = path.rsplit('/').next()?.strip_suffix(".vmx")?;
                (path, display_name(setting).unwrap_or_else(|| file.to_owned()))
            }
            _ => line.split_once(' ').map(|(id, name)| (id, name.to_owned()))?,
        };
        Some(Candidate { id: id.to_owned(), name: name.trim().to_owned(), ..Candidate::default() })
    };
    let mut guests: Vec<Candidate> = source.ask(&["list"])?.lines().map(str::trim).filter_map(entry).collect();
    guests.retain(|it| wanted.is_empty() || wanted.contains(&it.name) || wanted.contains(&it.id));
    for guest in &mut guests {
        if let Err(why) = describe(&source, guest) {
            guest.obstacles.push(format!("{why:#}"));
        }
    }
    Ok(guests)
}

/// Limits this process to a job's memory, and makes the OOM killer choose it before any guest. The untrusted source
/// decides how many guests there are, and how long their definitions are.
fn limit_memory(node: &Host) -> Result<()> {
    let most = getrlimit(Resource::Data).current.unwrap_or(u64::MAX).min(node.pair.memory_mib << 20);
    setrlimit(Resource::Data, Rlimit { current: Some(most), maximum: Some(most) })?;
    Ok(std::fs::write("/proc/self/oom_score_adj", "1000")?)
}

/// Extracts the name that ESXi shows from the line `displayName = "…"`. A guest's files keep their names when the guest
/// is renamed.
fn display_name(setting: &str) -> Option<String> {
    let name = setting.split('"').nth(1).filter(|name| !name.is_empty())?;
    let escapes = [("|22", "\""), ("|23", "#"), ("|7C", "|"), ("%2f", "/"), ("%5c", "\\"), ("%25", "%")];
    Some(escapes.iter().fold(name.to_owned(), |name, (code, character)| name.replace(code, character)))
}

fn describe(source: &Source, guest: &mut Candidate) -> Result<()> {
    guest.state = source.ask(&["state", &guest.id])?;
    guest.is_disabled = source.is_true("is_disabled", &guest.id)?;
    let (config, id) = (source.ask(&["config", &guest.id])?, quote::word(&guest.id));
    let enabling = source.enable_command(&guest.id);
    guest.way_back = match source.kind {
        Kind::Libvirt => format!("{enabling} && virsh start {id}"),
        Kind::Proxmox => format!("{enabling} && qm start {id}"),
        Kind::Esxi => format!("vim-cmd vmsvc/power.on $({enabling})"),
    };
    match source.kind {
        Kind::Libvirt => of_libvirt(source, guest, &config)?,
        Kind::Proxmox => proxmox::describe(guest, &config),
        Kind::Esxi => vmx::describe_remote(guest, &config).map_err(|why| anyhow!(why))?,
    }
    let described = imported::read(Language::Libvirt, &guest.definition).map_err(|why| anyhow!(why))?;
    guest.changes.extend(described.changes);
    guest.obstacles.extend(described.obstacles);
    for disk in &mut guest.disks {
        let bytes = match source.kind {
            Kind::Esxi => vmx::capacity(&source.ask(&["config", &disk.volume])?),
            _ => source.ask(&["size", &guest.id, &disk.volume, &disk.format])?.parse::<u64>().ok(),
        };
        let bytes = bytes.filter(|bytes| (1..1 << 48).contains(bytes));
        disk.bytes =
            bytes.with_context(|| format!("{} is no disk that can be copied", disk.volume))?.next_multiple_of(512);
    }
    if let Some(volume) = guest.uefi_variables.take().or(described.uefi_variables) {
        let fits = source.contents_if_any(&volume, UEFI_VARIABLES_BYTES)?.len() as u64 == UEFI_VARIABLES_BYTES;
        guest.uefi_variables = fits.then_some(volume);
    }
    if described.packages.contains(&"tpm") {
        tpm::describe(source, guest, &config)?;
    }
    if source.kind == Kind::Esxi {
        let all: u64 = guest.disks.iter().map(|disk| disk.bytes).sum();
        guest.changes.push(format!(
            "ESXi does not tell which blocks are empty, so up to {} cross the link while it is off: {} min at 1 Gbit/s",
            bytes(all),
            all.div_ceil(BYTES_PER_MINUTE)
        ));
    }
    if described.uefi && guest.uefi_variables.is_none() {
        let next = "if it does not start, choose its boot file in the firmware's menu once";
        guest.changes.push(format!("its UEFI variables are those of another firmware, and are not kept: {next}"));
    }
    match (guest.state.as_str(), source.kind) {
        ("running", Kind::Esxi) => bail!("ESXi lets nobody read the disks of a running guest; shut it down"),
        ("running" | "off", _) => Ok(()),
        _ => bail!("it is suspended, so its disks lack what is in its memory; resume it"),
    }
}

fn of_libvirt(source: &Source, guest: &mut Candidate, config: &str) -> Result<()> {
    guest.disks = imported::disks(config);
    (guest.definition, guest.changes) = imported::prepare(Language::Libvirt, config).map_err(|why| anyhow!(why))?;
    if guest.state == "running" {
        let live = imported::disks(&source.ask(&["live_config", &guest.id])?);
        let is_same = live.iter().map(|it| &it.volume).eq(guest.disks.iter().map(|it| &it.volume));
        ensure!(is_same, "it runs with other disks than it would start with; make them agree: virsh edit");
        guest.disks = live;
    }
    Ok(())
}
