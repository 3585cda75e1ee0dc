//! The scripts that search crm_mon's XML must not depend on the order of its attributes.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

const XML: &str = include_str!("../crm_mon/failed.xml");
const RECOVERY: &str = concat!(
    include_str!("../../src/plan/recover/functions.sh"),
    include_str!("../../src/plan/recover/alone.sh"),
    include_str!("../../src/plan/recover/split_brain.sh"),
);

fn with_attributes_reversed(xml: &str) -> String {
    let document = roxmltree::Document::parse(xml).unwrap();
    let mut text = xml.to_owned();
    for element in document.descendants() {
        let ranges: Vec<_> = element.attributes().map(|attribute| attribute.range()).collect();
        if let (Some(first), Some(last)) = (ranges.first(), ranges.last()) {
            let reversed: Vec<&str> = ranges.iter().rev().map(|range| &xml[range.clone()]).collect();
            text.replace_range(first.start..last.end, &reversed.join(" "));
        }
    }
    text
}

#[test]
fn the_recoveries_read_attributes_in_any_order() {
    let xml = XML.replace(r#"id="2" online="true""#, r#"id="2" online="false""#);
    let reversed = with_attributes_reversed(&xml);
    assert_ne!(xml, reversed);
    for (question, expected) in [
        ("has_controller", true),
        ("has_failed vm01", true),
        ("has_failed b", false),
        ("start_resources_done a b drbd-r0", true),
        ("start_resources_done vm01", false),
        ("confirm_off_done node2", true),
        ("confirm_off_done node1", false),
        ("await_host_done b node1", true),
        ("await_host_done b node2", false),
    ] {
        let script = format!("{RECOVERY}\ncrm_mon() {{ printf %s \"$XML\"; }}; cibadmin() {{ :; }}; {question}");
        for text in [&xml, &reversed] {
            let output = duct::cmd!("sh", "-c", &script).env("XML", text).unchecked().run().unwrap();
            assert_eq!(output.status.success(), expected, "{question}");
        }
    }
}
