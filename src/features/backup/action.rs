//! A job of `hapair-backup` on a node. The job runs in its own systemd unit. hapair starts and watches the job, and may
//! disconnect and resume watching later.

use std::sync::{Arc, OnceLock};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::protocol::{Job, JobState, PROGRAM};
use crate::change::Change;
use crate::features::import::protocol as import;
use crate::node::{At, Cmd};
use crate::plan::action::given::{flag, words};
use crate::plan::action::upload::progress;
use crate::plan::action::{Act, ProbeOutputs, Settle, State, WriteCommand};

/// A backup, a restore, the test of a backup, or an import.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupJob {
    /// One line for the user.
    pub title: String,
    /// `backup`, `restore`, `verify` or `import`.
    pub kind: String,
    pub vm: String,
    /// Distinguishes this job from earlier jobs.
    pub token: String,
    /// Arguments specific to the kind of job.
    #[serde(default, deserialize_with = "words")]
    pub args: Vec<String>,
    /// The job's standard input.
    #[serde(default)]
    pub input: String,
    /// The caller has just found that no job is running for the VM, so the node is not queried again before the start.
    #[serde(default, deserialize_with = "flag")]
    pub is_new: bool,
    /// The run that started the job, shown to other administrators; empty in a preview.
    #[serde(skip)]
    pub who: String,
    /// The job's result, set once the job has succeeded. It is saved here because the next job for the VM replaces the
    /// record on the node.
    #[serde(skip)]
    pub finished: Arc<OnceLock<Job>>,
}

impl BackupJob {
    /// The command line for a request to the program that runs this kind of job.
    fn request<'a>(&self, words: &[&'a str]) -> Vec<&'a str> {
        [if self.kind == import::JOB { &import::PROGRAM[..] } else { &[PROGRAM] }, words].concat()
    }
}

impl Act for BackupJob {
    fn title(&self) -> String {
        self.title.clone()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        if self.is_new { Vec::new() } else { vec![Cmd::read(self.request(&["state", &self.vm]))] }
    }

    /// Blocks on the node, because polling would slow the job down and detect its end late.
    fn watches(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(self.request(&["state", &self.vm, "--wait"]))]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let Some(job) = Job::parse(&seen.only(at).text()) else { return State::drift(self.title()) };
        match (job.token == self.token, job.state.clone()) {
            (true, JobState::Done(_)) => {
                self.finished.get_or_init(|| job);
                State::Satisfied
            }
            (true, JobState::Running([done, all, seconds])) => {
                State::Drift(Change::new(self.title()).progress(progress(done, all, seconds)))
            }
            (true, JobState::Failed(text)) => {
                let (cause, next) = text.rsplit_once("; ").unwrap_or((&text, "correct that"));
                State::failed(cause, next)
            }
            (false, JobState::Running(_)) => State::preflight(
                format!("another job for {} is running here: a {}", self.vm, job.kind),
                format!("wait for it, or end it there: systemctl stop hapair-backup-job-{}.service", self.vm),
            ),
            (false, _) => State::drift(self.title()),
        }
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        if Job::parse(&seen.only(at).text()).is_some_and(|job| job.runs(&self.kind)) {
            return Ok(Vec::new());
        }
        let words = self
            .request(&["start", &self.kind, &self.vm, &self.token])
            .into_iter()
            .chain(self.args.iter().map(String::as_str));
        let who = format!("{}={}", crate::features::backup::protocol::RUN_VARIABLE, self.who);
        let words = ["env", &who].into_iter().filter(|_| !self.who.is_empty()).chain(words);
        Ok(vec![WriteCommand::new(at, Cmd::write(words).stdin(self.input.clone()))])
    }

    fn waits_without_lock(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        let shell = format!("{} | grep -q '^done '", self.request(&["state", &self.vm]).join(" "));
        Some(Settle::within(30 * 24 * 3600, format!("the {} job of {}", self.kind, self.vm), shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::output_of;

    #[test]
    fn only_its_own_job_counts_and_a_running_one_is_not_started_again() {
        let job: BackupJob =
            serde_yaml::from_str("{title: save, kind: backup, vm: web, token: '7'}").expect("an action");
        let judge = |state: &str| {
            let outputs = [output_of(state)];
            let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
            (job.evaluate(At::First, &seen), job.writes(At::First, &seen).expect("orders").len())
        };
        assert_eq!(
            [judge(""), judge("6 backup\ndone aa off\n")],
            [(State::drift("save"), 1), (State::drift("save"), 1)]
        );
        assert_eq!(job.finished.get(), None);
        assert_eq!(judge("7 backup\ndone aa off\n").0, State::Satisfied);
        assert_eq!(job.finished.get().map(|it| &it.state), Some(&JobState::Done("aa off".to_owned())));
        assert!(matches!(judge("7 backup\nrunning 1 4 2\n"), (State::Drift(Change { progress: Some(_), .. }), 0)));
        assert_eq!(judge("7 backup\nfailed it is full; make room\n"), (State::failed("it is full", "make room"), 1));
        assert!(matches!(judge("6 verify\nrunning 1 4 2\n").0, State::Refused(_)));
    }
}
