//! The guest, which writes a synced record every second for as long as the soak runs.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use hapair::lab::recorder::{Recorder, Reply};

use crate::observe::until;

pub(crate) struct Guest(Arc<Mutex<Recorder>>);

/// What the guest says about itself.
#[derive(Debug, Clone, Default)]
pub(crate) struct GuestState {
    pub(crate) boot_id: String,
    /// The last boot that ended with a clean shutdown.
    pub(crate) shut_down: Option<String>,
    pub(crate) records: usize,
    pub(crate) lost: Vec<u32>,
}

/// A request that has nothing to do with the records.
pub(crate) fn ask(request: &str) -> Result<Reply> {
    Recorder::new(1).ask(request)
}

impl Guest {
    pub(crate) fn start() -> Result<Self> {
        let mut recorder = Recorder::new(1);
        until("the guest", || recorder.resume())?;
        let recorder = Arc::new(Mutex::new(recorder));
        let writer = Arc::downgrade(&recorder);
        std::thread::spawn(move || {
            while let Some(recorder) = writer.upgrade() {
                // The guest is often away; only what it acknowledges counts.
                let _ = recorder.lock().unwrap().write();
                std::thread::sleep(Duration::from_secs(1));
            }
        });
        Ok(Self(recorder))
    }

    /// Fails unless the guest can write now.
    pub(crate) fn state(&self) -> Result<GuestState> {
        let mut recorder = self.0.lock().unwrap();
        Ok(GuestState {
            boot_id: recorder.write()?,
            shut_down: recorder.ask("shutdown")?.lines.pop(),
            records: recorder.acknowledged(),
            lost: recorder.lost()?,
        })
    }
}
