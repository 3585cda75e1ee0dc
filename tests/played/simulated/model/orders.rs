//! The effects of write commands on a simulated node.

use std::collections::HashMap;
use std::sync::{LazyLock, Mutex};

use hapair::node::local::Local;
use hapair::node::scripted::{fails, succeeds};
use hapair::node::{At, Cmd, Output, Transport as _};

use super::{Entry, World, back, cluster, reads};

/// `is_of_a_step`: the command is the `run` of a step's `command` action, whose check then passes. Any other unknown command panics.
pub fn apply(world: &mut World, at: At, cmd: &Cmd, is_of_a_step: bool) -> Output {
    let words: Vec<&str> = cmd.argv.iter().map(String::as_str).collect();
    if let Some(output) = back::apply(world, at, &words) {
        return output;
    }
    match words.as_slice() {
        ["sh", "-c", script, "sh", args @ ..] => script_of(world, at, cmd, script, args, is_of_a_step),
        ["hostname", name] => {
            world.machines[at].name = (*name).to_owned();
            succeeds("")
        }
        ["modprobe", "drbd"] => {
            world.machines[at].module = true;
            succeeds("")
        }
        ["update-grub"] => {
            let machine = &mut world.machines[at];
            let text = machine.text("/etc/default/grub.d/zz-hapair-xen.cfg");
            let memory = text.split('"').find(|part| part.contains("dom0_mem=")).unwrap_or_default();
            machine.menu = format!(
                "set default=\"Debian GNU/Linux, with Xen hypervisor\"\nmenuentry 'Debian GNU/Linux' --class os $menuentry_id_option 'simple' {{\n\tlinux /boot/vmlinuz\n}}\nmenuentry 'Debian GNU/Linux, with Xen hypervisor' --class xen $menuentry_id_option 'xen' {{\n\tmultiboot2 /boot/xen-4.17-amd64.gz placeholder {memory}\n}}\n"
            );
            succeeds("")
        }
        ["systemctl", verb @ ("enable" | "disable" | "mask" | "unmask"), "--", unit]
        | ["systemctl", verb @ ("enable" | "disable" | "mask" | "unmask"), "--no-reload", "--", unit] => {
            unit_verb(world, at, verb, unit)
        }
        ["systemd-run", .., "systemctl", "reboot"] => {
            world.reboots[at] += 1;
            world.machines[at].reboot();
            succeeds("")
        }
        ["install", "-d", "-m", "0700", ..] => {
            world.machines[at].done.insert("ssh folder".to_owned());
            succeeds("")
        }
        ["chmod", mode, path] => match world.machines[at].files.get_mut(*path) {
            Some(file) => {
                file.mode = (*mode).to_owned();
                succeeds("")
            }
            None => fails(1, "no such file"),
        },
        ["cibadmin", ..] => cluster::change(world, at, cmd),
        _ => {
            require_known(cmd, is_of_a_step);
            world.machines[at].done.insert(words.join(" "));
            succeeds("")
        }
    }
}

fn require_known(cmd: &Cmd, is_of_a_step: bool) {
    assert!(is_of_a_step, "the model does not know this command: {}", cmd.shown());
}

fn unit_verb(world: &mut World, at: At, verb: &str, unit: &str) -> Output {
    let machine = &mut world.machines[at];
    if verb == "start" && !machine.active(unit) && !machine.units.get(unit).is_some_and(|unit| unit.masked) {
        machine.units.entry(unit.to_owned()).or_default().active = true;
        if unit == "corosync.service" {
            machine.take_key();
        }
    }
    let unit = machine.units.entry(unit.to_owned()).or_default();
    match verb {
        "enable" => unit.enabled = true,
        "disable" => unit.enabled = false,
        "mask" => unit.masked = true,
        "unmask" => unit.masked = false,
        "start" if unit.masked => return fails(1, "is masked"),
        "start" => unit.active = true,
        _ => unit.active = false,
    }
    succeeds("")
}

