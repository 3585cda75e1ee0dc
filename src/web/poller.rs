//! Polls the nodes in the background. All browser tabs get the latest result, so no request waits for a node.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};

use super::graphs::{self, Subject};
use crate::answers::load::Secrets;
use crate::command::status::monitor::Monitor;
use crate::command::status::overview::Overview;
use crate::command::vm::list;
use crate::command::{events, report};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::timeline::Event;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// The time from the start of one query to the start of the next, unless the nodes take longer.
const INTERVAL: Duration = Duration::from_secs(2);
/// The maximum pause between queries. After a slow query, the poller pauses three times as long as the query took.
const MAX_PAUSE: Duration = Duration::from_secs(15);
/// The time between two reads of a [`Detail`].
const DETAIL_INTERVAL: Duration = Duration::from_secs(60);
/// The size limit of the detail cache; more than the number of pages that are ever open at once.
const MAX_DETAILS: usize = 200;
/// The limit on the History page for each person's activities of one kind, and for the cluster's events.
const MAX_EVENTS: usize = 300;
/// The web service on a node stops polling once nobody has viewed a page for this long.
const UNWATCHED: Duration = Duration::from_secs(20);
const TICK: Duration = Duration::from_millis(200);

pub(super) struct Poller {
    source: Source,
    global_options: GlobalOptions,
    may_sleep: bool,
    latest: Mutex<Latest>,
    /// Notified when somebody views a page.
    news: Condvar,
    details: Mutex<BTreeMap<Detail, CachedDetail>>,
}

/// Data that is only read while a page shows it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Detail {
    /// The output of `vm list`.
    Listing,
    Graphs(Subject),
    /// The output of `events`, latest first.
    Events,
}

#[derive(Default)]
struct CachedDetail {
    value: Arc<Value>,
    is_wanted: bool,
    read: Option<Instant>,
}

#[derive(Clone)]
pub(super) struct Latest {
    pub(super) setup: Arc<Setup>,
    /// Set if reloading the answers has failed; `setup` is then the last version that could be loaded.
    pub(super) answers_error: Option<String>,
    /// An [`Overview`], and when it was made; `None` until the first query has finished.
    pub(super) overview: Option<(Arc<Value>, Instant)>,
    /// The result behind `overview`, in the JSON format of `status`.
    status: Arc<Value>,
    watched: Option<Instant>,
    is_outdated: bool,
}

impl Poller {
    pub(super) fn new(source: &Source, global_options: GlobalOptions, may_sleep: bool) -> Result<Self> {
        let latest = Latest {
            setup: load(source, &global_options, Purpose::AsWritten)?,
            answers_error: None,
            overview: None,
            status: Arc::default(),
            watched: None,
            is_outdated: false,
        };
        Ok(Self {
            source: source.clone(),
            global_options,
            may_sleep,
            news: Condvar::new(),
            latest: Mutex::new(latest),
            details: Mutex::default(),
        })
    }

    pub(super) fn start(poller: &Arc<Self>) {
        for poll in [Self::poll_health, Self::poll_details] {
            let poller = Arc::clone(poller);
            std::thread::spawn(move || poll(&poller));
        }
    }

    pub(super) fn latest(&self) -> Latest {
        self.lock().clone()
    }

    /// Like [`Self::latest`], but also records that a page is being viewed, which keeps the poller running.
    pub(super) fn watch(&self) -> Latest {
        self.lock().watched = Some(Instant::now());
        self.news.notify_all();
        self.latest()
    }

    /// The status as JSON. Waits for the first result if there is none yet.
    pub(super) fn status(&self) -> Value {
        loop {
            let latest = self.watch();
            if latest.overview.is_some() {
                return json!(*latest.status);
            }
            std::thread::sleep(TICK);
        }
    }

    fn is_unwatched(&self, latest: &Latest) -> bool {
        self.may_sleep && latest.watched.is_none_or(|time| time.elapsed() > UNWATCHED)
    }

    fn await_watcher(&self) {
        drop(self.news.wait_while(self.lock(), |latest| self.is_unwatched(latest)));
    }

    /// Returns the cached detail, or null, and schedules a refresh if the cached value is old.
    pub(super) fn detail(&self, detail: Detail) -> Arc<Value> {
        let mut all = self.details();
        if all.len() > MAX_DETAILS {
            all.clear();
        }
        let kept = all.entry(detail).or_default();
        kept.is_wanted = true;
        Arc::clone(&kept.value)
    }

    /// Makes the poller query the nodes again at once. Called after a run.
    pub(super) fn refresh(&self) {
        self.lock().is_outdated = true;
        self.details().values_mut().for_each(|kept| kept.read = None);
    }

