//! The simulated pair, for a hapair that runs outside the simulator's namespaces, where a browser can reach it.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use hapair::pair::metrics::history::{History, SPANS};
use hapair::pair::metrics::{Pool, Sample, Usage};

use super::server::Server;
use crate::simulator;
use crate::sshd::until;

/// Each VM with its node.
const FEW: [(&str, &str); 3] = [("web", "node1"), ("db", "node2"), ("archive", "node1")];
/// Waits for the VMs, slows the clock down, prints the pair's folder, and keeps the pair running until stdin is closed.
const KEEP: &str = r#". tests/lab/lib.sh; sleep 50; within 600 "a healthy pair" is_healthy; switch "pause-ms 100"; echo "${SIMULATOR%/*}"; cat"#;

pub(crate) struct Cluster {
    simulator: Child,
    folder: PathBuf,
    vms: Vec<(String, String)>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let status = self.simulator.wait().unwrap();
        assert!(status.success() || std::thread::panicking(), "the simulated pair has failed");
    }
}

impl Cluster {
    pub(crate) fn new() -> Self {
        Self::with_vms(FEW.len())
    }

    pub(super) fn with_vms(count: usize) -> Self {
        let more = (1..).map(|number| (format!("app{number:02}"), format!("node{}", number % 2 + 1)));
        let vms: Vec<_> =
            FEW.map(|(vm, node)| (vm.to_owned(), node.to_owned())).into_iter().chain(more).take(count).collect();
        let listed: Vec<_> = vms
            .iter()
            .map(|(vm, node)| format!("{{ name: {vm}, memory: 2G, disk: 20G, image: demo, prefer: {node} }}"))
            .collect();
        let answers = tempfile::NamedTempFile::new().unwrap();
        let text = simulator::ANSWERS
            .replace("xencluster", "office")
            .replace("vms:", &format!("vms: [{}]", listed.join(",\n  ")));
        fs::write(&answers, text).unwrap();
        let mut command = simulator::command(answers.path());
        let mut simulator =
            command.args(["sh", "-c", KEEP]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let folder =
            BufReader::new(simulator.stdout.take().unwrap()).lines().next().expect("the simulated pair starts");
        Self { simulator, folder: folder.unwrap().into(), vms }
    }

    /// Where the answers and the state folder are.
    pub(super) fn place(&self) -> PathBuf {
        self.folder.join("desk")
    }

    /// Prepares a hapair command with these arguments and the pair's answers.
    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(simulator::hapair());
        command
            .args(words)
            .arg("--answers")
            .arg(self.place().join("answers.yaml"))
            .arg("--state-dir")
            .arg(self.place().join("state"));
        command.env("PATH", format!("{}/bin:{}", self.folder.display(), std::env::var("PATH").unwrap()));
        command.env("SIMULATOR", self.folder.join("shared")).env("XDG_RUNTIME_DIR", &self.folder).env("NO_COLOR", "1");
        command
    }

    pub(super) fn hapair(&self, words: &[&str]) -> (i32, String) {
        crate::pair::run(self.command(words))
    }

    pub(super) fn ssh(&self, node: usize, script: &str) -> duct::Expression {
        duct::cmd!(self.folder.join("bin/ssh"), format!("198.18.77.{node}"), script)
            .env("SIMULATOR", self.folder.join("shared"))
    }

    pub(super) fn on(&self, node: usize, script: &str) -> String {
        self.ssh(node, script).stdin_null().read().unwrap()
    }

    /// docs/simulated-pair.md lists the requests.
    pub(super) fn switch(&self, request: &str) -> String {
        let mut stream = UnixStream::connect(self.folder.join("shared/switches")).unwrap();
        writeln!(stream, "{request}").unwrap();
        std::io::read_to_string(stream).unwrap()
    }

    pub(super) fn edit_answers(&self, old: &str, new: &str) {
        let file = self.place().join("answers.yaml");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
    }

    /// Starts `hapair web`, and waits for its first query of the nodes.
    pub(super) fn serve(&self, options: &[&str]) -> Server {
        let server = Server::start(self.command(&[&["web"], options].concat()));
        until("the nodes have been asked", || !server.get("").text.contains("Asking the nodes"));
        server
    }

    /// How often the nodes have called a program with these words.
    pub(super) fn calls(&self, words: &str) -> usize {
        self.switch(&format!("count {words}")).trim().parse().unwrap()
    }

    /// Makes every VM start fail with this reason, and has the cluster try to start `web`.
    pub(super) fn fail_web(&self, reason: &str) {
        self.switch(&format!("fail virsh create: {reason}"));
        // Disable the failure timeout, so that the failure does not expire during a slow test.
        self.on(
            1,
            "crm_resource -r web -m -p failure-timeout -v 0
            for role in Stopped Started; do crm_resource -r web -m -p target-role -v $role; crm_resource --wait; done",
        );
    }

    /// A month of samples in which each VM is busier than the one before it, and the pools grow.
    pub(super) fn add_samples(&self) {
        // Slow the clock down, because a sample is only valid for a few minutes of the nodes' time.
        self.switch("pause-ms 500");
        let now = jiff::Timestamp::now().as_second();
        let usage = |index: u32, time: i64| {
            let load =
                (f64::from(index % 12 + 1) + 0.4 * f64::from(i32::try_from(time / 60 % 97).unwrap()).sin()) / 14.0;
            Usage {
                cpu: load,
                memory: 1.5e9 + 2e8 * load,
                read: 2e6 * load,
                written: 9e5,
                received: 4e5 * load,
                sent: 3e4,
            }
        };
        for number in [1, 2] {
            let root = tempfile::tempdir().unwrap();
            let histories = root.path().join("var/lib/hapair/metrics");
            let own = || (0..).zip(&self.vms).filter(|(_, (_, node))| *node == format!("node{number}"));
            let pool = Pool { used: 820 << 30, size: 2000 << 30, full_in_days: Some(140) };
            let vms = own().map(|(index, (vm, _))| (vm.clone(), usage(index, now))).collect();
            let sample = Sample {
                time: self.on(number, "date +%s").trim().parse().unwrap(),
                node: Some(usage(3, now)),
                vms,
                pools: [("main".to_owned(), pool)].into(),
            };
            self.on(
                number,
                &format!(
                    "mkdir -p /run/hapair; echo '{}' >/run/hapair/metrics",
                    serde_json::to_string(&sample).unwrap()
                ),
            );
            for (index, name) in
                own().take(4).map(|(index, (vm, _))| (index, format!("vm-{vm}"))).chain([(3, "node".into())])
            {
                let times = SPANS.iter().rev().flat_map(|span| {
                    (0..)
                        .take(span.slots)
                        .map(|back: i64| now - back * span.seconds)
                        .collect::<Vec<_>>()
                        .into_iter()
                        .rev()
                });
                for time in times {
                    History::add(&histories.join(&name), time, usage(index, time).values()).unwrap();
                }
            }
            let archive = duct::cmd!("tar", "-C", root.path(), "-c", "var");
            archive.pipe(self.ssh(number, "tar -C / --no-same-owner -x")).run().unwrap();
        }
    }

    /// node2 loses power together with its BMC, and node1 notices.
    pub(crate) fn lose_node2(&self) {
        self.switch("unplug 2");
        self.on(1, "until crm_mon -1 | grep -q UNCLEAN; do sleep 5; done");
    }
}
