//! Imports a disk image in any format as the disk of a VM. A file on the machine where hapair runs is first uploaded to
//! a node in chunks. The disk is then copied in the background. An interrupted upload or copy resumes where it stopped.

use std::path::Path;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::given::{flag, number};
use super::shared_file::{mounted, not_mounted};
use super::upload::{self, Upload, progress};
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::answers::DiskFormat;
use crate::change::{Change, Progress};
use crate::node::local::Local;
use crate::node::{At, Cmd, Transport as _};
use crate::pair::device::bytes;
use crate::pair::drbd::AS_PRIMARY;
use crate::pair::image::{DiskSource, File, OTHER_FILES, ReadOptions};
use crate::pair::lvm::{self, Lvm};
use crate::plan::action::disk_copy::COPY;
use crate::plan::variables::UEFI_VOLUME;

const START: &str = include_str!("image_import/start.sh");
const STATE: &str = include_str!("image_import/state.sh");
const IMPORT: &str = include_str!("image_import/copy.sh");
/// Prints the type of the file `$1`; nothing if the file does not exist.
const TARGET: &str = "stat -c 'target %F' -- \"$1\" 2>/dev/null; exit 0";

/// A VM's disk that starts as the disk in a file.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ImageImport {
    /// The disk's id: the name of the VM, with `+1` appended for the second disk.
    pub disk: String,
    /// The path of the image file on the node.
    pub source: String,
    /// The file is on the second node.
    #[serde(default, deserialize_with = "flag")]
    pub on_second: bool,
    /// The file on this machine that is uploaded to `source`; empty if the user put the file on the node.
    #[serde(default)]
    pub local: String,
    /// `local` must not be uploaded, because its path comes only from the configuration stored on the pair.
    #[serde(skip)]
    pub is_withheld: bool,
    /// The URL from which `local` is downloaded before a run; empty if there is no download.
    #[serde(default)]
    pub url: String,
    /// The disk's file in an OVA; empty if there is only one.
    #[serde(default)]
    pub member: String,
    /// `raw` or `auto`. With any other value, a block device is treated as raw, and the format of a file is detected
    /// from its content.
    #[serde(default)]
    pub format: String,
    /// Allows reading the other files that an image on a node refers to.
    #[serde(default, deserialize_with = "flag")]
    pub other_files: bool,
    /// The VM's disk: a DRBD device, or a file on the shared mount.
    pub target: String,
    /// The disk's size in MiB; 0 means the size of the disk in the image.
    #[serde(deserialize_with = "number")]
    pub mib: u64,
    /// The VM's DRBD resource; empty if its disk is a file.
    #[serde(default)]
    pub resource: String,
    /// The LVM volume under the disk, if it has one.
    #[serde(default)]
    pub backing: String,
    /// The shared mount; empty if there is none.
    #[serde(default)]
    pub mount: String,
}

impl ImageImport {
    fn at(&self) -> At {
        if self.on_second { At::Second } else { At::First }
    }

    /// A description of the target disk, for messages.
    fn target(&self) -> String {
        match self.disk.split_once('+').map(|(vm, number)| (vm, number.parse::<u32>().unwrap_or(0))) {
            Some((vm, UEFI_VOLUME)) => format!("the UEFI variables of {vm}"),
            Some((vm, number)) => format!("disk {} of {vm}", number + 1),
            None => format!("the disk of {}", self.disk),
        }
    }

    fn reading(&self) -> ReadOptions {
        let on_node = self.local.is_empty();
        let format = [DiskFormat::Raw, DiskFormat::Auto].into_iter().find(|format| format.keyword() == self.format);
        ReadOptions { format, on_node, other_files: self.other_files && on_node }
    }

    fn disk(&self, seen: &ProbeOutputs<'_>) -> Result<DiskSource, State> {
        let [source, _job, _storage, _target, _upload] = seen.of(self.at());
        let (path, place, file) = if self.local.is_empty() {
            let place = if self.on_second { "on the second node" } else { "on the first node" };
            (&self.source, place, File::parse(source))
        } else {
            let read = Local::new().exec(&self.reading().read(&self.local));
            (&self.local, "here", read.ok().and_then(|output| File::parse(&output)))
        };
        let Some(file) = file else {
            let what = format!("there is no file {path} {place}");
            return Err(State::preflight(what, "put it there, or correct `from` in the answers"));
        };
        let disk = self
            .reading()
            .disk(&file, path, Some(self.member.as_str()).filter(|name| !name.is_empty()))
            .map_err(|(what, next)| State::preflight(what, next))?;
        if file.used {
            return Err(State::preflight(
                format!("{path} is in use {place}: what is still being written to it would be missing in the copy"),
                "shut the guest down that uses it, and run the same command again",
            ));
        }
        match disk.bytes.filter(|bytes| self.mib > 0 && *bytes > self.mib << 20) {
            Some(larger) => Err(State::preflight(
                format!("the disk in {path} has {}, and {} only {} MiB", bytes(larger), self.target(), self.mib),
                format!("write `disk: {}M` in the answers", larger.div_ceil(1 << 20)),
            )),
            None => Ok(disk),
        }
    }

