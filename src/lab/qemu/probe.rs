//! Tests what an emulator can do, with a boot sector (`probe.s`) that reports on the processor it runs on.

// An emulator is started and ended here, on this host and not on a node.
#![allow(clippy::disallowed_methods)]

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::super::command::last_lines;

/// The result that the boot sector reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ProbeResult {
    /// A nested virtual machine behaves correctly.
    Guests,
    /// A nested virtual machine reads control registers without its hypervisor noticing.
    BrokenGuests,
    /// The processor doesn't offer AMD's virtualization. On an Intel processor, this result is inconclusive.
    NoSvm,
}

/// Starts the emulator with the boot sector.
pub(super) fn run_probe(qemu: &Path, acceleration: &str, processor: &str) -> Result<ProbeResult> {
    let disk = tempfile::Builder::new().prefix("hapair-probe").tempfile().context("create the probe's disk")?;
    std::fs::write(&disk, SECTOR).context("write the probe's disk")?;
    let drive = format!("file={},format=raw,if=ide,snapshot=on", disk.path().display().to_string().replace(',', ",,"));
    let handle = duct::cmd!(
        qemu,
        "-accel",
        acceleration,
        "-cpu",
        processor,
        "-machine",
        "pc",
        "-m",
        "16",
        "-nodefaults",
        "-display",
        "none",
        "-device",
        "isa-debug-exit,iobase=0xf4,iosize=1",
        "-drive",
        &drive
    )
    .stdin_null()
    .stdout_null()
    .stderr_capture()
    .unchecked()
    .start()
    .with_context(|| format!("start {} (is it installed?)", qemu.display()))?;
    let Some(output) = handle.wait_timeout(PROBE_TIMEOUT).context("wait for the probe")? else {
        handle.kill().context("end the probe")?;
        bail!("the probe machine ({acceleration}) did not finish within {} s", PROBE_TIMEOUT.as_secs());
    };
    // QEMU's isa-debug-exit device turns the value that it receives into the exit code `2 * value + 1`.
    match output.status.code() {
        Some(0x25) => Ok(ProbeResult::Guests),
        Some(0x21..=0x3f | 0x61) => Ok(ProbeResult::BrokenGuests),
        Some(0x41) => Ok(ProbeResult::NoSvm),
        _ => bail!(
            "the probe machine ({acceleration}) didn't run ({}):\n{}",
            output.status,
            last_lines(&String::from_utf8_lossy(&output.stderr), 3)
        ),
    }
}

/// The probe takes a fifth of a second, and ten times that on a busy host. A KVM that only single-steps through a
/// machine's code, as in some clouds, takes minutes and is unusable for the lab.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// `probe.s`, assembled: a disk of one sector. `tests/tools` starts it too.
const SECTOR: &[u8] = include_bytes!("probe.bin");

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    #[test]
    #[cfg_attr(not(target_arch = "x86_64"), ignore = "needs an assembler for x86")]
    fn the_binary_matches_its_source() {
        let folder = tempfile::tempdir().unwrap();
        let source = folder.path().join("probe.s");
        std::fs::write(&source, include_str!("probe.s")).unwrap();
        let script =
            "as --32 -o probe.o probe.s && ld -m elf_i386 -e 0 -Ttext 0x7c00 --oformat binary -o probe.bin probe.o";
        duct::cmd!("sh", "-c", script).dir(folder.path()).run().expect("binutils, which the linker of Rust needs too");
        assert_eq!(std::fs::read(folder.path().join("probe.bin")).unwrap(), SECTOR);
    }

    #[test]
    fn a_missing_emulator_is_an_error() {
        let error = run_probe(&PathBuf::from("/no/such/qemu"), "tcg", "max").unwrap_err().to_string();
        assert!(error.contains("/no/such/qemu"), "{error}");
    }
}
