//! Writes the pair's answers to a file, together with the files that the answers refer to.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::answers::document::{Document, read_named};
use crate::answers::settings::{ReferencedContent, Setting, Settings};
use crate::answers::{Secret, edit, load};
use crate::run::atomic;

/// Writes answers so that they load on this machine, and returns the document as written. Referenced content that this
/// machine lacks is written to new files next to the answers; no other file is overwritten. If the replaced answers
/// file had comments that would be lost, it is saved as `FILE.old`.
pub fn write(path: &Path, document: &Document, tell: &dyn Fn(String) -> Result<()>) -> Result<Document> {
    let (base, mut values) = (atomic::folder(path), BTreeMap::new());
    let is_there = |name: &str, content: &Secret| read_named(name, base).as_ref() == Some(content);
    let old = Settings::of(&load::read(path).map(|(text, _)| text).unwrap_or_default(), &ReferencedContent::new());
    for setting in document.settings().iter() {
        let Some(name) = &reference(setting, &old) else { continue };
        // A YAML alias takes its value from its anchor.
        let is_alias = edit::find(&document.text, &setting.path).is_some_and(|node| node.origin.is_some());
        if is_alias || setting.name().is_some_and(|name| !document.named.contains_key(name)) {
            continue;
        }
        let content = &Secret::new(setting.value());
        // An environment variable disappears with this shell, but the user who set it does not want a file instead.
        if is_there(name, content) {
            values.insert(setting.key.clone(), setting.reference_to(name));
            continue;
        }
        let wanted = name.rsplit(['/', ':']).next().unwrap_or(name).trim_start_matches(['~', '.']);
        let names = (1..1000).map(|number| if number == 1 { wanted.to_owned() } else { format!("{wanted}-{number}") });
        let is_free = |name: &String| {
            base.join(name) != base.join(path.file_name().unwrap_or_default())
                && base.join(name).symlink_metadata().is_err()
        };
        let own = { names }.find(|name| is_free(name) || is_there(name, content)).context("no file name is free")?;
        if is_free(&own) {
            create(&base.join(&own), &format!("{}\n", content.reveal()))?;
            tell(format!("wrote {}", base.join(&own).display()))?;
        }
        values.insert(setting.key.clone(), setting.reference_to(&own));
    }
    let text = document.with_values(&values);
    match std::fs::read(path) {
        Ok(old) => {
            let comment = |line: &str| line.split_once('#').map(|(_, words)| words.trim().to_owned());
            if String::from_utf8_lossy(&old).lines().filter_map(comment).any(|words| !text.contains(&words)) {
                tell(format!(
                    "{} had comments that the pair's answers lack; it is kept as {}",
                    path.display(),
                    save_old_copy(path)?.display()
                ))?;
            }
            // The file may receive secrets that it did not contain before.
            if text != Document::new(&text, |_| None).masked() {
                let mode = path.metadata()?.permissions().mode() & 0o770;
                std::fs::set_permissions(path, Permissions::from_mode(mode))
                    .with_context(|| format!("writing {}", path.display()))?;
            }
            rewrite(path, &text)?;
        }
        Err(_) => create(path, &text)?,
    }
    Ok(Document::new(&text, |name| read_named(name, base)))
}

/// The file or variable that should store a setting's value. The answers file may be under version control, so its
/// existing references are preserved, and no literal password is written to it unless it already contains one.
fn reference(setting: &Setting, old: &Settings) -> Option<String> {
    let own = old.get(&setting.key).filter(|it| !it.key.starts_with("vms[")).and_then(Setting::name);
    let has_none = || old.iter().next().is_some() && !old.iter().any(|it| it.is_credential() && it.name().is_none());
    let new = || (setting.is_credential() && has_none()).then(|| setting.key.replace(['.', '['], "-").replace(']', ""));
    own.or(setting.name()).map(str::to_owned).or_else(new)
}

/// Copies a file to `FILE.old` or, if that name is taken, to the first free `FILE.old-N`.
pub fn save_old_copy(path: &Path) -> Result<PathBuf> {
    let bytes = std::fs::read(path).with_context(|| format!("reading {}", path.display()))?;
    let name = |number: u32| {
        format!("{}.old{}", path.display(), if number == 1 { String::new() } else { format!("-{number}") })
    };
    let fits = |old: &PathBuf| old.symlink_metadata().is_err() || std::fs::read(old).is_ok_and(|there| there == bytes);
    let old = (1..1000).map(|number| PathBuf::from(name(number))).find(fits).context("no file name is free")?;
    atomic::write(&old, &bytes, 0o600).with_context(|| format!("writing {}", old.display()))?;
    Ok(old)
}

/// Replaces the text of an existing file. Preserves the owner and the permissions, and writes through a symbolic link.
pub(in crate::run) fn rewrite(path: &Path, text: &str) -> Result<()> {
    let written = path.canonicalize().and_then(|file| atomic::replace(&file, text.as_bytes()));
    written.with_context(|| format!("writing {}", path.display()))
}

fn create(path: &Path, text: &str) -> Result<()> {
    atomic::write(path, text.as_bytes(), 0o600).with_context(|| format!("writing {}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    #[test]
    fn a_changed_file_keeps_its_permissions_and_its_links() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, link) = (folder.path().join("pair.yaml"), folder.path().join("hapair.yaml"));
        create(&file, "one").expect("written");
        std::fs::set_permissions(&file, Permissions::from_mode(0o666)).expect("a mode");
        std::os::unix::fs::symlink("pair.yaml", &link).expect("a link");
        // Only root can change the owner. For other users the test checks the original owner.
        let _ = std::os::unix::fs::chown(&file, Some(1234), Some(1234));
        let owner = || file.metadata().map(|it| (it.uid(), it.gid())).expect("the file");
        let before = owner();
        rewrite(&link, "two").expect("written");
        assert!(link.is_symlink());
        assert_eq!(owner(), before);
        assert_eq!(std::fs::read(&file).expect("the file"), b"two");
        assert_eq!(file.metadata().expect("the file").mode() & 0o777, 0o666);
    }

    #[test]
    fn a_file_with_references_gets_no_password() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name);
        create(&path("bmc"), "hidden-1\n").expect("written");
        let old = "fencing:\n  a: { password: 'file:bmc' }\n  b: { password: 'file:bmc' }\n";
        create(&path("pair.yaml"), old).expect("written");
        let text = "fencing:\n  a: { plug: '7', password: hidden-1 }\n  b: { password: &new hidden-2 }\n\
                backup: { password: *new }\nalerts: { webhook: 'https://h/hidden-3' }\n";
        let theirs = Document::new(text, |_| None);
        let own = write(&path("pair.yaml"), &theirs, &|_| Ok(())).expect("written");
        assert!(!own.text.contains("hidden") && own.text.contains("plug: '7'"), "{}", own.text);
        assert_eq!(own.named.keys().collect::<Vec<_>>(), ["alerts-webhook", "bmc", "bmc-2"]);
        assert!(own.settings().changes(&theirs.settings()).is_empty());
    }
}
