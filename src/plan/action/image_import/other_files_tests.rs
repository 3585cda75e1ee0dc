//! Tests real images that refer to a file with a secret, using the real scripts and qemu-img. There is no nbd device
//! here, so a stand-in for `qemu-nbd` converts the image to the file `opened`.

use super::tests::{NEW, import};
use super::*;
use crate::node::Output;
use crate::plan::action::output_of;

const IMAGES: &str = r#"
set -e
cd "$1"
mkdir bin notes notes/import
printf '#!/bin/sh\n' | tee bin/udevadm >bin/modprobe
printf '#!/bin/sh\nshift 2\nqemu-img convert -O raw "$@" %s/opened\nexit 1\n' "$1" >bin/qemu-nbd
chmod +x bin/*
seq 100000 | sed 's/^/SECRET /' | head -c 1M >secret
create() { qemu-img create -q "$@" 1M; }
create -f qcow2 -b "$1/secret" -F raw backing
create -f qcow2 -o compat=0.10 -b secret -F raw version2
create -f qcow -b "$1/secret" -F raw qcow1
create -f qed -b "$1/secret" -F raw qed
create -f qcow2 -b "$1/backing" -F qcow2 chain
create -f qcow2 -u -b "json:{\"file.driver\":\"file\",\"file.filename\":\"$1/secret\"}" -F raw json
mv secret kept; create -f qcow2 -o "data_file=$1/secret,data_file_raw=on" data; mv kept secret
qemu-img convert -f raw -O vmdk secret secret.vmdk
create -f vmdk -b "$1/secret.vmdk" -F vmdk parent
printf '# Disk DescriptorFile\nversion=1\nCID=1\nparentCID=ffffffff\ncreateType="monolithicFlat"\nRW 2048 FLAT "%s" 0\n' "$1/secret" >extent
# A sparse VMDK without a capacity, whose descriptor has the extent.
create -f vmdk embedded
dd if=/dev/zero of=embedded bs=4 seek=3 count=2 conv=notrunc status=none
dd if=extent of=embedded bs=512 seek=1 conv=notrunc,sync status=none
seq 200000 | head -c 1M >own
for format in qcow qcow2 qed vmdk; do qemu-img convert -f raw -O $format own whole-$format; done
qemu-img convert -f raw -O vmdk -o subformat=streamOptimized own whole-stream
qemu-img convert -f raw -O vmdk -o subformat=twoGbMaxExtentSparse own split.vmdk
echo '<Envelope/>' >vm.ovf
for image in backing version2 qcow1 qed chain json data parent extent embedded whole-*; do
    gzip -c "$image" >"$image.gz"
    tar --format=ustar -cf "$image.ova" vm.ovf "$image"
    tar --format=ustar -cf "$image.gz.ova" vm.ovf "$image.gz"
done
# What a guest has made of its raw disk.
cp backing guest; truncate -s 1M guest
"#;

const NAMING: [&str; 10] =
    ["backing", "version2", "qcow1", "qed", "chain", "json", "data", "parent", "extent", "embedded"];
const WRAPPINGS: [&str; 4] = ["", ".gz", ".ova", ".gz.ova"];

struct Folder(tempfile::TempDir);

fn run(cmd: &Cmd) -> Output {
    Local::new().exec(cmd).expect("an output")
}

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().expect("a folder"));
        let made = run(&Cmd::write_sh(IMAGES, [folder.0.path().to_str().expect("a path")]));
        assert!(made.ok(), "{}", made.errors());
        folder
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn on_node(&self, name: &str) -> ImageImport {
        ImageImport { source: self.path(name), target: self.path("disk"), on_second: false, mib: 1, ..import("") }
    }

    fn uploaded(&self, name: &str) -> ImageImport {
        ImageImport { local: self.path(name), ..self.on_node(name) }
    }

    /// Runs the node's job. Returns its error message, and the data that QEMU read or that reached the guest's disk.
    fn copy(&self, import: &ImageImport, disk: &DiskSource) -> (String, Vec<u8>) {
        let argv = import.copy_command(disk).cmd.argv;
        let script = argv[5].replace("/var/lib/hapair", &self.path("notes")).replace("/run/udev", &self.path("udev"));
        let script =
            format!("PATH={}:$PATH\n{}", self.path("bin"), script.replace("/dev/nbd[0-9] /dev/nbd1[0-5]", "none"));
        run(&Cmd::write_sh(&script, [&argv[4]].into_iter().chain(&argv[6..])));
        let take = |name: &str| {
            let content = std::fs::read(self.path(name)).unwrap_or_default();
            std::fs::remove_file(self.path(name)).ok();
            content
        };
        (String::from_utf8_lossy(&take("notes/import/web.error")).into_owned(), [take("opened"), take("disk")].concat())
    }

    fn content(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.path(name)).expect(name)
    }
}

/// The result of the check that `install` and `vm add` make before anything is changed.
fn planned(import: &ImageImport) -> Result<DiskSource, String> {
    let node = [run(&import.reads(At::First)[0]), output_of(""), output_of(NEW)];
    import
        .disk(&ProbeOutputs { outputs: [&node, &node], ..ProbeOutputs::NOTHING })
        .map_err(|state| format!("{state:?}"))
}

#[test]
fn an_image_that_names_other_files_is_refused_before_the_copy_and_again_on_the_node() {
    let folder = Folder::new();
    for name in NAMING.iter().flat_map(|name| WRAPPINGS.map(|wrapping| format!("{name}{wrapping}"))) {
        let allowed = |import| ImageImport { other_files: true, ..import };
        let is_plain = NAMING.contains(&name.as_str());
        let on_node = if is_plain { folder.on_node(&name) } else { allowed(folder.on_node(&name)) };
        let file = File::parse(&run(&ReadOptions::default().read(&on_node.source))).expect("a file");
        let disk = file.disk(&name).expect(&name);
        // The location of a compressed file or an OVA makes no difference, so one image is enough to test it.
        let uploaded = (is_plain || name.starts_with("backing")).then(|| allowed(folder.uploaded(&name)));
        for import in [on_node].into_iter().chain(uploaded) {
            let why = planned(&import).expect_err(&name);
            let named = if name.starts_with("chain.") { "backing" } else { "secret" };
            assert!(why.contains("refers to other files") && why.contains(named), "{name}: {why}");
            let (why, read) = folder.copy(&import, &disk);
            assert!(why.contains("refers to other files") && read.is_empty(), "{name}: {why}");
        }
    }
    // A printed script leaves the format to the node.
    let (why, read) = folder
        .copy(&folder.on_node("backing"), &DiskSource { format: "default", unpack: &[], part: None, bytes: None });
    assert!(why.contains("refers to other files") && read.is_empty(), "{why}");
}

#[test]
fn an_image_on_a_node_brings_its_files_if_that_is_allowed() {
    let folder = Folder::new();
    for (name, content) in NAMING.map(|name| (name, "secret")).into_iter().chain([("split.vmdk", "own")]) {
        assert!(planned(&folder.on_node(name)).is_err_and(|why| why.contains("--other-files")), "{name}");
        let import = ImageImport { other_files: true, ..folder.on_node(name) };
        let (why, read) = folder.copy(&import, &planned(&import).expect(name));
        assert!(read == folder.content(content), "{name}: {why}");
    }
}

#[test]
fn an_image_that_is_complete_in_itself_is_read() {
    let folder = Folder::new();
    for format in ["qcow", "qcow2", "qed", "vmdk", "stream"] {
        for name in WRAPPINGS.map(|wrapping| format!("whole-{format}{wrapping}")) {
            let import = folder.uploaded(&name);
            let (why, read) = folder.copy(&import, &planned(&import).expect(&name));
            assert!(read == folder.content("own"), "{name}: {why}");
        }
    }
}

#[test]
fn a_disk_that_is_declared_raw_stays_raw() {
    let folder = Folder::new();
    let import = ImageImport { format: "raw".to_owned(), other_files: true, ..folder.on_node("guest") };
    let (why, read) = folder.copy(&import, &planned(&import).expect("a disk"));
    assert!(why.is_empty() && read == folder.content("guest"), "{why}");
}

#[test]
fn a_block_device_is_raw_unless_the_answers_say_otherwise() {
    let folder = Folder::new();
    // Only root can make a block device.
    let script = crate::pair::image::READ.replace("[ -b \"$file\" ]; }", "true; }");
    let format = |word: &str| {
        let file = File::parse(&run(&Cmd::read_sh(&script, [folder.path("guest").as_str(), word]))).expect("a file");
        (file.disk("guest").expect("a disk").format, file.resembles())
    };
    assert_eq!([format("default"), format("auto")], [("raw", Some("qcow2")), ("qcow2", None)]);
}

#[test]
fn qemu_can_pass_through_the_folders_of_a_copied_disk_and_others_cannot_read_the_disk() {
    use std::os::unix::fs::PermissionsExt as _;
    let folder = Folder::new();
    let import = ImageImport {
        target: folder.path("kvm/web/web-disk0.img"),
        format: "raw".to_owned(),
        ..folder.on_node("guest")
    };
    let (why, _) = folder.copy(&import, &planned(&import).expect("a disk"));
    let mode = |name: &str| std::fs::metadata(folder.path(name)).expect(&why).permissions().mode() & 0o777;
    assert_eq!(["kvm", "kvm/web", "kvm/web/web-disk0.img"].map(mode), [0o755, 0o755, 0o600]);
}
