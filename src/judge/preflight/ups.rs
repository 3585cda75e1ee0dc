//! Whether each UPS lasts long enough, and its node starts by itself afterwards. Before NUT is installed, that is unknown.

use super::Finding;
use crate::answers::Answers;
use crate::node::{At, Cmd, Pair};
use crate::pair::ups::{Reading, Settings};

/// Asks both nodes.
pub fn warnings(answers: &Answers, pair: &Pair) -> Vec<Finding> {
    At::both(|at| of_node(answers, pair, at).unwrap_or_default()).concat()
}

fn of_node(answers: &Answers, pair: &Pair, at: At) -> Option<Vec<Finding>> {
    let (settings, node) = (Settings::of(answers, at)?, pair.at(at));
    let policy = Cmd::read_sh("[ ! -e /dev/ipmi0 ] || timeout 10 ipmitool chassis status", [""; 0]);
    let outputs = node.read_named(vec![("ups", Cmd::read(Reading::query(&settings.own))), ("policy", policy)]).ok()?;
    let (needed, mut found) = (settings.shutdown_time, Vec::new());
    let mut warn = |what: String, next: &str| found.push(Finding::warning("ups", Some(&node.name), what, next));
    match Reading::parse(&outputs["ups"]).map(|reading| reading.runtime) {
        Err(_) if outputs["ups"].code == 127 => {}
        Err(why) => {
            warn(format!("its UPS does not answer: {why}"), "check its cable or address, and run hapair install");
        }
        Ok(None) => warn(
            "its UPS tells no runtime, so the guests are shut down at half its charge, or when it says that it is low"
                .to_owned(),
            &format!("make sure that it then lasts for {needed} s"),
        ),
        Ok(Some(runtime)) if runtime <= needed => warn(
            format!("its UPS lasts for {runtime} s, and the guests may need {needed} s to shut down"),
            "lower their `shutdown_timeout`, or get a larger battery",
        ),
        Ok(_) => {}
    }
    if outputs["policy"].text().contains(": always-off") {
        warn("it stays off when the power returns".to_owned(), "run there: ipmitool chassis policy always-on");
    }
    Some(found)
}
