use super::*;
use crate::diagnosis::preflight::samples;
use crate::node::scripted::{fails, succeeds};

#[test]
fn sockets_are_read_from_proc() {
    // From a node with DRBD connected and Corosync running.
    let text = "==> /proc/net/tcp <==\n  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n   0: 00000000:0016 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 11037 1 0000 100 0 0 10 0\n   1: 01004D0A:1E6C 02004D0A:D431 01 00000000:00000000 00:00000000 00000000     0        0 11038 1 0000 100 0 0 10 0\n\n==> /proc/net/udp <==\n  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode ref pointer drops\n  100: 01004D0A:151D 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 18000 2 0000 0\n";
    let used = UsedPorts::parse(text);
    let has: Vec<bool> = ports(&samples::answers(), "corosync").into_iter().map(|port| used.has(port)).collect();
    assert_eq!(has, [true, false, true, false]);
    let ssh = Port { tcp: true, number: 22, whose: SSH };
    assert!(used.has(ssh) && !UsedPorts::default().has(ssh));
    // Within a minute after a measurement on the same ports.
    assert_eq!(UsedPorts::parse(&text.replace("D431 01", "D431 06")).tcp, BTreeSet::from([22]));
}

#[test]
fn ocfs2s_port_is_not_tried_while_a_node_that_has_just_booted_is_silent_there() {
    let booted = [UsedPorts::parse("==> /proc/net/tcp <==\n\n==> /run/hapair-silent <==\n"), UsedPorts::default()];
    for from in At::BOTH {
        let trial = plan_link_test(&samples::answers(), "corosync", &samples::facts(), &booted, from);
        assert!(trial.talk.iter().all(|wish| !wish.contains(":7777")), "{trial:?}");
        assert!(trial.talk.iter().any(|wish| wish.starts_with("tcp:") && wish.ends_with(":7788")), "{trial:?}");
    }
}

#[test]
fn free_ports_are_tried_on_both_links() {
    let (answers, facts) = (samples::answers(), samples::facts());
    let fresh = [UsedPorts::default(), UsedPorts::default()];
    let trial = plan_link_test(&answers, "corosync", &facts, &fresh, At::First);
    assert_eq!(trial.listen, ["tcp:10.77.0.2:7788", "tcp:10.77.0.2:7777", "udp:10.77.0.2:5405", "udp:10.78.0.2:5406"]);
    assert_eq!(
        trial.talk,
        [
            "tcp:10.77.0.1:10.77.0.2:7788",
            "tcp:10.77.0.1:10.77.0.2:7777",
            "udp:10.77.0.1:10.77.0.2:5405",
            "mtu:10.77.0.1:10.77.0.2:5405:9000",
            "mtu:10.77.0.1:10.77.0.2:5405:1500",
            "ssh:10.77.0.1:10.77.0.2:22",
            "udp:10.78.0.1:10.78.0.2:5406",
            "mtu:10.78.0.1:10.78.0.2:5406:1500",
            "echo:10.77.0.1:10.77.0.2:7788",
            "load:10.77.0.1:10.77.0.2:7788:0.5",
            "bye:10.77.0.1:10.77.0.2:7788",
            "hush:10.77.0.1:10.77.0.2:5405",
        ]
    );
    assert_eq!(trial.stop_listener_args()[1..3], ["bye:10.77.0.2:10.77.0.2:7777", "hush:10.77.0.2:10.77.0.2:5405"]);
    let busy = UsedPorts { tcp: [7788, 7777].into(), udp: [5405, 5406].into() };
    let trial = super::plan_link_test(&answers, "corosync", &facts, &[UsedPorts::default(), busy.clone()], At::Second);
    assert_eq!((trial.listen.len(), trial.talk), (0, vec!["ssh:10.77.0.2:10.77.0.1:22".to_owned()]));
    let mut facts = facts;
    facts[0].presence.sshd = vec!["0.0.0.0:2222".to_owned()];
    let trial = super::plan_link_test(&answers, "corosync", &facts, &[UsedPorts::default(), busy], At::Second);
    assert_eq!(trial.talk, ["ssh:10.77.0.2:10.77.0.1:2222"]);
    for node in 0..2 {
        facts[node].has_link_encryption = true;
        let trial = super::plan_link_test(&answers, "corosync", &facts, &Default::default(), At::Second);
        assert!(!trial.listen.is_empty() && trial.listen.iter().all(|it| it.starts_with("udp:")), "{:?}", trial.listen);
    }
}

#[test]
fn kvms_live_migration_has_ports_of_its_own() {
    let (mut answers, facts) = (samples::answers(), samples::facts());
    answers.hypervisor.kind = crate::answers::HypervisorKind::Kvm;
    // Another program's connection may be using one of the ports.
    let busy = UsedPorts { tcp: [7788, 7777, 49153].into(), udp: [5405, 5406].into() };
    let trial = plan_link_test(&answers, "corosync", &facts, &[UsedPorts::default(), busy], At::First);
    assert_eq!((trial.listen.len(), trial.listen[1].as_str()), (63, "tcp:10.77.0.2:49154"));
    assert!(trial.talk[1].starts_with("many:10.77.0.1:10.77.0.2:49152,49154,"), "{:?}", trial.talk);
    assert_eq!(trial.talk[2..], ["bye:10.77.0.1:10.77.0.2:49152"]);
    // A filter that lets only the first port through is reported once, with the first closed port.
    let said = |second: &str| {
        succeeds(format!("many 10.77.0.2 49152 open\nmany 10.77.0.2 49154 {second}\nmany 10.77.0.2 49155 {second}\n"))
    };
    let first =
        |talk: &LinkTestResult| talk.ports.iter().map(|(port, _, how)| (port.number, how.clone())).collect::<Vec<_>>();
    let heard = succeeds("bind tcp 10.77.0.2 49152 ok\n");
    assert_eq!(first(&parse(&[], &heard, &said("silent"))), [(49154, "silent".to_owned())]);
    assert_eq!(first(&parse(&[], &heard, &said("open"))), [(49152, "open".to_owned())]);
}

