//! Polls the nodes in the background. All browser tabs get the latest result, so no request waits for a node.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};

use super::details::Detail;
use super::machines;
use crate::answers::load::Secrets;
use crate::command::status::monitor::Monitor;
use crate::command::status::overview::Overview;
use crate::diagnosis::status::ClusterStatus;
use crate::run::audit;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// The time from the start of one query to the start of the next, unless the nodes take longer.
const INTERVAL: Duration = Duration::from_secs(2);
/// The maximum pause between queries. After a slow query, the poller pauses three times as long as the query took.
const MAX_PAUSE: Duration = Duration::from_secs(15);
/// The size limit of the detail cache; more than the number of pages that are ever open at once.
const MAX_DETAILS: usize = 200;
/// The web service on a node stops polling once nobody has viewed a page for this long.
const UNWATCHED: Duration = Duration::from_secs(20);
const TICK: Duration = Duration::from_millis(200);
/// How often a request that waits for the nodes checks for the result.
const RESULT_TICK: Duration = Duration::from_millis(10);

pub(super) struct Poller {
    source: Source,
    global_options: GlobalOptions,
    is_on_node: bool,
    latest: Mutex<Latest>,
    /// Notified when somebody views a page.
    news: Condvar,
    details: Mutex<BTreeMap<Detail, CachedDetail>>,
}

#[derive(Default)]
struct CachedDetail {
    value: Arc<Value>,
    /// When the read of `value` began.
    read: Option<Instant>,
    is_being_read: bool,
}

#[derive(Clone)]
pub(super) struct Latest {
    pub(super) setup: Arc<Setup>,
    /// Set if reloading the answers has failed; `setup` is then the last version that could be loaded.
    pub(super) answers_error: Option<String>,
    /// An [`Overview`], and when it was made; `None` until the first query has finished.
    pub(super) overview: Option<(Arc<Value>, Instant)>,
    /// The result behind `overview`, in the JSON format of `status`.
    pub(super) status: Arc<Value>,
    /// The VMs and the nodes, as the API describes them.
    pub(super) resources: Arc<Value>,
    watched: Option<Instant>,
    is_outdated: bool,
    /// When the last complete query with the current answers began.
    asked: Option<Instant>,
    /// When a run was last seen to begin or end.
    run_seen: Option<Instant>,
    /// When a change was last seen that may affect a [`Detail`].
    change_seen: Option<Instant>,
    /// The parts of the status that reveal such a change.
    fingerprint: String,
    /// On a node: the content of [`audit::LATEST`].
    audit_end: Option<String>,
}

impl Poller {
    pub(super) fn new(source: &Source, global_options: GlobalOptions, is_on_node: bool) -> Result<Self> {
        let latest = Latest {
            setup: load(source, &global_options, Purpose::AsWritten)?,
            answers_error: None,
            overview: None,
            status: Arc::default(),
            resources: Arc::default(),
            watched: None,
            is_outdated: false,
            asked: None,
            run_seen: None,
            change_seen: None,
            fingerprint: String::new(),
            audit_end: None,
        };
        Ok(Self {
            source: source.clone(),
            global_options,
            is_on_node,
            news: Condvar::new(),
            latest: Mutex::new(latest),
            details: Mutex::default(),
        })
    }

