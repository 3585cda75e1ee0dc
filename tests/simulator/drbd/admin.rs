//! `drbdadm` and `drbdsetup`.

use anyhow::Result;

use super::{Config, Device, Disk, JUST_CREATED, Metadata, Network, connected, handshake, resource};
use crate::call::{Call, Options, Reply, unknown};
use crate::machine::{Boot, Machine};
use crate::world::World;

/// A resource on a node, or one of its volumes.
#[derive(Clone, Copy)]
struct Target<'a> {
    node: usize,
    name: &'a str,
    volume: Option<u32>,
}

impl Target<'_> {
    fn covers(self, number: u32) -> bool {
        self.volume.is_none_or(|volume| volume == number)
    }

    fn devices(self, world: &mut World) -> Vec<&mut Device> {
        let devices = resource(world, self.node, self.name).into_iter().flat_map(|it| &mut it.devices);
        devices.filter(|(number, _)| self.covers(**number)).map(|(_, device)| device).collect()
    }

    fn on_peer(self) -> Self {
        Self { node: 1 - self.node, ..self }
    }
}

fn refused(why: &str) -> Reply {
    Reply::failure(11, format!("State change failed: {why}"))
}

/// The usable size of a volume of this size, excluding the metadata.
fn usable(bytes: u64) -> u64 {
    bytes - ((bytes / 512).div_ceil(1 << 18) * 8 + 72) * 512
}

pub(crate) fn drbdadm(call: &Call) -> Result<Reply> {
    let known = "-d --allow-two-primaries= --assume-clean --assume-peer-has-space --c-plan-ahead= --clear-bitmap --discard-my-data --fencing= --force --protocol= \
                 --resync-rate=";
    let (boot, options, mut all) = (call.boot(), call.options(known)?, Reply::OK);
    let (verb, names) = match &options.operands[..] {
        ["sh-resources"] => {
            return boot.query(|world| Reply::line(Config::names(&world.machines[boot.node]).join(" ")));
        }
        [verb, "all"] => (verb, boot.query(|world| Config::names(&world.machines[boot.node]))?),
        [verb, names @ ..] if !names.is_empty() => (verb, names.iter().map(|name| (*name).to_owned()).collect()),
        _ => return unknown(),
    };
    for name in names {
        let (name, volume) = name.split_once('/').map_or((&*name, None), |(name, volume)| (name, volume.parse().ok()));
        let Some(config) = boot.query(|world| Config::read(&world.machines[boot.node], name))? else {
            return Ok(Reply::failure(1, format!("'{name}' not defined in your config (for this host).")));
        };
        let reply = execute(boot, verb, Target { node: boot.node, name, volume }, &config, &options)?;
        all = Reply {
            code: all.code.max(reply.code),
            output: all.output + &reply.output,
            errors: all.errors + &reply.errors,
        };
    }
    Ok(all)
}

pub(crate) fn drbdsetup(call: &Call) -> Result<Reply> {
    let (boot, node) = (call.boot(), call.boot().node);
    let (verb, name, volume) = match call.words()[..] {
        ["show"] | ["show", "all"] => {
            let show = |lvm: &crate::lvm::Lvm, (name, own): (&String, &super::Resource)| {
                let two = if own.config.allows_two_primaries { "    allow-two-primaries yes;\n" } else { "" };
                let disk = |it: &Device| {
                    format!("    device minor {};\n    disk \"/dev/{}\";\n", it.minor, lvm.full_name(&it.backing))
                };
                format!("resource {name} {{\n{two}{}}}", own.devices.values().map(disk).collect::<String>())
            };
            return boot.query(|world| {
                let machine = &world.machines[node];
                Reply::lines(machine.system.iter().flat_map(|it| &it.drbd).map(|it| show(&machine.disks.lvm, it)))
            });
        }
        [verb @ ("primary" | "secondary" | "detach" | "del-minor"), minor] => {
            let minor = minor.parse()?;
            let found = boot.query(|world| {
                super::find(world, node, minor).map(|(name, number, _)| (verb, name.clone(), Some(number)))
            })?;
            let Some(found) = found else { return Ok(Reply::failure(10, "Device minor not allocated")) };
            found
        }
        _ => return unknown(),
    };
    execute(boot, verb, Target { node, name: &name, volume }, &Config::default(), &Options::default())
}

