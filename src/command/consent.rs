//! Consent to what can't simply be reversed: the cluster's name, given as an option or typed.

use anyhow::{Context as _, Result};
use console::Term;
use dialoguer::Input;
use dialoguer::theme::SimpleTheme;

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
    given(cluster, None, "Type the cluster's name again to go on without the proof", "nothing was changed")
}

/// Whether the user consents to something by the cluster's name: `confirm` if it was given as an option; on a terminal it is typed.
/// `question` names the consequences. A refusal is reported on stderr, with what happens `otherwise`: `nothing was changed`.
///
/// # Errors
/// When the terminal can't be read.
pub fn given(cluster: &str, confirm: Option<&str>, question: &str, otherwise: &str) -> Result<bool> {
    by_name("this cluster", cluster, confirm, question, otherwise)
}

/// Like [`given`], with the `name` of something else, which `whose` describes.
///
/// # Errors
/// When the terminal can't be read.
pub fn by_name(whose: &str, name: &str, confirm: Option<&str>, question: &str, otherwise: &str) -> Result<bool> {
    if let Some(word) = confirm {
        if word == name {
            return Ok(true);
        }
        super::say(&format!("hapair: --confirm {word}: the name of {whose} is {name}; {otherwise}"));
        return Ok(false);
    }
    if !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        super::say(&format!("hapair: there is no terminal to ask on; consent with --confirm {name}; {otherwise}"));
        return Ok(false);
    }
    let word: String = Input::with_theme(&SimpleTheme)
        .with_prompt(question)
        .allow_empty(true)
        .interact_on(&Term::stderr())
        .context("reading the answer")?;
    if word.trim() == name {
        return Ok(true);
    }
    super::say(&format!("That is not the name of {whose}; {otherwise}."));
    Ok(false)
}
