//! How a VM gets its operating system: from an installer CD, or from a cloud image that cloud-init sets up. Also covers
//! the TPM that some systems require.

use std::collections::HashMap;
use std::net::Ipv4Addr;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Located, Reader, Section};
use super::load::{form, net, public_key, value};
use super::user_data;
use super::written::File;
use super::{Answers, Connection, HypervisorKind, Image, Layout, NodeAnswers, Origin, TextFile, Vm};

/// The maximum number of CD drives of a KVM guest. Xen emulates at most two CD drives and two disks.
const MOST_CDS: usize = 4;

/// With a prefix this long or longer, the gateway may be outside the network: providers assign extra addresses that
/// way.
const ROUTED_PREFIX: u8 = 28;

/// System users that exist in the common cloud images. cloud-init leaves these users without a shell.
const SYSTEM_USERS: [&str; 12] =
    ["backup", "bin", "daemon", "games", "list", "lp", "mail", "man", "news", "nobody", "proxy", "www-data"];

/// The keys `os`, `iso`, `tpm` and `cloud_init` of a VM.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Provisioning {
    /// The operating system that the virtual hardware is tailored to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub os: Option<Os>,
    /// The VM's CDs, the installer first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub iso: Vec<Origin>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tpm: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cloud_init: Option<CloudInit>,
}

/// A kind of operating system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Os {
    /// Linux, or any other system with virtio drivers.
    Linux,
    Windows,
}

/// The first login and the network of a cloud image.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CloudInit {
    /// The user who may log in and use sudo.
    pub user: String,
    /// The user's public SSH keys.
    pub ssh_keys: Vec<String>,
    /// Address and prefix length of the first network interface; `None` means DHCP.
    pub address: Option<(Ipv4Addr, u8)>,
    /// The default route.
    pub gateway: Option<Ipv4Addr>,
    /// The name server; `None` uses the gateway.
    pub dns: Option<Ipv4Addr>,
    /// The user's own `user-data`.
    pub user_data: Option<TextFile>,
    /// The id by which cloud-init recognises a first boot; `None` uses the VM's UUID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance_id: Option<String>,
}

impl CloudInit {
    /// The gateway, if it is outside the guest's network and so needs a route of its own.
    pub fn distant_gateway(&self) -> Option<Ipv4Addr> {
        self.gateway.filter(|gateway| self.address.is_some_and(|network| !net::is_within(*gateway, network)))
    }
}

impl Provisioning {
    pub(super) fn write(&self, file: &mut File, path: &str, nodes: &[NodeAnswers; 2]) -> Result<()> {
        let at = |key: &str| format!("{path}.{key}");
        file.set(&at("os"), self.os)?;
        file.set(&at("iso"), self.iso.iter().map(|iso| iso.written(nodes)).collect::<Vec<_>>())?;
        file.set(&at("tpm"), self.tpm.then_some(true))?;
        let Some(cloud) = &self.cloud_init else { return Ok(()) };
        file.set(&at("cloud_init.ssh_keys"), &cloud.ssh_keys)?;
        file.set(&at("cloud_init.user"), &cloud.user)?;
        file.set(&at("cloud_init.address"), cloud.address.map(|(address, prefix)| format!("{address}/{prefix}")))?;
        file.set(&at("cloud_init.gateway"), cloud.gateway)?;
        file.set(&at("cloud_init.dns"), cloud.dns)?;
        file.set(&at("cloud_init.user_data"), cloud.user_data.as_ref().map(|own| &own.path))?;
        file.set(&at("cloud_init.instance_id"), &cloud.instance_id)
    }
}

