//! Lists or fetches the files in a backup. A node's kernel never mounts a guest's file system: libguestfs mounts it in
//! a VM.
//!
//! The reply is line-based, since it travels over SSH. A listing consists of `line TEXT` lines. A download starts with
//! `file` or `folder`, followed by `data BASE64` lines with the file or a tar archive. The last line is `done`,
//! `missing TEXT` or `failed TEXT`.

mod images;

use std::io::{Read, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use base64::Engine as _;

use self::images::{Image, Images};
use super::guestfish::Guestfish;
use super::host::{self, RUN};
use super::restic::{self, Restic};
use super::view::View;
use crate::exit::WrongUsage;
use crate::features::backup::manifest::Transfer;
use crate::node::process::Process;

#[derive(Debug, clap::Args)]
pub(super) struct Request {
    #[arg(long, allow_hyphen_values = true)]
    path: String,
    #[arg(long)]
    filesystem: Option<String>,
    #[arg(long)]
    fetch: bool,
    /// The volumes, in the same form as for a restore; their targets are ignored.
    volumes: Vec<String>,
}

fn reply_line(line: &str) -> std::io::Result<()> {
    writeln!(std::io::stdout(), "{line}")
}

pub(super) fn run(request: &Request) -> Result<()> {
    const INSIDE: &str = "HAPAIR_FILES_INSIDE";
    // Re-execute in new namespaces, so that no mount or process is left behind, however the command ends. The cluster
    // can still unmount its file system.
    if std::env::var_os(INSIDE).is_none() {
        let begin = [
            "choom",
            "-n",
            "1000",
            "--",
            "unshare",
            "--mount",
            "--propagation=slave",
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
        ]
        .map(str::to_owned);
        let own = std::env::current_exe()?.display().to_string();
        return Err(Process::new(begin.into_iter().chain([own]).chain(std::env::args().skip(1)))
            .env([(INSIDE, "1")])
            .replace_this()
            .into());
    }
    match serve(request) {
        Ok(()) => Ok(reply_line("done")?),
        Err(error) => {
            let word = if error.is::<WrongUsage>() { "missing" } else { "failed" };
            reply_line(&format!("{word} {}", host::one_line(&format!("{error:#}"))))?;
            Err(error)
        }
    }
}

fn serve(request: &Request) -> Result<()> {
    let transfers = Transfer::parse(&request.volumes)?;
    let folder = format!("{RUN}/_files");
    let (repository, disks) = (format!("{folder}/repository"), format!("{folder}/disks"));
    std::fs::create_dir_all(&folder)?;
    host::run(&["mount", "-t", "tmpfs", "none", &folder])?;
    std::fs::create_dir(&repository)?;
    let restic = Restic::open(transfers.first().context("there is no disk")?.which)?;
    // Take no lock, because a killed process would leave it behind. A concurrent prune can at worst make a read fail.
    let mut mount = restic.process(None, &["--no-lock", "--quiet", "mount", &repository]).start()?;
    let began = Instant::now();
    while !Path::new(&repository).join("ids").exists() {
        if mount.has_ended() {
            restic::checked(mount.finish()?)?;
        }
        ensure!(began.elapsed() < Duration::from_secs(1200), "restic does not show the repository; check its server");
        std::thread::sleep(Duration::from_millis(200));
    }
    let image = |it: &Transfer| Image {
        path: format!("{repository}/ids/{:.8}/{}", it.snapshot, it.name).into(),
        has_pieces: it.pieces.is_some(),
        bytes: it.bytes,
    };
    let view = View::mount(Images(transfers.iter().map(image).collect()), Path::new(&disks))?;
    let result =
        Guestfish::start("--ro", &(0..transfers.len()).map(|number| format!("{disks}/{number}")).collect::<Vec<_>>())
            .and_then(|fish| answer(fish, request));
    if let Some(why) = view.failure() {
        anyhow::bail!(
            "a part of the backup can't be read: {why}; use another backup, and see `hapair-backup check --all` on a node"
        );
    }
    result
}

fn answer(mut fish: Guestfish, request: &Request) -> Result<()> {
    let is_windows = mount(&mut fish, request.filesystem.as_deref())?;
    let mut path = request.path.clone();
    if is_windows {
        let plain = path.replace('\\', "/");
        let plain = plain.strip_prefix("/C:").or_else(|| plain.strip_prefix("/c:")).unwrap_or(&plain);
        path = fish.ask("-case-sensitive-path", &[if plain.is_empty() { "/" } else { plain }])?.pop().unwrap_or(path);
    }
    let missing = |what: &str| {
        WrongUsage(format!("{} {what}; leave out the end of that path to see what there is", request.path))
    };
    let real = fish.ask("-realpath", &[&path])?.pop().ok_or_else(|| missing("is not in this backup"))?;
    ensure!(fish.is_true("exists", &[&real])?, missing("is not in this backup"));
    if !request.fetch {
        return Ok(fish
            .ask("ll", &[&real])?
            .iter()
            .filter(|line| !line.is_empty())
            .try_for_each(|line| reply_line(&format!("line {}", line.replace(" /sysroot/", " /"))))?);
    }
    let is_folder = fish.is_true("is-dir", &[&real])?;
    ensure!(is_folder || fish.is_true("is-file", &[&real])?, missing("is neither a file nor a folder"));
    reply_line(if is_folder { "folder" } else { "file" })?;
    send(fish.stream(if is_folder { "tar-out" } else { "download" }, &real)?)?;
    fish.finish()
}

fn send(mut stream: impl Read) -> Result<()> {
    let mut buffer = vec![0; 12 << 10];
    loop {
        match stream.read(&mut buffer)? {
            0 => return Ok(()),
            count => {
                reply_line(&format!("data {}", base64::engine::general_purpose::STANDARD.encode(&buffer[..count])))?;
            }
        }
    }
}

/// Mounts the file systems as the guest does, or only the `wanted` one. Returns whether the result is a Windows file
/// system.
fn mount(fish: &mut Guestfish, wanted: Option<&str>) -> Result<bool> {
    let pairs = |lines: Vec<String>| -> Vec<(String, String)> {
        lines
            .iter()
            .filter_map(|line| line.split_once(": "))
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect()
    };
    if wanted.is_none()
        && let [root] = &fish.ask("inspect-os", &[])?[..]
    {
        let mut mounts = pairs(fish.ask("inspect-get-mountpoints", &[root])?);
        mounts.sort_by_key(|(folder, _)| folder.len());
        for (folder, device) in &mounts {
            fish.ask(if folder == "/" { "mount-ro" } else { "-mount-ro" }, &[device, folder])?;
        }
        return Ok(fish.ask("inspect-get-type", &[root])? == ["windows"]);
    }
    let mut all = pairs(fish.ask("list-filesystems", &[])?);
    all.retain(|(_, kind)| !["swap", "unknown", "crypto_LUKS", "BitLocker"].contains(&kind.as_str()));
    let mut chosen = all.iter().filter(|(device, _)| wanted.is_none_or(|wanted| wanted == device));
    let (Some((device, kind)), None) = (chosen.next(), chosen.next()) else {
        ensure!(
            !all.is_empty(),
            "libguestfs finds no file system in this backup, and opens no encrypted one; restore it as a VM with --as NAME"
        );
        let list: Vec<String> = all.iter().map(|(device, kind)| format!("{device} ({kind})")).collect();
        return Err(WrongUsage(format!(
            "this backup has the file systems {}; choose one with --filesystem",
            list.join(", ")
        ))
        .into());
    };
    fish.ask("mount-ro", &[device, "/"])?;
    Ok(kind == "ntfs")
}
