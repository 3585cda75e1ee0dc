//! A service: whether it starts at boot, whether it runs, whether it is masked.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, no_op, script};
use super::given::{init, optional_flag};
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::node::{At, Cmd};

/// Starts or stops a service. On failure, prints the service's last log messages, which are more informative than
/// systemd's error. `$1` verb, `$2` unit.
const SYSTEMCTL: &str = r#"systemctl "$1" "$2" || {
    rc=$?
    echo "the last messages of $2:" >&2
    journalctl --no-pager -q -o cat -n 10 -u "$2" >&2
    exit "$rc"
}"#;

/// `$1` service. Prints the status that its init script reports, and its start links.
const SYSV_READ: &str = r#"[ -x "/etc/init.d/$1" ] || { echo script=no; exit 0; }
echo script=yes
for link in /etc/rc[0-6].d/[SK][0-9][0-9]"$1"; do
    [ -e "$link" ] || continue
    echo "link=${link#/etc/rc}"
    case $link in /etc/rc[2345].d/S*) echo enabled=yes ;; esac
done
"/etc/init.d/$1" status >/dev/null 2>&1 </dev/null
echo "status=$?""#;

/// `$1` service, the rest: links as update-rc.d takes them. Old links would keep their numbers, so they are removed first.
const SYSV_LINKS: &str = r#"service=$1
shift
update-rc.d -f "$service" remove >/dev/null && update-rc.d "$service" "$@""#;

/// A service, named after its init script or unit. An empty field leaves that setting as it is.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Service {
    /// Name without `.service`.
    pub name: String,
    /// Whether the service starts at boot: `true`, `false` or empty.
    #[serde(default, deserialize_with = "optional_flag")]
    pub enabled: Option<bool>,
    /// Whether the service is running: `true`, `false` or empty.
    #[serde(default, deserialize_with = "optional_flag")]
    pub active: Option<bool>,
    /// Whether the service is masked, so that nothing can start it: `true`, `false` or empty.
    #[serde(default, deserialize_with = "optional_flag")]
    pub masked: Option<bool>,
    /// `systemd` or `sysv`.
    #[serde(default = "init")]
    pub init: String,
    /// Only for `sysv`: boot links as `update-rc.d` takes them, such as `start 71 2 3 4 5 . stop 07 0 1 6 .`.
    #[serde(default)]
    pub links: String,
}

/// The current state of a service.
#[derive(Debug, Default, PartialEq, Eq)]
struct UnitState {
    known: bool,
    enabled: bool,
    active: bool,
    masked: bool,
    /// The unit can be neither enabled nor disabled, because another unit pulls it in.
    pulled_in: bool,
    /// The state as reported by the system, such as `activating` or `failed`.
    word: String,
}

impl Service {
    fn unit(&self) -> String {
        if self.name.contains('.') { self.name.clone() } else { format!("{}.service", self.name) }
    }

    fn is_sysv(&self) -> bool {
        self.init == "sysv"
    }

    /// Whether the service is to run, now or from the next boot on.
    fn is_wanted(&self) -> bool {
        self.enabled == Some(true) || self.active == Some(true)
    }

    /// Whether the service has to be unmasked. The package install masks services that must not start by themselves.
    fn must_be_unmasked(&self) -> bool {
        self.masked.map_or(self.is_wanted(), |masked| !masked)
    }

    /// The wanted boot links, like `2.d/S72`, in order; empty if any will do.
    fn wanted_links(&self) -> Vec<String> {
        let mut links = Vec::new();
        for part in self.links.split(" .") {
            let words: Vec<&str> = part.split_whitespace().collect();
            let [kind, number, levels @ ..] = words.as_slice() else { continue };
            let letter = if *kind == "start" { 'S' } else { 'K' };
            links.extend(levels.iter().map(|level| format!("{level}.d/{letter}{number}")));
        }
        links.sort();
        links
    }

