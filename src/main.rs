//! The program: parses the command line, runs the command, and turns an error into a message and an exit code.

use std::path::PathBuf;
use std::process::ExitCode;

use hapair::answers::load::{LoadError, Secrets};
use hapair::cli::alerts::AlertsCommand;
use hapair::cli::backup::BackupCommand;
use hapair::cli::node::NodeRequest;
use hapair::cli::witness::WitnessCommand;
use hapair::cli::{self, Cli, Command, InstallArgs, OperationArgs, RunArgs};
use hapair::command::ask::{self, Then};
use hapair::command::operation::Options;
use hapair::command::{self, install, say, typed};
use hapair::drill::injector::Nobody;
use hapair::exit;
use hapair::exit::WrongUsage;
use hapair::lab;
use hapair::plan::step::Catalog;
use hapair::run::cancel::Cancel;
use hapair::run::failure::Failure;
use hapair::run::lock;
use hapair::run::setup::{GlobalOptions, Setup};
use hapair::ui::report::Format;

fn main() -> ExitCode {
    let cli = cli::parse();
    match run(cli) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            let code = code(&error);
            say(format!("hapair: {error:#}").trim_end());
            ExitCode::from(code)
        }
    }
}

/// The only place that turns an error into an exit code.
fn code(error: &anyhow::Error) -> u8 {
    for cause in error.chain() {
        if cause.is::<LoadError>() {
            return exit::ANSWERS;
        }
        if cause.is::<lock::Held>() {
            return exit::LOCKED;
        }
        if cause.is::<WrongUsage>() {
            return exit::USAGE;
        }
        if let Some(failure) = cause.downcast_ref::<Failure>() {
            return failure.exit;
        }
    }
    exit::STEP_FAILED
}

