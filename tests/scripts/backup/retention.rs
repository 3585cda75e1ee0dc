//! What the timer backs up, and what a prune removes.

use std::fs;

use hapair::features::backup::catalog::SavedBackup;
use hapair::features::backup::protocol::RepositoryChoice::First;

use super::node::{Node, OTHER, OWN};

#[test]
fn pruning_keeps_only_whole_backups_and_leaves_other_pairs_alone() {
    let node = Node::with_repository();
    node.save_both(OWN, 9);
    // Two backups were interrupted. Neither displaces a complete backup, and the later one may still get its manifest.
    node.save("office", OWN, "volume", 8, "x");
    node.save_both(OWN, 7);
    node.save("office", OWN, "volume", 6, "x");
    node.save("shop", OTHER, "volume", 50, "x");
    node.save_both(OTHER, 40);
    node.save_both(OTHER, 3);
    node.run("prune").unwrap();
    assert_eq!(node.left([9, 8, 7, 6, 50, 40, 3]), [0, 0, 2, 1, 1, 2, 2]);

    node.use_repository(&format!("RESTIC_REPOSITORY={}/my backups\nRESTIC_PASSWORD=x\n", node.root()));
    node.run("prune").unwrap_err();
    assert!(node.note("backup-prune-failed").starts_with("the repository has another password; "));
}

#[test]
fn nothing_is_removed_while_a_snapshot_can_not_be_read() {
    let node = Node::with_repository();
    node.save_both(OWN, 50);
    node.save_both(OWN, 40);
    let manifest = node
        .snapshots(First)
        .into_iter()
        .rfind(|snapshot| snapshot.is_manifest() && snapshot.tag("run") == Some("40"))
        .unwrap();
    let file = node.path("my backups/snapshots").join(manifest.id);
    fs::rename(&file, node.path("aside")).and_then(|()| fs::write(&file, "not yet synced")).unwrap();
    fs::remove_dir_all(node.path("cache/hapair-backup")).unwrap();
    node.run("prune").unwrap_err();
    fs::rename(node.path("aside"), file).unwrap();
    assert_eq!(node.left([50, 40]), [2, 2]);
}

#[test]
fn backups_of_an_unknown_or_earlier_install_expire_only_once_they_are_adopted() {
    let node = Node::with_repository();
    node.save_both("", 9);
    node.save_both("", 8);
    node.save("office", "", "volume", 7, "x");
    node.save_both(OTHER, 6);
    node.run("prune").unwrap();
    let before = node.ids([9, 8, 7, 6]);
    assert_eq!(before.each_ref().map(Vec::len), [2, 2, 1, 2]);

    for words in ["adopt", "adopt b", "adopt unknown 00000000"] {
        assert!(node.run(words).is_err_and(|why| why.contains("hapair backup list")), "{words}");
    }
    assert_eq!(node.ids([9, 8, 7, 6]), before);
    node.run(&format!("adopt {} {}", before[0][1], &OTHER[..8])).unwrap();
    // The manifest names its volume by this id.
    assert_eq!(node.ids([6])[0][0], before[3][0]);
    node.run("prune").unwrap();
    assert_eq!(node.left([9, 8, 7, 6]), [0, 2, 1, 2]);

    node.run("adopt unknown").unwrap();
    node.save_both(OWN, 5);
    node.run("prune").unwrap();
    assert_eq!(node.left([8, 7, 6, 5]), [0, 0, 0, 2]);
}

#[test]
fn a_backup_that_an_unfinished_restore_names_on_either_node_stays() {
    let node = Node::with_repository();
    let peer = node.peer();
    for days in [4, 3, 2, 1] {
        node.save_both(OWN, days);
    }
    let [first, second] = node.ids([4, 3]);
    node.write("lib/hapair/restore-web", &format!("{} web 1 begun\n", first[1]));
    peer.write("lib/hapair/restore-copy", &format!("{} web 2 begun\n", second[1]));
    node.run("prune").unwrap();
    assert_eq!(node.left([4, 3, 2, 1]), [2, 2, 0, 2]);
    assert!(node.run("adopt unknown").is_err_and(|why| why.contains("a restore has not finished")));

    fs::remove_file(peer.path("lib/hapair/restore-copy")).unwrap();
    node.run("prune").unwrap();
    assert_eq!(node.left([4, 3]), [2, 0]);

    // A backup that expired during the confirmation prompt must not get a restore note, which would keep the VM from
    // starting.
    let script = format!("{}\napply \"$@\"", include_str!("../../../steps/operations/restore_note.sh"))
        .replace("/usr/local/sbin/hapair-backup", &format!("sh {}/program", node.root()))
        .replace("/var/lib/hapair", &node.root())
        .replace("&& sync", "");
    for (id, is_noted) in [(&second[1], false), (&first[1], true)] {
        let note = duct::cmd!("unshare", "-r", "sh", "-c", &script, "sh", "db", format!("{id} web 3 begun"));
        let succeeded = note.stderr_null().unchecked().run().unwrap().status.success();
        assert_eq!((succeeded, node.path("restore-db").exists()), (is_noted, is_noted));
    }
}

#[test]
fn the_timer_follows_each_vms_schedule_and_spares_the_upload_of_a_failed_backup() {
    let node = Node::with_repository();
    let (peer, web) = (node.peer(), fs::read_to_string(node.path("etc/hapair/backup/vms/web")).unwrap());
    for (vm, schedule) in [("hourly", "hourly"), ("excluded", "never")] {
        node.write(&format!("etc/hapair/backup/vms/{vm}"), &format!("{web}schedule {schedule}\n"));
    }
    let ago = |hours: i64| (jiff::Timestamp::now().as_second() - hours * 3600).to_string();
    let vms =
        || SavedBackup::all(&node.snapshots(First)).into_iter().map(|saved| saved.vm).collect::<Vec<_>>().join(" ");
    node.run("due").unwrap();
    assert_eq!(vms(), "hourly web");
    assert!(node.note("backup-kept-web").contains(" 1 ") && !peer.note("backup-done-web").is_empty());

    node.write("lib/hapair/backup-done-hourly", &ago(2));
    node.write("lib/hapair/backup-pruned", &ago(3 * 24));
    peer.write("lib/hapair/backup-failed-big", &format!("{} the line has dropped", ago(1)));
    node.run("due").unwrap();
    assert_eq!(vms(), "hourly web hourly");

    // The prune is overdue, so it runs before the backups.
    node.write("lib/hapair/backup-done-web", &ago(25));
    node.write("lib/hapair/backup-pruned", &ago(8 * 24));
    node.run("due").unwrap();
    assert_eq!(vms(), "web hourly web");
}
