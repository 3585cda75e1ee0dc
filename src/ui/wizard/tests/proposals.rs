//! What is proposed instead of asked, and how the review changes it.

use super::*;
use crate::answers::{Answers, StaticAddress};

/// The number of passwords that ssh and su ask for when the SSH key is installed on a machine.
const PASSWORDS: usize = 2;

pub(super) const SERVICES: [(&str, Act); 4] = [
    ("@alerts", Say("admin@example.org")),
    ("alerts.smtp", Say("smtp://mail.example.org")),
    ("@backup", Say("/mnt/backup")),
    ("backup.password", Say("token")),
];

/// Builds the recommended pair on machines with unknown host keys. Returns the ids of all prompts, with "Install now?".
fn recommended(toys: &mut FakeMachines, user: [&'static str; 2]) -> (Answers, Vec<String>) {
    toys.strange = true;
    let yes = || ("@host_key", Say("Yes"));
    let logins = [("nodes[0].ssh", Say(user[0])), yes(), ("nodes[1].ssh", Say(user[1])), yes()];
    let mut person = script(&[&logins, &IPMI, &SERVICES]);
    let answers = run("", toys, &mut person).unwrap().resolved().unwrap().answers;
    assert_eq!((answers.design(), answers.fencing.method.name()), (Design::RECOMMENDED, "ipmi"));
    assert_eq!(answers.vms[0].interfaces()[0].bridge, answers.networks[0].bridge);
    assert!(answers.alerts.is_some() && answers.backup.is_some() && answers.web.is_some());
    person.asked.extend(std::iter::repeat_n("password".to_owned(), PASSWORDS * toys.copied.len()));
    person.asked.push("@then".to_owned());
    (answers, person.asked)
}

#[test]
fn the_recommended_pair_takes_15_questions_with_ssh_keys() {
    let (_, asked) = recommended(&mut fake_machines(), ["root@a", "root@b"]);
    let expected = "nodes[0].ssh @host_key nodes[1].ssh @host_key nodes[0].device nodes[1].device @bmc fencing.node1.user \
                    fencing.node1.password @second_method @alerts alerts.smtp @backup backup.password @then";
    assert_eq!((asked.join(" ").as_str(), asked.len()), (expected, 15));
}

#[test]
fn the_recommended_pair_takes_19_prompts_on_a_fresh_debian() {
    let mut toys = FakeMachines { lets_in: false, ..fresh::installed() };
    let (answers, asked) = recommended(&mut toys, ["anna@10.1.0.1", "anna@10.1.0.2"]);
    let expected = "nodes[0].ssh @host_key @root_key nodes[1].ssh @host_key @search @bmc fencing.node1.user \
                    fencing.node1.password @second_method @alerts alerts.smtp @backup backup.password \
                    password password password password @then";
    assert_eq!((asked.join(" ").as_str(), asked.len()), (expected, 19));
    let addresses: Vec<String> = answers.nodes[1].interfaces.iter().map(StaticAddress::cidr).collect();
    assert_eq!(addresses, ["10.1.0.2/24", "10.77.0.2/30"]);
    assert_eq!(answers.fix, [Fix::Sources, Fix::Sleep].into());
    let warnings = review::kept_leases(&answers.nodes, &toys.facts);
    assert!(warnings.len() == 2 && warnings[1].starts_with("right keeps its leased address 10.1.0.2"), "{warnings:?}");

    // Interfaces that are up already can be searched without a change.
    let mut toys = fresh::installed();
    for facts in &mut toys.facts {
        facts.links[1].carrier = Some(true);
    }
    assert_eq!(recommended(&mut toys, ["root@10.1.0.1", "root@10.1.0.2"]).1.len(), 13);
}

#[test]
fn an_existing_device_is_never_proposed() {
    let mut toys = fake_machines();
    for facts in &mut toys.facts {
        facts.disks = vec![Disk { name: "sdb".to_owned(), bytes: 1 << 40, ..Disk::default() }];
    }
    let (_, asked) = recommended(&mut toys, ["root@a", "root@b"]);
    assert_eq!(asked[4..6], ["nodes[0].device", "nodes[1].device"]);
}

/// Answers the questions, and then acts in the menu of settings. Returns the questions that this has led to.
fn changed(acts: &[(&'static str, Act)]) -> (Draft, Vec<String>) {
    let mut person = script(&[&BOTH, &IPMI, &SERVICES, acts]);
    let draft = run("", &mut fake_machines(), &mut person).unwrap();
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    let last = person.asked.iter().position(|id| id == "backup.password").unwrap();
    (draft, person.asked.split_off(last + 1))
}

#[test]
fn a_change_keeps_the_other_answers_and_what_depends_on_it_follows() {
    let (draft, asked) = changed(&[
        change("Memory of vm01"),
        ("vms[0].memory", Say("4G")),
        change("Name of node 1"),
        ("nodes[0].name", Say("north")),
        change("Name of the pair"),
        ("cluster", Say("shop")),
        // The default is now the present value.
        change("Name of the pair"),
    ]);
    assert_eq!(asked, ["vms[0].memory", "nodes[0].name", "cluster", "cluster"]);
    let values = ["vms[0].memory", "vms[0].prefer", "fencing.north.password"].map(|key| draft.get(key).unwrap());
    assert_eq!(values, ["4G", "north", "file:shop.north.password"]);
    assert_eq!(draft.files["shop.right.password"].reveal(), "geheim");
    assert!(draft.resolved().is_ok() && draft.files.keys().all(|name| name.starts_with("shop.")));
}

#[test]
fn an_answer_that_a_change_makes_invalid_is_asked_again() {
    let (draft, asked) = changed(&[
        change("Name of VM 1"),
        ("vms[0].name", Say("db")),
        change("Name of node 2"),
        ("nodes[1].name", Say("db")),
        ("vms[0].name", Say("web")),
    ]);
    assert_eq!((asked.len(), draft.get("vms[0].name").as_deref()), (3, Some("web")));
}

#[test]
fn esc_leads_back_to_the_changed_setting_and_then_cancels_the_change() {
    let (unchanged, _) = changed(&[]);
    let (draft, asked) = changed(&[change("Passwords"), ("@keep", Say("environment")), (ENV, Esc), ("@keep", Esc)]);
    assert_eq!((draft.text(), &asked[..]), (unchanged.text(), &["@keep", ENV, "@keep"].map(str::to_owned)[..]));

    // The answers that were kept on the way to a new question are kept after going back from it too.
    let (_, asked) = changed(&[
        change("Name of VM 1"),
        ("vms[0].name", Say("db")),
        change("Name of node 2"),
        ("nodes[1].name", Say("db")),
        ("vms[0].name", Esc),
        ("nodes[1].name", Say("south")),
    ]);
    assert_eq!(asked, ["vms[0].name", "nodes[1].name", "vms[0].name", "nodes[1].name"]);
}

#[test]
fn the_second_bmc_can_get_a_login_of_its_own() {
    let own = [change("BMC login of right"), ("@bmc_login", Say("another")), ("fencing.node2.password", Say("other"))];
    let FencingMethod::Ipmi { nodes } = changed(&own).0.resolved().unwrap().answers.fencing.method else { panic!() };
    assert_eq!([nodes[0].password.reveal(), nodes[1].password.reveal()], ["geheim", "other"]);
}

#[test]
fn consent_to_erase_is_not_kept_for_another_partition() {
    let mut toys = fake_machines();
    let other = DiskPartition { path: "/dev/sda4".to_owned(), number: 4, ..toys.facts[0].disks[0].parts[1].clone() };
    toys.facts[0].disks[0].parts.push(other);
    let first = [("nodes[0].device", Say("sda2")), ("nodes[0].erase /dev/sda2", Say("S1"))];
    let second = [change("Device of left"), ("nodes[0].device", Say("sda4")), ("nodes[0].erase /dev/sda4", CtrlC)];
    assert!(run("", &mut toys, &mut script(&[&BOTH, &first, &IPMI, &second])).unwrap_err().is::<Interrupted>());
}