fn run(cli: Cli) -> anyhow::Result<u8> {
    let places = cli.places;
    let Some(command) = cli.command else {
        let InstallArgs { answers, continue_after_reboot, run } = cli.install;
        let Some(answers) = answers else {
            if run.dry_run || continue_after_reboot || run.skip_fencing_proof.is_some() || run.format != Format::Text {
                let why = "--dry-run, --continue-after-reboot, --skip-fencing-proof and --format json are for an install from an answers file, not for the wizard: add --answers FILE";
                return Err(WrongUsage(why.to_owned()).into());
            }
            may_ignore(&run.ignore)?;
            return ask::run(None, &places, &Then::Install { ignore: run.ignore });
        };
        return install(&answers, places, run, continue_after_reboot, None);
    };
    match command {
        Command::Ask { answers } => ask::run(answers.as_deref(), &places, &Then::Save),
        Command::Install(InstallArgs { answers, continue_after_reboot, run }) => {
            install(&needed(answers, "install")?, places, run, continue_after_reboot, None)
        }
        Command::Step { id, answers, with_needs, run } => {
            command::step::known(&Catalog::load(places.steps_dir.as_deref())?, &id)?;
            install(&needed(answers.answers, "step")?, places, run, false, Some((id, with_needs)))
        }
        Command::Check { answers, ignore } => {
            may_ignore(&ignore)?;
            let mut setup = load(&needed(answers.answers, "check")?, places)?;
            setup.ignore = ignore;
            command::check::run(&setup)
        }
        Command::Plan { answers, step, offline, format } => {
            let answers = needed(answers.answers, "plan")?;
            let setup = if offline { Setup::load(&answers, places, Secrets::Leave)? } else { load(&answers, places)? };
            warn(&setup);
            command::plan::run(&setup, &command::plan::Options { step, offline, format })?;
            Ok(exit::DONE)
        }
        Command::Render { answers, out } => {
            let setup = Setup::load(&needed(answers.answers, "render")?, places, Secrets::Leave)?;
            warn(&setup);
            let count = command::render::run(&setup, &out)?;
            say(&format!("{count} files in {}", out.display()));
            say(
                "They contain no working keys or passwords: `hapair install` creates the keys of the cluster and of DRBD, and passwords \
                 from the answers are not looked up. A file that needs one has a note in its place.",
            );
            Ok(exit::DONE)
        }
        Command::Steps { answers: None } => print(&command::steps::list(&Catalog::load(places.steps_dir.as_deref())?)),
        Command::Steps { answers: Some(answers) } => {
            print(&command::steps::text(&command::steps::states(&load(&answers, places)?)?))
        }
        Command::Explain { id, answers } => {
            let setup = match answers {
                Some(answers) => Setup::load(&answers, places, Secrets::Leave)?,
                None => Setup::new(lab::mapping::tutorial(), places)?,
            };
            print(&command::explain::page(setup, &id)?)
        }
        Command::Status { answers, format, watch, health } => {
            let setup = load(&needed(answers.answers, "status")?, places)?;
            let watch = watch.map(std::time::Duration::from_secs);
            let options = command::status::Options { format, watch, health_only: health };
            command::status::run(&setup, options)
        }
        Command::Web { answers, options } => hapair::web::run(&needed(answers.answers, "web")?, places, options),
        Command::Vm { args, ignore, order } => {
            let answers = needed(args.answers.clone(), "vm")?;
            if let Some((vm, edit, confirm)) = order.described()? {
                may_ignore(&ignore)?;
                let setup = Setup { ignore, ..load(&answers, places)? };
                return operate(&answers, &args, confirm, |how| command::vm::described::run(&setup, &vm, &edit, how));
            }
            let setup = load_live(&answers, places, ignore, &[hapair::plan::vm::POOL_RESERVE])?;
            if let cli::vm::Order::Console { name, vnc, port } = &order {
                if args.dry_run || args.format != Format::Text {
                    return Err(WrongUsage("a console has neither --dry-run nor --format".to_owned()).into());
                }
                return if *vnc {
                    command::vm::screen::run(&setup, name, *port)
                } else {
                    command::vm::console::run(&setup, name)
                };
            }
            let Some((vm, request, confirm)) = order.operation(&setup.answers)? else {
                return command::vm::list::run(&setup, args.format).map(|()| exit::DONE);
            };
            operate(&answers, &args, confirm, |how| command::vm::run(&setup, &vm, &request, how))
        }
        Command::Node { args, ignore, order } => {
            let answers = needed(args.answers.clone(), "node")?;
            match order.request() {
                (node, NodeRequest::Planned(request)) => {
                    let setup = load_live(&answers, places, ignore, command::node::CHECKS)?;
                    operate(&answers, &args, None, |how| command::node::run(&setup, &node, request, how))
                }
                (node, NodeRequest::Replace(new)) => {
                    may_ignore(&ignore)?;
                    let setup = Setup { ignore, ..load(&answers, places)? };
                    operate(&answers, &args, None, |how| command::replace::run(&setup, &node, &new, how))
                }
            }
        }
        Command::Update { release, args, ignore, confirm } => {
            let answers = needed(args.answers.clone(), "update")?;
            let setup = load_live(&answers, places.clone(), ignore, command::update::CHECKS)?;
            let Some(id) = release else {
                return operate(&answers, &args, confirm, |how| command::update::run(&setup, how));
            };
            let setup = Setup { ignore: setup.ignore, ..load(&answers, places)? };
            operate(&answers, &args, confirm, |how| command::update::release::run(setup, &id, how))
        }
        Command::Backup { args, ignore, order } => backup(&args, places, ignore, order),
        Command::Pool { args, order: cli::pool::PoolCommand::Grow { devices, erase } } => {
            let answers = needed(args.answers.clone(), "pool")?;
            let setup = load_live(&answers, places, Vec::new(), &[])?;
            operate(&answers, &args, None, |how| command::pool::grow(&setup, &devices, &erase, how))
        }
        Command::Witness { args, order } => {
            let answers = needed(args.answers.clone(), "witness")?;
            operate(&answers, &args, None, |how| match order {
                WitnessCommand::Add(new) => command::witness::add(&answers, &places, &new, how),
                WitnessCommand::Remove => command::witness::remove(load(&answers, places)?, how),
            })
        }
        Command::Shutdown { args, confirm } => {
            let answers = needed(args.answers.clone(), "shutdown")?;
            let setup = load_live(&answers, places, Vec::new(), &[])?;
            operate(&answers, &args, confirm, |how| command::power::shutdown(&setup, how))
        }
        Command::Startup { args } => {
            let answers = needed(args.answers.clone(), "startup")?;
            let setup = Setup::load(&answers, places, Secrets::Resolve)?;
            operate(&answers, &args, None, |how| command::power::startup(&setup, how))
        }
        Command::Alerts { args, order } => {
            let answers = needed(args.answers.clone(), "alerts")?;
            let setup = load_live(&answers, places, Vec::new(), &[])?;
            match order {
                AlertsCommand::Test => operate(&answers, &args, None, |how| command::alerts::test(&setup, how)),
                AlertsCommand::Send => command::alerts::send(&setup).map(|()| exit::DONE),
                AlertsCommand::Check => command::alerts::check(&setup).map(|()| exit::DONE),
            }
        }
        Command::Recover { args, case } => {
            let answers = needed(args.answers.clone(), "recover")?;
            let setup = load_live(&answers, places, Vec::new(), &[])?;
            let (request, confirm) = case.request();
            operate(&answers, &args, confirm, |how| command::recover::run(&setup, &request, how))
        }
        Command::Drill { args, only, report, confirm } => {
            let answers = needed(args.answers.clone(), "drill")?;
            let setup = load(&answers, places)?;
            operate(&answers, &args, confirm, |how| {
                let hand = &std::cell::RefCell::new(Nobody);
                let options = command::drill::Options { only: &only, report, run: how.clone(), ground: None, hand };
                command::drill::run(&setup, &options)
            })
        }
        Command::Undo { args, until, confirm } => {
            let answers = needed(args.answers.clone(), "undo")?;
            let setup = load(&answers, places)?;
            operate(&answers, &args, confirm, |how| command::undo::run(&setup, until.as_deref(), how))
        }
        Command::Rehearse(args) => lab::run(&args, places, &args),
        Command::Schema => print(&format!("{:#}\n", hapair::answers::schema::schema())),
        Command::Completions { shell } => print(&cli::completions::text(shell)),
        Command::Man { dir } => {
            cli::man::write(&dir)?;
            Ok(exit::DONE)
        }
    }
}

