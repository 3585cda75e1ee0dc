//! Builds [`Answers`] from the tree.

use super::read::Reader;
use super::{form, release, value};
use crate::answers::tree::Node;
use crate::answers::{
    Answers, FencingMethod, HypervisorKind, LinkEncryption, bonds, devices, disk_policy, edit, ids, nodes, pools,
    provisioning, system,
};
use crate::features::encryption::answers as encryption;
use crate::features::witness::answers as witness;

/// The platform whose cluster runs Heartbeat 2.
pub(crate) const HEARTBEAT: &str = "ubuntu-7.10";

/// What a platform does not support: section, key and message.
pub(crate) fn unsupported(
    platform: &str,
    kind: HypervisorKind,
    method: &FencingMethod,
) -> Vec<(&'static str, &'static str, String)> {
    let mut found = Vec::new();
    if platform == HEARTBEAT {
        if kind == HypervisorKind::Kvm {
            found.push(("hypervisor", "kind", "hapair can't use the KVM of ubuntu-7.10; use xen".to_owned()));
        }
        if !matches!(method, FencingMethod::Ipmi { .. } | FencingMethod::Ssh) {
            let message = format!("{} does not work with Heartbeat 2 of ubuntu-7.10; use ipmi or ssh", method.name());
            found.push(("fencing", "method", message));
        }
        // Heartbeat 2's XML parser (lib/crm/common/xml.c of 2007) does not unescape the text between quotes.
        let foreign = |text: &str| text.contains(['"', '\\', '&', '<', '>']);
        if matches!(method, FencingMethod::Ipmi { nodes } if nodes.iter().any(|bmc| foreign(bmc.password.reveal()) || foreign(&bmc.user)))
        {
            let message = "Heartbeat 2 of ubuntu-7.10 can't handle a BMC user or password that contains `\"`, `\\`, `&`, `<` or `>`; \
                           change it in the BMC";
            found.push(("fencing", "method", message.to_owned()));
        }
    }
    found
}

impl Reader<'_> {
    /// Reads the whole file. Returns `None` only if a problem has been recorded.
    pub(super) fn answers(&mut self, root: &Node) -> Option<Answers> {
        let file = self.mapping(root, root.at, String::new(), String::new());
        let cluster = self.take(&file, "cluster", value::cluster);
        let platform = self.take(&file, "platform", release::platform);
        self.legacy = platform.as_deref() == Some(HEARTBEAT);

        let storage = self.section(&file, "storage");
        let device = self.read(&storage, "device", value::device);
        let nodes = self.nodes(&file, storage.broken || storage.has("device"), device.as_ref());
        let system = self.system(&file, nodes.as_ref());
        let storage = self.storage(&storage);
        let pools = self.pools(&file);

        let hypervisor = self.hypervisor(&file);
        let packages = self.packages(&file);

        let fix = self.fixes(&file);
        let fencing = self.fencing(&file);
        let witness = self.witness(&file);
        let encryption = self.encryption(&file, storage.as_ref().map(|it| it.layout));
        let link_encryption = self.one_of(&file, "link_encryption", &form::LINK_ENCRYPTION);
        if self.legacy && link_encryption == Some(LinkEncryption::Always) {
            self.problem(
                file.place("link_encryption"),
                "link_encryption",
                "hapair can't set up IPsec on ubuntu-7.10; delete this line",
            );
        }
        let timing = self.one_of(&file, "timing", &form::TIMING);
        let cib = self.cib(&file);
        let bonds = self.bonds(&file);
        let networks = self.networks(&file);
        let vms = self.vms(&file, hypervisor.as_ref().is_some_and(|it| it.kind == HypervisorKind::Xen));
        let alerts = self.alerts(&file);
        let backup = self.backup(&file);
        let web = self.web(&file);
        let ups = self.ups_list(&file, storage.as_ref().map(|it| it.layout));
        if let (Some(platform), Some(hypervisor), Some(fencing)) = (&platform, &hypervisor, &fencing) {
            for (section, key, message) in unsupported(platform, hypervisor.kind, &fencing.method) {
                self.problem(file.place(section), format!("{section}.{key}"), message);
            }
        }
        if let ([Some(one), Some(two)], Some(storage), Some(fencing), Some(vms)) =
            (&self.names, &storage, &fencing, &vms)
        {
            let (nodes, method, heartbeat) = ([one.as_str(), two], &fencing.method, self.legacy);
            for clash in ids::clashes(&ids::Names { nodes, storage, method, vms, heartbeat }) {
                let path = clash.path();
                let section = if clash.vm.is_some() { "vms" } else { "storage" };
                let at = edit::at(root, &path).map_or_else(|| file.place(section), |value| value.at);
                self.problem(at, path, clash.message);
            }
        }
        let assumes_new_pair = self.check_default_design(root, vms.as_deref().unwrap_or_default());
        let answers = Answers {
            lab: None,
            assumes_new_pair,
            cluster: cluster?,
            platform: platform?,
            nodes: nodes?,
            system,
            storage: storage?,
            pools: pools?,
            encryption,
            link_encryption: link_encryption?,
            hypervisor: hypervisor?,
            packages: packages?,
            fix,
            fencing: fencing?,
            witness,
            timing: timing?,
            cib: cib?,
            bonds,
            networks: networks?,
            vms: vms?,
            alerts,
            backup,
            ups,
            web,
        };
        let of_vms = [provisioning::conflicts, devices::conflicts, disk_policy::conflicts, pools::conflicts];
        for (path, message) in of_vms.into_iter().flat_map(|conflicts| conflicts(&answers)) {
            self.problem(edit::at(root, &path).map_or_else(|| file.place("vms"), |value| value.at), path, message);
        }
        for (path, message) in [nodes::conflicts, system::conflicts, bonds::conflicts, encryption::conflicts]
            .into_iter()
            .flat_map(|it| it(&answers))
        {
            self.problem(edit::at(root, &path).map_or_else(|| file.place("nodes"), |value| value.at), path, message);
        }
        for (path, message) in witness::conflicts(&answers, file.has("witness")) {
            let key = edit::at(root, &path).filter(|_| path != "witness");
            let missing = message == witness::WITNESS_REQUIRED;
            self.problem(key.map_or_else(|| file.place("witness"), |value| value.at), path, message);
            if let Some(problem) = self.problems.last_mut() {
                problem.missing = missing;
            }
        }
        for (path, message) in provisioning::warnings(&answers) {
            if let Some(value) = edit::at(root, &path) {
                self.warn(value.at, &path, &message);
            }
        }
        Some(answers)
    }
}
