//! What the jobs on the nodes have reported, for the summary of their operation.

use super::action::BackupJob;
use super::protocol::{Job, JobState};
use crate::plan::action::Action;
use crate::plan::{Plan, PlannedAction};

/// Returns a closure that collects the results of a plan's jobs after the plan has run. Each result consists of the VM,
/// the first word of the job's report, the rest of the report, and the number of bytes read.
pub(crate) fn results(plan: &Plan) -> impl FnOnce() -> Vec<(String, String, String, Option<u64>)> + use<> {
    let actions = plan.steps.iter().flat_map(|step| &step.actions).flat_map(PlannedAction::each);
    let jobs: Vec<BackupJob> = actions
        .filter_map(|(_, action)| if let Action::BackupJob(job) = action { Some(job.clone()) } else { None })
        .collect();
    let result = |job: BackupJob| {
        let Job { state: JobState::Done(text), read, .. } = job.finished.get()? else { return None };
        text.split_once(' ').map(|(first, rest)| (job.vm.clone(), first.to_owned(), rest.to_owned(), *read))
    };
    move || jobs.into_iter().filter_map(result).collect()
}