#[test]
fn each_link_has_a_port_of_its_own() {
    let mut answers = samples::answers();
    let udp = |answers: &Answers, messaging: &str| -> Vec<u16> {
        ports(answers, messaging).iter().filter(|port| !port.tcp).map(|port| port.number).collect()
    };
    assert_eq!((udp(&answers, "corosync"), udp(&answers, "heartbeat")), (vec![5405, 5406], vec![694]));
    let fresh = [UsedPorts::default(), UsedPorts::default()];
    let heartbeat = plan_link_test(&answers, "heartbeat", &samples::facts(), &fresh, At::First);
    assert_eq!(heartbeat.listen[2..], ["udp:10.77.0.2:694", "udp:10.78.0.2:694"]);
    answers.nodes.iter_mut().for_each(|node| node.second_address = None);
    assert_eq!(udp(&answers, "corosync"), [5405]);
}

#[test]
fn the_output_of_both_programs_is_parsed() {
    let ports = ports(&samples::answers(), "corosync");
    let heard = succeeds("bind tcp 10.77.0.2 7788 ok\nbind tcp 10.77.0.2 7777 98\nbind udp 10.77.0.2 5405 ok\n");
    let said = succeeds(
        "tcp 10.77.0.2 7788 open\ntcp 10.77.0.2 7777 refused\nudp 10.77.0.2 5405 silent\nmtu 10.77.0.2 5405 9000 silent\n\
         ssh 10.77.0.2 22 open\necho 10.77.0.2 7788 180\nload 10.77.0.2 7788 0.5 46661632 500000\nbye 10.77.0.2 7788 open\n",
    );
    let talk = parse(&ports, &heard, &said);
    let found: Vec<(u16, &str)> = talk.ports.iter().map(|(port, _, result)| (port.number, result.as_str())).collect();
    assert_eq!(found, [(7788, "open"), (5405, "silent"), (22, "open")]);
    assert_eq!(talk.packets, [(Ipv4Addr::new(10, 77, 0, 2), 9000, "silent".to_owned())]);
    assert_eq!((talk.latency, talk.rate, talk.failed), (Some(180), Some(93_323_264), None));
    let wire = LinkMeasurements([
        LinkTestResult { rate: Some(7), ..LinkTestResult::default() },
        LinkTestResult { rate: Some(5), ..LinkTestResult::default() },
    ]);
    assert_eq!((wire.rate(), LinkMeasurements::default().rate()), (Some(5), None));
}

#[test]
fn without_perl_nothing_is_measured() {
    let talk = parse(&[], &Output::default(), &fails(127, "sh: perl: not found"));
    assert_eq!(talk.failed.as_deref(), Some("perl is not installed"));
    let talk = parse(&[], &fails(2, "syntax error at -e line 3."), &succeeds(""));
    assert_eq!(talk.failed.as_deref(), Some("listen: syntax error at -e line 3."));
}

/// Runs the real program against itself, over this machine's loopback interface.
#[test]
fn the_program_talks_to_itself() {
    use crate::node::{Transport as _, local::Local};
    let perl = |words: &[String]| Cmd::read(["perl".to_owned(), "-e".to_owned(), WIRE.to_owned()].iter().chain(words));
    let node = Local::new();
    let [tcp, udp] = crate::lab::qemu::free_ports().expect("free ports");
    let wishes = [
        format!("tcp:127.0.0.1:127.0.0.1:{tcp}"),
        format!("udp:127.0.0.1:127.0.0.1:{udp}"),
        format!("mtu:127.0.0.1:127.0.0.1:{udp}:9000"),
        format!("many:127.0.0.1:127.0.0.1:{tcp}"),
        format!("echo:127.0.0.1:127.0.0.1:{tcp}"),
        format!("load:127.0.0.1:127.0.0.1:{tcp}:0.2"),
        format!("bye:127.0.0.1:127.0.0.1:{tcp}"),
    ];
    let listen =
        ["listen".to_owned(), "140".to_owned(), format!("tcp:127.0.0.1:{tcp}"), format!("udp:127.0.0.1:{udp}")];
    let ports = [Port { tcp: true, number: tcp, whose: "a" }, Port { tcp: false, number: udp, whose: "b" }];
    // An incomplete result is tried again, as between nodes: a busy machine may not answer for a moment.
    let whole = |talk: &LinkTestResult| talk.all_passed() && talk.latency.is_some() && talk.rate.is_some();
    let mut talk = LinkTestResult::default();
    for _ in 0..10 {
        let (heard, said) = std::thread::scope(|scope| {
            let heard = scope.spawn(|| node.exec(&perl(&listen).timeout(Duration::from_secs(150))));
            let talk = [&["talk".to_owned(), "100".to_owned()][..], &wishes].concat();
            let said = node.exec(&perl(&talk).timeout(Duration::from_secs(150))).expect("an output");
            (heard.join().expect("no panic").expect("an output"), said)
        });
        talk = parse(&ports, &heard, &said);
        if whole(&talk) {
            break;
        }
    }
    assert!(whole(&talk) && talk.ports.len() == 3 && talk.packets.len() == 1, "{talk:?}");
    // Nothing listens any more.
    let many = ["talk".to_owned(), "0".to_owned(), format!("many:127.0.0.1:127.0.0.1:{tcp}")];
    assert_eq!(node.exec(&perl(&many)).expect("an output").text(), format!("many 127.0.0.1 {tcp} refused\n"));
}
