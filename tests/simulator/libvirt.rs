//! `virsh`, for guests that exist only while they run.

use std::io::{Read as _, Write as _};

use anyhow::{Context, Result};
use hapair::answers::DiskPolicy;
use hapair::pair::guest::iotune;
use roxmltree::{Document, Node};
use rustix::event::{PollFd, PollFlags, Timespec};

use crate::call::{Call, Options, Reply, unknown};
use crate::drbd;
use crate::guest::{self, Disk, Guest, Memory, Pause};
use crate::machine::{Boot, Daemon, NAMES};
use crate::world::{self, World};

const OPTIONS: &str = "-c= -q -r|--readonly --auto-converge --domain= --event= --file= --list-active --listen-address= --live --loop --mac= \
                       --name --rawstats --reason --state --state-running --target= --timeout= --timeout-suspend --type= \
                       --details --group-name= --total-bytes-sec= --total-iops-sec= --path= --source= --eject --update --force";

fn error(why: impl std::fmt::Display) -> Reply {
    Reply::failure(1, format!("error: {why}"))
}

fn attribute<'a>(node: Node<'a, '_>, child: &str, name: &str) -> Option<&'a str> {
    node.children().find(|it| it.has_tag_name(child))?.attribute(name)
}

/// The mirrored disks of a definition; `None` if one of them can't be opened.
fn open_disks(world: &World, node: usize, xml: &Document<'_>) -> Option<Vec<Disk>> {
    let minor = |disk| Some((disk, attribute(disk, "source", "dev")?.strip_prefix("/dev/drbd")?.parse().ok()?));
    let open = |(disk, minor)| {
        Some(Disk {
            minor,
            target: attribute(disk, "target", "dev")?.to_owned(),
            bytes: drbd::size_if_primary(world, node, minor)?,
        })
    };
    xml.descendants().filter(|it| it.has_tag_name("disk")).filter_map(minor).map(open).collect()
}

pub(crate) fn virsh(call: &Call) -> Result<Reply> {
    let (boot, options) = (call.boot(), call.options(OPTIONS)?);
    let mut words = options.operands.clone();
    words.splice(1..1, options.get("--domain"));
    if !boot.query(|world| world.on(boot.node).systemd.is_active("libvirtd.service"))? {
        return Ok(error("failed to connect to the hypervisor"));
    }
    match words[..] {
        ["create", file] => {
            let mut memory = Memory::default();
            memory.xml = boot.query(|world| world.machines[boot.node].read(file).replace('"', "'"))?;
            boot.sleep(1)?;
            boot.query(|world| memory.boot(world.uuid(), world.now()))?;
            start(boot, memory)
        }
        ["migrate", name, _, _] => migrate(boot, name),
        ["console", name] => console(call, name),
        ["event"] => boot
            .wait(u64::MAX, |world| !world.on(boot.node).systemd.is_active("hapair-guest-reboots.service"))
            .map(|_| Reply::OK),
        ["list"] if options.has("--name") => boot.query(|world| {
            let listed = world
                .on(boot.node)
                .guests
                .iter()
                .filter(|(_, it)| it.memory.pause.is_none() || !options.has("--state-running"));
            Reply::lines(listed.map(|(name, _)| name))
        }),
        ["domstats"] => boot.query(|world| {
            Reply::lines(world.on(boot.node).guests.iter().map(|(name, guest)| {
                let (state, reason) = guest.memory.pause.map_or((1, 1), |reason| (3, reason as u8));
                format!("Domain: '{name}'\n  state.state={state}\n  state.reason={reason}\n")
            }))
        }),
        [verb, name, ref rest @ ..] => {
            let input = if options.get("--file") == Some("/dev/stdin") {
                call.input()?.replace('"', "'")
            } else {
                String::new()
            };
            boot.change(|world| of_guest(world, boot.node, name, (verb, rest), &options, &input))
        }
        _ => unknown(),
    }
}

