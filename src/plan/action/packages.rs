//! Installed packages.
//!
//! The install runs detached on the node (`packages/run.sh`), so that neither a broken connection nor a killed hapair
//! interrupts dpkg. The write command only starts the install; its progress, result and error messages are read while
//! waiting. If an install is already running, hapair waits for it. If an install was killed, the next install finishes
//! it.

mod failure;

pub use failure::source_advice;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Progress};
use crate::node::{At, Cmd};
use crate::pair::refusal::{Refusal, RefusalKind};
use crate::plan::{lowercase_first, unique};

const ALIVE: &str = include_str!("packages/alive.sh");
const READ: &str = include_str!("packages/read.sh");
const START: &str = include_str!("packages/start.sh");
const RUN: &str = concat!(include_str!("packages/mirror.sh"), include_str!("packages/run.sh"));

/// The path prefix of the files about the current or last install: `pid`, `rc`, `err`... (`packages/run.sh`).
const RUNNING: &str = "/run/hapair/packages";

/// A failure at most this many seconds old is attributed to the install being waited for. An older failure belongs to
/// an earlier install.
const FRESH: u64 = 30;
/// Like `FRESH`, for an install that was killed. The limit is longer because the log is silent while a large package is
/// unpacked.
const FRESH_IF_KILLED: u64 = 120;

/// The download's share of the total progress, in percent.
const DOWNLOAD: f64 = 30.0;

/// Packages that must be installed and configured.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Packages {
    /// Package names, separated by white space. With `a|b` either package is accepted, and `a` is installed if both are
    /// missing.
    pub names: String,
    /// Replaces the node's own package sources: a URL, `file:/folder ./`, or whole lines that begin with `deb `.
    #[serde(default = "mirror")]
    pub mirror: String,
    /// Services that must not start by themselves, now or at the next boot, if this install adds them: with its
    /// default configuration a messaging daemon forms a cluster of one. They stay masked until a `service` action needs them.
    #[serde(default = "hold")]
    pub hold: String,
    /// All package names in the plan: each action of this kind queries all of them, so that one read serves every step.
    #[serde(skip)]
    pub planned: Vec<String>,
}

fn mirror() -> String {
    "{{ packages.mirror }}".to_owned()
}

fn hold() -> String {
    "corosync pacemaker heartbeat".to_owned()
}

impl Packages {
    /// Each package with its alternatives.
    fn list(&self) -> Vec<Vec<&str>> {
        unique(self.names.split_whitespace().map(|name| name.split('|').collect()))
    }

    /// The first alternative of each.
    fn first(&self) -> Vec<&str> {
        self.list().iter().map(|alternatives| alternatives[0]).collect()
    }

    /// The install's arguments: the mirror, the services to hold, and the package names. Of several alternatives, the
    /// one that `text` (the read's output) shows as installed is chosen. Without `text`, `run.sh` makes that choice.
    fn args(&self, text: Option<&str>) -> Vec<String> {
        let there = text.map(installed);
        let name = |alternatives: Vec<&str>| match &there {
            Some(there) => {
                alternatives.iter().find(|name| there.contains(&bare(name))).unwrap_or(&alternatives[0]).to_string()
            }
            None => alternatives.join("|"),
        };
        let first = [&self.mirror, &self.hold].map(|text| text.trim().to_owned());
        first.into_iter().chain(self.list().into_iter().map(name)).collect()
    }

    /// A name that could be mistaken for an option or a pattern, if there is one.
    fn bad_name(&self) -> Option<&str> {
        let plain = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit())
                && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.:".contains(c))
        };
        self.list().concat().into_iter().chain(self.hold.split_whitespace()).find(|name| !plain(name))
    }
}

/// Names of the packages that are installed and configured.
fn installed(text: &str) -> Vec<&str> {
    // An empty line separates dpkg's output from what is known about the run.
    text.lines()
        .take_while(|line| !line.is_empty())
        .filter_map(|line| line.split_once(' '))
        // The first word is the desired state: `hold` is as good as `install`.
        .filter(|(_, status)| status.ends_with(" ok installed"))
        .map(|(name, _)| name)
        .collect()
}