    pub(super) fn start(poller: &Arc<Self>) {
        let poller = Arc::clone(poller);
        std::thread::spawn(move || poller.poll_health());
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

    /// Like [`Self::watch`], but waits for a result that shows the effect of every run that has ended.
    pub(super) fn current(&self) -> Latest {
        self.notice_runs();
        let wanted = self.lock().run_seen;
        loop {
            let latest = self.watch();
            if latest.overview.is_some() && latest.asked >= wanted {
                return latest;
            }
            std::thread::sleep(RESULT_TICK);
        }
    }

    /// On a node, notices the runs of the peer's page and of any command line, without a query.
    fn notice_runs(&self) {
        let end = self.is_on_node.then(|| std::fs::read_to_string(audit::LATEST).ok()).flatten();
        let mut latest = self.lock();
        if latest.audit_end != end {
            latest.audit_end = end;
            latest.note_run();
        }
    }

    fn is_unwatched(&self, latest: &Latest) -> bool {
        self.is_on_node && latest.watched.is_none_or(|time| time.elapsed() > UNWATCHED)
    }

    fn await_watcher(&self) {
        drop(self.news.wait_while(self.lock(), |latest| self.is_unwatched(latest)));
    }

    /// Returns the cached detail, or null, and starts to read the detail again if it is out of date. In that case, also
    /// returns when the cached value was read.
    pub(super) fn detail(self: &Arc<Self>, detail: &Detail) -> (Arc<Value>, Option<Instant>) {
        let (Latest { setup, change_seen, .. }, mut all) = (self.latest(), self.details());
        if all.len() > MAX_DETAILS {
            all.retain(|_, kept| kept.is_being_read);
        }
        let kept = all.entry(detail.clone()).or_default();
        let is_outdated = kept.read < change_seen || kept.read.is_none_or(|time| time.elapsed() >= detail.lifetime());
        if is_outdated && !std::mem::replace(&mut kept.is_being_read, true) {
            let (poller, detail, read) = (Arc::clone(self), detail.clone(), Some(Instant::now()));
            std::thread::spawn(move || {
                let value = Arc::new(detail.read(&setup).unwrap_or_else(|why| json!({"error": format!("{why:#}")})));
                poller.details().insert(detail, CachedDetail { value, read, is_being_read: false });
            });
        }
        (Arc::clone(&kept.value), kept.read.filter(|_| is_outdated))
    }

    /// Waits for a detail that shows the effect of every run that has ended.
    pub(super) fn current_detail(self: &Arc<Self>, detail: &Detail) -> Arc<Value> {
        let (change_seen, began) = (self.current().change_seen, Instant::now());
        let oldest = began.checked_sub(detail.lifetime()).max(change_seen);
        loop {
            match self.detail(detail) {
                (value, read) if !value.is_null() && (read.is_none() || read >= oldest) => return value,
                _ => std::thread::sleep(RESULT_TICK),
            }
        }
    }

    /// Makes the poller query the nodes again at once. Called after a run.
    pub(super) fn refresh(&self) {
        self.lock().note_run();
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
                self.publish(&setup, &status, looked);
                self.lock().is_outdated = true;
            };
            let status = monitor.query(&on_loss);
            let (looked, took) = (Instant::now(), began.elapsed());
            let reported = status.nodes.iter().flatten().filter_map(|node| node.notes.get("revision").cloned()).max();
            let has_old_answers = reported > revision;
            revision = reported.max(revision);
            self.publish(&setup, &status, looked);
            if has_old_answers {
                self.lock().is_outdated = true;
            } else {
                self.lock().asked = Some(began);
            }
            let rest = INTERVAL.saturating_sub(took).max(3 * took).min(MAX_PAUSE);
            while looked.elapsed() < rest && !std::mem::take(&mut self.lock().is_outdated) {
                std::thread::sleep(TICK);
                self.notice_runs();
                monitor.ping(&on_loss);
            }
        }
    }

    fn publish(&self, setup: &Arc<Setup>, status: &ClusterStatus, looked: Instant) {
        let plain = Arc::new(crate::command::status::as_json(setup, status.clone()));
        let overview = Arc::new(json!(Overview::new(setup, status.clone())));
        let (resources, fingerprint) = (machines::of_status(&setup.answers, status, &overview), fingerprint(status));
        let mut latest = self.lock();
        if latest.fingerprint != fingerprint || !Arc::ptr_eq(&latest.setup, setup) {
            (latest.fingerprint, latest.change_seen) = (fingerprint, Some(Instant::now()));
        }
        (latest.status, latest.resources) = (plain, Arc::new(resources));
        (latest.setup, latest.overview) = (Arc::clone(setup), Some((overview, looked)));
    }
}

impl Latest {
    fn note_run(&mut self) {
        let now = Some(Instant::now());
        (self.is_outdated, self.run_seen, self.change_seen) = (true, now, now);
    }
}

/// A text that changes with each run, each backup, and each change in the state of a node or a VM.
fn fingerprint(status: &ClusterStatus) -> String {
    let is_sign =
        |name: &str| audit::LATEST.ends_with(name) || name.starts_with("backup-done-") || name == "backup-pruned";
    let notes = status
        .nodes
        .each_ref()
        .map(|node| Some(node.as_ref().ok()?.notes.iter().filter(|(name, _)| is_sign(name)).collect::<Vec<_>>()));
    let vms: Vec<_> = status.vms.iter().map(|vm| (&vm.name, &vm.role, &vm.node, &vm.started)).collect();
    format!("{notes:?} {vms:?}")
}

/// Loads the answers without resolving secrets, which monitoring does not need.
fn load(source: &Source, global_options: &GlobalOptions, purpose: Purpose) -> Result<Arc<Setup>> {
    Ok(Arc::new(Setup::open(source, global_options.clone(), Secrets::Leave, purpose)?))
}