impl Reader<'_> {
    pub(super) fn provisioning(&mut self, section: &Section<'_>) -> Option<Provisioning> {
        if section.has("definition") {
            self.exclude(
                section,
                "definition",
                &["os", "iso", "cloud_init"],
                ", which has the guest's devices; delete this line",
            );
        }
        for entry in ["os", "iso", "tpm", "cloud_init"].into_iter().filter_map(|key| section.entry(key)) {
            if self.legacy {
                self.problem(entry.at, section.path_of(&entry.key), "is not possible on ubuntu-7.10; delete it");
            }
        }
        let os = self.one_of(section, "os", &form::OS);
        let iso = self.texts(section, "iso", value::from);
        let iso: Option<Vec<Origin>> = iso.iter().map(|got| self.origin(got)).collect::<Vec<_>>().into_iter().collect();
        if iso.as_ref().is_some_and(|iso| !iso.is_empty()) && !section.has("os") {
            self.missing(section, "os", "`linux` or `windows`, so that the VM keeps its hardware when the CD is gone");
        }
        let tpm = self.take(section, "tpm", value::flag);
        let cloud_init = if section.has("cloud_init") { Some(self.cloud_init(section)?) } else { None };
        Some(Provisioning { os, iso: iso?, tpm: tpm?, cloud_init })
    }

    /// The valid items of a list, which may be absent.
    pub(crate) fn texts<T>(
        &mut self,
        section: &Section<'_>,
        key: &str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Vec<Located<T>> {
        let mut found = Vec::new();
        for (index, item) in self.list(section, key).unwrap_or_default().iter().enumerate() {
            let path = format!("{}[{index}]", section.path_of(key));
            match self.scalar(item, item.at, &path, &section.field(key).kind).map(|(text, at)| (parse(text), at)) {
                Some((Ok(value), at)) => found.push(Located { value, at, path }),
                Some((Err(message), at)) => self.problem(at, path, message),
                None => {}
            }
        }
        found
    }

    fn cloud_init(&mut self, vm: &Section<'_>) -> Option<CloudInit> {
        let section = &self.section(vm, "cloud_init");
        let user = self.take(section, "user", value::user);
        let ssh_keys = self.texts(section, "ssh_keys", public_key::parse).into_iter().map(|got| got.value).collect();
        if !section.has("ssh_keys") && !section.has("user_data") {
            self.missing(section, "ssh_keys", "without a public SSH key or `user_data`, nobody could log in");
        }
        let address = self.take(section, "address", net::cidr);
        let [gateway, dns] = ["gateway", "dns"].map(|key| self.read(section, key, net::server));
        for got in [&gateway, &dns].into_iter().flatten().filter(|_| !section.has("address")) {
            self.refuse(got, "has no effect without `address`, because DHCP provides it; delete this line");
        }
        if let (Some((own, prefix)), Some(got)) = (address, &gateway)
            && (got.value == own || !net::is_within(got.value, (own, prefix)) && prefix < ROUTED_PREFIX)
        {
            self.refuse(got, format!("{} is not another address in the network of {own}/{prefix}", got.value));
        }
        let user_data = match self.read(section, "user_data", value::line) {
            Some(got) => Some(self.user_data(got)?),
            None => None,
        };
        let [gateway, dns] = [gateway, dns].map(|got| got.map(|got| got.value));
        let instance_id = self.take(section, "instance_id", value::instance_id);
        Some(CloudInit { user: user?, ssh_keys, address, gateway, dns, user_data, instance_id })
    }

    fn user_data(&mut self, got: Located<String>) -> Option<TextFile> {
        let (at, path) = (got.at, got.path.clone());
        let file = self.text_file(got)?;
        if let Err(problem) = user_data::keys(&file.text) {
            self.problem(at, path, format!("{} {problem}", value::quote(&file.path)));
        }
        Some(file)
    }
}

