//! Assembles the complete CIB of each answers file, and validates it with Pacemaker's own `crm_verify`.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use hapair::answers::ids::{Names, all};
use hapair::answers::load::Secrets as Values;
use hapair::node::{At, Output};
use hapair::pair::fencing::object;
use hapair::plan::action::Action;
use hapair::plan::action::cib::Cib;
use hapair::plan::action::{Act as _, JournalFacts, ProbeOutputs, State};
use hapair::plan::secrets::Secrets;
use hapair::run::setup::{GlobalOptions, Setup};

use crate::parsers::{self, Tree};

/// Every object that the plan loads, by section.
fn sections(setup: &Setup) -> BTreeMap<String, String> {
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
    let mut sections: BTreeMap<String, String> = BTreeMap::new();
    for action in plan.steps.iter().flat_map(|step| &step.actions) {
        let Some(Action::Cib(cib)) = action.any() else { continue };
        let content = cib.content.clone().unwrap();
        if cib.section == "configuration" {
            let document = roxmltree::Document::parse(&content).unwrap();
            for section in document.root_element().children().filter(roxmltree::Node::is_element) {
                let inner: String = section.children().map(|child| &content[child.range()]).collect();
                sections.entry(section.tag_name().name().to_owned()).or_default().push_str(&inner);
            }
        } else {
            sections.entry(cib.section.clone()).or_default().push_str(&content);
        }
    }
    sections
}

pub(crate) fn whole(setup: &Setup) -> String {
    let sections = sections(setup);
    let part = |name: &str| match sections.get(name) {
        Some(inner) => format!("<{name}>{inner}</{name}>\n"),
        None => String::new(),
    };
    let names = [&setup.answers.nodes[0].name, &setup.answers.nodes[1].name];
    let node = |index: usize| format!("<node id=\"{}\" uname=\"{}\"/>", index + 1, names[index]);
    let state = |index: usize| {
        format!(
            "<node_state id=\"{}\" uname=\"{}\" in_ccm=\"true\" crmd=\"online\" join=\"member\" expected=\"member\"/>",
            index + 1,
            names[index]
        )
    };
    format!(
        "<cib validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\" have-quorum=\"1\" dc-uuid=\"1\">\n\
         <configuration>\n<crm_config>{}</crm_config>\n<nodes>{}{}</nodes>\n<resources>{}</resources>\n<constraints>{}</constraints>\n\
         {}{}{}</configuration>\n<status>{}{}</status>\n</cib>\n",
        sections.get("crm_config").map_or("", String::as_str),
        node(0),
        node(1),
        sections.get("resources").map_or("", String::as_str),
        sections.get("constraints").map_or("", String::as_str),
        part("fencing-topology"),
        part("rsc_defaults"),
        part("op_defaults"),
        state(0),
        state(1)
    )
}