fn execute(boot: Boot, verb: &str, target: Target<'_>, config: &Config, options: &Options<'_>) -> Result<Reply> {
    if let Some(reply) = boot.query(|world| query(world, verb, target, config, options))? {
        return Ok(reply);
    }
    // A change needs the peer's answer, or its loss.
    boot.wait(u64::MAX, |world| !super::is_silent(world, target.node, target.name))?;
    let needs_fencing = |world: &mut World| {
        let is_in_doubt =
            |it: &&mut Device| !it.is_primary && it.peer_disk == Disk::DUnknown && it.state.disk >= Disk::Consistent;
        target.devices(world).iter().any(is_in_doubt)
            && resource(world, target.node, target.name).unwrap().config.has_fencing
    };
    if verb == "primary"
        && boot.query(needs_fencing)?
        && !super::fence_peer(boot, target.name)?
        && boot.query(needs_fencing)?
    {
        return Ok(refused("(-7) Refusing to be Primary while peer is not outdated"));
    }
    boot.change(|world| change(world, verb, target, config, options))
}

/// The answer to a command that changes nothing.
fn query(world: &mut World, verb: &str, target: Target<'_>, config: &Config, options: &Options<'_>) -> Option<Reply> {
    let machine = &world.machines[target.node];
    let volumes = config.volumes.iter().filter(|(number, _)| target.covers(**number)).map(|(_, volume)| volume);
    let own = machine.system.as_ref()?.drbd.get(target.name);
    let devices =
        || own.into_iter().flat_map(|it| &it.devices).filter(|(number, _)| target.covers(**number)).map(|(_, it)| it);
    Some(match (verb, own) {
        ("sh-dev", _) => Reply::lines(volumes.map(|volume| format!("/dev/drbd{}", volume.minor))),
        ("sh-ll-dev", _) => {
            Reply::lines(volumes.map(|volume| format!("/dev/{}", machine.disks.lvm.full_name(&volume.backing))))
        }
        ("get-gi", _) => {
            let line = |state: Metadata| state.uuids.map(|uuid| format!("{uuid:016X}:")).concat() + "0:0:0:0:0:0:0";
            let lines: Option<Vec<_>> = volumes.map(|volume| metadata(machine, &volume.backing).map(line)).collect();
            lines
                .filter(|_| devices().all(Device::has_disk))
                .map_or_else(|| Reply::failure(1, "Device has no disk"), Reply::lines)
        }
        ("adjust", _) if options.has("-d") => {
            let is_whole = devices().filter(|it| it.has_disk()).count() == config.volumes.len();
            let pending = match own {
                None => Some("new-resource"),
                Some(_) if !is_whole => Some("attach"),
                Some(own) if own.network == Network::StandAlone => Some("connect"),
                Some(own) => (own.config != Config { volumes: own.config.volumes.clone(), ..config.clone() })
                    .then_some("net-options"),
            };
            Reply::lines(pending.map(|verb| format!("drbdsetup-84 {verb} {}", target.name)))
        }
        ("role", Some(_)) => Reply::lines(devices().map(Device::roles)),
        ("dstate", Some(_)) => Reply::lines(devices().map(Device::disks)),
        ("cstate", Some(own)) => Reply::lines(devices().map(|device| device.connection(own.network))),
        _ => return None,
    })
}

fn metadata(machine: &Machine, backing: &str) -> Option<Metadata> {
    machine.disks.lvm.volumes.get(backing)?.drbd.filter(|_| !machine.disks.lvm.has_failed)
}

