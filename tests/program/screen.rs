//! Drives a program in a pseudo-terminal: sends keys, and reads the screen as a user would see it.
#![allow(dead_code, clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::io::{Read as _, Write as _};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ptyprocess::{PtyProcess, WaitStatus};

/// The timeout for every wait. Even on a busy machine, only a real failure takes this long.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) const ESC: &str = "\x1b";
pub(crate) const ENTER: &str = "\r";
pub(crate) const DOWN: &str = "\x1b[B";
pub(crate) const CTRL_C: &str = "\x03";

fn some(size: u16) -> std::num::NonZeroU16 {
    std::num::NonZeroU16::new(size).unwrap()
}

pub(crate) struct Screen {
    process: PtyProcess,
    input: std::fs::File,
    seen: Arc<Mutex<vt100::Parser>>,
    /// Ends when the terminal is closed and all its output has been read.
    reader: std::thread::JoinHandle<()>,
    /// The program's raw output.
    pub(crate) raw: Arc<Mutex<Vec<u8>>>,
}

impl Screen {
    pub(crate) fn start(mut command: Command, rows: u16, columns: u16) -> Self {
        command.env_remove("NO_COLOR").env("LANG", "C.UTF-8");
        Self::begin(command, rows, columns)
    }

    /// Starts the program without colours and with ASCII only.
    pub(crate) fn plain(mut command: Command, rows: u16, columns: u16) -> Self {
        command.env("NO_COLOR", "1").env("LANG", "C");
        Self::begin(command, rows, columns)
    }

    fn begin(mut command: Command, rows: u16, columns: u16) -> Self {
        command.env_remove("LC_ALL").env_remove("LC_CTYPE").env("TERM", "xterm-256color");
        let mut process = PtyProcess::spawn(with_echo(&command)).unwrap();
        process.set_window_size(columns, rows).unwrap();
        let mut output = process.get_raw_handle().unwrap();
        let input = process.get_raw_handle().unwrap();
        let seen = Arc::new(Mutex::new(vt100::Parser::new(some(rows), some(columns), 2000)));
        let raw = Arc::new(Mutex::new(Vec::new()));
        let (parser, all) = (Arc::clone(&seen), Arc::clone(&raw));
        let reader = std::thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = output.read(&mut bytes) {
                // Hold the lock until both the parser and the raw buffer have the bytes, so that they always agree.
                let mut parser = parser.lock().unwrap();
                parser.process(&bytes[..count]);
                all.lock().unwrap().extend_from_slice(&bytes[..count]);
            }
        });
        Self { process, input, seen, reader, raw }
    }

    pub(crate) fn text(&self) -> String {
        self.seen.lock().unwrap().screen().contents()
    }

    /// The program's raw output so far, including what has scrolled off the screen.
    pub(crate) fn all(&self) -> String {
        String::from_utf8_lossy(&self.raw.lock().unwrap()).into_owned()
    }

    pub(crate) fn cursor_is_seen(&self) -> bool {
        !self.seen.lock().unwrap().screen().hide_cursor()
    }

    /// Waits until a text is on the screen.
    pub(crate) fn wait(&self, text: &str) {
        self.until(text, |screen| screen.text().contains(text));
    }

    /// Waits until a condition is true.
    pub(crate) fn until(&self, what: &str, so: impl Fn(&Self) -> bool) {
        self.within(TIMEOUT, what, so);
    }

    /// Like [`Self::until`], with a custom timeout for slow operations.
    pub(crate) fn within(&self, limit: Duration, what: &str, so: impl Fn(&Self) -> bool) {
        let began = Instant::now();
        while !so(self) {
            assert!(began.elapsed() < limit, "not seen: {what}\n--- the screen:\n{}\n---", self.text());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits until a text is no longer on the screen.
    pub(crate) fn gone(&self, text: &str) {
        self.until(&format!("no more of: {text}"), |screen| !screen.text().contains(text));
    }

    pub(crate) fn press(&mut self, keys: &str) {
        self.input.write_all(keys.as_bytes()).unwrap();
        self.input.flush().unwrap();
    }

    /// Waits for a question, then types the text and Enter.
    pub(crate) fn answer(&mut self, question: &str, text: &str) {
        self.wait(question);
        self.press(text);
        self.press(ENTER);
    }

    /// Resizes the window, and waits until the text `once` has been redrawn and is on the screen exactly once.
    ///
    /// Only a redraw shows that the program has noticed the new size. The program must notice every resize, because
    /// hapair relies on the terminal rewrapping its lines when it gets wider. Most terminals do, but this emulator
    /// doesn't.
    pub(crate) fn resize(&mut self, rows: u16, columns: u16, once: &str) {
        let written = |screen: &Self| screen.all().matches(once).count();
        self.seen.lock().unwrap().screen_mut().set_size(some(rows), some(columns));
        let before = written(self);
        self.process.set_window_size(columns, rows).unwrap();
        self.until(&format!("once in {rows}x{columns}: {once}"), |screen| {
            let (anew, text) = (written(screen) > before, screen.text());
            anew && text.matches(once).count() == 1 && text.lines().all(|line| line.chars().count() <= columns.into())
        });
    }

    /// Waits until the program has exited and all its output is on the screen, and returns the exit code.
    pub(crate) fn code(&mut self) -> i32 {
        let began = Instant::now();
        loop {
            match self.process.status() {
                Ok(WaitStatus::Exited(_, code)) => {
                    self.until("the end of what it says", |screen| screen.reader.is_finished());
                    return code;
                }
                Ok(WaitStatus::Signaled(_, signal, _)) => panic!("ended by {signal}:\n{}", self.text()),
                _ => {}
            }
            assert!(began.elapsed() < TIMEOUT, "it does not end:\n{}", self.text());
            std::thread::sleep(Duration::from_millis(30));
        }
    }

    /// Asserts that the terminal has been restored for a shell: signal keys, line editing, echo and a visible cursor.
    pub(crate) fn assert_as_before(&self, when: &str) {
        use rustix::termios::{LocalModes, tcgetattr};
        let modes = tcgetattr(&self.input).unwrap().local_modes;
        assert!(modes.contains(LocalModes::ICANON | LocalModes::ISIG | LocalModes::ECHO), "{when}: {modes:?}");
        assert!(self.cursor_is_seen(), "{when}");
    }
}

/// Wraps the command so that it turns echo on, as on a user's terminal. The child of [`PtyProcess`] turns echo off at
/// an unknown moment before exec, so only the program's own process can reliably turn it on again.
fn with_echo(command: &Command) -> Command {
    let mut whole = Command::new("sh");
    whole.args(["-c", "stty echo && exec \"$0\" \"$@\""]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => whole.env(name, value),
            None => whole.env_remove(name),
        };
    }
    if let Some(folder) = command.get_current_dir() {
        whole.current_dir(folder);
    }
    whole
}
