//! `hapair witness image`: builds a witness as a container image, in the archive format of `docker save`.
//!
//! The certificate authority and the host key are part of the image, so the nodes still trust the container after the
//! NAS has recreated it.

use std::fs::File;
use std::io::{Read, Seek as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::command::print_message;
use crate::exit::WrongUsage;
use crate::node::Output;
use crate::node::process::{Process, run};
use crate::run::failure::{failed, refused};
use crate::run::setup::GlobalOptions;

/// The path of the container's first process. The step `witness` recognises the container by this path.
const START: &str = "/usr/local/sbin/hapair-witness";
/// The Debian release in the image.
const RELEASE: &str = "bookworm";

/// The image to build.
#[derive(Debug, Clone, clap::Args)]
pub struct Image {
    /// The file to write
    #[arg(long, value_name = "FILE", default_value = "hapair-witness.tar")]
    out: PathBuf,
    /// The public SSH key that may log in [default: the public key of --identity, or ~/.ssh/id_ed25519.pub]
    #[arg(long, value_name = "FILE.pub")]
    key: Option<PathBuf>,
    /// Processor architecture of the NAS. Building for an architecture other than this computer's needs the packages
    /// qemu-user-static and arch-test
    #[arg(long, default_value = "amd64", value_parser = ["amd64", "arm64"])]
    architecture: String,
}

/// Builds the image, and prints instructions for using it.
///
/// # Errors
/// Exit code 2 for an unusable key or output file, 4 if mmdebstrap is not installed, 1 if the build fails.
pub fn build(image: &Image, global_options: &GlobalOptions, is_dry_run: bool) -> Result<()> {
    let (out, key) = (image.out.display(), public_key(image, global_options)?);
    if image.out.exists() {
        return Err(WrongUsage(format!("{out} exists; remove it, or name another file with --out")).into());
    }
    let folder = crate::run::atomic::folder(&image.out);
    let mut archive = tempfile::NamedTempFile::new_in(folder)
        .map_err(|error| WrongUsage(format!("{out} can't be written ({error}); name another file with --out")))?;
    if run(&["mmdebstrap", "--version"]).is_err() {
        let what = "the image is built with mmdebstrap, which is not installed here".to_owned();
        return Err(refused(None, what, "apt install mmdebstrap").into());
    }
    if is_dry_run {
        print_message(&format!("This would build {out} from Debian's packages."));
        return Ok(());
    }
    print_message("Building the image from Debian's packages; that takes a minute or two.");
    let work = tempfile::tempdir_in(folder)?;
    let layer = work.path().join("layer.tar");
    build_tree(&layer, &image.architecture, &key)?;
    let host_key = host_key(&layer)?;
    pack(&mut File::open(&layer)?, &image.architecture, archive.as_file_mut())?;
    archive.persist_noclobber(&image.out).with_context(|| format!("writing {out}"))?;
    print_message(&format!(
        "{out} is ready. It contains private keys, so give it to nobody else.\n\
         1. Import it on the NAS's admin page, and create a container from it that restarts automatically.\n\
         2. Publish its TCP ports 5403 and 2222 under the same numbers.\n\
         3. hapair witness add root@NAS:2222 --host-key {host_key}"
    ));
    Ok(())
}

fn public_key(image: &Image, global_options: &GlobalOptions) -> Result<String, WrongUsage> {
    let of_identity =
        global_options.identity.as_ref().map(|private| PathBuf::from(format!("{}.pub", private.display())));
    let usual = || std::env::home_dir().unwrap_or_default().join(".ssh/id_ed25519.pub");
    let path = image.key.clone().or(of_identity).unwrap_or_else(usual);
    let wrong = |why: String| WrongUsage(format!("{}: {why}; name your public SSH key with --key", path.display()));
    let mut text = String::new();
    File::open(&path)
        .and_then(|file| file.take(1 << 16).read_to_string(&mut text))
        .map_err(|it| wrong(it.to_string()))?;
    // ssh-keygen would also accept a private key.
    let is_key = fingerprint(&text).ok();
    if is_key && !text.contains("PRIVATE KEY") {
        Ok(text)
    } else {
        Err(wrong("this is not a public SSH key".to_owned()))
    }
}

fn fingerprint(key: &str) -> Output {
    Process::new(["ssh-keygen", "-l", "-f", "-"]).output_with(key.as_bytes())
}

fn build_tree(layer: &Path, architecture: &str, key: &str) -> Result<()> {
    let finish = format!(
        r#"--customize-hook=cd "$1" && install -d -m 700 root/.ssh && printf %s "$KEY" >root/.ssh/authorized_keys &&
        printf %s "$START" >.{START} && chmod 755 .{START} && rm -f etc/apt/apt.conf.d/99mmdebstrap"#
    );
    let mut words = vec!["mmdebstrap".to_owned(), "--quiet".to_owned(), "--variant=apt".to_owned(), finish];
    words.extend([format!("--architectures={architecture}"), "--include=corosync-qnetd,openssh-server".to_owned()]);
    words.push("--dpkgopt=path-exclude=/usr/share/locale/*".to_owned());
    // Pass on this computer's apt download settings, such as its proxy.
    let settings = run(&["apt-config", "dump", "Acquire::http", "Acquire::https"]).unwrap_or_default();
    words.extend(settings.lines().map(|line| format!("--aptopt={}", line.trim_end_matches(';'))));
    words.extend([RELEASE.to_owned(), layer.display().to_string()]);
    let output = Process::new(words).env([("KEY", key), ("START", include_str!("start.sh"))]).output();
    let why = format!("mmdebstrap could not build the image: {}", output.errors().trim());
    anyhow::ensure!(output.ok(), failed(None, why, "check the network and the free space, and repeat the command"));
    Ok(())
}

/// Returns the fingerprint of the host key that the OpenSSH package has generated in the image.
fn host_key(layer: &Path) -> Result<String> {
    let mut tree = tar::Archive::new(File::open(layer)?);
    let is_key =
        |entry: &tar::Entry<'_, File>| entry.path().is_ok_and(|it| it.ends_with("ssh/ssh_host_ed25519_key.pub"));
    let mut entry = tree.entries()?.flatten().find(is_key).context("the image has no host key")?;
    let said = fingerprint(&std::io::read_to_string(&mut entry)?).text();
    Ok(said.split(' ').nth(1).context("ssh-keygen has printed no fingerprint")?.to_owned())
}

fn pack(layer: &mut File, architecture: &str, out: &mut File) -> Result<()> {
    let mut hash = Sha256::new();
    std::io::copy(layer, &mut hash)?;
    layer.rewind()?;
    let config = json!({
        "architecture": architecture,
        "os": "linux",
        "created": jiff::Timestamp::now(),
        "config": {
            "Entrypoint": [START],
            "Env": ["PATH=/usr/sbin:/usr/bin:/sbin:/bin"],
            "ExposedPorts": {"5403/tcp": {}, "2222/tcp": {}},
        },
        "rootfs": {"type": "layers", "diff_ids": [format!("sha256:{:x}", hash.finalize())]},
    })
    .to_string();
    let name = format!("{:x}.json", Sha256::digest(&config));
    let manifest =
        json!([{"Config": name, "RepoTags": ["hapair-witness:latest"], "Layers": ["layer.tar"]}]).to_string();
    let mut archive = tar::Builder::new(out);
    archive.append_file("layer.tar", layer)?;
    for (name, text) in [(name.as_str(), &config), ("manifest.json", &manifest)] {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        archive.append_data(&mut header, name, text.as_bytes())?;
    }
    Ok(archive.into_inner()?.sync_all()?)
}
