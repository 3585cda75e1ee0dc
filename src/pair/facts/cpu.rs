//! The processor, as the running kernel sees it. Under Xen, dom0 does not see all of it.

use std::collections::BTreeSet;

/// The file that stores the [`Cpu::signature`] once the processors of both nodes were found to match.
pub(super) const RECORD: &str = "/var/lib/hapair/processor";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Cpu {
    /// `GenuineIntel`, `AuthenticAMD`...
    pub vendor: String,
    pub model: String,
    /// Processors (threads) that are online; 0 if unknown.
    pub count: u32,
    pub flags: BTreeSet<String>,
    /// The processor bugs known to the kernel.
    pub bugs: BTreeSet<String>,
    /// Name, family, model and stepping, which no kernel or microcode update changes.
    pub signature: String,
    /// The signature saved when the processors of both nodes were found to match; empty if they never were.
    pub recorded: String,
}

/// Features that a guest gets if two different processors both support them, as (kernel name, libvirt name). The first
/// rows belong to the levels x86-64-v2 and x86-64-v3; the last rows protect the guest from processor bugs
/// (qemu-cpu-models(7)). libvirt omits features that KVM does not pass through.
const GUEST_FEATURES: [(&str, &str); 34] = [
    ("lahf_lm", "lahf_lm"),
    ("popcnt", "popcnt"),
    ("ssse3", "ssse3"),
    ("sse4_1", "sse4.1"),
    ("sse4_2", "sse4.2"),
    ("xsave", "xsave"),
    ("avx", "avx"),
    ("avx2", "avx2"),
    ("bmi1", "bmi1"),
    ("bmi2", "bmi2"),
    ("f16c", "f16c"),
    ("fma", "fma"),
    ("abm", "abm"),
    ("movbe", "movbe"),
    ("aes", "aes"),
    ("pclmulqdq", "pclmuldq"),
    ("rdtscp", "rdtscp"),
    ("pdpe1gb", "pdpe1gb"),
    ("rdrand", "rdrand"),
    ("rdseed", "rdseed"),
    ("fsgsbase", "fsgsbase"),
    ("erms", "erms"),
    ("smep", "smep"),
    ("smap", "smap"),
    ("umip", "umip"),
    ("pcid", "pcid"),
    ("invpcid", "invpcid"),
    ("md_clear", "md-clear"),
    ("ibrs", "spec-ctrl"),
    ("ibpb", "ibpb"),
    ("stibp", "stibp"),
    ("ssbd", "ssbd"),
    ("ssbd", "amd-ssbd"),
    ("ssbd", "virt-ssbd"),
];

impl Cpu {
    /// Whether the processor supports hardware virtualization.
    pub fn virtualizes(&self) -> bool {
        self.flags.contains("vmx") || self.flags.contains("svm")
    }

    /// Whether a guest that uses all features of this processor can also run on `other`. A new kernel or microcode adds
    /// flags and bugs on one node before the other, so processors that once matched continue to match, even if one
    /// machine is replaced by an identical one.
    pub fn is_compatible_with(&self, other: &Cpu) -> bool {
        let were_alike = !self.signature.is_empty()
            && self.signature == other.signature
            && [&self.recorded, &other.recorded].contains(&&self.signature);
        were_alike
            || (&self.vendor, &self.model, &self.flags, &self.bugs)
                == (&other.vendor, &other.model, &other.flags, &other.bugs)
    }

    /// The features that a guest may use if it is to migrate between two different processors, by libvirt's names.
    pub fn common_for_guests(&self, other: &Cpu) -> Vec<&'static str> {
        let both = |flag: &str| self.flags.contains(flag) && other.flags.contains(flag);
        GUEST_FEATURES.iter().filter(|(flag, _)| both(flag)).map(|(_, name)| *name).collect()
    }

    /// The features that this processor has and the other one lacks.
    pub fn flags_missing_from<'a>(&'a self, other: &'a Cpu) -> Vec<&'a str> {
        self.flags.difference(&other.flags).map(String::as_str).collect()
    }
}

