//! Runs cases and seeded histories on the simulated pair; see docs/simulated-pair.md. Each runs as another instance of
//! this test program, with its own pair.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::{LazyLock, Mutex};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use tempfile::NamedTempFile;

use crate::{case, simulator, variable};

/// The guests, with the settings that `tests/lab/run` gives them.
const VMS: [&str; 4] = [
    "disk: 32M, image: demo, prefer: node1",
    "disks: [{ size: 32M, image: demo }, { size: 32M }], prefer: node2",
    "disk: 32M, image: demo, prefer: node1, priority: 5",
    "disk: 32M, image: demo, prefer: node2, after: [vm02]",
];
/// Operation scripts whose write commands never run on this pair: one is for Xen, and the others check conditions that
/// are already met here.
const NOT_NEEDED: [&str; 5] = ["allow_migrate.sh", "kernel.sh", "may_go_down.sh", "pin_names.sh", "tunnel_off.sh"];
/// A node runs these scripts locally in the cases `ups-*`. [`SENT_COMMANDS`] records only what goes over SSH.
const RUN_LOCALLY: [&str; 2] = ["ups_hold.sh", "ups_leave.sh"];
const CASE: &str = "case::the_log_is_as_expected";
const HISTORY: &str = "no_event_breaks_a_rule";

/// The file to which the simulator appends each command that hapair sends to a node during a case.
static SENT_COMMANDS: LazyLock<NamedTempFile> =
    LazyLock::new(|| NamedTempFile::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap());

/// One test beside one pair. `GUESTS` and `WITNESS` among the variables choose the pair.
struct Job {
    test: &'static str,
    variables: BTreeMap<String, String>,
    /// A script that injects a fault into the nodes' files, and the message with which the test must then fail.
    fault: Option<[&'static str; 2]>,
}

impl Job {
    /// `variables` are words such as `GUESTS=2`.
    fn new(test: &'static str, variables: &str) -> Self {
        let pairs = variables.split_whitespace().filter_map(|word| word.split_once('='));
        Self { test, fault: None, variables: pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect() }
    }

    fn answers(&self) -> Result<String> {
        let mut text = simulator::ANSWERS.to_owned();
        if self.variables.get("WITNESS").is_some_and(|method| !method.is_empty()) {
            text = text
                .replace("  method: ipmi", "  method: levels\n  levels:\n    - method: ipmi")
                .replace("\n  node", "\n      node");
            text =
                text.replace("vms:", "    - method: watchdog\nwitness: { ssh: root@198.18.77.3 }\ntiming: fast\nvms:");
        }
        let guests = self.variables.get("GUESTS").map_or(Ok(1), |count| count.parse());
        for (number, vm) in
            (1..).zip(guests.ok().and_then(|count| VMS.get(..count)).context("GUESTS is a number up to 4")?)
        {
            let mac = hapair::lab::recorder::mac(number);
            text += &format!("  - {{ name: vm0{number}, memory: 128M, {vm}, bridge: br0, mac: '{mac}' }}\n");
        }
        Ok(text)
    }

    /// Runs the job, and reports on standard error, bypassing the test harness. Returns whether the job passed.
    fn run(&self) -> Result<bool> {
        let mut answers = NamedTempFile::new()?;
        answers.write_all(self.answers()?.as_bytes())?;
        let (mut command, began) = (simulator::command(answers.path()), Instant::now());
        command.arg(std::env::current_exe()?).args(["--ignored", "--nocapture", "--exact", self.test]);
        command.envs([("LAYOUT", "drbd-per-vm"), ("GUESTS", "1"), ("WITNESS", ""), ("KILL", "")]).envs(&self.variables);
        command.envs((self.test == CASE).then(|| ("ORDERS", SENT_COMMANDS.path())));
        let output = command.envs(self.fault.map(|[script, _]| ("PUT_BACK", script))).output()?;
        let said = String::from_utf8_lossy(&output.stderr);
        let result = said.lines().rfind(|line| self.fault.is_none_or(|[_, complaint]| line.contains(complaint)));
        let has_passed = result.is_some() && output.status.success() == self.fault.is_none();
        let title: Vec<String> = self.variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let shown = if has_passed && given("TRACE").is_none() {
            result.unwrap_or_default().trim().to_owned()
        } else {
            format!("\n{said}")
        };
        let verdict = if has_passed { "passed" } else { "FAILED" };
        writeln!(
            std::io::stderr().lock(),
            "{verdict} {:5.1} s  {}: {}",
            began.elapsed().as_secs_f64(),
            title.join(" "),
            shown.trim_end()
        )?;
        Ok(has_passed)
    }
}

fn given(name: &str) -> Option<String> {
    variable(name).ok().filter(|value| !value.is_empty())
}

/// Runs the jobs in parallel: one per processor, and one more for the moments in which a job waits.
fn run_all(jobs: &[Job]) -> Result<()> {
    let queue = Mutex::new(jobs.iter());
    let work = || {
        std::iter::from_fn(|| queue.lock().unwrap().next())
            .map(|job| Ok(usize::from(!job.run()?)))
            .sum::<Result<usize>>()
    };
    let failed: usize = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..=std::thread::available_parallelism()?.get()).map(|_| scope.spawn(work)).collect();
        workers.into_iter().map(|worker| worker.join().unwrap()).sum::<Result<_>>()
    })?;
    ensure!(failed == 0 && !jobs.is_empty(), "{failed} of {} have failed", jobs.len());
    Ok(())
}

