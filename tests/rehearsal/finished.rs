//! On a finished pair, `hapair check` must not complain about anything that hapair created, and `hapair plan` finds nothing to do.

use anyhow::{Result, ensure};
use hapair::command::check::{self, CheckReport};
use hapair::command::{plan, print};
use hapair::diagnosis::preflight::Finding;
use hapair::run::setup::Setup;

/// There must be no finding that the fresh machines didn't have.
pub(super) fn prove_check(setup: &Setup, fresh: &CheckReport) -> Result<()> {
    let checked = check::check_pair(setup, &setup.connect(false)?)?;
    let new: Vec<String> = checked
        .findings
        .iter()
        .filter(|finding| !measures_the_host(finding))
        .filter(|finding| !fresh.findings.iter().any(|known| known.name == finding.name && known.node == finding.node))
        .map(|finding| format!("{}: {}", finding.name, finding.sentence()))
        .collect();
    ensure!(new.is_empty(), "`hapair check` complains about what hapair created: {}", new.join("; "));
    print("proof: `hapair check` finds nothing on the finished pair that it did not find before\n")
}

/// While the host of emulated machines is busy, their clocks drift and their link is slow. A finding about the link that
/// names a node says that the measurement itself has failed, which hapair's packet filter could cause.
fn measures_the_host(finding: &Finding) -> bool {
    finding.name == "clock" || ["latency", "throughput"].contains(&finding.name) && finding.node.is_none()
}

pub(super) fn prove_plan(setup: &Setup) -> Result<()> {
    let planned = plan::text(setup, &plan::Options { step: None, offline: false, format: plan::Format::Text })?;
    let nothing = format!("{}\n", plan::NOTHING_TO_DO);
    ensure!(
        planned.ends_with(&nothing),
        "`hapair plan` must find nothing to do on a finished pair, but it says:\n{planned}"
    );
    print(&format!("proof: the plan of a finished pair\n  {nothing}"))
}
