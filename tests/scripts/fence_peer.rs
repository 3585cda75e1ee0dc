//! Tests the script that DRBD calls when it has lost its peer, together with DRBD's own handler. The script must
//! understand the CIB of both Pacemaker generations: node state is stored as words up to 2.1.6, and as timestamps from
//! 2.1.7 on.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::process::{Command, Stdio};

use hapair::plan::template::Templates;
use serde_json::json;

use crate::executable;

const HANDLER: &str = "/usr/lib/drbd/crm-fence-peer.sh";

/// The handler's exit codes, as DRBD interprets them (drbd(8)).
const PEER_OUTDATED: i32 = 4;
const PEER_UNREACHABLE: i32 = 5;
const PEER_FENCED: i32 = 7;

/// The values of `in_ccm` and `crmd` for an online node and for an offline node.
const WORDS: [[&str; 2]; 2] = [["true", "online"], ["false", "offline"]];
const TIMES: [[&str; 2]; 2] = [["1766092000", "1766092003"], ["0", "0"]];

/// Runs the handler. Returns its exit code, and whether it has forbidden the peer to become Primary.
fn handled(generation: [[&str; 2]; 2], is_there: bool, expected: &str) -> (Option<i32>, bool) {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("bin")).unwrap();
    let program = |name: &str, text: &str| executable::write(&path(name), text);
    let drbd = json!({"version": "0", "drbd": {"dialect": "8.4"}});
    program("fence-peer", &Templates::load(None).unwrap().render("drbd/fence-peer.tera", &drbd).unwrap());
    let node_state = |name: &str, [in_ccm, crmd]: [&str; 2], expected: &str| {
        format!(
            "<node_state id=\"{name}\" uname=\"{name}\" in_ccm=\"{in_ccm}\" crmd=\"{crmd}\" join=\"{expected}\" expected=\"{expected}\"/>\n"
        )
    };
    let cib = format!(
        "<cib crm_feature_set=\"3.19.0\" have-quorum=\"1\">\n<configuration>\n<crm_config>\n<cluster_property_set id=\"c\">\n\
         <nvpair id=\"s\" name=\"stonith-enabled\" value=\"true\"/>\n</cluster_property_set>\n</crm_config>\n\
         <nodes>\n<node id=\"1\" uname=\"node1\"/>\n<node id=\"2\" uname=\"node2\"/>\n</nodes>\n<resources>\n\
         <clone id=\"drbd-r0-clone\">\n<primitive id=\"drbd-r0\">\n<instance_attributes id=\"i\">\n\
         <nvpair id=\"r\" name=\"drbd_resource\" value=\"r0\"/>\n</instance_attributes>\n</primitive>\n</clone>\n</resources>\n\
         <constraints/>\n</configuration>\n<status>\n{}{}</status>\n</cib>\n",
        node_state("node1", generation[0], "member"),
        node_state("node2", generation[usize::from(!is_there)], expected),
    );
    fs::write(path("cib"), cib).unwrap();
    fs::write(path("drbd"), " 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n").unwrap();
    program(
        "bin/cibadmin",
        "#!/bin/sh\ncase $1 in -C) echo \"$*\" >>\"${0%/*}/../constraints\" ;; *) cat \"${0%/*}/../cib\" ;; esac\n",
    );
    program("bin/crmadmin", "#!/bin/sh\necho 'Controller on node2 in state S_NOT_DC: ok'\n");
    program("bin/uname", "#!/bin/sh\necho node1\n");
    program("bin/logger", "#!/bin/sh\nexec cat >>\"${0%/*}/../log\"\n");
    // The only file of /proc that is read.
    program(
        "bin/sed",
        "#!/bin/sh\n[ \"$3\" != /proc/drbd ] || exec /bin/sed \"$1\" \"$2\" \"${0%/*}/../drbd\"\nexec /bin/sed \"$@\"\n",
    );
    let status = Command::new(path("fence-peer"))
        .args(["--timeout=2", "--dc-timeout=2", "--lock-file=NONE"])
        .env("PATH", format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", path("bin").display()))
        .envs([("DRBD_RESOURCE", "r0"), ("DRBD_MINOR", "0")])
        .stdin(Stdio::null())
        .output()
        .unwrap()
        .status;
    let constraints = fs::read_to_string(path("constraints")).unwrap_or_default();
    (status.code(), constraints.contains("rsc=\"drbd-r0-clone\"") && constraints.contains("value=\"node1\""))
}

#[test]
fn both_generations_of_pacemaker_are_understood() {
    assert!(fs::exists(HANDLER).unwrap(), "{HANDLER} is missing: apt-get install drbd-utils");
    for generation in [WORDS, TIMES] {
        let handled = |is_there, expected| handled(generation, is_there, expected);
        assert_eq!(handled(false, "down"), (Some(PEER_FENCED), true), "{generation:?}: it was fenced");
        assert_eq!(
            handled(true, "member"),
            (Some(PEER_OUTDATED), true),
            "{generation:?}: only the mirror's link is cut"
        );
        assert_eq!(
            handled(false, "member"),
            (Some(PEER_UNREACHABLE), true),
            "{generation:?}: it is gone, and not fenced yet"
        );
    }
}
