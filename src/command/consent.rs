//! Confirmation of changes that are hard to reverse. The user gives the cluster's name, as an option or at a prompt.

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Input;

use crate::exit::WrongUsage;
use crate::ui::report::style::Style;
use crate::ui::theme::Theme;

/// Whether an install may continue without proving the fencing, as `--skip-fencing-proof` requests. On a terminal, the
/// user must confirm by typing the cluster's name a second time. Without a terminal, the option is enough.
pub fn without_proof(cluster: &str) -> Result<bool> {
    if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        return Ok(true);
    }
    super::print_message(&format!(
        "Without the proof, it is unknown whether a lost node of {cluster} can be switched off. If it can't, its VMs may run \
         twice, or not at all. `hapair status` will keep reporting this."
    ));
    by_name("this cluster", cluster, None, None, "Type the cluster's name again to go on without the proof")
}

/// Rejects a `--confirm` value that names neither the VM nor the cluster. Called before the nodes are surveyed.
pub fn check_for_vm(confirm: Option<&str>, vm: &str, cluster: &str) -> Result<(), WrongUsage> {
    // A checksum after the VM's name accepts the VM's use of host files. It can be checked only once the definition has
    // been read.
    let name = |word: &&str| word.split_once(':').map_or(*word, |(name, _checksum)| name).to_owned();
    confirm.filter(|word| ![vm, cluster].contains(&name(word).as_str())).map_or(Ok(()), |word| {
        Err(WrongUsage(format!("--confirm {word}: the name of the VM is {vm}, and the name of this cluster is {cluster}; nothing was changed")))
    })
}

/// Whether the user confirms by giving `name` or `other`, through `confirm` (the option's value) or else at a prompt.
/// `whose` describes what has the name, such as "this cluster". `question` states the consequences. A refusal is
/// reported on stderr.
pub fn by_name(whose: &str, name: &str, other: Option<&str>, confirm: Option<&str>, question: &str) -> Result<bool> {
    if let Some(word) = confirm {
        if word == name || Some(word) == other {
            return Ok(true);
        }
        super::print_message(&format!("hapair: --confirm {word}: the name of {whose} is {name}; nothing was changed"));
        return Ok(false);
    }
    if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        super::print_message(&format!(
            "hapair: there is no terminal to ask on; consent with --confirm {name}; nothing was changed"
        ));
        return Ok(false);
    }
    super::print_message(&format!("{question}:"));
    let word: String = Input::with_theme(&Theme::new(Style::detect()))
        .report(false)
        .allow_empty(true)
        .interact_on(&Term::stderr())
        .context("reading the answer")?;
    if word.trim() == name || Some(word.trim()) == other {
        return Ok(true);
    }
    super::print_message(&format!("That is not the name of {whose}; nothing was changed."));
    Ok(false)
}
