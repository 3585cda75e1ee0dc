//! The variable `backup`, and what a backup saves of each VM.

use serde_json::{Value, json};

use super::config::{COPY, PairConfig};
use super::protocol::{TPM_FILE, tpm_file};
use crate::answers::{Answers, Backup, Destination, HypervisorKind, Layout, Repository, Vm, written};
use crate::command::vm::copy::Description;
use crate::pair::guest::{Guest, Language};
use crate::pair::lvm;
use crate::pair::vm_id::VmId;

/// Null without `backup` in the answers.
pub(crate) fn variables(answers: &Answers) -> Value {
    let Some(backup) = &answers.backup else { return Value::Null };
    let copy = backup.copy.iter().map(|copy| settings(copy, COPY));
    let settings: String = [settings(&backup.destination, "")].into_iter().chain(copy).collect();
    let config = PairConfig {
        cluster: answers.cluster.clone(),
        hypervisor: json!(answers.hypervisor.kind).as_str().unwrap_or_default().to_owned(),
        mount: (answers.storage.layout == Layout::Ocfs2).then(|| answers.storage.mount.clone()),
        freeze: backup.freeze,
        schedule: backup.schedule,
        at: backup.at,
        keep: backup.keep,
        verify: backup.verify,
        memory_mib: backup.memory_mib,
        memory_grows: backup.memory_grows,
        append_only: backup.destination.append_only,
        copy_append_only: backup.copy.as_ref().is_some_and(|copy| copy.append_only),
    };
    let keep = Backup::KEEP.iter().zip(backup.keep).map(|(word, count)| format!("--keep-{word} {count}"));
    json!({
        "settings": settings,
        "config": json!(config).to_string(),
        "schedule": backup.schedule,
        "at": backup.time_of_day(),
        "minute": format!("{:02}", backup.at.1),
        "keep": keep.collect::<Vec<_>>().join(" "),
        "freeze": backup.freeze,
        "memory_mib": backup.memory_mib,
        "copy_program": include_str!("../../plan/action/disk_copy/copy.pl"),
    })
}

/// The lines of the nodes' file `settings` for one repository.
fn settings(destination: &Destination, prefix: &str) -> String {
    let mut all = vec![
        ("RESTIC_REPOSITORY", destination.repository.text().to_owned()),
        ("RESTIC_PASSWORD", destination.password.reveal().to_owned()),
    ];
    if let Some((access, secret)) = &destination.s3_keys {
        all.extend(
            [("AWS_ACCESS_KEY_ID", access), ("AWS_SECRET_ACCESS_KEY", secret)]
                .map(|(name, key)| (name, key.reveal().to_owned())),
        );
    }
    all.extend(destination.login.iter().map(|login| ("REST_LOGIN", login.reveal().to_owned())));
    if let Repository::Sftp { user, host, port, .. } = &destination.repository {
        let key = destination.host_key.clone().unwrap_or_default();
        all.extend([
            ("SFTP_USER", user.clone()),
            ("SFTP_HOST", host.clone()),
            ("SFTP_PORT", port.to_string()),
            ("SFTP_HOST_KEY", key),
        ]);
    }
    all.iter().map(|(name, value)| format!("{prefix}{name}={value}\n")).collect()
}

/// The host files that hapair itself creates for the VM `vm`: a demo guest's kernel and initrd, and cloud-init's seed.
pub fn generated_files(answers: &Answers, vm: &str) -> Vec<String> {
    let folders =
        [format!("{}/{vm}", crate::plan::variables::media::FOLDER), crate::plan::variables::vm_folder(answers, vm)];
    folders
        .iter()
        .flat_map(|folder| ["vmlinuz", "initrd.img", "seed.img"].map(|file| format!("{folder}/{file}")))
        .collect()
}

/// The number and path of each volume that a restore of this VM writes to.
pub fn restore_targets(answers: &Answers, vm: &Vm, variables: &Value) -> Vec<(u32, String)> {
    let volumes = variables["volumes"].as_array().into_iter().flatten();
    let volume = |it: &Value| Some((u32::try_from(it["number"].as_u64()?).ok()?, it["path"].as_str()?.to_owned()));
    let mut all: Vec<_> = volumes.filter_map(volume).collect();
    if vm.provisioning.tpm && answers.hypervisor.kind == HypervisorKind::Kvm && !answers.mirrors_tpm(vm) {
        // An imported guest may have its own UUID.
        let own =
            Guest::read(Language::Libvirt, variables["text"].as_str().unwrap_or_default()).ok().and_then(|it| it.uuid);
        all.push((TPM_FILE, tpm_file(own.as_deref().or(variables["uuid"].as_str()).unwrap_or_default())));
    }
    all
}

/// `vm.backup`, from the VM's other variables.
pub(crate) fn of_vm(answers: &Answers, vm: &Vm, id: &VmId, variables: &Value) -> Value {
    if answers.backup.is_none() {
        return Value::Null;
    }
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let (mirrored, kvm) = (answers.storage.layout == Layout::DrbdPerVm, answers.hypervisor.kind == HypervisorKind::Kvm);
    let paths = restore_targets(answers, vm, variables);
    let is_saved = |number: u32| !vm.numbered_disks().any(|(own, disk)| own == number && disk.skips_backup);
    let volumes: Vec<String> = if mirrored {
        let line = |(it, (number, _)): (&Value, &(u32, String))| {
            let path = lvm::path(vm.pool_of(*number), &text(&it["backing"]));
            is_saved(*number).then(|| format!("{number} {path} {}", it["minor"]))
        };
        variables["volumes"].as_array().into_iter().flatten().zip(&paths).filter_map(line).collect()
    } else {
        paths.iter().filter(|(number, _)| is_saved(*number)).map(|(number, path)| format!("{number} {path}")).collect()
    };
    let description = Description {
        // Serializing the answers is not known to fail. If it did, a restore would report the missing keys.
        keys: written::vm_keys(&vm.for_restore(), &answers.nodes).unwrap_or_default(),
        file: vm.own_file().map(|file| file.text.clone()),
        hypervisor: text(&json!(answers.hypervisor.kind)),
        mirrored,
        uuid: text(&variables["uuid"]),
        machine_version: text(&variables["machine_version"]),
        screen: variables["screen"] == true,
        macs: crate::plan::variables::vm::vm_macs(answers, vm, id),
        paths: paths.into_iter().collect(),
    };
    let config = if kvm && !mirrored {
        format!("{}/{}.xml", text(&variables["dir"]), vm.name)
    } else {
        text(&variables["config"])
    };
    let schedule = vm.backup.map_or(json!(""), |schedule| json!(schedule));
    json!({"description": json!(description).to_string(), "config": config, "volumes": volumes, "schedule": schedule})
}