    fn parse_state(&self, text: &str) -> UnitState {
        let value = |key: &str| {
            text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap_or_default().to_owned()
        };
        if self.is_sysv() {
            let active = value("status") == "0";
            let wanted = self.wanted_links();
            let mut links: Vec<&str> =
                text.lines().filter_map(|line| line.strip_prefix("link=")?.strip_suffix(self.name.as_str())).collect();
            links.sort_unstable();
            return UnitState {
                known: value("script") == "yes",
                // If the step sets its own sequence numbers, the package's links don't count: they start the service
                // too early or too late.
                enabled: value("enabled") == "yes" && (wanted.is_empty() || links == wanted),
                active,
                word: if active { "running" } else { "not running" }.to_owned(),
                ..UnitState::default()
            };
        }
        let (load, file, word) = (value("LoadState"), value("UnitFileState"), value("ActiveState"));
        let masked = load == "masked" || file.starts_with("masked");
        let pulled_in = ["static", "indirect", "alias"].contains(&file.as_str());
        let enabled = match file.as_str() {
            "enabled" => true,
            // Generated from an init script: it starts at boot if another unit wants it.
            "generated" => !value("WantedBy").is_empty() || !value("RequiredBy").is_empty(),
            _ => pulled_in,
        };
        UnitState {
            known: load != "not-found" || masked,
            enabled,
            active: word == "active" || word == "reloading",
            masked,
            pulled_in,
            word,
        }
    }

    /// The state that is assumed of a node that was not queried: the opposite of everything that is wanted.
    fn opposite(&self) -> UnitState {
        UnitState {
            known: true,
            enabled: self.enabled != Some(true),
            active: self.active != Some(true),
            masked: self.must_be_unmasked(),
            pulled_in: false,
            word: "active".to_owned(),
        }
    }

    /// The verbs to run, in order, each with a description.
    fn missing(&self, is: &UnitState) -> Vec<(&'static str, String)> {
        let (name, enabled, active) = (&self.name, self.enabled, self.active);
        let mut verbs = Vec::new();
        if self.must_be_unmasked() && is.masked {
            verbs.push(("unmask", format!("unmask {name}")));
        }
        if active == Some(false) && !["inactive", "failed", "not running", ""].contains(&is.word.as_str()) {
            verbs.push(("stop", format!("stop {name}")));
        }
        if enabled == Some(false) && is.enabled && !is.pulled_in {
            verbs.push(("disable", format!("disable {name} at boot")));
        }
        if self.masked == Some(true) && !is.masked {
            verbs.push(("mask", format!("mask {name}")));
        }
        if enabled == Some(true) && !is.enabled {
            verbs.push(("enable", format!("enable {name} at boot")));
        }
        if active == Some(true) && !is.active {
            verbs.push((
                "start",
                format!("start {name} (it is {})", if is.word.is_empty() { "unknown" } else { &is.word }),
            ));
        }
        verbs
    }
}

