//! The audit log on each node: who ran which command with what result, and who used the web page. docs/node-record.md
//! describes the format.
//!
//! Nobody can evict an entry by generating more entries. The log uses separate files, because outsiders can force
//! systemd's journal to rotate. Entries expire only by age, and the log is read by time range, never by line count.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Result;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{failure, lock};
use crate::node::process::Process;
use crate::node::{Cmd, Node, Output, quote};

/// Environment variable with the id of a run that another process (the web page, or hapair on the peer) has started.
pub const RUN_ID: &str = "HAPAIR_RUN_ID";

/// The file on each node that says where the log ends, and so changes with every entry.
pub const LATEST: &str = "/run/hapair-audit-end";

const APPEND: &str = include_str!("audit/append.sh");
const READ: &str = include_str!("audit/read.sh");
const FORMAT: u32 = 1;
/// The log must not hold up an emergency shutdown for long.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Options that only select the pair or the output format, and don't affect what a run does. Each takes a value.
const NOT_RECORDED: [&str; 6] = ["--answers", "--format", "--host", "--identity", "--ssh-config", "--state-dir"];
/// Maximum recorded length of an argument, in characters.
const LONGEST_ARGUMENT: usize = 500;

/// One line of the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Entry {
    /// The start or the end of a run.
    Run(Run),
    /// An event on this node's web page.
    Web {
        user: String,
        topic: Topic,
        /// A complete sentence that describes the event.
        text: String,
    },
}

/// The kinds of events on the web page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topic {
    /// A login or a logout.
    Login,
    /// A login that was refused.
    FailedLogin,
    /// Any other request that was refused.
    Refusal,
    /// A console was opened.
    Console,
    /// A file was uploaded, deleted, or downloaded from a backup.
    Upload,
    /// A user, a password, an authenticator or a token was changed.
    Account,
}

/// One command as the user entered it, however many stages it has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// All entries of one run have the same id, on both nodes.
    pub id: String,
    /// The machine on which hapair runs.
    pub host: String,
    /// See [`lock::author`].
    pub author: String,
    /// The command line, without secrets.
    pub command: String,
    /// `None` in the entry that records the start of the run.
    pub exit_code: Option<u8>,
}

impl Run {
    /// Creates a run on this machine. `arguments` are the words after `hapair`. Fails if the system provides no random
    /// bytes.
    pub fn new(arguments: &[String], author: String) -> Result<Self> {
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        Ok(Self { id: crate::random::hex::<8>()?, host, author, command: command_line(arguments), exit_code: None })
    }
}

impl Entry {
    fn append_command(&self) -> Cmd {
        let json = serde_json::to_vec(self).unwrap_or_default();
        Cmd::write_sh(APPEND, [""; 0]).stdin(json).timeout(TIMEOUT)
    }

    /// Adds the entry to the log of the node that this process runs on.
    pub fn write_here(&self) {
        let order = self.append_command();
        Process::new(order.argv).output_with(&order.stdin);
    }

    /// Ignores a node that can't store the entry, because the run may be the one that repairs that node.
    fn write_to<'a>(&self, nodes: impl Iterator<Item = &'a Node>) {
        let order = &self.append_command();
        std::thread::scope(|scope| {
            for node in nodes {
                scope.spawn(move || node.exec(order));
            }
        });
    }
}

/// The run that this process is executing, and the nodes that have recorded its start.
struct Current {
    run: Run,
    nodes: BTreeMap<String, Node>,
}

fn current() -> MutexGuard<'static, Option<Current>> {
    static CURRENT: Mutex<Option<Current>> = Mutex::new(None);
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Executes `work` as one run with these arguments, and records the exit code on the nodes that were passed to
/// [`begin_changes`]. A run that ends before its first change writes nothing.
pub fn during(arguments: &[impl AsRef<str>], work: impl FnOnce() -> Result<u8>) -> Result<u8> {
    let arguments: Vec<String> = arguments.iter().map(|word| word.as_ref().to_owned()).collect();
    let run = Run::new(&arguments, lock::author())?;
    let run = Run { id: std::env::var(RUN_ID).unwrap_or(run.id), ..run };
    let outer = current().replace(Current { run, nodes: BTreeMap::new() });
    let result = work();
    let ended = std::mem::replace(&mut *current(), outer);
    if let Some(Current { run, nodes }) = ended {
        let exit_code = Some(result.as_ref().map_or_else(failure::exit_code, |code| *code));
        // After a failure, the user must not have to wait for an unreachable node.
        Entry::Run(Run { exit_code, ..run }).write_to(nodes.values().filter(|node| node.transport.is_connected()));
    }
    result
}

