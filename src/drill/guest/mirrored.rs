//! The counter on a pair where each VM has its own mirror. The counter gets a mirror too, created by the same actions,
//! and a resource agent that handles the mirror as the VMs' agent does.

use anyhow::{Context, Result};
use serde_json::Value;

use super::{ACKS, ID};
use crate::answers::{Answers, Disk, HypervisorKind, Image, Vm, VmSource};
use crate::drill::mirror::Mirror;
use crate::drill::order::DrillCommand;
use crate::node::{At, Cmd};
use crate::pair::lvm::GROUP;
use crate::plan::Plan;
use crate::plan::secrets::Secrets;
use crate::plan::step::Catalog;
use crate::plan::variables::VariableSource;
use crate::run::setup::{Setup, Survey};

const STEP: &str = include_str!("counter.yaml");

/// The size of the counter's disk. A line takes 512 bytes, so ten lines a second fill the disk in seven hours.
const BYTES: u64 = 128 << 20;

/// The counter's DRBD resource file, which exists only during a drill.
pub(super) const RESOURCE_FILE: &str = "/etc/drbd.d/vm-hapair-drill.res";

/// Prints the counter's disk. Bypasses the node's cache, because only what is on disk counts.
pub(super) const WRITTEN: &str = r#"{
    dev=$(drbdadm sh-dev vm-hapair-drill) && dd if="$dev" iflag=direct bs=1M 2>/dev/null || echo unreadable
} | tr -d '\0'"#;

const REMOVE: &str = r#"
# $1 name, $2 volume group; then files to remove
vm=$1 volume=$2/vm-$1
shift 2
if [ -e "/etc/drbd.d/vm-$vm.res" ]; then
	drbdadm down "vm-$vm" || exit 1
	rm -f "/etc/drbd.d/vm-$vm.res"
fi
export LVM_SUPPRESS_FD_WARNINGS=1
if lvs "$volume" >/dev/null 2>&1; then lvremove -q -y "$volume" || exit 1; fi
rm -rf "/etc/hapair/vms/$vm"
rm -f "/var/lib/hapair/fenced-$vm" "/run/hapair/moving-$vm" "/run/hapair/moved-$vm" "$@"
"#;

/// The plan that creates the counter, and the mirrors that the pair has then.
pub struct Counter {
    pub plan: Plan,
    /// The mirrors of the VMs, then the counter's own.
    pub mirrors: Vec<Mirror>,
}

fn vm() -> Vm {
    let source = VmSource::plain(0, 0, Disk::new(BYTES, Image::Blank));
    Vm::new(ID, source)
}

impl Counter {
    /// Plans the counter for a pair that was surveyed.
    pub fn new(setup: &Setup, survey: &Survey) -> Result<Self> {
        let secrets = setup.keys()?.map_or_else(Secrets::random, Ok)?;
        let (platform, found) = (&survey.platform, &survey.found);
        let mut all = setup.answers.clone();
        all.vms.push(vm());
        let source = VariableSource { answers: &all, platform, secrets: &secrets, found };
        let mirrors = source.vms().iter().map(mirror).collect::<Option<_>>();
        // The plan contains only the counter, which runs as a plain process whatever hypervisor runs the VMs.
        let mut answers = Answers { vms: vec![vm()], ..setup.answers.clone() };
        answers.hypervisor.kind = HypervisorKind::StandIn;
        let step = serde_yaml::from_str(STEP).context("the counter's step")?;
        let catalog = Catalog { steps: vec![step], platforms: Vec::new(), sources: Vec::new() };
        let source = VariableSource { answers: &answers, platform, secrets: &secrets, found };
        Ok(Self {
            plan: Plan::build(&catalog, &setup.templates, &source)?,
            mirrors: mirrors.context("the VMs have no mirrors")?,
        })
    }
}

fn mirror(vm: &Value) -> Option<Mirror> {
    let port = u16::try_from(vm["port"].as_u64()?).ok()?;
    let minor = u32::try_from(vm["number"].as_u64()?).ok()?;
    Some(Mirror { resource: vm["mirror"].as_str()?.to_owned(), port, minor })
}

pub(super) fn remove(stand_ins: bool) -> Vec<DrillCommand> {
    let programs = ["/usr/local/sbin/hapair-stand-in", "/usr/lib/ocf/resource.d/hapair/counter"];
    let files = [ID, GROUP, ACKS].into_iter().chain(programs.into_iter().filter(|_| !stand_ins));
    let remove_on = |at| {
        let typed = format!("drbdadm down vm-{ID}; lvremove {GROUP}/vm-{ID}; rm its files");
        DrillCommand::new(at, typed, Cmd::write_sh(REMOVE, files.clone()))
    };
    At::BOTH.map(remove_on).to_vec()
}

#[cfg(test)]
mod tests {
    use super::super::PER_SECOND;
    use super::*;
    use crate::answers::load::{Secrets as Values, text};
    use crate::pair::facts::Facts;
    use crate::run::setup::GlobalOptions;

    #[test]
    fn the_counter_gets_a_mirror_that_no_vm_uses() {
        let file = include_str!("../../../tests/answers/good/per-vm.yaml");
        let here = std::path::Path::new("pair.yaml");
        let answers = text(file, here, here, &|_| None, Values::Leave).unwrap().answers;
        let folder = tempfile::tempdir().unwrap();
        let global_options = GlobalOptions { state_dir: Some(folder.path().into()), ..GlobalOptions::default() };
        let setup = Setup::new(answers, global_options).unwrap();
        let (platform, mut found) = setup.offline().unwrap();
        found.drbd_minors = [("vm-web", 1), ("vm-db", 4)].map(|(name, minor)| (name.to_owned(), minor)).into();
        let facts = [Facts::default(), Facts::default()];
        let counter = Counter::new(&setup, &Survey { facts, platform, found, records: Default::default() }).unwrap();
        let mirrors: Vec<(&str, u16)> =
            counter.mirrors.iter().map(|mirror| (mirror.resource.as_str(), mirror.port)).collect();
        assert_eq!(mirrors, [("vm-web", 7789), ("vm-db", 7792), ("vm-hapair-drill", 7790)]);
        let files = counter.plan.files(At::First);
        let file = |path: &str| {
            let found = files.iter().find(|file| file.path == path);
            String::from_utf8(found.unwrap_or_else(|| panic!("no {path}")).content.clone()).unwrap()
        };
        assert!(file(RESOURCE_FILE).contains("device /dev/drbd2 minor 2;"));
        assert_eq!(file("/etc/hapair/vms/hapair-drill/counter"), format!("{PER_SECOND} {ACKS}\n"));
        assert!(!files.iter().any(|file| file.path.contains("vm-web") || file.path.contains("/web")));
    }
}
