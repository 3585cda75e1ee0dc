//! Adds the keys that dialoguer lacks: Esc to go back from a text or password prompt, `?` for help, and selecting a
//! choice by its first letters. dialoguer also misses window resizes, and turns Ctrl-C into a signal.
//!
//! dialoguer has no hook for keys, and always reads standard input. So during a prompt, standard input is a
//! pseudo-terminal to which the keys that dialoguer knows are forwarded. Any other key ends the prompt with an Enter,
//! and is returned together with the input so far.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::stdio::dup2_stdin;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use crate::terminal;

/// How often to check whether the window was resized.
const TICK: Timespec = Timespec { tv_sec: 0, tv_nsec: 150_000_000 };
/// An Esc byte with nothing after it for this long is the Esc key, not the start of an escape sequence.
const SEQUENCE: Timespec = Timespec { tv_sec: 0, tv_nsec: 10_000_000 };

/// What dialoguer is asking for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Select,
    Input,
    Password,
}

/// What ended a prompt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Enter,
    Escape,
    /// Ctrl-C, Ctrl-D, or the terminal was closed.
    Interrupt,
    Resize,
    /// A key that the wizard handles itself in this mode.
    Key(char),
}

/// Runs a dialoguer prompt. `size` is the window size when the question was drawn. Type-ahead is left for the next
/// prompt.
pub(super) fn run_prompt<T>(
    mode: Mode,
    size: (usize, usize),
    prompt: impl FnOnce() -> dialoguer::Result<T>,
) -> io::Result<(T, End)> {
    let keyboard = io::stdin().as_fd().try_clone_to_owned()?;
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let master = openpt(flags)?;
    unlockpt(&master)?;
    let slave = ioctl_tiocgptpeer(&master, flags)?;
    // A password is read as a line, which the kernel edits.
    if mode != Mode::Password {
        let mut modes = tcgetattr(&slave)?;
        modes.make_raw();
        tcsetattr(&slave, OptionalActions::Now, &modes)?;
    }
    let (mut master, done) = (File::from(master), AtomicBool::new(false));
    dup2_stdin(&slave)?;
    let (entered, end) = std::thread::scope(|scope| {
        let relay = scope.spawn(|| {
            // Wait until dialoguer has turned the echo off, which discards any earlier input.
            let echoes = || tcgetattr(&slave).is_ok_and(|modes| modes.local_modes.contains(LocalModes::ECHO));
            while echoes() && !done.load(Ordering::Relaxed) {
                std::thread::sleep(Duration::from_millis(2));
            }
            let end = relay(mode, size, &keyboard, &mut master, &done).unwrap_or(End::Interrupt);
            master.write_all(b"\n").map(|()| end)
        });
        let entered = prompt();
        done.store(true, Ordering::Relaxed);
        (entered, relay.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    dup2_stdin(&keyboard)?;
    Ok((entered.map_err(io::Error::from)?, end?))
}

fn relay(
    mode: Mode,
    size: (usize, usize),
    keyboard: &OwnedFd,
    prompt: &mut File,
    done: &AtomicBool,
) -> io::Result<End> {
    while !done.load(Ordering::Relaxed) {
        let Some(key) = key(keyboard.as_fd())? else {
            // Ignore a resize during a password prompt: nothing is drawn, and asking again would lose the input.
            if terminal::size() != size && mode != Mode::Password {
                return Ok(End::Resize);
            }
            continue;
        };
        match (key.as_str(), mode) {
            ("\r" | "\n", _) => return Ok(End::Enter),
            ("\x1b", _) => return Ok(End::Escape),
            ("\x03" | "\x04", _) => break,
            ("\x1bOA" | "\x1bOB" | "\x1bOC" | "\x1bOD", Mode::Select | Mode::Input) => {
                prompt.write_all(key.replace('O', "[").as_bytes())?;
            }
            (_, Mode::Select | Mode::Input) if key.starts_with('\x1b') => prompt.write_all(key.as_bytes())?,
            ("\x08" | "\x7f", Mode::Password) => prompt.write_all(b"\x7f")?,
            ("\x15" | "\x17", Mode::Password) => prompt.write_all(key.as_bytes())?,
            (_, Mode::Password) if key.starts_with(char::is_control) => {}
            ("?" | "\t" | "\x15" | "\x17", Mode::Input) | (_, Mode::Select) => {
                return Ok(End::Key(key.chars().next().unwrap_or_default()));
            }
            _ => prompt.write_all(key.as_bytes())?,
        }
    }
    Ok(End::Interrupt)
}

/// One character or escape sequence; `None` if no key was pressed for a moment.
fn key(keyboard: BorrowedFd<'_>) -> io::Result<Option<String>> {
    let mut bytes: Vec<u8> = Vec::new();
    loop {
        match poll(&mut [PollFd::new(&keyboard, PollFlags::IN)], Some(if bytes.is_empty() { &TICK } else { &SEQUENCE }))
        {
            Ok(0) => break,
            Err(rustix::io::Errno::INTR) => continue,
            ready => ready?,
        };
        let mut byte = [0];
        if rustix::io::read(keyboard, &mut byte)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        bytes.extend(byte);
        let whole = match bytes[..] {
            [0x1b] | [0x1b, b'[' | b'O'] => false,
            [0x1b, b'[' | b'O', .., last] => last >= b'@',
            _ => std::str::from_utf8(&bytes).map_or_else(|error| error.error_len().is_some(), |_| true),
        };
        if whole {
            break;
        }
    }
    Ok((!bytes.is_empty()).then(|| String::from_utf8_lossy(&bytes).into_owned()))
}
