//! Runs the real code of every command against simulated machines, without processes or a network.

mod check;
mod drill;
mod engine;
mod period;
mod simulated;
