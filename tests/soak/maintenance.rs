//! The events that are long-running hapair commands, either run to completion or killed half way.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hapair::node::At;

use crate::event::Run;
use crate::lab::{self, CLUSTER, Lab, NODES};
use crate::observe::until;

/// Runs a command. With `Run::Killed`, kills it at the event that contains `half_way`, and resumes it.
fn command(lab: &Lab, command: &str, run: Run, half_way: &str) -> Result<()> {
    if run == Run::Straight {
        return lab.hapair(command).map(drop);
    }
    lab.interrupt_hapair(command, half_way, Duration::ZERO, || Ok(()))?;
    resume(lab, command)
}

/// Runs a command again that was interrupted.
pub(crate) fn resume(lab: &Lab, command: &str) -> Result<()> {
    // A node may be booting. Only a refusal is retried, so that a failed step can't pass at the second attempt.
    until("the command to continue", || match lab.hapair(command) {
        Err(error) if ["exit status: 4", "exit status: 5"].iter().any(|it| format!("{error:#}").contains(it)) => {
            Err(error)
        }
        result => Ok(result),
    })?
    .map(drop)
}

/// Whether the machines are those of `tests/lab/server`.
fn are_servers() -> bool {
    !lab::is_simulated() && std::env::var("HARDWARE").is_ok_and(|kind| kind == "server")
}

/// Replaces the disk or the whole machine of a node, which must be off.
pub(crate) fn replace(lab: &Lab, at: At, whole_machine: bool, run: Run) -> Result<()> {
    lab.machine(if whole_machine { "replace-machine" } else { "replace-disk" }, at)?;
    lab.machine("power-on", at)?;
    until("the machine", || lab.ssh(at, "systemctl is-system-running --wait; :"))?;
    if whole_machine && are_servers() {
        duct::cmd!("tests/lab/server", "fit", (at.index() + 1).to_string()).run()?;
    }
    let words = if whole_machine {
        let key = lab.ssh(at, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2")?;
        format!("node replace {} --host-key {key}", NODES[at])
    } else {
        format!("node replace-disk {}", NODES[at])
    };
    command(lab, &words, run, r#""step":"drbd-sync""#)
}

/// Gives `hapair update` something to install.
pub(crate) fn publish_update(lab: &Lab) -> Result<()> {
    At::BOTH.into_iter().try_for_each(|at| lab.ssh(at, include_str!("../lab/publish.sh")).map(drop))
}

pub(crate) fn check_updated(lab: &Lab) -> Result<()> {
    for at in At::BOTH {
        let version = lab.ssh(at, "dpkg-query -W -f '${Version}' soak")?;
        ensure!(version == "2", "{} has the version {version}", NODES[at]);
    }
    Ok(())
}

pub(crate) fn update(lab: &Lab, run: Run) -> Result<()> {
    publish_update(lab)?;
    let proofs = || Ok::<_, anyhow::Error>(lab.status()?["fencing"]["proved"].take());
    let before = proofs()?;
    command(lab, &format!("update --confirm {CLUSTER}"), run, "to come back as before")?;
    check_updated(lab)?;
    let after = proofs()?;
    for at in At::BOTH {
        let (old, new) = (&before[at.index()], &after[at.index()]);
        ensure!(new["state"] == "proved" && new["last"] != old["last"], "the proof was not renewed: {new}");
    }
    Ok(())
}

pub(crate) fn shutdown(lab: &Lab, run: Run) -> Result<()> {
    command(lab, &format!("shutdown --confirm {CLUSTER}"), run, "keep them off")?;
    for at in At::BOTH {
        until("the shutdown", || (lab.machine("is-on", at)? == "off").then_some(()).context("the node is still on"))?;
    }
    // `startup` can only power nodes on over IPMI.
    for at in At::BOTH.into_iter().filter(|_| are_servers()) {
        lab.machine("power-on", at)?;
    }
    command(lab, "startup", run, "to join the cluster")
}

/// On machines, the new device takes the place of the two small partitions at the start of the data disk.
pub(crate) fn grow_pool(lab: &Lab, run: Run) -> Result<()> {
    const JOIN: &str = r"if [ -e /dev/ubdb2 ]; then
        sfdisk -q --no-reread --no-tell-kernel --delete /dev/ubdb 2 && delpart /dev/ubdb 2 &&
        echo ,128MiB | sfdisk -q --no-reread --no-tell-kernel -N 1 /dev/ubdb && resizepart /dev/ubdb 1 262144 && echo new; fi";
    let sectors =
        |at: At| -> Result<u64> { Ok(lab.ssh(at, "blockdev --getsz /dev/mapper/hapair-pool_tdata")?.trim().parse()?) };
    let spare = if lab::is_simulated() { Some("/dev/sdc") } else { are_servers().then_some("/dev/md1") };
    let prepare = &spare.map_or(JOIN.to_owned(), |spare| format!("pvs -o pv_name {spare} >/dev/null || echo new"));
    let device = spare.unwrap_or("/dev/ubdb1");
    let mut new = Vec::new();
    for at in At::BOTH {
        if !lab.ssh(at, prepare)?.is_empty() {
            new.push((at, sectors(at)?));
        }
    }
    let run = if new.is_empty() { Run::Straight } else { run };
    command(lab, &format!("pool grow {device}"), run, "lvextend")?;
    for (at, before) in new {
        ensure!(sectors(at)? > before + (100 << 11), "the pool of {} has not grown", NODES[at]);
    }
    Ok(())
}
