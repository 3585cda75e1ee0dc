//! The variables of what a VM has beside its disks: CDs, cloud-init's seed, and its TPM.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::answers::{Answers, CloudInit, DiskBus, HypervisorKind, Layout, Machine, PCI_PORTS, Vm};
use crate::pair::guest::live::CD_DRIVE;

/// The folder for VM media on both nodes. It is not below /var/lib/hapair, which QEMU's user can't enter, nor below
/// /etc, which libvirt's AppArmor profiles exclude.
pub(crate) const FOLDER: &str = "/var/lib/hapair-media";

/// Groups that already exist in cloud images, so useradd can't create a primary group for a user of the same name.
const SYSTEM_GROUPS: [&str; 16] = [
    "adm", "admin", "audio", "cdrom", "dialout", "disk", "ftp", "lxd", "netdev", "operator", "src", "staff", "sudo",
    "users", "video", "wheel",
];

/// Where a VM's agent starts swtpm: see `templates/vm/agent.tera`.
pub(super) fn tpm_socket(answers: &Answers, vm: &Vm) -> Option<String> {
    answers.mirrors_tpm(vm).then(|| format!("/run/hapair-tpm/{}/socket", vm.name))
}

/// Adds the media variables to the variables of a VM, which must already contain the UUID and the MAC address.
pub(super) fn add(variables: &mut Value, answers: &Answers, vm: &Vm) {
    let (own, folder) = (&vm.provisioning, format!("{FOLDER}/{}", vm.name));
    let letters = match (answers.hypervisor.kind, vm.devices.disk_bus) {
        (HypervisorKind::Xen, _) => "cdef",
        (_, DiskBus::Virtio) => "abcd",
        (_, DiskBus::Sata) => "detu",
    };
    let checksum = vm.devices.cd_sha256.as_deref().unwrap_or_default();
    let in_drive = vm.devices.cd.iter().map(|iso| (iso, checksum)).zip(CD_DRIVE.chars().next_back());
    let cds =
        own.iso.iter().map(|iso| (iso, "")).zip(letters.chars()).chain(in_drive).map(|((iso, checksum), letter)| {
            // A different source path or checksum gives a different file name, so the file that the running guest has
            // open is not overwritten.
            let name = format!("{:x}", Sha256::digest(iso.written(&answers.nodes) + checksum));
            json!({
                "path": format!("{folder}/cd-{}.iso", &name[..8]),
                "source": iso.path,
                "on_second": iso.machine == Machine::Second,
                "here": iso.machine == Machine::Here,
                "letter": letter,
            })
        });
    variables["cds"] = cds.collect();
    let cd = variables["cds"].as_array().and_then(|cds| cds.last()).filter(|_| vm.devices.cd.is_some());
    variables["cd"] = cd.map_or(json!(""), |cd| cd["path"].clone());
    variables["cd_drive"] = json!(CD_DRIVE);
    let needs_ports = variables["screen"] == true || vm.interfaces().iter().any(|card| card.pci_bus.is_some());
    variables["pci_ports"] = (1..=PCI_PORTS).filter(|_| needs_ports).collect();
    variables["installing"] = json!(!own.iso.is_empty());
    variables["os"] = own.os.map_or(json!(""), |os| json!(os));
    variables["tpm"] = json!(own.tpm);
    variables["tpm_socket"] = json!(tpm_socket(answers, vm).unwrap_or_default());
    variables["seed"] = json!(own.cloud_init.as_ref().map(|_| format!("{folder}/seed.img")).unwrap_or_default());
    // A demo guest defined before hapair added screens keeps its kernel next to its configuration.
    let in_etc = answers.storage.layout == Layout::DrbdPerVm;
    variables["kernel_dir"] =
        if in_etc && variables["screen"] == true { json!(folder) } else { variables["dir"].clone() };
    variables["media"] = json!(folder);
    if let Some(cloud) = &own.cloud_init {
        variables["cloud_init"] = seed(cloud, variables, answers.hypervisor.kind == HypervisorKind::Kvm);
    }
}

/// The files of a NoCloud seed. They are written as JSON, which is valid YAML and keeps a user's strings from being
/// read as other types. hapair's settings go into the vendor data, which leaves the user data entirely to the user.
fn seed(cloud: &CloudInit, vm: &Value, with_agent: bool) -> Value {
    let name = vm["name"].as_str().unwrap_or_default().replace('_', "-");
    let mut vendor = json!({"user": {"name": cloud.user}});
    if SYSTEM_GROUPS.contains(&cloud.user.as_str()) {
        vendor["user"]["primary_group"] = json!("users");
    }
    if with_agent {
        vendor["packages"] = json!(["qemu-guest-agent"]);
        vendor["runcmd"] = json!([["systemctl", "start", "--no-block", "qemu-guest-agent"]]);
    }
    let subnet = if let Some((address, prefix)) = cloud.address {
        let mut subnet = json!({"type": "static", "address": format!("{address}/{prefix}")});
        if let Some(gateway) = cloud.gateway {
            subnet["gateway"] = json!(gateway);
        }
        if let Some(gateway) = cloud.distant_gateway() {
            subnet["routes"] = json!([{"network": gateway, "netmask": "255.255.255.255", "gateway": "0.0.0.0"}]);
        }
        subnet["dns_nameservers"] = json!(Vec::from_iter(cloud.dns.or(cloud.gateway)));
        subnet
    } else {
        json!({"type": "dhcp4"})
    };
    let card = json!({"type": "physical", "name": "eth0", "mac_address": vm["mac"], "subnets": [subnet]});
    let cards = Vec::from_iter((vm["bridge"] != "").then_some(card));
    let instance = cloud.instance_id.as_ref().map_or_else(|| vm["uuid"].clone(), |id| json!(id));
    let meta = json!({"instance-id": instance, "local-hostname": name, "public-keys": cloud.ssh_keys});
    json!({
        "meta_data": format!("{meta:#}\n"),
        "vendor_data": format!("#cloud-config\n{vendor:#}\n"),
        "network_config": format!("{:#}\n", json!({"version": 1, "config": cards})),
        "user_data": format!("{}\n", cloud.user_data.as_ref().map_or("#cloud-config\n{}", |own| &own.text)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_whose_group_exists_and_a_distant_gateway_get_what_they_need() {
        let has_extras = |user: &str, prefix: u8| {
            let (address, gateway) = (Some(([192, 0, 2, 9].into(), prefix)), Some([192, 0, 2, 254].into()));
            let cloud = CloudInit {
                user: user.to_owned(),
                ssh_keys: Vec::new(),
                address,
                gateway,
                dns: None,
                user_data: None,
                instance_id: None,
            };
            let files = seed(&cloud, &json!({"name": "web", "bridge": "br0"}), true);
            [("vendor_data", "primary_group"), ("network_config", "255.255.255.255")]
                .map(|(file, word)| files[file].to_string().contains(word))
        };
        assert_eq!([has_extras("staff", 24), has_extras("anna", 30)], [[true, false], [false, true]]);
    }
}
