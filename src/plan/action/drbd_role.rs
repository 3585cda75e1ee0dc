//! Makes a DRBD resource Primary.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::number;
use crate::node::{At, Cmd};
use crate::pair::cluster::MANAGED;
use crate::pair::drbd::{self, Role};
use crate::plan::action::{Act, ProbeOutputs, Settle, State, WriteCommand};

/// Promotes the resource on this node, once both disks are UpToDate.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrbdRole {
    /// DRBD resource.
    pub resource: String,
    /// The resource's minor number.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
}

// The script checks the disk states again, because a second Primary whose data is still being copied would be powered
// off by its own handlers if the link failed. The script retries, because both nodes run it at once and DRBD refuses a
// promotion that coincides with the peer's.
const PRIMARY: &str = r#"
managed "drbd-$1-clone" && exit 0
for try in 1 2 3 4 last; do
	now=$(drbdadm dstate "$1") || exit $?
	[ "$now" = UpToDate/UpToDate ] || { echo "$1 is $now, not UpToDate/UpToDate: it was not promoted" >&2; exit 1; }
	[ $try != last ] || exec drbdadm primary "$1"
	drbdadm primary "$1" 2>/dev/null && exit
	sleep 1
done
"#;

impl Act for DrbdRole {
    fn title(&self) -> String {
        format!("promote {} to Primary", self.resource)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![drbd::query(&self.resource, self.minor)]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let view = drbd::view(seen.only(at), &self.resource, self.minor);
        let Some(d) = view.device else {
            return State::Unknown(format!("{} is not up yet", self.resource));
        };
        if d.role == Role::Primary {
            return State::Satisfied;
        }
        if d.disk.is_lost() {
            return State::failed(
                format!("the disk under {} is {}", self.resource, d.disk),
                "check `dmesg` on that node and repair the disk, then continue",
            );
        }
        if !d.is_in_sync() {
            return State::Unknown(format!(
                "{} is not in sync yet: {} {}/{}",
                self.resource, d.connection, d.disk, d.peer_disk
            ));
        }
        State::drift(self.title())
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![WriteCommand::new(at, Cmd::write_sh(&format!("{MANAGED}{PRIMARY}"), [self.resource.clone()]))])
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle::within(
            // If Pacemaker does the promotion, the peer may have to boot first.
            300,
            format!("{} to become Primary", self.resource),
            // `drbdadm role` is `drbdadm state` in 8.0.
            format!("{{ drbdadm role {0} 2>/dev/null || drbdadm state {0}; }} | grep -q ^Primary", self.resource),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn judge(line: &str) -> State {
        let role = DrbdRole { resource: "r0".into(), minor: 0 };
        let out =
            [Output { stdout: format!("version: 8.4.11 (api:1/proto:86-101)\n{line}").into(), ..Output::default() }];
        role.evaluate(At::Second, &ProbeOutputs { outputs: [&[], &out], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn promoted_only_in_sync() {
        assert_eq!(judge(" 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"), State::Satisfied);
        assert!(matches!(
            judge(" 0: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n"),
            State::Drift(_)
        ));
        assert!(matches!(
            judge(" 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"),
            State::Unknown(_)
        ));
        assert!(matches!(judge(""), State::Unknown(_)));
        assert!(matches!(
            judge(" 0: cs:Connected ro:Secondary/Primary ds:Diskless/UpToDate C r-----\n"),
            State::Refused(_)
        ));
    }
}
