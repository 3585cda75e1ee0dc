//! The memory limits and privileges of a backup's programs.

use hapair::features::backup::protocol::RepositoryChoice::First;
use serde_json::json;

use super::node::Node;

#[test]
fn a_job_gets_memory_by_the_pool_and_outlives_a_program_that_takes_more() {
    let node = Node::new();
    node.configure(&json!({"mount": null, "memory_grows": true}));
    // The program finds the active pools by their devices.
    std::fs::create_dir_all(node.path("dev/mapper/hapair-pool_tdata")).unwrap();
    let dev = node.path("dev").display().to_string();
    let mounts = format!("sh -c ': >{dev}/null && mount --bind /dev/null {dev}/null && mount --rbind {dev} /dev && ");
    let program = std::fs::read_to_string(node.path("program")).unwrap();
    std::fs::write(node.path("program"), program.replacen("sh -c '", &mounts, 1)).unwrap();
    node.stand_in("dmsetup", &format!("echo 0 {} thin-pool 1 10/4096 1/67108864 - rw", 4_u64 << 31));
    node.stand_in("systemd-run", "echo \"$@\" >/var/lib/hapair/unit");
    node.run("start backup web 1").unwrap();
    let unit = node.note("unit");
    assert!(unit.contains("MemoryMax=6144M") && unit.contains("OOMPolicy=continue"), "{unit}");
}

#[test]
fn the_qemu_that_reads_a_guests_files_is_told_to_give_up_roots_rights() {
    // Records the commands sent to guestfish, up to the start of QEMU.
    const GUESTFISH: &str = r#"while read -r line; do
        /usr/bin/printf '%b\n' "$line" >&3
        case $line in get-hv) echo qemu ;; echo*) $line ;; run) exit 1 ;; esac
    done 3>/var/lib/hapair/dialogue"#;
    let node = Node::with_repository();
    node.job("backup", "").unwrap();
    let request = format!("files --path / {}", node.latest(First));
    node.stand_in("restic", "for last; do :; done; mkdir \"$last/ids\"");
    node.stand_in("guestfish", GUESTFISH);
    for (option, prefix) in [("-runas", ""), ("-run-with", "user=")] {
        node.stand_in("qemu", &format!("printf 'usage\\n{option} user\\n'"));
        let (said, dialogue) = (node.run(&request), node.note("dialogue").replace('"', ""));
        let lines = [&format!("config {option} {prefix}2099999999:"), "config -sandbox on", "\nrun\n"];
        assert!(lines.iter().all(|line| dialogue.contains(line)), "{dialogue}{said:?}");
    }
}
