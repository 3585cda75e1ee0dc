//! Runs the commands in docs/operate.md against the CIB of the tutorial's pair, with Pacemaker's own tools.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;

use hapair::answers::load::Secrets;
use hapair::run::setup::{GlobalOptions, Setup};

use crate::blocks::blocks;
use crate::cib::whole;
use crate::parsers::Tree;

/// Makes the tools work on a file instead of a cluster. `--wait` is skipped, because a file has nothing to wait for.
const ON_A_FILE: &str = r#"
set -e
export CIB_file=/files/cib.xml
crm_resource() {
    case " $* " in *" --wait "*) return ;; esac
    command crm_resource "$@"
}
"#;

/// The CIB after each code block that is labelled with this test file, in page order.
fn after_each() -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let setup =
        Setup::load(&root.join("tests/examples/tutorial.yaml"), GlobalOptions::default(), Secrets::Leave).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let cib = folder.path().join("cib.xml");
    fs::write(&cib, whole(&setup)).unwrap();
    let page = fs::read_to_string(root.join("docs/operate.md")).unwrap();
    let ours = blocks(&page).into_iter().filter(|block| block.test() == Some("tests/files/operate.rs"));
    ours.map(|block| {
        let (code, said) = Tree::get().run(folder.path(), "node1", &[], &format!("{ON_A_FILE}{}", block.commands));
        assert_eq!(code, 0, "{}\n{said}", block.commands);
        let (code, said) = Tree::get().run(folder.path(), "node1", &[], "crm_verify -x /files/cib.xml");
        assert_eq!(code, 0, "{}\n{said}", block.commands);
        (block.commands, fs::read_to_string(&cib).unwrap())
    })
    .collect()
}

#[test]
fn the_cluster_is_as_the_manual_says_after_each_of_its_commands() {
    let states = after_each();
    let after = |words: &str| {
        let found = states.iter().find(|(commands, _)| commands.contains(words));
        found.unwrap_or_else(|| panic!("docs/operate.md has no block with {words}")).1.clone()
    };
    assert!(!after("--clear").contains("cli-"), "a move leaves nothing behind");
    let standby = |cib: &str| cib.contains("name=\"standby\" value=\"on\"");
    assert!(standby(&after("--node node2 --update on")) && !standby(&after("--node node2 --delete")));
}

#[test]
fn the_scripts_of_drain_and_resume_set_and_end_the_standby() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let setup =
        Setup::load(&root.join("tests/examples/tutorial.yaml"), GlobalOptions::default(), Secrets::Leave).unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), whole(&setup)).unwrap();
    for name in ["standby.sh", "unstandby.sh"] {
        let script = fs::read_to_string(root.join("steps/operations").join(name)).unwrap();
        for (function, wanted) in [("check", 1), ("apply", 0), ("check", 0), ("apply", 0)] {
            let call = format!("export CIB_file=/files/cib.xml\n{script}\n{function} node2");
            let (code, said) = Tree::get().run(folder.path(), "node1", &[], &call);
            assert_eq!(code, wanted, "{name} {function}: {said}");
        }
    }
}