fn backup(
    args: &OperationArgs,
    places: GlobalOptions,
    ignore: Vec<String>,
    order: BackupCommand,
) -> anyhow::Result<u8> {
    use command::backup::{self, Choice, restore, verify};
    let answers = needed(args.answers.clone(), "backup")?;
    may_ignore(&ignore)?;
    let is_restore = matches!(order, BackupCommand::Restore { .. });
    let setup = if is_restore {
        Setup { ignore, ..load(&answers, places)? }
    } else {
        load_live(&answers, places, ignore, &[])?
    };
    match order {
        BackupCommand::Run { vms } => operate(&answers, args, None, |how| backup::run(&setup, &vms, how)),
        BackupCommand::List { vm } => backup::list(&setup, vm.as_deref(), args.format),
        BackupCommand::Verify { which, timeout } => {
            operate(&answers, args, None, |how| verify::run(&setup, &which.into(), timeout, how))
        }
        BackupCommand::Restore { which, name, bridge, confirm } => {
            let choice = Choice::from(which);
            let request = restore::Request { name: name.unwrap_or_else(|| choice.vm.clone()), choice, bridge };
            operate(&answers, args, confirm, |how| restore::run(&setup, &request, how))
        }
    }
}

/// Prints the output of a command that is done with it.
fn print(text: &str) -> anyhow::Result<u8> {
    command::print(text)?;
    Ok(exit::DONE)
}

