//! The wizard at the console of a server that runs the live system.

use super::fakes::CODE;
use super::proposals::SERVICES;
use super::*;
use crate::answers::system::VM_DEVICE;
use crate::answers::{Answers, StaticAddress};

/// Two servers, each with two blank disks, the stick, and two network cards that have only link-local addresses.
fn servers() -> FakeMachines {
    let mut servers = FakeMachines { strange: true, ..fake_machines() };
    for (last, facts) in (1..).zip(&mut servers.facts) {
        let link = |card: u8| Link {
            name: format!("eno{card}"),
            kind: "ethernet".to_owned(),
            carrier: Some(true),
            default_route: card == 1,
            addresses: vec![Address { address: [169, 254, card, last].into(), prefix: 16 }],
            ..Link::default()
        };
        let disk = |name: &str| Disk {
            name: name.to_owned(),
            serial: format!("{name}{last}"),
            bytes: 500 << 30,
            ..Disk::default()
        };
        let stick = Disk { uses: vec!["mounted on /run/hapair-live/medium".to_owned()], ..disk("stick") };
        *facts = Facts {
            is_live: true,
            links: vec![link(1), link(2)],
            disks: vec![stick, disk("a"), disk("b")],
            ..Facts::default()
        };
        facts.setup.has_ifupdown = true;
    }
    servers.cables.push_back(vec![Cable { cards: ["eno2".to_owned(), "eno2".to_owned()], others: 0 }]);
    servers
}

const PASSWORD: [(&str, Act); 4] = [
    ("@root_password", Wrong("short", "at least 8")),
    ("@root_password", Say("long enough")),
    ("system.root_password_hash", Wrong("long enuff", "differ")),
    ("system.root_password_hash", Say("long enough")),
];

fn answer(servers: &mut FakeMachines, first: &[(&'static str, Act)]) -> (Answers, ScriptedUser) {
    let mut person = script(&[first, &PASSWORD, &IPMI, &SERVICES]);
    let answers = run("", servers, &mut person).unwrap().resolved().unwrap().answers;
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    (answers, person)
}

#[test]
fn the_recommended_pair_takes_18_questions_without_dhcp() {
    let first = [
        ("nodes[1].ssh", Say("169.254.1.2")),
        ("@code", Wrong("1234", "16 digits")),
        ("@code", Say(CODE)),
        ("nodes[0].interfaces[0].address", Say("192.0.2.1/24")),
        ("@gateway", Wrong("198.51.100.1", "not another address in the network")),
        ("@gateway", Say("192.0.2.254")),
    ];
    let (answers, person) = answer(&mut servers(), &first);
    // The last question, "Install now?", is not in this list.
    let expected = "nodes[1].ssh @code @lan:0 nodes[0].interfaces[0].address @gateway nodes[0].system_disks nodes[1].system_disks \
                    @root_password system.root_password_hash @bmc fencing.node1.user fencing.node1.password @second_method \
                    @alerts alerts.smtp @backup backup.password";
    assert_eq!((person.asked.join(" ").as_str(), person.asked.len()), (expected, 17));
    let [own, other] = &answers.nodes;
    assert_eq!([own.ssh.to_string(), other.ssh.to_string()], ["local", "root@192.0.2.2"]);
    assert_eq!(other.initial_ssh.as_ref().unwrap().to_string(), "root@169.254.1.2");
    assert_eq!(other.interfaces.iter().map(StaticAddress::cidr).collect::<Vec<_>>(), ["192.0.2.2/24", "10.77.0.2/30"]);
    assert_eq!((other.system_disks.join(" ").as_str(), other.device.as_str()), ("a2 b2", VM_DEVICE));
    assert!(other.host_key.is_some() && other.erase_system_disks.is_empty() && answers.fix.is_empty());
    assert_eq!((answers.networks[0].interface.as_str(), answers.vms.len()), ("eno1", 1));
    let system = answers.system.unwrap();
    assert_eq!(system.name_servers, [std::net::Ipv4Addr::new(192, 0, 2, 254)]);
    assert!(sha_crypt::sha512_check("long enough", system.root_password_hash.unwrap().reveal()).is_ok());
}

#[test]
fn a_wrong_code_the_stick_and_a_disk_with_data_are_named_and_an_offline_pair_downloads_no_vm() {
    let mut servers = servers();
    servers.facts[1].disks[2].table = "gpt".to_owned();
    let first = [
        ("nodes[1].ssh", Say("169.254.1.2")),
        ("@code", Say("1111-1111-1111-1111")),
        ("@code", Say(CODE)),
        ("nodes[0].interfaces[0].address", Say("192.0.2.1/24")),
        ("@gateway", Say("none")),
        ("nodes[0].system_disks", Wrong("stick", "booted from it")),
        ("nodes[1].erase_system_disks b2", Wrong("yes", "not its serial number")),
        ("nodes[1].erase_system_disks b2", Say("b2")),
    ];
    let (answers, person) = answer(&mut servers, &first);
    assert!(person.said.iter().any(|text| text.contains("that is not the code")), "{:?}", person.said);
    assert_eq!(answers.nodes[1].erase_system_disks, ["b2"]);
    assert!(answers.vms.is_empty());
    assert_eq!((answers.networks[0].interface.as_str(), answers.nodes[0].address.octets()), ("eno1", [10, 77, 0, 1]));
}

#[test]
fn leases_become_the_addresses_of_the_new_systems() {
    let mut servers = servers();
    for (last, facts) in (1..).zip(&mut servers.facts) {
        let addresses = vec![Address { address: [192, 0, 2, last].into(), prefix: 24 }];
        facts.links[0] =
            Link { addresses, dhcp: true, gateway: Some([192, 0, 2, 254].into()), ..facts.links[0].clone() };
    }
    let (answers, person) = answer(&mut servers, &[("nodes[1].ssh", Say("192.0.2.2")), ("@code", Say(CODE))]);
    assert_eq!(person.asked.len(), 14, "{:?}", person.asked);
    assert_eq!((&answers.nodes[1].initial_ssh, answers.nodes[1].address.to_string().as_str()), (&None, "10.77.0.2"));
}
