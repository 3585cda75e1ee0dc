use super::*;
use crate::node::Output;
use crate::pair::refusal::RefusalKind;

const DEBIAN: &str = "127.0.0.1\tlocalhost\n127.0.1.1\tnode1.example.org\tnode1\n\n# The following lines are desirable for IPv6 capable hosts\n::1     localhost ip6-localhost ip6-loopback\n";
const DONE: &str = "127.0.0.1\tlocalhost\n10.0.0.1\tnode1\n10.0.0.2\tnode2\n";

fn names() -> HostNames {
    serde_yaml::from_str("{name: node1, address: 10.0.0.1, peer: node2, peer_address: 10.0.0.2}").expect("parses")
}

fn hosts(old: &str) -> String {
    names().hosts(old, None)
}

fn judge(look: &str, hosts: &str) -> (State, Vec<String>) {
    judge_with(look, hosts, "")
}

fn judge_with(look: &str, hosts: &str, owner: &str) -> (State, Vec<String>) {
    let outputs = [look, hosts, owner].map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() });
    let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
    let orders = names().writes(At::First, &seen).expect("orders");
    (
        names().evaluate(At::First, &seen),
        orders.iter().map(|order| order.cmd.argv.get(4).unwrap_or(&order.cmd.argv[0]).clone()).collect(),
    )
}

#[test]
fn debians_own_entry_goes_and_other_names_stay() {
    assert_eq!(
        hosts(DEBIAN),
        "127.0.0.1\tlocalhost\n\n# The following lines are desirable for IPv6 capable hosts\n::1     localhost ip6-localhost ip6-loopback\n10.0.0.1\tnode1.example.org node1\n10.0.0.2\tnode2\n"
    );
    assert_eq!(hosts(&hosts(DEBIAN)), hosts(DEBIAN));
    assert_eq!(hosts("127.0.1.1 node1\n"), "10.0.0.1\tnode1\n10.0.0.2\tnode2\n");
}

#[test]
fn old_addresses_of_the_two_names_are_removed() {
    let old = "192.0.2.7 node2 backup # old\n10.0.0.1 NODE1 storage1\nfe80::1 node2\n10.0.0.3 node20";
    assert_eq!(hosts(old), "192.0.2.7\tbackup  # old\n10.0.0.1 NODE1 storage1\n10.0.0.3 node20\n10.0.0.2\tnode2\n");
    assert_eq!(hosts(""), "10.0.0.1\tnode1\n10.0.0.2\tnode2\n");
    assert_eq!(hosts(DONE), DONE);
}

/// The /etc/hosts that the node's script makes of `old`. `full` is what `hostname -f` prints on the node.
fn written(old: &str, full: &str) -> String {
    use crate::node::Transport as _;
    let node = format!("hostname() {{ echo '{full}'; }}\nuname() {{ echo node1; }}\n");
    let cmd = Cmd::read_sh(&format!("{node}{HOSTS}"), ["node1", "10.0.0.1", "node2", "10.0.0.2"]).stdin(old);
    let output = crate::node::local::Local::new().exec(&cmd).expect("runs");
    assert!(output.ok(), "{}", output.errors());
    output.text()
}

#[test]
fn the_node_writes_what_was_judged() {
    let old = "192.0.2.7 node2 backup # old\n10.0.0.1 NODE1 storage1\nfe80::1 node2\n10.0.0.3 node20\n";
    let full = "192.0.2.1 node1.example.org node1\n192.0.2.2 Node2.example.org node2 mail\n10.0.0.1 node1 storage1\n";
    let loops = "::1 node1 localhost\n0:0::1 node2 #x\n# node1\n127.0.1.1 node1.example.org node1 # own\n";
    for old in [old, "", DONE, DEBIAN, "127.0.1.1 node1\n", full, loops] {
        assert_eq!(written(old, ""), names().hosts(old, None), "{old}");
        assert_eq!(written(old, "node1.example.org"), names().hosts(old, Some("example.org")), "{old}");
    }
    // Whole words only, from every line that points elsewhere.
    assert_eq!(
        written("192.168.0.51 node2.example.org node2\n127.0.1.1 node1-ilo node1\n", ""),
        "192.168.0.51\tnode2.example.org\n127.0.1.1\tnode1-ilo\n10.0.0.1\tnode1\n10.0.0.2\tnode2.example.org node2\n"
    );
    assert_eq!(
        written("127.0.1.1 node1.example.org node1\n", "node1.example.org"),
        "10.0.0.1\tnode1.example.org node1\n10.0.0.2\tnode2\n"
    );
}

#[test]
fn name_file_and_both_addresses_are_all_checked() {
    let look = "uname=node1\ngetent=10.0.0.1        node1\ngetent=10.0.0.2        node2\nnode1\n";
    assert_eq!(judge(look, DONE).0, State::Satisfied);
    let (state, orders) = judge("uname=debian\ngetent=\ngetent=\ndebian\n", DEBIAN);
    let State::Drift(change) = state else { panic!("{state:?}") };
    assert_eq!(change.summary, "rename this node from debian to node1, change /etc/hosts");
    assert!(change.diff.expect("diff").contains("-127.0.1.1\tnode1.example.org\tnode1\n"));
    assert_eq!(orders, ["/etc/hosts", "/etc/hostname", "hostname"]);
    let (state, orders) = judge(&look.replace("\nnode1\n", "\nold\n"), DONE);
    assert_eq!(state, State::drift("write node1 into /etc/hostname"));
    assert_eq!(orders, ["/etc/hostname"]);
}

