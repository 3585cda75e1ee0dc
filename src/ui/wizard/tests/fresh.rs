//! Machines as Debian's installer leaves them.

use super::*;
use crate::answers::{Answers, StaticAddress};
use crate::pair::facts::disk::Volume;

pub(super) fn installed() -> FakeMachines {
    let mut toys = fake_machines();
    for (facts, cards) in toys.facts.iter_mut().zip([["eno1", "eno2"], ["enp1s0", "enp2s0"]]) {
        for (link, name) in facts.links.iter_mut().zip(cards) {
            (link.name, link.kind) = (name.to_owned(), "ethernet".to_owned());
        }
        (facts.links[0].dhcp, facts.links[0].gateway) = (true, Some([10, 1, 0, 254].into()));
        facts.links[1].addresses.clear();
        facts.disks[0].parts.truncate(1);
        facts.disks[0].gaps.clear();
        facts.identity.host_keys = vec![KEY.to_owned()];
        facts.setup.has_ifupdown = true;
        facts.setup.wanted = [Fix::Sources, Fix::Sleep, Fix::Watchdog].into();
        facts.setup.volume_groups = [("full".to_owned(), 0), (format!("{}-vg", facts.hostname), 300 << 30)].into();
    }
    toys.cables = [vec![Cable { cards: ["eno2", "enp2s0"].map(str::to_owned), others: 0 }]].into();
    toys
}

