//! The guests, which write synced records to each of their disks for as long as the soak runs.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use hapair::lab::recorder::{Recorder, Reply};

use crate::lab::Vm;
use crate::observe::until_guests;

/// A recorder for each disk.
pub(crate) struct Guest(Arc<Mutex<Vec<Recorder>>>);

/// The state that the guest reports.
#[derive(Debug, Clone, Default)]
pub(crate) struct GuestState {
    pub(crate) boot_id: String,
    /// The last boot that ended with a clean shutdown.
    pub(crate) shut_down: Option<String>,
    pub(crate) records: usize,
    /// The lost records, each as disk number and record number.
    pub(crate) lost: Vec<(usize, u32)>,
}

/// A request that has nothing to do with the records.
pub(crate) fn ask(vm: Vm, request: &str) -> Result<Reply> {
    Recorder::new(vm.number).ask(request)
}

impl Guest {
    /// Starts the writer. All `guests` together write about once a second, because an emulated guest is expensive and a
    /// node has one processor.
    pub(crate) fn start(vm: Vm, guests: u32) -> Result<Self> {
        // The guests of an earlier release write only to their first disk.
        let is_released = std::env::var("FROM").is_ok_and(|commit| !commit.is_empty());
        let more_disks = if is_released { &[] } else { vm.more_disks };
        let others = more_disks.iter().map(|disk| Recorder::new(vm.number).on_disk(disk));
        let mut recorders: Vec<Recorder> = [Recorder::new(vm.number)].into_iter().chain(others).collect();
        until_guests(vm.name, || recorders.iter_mut().try_for_each(Recorder::resume))?;
        let recorders = Arc::new(Mutex::new(recorders));
        let writer = Arc::downgrade(&recorders);
        std::thread::spawn(move || {
            while let Some(recorders) = writer.upgrade() {
                // The guest is often unreachable; only acknowledged writes count.
                let _ = recorders.lock().unwrap().iter_mut().try_for_each(|recorder| recorder.write().map(drop));
                std::thread::sleep(guests * Duration::from_secs(1));
            }
        });
        Ok(Self(recorders))
    }

    /// Fails unless the guest can write now.
    pub(crate) fn state(&self) -> Result<GuestState> {
        let mut recorders = self.0.lock().unwrap();
        let mut state = GuestState { shut_down: recorders[0].ask("shutdown")?.lines.pop(), ..GuestState::default() };
        for (disk, recorder) in recorders.iter_mut().enumerate() {
            state.boot_id = recorder.write()?;
            state.records += recorder.acknowledged();
            state.lost.extend(recorder.lost()?.into_iter().map(|record| (disk, record)));
        }
        Ok(state)
    }
}