fn script_of(world: &mut World, at: At, cmd: &Cmd, script: &str, args: &[&str], is_of_a_step: bool) -> Output {
    let me = at.index();
    if script.starts_with("# Writes a whole file") {
        return write(world, at, cmd, args);
    }
    if script.starts_with("# Changes a file that others write too") {
        let [path, key, _, program, rest @ ..] = args else { return fails(2, "usage") };
        let old = world.machines[me].files.get(*path).map(|file| file.bytes.clone()).unwrap_or_default();
        let new = edited(program, rest, &old);
        let [size, was] = [&new, &old].map(|bytes| bytes.len().to_string());
        let both = Cmd::write(["write"]).stdin([old.clone(), new].concat());
        let size = (size.parse::<usize>().unwrap() + old.len()).to_string();
        return write(world, at, &both, &[path, "keep", "root:root", &size, key, &was, ""]);
    }
    if args.first() == Some(&"hapair-continue.service") {
        world.machines[me].continues = script.contains("systemctl enable");
        return succeeds("");
    }
    if args == ["fencing.bmcs"] {
        world.machines[me].records.insert(args[0].to_owned(), String::from_utf8_lossy(&cmd.stdin).into_owned());
        return succeeds("");
    }
    if script.contains("# $1 name, $2 text, $3 name of what it takes the place of") {
        let machine = &mut world.machines[me];
        machine.records.insert(args[0].to_owned(), args[1].to_owned());
        machine.records.remove(args[2]);
        return succeeds("");
    }
    if script.contains("the cluster link was cut for") {
        assert_eq!(args[6..], ["10.0.0.2", "udp"], "the peer's address on the one link there is");
        return fence_peer(world, at, &args[..2]);
    }
    if script.contains("stonith_admin --reboot") {
        return fence_peer(world, at, args);
    }
    if script.contains("\"/var/lib/hapair/$1.new\"") {
        world.machines[me].records.insert(args[0].to_owned(), args[1].to_owned());
        return succeeds("");
    }
    if script.contains("the package install did not start") {
        for name in &args[2..] {
            world.machines[me].packages.insert((*name).to_owned());
        }
        for held in args[1].split_whitespace() {
            let unit = world.machines[me].units.entry(format!("{held}.service")).or_default();
            if !unit.enabled {
                unit.masked = true;
            }
        }
        return succeeds("");
    }
    if script.starts_with("systemctl ") {
        return unit_verb(world, at, args[0], args[1]);
    }
    if script.contains("/etc/modules-load.d") {
        world.machines[me].put("/etc/modules-load.d/drbd.conf", b"drbd\n");
        return succeeds("");
    }
    // Like the real guard of destructive commands, require that the device is unchanged since it was checked.
    if script.contains("create-md") {
        if args[0] != reads::probe(world, at).trim_end() {
            return fails(1, "the content or use of the device has changed since the check; nothing was written.");
        }
        world.create_md[me] += 1;
        world.machines[me].records.insert("drbd-r0.made".to_owned(), reads::MADE[me].to_owned());
        world.machines[me].metadata = true;
        return succeeds("");
    }
    if script.contains("mkfs.ocfs2") {
        if args[0] != reads::probe_drbd(world, at).trim_end() {
            return fails(1, "the content or use of the device has changed since the check; nothing was written.");
        }
        world.mkfs += 1;
        world.machines[me].records.insert("ocfs2-r0.made".to_owned(), "AA".to_owned());
        world.ocfs2 = Some(args[5].to_owned());
        return succeeds("");
    }
    if script.contains("drbdadm adjust") {
        let machine = &mut world.machines[me];
        if !machine.metadata || !machine.module {
            return fails(20, "no metadata");
        }
        machine.up = true;
        machine.adjusted = machine.drbd_files();
        return succeeds("");
    }
    if script.contains("c-plan-ahead") {
        return succeeds("");
    }
    if script.contains("not Inconsistent/Inconsistent") {
        if world.synced {
            return fails(1, "is UpToDate/UpToDate now: nothing was done");
        }
        if script.contains("primary --force") || script.contains("new-current-uuid") {
            world.force += 1;
            world.synced = true;
            world.machines[me].primary = script.contains("primary --force");
        }
        return succeeds("");
    }
    if script.contains("exec drbdadm primary") {
        if !world.synced {
            return fails(1, "not UpToDate");
        }
        world.machines[me].primary = true;
        return succeeds("");
    }
    if script.contains("exec mount -t") {
        let machine = &mut world.machines[me];
        if machine.mounted || !machine.primary || world.ocfs2.is_none() {
            return fails(32, "wrong fs type, or mounted already");
        }
        machine.mounted = true;
        return succeeds("");
    }
    if script.contains(".hapair-$2.new") {
        let bytes = format!("{} word", args[1]).into_bytes();
        return share(world, at, &format!("{}/.hapair-{}", args[0], args[1]), bytes);
    }
    if script.contains("ssh-keygen -q -t ") {
        world.machines[me].key = true;
        world.machines[me].done.insert("ssh folder".to_owned());
        return succeeds("");
    }
    if script.contains("crm_simulate") {
        return succeeds("");
    }
    if script.contains("Corosync did not take its new key") {
        assert!(cluster::has(world, "hapair-new-key"), "the cluster may act while its key changes");
        let [first, second] = world.machines.each_ref().map(|machine| machine.text("/etc/corosync/authkey"));
        assert!(first == second, "a daemon takes the new key before the other node has it");
        world.machines[me].take_key();
        return succeeds("");
    }
    require_known(cmd, is_of_a_step);
    world.machines[me].done.insert(cmd.argv.join(" "));
    // A command for the whole pair runs once, and both nodes see its effect.
    world.machines[at.peer()].done.insert(cmd.argv.join(" "));
    succeeds("")
}

