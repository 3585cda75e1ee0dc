//! Objects of the CIB: cluster properties, defaults, resources with their constraints, fencing levels.
//!
//! The objects are loaded with `cibadmin -M -c` (create or modify), so loading them again is not an error. `-C` would
//! exit with 108 for an existing object, and a plain `-M` with 105 for a new one. A template may contain one section,
//! or `<configuration>` with several. Either way it is loaded as one change, so no resource starts before its
//! constraints exist. Merging removes nothing, so a fencing device that has changed fundamentally is replaced
//! (`cibadmin -R --xpath`). Each replacement is a single change, so the device is never missing.

mod compare;

use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use self::compare::{Comparison, Replaced, compare, in_section};
use super::command::{Command, script};
use super::given::flag;
use super::probe::first_ok;
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, Scope, State, WriteCommand, output_of};
use crate::change::Change;
use crate::node::{At, Cmd};
use crate::pair::cluster::NOT_CONNECTED;

/// The sections that `cibadmin -o` knows. cibadmin accepts any word, and for an unknown one prints the whole CIB with
/// exit code 0.
const SECTIONS: [&str; 7] =
    ["configuration", "crm_config", "rsc_defaults", "op_defaults", "resources", "constraints", "fencing-topology"];

/// The hold that is active while the cluster adopts resources that are already running.
const HOLD: MaintenanceHold = MaintenanceHold("hapair-takeover");

/// Succeeds once the cluster would stop nothing if it were released. `$1`: timeout in seconds, `$2`: `again` or empty,
/// `$3`: the id of the hold.
const FOUND_RUNNING: &str = include_str!("cib/takeover.sh");

/// Keeps the cluster from acting by turning on maintenance mode. The property is in its own property set, whose id
/// nothing else uses. The next run can therefore recognise a run that was killed during the hold, and finish its work.
#[derive(Debug, Clone, Copy)]
pub(super) struct MaintenanceHold(pub(super) &'static str);

impl MaintenanceHold {
    /// Whether the live CIB contains this hold.
    pub(super) fn is_in(self, live: &str) -> bool {
        live.contains(self.0)
    }

    /// The command that starts the hold. From then on the cluster monitors but does not act.
    pub(super) fn begin(self) -> Cmd {
        let id = self.0;
        let set = format!(
            r#"<crm_config><cluster_property_set id="{id}"><nvpair id="{id}-maintenance-mode" name="maintenance-mode" value="true"/></cluster_property_set></crm_config>"#
        );
        Cmd::write(["cibadmin", "-M", "-c", "-o", "crm_config", "--xml-pipe"]).stdin(set)
    }

    /// The commands that release the cluster once it would stop nothing. `again`: an earlier run was interrupted during
    /// the hold.
    pub(super) fn end(self, again: bool) -> [Cmd; 2] {
        let limit = Duration::from_secs(300);
        let words = [limit.as_secs().to_string(), if again { "again" } else { "" }.to_owned(), self.0.to_owned()];
        [
            Cmd::write_sh(FOUND_RUNNING, words).timeout(limit + Duration::from_secs(120)),
            Cmd::write(["cibadmin", "-D", "-o", "crm_config", "--xml-pipe"])
                .stdin(format!("<cluster_property_set id=\"{}\"/>", self.0)),
        ]
    }
}

/// Objects of the CIB.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cib {
    /// Section of `cibadmin -o`; `configuration` for several at once.
    pub section: String,
    /// Template from which the objects are rendered.
    #[serde(default)]
    pub template: Option<String>,
    /// The objects as XML.
    #[serde(default)]
    pub content: Option<String>,
    /// What the objects are, for messages: `the cluster's properties`.
    pub title: String,
    /// The objects contain a password, so they are never shown, not even as a diff.
    #[serde(default, deserialize_with = "flag")]
    pub secret: bool,
    /// The resources may already be running outside the cluster, and must keep running when the cluster adopts them.
    #[serde(default, deserialize_with = "flag")]
    pub takeover: bool,
}

