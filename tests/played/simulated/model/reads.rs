//! A simulated node's replies to queries.

use std::fmt::Write as _;

use hapair::node::scripted::{fails, succeeds};
use hapair::node::{At, Cmd, Output};
use hapair::plan::action::Action;

use super::{Entry, World, back, cluster};

const DEVICE: &str = "device=/dev/sda3\n";
const FACTS: &str = "kind=block\nreal=/dev/sda3\nsize=2147483648\nro=0\nidentity=/dev/sda3 2147483648 14338048\npartition=3\ndisk=sda\n";
pub const MADE: [&str; 2] = ["895CB231B972C31A", "995CB231B972C31B"];

/// The reply to query number `index` of an action.
pub fn answer(world: &World, at: At, action: &Action, index: usize, cmd: &Cmd) -> Output {
    let machine = &world.machines[at];
    match (action, index) {
        (Action::HostNames(names), 0) => {
            let hosts = machine.text("/etc/hosts");
            let resolve = |name: &str| {
                hosts
                    .lines()
                    .find(|line| line.split_whitespace().skip(1).any(|word| word == name))
                    .unwrap_or_default()
                    .to_owned()
            };
            succeeds(format!(
                "uname={}\ngetent={}\ngetent={}\n{}",
                machine.name,
                resolve(&names.name),
                resolve(&names.peer),
                machine.text("/etc/hostname")
            ))
        }
        // Nothing else writes /etc/hosts there, and no probe ever fails.
        (Action::HostNames(_), 2) | (Action::SshTrust(_), 1) | (Action::StaleProbes(_), _) => succeeds(""),
        // Report the program as installed, because copying it in each of thousands of runs would take too long.
        (Action::OwnProgram(_), _) => succeeds(format!("package {}\n", hapair::plan::action::own_program::BUILD)),
        (Action::Packages(_), _) => {
            let mut text = String::new();
            for name in &cmd.argv[4..] {
                if machine.has(name) {
                    let _ = writeln!(text, "{name} install ok installed");
                }
            }
            succeeds(format!("{text}\n"))
        }
        (Action::Partition(_) | Action::DrbdMetadata(_), _) => succeeds(probe(world, at)),
        (Action::Filesystem(_), 0) => succeeds(probe_drbd(world, at)),
        (Action::NodeRecord(_), _) => {
            let mut text = String::new();
            for name in ["made", "peer"] {
                if let Some(uuid) = machine.records.get(&format!("{}-{}.{name}", cmd.argv[4], cmd.argv[5])) {
                    let _ = writeln!(text, "{name}={uuid}");
                }
            }
            if cmd.argv[4] == "ocfs2" && world.ocfs2.is_some() && machine.primary {
                text.push_str("UUID: AA\n");
            }
            succeeds(text)
        }
        (Action::Filesystem(_), _) => match &world.ocfs2 {
            Some(label) if machine.primary => succeeds(format!(
                "\tLabel: {label}\n\tUUID: AA\n\tCluster stack: o2cb\n\tCluster name: ocfs2\n\tMax Node Slots: 2\n"
            )),
            _ => succeeds(""),
        },
        (Action::BootEntry(_), 0) | (Action::Reboot(_), 2) => succeeds(machine.menu.clone()),
        (Action::BootEntry(_), _) => fails(1, ""),
        (Action::Reboot(_), 1) => succeeds(if machine.xen { "xen\ncontrol_d\n" } else { "" }),
        (Action::Reboot(_), _) => succeeds(boot_id(world, at)),
        (Action::KernelModule(_), _) => {
            let mut text = "release=6.1.0-56-amd64\nversion=8.4.11\n".to_owned();
            text.push_str(if machine.module { "loaded=yes\n" } else { "there=yes\n" });
            if machine.files.contains_key("/etc/modules-load.d/drbd.conf") {
                text.push_str("boot=yes\n");
            }
            succeeds(text)
        }
        (Action::Command(command), _) => {
            let what = command.run.join(" ");
            // This check queries a daemon that may not be running yet, in which case there is nothing to do.
            if what.starts_with("corosync-cfgtool") || machine.done.contains(&what) {
                return succeeds("");
            }
            if command.unless[0] == "o2cb" && !machine.has("ocfs2-tools") {
                return fails(127, "");
            }
            fails(1, "")
        }
        (Action::DrbdConnection(_) | Action::DrbdUnfence(_), 0) | (Action::DrbdSync(_) | Action::DrbdRole(_), _) => {
            succeeds(drbd(world, at))
        }
        (Action::DrbdConnection(connection), 1) => {
            let mut text = String::new();
            for path in &connection.files {
                if let Some(file) = machine.files.get(path) {
                    let sum = file
                        .bytes
                        .iter()
                        .fold(7_u64, |sum, byte| sum.wrapping_mul(1_099_511_628_211).wrapping_add(u64::from(*byte)));
                    let _ = writeln!(text, "{sum:064x}  {path}");
                }
            }
            succeeds(text)
        }
        (Action::DrbdConnection(_), _) => {
            succeeds(if machine.up && machine.adjusted != machine.drbd_files() { "drbdsetup\n" } else { "" })
        }
        (Action::Mount(mount), _) => {
            let mut text = String::new();
            if machine.mounted {
                let _ = writeln!(text, "mounted={} ocfs2 rw,noatime,heartbeat=local", mount.device);
            }
            if machine.up {
                text.push_str("block=yes\n");
            }
            succeeds(text)
        }
        (Action::CrossRead(cross), _) => {
            if !machine.mounted {
                return fails(7, "");
            }
            let said = |name: &String| shared(world, at, &format!("{}/.hapair-{name}", cross.path));
            let lines: Vec<String> = cross
                .nodes
                .iter()
                .map(|name| {
                    said(name).map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).unwrap_or_default()
                })
                .collect();
            succeeds(format!("{}\n", lines.join("\n")))
        }
        (Action::SshKey(_), _) | (Action::SshTrust(_), 0) => {
            if machine.key {
                succeeds(format!("{}\n", public(at)))
            } else {
                fails(3, "")
            }
        }
        (Action::SshTrust(_), 2) => succeeds(format!("ssh-ed25519 HOSTKEY{} root@host\n", at.index())),
        (Action::SshTrust(_), 3) if machine.done.contains("ssh folder") => succeeds("700 root:root directory\n"),
        (Action::SshTrust(_), 3) => succeeds("755 root:root directory\n"),
        (Action::SshLogin(_), _) => {
            let there = world.machines[at.peer()].text("/root/.ssh/authorized_keys");
            if there.contains(&public(at)) { succeeds("") } else { fails(255, "Permission denied (publickey).") }
        }
        (Action::Ring(_), _) => {
            let running = if machine.active("corosync.service") { "running\n" } else { "" };
            let resources = if world.cib.contains_key("resources") { "9\n" } else { "" };
            succeeds(format!("{running}{}{resources}", machine.text("/etc/corosync/corosync.conf")))
        }
        (Action::Service(service), _) => {
            let name =
                if service.name.contains('.') { service.name.clone() } else { format!("{}.service", service.name) };
            if machine.packages.len() < 4 {
                return succeeds("LoadState=not-found\nActiveState=inactive\nUnitFileState=\n");
            }
            let unit = machine.units.get(&name).cloned().unwrap_or_default();
            succeeds(format!(
                "LoadState={}\nActiveState={}\nUnitFileState={}\nWantedBy=\nRequiredBy=\n",
                if unit.masked { "masked" } else { "loaded" },
                if unit.active { "active" } else { "inactive" },
                if unit.masked {
                    "masked"
                } else if unit.enabled {
                    "enabled"
                } else {
                    "disabled"
                },
            ))
        }
        (Action::FencingDevice(_), 1) => {
            let there = world.cib.get("resources").is_some_and(|all| all.concat().contains("class=\"stonith\""));
            succeeds(if there { "1 fence device found\n" } else { "0 fence devices found\n" })
        }
        (Action::FencingLogin(_), _) => succeeds(if machine.has("ipmitool") { "ok\n" } else { "missing\n" }),
        (Action::FencingCut(_) | Action::FencingShot(_) | Action::FencingProof(_) | Action::FencingIdentity(_), 0)
        | (Action::FencingDelay(_) | Action::FencingLimit(_), 1) => {
            let mut text = format!("boot {}uptime 1000\nnow 2026-11-23T00:00:00Z\n", boot_id(world, at));
            for (name, kept) in &machine.records {
                if name.starts_with("fencing") && name != "fencing.bmcs" {
                    kept.lines().for_each(|line| _ = writeln!(text, "{name} {line}"));
                }
            }
            succeeds(text)
        }
        (Action::FencingCut(_) | Action::FencingShot(_) | Action::FencingProof(_), 3) => {
            succeeds(if machine.mounted { "/dev/drbd0 /drbd0 ocfs2 rw 0 0\n" } else { "" })
        }
        (Action::FencingCut(_) | Action::FencingShot(_), 5) => {
            let event = |(victim, when): (&String, &usize)| {
                format!(
                    "<fence_event status=\"success\" target=\"{victim}\" completed=\"2026-11-23 00:00:{when:02}Z\"/>"
                )
            };
            succeeds(format!("<r>{}</r>", world.fenced.iter().map(event).collect::<String>()))
        }
        (Action::FencingIdentity(_), 2) => succeeds(machine.records.get("fencing.bmcs").cloned().unwrap_or_default()),
        // These BMCs report no machine identity, unlike the BMCs of the full simulator.
        (Action::FencingIdentity(_), 3..) => fails(1, "Invalid command"),
        // No SBD: the methods of these answers have none.
        (Action::FencingCut(_) | Action::FencingShot(_) | Action::FencingProof(_), 6) => succeeds("end\n"),
        (Action::SharedFile(_) | Action::VmConfig(_) | Action::DiskImage(_), 0) => {
            if machine.mounted {
                succeeds("")
            } else {
                fails(1, "")
            }
        }
        (Action::Verify(_), 2) => {
            succeeds(if machine.mounted { "/dev/drbd0 /drbd0 ocfs2 rw,noatime 0 0\n" } else { "" })
        }
        (Action::Verify(verify), 3) => {
            let here = at == At::First;
            let names: Vec<&str> =
                verify.vms.iter().map(String::as_str).filter(|vm| here && cluster::has_resource(world, vm)).collect();
            succeeds(format!("Name ID Mem VCPUs State Time(s)\nDomain-0 0 1024 1 r 1\n{}\n", names.join(" 1 2 3\n")))
        }
        _ => other(world, at, cmd),
    }
}