impl Act for Packages {
    fn title(&self) -> String {
        match self.first()[..] {
            [] => "no packages".to_owned(),
            [one] => format!("install {one}"),
            [first, _] => format!("install {first} and one more package"),
            [first, ..] => format!("install {first} and {} more packages", self.first().len() - 1),
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        if self.list().is_empty() {
            return Vec::new();
        }
        let own = self.list().concat();
        let names = if self.planned.is_empty() { own } else { self.planned.iter().map(String::as_str).collect() };
        vec![Cmd::read_sh(&format!("{ALIVE}{READ}"), names)]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        if self.list().is_empty() {
            return State::Satisfied;
        }
        if let Some(name) = self.bad_name() {
            let what = format!("{name:?} is not the name of a package or service");
            return State::preflight(what, "fix the step or the platform file");
        }
        let output = seen.only(at);
        if !output.ok() {
            return State::Unknown("dpkg-query does not answer: this is not a system with Debian packages".to_owned());
        }
        let text = output.text();
        let run: Vec<&str> = text.lines().skip_while(|line| !line.is_empty()).collect();
        let there = installed(&text);
        let missing: Vec<&str> = self
            .list()
            .into_iter()
            .filter(|alternatives| !alternatives.iter().any(|name| there.contains(&bare(name))))
            .map(|alternatives| alternatives[0])
            .collect();
        let value = |key: &str| run.iter().find_map(|line| line.strip_prefix(key));
        if value("run=") == Some("alive") {
            let change = Change::new(if missing.is_empty() {
                "wait for the running package install to finish".to_owned()
            } else {
                format!("wait for the running install of {}", missing.join(", "))
            });
            return State::Drift(change.progress(progress(&run)));
        }
        let unfinished = value("unfinished=").is_some();
        if missing.is_empty() && !unfinished {
            return State::Satisfied;
        }
        let todo = if missing.is_empty() {
            "finish an interrupted package install".to_owned()
        } else {
            format!("install {}", missing.join(", "))
        };
        // A failure of a different install, or an old failure, is only mentioned and does not prevent another attempt.
        let ours = value("wanted=") == Some(self.args(Some(&text)).join(" ").as_str());
        let age = seconds_since(&run, "ended=").unwrap_or(u64::MAX);
        let (refusal, fresh) = match value("run=ended").map(str::trim) {
            None | Some("0") => return State::drift(todo),
            Some("") => {
                let what = "the package install was killed from outside before it finished".to_owned();
                let next = "continue: the next run finishes it".to_owned();
                (Refusal::new(RefusalKind::Failed, what, next), FRESH_IF_KILLED)
            }
            Some(code) => (failure::explain(code, &run.join("\n")), FRESH),
        };
        if ours && age <= fresh {
            return State::Refused(refusal);
        }
        State::drift(format!("{todo} (the last attempt failed: {})", refusal.what.lines().next().unwrap_or_default()))
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("The packages stay installed.".to_owned())
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let text = seen.was_queried(at).then(|| seen.only(at).text());
        let args = self.args(text.as_deref());
        let start = Cmd::write_sh(&format!("{ALIVE}{START}"), args).stdin(RUN);
        Ok(vec![WriteCommand::new(at, start)])
    }

    fn settle(&self) -> Option<Settle> {
        let names = self.list();
        (!names.is_empty()).then(|| {
            Settle::within(
                // Allows for a slow mirror or an emulated machine. Progress is shown in the meantime.
                2 * 3600,
                "the packages to be installed",
                // Exit code 100 means that the install has failed, so further waiting is pointless.
                format!(
                    "rc=; [ ! -r {RUNNING}.rc ] || read -r rc _ <{RUNNING}.rc
[ \"${{rc:-0}}\" = 0 ] || {{ tail -n 9 {RUNNING}.err; exit 100; }}
[ -n \"$rc\" ]"
                ),
            )
        })
    }
}

/// A name without its architecture.
fn bare(name: &str) -> &str {
    name.split_once(':').map_or(name, |(name, _)| name)
}

/// The seconds between the timestamp with the key `moment` and the time of the read.
fn seconds_since(lines: &[&str], moment: &str) -> Option<u64> {
    let number = |key: &str| lines.iter().find_map(|line| line.strip_prefix(key)?.trim().parse::<u64>().ok());
    Some(number("now=")?.saturating_sub(number(moment)?))
}

/// Derives the progress from the last line of apt's status (`dlstatus:3:41.2:Retrieving...`,
/// `pmstatus:drbd-utils:58.3:Unpacking...`), or from one of hapair's own `stage:` lines.
fn progress(lines: &[&str]) -> Progress {
    let elapsed = seconds_since(lines, "began=").unwrap_or(0);
    if let Some(holder) = lines.iter().find_map(|line| line.split("Waiting for cache lock: ").nth(1)) {
        let who = holder.split("held by ").nth(1).unwrap_or("another package manager").trim_end_matches('.');
        return Progress { percent: None, eta_seconds: None, detail: format!("waiting for {who}") };
    }
    let kinds = ["stage:", "dlstatus:", "pmstatus:"];
    let last = lines.iter().rfind(|line| kinds.iter().any(|kind| line.starts_with(kind))).copied().unwrap_or_default();
    let mut parts = last.splitn(4, ':');
    let kind = parts.next().unwrap_or_default();
    let (percent, detail) = match kind {
        "stage" => (None, last.trim_start_matches("stage:").to_owned()),
        "dlstatus" | "pmstatus" => {
            let percent = parts.nth(1).and_then(|text| text.parse::<f64>().ok()).unwrap_or_default().clamp(0.0, 100.0);
            let words = parts.next().unwrap_or_default();
            if kind == "dlstatus" {
                let mut detail = lowercase_first(words.split(" (").next().unwrap_or_default());
                let since = seconds_since(lines, "fetching=");
                let need = lines.iter().rev().find_map(|line| line.strip_prefix("Need to get ")).and_then(size);
                if let Some(rate) = need.zip(since).and_then(|(need, since)| rate(need * percent / 100.0, since)) {
                    detail = format!("{detail}, {rate}");
                }
                (Some(percent * DOWNLOAD / 100.0), detail)
            } else {
                let detail = lowercase_first(words.trim_end_matches(" (amd64)"));
                (Some(DOWNLOAD + percent * (100.0 - DOWNLOAD) / 100.0), detail)
            }
        }
        _ => (None, "starting".to_owned()),
    };
    Progress { percent, eta_seconds: percent.and_then(|percent| eta(elapsed, percent)), detail }
}

/// Bytes, from apt's `45.2 MB/46.0 MB of archives.` or `1,052 kB of archives.`: what remains to be downloaded comes first.
fn size(text: &str) -> Option<f64> {
    let (number, unit) = text.split(" of archives").next()?.split('/').next()?.split_once(' ')?;
    let factor = match unit {
        "B" => 1.0,
        "kB" => 1e3,
        "MB" => 1e6,
        "GB" => 1e9,
        _ => return None,
    };
    number.replace(',', "").parse::<f64>().ok().map(|number| number * factor)
}

/// The transfer rate, in the same form as DRBD's.
#[allow(clippy::cast_precision_loss)]
fn rate(bytes: f64, seconds: u64) -> Option<String> {
    (bytes > 0.0 && seconds >= 2).then(|| format!("{:.1} MB/s", bytes / seconds as f64 / 1e6))
}

/// Seconds left; the first moments are not enough for an estimate.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, clippy::cast_precision_loss)]
fn eta(elapsed: u64, percent: f64) -> Option<u64> {
    (percent >= 5.0 && elapsed >= 5).then(|| (elapsed as f64 * (100.0 - percent) / percent) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn packages() -> Packages {
        Packages {
            names: "at corosync".to_owned(),
            mirror: String::new(),
            hold: "corosync".to_owned(),
            planned: Vec::new(),
        }
    }

    fn judge(packages: &Packages, code: i32, text: &str) -> State {
        let outputs = [Output { code, stdout: text.as_bytes().to_vec(), stderr: Vec::new() }];
        packages.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    fn summary(state: State) -> (String, Option<Progress>) {
        match state {
            State::Drift(change) => (change.summary, change.progress),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn installed_and_configured_or_not() {
        let both = "at install ok installed\ncorosync hold ok installed\n\n";
        assert_eq!(judge(&packages(), 0, both), State::Satisfied);
        assert_eq!(judge(&packages(), 0, &format!("{both}run=ended 0\n")), State::Satisfied);
        assert_eq!(summary(judge(&packages(), 0, "\n")).0, "install at, corosync");
        let half = "at install ok installed\ncorosync install ok half-configured\n\n";
        assert_eq!(summary(judge(&packages(), 0, half)).0, "install corosync");
        let not = "at install ok installed\ncorosync install ok not-installed\n\n";
        assert_eq!(summary(judge(&packages(), 0, not)).0, "install corosync");
        assert_eq!(
            summary(judge(&packages(), 0, &format!("{both}unfinished=yes\n"))).0,
            "finish an interrupted package install"
        );
        assert!(matches!(judge(&packages(), 127, ""), State::Unknown(_)));
    }

    #[test]
    fn a_running_install_is_waited_for() {
        let text = "\nunfinished=yes\nwanted=x\nnow=160\nrun=alive\nbegan=100\nUnpacking libqb100\n\
                    pmstatus:libqb100:50.0000:Unpacking libqb100 (amd64)\n";
        let (summary, progress) = summary(judge(&packages(), 0, text));
        assert_eq!(summary, "wait for the running install of at, corosync");
        let progress = progress.expect("progress");
        assert_eq!(progress.percent, Some(65.0));
        assert_eq!(progress.eta_seconds, Some(32));
        assert_eq!(progress.detail, "unpacking libqb100");
    }

    #[test]
    fn the_download_is_the_first_part() {
        let of = |last: &str| progress(&["began=100", "now=130", last, "Reading package lists..."]);
        let download = of("dlstatus:10:50.0000:Retrieving file 10 of 61 (12s remaining)");
        assert_eq!((download.percent, download.detail.as_str()), (Some(15.0), "retrieving file 10 of 61"));
        let fetching = |need: &str| {
            let status = "dlstatus:10:50.0000:Retrieving file 10 of 61 (12s remaining)";
            progress(&["now=130", "began=100", "fetching=120", need, status, "Get:10 http://x bookworm/main"]).detail
        };
        assert_eq!(fetching("Need to get 45.2 MB/46.0 MB of archives."), "retrieving file 10 of 61, 2.3 MB/s");
        assert_eq!(fetching("Need to get 4,052 kB of archives."), "retrieving file 10 of 61, 0.2 MB/s");
        assert_eq!(fetching("Need to get nothing"), "retrieving file 10 of 61");
        assert_eq!(of("stage:reading the package lists").detail, "reading the package lists");
        assert_eq!(of("pmstatus:dpkg-exec:0.0000:Running dpkg").percent, Some(30.0));
        let waiting = progress(&[
            "stage:fetching packages",
            "Waiting for cache lock: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 4231 (python3)...",
        ]);
        assert_eq!(waiting.detail, "waiting for process 4231 (python3)");
    }

    #[test]
    fn a_failed_or_killed_install_is_reported() {
        let head = "\nunfinished=yes\nwanted= corosync at corosync\nnow=100\nended=90\n";
        let failed = format!("{head}run=ended 100\n--- err\nE: Unable to locate package corosync\n--- log\n--- df\n");
        let killed = format!("{head}run=ended \n--- err\n");
        for (text, word) in [(&failed, "don't have corosync"), (&killed, "from outside")] {
            let State::Refused(refusal) = judge(&packages(), 0, text) else { panic!("not refused") };
            assert_eq!(refusal.kind, RefusalKind::Failed);
            assert!(refusal.what.contains(word), "{}", refusal.what);
        }
        let again = "install at, corosync (the last attempt failed: the node's package sources don't have corosync)";
        let later = failed.replace("now=100", "now=900");
        let another = failed.replace("wanted= corosync at", "wanted= corosync x");
        for other in [later, another] {
            assert_eq!(summary(judge(&packages(), 0, &other)).0, again);
        }
    }

    #[test]
    fn one_of_two_is_enough() {
        let packages = Packages {
            names: "cpio a-static|a".to_owned(),
            mirror: String::new(),
            hold: String::new(),
            planned: Vec::new(),
        };
        let text = "a install ok installed\ncpio install ok installed\n\n";
        assert_eq!(judge(&packages, 0, text), State::Satisfied);
        assert_eq!(summary(judge(&packages, 0, "cpio install ok installed\n\n")).0, "install a-static");
        let args = |text: &str| {
            let outputs = [Output { stdout: text.as_bytes().to_vec(), ..Output::default() }];
            let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
            packages.writes(At::First, &seen).expect("orders")[0].cmd.argv[6..].to_vec()
        };
        assert_eq!(args("a install ok installed\n\n"), ["cpio", "a"]);
        assert_eq!(args("\n"), ["cpio", "a-static"]);
    }

    /// Runs the real shell function against a test mirror on loopback that serves only certain paths.
    #[test]
    fn a_mirror_brings_the_security_updates_too() {
        use crate::node::{Transport as _, local::Local};
        use std::io::{BufRead as _, BufReader, Write as _};
        if !std::path::Path::new("/usr/lib/apt/apt-helper").exists() {
            return;
        }
        let lines = |mirror: &str| {
            let script = concat!(include_str!("packages/mirror.sh"), "mirror_sources \"$1\"");
            // The script would read this machine's package sources, so hide them.
            let script = script.replace("apt-get indextargets", "true").replace("/etc/os-release", "/nonexistent");
            let script = script.replace("VERSION_CODENAME= parts", "VERSION_CODENAME=bookworm parts");
            let output = Local::new().exec(&Cmd::read_sh(&script, [mirror])).expect("an output");
            output.text().lines().map(str::to_owned).collect::<Vec<_>>()
        };
        for (has, found) in [("/debian-security/dists/", "debian-security"), ("/debian/dists/", "debian"), ("/x", "")] {
            let server = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
            let address = server.local_addr().expect("an address");
            std::thread::spawn(move || {
                for stream in server.incoming().flatten() {
                    let mut request = BufReader::new(&stream);
                    let (mut line, mut header) = (String::new(), String::new());
                    let _ = request.read_line(&mut line);
                    while request.read_line(&mut header).is_ok_and(|size| size > 2) {
                        header.clear();
                    }
                    let there = line.starts_with(&format!("GET {has}"));
                    let status = if there { "200 OK" } else { "404 Not Found" };
                    let answer = format!("HTTP/1.1 {status}\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx");
                    let _ = (&stream).write_all(answer.as_bytes());
                }
            });
            let mirror = format!("http://{address}/debian");
            let mut wanted = vec![format!("deb {mirror} bookworm main")];
            if !found.is_empty() {
                wanted.push(format!("deb http://{address}/{found} bookworm-security main"));
            }
            assert_eq!(lines(&mirror), wanted);
        }
        // Complete lines are taken as they are.
        assert_eq!(lines("deb http://x bookworm main"), ["deb http://x bookworm main"]);
        assert_eq!(lines("file:/folder ./"), ["deb [trusted=yes] file:/folder ./"]);
    }

    #[test]
    fn names_are_arguments_and_the_program_is_stdin() {
        let seen = ProbeOutputs { outputs: [&[], &[]], ..ProbeOutputs::NOTHING };
        let mut packages = packages();
        packages.mirror = "file:/h ./".to_owned();
        let orders = packages.writes(At::First, &seen).expect("orders");
        assert_eq!(orders[0].cmd.argv[4..], ["file:/h ./", "corosync", "at", "corosync"]);
        assert_eq!(orders[0].cmd.stdin, RUN.as_bytes());
        packages.names = "at --purge".to_owned();
        assert!(matches!(judge(&packages, 0, "\n"), State::Refused(_)));
    }
}
