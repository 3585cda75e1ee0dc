//! Every command's own code on machines that are played: no process, no network.

mod check;
mod drill;
mod engine;
mod period;
mod simulated;