fn of_guest(
    world: &mut World,
    node: usize,
    name: &str,
    command: (&str, &[&str]),
    options: &Options<'_>,
    input: &str,
) -> Result<Reply> {
    let (now, new_disks) = (world.now(), Document::parse(input).ok().and_then(|xml| open_disks(world, node, &xml)));
    let Some(guest) = world.on(node).guests.get_mut(name) else {
        return Ok(error(format!("failed to get domain '{name}'")));
    };
    let (memory, path) = (&mut guest.memory, |disk: &Disk| format!("/dev/drbd{}", disk.minor));
    match command {
        ("domid", []) => return Ok(Reply::line(&guest.qemu.pid)),
        ("domstate", []) => return Ok(Reply::line(memory.pause.map_or("running", |_| "paused"))),
        ("dumpxml", []) => return Ok(Reply::line(&memory.xml)),
        ("domiflist", []) => {
            return Ok(Reply::lines(memory.macs().map(|mac| format!(" vnet0 bridge br0 virtio {mac}"))));
        }
        ("domblklist", []) => {
            let kind = if options.has("--details") { " block disk" } else { "" };
            let disks = memory.disks.iter().map(|disk| format!("{kind} {} {}", disk.target, path(disk)));
            let xml = Document::parse(&memory.xml)?;
            let cds = xml.descendants().filter(|it| it.attribute("device") == Some("cdrom")).filter_map(|drive| {
                let kind = if options.has("--details") { " file cdrom" } else { "" };
                let file = attribute(drive, "source", "file").unwrap_or("-");
                Some(format!("{kind} {} {file}", attribute(drive, "target", "dev")?))
            });
            return Ok(Reply::lines(disks.chain(cds)));
        }
        ("change-media", []) => {
            let (target, xml) = (options.require("--path")?, Document::parse(&memory.xml)?);
            let drive = xml.descendants().find(|it| attribute(*it, "target", "dev") == Some(target));
            let range = drive.context("no such drive")?.range();
            let source = options.get("--source").map(|file| format!("<source file='{file}'/>")).unwrap_or_default();
            let new = format!("<disk type='file' device='cdrom'>{source}<target dev='{target}' bus='sata'/></disk>");
            memory.xml.replace_range(range, &new);
        }
        ("blkdeviotune", [_]) => {
            let [disk_rate, disk_iops] = ["--total-bytes-sec", "--total-iops-sec"]
                .map(|it| options.get(it)?.parse().ok().filter(|limit| *limit > 0));
            let limits = iotune::element(&DiskPolicy { disk_rate, disk_iops, snapshots: None });
            memory.xml = iotune::set(&memory.xml, &format!(" {limits}"));
        }
        ("domblkinfo", [device]) => {
            return Ok(Reply::lines(
                memory.disks.iter().filter(|it| path(it) == *device).map(|it| format!("Capacity: {}", it.bytes)),
            ));
        }
        // The migration of a busy, throttled guest never converges.
        ("domjobinfo", []) if guest.is_migrating && guest.is_throttled && memory.is_busy => {
            guest.passes += 4;
            return Ok(Reply::line(format!("memory_iteration: {}", guest.passes)));
        }
        ("migrate-setmaxdowntime", [ms]) => drop(ms.parse::<u32>()?),
        ("domjobinfo", []) => {
            return Ok(Reply::line(if guest.is_migrating { "Memory processed: 1 MiB" } else { "Job type: None" }));
        }
        ("domfsfreeze" | "domfsthaw" | "domfsinfo", []) => return Ok(error("Guest agent is not responding")),
        ("domdisplay", []) => return Ok(error("No graphical display found")),
        ("shutdown", []) => memory.press_power_button(now),
        ("suspend", []) => memory.pause = memory.pause.or(Some(Pause::User)),
        ("resume", []) => memory.pause = None,
        ("destroy", []) => guest::end(world, node, name, "is destroyed"),
        ("domjobabort", []) => guest.is_migrating = false,
        ("migrate-setspeed", [mib]) => guest.is_throttled = mib.parse::<u32>()? < 10,
        ("blockresize", [device, kib]) => {
            memory.disks.iter_mut().find(|it| path(it) == *device).context("no such disk")?.bytes =
                kib.parse::<u64>()? << 10;
        }
        ("attach-device", []) => {
            let Some(disks) = new_disks else { return Ok(error("Could not open the disk: Read-only file system")) };
            memory.disks.extend(disks);
            memory.xml = memory.xml.replace("</devices>", &format!("{input}</devices>"));
        }
        ("detach-disk" | "detach-interface", []) => {
            let (id, xml) = (options.get("--target").or(options.get("--mac")), Document::parse(&memory.xml)?);
            let device =
                xml.descendants().find(|it| attribute(*it, "mac", "address").or(attribute(*it, "target", "dev")) == id);
            memory.xml.replace_range(device.context("no such device")?.range(), "");
            memory.disks.retain(|disk| Some(disk.target.as_str()) != id);
        }
        _ => return unknown(),
    }
    Ok(Reply::OK)
}

