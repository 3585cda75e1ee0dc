//! `hapair rehearse`: runs the real install on two throw-away machines and proves the result.

pub mod absence;
pub mod bmc;
pub mod checked;
pub mod command;
mod control;
pub mod guest_proof;
pub mod machines;
pub mod mapping;
pub mod options;
pub mod program;
pub mod proof;
pub mod qemu;
pub mod recorder;
pub mod repository;
pub mod rootfs;
mod saved;
pub mod scenario;
pub mod shared_disk;
mod spec;
pub mod times;
pub mod uml;
pub mod wait;

pub use options::Options;

use std::ffi::OsString;
use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use crate::answers::load::Secrets;
use crate::answers::{Answers, Connection, FencingMethod, LabProfile, Layout, load};
use crate::cache;
use crate::command::{print, print_message};
use crate::exit;
use crate::node::ssh::Ssh;
use crate::node::{At, Cmd, Pair, Transport as _};
use crate::run::cancel::Cancel;
use crate::run::setup::{GlobalOptions, Setup};
use crate::run::state;
use machines::{Lab, Machine};
use mapping::LabEnvironment;
use options::Engine;
use program::Program;
use proof::ProofContext;
use scenario::Scenario;
use spec::spec;
use times::Times;
use wait::{Interrupted, Wait};

/// How long a machine may stay off while the rehearsal waits for it to boot.
const MAX_TIME_OFF: Duration = Duration::from_secs(120);
/// Environment variable with the folder for this run's files: the outer process creates it, the inner one uses it.
const SCRATCH: &str = "HAPAIR_SCRATCH";

/// Runs the rehearsal and returns the exit code. A failed proof gives [`exit::STEP_FAILED`].
pub fn run(args: &Options, global_options: GlobalOptions, scenario: &dyn Scenario) -> Result<u8> {
    if let Some(folder) = &args.save {
        saved::check_target(folder)?;
    }
    let saved_answers = args.load.as_deref().map(saved::answers).transpose()?;
    let answers = match saved_answers.as_ref().or(args.answers.as_ref()) {
        Some(path) => load::file(path, Secrets::Leave)?.answers,
        // The layout that the wizard recommends.
        None => mapping::with_layout(mapping::tutorial(), Layout::DrbdPerVm),
    };
    let answers = match args.layout {
        Some(layout) => mapping::with_layout(answers, layout),
        None => answers,
    };
    let answers = match &args.platform {
        Some(platform) => Answers { platform: platform.clone(), ..answers },
        None => answers,
    };
    let engine = engine(args)?;
    if engine == Engine::Uml && !uml::inside() {
        return run_in_namespace(args, &answers, &global_options);
    }
    let (scratch, _lock) = match std::env::var_os(SCRATCH) {
        // The outer process holds the lock.
        Some(path) if uml::inside() => (PathBuf::from(path), None),
        _ => cache::run_folder(&cache::folder()?).map(|(path, lock)| (path, Some(lock)))?,
    };
    let result = rehearse(args, scenario, engine, answers, global_options, &scratch);
    if !args.keep {
        let _ = cache::remove(&scratch);
    }
    result
}

fn engine(args: &Options) -> Result<Engine> {
    let saved = args.save.is_some() || args.load.is_some();
    Ok(match args.engine {
        Engine::Qemu if saved => bail!("only User-Mode Linux machines can be saved: use --engine uml"),
        Engine::Auto if saved => Engine::Uml,
        Engine::Auto => {
            let program = args.qemu.clone().unwrap_or_else(|| PathBuf::from("/usr/bin/qemu-system-x86_64"));
            if program.exists() && qemu::kvm_works(&program) { Engine::Qemu } else { Engine::Uml }
        }
        engine => engine,
    })
}

/// Does everything that needs the network, then runs this program again in its own namespace.
fn run_in_namespace(args: &Options, answers: &Answers, global_options: &GlobalOptions) -> Result<u8> {
    let (scratch, _lock) = cache::run_folder(&cache::folder()?)?;
    let spec = spec(args, Engine::Uml, answers, global_options, &scratch)?;
    uml::prepare(&spec, &|text| print_message(text))?;
    let words: Vec<OsString> = std::env::args_os().skip(1).collect();
    let code = uml::enter_namespace(&words, &[(SCRATCH, scratch.as_os_str())])?;
    if !args.keep {
        cache::remove(&scratch)?;
    }
    u8::try_from(code).context("the exit code of the rehearsal")
}

