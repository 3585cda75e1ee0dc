//! Whether each node can run all VMs alone: processors and memory.

use super::{Evidence, Finding};
use crate::answers::{HypervisorKind, Vm, VmSource};
use crate::features;
use crate::node::At;

/// Memory that a small KVM host without guests needs, in MiB. The size of Xen's dom0 is in the answers file instead.
const HOST_MIB: u64 = 1024;

/// Checks both nodes, except in a rehearsal that runs no real VMs.
pub(super) fn capacity(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    if e.answers.hypervisor.kind != HypervisorKind::StandIn {
        // An emulated processor is the same on every machine.
        if !e.answers.hypervisor.tcg() {
            processors(e, found);
        }
        memory(e, found);
        vcpus(e, found);
    }
}

/// Whether the processors are similar enough for live migration.
fn processors(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let [first, second] = e.facts.each_ref().map(|facts| &facts.cpu);
    if first.vendor != second.vendor && !first.vendor.is_empty() && !second.vendor.is_empty() {
        let [one, other] = e.answers.names();
        let what = format!("{one} has {} and {other} has {}", first.model, second.model);
        let next = "use processors of the same vendor; with --ignore cpu-vendor, VMs can't migrate live: they can only be stopped and started on the other node";
        found.push(Finding::error("cpu-vendor", None, what, next));
    } else if e.facts[0].dom0 == e.facts[1].dom0 {
        // Comparable only if both or neither run Xen: dom0 sees fewer flags than the same machine without Xen.
        for at in At::BOTH {
            let more = e.facts[at].cpu.flags_missing_from(&e.facts[at.peer()].cpu);
            if !more.is_empty() {
                let what = format!("its processor has features that {} lacks: {}", e.name(at.peer()), shortened(&more));
                let next = if e.answers.hypervisor.kind == HypervisorKind::Kvm {
                    "nothing for the VMs that hapair defines: they get only the features of both, and a machine that replaces a node later needs at least these; a domain of your own needs a <cpu> that both nodes support"
                } else {
                    "limit the VMs to the features of both (`cpuid` in xl.cfg), or expect that they can't migrate away from this node"
                };
                found.push(Finding::warning("cpu-flags", Some(e.name(at)), what, next));
            }
        }
    }
    for at in At::BOTH {
        let facts = &e.facts[at];
        let able = match facts.presence.xen("virt_caps") {
            Some(caps) => caps.split_whitespace().any(|cap| cap == "hvm"),
            None => facts.dom0 || facts.cpu.flags.is_empty() || facts.cpu.virtualizes(),
        };
        if !able && !e.answers.pv_guests() {
            let what = format!("{} has no hardware virtualization (neither vmx nor svm)", facts.cpu.model);
            let next = "enable virtualization (VT-x, AMD-V) in the firmware setup; if this is a virtual machine, enable it on its host (nested virtualization); only for testing, `hypervisor: { kind: kvm, accelerator: tcg }` emulates the guests";
            found.push(Finding::error("cpu-virtualization", Some(e.name(at)), what, next));
        }
    }
}

fn shortened(flags: &[&str]) -> String {
    const MOST: usize = 12;
    match flags.len() {
        0..=MOST => flags.join(" "),
        more => format!("{} and {} more", flags[..MOST].join(" "), more - MOST),
    }
}

/// Memory that a KVM host needs beyond [`HOST_MIB`], in MiB. Each guest needs QEMU with its display, 8 MiB per vCPU and
/// two sets of page tables. The kernel's own reserves and caches take 1/128 of the machine's memory.
fn overhead(vms: &[Vm], guests_mib: u64, machine_mib: u64) -> u64 {
    let of_vm = |vm: &Vm| 64 + if let VmSource::Made { vcpus, .. } = vm.source { 8 * u64::from(vcpus) } else { 8 };
    vms.iter().map(of_vm).sum::<u64>() + guests_mib / 256 + machine_mib / 128
}

/// Whether all VMs fit into the memory of one node.
fn memory(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let vms: u64 = e.answers.vms.iter().filter_map(Vm::memory_mib).sum();
    // A VM that is already defined causes a warning at most, not an error.
    let of_own = |defined| -> u64 {
        let own = e.guests.own.iter().filter(|own| own.defined == defined);
        own.filter_map(|own| own.guest.memory_mib).sum()
    };
    let refuses = vms + of_own(false);
    let vms = refuses + of_own(true);
    let own = if e.uses_xen() { e.answers.hypervisor.dom0_memory_mib } else { HOST_MIB };
    for at in At::BOTH {
        let has = e.facts[at].machine_memory_mib;
        let more = if e.uses_xen() || e.answers.is_rehearsal() { 0 } else { overhead(&e.answers.vms, vms, has) };
        if has > 0 && vms + own + more > has {
            let what =
                format!("it has {has} MiB; all VMs together need {vms} MiB, and the node itself {} MiB", own + more);
            // The overhead causes an error only when a VM is added: a pair that was filled under an earlier release
            // must still be able to run `install` for repairs.
            let is_new = |vm: &Vm| e.facts.iter().all(|facts| !facts.vm_identities.defined.contains(&vm.name));
            let own = if e.answers.vms.iter().any(is_new) { own + more } else { own };
            let next = "add memory to the machine, give the VMs less, or run fewer VMs";
            let finding = Finding::error("memory", Some(e.name(at)), what, next);
            found.push(Finding { error: refuses + own > has, ..finding });
        } else if has > 0 {
            // dom0 can't grow; a KVM host can use all memory that the guests leave free.
            let left = if e.uses_xen() { own } else { has.saturating_sub(vms) }.saturating_sub(HOST_MIB / 2);
            found.extend(
                features::ALL.iter().filter_map(|feature| (feature.memory_warning)(e.answers, e.name(at), left)),
            );
        }
    }
}

