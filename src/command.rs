//! The CLI commands, one per module.

pub mod alone;
pub mod answers_file;
pub mod ask;
pub(crate) mod bootstrap;
pub mod check;
pub mod config;
pub mod consent;
pub mod crash_check;
pub mod drill;
pub mod events;
pub mod explain;
mod first_login;
pub(crate) mod former_keys;
pub mod guest_check;
pub mod ignore;
pub mod install;
pub mod invocation;
mod join;
pub mod load;
pub mod manual;
pub mod node;
pub mod operation;
pub mod plan;
pub mod pool;
pub mod power;
pub(crate) mod prove;
pub mod quorum;
mod readdress;
pub mod recover;
pub mod render;
pub mod replace;
pub mod report;
pub mod root_key;
pub mod rotate_keys;
pub mod sample;
pub mod script;
pub mod status;
pub mod step;
pub mod steps;
pub mod system;
pub mod undo;
pub mod update;
pub mod vm;

use std::io::Write as _;

use crate::ui::report::words::{sanitize, sanitize_json};

/// Prints a command's human-readable output to stdout. Control characters are neutralised, so that text from a node
/// can't move the cursor.
pub fn print(text: &str) -> anyhow::Result<()> {
    print_exactly(&sanitize(text))
}

/// Like [`print()`], for JSON.
pub fn print_json(text: &str) -> anyhow::Result<()> {
    print_exactly(&sanitize_json(text))
}

/// Like [`print()`], for a script. A script must be reproduced exactly, so control characters are neutralised only when
/// stdout is a terminal.
pub fn print_script(text: &str) -> anyhow::Result<()> {
    if std::io::IsTerminal::is_terminal(&std::io::stdout()) { print(text) } else { print_exactly(text) }
}

/// Writes to stdout. A closed pipe (`| head`) is not an error.
fn print_exactly(text: &str) -> anyhow::Result<()> {
    let mut stdout = std::io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}

/// Prints a message for the user to stderr. Write errors are ignored.
pub fn print_message(text: &str) {
    let _ = writeln!(std::io::stderr(), "{}", sanitize(text));
}

/// Returns the command line as it was typed, for the user to repeat. Appends `--answers` if the answers file was found
/// without that option.
pub fn command_line(source: &crate::run::config::Source) -> String {
    let mut words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    if source.file().is_some() && !words.iter().any(|word| word == "--answers" || word.starts_with("--answers=")) {
        words.extend(source.options());
    }
    if let Some(program) = words.first_mut() {
        "hapair".clone_into(program);
    }
    crate::node::quote::line(&words)
}
