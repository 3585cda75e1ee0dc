//! The question about a definition that comes from outside the pair. Whoever has written it could get at a node that way.

use crate::answers::{Answers, Vm};
use crate::command::operation::{Consent, Operation};
use crate::pair::guest::reach;
use crate::plan::variables::language;

/// Makes the operation list what the definition of this new VM uses of its node, and ask; unless the pair has that definition already.
pub(in crate::command) fn ask_about_host<'a>(before: &Answers, vm: &'a Vm, operation: &mut Operation<'a>) {
    let text = |vm: &Vm| vm.definition().map(|own| own.text.clone());
    let found = reach::of_host(language(before), vm);
    if found.is_empty() || before.vms.iter().any(|known| text(known) == text(vm)) {
        return;
    }
    let list = format!("Its definition uses this of the node that it runs on:\n  {}", found.join("\n  "));
    operation.preview = Some(operation.preview.take().map(|text| text + "\n").unwrap_or_default() + &list);
    let question = "Accept that only if you know it from the original. Type the VM's name to continue".to_owned();
    operation.consent.get_or_insert(Consent { name: &vm.name, whose: "the VM", question, replan: None });
}
