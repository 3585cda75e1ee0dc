//! Tests the user and password of each BMC, from the node that will use them, before the device is added to the cluster.

use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, State};
use crate::node::{At, Cmd, Output};
use crate::pair::fencing::login::{Login, evaluate, read};

/// Checks that the BMCs accept their user and password. Changes nothing.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingLogin {
    /// The node that the BMCs control.
    pub target: String,
    /// The BMCs, as JSON: `device` (the text between `fence-` and the node's name in the id of the cluster's device),
    /// `address`, `user`, `password`. An empty list if the fencing uses no BMC.
    pub bmcs: String,
}

#[derive(Deserialize)]
struct Bmc {
    device: String,
    address: String,
    user: String,
    password: String,
    #[serde(default)]
    privilege: String,
}

impl std::fmt::Debug for FencingLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FencingLogin({})", self.target)
    }
}

impl FencingLogin {
    fn list(&self) -> serde_json::Result<Vec<Bmc>> {
        serde_json::from_str(&self.bmcs)
    }
}

impl Act for FencingLogin {
    fn title(&self) -> String {
        format!("test user and password at the BMC of {}", self.target)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        let read = |bmc: Bmc| {
            let device = format!("fence-{}{}", bmc.device, self.target);
            read(&bmc.address, &bmc.user, &bmc.password, &bmc.privilege, &device)
        };
        self.list().unwrap_or_default().into_iter().map(read).collect()
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        // The text of a JSON error may quote what could not be parsed.
        let Ok(bmcs) = self.list() else {
            return State::Unknown("the BMCs can't be determined from the answers".to_owned());
        };
        let mut state = State::Satisfied;
        let outputs = seen.outputs[at].iter().chain(std::iter::repeat(Output::NOT_RUN));
        for (bmc, output) in bmcs.iter().zip(outputs) {
            match evaluate(output, &bmc.address, &bmc.user, &self.target) {
                Login::Works | Login::Overprivileged => {}
                Login::NotTried(package) => state = State::Unknown(format!("{package} is not installed yet")),
                Login::Fails(what, next) => return State::preflight(what, next),
            }
        }
        state
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;

    fn judged(login: &FencingLogin, texts: &[&str]) -> State {
        let outputs: Vec<Output> =
            texts.iter().map(|text| Output { stdout: (*text).into(), ..Output::default() }).collect();
        login.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    fn login(devices: &[&str]) -> FencingLogin {
        let bmc = |(n, device): (usize, &&str)| serde_json::json!({"device": device, "address": format!("192.0.2.{n}"), "user": "admin", "password": "hidden-word"});
        let bmcs: Vec<_> = devices.iter().enumerate().map(bmc).collect();
        FencingLogin { target: "node2".to_owned(), bmcs: serde_json::Value::from(bmcs).to_string() }
    }

    #[test]
    fn a_wrong_password_refuses_before_anything_is_built_on_it() {
        let login = login(&[""]);
        assert_eq!(judged(&login, &["ok\n"]), State::Satisfied);
        assert!(matches!(judged(&login, &["missing\n"]), State::Unknown(_)));
        let State::Refused(refusal) = judged(&login, &["password\n"]) else { panic!("not refused") };
        assert_eq!(refusal.kind, RefusalKind::Preflight);
        assert!(!format!("{login:?}").contains("hidden-word"));
        assert_eq!(login.reads(At::First)[0].argv.last().map(String::as_str), Some("fence-node2"));
        // The privilege level is requested as the device will request it.
        let level = login.bmcs.replacen('{', r#"{"privilege":"OPERATOR","#, 1);
        let reads = FencingLogin { bmcs: level, ..login }.reads(At::First);
        assert!(reads[0].argv.contains(&"OPERATOR".to_owned()), "{:?}", reads[0].argv);
    }

    #[test]
    fn each_bmc_of_several_levels_is_tried() {
        let login = login(&["1-", "3-"]);
        let reads = login.reads(At::First);
        let devices: Vec<_> = reads.iter().filter_map(|cmd| cmd.argv.last()).collect();
        assert_eq!(devices, ["fence-1-node2", "fence-3-node2"]);
        assert!(reads.iter().all(|cmd| cmd.secret));
        assert_eq!(judged(&login, &["ok\n", "trusted\n"]), State::Satisfied);
        let State::Refused(refusal) = judged(&login, &["ok\n", "user\n"]) else { panic!("not refused") };
        assert!(refusal.what.starts_with("the BMC of node2 (192.0.2.1) has no user admin"), "{}", refusal.what);
        // Levels without a BMC.
        assert_eq!(judged(&FencingLogin { bmcs: "[]".to_owned(), ..login }, &[]), State::Satisfied);
    }
}
