//! Checks a migration or a failure from inside the first guest: the guest's boot id, and whether the guest still has
//! every record that it synced.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, bail};

use super::proof::{self, ProofContext};
use super::recorder::Recorder;
use super::wait::Wait;
use crate::answers::{Image, LabProfile};

/// How long an emulated guest may take to boot.
const BOOT: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_secs(1);

/// Contains `None` if there is no guest that the lab can reach.
pub struct GuestProof(Option<Recorder>);

impl GuestProof {
    /// Waits until the guest answers.
    pub fn new(stage: &ProofContext<'_>) -> Result<Self> {
        let system = stage.setup.answers.vms.first().and_then(|vm| vm.disks().first());
        if stage.lab.hypervisor() != LabProfile::Uml || !system.is_some_and(|disk| matches!(disk.image, Image::Demo)) {
            return Ok(Self(None));
        }
        let mut recorder = Recorder::new(1);
        retry(stage, || recorder.resume())?;
        Ok(Self(Some(recorder)))
    }

    /// Whether there is a guest to ask.
    pub fn is_real(&self) -> bool {
        self.0.is_some()
    }

    /// Runs another proof while the guest writes records. `restarts`: whether the guest has to boot again, if that is known.
    pub fn verify_during<'a>(
        &mut self,
        stage: &mut ProofContext<'a>,
        event: &str,
        restarts: Option<bool>,
        prove: impl FnOnce(&mut ProofContext<'a>) -> Result<()>,
    ) -> Result<()> {
        let Some(recorder) = &mut self.0 else { return prove(stage) };
        let before = retry(stage, || recorder.write())?;
        let done = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !done.load(Ordering::Relaxed) {
                    // The guest is unreachable part of the time. Only acknowledged writes count.
                    let _ = recorder.write();
                    std::thread::sleep(PAUSE);
                }
            });
            let result = prove(stage);
            done.store(true, Ordering::Relaxed);
            result
        })?;
        let after = retry(stage, || recorder.write())?;
        let lost = retry(stage, || recorder.lost())?;
        if !lost.is_empty() {
            bail!("after {event} the guest has lost records that it had synced: {lost:?}");
        }
        let restarted = before != after;
        let how = if restarted { "was restarted after" } else { "kept running through" };
        if restarts.is_some_and(|expected| expected != restarted) {
            bail!("the guest {how} {event}, which must not happen (boot id {before}, then {after})");
        }
        proof::report(
            &format!("the guest {how} {event}, and has every record that it synced"),
            &[format!("asked over its network: {} records; boot id {before}, then {after}", recorder.acknowledged())],
        )
    }
}

fn retry<T>(stage: &ProofContext<'_>, mut ask: impl FnMut() -> Result<T>) -> Result<T> {
    let mut wait = Wait::new(stage.cancel, "an answer of the guest", BOOT, PAUSE);
    loop {
        match ask() {
            Ok(answer) => return Ok(answer),
            Err(error) => wait.pause_or_time_out(&format!("{error:#}"))?,
        }
    }
}
