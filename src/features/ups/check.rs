//! Checks whether each UPS lasts long enough, and whether its node starts by itself when the power returns. Both are
//! unknown until NUT is installed.

use super::settings::{LOGIN_ADVICE, LOGIN_FAILURE, Reading, SHUTDOWN_FLAG_ADVICE, Settings};
use crate::answers::Answers;
use crate::diagnosis::preflight::Finding;
use crate::node::{At, Cmd, Pair};

/// Queries both nodes and returns the warnings about their UPSes.
pub fn warnings(answers: &Answers, pair: &Pair) -> Vec<Finding> {
    At::both(|at| of_node(answers, pair, at).unwrap_or_default()).concat()
}

fn of_node(answers: &Answers, pair: &Pair, at: At) -> Option<Vec<Finding>> {
    let (settings, node) = (Settings::of(answers, at)?, pair.at(at));
    let policy = Cmd::read_sh("[ ! -e /dev/ipmi0 ] || timeout 10 ipmitool chassis status", [""; 0]);
    let (ups, login) = (Cmd::read(Reading::query(&settings.own)), Cmd::read(["cat", LOGIN_FAILURE]));
    let outputs = node.read_named(vec![("ups", ups), ("policy", policy), ("login", login)]).ok()?;
    let (needed, mut found) = (settings.shutdown_time, Vec::new());
    let mut warn = |what: String, next: &str| found.push(Finding::warning("ups", Some(&node.name), what, next));
    let reading = Reading::parse(&outputs["ups"]);
    match reading.as_ref().map(|reading| (reading.runtime, reading.charge)) {
        Err(_) if outputs["ups"].code == 127 => {}
        Err(why) => {
            warn(format!("its UPS does not answer: {why}"), "check its cable or address, and run hapair install");
        }
        Ok((None, None)) => warn(
            "its UPS tells neither runtime nor charge, so the guests are shut down only when it says that it is low"
                .to_owned(),
            &format!("make sure that it then lasts for {needed} s"),
        ),
        Ok((None, _)) => warn(
            "its UPS tells no runtime, so the guests are shut down at half its charge, or when it says that it is low"
                .to_owned(),
            &format!("make sure that it then lasts for {needed} s"),
        ),
        Ok((Some(runtime), _)) if runtime <= needed => warn(
            format!("its UPS lasts for {runtime} s, and the guests may need {needed} s to shut down"),
            "lower their `shutdown_timeout`, or get a larger battery",
        ),
        Ok(_) => {}
    }
    if reading.as_ref().is_ok_and(|it| it.signs.says_shutdown && !it.on_battery) {
        warn("its UPS sets the shutdown flag (FSD) while it is on mains".to_owned(), SHUTDOWN_FLAG_ADVICE);
    }
    if reading.is_ok() && outputs["login"].ok() {
        warn(format!("its NUT server would not wait for the guests: {}", outputs["login"].line()), LOGIN_ADVICE);
    }
    if outputs["policy"].text().contains(": always-off") {
        warn("it stays off when the power returns".to_owned(), "run there: ipmitool chassis policy always-on");
    }
    Some(found)
}