fn change(world: &mut World, verb: &str, target: Target<'_>, config: &Config, options: &Options<'_>) -> Result<Reply> {
    let (Target { node, name, .. }, waiting, uuid) = (target, handshake::waiting(world), world.now() << 1);
    match (verb, resource(world, node, name)) {
        ("create-md", _) => {
            if target.devices(world).iter().any(|device| device.has_disk()) {
                return Ok(Reply::failure(20, "Device is configured!"));
            }
            for (_, volume) in config.volumes.iter().filter(|(number, _)| target.covers(**number)) {
                let Some(volume) = world.machines[node].disks.lvm.volumes.get_mut(&volume.backing) else {
                    return Ok(Reply::failure(20, "open failed: No such file or directory"));
                };
                let (uuids, bytes) = ([JUST_CREATED, 0, 0, 0], usable(volume.bytes));
                volume.drbd = Some(Metadata { uuids, disk: Disk::Inconsistent, bytes, ..Metadata::default() });
            }
        }
        ("up" | "adjust" | "adjust-with-progress", _) => {
            let own = world.on(node).drbd.entry(name.to_owned()).or_default();
            own.config = config.clone();
            own.devices.retain(|number, device| device.is_primary || config.volumes.contains_key(number));
            for (number, volume) in &config.volumes {
                let new = Device {
                    minor: volume.minor,
                    backing: volume.backing.clone(),
                    peer_disk: Disk::DUnknown,
                    ..Device::default()
                };
                own.devices.entry(*number).or_insert(new);
            }
            let (attached, own) = (attach(world, target)?, resource(world, node, name).unwrap());
            if own.network == Network::StandAlone && (attached.code == 0 || verb == "adjust-with-progress") {
                own.network = waiting;
            }
            return Ok(attached);
        }
        ("down", None) => {}
        (_, None) => return Ok(Reply::failure(10, format!("{name}: No such resource"))),
        ("attach", _) => return attach(world, target),
        ("primary", _) => return promote(world, target, options.has("--force")),
        ("secondary" | "down", _) => {
            let minors: Vec<u32> = target.devices(world).iter().map(|device| device.minor).collect();
            if world.on(node).guests.values().any(|guest| minors.iter().any(|minor| guest.uses(*minor))) {
                return Ok(refused("(-12) Device is held open by someone"));
            }
            super::replicate_writes_of_programs(world, node, name)?;
            target.devices(world).into_iter().for_each(|device| device.is_primary = false);
            for minor in minors {
                world.machines[node].link(&format!("/dev/drbd{minor}"), "/secondary/cannot-be-opened")?;
            }
            if verb == "down" {
                disconnect(world, target)?;
                super::publish(world, node)?;
                world.on(node).drbd.remove(name);
            }
        }
        ("connect", Some(own)) if own.network != Network::StandAlone => {
            return Ok(Reply::failure(10, "Local address(port) already in use."));
        }
        ("connect", Some(own)) => {
            (own.network, own.discards_own_data) = (waiting, options.has("--discard-my-data"));
            own.config.allows_two_primaries = config.allows_two_primaries;
        }
        ("disconnect", _) => disconnect(world, target)?,
        ("detach", _) => target.devices(world).into_iter().for_each(|device| device.state.disk = Disk::Diskless),
        ("del-minor", Some(own)) => {
            own.devices.retain(|number, it| !target.covers(*number) || it.has_disk() || it.is_primary);
        }
        ("invalidate", _) => target
            .devices(world)
            .into_iter()
            .for_each(|device| device.state.disk = device.state.disk.min(Disk::Inconsistent)),
        ("disk-options", Some(own)) => {
            own.config.has_fixed_rate = options.has("--resync-rate");
            own.config.has_fencing = config.has_fencing && options.get("--fencing") != Some("dont-care");
        }
        ("net-options", Some(own)) => {
            let allows = options.require("--allow-two-primaries")? == "yes";
            if own.network == Network::StandAlone
                || !allows && own.devices.values().any(|it| it.is_primary && it.is_peer_primary)
            {
                return Ok(Reply::failure(10, "Failure: the option can't be changed in this state"));
            }
            own.config.allows_two_primaries = allows;
            if let Some([_, peer]) = connected(world, node, name) {
                peer.config.allows_two_primaries = allows;
            }
        }
        ("new-current-uuid", _) if options.has("--clear-bitmap") => {
            let is_fresh = target.devices(world).iter().all(|it| it.is_connected && it.state.uuids[0] == JUST_CREATED);
            for side in [target, target.on_peer()].into_iter().take(1 + usize::from(is_fresh)) {
                for Device { state, .. } in side.devices(world) {
                    (state.uuids, state.disk) = ([uuid, 0, 0, 0], if is_fresh { Disk::UpToDate } else { state.disk });
                }
            }
        }
        ("resize", Some(own)) if options.has("--assume-clean") && !matches!(own.network, Network::Connected(_)) => {
            return Ok(Reply::failure(10, "Failure: (153) Protocol version 93 required to use --assume-clean"));
        }
        ("resize", _) => return Ok(resize(world, target, options.has("--assume-peer-has-space"))),
        _ => return unknown(),
    }
    Ok(Reply::OK)
}

