//! End-to-end tests of the binary, with real processes, a real terminal and a real sshd on loopback.

mod cli;
mod commands;
mod config;
mod design;
mod monitoring;
mod pages;
mod pair;
mod resume;
mod screen;
#[path = "../simulator/launch.rs"]
mod simulator;
mod ssh;
mod sshd;
mod ups;
mod web;
mod wizard;
