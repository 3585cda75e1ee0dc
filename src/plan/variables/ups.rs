//! The variable `ups`: NUT's packages and files on one node.

use serde_json::{Value, json};

use crate::answers::{Answers, SNMP_DRIVER, Ups, UpsLink};
use crate::node::At;
use crate::pair::ups::Settings;

pub(super) fn has_driver(answers: &Answers) -> bool {
    answers.ups.iter().any(|ups| matches!(ups.link, UpsLink::Driver { .. }))
}

pub(super) fn variables(answers: &Answers, at: At) -> Value {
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
    })
}

/// For ups.conf.
fn section(ups: &Ups) -> Option<String> {
    let UpsLink::Driver { name, port, community, options, .. } = &ups.link else { return None };
    let line = |key: &str, value: &str| {
        format!("    {key} = \"{}\"\n", value.replace('\\', r"\\").replace('"', "\\\"").replace('#', r"\#"))
    };
    let mut text = format!("[{}]\n    driver = {name}\n{}", ups.name(), line("port", port));
    text.extend(community.as_ref().map(|community| line("community", community.reveal())));
    text.extend(options.iter().map(|option| match option.split_once('=') {
        Some((key, value)) => line(key.trim(), value.trim()),
        None => format!("    {option}\n"),
    }));
    Some(text)
}
