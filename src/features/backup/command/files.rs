//! `hapair backup files`: a node reads files from a backup and streams them to this machine. The node's side is in
//! `src/features/backup/node/files.rs`.

use std::fs::{self, File, Permissions};
use std::io::{self, BufRead as _, PipeReader, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use base64::Engine as _;

use super::choice::Choice;
use super::{configured, describe};
use crate::command::{print, print_message};
use crate::exit::WrongUsage;
use crate::features::backup::protocol::PROGRAM;
use crate::node::process::Process;
use crate::node::{At, Cmd, Line, Pair};
use crate::plan::variables::UEFI_VOLUME;
use crate::run::failure::{failed, refused, unreachable};
use crate::run::setup::Setup;

/// The options of `backup files`.
#[derive(Debug, Clone, clap::Args)]
pub struct Request {
    /// A file or a folder, as the guest sees it
    #[arg(default_value = "/")]
    path: String,
    /// Download the file or folder into this folder
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Read only this file system, such as /dev/sdb1; use it for a file system that the guest's fstab does not
    /// mount
    #[arg(long, value_name = "DEVICE")]
    filesystem: Option<String>,
}

/// Lists or fetches a path of a backup.
///
/// # Errors
/// Exit code 2 if the backup or the path does not exist, or the local target exists already; 4 if the nodes lack
/// libguestfs; 5 if no node responds.
pub fn run(setup: &Setup, choice: &Choice, request: &Request) -> Result<()> {
    let (path, filesystem) = (request.path.as_str(), request.filesystem.as_deref());
    let Some(folder) = &request.out else {
        return read(setup, choice, path, filesystem, false, &mut |_, text| print(&format!("{text}\n")));
    };
    let target = folder.join(file_name(path).unwrap_or(&choice.vm));
    if target.symlink_metadata().is_ok() {
        return Err(WrongUsage(format!("{} exists already; choose another folder with --out", target.display())).into());
    }
    fetch(folder, &target, |take| read(setup, choice, path, filesystem, true, take))?;
    print_message(&format!("Fetched: {}", target.display()));
    Ok(())
}

/// The last part of a path in a Linux or Windows guest; `None` for the root folder.
pub fn file_name(path: &str) -> Option<&str> {
    path.rsplit(['/', '\\']).find(|part| !["", ".", ".."].contains(part))
}

/// Passes the listing of a path to `take`, or with `fetches` its content. The node's side describes the lines. Fails like
/// [`run`].
pub fn read(
    setup: &Setup,
    choice: &Choice,
    path: &str,
    filesystem: Option<&str>,
    fetches: bool,
    take: LineHandler<'_>,
) -> Result<()> {
    configured(setup)?;
    if !setup.answers.backup.as_ref().is_some_and(|backup| backup.files) {
        let next = "add `files: true` to `backup` in the answers, and run hapair install";
        return Err(refused(None, "the nodes need libguestfs to read files from a backup".to_owned(), next).into());
    }
    let (path, pair) = (format!("/{}", path.trim_start_matches('/')), setup.connect_available_read_only()?);
    let (saved, manifest) = choice.find(setup, &pair)?;
    print_message(&describe(&saved));
    let disks = manifest.volumes.iter().filter(|volume| volume.number < UEFI_VOLUME);
    let volumes: String = disks.map(|volume| volume.arguments(choice.which, &saved.vm, "none")).collect();
    let mut words = vec![PROGRAM, "files", "--path", &path];
    words.extend(filesystem.iter().flat_map(|device| ["--filesystem", device]).chain(fetches.then_some("--fetch")));
    words.extend(volumes.split_whitespace());
    stream_from_node(setup, &pair, &words, take)
}

/// A callback that receives each line of the node's reply, split into its first word and the rest.
pub type LineHandler<'a> = &'a mut (dyn FnMut(&str, &str) -> Result<()> + Send + 'a);

/// Downloads to `target`. Until the download is complete, it stays in a temporary folder that other users can't read.
fn fetch(folder: &Path, target: &Path, ask: impl FnOnce(LineHandler<'_>) -> Result<()>) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("{} can't be created", folder.display()))?;
    let partial = tempfile::Builder::new()
        .prefix(".hapair-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(folder)
        .with_context(|| format!("{} can't be written", folder.display()))?;
    let new = partial.path().join("new");
    std::thread::scope(|scope| {
        let (reader, mut writer) = io::pipe()?;
        let (mut reader, mut receiver, new) = (Some(reader), None, &new);
        let asked = ask(&mut |word, text| {
            if let Some(reader) = reader.take() {
                let is_folder = word == "folder";
                receiver = Some(scope.spawn(move || receive(reader, is_folder, new)));
                return Ok(());
            }
            Ok(writer.write_all(&base64::engine::general_purpose::STANDARD.decode(text)?)?)
        });
        drop(writer);
        let received =
            receiver.map_or(Ok(()), |thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        // When either side fails, the other side fails too. Report the original error.
        match asked {
            Err(error) if !error.is::<io::Error>() => Err(error),
            asked => received.with_context(|| format!("{} can't be written", target.display())).and(asked),
        }
    })?;
    Ok(fs::rename(&new, target)?)
}

/// Writes the received file or tar archive to `new`, inaccessible to other users. An archive can't write outside that
/// folder, and its files lose their owners and setuid bits.
fn receive(mut stream: PipeReader, is_folder: bool, new: &Path) -> io::Result<()> {
    if is_folder {
        let mut archive = tar::Archive::new(&mut stream);
        archive.set_mask(0o022);
        archive.unpack(new)?;
        fs::set_permissions(new, Permissions::from_mode(0o700))?;
        io::copy(&mut stream, &mut io::sink()).map(drop)
    } else {
        let mut file = File::create_new(new)?;
        file.set_permissions(Permissions::from_mode(0o600))?;
        io::copy(&mut stream, &mut file).and_then(|_| file.sync_all())
    }
}

/// Runs a command on a node, and passes each line of the reply to `take`, except for the final status line.
fn stream_from_node(setup: &Setup, pair: &Pair, words: &[&str], take: LineHandler<'_>) -> Result<()> {
    let answers = |at: &At| pair.at(*at).exec(&Cmd::read(["true"])).is_ok();
    let at = setup.local().or_else(|| At::BOTH.into_iter().find(answers)).unwrap_or(At::First);
    let (node, mut end) = (pair.at(at), None);
    let line: &mut Line<'_> = &mut |line: &str| {
        end = match line.split_once(' ').unwrap_or((line, "")) {
            ("done", _) => Some(Ok(())),
            ("missing", why) => Some(Err(WrongUsage(why.to_owned()).into())),
            ("failed", why) => {
                let (what, next) = why.rsplit_once("; ").unwrap_or((why, "correct that"));
                Some(Err(failed(Some(&node.name), what.to_owned(), next).into()))
            }
            ("", _) => None,
            (word, text) => take(word, text).err().map(Err),
        };
        end.is_none()
    };
    if setup.local() == Some(at) && rustix::process::geteuid().is_root() {
        // The local transport would buffer the whole output in memory.
        let mut process = Process::new(words).start()?;
        let _ = (&mut process.output).lines().map_while(Result::ok).all(|text| line(&text));
    } else {
        let read = Cmd::read(words.iter().copied()).timeout(Duration::from_secs(7 * 24 * 3600));
        node.transport.follow(&read, Duration::from_secs(3600), line).map_err(|lost| unreachable(&node.name, &lost))?;
    }
    end.unwrap_or_else(|| {
        Err(failed(Some(&node.name), "its hapair can't read files from a backup".to_owned(), "run hapair install")
            .into())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a tar archive. Names are written directly into the header, because the builder would refuse the unsafe
    /// ones.
    fn archive(entries: &[(&str, Option<&Path>)]) -> Vec<u8> {
        let mut archive = tar::Builder::new(Vec::new());
        for (name, link) in entries {
            let mut header = tar::Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            let content: &[u8] = if link.is_some() { b"" } else { b"text" };
            if let Some(link) = link {
                header.set_entry_type(tar::EntryType::Symlink);
                header.set_link_name(link).unwrap();
            }
            header.set_mode(0o4777);
            header.set_size(content.len() as u64);
            header.set_cksum();
            archive.append(&header, content).unwrap();
        }
        archive.into_inner().unwrap()
    }

    fn fetched(folder: &Path, kind: &str, bytes: &[u8], end: Result<()>) -> Result<()> {
        fetch(folder, &folder.join("got"), |take| {
            take(kind, "")?;
            bytes
                .chunks(100)
                .try_for_each(|part| take("data", &base64::engine::general_purpose::STANDARD.encode(part)))?;
            end
        })
    }

    #[test]
    fn a_guests_files_stay_in_their_folder_and_half_of_them_are_none() {
        let root = tempfile::tempdir().unwrap();
        let (out, outside) = (root.path().join("out"), root.path().join("outside"));
        fs::create_dir(&outside).unwrap();
        let count = |folder: &Path| folder.read_dir().unwrap().count();

        assert!(fetched(&out, "folder", &archive(&[("link", Some(&outside)), ("link/file", None)]), Ok(())).is_err());
        let cut_off = fetched(&out, "file", b"half", Err(anyhow::anyhow!("the node is gone")));
        assert_eq!(cut_off.unwrap_err().to_string(), "the node is gone");
        assert_eq!([count(&out), count(&outside)], [0, 0]);

        fetched(&out, "folder", &archive(&[("./a/tool", None), ("../../../outside/file", None)]), Ok(())).unwrap();
        let mode = |name| out.join(name).metadata().unwrap().permissions().mode() & 0o7777;
        assert_eq!(["got", "got/a/tool"].map(mode), [0o700, 0o755]);
        assert_eq!((fs::read(out.join("got/a/tool")).unwrap(), count(&out), count(&outside)), (b"text".to_vec(), 1, 0));
    }
}