/// The ratio of vCPUs to processors above which VMs that are busy at the same time get noticeably slow.
const MAX_VCPUS_PER_CPU: u32 = 4;

/// Whether each node has enough processors for all VMs.
fn vcpus(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let vcpus = |vm: &Vm| match &vm.source {
        VmSource::Made { vcpus, .. } => *vcpus,
        VmSource::Config { .. } => 0,
    };
    let all: u32 = e.answers.vms.iter().map(vcpus).sum();
    for at in At::BOTH {
        let facts = &e.facts[at];
        // dom0 does not see all processors, so Xen's count is preferred.
        let has = facts.presence.xen("nr_cpus").and_then(|count| count.parse().ok()).unwrap_or(facts.cpu.count);
        let mut warn = |what: String, next: &str| found.push(Finding::warning("vcpus", Some(e.name(at)), what, next));
        if has == 0 {
            continue;
        }
        if let Some(vm) = e.answers.vms.iter().find(|vm| vcpus(vm) > has) {
            let what = format!("{} has {} virtual CPUs, but this node only {has} processors", vm.name, vcpus(vm));
            warn(what, "give it fewer: more than there are make it slower");
        } else if all > has * MAX_VCPUS_PER_CPU {
            let what = format!(
                "all VMs together have {all} virtual CPUs, and this node, which may have to run all of them, {has} processors"
            );
            warn(what, "nothing if they are rarely busy at the same time; otherwise give them fewer");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples::Sample;

    #[test]
    fn processors_must_be_compatible() {
        let mut sample = Sample::default();
        sample.facts[0].cpu.flags.insert("avx512f".to_owned());
        let findings = sample.find();
        assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "cpu-flags", false));
        assert!(findings[0].what.ends_with("lacks: avx512f"), "{}", findings[0].what);
        // Only one node runs Xen, so the CPU flags can't be compared.
        sample.facts[1].dom0 = true;
        assert!(sample.names().is_empty());
        sample.facts[1].cpu.vendor = "GenuineIntel".to_owned();
        assert_eq!(sample.names(), ["cpu-vendor"]);
        sample.answers.hypervisor.kind = HypervisorKind::StandIn;
        assert!(sample.names().is_empty());
    }

    #[test]
    fn guests_need_hardware_virtualization() {
        let mut sample = Sample::default();
        for facts in &mut sample.facts {
            facts.cpu.flags.remove("svm");
        }
        assert_eq!(sample.names(), ["cpu-virtualization", "cpu-virtualization"]);
        for facts in &mut sample.facts {
            facts.presence.xen_info = vec![("virt_caps".to_owned(), "pv hvm hap".to_owned())];
        }
        assert!(sample.names().is_empty());
    }

    #[test]
    fn all_vms_must_fit_on_one_node() {
        let mut sample = Sample::default();
        sample.facts[1].machine_memory_mib = 1500;
        let findings = sample.find();
        assert_eq!((findings.len(), findings[0].name, findings[0].node.as_deref()), (1, "memory", Some("node2")));
        assert_eq!(findings[0].what, "it has 1500 MiB; all VMs together need 512 MiB, and the node itself 1024 MiB");
        sample.facts[1].machine_memory_mib = 1536;
        assert!(sample.names().is_empty());
    }

    #[test]
    fn a_node_has_processors_for_all_vms() {
        let mut sample = Sample::default();
        for facts in &mut sample.facts {
            facts.cpu.count = 2;
        }
        assert!(sample.names().is_empty());
        let give = |sample: &mut Sample, count| {
            if let VmSource::Made { vcpus, .. } = &mut sample.answers.vms[0].source {
                *vcpus = count;
            }
        };
        give(&mut sample, 3);
        assert_eq!(sample.names(), ["vcpus", "vcpus"]);
        for facts in &mut sample.facts {
            facts.presence.xen_info = vec![("nr_cpus".to_owned(), "16".to_owned())];
        }
        assert!(sample.names().is_empty());
    }

    #[test]
    fn a_long_list_is_shortened() {
        let flags: Vec<String> = (0..15).map(|n| format!("f{n}")).collect();
        let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
        assert_eq!(shortened(&flags), "f0 f1 f2 f3 f4 f5 f6 f7 f8 f9 f10 f11 and 3 more");
        assert_eq!(shortened(&flags[..2]), "f0 f1");
    }

    #[test]
    fn a_kvm_host_needs_more_with_more_guests_and_a_full_pair_is_only_warned() {
        let mut sample = Sample::default();
        sample.answers.hypervisor.kind = HypervisorKind::Kvm;
        let mut vm = sample.answers.vms.remove(0);
        if let VmSource::Made { memory_mib, vcpus, .. } = &mut vm.source {
            (*memory_mib, *vcpus) = (12_800, 4);
        }
        sample.answers.vms = (0..20).map(|number| Vm { name: format!("vm{number}"), ..vm.clone() }).collect();
        let errors = |sample: &mut Sample, gib: u64| {
            sample.facts.iter_mut().for_each(|facts| facts.machine_memory_mib = gib << 10);
            sample.find().iter().filter(|it| it.name == "memory").map(|it| it.error).collect::<Vec<_>>()
        };
        assert!(errors(&mut sample, 256).is_empty());
        assert_eq!(errors(&mut sample, 252), [true, true]);
        sample.facts[0].vm_identities.defined = sample.answers.vms.iter().map(|vm| vm.name.clone()).collect();
        assert_eq!(errors(&mut sample, 252), [false, false]);
    }
}
