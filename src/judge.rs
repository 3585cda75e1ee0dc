//! What is wrong, why it matters and what to do: before an install, and on a running pair.

pub mod preflight;
pub mod status;
pub mod timeline;
