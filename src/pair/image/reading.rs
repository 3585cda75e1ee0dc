//! Limits the trust placed in an image. Root opens the image on a node, so any file that the image refers to, such as a
//! key or another VM's disk, could end up in the guest's disk. Such files are read only if the image is stored on a
//! node and the user has allowed it.

use super::{DiskSource, File, Format, Problem, READ, signature};
use crate::answers::{DiskFormat, Machine, Origin, Vm};
use crate::node::Cmd;
use crate::pair::guest::imported;

/// How the file of a disk is read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReadOptions {
    /// If `None`, a block device is treated as raw, and a file's format is detected from its content.
    pub format: Option<DiskFormat>,
    /// The image is stored on a node, and is not a copy of a download or of a file on this machine.
    pub on_node: bool,
    /// The user allows reading the files that the image refers to.
    pub other_files: bool,
}

impl ReadOptions {
    /// The options for one disk of a VM. Without `format` in the answers file, the format that the guest's own
    /// configuration declares for this path applies.
    pub fn of(vm: &Vm, origin: &Origin) -> Self {
        let declared = || imported::declared_format(&vm.definition()?.text, &origin.path);
        Self {
            format: origin.format.or_else(declared),
            on_node: origin.machine != Machine::Here,
            other_files: origin.other_files,
        }
    }

    /// The format, as an argument for the scripts.
    pub fn format_argument(self) -> &'static str {
        self.format.map_or("default", DiskFormat::keyword)
    }

    /// The query whose output [`File::parse`] parses.
    pub fn read(self, path: &str) -> Cmd {
        Cmd::read_sh(READ, [path, self.format_argument()])
    }

    /// The disk in a file, if it may be copied.
    ///
    /// # Errors
    /// If [`File::disk_in`] fails, or if the image refers to files that may not be read.
    pub fn disk(self, file: &File, path: &str, member: Option<&str>) -> Result<DiskSource, Problem> {
        // Unless the image is on a node, don't advise the user to fetch a missing base image.
        let file = File { without: file.without.clone().filter(|_| self.on_node), ..file.clone() };
        let disk = file.disk_in(path, member)?;
        let others = file.other_files(&disk);
        let lies_on_node = self.on_node && disk.unpack.is_empty() && disk.part.is_none();
        if others.is_empty() || lies_on_node && self.other_files {
            return Ok(disk);
        }
        let next = if lies_on_node {
            "if every one of them belongs to this guest, allow that with --other-files, or `other_files: true` beside `from` in the answers"
        } else {
            "use an image that is complete in itself, and don't convert this one unless you made it: that would copy those files too. If they \
             are your own, put all of them on a node, unpacked, and name the image there with --other-files"
        };
        let what = format!("{path} refers to other files, whose content the guest would get: {}", others.join(", "));
        Err((what, next.to_owned()))
    }
}

impl File {
    /// The files that QEMU would open together with this disk.
    pub fn other_files(&self, disk: &DiskSource) -> Vec<&str> {
        let offset = disk.part.map_or(0, |(offset, _)| offset);
        let mut names = Vec::new();
        // A VHD of fixed size begins with whatever its guest has written.
        for (at, name) in self.others.iter().filter(|_| ["qcow", "qcow2", "qed", "vmdk"].contains(&disk.format)) {
            if *at == offset && !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// The format whose signature the file has, if the file is nevertheless treated as a raw disk.
    pub fn resembles(&self) -> Option<&'static str> {
        match signature(&self.head).filter(|_| self.raw)? {
            Format::Disk(name, _) | Format::Compressed(name, _) | Format::Archive(name, ..) => Some(name),
            Format::Cd | Format::Other(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::*;
    use crate::answers::{Secret, load};

    /// How the disk with these keys is read, if its guest's configuration has /dev/vg/raw and /dev/vg/qcow2.
    fn reading(keys: &str) -> Option<ReadOptions> {
        let text = format!(
            "cluster: office\nnodes:\n  - {{ name: a, ssh: local, address: 10.0.0.1 }}\n  - {{ name: b, ssh: root@b, address: 10.0.0.2 }}\n\
             storage: {{ device: /dev/sda3, layout: ocfs2 }}\nhypervisor: {{ kind: xen }}\nfencing: {{ method: ssh }}\nvms:\n  - {{ name: web, definition: web.cfg, {keys} }}\n"
        );
        let definition = Secret::new("disk = [ 'phy:/dev/vg/raw,xvda,w', '/dev/vg/qcow2,qcow2,xvdb,w' ]");
        let beside = BTreeMap::from([("web.cfg".to_owned(), definition)]);
        let answers =
            load::with_unsaved_secrets(&text, Path::new("hapair.yaml"), Path::new("."), &beside).ok()?.answers;
        let vm = &answers.vms[0];
        Some(ReadOptions::of(vm, vm.disks()[0].image.origin()?))
    }

    #[test]
    fn the_answers_alone_tell_a_later_install_how_to_read_a_disk() {
        for (keys, word) in [
            ("from: 'a:/dev/vg/raw'", "raw"),
            ("from: 'a:/dev/vg/qcow2'", "auto"),
            ("from: 'a:/dev/vg/raw', format: auto", "auto"),
            ("from: 'a:/srv/web.img'", "default"),
        ] {
            assert_eq!(reading(keys).map(ReadOptions::format_argument), Some(word), "{keys}");
        }
        assert!(reading("from: 'b:/srv/web.img', other_files: true").is_some_and(|it| it.other_files));
        for keys in [
            "from: 'here:/srv/web.img', other_files: true",
            "from: 'https://example.org/web.img', other_files: true",
            "from: 'a:/srv/web.img', format: qcow2",
        ] {
            assert_eq!(reading(keys), None, "{keys}");
        }
    }
}