impl Cib {
    fn objects(&self) -> Result<&str> {
        if !SECTIONS.contains(&self.section.as_str()) {
            bail!("the CIB has no section {}; known are {}", self.section, SECTIONS.join(", "));
        }
        let objects = self.content.as_deref().with_context(|| format!("{}: the step names no template", self.title))?;
        in_section(&self.section, objects).with_context(|| self.template.clone().unwrap_or_default())?;
        Ok(objects)
    }

    fn compared(&self, live: &str) -> Result<Comparison> {
        compare(&self.section, self.objects()?, live)
    }

    fn load(&self, section: &str, objects: impl Into<Vec<u8>>) -> Cmd {
        Cmd::write(["cibadmin", "-M", "-c", "-o", section, "--xml-pipe"]).stdin(objects).secret(self.secret)
    }

    /// Replaces a fencing device in a single change of the CIB, so that fencing stays enabled.
    fn replace(&self, device: Replaced) -> Cmd {
        let place = format!("//primitive[@id='{}']", device.id);
        let words = ["cibadmin", "-R", "--xpath", place.as_str(), "--xml-pipe"];
        Cmd::write(words).stdin(device.xml).secret(self.secret)
    }
}

impl Act for Cib {
    fn title(&self) -> String {
        format!("load {} into the CIB", self.title)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [cib] = seen.of_both();
        if let Err(error) = self.objects() {
            return State::preflight(format!("{error:#}"), "fix the step or its template");
        }
        let Some((_, live)) = first_ok(cib) else {
            return State::Unknown(unreadable_reason(seen));
        };
        let live = live.text();
        let found = match self.compared(&live) {
            Ok(found) => found,
            Err(error) => {
                return State::preflight(
                    format!("{}: {error:#}", self.title),
                    "inspect it with `cibadmin -Q -o configuration`, then rename it or remove it (`cibadmin -D`)",
                );
            }
        };
        if found.ids.is_empty() {
            return if self.takeover && HOLD.is_in(&live) {
                State::drift(format!("hand {} over to the cluster, which is still in maintenance mode", self.title))
            } else {
                State::Satisfied
            };
        }
        let mut summary = format!("load {}: {}", self.title, list_ids(&found.ids));
        if !found.replaced.is_empty() {
            let ids: Vec<String> = found.replaced.iter().map(|device| device.id.clone()).collect();
            summary.push_str(&format!(
                "; replaced as a whole, because the agent has changed or because of parameters that are not in the answers: {}",
                list_ids(&ids)
            ));
        }
        let change = Change::new(summary);
        State::Drift(if self.secret { change } else { change.diff(found.diff) })
    }

    fn can_be_batched(&self) -> bool {
        !self.takeover
    }

    fn undo(&self, _at: At, undoing: &UndoContext<'_>) -> Vec<Command> {
        // The result if the CIB can't be read and the cluster is undone too: a stopped cluster runs nothing, and its
        // whole state is removed afterwards.
        const GOES: &str = "exit 0";
        const STAYS: &str = r"{
    command -v cibadmin >/dev/null && [ -s /var/lib/pacemaker/cib/cib.xml ] || exit 0
    echo 'the cluster is not running on this node, so it is not known what its CIB contains' >&2
    exit 112
}";
        const NONE: &str = r#"while [ "$#" -ge 2 ]; do
    ! printf '%s\n' "$live" | grep -qF " id=\"$2\"" || exit 1
    shift 2
done
exit 0"#;
        // Properties and defaults are removed with the cluster's own state: fencing is never disabled while VMs are defined.
        if !["configuration", "resources", "constraints"].contains(&self.section.as_str()) {
            return Vec::new();
        }
        let Ok(objects) = self.objects().and_then(|objects| compare::top_level_objects(&self.section, objects)) else {
            return Vec::new();
        };
        let mut args = vec!["600".to_owned()];
        args.extend(objects.into_iter().rev().flat_map(|(tag, id)| [tag, id]));
        let unseen = if undoing.cluster_stays { STAYS } else { GOES };
        let none = format!("shift\nlive=$(cibadmin -Q -o configuration 2>/dev/null) || {unseen}\n{NONE}");
        let back = script(
            format!("remove {} from the CIB; running resources are stopped first", self.title),
            include_str!("cib/undo.sh"),
            &none,
            args,
        );
        vec![Command { timeout: 1500, scope: Scope::Pair, ..back }]
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        const NEW: &str = "<configuration><crm_config/><nodes/><resources/><constraints/></configuration>";
        ByHand::when(self, at, [vec![output_of(NEW)], Vec::new()], Vec::new())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [cib] = seen.of_both();
        let (at, live) = first_ok(cib).with_context(|| unreadable_reason(seen))?;
        let live = live.text();
        let found = self.compared(&live)?;
        let load = WriteCommand::new(at, self.load(&self.section, found.payload));
        let held = HOLD.is_in(&live);
        if !self.takeover || !(found.new_objects || held) {
            let replaced = found.replaced.into_iter().map(|device| WriteCommand::new(at, self.replace(device)));
            return Ok(replaced.chain([load]).collect());
        }
        let [found_running, let_go] = HOLD.end(held);
        let held = [
            WriteCommand::new(at, HOLD.begin()),
            load,
            WriteCommand::new(at, found_running),
            WriteCommand::new(at, let_go),
        ];
        Ok(held.to_vec())
    }
}

