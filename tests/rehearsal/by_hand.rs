//! Builds a pair manually: the script that `hapair plan --offline --format sh` prints is pasted into a shell part by
//! part, as a user would. The pair gets the keys that earlier releases printed. `status` must report those keys, and
//! they must be replaceable while the VM keeps running.

use std::fmt::Write as _;

use anyhow::{Context, Result, bail};

use hapair::answers::written;
use hapair::command::{plan, print, print_message};
use hapair::diagnosis::status::ClusterStatus;
use hapair::lab::{command, proof, write_private};
use hapair::node::{At, Cmd, quote};
use hapair::plan::action::partition::CREATE_HINT;
use hapair::run::setup::{GlobalOptions, Setup};

/// The steps that replace the keys, in the order that `status` gives.
const STEPS: [&str; 2] = ["drbd-resource", "messaging"];

/// Builds the pair by hand, then replaces its keys.
///
/// # Errors
/// When a part of the script fails, or the VM doesn't keep running while the keys are replaced.
pub(super) fn build(stage: &proof::ProofContext<'_>) -> Result<()> {
    let folder = &stage.setup.state;
    let answers = folder.join("by-hand.yaml");
    write_private(&answers, &written::text(&stage.setup.answers)?)?;
    let login = stage.lab.login(hapair::lab::machines::Machine::First);
    let config = folder.join("ssh-config");
    let lines = format!(
        "IdentityFile {}\nUserKnownHostsFile {}\nLogLevel ERROR\n",
        login.key.display(),
        login.known_hosts.display()
    );
    std::fs::write(&config, lines).context("writing the ssh configuration")?;
    let lab = Some(stage.lab.hypervisor());
    let global_options =
        GlobalOptions { ssh_config: Some(config), identity: None, lab, ..stage.setup.global_options.clone() };
    let setup = Setup::load(&answers, global_options, hapair::answers::load::Secrets::Leave)?;
    let script = plan::text(&setup, &plan::Options { step: None, offline: true, format: plan::Format::Sh })?;
    let typed = with_input(&setup, &with_printed_keys(&script)?)?;
    print_message("building the pair by hand, with the printed script");
    command::run_with_input("paste the printed script", "bash", &["-s"], typed.as_bytes())?;
    print("proof: the printed script, pasted part by part, builds a pair with fencing and a VM\n")?;
    proof::prove_health(stage)?;
    renew_keys(stage)
}

/// The script with everything that its reader types: the passwords after the part that asks for them; the command that
/// creates the partitions before the part whose question names it; and `yes` after the part that asks whether the
/// devices may be erased.
fn with_input(setup: &Setup, script: &str) -> Result<String> {
    let mut answers = setup.answers.clone();
    let mut text = String::new();
    let mut parts = script.split("\n# === ");
    text.push_str(parts.next().unwrap_or_default());
    for part in parts {
        if let Some((_, rest)) = part.split_once(CREATE_HINT) {
            let make = rest.split_once(". ").map_or(rest, |(make, _)| make);
            let _ = writeln!(text, "\non both {}", quote::line(&["sh", "-c", make].map(str::to_owned)));
        }
        let _ = write!(text, "\n# === {part}\n");
        if part.starts_with("The secrets") {
            for (_, secret) in answers.fencing.method.secrets() {
                let _ = writeln!(text, "{}", secret.reveal());
            }
        }
        if part.contains("\ndecide ") {
            text.push_str("yes\n");
        }
    }
    if !text.contains("\nyes\n") {
        bail!("the script doesn't ask whether the devices may be erased");
    }
    Ok(text)
}

/// Replaces the keys that the script generates by those that earlier releases printed.
fn with_printed_keys(script: &str) -> Result<String> {
    let random = "head -c 256 /dev/urandom >";
    let drbd = "hapair_secret_drbd=$(head -c 20 /dev/urandom | od -An -tx1 | tr -d ' \\n')";
    if !script.contains(random) || !script.contains(drbd) {
        bail!("the script doesn't generate random keys");
    }
    let printed = format!("printf %s '{}' >", "made by hapair at install, ".repeat(10));
    Ok(script.replace(random, &printed).replace(drbd, "hapair_secret_drbd=made-by-hapair-at-install"))
}

/// `status` reports the printed keys, the steps that it names replace them, and the VM keeps running.
fn renew_keys(stage: &proof::ProofContext<'_>) -> Result<()> {
    let told = || {
        let status = ClusterStatus::query(&stage.setup.answers, stage.pair);
        status.problems.into_iter().filter(|problem| problem.kind.name() == "printed-key").collect::<Vec<_>>()
    };
    let before = told();
    if before.len() != 2 {
        bail!("`hapair status` must report that both nodes use printed keys, but it reports {before:?}");
    }
    let vm = stage.setup.answers.vms.first().context("the answers have no VM")?;
    let guest = || -> Result<Vec<String>> {
        let read = Cmd::read_sh(
            "{ cat \"/run/hapair/StandIn-$1.pid\" || xl domid \"$1\" || virsh domid \"$1\"; } 2>/dev/null
cat /proc/sys/kernel/random/boot_id",
            [&vm.name],
        );
        At::BOTH.into_iter().map(|at| proof::exec(stage.pair, at, &read)).collect()
    };
    let running = guest()?;
    for id in STEPS {
        stage.hapair.run_ok(&["step", id], stage.cancel).context("on a pair that was built by hand")?;
    }
    if guest()? != running {
        bail!("the VM or a node was restarted while the keys were replaced: {running:?} before, {:?} after", guest()?);
    }
    let after = told();
    if !after.is_empty() {
        bail!("`hapair status` still reports printed keys: {after:?}");
    }
    proof::prove_health(stage)?;
    print("proof: a pair with publicly known keys got its own on both nodes, and its VM kept running\n")?;
    // The following install tests the fencing by rebooting each node, with the new keys. It refuses while a VM runs,
    // because the test would kill the VM.
    set_role(stage, &vm.name, "Stopped")
}

/// Sets a VM's target role in the cluster, and waits until the cluster has applied it.
fn set_role(stage: &proof::ProofContext<'_>, vm: &str, role: &str) -> Result<()> {
    let set = ["crm_resource", "--resource", vm, "--meta", "--set-parameter", "target-role", "--parameter-value", role];
    let wait = Cmd::write(["crm_resource", "--wait", "--timeout=300s"]).timeout(std::time::Duration::from_secs(320));
    for cmd in [Cmd::write(set), wait] {
        proof::exec(stage.pair, At::First, &cmd)?;
    }
    Ok(())
}

/// Restarts the VM that was stopped for the fencing test.
pub(super) fn restart_vm(stage: &proof::ProofContext<'_>) -> Result<()> {
    let vm = stage.setup.answers.vms.first().context("the answers have no VM")?;
    set_role(stage, &vm.name, "Started")
}
