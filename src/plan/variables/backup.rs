//! The variable `backup`, and what a backup saves of each VM.

use serde_json::{Value, json};

use crate::answers::{Answers, Backup, HypervisorKind, Layout, Repository, Vm, written};
use crate::pair::backup::{Description, TPM_FILE, tpm_file};
use crate::pair::guest::{Guest, Language};
use crate::pair::lvm::GROUP;

/// Null without `backup` in the answers.
pub(super) fn variables(answers: &Answers) -> Value {
    let Some(backup) = &answers.backup else { return Value::Null };
    let mut settings =
        format!("RESTIC_REPOSITORY={}\nRESTIC_PASSWORD={}\n", backup.repository.text(), backup.password.reveal());
    if let Some((access, secret)) = &backup.s3_keys {
        settings.push_str(&format!(
            "AWS_ACCESS_KEY_ID={}\nAWS_SECRET_ACCESS_KEY={}\n",
            access.reveal(),
            secret.reveal()
        ));
    }
    if let Repository::Sftp { user, host, port, .. } = &backup.repository {
        let key = backup.host_key.as_deref().unwrap_or_default();
        settings.push_str(&format!("SFTP_USER={user}\nSFTP_HOST={host}\nSFTP_PORT={port}\nSFTP_HOST_KEY={key}\n"));
    }
    let keep = Backup::KEEP.iter().zip(backup.keep).map(|(word, count)| format!("--keep-{word} {count}"));
    json!({
        "settings": settings,
        "schedule": backup.schedule,
        "at": backup.time_of_day(),
        "minute": format!("{:02}", backup.at.1),
        "keep": keep.collect::<Vec<_>>().join(" "),
        "freeze": backup.freeze,
        "copy_program": include_str!("../action/disk_copy/copy.pl"),
    })
}

/// The number and the path of each volume of a VM with these variables: where a restore writes to.
pub fn targets(answers: &Answers, vm: &Vm, variables: &Value) -> Vec<(u32, String)> {
    let volumes = variables["volumes"].as_array().into_iter().flatten();
    let volume = |it: &Value| Some((u32::try_from(it["number"].as_u64()?).ok()?, it["path"].as_str()?.to_owned()));
    let mut all: Vec<_> = volumes.filter_map(volume).collect();
    if vm.provisioning.tpm && answers.hypervisor.kind == HypervisorKind::Kvm && !answers.mirrors_tpm(vm) {
        // A guest that was taken over may have brought its UUID along.
        let own =
            Guest::read(Language::Libvirt, variables["text"].as_str().unwrap_or_default()).ok().and_then(|it| it.uuid);
        all.push((TPM_FILE, tpm_file(own.as_deref().or(variables["uuid"].as_str()).unwrap_or_default())));
    }
    all
}

/// `vm.backup`, from the VM's other variables.
pub(super) fn of_vm(answers: &Answers, vm: &Vm, variables: &Value) -> Value {
    if answers.backup.is_none() {
        return Value::Null;
    }
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let (mirrored, kvm) = (answers.storage.layout == Layout::DrbdPerVm, answers.hypervisor.kind == HypervisorKind::Kvm);
    let paths = targets(answers, vm, variables);
    let volumes: Vec<String> = if mirrored {
        let line = |it: &Value| format!("{} /dev/{GROUP}/{} {}", it["number"], text(&it["backing"]), it["minor"]);
        variables["volumes"].as_array().into_iter().flatten().map(line).collect()
    } else {
        paths.iter().map(|(number, path)| format!("{number} {path}")).collect()
    };
    let description = Description {
        // No answers are known that can't be written; a restore would report the missing keys.
        keys: written::vm_keys(&vm.for_restore(), &answers.nodes).unwrap_or_default(),
        file: vm.own_file().map(|file| file.text.clone()),
        hypervisor: text(&json!(answers.hypervisor.kind)),
        mirrored,
        uuid: text(&variables["uuid"]),
        machine_version: text(&variables["machine_version"]),
        screen: variables["screen"] == true,
        macs: super::vm::vm_macs(answers, vm),
        paths: paths.into_iter().collect(),
    };
    let config = if kvm && !mirrored {
        format!("{}/{}.xml", text(&variables["dir"]), vm.name)
    } else {
        text(&variables["config"])
    };
    json!({"description": json!(description).to_string(), "config": config, "volumes": volumes})
}
