//! `hapair man DIR`: writes the man pages, one for hapair and one for each command, generated from the command line's definition.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result};
use clap::Command;
use clap_mangen::Man;

use super::screen;
use crate::command::answers_file;
use crate::exit;

/// Writes `hapair.1` and `hapair-COMMAND.1`.
pub fn write(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    let mut cli = super::command();
    cli.build();
    for command in std::iter::once(&cli).chain(visible_subcommands(&cli)) {
        let man = Man::new(command.clone()).source(concat!("hapair ", env!("CARGO_PKG_VERSION")));
        let path = dir.join(man.get_filename());
        let page = page(command, &man).with_context(|| format!("generating {}", path.display()))?;
        fs::write(&path, page).with_context(|| format!("writing {}", path.display()))?;
    }
    Ok(())
}

/// The subcommands that appear in the manual.
fn visible_subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn page(command: &Command, man: &Man) -> io::Result<Vec<u8>> {
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.get_name() != "hapair" {
        let usage = |order: &Command| order.clone().render_usage().to_string().replacen("Usage: ", "", 1);
        let orders: Vec<_> = visible_subcommands(command).map(|order| (usage(order), screen::about(order))).collect();
        if !orders.is_empty() {
            section(&mut page, "COMMANDS", &orders)?;
        }
        section(&mut page, "SEE ALSO", &[("hapair(1)", "")])?;
        return Ok(page);
    }
    let commands = visible_subcommands(command)
        .map(|command| (format!("hapair-{}(1)", command.get_name()), screen::about(command)));
    section(&mut page, "COMMANDS", &commands.collect::<Vec<_>>())?;
    section(&mut page, "EXAMPLES", screen::EXAMPLES)?;
    section(&mut page, "EXIT STATUS", &exit::MEANINGS.map(|(code, means)| (code.to_string(), means)))?;
    section(
        &mut page,
        "ENVIRONMENT",
        &[
            (answers_file::VARIABLE, "Answers file for commands that need one, if no option names it."),
            ("NO_COLOR", "Disables colours if it is set and not empty."),
        ],
    )?;
    section(
        &mut page,
        "FILES",
        &[
            ("./hapair.yaml", "The answers file that is used if nothing else names one."),
            (
                "$XDG_STATE_HOME/hapair/CLUSTER/",
                "Journal, keys and known hosts of a pair. $XDG_STATE_HOME defaults to ~/.local/state.",
            ),
            ("/etc/hapair/config/", "On a node: the pair's configuration, which is used there if no file is named."),
            ("/usr/share/doc/hapair/", "The manual and example answers files."),
        ],
    )?;
    Ok(page)
}

/// Writes a section that consists of a definition list.
fn section<A: AsRef<str>, B: AsRef<str>>(page: &mut Vec<u8>, title: &str, list: &[(A, B)]) -> io::Result<()> {
    writeln!(page, ".SH {title}")?;
    for (term, words) in list {
        writeln!(page, ".TP\n\\fB{}\\fR\n{}", escaped(term.as_ref()), escaped(words.as_ref()))?;
    }
    Ok(())
}

/// Escapes text for roff, so that `-` stays a plain ASCII hyphen and no line is parsed as a roff request.
fn escaped(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-");
    if text.starts_with(['.', '\'']) { format!("\\&{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_page() {
        let folder = tempfile::tempdir().expect("a folder");
        write(folder.path()).expect("pages");
        let read = |name: &str| fs::read_to_string(folder.path().join(name)).expect(name);
        for (_, names) in screen::GROUPS {
            for name in *names {
                assert!(read(&format!("hapair-{name}.1")).contains(".SH OPTIONS"), "{name}");
            }
        }
        let whole = read("hapair.1");
        for words in ["\\fBhapair\\-install(1)\\fR", ".SH EXIT STATUS", "\\&./hapair.yaml"] {
            assert!(whole.contains(words), "{words} is missing in\n{whole}");
        }
    }
}
