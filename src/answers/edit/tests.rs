use super::*;

fn all(source: &str, values: &[(&str, &str)]) -> String {
    values.iter().fold(source.to_owned(), |text, (path, value)| set(&text, path, value).expect(path))
}

fn get(source: &str, path: &str) -> Option<String> {
    match find(source, path)?.value {
        Value::Scalar(text) => Some(text),
        _ => None,
    }
}

#[test]
fn a_file_is_written_from_scratch() {
    let text = all(
        "",
        &[
            ("cluster", "web"),
            ("nodes[0].name", "a"),
            ("nodes[0].ssh", "root@192.0.2.1:2222"),
            ("nodes[1].name", "b"),
            ("storage.device", "/dev/sda3"),
            ("fencing.method", "ipmi"),
            ("fencing.a.password", "it's: \"x\" #1"),
            ("nodes[0].address", "10.0.0.1"),
            ("vms", "[]"),
        ],
    );
    let expected = "cluster: web\nnodes:\n  - name: a\n    ssh: root@192.0.2.1:2222\n    address: 10.0.0.1\n  - name: b\n\
                    storage:\n  device: /dev/sda3\nfencing:\n  method: ipmi\n  a:\n    password: 'it''s: \"x\" #1'\nvms: []\n";
    assert_eq!(text, expected);
}

#[test]
fn comments_order_and_style_of_a_half_written_file_stay() {
    let half = "# our pair\ncluster: web   # short\n\nnodes:\n  # left\n  - { name: a, ssh: root@h }\n  - name: b # right\n\
                # no device yet\nstorage:\nfencing: {}\n";
    let text = all(
        half,
        &[
            ("nodes[0].address", "10.0.0.1"),
            ("nodes[1].address", "10.0.0.2"),
            ("storage.device", "/dev/sda3"),
            ("storage.create", "rest"),
            ("fencing.method", "ssh"),
            ("fencing.accept_unsafe", "ssh"),
            ("vms[0].name", "vm01"),
            ("vms[1].name", "vm02"),
            ("vms[1].image", "blank"),
            ("cluster", "mail"),
        ],
    );
    let expected = "# our pair\ncluster: mail   # short\n\nnodes:\n  # left\n  - { name: a, ssh: root@h, address: 10.0.0.1 }\n  \
                    - name: b # right\n    address: 10.0.0.2\n# no device yet\nstorage:\n  device: /dev/sda3\n  create: rest\n\
                    fencing: {method: ssh, accept_unsafe: ssh}\nvms:\n  - name: vm01\n  - name: vm02\n    image: blank\n";
    assert_eq!(text, expected);
}

#[test]
fn an_item_is_removed_and_its_neighbours_stay() {
    let block = "vms:\n  # web\n  - name: web  # old\n    disk: 1G\n  # mail\n  - { name: mail }\nfencing: {}\n";
    assert_eq!(remove(block, "vms[0]").unwrap(), "vms:\n  # web\n  # mail\n  - { name: mail }\nfencing: {}\n");
    let one = remove(block, "vms[1]").unwrap();
    assert_eq!(one, "vms:\n  # web\n  - name: web  # old\n    disk: 1G\n  # mail\nfencing: {}\n");
    assert!(
        find(&remove(&one, "vms[0]").unwrap(), "vms")
            .is_some_and(|vms| matches!(vms.value, Value::List(vms) if vms.is_empty()))
    );
    for (number, left) in [(0, "[b, c]"), (1, "[a, c]"), (2, "[a, b]")] {
        assert_eq!(remove("l: [a, b, c] # three", &format!("l[{number}]")).unwrap(), format!("l: {left} # three"));
    }
    assert_eq!(remove("l: [a]", "l[0]").unwrap(), "l: []");
    assert!(remove("l: [a]", "l[1]").is_err() && remove("l: a", "l[0]").is_err());
}

