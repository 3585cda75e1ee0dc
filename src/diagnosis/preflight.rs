//! Preflight checks, run before the first change: the nodes are compared with each other and with the answers file.
//!
//! [`gather`] queries the nodes for what the survey does not cover (names, ports, packages, clocks) and tests the
//! network between them. [`findings`] is a pure function that evaluates the results. Every finding carries the name of
//! a check in [`checks::CHECKS`], and `--ignore` drops findings by that name. The wizard calls [`gather`] and
//! [`findings`] just as `hapair check` does.

pub mod asked;
mod belongings;
mod capacity;
pub mod checks;
pub mod guests;
mod layout;
mod live;
mod machine;
mod network;
pub mod preparation;
mod root_login;
#[cfg(test)]
pub(crate) mod samples;
mod software;
mod storage;
mod upgrades;
pub mod wire;

use crate::answers::{Answers, Fix, HypervisorKind, Layout};
use crate::node::{At, Pair, TransportError};
use crate::pair::facts::Facts;
use crate::pair::refusal::Refusal;
use crate::pair::unfit;
use crate::plan::platform::Platform;
use crate::plan::variables;
use crate::run::failure::{Failure, refused};

/// A problem that a check has found.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Finding {
    /// Name of the check in [`checks::CHECKS`].
    pub name: &'static str,
    /// The affected node; `None` if the finding concerns both nodes.
    pub node: Option<String>,
    /// True for an error, which stops the install; false for a warning.
    pub error: bool,
    /// What was found.
    pub what: String,
    /// Why the problem matters.
    pub why: &'static str,
    /// How to fix the problem.
    pub next: String,
}

impl Finding {
    /// Creates a finding that stops the install.
    pub fn error(name: &'static str, node: Option<&str>, what: String, next: &str) -> Self {
        let check = checks::find(name);
        debug_assert!(check.is_some(), "{name} is not in the table");
        let why = check.map_or("", |check| check.why);
        Self { name, node: node.map(str::to_owned), error: true, what, why, next: next.to_owned() }
    }

    /// Whether the finding names this VM, or is about the memory or processors that all VMs share.
    pub fn concerns_vm(&self, vm: &str) -> bool {
        let mut words = self.what.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
        ["memory", "vcpus"].contains(&self.name) || self.name.starts_with("vm-") && words.any(|word| word == vm)
    }

    /// Converts the reason why a node is unusable into an error finding.
    pub fn refusal(node: &str, refusal: Refusal) -> Self {
        Self::error(refusal.check, Some(node), refusal.what, &refusal.next)
    }

    pub fn warning(name: &'static str, node: Option<&str>, what: String, next: &str) -> Self {
        Self { error: false, ..Self::error(name, node, what, next) }
    }

    /// Formats the finding as `node1: what was found`.
    pub fn sentence(&self) -> String {
        match &self.node {
            Some(node) => format!("{node}: {}", self.what),
            None => self.what.clone(),
        }
    }
}

/// All the data that the checks evaluate.
pub struct Evidence<'a> {
    pub answers: &'a Answers,
    pub facts: &'a [Facts; 2],
    /// The platform of each node, or the reason why the node is unsupported.
    pub platforms: &'a [Result<Platform, String>; 2],
    /// What the nodes reported beyond their facts.
    pub asked: [asked::NodeQueryResults; 2],
    /// Network measurements between the nodes.
    pub wire: wire::LinkMeasurements,
    pub guests: guests::Guests,
}

impl Evidence<'_> {
    fn name(&self, at: At) -> &str {
        &self.answers.nodes[at].name
    }

    fn platform(&self) -> Option<&Platform> {
        self.platforms[0].as_ref().ok()
    }

    fn uses_xen(&self) -> bool {
        self.answers.hypervisor.kind == HypervisorKind::Xen
    }

    fn uses_ocfs2(&self) -> bool {
        self.answers.storage.layout == Layout::Ocfs2
    }

    /// Whether the install is going to apply `fix` on the node.
    fn will_fix(&self, at: At, fix: Fix) -> bool {
        self.answers.fix.contains(&fix) && self.facts[at].setup.needs(fix)
    }

    /// Whether this pair's DRBD resource is running on the node.
    fn has_resource(&self, at: At) -> bool {
        has_resource(self.answers, &self.facts[at])
    }

    /// Whether the node is already in this cluster.
    fn is_cluster_member(&self, at: At) -> bool {
        is_cluster_member(self.answers, &self.facts[at])
    }
}

fn has_resource(answers: &Answers, facts: &Facts) -> bool {
    let resource = &answers.storage.resource;
    if answers.storage.layout == Layout::DrbdPerVm {
        let mirrors = |name: &str| answers.vms.iter().any(|vm| variables::mirror(&vm.name) == name);
        return answers.vms.is_empty() || facts.presence.drbd_disks.iter().any(|drbd| mirrors(&drbd.resource));
    }
    facts.presence.drbd_disks.iter().any(|drbd| drbd.resource == *resource || drbd.resource.is_empty())
}