fn answers(mut toys: FakeMachines, last: &[(&'static str, Act)]) -> (Answers, Draft, ScriptedUser) {
    let logins = [("nodes[0].ssh", Say("root@10.1.0.1")), ("nodes[1].ssh", Say("root@10.1.0.2"))];
    let mut person = script(&[&logins, &IPMI, last]);
    let draft = run("", &mut toys, &mut person).unwrap();
    assert!(person.script.is_empty(), "{:?} in {:?}", person.script, person.asked);
    (draft.resolved().unwrap().answers, draft, person)
}

#[test]
fn leases_a_bare_cable_and_a_volume_group_lead_to_complete_answers() {
    let own = [
        change("Look for a cable"),
        change("Disable suspend"),
        ("@fix:sleep", Say("No")),
        change("Address of left, eno1"),
        ("@lease:0:eno1", Say("another one")),
        ("nodes[0].interfaces", Wrong("10.2.0.10", "not in the network of 10.1.0.1/24")),
        ("nodes[0].interfaces", Wrong("10.1.0.2", "is in use")),
        ("nodes[0].interfaces", Say("10.1.0.10")),
        change("Addresses on the cable"),
        ("@cable_address", Wrong("10.1.0.77/30", "on another interface")),
        change("Device of left"),
        ("nodes[0].device", Wrong("volume group full", "take all of it")),
    ];
    // The first search finds nothing, and only the first change repeats it.
    let mut toys = installed();
    toys.cables.push_front(Vec::new());
    let (answers, _, person) = answers(toys, &own);
    assert!(person.said.iter().any(|text| text.starts_with("No cable connects")));
    let [first, second] = &answers.nodes;
    let cards =
        |all: &[StaticAddress]| all.iter().map(|it| format!("{} {}", it.interface, it.cidr())).collect::<Vec<_>>();
    assert_eq!(cards(&first.interfaces), ["eno1 10.1.0.10/24", "eno2 10.77.0.1/30"]);
    assert_eq!(cards(&second.interfaces), ["enp1s0 10.1.0.2/24", "enp2s0 10.77.0.2/30"]);
    assert_eq!(first.interfaces[0].gateway, Some([10, 1, 0, 254].into()));
    let logins = [&first.ssh, first.initial_ssh.as_ref().unwrap(), &second.ssh].map(ToString::to_string);
    assert_eq!((logins.join(" ").as_str(), &second.initial_ssh), ("root@10.1.0.10 root@10.1.0.1 root@10.1.0.2", &None));
    assert_eq!((first.address, first.second_address), ([10, 77, 0, 1].into(), Some([10, 1, 0, 10].into())));
    assert_eq!(answers.networks[0].on_nodes().map(|it| it.port()), ["eno1", "enp1s0"]);
    assert_eq!((second.volume_group.as_deref(), answers.storage.create), (Some("right-vg"), Create::Rest));
    assert_eq!(answers.fix, [Fix::Sources].into());
}

#[test]
fn the_secrets_of_alerts_and_backups_stay_out_of_the_answers() {
    let last = [
        ("@alerts", Say("webhook")),
        ("alerts.webhook", Wrong("example.org/token", "begin with https://")),
        ("alerts.webhook", Say("https://example.org/token")),
        ("@backup", Say("s3:https://s3.example.org/pair")),
        ("backup.access_key", Say("token-1")),
        ("backup.secret_key", Say("token-2")),
        ("backup.password", Say("token-3")),
    ];
    let (answers, draft, _) = answers(installed(), &last);
    assert!(answers.alerts.is_some() && answers.backup.is_some());
    assert!(!draft.text().contains("token"), "{}", draft.text());
}

#[test]
fn the_secrets_of_backups_are_kept_where_the_passwords_of_the_bmcs_are() {
    let keep = [change("Passwords"), ("@keep", Say("in the answers file"))];
    let last = [("@backup", Say("/srv/b")), ("backup.password", Say("token"))];
    let draft = run("", &mut fake_machines(), &mut script(&[&BOTH, &IPMI, &last, &keep])).unwrap();
    assert!(draft.get("backup.password").as_deref() == Some("token") && draft.files.is_empty());
}

#[test]
fn an_array_is_named_by_its_uuid() {
    let mut toys = fake_machines();
    let by_id = ["md-name-left:0", "md-uuid-1a:2b"].map(str::to_owned).to_vec();
    let (path, kind) = ("/dev/md0".to_owned(), "raid1".to_owned());
    toys.facts[0].volumes = vec![Volume { path, kind, bytes: 1 << 40, by_id, ..Volume::default() }];
    let draft = run("", &mut toys, &mut script(&[&BOTH, &[("nodes[0].device", Say("/dev/md0"))], &IPMI])).unwrap();
    let device = &draft.load().unwrap().answers.nodes[0].device;
    assert_eq!(device, "/dev/disk/by-id/md-uuid-1a:2b");
    assert_eq!(toys.facts[0].device_size(device), Some(("/dev/md0", 1 << 40)));
}

#[test]
fn a_second_cable_is_offered_as_a_bond_and_each_machine_may_have_its_ups() {
    let mut toys = installed();
    let cable = |cards: [&str; 2], others| Cable { cards: cards.map(str::to_owned), others };
    toys.cables =
        [vec![cable(["eno2", "enp2s0"], 0), cable(["eno3", "enp3s0"], 4), cable(["eno4", "enp4s0"], 0)]].into();
    let logins = [("nodes[0].ssh", Say("root@10.1.0.1")), ("nodes[1].ssh", Say("root@10.1.0.2"))];
    let ups = [
        change("UPS"),
        ("@ups", Say("one each")),
        ("@ups:1", Say("from another")),
        ("ups[1].server", Wrong("nas", "NAME@HOST")),
        ("ups[1].server", Say("ups@nas")),
        ("ups[1].user", Say("pair")),
        ("ups[1].password", Say("token")),
    ];
    let mut person = script(&[&logins, &IPMI, &ups]);
    let answers = run("", &mut toys, &mut person).unwrap().resolved().unwrap().answers;
    assert!(person.script.is_empty(), "{:?} in {:?}", person.script, person.asked);
    assert_eq!(answers.bonds[0].members, [["eno2", "eno4"], ["enp2s0", "enp4s0"]]);
    assert_eq!(
        answers.ups.iter().map(|it| (it.feeds, it.cable())).collect::<Vec<_>>(),
        [(Some(0), Some(0)), (Some(1), None)]
    );
}

#[test]
fn a_second_machine_that_comes_later_needs_only_its_name_and_address() {
    let own =
        [("nodes[0].ssh", Say("root@10.1.0.1")), ("nodes[1].ssh", Say("later")), ("nodes[1].address", Say("10.1.0.2"))];
    let mut person = script(&[&own]);
    let draft = run("", &mut fake_machines(), &mut person).unwrap();
    assert!(draft.resolved().unwrap().answers.is_single() && !draft.has("fencing") && !draft.has("nodes[1].device"));

    // When the second machine joins, the wizard asks the remaining questions.
    let mut person = script(&[&[("nodes[1].ssh", Say("root@10.1.0.2"))], &IPMI]);
    let text = draft.text().replace("later: true", "later: false");
    assert_eq!(
        run(&text, &mut fake_machines(), &mut person).unwrap().resolved().unwrap().answers.fencing.method.name(),
        "ipmi"
    );
}