impl Act for Service {
    fn title(&self) -> String {
        let say = |wish: Option<bool>, yes, no| wish.map(|on| if on { yes } else { no });
        let parts: Vec<&str> = [
            say(self.masked, "masked", "not masked"),
            say(self.enabled, "started at boot", "not started at boot"),
            say(self.active, "running", "stopped"),
        ]
        .into_iter()
        .flatten()
        .collect();
        format!("service {}: {}", self.name, parts.join(", "))
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        if self.is_sysv() {
            return vec![Cmd::read_sh(SYSV_READ, [&self.name])];
        }
        let properties = "LoadState,ActiveState,UnitFileState,WantedBy,RequiredBy";
        vec![Cmd::read(["systemctl", "show", "-p", properties, "--", &self.unit()])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let output = seen.only(at);
        if !output.ok() {
            return State::Unknown(format!("the state of {} can't be read: {}", self.name, output.errors().trim()));
        }
        let is = self.parse_state(&output.text());
        if !is.known && self.is_wanted() {
            return State::Unknown(format!("there is no service {} yet", self.name));
        }
        let missing = self.missing(&is);
        if missing.is_empty() {
            return State::Satisfied;
        }
        let words: Vec<String> = missing.into_iter().map(|(_, words)| words).collect();
        State::drift(words.join(", "))
    }

    /// Stops only services that this install started; a service that ran before keeps running. The cluster's own
    /// services always belong to the install, even if it ran from another workstation, because a pre-existing cluster
    /// is refused and never adopted.
    fn undo(&self, _at: At, undoing: &UndoContext<'_>) -> Vec<Command> {
        const OFF: &str = r#"! systemctl -q is-active "$1" && ! systemctl -q is-enabled "$1" 2>/dev/null"#;
        const CLUSTER: [&str; 3] = ["corosync", "pacemaker", "heartbeat"];
        let ours = undoing.begun || CLUSTER.contains(&self.name.as_str());
        if !ours || !self.is_wanted() {
            // The lists of both nodes must have the same length.
            return vec![no_op(format!("leave the service {} as it is", self.name))];
        }
        let title = format!("stop the service {}, and keep it from starting at boot", self.name);
        if self.is_sysv() {
            const STOP: &str = r#"invoke-rc.d "$1" stop && update-rc.d -f "$1" remove"#;
            return vec![script(title, STOP, r#"! "/etc/init.d/$1" status >/dev/null 2>&1"#, [&self.name])];
        }
        vec![script(title, r#"systemctl disable --now -- "$1""#, OFF, [&self.unit()])]
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let is = if seen.was_queried(at) { self.parse_state(&seen.only(at).text()) } else { self.opposite() };
        let verbs: Vec<&str> = self.missing(&is).into_iter().map(|(verb, _)| verb).collect();
        // systemd reloads all units after each of these verbs. `--no-reload` suppresses that for all but the last.
        let reloads = |verb: &&str| ["unmask", "disable", "mask", "enable"].contains(verb);
        let last = verbs.iter().rposition(reloads);
        let long = Duration::from_secs(300);
        let cmd = |(index, verb): (usize, &str)| -> Vec<Cmd> {
            if self.is_sysv() {
                let links =
                    |words: Vec<&str>| Cmd::write_sh(SYSV_LINKS, std::iter::once(self.name.as_str()).chain(words));
                return match verb {
                    "start" | "stop" => vec![Cmd::write(["invoke-rc.d", &self.name, verb]).timeout(long)],
                    "enable" if self.links.is_empty() => vec![links(vec!["defaults"])],
                    "enable" => vec![links(self.links.split_whitespace().collect())],
                    // Without any links, the next upgrade of the package would create them again.
                    "disable" => vec![links("stop 20 2 3 4 5 .".split(' ').collect())],
                    _ => Vec::new(),
                };
            }
            match verb {
                "start" | "stop" => vec![Cmd::write_sh(SYSTEMCTL, [verb, &self.unit()]).timeout(long)],
                _ if last == Some(index) => vec![Cmd::write(["systemctl", verb, "--", &self.unit()])],
                _ => vec![Cmd::write(["systemctl", verb, "--no-reload", "--", &self.unit()])],
            }
        };
        Ok(verbs.into_iter().enumerate().flat_map(cmd).map(|cmd| WriteCommand::new(at, cmd)).collect())
    }

    fn settle(&self) -> Option<Settle> {
        let active = self.active?;
        let (what, word) = if active { ("to run", "active") } else { ("to stop", "inactive") };
        let shell = if self.is_sysv() {
            format!("{}/etc/init.d/{} status >/dev/null 2>&1", if active { "" } else { "! " }, self.name)
        } else {
            format!("test \"$(systemctl show -p ActiveState --value {})\" = {word}", self.unit())
        };
        Some(Settle::within(20, format!("{} {what}", self.name), shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn service(yaml: &str) -> Service {
        let service: Service = serde_yaml::from_str(yaml).expect("parses");
        Service { init: if service.init == "sysv" { "sysv".to_owned() } else { "systemd".to_owned() }, ..service }
    }

    fn seen(service: &Service, text: &str) -> (State, Vec<String>) {
        let outputs = [Output { code: 0, stdout: text.as_bytes().to_vec(), stderr: Vec::new() }];
        let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
        let orders = service.writes(At::First, &seen).expect("orders");
        (
            service.evaluate(At::First, &seen),
            orders.iter().map(|order| order.cmd.argv[order.cmd.argv.len() - 2..].join(" ")).collect(),
        )
    }

    // As printed by systemd 252.
    const RUNS: &str = "LoadState=loaded\nActiveState=active\nUnitFileState=enabled\nWantedBy=multi-user.target\n";
    const OFF: &str = "LoadState=loaded\nActiveState=inactive\nUnitFileState=disabled\nRequiredBy=\nWantedBy=\n";
    const MASKED: &str = "LoadState=masked\nActiveState=inactive\nUnitFileState=masked\n";
    const NONE: &str = "LoadState=not-found\nActiveState=inactive\nUnitFileState=\n";
    const SCRIPT: &str = "LoadState=loaded\nActiveState=active\nUnitFileState=generated\nRequiredBy=\nWantedBy=multi-user.target graphical.target\n";

    #[test]
    fn enabled_and_active_are_both_checked() {
        let atd = service("{name: atd, enabled: true, active: true}");
        assert_eq!(seen(&atd, RUNS).0, State::Satisfied);
        assert_eq!(seen(&atd, SCRIPT).0, State::Satisfied);
        let (state, orders) = seen(&atd, OFF);
        assert_eq!(state, State::drift("enable atd at boot, start atd (it is inactive)"));
        assert_eq!(orders, ["-- atd.service", "start atd.service"]);
        assert_eq!(seen(&atd, NONE).0, State::Unknown("there is no service atd yet".to_owned()));
        let unlinked = SCRIPT.replace("multi-user.target graphical.target", "");
        assert_eq!(seen(&atd, &unlinked).0, State::drift("enable atd at boot"));
    }

    #[test]
    fn what_is_to_run_is_unmasked_first() {
        let (state, orders) = seen(&service("{name: corosync, enabled: true, active: true}"), MASKED);
        assert_eq!(state, State::drift("unmask corosync, enable corosync at boot, start corosync (it is inactive)"));
        // Units are reloaded once, before the start.
        assert_eq!(orders, ["-- corosync.service", "-- corosync.service", "start corosync.service"]);
        assert_eq!(seen(&service("{name: corosync, masked: true}"), MASKED).0, State::Satisfied);
    }

    #[test]
    fn off_means_off() {
        let drbd = service("{name: drbd, enabled: false, active: false}");
        for text in [OFF, MASKED, NONE, "LoadState=loaded\nActiveState=failed\nUnitFileState=disabled\n"] {
            assert_eq!(seen(&drbd, text).0, State::Satisfied, "{text}");
        }
        let (state, orders) = seen(&drbd, RUNS);
        assert_eq!(state, State::drift("stop drbd, disable drbd at boot"));
        assert_eq!(orders, ["stop drbd.service", "-- drbd.service"]);
        let by_hand = service("{name: drbd, enabled: false}");
        assert_eq!(seen(&by_hand, RUNS).0, State::drift("disable drbd at boot"));
    }

    #[test]
    fn init_scripts_have_links() {
        let o2cb = service("{name: o2cb, enabled: true, active: true, init: sysv, links: start 60 2 3 4 5 .}");
        let (state, orders) = seen(&o2cb, "script=yes\nstatus=3\n");
        assert_eq!(state, State::drift("enable o2cb at boot, start o2cb (it is not running)"));
        assert_eq!(orders, ["5 .", "o2cb start"]);
        assert!(matches!(seen(&o2cb, "script=no\n").0, State::Unknown(_)));
        let links = |number: &str| {
            let link = |level: &str| format!("link={level}.d/S{number}o2cb\nenabled=yes\n");
            format!("script=yes\n{}status=0\n", ["2", "3", "4", "5"].map(link).concat())
        };
        assert_eq!(seen(&o2cb, &links("60")).0, State::Satisfied);
        assert_eq!(seen(&o2cb, &links("20")).0, State::drift("enable o2cb at boot"));
    }

    #[test]
    fn neither_true_nor_false_is_refused() {
        assert!(serde_yaml::from_str::<Service>("{name: x, enabled: maybe}").is_err());
    }
}