fn is_cluster_member(answers: &Answers, facts: &Facts) -> bool {
    let names = answers.names();
    facts.presence.messaging().matches(&answers.cluster, &names)
        || unfit::same_nodes(&facts.presence.heartbeat_nodes, &names)
}

/// Whether the shared file system is mounted on either node.
pub fn has_mount(answers: &Answers, facts: &[Facts; 2]) -> bool {
    facts.iter().any(|facts| facts.presence.ocfs2_mounts.contains(&answers.storage.mount))
}

/// Whether both nodes are already members of the pair, with the mirror running. Then there is nothing to install, and nothing
/// to measure beforehand.
pub fn is_a_pair(answers: &Answers, facts: &[Facts; 2]) -> bool {
    facts.iter().all(|facts| is_cluster_member(answers, facts) && has_resource(answers, facts))
}

/// Queries both nodes in parallel for the data that depends on the answers file, then tests the network between them.
/// `packages` are the names of the packages that the install needs.
pub fn gather<'a>(
    pair: &Pair,
    answers: &'a Answers,
    facts: &'a [Facts; 2],
    platforms: &'a [Result<Platform, String>; 2],
    packages: &[String],
) -> Result<Evidence<'a>, (At, TransportError)> {
    let [first, second] = At::both(|at| {
        if answers.nodes[at].later {
            Ok(asked::NodeQueryResults::default())
        } else {
            asked::query(pair.at(at), answers, packages, at)
        }
    });
    let asked = [first.map_err(|lost| (At::First, lost))?, second.map_err(|lost| (At::Second, lost))?];
    let mut guests = guests::query(pair, answers, facts)?;
    if is_a_pair(answers, facts) && !answers.is_single() {
        guests.no_way = guests::without_migration_address(pair, answers)?;
    }
    let mut evidence = Evidence { answers, facts, platforms, asked, wire: wire::LinkMeasurements::default(), guests };
    if let Some(platform) = evidence.platform().filter(|_| !answers.is_single()) {
        let used = evidence.asked.each_ref().map(|asked| asked.used.clone());
        evidence.wire = wire::measure(pair, answers, &platform.messaging, facts, &used)?;
    }
    Ok(evidence)
}

/// Tests the network between the nodes without calling [`gather`] first, which costs one extra round trip.
pub fn measure_network(
    pair: &Pair,
    answers: &Answers,
    messaging: &str,
    facts: &[Facts; 2],
) -> Result<wire::LinkMeasurements, (At, TransportError)> {
    let read = wire::UsedPorts::read();
    let used = pair.read_one([&read, &read])?.map(|output| wire::UsedPorts::parse(&output.text()));
    wire::measure(pair, answers, messaging, facts, &used)
}

/// Builds the evidence from the survey and the VMs' own configuration files alone, without querying the nodes.
pub fn evidence_from_facts<'a>(
    answers: &'a Answers,
    facts: &'a [Facts; 2],
    platforms: &'a [Result<Platform, String>; 2],
    guests: guests::Guests,
) -> Evidence<'a> {
    Evidence { answers, facts, platforms, asked: Default::default(), wire: wire::LinkMeasurements::default(), guests }
}

/// Runs all checks and returns their findings, ordered by group of checks.
pub fn findings(evidence: &Evidence<'_>) -> Vec<Finding> {
    const GROUPS: [Group; 26] = [
        layout::layout,
        machine::identity,
        machine::release,
        machine::names,
        machine::hosts_owner,
        root_login::root_login,
        machine::kernel,
        capacity::capacity,
        machine::clock,
        preparation::preparation,
        network::links,
        network::ports,
        network::quality,
        network::firewalls_and_bridges,
        guests::guests,
        software::packages,
        upgrades::upgrades,
        belongings::clustered,
        belongings::drbd,
        belongings::devices,
        storage::sector_sizes,
        storage::lvm_filter,
        storage::raid_controller,
        storage::device_names,
        belongings::renamed_devices,
        belongings::fencing,
    ];
    let mut found = run(&GROUPS, evidence);
    if evidence.facts.iter().any(|facts| facts.is_live) {
        live::adapt(evidence, &mut found);
    }
    found
}

/// Runs the checks whose result a new or changed VM can alter. They need only the facts of `Depth::Plan`.
pub fn findings_about_vms(evidence: &Evidence<'_>) -> Vec<Finding> {
    const GROUPS: [Group; 7] = [
        layout::layout,
        machine::names,
        capacity::capacity,
        network::ports,
        network::firewalls_and_bridges,
        guests::guests,
        belongings::clustered,
    ];
    run(&GROUPS, evidence)
}

