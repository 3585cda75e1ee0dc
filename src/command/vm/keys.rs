//! Turns the options of `hapair vm add` into keys of the answers file: reads the files that the options name, and adds
//! defaults for the kind of guest.

use std::path::Path;

use anyhow::Result;

use crate::answers::load::{self, value};
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::exit::WrongUsage;
use crate::run::config::CompanionFile;

/// The options that name files, and so still have to be converted to keys.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Files {
    /// `--iso`.
    pub iso: Vec<String>,
    /// `--ssh-key`.
    pub ssh_keys: Vec<String>,
    /// `--user-data`.
    pub user_data: Option<String>,
}

/// Keys of a VM with their values.
pub type Keys = Vec<(String, String)>;

/// The value of a key.
pub(super) fn get<'a>(keys: &'a Keys, key: &str) -> Option<&'a str> {
    keys.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
}

/// Returns the keys of a new VM, and its user data. Fails if a file can't be read or has the wrong content for its
/// option.
pub(super) fn complete(
    answers: &Answers,
    vm: &str,
    given: &Keys,
    files: &Files,
) -> Result<(Keys, Option<CompanionFile>), WrongUsage> {
    let mut keys = given.clone();
    for (_, value) in keys.iter_mut().filter(|(key, _)| key == "from" || key == "cd") {
        *value = load::with_machine(value);
    }
    // An ISO from a URL gets its key once it has been downloaded.
    let isos = files.iso.iter().filter(|iso| !value::is_url(iso));
    keys.extend(isos.enumerate().map(|(index, iso)| (format!("iso[{index}]"), load::with_machine(iso))));
    let mut public = Vec::new();
    for key in &files.ssh_keys {
        // The data of every OpenSSH key begins with these characters.
        let found = if key.contains(" AAAA") {
            load::public_key::parse(key).map(|key| vec![key]).map_err(|why| format!("--ssh-key: {why}"))
        } else {
            load::public_keys(key).map_err(|why| format!("--ssh-key {why}"))
        };
        public.extend(found.map_err(WrongUsage)?);
    }
    keys.extend(public.into_iter().enumerate().map(|(index, key)| (format!("cloud_init.ssh_keys[{index}]"), key)));
    let user_data = files.user_data.as_deref().map(|path| {
        let text = load::small_text(path, Path::new(".")).map_err(|why| WrongUsage(format!("--user-data: {why}")))?;
        Ok((format!("{vm}.user-data"), format!("{text}\n")))
    });
    let user_data: Option<CompanionFile> = user_data.transpose()?;
    keys.extend(user_data.iter().map(|(name, _)| ("cloud_init.user_data".to_owned(), name.clone())));

    let cloud = keys.iter().any(|(key, _)| key.starts_with("cloud_init."));
    let installer = !files.iso.is_empty();
    let mut defaults = Vec::new();
    if get(&keys, "os").is_some_and(|os| value::choice(os, &["windows"]).is_ok()) {
        defaults.extend([("memory", "4G"), ("vcpus", "2")]);
        if installer {
            let kept = answers.hypervisor.kind == HypervisorKind::Kvm && answers.storage.layout == Layout::DrbdPerVm;
            defaults.extend([("disk", "64G"), ("firmware", "uefi")].into_iter().chain(kept.then_some(("tpm", "true"))));
        }
    }
    if installer {
        defaults.extend(
            [("os", "linux"), ("disk", "20G")]
                .into_iter()
                .filter(|(key, _)| *key == "os" || get(&keys, "from").is_none()),
        );
        defaults.extend(get(&keys, "from").is_none().then_some(("image", "blank")));
    }
    defaults.extend(get(&keys, "cd").map(|_| ("os", "linux")));
    if installer || cloud {
        defaults.push(("memory", "2G"));
        if let [only] = super::network::bridges(answers)[..] {
            defaults.push(("bridge", only));
        }
    }
    for (key, value) in defaults {
        if get(&keys, key).is_none() {
            keys.push((key.to_owned(), value.to_owned()));
        }
    }
    if cloud && get(&keys, "bridge").is_none() {
        let next = "name one with --bridge, or add one to `networks` in the answers and run hapair install";
        return Err(WrongUsage(format!("{vm} needs a bridge, or nobody can log in; {next}")));
    }
    Ok((keys, user_data))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::Network;

    const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@desk";

    fn completed(given: &[(&str, &str)], files: &Files, bridges: &[&str]) -> Result<String, String> {
        let mut answers = crate::diagnosis::preflight::samples::answers();
        (answers.hypervisor.kind, answers.storage.layout) = (HypervisorKind::Kvm, Layout::DrbdPerVm);
        let network = |name: &&str| Network {
            bridge: (*name).to_owned(),
            interface: "eth0".to_owned(),
            second_interface: None,
            vlan: None,
        };
        (answers.networks, answers.vms) = (bridges.iter().map(network).collect(), Vec::new());
        let given = given.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let (keys, _) = complete(&answers, "web", &given, files).map_err(|why| why.0)?;
        Ok(keys.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn an_installer_gets_an_empty_disk_and_what_its_system_needs() {
        let files = Files { iso: vec!["/a.iso".to_owned(), "node2:/b.iso".to_owned()], ..Files::default() };
        let cds = "iso[0]=here:/a.iso iso[1]=node2:/b.iso";
        assert_eq!(
            completed(&[], &files, &["br0"]),
            Ok(format!("{cds} os=linux disk=20G image=blank memory=2G bridge=br0"))
        );
        assert_eq!(
            completed(&[("os", "windows"), ("memory", "8G")], &files, &[]),
            Ok(format!("os=windows memory=8G {cds} vcpus=2 disk=64G firmware=uefi tpm=true image=blank"))
        );
    }

    #[test]
    fn a_cloud_image_needs_a_public_key_and_a_bridge() {
        let folder = tempfile::tempdir().expect("a folder");
        let with = |text: &str, bridges: &[&str]| {
            let path = folder.path().join("key");
            std::fs::write(&path, text).expect("written");
            let files = Files { ssh_keys: vec![path.display().to_string()], ..Files::default() };
            completed(&[("from", "https://example.org/a.qcow2")], &files, bridges)
        };
        let expected = format!("from=https://example.org/a.qcow2 cloud_init.ssh_keys[0]={KEY} memory=2G bridge=br0");
        assert_eq!(with(&format!("\u{feff}# mine\r\n{KEY}\r\n\r\n"), &["br0"]), Ok(expected));
        let pasted =
            |key: &str| completed(&[], &Files { ssh_keys: vec![key.to_owned()], ..Files::default() }, &["br0"]);
        assert!(pasted(KEY).is_ok_and(|keys| keys.contains(KEY)));
        assert!(pasted(&KEY[..50]).is_err_and(|why| why.contains("incomplete")));
        assert!(with(KEY, &["br0", "br1"]).is_err_and(|why| why.contains("--bridge")));
        let private = with("-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXk\n", &["br0"]).expect_err("private");
        assert!(private.contains("a private key") && !private.contains("b3Blbn"), "{private}");
        assert!(with("", &["br0"]).is_err_and(|why| why.contains("not a public SSH key")));
    }
}
