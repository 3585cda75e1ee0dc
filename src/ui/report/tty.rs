//! Output on a terminal: the list of steps, and below the list what both nodes are currently doing.
//!
//! Finished steps are printed once and stay, so that the user can scroll back and copy them. Only the last lines are
//! redrawn, ten times a second while something changes. A thread does the redrawing, since a command may run for
//! minutes without any event.

use std::io::Write;
use std::panic;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use console::Term;

use crate::run::event::{Event, Sink};
use crate::terminal;
use crate::ui::report::bars::Bars;
use crate::ui::report::frame::{frame, permanent_lines};
use crate::ui::report::model::Model;
use crate::ui::report::style::Style;

/// Time between two redraws.
const TICK: Duration = Duration::from_millis(100);

/// Returns the terminal's current rows and columns.
type Size = Box<dyn Fn() -> (usize, usize) + Send>;

/// Draws on a terminal.
pub struct Tty {
    screen: Arc<Mutex<Screen>>,
    /// Dropped to stop the thread.
    stop: Option<Sender<()>>,
    ticker: Option<JoinHandle<()>>,
}

struct Screen {
    bars: Bars,
    size: Size,
    style: Style,
    start: Instant,
    model: Model,
    drawn_at: Option<Instant>,
    /// Nothing is drawn until the next event.
    paused: bool,
}

impl Tty {
    /// Draws on stderr.
    pub fn stderr() -> Self {
        let tty = Self::new(Box::new(Term::stderr()), Box::new(terminal::size), Style::detect());
        make_way_for_panics(&tty.screen);
        tty
    }

    fn new(out: Box<dyn Write + Send>, size: Size, style: Style) -> Self {
        let screen = Arc::new(Mutex::new(Screen {
            bars: Bars::new(out, style),
            size,
            style,
            start: Instant::now(),
            model: Model::default(),
            drawn_at: None,
            paused: false,
        }));
        let (stop, stopped) = channel();
        let shared = Arc::clone(&screen);
        // Without the thread, the screen is still updated with each event.
        let ticker = thread::Builder::new().name("tty".to_owned()).spawn(move || tick(&shared, &stopped)).ok();
        Self { screen, stop: Some(stop), ticker }
    }
}

/// Installs a panic hook that pauses drawing, because a panic message goes to the same terminal and would be
/// overwritten.
fn make_way_for_panics(screen: &Arc<Mutex<Screen>>) {
    let screen = Arc::downgrade(screen);
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if let Some(screen) = screen.upgrade() {
            // Give up after a while: the panicking thread itself may hold the lock.
            for _ in 0..5 {
                if let Ok(mut screen) = screen.try_lock() {
                    screen.pause();
                    break;
                }
                thread::sleep(TICK / 5);
            }
        }
        before(info);
    }));
}

fn tick(screen: &Mutex<Screen>, stopped: &Receiver<()>) {
    while stopped.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
        let mut screen = lock(screen);
        if !screen.paused {
            screen.draw(&[]);
        }
    }
}

fn lock(screen: &Mutex<Screen>) -> MutexGuard<'_, Screen> {
    // Ignore poisoning: the other thread reports its own panic, and the terminal must still be restored.
    screen.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Sink for Tty {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        let mut screen = lock(&self.screen);
        screen.paused = false;
        let now = screen.start.elapsed();
        let said = screen.model.apply(event, now);
        let lines = permanent_lines(&screen.model, &said, (screen.size)().1, screen.style);
        let over = matches!(
            event,
            Event::Failed(_) | Event::Interrupted { .. } | Event::RunDone { .. } | Event::DrillDone { .. }
        );
        if over || !lines.is_empty() || screen.drawn_at.is_none_or(|at| at.elapsed() >= TICK / 2) {
            screen.draw(&lines);
        }
        if over {
            // The process may exit without running destructors.
            screen.pause();
        }
        Ok(())
    }
}

impl Drop for Tty {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(ticker) = self.ticker.take() {
            let _ = ticker.join();
        }
        // Keep the last drawn lines: they show how far the run got if it ended without a final event.
        lock(&self.screen).bars.leave();
    }
}

impl Screen {
    /// Prints `lines` permanently, and redraws the live area below them if it has changed.
    fn draw(&mut self, lines: &[String]) {
        self.model.now = self.start.elapsed();
        let (height, width) = (self.size)();
        self.bars.draw(lines, frame(&self.model, width, height, self.style), (height, width));
        self.drawn_at = Some(Instant::now());
    }

