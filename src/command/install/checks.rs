//! The preflight of an install, and of the commands that run a part of an install.

use anyhow::Result;

use crate::diagnosis::preflight;
use crate::pair::unfinished::ADDRESSES;
use crate::run::failure::{refused, unanswered};
use crate::run::session::Session;

/// Runs the preflight. Warnings and ignored findings are reported, and so end up in the journal. Errors refuse the run.
/// `part` is true if only a part of the install runs.
pub(crate) fn check(
    session: &Session<'_>,
    part: bool,
    packages: &[String],
    vm: Option<&str>,
    warn: &dyn Fn(String) -> Result<()>,
) -> Result<()> {
    let Session { setup, pair, .. } = session;
    let (answers, facts) = (&setup.answers, &session.survey.facts);
    let unfinished = || format!("{} has not finished joining", answers.names()[1]);
    anyhow::ensure!(!(part && session.survey.found.is_joining), refused(None, unfinished(), "run hapair install"));
    let platforms = setup.platforms(facts);
    // An existing pair needs no measurements, and a second install should take no longer than reading the state.
    // A change of addresses has tested the link itself, and the tunnel for the new addresses does not exist yet.
    let evidence = if part || preflight::is_a_pair(answers, facts) || has_new_addresses(session) {
        let guests = preflight::guests::query(pair, answers, facts).map_err(unanswered(pair))?;
        preflight::evidence_from_facts(answers, facts, &platforms, guests)
    } else {
        warn("preflight: comparing the nodes and testing the link between them".to_owned())?;
        preflight::gather(pair, answers, facts, &platforms, packages).map_err(unanswered(pair))?
    };
    let mut findings =
        if vm.is_some() { preflight::findings_about_vms(&evidence) } else { preflight::findings(&evidence) };
    if let Some(lost) = session.lost() {
        preflight::remove_absent_node_findings(&mut findings, answers.names()[lost]);
    }
    for finding in preflight::remove_ignored(&mut findings, &setup.ignore) {
        warn(format!("ignored by --ignore {}: {}", finding.name, finding.sentence()))?;
    }
    let is_shown = |finding: &&preflight::Finding| !finding.error && vm.is_none_or(|vm| finding.concerns_vm(vm));
    for finding in preflight::merge_duplicate_warnings(&findings).iter().filter(is_shown) {
        warn(format!("{}: {}; {}", finding.name, finding.sentence(), finding.next))?;
    }
    Ok(preflight::fail_on_errors(&findings)?)
}

/// The preflight for a run that works on one VM. The only warnings are those about that VM or about the capacity that it uses.
pub(crate) fn check_for_vm(session: &Session<'_>, vm: &str, warn: &dyn Fn(String) -> Result<()>) -> Result<()> {
    check(session, true, &[], Some(vm), warn)
}

/// Whether a change of the nodes' addresses has begun, and waits for the install to complete it.
pub(super) fn has_new_addresses(session: &Session<'_>) -> bool {
    session.survey.records.iter().any(|record| record.unfinished.contains_key(ADDRESSES))
}
