//! Handles a new VM for which no bridge was named: prompts on a terminal, and warns otherwise.

use std::io::{IsTerminal as _, stderr, stdin};

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Input;

use crate::answers::{Answers, Vm};
use crate::command::operation::Options;
use crate::command::print_message;
use crate::ui::report::{Format, style::Style};
use crate::ui::theme::Theme;

/// Returns the bridges that occur in the answers, without duplicates.
pub(crate) fn bridges(answers: &Answers) -> Vec<&str> {
    let used = answers.vms.iter().flat_map(Vm::interfaces).map(|card| card.bridge.as_str());
    crate::plan::unique(answers.networks.iter().map(|network| network.bridge.as_str()).chain(used))
}

/// Prompts for a bridge, and returns its name or `none`. Returns `None` if there is no user to ask, or no bridge to
/// offer.
pub(super) fn ask(answers: &Answers, vm: &str, options: &Options<'_>) -> Result<Option<String>> {
    let (known, has_user) = (bridges(answers), stdin().is_terminal() && stderr().is_terminal());
    let Some(first) = known.first().filter(|_| has_user && options.format == Format::Text && !options.dry_run) else {
        return Ok(None);
    };
    print_message(&format!("Which bridge does {vm} get: {}, or none? Enter takes {first}.", known.join(", ")));
    let typed: String = Input::with_theme(&Theme::new(Style::detect()))
        .allow_empty(true)
        .interact_on(&Term::stderr())
        .context("reading the answer")?;
    Ok(Some(if typed.trim().is_empty() { *first } else { typed.trim() }.to_owned()))
}

/// Returns a warning for the end of the run if the VM has no network interface.
pub(super) fn warning(answers: &Answers, vm: &Vm) -> Option<String> {
    let (name, bridge) = (&vm.name, bridges(answers).first().copied().unwrap_or("NAME"));
    (vm.interfaces().is_empty() && vm.config().is_none()).then(|| {
        format!(
            "warning: {name} has no network interface, since no --bridge was given. To give it one:\n  \
             hapair vm change {name} --bridge {bridge}\n  hapair vm restart {name}"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::{Disk, Image, Interface, VmSource};

    #[test]
    fn the_warning_names_a_bridge_that_another_vm_has() {
        let mut answers = crate::diagnosis::preflight::samples::answers();
        let lonely = Vm::new("web", VmSource::plain(128, 1, Disk::new(1 << 30, Image::Blank)));
        let mut connected = lonely.clone();
        if let VmSource::Made { interfaces, .. } = &mut connected.source {
            interfaces.push(Interface { bridge: "lan".to_owned(), mac: None, pci_bus: None });
        }
        (answers.networks, answers.vms) = (Vec::new(), vec![connected.clone(), connected.clone()]);
        assert_eq!((bridges(&answers), warning(&answers, &connected)), (vec!["lan"], None));
        assert!(warning(&answers, &lonely).is_some_and(|text| text.contains("vm change web --bridge lan")));
    }
}