    /// Removes the live area and shows the cursor, so that other code can write to the terminal.
    fn pause(&mut self) {
        self.paused = true;
        self.bars.draw(&[], Vec::new(), (self.size)());
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use console::measure_text_width;

    use super::super::writers::{Closed, SharedBuffer};
    use super::*;
    use crate::run::event::StepName;
    use crate::run::failure::Failure;

    /// The contents of a large screen after it has received `bytes`, and whether the cursor is visible.
    fn seen(bytes: &[u8]) -> (String, bool) {
        let size = std::num::NonZeroU16::new(100).unwrap();
        let mut terminal = vt100::Parser::new(size, size, 0);
        terminal.process(bytes);
        (terminal.screen().contents() + "\n", !terminal.screen().hide_cursor())
    }

    const PLAIN: Style = Style { colour: false, unicode: true };

    fn events() -> [Event; 4] {
        let step = || "hosts".to_owned();
        [
            Event::RunStarted {
                version: "0.1.0".to_owned(),
                cluster: "web".to_owned(),
                command: "install".to_owned(),
                nodes: ["node1".to_owned(), "node2".to_owned()],
                steps: vec![StepName::new(step(), "Names")],
                plan: String::new(),
            },
            Event::StepStarted { step: step(), title: "Names".to_owned(), number: 1, of: 1, takes: None },
            Event::StepDone { step: step(), changed: true, seconds: 2.0 },
            Event::RunDone { changed: 1, seconds: 3.0, summary: vec!["It is up.".to_owned()] },
        ]
    }

    #[test]
    fn only_permanent_output_is_left_and_the_cursor_is_back() {
        let kept = SharedBuffer::default();
        let written = || kept.bytes();
        let mut tty = Tty::new(Box::new(kept.clone()), Box::new(|| (24, 80)), PLAIN);
        let [begin, step, done, end] = events();
        tty.event(&begin).unwrap();
        tty.event(&step).unwrap();
        lock(&tty.screen).draw(&[]);
        let (picture, cursor) = seen(&written());
        assert!(picture.contains("Names") && picture.contains("node2  checking"), "{picture}");
        assert!(!cursor);
        tty.event(&done).unwrap();
        tty.event(&end).unwrap();
        let expected = format!(
            "hapair 0.1.0, install: cluster web, nodes node1 and node2\n ✔   1  Names{}2 s\n\n\
             Done in 3 s: 1 action changed something.\n ✔  hosts           2 s\n\nIt is up.\n",
            " ".repeat(63)
        );
        assert_eq!(seen(&written()), (expected.clone(), true));
        drop(tty);
        assert_eq!(seen(&written()), (expected, true));
    }

    #[test]
    fn the_cursor_is_back_after_a_run_without_a_final_event() {
        let kept = SharedBuffer::default();
        let mut tty = Tty::new(Box::new(kept.clone()), Box::new(|| (24, 80)), PLAIN);
        for event in &events()[..2] {
            tty.event(event).unwrap();
        }
        drop(tty);
        let (picture, cursor) = seen(&kept.bytes());
        assert!(picture.contains("Names"), "{picture}");
        assert!(cursor);
    }

    #[test]
    fn a_window_that_is_resized_shows_the_picture_once() {
        let some = |size: u16| std::num::NonZeroU16::new(size).unwrap();
        let (kept, size) = (SharedBuffer::default(), Arc::new(Mutex::new((24, 80))));
        let asked = Arc::clone(&size);
        let mut tty = Tty::new(Box::new(kept.clone()), Box::new(move || *asked.lock().unwrap()), PLAIN);
        for event in &events()[..2] {
            tty.event(event).unwrap();
        }
        let mut terminal = vt100::Parser::new(some(24), some(80), 100);
        for (rows, columns) in [(24, 80), (12, 40), (40, 120), (5, 40), (24, 80)] {
            // The lock keeps the thread from drawing in between.
            let mut screen = lock(&tty.screen);
            terminal.process(&kept.take());
            terminal.screen_mut().set_size(some(rows), some(columns));
            *size.lock().unwrap() = (rows.into(), columns.into());
            screen.draw(&[]);
            terminal.process(&kept.take());
            drop(screen);
            let text = terminal.screen().contents();
            assert_eq!(text.matches("so far").count(), 1, "{rows}x{columns}:\n{text}");
            assert_eq!(text.matches("node2  checking").count(), 1, "{rows}x{columns}:\n{text}");
            // Skip the heading, which was printed before the resize and is cut off by the terminal.
            let picture = text.lines().filter(|line| !line.starts_with("hapair "));
            assert!(picture.map(measure_text_width).all(|width| width < columns.into()), "{rows}x{columns}:\n{text}");
        }
    }

    #[test]
    fn other_output_is_not_overwritten() {
        let kept = SharedBuffer::default();
        let mut tty = Tty::new(Box::new(kept.clone()), Box::new(|| (24, 80)), PLAIN);
        for event in &events()[..2] {
            tty.event(event).unwrap();
        }
        lock(&tty.screen).pause();
        kept.clone().write_all(b"boom\r\n").unwrap();
        thread::sleep(TICK * 3);
        let heading = "hapair 0.1.0, install: cluster web, nodes node1 and node2";
        assert_eq!(seen(&kept.bytes()), (format!("{heading}\nboom\n"), true));
        drop(tty);
    }

    #[test]
    fn many_events_do_not_cause_many_redraws() {
        let kept = SharedBuffer::default();
        let mut tty = Tty::new(Box::new(kept.clone()), Box::new(|| (24, 80)), PLAIN);
        for event in &events()[..2] {
            tty.event(event).unwrap();
        }
        let start = Instant::now();
        for number in 0..20_000 {
            let command = Event::Command { node: "node1".to_owned(), command: format!("echo {number}") };
            tty.event(&command).unwrap();
        }
        drop(tty);
        let most = start.elapsed().as_millis() / (TICK / 2).as_millis() * 2 + 4;
        let written = kept.text();
        let drawn = written.matches("\u{1b}[?2026h").count();
        assert!(u128::try_from(drawn).unwrap() <= most, "{drawn} drawings, at most {most}");
    }

    #[test]
    fn a_closed_terminal_is_no_error() {
        let mut tty = Tty::new(Box::new(Closed), Box::new(|| (24, 80)), PLAIN);
        for event in events() {
            assert!(tty.event(&event).is_ok());
        }
        let failure = Failure {
            exit: 5,
            step: None,
            action: None,
            node: Some("node1".to_owned()),
            command: None,
            code: None,
            stderr: Vec::new(),
            what: "it can't be reached".to_owned(),
            next: String::new(),
            resume: None,
        };
        assert!(tty.event(&Event::Failed(failure)).is_ok());
    }
}
