//! The wizard with a scripted user and scripted machines.
#![allow(clippy::unwrap_used)]

mod design;
mod fakes;
mod fresh;
mod live;
mod logins;
mod proposals;

use std::collections::VecDeque;
use std::path::PathBuf;

use self::fakes::{FakeMachines, KEY, PUBLIC, fake_machines};
use super::asker::Interrupted;
use super::question::{ChoiceEffect, Values};
use super::*;
use crate::answers::{Create, FencingMethod, Layout, Timing, load};
use crate::node::Output;
use crate::node::host_key::HostKey;
use crate::pair::facts::disk::{Content, Disk, DiskPartition, Gap};
use crate::pair::facts::link::{Address, Link};
use crate::pair::network::cable::Cable;
use crate::ui::report::style::Style;

/// What the scripted user does at a question.
#[derive(Debug, Clone)]
enum Act {
    /// Types this, or selects the choice whose label contains it.
    Say(&'static str),
    /// Enter.
    Enter,
    /// Esc.
    Esc,
    /// Ctrl-C.
    CtrlC,
    /// Types this, which must be refused with a message that contains the second text.
    Wrong(&'static str, &'static str),
}

/// The answer to a question that the script does not cover: Enter, but no alerts, no backups and no witness.
fn usual(id: &str) -> Act {
    match id {
        "@alerts" | "@backup" => Say("none"),
        "@second_method" => Say("accept"),
        _ => Enter,
    }
}

/// A scripted user, who gives the scripted answer to a question with a matching id, and the [`usual`] answer otherwise.
struct ScriptedUser {
    script: VecDeque<(&'static str, Act)>,
    asked: Vec<String>,
    /// The asked questions at which Enter alone is no answer.
    without_default: Vec<String>,
    said: Vec<String>,
}

impl ScriptedUser {
    fn new(script: &[(&'static str, Act)]) -> Self {
        Self {
            script: script.iter().cloned().collect(),
            asked: Vec::new(),
            without_default: Vec::new(),
            said: Vec::new(),
        }
    }

    fn answer(question: &Question, typed: Option<&str>) -> Result<(String, Values), String> {
        let input = typed.map(str::to_owned).or_else(|| question.default_input());
        let input = input.unwrap_or_else(|| panic!("{} has no default", question.id));
        match &question.kind {
            Kind::Choose { choices, .. } => {
                let choice = choices.iter().find(|choice| choice.label.contains(&input));
                let choice = choice.unwrap_or_else(|| panic!("no {input} among {choices:?}"));
                match &choice.take {
                    ChoiceEffect::Values(values) => Ok((choice.label.clone(), values.clone())),
                    ChoiceEffect::Disabled(why) => Err(why.clone()),
                }
            }
            Kind::Text { check, .. } | Kind::Secret { check } => check(&input).map(|values| (input, values)),
        }
    }
}

impl Asker for ScriptedUser {
    fn ask(&mut self, question: &Question, judge: &dyn Fn(&Values) -> Result<(), String>) -> anyhow::Result<Reply> {
        self.asked.extend(Some(question.id.clone()).filter(|id| id != "@setting"));
        self.without_default.extend(question.default_input().is_none().then(|| question.id.clone()));
        assert!(!question.why.is_empty(), "{} has no reason", question.id);
        loop {
            let act = match self.script.front() {
                Some((id, _)) if *id == question.id => self.script.pop_front().unwrap().1,
                _ => usual(&question.id),
            };
            let given = match act {
                Act::Esc => return Ok(Reply::Back),
                Act::CtrlC => return Err(Interrupted.into()),
                Act::Say(word) | Act::Wrong(word, _) => Self::answer(question, Some(word)),
                Act::Enter => Self::answer(question, None),
            };
            match (given.and_then(|answer| judge(&answer.1).map(|()| answer)), act) {
                (Ok(_), Act::Wrong(word, _)) => panic!("{word} was taken at {}", question.id),
                (Ok((input, values)), _) => return Ok(Reply::Answer { input, values }),
                (Err(why), Act::Wrong(_, part)) => assert!(why.contains(part), "{}: {why}", question.id),
                (Err(why), act) => panic!("{} {act:?}: {why}", question.id),
            }
        }
    }

    fn print(&mut self, _: Tone, text: &str) {
        self.said.push(text.to_owned());
    }

    fn show(&mut self, lines: &[String]) {
        self.said.extend_from_slice(lines);
    }

    fn busy(&mut self, _: &str, work: &mut dyn FnMut() -> anyhow::Result<()>) -> anyhow::Result<()> {
        work()
    }

    fn page(&self) -> (usize, Style) {
        (80, Style { colour: false, unicode: false })
    }
}

/// Runs the wizard, with the menu of settings at its end, and returns the draft.
fn run(text: &str, toys: &mut FakeMachines, person: &mut ScriptedUser) -> anyhow::Result<Draft> {
    let catalog = Catalog::load(None).unwrap();
    let mut wizard = Wizard::new(person, toys, &catalog, false, Draft::new(text, PathBuf::from("/nowhere")));
    wizard.ask()?;
    while wizard.choose_setting()? {
        wizard.ask()?;
    }
    Ok(wizard.draft)
}

use Act::{CtrlC, Enter, Esc, Say, Wrong};

const BOTH: [(&str, Act); 2] = [("nodes[0].ssh", Say("root@a")), ("nodes[1].ssh", Say("root@b"))];
const IPMI: [(&str, Act); 3] = [
    ("@bmc", Say("10.9.0.1 10.9.0.2")),
    ("fencing.node1.user", Say("admin")),
    ("fencing.node1.password", Say("geheim")),
];
const NO_BMC: (&str, Act) = ("@bmc", Say("none"));
/// The question for the environment variable with the BMCs' password.
const ENV: &str = "env of fencing.node1.password";

/// Selects a setting in the review's menu.
fn change(title: &'static str) -> (&'static str, Act) {
    ("@setting", Say(title))
}

fn script(parts: &[&[(&'static str, Act)]]) -> ScriptedUser {
    ScriptedUser::new(&parts.concat())
}

#[test]
fn few_questions_lead_to_answers_that_the_loader_accepts() {
    let mut person = script(&[&BOTH, &IPMI]);
    let mut toys = fake_machines();
    let draft = run("", &mut toys, &mut person).unwrap();
    let answers = draft.load().unwrap().answers;
    assert_eq!((answers.nodes[0].name.as_str(), answers.nodes[1].name.as_str()), ("left", "right"));
    // The dedicated network is the first link; the other network is the second link.
    assert_eq!(answers.nodes[0].address.to_string(), "10.2.0.1");
    assert_eq!(answers.nodes[1].second_address.unwrap().to_string(), "10.1.0.2");
    assert_eq!((answers.nodes[0].device.as_str(), answers.storage.create), ("/dev/sda3", Create::Rest));
    assert!(matches!(answers.fencing.method, FencingMethod::Ipmi { .. }));
    assert_eq!(answers.vms.len(), 1);
    assert_eq!(toys.surveys, 1);
    assert!(!draft.text().contains("geheim") && draft.text().contains("file:pair.left.password"), "{}", draft.text());
    assert_eq!(draft.files["pair.left.password"].reveal(), "geheim");
    // Before the file is written, the BMC must be tested with the password itself, not with the file's name.
    let FencingMethod::Ipmi { nodes } = draft.resolved().unwrap().answers.fencing.method else { panic!() };
    assert_eq!(nodes[0].password.reveal(), "geheim");
    assert_eq!(answers.storage.layout, Layout::DrbdPerVm);
    assert_eq!(answers.timing, Timing::Fast);
}

#[test]
fn the_wizard_proposes_watchdogs_after_the_bmcs_and_going_without_takes_a_word() {
    let second = [
        ("@second_method", Wrong("none", "or the word accept")),
        ("@second_method", Say("root@nobody")),
        ("@second_method", Say("root@nas:2222")),
    ];
    let draft = run("", &mut fake_machines(), &mut script(&[&BOTH, &IPMI, &second])).unwrap();
    let answers = draft.resolved().unwrap().answers;
    let [FencingMethod::Ipmi { nodes }, FencingMethod::Watchdog { .. }] = answers.fencing.method.individual_methods()
    else {
        panic!("{}", draft.text())
    };
    assert_eq!((nodes[1].password.reveal(), answers.witness.unwrap().address.as_str()), ("geheim", "nas"));
}

#[test]
fn machines_without_a_bmc_get_a_witness_and_xen_is_patient() {
    let witness = [
        NO_BMC,
        ("fencing.method", Say("no BMC")),
        ("witness.ssh", Say("root@nobody")),
        ("witness.ssh", Say("root@third")),
        change("Hypervisor"),
        ("hypervisor.kind", Say("Xen")),
    ];
    let mut person = script(&[&BOTH, &witness]);
    let answers = run("", &mut fake_machines(), &mut person).unwrap().load().unwrap().answers;
    assert_eq!((answers.fencing.method.watchdog(), answers.timing), (Some("/dev/watchdog"), Timing::Patient));
    assert_eq!(answers.witness.unwrap().address, "third");
}

#[test]
fn the_proposals_lead_to_a_bridge_and_a_vm_to_log_in_to() {
    let login = [
        change("Image of vm01"),
        ("vms[0].from", Wrong("/no/such/image", "there is no file")),
        ("vms[0].from", Say("https://example.org/cloud.img")),
        ("vms[0].sha256", Wrong("abc", "not a SHA-256")),
        change("SSH key for vm01"),
        ("vms[0].cloud_init.ssh_keys", Wrong("-----BEGIN OPENSSH PRIVATE KEY-----", "a private key")),
        ("vms[0].cloud_init.ssh_keys", Say(PUBLIC)),
        change("Address of vm01"),
        ("vms[0].cloud_init.address", Wrong("10.1.0.2/24", "one of the two machines")),
        ("vms[0].cloud_init.address", Say("10.1.0.50/24")),
        change("Gateway of vm01"),
        ("vms[0].cloud_init.gateway", Wrong("10.7.0.1", "in the network of")),
    ];
    let (mut person, mut toys) = (script(&[&BOTH, &IPMI, &login]), fake_machines());
    toys.facts[0].links[0].gateway = Some([10, 1, 0, 254].into());
    let answers = run("", &mut toys, &mut person).unwrap().load().unwrap().answers;
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    assert_eq!((answers.networks[0].port().as_str(), answers.vms[0].interfaces()[0].bridge.as_str()), ("eth0", "br0"));
    let cloud = answers.vms[0].provisioning.cloud_init.as_ref().unwrap();
    assert_eq!((cloud.ssh_keys[0].as_str(), cloud.gateway), (PUBLIC, toys.facts[0].links[0].gateway));
    // An interface with DHCP is not proposed, nor is the cluster's own link in its place.
    toys.facts[1].links[0].dhcp = true;
    assert!(run("", &mut toys, &mut script(&[&BOTH, &IPMI])).unwrap().load().unwrap().answers.networks.is_empty());
}

#[test]
fn ctrl_c_and_esc_work_at_every_question() {
    let mut whole = script(&[&BOTH, &IPMI]);
    let expected = run("", &mut fake_machines(), &mut whole).unwrap().text().to_owned();
    for id in whole.asked.clone() {
        let id: &'static str = id.leak();
        let answer = |script: &[(&'static str, Act)]| -> VecDeque<(&'static str, Act)> {
            let mut all = Vec::new();
            for question in &whole.asked {
                let question: &'static str = question.clone().leak();
                let given = BOTH.iter().chain(&IPMI).find(|(known, _)| *known == question);
                if question == id && !all.iter().any(|(known, _)| *known == id) {
                    all.extend_from_slice(script);
                    if script.iter().any(|(_, act)| matches!(act, CtrlC)) {
                        break;
                    }
                    // The previous question is asked again.
                    if let Some((before, act)) = all.iter().rev().find(|(known, _)| *known != id).cloned() {
                        all.push((before, act));
                    }
                }
                all.push((question, given.map_or(usual(question), |(_, act)| act.clone())));
            }
            all.into()
        };
        let mut person = ScriptedUser::new(&[]);
        person.script = answer(&[(id, CtrlC)]);
        let error = run("", &mut fake_machines(), &mut person).unwrap_err();
        assert!(error.is::<Interrupted>(), "{id}");
        let mut person = ScriptedUser::new(&[]);
        person.script = answer(&[(id, Esc)]);
        assert_eq!(run("", &mut fake_machines(), &mut person).unwrap().text(), expected, "back at {id}");
    }
}

#[test]
fn wrong_answers_are_refused_at_their_question() {
    let wrong: &[(&'static str, Act)] = &[
        ("nodes[0].ssh", Wrong("a", "has no user")),
        ("nodes[0].ssh", Say("root@a")),
        ("nodes[1].ssh", Wrong("root@a", "same machine as the first")),
        ("nodes[1].ssh", Say("root@b")),
        ("nodes[0].device", Wrong("sda1", "mounted on /")),
        ("nodes[0].device", Say("sda2")),
        ("nodes[0].erase /dev/sda2", Wrong("yes", "does not name this disk; it is S1")),
        ("nodes[0].erase /dev/sda2", Say("S1")),
        ("nodes[1].device", Say("free space")),
        ("@bmc", Wrong("a b c", "Type two addresses")),
        NO_BMC,
        ("fencing.method", Say("SSH")),
        ("fencing.accept_unsafe", Wrong("ok", "Type the word unsafe")),
        ("fencing.accept_unsafe", Say("unsafe")),
        ("@alerts", Wrong("https://example.org/token", "is a secret")),
        ("@alerts", Wrong("no", "")),
        ("@backup", Wrong("no", "")),
        change("Name of the pair"),
        ("cluster", Wrong("My Pair", "not a cluster name")),
        change("Size of the partition"),
        ("storage.create", Wrong("10X", "no unit")),
        ("storage.create", Say("200G")),
        change("Name of VM 1"),
        ("vms[0].name", Wrong("left", "name of a node")),
        ("vms[0].name", Say("web")),
        change("Source of web"),
        ("vms[0].image", Say("existing guest")),
        ("vms[0].from", Wrong("images/x", "does not say where the file is")),
        ("vms[0].from", Say("left:/srv/x.img")),
        change("Memory"),
        ("vms[0].memory", Wrong("1", "has no unit")),
        change("Virtual CPUs"),
        ("vms[0].vcpus", Wrong("0", "not a number of CPUs")),
    ];
    let mut person = ScriptedUser::new(wrong);
    let draft = run("", &mut fake_machines(), &mut person).unwrap();
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    let answers = draft.load().unwrap().answers;
    assert_eq!(answers.nodes[0].erase.as_deref(), Some("S1"));
    assert_eq!(answers.storage.create, Create::Bytes(200 << 30));
}

#[test]
fn strangers_are_shown_and_the_question_stays_when_they_are_refused() {
    let mut unknown = fake_machines();
    unknown.strange = true;
    let [left, right] = BOTH;
    let yes = || ("@host_key", Say("Yes"));
    let mut person = script(&[&[left, yes(), right, yes()], &IPMI]);
    let draft = run("", &mut unknown, &mut person).unwrap();
    assert!(person.said.iter().any(|text| text.contains(KEY)));
    assert_eq!(draft.get("nodes[1].host_key").as_deref(), Some(KEY));
    // Only one of several host keys is shown, and only the shown key is trusted.
    assert_eq!(unknown.kept, [KEY, KEY]);
    assert!(!person.said.iter().any(|text| text.contains("SHA256:other")), "{:?}", person.said);
    // Enter alone means no, and so does Esc.
    for no in [Enter, Esc, Say("No")] {
        let mut person =
            ScriptedUser::new(&[("nodes[0].ssh", Say("root@a")), ("@host_key", no), ("nodes[0].ssh", CtrlC)]);
        assert!(run("", &mut unknown, &mut person).unwrap_err().is::<Interrupted>());
        assert_eq!(person.asked, ["nodes[0].ssh", "@host_key", "nodes[0].ssh"]);
        assert!(person.said.iter().any(|text| text.contains("was not accepted; nothing was sent")));
    }
}

#[test]
fn a_machine_without_hardware_virtualization_is_offered_emulation() {
    let mut machines = fake_machines();
    machines.facts[1].cpu.flags.insert("sse2".to_owned());
    let mut person = script(&[&BOTH, &IPMI, &[("hypervisor.kind", Say("Emulation"))]]);
    assert_eq!(run("", &mut machines, &mut person).unwrap().get("hypervisor.accelerator").as_deref(), Some("tcg"));
}

#[test]
fn a_secret_is_never_typed_where_it_is_visible() {
    let agent: &[(&'static str, Act)] = &[
        NO_BMC,
        ("fencing.method", Say("a fence agent")),
        ("fencing.agent", Wrong("apc", "fence_")),
        ("fencing.agent", Say("fence_apc_snmp")),
        ("fencing.node1", Wrong("ip", "is not a parameter")),
        ("fencing.node1", Wrong("ip=10.9.0.1 passwd=geheim", "What you type here is visible")),
        ("fencing.node1", Wrong("ip=10.9.0.1 psk=geheim", "psk may be a secret")),
        ("fencing.node1", Say("ip=10.9.0.1 plug=1 passwd=env:NAME")),
        ("fencing.node2", Say("ip=10.9.0.1 plug=2 passwd=file:/x ssh_key_file=/root/key")),
    ];
    let mut person = script(&[&BOTH, agent]);
    let draft = run("", &mut fake_machines(), &mut person).unwrap();
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    assert_eq!(draft.get("fencing.left.passwd").as_deref(), Some("env:NAME"));
    assert_eq!(draft.get("fencing.right.ssh_key_file").as_deref(), Some("/root/key"));

    let env = [
        change("Passwords"),
        ("@keep", Say("environment")),
        (ENV, Wrong("HAPAIR_NO_SUCH_NAME", "is not set here")),
        (ENV, Say("PATH")),
    ];
    let mut person = script(&[&BOTH, &IPMI, &env]);
    let draft = run("", &mut fake_machines(), &mut person).unwrap();
    assert!(person.script.is_empty(), "not reached: {:?}", person.script);
    assert_eq!(draft.get("fencing.right.password").as_deref(), Some("env:PATH"));
    assert!(draft.files.is_empty());
}
