//! Consent to what can't simply be reversed: the cluster's name, given as an option or typed.

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Input;

use crate::exit::WrongUsage;
use crate::ui::report::style::Style;
use crate::ui::theme::Theme;

/// Whether an install may go on without the proof of the fencing. The option has already asked for that; on a terminal the user
/// is asked again and has to type the cluster's name a second time. Without a terminal, the option alone decides.
///
/// # Errors
/// When the terminal can't be read.
pub fn without_proof(cluster: &str) -> Result<bool> {
    if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        return Ok(true);
    }
    super::say(&format!(
        "Without the proof, it is unknown whether a lost node of {cluster} can be switched off. If it can't, its VMs may run \
         twice, or not at all. `hapair status` will keep reporting this."
    ));
    by_name("this cluster", cluster, None, None, "Type the cluster's name again to go on without the proof")
}

/// Refuses an option for a VM that can't give consent, before the nodes are surveyed.
///
/// # Errors
/// When it is neither of these names.
pub fn check_for_vm(confirm: Option<&str>, vm: &str, cluster: &str) -> Result<(), WrongUsage> {
    // A checksum after the VM's name accepts files of the node, and can be checked only once the definition has been read.
    let name = |word: &&str| word.split_once(':').map_or(*word, |(name, _checksum)| name).to_owned();
    confirm.filter(|word| ![vm, cluster].contains(&name(word).as_str())).map_or(Ok(()), |word| {
        Err(WrongUsage(format!("--confirm {word}: the name of the VM is {vm}, and the name of this cluster is {cluster}; nothing was changed")))
    })
}

/// Whether the user consents to something by the `name` of what `whose` describes: `confirm` if it was given as an option; on a terminal
/// it is typed. The `other` name does too. `question` names the consequences. A refusal is reported on stderr.
///
/// # Errors
/// When the terminal can't be read.
pub fn by_name(whose: &str, name: &str, other: Option<&str>, confirm: Option<&str>, question: &str) -> Result<bool> {
    if let Some(word) = confirm {
        if word == name || Some(word) == other {
            return Ok(true);
        }
        super::say(&format!("hapair: --confirm {word}: the name of {whose} is {name}; nothing was changed"));
        return Ok(false);
    }
    if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        super::say(&format!(
            "hapair: there is no terminal to ask on; consent with --confirm {name}; nothing was changed"
        ));
        return Ok(false);
    }
    super::say(&format!("{question}:"));
    let word: String = Input::with_theme(&Theme::new(Style::here()))
        .report(false)
        .allow_empty(true)
        .interact_on(&Term::stderr())
        .context("reading the answer")?;
    if word.trim() == name || Some(word.trim()) == other {
        return Ok(true);
    }
    super::say(&format!("That is not the name of {whose}; nothing was changed."));
    Ok(false)
}