/// Replies to the generic queries that don't depend on the action.
pub fn other(world: &World, at: At, cmd: &Cmd) -> Output {
    let machine = &world.machines[at];
    let words: Vec<&str> = cmd.argv.iter().map(String::as_str).collect();
    let found = |path: &str| machine.files.get(path).or_else(|| shared(world, at, path));
    if words.get(2).is_some_and(|script| script.contains("exit 112")) && !world.running(at) && !world.cib.is_empty() {
        return fails(112, "the cluster does not run on this node");
    }
    if back::unmounted(machine, &words) {
        return fails(hapair::plan::action::file::before::NOT_MOUNTED, "");
    }
    if let Some(nothing) = back::nothing_to_undo(world, at, &words) {
        return if nothing { succeeds("") } else { fails(1, "") };
    }
    match words.as_slice() {
        ["cat", "/proc/drbd"] => succeeds(world.proc_drbd(at)),
        ["cat", "/proc/sys/kernel/random/boot_id"] => succeeds(boot_id(world, at)),
        ["cat", "--", path] | ["cat", path] => {
            found(path).map_or_else(|| fails(1, ""), |file| succeeds(file.bytes.clone()))
        }
        ["stat", "-c", "%a %U:%G %F", "--", path] => match found(path) {
            Some(file) => succeeds(format!("{} {} regular file\n", file.mode.trim_start_matches('0'), file.owner)),
            None => fails(1, ""),
        },
        ["cibadmin", "-Q", "-o", "configuration"] => cluster::query(world, at),
        ["pidof", "corosync"] => {
            if machine.active("corosync.service") {
                succeeds("4711\n")
            } else {
                fails(1, "")
            }
        }
        ["crm_mon", ..] => cluster::crm_mon(world, at),
        ["crm_resource", "--wait", ..] => succeeds(""),
        ["sh", "-c", script, ..] if script.contains("pidof corosync pacemakerd") => {
            if world.running(at) {
                cluster::crm_mon(world, at)
            } else {
                fails(7, "")
            }
        }
        [.., "hapair-continue.service"] if machine.continues => succeeds(""),
        [.., "hapair-continue.service"] => fails(1, ""),
        ["sh", "-c", script, ..] if script.contains("cat /proc/drbd") => succeeds(world.proc_drbd(at)),
        _ => panic!("a read that this model does not know: {}", cmd.argv.join(" ")),
    }
}