/// Records the start of the current run on each given node that has not recorded it yet. Call this before the first
/// change, so that a run that is killed leaves a trace.
pub fn begin_changes<'a>(nodes: impl IntoIterator<Item = &'a Node>) {
    if let Some(Current { run, nodes: told }) = &mut *current() {
        // A later stage has newer connections, which replace the earlier ones.
        let is_new = |node: &&Node| told.insert(node.name.clone(), (*node).clone()).is_none();
        Entry::Run(run.clone()).write_to(nodes.into_iter().filter(is_new));
    }
}

/// The id of the current run, for a process that continues it.
pub fn current_id() -> String {
    current().as_ref().map(|current| current.run.id.clone()).unwrap_or_default()
}

/// The read command whose output [`parse`] takes. Returns all entries since the start of the day that contains `time`.
pub fn read_since(time: Timestamp) -> Cmd {
    Cmd::read_sh(READ, [time.strftime("%Y%m%d").to_string()])
}

/// Returns the entries with their timestamps, in microseconds by the node's clock. Skips incomplete lines and lines in
/// a newer format.
pub fn parse(output: &Output) -> Vec<(i64, Entry)> {
    #[derive(Deserialize)]
    struct Line {
        format: u32,
        time: i64,
        entry: Entry,
    }
    let text = output.text();
    let lines = text.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok());
    lines.filter(|line| line.format == FORMAT).map(|line| (line.time, line.entry)).collect()
}

/// The command line without secrets, since every viewer can read the log. A URL loses its login and its query string,
/// which may be a signature. A password is recorded only if it is a reference to a file or a variable.
fn command_line(arguments: &[String]) -> String {
    let (mut words, mut rest) = (Vec::new(), arguments.iter());
    while let Some(word) = rest.next() {
        let (option, joined) = word.split_once('=').map_or((&word[..], None), |(option, value)| (option, Some(value)));
        let mut value = || joined.or_else(|| rest.next().map(String::as_str)).unwrap_or_default();
        if NOT_RECORDED.contains(&option) {
            value();
        } else if option == "--bmc-password" {
            let reference = Some(value()).filter(|it| it.starts_with("file:") || it.starts_with("env:"));
            words.extend([option, reference.unwrap_or("...")].map(str::to_owned));
        } else {
            words.push(without_credentials(word));
        }
    }
    for word in words.iter_mut().filter(|word| word.chars().count() > LONGEST_ARGUMENT) {
        *word = format!("{word:.LONGEST_ARGUMENT$}...");
    }
    // `install` is the default command.
    format!("hapair {}", if words.is_empty() { "install".to_owned() } else { quote::line(&words) })
}

fn without_credentials(word: &str) -> String {
    let Some((scheme, rest)) = word.split_once("://") else { return word.to_owned() };
    let query = rest.find(['?', '#']).unwrap_or(rest.len());
    // A password may contain `?`, `#` or `@`, so drop everything that could be part of a password.
    let host = rest.rfind('@').map_or(0, |at| at + 1);
    format!("{scheme}://{}", rest.get(host..query).unwrap_or("..."))
}

#[test]
fn a_command_line_keeps_its_arguments_and_loses_its_secrets() {
    for (typed, recorded) in [
        ("vm stop web --force --answers /srv/a.yaml --format json", "vm stop web --force"),
        ("--state-dir=/tmp/s vm snapshot web one --remove", "vm snapshot web one --remove"),
        ("--answers a.yaml", "install"),
        ("user change bob --password --role viewer", "user change bob --password --role viewer"),
        ("vm add a --from https://h/a.img?sig=SECRET --disk 9G", "vm add a --from https://h/a.img --disk 9G"),
        ("vm add a --iso https://me:SECRET@h/a.iso#SECRET", "vm add a --iso https://h/a.iso"),
        ("vm add a --iso https://me:SECRET?/x@h/a.iso", "vm add a --iso https://..."),
        ("node replace b --bmc-password SECRET", "node replace b --bmc-password ..."),
        ("node replace b --bmc-password=env:BMC", "node replace b --bmc-password env:BMC"),
    ] {
        let arguments: Vec<String> = typed.split(' ').map(str::to_owned).collect();
        assert_eq!(command_line(&arguments), format!("hapair {recorded}"));
    }
    assert!(!command_line(&["--from=https://h/a?sig=SECRET".to_owned()]).contains("SECRET"));
}
