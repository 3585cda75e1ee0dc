//! `hapair image`: puts Debian, hapair and the live system's own files together as a bootable ISO image.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use indicatif::{ProgressBar, ProgressStyle};

use super::claim::{self, Nodes};
use super::tree::{self, Packages};
use crate::answers::load::Secrets;
use crate::command::{bootstrap, print_message};
use crate::exit::WrongUsage;
use crate::node::process;
use crate::pair::device::bytes;
use crate::plan::platform::{self, Platform};
use crate::plan::step::Catalog;
use crate::run::failure::refused;
use crate::run::setup::{GlobalOptions, Setup};

const AUTOLOGIN: &str = "[Unit]\nAfter=hapair-live.service\n[Service]\nExecStart=\n\
                         ExecStart=-/sbin/agetty --autologin root --noclear --keep-baud - 115200,38400,9600 $TERM\n";

/// The files that only the live system has. An empty unit or udev rule disables the original.
const LIVE_FILES: [(&str, &str); 12] = [
    ("etc/hostname", "debian\n"),
    ("etc/hosts", "127.0.0.1 localhost debian\n"),
    ("etc/resolv.conf", ""),
    ("etc/udev/rules.d/64-md-raid-assembly.rules", ""),
    ("etc/udev/rules.d/69-lvm.rules", ""),
    ("etc/systemd/system/lvm2-monitor.service", ""),
    (
        "etc/systemd/system/hapair-live.target",
        "[Unit]\nDescription=hapair's live system\nRequires=basic.target\nAfter=basic.target\n\
         Wants=hapair-live.service ssh.service getty.target systemd-user-sessions.service dbus.service systemd-logind.service\n",
    ),
    (
        "etc/systemd/system/hapair-live.service",
        "[Unit]\nDescription=Network and one-time code of hapair's live system\nBefore=ssh.service\n\
         [Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/local/bin/hapair live start\n",
    ),
    ("etc/systemd/system/getty@.service.d/live.conf", AUTOLOGIN),
    ("etc/systemd/system/serial-getty@.service.d/live.conf", AUTOLOGIN),
    ("etc/ssh/sshd_config.d/live.conf", "PermitRootLogin yes\nBanner /run/hapair-live/banner\n"),
    (
        "etc/profile.d/hapair-live.sh",
        "if [ -z \"${SSH_CONNECTION-}\" ]; then\n    export HAPAIR_CONSOLE=\"$(tty | cut -c 6-)\"\n    hapair live console\nfi\n",
    ),
];

/// The image to build.
#[derive(Debug, Clone, clap::Args)]
pub struct Options {
    /// The file to write
    #[arg(long, value_name = "FILE", default_value = "hapair.iso")]
    out: PathBuf,
    /// The Debian release, such as debian-13 [default: that of the answers or of this computer]
    #[arg(long, value_name = "ID")]
    platform: Option<String>,
    /// For an unattended install: add the nodes' addresses from this answers file, and your public SSH key
    #[arg(long, value_name = "FILE")]
    answers: Option<PathBuf>,
    /// The public SSH key that may log in [default with --answers: the public key of --identity, or ~/.ssh/id_ed25519.pub]
    #[arg(long, value_name = "FILE.pub")]
    key: Option<PathBuf>,
    /// Also install this Debian package, such as a network card's firmware; can be repeated
    #[arg(long = "package", value_name = "NAME", value_parser = package_name)]
    packages: Vec<String>,
}

fn package_name(text: &str) -> Result<String, String> {
    let is_name = text.starts_with(|it: char| it.is_ascii_alphanumeric())
        && crate::answers::load::value::is_alphanumeric_or(text, "+-.");
    if is_name { Ok(text.to_owned()) } else { Err("this is not the name of a Debian package".to_owned()) }
}

