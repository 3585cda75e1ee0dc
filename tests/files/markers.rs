//! Checks the manual's table of the marker files through which a VM's agent, the fence handler and `migrate.sh`
//! communicate.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};

use crate::docs::root;

/// Each script, with its name in the table.
const SCRIPTS: [(&str, &str); 3] = [
    ("agent", "templates/vm/agent.tera"),
    ("handler", "templates/drbd/vm-fence-peer.tera"),
    ("migrate.sh", "steps/operations/migrate.sh"),
];

/// The lines of a script and of the templates that it includes, without comments.
fn code(path: &str) -> String {
    let text = std::fs::read_to_string(root().join(path)).unwrap();
    let expand = |line: &str| match line.split('"').collect::<Vec<_>>()[..] {
        ["{% include ", name, _] => code(&format!("templates/{name}")),
        _ => format!("{line}\n"),
    };
    text.lines().filter(|line| !line.trim_start().starts_with('#')).map(expand).collect()
}

/// The files that a script names in hapair's folders, with `VM` for the name of a VM.
fn markers(code: &str) -> BTreeSet<String> {
    let word =
        |text: &str| -> String { text.chars().take_while(|c| c.is_alphanumeric() || "-_.".contains(*c)).collect() };
    let mut found = BTreeSet::new();
    for folder in ["/run/hapair/", "/var/lib/hapair/"] {
        for (start, _) in code.match_indices(folder) {
            let name = word(&code[start + folder.len()..]);
            let path = format!("{folder}{name}{}", if name.ends_with('-') { "VM" } else { "" });
            // A path in a variable can get a suffix: `$moving.pid`.
            if let Some(variable) = code[..start].strip_suffix('=').and_then(|text| text.split_whitespace().next_back())
            {
                found.extend(code.split(&format!("${variable}.")).skip(1).map(|rest| format!("{path}.{}", word(rest))));
            }
            found.insert(path);
        }
    }
    found
}

/// For each file, who writes, reads and removes it.
fn table() -> BTreeMap<&'static str, String> {
    let section =
        include_str!("../../docs/node-record.md").split("\n## ").find(|it| it.starts_with("Marker files")).unwrap();
    let row = |line: &'static str| match line
        .split('|')
        .map(str::trim)
        .filter(|cell| !cell.is_empty())
        .collect::<Vec<_>>()[..]
    {
        [file, _meaning, writer, reader, remover] => (file.trim_matches('`'), [writer, reader, remover].join(" ")),
        _ => panic!("a row needs five cells: {line}"),
    };
    section.lines().filter(|line| line.starts_with("| `")).map(row).collect()
}

#[test]
fn the_table_has_every_marker_with_the_scripts_that_use_it() {
    let (table, mut unused) = (table(), table());
    for (name, path) in SCRIPTS {
        for marker in markers(&code(path)) {
            let is_listed = table.get(marker.as_str()).is_some_and(|users| users.contains(name));
            assert!(is_listed, "{path} uses {marker}: say so under \"Marker files\" in docs/node-record.md");
            unused.remove(marker.as_str());
        }
    }
    assert!(unused.is_empty(), "no script uses {:?}", unused.keys());
}
