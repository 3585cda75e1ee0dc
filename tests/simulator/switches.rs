//! The switches of the lab (docs/rehearsal.md), and those that only the simulated pair has.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::{Result, bail, ensure};

use crate::machine::{self, WITNESS, shell};
use crate::world::{self, World};
use crate::{lvm, programs, ssh};

/// Fills the root file system. The reserve starts as a sparse file, so it is allocated first.
const FILL_ROOT: &str = r#"reserve=root/var/lib/hapair/reserve; [ ! -s $reserve ] || fallocate -l "$(stat -c %s $reserve)" $reserve
    fallocate -l 64M root/filler; mount --options-mode ignore -o "remount,size=$(($(stat -f -c '(%b - %f) * %S' disk)))" disk"#;
const FREE_ROOT: &str = "mount --options-mode ignore -o remount,size=20G disk; rm root/filler";

pub(crate) fn answer(mut stream: &UnixStream) -> Result<()> {
    let mut request = String::new();
    BufReader::new(stream).read_line(&mut request)?;
    let answer = world::change(|world| execute(world, request.trim()))?;
    Ok(writeln!(stream, "{answer}")?)
}

fn execute(world: &mut World, request: &str) -> Result<String> {
    world.clock.last_progress = world.now();
    let (verb, object) = request.split_once(' ').unwrap_or((request, ""));
    match (verb, object, ["1", "2", "witness"].iter().position(|name| *name == object)) {
        ("fail", ..) => {
            let (words, message) = object.split_once(": ").unwrap_or((object, "this call is made to fail"));
            world.faults.insert(words.to_owned(), Some(message.to_owned()));
        }
        ("count", ..) => {
            let calls = world.calls.iter().filter(|(call, _)| programs::has_words(call, object));
            return Ok(calls.map(|(_, count)| count).sum::<usize>().to_string());
        }
        ("hang", ..) => drop(world.faults.insert(object.to_owned(), None)),
        ("mend", ..) => ensure!(world.faults.remove(object).is_some(), "{object} is in order"),
        ("kill-before-orders", "on", _) => world.killer = Some(ssh::Killer::default()),
        ("kill-before-orders", "off", _) => return Ok(world.killer.take().unwrap_or_default().kills.to_string()),
        ("pause-ms", ..) => world.clock.pause = Duration::from_millis(object.parse()?),
        ("cut" | "restore", "cluster" | "second", _) => {
            world.trace(0, request);
            world.is_cut[usize::from(object == "second")] = verb == "cut";
        }
        ("is-on", _, Some(node)) => return Ok(if world.machines[node].is_on() { "on" } else { "off" }.to_owned()),
        ("power-off" | "unplug", _, Some(node)) => {
            (world.machines[node].is_broken, world.machines[node].has_bmc) = (true, verb != "unplug");
            machine::power_off(world, node);
        }
        ("power-on", _, Some(node)) => {
            (world.machines[node].is_broken, world.machines[node].has_bmc) = (false, true);
            machine::power_on(world, node);
        }
        ("bmc-off" | "bmc-on", _, Some(node)) => world.machines[node].has_bmc = verb == "bmc-on",
        ("fail-disk" | "restore-disk", _, Some(node)) => {
            world.machines[node].disks.lvm.has_failed = verb == "fail-disk";
        }
        ("replace-disk", _, Some(node)) => world.machines[node].disks.lvm = lvm::Lvm::default(),
        ("replace-machine", _, Some(node @ ..WITNESS)) => world.machines[node].replace(&world.image, node)?,
        ("fill-pool", _, Some(node)) => world.machines[node].disks.lvm.is_full = true,
        ("fill-root", _, Some(node)) => shell(&world.machines[node].folder, FILL_ROOT, &[])?,
        ("free-root", _, Some(node)) => shell(&world.machines[node].folder, FREE_ROOT, &[])?,
        _ => bail!("there is no switch {request:?}"),
    }
    Ok("ok".to_owned())
}
