//! Imports existing guests while the pair is in use: a disk image in another format on a node, an image on the machine
//! where hapair runs, and a guest with its own configuration and two disks.

use anyhow::{Context as _, Result, bail};

use hapair::answers::Layout;
use hapair::lab::program::Program;
use hapair::lab::proof::{self, ProofContext};
use hapair::node::{At, Cmd};
use hapair::pair::lvm::GROUP;
use hapair::plan::variables::vm_disk;

const NAME: &str = "imported";
const MIB: usize = 24;

/// Converts standard input to the qcow2 image `$1`.
const MAKE: &str =
    "set -e; cat >/root/guest.raw; qemu-img convert -f raw -O qcow2 /root/guest.raw \"$1\"; rm /root/guest.raw";
/// Prints the checksum of a VM's disk without its first block, the only block that the stand-in VM writes to. `$1` is
/// the VM, `$2` its disk if the disk is a file, and `$3` the number of blocks.
const SUM: &str = r#"
disk=${2:-$(drbdadm sh-dev "vm-$1")}
dd if="$disk" bs=4096 skip=1 count="$3" 2>/dev/null | sha256sum
"#;

/// Runs the proof.
///
/// # Errors
/// When a command fails, or a VM's disk does not have the content of its image.
pub(super) fn prove(stage: &ProofContext<'_>) -> Result<()> {
    let answers = &stage.setup.answers;
    let hapair = stage.hapair;
    let image: Vec<u8> = (0..MIB << 17).flat_map(|number: usize| (number as u64).to_be_bytes()).collect();
    let here = stage.setup.state.join("guest.img");
    std::fs::write(&here, &image).context("writing a disk image")?;
    let there = "/root/guest.qcow2";
    let second = &answers.nodes[1].name;
    let make = Cmd::write_sh(MAKE, [there]).stdin(image.clone());
    proof::exec(stage.pair, At::Second, &make)?;

    let mut seen = Vec::new();
    for from in [format!("{second}:{there}"), format!("here:{}", here.display())] {
        let add = ["vm", "add", NAME, "--memory", "128M", "--from", &from, "--prefer", &answers.nodes[0].name];
        hapair.run_ok(&add, stage.cancel)?;
        let told = std::fs::read_to_string(&hapair.answers).context("reading the answers")?;
        if !told.contains(&format!("disk: {MIB}M")) {
            bail!("the answers do not say that the disk of {NAME} has {MIB} MiB:\n{told}");
        }
        let file = if answers.storage.layout == Layout::Ocfs2 { vm_disk(answers, NAME, 0) } else { String::new() };
        let blocks = (MIB << 8) - 1;
        let sum = Cmd::read_sh(SUM, [NAME, file.as_str(), &blocks.to_string()]);
        let found = proof::exec(stage.pair, At::First, &sum)?;
        let wanted = sha256(&image[4096..]);
        if !found.starts_with(&wanted) {
            bail!("the disk of {NAME} differs from {from}: {found}, not {wanted}");
        }
        seen.push(format!("{from}, {MIB} MiB"));
        let remove = ["vm", "remove", NAME, "--delete-disk", "--confirm", &answers.cluster];
        hapair.run_ok(&remove, stage.cancel)?;
    }
    seen.push(prove_configuration(stage, hapair, there, &image)?);
    proof::report("existing guests became VMs", &seen)
}

/// Imports a guest with its own configuration and two disks. Both disks are rolled back to a snapshot, and deleted with
/// the VM.
fn prove_configuration(stage: &ProofContext<'_>, hapair: &Program, first: &str, image: &[u8]) -> Result<String> {
    const CONFIGURATION: &str = r#"
set -e
head -c 8M /dev/urandom >/root/second.raw
sha256sum </root/second.raw
cat >/root/guest.cfg <<END
name = "guest"
memory = 96
disk = [ '$1,qcow2,xvda2,w', '/root/second.raw,raw,xvdb,w' ]
uuid = "c0ffee00-0000-4000-8000-000000000001"
END
"#;
    /// `$1` is the VM, and `$2` its second disk if the disk is a file.
    const SECOND: &str = r#"
disk=${2:-$(drbdadm sh-dev "vm-$1/1")}
head -c 8M "$disk" | sha256sum
"#;
    let answers = &stage.setup.answers;
    let mirrored = answers.storage.layout == Layout::DrbdPerVm;
    let second = proof::exec(stage.pair, At::Second, &Cmd::write_sh(CONFIGURATION, [first]))?;
    let from = format!("{}:/root/guest.cfg", answers.nodes[1].name);
    hapair.run_ok(&["vm", "add", NAME, "--from", &from, "--prefer", &answers.nodes[0].name], stage.cancel)?;
    let told = std::fs::read_to_string(&hapair.answers).context("reading the answers")?;
    for wanted in ["memory: 96M", &format!("size: {MIB}M"), "size: 16M", &format!("definition: {NAME}.cfg")] {
        if !told.contains(wanted) {
            bail!("the answers do not say `{wanted}`:\n{told}");
        }
    }
    if mirrored {
        hapair.run_ok(&["vm", "snapshot", NAME, "before"], stage.cancel)?;
        hapair.run_ok(&["vm", "stop", NAME], stage.cancel)?;
        let spoil = "drbdadm primary \"vm-$1\" && seq 9 | dd of=\"$(drbdadm sh-dev \"vm-$1/1\")\" conv=fsync; drbdadm secondary \"vm-$1\"";
        proof::exec(stage.pair, At::First, &Cmd::write_sh(spoil, [NAME]))?;
        hapair.run_ok(&["vm", "rollback", NAME, "before", "--confirm", &answers.cluster], stage.cancel)?;
        hapair.run_ok(&["vm", "start", NAME], stage.cancel)?;
        hapair.run_ok(&["vm", "grow", NAME, "20M", "--disk", "2"], stage.cancel)?;
        hapair.run_ok(&["vm", "move", NAME, &answers.nodes[1].name], stage.cancel)?;
        hapair.run_ok(&["vm", "move", NAME, &answers.nodes[0].name], stage.cancel)?;
    }
    let file = if mirrored { String::new() } else { vm_disk(answers, NAME, 1) };
    let found = proof::exec(stage.pair, At::First, &Cmd::read_sh(SECOND, [NAME, &file]))?;
    if found != second {
        bail!("the second disk of {NAME} is not what it was: {found}, not {second}");
    }
    let remove = ["vm", "remove", NAME, "--delete-disk", "--confirm", &answers.cluster];
    hapair.run_ok(&remove, stage.cancel)?;
    if mirrored {
        let left = proof::exec(stage.pair, At::First, &Cmd::read(["lvs", "--noheadings", "-o", "lv_name", GROUP]))?;
        if left.contains(NAME) {
            bail!("volumes of {NAME} are left: {left}");
        }
    }
    let how = if mirrored { "; both were rolled back to a snapshot" } else { "" };
    Ok(format!("{from} with two disks, {} and 8 MiB{how}", hapair::pair::device::bytes(image.len() as u64)))
}

fn sha256(bytes: &[u8]) -> String {
    use sha2::Digest as _;
    sha2::Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
