//! Tests the O2CB agent: a node that has blocked O2CB's traffic since its boot unblocks it once O2CB is online, no
//! matter who brought O2CB online.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::path::Path;

use hapair::node::Cmd;
use hapair::plan::template::Templates;
use serde_json::json;

use crate::{executable, namespace};

/// Replaces /sys/kernel, /run and `ip` with the test's own.
const PREPARE: &str = r#"mount --bind "$1/kernel" /sys/kernel && mount --bind "$1/run" /run && PATH=$1/bin:$PATH"#;

#[test]
fn it_speaks_once_it_is_online() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    for name in ["kernel/config/cluster", "run", "bin"] {
        fs::create_dir_all(path(name)).unwrap();
    }
    let program = |name: &str, text: &str| executable::write(&path(name), text);
    let templates = Templates::load(None).unwrap();
    program("agent", &templates.render("boot/o2cb.tera", &json!({"version": "0"})).unwrap());
    // Each rule can be deleted once.
    program("bin/ip", "#!/bin/sh\nset -eu\ncd \"${0%/*}/..\"\nmv \"rule-$7\" \"deleted-$7\"\n");
    let silent = || {
        fs::write(path("run/hapair-silent"), "").unwrap();
        for end in ["sport", "dport"] {
            fs::write(path(&format!("rule-{end}")), "").unwrap();
        }
    };
    let monitor = || {
        let agent = path("agent").to_str().unwrap().to_owned();
        let out = namespace::run(PREPARE, &[folder.path().as_os_str()], &Cmd::read([agent, "monitor".to_owned()]));
        (out.status.code(), ["sport", "dport"].map(|end| Path::exists(&path(&format!("rule-{end}")))))
    };
    silent();
    assert_eq!(monitor(), (Some(7), [true, true]), "offline it stays silent");
    for node in ["node1", "node2"] {
        fs::create_dir_all(path(&format!("kernel/config/cluster/ocfs2/node/{node}"))).unwrap();
    }
    assert_eq!(monitor(), (Some(0), [false, false]));
    assert!(!path("run/hapair-silent").exists(), "the next look starts no process");
}