/// Finds invalid combinations of the provisioning keys. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let mut owners: HashMap<String, String> = HashMap::new();
    for node in &answers.nodes {
        let login = if let Connection::Ssh { host, .. } = &node.ssh { Some(host.clone()) } else { None };
        let own = [Some(node.address), node.second_address].map(|address| address.map(|it| it.to_string()));
        owners.extend(node.interfaces.iter().map(|it| (it.address.to_string(), node.name.clone())));
        owners.extend(own.into_iter().chain([login]).flatten().map(|address| (address, node.name.clone())));
    }
    if let Some(witness) = &answers.witness {
        let login = if let Connection::Ssh { host, .. } = &witness.ssh { Some(host.clone()) } else { None };
        let name = "the witness, which has to be a machine outside the pair";
        owners.extend(login.into_iter().chain([witness.address.clone()]).map(|address| (address, name.to_owned())));
    }
    let xen = answers.hypervisor.kind == HypervisorKind::Xen;
    let mut found = Vec::new();
    for (index, vm) in answers.vms.iter().enumerate() {
        let Provisioning { iso, tpm, cloud_init, .. } = &vm.provisioning;
        let mut report = |key: &str, message: String| found.push((format!("vms[{index}].{key}"), message));
        let demo = vm.disks().first().is_some_and(|disk| disk.image == Image::Demo);
        if *tpm && xen {
            report("tpm", "needs `hypervisor.kind: kvm`: Xen gives its guests no TPM 2.0".to_owned());
        }
        if !iso.is_empty() && demo {
            report("iso", "needs an empty disk to install to; add `image: blank`".to_owned());
        }
        if iso.len() > MOST_CDS || xen && !iso.is_empty() && iso.len().max(vm.disks().len()) > 2 {
            report(
                "iso",
                format!("is too many drives: a VM can have {MOST_CDS} CDs, and with Xen two CDs beside two disks"),
            );
        }
        let Some(cloud) = cloud_init else { continue };
        if demo {
            report("cloud_init", "has no effect on the demo guest; name a cloud image with `from`".to_owned());
        }
        let Some((address, _)) = cloud.address else { continue };
        if vm.interfaces().is_empty() {
            report("cloud_init.address", "needs a network interface; add a `bridge`".to_owned());
        }
        if let Some(owner) = owners.insert(address.to_string(), vm.name.clone()) {
            report("cloud_init.address", format!("{address} is the address of {owner}; choose a free one"));
        }
    }
    found
}

/// Finds settings that will probably not work as intended. Returns the key path and message of each.
pub(super) fn warnings(answers: &Answers) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (index, vm) in answers.vms.iter().enumerate() {
        let mut warn = |key: &str, message: String| found.push((format!("vms[{index}].{key}"), message));
        if vm.provisioning.tpm && !answers.mirrors_tpm(vm) {
            warn("tpm", UNMIRRORED_TPM.to_owned());
        }
        let Some(cloud) = &vm.provisioning.cloud_init else { continue };
        if SYSTEM_USERS.contains(&cloud.user.as_str()) {
            warn(
                "cloud_init.user",
                "most images have a system user of this name, who can't log in; choose another".to_owned(),
            );
        }
        let Some(own) = cloud.user_data.as_ref().filter(|_| answers.hypervisor.kind == HypervisorKind::Kvm) else {
            continue;
        };
        let keys = user_data::keys(&own.text).unwrap_or_default();
        for (key, item) in [("packages", "qemu-guest-agent"), ("runcmd", "systemctl start --no-block qemu-guest-agent")]
        {
            if keys.iter().any(|known| known == key) && !own.text.contains(item) {
                let message = format!("its `{key}` replaces hapair's; add `{item}` to it, or the guest gets no agent");
                warn("cloud_init.user_data", message);
            }
        }
    }
    found
}

/// The warning about a TPM that is not on a mirror.
pub const UNMIRRORED_TPM: &str = "without `layout: drbd-per-vm` the TPM's state is not mirrored: it is kept through a live migration \
                                  and a restart on the same node, but not when the VM starts on the other one";

impl Answers {
    /// Whether the VM's TPM has its state on the VM's mirror.
    pub fn mirrors_tpm(&self, vm: &Vm) -> bool {
        vm.provisioning.tpm && self.hypervisor.kind == HypervisorKind::Kvm && self.storage.layout == Layout::DrbdPerVm
    }
}