/// The features from [`Cpu::common_for_guests`] in a guest's definition; `None` if the guest uses the host processor
/// model.
pub fn common_in(definition: &str) -> Option<Vec<&'static str>> {
    let features =
        GUEST_FEATURES.iter().map(|(_, name)| *name).filter(|name| definition.contains(&format!("name=\"{name}\"")));
    definition.contains("<cpu mode=\"custom\"").then(|| features.collect())
}

/// Parses the beginning of /proc/cpuinfo and the list of online processors (`0-3,8`).
pub(super) fn parse(cpuinfo: &str, online: &str) -> Cpu {
    let value = |key: &str| {
        cpuinfo
            .lines()
            .filter_map(|line| line.split_once(':'))
            .find(|(name, _)| name.trim() == key)
            .map(|(_, value)| value.split_whitespace().collect::<Vec<_>>().join(" "))
            .unwrap_or_default()
    };
    Cpu {
        vendor: value("vendor_id"),
        model: value("model name"),
        signature: ["model name", "cpu family", "model", "stepping"].map(value).join(" ").trim().to_owned(),
        recorded: String::new(),
        count: online.trim().split(',').filter_map(range).sum(),
        flags: value("flags").split_whitespace().map(str::to_owned).collect(),
        bugs: value("bugs").split_whitespace().map(str::to_owned).collect(),
    }
}

fn range(text: &str) -> Option<u32> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
    (last + 1).checked_sub(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    const INFO: &str = "processor\t: 0\nvendor_id\t: AuthenticAMD\ncpu family\t: 25\nmodel name\t: AMD EPYC 7763  64-Core Processor\nflags\t\t: fpu svm sse4a hypervisor\nbugs\t\t: sysret_ss_attrs\n";

    #[test]
    fn a_processor_is_parsed() {
        let cpu = parse(INFO, "0-3,8\n");
        assert_eq!((cpu.vendor.as_str(), cpu.model.as_str()), ("AuthenticAMD", "AMD EPYC 7763 64-Core Processor"));
        assert_eq!(cpu.count, 5);
        assert!(cpu.virtualizes() && cpu.flags.contains("sse4a"));
        let other = parse("flags : fpu svm\n", "");
        assert_eq!(cpu.flags_missing_from(&other), ["hypervisor", "sse4a"]);
        assert_eq!((other.count, other.flags_missing_from(&cpu).len()), (0, 0));
    }

    #[test]
    fn guests_on_different_processors_get_the_common_features() {
        let old = parse("vendor_id : GenuineIntel\nflags : sse4_2 ssse3 popcnt aes ibrs\n", "");
        let new = parse("vendor_id : GenuineIntel\nflags : sse4_2 ssse3 popcnt aes ibrs avx avx2 avx512f\n", "");
        assert!(new.is_compatible_with(&new.clone()) && !new.is_compatible_with(&old));
        let common = ["popcnt", "ssse3", "sse4.2", "aes", "spec-ctrl"];
        assert_eq!((new.common_for_guests(&old), old.common_for_guests(&new)), (common.to_vec(), common.to_vec()));
        // Identical flags, but only one stepping has this bug. libvirt exposes that difference to guests too.
        let other = Cpu { bugs: ["mds".to_owned()].into(), ..new.clone() };
        assert!(!new.is_compatible_with(&other) && new.common_for_guests(&other).contains(&"avx2"));
    }

    #[test]
    fn an_update_of_one_node_changes_nothing_but_another_processor_does() {
        let known = |info: &str| Cpu { recorded: parse(INFO, "").signature, ..parse(info, "") };
        for updated in [INFO.replace("sysret", "tsa sysret"), INFO.replace("fpu", "fpu verw_clear")] {
            assert!(known(INFO).is_compatible_with(&known(&updated)));
            assert!(known(INFO).is_compatible_with(&parse(&updated, "")), "a new machine");
            assert!(!parse(INFO, "").is_compatible_with(&parse(&updated, "")), "a new pair");
            assert!(!known(INFO).is_compatible_with(&known(&format!("{updated}stepping : 2\n"))));
        }
    }
}
