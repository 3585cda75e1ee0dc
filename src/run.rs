//! Runs a command: the setup, the engine, and the records that a run leaves on this machine and on the nodes.

pub mod atomic;
pub mod audit;
pub mod cancel;
pub mod config;
pub mod continuation;
pub mod download;
pub mod engine;
pub mod event;
pub mod failure;
pub mod first_copy;
pub mod journal;
pub mod lock;
pub mod log;
pub mod measure;
pub mod outcome;
pub mod record;
pub mod secrets;
pub mod session;
pub mod setup;
pub mod state;
pub mod ticker;