/// The answers file of a command that needs one; prints its path if no option names it.
fn needed(given: Option<PathBuf>, command: &str) -> Result<PathBuf, WrongUsage> {
    command::answers_file::find(given, command, say)
}

/// Reads an answers file for a command that queries the nodes.
fn load(answers: &std::path::Path, places: GlobalOptions) -> anyhow::Result<Setup> {
    let mut setup = Setup::load(answers, places, Secrets::Resolve)?;
    setup.measure()?;
    Ok(setup)
}

/// Reads an answers file for work on a running pair. Neither the BMCs' passwords nor the VMs' images are needed, and in an emergency they
/// may not be at hand. `ignore` may name the command's own `checks`, and those of the preflight, so that a script can pass the same
/// options to every command.
fn load_live(
    answers: &std::path::Path,
    places: GlobalOptions,
    ignore: Vec<String>,
    checks: &[&str],
) -> anyhow::Result<Setup> {
    let unknown = |name: &&String| !checks.contains(&name.as_str()) && may_ignore(std::slice::from_ref(*name)).is_err();
    if let Some(name) = ignore.iter().find(unknown) {
        return Err(
            WrongUsage(format!("--ignore {name}: the checks that you can ignore here: {}", checks.join(", "))).into()
        );
    }
    Ok(Setup { ignore, ..Setup::load(answers, places, Secrets::Leave)? })
}

/// Runs an operation with the options of the command line.
fn operate(
    answers: &std::path::Path,
    args: &OperationArgs,
    confirm: Option<String>,
    run: impl FnOnce(&Options<'_>) -> anyhow::Result<u8>,
) -> anyhow::Result<u8> {
    let cancel = Cancel::listen()?;
    run(&Options { dry_run: args.dry_run, confirm, format: args.format, cancel: &cancel, resume: typed(answers) })
}

/// Runs the whole install or a single step, which may run the steps that it needs first.
fn install(
    answers: &std::path::Path,
    places: GlobalOptions,
    args: RunArgs,
    continue_after_reboot: bool,
    step: Option<(String, bool)>,
) -> anyhow::Result<u8> {
    may_ignore(&args.ignore)?;
    let mut setup = Setup::load(answers, places, Secrets::Resolve)?;
    setup.ignore = args.ignore;
    if let Some(name) = &args.skip_fencing_proof {
        setup.skip_fencing_proof(name)?;
        if !args.dry_run && !command::consent::without_proof(&setup.answers.cluster)? {
            return Ok(exit::USAGE);
        }
    }
    let cancel = Cancel::listen()?;
    if let (true, Some(name)) = (continue_after_reboot, setup.from_environment.first()) {
        let why = format!(
            "--continue-after-reboot: {name} comes from an environment variable (env:NAME), which is gone after the reboot; \
             give it as file:PATH"
        );
        return Err(WrongUsage(why).into());
    }
    let (step, with_needs) = step.unzip();
    let run = install::Run {
        command: step.as_ref().map_or_else(|| "install".to_owned(), |id| format!("step {id}")),
        steps: step.map(|id| vec![id]),
        with_needs: with_needs.unwrap_or_default(),
        continue_after_reboot,
        options: Options {
            dry_run: args.dry_run,
            confirm: None,
            format: args.format,
            cancel: &cancel,
            resume: typed(answers),
        },
    };
    install::run_with_images(setup, &run)
}

/// Prints the warnings about the answers file, for commands that show no notes.
fn warn(setup: &Setup) {
    for warning in &setup.warnings {
        say(&format!("warning: {warning}"));
    }
}

fn may_ignore(names: &[String]) -> anyhow::Result<()> {
    hapair::judge::preflight::checks::may_ignore(names).map_err(|why| WrongUsage(why).into())
}
