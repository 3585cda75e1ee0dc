//! Asks for confirmation of a VM definition that comes from outside the pair, because its author could use it to get
//! access to a node.
//!
//! A definition's use of a node's files and devices is accepted only with a confirmation word that contains a checksum
//! of their list and of the definition. Ordinary consent does not cover them, and the word becomes invalid if the
//! definition changes between a preview and the run.

use sha2::{Digest as _, Sha256};

use crate::answers::{Answers, Vm};
use crate::command::operation::{Consent, Operation};
use crate::pair::guest::reach;
use crate::plan::variables::language;

/// The number of hexadecimal digits in the checksum. A definition's author could prepare two definitions with the same
/// checksum; at this length, that takes 2^48 attempts.
const DIGITS: usize = 24;

/// Makes the operation list the node's files and devices that a new VM's definition uses, and ask for confirmation.
/// Does nothing if the pair already has that definition.
///
/// The confirmation word starts with the VM's name, so it also gives any consent that the operation needs anyway.
pub(crate) fn ask_about_host<'a>(before: &Answers, vm: &'a Vm, operation: &mut Operation<'a>) {
    let text = |vm: &Vm| vm.definition().map(|own| own.text.clone());
    let found = reach::host_access_findings(language(before), vm);
    if found.is_empty() || before.vms.iter().any(|known| text(known) == text(vm)) {
        return;
    }
    let list = format!("Its definition uses this of the node that it runs on:\n  {}", found.join("\n  "));
    operation.preview = Some(operation.preview.take().map(|text| text + "\n").unwrap_or_default() + &list);
    // A list entry may name only an XML element, so the checksum also covers the definition.
    let checksum = format!("{:x}", Sha256::digest(format!("{list}\0{}", text(vm).unwrap_or_default())));
    // `Consent` borrows the word. Leaking it is harmless, because the program exits after the command.
    let name: &str = format!("{}:{}", vm.name, &checksum[..DIGITS]).leak();
    let (usual, replan) = operation.consent.take().map(|usual| (usual.question, usual.replan)).unwrap_or_default();
    let consequences = usual.rsplit_once("Type ").map_or("", |(consequences, _)| consequences);
    let question = format!(
        "{consequences}{} gets the files and devices of the node that are listed above. Accept that only if you know them from the \
         original. Type {name} to continue",
        vm.name
    );
    operation.consent = Some(Consent { name, whose: "this list of files and devices", question, replan });
}
