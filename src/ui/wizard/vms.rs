//! Questions about the virtual machines.

use super::question::{Choice, Question};
use super::{QuestionContext, bridges, cloud, design, disks, live};
use crate::answers::edit::EMPTY_LIST;
use crate::answers::load::form;

const PART: &str = "Virtual machines";

/// Asks for the hypervisor, unless the answers name it.
pub(super) fn hypervisor(known: &QuestionContext<'_>) -> Option<Question> {
    const KEY: &str = "hypervisor.kind";
    let mut choices = vec![
        Choice::value("KVM: needs no reboot, and runs any guest, Windows with a TPM too", KEY, "kvm"),
        Choice::value("Xen, as in the tutorial: each machine reboots into it once", KEY, "xen"),
    ];
    let is_unable = |n: &usize| {
        let facts = &known.facts[*n];
        !known.lab && !facts.dom0 && !facts.cpu.flags.is_empty() && !facts.cpu.virtualizes()
    };
    let unable = (0..2).find(is_unable);
    if let Some(n) = unable {
        choices[0].label = format!("KVM, once you have enabled VT-x or AMD-V in the firmware of {}", known.name(n));
        let values =
            [(KEY, "kvm"), ("hypervisor.accelerator", "tcg")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        choices.insert(
            1,
            Choice::values(
                "Emulation: works without that, but is many times slower; for trying things out",
                values.to_vec(),
            ),
        );
    }
    (!known.draft.has(KEY)).then(|| {
        let needs_xen = design::rules_out_default(known, KEY);
        if needs_xen {
            // Move Xen to the front, which makes it the default.
            choices.rotate_right(1);
        }
        Question::choose(KEY, PART, "Which hypervisor runs the virtual machines?", choices)
            .proposed_if(unable.is_none() && !needs_xen, "Hypervisor")
            .because(known.step("xen", KEY))
    })
}

/// The next question about VMs. If the file already lists VMs, no more are offered.
pub(super) fn vms(known: &QuestionContext<'_>) -> Option<Question> {
    let draft = known.draft;
    let count = draft.count("vms");
    if !draft.has("@vms") && draft.has("vms") {
        return None;
    }
    if let Some(question) = count.checked_sub(1).and_then(|last| next_vm_question(known, last)) {
        return Some(question);
    }
    let (text, mut choices) = match draft.get("@vms").as_deref() {
        Some("none" | "enough") => return None,
        Some(more) if more == format!("more:{count}") => return Some(name(known, count)),
        _ if count == 0 => (
            "Should hapair create a virtual machine now?",
            vec![
                Choice::value("yes", "@vms", "more:0"),
                Choice::values(
                    "no, only the pair; VMs can be added later",
                    vec![("vms".to_owned(), EMPTY_LIST.to_owned()), ("@vms".to_owned(), "none".to_owned())],
                ),
            ],
        ),
        _ => (
            "Another virtual machine?",
            vec![
                Choice::value("no, that is all", "@vms", "enough"),
                Choice::value("yes", "@vms", format!("more:{count}")),
            ],
        ),
    };
    // The proposed VM would be made from a cloud image, which has to be downloaded.
    if count == 0 && live::is_offline(known) {
        choices.reverse();
    }
    // Somebody who brings a file has probably left the VMs out for a reason.
    let question = Question::choose(format!("@vms:{count}"), PART, text, choices)
        .proposed_if(known.new || count > 0, if count == 0 { "First VM" } else { "Another VM" });
    Some(question.because(known.step("vms", "vms")))
}

fn name(known: &QuestionContext<'_>, count: usize) -> Question {
    let default = format!("vm{:02}", count + 1);
    Question::text(format!("vms[{count}].name"), PART, "Name of the virtual machine", Some(default))
        .proposed_if(count == 0 && known.new, format!("Name of VM {}", count + 1))
        .because(known.step("vms", "vms[].name"))
}

/// The next open question about VM number `n`.
fn next_vm_question(known: &QuestionContext<'_>, n: usize) -> Option<Question> {
    let draft = known.draft;
    let of = |key: &str| format!("vms[{n}].{key}");
    let why = |key: &str| known.step("vms", &format!("vms[].{key}"));
    let missing = |key: &str| !draft.has(&of(key));
    let name = draft.get(&of("name"))?;
    if missing("image") && missing("from") && missing("config") {
        return Some(source_question(known, n, &name));
    }
    let made = missing("config");
    let demo = draft.get(&of("image")).is_some_and(|image| image.eq_ignore_ascii_case("demo"));
    let (memory, disk) = match (known.lab, demo) {
        // The disk takes up space on the mirror.
        (true, _) => ("128M", "32M"),
        (false, true) => ("256M", "1G"),
        (false, false) => ("2G", "20G"),
    };
    for (key, what, default) in [
        ("memory", "Memory", memory),
        ("vcpus", "Virtual CPUs", if demo { "1" } else { "2" }),
        ("disk", "Disk size", disk),
    ] {
        if made && missing(key) {
            let text = format!("{what} of {name}");
            return Some(
                Question::text(of(key), PART, &text, Some(default.to_owned())).proposed(text).because(why(key)),
            );
        }
    }
    if made && missing("bridge") {
        let choice = |(bridge, _): (String, _)| {
            Choice::value(format!("{bridge}, on both machines"), of("bridge"), bridge.as_str())
        };
        let mut choices: Vec<Choice> = bridges::available(known).into_iter().map(choice).collect();
        if !choices.is_empty() {
            let is_only = choices.len() == 1;
            choices.push(Choice::value("none", of("bridge"), "none"));
            let text = format!("Which bridge is {name} connected to?");
            let question = Question::choose(of("bridge"), PART, text, choices).because(why("bridge"));
            return Some(question.proposed_if(is_only, format!("Network of {name}")));
        }
    }
    if draft.get(&format!("@image:{n}")).as_deref() == Some("cloud")
        && let Some(question) = cloud::login(known, n, &name)
    {
        return Some(question);
    }
    if missing("prefer") && !draft.has(&format!("@prefer:{n}")) {
        let mut choices: Vec<Choice> =
            (0..2).map(|node| Choice::value(known.name(node), of("prefer"), known.name(node))).collect();
        // The default alternates, so that the VMs are spread over both machines.
        if n % 2 == 1 {
            choices.reverse();
        }
        choices.push(Choice::value("either, the cluster decides", format!("@prefer:{n}"), "either"));
        let text = format!("Where should {name} run when both machines are healthy?");
        return Some(
            Question::choose(of("prefer"), PART, text, choices)
                .proposed(format!("Node of {name}"))
                .because(why("prefer")),
        );
    }
    None
}

/// Asks what a VM is created from, and then for the location of that source.
fn source_question(known: &QuestionContext<'_>, n: usize, name: &str) -> Question {
    let of = |key: &str| format!("vms[{n}].{key}");
    let why = |key: &str| known.step("vms", &format!("vms[].{key}"));
    let kvm = known.draft.get("hypervisor.kind").as_deref() == Some("kvm");
    let own = if kvm { "libvirt domain (XML)" } else { "xl configuration" };
    let note = format!("@image:{n}");
    match known.draft.get(&note).as_deref() {
        None => {
            let mut choices = vec![
                Choice::value("a tiny demo guest, to watch it move", of("image"), "demo"),
                Choice::value("the disk image of an existing guest, in any format", note.as_str(), "from"),
                Choice::value("an empty disk", of("image"), "blank"),
                if disks::is_drbd_per_vm(known) {
                    Choice::disabled(format!("my own {own}"), "after the install: hapair vm add NAME --from FILE")
                } else {
                    Choice::value(format!("my own {own}, on the first machine"), note.as_str(), "config")
                },
            ];
            choices.push(Choice::value("the ISO of a Linux installer", note.as_str(), "iso"));
            let label = "a cloud image, which you log in to with your SSH key";
            let has_bridge = !bridges::available(known).is_empty();
            if has_bridge {
                // A rehearsal's machines can't download images, so a cloud image is not the default there.
                choices.insert(if known.lab { choices.len() } else { 0 }, Choice::value(label, note.as_str(), "cloud"));
            } else {
                choices.push(Choice::disabled(label, "it needs a bridge"));
            }
            Question::choose(of("image"), PART, format!("What does {name} start from?"), choices)
                .proposed_if(n == 0 && known.new && has_bridge, format!("Source of {name}"))
                .because(why("image"))
        }
        Some("cloud") => cloud::image(known, n, name),
        Some("iso") => {
            let text = format!("Where is the ISO? A path on this machine, or {}:/path", known.name(0));
            let [iso, os, image] = ["iso[0]", "os", "image"].map(of);
            let check = move |typed: &str| {
                Ok(vec![
                    (image.clone(), "blank".to_owned()),
                    (os.clone(), "linux".to_owned()),
                    (iso.clone(), cloud::existing(typed)?),
                ])
            };
            Question::checked(of("iso"), PART, text, None, check).because(why("iso"))
        }
        Some("from") => {
            let (first, second, key) = (known.name(0), known.name(1), of("from"));
            let text = format!("Where is the image? {first}:/path, {second}:/path, or here:/path for this machine");
            let check = move |typed: &str| {
                // A bare path most likely refers to this machine.
                let place = if typed.starts_with('/') { format!("here:{typed}") } else { typed.to_owned() };
                (form::FROM.check)(&place)?;
                Ok(vec![(key.clone(), place)])
            };
            Question::checked(of("from"), PART, text, None, check).because(why("from"))
        }
        Some(_) => {
            let (text, key) = (format!("Path of the {own} on {}", known.name(0)), of("config"));
            let check = move |typed: &str| {
                Ok(vec![(key.clone(), format!("file:{}", typed.strip_prefix("file:").unwrap_or(typed)))])
            };
            Question::checked(of("config"), PART, text, None, check).because(why("config"))
        }
    }
}
