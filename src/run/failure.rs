//! Why a run ended, with everything the user needs to know.

use serde::{Deserialize, Serialize};

use super::lock::Held;
use crate::answers::load::LoadError;
use crate::exit::{self, WrongUsage};
use crate::node::{At, Pair, TransportError};

/// Why a run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// Exit code of hapair.
    pub exit: u8,
    /// Id of the step that failed, if any.
    pub step: Option<String>,
    /// Title of the action.
    pub action: Option<String>,
    /// The node's name; `None` if the failure concerns both nodes.
    pub node: Option<String>,
    /// The failed command, as a user would type it.
    pub command: Option<String>,
    /// The failed command's exit code.
    pub code: Option<i32>,
    /// The last lines of the failed command's standard error.
    pub stderr: Vec<String>,
    /// What is wrong.
    pub what: String,
    /// What to do next.
    pub next: String,
    /// The exact command line that resumes the run.
    pub resume: Option<String>,
}

impl Failure {
    /// A failure outside of any step.
    pub fn new(exit: u8, node: Option<&str>, what: String, next: &str) -> Self {
        Self {
            exit,
            step: None,
            action: None,
            node: node.map(str::to_owned),
            command: None,
            code: None,
            stderr: Vec::new(),
            what,
            next: next.to_owned(),
            resume: None,
        }
    }
}

/// The only place that turns an error into an exit code.
pub fn exit_code(error: &anyhow::Error) -> u8 {
    for cause in error.chain() {
        if cause.is::<LoadError>() {
            return exit::ANSWERS;
        }
        if cause.is::<Held>() {
            return exit::LOCKED;
        }
        if cause.is::<WrongUsage>() {
            return exit::USAGE;
        }
        if let Some(failure) = cause.downcast_ref::<Failure>() {
            return failure.exit;
        }
    }
    exit::STEP_FAILED
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(step) = &self.step {
            write!(f, "step {step}")?;
            if let Some(node) = &self.node {
                write!(f, " on {node}")?;
            }
            write!(f, ": ")?;
        } else if let Some(node) = &self.node {
            write!(f, "{node}: ")?;
        }
        writeln!(f, "{}", self.what)?;
        if let Some(action) = &self.action {
            writeln!(f, "  action:    {action}")?;
        }
        if let Some(command) = &self.command {
            writeln!(f, "  command:   {command}")?;
        }
        if let Some(code) = self.code {
            writeln!(f, "  exit code: {code}")?;
        }
        for (index, line) in self.stderr.iter().enumerate() {
            writeln!(f, "  {} {line}", if index == 0 { "stderr:   " } else { "          " })?;
        }
        if !self.next.is_empty() {
            writeln!(f, "  next:      {}", self.next)?;
        }
        if let Some(resume) = &self.resume {
            writeln!(f, "  continue:  {resume}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Failure {}

/// The failure for a node that can't be reached, with exit code 5.
pub fn unreachable(node: &str, lost: &TransportError) -> Failure {
    let next = match lost {
        TransportError::HostKey(_) => "compare the fingerprint on the node's own console before you accept it",
        TransportError::Mismatch(_) => {
            "compare `system_disks` and `interfaces` with each server's console; after a correction, build the image again"
        }
        TransportError::Shell(_) => "run `chsh -s /bin/bash` there as that user",
        TransportError::Sudo(_) => "allow this user to use sudo without a password there, or log in as root",
        TransportError::Auth(_) => {
            "install your key with ssh-copy-id USER@HOST; for root on a fresh Debian, name an ordinary user as `login_user`, and run `hapair install`"
        }
        _ => "make sure that the node is on, and that `ssh` reaches it from here",
    };
    Failure::new(exit::UNREACHABLE, Some(node), lost.to_string(), next)
}

/// Returns a closure that turns a node's connection error into a [`Failure`].
pub fn unanswered(pair: &Pair) -> impl Fn((At, TransportError)) -> Failure {
    |(at, lost)| unreachable(&pair.at(at).name, &lost)
}

/// The failure for a node that does not meet the requirements, with exit code 4.
pub fn refused(node: Option<&str>, what: String, next: &str) -> Failure {
    Failure::new(exit::PREFLIGHT, node, what, next)
}

/// The failure for an operation that went wrong on a node, with exit code 1.
pub fn failed(node: Option<&str>, what: String, next: &str) -> Failure {
    Failure::new(exit::STEP_FAILED, node, what, next)
}
