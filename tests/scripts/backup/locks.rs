//! Concurrent jobs, prunes and other pairs on one repository.

use std::fs;
use std::io::Write as _;
use std::process::{Command, Stdio};

use hapair::features::backup::protocol::RepositoryChoice::First;

use super::node::{DISK, MIB, Node, OTHER, OWN, PASSWORD, restic, wait_until};

#[test]
fn no_prune_runs_while_a_restore_reads() {
    let node = Node::with_repository();
    let (peer, disk) = (node.peer(), node.fill(2 * MIB, &[0]));
    node.save_both(OWN, 1);
    node.job("backup", "").unwrap();
    let job = format!("start restore web 1 {}", node.latest(First));
    let gate = "dd bs=1 count=1 status=none; : >begun; until [ -e go ] || [ ! -e begun ]; do sleep 0.1; done; cat";
    let (root, restic) = (node.root(), restic());
    node.stand_in(
        "restic",
        &format!("case $* in *dump*) cd {root}; {restic} \"$@\" | {{ {gate}; }} ;; *) exec {restic} \"$@\" ;; esac"),
    );
    node.write(DISK, "lost");
    let job = node.command(&job).stdin_null().stdout_null().start().unwrap();
    wait_until("the job does not read", || node.path("begun").exists());
    for own in [&node, &peer] {
        assert!(own.run("prune").is_err_and(|why| why.contains("try again later")));
    }
    // Another pair can't ask this node, so it runs into the lock. A lock does not count as a failed prune.
    let other = node.neighbour(OTHER);
    assert!(
        other.run("prune").is_err_and(|why| why.contains("is locked")) && other.note("backup-prune-failed").is_empty()
    );
    node.write("go", "");
    job.wait().unwrap();
    assert!(node.disk() == disk);
    peer.run("prune").unwrap();
    assert_eq!(node.left([1]), [0]);
}

#[test]
fn a_backup_and_a_restore_wait_while_another_pair_has_the_repository_to_itself() {
    let node = Node::with_repository();
    let (other, disk) = (node.neighbour(OTHER), node.fill(2 * MIB, &[0]));
    duct::cmd!("mkfifo", other.path("password")).run().unwrap();
    let waiting = |job: &str| {
        // This locks the repository as a prune does, and then waits for the new password.
        let words = format!("restic key passwd --new-password-file {}/password", other.root());
        let holder = other.command(&words).stdin_null().stdout_null().start().unwrap();
        let mut password = fs::OpenOptions::new().write(true).open(other.path("password")).unwrap();
        node.write("journal", "");
        let job = node.command(job).stdin_null().start().unwrap();
        wait_until("it does not wait", || fs::read_to_string(node.path("journal")).unwrap().contains("waiting: "));
        password.write_all(PASSWORD.as_bytes()).unwrap();
        drop(password);
        holder.wait().and_then(|_| job.wait()).unwrap();
    };
    waiting("start backup web 1");
    node.write(DISK, "lost");
    waiting(&format!("start restore web 2 {}", node.latest(First)));
    assert!(node.disk() == disk);
}

#[test]
fn a_repository_that_takes_no_lock_is_restored_from() {
    let node = Node::with_repository();
    let disk = node.fill(2 * MIB, &[0]);
    node.job("backup", "").unwrap();
    let read_only =
        format!("cd {}; mount --bind -o ro 'my backups' 'my backups' && exec {} \"$@\"", node.root(), restic());
    node.stand_in("restic", &read_only);
    assert!(node.restored(First).unwrap() == disk);
}

#[test]
fn the_live_lock_of_another_pair_with_the_same_host_names_stays() {
    let node = Node::with_repository();
    let other = node.neighbour(OTHER);
    // Don't use a PID namespace, where the process would get a PID that also exists on the pruning node.
    let mut backup = Command::new("unshare");
    backup.args(["-r", "sh"]).arg(other.path("program")).args(["restic", "backup", "-q", "--stdin"]);
    let mut backup = backup.stdin(Stdio::piped()).spawn().unwrap();
    // restic reads its input only once it has the lock.
    backup.stdin.as_mut().unwrap().write_all(&vec![1; 400_000]).unwrap();
    assert!(node.run("prune").is_err_and(|why| why.contains("is locked")));

    // The node whose process has died removes its lock at once.
    backup.kill().and_then(|()| backup.wait()).unwrap();
    other.run("prune").unwrap();
}
