//! The logins to the machines and to their BMCs.

use super::*;

#[test]
fn a_key_reaches_root_through_an_ordinary_user() {
    let admin = ("nodes[0].ssh", Say("admin@a:22"));
    let root = ("nodes[0].ssh", Say("root@a:22"));
    for (lets_in, sudo, first, copied, login) in [
        (false, false, [admin.clone(), ("@root_key", Enter)], "admin@a:22 Root", "root@a:22"),
        (true, false, [admin.clone(), ("@root_key", Enter)], "admin@a:22 Root", "root@a:22"),
        (false, true, [admin.clone(), ("@root_key", Say("Only for admin"))], "admin@a:22 Own", "admin@a:22"),
        (false, false, [root.clone(), ("@through", Say("admin"))], "admin@a:22 Root", "root@a:22"),
        (false, false, [root, ("@through", Say("root"))], "root@a:22 Own", "root@a:22"),
    ] {
        let mut machines = FakeMachines { sudo, lets_in, ..fake_machines() };
        let draft = run(
            "",
            &mut machines,
            &mut script(&[&first, &[("nodes[1].ssh", Say("later")), ("nodes[1].address", Say("10.1.0.2"))]]),
        )
        .unwrap();
        assert_eq!((machines.copied.concat().as_str(), draft.get("nodes[0].ssh").as_deref()), (copied, Some(login)));
        assert_eq!(draft.get("nodes[0].login_user").as_deref(), copied.ends_with("Root").then_some("admin"));
    }
    for no in [Esc, Say("No")] {
        let mut locked = FakeMachines { lets_in: false, ..fake_machines() };
        assert!(
            run("", &mut locked, &mut ScriptedUser::new(&[admin.clone(), ("@root_key", no), ("nodes[0].ssh", CtrlC)]))
                .is_err()
        );
        assert!(locked.copied.is_empty());
    }
    let mut person = ScriptedUser::new(&[("nodes[0].ssh", Say("root@nobody")), ("nodes[0].ssh", CtrlC)]);
    assert!(run("", &mut fake_machines(), &mut person).is_err());
    assert!(person.said.iter().any(|text| text.contains("no SSH server at nobody")));
}

#[test]
fn a_bmc_without_ipmi_gets_the_agent_for_redfish() {
    let redfish: &[(&'static str, Act)] = &[
        ("@bmc", Say("10.9.0.1, 10.9.0.2")),
        ("@redfish", Say("No")),
        ("@redfish", Esc),
        ("@redfish", Say("Yes")),
        ("fencing.node1.username", Say("admin")),
        ("fencing.node1.password", Say("one")),
    ];
    for is_trusted in [true, false] {
        let mut machines =
            FakeMachines { bmc: machines::Protocol::Redfish, trusts_bmcs: is_trusted, ..fake_machines() };
        let draft = run("", &mut machines, &mut script(&[&BOTH, redfish])).unwrap();
        assert!(draft.resolved().is_ok() && !draft.has("fencing.left.address"), "{}", draft.text());
        let values = ["agent", "left.ip", "right.username"].map(|key| draft.get(&format!("fencing.{key}")).unwrap());
        assert_eq!(values, ["fence_redfish", "10.9.0.1", "admin"]);
        let pinned = ["left", "right"].map(|node| draft.get(&format!("fencing.{node}.ssl_fingerprint")));
        assert_eq!(pinned, ["1", "2"].map(|digit| (!is_trusted).then(|| digit.repeat(64))));
        assert!(!draft.text().contains("ssl_insecure"));
    }
}