    fn details(&self) -> MutexGuard<'_, BTreeMap<Detail, CachedDetail>> {
        self.details.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, Latest> {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn poll_health(&self) {
        let mut setup = self.latest().setup;
        let read_file = || self.source.file().map(|file| std::fs::read(file).ok());
        // `loaded` contains the file's text and the latest revision reported by a node, as of the last load.
        let (mut monitor, mut loaded, mut revision) = (Monitor::new(Arc::clone(&setup)), None, None);
        loop {
            if self.is_unwatched(&self.latest()) {
                // Replacing the monitor closes its connections.
                (monitor, self.lock().overview) = (Monitor::new(Arc::clone(&setup)), None);
                self.await_watcher();
            }
            let began = Instant::now();
            let now = Some((read_file(), revision.clone()));
            if now != loaded {
                loaded = now;
                // A node that is down must not delay the first query.
                let result = load(
                    &self.source,
                    &self.global_options,
                    if revision.is_some() { Purpose::Follow } else { Purpose::AsWritten },
                );
                self.lock().answers_error = result.as_ref().err().map(|error| format!("{error:#}"));
                if let Ok(new) = result {
                    (monitor, setup) = (Monitor::new(Arc::clone(&new)), new);
                }
            }
            // Keep the previous timestamp, because the surviving node's report has not been refreshed.
            let on_loss = |status: ClusterStatus| {
                let looked = self.latest().overview.map_or(began, |(_, looked)| looked);
                self.publish(&setup, status, looked);
                self.lock().is_outdated = true;
            };
            let status = monitor.query(&on_loss);
            let (looked, took) = (Instant::now(), began.elapsed());
            let reported = status.nodes.iter().flatten().filter_map(|node| node.notes.get("revision").cloned()).max();
            self.lock().is_outdated |= reported > revision;
            revision = reported.max(revision);
            self.publish(&setup, status, looked);
            let rest = INTERVAL.saturating_sub(took).max(3 * took).min(MAX_PAUSE);
            while looked.elapsed() < rest && !std::mem::take(&mut self.lock().is_outdated) {
                std::thread::sleep(TICK);
                monitor.ping(&on_loss);
            }
        }
    }

    fn publish(&self, setup: &Arc<Setup>, status: ClusterStatus, looked: Instant) {
        let plain = Arc::new(crate::command::status::as_json(setup, status.clone()));
        let overview = Arc::new(json!(Overview::new(setup, status)));
        let mut latest = self.lock();
        latest.status = plain;
        (latest.setup, latest.overview) = (Arc::clone(setup), Some((overview, looked)));
    }

    fn poll_details(&self) {
        loop {
            self.await_watcher();
            std::thread::sleep(TICK);
            let is_due = |(detail, kept): (&Detail, &mut CachedDetail)| {
                let is_due =
                    std::mem::take(&mut kept.is_wanted) && kept.read.is_none_or(|at| at.elapsed() >= DETAIL_INTERVAL);
                is_due.then(|| {
                    kept.read = Some(Instant::now());
                    detail.clone()
                })
            };
            let due: Vec<Detail> = self.details().iter_mut().filter_map(is_due).collect();
            for detail in due {
                let value = Arc::new(
                    detail.read(&self.latest().setup).unwrap_or_else(|why| json!({"error": format!("{why:#}")})),
                );
                self.details().entry(detail).or_default().value = value;
            }
        }
    }
}

impl Detail {
    fn read(&self, setup: &Setup) -> Result<Value> {
        Ok(match self {
            Self::Listing => json!(list::query(&setup.answers, &setup.connect_available_read_only()?)?),
            Self::Graphs(subject) => graphs::read(&setup.connect_available_read_only()?, subject),
            Self::Events => {
                let (all, away) = events::query(setup, report::DAYS)?;
                let [lines, people] = [false, true].map(|is_by_people| {
                    latest(all.iter().filter(|it| ["run", "web"].contains(&it.kind) == is_by_people))
                });
                json!({"lines": lines, "people": people, "away": away})
            }
        })
    }
}

/// The lines of the latest events, latest first. The limit applies to each person and activity separately, so that
/// nobody can push another person's lines off the page, or hide their own changes behind harmless activity.
fn latest<'a>(events: impl DoubleEndedIterator<Item = &'a Event>) -> Vec<[String; 2]> {
    let mut counts = BTreeMap::new();
    let has_room = |event: &&'a Event| {
        let count = counts.entry((event.kind == "run", &event.actor)).or_insert(0);
        *count += 1;
        *count <= MAX_EVENTS
    };
    events.rev().filter(has_room).map(events::describe).collect()
}

/// Loads the answers without resolving secrets, which monitoring does not need.
fn load(source: &Source, global_options: &GlobalOptions, purpose: Purpose) -> Result<Arc<Setup>> {
    Ok(Arc::new(Setup::open(source, global_options.clone(), Secrets::Leave, purpose)?))
}

#[test]
fn a_flood_pushes_only_its_own_kind_off_the_history() {
    use crate::diagnosis::timeline::Activity;
    let event = |person: &str, activity: Activity| Event {
        time: jiff::Timestamp::UNIX_EPOCH,
        kind: "run",
        node: None,
        vm: None,
        text: format!("{person} {activity:?}"),
        outage: None,
        exit_code: None,
        actor: Some((person.to_owned(), activity)),
    };
    let mut events = vec![event("ann", Activity::Attempt), event("bob", Activity::Change)];
    events.extend(vec![event("bob", Activity::Attempt); 1000]);
    let beyond_the_flood: Vec<_> = latest(events.iter()).into_iter().skip(MAX_EVENTS).map(|[_, text]| text).collect();
    assert_eq!(beyond_the_flood, ["bob Change", "ann Attempt"]);
}
