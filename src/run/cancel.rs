//! Ctrl-C handling: after one press the run finishes the current action and stops; a second press ends the process
//! immediately.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use tokio::signal::unix::{SignalKind, signal};

/// Counts how often Ctrl-C was pressed. Cheap to clone; all clones share one count.
#[derive(Debug, Clone, Default)]
pub struct Cancel {
    pressed: Arc<AtomicU8>,
    at_once: Arc<AtomicBool>,
}

impl Cancel {
    /// Installs handlers that count Ctrl-C and SIGTERM. The second signal ends the process with exit code 130.
    pub fn listen() -> anyhow::Result<Self> {
        Self::listen_with_exit_hook(|| {})
    }

    /// Like [`Cancel::listen`]; `last` runs right before the second press ends the process.
    pub fn listen_with_exit_hook(last: impl Fn() + Send + 'static) -> anyhow::Result<Self> {
        Self::install_handlers(false, last)
    }

    /// Like [`Cancel::listen`], but the first press ends the process until [`Cancel::enable_graceful_stop`] is called. For the phase
    /// in which nothing has been changed yet.
    pub fn listen_with_immediate_exit() -> anyhow::Result<Self> {
        Self::install_handlers(true, || {})
    }

    /// After this call, the first press lets the current action finish.
    pub fn enable_graceful_stop(&self) {
        self.at_once.store(false, Ordering::SeqCst);
    }

    fn install_handlers(at_once: bool, last: impl Fn() + Send + 'static) -> anyhow::Result<Self> {
        let cancel = Self { at_once: Arc::new(AtomicBool::new(at_once)), ..Self::default() };
        let counted = cancel.clone();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        // Register the handlers first, and only once for all presses. Otherwise a press in between would be lost.
        let [mut interrupt, mut terminate] = {
            let _inside = runtime.enter();
            [signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?]
        };
        std::thread::Builder::new().name("ctrl-c".to_owned()).spawn(move || {
            runtime.block_on(async move {
                loop {
                    tokio::select! {
                        _ = interrupt.recv() => {}
                        _ = terminate.recv() => {}
                    }
                    let before = counted.pressed.fetch_add(1, Ordering::SeqCst);
                    if before >= 1 || counted.at_once.load(Ordering::SeqCst) {
                        // A progress list may have hidden the cursor, or a question may have changed how the terminal reads keys.
                        crate::terminal::restore();
                        last();
                        std::process::exit(i32::from(crate::exit::INTERRUPTED));
                    }
                    let _ = console::Term::stderr()
                        .write_line("finishing the current action; press Ctrl-C again to quit at once");
                }
            });
        })?;
        Ok(cancel)
    }

    /// Whether the run should stop after the current action.
    pub fn requested(&self) -> bool {
        self.pressed.load(Ordering::SeqCst) > 0
    }

    /// Has the same effect as pressing Ctrl-C.
    pub fn request(&self) {
        self.pressed.fetch_add(1, Ordering::SeqCst);
    }
}
