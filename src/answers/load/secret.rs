//! Secrets that are given by reference: `env:NAME` and `file:PATH`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::value::{is_alphanumeric_or, quote};
use super::{Secrets, others_can_read};
use crate::answers::Secret;
use crate::encoding;

/// The size limit of a secret's file. No password is longer, and a wrong path could point to a disk image.
const LIMIT: u64 = 64 * 1024;

/// Prefix of a secret from the environment.
pub(in crate::answers) const ENV: &str = "env:";

/// Whether a text refers to a secret instead of being one.
pub(in crate::answers) fn is_reference(text: &str) -> bool {
    text.starts_with(ENV) || text.starts_with("file:")
}

/// The context for resolving `env:NAME` and `file:PATH`.
#[derive(Clone, Copy)]
pub(crate) struct References<'a> {
    pub(in crate::answers) secrets: Secrets,
    pub(in crate::answers) env: &'a dyn Fn(&str) -> Option<String>,
    /// The folder of the answers file.
    pub(in crate::answers) base: &'a Path,
    /// Values, keyed by `PATH` or `env:NAME`, that are used instead of reading from this machine: files that have not
    /// been written yet, or the copies stored on the pair.
    pub(in crate::answers) kept: &'a BTreeMap<String, Secret>,
    /// Set if the text comes from a node. Lists the references that this user typed; no other reference is resolved on
    /// this machine.
    pub(in crate::answers) typed: Option<&'a [&'a str]>,
}

impl References<'_> {
    /// Resolves `text`, which is a secret or a reference, and may also return a warning. No message quotes `text`
    /// unless it is a reference.
    pub(super) fn secret(&self, text: &str) -> Result<(Secret, Option<String>), String> {
        let mut warning = None;
        let secret = if let Some(name) = text.strip_prefix(ENV) {
            let word =
                !name.is_empty() && !name.starts_with(|c: char| c.is_ascii_digit()) && is_alphanumeric_or(name, "_");
            if !word {
                return Err(format!("{} does not name an environment variable; write env:NAME", quote(text)));
            }
            if self.secrets == Secrets::Leave {
                return Ok((Secret::new(text), None));
            }
            let kept = self.find_stored(text)?.map(str::to_owned);
            Zeroizing::new(kept.or_else(|| (self.env)(name)).ok_or_else(|| {
                format!(
                    "the environment variable {name} is not set; run `export {name}=...` before hapair, or \
                     use a file with file:PATH"
                )
            })?)
        } else if let Some(path) = text.strip_prefix("file:") {
            if path.is_empty() {
                return Err("does not name a file; write file:PATH".to_owned());
            }
            if self.secrets == Secrets::Leave {
                return Ok((Secret::new(text), None));
            }
            let (secret, open) = self.read(path)?;
            if open {
                warning = Some(format!("other users can read the file {}; `chmod 600` it", quote(path)));
            }
            secret
        } else {
            Zeroizing::new(text.to_owned())
        };
        if secret.is_empty() {
            return Err("the secret is empty; give the secret itself, env:NAME or file:PATH".to_owned());
        }
        if secret.chars().any(char::is_control) {
            return Err("the secret contains a line break or a control character; it must be a single line".to_owned());
        }
        Ok((Secret::new(secret.as_str()), warning))
    }

    /// Reads a file next to the answers file that contains no secret of the pair.
    pub(in crate::answers) fn file(&self, path: &str) -> Result<String, String> {
        self.read(path).map(|(text, _)| text.to_string())
    }

    /// Looks up a reference in `kept`. `Ok(None)` means that the reference may be resolved on this machine.
    fn find_stored(&self, name: &str) -> Result<Option<&str>, String> {
        let kept = self.kept.get(name).map(Secret::reveal);
        let is_lacking = |typed: &[&str]| kept.map_or(!typed.contains(&name), str::is_empty);
        if self.secrets == Secrets::Resolve && self.typed.is_some_and(is_lacking) {
            return Err(format!(
                "the pair keeps nothing for {}, and what a node names is never read from this machine; run `hapair config export FILE`, \
                 give the value in that file, and install it",
                quote(name)
            ));
        }
        Ok(kept)
    }

    /// The text of a file, and whether others can read it.
    fn read(&self, path: &str) -> Result<(Zeroizing<String>, bool), String> {
        if let Some(kept) = self.find_stored(path)? {
            return Ok((Zeroizing::new(kept.to_owned()), false));
        }
        let full = absolute_path(path, self.env, self.base)?;
        read(&full).map_err(|error| format!("the file {} cannot be read: {error}", quote(&full.to_string_lossy())))
    }
}

/// The absolute path: `~` is the home directory, and other relative paths start from the folder of the answers file.
pub(super) fn absolute_path(path: &str, env: &dyn Fn(&str) -> Option<String>, base: &Path) -> Result<PathBuf, String> {
    let Some(rest) = path.strip_prefix('~') else {
        let path = base.join(path);
        return Ok(std::path::absolute(&path).unwrap_or(path));
    };
    let home = env("HOME").filter(|home| !home.is_empty() && (rest.is_empty() || rest.starts_with('/')));
    let home =
        home.ok_or_else(|| format!("the home directory in {} is not known; write the full path", quote(path)))?;
    Ok(Path::new(&home).join(rest.trim_start_matches('/')))
}

/// The file's text without the line breaks at its end, and whether others can read it.
fn read(path: &Path) -> std::io::Result<(Zeroizing<String>, bool)> {
    let file = File::open(path)?;
    let open = others_can_read(&file.metadata()?);
    let mut bytes = Zeroizing::new(Vec::new());
    file.take(LIMIT + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > LIMIT {
        return Err(std::io::Error::other("it is larger than 64 KiB"));
    }
    let text = encoding::decode(&bytes).map_err(|_| std::io::Error::other("it is not UTF-8 text; save it as UTF-8"))?;
    let text = Zeroizing::new(text.into_owned());
    Ok((Zeroizing::new(text.trim_end_matches(['\r', '\n']).to_owned()), open))
}