fn rehearse(
    args: &Options,
    scenario: &dyn Scenario,
    engine: Engine,
    answers: Answers,
    global_options: GlobalOptions,
    scratch: &Path,
) -> Result<u8> {
    let began = Instant::now();
    let rest = scratch.to_owned();
    // The machines always end with this process, but their disk files have to be removed explicitly.
    let cancel = Cancel::listen_with_exit_hook(move || drop(cache::remove(&rest)))?;
    let spec = spec(args, engine, &answers, &global_options, scratch)?;
    let tell = |text: &str| print_message(text);
    let mut lab: Box<dyn Lab> = if engine == Engine::Qemu {
        Box::new(qemu::new(&spec, &qemu::Options { qemu: args.qemu.clone() }, &tell)?)
    } else {
        Box::new(uml::new(&spec, &tell)?)
    };
    let ground = LabEnvironment {
        device: lab.data_device(),
        hypervisor: lab.hypervisor(),
        bmcs: lab.bmcs(),
        strips: lab.power_strips(),
        sbd: lab.sbd(),
        witness: lab.witness().map(|witness| (witness.login().host, uml::WATCHDOG.to_owned())),
    };
    let (mut answers, lines) = mapping::adapt_answers(answers, &ground);
    let mut out = format!("Rehearsal on two throw-away machines ({})\n", lab.engine());
    for line in lines {
        out.push_str(&format!("  {line}\n"));
    }
    for limit in lab.limits() {
        out.push_str(&format!("  unlike real hardware: {limit}\n"));
    }
    print(&out)?;
    for machine in Machine::BOTH {
        let login = lab.login(machine);
        answers.nodes[machine.index()].ssh =
            Connection::Ssh { user: "root".to_owned(), host: login.host, port: Some(login.port) };
    }
    let login = lab.login(Machine::First);
    let global_options = GlobalOptions {
        state_dir: Some(scratch.join("state")),
        identity: Some(login.key.clone()),
        ssh_config: None,
        ..global_options
    };
    let setup = Setup::new(answers, global_options)?;
    state::make(&setup.state)?;
    if let Some(folder) = &args.load {
        saved::restore_state(folder, &setup)?;
    }
    std::fs::copy(&login.known_hosts, setup.state.join("known_hosts")).context("copying the machines' host keys")?;

    let hapair = Program::new(scenario.program(), &setup, lab.hypervisor())?;
    let result = on_machines(args, scenario, lab.as_mut(), &setup, &hapair, &cancel, began);
    if cancel.requested() {
        print_message("interrupted; stopping the machines");
        lab.destroy()?;
        return Ok(exit::INTERRUPTED);
    }
    if let Err(error) = &result {
        for machine in Machine::BOTH {
            let text = std::fs::read(lab.console(machine)).unwrap_or_default();
            let console = command::last_lines(&String::from_utf8_lossy(&text), 15);
            print_message(&format!(
                "last lines of {}'s console:\n{console}",
                setup.answers.nodes[machine.index()].name
            ));
        }
        print_message(&format!("hapair: {error:#}"));
    }
    if args.keep || args.machines {
        keep_running(lab.as_mut(), &setup, &hapair, scratch, &cancel)?;
    }
    lab.destroy()?;
    match result {
        Ok(code) => Ok(code),
        Err(_) => Ok(exit::STEP_FAILED),
    }
}

fn on_machines(
    args: &Options,
    scenario: &dyn Scenario,
    lab: &mut dyn Lab,
    setup: &Setup,
    hapair: &Program,
    cancel: &Cancel,
    began: Instant,
) -> Result<u8> {
    if cancel.requested() {
        bail!(Interrupted);
    }
    for machine in Machine::BOTH {
        lab.power_on(machine)?;
    }
    let witness = lab.witness().filter(|_| setup.answers.witness.is_some());
    witness.map_or(Ok(()), |witness| witness.set_power(true))?;
    let pair = setup.connect(true)?;
    let mut times = Times::default();
    let started = Instant::now();
    until_up(lab, &pair, cancel)?;
    until_witness_is_up(lab, setup, cancel)?;
    print_message(&format!("both machines answer after {:.0} s", started.elapsed().as_secs_f64()));
    times.add("start of the machines", started);

    if args.machines {
        return Ok(exit::DONE);
    }

    let looked = Instant::now();
    let before = if args.load.is_some() { None } else { Some(checked::fresh(setup)?) };
    times.add("check of the fresh machines", looked);

    let stage = &mut ProofContext { lab, setup, pair: &pair, hapair, cancel };
    if args.load.is_some() {
        proof::until(stage, proof::RECOVERY_TIMEOUT, "the saved pair to start", |view| proof::missing(setup, view))?;
    }
    if let (FencingMethod::Sbd { devices, .. }, None) = (&setup.answers.fencing.method, &args.load) {
        shared_disk::prepare(stage, devices)?;
    }
    let code = scenario.install(stage, &mut times)?;
    if code != exit::DONE {
        return Ok(code);
    }
    // The install, which ran in another process, has rebooted the machines.
    stage.reconnect()?;
    if let Some(folder) = &args.save {
        saved::save(stage.lab, setup, folder)?;
        print(&format!("The pair is saved; `hapair rehearse --load {}` starts a copy.\n", folder.display()))?;
        return Ok(exit::DONE);
    }
    times.steps(setup)?;
    scenario.prove(stage, &mut times)?;
    let again = Instant::now();
    let second = hapair.run_ok(args.install_command(), cancel)?;
    if second.changed() > 0 {
        bail!("a second install made {} changes; it must not change anything", second.changed());
    }
    print(&format!("proof: a second install changes nothing ({:.1} s)\n", again.elapsed().as_secs_f64()))?;
    times.add("proof: second install", again);
    scenario.finish(setup, before.as_ref())?;
    print(&format!(
        "\ntime per step\n{times}\n{}all proofs seen; {:.0} s from start to end\n",
        if setup.answers.pv_guests() {
            "not rehearsed: live migration, which this emulator can't do (see the top of this output)\n"
        } else {
            ""
        },
        began.elapsed().as_secs_f64()
    ))?;
    Ok(exit::DONE)
}

