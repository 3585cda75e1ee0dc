//! `hapair witness image`: builds a witness as a container image, in the archive format of `docker save`.
//!
//! The certificate authority and the host key are part of the image, so the nodes still trust the container after the
//! NAS has recreated it.

use std::fs::File;
use std::io::Seek as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::command::{bootstrap, print_message};
use crate::node::host_key::fingerprint;
use crate::node::process::Process;
use crate::run::failure::failed;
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
    let (out, key) = (image.out.display(), bootstrap::public_key(image.key.as_deref(), global_options)?);
    let (folder, mut archive) = (crate::run::atomic::folder(&image.out), bootstrap::new_output(&image.out)?);
    bootstrap::require(&[("mmdebstrap", "mmdebstrap")])?;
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

fn build_tree(layer: &Path, architecture: &str, key: &str) -> Result<()> {
    let finish = format!(
        r#"--customize-hook=cd "$1" && install -d -m 700 root/.ssh && printf %s "$KEY" >root/.ssh/authorized_keys &&
        printf %s "$START" >.{START} && chmod 755 .{START} && rm -f etc/apt/apt.conf.d/99mmdebstrap"#
    );
    let mut words = vec!["mmdebstrap".to_owned(), "--quiet".to_owned(), "--variant=apt".to_owned(), finish];
    words.extend([format!("--architectures={architecture}"), "--include=corosync-qnetd,openssh-server".to_owned()]);
    words.push("--dpkgopt=path-exclude=/usr/share/locale/*".to_owned());
    words.extend(bootstrap::download_options());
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
    fingerprint(&std::io::read_to_string(&mut entry)?).context("the image's host key is damaged")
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
