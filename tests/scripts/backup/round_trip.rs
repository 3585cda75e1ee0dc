//! Backups can be restored, and a backup that can't be restored is never reported as successful.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

use hapair::features::backup::protocol::RepositoryChoice::{Copy, First};

use super::node::{DESCRIPTION, DISK, MIB, Node, PASSWORD, restic};

#[test]
fn holes_are_neither_read_nor_written_and_the_manual_restores_without_hapair() {
    let node = Node::with_repository();
    // Put data across a piece boundary, and in the short last piece.
    let disk = node.fill(41 * MIB + 512, &[3 * MIB + 4096, 40 * MIB + 512]);
    let result = node.job("backup", "").unwrap();
    assert!(result.ends_with(&format!(" off\nread {}\n", 3 * MIB + 512)), "{result}");
    assert!(node.restored(First).unwrap() == disk);
    assert!(node.path(DISK).metadata().unwrap().blocks() * 512 < 3 * MIB);
    assert_eq!(fs::read_dir(node.path("shared")).unwrap().count(), 1);

    let page = include_str!("../../../docs/backup-format.md");
    let recipe = page.split("```sh\n").nth(1).unwrap().split("```").next().unwrap();
    let words: Vec<String> = node.latest(First).split(' ').map(str::to_owned).collect();
    let recipe = recipe.replace("restic", &restic()).replace("SNAPSHOT", &words[0]).replace("BYTES", &words[2]);
    let shell = duct::cmd!("sh", "-ec", recipe).dir(node.path("")).env("RESTIC_CACHE_DIR", node.path("cache"));
    shell.env("RESTIC_REPOSITORY", node.path("my backups")).env("RESTIC_PASSWORD", PASSWORD).run().unwrap();
    assert!(fs::read(node.path("disk.img")).unwrap() == disk);

    let empty = node.fill(16 * MIB, &[]);
    assert!(node.job("backup", "").unwrap().ends_with("read 0\n"));
    assert!(node.restored(First).unwrap() == empty);
}

#[test]
fn a_backup_of_format_1_is_restored_from_a_copy_that_restic_has_made() {
    let node = Node::with_repository();
    let (root, disk) = (node.root(), "1 ".repeat(3_000_001));
    node.save("office", "", "volume", 1, &disk);
    let [ids] = node.ids([1]);
    let manifest = format!("hapair-backup 1\ndescription {DESCRIPTION}\nvolume 0 {} {}\nconfig\n", disk.len(), ids[0]);
    node.save("office", "", "backup", 1, &manifest);
    let copy = format!("COPY_RESTIC_REPOSITORY={root}/copy\nCOPY_RESTIC_PASSWORD=x\n");
    let from = format!("COPY_RESTIC_FROM_REPOSITORY={root}/my backups\nCOPY_RESTIC_FROM_PASSWORD={PASSWORD}\n");
    node.use_repository(&format!("RESTIC_REPOSITORY=/gone\n{copy}{from}"));
    node.run("restic_copy init --copy-chunker-params").and_then(|_| node.run("restic_copy copy")).unwrap();
    assert!(node.restored(Copy).unwrap() == disk.as_bytes());

    for (size, why) in [(disk.len() - 1, "larger disk"), (disk.len() + 1, "smaller disk")] {
        let arguments = node.latest(Copy).replace(&format!(" {} ", disk.len()), &format!(" {size} "));
        assert!(node.job("restore", &arguments).is_err_and(|said| said.contains(why)), "{why}");
    }
}

#[test]
fn a_snapshot_that_ends_early_is_no_backup() {
    let node = Node::with_repository();
    node.fill(8 * MIB, &[0, 7 * MIB]);
    node.stand_in(
        "restic",
        &format!("truncate -c -s 5M {}/shared/.backup.web.0; exec {} \"$@\"", node.root(), restic()),
    );
    let said = node.job("backup", "").unwrap_err();
    assert!(
        said.contains("web.0 can't be read at byte") && node.note("backup-failed-web").contains("can't be read"),
        "{said}"
    );
    assert!(node.snapshots(First).iter().all(|snapshot| !snapshot.is_manifest()));
    assert!(!node.path("shared/.backup.web.0").exists() && !node.path("run/hapair-backup/web").exists());
}

#[test]
fn a_damaged_pack_is_named_costs_no_disk_and_is_repaired_as_the_manual_says() {
    let node = Node::with_repository();
    let disk = node.fill(8 * MIB, &[0, 6 * MIB]);
    node.job("backup", "").unwrap();
    let packs = fs::read_dir(node.path("my backups/data"))
        .unwrap()
        .flat_map(|folder| fs::read_dir(folder.unwrap().path()).unwrap());
    let pack = packs.map(|pack| pack.unwrap().path()).max_by_key(|pack| pack.metadata().unwrap().len()).unwrap();
    let mut bytes = fs::read(&pack).unwrap();
    bytes[1000] ^= 1;
    fs::set_permissions(&pack, fs::Permissions::from_mode(0o600)).and_then(|()| fs::write(&pack, bytes)).unwrap();

    let said = node.restored(First).unwrap_err();
    assert!(said.contains("the repository is damaged"), "{said}");
    assert_eq!(node.disk(), b"lost");
    let said = node.run("check --all").unwrap_err();
    assert!(said.contains(&pack.file_name().unwrap().to_str().unwrap()[..8]), "{said}");
    assert!(node.note("backup-damaged").ends_with(" backup.repository\n"));

    fs::remove_file(pack).unwrap();
    node.run("restic rebuild-index").unwrap();
    node.fill(8 * MIB, &[0, 6 * MIB]);
    node.job("backup", "").unwrap();
    node.run("check").unwrap();
    assert_eq!(node.note("backup-damaged"), "");
    assert!(node.restored(First).unwrap() == disk);
}

#[test]
fn a_leftover_on_the_shared_mount_stays_while_the_peer_has_a_job_for_that_vm() {
    let node = Node::new();
    let peer = node.peer();
    peer.write("lib/hapair/job-web", "1 backup\n");
    let unit = peer.path("run/systemd/units/invocation:hapair-backup-job-web.service");
    let stays = |name: &str| {
        node.write(name, "");
        node.write("lib/hapair/scratch-web", &format!("{}/{name}\n", node.root()));
        node.run("clean web").unwrap();
        assert_eq!(node.path(name).exists(), node.path("lib/hapair/scratch-web").exists(), "{name}");
        node.path(name).exists()
    };
    let names = [".backup.web.1", "web.img.restored", ".verify.web.0"];

    std::os::unix::fs::symlink("running", &unit).unwrap();
    assert_eq!(names.map(stays), [true; 3]);
    fs::remove_file(unit).unwrap();
    assert_eq!(names.map(stays), [false; 3]);
    node.stand_in("ssh", "exit 255");
    assert!(!stays(names[0]), "a peer that is down has no job");
}
