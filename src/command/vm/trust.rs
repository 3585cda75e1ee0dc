//! The question about a definition that comes from outside the pair. Whoever has written it could get at a node that way.
//!
//! The rule: files and devices of a node are accepted only by a word that has a checksum of the list and of its definition. No ordinary
//! consent covers them, and the word is void if the definition changes between a preview and its run.

use sha2::{Digest as _, Sha256};

use crate::answers::{Answers, Vm};
use crate::command::operation::{Consent, Operation};
use crate::pair::guest::reach;
use crate::plan::variables::language;

/// The author of a definition could prepare two that have one checksum; with so many hexadecimal digits that takes 2^48 attempts.
const DIGITS: usize = 24;

/// Makes the operation list what the definition of this new VM uses of its node, and ask; unless the pair has that definition already.
///
/// The word begins with the VM's name, so it also gives the consent that the operation needs anyway.
pub(in crate::command) fn ask_about_host<'a>(before: &Answers, vm: &'a Vm, operation: &mut Operation<'a>) {
    let text = |vm: &Vm| vm.definition().map(|own| own.text.clone());
    let found = reach::of_host(language(before), vm);
    if found.is_empty() || before.vms.iter().any(|known| text(known) == text(vm)) {
        return;
    }
    let list = format!("Its definition uses this of the node that it runs on:\n  {}", found.join("\n  "));
    operation.preview = Some(operation.preview.take().map(|text| text + "\n").unwrap_or_default() + &list);
    // A finding may name only an element, so the definition counts too.
    let checksum = format!("{:x}", Sha256::digest(format!("{list}\0{}", text(vm).unwrap_or_default())));
    // A consent borrows its word, and the program ends with its command.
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