/// Builds the image.
///
/// # Errors
/// Exit code 2 for an unusable key or output file, 3 for invalid answers, 4 if a program is missing, 1 if the build fails.
pub fn run(options: &Options, global_options: &GlobalOptions) -> Result<()> {
    let setup =
        options.answers.as_ref().map(|file| Setup::load(file, global_options.clone(), Secrets::Leave)).transpose()?;
    let mut files: Vec<(&str, Vec<u8>)> = LIVE_FILES.iter().map(|(path, text)| (*path, (*text).into())).collect();
    if let Some(setup) = &setup {
        files.push((claim::FILE.trim_start_matches('/'), serde_json::to_vec_pretty(&Nodes::of(&setup.answers)?)?));
    }
    if setup.is_some() || options.key.is_some() {
        files
            .push(("root/.ssh/authorized_keys", bootstrap::public_key(options.key.as_deref(), global_options)?.into()));
    }
    let catalog = Catalog::load(global_options.steps_dir.as_deref())?;
    let named = options.platform.clone().or(setup.map(|it| it.answers.platform).filter(|id| id != "auto"));
    let platform = choose_platform(named.as_deref(), &catalog)?;
    let packages = Packages::of(&platform, &catalog, &options.packages)?;
    let output = bootstrap::new_output(&options.out)?;
    bootstrap::require(&[
        ("mmdebstrap", "mmdebstrap"),
        ("tar2sqfs", "squashfs-tools-ng"),
        ("xorriso", "xorriso"),
        ("cpio", "cpio"),
    ])?;
    ensure!(
        cfg!(target_arch = "x86_64"),
        refused(None, "the image needs a hapair for amd64".to_owned(), "build it on an amd64 computer")
    );

    print_message(&format!(
        "Building an image of {}. The first build of a day downloads 1 GiB, and takes some minutes.",
        platform.title
    ));
    let spinner =
        ProgressBar::new_spinner().with_style(ProgressStyle::with_template("{spinner} {elapsed} {wide_msg}")?);
    spinner.enable_steady_tick(Duration::from_millis(200));
    let progress = |text: &str| {
        if spinner.is_hidden() { print_message(text) } else { spinner.set_message(text.to_owned()) }
    };
    let built = tree::folder(&packages, &progress).and_then(|tree| {
        progress("writing the image");
        write_image(&tree, files, output.path())
    });
    spinner.finish_and_clear();
    built?;
    let out = options.out.display();
    let file = output.persist_noclobber(&options.out).with_context(|| format!("writing {out}"))?;
    file.set_permissions(Permissions::from_mode(0o644))?;
    let next = match &options.answers {
        Some(file) => format!("Boot both servers from it, and run: {}", global_options.command("install", file)),
        None => "Boot both servers from it, and follow the menu on the console of one of them.".to_owned(),
    };
    let size = bytes(file.metadata()?.len());
    print_message(&format!(
        "{out} is ready ({size}). Attach it as a virtual CD, or write it to a whole USB stick with dd.\n{next}"
    ));
    Ok(())
}

/// The named platform, or else this computer's release of Debian, on which this build of hapair is known to run.
fn choose_platform(named: Option<&str>, catalog: &Catalog) -> Result<Platform> {
    let platforms = Platform::load(&catalog.platforms)?;
    let own = platform::detect(&fs::read_to_string("/etc/os-release").unwrap_or_default(), &platforms).ok();
    let own = own.filter(|platform| platform.os == "debian").map_or("debian-12", |platform| &platform.id);
    Ok(Platform::named(named.unwrap_or(own), &platforms).map_err(WrongUsage)?.clone())
}

/// The highest minor version of the GNU C library that a program names.
fn needed_libc(program: &[u8]) -> u32 {
    let names = program.split(|byte| *byte == 0).filter_map(|name| name.strip_prefix(b"GLIBC_2."));
    names.filter_map(|minor| str::from_utf8(minor).ok()?.parse().ok()).max().unwrap_or(0)
}

fn write_image(tree: &Path, mut files: Vec<(&str, Vec<u8>)>, out: &Path) -> Result<()> {
    let program = fs::read("/proc/self/exe").context("reading this program")?;
    let libc = fs::read_to_string(tree.join("live/libc"))?;
    if libc.trim().rsplit('.').next().and_then(|minor| minor.parse().ok()) < Some(needed_libc(&program)) {
        let what = format!("this build of hapair needs a newer C library than the image's {}", libc.trim());
        return Err(refused(None, what, "choose a newer release with --platform, or use hapair's package").into());
    }
    files.push(("usr/local/bin/hapair", program));
    // The label tells this image from any other stick in the server.
    let (label, own) = (format!("HAPAIR_{}", crate::random::hex::<4>()?.to_uppercase()), tempfile::tempdir()?);
    let for_boot = [
        ("boot/grub/grub.cfg", include_str!("grub.cfg").replace("@LABEL@", &label)),
        ("initramfs/scripts/hapair", include_str!("mount_root.sh").to_owned()),
    ];
    let for_boot = for_boot.map(|(path, text)| (path.to_owned(), text.into_bytes()));
    for (path, content) in
        files.into_iter().map(|(path, content)| (format!("live/root/{path}"), content)).chain(for_boot)
    {
        let path = own.path().join(path);
        fs::create_dir_all(crate::run::atomic::folder(&path))?;
        fs::write(path, content)?;
    }
    let [tree, own, out] = [tree, own.path(), out].map(|path| path.display().to_string());
    process::run(&["sh", "-ec", include_str!("write_image.sh"), "sh", &tree, &own, &label, &out])
        .context("writing the image")?;
    Ok(())
}

#[test]
fn the_needed_c_library_is_the_highest_version_named() {
    assert_eq!(needed_libc(b"libc.so.6\0GLIBC_2.2.5\0GLIBC_2.39\0GLIBC_2.4\0a text with GLIBC_2.99\0"), 39);
}
