//! The simulated pair for drills: its nodes' replies, and how it reacts to faults.

use std::cell::RefCell;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hapair::answers::Answers;
use hapair::answers::lab::EMULATED_CLOCK_RATE;
use hapair::answers::load::{Secrets, text};
use hapair::drill::capabilities::Capabilities;
use hapair::drill::injector::{FaultInjector, NoInjector, Plug};
use hapair::drill::mirror::Mirror;
use hapair::drill::run::Drill;
use hapair::drill::watch::Watch;
use hapair::node::scripted::{Scripted, fails, succeeds};
use hapair::node::{Cmd, Effect, Node, Output, Pair, TransportError};
use hapair::run::cancel::Cancel;
use hapair::run::event::Event;
use hapair::run::setup::{GlobalOptions, Setup};

/// The id of the counter's n-th start.
fn id(start: usize) -> String {
    format!("{start:08}-0000-0000-0000-000000000000")
}

/// Generation identifiers of two sides that have both written on their own.
const APART: [&str; 2] = [
    "AAAAAAAAAAAAAAA0:1111111111111110:0000000000000000:0000000000000000",
    "BBBBBBBBBBBBBBB0:1111111111111110:0000000000000000:0000000000000000",
];

/// An acknowledged write.
struct Ack {
    number: u64,
    node: usize,
    /// Which start of the counter wrote it.
    start: usize,
    seconds: f64,
}

