//! The script by which the witness chooses a node in a split.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::plan::template::Templates;
use serde_json::json;

/// Whether the script succeeds after the link is lost. Each letter is a mirror that is Primary `h`ere, `t`here or
/// `n`owhere.
fn passes(mirrors: &str, standby: Option<u8>) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let values = json!({ "node": { "id": 1 }, "peer": { "id": 2 }, "drbd": { "volumes": 1000 } });
    let mut script = Templates::load(None).unwrap().render("corosync/heuristics.tera", &values).unwrap();
    for place in ["/proc/", "/run/", "/var/lib/pacemaker/cib/"] {
        script = script.replace(place, "./");
    }
    let standby = standby.map(|id| format!("<nvpair id=\"nodes-{id}-standby\" name=\"standby\" value=\"on\"/>"));
    fs::write(folder.path().join("cib.xml"), standby.unwrap_or_default()).unwrap();
    let run = |is_lost: bool| {
        let line = |(minor, place): (u32, char)| {
            let role = |side: char| if place == side { "Primary" } else { "Secondary" };
            let (own, peer) = (role('h'), if is_lost { "Unknown" } else { role('t') });
            // A second disk does not count.
            let second =
                if place == 't' { format!("{}: cs:Any ro:{own}/{peer} ds:\n", minor + 1000) } else { String::new() };
            format!(" {minor}: cs:Any ro:{own}/{peer} ds:\n{second}")
        };
        fs::write(folder.path().join("drbd"), (1..).zip(mirrors.chars()).map(line).collect::<String>()).unwrap();
        duct::cmd!("sh", "-c", &script).dir(folder.path()).unchecked().run().unwrap().status.success()
    };
    let verdicts = [run(false), run(true), run(true)];
    assert!(verdicts.iter().all(|verdict| *verdict == verdicts[0]), "{mirrors}: {verdicts:?}");
    verdicts[0]
}

#[test]
fn the_node_with_more_vms_passes_and_a_drained_one_never_does() {
    for (mirrors, wins) in [("hht", true), ("htt", false), ("ht", true), ("hnnn", true), ("t", false), ("", false)] {
        assert_eq!(passes(mirrors, None), wins, "{mirrors}");
    }
    assert_eq!([passes("hh", Some(1)), passes("nn", Some(2))], [false, true]);
}
