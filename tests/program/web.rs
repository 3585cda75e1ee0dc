//! `hapair web`, in Chromium and with plain requests.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types, clippy::print_stdout)]

mod access;
mod accounts;
mod api;
mod audit;
mod bench;
mod browser;
mod daily;
mod installer;
#[allow(dead_code, reason = "the soak uses the rest")]
#[path = "../soak/lab.rs"]
mod lab;
mod machines;
mod pages;
mod refusals;
mod routine;
mod screenshots;
mod server;
pub(crate) mod simulated;
mod site;
mod team;
mod team_machines;