/// The ids in a text of XML.
fn ids(text: &str) -> BTreeSet<String> {
    text.split(" id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(str::to_owned).collect()
}

/// Every id that the plan loads must be reserved, so that no VM can be given that name.
#[test]
fn every_id_is_reserved() {
    for example in METHODS.into_iter().chain([
        "examples/kvm",
        "examples/ubuntu-7.10",
        "answers/good/script-start",
        "answers/good/kvm-per-vm",
    ]) {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{example}.yaml"));
        let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
        let heartbeat = setup.answers.platform == "ubuntu-7.10";
        let loaded = if heartbeat {
            let (platform, found) = setup.offline().unwrap();
            let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
            let files = plan
                .files(At::First)
                .into_iter()
                .filter(|file| Path::new(&file.path).extension().is_some_and(|end| end == "xml"));
            files.map(|file| String::from_utf8(file.content).unwrap()).collect()
        } else {
            let guest = include_str!("../../templates/drill/guest.xml.tera").to_owned();
            sections(&setup).into_values().chain([guest]).collect::<String>()
        };
        let answers = &setup.answers;
        let names = Names {
            nodes: answers.nodes.each_ref().map(|node| node.name.as_str()),
            storage: &answers.storage,
            method: &answers.fencing.method,
            vms: &answers.vms,
            heartbeat,
        };
        let (pair, of_vms) = all(&names);
        let known: BTreeSet<String> = pair.into_iter().chain(of_vms.into_iter().flatten()).collect();
        let found = ids(&loaded);
        assert!(found.len() > 15, "{example}: {found:?}");
        assert_eq!(found.difference(&known).collect::<Vec<_>>(), Vec::<&String>::new(), "{example}");
    }
}

/// Heartbeat 2 neither parses nor writes XML escapes, so its CIB contains values verbatim.
#[test]
fn heartbeat_finds_a_password_with_an_apostrophe_again() {
    const FENCING: &str = "fencing: { method: ipmi, node1: { address: 203.0.113.1, user: admin, password: \"it's\" }, \
                           node2: { address: 203.0.113.2, user: admin, password: x } }";
    let folder = tempfile::tempdir().unwrap();
    let answers = folder.path().join("answers.yaml");
    let text = include_str!("../examples/ubuntu-7.10.yaml");
    let ssh = "fencing: { method: ssh, accept_unsafe: ssh }";
    assert!(text.contains(ssh));
    fs::write(&answers, text.replace(ssh, FENCING)).unwrap();
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
    for file in plan.files(At::First).into_iter().filter(|file| file.path.starts_with("/root/cluster/")) {
        fs::write(folder.path().join(file.path.rsplit('/').next().unwrap()), file.content).unwrap();
    }
    let device = fs::read_to_string(folder.path().join("stonith-node1.xml")).unwrap();
    assert!(device.contains("value=\"it's\""), "{device}");
    fs::write(
        folder.path().join("cibadmin"),
        format!("#!/bin/sh\ncat <<'END'\n<resources>{device}</resources>\nEND\n"),
    )
    .unwrap();
    let check = "chmod +x cibadmin && PATH=$PWD:$PATH sh load.sh check resources stonith-node1.xml";
    let (code, said) = parsers::command("sh", &["-c", &format!("cd '{}' && {check}", folder.path().display())]);
    assert_eq!(code, 0, "{said}");
}

/// One example for each fencing method.
const METHODS: [&str; 5] =
    ["examples/tutorial", "examples/everything", "answers/good/sbd", "answers/good/agent", "answers/good/levels"];

#[test]
fn pacemaker_reads_the_whole_cib() {
    let tree = Tree::get();
    for example in METHODS.into_iter().chain(["examples/kvm", "answers/good/kvm-per-vm", "answers/good/witness"]) {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{example}.yaml"));
        let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("cib.xml"), whole(&setup)).unwrap();
        let (code, said) = parsers::command("xmllint", &["--noout", folder.path().join("cib.xml").to_str().unwrap()]);
        assert_eq!(code, 0, "{example}: {said}");
        let (code, said) = tree.run(folder.path(), "any", &[], "crm_verify -VV --xml-file /files/cib.xml");
        assert_eq!(code, 0, "{example}: {said}\n{}", whole(&setup));
    }
}

#[test]
fn the_fencing_that_is_looked_for_is_the_one_that_is_loaded() {
    let mut methods = Vec::new();
    for example in METHODS {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{example}.yaml"));
        let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
        methods.push(setup.answers.fencing.method.name());
        let nodes = setup.answers.nodes.each_ref().map(|node| node.name.as_str());
        let mut wanted = object::ids(&setup.answers.fencing.method, nodes);
        let cib = whole(&setup);
        let cib = &cib[cib.find("<configuration>").unwrap()..cib.find("<status>").unwrap()];
        let mut loaded: Vec<String> = object::objects(cib).unwrap().into_iter().map(|object| object.id).collect();
        wanted.sort();
        loaded.sort();
        assert_eq!(wanted, loaded, "{example}");
        assert!(!wanted.is_empty(), "{example}");
    }
    assert_eq!(methods, ["ipmi", "ssh", "sbd", "agent", "levels"]);
}

/// An answers file's fencing, as the plan loads it.
fn fencing(example: &str) -> Cib {
    let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{example}.yaml"));
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
    let stonith = plan.steps.iter().find(|step| step.step.id == "stonith").unwrap();
    let mut all = stonith.actions.iter().filter_map(|action| match action.any() {
        Some(Action::Cib(cib)) => Some(cib.clone()),
        _ => None,
    });
    all.next().unwrap()
}

#[test]
fn a_bmc_is_asked_at_the_level_of_the_answers() {
    let asked = |example: &str| {
        let cib = fencing(example).content.unwrap();
        (cib.matches("name=\"priv\" value=\"OPERATOR\"").count(), cib.matches("name=\"priv\"").count())
    };
    assert_eq!((asked("answers/good/operator"), asked("examples/tutorial")), ((2, 2), (0, 0)));
}

