//! Tests the wizard as a user sees it, in a pseudo-terminal.
#![allow(
    unreachable_pub,
    clippy::unwrap_used,
    clippy::print_stderr,
    clippy::disallowed_methods,
    clippy::disallowed_types
)]

mod asked;
mod last_look;
mod machines;
mod questions;
mod toys;

use std::path::{Path, PathBuf};
use std::process::Command;

use hapair::command::ask::{self, AfterWizard};
use hapair::run::cancel::Cancel;
use hapair::run::setup::GlobalOptions;
use hapair::terminal;
use hapair::ui::wizard::draft::Draft;
use hapair::ui::wizard::terminal::Terminal;
use toys::MockMachines;

use crate::screen::Screen;

/// The entry point that the tests start in their pseudo-terminals: the wizard with a real terminal and mock machines.
#[test]
#[ignore = "it is started by the other tests"]
fn the_wizard_with_toys() {
    let cancel = Cancel::listen_with_immediate_exit().unwrap();
    let file = Path::new("half.yaml");
    let (file, text) = (file.exists().then_some(file), std::fs::read_to_string(file).unwrap_or_default());
    let draft = Draft::new(text, PathBuf::from("."));
    let set = |name: &str| std::env::var_os(name).is_some();
    let mut toys = MockMachines { odd: set("ODD_TOYS"), in_the_way: set("TOYS_IN_THE_WAY"), ..MockMachines::default() };
    let global_options = GlobalOptions { state_dir: Some(PathBuf::from("state")), ..GlobalOptions::default() };
    let then = if set("TOYS_INSTALL") { AfterWizard::Install { ignore: Vec::new() } } else { AfterWizard::Save };
    let mut terminal = Terminal::new();
    let result = ask::wizard(&mut terminal, &mut toys, file, draft, &global_options, &then, &cancel);
    let code = match result {
        Ok(code) => i32::from(code),
        Err(error) if error.is::<hapair::ui::wizard::asker::Interrupted>() => 130,
        Err(error) => {
            terminal::restore();
            eprintln!("the wizard ended: {error:#}");
            1
        }
    };
    drop(terminal);
    std::process::exit(code);
}

fn with_toys(folder: &Path, rows: u16, columns: u16) -> Screen {
    Screen::start(toys(folder), rows, columns)
}

fn with_odd_toys(folder: &Path, rows: u16, columns: u16) -> Screen {
    let mut command = toys(folder);
    command.env("ODD_TOYS", "1");
    Screen::start(command, rows, columns)
}

fn toys(folder: &Path) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--ignored", "--exact", "wizard::the_wizard_with_toys", "--nocapture"]).current_dir(folder);
    // With more threads, the test harness writes "running for over 60 seconds" into the question of a slow run.
    command.args(["--test-threads=1", "--quiet"]);
    command
}
