//! Recognises fencing that switched off something other than the intended node.

use super::FencingTrial;
use crate::node::At;
use crate::pair::fencing::{FencingRecords, Fields};
use crate::pair::refusal::{Refusal, RefusalKind};

/// A fenced node goes down within seconds of the request. A node that still responds this many seconds after the
/// cluster reported success was not fenced.
const GRACE: u64 = 120;
/// The longest time in seconds that a fencing request may take. Used if the run was interrupted and the record lacks
/// the real duration.
const MAX_FENCING_SECONDS: u64 = 900;

/// Fencing that was shown not to work is not tried again until an administrator has investigated.
fn refused(what: String, next: String) -> Refusal {
    Refusal::new(RefusalKind::Failed, what, next)
}

impl FencingTrial {
    /// Detects that the node that requested the fencing was fenced itself.
    pub(super) fn fencer_was_fenced(
        &self,
        victim: At,
        kept: &[FencingRecords; 2],
        attempt: &Fields,
    ) -> Option<Refusal> {
        let boot = |at: At| kept[at].boot.as_str();
        let field = |key: &str| attempt.get(key).map_or("", String::as_str);
        let (name, shooter) = (&self.victim, self.fencer_name());
        // If fencing was recorded but never requested (the run was interrupted in between), or the device refused it,
        // the reboot had another cause.
        if field("ordered") != "yes" {
            return None;
        }
        let now = boot(victim.peer());
        if now.is_empty() || now == field("own-boot") {
            return None;
        }
        let next = format!(
            "{} If the addresses are right and something else rebooted {shooter}, run `rm /var/lib/hapair/fencing-{name}.trying` \
             there and then run this again",
            self.addresses()
        );
        let wrong = |what| Some(refused(what, next));
        let alone = boot(victim) == field("old-boot");
        if field("way") == "cut" {
            // With the link cut, either node may win. If only the requesting node was rebooted, the victim was quicker,
            // which is not an error.
            if alone {
                return None;
            }
            return wrong(format!(
                "with the cluster link cut both nodes were switched off: {shooter} and {name} have shot each other. Either the \
                 fencing delay (priority-fencing-delay) is missing or too short for these machines, or the \
                 devices are mixed up"
            ));
        }
        wrong(if alone {
            format!(
                "the fencing device of {name} switches {shooter} off: {shooter} ordered {name} to be switched off, but was \
                 rebooted itself (boot id {} became {now}), while {name} kept running",
                field("own-boot")
            )
        } else {
            format!(
                "{shooter} ordered {name} to be switched off, and both were rebooted: the two fencing devices are mixed up, \
                 or {shooter} was switched off by something else meanwhile"
            )
        })
    }

    /// Detects that the cluster reported success although the victim still responds and was never down. `fenced`: when
    /// the victim was last fenced successfully, according to the cluster.
    pub(super) fn victim_kept_running(
        &self,
        victim: At,
        kept: &[FencingRecords; 2],
        attempt: &Fields,
        fenced: &str,
    ) -> Option<Refusal> {
        let (name, shooter) = (&self.victim, self.fencer_name());
        let (victim, by) = (&kept[victim], &kept[victim.peer()]);
        let field = |key: &str| attempt.get(key).map_or("", String::as_str);
        let number = |key: &str| field(key).parse::<u64>().ok();
        let told = field("ordered") == "yes" && !fenced.is_empty() && fenced != field("fenced-before");
        let same = !victim.boot.is_empty() && victim.boot == field("old-boot") && by.boot == field("own-boot");
        if !told || !same {
            return None;
        }
        let since = by.uptime.checked_sub(number("uptime")? + number("seconds").unwrap_or(MAX_FENCING_SECONDS))?;
        if since < GRACE {
            return None;
        }
        let what = format!(
            "the fencing device of {name} switches some other machine off, or none: {shooter} ordered {name} to be switched off \
             and the cluster reported success ({fenced}), but {since} s later {name} answers and was never down (its boot id is \
             still {})",
            victim.boot
        );
        let next = format!(
            "{} Look for the machine that was switched off instead. Then reboot {name}, because the cluster considers it dead and \
             has stopped there, and run this again",
            self.addresses()
        );
        Some(refused(what, next))
    }

    fn addresses(&self) -> String {
        format!(
            "in the answers file, under `fencing`, give {} and {} each the address of its own BMC (or outlet). To find out which \
             is which, look at `ipmitool -H ADDRESS ... mc guid` and `dmidecode -s system-uuid`, or at the BMC's web page.",
            self.nodes[0], self.nodes[1]
        )
    }
}