/// The cases named in `NAME`, or all cases, each with its text.
fn cases() -> Result<BTreeMap<String, String>> {
    let all = std::fs::read_dir(case::FOLDER)?
        .map(|entry| Ok(entry?.file_name().display().to_string() + " "))
        .collect::<Result<String>>()?;
    given("NAME").unwrap_or(all).split_whitespace().map(|name| Ok((name.to_owned(), case::read(name)?))).collect()
}

fn case_job((name, text): (&String, &String), more: &str) -> Job {
    let pair = text.lines().find_map(|line| line.strip_prefix(case::PAIR)).unwrap_or_default();
    Job::new(CASE, &format!("NAME={name} {pair} {more}"))
}

/// The scripts that only the scenario `encryption` runs, because the simulated pair has no dm-crypt.
const NEED_DM_CRYPT: [&str; 3] = ["encrypt_begin.sh", "encrypt_data.sh", "will_unlock.sh"];

#[test]
fn each_case_has_its_log_and_each_operation_a_case() -> Result<()> {
    run_all(&cases()?.iter().map(|case| case_job(case, "")).collect::<Vec<_>>())?;
    let (orders, mut unused) = (std::fs::read_to_string(&*SENT_COMMANDS)?, Vec::new());
    SENT_COMMANDS.as_file().set_len(0)?;
    if given("NAME").is_some() {
        return Ok(());
    }
    for entry in std::fs::read_dir("steps/operations")? {
        let path = entry?.path();
        // The quoting for the node's shell changes nothing between two single quotes.
        let is_run = |script: String| script.split('\'').all(|piece| orders.contains(piece.trim()));
        if path.extension().is_some_and(|it| it == "sh") && !is_run(std::fs::read_to_string(&path)?) {
            unused.push(path);
        }
    }
    unused.retain(|path| !NOT_NEEDED.iter().chain(&RUN_LOCALLY).chain(&NEED_DM_CRYPT).any(|name| path.ends_with(name)));
    ensure!(unused.is_empty(), "no case runs {unused:?}");
    Ok(())
}

#[test]
fn one_server_works_alone_and_the_second_joins() -> Result<()> {
    let answers = NamedTempFile::new()?;
    std::fs::write(&answers, Job::new(CASE, "").answers()?)?;
    let output = simulator::command(answers.path()).arg("tests/simulator/one-server").output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[test]
#[ignore = "`make kills` runs it"]
fn each_case_has_the_same_log_if_hapair_is_killed_before_each_order() -> Result<()> {
    run_all(
        &cases()?
            .iter()
            .filter(|(_, text)| text.contains("\nkilled "))
            .map(|case| case_job(case, "KILL=1"))
            .collect::<Vec<_>>(),
    )
}

/// Reintroduces three bugs from the changelog, each with the case that must detect it.
#[test]
fn the_faults_of_earlier_releases_are_noticed() -> Result<()> {
    let faults = [
        // Shutting a node down crashed its guests.
        (
            "poweroff",
            "sed -i /^After=virt-guest/d /etc/systemd/system/pacemaker.service.d/50-hapair.conf",
            "rule 2: the guest did not keep running",
        ),
        // A VM started on an old copy, since a peer that had left the cluster was not banned.
        (
            "old-copy",
            r#"sed -i 's/^ *read_peer$/&; [ $presence != off ] || exit 5/; s/^me=/[ $# = 0 ] || exit 0; &/' \
                "$(grep -om 1 '/usr[^"]*' /etc/drbd.d/fencing.res)""#,
            "rule 1: the guest has lost synced records",
        ),
        // A failed live migration restarted the guest, since the migration was left to the cluster.
        ("failed-move", "sed -i '/^ *send) send/d' /usr/lib/ocf/resource.d/hapair/vm", "restarted: failure"),
    ];
    run_all(&faults.map(|(name, script, complaint)| Job {
        fault: Some([script, complaint]),
        ..Job::new(CASE, &format!("NAME={name}"))
    }))
}

/// A job for a seeded history. The seed also selects the pair. Alerts take most of a history's time, so only every
/// tenth history has them.
fn history(seed: u64, events: &str) -> Job {
    let guests = [4, 2, 2, 1, 2, 2, 1, 2, 2, 2][(seed % 10) as usize];
    let witness = if seed % 4 == 3 { "WITNESS=levels" } else { "" };
    Job::new(HISTORY, &format!("SEED={seed} EVENTS={events} GUESTS={guests} {witness}"))
}

#[test]
fn no_seeded_history_breaks_a_rule() -> Result<()> {
    let (seeds, events) = (given("SEEDS").unwrap_or("1-3".to_owned()), given("EVENTS").unwrap_or("6".to_owned()));
    let (first, last) = seeds.split_once('-').unwrap_or((&seeds, &seeds));
    let (first, last) =
        first.parse().ok().zip(last.parse().ok()).context("SEEDS is a number, or a range such as 1-100")?;
    run_all(&(first..=last).map(|seed| history(seed, &events)).collect::<Vec<_>>())
}

#[test]
#[ignore = "`make history` runs it"]
fn the_named_events_break_no_rule() -> Result<()> {
    let replay = given("NAME").context("name the events, such as NAME='power-cut:1 power-on:1'")?;
    crate::event::parse(&replay)?;
    let pair = ["GUESTS", "WITNESS"].into_iter().filter_map(|name| Some((name.to_owned(), given(name)?)));
    run_all(&[Job { test: HISTORY, fault: None, variables: pair.chain([("REPLAY".to_owned(), replay)]).collect() }])
}