/// The state of the simulated pair.
#[derive(Default)]
pub struct Model {
    began: Option<Instant>,
    /// Simulated seconds per real second.
    clock_rate: f64,
    pub counter: bool,
    pub standby: Option<usize>,
    pub banned: Option<usize>,
    pub host: usize,
    /// The node on which the VM is banned, and the node on which it runs.
    pub vm_banned: Option<usize>,
    pub vm_host: usize,
    /// Whether the cluster live-migrates the VM.
    pub live: bool,
    /// For each node, the operation that brought the VM up and when, as in the cluster's history.
    vm_history: [Option<(&'static str, u32)>; 2],
    /// Starts and moves of the VM so far.
    pub vm_starts: u32,
    /// When the VM was killed.
    vm_dead: Option<f64>,
    acks: Vec<Ack>,
    /// The cluster remembers a fencing that failed.
    pub unfenced: bool,
    /// A fencing device is down until its failure is cleared.
    pub device_down: bool,
    /// DRBD's handler has left its constraint.
    pub forbidden: bool,
    /// How many more queries report that a killed run's write command is still running.
    pub at_work: u32,
    /// The nodes have the record of an install, so the keys in the state folder count as theirs.
    pub has_record: bool,
    /// The numbers of the writes that the disk has lost.
    pub swallowed: Vec<u64>,
    /// How often each node has booted, and until when each node is unreachable.
    boots: [u32; 2],
    pub gone: [f64; 2],
    /// All links between the nodes are down.
    cut: bool,
    /// Whether both nodes write while the links are down, and until when their data differs.
    pub writes_apart: bool,
    apart: f64,
    /// A short name for each write command that the nodes received.
    pub written: Vec<String>,
}

impl Model {
    fn time(&self) -> f64 {
        self.began.map_or(0.0, |began| began.elapsed().as_secs_f64() * self.clock_rate)
    }

    fn vm_up(&mut self, node: usize, task: &'static str) {
        self.vm_starts += 1;
        self.vm_host = node;
        self.vm_history[node] = Some((task, self.vm_starts));
    }

    /// Advances the simulation: the service moves to an allowed node, and the counter catches up.
    fn advance(&mut self) {
        if let Some(away) = self.standby.or(self.banned)
            && away == self.host
        {
            self.host = 1 - away;
        }
        if self.vm_banned == Some(self.vm_host) {
            let task = if self.live { "migrate_from" } else { "start" };
            self.vm_up(1 - self.vm_host, task);
        }
        let time = self.time();
        // After a while the cluster notices the dead VM and restarts it.
        if self.vm_dead.is_some_and(|at| time - at > 4.0) {
            self.vm_dead = None;
            self.vm_up(self.vm_host, "start");
        }
        if self.counter {
            let due = (time * 10.0).floor();
            let last = self.acks.last().map_or(due - 1.0, |ack| (ack.seconds * 10.0).round());
            let mut tick = last + 1.0;
            while tick <= due {
                let start = self.acks.last().map_or(0, |last| last.start + usize::from(last.node != self.host));
                self.acks.push(Ack { number: self.acks.len() as u64, node: self.host, start, seconds: tick / 10.0 });
                tick += 1.0;
            }
        }
    }

    /// Cuts all links between the nodes. The node `slower` loses the fencing race.
    fn cut(&mut self, slower: usize) {
        self.cut = true;
        self.end(slower);
    }

    fn whole(&mut self) {
        if std::mem::take(&mut self.cut) && self.writes_apart {
            self.apart = self.time() + 5.0;
        }
    }

    /// A node crashes, is fenced and reboots. Its resources fail over to the other node.
    fn end(&mut self, node: usize) {
        self.boots[node] += 1;
        self.gone[node] = self.time() + 6.0;
        self.host = 1 - node;
        if self.vm_host == node {
            self.vm_up(1 - node, "start");
        }
    }

    fn crm_mon(&self) -> String {
        let node = |node: usize| {
            let gone = self.gone[node] > self.time();
            let standby = self.standby == Some(node);
            format!("<node name=\"node{}\" online=\"{}\" unclean=\"{gone}\" standby=\"{standby}\"/>", node + 1, !gone)
        };
        let resource = |id: &str, agent: &str, node: usize| {
            format!(
                "<resource id=\"{id}\" resource_agent=\"{agent}\" role=\"Started\" managed=\"true\" failed=\"false\" \
                 blocked=\"false\"><node name=\"node{}\"/></resource>",
                node + 1
            )
        };
        let history: String = (0..2)
            .filter_map(|node| {
                let (task, when) = self.vm_history[node]?;
                Some(format!(
                    "<node name=\"node{}\"><resource_history id=\"vm01\"><operation_history task=\"{task}\" rc=\"0\" \
                     rc_text=\"ok\" last-rc-change=\"{when}\"/></resource_history></node>",
                    node + 1
                ))
            })
            .collect();
        let fencings = if self.unfenced {
            "<fence_history><fence_event target=\"node2\" action=\"reboot\" status=\"failed\"/></fence_history>"
        } else {
            ""
        };
        let bans = if self.forbidden {
            "<bans><ban id=\"drbd-fence-by-handler-r0-drbd-r0-clone\" resource=\"drbd-r0-clone\" node=\"node2\" \
             weight=\"-1000000\"/></bans>"
        } else {
            ""
        };
        let failures = if self.device_down {
            "<failures><failure node=\"node1\" op_key=\"fence-node2_start_0\" exitstatus=\"error\" task=\"start\"/></failures>"
        } else {
            ""
        };
        let counter =
            if self.counter { resource("hapair-drill", "ocf:hapair:StandIn", self.host) } else { String::new() };
        let device = if self.device_down {
            "<resource id=\"fence-node2\" resource_agent=\"stonith:fence_ipmilan\" role=\"Stopped\" managed=\"true\" \
             failed=\"false\" blocked=\"false\"/>"
                .to_owned()
        } else {
            resource("fence-node2", "stonith:fence_ipmilan", 0)
        };
        format!(
            "<pacemaker-result><summary><current_dc present=\"true\" name=\"node1\" with_quorum=\"true\"/>\
             <cluster_options stonith-enabled=\"true\" maintenance-mode=\"false\"/></summary><nodes>{}{}</nodes>\
             <resources>{counter}{}{}{device}</resources><node_history>{history}</node_history>{failures}{fencings}{bans}\
             </pacemaker-result>",
            node(0),
            node(1),
            resource("vm01", "ocf:heartbeat:Xen", self.vm_host),
            resource("fence-node1", "stonith:fence_ipmilan", 1),
        )
    }

    fn drbd(&self, node: usize) -> String {
        let version = "version: 8.4.11 (api:1/proto:86-101)\n";
        if self.cut || self.apart > self.time() {
            let gi = if self.writes_apart { APART[node] } else { APART[0] };
            return format!(
                "{version} 0: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n    oos:0\n=== gi\n{gi}:1:1:0:0:0:0:0\n"
            );
        }
        format!("{version} 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n    oos:0\n")
    }

    fn answer(&mut self, node: usize, cmd: &Cmd) -> Result<Output, TransportError> {
        self.advance();
        if self.gone[node] > self.time() {
            return Err(TransportError::Unreachable("it is off".to_owned()));
        }
        let words: Vec<&str> = cmd.argv.iter().map(String::as_str).collect();
        let script = words.get(2).copied().unwrap_or_default();
        if cmd.effect == Effect::Write {
            self.written.push(format!("node{}: {}", node + 1, short(cmd)));
        }
        Ok(match words.as_slice() {
            ["sh", _, _, _, id, _, from, _] if script.ends_with("apply \"$@\"") => {
                let ban = if *id == "vm01" { &mut self.vm_banned } else { &mut self.banned };
                *ban = Some(usize::from(*from == "node2"));
                self.advance();
                (self.banned, self.vm_banned) = (None, None);
                succeeds("")
            }
            ["sh", _, _, _, id, to, _, _] if script.ends_with("check \"$@\"") => {
                let host = if *id == "vm01" { self.vm_host } else { self.host };
                if *to == format!("node{}", host + 1) { succeeds("") } else { fails(1, "") }
            }
            ["sh", ..] if script.ends_with("progress \"$@\"") => succeeds(""),
            ["crm_mon", ..] => succeeds(self.crm_mon()),
            ["sh", ..] if script.contains("crm_simulate") => {
                succeeds(format!("Revised Cluster Status:\n * vm01 (ocf:heartbeat:Xen): Started node{}\n", node + 1))
            }
            ["uname", ..] => succeeds(format!("node{} 6.1.0-56-amd64 x86_64\n", node + 1)),
            ["cat", "/proc/mounts"] => succeeds("/dev/drbd0 /drbd0 ocfs2 rw,noatime 0 0\n"),
            ["cat", "/proc/loadavg"] => succeeds("0.1 0.1 0.1 1/99 1\n"),
            ["cat", path] if path.ends_with("boot_id") => succeeds(format!("boot-{}-of-{node}\n", self.boots[node])),
            ["crm_standby", "-v", ..] => {
                self.standby = Some(node);
                succeeds("")
            }
            ["crm_resource", "--cleanup"] => {
                self.device_down = false;
                succeeds("")
            }
            ["stonith_admin", "--cleanup", "--history", "node2"] => {
                self.unfenced = false;
                succeeds("")
            }
            ["sh", ..] if script.contains("cibadmin -D --xpath \"//rsc_location[@id='drbd-fence-by-handler-") => {
                self.forbidden = false;
                succeeds("")
            }
            ["cibadmin", "-M", ..] => {
                self.counter = true;
                succeeds("")
            }
            ["perl", ..] => {
                let mine = self.acks.iter().filter(|ack| ack.node == node && self.counter);
                succeeds(
                    mine.map(|ack| format!("ack {} boot_id {} at {}\n", ack.number, id(ack.start), ack.seconds))
                        .collect::<String>(),
                )
            }
            ["sh", ..] if script.contains("sysrq-trigger") => {
                self.end(node);
                succeeds("")
            }
            ["sh", ..] if script.contains("# link.sh") => {
                self.cut(node);
                succeeds("")
            }
            ["sh", ..] if script.contains("unlink.sh") => {
                self.whole();
                succeeds("")
            }
            ["sh", ..] if script.contains("xl destroy") => {
                self.vm_dead = Some(self.time());
                succeeds("")
            }
            ["sh", ..] if script.contains("//primitive[@id") => fails(1, ""),
            ["sh", ..] if script.contains("remove.sh") => {
                self.counter = false;
                succeeds("")
            }
            ["sh", ..] if script.contains("mend.sh") => {
                if self.standby == Some(node) {
                    self.standby = None;
                    return Ok(succeeds(format!("node{} is out of standby again\n", node + 1)));
                }
                succeeds("")
            }
            ["sh", ..] if script.contains("cli-ban-") => {
                (self.banned, self.vm_banned) = (None, None);
                succeeds("")
            }
            ["sh", ..] if script.contains("A node's record") => {
                let busy = self.at_work > 0;
                self.at_work = self.at_work.saturating_sub(1);
                let record = format!(
                    "record hapair-record=1\nrecord cluster=xencluster\nrecord install=played\nrecord node=node{}\n",
                    node + 1
                );
                succeeds(
                    [if self.has_record { record.as_str() } else { "" }, if busy { "order 4711\n" } else { "" }]
                        .concat(),
                )
            }
            ["sh", ..] if script.contains("exec awk") => succeeds(self.on_disk()),
            ["sh", ..] if script.contains("/proc/drbd") => succeeds(self.drbd(node)),
            ["sh", ..] if cmd.effect == Effect::Read => succeeds("none\n"),
            _ => succeeds(""),
        })
    }

    fn on_disk(&self) -> String {
        let kept = self.acks.iter().filter(|ack| !self.swallowed.contains(&ack.number));
        let lines: String = kept.map(|ack| format!("{0} {0} {1}\n", ack.number, id(ack.start))).collect();
        lines + "torn 0\n"
    }
}

/// A short name for a write command.
fn short(cmd: &Cmd) -> String {
    let text = cmd.argv.join(" ");
    for (part, name) in [
        ("unlink.sh NODE", "unlink"),
        ("# link.sh", "cut"),
        ("mend.sh", "mend"),
        ("stonith_admin --cleanup", "forget"),
        ("cibadmin -D --xpath", "lift"),
        ("cli-ban-", "unban"),
        ("systemctl stop \"$1.timer\"", "timer"),
        ("remove.sh", "remove the counter"),
        ("chmod 755", "agent"),
        ("crm_standby -v on", "standby"),
        ("cibadmin -M", "start the counter"),
        ("xl destroy", "kill the VM"),
        ("= StandIn", "kill the counter"),
        ("pidof \"$1\"", "kill a daemon"),
    ] {
        if text.contains(part) {
            return name.to_owned();
        }
    }
    "other".to_owned()
}

/// A simulated pair to run a drill on.
pub struct Fixture {
    pub model: Arc<Mutex<Model>>,
    pub setup: Setup,
    pub pair: Pair,
    pub events: Mutex<Vec<Event>>,
    pub cancel: Cancel,
    pub capabilities: Capabilities,
    /// What the fault injector did; `None` if there is no injector.
    pub pulled: Option<Pulled>,
    _folder: tempfile::TempDir,
}

/// Each plug that was pulled (`false`) or reconnected (`true`), in order.
pub type Pulled = Arc<Mutex<Vec<(Plug, bool)>>>;

/// A fault injector that pulls the cables of the first simulated machine.
struct CablePuller {
    pulled: Pulled,
    model: Arc<Mutex<Model>>,
}

impl FaultInjector for CablePuller {
    fn can_unplug(&self) -> bool {
        true
    }

    fn set(&mut self, plug: Plug, up: bool) -> anyhow::Result<()> {
        self.pulled.lock().unwrap().push((plug, up));
        let mut model = self.model.lock().unwrap();
        match (plug, up) {
            (Plug::Links, false) => model.cut(0),
            (Plug::Links, true) => model.whole(),
            (Plug::Bmcs, _) => {}
        }
        Ok(())
    }
}

impl Fixture {
    /// The tutorial's pair, healthy.
    pub fn new() -> Self {
        Self::with(|_| ())
    }

    /// Like [`Self::new`], with modified answers.
    pub fn with(change: impl FnOnce(&mut Answers)) -> Self {
        let file = include_str!("../../examples/tutorial.yaml");
        let here = Path::new("pair.yaml");
        let mut answers = text(file, here, here, &|_| None, Secrets::Leave).unwrap().answers;
        "debian-12".clone_into(&mut answers.platform);
        change(&mut answers);
        let folder = tempfile::tempdir().unwrap();
        let global_options = GlobalOptions { state_dir: Some(folder.path().into()), ..GlobalOptions::default() };
        let setup = Setup::new(answers, global_options).unwrap();
        std::fs::create_dir_all(&setup.state).unwrap();
        let clock_rate = if setup.answers.emulated() { EMULATED_CLOCK_RATE } else { 1.0 };
        let mut model = Model { began: Some(Instant::now()), clock_rate, ..Model::default() };
        model.vm_up(1, "start");
        let model = Arc::new(Mutex::new(model));
        let node = |number: usize| {
            let model = Arc::clone(&model);
            let answer = move |cmd: &Cmd| -> Result<Output, TransportError> {
                let output = model.lock().unwrap().answer(number, cmd);
                // The disk's content is reported a while after it was read, and the counter keeps running meanwhile.
                if cmd.argv.get(2).is_some_and(|script| script.contains("exec awk")) {
                    std::thread::sleep(Duration::from_millis(1200));
                }
                output
            };
            Node { name: format!("node{}", number + 1), transport: Arc::new(Scripted::new(answer)) }
        };
        let pair = Pair([node(0), node(1)]);
        let capabilities = Capabilities {
            fencing: Ok(()),
            fencing_apart: Err("over the links".to_owned()),
            bmcs: Vec::new(),
            second_link: true,
            live: false,
            mirrored: false,
        };
        Self {
            model,
            setup,
            pair,
            events: Mutex::default(),
            cancel: Cancel::default(),
            capabilities,
            pulled: None,
            _folder: folder,
        }
    }

    pub fn drill<T>(&self, work: impl FnOnce(&mut Drill<'_>) -> T) -> T {
        let (platform, _) = self.setup.offline().unwrap();
        let watch = Watch::new(&self.setup.answers, &self.pair);
        let emit = |event: &Event| {
            self.events.lock().unwrap().push(event.clone());
            Ok(())
        };
        let nobody = RefCell::new(NoInjector);
        let mine =
            self.pulled.clone().map(|pulled| RefCell::new(CablePuller { pulled, model: Arc::clone(&self.model) }));
        let hand: &RefCell<dyn FaultInjector> = match &mine {
            Some(mine) => mine,
            None => &nobody,
        };
        let mut drill = Drill {
            setup: &self.setup,
            platform: &platform,
            pair: &self.pair,
            capabilities: self.capabilities.clone(),
            mirrors: vec![Mirror::shared(&self.setup.answers)],
            counter: None,
            cancel: &self.cancel,
            watch: &watch,
            emit: &emit,
            hand,
        };
        watch.during(|| work(&mut drill))
    }

    /// The write commands that the nodes received, except those without a short name.
    pub fn written(&self) -> Vec<String> {
        let written = self.model.lock().unwrap().written.clone();
        written.into_iter().filter(|line| !line.ends_with("other")).collect()
    }
}