/// Runs the step's real command with Pacemaker's tools on a file-based CIB.
#[test]
fn who_is_not_root_does_not_get_to_see_the_password_of_a_new_pair() {
    let tree = Tree::get();
    let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/examples/tutorial.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
    let closing = plan.steps.iter().flat_map(|step| &step.actions).find_map(|action| match action.any() {
        Some(Action::Command(command)) if command.run.contains(&"enable-acl".to_owned()) => Some(command.clone()),
        _ => None,
    });
    let closing = closing.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let on = |line: &str| tree.run(folder.path(), "any", &[], &format!("export CIB_file=/files/cib.xml; {line}"));
    let fresh = |cib: &str| fs::write(folder.path().join("cib.xml"), cib).unwrap();
    let run = |argv: &[String]| on(&hapair::node::quote::line(argv));
    let seen_by_others = || on("cibadmin -Q --user nobody").1.contains("name=\"passwd\"");
    // A pair that already has its fencing devices keeps its permissions.
    fresh(&whole(&setup));
    assert_eq!(run(&closing.unless).0, 0);
    assert!(seen_by_others());
    let hash = || hapair::pair::fencing::hash(&on("cibadmin -Q -o configuration").1, "i1").unwrap();
    let before = hash();
    let (code, said) = run(&closing.run);
    assert_eq!(code, 0, "{said}");
    assert!(!seen_by_others() && on("cibadmin -Q").1.contains("name=\"passwd\""));
    // The command does not change the configuration that the fencing test applies to.
    assert_eq!(hash(), before);
    // A new pair has no fencing devices.
    fresh(&whole(&setup).replace("class=\"stonith\"", "class=\"ocf\" provider=\"pacemaker\""));
    assert_eq!(run(&closing.unless).0, 1);
    assert_eq!((run(&closing.run).0, run(&closing.unless).0), (0, 0));
}

/// Switches from a BMC to an agent and back, using the real write commands and cibadmin on a file-based CIB.
#[test]
fn a_device_that_became_another_one_keeps_nothing_of_the_one_before() {
    let tree = Tree::get();
    let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/examples/tutorial.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), whole(&setup)).unwrap();
    let on = |line: &str| tree.run(folder.path(), "any", &[], &format!("export CIB_file=/files/cib.xml; {line}"));
    let look = || {
        let (code, said) = on("cibadmin -Q -o configuration");
        assert_eq!(code, 0, "{said}");
        Output { code, stdout: said.into_bytes(), ..Output::default() }
    };
    let agents = |xml: &str| (xml.matches("external/ipmi").count(), xml.matches("fence_virsh").count());
    for (example, wanted) in [("answers/good/agent", (0, 2)), ("examples/tutorial", (2, 0))] {
        let cib = fencing(example);
        let orders = {
            let seen = [look()];
            let memory = JournalFacts::default();
            let seen = ProbeOutputs { outputs: [&seen, &seen], memory: &memory };
            assert!(matches!(cib.evaluate(At::First, &seen), State::Drift(_)), "{example}");
            cib.writes(At::First, &seen).unwrap()
        };
        assert_eq!(orders.len(), 3, "two devices, and all of it: {example}");
        for order in orders {
            fs::write(folder.path().join("in.xml"), &order.cmd.stdin).unwrap();
            let line = order.cmd.argv.iter().map(|word| format!("\"{word}\"")).collect::<Vec<_>>().join(" ");
            let (code, said) = on(&format!("{line} < /files/in.xml"));
            assert_eq!(code, 0, "{line}: {said}");
            // At every point each node has a fencing device, and fencing is enabled.
            let between = look().text();
            assert_eq!(between.matches("class=\"stonith\"").count(), 2, "{between}");
            assert!(between.contains("name=\"stonith-enabled\" value=\"true\""), "{between}");
        }
        let after = [look()];
        assert_eq!(agents(&after[0].text()), wanted, "{example}");
        let kept = |name: &str| after[0].text().contains(&format!("name=\"{name}\""));
        assert_eq!((kept("passwd"), kept("identity_file")), (wanted.0 > 0, wanted.1 > 0), "{example}");
        let memory = JournalFacts::default();
        let seen = ProbeOutputs { outputs: [&after, &after], memory: &memory };
        assert_eq!(cib.evaluate(At::First, &seen), State::Satisfied, "{example}");
        let (code, said) = on("crm_verify -V --xml-file /files/cib.xml");
        assert_eq!(code, 0, "{said}");
    }
}

