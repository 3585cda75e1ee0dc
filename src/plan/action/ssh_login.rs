//! Tests that root of a node can actually log in to its peer, as `xl migrate` and `external/ssh` will. Changes nothing.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::given::peer;
use super::{Act, ProbeOutputs, State};
use crate::node::{At, Cmd, Output};

/// The ssh command line, to be followed by the peer's name and a command.
const LOGIN: &str =
    "ssh -n -o BatchMode=yes -o StrictHostKeyChecking=yes -o ConnectTimeout=10 -o ControlPath=none -l root --";

/// A login without any prompt.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SshLogin {
    /// The peer's name.
    #[serde(default = "peer")]
    pub peer: String,
}

impl Act for SshLogin {
    fn title(&self) -> String {
        format!("log in to {} as root without a prompt", self.peer)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(LOGIN.split(' ').chain([&self.peer, "true"])).timeout(Duration::from_secs(30))]
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let output = seen.only(at);
        let errors = output.errors();
        let last = errors.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default().trim();
        let peer = &self.peer;
        match output.code {
            0 => State::Satisfied,
            127 => State::Unknown("ssh is not installed".to_owned()),
            -1 => State::Unknown("the node was not asked".to_owned()),
            Output::TIMED_OUT => State::drift(format!("log in to {peer} as root: no answer within 30 s")),
            _ => {
                let hint = if last.contains("Permission denied") {
                    format!("; check PermitRootLogin and AllowUsers in /etc/ssh/sshd_config on {peer}")
                } else if last.contains("Connection refused") {
                    format!(
                        "; sshd on {peer} must listen on its cluster address, on the port that root's ssh uses here"
                    )
                } else {
                    String::new()
                };
                State::drift(format!("log in to {peer} as root (now: {last}{hint})"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judge(code: i32, stderr: &str) -> State {
        let outputs = [Output { code, stdout: Vec::new(), stderr: stderr.as_bytes().to_vec() }];
        let login = SshLogin { peer: "node2".to_owned() };
        login.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn the_reason_for_a_failed_login_is_reported() {
        assert_eq!(judge(0, ""), State::Satisfied);
        let refused = judge(255, "root@node2: Permission denied (publickey).\n");
        let State::Drift(change) = refused else { panic!("not drift") };
        assert!(change.summary.contains("PermitRootLogin"), "{}", change.summary);
        assert_eq!(
            judge(
                255,
                "No ED25519 host key is known for node2 and you have requested strict checking.\nHost key verification failed.\n"
            ),
            State::drift("log in to node2 as root (now: Host key verification failed.)")
        );
    }
}
