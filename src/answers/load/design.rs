//! Handles an answers file that omits its layout or its hypervisor. [`crate::answers::design`] describes the rule.

use super::read::Reader;
use crate::answers::design::{Design, HYPERVISOR, LAYOUT};
use crate::answers::tree::{At, Node, Value};
use crate::answers::{Problem, Vm, edit};

impl Reader<'_> {
    /// The design that omitted keys fall back to; `None` means the defaults of a new pair.
    pub(in crate::answers) fn implied_design(&self) -> Option<Design> {
        self.installed.or(self.legacy.then_some(Design::TUTORIAL))
    }

    /// Refuses a file for a new pair that leaves the design to the defaults, but was evidently written for OCFS2 or for
    /// Xen. The OCFS2 or Xen keys would otherwise be ignored, and the layout can't be changed afterwards. Returns
    /// whether a default of a new pair is used.
    pub(super) fn check_default_design(&mut self, root: &Node, vms: &[Vm]) -> bool {
        if self.implied_design().is_some() {
            return false;
        }
        let [omits_layout, omits_hypervisor] = [LAYOUT, HYPERVISOR].map(|path| edit::at(root, path).is_none());
        let vm_count = match edit::at(root, "vms").map(|node| &node.value) {
            Some(Value::List(items)) => items.len(),
            _ => 0,
        };
        let first_of = |paths: Vec<String>| paths.into_iter().find_map(|path| Some((edit::at(root, &path)?.at, path)));
        let configs: Vec<String> = (0..vm_count).map(|index| format!("vms[{index}].config")).collect();

        let of_ocfs2 = ["resource", "mount", "start"].map(|key| format!("storage.{key}"));
        if let Some((at, key)) = first_of([&of_ocfs2[..], &configs].concat()).filter(|_| omits_layout) {
            let xen =
                if omits_hypervisor { " (and `kind: xen` under `hypervisor`, for the tutorial's design)" } else { "" };
            let why = format!(
                "`{key}` is only for OCFS2, but a new pair gets `drbd-per-vm` by default. \
                 Add `layout: ocfs2` under `storage`{xen}, or delete `{key}`"
            );
            self.ask_for(at, LAYOUT, &why);
        }

        // A libvirt domain is XML, and an xl file is not.
        let has_xl_file = |vm: &Vm| vm.definition().is_some_and(|file| !file.text.contains("<domain"));
        let xl_files = vms.iter().enumerate().filter(|(_, vm)| has_xl_file(vm));
        let xl_files = xl_files.map(|(index, _)| format!("vms[{index}].definition"));
        let of_xen = std::iter::once("hypervisor.dom0_memory".to_owned()).chain(xl_files).collect();
        if let Some((at, key)) = first_of(of_xen).filter(|_| omits_hypervisor) {
            let why = format!(
                "`{key}` is only for Xen, but a new pair gets KVM by default. Add `kind: xen` under `hypervisor`, or delete `{key}`"
            );
            self.ask_for(at, HYPERVISOR, &why);
        } else if let Some((at, key)) = first_of(configs).filter(|_| omits_hypervisor) {
            // The `config` file is on a node, so its format can't be detected here.
            let why = format!(
                "`{key}` is written for one hypervisor. Under `hypervisor`, add `kind: xen` for an xl file, or `kind: kvm` for a libvirt domain"
            );
            self.ask_for(at, HYPERVISOR, &why);
        }
        omits_layout || omits_hypervisor
    }

    /// Reports a key as missing, at the position of the key that needs it.
    fn ask_for(&mut self, at: At, path: &str, why: &str) {
        let (path, message) = (path.to_owned(), format!("is missing: {why}"));
        self.problems.push(Problem { line: at.line, column: at.column, path, message, missing: true });
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::answers::load::{self, LoadError, Secrets};
    use crate::answers::{Answers, InitialSync, Secret};

    fn load(lines: &str, installed: Option<Design>) -> Result<Answers, LoadError> {
        let text = format!(
            "cluster: pair\nnodes:\n  - {{ name: a, ssh: root@a, address: 10.0.0.1, device: /dev/sdb }}\n  \
             - {{ name: b, ssh: root@b, address: 10.0.0.2, device: /dev/sdb }}\nfencing: {{ method: ssh }}\n{lines}\n"
        );
        let files = [("web.cfg", "memory = 256"), ("web.xml", "<domain type='kvm'/>")];
        let files = files.map(|(name, text)| (name.to_owned(), Secret::new(text))).into();
        load::with_references(&text, Path::new("answers.yaml"), Secrets::Leave, &files, false, installed)
            .map(|it| it.answers)
    }

    #[test]
    fn each_key_that_is_left_out_means_what_the_pair_has_or_else_what_is_recommended() {
        let old = Some(Design::TUTORIAL);
        for (lines, installed, expected) in [
            ("", None, ["drbd-per-vm", "kvm"]),
            ("storage: { layout: ocfs2 }", None, ["ocfs2", "kvm"]),
            ("hypervisor: { kind: xen }", None, ["drbd-per-vm", "xen"]),
            ("platform: ubuntu-7.10", None, ["ocfs2", "xen"]),
            ("vms: [{ name: web, definition: web.xml }]", None, ["drbd-per-vm", "kvm"]),
            ("", old, ["ocfs2", "xen"]),
            ("hypervisor: { kind: kvm }", old, ["ocfs2", "kvm"]),
            ("storage: { layout: drbd-per-vm }", old, ["drbd-per-vm", "xen"]),
            ("storage: { mount: /data }\nhypervisor: { dom0_memory: 2G }", old, ["ocfs2", "xen"]),
        ] {
            let answers = load(lines, installed).expect(lines);
            assert_eq!(answers.design().words(), expected, "{lines}");
            // Skipping the first synchronization would leave the two sides of a shared device different.
            assert_eq!(answers.storage.initial_sync == InitialSync::Full, expected[0] == "ocfs2", "{lines}");
        }
    }

    #[test]
    fn keys_of_the_other_design_are_refused_with_the_line_to_add() {
        for (lines, line_to_add) in [
            ("storage: { mount: /data }", "Add `layout: ocfs2` under `storage` (and `kind: xen`"),
            ("storage: { resource: r1 }\nhypervisor: { kind: kvm }", "Add `layout: ocfs2` under `storage`, or"),
            ("storage: { start: script }", "`layout: ocfs2`"),
            ("vms: [{ name: a1 }, { name: web, config: file:/drbd0/web.cfg }]", "`vms[1].config` is only for OCFS2"),
            ("storage: { layout: ocfs2 }\nvms: [{ name: web, config: file:/drbd0/web.cfg }]", "add `kind: xen`"),
            ("hypervisor: { dom0_memory: 2G }", "Add `kind: xen` under `hypervisor`"),
            ("vms: [{ name: web, definition: web.cfg }]", "`vms[0].definition` is only for Xen"),
        ] {
            let refusal = load(lines, None).expect_err(lines).to_string();
            assert!(refusal.contains(line_to_add), "{refusal}");
        }
    }
}
