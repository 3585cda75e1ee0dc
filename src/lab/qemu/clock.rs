//! The clock of emulated machines. The clock runs slowly, so that a machine gets as much done per second as a real one.
//! Otherwise the cluster's daemons, which monitor each other, miss their deadlines and a node is fenced.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use jiff::Timestamp;

use crate::answers::lab::EMULATED_CLOCK_RATE as RATE;

/// The library that is preloaded into the emulator to intercept all clock queries.
const LIBRARY: &str = "faketime/libfaketimeMT.so.1";

/// A clock that both machines share, and that keeps running across power cycles.
#[derive(Debug, Clone)]
pub(super) struct Clock {
    library: PathBuf,
    /// The moment at which the clock matched the host's time.
    began: Timestamp,
}

impl Clock {
    /// Starts the clock at the host's time. If libfaketime is missing, the error says what to install.
    pub(super) fn start() -> Result<Clock> {
        let library = library(Path::new("/usr/lib")).with_context(|| {
            "Without KVM the machines are emulated, and need a slow clock.\nInstall it (as root), then try again:\n  apt-get install --no-install-recommends libfaketime"
        })?;
        Ok(Clock { library, began: Timestamp::now() })
    }

    /// The environment variables for an emulator that starts at this moment.
    pub(super) fn environment(&self) -> Vec<(String, String)> {
        let shown = self.at(Timestamp::now());
        [
            ("LD_PRELOAD", self.library.to_string_lossy().into_owned()),
            ("FAKETIME", format!("@{shown:.3} x{RATE}")),
            // Use seconds since 1970, so that the host's time zone and daylight saving time have no effect.
            ("FAKETIME_FMT", "%s".to_owned()),
            ("NO_FAKE_STAT", "1".to_owned()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .to_vec()
    }

    /// The clock's reading at host time `now`, in seconds since 1970.
    fn at(&self, now: Timestamp) -> f64 {
        now.duration_since(self.began).as_secs_f64().mul_add(RATE, self.began.as_duration().as_secs_f64())
    }
}

/// Finds the library in any architecture's subfolder of `folder`.
fn library(folder: &Path) -> Option<PathBuf> {
    fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path().join(LIBRARY)).find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_that_is_switched_on_later_shows_the_same_time_as_the_other() {
        let clock = Clock { library: PathBuf::new(), began: Timestamp::from_second(1_000_000).unwrap() };
        let after = |seconds: i64| clock.at(Timestamp::from_second(1_000_000 + seconds).unwrap());
        assert!((after(0) - 1_000_000.0).abs() < 0.001);
        assert!((after(100) - 1_000_040.0).abs() < 0.001);
    }

    #[test]
    fn the_library_is_found_in_the_folder_of_any_architecture() {
        let lib = tempfile::tempdir().unwrap();
        assert_eq!(library(lib.path()), None);
        let path = lib.path().join("some-linux-gnu").join(LIBRARY);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, "").unwrap();
        assert_eq!(library(lib.path()), Some(path));
    }
}
