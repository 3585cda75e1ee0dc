//! Asks the nodes in the background. All tabs get the last result, so no request waits for a node.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};

use crate::answers::load::Secrets;
use crate::command::status::monitor::Monitor;
use crate::command::status::overview::Overview;
use crate::command::vm::list;
use crate::judge::status::ClusterStatus;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// From the start of one look to the start of the next, unless the nodes take longer.
const INTERVAL: Duration = Duration::from_secs(2);
/// After a look, slow nodes rest three times as long as it took, up to this.
const LONGEST_REST: Duration = Duration::from_secs(15);
/// Between two reads of the snapshots and addresses, which are only made while the page of a VM is open.
const LIST_INTERVAL: Duration = Duration::from_secs(60);
const TICK: Duration = Duration::from_millis(200);

pub(super) struct Poller {
    source: Source,
    places: GlobalOptions,
    latest: Mutex<Latest>,
}

#[derive(Clone)]
pub(super) struct Latest {
    pub(super) setup: Arc<Setup>,
    /// Why the answers can't be read any more; `setup` is then the last one that could.
    pub(super) answers_error: Option<String>,
    /// An [`Overview`], and when it was made; `None` before the first.
    pub(super) overview: Option<(Arc<Value>, Instant)>,
    /// As `vm list` has it; null if it is unknown.
    pub(super) listing: Arc<Value>,
    is_outdated: bool,
    listing_is_wanted: bool,
    listed: Option<Instant>,
}

impl Poller {
    pub(super) fn new(source: &Source, places: GlobalOptions) -> Result<Self> {
        let latest = Latest {
            setup: load(source, &places, Purpose::Offline)?,
            answers_error: None,
            overview: None,
            listing: Arc::default(),
            is_outdated: false,
            listing_is_wanted: false,
            listed: None,
        };
        Ok(Self { source: source.clone(), places, latest: Mutex::new(latest) })
    }

    pub(super) fn start(poller: &Arc<Self>) {
        for poll in [Self::poll_health, Self::poll_listing] {
            let poller = Arc::clone(poller);
            std::thread::spawn(move || poll(&poller));
        }
    }

    pub(super) fn latest(&self) -> Latest {
        self.lock().clone()
    }

    pub(super) fn want_listing(&self) {
        self.lock().listing_is_wanted = true;
    }

    /// After a run: has the nodes asked again at once.
    pub(super) fn refresh(&self) {
        let mut latest = self.lock();
        (latest.is_outdated, latest.listed) = (true, None);
    }

    fn lock(&self) -> MutexGuard<'_, Latest> {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn poll_health(&self) {
        let mut setup = self.latest().setup;
        let read_file = || self.source.file().map(|file| std::fs::read(file).ok());
        // The text of the file, and the last revision that a node has reported.
        let (mut monitor, mut loaded, mut revision) = (Monitor::new(Arc::clone(&setup)), None, None);
        loop {
            let began = Instant::now();
            let now = Some((read_file(), revision.clone()));
            if now != loaded {
                loaded = now;
                // A node that is down must not hold up the first look.
                let result = load(
                    &self.source,
                    &self.places,
                    if revision.is_some() { Purpose::Follow } else { Purpose::Offline },
                );
                self.lock().answers_error = result.as_ref().err().map(|error| format!("{error:#}"));
                if let Ok(new) = result {
                    (monitor, setup) = (Monitor::new(Arc::clone(&new)), new);
                }
            }
            // The other node's report is as old as it was.
            let on_loss = |status: ClusterStatus| {
                let looked = self.latest().overview.map_or(began, |(_, looked)| looked);
                self.publish(&setup, status, looked);
                self.lock().is_outdated = true;
            };
            let status = monitor.look(&on_loss);
            let (looked, took) = (Instant::now(), began.elapsed());
            let reported = status.nodes.iter().flatten().filter_map(|node| node.notes.get("revision").cloned()).max();
            self.lock().is_outdated |= reported > revision;
            revision = reported.max(revision);
            self.publish(&setup, status, looked);
            let rest = INTERVAL.saturating_sub(took).max(3 * took).min(LONGEST_REST);
            while looked.elapsed() < rest && !std::mem::take(&mut self.lock().is_outdated) {
                std::thread::sleep(TICK);
                monitor.ping(&on_loss);
            }
        }
    }

    fn publish(&self, setup: &Arc<Setup>, status: ClusterStatus, looked: Instant) {
        let overview = Arc::new(json!(Overview::new(setup, status)));
        let mut latest = self.lock();
        (latest.setup, latest.overview) = (Arc::clone(setup), Some((overview, looked)));
    }

    fn poll_listing(&self) {
        loop {
            std::thread::sleep(TICK);
            let mut latest = self.lock();
            if !std::mem::take(&mut latest.listing_is_wanted)
                || latest.listed.is_some_and(|at| at.elapsed() < LIST_INTERVAL)
            {
                continue;
            }
            latest.listed = Some(Instant::now());
            let setup = Arc::clone(&latest.setup);
            drop(latest);
            // The overview says why the nodes don't answer.
            let pair = setup.connect_what_answers().ok();
            let listing = json!(pair.and_then(|pair| list::query(&setup.answers, &pair).ok()));
            self.lock().listing = Arc::new(listing);
        }
    }
}

/// Looking at a pair needs no secrets.
fn load(source: &Source, places: &GlobalOptions, purpose: Purpose) -> Result<Arc<Setup>> {
    Ok(Arc::new(Setup::open(source, places.clone(), Secrets::Leave, purpose)?))
}
