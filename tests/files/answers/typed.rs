//! Answers as people type them: text that YAML would misread is reported at its position, without revealing any part of
//! a secret.

use std::path::Path;

use hapair::answers::load::{self, Loaded};
use hapair::answers::{Connection, FencingMethod, Problems, Secrets};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;

const FILE: &str = "\
cluster: pair
nodes:
  - name: node1
    ssh: root@192.0.2.1
    address: 10.0.0.1
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3 }
fencing:
  method: ipmi
  node1:
    address: 10.9.0.1
    user: admin
    password: first
  node2: { address: 10.9.0.2, user: admin, password: second }
vms: [{ name: web }]
";

fn read(source: &str) -> Result<Loaded, Problems> {
    load::text(source, Path::new("answers.yaml"), Path::new("/nonexistent"), &|_| None, Secrets::Leave)
}

fn changed(from: &str, to: &str) -> String {
    assert!(FILE.contains(from), "{from}");
    FILE.replacen(from, to, 1)
}

fn passwords(loaded: &Loaded) -> [String; 2] {
    let FencingMethod::Ipmi { nodes } = &loaded.answers.fencing.method else { panic!("not ipmi") };
    nodes.each_ref().map(|bmc| bmc.password.reveal().to_owned())
}

/// The line, column and message of each problem.
fn problems(source: &str) -> Vec<(usize, usize, String)> {
    let problems = read(source).expect_err(source);
    problems.list.iter().map(|problem| (problem.line, problem.column, problem.message.clone())).collect()
}

#[test]
fn the_cause_is_told_at_its_place_and_once() {
    for (from, to, place, words) in [
        ("cluster: pair", "cluster:pair", (1, 1), "space is missing after the colon; write `cluster: ...`"),
        ("cluster: pair", "cluster = pair", (1, 1), "not `=`"),
        ("cluster: pair", "cluster: “pair”", (1, 10), "typographic quotes"),
        ("  - name: node1", "  -name: node1", (3, 3), "space is missing after the dash"),
        ("  - name: node1", "  – name: node1", (3, 3), "begin a list item with `- `"),
        ("  - name: node1", "\u{a0} - name: node1", (3, 1), "no-break space (U+00A0)"),
        ("    address: 10.0.0.1", "    address:\u{a0}10.0.0.1", (5, 13), "no-break space (U+00A0)"),
        ("    address: 10.0.0.1", "    address: 10.0.0.1\u{200b}", (5, 22), "invisible character (U+200B)"),
        ("cluster: pair", "```yaml\ncluster: pair", (1, 1), "delete it"),
        ("nodes:", "\u{feff}nodes:", (2, 1), "invisible character (U+FEFF)"),
        ("name: node2, ", "name:node2, ", (6, 7), "space is missing after the colon"),
        ("  node2: {", "  node2:{", (14, 3), "space is missing after the colon"),
        ("    ssh: root", "\tssh: root", (4, 1), "tab in the indentation"),
        ("address: 10.9.0.1", "address: https://10.9.0.1:8443/login", (11, 14), "write `10.9.0.1`"),
        ("address: 10.0.0.2", "address: 10.0.0.2:7788", (6, 50), "write `10.0.0.2`"),
        ("ssh: root@192.0.2.1", "ssh: ssh -p 2222 root@192.0.2.1", (4, 10), "write `root@192.0.2.1:2222`"),
        (
            "device: /dev/sda3",
            "device: /dev/sda3, create: yes",
            (7, 39),
            "`rest` to use all free space, a size such as 200G",
        ),
        ("device: /dev/sda3", "device: /dev/sda3, sync_rate: 10G", (7, 42), "write 4G"),
        ("[{ name: web }]", "[{ name: web }, { name: web-monitor }]", (15, 30), "a part of the VM web"),
        ("[{ name: web }]", "[{ name: fence-node1 }]", (15, 15), "give the VM another name"),
        (
            "device: /dev/sda3",
            "device: /dev/sda3, resource: with-drbd, layout: ocfs2",
            (7, 41),
            "use another, such as r0",
        ),
        ("password: first", "password: 'first '", (13, 15), "ends with a space"),
        ("password: first", "password: \"fi\\nrst\"", (13, 15), "put the whole secret in single quotes"),
    ] {
        let found = problems(&changed(from, to));
        assert!(
            matches!(&found[..], [(line, column, message)] if (*line, *column) == place && message.contains(words)),
            "{to}: {found:#?}"
        );
    }
}

#[test]
fn every_slip_and_every_other_mistake_is_told_in_one_run() {
    let source = FILE
        .replace("cluster: pair", "cluster:pair")
        .replace("password: first", "password: @first")
        .replace("/dev/sda3", "sda3")
        .replace("name: web", "name: 1web");
    let lines: Vec<usize> = problems(&source).iter().map(|(line, _, _)| *line).collect();
    assert_eq!(lines, [1, 7, 13, 15]);
}