/// Starts QEMU, for a new guest or for an incoming migration.
fn start(boot: Boot, mut memory: Memory) -> Result<Reply> {
    let text = memory.xml.clone();
    let Ok(xml) = Document::parse(&text) else { return Ok(error("the definition can't be read")) };
    let texts = |tag: &'static str| xml.descendants().filter(move |it| it.has_tag_name(tag)).filter_map(|it| it.text());
    let name = texts("name").next().context("the guest has no name")?;
    boot.run(&["sh", "-c", r#"for hook in /etc/libvirt/hooks/qemu.d/*; do "$hook" "$0" prepare begin -; done"#, name])?;
    boot.change(|world| {
        let (machine, node) = (&world.machines[boot.node], boot.node);
        let Some(disks) = open_disks(world, node, &xml) else {
            return Ok(error("Could not open a disk: Read-only file system"));
        };
        if let Some(missing) = texts("kernel").chain(texts("initrd")).find(|path| !machine.path(path).exists()) {
            return Ok(error(format!("{missing}: No such file or directory")));
        }
        if let Err(full) = machine.write(&format!("/var/lib/libvirt/qemu/domain-{name}"), name) {
            return Ok(error(full.root_cause()));
        }
        let consoles = xml.descendants().filter(|it| it.has_tag_name("serial") && texts("kernel").next().is_some());
        for file in consoles.filter_map(|it| attribute(it, "source", "path").or(attribute(it, "log", "file"))) {
            let (file, prompt) = (file.to_owned(), format!("{name} login: "));
            world::spawn(move || {
                boot.sleep(20).and_then(|()| boot.query(|world| drop(world.machines[node].write(&file, &prompt))))
            });
        }
        if world.on(node).guests.contains_key(name) {
            return Ok(error(format!("domain '{name}' is already active")));
        }
        let qemu = Daemon::start(&mut world.on(node).command(&[
            "qemu-system-x86_64",
            "-name",
            &format!("guest={name},debug-threads=on"),
        ]))?;
        world.machines[node].write(&format!("/run/libvirt/qemu/{name}.pid"), &qemu.pid)?;
        world.trace(node, &format!("{name} {}", if memory.pause.is_some() { "is arriving" } else { "boots" }));
        memory.disks = disks;
        world
            .on(node)
            .guests
            .insert(name.to_owned(), Guest { qemu, memory, is_migrating: false, is_throttled: false, passes: 0 });
        Ok(Reply::OK)
    })
}

fn migrate(boot: Boot, name: &str) -> Result<Reply> {
    let (node, peer) = (boot.node, 1 - boot.node);
    let has_libvirt =
        |world: &World, side: usize| world.system(side).is_some_and(|it| it.systemd.is_active("libvirtd.service"));
    let begun = boot.query(|world| {
        let target = world.system(peer).filter(|_| has_libvirt(world, peer) && !world.is_cut[0])?.boot;
        let guest = world.on(node).guests.get_mut(name).filter(|guest| guest.memory.pause != Some(Pause::IoError))?;
        guest.is_migrating = true;
        Some((
            target,
            guest.memory.clone(),
            if guest.is_throttled {
                120
            } else if guest.memory.is_busy {
                20
            } else {
                2
            },
        ))
    })?;
    let Some((target, mut memory, seconds)) = begun else {
        return Ok(error("the guest or the other libvirtd is not ready"));
    };
    memory.pause = Some(Pause::Migration);
    let prepared = start(target, memory).unwrap_or_else(error);
    let is_aborted =
        |world: &mut World| prepared.code != 0 || !world.on(node).guests.get(name).is_some_and(|it| it.is_migrating);
    let is_cut_off = |world: &mut World| world.is_cut[0] || !target.is_current(world);
    // TCP gives up long after the agent should have.
    let is_through =
        boot.wait(seconds, is_aborted).and_then(|_| boot.wait(900, |world| is_aborted(world) || !is_cut_off(world)))?;
    world::change(|world| {
        let has_target = prepared.code == 0 && !is_cut_off(world) && world.on(peer).guests.contains_key(name);
        if boot.is_current(world) && is_through && !is_aborted(world) && has_target {
            world.on(peer).guests.get_mut(name).unwrap().memory = world.on(node).guests[name].memory.clone();
            guest::end(world, node, name, "has moved");
            return Ok(Reply::OK);
        }
        if has_target {
            guest::end(world, peer, name, "has not arrived");
        }
        if let Some(guest) = world.machines[node].system.as_mut().and_then(|system| system.guests.get_mut(name)) {
            guest.is_migrating = false;
        }
        Ok(if prepared.code == 0 { error("operation aborted: migration job: canceled") } else { prepared.clone() })
    })
}

/// Shows a prompt and echoes the input, until the guest leaves this node.
fn console(call: &Call, name: &str) -> Result<Reply> {
    let (boot, [mut input, mut output, _], mut line) = (call.boot(), call.streams.each_ref(), [0; 1000]);
    let mut is_open = write!(output, "{name} on {} login: ", NAMES[boot.node]).is_ok();
    while is_open && boot.query(|world| world.on(boot.node).guests.contains_key(name))? {
        if rustix::event::poll(
            &mut [PollFd::new(&input, PollFlags::IN)],
            Some(&Timespec { tv_sec: 0, tv_nsec: 100_000_000 }),
        )? > 0
        {
            let length = input.read(&mut line).unwrap_or(0);
            is_open = length > 0 && output.write_all(&[b"the guest got ", &line[..length]].concat()).is_ok();
        }
    }
    Ok(Reply::OK)
}