/// The result of a node's editing program on a file. The program really runs on the host, and the result is cached.
fn edited(program: &str, args: &[&str], old: &[u8]) -> Vec<u8> {
    type Known = HashMap<(String, Vec<u8>), Vec<u8>>;
    static KNOWN: LazyLock<Mutex<Known>> = LazyLock::new(Mutex::default);
    let what = (format!("{program}{args:?}"), old.to_vec());
    if let Some(new) = KNOWN.lock().unwrap().get(&what) {
        return new.clone();
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("old");
    std::fs::write(&file, old).unwrap();
    // Keep the host's own name out of the result.
    let script =
        format!("hostname() {{ :; }}\nuname() {{ echo node; }}\nexport file=$1; shift; exec <\"$file\"\n{program}");
    let words = std::iter::once(file.to_str().unwrap()).chain(args.iter().copied());
    let output = Local::new().exec(&Cmd::read_sh(&script, words)).unwrap();
    assert!(output.ok(), "{}", output.errors());
    KNOWN.lock().unwrap().insert(what, output.stdout.clone());
    output.stdout
}

fn share(world: &mut World, at: At, path: &str, bytes: Vec<u8>) -> Output {
    if !world.machines[at].mounted {
        return fails(1, "not mounted");
    }
    let entry = Entry { bytes, mode: "0644".to_owned(), owner: "root:root".to_owned() };
    world.shared.insert(path.to_owned(), entry);
    succeeds("")
}

/// `$1` path `$2` mode or keep `$3` owner `$4` size `$5` backup's name `$6` size of the old content `$7` shared mount.
fn write(world: &mut World, at: At, cmd: &Cmd, args: &[&str]) -> Output {
    let machine = &mut world.machines[at];
    let [path, mode, owner, size, _, old, guard] = args else { return fails(2, "usage") };
    if !guard.is_empty() && !machine.mounted {
        return fails(1, "not mounted");
    }
    let files = if guard.is_empty() { &mut machine.files } else { &mut world.shared };
    if cmd.stdin.len().to_string() != *size {
        return fails(74, "did not arrive whole");
    }
    let before = files.get(*path).cloned();
    let mut bytes = cmd.stdin.clone();
    if let Ok(old) = old.parse::<usize>() {
        let there = before.as_ref().map(|file| file.bytes.clone()).unwrap_or_default();
        if bytes[..old] != there {
            return fails(75, "was changed meanwhile by something else");
        }
        bytes.drain(..old);
    }
    let (mode, owner) = match (&before, *mode) {
        (Some(file), "keep") => (file.mode.clone(), file.owner.clone()),
        (None, "keep") => ("0644".to_owned(), "root:root".to_owned()),
        (_, mode) => (mode.to_owned(), (*owner).to_owned()),
    };
    // Files that hapair created on the shared mount survive an undo, and are recognised by the recorded content.
    let theirs = before.as_ref().is_some_and(|file| machine.written.get(*path) != Some(&file.bytes));
    if guard.is_empty() || theirs {
        machine.before.entry((*path).to_owned()).or_insert(before);
    }
    machine.written.insert((*path).to_owned(), bytes.clone());
    files.insert((*path).to_owned(), Entry { bytes, mode, owner });
    succeeds("")
}

/// Fences the peer. The cluster then restores the peer's previous state.
fn fence_peer(world: &mut World, at: At, args: &[&str]) -> Output {
    let [victim, file] = args else { return fails(2, "usage") };
    let peer = &mut world.machines[at.peer()];
    assert_eq!(peer.name, *victim, "who shoots itself");
    // The device is either the only one, or the first of several levels.
    let devices = [format!("fence-{victim}"), format!("fence-1-{victim}")];
    assert!(devices.iter().any(|device| cluster::has_resource(world, device)), "no device for {victim}");
    assert!(world.cib["resources"].iter().any(|object| object.contains("drbd-r0-clone")), "nothing brings it back");
    let peer = &mut world.machines[at.peer()];
    peer.boots += 1;
    peer.continues = false;
    *world.fenced.entry((*victim).to_owned()).or_default() += 1;
    if let Some(note) = world.machines[at].records.get_mut(*file) {
        note.push_str("ordered=yes\nseconds=24\n");
    }
    succeeds("")
}
