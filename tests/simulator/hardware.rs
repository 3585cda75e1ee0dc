//! The hardware of a simulated server (processors, network interfaces, two disks, a watchdog and a BMC), and the
//! programs that talk to the hardware or to the kernel.

use anyhow::Result;

use crate::call::{Call, Reply, unknown};
use crate::machine::{self, Machine};
use crate::{lvm, world};

/// The data disk, and a spare disk for growing the pool.
pub(crate) const DISKS: [&str; 2] = ["sdb", "sdc"];
pub(crate) const DISK_BYTES: u64 = 2000 << 30;
const BMC_ADDRESSES: [&str; 2] = ["198.18.77.11", "198.18.77.12"];
const BMC_PASSWORDS: [&str; 2] = ["geheim-eins", "geheim-zwei"];

/// The node whose BMC has this address and accepts this password. Any suffix is accepted, so that tests can change the
/// password.
pub(crate) fn bmc(address: &str, password: &str) -> Option<usize> {
    (0..2).find(|node| address == BMC_ADDRESSES[*node] && password.starts_with(BMC_PASSWORDS[*node]))
}

/// Answers the preflight's ping of each BMC.
pub(crate) fn listen() -> Result<()> {
    for address in BMC_ADDRESSES {
        let socket = std::net::UdpSocket::bind((address, 623))?;
        world::spawn(move || {
            loop {
                socket.send_to(b"pong", socket.recv_from(&mut [0; 64])?.1)?;
            }
        });
    }
    Ok(())
}

