//! Tests of the questions about layout and hypervisor, and of the questions for an incomplete answers file.

use super::*;

#[test]
fn a_half_written_file_is_only_asked_about_what_is_missing() {
    let half = "# ours\ncluster: web\nnodes:\n  - { name: a, ssh: root@a, address: 10.2.0.1 } # first\n  \
                - { ssh: root@b, address: 10.2.0.2 }\nstorage: { device: /dev/sda3 }\nvms: []\n";
    let mut person =
        ScriptedUser::new(&[NO_BMC, ("fencing.method", Say("SSH")), ("fencing.accept_unsafe", Say("unsafe"))]);
    let draft = run(half, &mut fake_machines(), &mut person).unwrap();
    assert_eq!(person.asked, ["@bmc", "fencing.method", "fencing.accept_unsafe", "@alerts", "@backup"]);
    assert!(draft.text().starts_with(&half[..40]) && draft.text().contains("# first"), "{}", draft.text());
    let complete = include_str!("../../../../tests/examples/tutorial.yaml");
    let mut person = ScriptedUser::new(&[]);
    assert_eq!(run(complete, &mut fake_machines(), &mut person).unwrap().text(), complete);
    assert!(person.asked.is_empty());
    load::text(draft.text(), "x".as_ref(), "/".as_ref(), &|_| None, load::Secrets::Leave).unwrap();
}

#[test]
fn a_kernel_with_another_drbd_gets_one_mirror_for_all() {
    let mut other = fake_machines();
    other.facts[1].kernel.drbd = Some("9.2.13".to_owned());
    let script = [("storage.layout", Wrong("for each VM", "there is 9.2.13")), ("storage.layout", Say("OCFS2"))];
    let mut person = self::script(&[&BOTH, &script, &IPMI]);
    let draft = run("", &mut other, &mut person).unwrap();
    assert_eq!(draft.load().unwrap().answers.storage.layout, Layout::Ocfs2);
}

const HALF: &str = "cluster: web\nnodes:\n  - { name: a, ssh: root@a, address: 10.2.0.1, device: /dev/sda3 }\n  \
                    - { name: b, ssh: root@b, address: 10.2.0.2, device: /dev/sda3 }\n\
                    fencing: { method: ssh, accept_unsafe: ssh }\nvms: []\n";

fn design(text: &str, installed: Option<Design>, person: &mut ScriptedUser) -> Design {
    run(text, &mut FakeMachines { design: installed, ..fake_machines() }, person)
        .unwrap()
        .load()
        .unwrap()
        .answers
        .design()
}

#[test]
fn the_tutorials_design_is_one_choice() {
    let mut person = script(&[&BOTH, &IPMI, &[change("Storage layout"), ("storage.layout", Say("tutorial"))]]);
    assert_eq!(design("", None, &mut person), Design::TUTORIAL);
    assert!(!person.asked.contains(&"hypervisor.kind".to_owned()));
    assert_eq!(design("", Some(Design::TUTORIAL), &mut script(&[&BOTH, &IPMI])), Design::TUTORIAL);
}

#[test]
fn a_file_is_proposed_the_design_that_fits_its_keys() {
    assert_eq!(design(HALF, None, &mut ScriptedUser::new(&[])), Design::RECOMMENDED);
    let text = format!("{HALF}storage: {{ mount: /data }}\nhypervisor: {{ dom0_memory: 2G }}\n");
    let mut person = ScriptedUser::new(&[("storage.layout", Wrong("for each VM", "only for OCFS2"))]);
    assert_eq!(design(&text, None, &mut person), Design::TUTORIAL);
}

#[test]
fn the_file_of_an_installed_pair_gets_its_design_without_a_question() {
    let mut person = ScriptedUser::new(&[]);
    assert_eq!(
        design(&format!("{HALF}storage: {{ mount: /data }}\n"), Some(Design::TUTORIAL), &mut person),
        Design::TUTORIAL
    );
    assert_eq!(person.asked, [""; 0]);
}

#[test]
fn enter_never_means_no_alerts_or_no_backups() {
    let mut person = script(&[&BOTH, &IPMI]);
    run("", &mut fake_machines(), &mut person).unwrap();
    for id in ["@bmc", "@second_method", "@alerts", "@backup"] {
        assert!(person.without_default.contains(&id.to_owned()), "{id}");
    }
}
