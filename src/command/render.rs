//! `hapair render`: outputs every file as an install would write it, without contacting a node. The files don't contain
//! the keys that hapair generates.

use std::fs;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use anyhow::{Context, Result};

use crate::node::At;
use crate::plan::secrets::Secrets;
use crate::run::setup::Setup;

/// Writes `DIR/<node>/<absolute path>` and returns the number of files. Each generated key is replaced by a placeholder
/// that does not work as a key.
pub fn run(setup: &Setup, out: &Path) -> Result<usize> {
    let (platform, found) = setup.offline()?;
    let plan = setup.plan(&platform, &found, &Secrets::placeholders())?;
    let mut count = 0;
    for at in At::BOTH {
        let folder = out.join(&setup.answers.nodes[at].name);
        for file in plan.files(at) {
            let path = folder.join(file.path.trim_start_matches('/'));
            if let Some(parent) = path.parent() {
                fs::create_dir_all(parent).with_context(|| format!("creating {}", parent.display()))?;
            }
            write(&path, &file.content, file.mode).with_context(|| format!("writing {}", path.display()))?;
            count += 1;
        }
    }
    Ok(count)
}

fn write(path: &Path, content: &[u8], mode: u32) -> std::io::Result<()> {
    use std::io::Write as _;
    // The file is never more permissive than on the node, not even briefly.
    let mut file =
        fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode & 0o600 | 0o200).open(path)?;
    file.write_all(content)?;
    file.set_permissions(fs::Permissions::from_mode(mode))
}