    /// The upload of the local file to the node, if that upload is not complete.
    fn upload(&self, seen: &ProbeOutputs<'_>) -> Option<Upload<'_>> {
        let [_source, _job, _storage, _target, upload] = seen.of(self.at());
        Upload::unfinished(&self.local, self.is_withheld, upload)
    }

    fn lacks_download(&self) -> bool {
        !self.url.is_empty() && !Path::new(&self.local).exists()
    }

    /// Whether the VM's disk contains its data. Fails with the action's state if that can't be determined yet.
    fn done(&self, seen: &ProbeOutputs<'_>) -> Result<bool, State> {
        let [_source, _job, storage, _target, _upload] = seen.of_both();
        if !self.resource.is_empty() {
            let volume = Lvm::parse(storage[self.at()]).volume(&self.backing).cloned();
            return match volume {
                Some(volume) if !volume.is_new() => Ok(!volume.tags.iter().any(|tag| tag == lvm::EMPTY)),
                _ => Err(State::Unknown(format!("the disk {} does not exist yet", self.backing))),
            };
        }
        match not_mounted(storage, &self.mount) {
            Some(state) => Err(state),
            None => Ok(At::BOTH.into_iter().all(|at| self.is_on(at, seen))),
        }
    }

    /// Whether a node has the finished disk.
    fn is_on(&self, at: At, seen: &ProbeOutputs<'_>) -> bool {
        let [_source, _job, storage, target, _upload] = seen.of(at);
        if self.resource.is_empty() {
            return target.text().starts_with("target regular");
        }
        Lvm::parse(storage).volume(&self.backing).is_some_and(super::disk_copy::is_filled)
    }

    /// The progress of a running copy, or the reason why the copy failed.
    fn copying(&self, seen: &ProbeOutputs<'_>) -> Option<State> {
        let [_source, job, _storage, _target, _upload] = seen.of(self.at());
        let text = job.text();
        if let Some(why) = text.strip_prefix("failed ") {
            let what = format!("{} was not copied: {}", self.target(), why.trim());
            return Some(State::failed(what, "correct that; the next run continues the copy"));
        }
        let noted = text.strip_prefix("running ")?;
        let numbers: Vec<u64> = noted.split_whitespace().filter_map(|word| word.parse().ok()).collect();
        let progress = match numbers[..] {
            [copied, all, seconds] => progress(copied, all, seconds),
            _ => Progress { percent: None, eta_seconds: None, detail: "opening the image".to_owned() },
        };
        Some(State::Drift(Change::new(self.title()).progress(progress)))
    }

    fn copy_command(&self, disk: &DiskSource) -> WriteCommand {
        let (offset, length) = disk.part.unwrap_or_default();
        let words = [
            self.disk.clone(),
            format!("{AS_PRIMARY}{OTHER_FILES}{IMPORT}"),
            self.source.clone(),
            disk.format.to_owned(),
            disk.unpack.join(" "),
            offset.to_string(),
            length.to_string(),
            self.target.clone(),
            self.mib.to_string(),
            self.resource.clone(),
            self.backing.clone(),
            COPY.to_owned(),
            self.reading().other_files.to_string(),
        ];
        WriteCommand::new(self.at(), Cmd::write_sh(START, words))
    }
}

impl Act for ImageImport {
    fn title(&self) -> String {
        let source = [&self.url, &self.local].into_iter().find(|name| !name.is_empty()).unwrap_or(&self.source);
        format!("copy {source} to {}", self.target())
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let (file, vm) = if at == self.at() { (self.source.as_str(), self.disk.as_str()) } else { ("", "-") };
        // A local file is inspected on this machine. Its copy on the node is not read until the job checks it.
        let file = if self.local.is_empty() { file } else { "" };
        let mut reads = vec![self.reading().read(file), Cmd::read_sh(STATE, [vm])];
        if self.resource.is_empty() {
            reads.extend([mounted(&self.mount), Cmd::read_sh(TARGET, [self.target.as_str()])]);
        } else {
            reads.extend([lvm::query(), Cmd::read(["true"])]);
        }
        if at == self.at() && !self.local.is_empty() {
            reads.push(upload::read(&self.source));
        }
        reads
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let done = self.done(seen);
        if done == Ok(true) {
            return State::Satisfied;
        }
        // A replacement node or disk gets the data from the peer, and the image may be gone.
        if let Err(state) = &done
            && At::BOTH.into_iter().any(|at| self.is_on(at, seen))
        {
            return state.clone();
        }
        if let Some(state) = self.copying(seen) {
            return state;
        }
        if self.lacks_download() {
            return State::drift(self.title());
        }
        // A file that can't be used is reported before anything is changed.
        let disk = match (self.disk(seen), done) {
            (Err(state), _) | (Ok(_), Err(state)) => return state,
            (Ok(disk), Ok(_)) => disk,
        };
        let size = disk.bytes.map(|size| format!(" ({})", bytes(size))).unwrap_or_default();
        let change = Change::new(format!("{}{size}", self.title()));
        match self.upload(seen) {
            Some(upload) => upload.state(change),
            None => State::Drift(change),
        }
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let disk = DiskSource { format: self.reading().format_argument(), unpack: &[], part: None, bytes: None };
        Ok(ByHand { orders: vec![self.copy_command(&disk)], ..ByHand::default() })
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        if self.copying(seen).is_some_and(|state| matches!(state, State::Drift(_))) {
            return Ok(Vec::new());
        }
        ensure!(
            !self.lacks_download(),
            "{} was not downloaded; download it yourself, and name the file as `from`",
            self.url
        );
        let Some(upload) = self.upload(seen) else {
            return Ok(self.disk(seen).map(|disk| self.copy_command(&disk)).into_iter().collect());
        };
        Ok(vec![WriteCommand::new(self.at(), upload.next(&self.source)?)])
    }

