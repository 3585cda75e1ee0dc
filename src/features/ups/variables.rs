//! The variable `ups`: NUT's packages and files on one node.

use serde_json::{Value, json};

use super::settings::{Login, Settings, quoted};
use crate::answers::{Answers, SNMP_DRIVER, Ups, UpsLink, driver_option};
use crate::node::At;

pub(crate) fn has_driver(answers: &Answers) -> bool {
    answers.ups.iter().any(|ups| matches!(ups.link, UpsLink::Driver { .. }))
}

pub(crate) fn has_serial_port(answers: &Answers) -> bool {
    answers.ups.iter().any(|ups| matches!(&ups.link, UpsLink::Driver { port, .. } if port.starts_with("/dev/")))
}

pub(crate) fn variables(answers: &Answers, at: At) -> Value {
    let here = answers.ups.iter().filter(|ups| ups.cable().is_none_or(|node| node == at.index()));
    let sections: String = here.filter_map(section).collect();
    let has_snmp =
        answers.ups.iter().any(|ups| matches!(&ups.link, UpsLink::Driver { name, .. } if name == SNMP_DRIVER));
    let packages = [Some("nut-client"), has_driver(answers).then_some("nut-server"), has_snmp.then_some("nut-snmp")];
    let settings = Settings::of(answers, at);
    json!({
        "packages": packages.into_iter().flatten().collect::<Vec<_>>().join(" "),
        "mode": if sections.is_empty() { "none" } else { "netserver" },
        "sections": sections,
        "sources": settings.as_ref().map(|it| format!("{} {}", it.own, it.peer)).unwrap_or_default(),
        "settings": format!("{:#}\n", json!(settings)),
        "login": format!("{:#}\n", json!(Login::of(answers, at))),
    })
}

/// The section of ups.conf for one UPS; `None` if the UPS needs no local driver.
fn section(ups: &Ups) -> Option<String> {
    let UpsLink::Driver { name, port, community, options, .. } = &ups.link else { return None };
    let line = |key: &str, value: &str| format!("    {key} = {}\n", quoted(value));
    let mut text = format!("[{}]\n    driver = {name}\n{}", ups.name(), line("port", port));
    text.extend(community.as_ref().map(|community| line("community", community.reveal())));
    text.extend(options.iter().map(|option| match driver_option(option) {
        (key, Some(value)) => line(key, &value),
        (flag, None) => format!("    {flag}\n"),
    }));
    Some(text)
}

#[test]
#[allow(clippy::unwrap_used)]
fn each_node_gets_the_drivers_that_it_can_use_and_the_longest_chain_of_guests() {
    let path = std::path::Path::new("tests/answers/good/power-and-cables.yaml");
    let answers = crate::answers::file(path, crate::answers::Secrets::Resolve).unwrap().answers;
    let [first, second] = At::BOTH.map(|at| variables(&answers, at));
    let snmp = "[ups2]\n    driver = snmp-ups\n    port = \"192.0.2.9\"\n    community = \"a \\\"\\#1\"\n";
    let usb = "[ups1]\n    driver = usbhid-ups\n    port = \"auto\"\n    vendorid = \"051d\"\n    pollonly\n";
    assert_eq!([&first["sections"], &second["sections"]], [&json!(format!("{usb}{snmp}")), &json!(snmp)]);
    assert_eq!(second["sources"], "ups2@127.0.0.1 ups1@10.0.0.1");
    assert_eq!(answers.shutdown_time(), 300 + 60 + 30 + 120);
}