type Group = fn(&Evidence<'_>, &mut Vec<Finding>);

fn run(groups: &[Group], evidence: &Evidence<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    for group in groups {
        group(evidence, &mut found);
    }
    if evidence.answers.is_single() {
        remove_absent_node_findings(&mut found, evidence.name(At::Second));
    }
    found
}

/// Removes the findings about an absent node and those that need two nodes. The present node has answered the queries
/// for both, and the link to the absent node may be unplugged.
pub fn remove_absent_node_findings(findings: &mut Vec<Finding>, node: &str) {
    let needs_peer = |name: &str| name.starts_with("same-") || name.starts_with("fencing") || name == "link-down";
    findings.retain(|it| it.node.as_deref() != Some(node) && !needs_peer(it.name));
}

/// Removes the findings of the checks in `names` and returns the removed findings.
pub fn remove_ignored(findings: &mut Vec<Finding>, names: &[String]) -> Vec<Finding> {
    let (out, left) = findings.drain(..).partition(|finding| names.iter().any(|name| name == finding.name));
    *findings = left;
    out
}

/// Prepares findings for display by merging warnings that are identical on both nodes.
pub fn merge_duplicate_warnings(findings: &[Finding]) -> Vec<Finding> {
    let mut all: Vec<Finding> = Vec::with_capacity(findings.len());
    for finding in findings {
        let twin = |known: &Finding| Finding { node: finding.node.clone(), ..known.clone() } == *finding;
        match all.iter_mut().find(|known| !known.error && twin(known)) {
            Some(known) => {
                known.node = None;
                known.what.insert_str(0, "both nodes: ");
            }
            None => all.push(finding.clone()),
        }
    }
    all
}

/// Fails if any finding is an error.
///
/// # Errors
/// A [`Failure`] with exit code 4 that lists all errors.
pub fn fail_on_errors(findings: &[Finding]) -> Result<(), Failure> {
    let errors: Vec<&Finding> = findings.iter().filter(|finding| finding.error).collect();
    match errors[..] {
        [] => Ok(()),
        [one] => Err(refused(one.node.as_deref(), format!("{} ({})", one.what, one.name), &one.next)),
        _ => {
            let all: Vec<String> =
                errors.iter().map(|finding| format!("{} ({})", finding.sentence(), finding.name)).collect();
            let what = format!("{} problems have to be solved first: {}", errors.len(), all.join("; "));
            Err(refused(None, what, "run `hapair check` with the same answers file to see what to do about each"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::samples::Sample;
    use super::*;

    #[test]
    fn a_sound_pair_has_no_findings() {
        let sample = Sample::default();
        assert!(sample.find().is_empty(), "{:?}", sample.find());
        assert!(!is_a_pair(&sample.answers, &sample.facts));
    }

    #[test]
    fn ignored_findings_are_removed_and_returned() {
        let mut sample = Sample::default();
        sample.facts[0].cpu.vendor = "GenuineIntel".to_owned();
        sample.facts[0].machine_memory_mib = 100;
        let mut findings = sample.find();
        let failure = fail_on_errors(&findings).expect_err("refused");
        assert_eq!(failure.exit, crate::exit::PREFLIGHT);
        assert!(
            failure.what.starts_with("2 problems have to be solved first: ")
                && failure.what.contains("(cpu-vendor); node1: it has 100 MiB"),
            "{}",
            failure.what
        );
        let gone = remove_ignored(&mut findings, &["cpu-vendor".to_owned()]);
        assert_eq!((gone.len(), findings.len(), findings[0].name), (1, 1, "memory"));
        let failure = fail_on_errors(&findings).expect_err("refused");
        assert_eq!(failure.node.as_deref(), Some("node1"));
        remove_ignored(&mut findings, &["memory".to_owned()]);
        assert!(fail_on_errors(&findings).is_ok());
    }

    #[test]
    fn a_warning_that_is_the_same_for_both_nodes_is_shown_once() {
        let warning =
            |node: &str, what: &str| Finding::warning("clock-sync", Some(node), what.to_owned(), "install NTP");
        let all = [warning("node1", "no NTP"), warning("node2", "no NTP"), warning("node2", "a slow clock")];
        let said: Vec<String> = merge_duplicate_warnings(&all).iter().map(Finding::sentence).collect();
        assert_eq!(said, ["both nodes: no NTP", "node2: a slow clock"]);
        let refused = ["node1", "node2"].map(|node| Finding { error: true, ..warning(node, "no NTP") });
        assert_eq!(merge_duplicate_warnings(&refused), refused);
    }

    #[test]
    fn a_finished_pair_is_recognised_by_its_cluster_and_its_mirror() {
        let mut sample = Sample::default();
        for facts in &mut sample.facts {
            facts.presence.corosync_cluster = "pair".to_owned();
            facts.presence.corosync_nodes = vec!["node2".to_owned(), "node1".to_owned()];
            facts.presence.drbd_disks = vec![crate::pair::facts::presence::DrbdDisk {
                resource: "r0".to_owned(),
                disk: "/dev/sda3".to_owned(),
            }];
        }
        assert!(is_a_pair(&sample.answers, &sample.facts) && sample.find().is_empty());
        sample.facts[1].presence.drbd_disks.clear();
        assert!(!is_a_pair(&sample.answers, &sample.facts));
    }
}