fn boot_id(world: &World, at: At) -> String {
    format!("boot-{}-{}\n", at.index(), world.machines[at].boots)
}

pub fn public(at: At) -> String {
    format!("ssh-ed25519 KEY{} root@node{}", at.index(), at.index() + 1)
}

/// A file on the shared mount, if it is mounted here.
fn shared<'a>(world: &'a World, at: At, path: &str) -> Option<&'a Entry> {
    world.machines[at].mounted.then(|| world.shared.get(path)).flatten()
}

/// The probe output for the backing device.
pub fn probe(world: &World, at: At) -> String {
    let machine = &world.machines[at];
    let mut text = DEVICE.to_owned();
    for name in ["made", "peer"] {
        if let Some(uuid) = machine.records.get(&format!("drbd-r0.{name}")) {
            let _ = writeln!(text, "{name}={uuid}");
        }
    }
    text.push_str(FACTS);
    if !machine.metadata {
        return text + "head=zero\ntail=zero\n";
    }
    if machine.up {
        text.push_str("attached=r0\n");
    }
    let uuid = MADE[at].to_lowercase();
    let _ = writeln!(text, "sig=0x7ffff03c,{uuid},,drbd\nhead=zero\ntail=data");
    text
}

/// The probe output for the DRBD device.
pub fn probe_drbd(world: &World, at: At) -> String {
    let machine = &world.machines[at];
    if !machine.up {
        return "device=/dev/drbd0\n".to_owned();
    }
    let mut text = "device=/dev/drbd0\nkind=block\nreal=/dev/drbd0\nsize=2147414016\nro=0\n".to_owned();
    if machine.mounted {
        text.push_str("use=mounted on /drbd0\n");
    }
    match (&world.ocfs2, machine.primary) {
        (_, false) => text.push_str("head=unreadable\ntail=unreadable\n"),
        (None, true) => text.push_str("head=zero\ntail=zero\n"),
        (Some(label), true) => {
            let _ = writeln!(text, "sig=0x2000,AA,{label},ocfs2\nhead=data\ntail=zero");
        }
    }
    text
}

/// DRBD's state, in the format that `drbd::look` returns.
fn drbd(world: &World, at: At) -> String {
    let mut text = world.proc_drbd(at);
    if !text.is_empty() && !text.contains("ds:UpToDate/UpToDate") {
        let gi = if world.machines[at].up { "0000000000000004:0:0:0:0:0" } else { "" };
        let _ = write!(text, "=== gi\n{gi}\n");
    }
    text
}
