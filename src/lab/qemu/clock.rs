//! The clock of emulated machines. It is slow, so that a machine gets as much done in each of its seconds as a real one: the cluster's
//! daemons, which watch each other, otherwise miss their own deadlines, and a node is fenced for it.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use jiff::Timestamp;

use crate::answers::lab::EMULATED_CLOCK_RATE as RATE;

/// Preloaded into the emulator, it answers every question about the time.
const LIBRARY: &str = "faketime/libfaketimeMT.so.1";

/// A clock that both machines share, and keep when they are switched off and on.
#[derive(Debug, Clone)]
pub(super) struct Clock {
    library: PathBuf,
    /// When it showed the right time.
    began: Timestamp,
}

impl Clock {
    /// Starts it at the host's time.
    ///
    /// # Errors
    /// When the library is missing, with what to install.
    pub(super) fn start() -> Result<Clock> {
        let library = library(Path::new("/usr/lib")).with_context(|| {
            "Without KVM the machines are emulated, and need a slow clock.\nInstall it (as root), then try again:\n  apt-get install --no-install-recommends libfaketime"
        })?;
        Ok(Clock { library, began: Timestamp::now() })
    }

    /// What an emulator that is started now has in its environment.
    pub(super) fn environment(&self) -> Vec<(String, String)> {
        let shown = self.at(Timestamp::now());
        [
            ("LD_PRELOAD", self.library.to_string_lossy().into_owned()),
            ("FAKETIME", format!("@{shown:.3} x{RATE}")),
            // Seconds since 1970: the host's time zone and its summer time have no part in it.
            ("FAKETIME_FMT", "%s".to_owned()),
            ("NO_FAKE_STAT", "1".to_owned()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .to_vec()
    }

    /// What it shows at this moment, in seconds since 1970.
    fn at(&self, now: Timestamp) -> f64 {
        now.duration_since(self.began).as_secs_f64().mul_add(RATE, self.began.as_duration().as_secs_f64())
    }
}

/// The library is in the folder of the host's architecture.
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
