//! The QEMU on this host: where it is, whether KVM works with it, and whether it has the one bug that matters here.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::super::{bmc, command};
use super::probe::{self, ProbeResult};

/// Programs that the engine starts on the host, each with the Debian package that has it.
pub const TOOLS: &[(&str, &str)] = &[
    (PROGRAM, "qemu-system-x86"),
    ("mmdebstrap", "mmdebstrap"),
    ("dpkg-scanpackages", "dpkg-dev"),
    ("mke2fs", "e2fsprogs"),
    ("debugfs", "e2fsprogs"),
    ("mkswap", "util-linux"),
    ("setpriv", "util-linux"),
    ("ssh-keygen", "openssh-client"),
    (bmc::PROGRAM, "openipmi"),
    ("perl", "perl-base"),
    ("apt-get", "apt"),
    ("tar", "tar"),
    ("cp", "coreutils"),
    ("sha256sum", "coreutils"),
];

const PROGRAM: &str = "qemu-system-x86_64";

/// A message that lists the missing programs and how to install them; `None` if none are missing. `qemu` is the
/// emulator that the user chose, if any.
pub fn missing(qemu: Option<&Path>) -> Option<String> {
    let asked = |program: &str| qemu.is_some() && program == PROGRAM;
    command::missing("QEMU", TOOLS, |program| asked(program) || find_program(program).is_some())
}

/// Where a program is: in PATH, or in the system's own folders, which not every user has in PATH.
pub(super) fn find_program(program: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path)
        .chain(["/usr/sbin", "/usr/bin", "/sbin", "/bin"].map(PathBuf::from))
        .map(|folder| folder.join(program))
        .find(|file| file.is_file())
}

/// Whether a machine really runs with KVM here: `/dev/kvm` may exist but refuse access, or fail at the first instruction.
pub fn kvm_works(qemu: &Path) -> bool {
    Path::new("/dev/kvm").exists() && probe::run_probe(qemu, "kvm", "host").is_ok()
}

/// Whether the emulator has the bug that hides a guest's control register reads from a nested hypervisor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// The hypervisor intercepts the reads correctly.
    Absent,
    /// QEMU 10.0's emulation doesn't let a hypervisor intercept its guest's reads of CR2, CR3, CR4 and CR8: the decoder
    /// checks an intercept's number where it should check whether there is an intercept. Xen's PVH guests of Debian 12
    /// halt immediately. KVM on the host isn't affected, and KVM as the machines' own hypervisor was seen to run and
    /// migrate its guests.
    Present,
    /// The probe was inconclusive.
    Unknown,
}

/// How machines are run here.
#[derive(Debug, Clone)]
pub struct Emulator {
    pub program: PathBuf,
    /// The version as QEMU reports it, such as `10.0.2`.
    pub version: String,
    /// Whether the machines use hardware virtualization instead of emulation.
    pub kvm: bool,
    pub bug: Bug,
}

impl Emulator {
    /// Probes the emulator by starting it twice, for a fifth of a second each. If the emulator is missing, the error
    /// says what to install.
    pub fn detect(qemu: Option<&Path>) -> Result<Emulator> {
        let program = match qemu {
            Some(path) => path.to_owned(),
            None => find_program(PROGRAM)
                .with_context(|| format!("{PROGRAM} isn't installed: apt-get install qemu-system-x86"))?,
        };
        let about = command::run("ask QEMU for its version", &program.to_string_lossy(), &["--version"])?;
        let Some(version) = about.split_whitespace().nth(3).filter(|_| about.starts_with("QEMU emulator version"))
        else {
            bail!(
                "{} doesn't look like QEMU; it says: {}",
                program.display(),
                about.lines().next().unwrap_or_default()
            );
        };
        let kvm = kvm_works(&program);
        let bug = if kvm { under_kvm(&program) } else { emulated(&program)? };
        Ok(Emulator { version: version.to_owned(), program, kvm, bug })
    }

    /// QEMU's arguments for the processor and how it's run.
    pub(super) fn processor(&self) -> Vec<String> {
        let words = if self.kvm { ["-accel", "kvm", "-cpu", "host"] } else { ["-accel", TRANSLATOR, "-cpu", EMULATED] };
        words.map(str::to_owned).to_vec()
    }

    /// The reason to give when the machines are not known to support guests that need hardware virtualization.
    pub(super) fn no_nesting_reason(&self) -> String {
        if self.kvm {
            "KVM doesn't let the machines run their own VMs (kvm_intel or kvm_amd without nested=1)".to_owned()
        } else {
            format!("QEMU {} doesn't emulate the processor's virtualization", self.version)
        }
    }

    /// How long a boot may take.
    pub(super) fn boot_timeout(&self) -> Duration {
        Duration::from_secs(if self.kvm { 240 } else { 1500 })
    }
}

/// How QEMU translates the machine's code. The translation cache is deliberately small. QEMU flushes the cache when it
/// is full, and only then forgets translations of pages that have since been reused for data. Until then, each write to
/// such a page checks all of the page's translations one by one. With a 512 MiB cache, that took 90 % of the CPU after
/// an hour.
const TRANSLATOR: &str = "tcg,thread=multi,tb-size=64";

/// The emulated processor. Five-level page tables cost a third of the speed. With XSAVE, a dom0 that shares the
/// processor with a guest gets its vector registers corrupted. Every feature that a kernel expects only together with
/// XSAVE has to be off as well. Otherwise the kernel's AES self-test dies of an invalid opcode and keeps udev waiting
/// for two minutes.
pub(super) const EMULATED: &str =
    "max,la57=off,xsave=off,avx=off,avx2=off,f16c=off,fma=off,vaes=off,vpclmulqdq=off,pku=off";

fn emulated(program: &Path) -> Result<Bug> {
    match probe::run_probe(program, "tcg", EMULATED).context("QEMU can't even emulate a small machine here")? {
        ProbeResult::Guests => Ok(Bug::Absent),
        ProbeResult::BrokenGuests => Ok(Bug::Present),
        ProbeResult::NoSvm => Ok(Bug::Unknown),
    }
}

/// Whether KVM lets machines run their own VMs.
fn under_kvm(program: &Path) -> Bug {
    if probe::run_probe(program, "kvm", "host").ok() == Some(ProbeResult::Guests) {
        return Bug::Absent;
    }
    // The probe only knows AMD's virtualization.
    let nested = fs::read_to_string("/sys/module/kvm_intel/parameters/nested").unwrap_or_default();
    if matches!(nested.trim(), "Y" | "1") { Bug::Absent } else { Bug::Unknown }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_about_missing_programs_says_how_to_install_them() {
        assert!(find_program("sh").is_some());
        assert!(find_program("no-such-program").is_none());
        if let Some(text) = missing(None) {
            assert!(text.contains("apt-get install"), "{text}");
        }
    }

    #[test]
    fn what_is_not_qemu_is_refused() {
        let error = Emulator::detect(Some(Path::new("/bin/echo"))).unwrap_err().to_string();
        assert!(error.contains("doesn't look like QEMU"), "{error}");
    }
}