#[test]
fn what_means_one_thing_only_is_taken() {
    let json =
        |source: &str| serde_json::to_value(read(source).unwrap_or_else(|e| panic!("{source}\n{e}")).answers).unwrap();
    let plain = json(FILE);
    for (from, to) in [
        ("cluster: pair", "cluster:\tpair"),
        ("cluster: pair", "cluster: pair\t# ours\t"),
        ("{ name: node2, ssh", "{\tname:\tnode2,\tssh"),
        ("  - name: node1", "  -\tname: node1"),
        ("method: ipmi", "method: IPMI"),
        ("device: /dev/sda3", "device: /dev/sda3, layout: DRBD-per-VM, create: No, sync_rate: Auto, start: Cluster"),
        ("name: web", "name: web, memory: 256 MB, disk: 1g, image: Demo, bridge: None"),
        ("cluster: pair", "cluster: pair\nhypervisor: { kind: KVM, dom0_memory: 1 GiB }"),
        ("cluster: pair", "cluster: pair\npackages: { mirror: None }\ncib: { stickiness: infinity }"),
    ] {
        assert_eq!(json(&changed(from, to)), plain, "{to}");
    }
    assert_eq!(json(&FILE.replace('\n', "\r\n")), plain);
    assert_eq!(
        json(&changed("cluster: pair", "cluster: pair\nplatform: Debian 12 (bookworm)"))["platform"],
        "debian-12"
    );
}

#[test]
fn a_port_is_only_what_was_typed() {
    let port = |login: &str| match read(&changed("root@192.0.2.1", login)).unwrap().answers.nodes[0].ssh.clone() {
        Connection::Ssh { port, .. } => port,
        Connection::Local => panic!("local"),
    };
    assert_eq!((port("root@node"), port("root@node:22"), port("root@node:2222")), (None, Some(22), Some(2222)));
}

#[test]
fn a_secret_that_yaml_cuts_or_changes_is_warned_about() {
    for (typed, read_as, words) in [
        ("first #2024", "first", "a comment follows this secret"),
        ("\"fi\\/rst\"", "fi/rst", "a backslash in double quotes"),
        ("&fi rst", "rst", "as an anchor"),
        ("“first”", "“first”", "typographic quotes"),
    ] {
        let loaded = read(&changed("password: first", &format!("password: {typed}"))).unwrap();
        assert_eq!(passwords(&loaded)[0], read_as);
        assert!(loaded.warnings.len() == 1 && loaded.warnings[0].contains(words), "{typed}: {:?}", loaded.warnings);
        assert!(
            loaded.warnings[0].starts_with("answers.yaml:13:15: fencing.node1.password: "),
            "{:?}",
            loaded.warnings
        );
    }
    for typed in ["'first #2024'", "\"fi\\\\rst\"", "env:BMC # the left one"] {
        let loaded = read(&changed("password: first", &format!("password: {typed}"))).unwrap();
        assert!(loaded.warnings.is_empty(), "{typed}: {:?}", loaded.warnings);
    }
}

#[test]
fn a_login_with_a_password_tells_nothing_of_it() {
    for (from, to) in [
        ("root@192.0.2.1", "root:Watzmann@192.0.2.1"),
        ("address: 10.9.0.1", "address: https://admin:Watzmann@10.9.0.1/"),
        ("user: admin\n", "user: a-very-long-user password=Watzmann\n"),
        ("cluster: pair", "cluster: pair\npassword:Watzmann"),
        ("cluster: pair", "cluster: pair\nbmc: { password:Watzmann }"),
    ] {
        let problems = read(&changed(from, to)).expect_err(to);
        assert!(!format!("{problems}{problems:?}").contains("Watzmann"), "{problems}");
    }
}

/// Unquoted passwords with many characters that are special in YAML. Upper-case words in them make a leak detectable.
fn password() -> impl Strategy<Value = String> {
    let pieces = "!,&,*,|,>,%,@,`,{,},[,],#,?,-,:,\\,',\",=,$,~,.,/, ,: , #,\u{a0},“,”";
    let mut pieces: Vec<&str> = pieces.split(',').collect();
    pieces.extend([",", ", "]);
    let piece = prop_oneof![2 => prop::sample::select(pieces).prop_map(str::to_owned), 3 => "[G-Z]{4}"];
    prop::collection::vec(piece, 1..6).prop_map(|parts| parts.concat())
}

#[test]
fn whatever_a_password_is_it_is_read_as_typed_or_told_without_a_word_of_it() {
    let mut runner = TestRunner::deterministic();
    let mut wrong = Vec::new();
    for number in 0..400 {
        let typed = password().new_tree(&mut runner).unwrap().current();
        // Alternate between block style and flow style.
        let (from, node, line) = [("first", 0, 13), ("second", 1, 14)][number % 2];
        let told = match read(&changed(&format!("password: {from}"), &format!("password: {typed}"))) {
            Ok(loaded) => {
                let as_typed = passwords(&loaded)[node] == typed.trim_matches(' ');
                let quoted = typed.trim_start().starts_with(['\'', '"']);
                if !as_typed && !quoted && loaded.warnings.is_empty() {
                    wrong.push(format!("misread: {typed:?}"));
                }
                loaded.warnings.join("\n")
            }
            Err(problems) => {
                if !problems.list.iter().any(|problem| problem.line == line) {
                    wrong.push(format!("not at its place: {typed:?}\n{problems}"));
                }
                format!("{problems}\n{problems:?}")
            }
        };
        let mut words = typed.split(|c: char| !c.is_ascii_uppercase()).filter(|word| word.len() >= 4);
        if words.any(|word| told.contains(word)) {
            wrong.push(format!("told: {typed:?}\n{told}"));
        }
    }
    wrong.truncate(20);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