    fn is_incremental(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        // A terabyte over a link of 10 MB/s takes 29 hours.
        Some(Settle::within(
            7 * 24 * 3600,
            format!("{} to be copied", self.target()),
            format!(
                "flock -n /var/lib/hapair/import/{0}.lock true && [ ! -e /var/lib/hapair/import/{0}.error ]",
                self.disk
            ),
        ))
    }
}

#[cfg(test)]
mod other_files_tests;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;
    use crate::plan::action::output_of;

    pub(super) fn import(backing: &str) -> ImageImport {
        ImageImport {
            is_withheld: false,
            disk: "web".into(),
            source: "/srv/web.qcow2".into(),
            on_second: true,
            local: String::new(),
            url: String::new(),
            member: String::new(),
            format: String::new(),
            other_files: false,
            target: "/dev/drbd1".into(),
            mib: 1024,
            resource: backing.into(),
            backing: backing.into(),
            mount: "/drbd0".into(),
        }
    }

    const QCOW2: &str =
        "source-size 200000\nsource-head 514649fb0000000300000000000000000000000000000010000000004000000000000000\n";

    fn judge(file: &str, copy: &str, volume: &str) -> State {
        let (first, second) =
            ([output_of(""), output_of(""), output_of(volume)], [output_of(file), output_of(copy), output_of(volume)]);
        import("vm-web").evaluate(At::First, &ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    pub(super) const NEW: &str = "volume=vm-web|1077936128|Vwi-aotz--|hapair-empty|1|\n";

    #[test]
    fn an_image_is_copied_once() {
        let State::Drift(change) = judge(QCOW2, "", NEW) else { panic!("no drift") };
        assert_eq!(change.summary, "copy /srv/web.qcow2 to the disk of web (1 GiB)");
        assert!(matches!(judge(QCOW2, "", ""), State::Unknown(_)));
        // The image may be gone afterwards.
        assert_eq!(judge("", "", &NEW.replace("hapair-empty", "")), State::Satisfied);
        let State::Refused(refusal) = judge("", "", NEW) else { panic!("not refused") };
        assert_eq!(refusal.what, "there is no file /srv/web.qcow2 on the second node");
        let larger = QCOW2.replace("0000000040000000", "0000000040000001");
        let State::Refused(refusal) = judge(&larger, "", "") else { panic!("not refused") };
        assert_eq!(refusal.next, "write `disk: 1025M` in the answers");
    }

    #[test]
    fn no_image_is_copied_while_the_shared_file_system_is_not_mounted() {
        let judge = |code: i32| {
            let node = [output_of(QCOW2), output_of(""), Output { code, ..Output::default() }, output_of("")];
            import("").evaluate(At::First, &ProbeOutputs { outputs: [&node, &node], ..ProbeOutputs::NOTHING })
        };
        assert!(matches!(judge(0), State::Drift(_)));
        assert!(matches!(judge(1), State::Unknown(why) if why.starts_with("/drbd0 is not mounted")));
    }

    #[test]
    fn a_replacement_node_does_not_need_the_image() {
        let survivor = [output_of(""), output_of(""), output_of(NEW.replace("hapair-empty", ""))];
        let new = [output_of(""), output_of(""), output_of("")];
        let state =
            import("vm-web").evaluate(At::First, &ProbeOutputs { outputs: [&survivor, &new], ..ProbeOutputs::NOTHING });
        assert!(matches!(state, State::Unknown(_)), "{state:?}");
    }

    #[test]
    fn progress_and_failure_are_reported() {
        let State::Drift(change) = judge(QCOW2, "running 268435456 1073741824 4\n", NEW) else { panic!("no drift") };
        let progress = change.progress.expect("progress");
        assert_eq!((progress.percent, progress.eta_seconds), (Some(25.0), Some(12)));
        assert_eq!(progress.detail, "67.1 MB/s");
        let State::Refused(refusal) = judge(QCOW2, "failed it was interrupted\n", NEW) else { panic!("not refused") };
        assert!(refusal.kind == RefusalKind::Failed && refusal.what.ends_with("it was interrupted"), "{refusal:?}");
    }

    #[test]
    fn a_file_on_this_machine_is_copied_to_the_node_in_pieces() {
        let folder = tempfile::tempdir().expect("a folder");
        let local = folder.path().join("web.img").to_str().expect("a path").to_owned();
        std::fs::write(&local, vec![7; 100_000]).expect("written");
        let import = ImageImport { local, on_second: false, ..import("vm-web") };
        let judge = |there: &str| {
            let node = [output_of(""), output_of(""), output_of(NEW), output_of(""), output_of(there)];
            let seen = ProbeOutputs { outputs: [&node, &node[..3]], ..ProbeOutputs::NOTHING };
            (import.evaluate(At::First, &seen), import.writes(At::First, &seen).expect("orders"))
        };
        let (state, orders) = judge("there 60000 1000 1003\nfree 100000\n");
        let State::Drift(Change { progress: Some(progress), .. }) = state else { panic!("{state:?}") };
        assert_eq!((progress.percent, progress.eta_seconds), (Some(60.0), Some(2)));
        assert_eq!(orders[0].cmd.stdin, vec![7; 40_000]);
        let (_, orders) = judge("there 100000 1000 1005\nfree 100000\n");
        assert!(orders[0].cmd.stdin.is_empty() && orders[0].cmd.argv.contains(&"raw".to_owned()));
        assert!(matches!(judge("free 0\n").0, State::Refused(_)));
    }

    /// The real scripts, with a folder in place of /var/lib/hapair, and a raw image.
    #[test]
    fn an_interrupted_copy_is_continued() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |name: &str| folder.path().join(name).to_str().expect("a path").to_owned();
        let image: Vec<u8> = (0..3_000_000_u32).map(|n| u8::try_from(n % 251).unwrap_or_default()).collect();
        std::fs::write(path("web.img"), &image).expect("written");
        let here = |script: &str| script.replace("/var/lib/hapair", &path("notes"));
        let import = ImageImport { source: path("web.img"), target: path("vm/disk.img"), mib: 4, ..import("") };
        let disk = DiskSource { format: "raw", unpack: &[], part: None, bytes: Some(3_000_000) };
        let Cmd { argv, .. } = import.copy_command(&disk).cmd;
        let run = |argv: Vec<String>| -> Output { Local::new().exec(&Cmd::write(argv)).expect("an output") };
        let state = || run(Cmd::read_sh(&here(STATE), ["web"]).argv).line();
        // The first job ends before it has copied anything.
        let mut broken = argv.clone();
        broken[5] = "exit 1".to_owned();
        for (words, expected) in [(broken, "failed it was interrupted"), (argv, "")] {
            let output = run(words.iter().map(|word| here(word)).collect());
            assert!(output.ok(), "{}", output.errors());
            while state().starts_with("running") {
                std::thread::sleep(Duration::from_millis(50));
            }
            assert_eq!(state(), expected);
        }
        let copied = std::fs::read(path("vm/disk.img")).expect("a disk");
        assert!(copied.len() == 4 << 20 && copied.starts_with(&image));
    }
}
