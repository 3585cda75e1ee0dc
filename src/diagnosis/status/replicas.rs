//! The list of a pair's mirrors, which has the same form in both layouts.

use std::collections::{BTreeMap, BTreeSet};

use crate::answers::{Answers, Layout};
use crate::node::{Cmd, Output};
use crate::pair::drbd::mirror::{Mirror, Replica, Volume};
use crate::pair::drbd::{self, Device, Generation, VOLUME_MINOR_STEP};
use crate::plan::variables::mirror;

/// The copies on one node, by the name of their resource.
pub(super) type Replicas = BTreeMap<String, Replica>;

/// The command whose output [`parse`] reads.
pub(super) fn read(answers: &Answers) -> Cmd {
    match answers.storage.layout {
        Layout::Ocfs2 => drbd::query(&answers.storage.resource, drbd::MINOR),
        Layout::DrbdPerVm => Cmd::read_sh(include_str!("replicas.sh"), [VOLUME_MINOR_STEP.to_string()]),
    }
}

/// Parses the output of [`read`].
pub(super) fn parse(answers: &Answers, output: &Output) -> Replicas {
    let resource = &answers.storage.resource;
    if answers.storage.layout == Layout::Ocfs2 {
        let view = drbd::view(output, resource, drbd::MINOR);
        let volume = Volume { device: view.device, generation: view.gi, ..Volume::default() };
        return [(resource.clone(), Replica { volumes: vec![volume] })].into();
    }
    let text = output.text();
    let (state, volumes) = text.split_once("=== volumes\n").unwrap_or((&text, ""));
    let state = drbd::proc(state);
    let mut replicas = Replicas::new();
    let mut known = BTreeSet::from([drbd::MINOR]);
    for line in volumes.lines() {
        let mut words = line.split_whitespace();
        let (Some(Ok(minor)), Some(resource)) = (words.next().map(str::parse), words.next()) else { continue };
        let detail = words.next().unwrap_or_default();
        known.insert(minor);
        replicas.entry(resource.to_owned()).or_default().volumes.push(Volume {
            number: minor / VOLUME_MINOR_STEP,
            device: state.minor(minor).cloned(),
            generation: Generation::parse(detail),
            inactive: detail == "inactive",
        });
    }
    // drbdadm accepts `minor-7` for a resource that somebody else has configured.
    for device in state.devices {
        let Some(minor) = device.minor.filter(|minor| !known.contains(minor)) else { continue };
        let volumes = vec![Volume { device: Some(device), ..Volume::default() }];
        replicas.insert(format!("minor-{minor}"), Replica { volumes });
    }
    replicas
}

/// The devices that are up, each with its name for `drbdadm`.
pub(super) fn devices(replicas: &Replicas) -> Vec<(String, Device)> {
    let volumes = replicas.iter().flat_map(|(name, replica)| replica.volumes.iter().map(move |volume| (name, volume)));
    let named = volumes.filter_map(|(name, volume)| {
        let name = if volume.number == 0 { name.clone() } else { format!("{name}/{}", volume.number) };
        Some((name, volume.device.clone()?))
    });
    named.collect()
}

/// The mirrors of these VMs, and any others that are up on a node.
pub(super) fn mirrors(
    answers: &Answers,
    vms: impl Iterator<Item = String>,
    nodes: [Option<&Replicas>; 2],
) -> Vec<Mirror> {
    let shared = answers.storage.layout == Layout::Ocfs2;
    let mut users: BTreeMap<String, Vec<String>> = if shared {
        [(answers.storage.resource.clone(), vms.collect())].into()
    } else {
        vms.map(|vm| (mirror(&vm), vec![vm])).collect()
    };
    for (resource, replica) in nodes.into_iter().flatten().flatten() {
        if replica.devices().next().is_some() {
            users.entry(resource.clone()).or_default();
        }
    }
    let with_replicas = |(resource, vms): (String, Vec<String>)| {
        let replica = |node: &Replicas| node.get(&resource).cloned().unwrap_or_default();
        let replicas = nodes.map(|node| node.map(replica));
        Mirror { resource, vms, shared, replicas }
    };
    users.into_iter().map(with_replicas).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Transport as _;
    use crate::node::local::Local;

    #[test]
    fn only_volumes_that_are_not_healthy_have_their_metadata_read() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        write(
            "proc",
            " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C\n\
             11: cs:StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown\n\
             70: cs:StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown\n\
             16001: cs:Connected ro:Primary/Secondary ds:Diskless/UpToDate C\n",
        );
        write(
            "vm-a.res",
            "device /dev/drbd1 minor 1;\ndisk /dev/hapair/vm-a;\n\
             device /dev/drbd16001 minor 16001;\ndisk \"/dev/hapair/vm-a+volume_16\";\ndisk { size 528k; }\n",
        );
        write("vm-b.res", "device /dev/drbd11 minor 11;\ndisk /dev/hapair/vm-b;\ndisk {\n");
        let tools =
            "timeout() { case $* in */0) echo A0:0:0:0:1 ;; *'lvs hapair/vm-a+volume_16') ;; *) false ;; esac; }";
        let answers = super::super::tests::per_vm::answers();
        let (mut cmd, root) = (read(&answers), folder.path().display().to_string());
        let script = cmd.argv[2].replace("/proc/drbd", &format!("{root}/proc")).replace("/etc/drbd.d", &root);
        cmd.argv[2] = format!("{tools}\n{script}");
        let output = Local::new().exec(&cmd).unwrap();
        assert!(
            output.text().ends_with("volumes\n1 vm-a \n16001 vm-a inactive\n11 vm-b A0:0:0:0:1\n"),
            "{}",
            output.text()
        );
        let replicas = parse(&answers, &output);
        assert_eq!(replicas["vm-a"].disk(), drbd::DiskState::Diskless);
        let names: Vec<String> = devices(&replicas).into_iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["minor-70", "vm-a", "vm-a/16", "vm-b"]);
    }
}
