//! The terminal on stderr: its size, and its original state, so that any exit path can restore it.

use std::io::{self, IsTerminal as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::sync::OnceLock;

use console::Term;
use rustix::termios::{OptionalActions, Termios, tcsetattr};

/// The original modes, and a descriptor of the terminal itself, because stdin is a different terminal while the wizard
/// prompts.
static ORIGINAL_MODES: OnceLock<(Termios, Option<OwnedFd>)> = OnceLock::new();

/// Whether stderr is a terminal that supports cursor movement. False if `TERM` is `dumb` or not set.
pub fn can_draw() -> bool {
    let term = std::env::var("TERM").unwrap_or_default();
    io::stderr().is_terminal() && !term.is_empty() && term != "dumb"
}

/// Rows and columns. Falls back to 24 by 80, because a serial line reports a size of 0 or none at all.
pub fn size() -> (usize, usize) {
    let (rows, columns) = Term::stderr().size_checked().unwrap_or_default();
    (if rows == 0 { 24 } else { rows.into() }, if columns == 0 { 80 } else { columns.into() })
}

/// Returns the terminal's original modes. The first call saves `now` as the original modes.
pub fn original_modes_or_save(now: Termios) -> &'static Termios {
    &ORIGINAL_MODES.get_or_init(|| (now, io::stdin().as_fd().try_clone_to_owned().ok())).0
}

/// The original modes, if any were saved.
pub fn saved_modes() -> Option<&'static Termios> {
    ORIGINAL_MODES.get().map(|(modes, _)| modes)
}

/// Restores the terminal's modes and shows the cursor.
pub fn restore() {
    if let Some((before, Some(terminal))) = ORIGINAL_MODES.get() {
        let _ = tcsetattr(terminal, OptionalActions::Now, before);
    }
    let _ = Term::stderr().show_cursor();
}
