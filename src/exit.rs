//! Exit codes: scripts that call hapair rely on them.

/// Everything requested is done.
pub const DONE: u8 = 0;
/// A step failed.
pub const STEP_FAILED: u8 = 1;
/// Wrong usage of the command line.
pub const USAGE: u8 = 2;
/// Answers invalid or incomplete; all problems are listed at once.
pub const ANSWERS: u8 = 3;
/// The preflight refused: a node does not meet the requirements.
pub const PREFLIGHT: u8 = 4;
/// A node can't be reached, or its host key is not the known one.
pub const UNREACHABLE: u8 = 5;
/// Consent to destroy data is missing.
pub const CONSENT: u8 = 6;
/// Another run holds the lock.
pub const LOCKED: u8 = 7;
/// Interrupted by Ctrl-C.
pub const INTERRUPTED: u8 = 130;

/// The meaning of each code, for the man page.
pub const MEANINGS: [(u8, &str); 9] = [
    (DONE, "Done."),
    (STEP_FAILED, "A step failed, or hapair status found the pair degraded."),
    (USAGE, "Wrong usage."),
    (ANSWERS, "The answers are invalid or incomplete."),
    (PREFLIGHT, "The preflight checks failed; nothing was changed."),
    (UNREACHABLE, "A node can't be reached, or its host key is not the known one."),
    (CONSENT, "Consent to destroy data is missing; nothing was changed."),
    (LOCKED, "Another run holds the lock."),
    (INTERRUPTED, "Interrupted; run the same command again to continue."),
];

/// Wrong usage that the command line parser can't detect: exit code [`USAGE`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct WrongUsage(pub String);