#[test]
fn what_is_in_the_way_is_reported_and_not_overwritten() {
    let error = |source: &str, path: &str| format!("{:#}", set(source, path, "x").expect_err(path));
    assert!(error("storage: /dev/sda3\n", "storage.device").contains("`storage` is a single value"));
    assert!(error("storage:\n  device: x\n", "storage").contains("a mapping"));
    assert!(error("a: [\n", "b").contains("line"));
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(64))]
    #[test]
    fn every_value_is_read_back_and_no_other_changes(
        values in proptest::collection::vec(
            (proptest::sample::select(vec!["a", "b.c", "b.d", "l[0].x", "l[0].y", "l[1].x", "m[0]", "m[1]", "n.o.p"]), "\\PC{0,20}"),
            1..12,
        ),
        start in proptest::sample::select(vec!["", "# nothing\n", "b: { c: old }\n", "l:\n- x: old # kept\n", "l: [{x: old}]\nz: 1"]),
    ) {
        let mut text = start.to_owned();
        let mut want: std::collections::BTreeMap<&str, String> = std::collections::BTreeMap::new();
        for (path, value) in &values {
            // Items have to be added in order, and `[]` would be written as an empty list.
            let missing = (*path == "l[1].x" && find(&text, "l[0]").is_none()) || (*path == "m[1]" && find(&text, "m[0]").is_none());
            if missing || value == EMPTY_LIST {
                continue;
            }
            text = set(&text, path, value).unwrap();
            want.insert(path, value.clone());
            for (path, value) in &want {
                let got = get(&text, path);
                proptest::prop_assert_eq!(got.as_ref(), Some(value), "{} in\n{}", path, text);
            }
        }
        proptest::prop_assert!(!start.contains("kept") || text.contains("# kept"));
    }
}

#[test]
fn a_list_of_vms_is_edited_however_it_is_written() {
    let add = |source: &str, number: usize| set(source, &format!("vms[{number}].name"), "db").expect(source);
    for empty in ["[]", "~", "null"] {
        assert_eq!(add(&format!("vms: {empty} # none\nb: 1\n"), 0), "vms: # none\n  - name: db\nb: 1\n");
    }
    let flow = "vms: [\n  { name: web },  # shop ]\n  { name: mail },  # post\n]\n";
    assert_eq!(add(flow, 2), flow.replace("post\n", "post\n  { name: db },\n"));
    assert_eq!(remove(flow, "vms[1]").expect("removed"), "vms: [\n  { name: web },  # shop ]\n]\n");
    let dash = "vms:\n  - # shop\n    name: web\n  - name: mail\n";
    assert_eq!(remove(dash, "vms[0]").expect("removed"), "vms:\n  - name: mail\n");
    assert_eq!(add(dash, 2), format!("{dash}  - name: db\n"));
    assert_eq!(add("vms:\r\n  - name: web\r\n", 1), "vms:\r\n  - name: web\r\n  - name: db\r\n");
}

#[test]
fn a_list_on_one_line_never_gets_too_long() {
    let add = |text: String, number| set(&text, &format!("vms[{number}].name"), &"x".repeat(30)).expect("added");
    let text = (1..60).fold("vms: [{ name: a }]\n".to_owned(), add);
    assert!(text.lines().all(|line| line.len() < 2 * LONGEST_LINE), "{text}");
}

#[test]
fn a_section_is_removed_in_any_style() {
    for (source, left) in [
        ("a: 1\n# why\nwitness:\n  ssh: w # third\n  address: x\nb: 2\n", "a: 1\n# why\nb: 2\n"),
        ("a: 1\r\nwitness: { ssh: w }\r\n", "a: 1\r\n"),
        ("a: 1\nwitness:\n  ssh: w", "a: 1\n"),
        (r#"{"witness": {"ssh": "w"}, "a": 1}"#, r#"{"a": 1}"#),
        (r#"{"a": 1, "witness": {"ssh": "w"}}"#, r#"{"a": 1}"#),
    ] {
        assert_eq!(remove_key(source, "witness").expect("removed"), left);
    }
    assert!(remove_key("a: 1\n", "witness").is_err());
}
