use super::*;

#[test]
fn the_resource_of_a_failure_is_found_in_its_key() {
    let xml = r#"<pacemaker-result><summary/><failures>
        <failure op_key="my_vm_migrate_to_0" node="a" exitstatus="error" status="Timed Out" task="migrate_to"/>
    </failures></pacemaker-result>"#;
    let view = ClusterView::parse(xml).expect("parses");
    assert_eq!(view.failures[0].describe(), "migrate_to of my_vm failed on a: Timed Out");
}

#[test]
fn a_pacemaker_without_its_daemons_says_what_it_is_doing() {
    for (state, words) in [
        ("starting_daemons", "Pacemaker is starting"),
        ("wait_for_ping", "Pacemaker is waiting for sbd"),
        ("shutdown_complete", "Pacemaker is shutting down"),
        ("invalid", "crm_mon printed <pacemaker-result> without a summary"),
    ] {
        let xml = format!(r#"<pacemaker-result><pacemakerd state="{state}"/><status code="0"/></pacemaker-result>"#);
        assert_eq!(ClusterView::parse(&xml), Err(words.to_owned()));
    }
}

#[test]
fn a_clone_that_is_set_to_stop_is_not_waited_for() {
    let resource = |clone: Option<&str>, id: &str| ResourceView {
        id: id.into(),
        clone: clone.map(str::to_owned),
        target: Some("Stopped".into()),
        role: "Stopped".into(),
        managed: true,
        ..ResourceView::default()
    };
    let resources = vec![resource(Some("o2cb-clone"), "o2cb"), resource(None, "vm01")];
    let view = ClusterView { resources, ..ClusterView::default() };
    let wanted = |id: &str| [id.to_owned()];
    assert_eq!(view.missing_resources(&wanted("o2cb-clone")), ["o2cb-clone is set to stop"]);
    assert!(view.permanent_problems(&wanted("o2cb-clone"), &[])[0].ends_with("--delete-parameter target-role"));
    assert!(
        view.missing_resources(&wanted("vm01")).is_empty() && view.permanent_problems(&wanted("vm01"), &[]).is_empty()
    );
}

#[test]
fn a_vm_on_both_nodes_may_be_migrating() {
    let vm = ResourceView {
        id: "vm01".into(),
        role: "Started".into(),
        managed: true,
        nodes: vec!["node1".into(), "node2".into()],
        ..ResourceView::default()
    };
    let view = ClusterView { resources: vec![vm], ..ClusterView::default() };
    assert_eq!(view.missing_resources(&[]), ["vm01 is on node1 and node2: it is moving, or runs twice"]);
}
