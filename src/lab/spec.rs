//! Derives the specification of a rehearsal's machines from the answers and the options.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, bail};

use super::machines::{MachineSpec, Sbd};
use super::mapping::{self, LabEnvironment};
use super::options::{Engine, Options};
use crate::answers::{Answers, Create, LabProfile, Layout, Vm};
use crate::plan::Plan;
use crate::plan::action::Action;
use crate::run::setup::{GlobalOptions, Setup};

/// The memory that an emulating QEMU needs in addition to its guest's memory.
const EMULATOR_MIB: u64 = 192;

/// The packages that a witness setup needs, on the nodes and on the witness.
const WITNESS: [&str; 2] = ["corosync-qdevice", "corosync-qnetd"];

/// The packages for encrypted links and disks, on the nodes and on the witness.
const ENCRYPTION: &str =
    "charon-systemd strongswan-swanctl libstrongswan-standard-plugins cryptsetup-bin clevis clevis-tpm2 tang";

/// The specification of the machines for these answers.
pub(super) fn spec(
    args: &Options,
    engine: Engine,
    answers: &Answers,
    global_options: &GlobalOptions,
    scratch: &Path,
) -> Result<MachineSpec> {
    let sbd = answers.fencing.method.uses_sbd();
    // The packages that the machines must be able to install are taken from the plan, so that there is no second list of them.
    let ground = LabEnvironment {
        device: "/dev/sda3".to_owned(),
        hypervisor: hypervisor(engine, global_options),
        bmcs: mapping::placeholders(),
        strips: mapping::placeholders(),
        // The device names make no difference to what is installed.
        sbd: sbd.then(|| Sbd { disk: String::new(), watchdog: String::new() }),
        witness: (engine == Engine::Uml).then(Default::default),
    };
    let (mapped, _) = mapping::adapt_answers(answers.clone(), &ground);
    let setup = Setup::new(mapped, global_options.clone())?;
    let (platform, found) = setup.offline()?;
    let mut offered = packages(&setup.plan(&platform, &found, &crate::plan::secrets::Secrets::placeholders())?);
    // For `hapair vm add --from`.
    if args.keep || global_options.lab == Some(LabProfile::StandIn) {
        offered.extend(platform.packages(&["images"]).into_iter().map(str::to_owned));
    }
    // One image serves both layouts and every scenario: building one takes minutes.
    if engine == Engine::Uml {
        offered.extend(
            platform
                .packages(&["images", "lvm", "hypervisor_kvm", "fencing_ipmi", "bridge"])
                .into_iter()
                .map(str::to_owned),
        );
        offered.extend(["restic", "ca-certificates", "openssl"].map(str::to_owned));
    }
    let preinstalled = preinstalled(args, engine, &offered);
    // The witness has the same image as the nodes, but a certificate authority of its own.
    if engine == Engine::Uml && (is_kept(args) || answers.witness.is_some()) {
        offered.extend(platform.packages(&["fencing_sbd"]).into_iter().chain(WITNESS).map(str::to_owned));
    }
    // Extra packages for experiments on machines that are kept running.
    if is_kept(args) {
        offered.extend(platform.packages(&["bridge", "cloud_init", "tpm", "uefi_kvm"]).into_iter().map(str::to_owned));
        offered
            .extend(["netplan.io", "restic", "curl", "ca-certificates", "qemu-guest-agent", "fio"].map(str::to_owned));
        offered.extend(ENCRYPTION.split(' ').map(str::to_owned));
        offered.extend(
            ["isc-dhcp-client", "dhcpcd-base", "mdadm", "nut-server", "sudo", "systemd-timesyncd"].map(str::to_owned),
        );
    }
    let vms = &setup.answers.vms;
    Ok(MachineSpec {
        names: [answers.nodes[0].name.clone(), answers.nodes[1].name.clone()],
        release: release(answers)?.to_owned(),
        cluster: mapping::CLUSTER.map(|address| address.to_string()),
        second: mapping::SECOND.map(|address| address.to_string()),
        data_mib: mapping::data_mib(answers.vms.iter().map(|vm| vm.disks().len().max(1)).sum())
            + spare_mib(args, answers),
        leave_free: answers.storage.create != Create::No,
        hypervisor: setup.answers.hypervisor.kind,
        guests_mib: vms.iter().filter_map(Vm::memory_mib).map(|mib| mib + EMULATOR_MIB).sum(),
        discards: args.discards,
        saved: args.load.clone(),
        sbd,
        watchdog: setup.answers.fencing.method.watchdog().is_some(),
        preinstalled,
        offered,
        cache: crate::cache::folder()?,
        scratch: scratch.to_owned(),
    })
}

/// What runs the VMs. The stand-in (`--lab stand-in`) is for releases that don't support emulation, and for images
/// without an operating system.
fn hypervisor(engine: Engine, global_options: &GlobalOptions) -> LabProfile {
    match engine {
        Engine::Qemu => LabProfile::Whole,
        _ if global_options.lab == Some(LabProfile::StandIn) => LabProfile::StandIn,
        _ => LabProfile::Uml,
    }
}

fn is_kept(args: &Options) -> bool {
    args.keep || args.machines || args.save.is_some() || args.load.is_some()
}

/// Space for the guests that a user adds to a pair that is kept. A single mirror for all VMs would be copied in full,
/// so that layout gets no extra space by default.
fn spare_mib(args: &Options, answers: &Answers) -> u64 {
    (u64::from(args.spare_gib) + u64::from(is_kept(args) && answers.storage.layout == Layout::DrbdPerVm)) << 10
}

/// The packages that are already in the machines' image. apt takes minutes under User-Mode Linux, so there it installs
/// only a few small packages: one that is in every plan, and those that don't justify building a second image.
fn preinstalled(args: &Options, engine: Engine, offered: &[String]) -> Vec<String> {
    const BY_APT: [&str; 4] = ["cpio", "smartmontools", "sbd", WITNESS[0]];
    match engine {
        _ if args.preinstalled => offered.to_vec(),
        Engine::Uml if !args.with_apt => {
            offered.iter().filter(|name| !BY_APT.contains(&name.as_str())).cloned().collect()
        }
        _ => Vec::new(),
    }
}

/// Debian release of the machines.
fn release(answers: &Answers) -> Result<&'static str> {
    match answers.platform.as_str() {
        "auto" | "debian-12" => Ok("bookworm"),
        "debian-13" => Ok("trixie"),
        other => bail!("{other} can't be rehearsed: the machines are Debian 12 or 13; set `platform: auto`"),
    }
}

/// All packages that a plan installs.
fn packages(plan: &Plan) -> Vec<String> {
    plan.steps
        .iter()
        .flat_map(|step| &step.actions)
        .filter_map(|action| match action.any() {
            Some(Action::Packages(packages)) => {
                // Of alternatives (`a|b`), the first one is installed if none is present.
                Some(packages.names.split_whitespace().filter_map(|name| name.split('|').next()).map(str::to_owned))
            }
            _ => None,
        })
        .flatten()
        .collect::<BTreeSet<String>>()
        .into_iter()
        .collect()
}