#[test]
fn a_survivor_outlives_the_fencing_of_its_peer() {
    for example in ["tutorial", "everything"] {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/examples/{example}.yaml"));
        let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
        let number = |text: &str, before: &str| -> u64 {
            let rest = &text[text.rfind(before).unwrap_or_else(|| panic!("no {before} in {text}")) + before.len()..];
            rest.chars().take_while(char::is_ascii_digit).collect::<String>().parse().unwrap()
        };
        let fencing = number(&sections(&setup)["crm_config"], "name=\"stonith-timeout\" value=\"");
        let (platform, found) = setup.offline().unwrap();
        let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
        for at in At::BOTH {
            let files = plan.files(at);
            let o2cb = files.iter().find(|file| file.path == "/etc/default/o2cb").unwrap();
            // o2hb writes through DRBD, which suspends I/O while the peer is fenced. o2cb(7): the timeout is (threshold
            // - 1) * 2 seconds.
            let patience = (number(&String::from_utf8_lossy(&o2cb.content), "\nO2CB_HEARTBEAT_THRESHOLD=") - 1) * 2;
            // After its own timeout the fence handler assumes that a silent peer is dead, and this node would resume
            // writing.
            let drbd = files.iter().find(|file| file.path == "/etc/drbd.d/fencing.res").unwrap();
            let handler = number(&String::from_utf8_lossy(&drbd.content), " --timeout ");
            assert!(handler > patience, "{example}: the handler gives up after {handler} s, o2cb after {patience} s");
            // After this timeout o2net considers a silent peer disconnected. The peer's disk heartbeat can't be read
            // during fencing. Unless that heartbeat has been declared dead by then, this node is reset when the peer's
            // heartbeat returns.
            let idle = number(&String::from_utf8_lossy(&o2cb.content), "\nO2CB_IDLE_TIMEOUT_MS=") / 1000;
            assert!(
                idle >= fencing + patience,
                "{example}: o2net waits {idle} s, fencing may take {fencing} s and o2cb {patience} s more"
            );
            assert!(patience >= fencing + 30, "{example}: o2cb waits {patience} s, fencing may take {fencing} s");
        }
    }
}

#[test]
fn a_node_that_comes_back_stops_nothing_on_the_other_one() {
    let tree = Tree::get();
    let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/examples/tutorial.yaml");
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let status = include_str!("../cib/returning.xml");
    let cib = whole(&setup);
    let (before, _) = cib.split_once("<status>").unwrap();
    let cib = format!("{before}{}</cib>\n", &status[status.find("<status>").unwrap()..]);
    let stickiness = "name=\"resource-stickiness\" value=\"100\"";
    assert_eq!(cib.matches(stickiness).count(), 3);
    let summary = |cib: &str| {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("cib.xml"), cib).unwrap();
        let (code, said) = tree.run(folder.path(), "any", &[], "crm_simulate -S -x /files/cib.xml");
        assert_eq!(code, 0, "{said}");
        let part = said.split("Transition Summary:").nth(1).unwrap_or_else(|| panic!("{said}"));
        part.split("Executing").next().unwrap().to_owned()
    };
    let now = summary(&cib);
    assert!(
        now.lines().any(|line| line.contains("Start") && line.contains("fs-r0:1") && line.contains("node1")),
        "{now}"
    );
    for word in ["Move", "Stop", "Restart", "Demote"] {
        assert!(!now.contains(word), "{now}");
    }
    // If the file system were as sticky as the VMs, it would be moved away from under them.
    let sticky = summary(&cib.replace(stickiness, "name=\"resource-stickiness\" value=\"INFINITY\""));
    assert!(sticky.lines().any(|line| line.contains("Move") && line.contains("fs-r0:0")), "{sticky}");
}