#[test]
fn a_node_keeps_its_full_name() {
    let with = |old: &str, domain: &str| names().hosts(old, Some(domain));
    // Three cases: the full name comes from a name server; a line with the cluster address exists already; the full
    // name has an address of its own.
    assert_eq!(with("", "example.org"), "10.0.0.1\tnode1.example.org node1\n10.0.0.2\tnode2\n");
    assert_eq!(
        with("127.0.1.1 node1.example.org node1\n10.0.0.1 node1 storage1\n10.0.0.2 node2\n", "example.org"),
        "10.0.0.1\tnode1.example.org node1 storage1\n10.0.0.2 node2\n"
    );
    assert_eq!(
        hosts("192.0.2.1 node1.example.org node1\n192.0.2.2 Node2.example.org node2 mail\n"),
        "192.0.2.1\tnode1.example.org\n192.0.2.2\tNode2.example.org mail\n10.0.0.1\tnode1.example.org node1\n10.0.0.2\tNode2.example.org node2\n"
    );
    // A node that is renamed stays in its domain.
    let look = "uname=srv17\nfull=127.0.1.1 srv17.example.org srv17\ngetent=\ngetent=\nsrv17\n";
    let (State::Drift(change), _) = judge(look, "127.0.1.1 srv17.example.org srv17\n") else { panic!("no drift") };
    assert!(change.diff.expect("diff").contains("+10.0.0.1\tnode1.example.org node1\n"));
    // A pair that has already lost its full names stays as it is: there, `hostname -f` prints node1.
    let look = "uname=node1\nfull=10.0.0.1 node1\ngetent=10.0.0.1 node1\ngetent=10.0.0.2 node2\nnode1\n";
    assert_eq!(judge(look, &format!("127.0.1.1\tnode1.example.org\n{DONE}")).0, State::Satisfied);
    let look = look.replace("full=10.0.0.1 node1", "full=10.0.0.1 node1.example.org node1");
    assert_eq!(judge(&look, &DONE.replace("\tnode1", "\tnode1.example.org node1")).0, State::Satisfied);
}

#[test]
fn cloud_init_is_told_to_leave_the_file_alone() {
    let look = "uname=node1\nfull=10.0.0.1 node1\ngetent=10.0.0.1 node1\ngetent=10.0.0.2 node2\nnode1\n";
    let owner = |file: &str, value: &str| judge_with(look, DONE, &format!("cloud {file} {value}\n"));
    let (state, orders) = owner("/etc/cloud/cloud.cfg.d/50-site.cfg", "true");
    let State::Drift(change) = state else { panic!("{state:?}") };
    assert!(change.summary.contains("manage_etc_hosts in /etc/cloud/cloud.cfg.d/50-site.cfg"), "{}", change.summary);
    assert_eq!(orders, [OVERRIDE_FILE]);
    assert_eq!(owner(OVERRIDE_FILE, "false").0, State::Satisfied);
    // A setting that hapair can't override must not cause drift that never ends.
    assert_eq!(owner("/var/lib/cloud/instance/cloud-config.txt", "true").0, State::Satisfied);
}

/// The real script, on a separate file.
#[test]
fn undo_removes_the_names_with_and_without_a_domain() {
    use crate::node::{Transport as _, local::Local};
    let folder = tempfile::tempdir().expect("a folder");
    let place = |script: &str| script.replace("/etc/", &format!("{}/", folder.path().display()));
    let known = super::super::undoing::UndoFacts::default();
    let undoing = UndoContext { begun: true, cluster_stays: false, known: &known };
    let back = names().undo(At::First, &undoing).pop().expect("the lines");
    let file = folder.path().join("hosts");
    for line in ["10.0.0.1\tnode1", "10.0.0.1\tnode1.example.org node1"] {
        std::fs::write(&file, format!("127.0.0.1\tlocalhost\n{line}\n10.0.0.2\tnode2\n10.0.0.9\tprinter.a printer\n"))
            .expect("written");
        let mut run = back.run.clone();
        run[2] = place(&run[2]).replace("/var/lib/hapair", &folder.path().display().to_string());
        let output = Local::new().exec(&Cmd::write(run)).expect("an output");
        assert!(output.ok(), "{}", output.errors());
        let left = std::fs::read_to_string(&file).expect("read");
        assert_eq!(left, "127.0.0.1\tlocalhost\n10.0.0.9\tprinter.a printer\n");
    }
}

#[test]
fn a_name_that_resolves_elsewhere_is_refused() {
    let look = "uname=node1\ngetent=10.0.0.1 node1\ngetent=203.0.113.9 node2\nnode1\n";
    let (State::Refused(refusal), _) = judge(look, DONE) else { panic!("not refused") };
    assert!(refusal.what.contains("node2 resolves to 203.0.113.9"));
}

#[test]
fn a_node_in_a_cluster_keeps_its_name() {
    let look = "uname=alpha\nruns=corosync\nruns=corosync\nruns=DRBD (minor 0)\ngetent=\ngetent=\nalpha\n";
    let (State::Refused(refusal), _) = judge(look, DONE) else { panic!("not refused") };
    assert_eq!(refusal.kind, RefusalKind::Preflight);
    assert!(refusal.what.contains("runs DRBD (minor 0), corosync under that name"), "{}", refusal.what);
}
