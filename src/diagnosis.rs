//! Diagnosis before an install and on a running pair: what is wrong, why it matters and how to fix it.

pub mod preflight;
pub mod status;
pub mod timeline;