/// Writes what the kernel would show in /sys, /proc and /dev.
pub(crate) fn describe(machine: &mut Machine, node: usize) -> Result<()> {
    let line = |path: &str, text: &str| machine.write(&format!("/sys/{path}"), &format!("{text}\n"));
    machine.write("/run/systemd/system/.booted", "")?;
    for (index, card) in ["eth0", "eth1", "eth2", "br0"].into_iter().enumerate() {
        line(&format!("class/net/{card}/address"), &format!("02:00:00:00:0{node}:0{index}"))?;
        let kind = if card == "br0" { "bridge/stp_state" } else { "device/vendor" };
        for (name, value) in [("operstate", "up"), ("carrier", "1"), ("speed", "1000"), ("mtu", "1500"), (kind, "0")] {
            line(&format!("class/net/{card}/{name}"), value)?;
        }
    }
    for (path, text) in [
        ("proc/cpuinfo", "processor\t: 0\nvendor_id\t: GenuineIntel\nmodel name\t: Xeon\nflags\t\t: fpu lm vmx ept"),
        ("proc/meminfo", "MemTotal: 268435456 kB\nMemAvailable: 245366784 kB"),
        ("proc/loadavg", "0.24 0.31 0.28 1/99 1"),
        ("proc/modules", "kvm_intel 1 0\ndrbd 1 0"),
        ("devices/system/cpu/online", "0-15"),
        ("class/dmi/id/product_uuid", &format!("5e1f3a70-0000-4000-8000-00000000000{node}")),
        ("class/watchdog/watchdog0/identity", "iTCO_wdt"),
        ("module/drbd/version", "8.4.11"),
        ("module/dm_thin_pool/parameters/no_space_timeout", "60"),
    ] {
        line(path, text)?;
    }
    for (index, disk) in DISKS.into_iter().enumerate() {
        let (size, number) = ((DISK_BYTES / 512).to_string(), format!("8:{}", 16 + 16 * index));
        for (name, value) in [("size", &*size), ("dev", &number), ("ro", "0"), ("queue/logical_block_size", "512")] {
            line(&format!("block/{disk}/{name}"), value)?;
        }
        lvm::create_device(&machine.path(&format!("/dev/{disk}")), DISK_BYTES)?;
    }
    Ok(())
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    let (boot, words) = (call.boot(), call.words());
    if let ("sbd", ["-w", "/dev/watchdog", "-1", seconds, "test-watchdog"]) = (call.program(), &words[..]) {
        boot.sleep(seconds.parse()?)?;
        return boot.change(|world| {
            machine::reset(world, boot.node);
            Ok(Reply::OK)
        });
    }
    boot.query(|world| {
        let machine = &mut world.machines[boot.node];
        let link = |card: &str| usize::from(card == "eth2");
        match (call.program(), &words[..]) {
            ("blockdev", ["--getss", _]) => return Ok(Reply::line(512)),
            ("blockdev", ["--getsz", "/dev/mapper/hapair-pool_tdata"]) => {
                return Ok(Reply::line(machine.disks.lvm.pool_bytes("hapair") / 512));
            }
            ("blockdev", ["--getsize64", device]) => return Ok(Reply::line(machine.path(device).metadata()?.len())),
            ("lsblk", ["-ndo", "SERIAL", disk]) => {
                return Ok(Reply::line(format!("SERIAL{}{}", boot.node, &disk[5..])));
            }
            ("lsblk", [.., "-P", "-o", "NAME,SERIAL,MODEL,TRAN"]) => {
                return Ok(Reply::lines(
                    DISKS.map(|it| format!(r#"NAME="{it}" SERIAL="SERIAL{}{it}" MODEL="SSD" TRAN="sata""#, boot.node)),
                ));
            }
            ("modinfo", ["-F", "filename", "ocfs2"]) => {
                return Ok(Reply::failure(1, "modinfo: ERROR: Module ocfs2 not found."));
            }
            ("sfdisk", ["-d", disk]) => {
                return Ok(Reply::failure(1, format!("{disk}: does not contain a recognized partition table")));
            }
            ("timedatectl", ["show", "-p", "NTPSynchronized", "--value"]) => return Ok(Reply::line("yes")),
            ("wipefs", ["-n", "-p", disk]) => {
                return Ok(Reply::lines(machine.disks.lvm.has_disk(disk).then_some("0x218,,,LVM2_member")));
            }
            ("nft", ["list", "ruleset"]) => return Ok(Reply::line(machine.read("/sys/nftables"))),
            ("nft", ["list", "table", "inet" | "ip", "hapair"]) => {
                return Ok(Reply::OK.with_code(machine.read("/sys/nftables").is_empty().into()));
            }
            // The root file system is in memory, so the space is not really allocated. Only the switch `fill-root` uses
            // up space.
            ("fallocate", ["-l", "64M", file]) => std::fs::File::create(machine.path(file))?.set_len(64 << 20)?,
            ("nft", ["-f", _]) => machine.write("/sys/nftables", "table inet hapair {\n}")?,
            ("nft", ["delete", "table", "inet" | "bridge", "hapair"]) => machine.remove("/sys/nftables"),
            ("tc", ["filter", "add", "dev", card, .., "protocol", "17", "0xff", "action", _]) => {
                world.on(boot.node).drops_udp[link(card)] = true;
            }
            ("tc", ["qdisc", "del", "dev", card, "clsact"]) => world.on(boot.node).drops_udp[link(card)] = false,
            ("tc", ["qdisc", "show" | "add", "dev", ..])
            | ("modprobe", ["drbd"] | ["--set-version", _, "--show-depends", _])
            | ("udevadm", ["settle" | "trigger", ..]) => {}
            _ => return unknown(),
        }
        Ok(Reply::OK)
    })?
}

pub(crate) fn ipmitool(call: &Call) -> Result<Reply> {
    let options = call.options("-v -I= -H= -U= -E -N= -R= -L=")?;
    let Some(node) = bmc(options.require("-H")?, call.request.variables.get("IPMI_PASSWORD").map_or("", |it| it))
    else {
        return Ok(Reply::failure(1, "RAKP 2 HMAC is invalid"));
    };
    world::change(|world| match options.operands[..] {
        _ if !world.machines[node].has_bmc => Ok(Reply::failure(1, "Get Auth Capabilities error")),
        [.., "power", "status"] => {
            Ok(Reply::line(format!("Chassis Power is {}", if world.machines[node].is_on() { "on" } else { "off" })))
        }
        ["raw", "6", "0x37"] => Ok(Reply::line(format!(" 5e 1f 3a 7{node}"))),
        ["fru", "print", "0"] => Ok(Reply::line(" Board Serial          : 0123456789")),
        [.., "power", "on"] => {
            machine::power_on(world, node);
            Ok(Reply::line("Chassis Power Control: Up/On"))
        }
        _ => unknown(),
    })
}