/// Runs the commands that the steps and the manual recommend. Without a cluster the tools find nothing, but they must
/// accept the options.
#[test]
fn pacemakers_tools_know_the_orders_that_are_told() {
    const TOOLS: [&str; 4] = ["crm_resource ", "crm_standby ", "crm_attribute ", "stonith_admin "];
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let steps = fs::read_dir(root.join("steps")).unwrap().map(|entry| entry.unwrap().path());
    let texts = steps.chain([root.join("docs/troubles.md"), root.join("docs/drill.md")]).filter(|path| path.is_file());
    let mut told = std::collections::BTreeSet::new();
    for path in texts {
        let text = fs::read_to_string(path).unwrap().replace("```", "");
        for code in text.split('`').skip(1).step_by(2) {
            let orders = code.split("&&").flat_map(|part| part.split(['|', ';', '\n'])).map(str::trim);
            told.extend(orders.filter(|order| TOOLS.iter().any(|tool| order.starts_with(tool))).map(str::to_owned));
        }
    }
    assert!(told.len() > 5, "{told:?}");
    let lines: Vec<String> = told.iter().map(|order| format!("echo '> {order}'; {order} </dev/null 2>&1")).collect();
    let folder = tempfile::tempdir().unwrap();
    let (_, said) = Tree::get().run(folder.path(), "any", &[], &lines.join("; "));
    assert_eq!(said.matches("> ").count(), told.len(), "{said}");
    assert!(!said.to_lowercase().contains("option"), "{said}");
}

/// What Pacemaker's scheduler does to the VMs after each event. An event is an option of crm_simulate, or a command
/// that runs before crm_simulate.
fn simulated(vms: &str, events: &[&str]) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let answers = folder.path().join("answers.yaml");
    let pair = "cluster: office\nnodes: [{ name: node1, ssh: root@a, address: 10.0.0.1 }, { name: node2, ssh: root@b, address: 10.0.0.2 }]\n\
                storage: { device: /dev/sda3, layout: drbd-per-vm }\nhypervisor: { kind: kvm }\nfencing: { method: ssh, accept_unsafe: ssh }\n";
    fs::write(&answers, format!("{pair}vms: [{vms}]\n")).unwrap();
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.plan(&platform, &found, &Secrets::placeholders()).unwrap();
    let order = plan.step("order").unwrap().actions[0].any().unwrap().by_hand(At::First).unwrap().orders.remove(0);
    fs::write(folder.path().join("order.xml"), order.cmd.stdin).unwrap();
    fs::write(folder.path().join("cib.xml"), whole(&setup)).unwrap();
    let run = |line: &str| {
        let (code, said) = Tree::get().run(
            folder.path(),
            "node1",
            &[],
            &format!("export CIB_file=/files/cib.xml CIB_shadow_dir=/tmp; {line}"),
        );
        assert!(code == 0 && !said.contains("Transition failed"), "{line}: {said}");
        said
    };
    run("cibadmin -M -c -o constraints --xml-file /files/order.xml");
    let event = |event: &&str| {
        let (before, option) = if event.starts_with("--") { ("true", *event) } else { (*event, "") };
        let said = run(&format!(
            "{before} && crm_simulate -x /files/cib.xml --simulate {option} --save-output /tmp/new && cp /tmp/new /files/cib.xml"
        ));
        let actions = said.lines().filter_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["*", "Resource", "action:", vm, task @ ("start" | "stop" | "migrate_to"), ..]
                if setup.answers.vm(vm).is_some() =>
            {
                Some(format!("{task}:{vm}"))
            }
            _ => None,
        });
        actions.collect::<Vec<_>>().join(" ")
    };
    events.iter().map(event).collect()
}

#[test]
fn the_order_holds_at_start_takeover_and_shutdown_and_restarts_nothing() {
    let vms = "{ name: test, prefer: node1 }, { name: web, after: [db], priority: 5, prefer: node2 }, \
               { name: db, prefer: node1 }, { name: dns, priority: 9, prefer: node1 }";
    let [started, taken_over, stopped] =
        &simulated(vms, &["true", "--node-fail node1", "crm_attribute --name stop-all-resources --update true"])[..]
    else {
        panic!("not three results")
    };
    assert_eq!(started, "start:dns start:db start:web start:test");
    assert_eq!(taken_over, "start:dns start:db start:test");
    assert_eq!(stopped, "stop:test stop:web stop:db stop:dns");
    let drained =
        simulated(vms, &["true", "crm_attribute --node node1 --name standby --lifetime forever --update on"]).remove(1);
    assert!(
        drained.matches("migrate_to").count() == 3 && !drained.contains("start") && !drained.contains("web"),
        "{drained}"
    );
}