fn attach(world: &mut World, target: Target<'_>) -> Result<Reply> {
    let (mut own, mut reply) = (resource(world, target.node, target.name).unwrap().clone(), Reply::OK);
    for (_, device) in own.devices.iter_mut().filter(|(number, it)| target.covers(**number) && !it.has_disk()) {
        let machine = &world.machines[target.node];
        let fits =
            |state: &Metadata| device.is_connected || !device.is_primary || state.uuids[0] == device.state.uuids[0];
        let Some(mut state) = metadata(machine, &device.backing).filter(fits) else {
            reply = Reply::failure(1, format!("/dev/hapair/{}: No valid meta data found", device.backing));
            continue;
        };
        if state.disk >= Disk::Consistent {
            let is_certain = !device.is_connected && (state.is_peer_outdated || !own.config.has_fencing);
            state.disk = if is_certain { Disk::UpToDate } else { Disk::Consistent };
        }
        if device.is_connected && device.is_primary {
            state.disk = Disk::Inconsistent;
        } else if state.is_peer_outdated && !device.is_connected {
            device.peer_disk = Disk::Outdated;
        }
        device.state = state;
        std::fs::File::open(crate::lvm::file(machine, &device.backing))?.set_modified(std::time::UNIX_EPOCH)?;
    }
    *resource(world, target.node, target.name).unwrap() = own;
    Ok(reply)
}

fn promote(world: &mut World, target: Target<'_>, is_forced: bool) -> Result<Reply> {
    let (uuid, own, mut promoted) = (world.now() << 1, resource(world, target.node, target.name).unwrap(), Vec::new());
    if !own.config.allows_two_primaries && own.devices.values().any(|device| device.is_peer_primary) {
        return Ok(refused("(-1) Multiple primaries not allowed by config"));
    }
    let mut reply = Reply::OK;
    for (_, device) in own.devices.iter_mut().filter(|(number, it)| target.covers(**number) && !it.is_primary) {
        let is_certain =
            device.state.disk == Disk::Consistent && (device.peer_disk <= Disk::Outdated || !own.config.has_fencing);
        if device.state.disk.max(device.peer_disk) != Disk::UpToDate {
            if !(is_certain || is_forced && device.has_disk()) {
                reply = refused("(-2) Need access to UpToDate data");
                break;
            }
            device.state.disk = Disk::UpToDate;
            if device.state.uuids[0] == JUST_CREATED {
                device.state.uuids[0] = uuid;
            }
        }
        device.is_primary = true;
        promoted.push((format!("/dev/drbd{}", device.minor), device.backing.clone()));
    }
    own.is_suspended &= promoted.is_empty();
    let machine = &mut world.machines[target.node];
    for (device, backing) in &promoted {
        machine.link(device, &machine.disks.lvm.full_name(backing))?;
    }
    Ok(reply)
}

/// With fencing enabled, a Primary disconnects only after marking its peer as outdated.
fn disconnect(world: &mut World, Target { node, name, .. }: Target<'_>) -> Result<()> {
    handshake::exchange_states(world, node, name)?;
    if let Some(sides) = connected(world, node, name) {
        if let Some(primary) = sides.iter().position(|side| side.is_primary() && side.config.has_fencing) {
            sides[primary].devices.values_mut().for_each(|it| it.peer_disk = it.peer_disk.min(Disk::Outdated));
            sides[1 - primary].devices.values_mut().for_each(|it| it.state.disk = it.state.disk.min(Disk::Outdated));
        }
        super::lose_peer(world, node, name);
        super::lose_peer(world, 1 - node, name);
    }
    resource(world, node, name).unwrap().network = Network::StandAlone;
    Ok(())
}

/// Without its peer, a device keeps the agreed size, unless `--assume-peer-has-space` is given.
fn resize(world: &mut World, target: Target<'_>, has_peer_room: bool) -> Reply {
    let devices: Vec<Device> = target.devices(world).into_iter().map(|device| device.clone()).collect();
    let lacks_primary = |it: &Device| it.is_connected && !it.is_primary && !it.is_peer_primary;
    if devices.iter().any(|it| it.resync_began.is_some() || !it.has_disk() || lacks_primary(it)) {
        return Reply::failure(10, "Failure: a resize needs a disk, one Primary and no resync");
    }
    for device in devices.iter().filter(|device| !device.is_connected && has_peer_room) {
        let bytes = usable(world.machines[target.node].disks.lvm.volumes[&device.backing].bytes);
        target.devices(world).into_iter().filter(|it| it.minor == device.minor).for_each(|it| it.state.bytes = bytes);
    }
    for device in devices.iter().filter(|device| device.is_connected) {
        let sizes = world.machines[..2].iter().filter_map(|it| Some(it.disks.lvm.volumes.get(&device.backing)?.bytes));
        let bytes = usable(sizes.min().unwrap());
        for side in [target, target.on_peer()] {
            side.devices(world).into_iter().filter(|it| it.minor == device.minor).for_each(|it| it.state.bytes = bytes);
        }
    }
    Reply::OK
}