/// Waits until both machines answer over SSH.
pub fn until_up(lab: &mut dyn Lab, pair: &Pair, cancel: &Cancel) -> Result<()> {
    for (machine, at) in Machine::BOTH.into_iter().zip(At::BOTH) {
        let node = pair.at(at);
        let mut wait = Wait::new(cancel, &node.name, lab.boot_timeout(), Duration::from_millis(500));
        let mut seen_on = Instant::now();
        loop {
            let answer = node.exec(&Cmd::read(["true"]));
            // Check after the SSH attempt, which may take longer than `MAX_TIME_OFF`.
            if lab.is_on(machine) {
                seen_on = Instant::now();
            }
            match answer {
                Ok(output) if output.ok() => break,
                Ok(output) => bail!("{}: `true` exited with code {}", node.name, output.code),
                // A reset by the BMC leaves the machine off for a moment.
                Err(_) if seen_on.elapsed() > MAX_TIME_OFF => bail!("{} has stopped", node.name),
                Err(lost) => {
                    node.transport.reset();
                    wait.pause_or_time_out(&format!(
                        "{lost}; last line of its console: {}",
                        console_line(lab.console(machine))
                    ))?;
                }
            }
        }
    }
    Ok(())
}

fn until_witness_is_up(lab: &dyn Lab, setup: &Setup, cancel: &Cancel) -> Result<()> {
    let Some(target) = setup.answers.witness.as_ref().and_then(|witness| setup.target_of(&witness.ssh)) else {
        return Ok(());
    };
    let mut wait = Wait::new(cancel, "the witness", lab.boot_timeout(), Duration::from_millis(500));
    while let Err(lost) = Ssh::new(target.clone()).exec(&Cmd::read(["true"])) {
        wait.pause_or_time_out(&lost.to_string())?;
    }
    Ok(())
}

/// The last line on a machine's console, without colours.
fn console_line(console: &Path) -> String {
    let text = std::fs::read(console).unwrap_or_default();
    let tail = String::from_utf8_lossy(&text[text.len().saturating_sub(2000)..]).into_owned();
    let plain = console::strip_ansi_codes(&tail).replace(|sign: char| sign.is_control() && sign != '\n', "");
    plain.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or("nothing yet").to_owned()
}

/// Writes a file that only its owner can read.
pub fn write_private(path: &Path, text: &str) -> Result<()> {
    let mut options = OpenOptions::new();
    let file = options.write(true).create(true).truncate(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).with_context(|| format!("writing {}", path.display()))
}

fn keep_running(lab: &mut dyn Lab, setup: &Setup, hapair: &Program, scratch: &Path, cancel: &Cancel) -> Result<()> {
    let mut text = String::from("\nThe machines keep running; press Ctrl-C to stop them.\n");
    let enter = uml::enter_command().map(|enter| format!("{enter} ")).unwrap_or_default();
    let nodes = Machine::BOTH.map(|machine| (setup.answers.nodes[machine.index()].name.as_str(), lab.login(machine)));
    for (name, login) in
        nodes.into_iter().chain(lab.witness().map(|witness| ("the witness, if it is on", witness.login())))
    {
        text.push_str(&format!(
            "  {name}: {enter}ssh -p {} -i {} -o UserKnownHostsFile={} root@{}\n",
            login.port,
            login.key.display(),
            login.known_hosts.display(),
            login.host
        ));
    }
    if !enter.is_empty() {
        let key = lab.login(Machine::First).key;
        let kind = if lab.hypervisor() == LabProfile::StandIn { "stand-in" } else { "uml" };
        text.push_str(&format!("  the wizard: {enter}env HAPAIR_LAB={kind} hapair --identity {}\n", key.display()));
    }
    text.push_str(&format!("  the pair: {enter}{}\n", hapair.command_line("status")));
    for (bmc, node) in lab.bmcs().iter().zip(&setup.answers.nodes) {
        let path = setup.state.join(format!("bmc-of-{}", node.name));
        write_private(&path, bmc.password.reveal())?;
        text.push_str(&format!(
            "  the BMC of {}: {}, user {}, password in {}\n",
            node.name,
            bmc.address,
            bmc.user,
            path.display()
        ));
    }
    let listener = control::listen(scratch)?;
    text.push_str(&format!("  the switches: {}\n", scratch.join(control::SOCKET).display()));
    print(&text)?;
    control::serve(&listener, lab, setup, cancel)
}