/// The ids of all elements of a CIB with this tag.
pub(super) fn ids(cib: &str, tag: &str) -> Vec<String> {
    let Ok(document) = roxmltree::Document::parse(cib) else { return Vec::new() };
    let elements = document.descendants().filter(|element| element.has_tag_name(tag));
    elements.filter_map(|element| element.attribute("id")).map(str::to_owned).collect()
}

/// Why the CIB could not be read from any node.
fn unreadable_reason(seen: &ProbeOutputs<'_>) -> String {
    let output = seen.only(At::First);
    match output.code {
        127 => "Pacemaker is not installed yet".to_owned(),
        NOT_CONNECTED => "the cluster is not running yet".to_owned(),
        code => {
            format!(
                "cibadmin failed with exit code {code}: {}",
                output.errors().lines().last().unwrap_or("no error message")
            )
        }
    }
}

/// Lists up to four ids. A longer list is shortened to the first three and the number of remaining ids.
fn list_ids(ids: &[String]) -> String {
    match ids.len() {
        0..=4 => ids.join(", "),
        more => format!("{} and {} more", ids[..3].join(", "), more - 3),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn cib(takeover: bool) -> Cib {
        Cib {
            section: "rsc_defaults".to_owned(),
            template: None,
            content: Some(
                "<meta_attributes id=\"rsc-options\"><nvpair id=\"a\" name=\"resource-stickiness\" value=\"50\"/></meta_attributes>"
                    .to_owned(),
            ),
            title: "the defaults".to_owned(),
            secret: false,
            takeover,
        }
    }

    fn out(code: i32, text: &str) -> Output {
        Output { code, stdout: text.into(), stderr: Vec::new() }
    }

    fn judge(cib: &Cib, first: Output, second: Output) -> (State, Result<Vec<WriteCommand>>) {
        let (first, second) = ([first], [second]);
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        (cib.evaluate(At::First, &seen), cib.writes(At::First, &seen))
    }

    const EMPTY: &str = "<configuration><crm_config/><nodes/><resources/><constraints/></configuration>";

    #[test]
    fn without_a_cluster_the_state_is_unknown() {
        let (state, orders) = judge(&cib(false), out(102, ""), out(102, ""));
        assert_eq!(state, State::Unknown("the cluster is not running yet".to_owned()));
        assert!(orders.is_err());
        let (state, _) = judge(&cib(false), out(127, ""), out(127, ""));
        assert_eq!(state, State::Unknown("Pacemaker is not installed yet".to_owned()));
    }

    #[test]
    fn the_node_that_answers_gets_the_orders() {
        let (state, orders) = judge(&cib(false), out(102, ""), out(0, EMPTY));
        let State::Drift(change) = state else { panic!("{state:?}") };
        assert_eq!(change.summary, "load the defaults: rsc-options");
        let orders = orders.expect("orders");
        assert_eq!(orders.len(), 1);
        assert_eq!(orders[0].at, At::Second);
        assert_eq!(orders[0].cmd.argv, ["cibadmin", "-M", "-c", "-o", "rsc_defaults", "--xml-pipe"]);
        assert!(String::from_utf8_lossy(&orders[0].cmd.stdin).starts_with("<rsc_defaults>\n  <meta_attributes"));
    }

    #[test]
    fn a_takeover_holds_the_cluster_and_releases_it() {
        let (_, orders) = judge(&cib(true), out(0, EMPTY), out(0, EMPTY));
        let orders = orders.expect("orders");
        let argv: Vec<String> = orders.iter().map(|order| order.cmd.argv[..2].join(" ")).collect();
        assert_eq!(argv, ["cibadmin -M", "cibadmin -M", "sh -c", "cibadmin -D"]);
        assert_eq!(orders[2].cmd.argv[5], "");
    }

    #[test]
    fn a_takeover_that_was_killed_is_finished() {
        let loaded = EMPTY.replace(
            "<nodes/>",
            "<rsc_defaults><meta_attributes id=\"rsc-options\"><nvpair id=\"a\" name=\"resource-stickiness\" value=\"50\"/></meta_attributes></rsc_defaults>",
        );
        assert_eq!(judge(&cib(true), out(0, &loaded), out(0, &loaded)).0, State::Satisfied);
        let hold = String::from_utf8(HOLD.begin().stdin).expect("text");
        let held = loaded.replace("<crm_config/>", &hold);
        let (state, orders) = judge(&cib(true), out(0, &held), out(0, &held));
        assert!(matches!(state, State::Drift(_)));
        let orders = orders.expect("orders");
        assert_eq!(orders.len(), 4);
        // The results of the cluster's earlier probes may be stale.
        assert_eq!(orders[2].cmd.argv[5], "again");
    }

    #[test]
    fn a_different_fencing_device_replaces_the_old_one_and_fencing_stays_enabled() {
        const NEW: &str = r#"<configuration><resources><primitive id="fence-node1" class="stonith" type="fence_apc"><instance_attributes id="p"><nvpair id="p-passwd" name="passwd" value="hidden-word"/></instance_attributes></primitive></resources></configuration>"#;
        let device =
            Cib { section: "configuration".to_owned(), content: Some(NEW.to_owned()), secret: true, ..cib(false) };
        let old = r#"<resources><primitive id="fence-node1" class="stonith" type="external/ipmi"><instance_attributes id="p"><nvpair id="p-u" name="userid" value="admin"/></instance_attributes></primitive></resources>"#;
        let live = EMPTY.replace("<resources/>", old);
        let (state, orders) = judge(&device, out(0, &live), out(0, &live));
        let State::Drift(change) = state else { panic!("{state:?}") };
        assert!(
            change.summary.contains("replaced as a whole") && change.summary.ends_with("fence-node1"),
            "{change:?}"
        );
        assert!(!format!("{change:?}").contains("hidden-word"));
        let orders = orders.expect("orders");
        let argv: Vec<String> = orders.iter().map(|order| order.cmd.argv.join(" ")).collect();
        assert_eq!(
            argv,
            [
                "cibadmin -R --xpath //primitive[@id='fence-node1'] --xml-pipe",
                "cibadmin -M -c -o configuration --xml-pipe"
            ]
        );
        assert!(orders.iter().all(|order| order.cmd.secret), "the password is on standard input, and is not shown");
        let sent = String::from_utf8_lossy(&orders[0].cmd.stdin).into_owned();
        assert!(sent.starts_with("<primitive id=\"fence-node1\"") && !sent.contains("userid"), "{sent}");
        assert!(!argv.concat().contains("stonith-enabled") && !sent.contains("stonith-enabled"));
    }

    #[test]
    fn a_secret_is_never_shown() {
        let secret = Cib { secret: true, ..cib(false) };
        let (state, orders) = judge(&secret, out(0, EMPTY), out(0, EMPTY));
        assert!(!format!("{state:?}").contains("50"));
        assert!(orders.expect("orders")[0].cmd.secret);
    }

    #[test]
    fn a_section_that_cibadmin_would_ignore_is_refused() {
        let wrong = Cib { section: "nosuch".to_owned(), ..cib(false) };
        assert!(matches!(judge(&wrong, out(0, EMPTY), out(0, EMPTY)).0, State::Refused(_)));
    }
}
