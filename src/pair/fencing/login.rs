//! Tests a BMC's user and password from the node that will use them.

use std::time::Duration;

use crate::node::{Cmd, Output};

const LOGIN: &str = include_str!("login.sh");

/// The result of the test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Login {
    /// The BMC reports the power state.
    Works,
    /// The login works, but the user has full rights on the BMC; OPERATOR would be enough.
    Overprivileged,
    /// The node can't test the login yet, because the named package is missing.
    NotTried(&'static str),
    /// The login fails. Contains the problem and the remedy.
    Fails(String, &'static str),
}

/// The read-only command that tests the login at the IPMI privilege level `privilege`, or at ipmitool's default level
/// if `privilege` is empty. The test is skipped if the cluster already has the fencing device `device` with these
/// credentials. With an empty `device`, the test always runs.
pub fn read(address: &str, user: &str, password: &str, privilege: &str, device: &str) -> Cmd {
    Cmd::read_sh(LOGIN, [address, user, privilege, device])
        .stdin(format!("{password}\n"))
        .secret(true)
        .timeout(Duration::from_secs(60))
}

/// Interprets the output of [`read`]; `node` is the machine to which the BMC at `address` belongs.
pub fn evaluate(output: &Output, address: &str, user: &str, node: &str) -> Login {
    const REACH: &str = "check that the BMC has this address, that IPMI over LAN is enabled in it, and that this node can reach its network";
    let line = output.line();
    let bmc = format!("the BMC of {node} ({address})");
    let (word, rest) = line.split_once(' ').unwrap_or((&line, ""));
    let (what, next) = match word {
        _ if output.code == Output::TIMED_OUT => (format!("{bmc} did not answer within a minute"), REACH),
        "ok" if rest == "ADMINISTRATOR" => return Login::Overprivileged,
        "ok" | "trusted" => return Login::Works,
        "missing" | "" => return Login::NotTried("ipmitool"),
        "password" => (
            format!("{bmc} does not accept the password of the user {user}"),
            "put the right password where the answers refer to (env: or file:); some BMCs accept only 16 characters",
        ),
        "key" => (
            format!("{bmc} accepts the password of the user {user}, but also requires a key (K_g)"),
            "delete that key in the BMC, or use `method: agent` with fence_ipmilan and its parameter hexadecimal_kg",
        ),
        "user" => (
            format!("{bmc} has no user {user}, or does not allow this user to log in over the network"),
            "create the user in the BMC, with the right to control the power",
        ),
        "operator" => (
            format!("{bmc} gives the user {user} the level OPERATOR and not ADMINISTRATOR; that is enough"),
            "write `privilege: OPERATOR` next to the password in the answers file",
        ),
        "privilege" => (
            format!("{bmc} does not let the user {user} control the power"),
            "give the user the level OPERATOR for network access in the BMC, and write `privilege: OPERATOR` next to the password in the answers file",
        ),
        "level" => (
            format!(
                "{bmc} accepts the login of the user {user}, but refuses the requested privilege level: the user has a lower one, or the BMC refuses any change of the level"
            ),
            "check the user's level for network access: it must be OPERATOR (with `privilege: OPERATOR` next to the password in the answers file) or ADMINISTRATOR; if it is, update the BMC's firmware, or use `method: agent` with an agent for this BMC",
        ),
        "cipher" => (
            format!("{bmc} and ipmitool have no cipher suite in common"),
            "enable cipher suite 17 or 3 in the BMC; or use `method: agent`, `agent: fence_ipmilan`, and for each node ip, username, password, `lanplus: 1` and the suite that the BMC supports, such as `cipher: 3`",
        ),
        "busy" => (
            format!("{bmc} has no free session"),
            "close other sessions with it, or wait a few minutes; if that does not help, restart the BMC (not the machine)",
        ),
        "name" => (format!("the name {address} of the BMC of {node} can't be resolved"), "use its IP address instead"),
        "old" => (
            format!("{bmc} does not speak IPMI 2.0"),
            "enable IPMI 2.0 (RMCP+) in it, or use `method: agent` with fence_ipmilan and lanplus=0",
        ),
        "silent" => (format!("{bmc} does not answer"), REACH),
        _ => (
            format!("{bmc} can't be used: {rest}"),
            "query it by hand on the node that failed: `ipmitool -v -I lanplus -H ADDRESS -U USER -a power status`",
        ),
    };
    Login::Fails(what, next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_answer_has_its_message() {
        let of =
            |text: &str| evaluate(&Output { stdout: text.into(), ..Output::default() }, "192.0.2.12", "admin", "node2");
        assert_eq!(
            (of("ok\n"), of("trusted\n"), of("missing\n")),
            (Login::Works, Login::Works, Login::NotTried("ipmitool"))
        );
        for (text, words) in [
            ("password", "the BMC of node2 (192.0.2.12) does not accept the password of the user admin"),
            ("user", "has no user admin"),
            ("privilege", "does not let the user admin control"),
            ("name", "can't be resolved"),
            ("silent", "does not answer"),
            ("other Error: no luck", "can't be used: Error: no luck"),
        ] {
            let Login::Fails(what, _) = of(text) else { panic!("{text}") };
            assert!(what.contains(words), "{what}");
        }
    }

    /// Runs the real script with a fake ipmitool that prints the messages of ipmitool 1.8.19; `levels` are the privilege levels
    /// that its BMC grants.
    fn said(text: &str, levels: &str, privilege: &str, device: &str) -> Login {
        use crate::node::{Transport as _, local::Local};
        let folder = tempfile::tempdir().expect("a folder");
        let tool = folder.path().join("ipmitool");
        let script = format!(
            "#!/bin/sh\nlevel=ADMINISTRATOR\nwhile [ $# -gt 0 ]; do [ \"$1\" != -L ] || level=$2; shift; done\n\
             case ' {levels} ' in *\" $level \"*) echo 'Chassis Power is on' ;; *) cat <<'END'\n{text}\nEND\nexit 1 ;; esac\n"
        );
        std::fs::write(&tool, script).expect("written");
        std::fs::set_permissions(&tool, std::os::unix::fs::PermissionsExt::from_mode(0o755)).expect("set");
        let mut cmd = read("192.0.2.12", "fence", "p", privilege, device);
        cmd.argv[2] = format!("PATH={}:$PATH\n{}", folder.path().display(), cmd.argv[2]);
        evaluate(&Local::new().exec(&cmd).expect("an output"), "192.0.2.12", "fence", "node2")
    }

    #[test]
    fn messages_are_classified_by_their_cause() {
        const END: &str = "Error: Unable to establish IPMI v2 / RMCP+ session";
        for (text, what, next) in [
            (
                "Error in open session response message : no matching cipher suite",
                "no cipher suite in common",
                "cipher: 3",
            ),
            (
                "Error in open session response message : invalid integrity algorithm",
                "no cipher suite in common",
                "cipher: 3",
            ),
            ("Unsupported cipher suite ID : 17", "no cipher suite in common", "cipher: 3"),
            ("Error in open session response message : insufficient resources for session", "no free session", "wait"),
            ("Set Session Privilege Level to ADMINISTRATOR failed", "or the BMC refuses any change", "OPERATOR"),
            ("RAKP 2 message indicates an error : unauthorized role requested", "control the power", "OPERATOR"),
            ("RAKP 2 message indicates an error : unauthorized name", "has no user fence", "create the user"),
            ("> RAKP 2 HMAC is invalid", "does not accept the password", "password"),
            ("> RAKP 4 message has invalid integrity check value", "also requires a key", "hexadecimal_kg"),
            ("> Error: no response from RAKP 1 message", "does not answer", "can reach its network"),
            ("Received something new", "can't be used: Received something new", "by hand"),
        ] {
            let Login::Fails(is, then) =
                said(&format!("Using best available cipher suite 17\n{text}\n{END}"), "", "", "")
            else {
                panic!("{text}")
            };
            assert!(is.contains(what) && then.contains(next), "{text}: {is}; {then}");
        }
    }

    #[test]
    fn operator_is_enough_and_more_is_reported() {
        let refused = "Set Session Privilege Level to ADMINISTRATOR failed: Requested privilege level exceeds limit";
        let Login::Fails(what, next) = said(refused, "OPERATOR", "", "") else { panic!("not told") };
        assert!(what.contains("that is enough") && next.contains("`privilege: OPERATOR`"), "{what}; {next}");
        assert_eq!(said(refused, "OPERATOR", "OPERATOR", ""), Login::Works);
        assert_eq!(said(refused, "OPERATOR ADMINISTRATOR", "OPERATOR", ""), Login::Overprivileged);
        assert_eq!(said(refused, "OPERATOR ADMINISTRATOR", "", ""), Login::Overprivileged);
        // The test requests no higher privilege level than the fencing device will use.
        assert_eq!(said(refused, "OPERATOR ADMINISTRATOR", "OPERATOR", "fence-node2"), Login::Works);
    }

    #[test]
    fn the_password_is_not_an_argument() {
        let cmd = read("192.0.2.12", "admin", "hidden-word", "", "fence-node2");
        assert!(cmd.secret && !cmd.argv.join(" ").contains("hidden-word"));
        assert_eq!(cmd.stdin, b"hidden-word\n");
    }
}
