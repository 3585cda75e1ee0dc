//! `hapair vm console`: the serial console of a guest, wherever it runs.

use std::time::{Duration, Instant};

use anyhow::Result;

use super::list;
use crate::answers::HypervisorKind;
use crate::command::print_message;
use crate::exit;
use crate::node::{At, Cmd, interactive};
use crate::run::failure::{refused, unreachable};
use crate::run::setup::Setup;

/// Exit codes after which the guest may reappear on another node: see `console.sh` and ssh(1).
const GONE: [i32; 2] = [75, 255];
/// How long the console waits for a guest to reappear. A failover with OCFS2 takes minutes.
const PATIENCE: Duration = Duration::from_secs(600);

/// Returns the hypervisor argument of the console scripts.
pub(super) fn hypervisor(setup: &Setup) -> &'static str {
    if setup.answers.hypervisor.kind == HypervisorKind::Xen { "xen" } else { "kvm" }
}

/// The error for a VM that has no console because it is not running.
pub(super) fn not_running(name: &str, state: &str) -> anyhow::Error {
    let next = if state == "off" { format!("hapair vm start {name}") } else { "hapair status".to_owned() };
    refused(None, format!("{name} is not running (state: {state})"), &next).into()
}

/// Connects the terminal to the guest's console, and follows the guest to the other node. Returns the exit code.
pub fn run(setup: &Setup, name: &str) -> Result<u8> {
    let answers = &setup.answers;
    if !answers.vms.iter().any(|vm| vm.name == name) {
        return Err(super::unknown(setup, name).into());
    }
    let console = Cmd::write_sh(include_str!("console.sh"), [hypervisor(setup), name]).argv;
    let mut gone: Option<Instant> = None;
    loop {
        let pair = setup.connect_available_read_only()?;
        let listing = list::query(answers, &pair)?;
        let (state, node) = listing.state_of(name);
        let waits = gone.is_some_and(|since| since.elapsed() < PATIENCE);
        match At::BOTH.into_iter().find(|at| state == "runs" && node == Some(answers.names()[*at])) {
            Some(at) => {
                let node = pair.at(at);
                // The cluster takes a while to notice that a node is lost.
                match node.exec(&Cmd::read(["true"])) {
                    Err(_) if waits => {}
                    Err(lost) => return Err(unreachable(&node.name, &lost).into()),
                    Ok(_) => {
                        print_message(&format!("The serial console of {name} on {}. Ctrl-] leaves it.", node.name));
                        let target = setup.target(&answers.nodes[at]);
                        match interactive::run(target.as_ref(), &console)? {
                            0 => return Ok(exit::DONE),
                            code if GONE.contains(&code) => gone = Some(Instant::now()),
                            _ => return Ok(exit::STEP_FAILED),
                        }
                        print_message(&format!("{name} has left {}; waiting for it. Ctrl-C gives up.", node.name));
                    }
                }
            }
            None if gone.is_some() && state == "off" => {
                print_message(&format!("{name} was stopped."));
                return Ok(exit::DONE);
            }
            None if waits => {}
            None => return Err(not_running(name, state)),
        }
        std::thread::sleep(Duration::from_secs(3));
    }
}
