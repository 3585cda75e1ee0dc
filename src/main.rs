//! The program: parses the command line, runs the command, and turns an error into a message and an exit code.

use std::process::ExitCode;

use anyhow::Context as _;
use hapair::answers::load::Secrets;
use hapair::cli::config::ConfigCommand;
use hapair::cli::node::NodeRequest;
use hapair::cli::recover::RecoverCommand;
use hapair::cli::{self, Cli, Command, InstallArgs, RunArgs};
use hapair::command::ask::{self, AfterWizard};
use hapair::command::ignore::{may_ignore, may_ignore_live};
use hapair::command::invocation::{OperationArgs, needed, operate};
use hapair::command::load::{load, load_as_written, load_for, load_live, load_offline, open};
use hapair::command::operation::Options;
use hapair::command::{self, command_line, install, print_message};
use hapair::drill::injector::NoInjector;
use hapair::exit;
use hapair::exit::WrongUsage;
use hapair::features;
use hapair::lab;
use hapair::plan::step::Catalog;
use hapair::run::audit;
use hapair::run::cancel::Cancel;
use hapair::run::config::Source;
use hapair::run::failure::exit_code;
use hapair::run::setup::{GlobalOptions, Purpose, Setup};
use hapair::ui::report::Format;

fn main() -> ExitCode {
    if let Some(code) = features::run_node_program() {
        return ExitCode::from(code);
    }
    let cli = cli::parse();
    let arguments: Vec<_> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    match audit::during(&arguments, || run(cli)) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            let code = exit_code(&error);
            print_message(format!("hapair: {error:#}").trim_end());
            ExitCode::from(code)
        }
    }
}

fn run(cli: Cli) -> anyhow::Result<u8> {
    let global_options = cli.global_options;
    let Some(command) = cli.command else {
        let InstallArgs { answers, continue_after_reboot, run } = cli.install;
        if answers.is_none() && global_options.hosts.is_empty() {
            if run.dry_run || continue_after_reboot || run.skip_fencing_proof.is_some() || run.format != Format::Text {
                let why = "--dry-run, --continue-after-reboot, --skip-fencing-proof and --format json are for an install from an answers file, not for the wizard: add --answers FILE";
                return Err(WrongUsage(why.to_owned()).into());
            }
            may_ignore(&run.ignore)?;
            return ask::run(None, &global_options, &AfterWizard::Install { ignore: run.ignore });
        }
        return install(
            &needed(answers, &global_options, "install")?,
            global_options,
            run,
            continue_after_reboot,
            None,
        );
    };
    if !global_options.hosts.is_empty() && matches!(command, Command::Ask { .. } | Command::Rehearse(_)) {
        return Err(WrongUsage("--host is for a pair that is installed; leave it out".to_owned()).into());
    }
    match command {
        Command::Ask { answers } => ask::run(answers.as_deref(), &global_options, &AfterWizard::Save),
        Command::Install(InstallArgs { answers, continue_after_reboot, run }) => {
            install(&needed(answers, &global_options, "install")?, global_options, run, continue_after_reboot, None)
        }
        Command::Step { id, answers, with_needs, run } => {
            command::step::known(&Catalog::load(global_options.steps_dir.as_deref())?, &id)?;
            install(
                &needed(answers.answers, &global_options, "step")?,
                global_options,
                run,
                false,
                Some((id, with_needs)),
            )
        }
        Command::Check { answers, ignore } => {
            may_ignore(&ignore)?;
            let mut setup =
                load_for(Purpose::Propose, &needed(answers.answers, &global_options, "check")?, global_options)?;
            setup.ignore = ignore;
            command::check::run(&setup)
        }
        Command::Plan { answers, step, offline, format } => {
            let source = needed(answers.answers, &global_options, "plan")?;
            let setup = if offline {
                load_offline(&source, global_options)?
            } else {
                load_for(Purpose::Propose, &source, global_options)?
            };
            warn(&setup);
            command::plan::run(&setup, &command::plan::Options { step, offline, format })?;
            Ok(exit::DONE)
        }
        Command::Render { answers, out } => {
            let mut setup = load_offline(&needed(answers.answers, &global_options, "render")?, global_options)?;
            setup.answers.mask_secrets();
            warn(&setup);
            let count = command::render::run(&setup, &out)?;
            print_message(&format!("{count} files in {}", out.display()));
            print_message(
                "They contain no working keys or passwords: `hapair install` creates the keys of the cluster and of DRBD, and passwords \
                 from the answers are left out. A file that needs one has a note in its place.",
            );
            Ok(exit::DONE)
        }
        Command::Steps { answers: None } if global_options.hosts.is_empty() => {
            print(&command::steps::list(&Catalog::load(global_options.steps_dir.as_deref())?))
        }
        Command::Steps { answers } => print(&command::steps::text(&command::steps::states(&load(
            &needed(answers, &global_options, "steps")?,
            global_options,
        )?)?)),
        Command::Explain { id, answers } => {
            let setup = if answers.is_none() && global_options.hosts.is_empty() {
                Setup::new(lab::mapping::tutorial(), global_options)?
            } else {
                load_offline(&needed(answers, &global_options, "explain")?, global_options)?
            };
            print(&command::explain::page(setup, &id)?)
        }
        Command::Status { answers, format, watch, health } => {
            let setup = load(&needed(answers.answers, &global_options, "status")?, global_options)?;
            let watch = watch.map(std::time::Duration::from_secs);
            let options = command::status::Options { format, watch, health_only: health };
            command::status::run(&setup, options)
        }
        Command::Events { vm, answers, days, format } => {
            let setup =
                load_live(&needed(answers.answers, &global_options, "events")?, global_options, Vec::new(), &[])?;
            command::events::run(&setup, vm.as_deref(), days, format).map(|()| exit::DONE)
        }
        Command::Report { answers, out, days } => {
            let setup =
                load_live(&needed(answers.answers, &global_options, "report")?, global_options, Vec::new(), &[])?;
            command::report::run(&setup, out, days).map(|()| exit::DONE)
        }
        Command::Web { answers, options } => hapair::web::run(
            &needed(answers.answers, &global_options, "web")?,
            global_options,
            options,
            &cli::command(),
        ),
        Command::WebService(part) => {
            hapair::web::service::run(&part, global_options, &cli::command()).map(|()| exit::DONE)
        }
        Command::Config { args, order } => config(&args, global_options, order),
        Command::Vm { args, ignore, order } => vm(&args, global_options, ignore, order),
        Command::Node { args, ignore, order } => {
            let source = needed(args.answers.clone(), &global_options, "node")?;
            match order.request() {
                (node, NodeRequest::Planned(request)) => {
                    let setup = load_live(&source, global_options, ignore, command::node::CHECKS)?;
                    operate(&source, &args, None, |how| command::node::run(&setup, &node, request, how))
                }
                (node, NodeRequest::Replace(new)) => {
                    may_ignore(&ignore)?;
                    let setup = Setup { ignore, ..load(&source, global_options)? };
                    operate(&source, &args, None, |how| command::replace::run(&setup, &node, &new, how))
                }
            }
        }
        Command::Update { release, args, ignore, confirm } => {
            let source = needed(args.answers.clone(), &global_options, "update")?;
            let Some(id) = release else {
                let setup = load_live(&source, global_options, ignore, command::update::CHECKS)?;
                return operate(&source, &args, confirm, |how| command::update::run(&setup, how));
            };
            may_ignore_live(&ignore, command::update::CHECKS)?;
            let setup = Setup { ignore, ..load(&source, global_options)? };
            operate(&source, &args, confirm, |how| command::update::release::run(setup, &id, how))
        }
        Command::Pool { args, order: cli::pool::PoolCommand::Grow { devices, erase } } => {
            let source = needed(args.answers.clone(), &global_options, "pool")?;
            let setup = load_live(&source, global_options, Vec::new(), &[])?;
            operate(&source, &args, None, |how| command::pool::grow(&setup, &devices, &erase, how))
        }
        Command::Shutdown { args, confirm } => {
            let source = needed(args.answers.clone(), &global_options, "shutdown")?;
            let setup = load_live(&source, global_options, Vec::new(), &[])?;
            operate(&source, &args, confirm, |how| command::power::shutdown(&setup, how))
        }
        Command::Startup { args } => {
            let source = needed(args.answers.clone(), &global_options, "startup")?;
            let setup = open(&source, global_options, Secrets::Resolve, Purpose::Follow)?;
            operate(&source, &args, None, |how| command::power::startup(&setup, how))
        }
        Command::Recover { args, case } => {
            let source = needed(args.answers.clone(), &global_options, "recover")?;
            let setup = load_live(&source, global_options, Vec::new(), &[])?;
            let (request, confirm) = match case {
                RecoverCommand::Retry { resource } => {
                    return operate(&source, &args, None, |how| command::recover::retry::run(&setup, &resource, how));
                }
                RecoverCommand::Copies { vm, keep, confirm } => {
                    let run = |how: &Options<'_>| features::copies::command::run(&setup, vm.as_deref(), &keep, how);
                    return operate(&source, &args, confirm, run);
                }
                RecoverCommand::Repair(case) => case.request(),
            };
            operate(&source, &args, confirm, |how| command::recover::run(&setup, &request, how))
        }
        Command::Drill { args, only, report, confirm } => {
            let source = needed(args.answers.clone(), &global_options, "drill")?;
            let setup = load(&source, global_options)?;
            operate(&source, &args, confirm, |how| {
                let hand = &std::cell::RefCell::new(NoInjector);
                let options = command::drill::Options { only: &only, report, run: how.clone(), ground: None, hand };
                command::drill::run(&setup, &options)
            })
        }
        Command::Undo { args, until, confirm } => {
            let source = needed(args.answers.clone(), &global_options, "undo")?;
            let setup = load(&source, global_options)?;
            operate(&source, &args, confirm, |how| command::undo::run(&setup, until.as_deref(), how))
        }
        Command::Feature(command) => command.run(global_options),
        Command::Rehearse(args) => lab::run(&args, global_options, &args),
        Command::Schema => print(&format!("{:#}\n", hapair::answers::schema::schema())),
        Command::Build => print(&format!("{}\n", hapair::plan::action::own_program::BUILD)),
        Command::CrashCheck => {
            command::crash_check::run(|| load_live(&Source::ThisNode, global_options, Vec::new(), &[]))
                .map(|()| exit::DONE)
        }
        Command::ScheduledSnapshots { take } => {
            let load = || load_live(&Source::ThisNode, global_options, Vec::new(), &[]);
            command::vm::scheduled::run(take, load, &Options::new(&Cancel::listen()?, command_line(&Source::ThisNode)))
        }
        Command::CatchUp if !command::alone::is_peer_back() => Ok(exit::DONE),
        Command::CatchUp => {
            let (setup, cancel) = (load(&Source::ThisNode, global_options)?, Cancel::listen()?);
            let whole = install::Run::whole("catch-up", Options::new(&cancel, setup.command("install")));
            install::run(&setup, &install::Run { extent: install::Extent::CatchUp, ..whole })
        }
        Command::Quorum(order) => command::quorum::run(order).map(|()| exit::DONE),
        Command::Sample => command::sample::run().map(|()| exit::DONE),
        Command::GuestCheck { wait } => command::guest_check::run(wait.as_deref()).map(|()| exit::DONE),
        Command::Completions { shell } => print(&cli::completions::text(shell)),
        Command::Man { dir } => {
            cli::man::write(&dir)?;
            Ok(exit::DONE)
        }
    }
}

fn config(args: &OperationArgs, global_options: GlobalOptions, order: ConfigCommand) -> anyhow::Result<u8> {
    use command::config;
    let is_named = args.answers.is_some() || !global_options.hosts.is_empty();
    let source =
        match (command::answers_file::find(args.answers.clone(), &global_options.hosts, "config", |_| ()), &order) {
            // An existing export file that is being updated also provides the addresses of its pair.
            (found, ConfigCommand::Export { file })
                if !is_named
                    && !matches!(found, Ok(Source::ThisNode))
                    && file.metadata().is_ok_and(|it| it.len() > 0) =>
            {
                Source::File(file.clone())
            }
            _ => needed(args.answers.clone(), &global_options, "config")?,
        };
    match order {
        ConfigCommand::Show { revision, secrets } => {
            config::show(&load_as_written(&source, global_options)?, revision, secrets, args.format)
        }
        ConfigCommand::ForgetSecrets => {
            config::forget_secrets(&load_as_written(&source, global_options)?, args.dry_run)
        }
        ConfigCommand::RotateKeys => {
            let setup = load(&source, global_options)?;
            operate(&source, args, None, |how| command::rotate_keys::run(&setup, how))
        }
        ConfigCommand::History => config::history(&load_as_written(&source, global_options)?, args.format),
        ConfigCommand::Export { file } => {
            config::export(&load_as_written(&source, global_options)?, &file, args.dry_run)
        }
        ConfigCommand::Edit { ignore, confirm } => {
            may_ignore(&ignore)?;
            let setup = Setup { ignore, ..open(&source, global_options, Secrets::Resolve, Purpose::Follow)? };
            operate(&source, args, confirm, |how| config::edit(&setup, how))
        }
    }
}

fn vm(
    args: &OperationArgs,
    global_options: GlobalOptions,
    ignore: Vec<String>,
    order: cli::vm::VmCommand,
) -> anyhow::Result<u8> {
    let source = needed(args.answers.clone(), &global_options, "vm")?;
    let whole = || {
        may_ignore(&ignore)?;
        anyhow::Ok(Setup { ignore: ignore.clone(), ..load(&source, global_options.clone())? })
    };
    let on_vm = |setup: &Setup, vm: &str, confirm: Option<String>, run: &dyn Fn(&Options<'_>) -> anyhow::Result<u8>| {
        command::consent::check_for_vm(confirm.as_deref(), vm, &setup.answers.cluster)?;
        operate(&source, args, confirm, |how| run(&Options { vm: Some(vm.to_owned()), ..how.clone() }))
    };
    let edit_device = |(vm, edit, confirm): cli::vm::devices::Parsed| {
        let setup = whole()?;
        on_vm(&setup, &vm, confirm, &|how| command::vm::devices::run(&setup, &vm, &edit, how))
    };
    match order {
        cli::vm::VmCommand::Disk(order) => return edit_device(order.into()),
        cli::vm::VmCommand::Nic(order) => return edit_device(order.into()),
        cli::vm::VmCommand::Import { request, confirm } => {
            let setup = whole()?;
            return operate(&source, args, confirm, |how| features::import::command::run(&setup, &request, how));
        }
        cli::vm::VmCommand::Clone(request) => {
            let setup = whole()?;
            return operate(&source, args, None, |how| command::vm::clone::run(&setup, &request, how));
        }
        _ => {}
    }
    if let Some((vm, edit, confirm)) = order.answers_edit()? {
        let setup = whole()?;
        return on_vm(&setup, &vm, confirm, &|how| command::vm::described::run(&setup, &vm, &edit, how));
    }
    let checks = [hapair::plan::vm::POOL_RESERVE];
    if matches!(order, cli::vm::VmCommand::List) {
        // `vm list` gets the VMs from the cluster, in a single round trip.
        may_ignore_live(&ignore, &checks)?;
        let global_options = GlobalOptions { read_ahead: command::vm::list::reads(None), ..global_options };
        return command::vm::list::run(&load_as_written(&source, global_options)?, args.format).map(|()| exit::DONE);
    }
    let setup = load_live(&source, global_options, ignore, &checks)?;
    if let cli::vm::VmCommand::Show { name } = &order {
        return command::vm::show::run(&setup, name, args.format).map(|()| exit::DONE);
    }
    if let cli::vm::VmCommand::Console { name, vnc, port } = &order {
        if args.dry_run || args.format != Format::Text {
            return Err(WrongUsage("a console has neither --dry-run nor --format".to_owned()).into());
        }
        return if *vnc {
            command::vm::screen::run(&setup, name, *port)
        } else {
            command::vm::console::run(&setup, name)
        };
    }
    let (vm, request, confirm) = order.operation(&setup.answers)?.context("this is no operation")?;
    on_vm(&setup, &vm, confirm, &|how| command::vm::run(&setup, &vm, &request, how))
}

/// Prints a command's final output and returns the success exit code.
fn print(text: &str) -> anyhow::Result<u8> {
    command::print(text)?;
    Ok(exit::DONE)
}

/// Runs the whole install or a single step, which may run the steps that it needs first.
fn install(
    source: &Source,
    global_options: GlobalOptions,
    args: RunArgs,
    continue_after_reboot: bool,
    step: Option<(String, bool)>,
) -> anyhow::Result<u8> {
    may_ignore(&args.ignore)?;
    // Don't contact a node until the command line has been validated.
    let mut setup = Setup::open(source, global_options, Secrets::Resolve, Purpose::Deferred)?;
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
    command::root_key::install(&setup, args.dry_run)?;
    let mut setup = Setup { ignore: args.ignore, ..setup.compared(Purpose::Propose)? };
    setup.answers.fencing.skip_proof = args.skip_fencing_proof.is_some();
    setup.config()?.notes.iter().for_each(|note| print_message(note));
    let (step, with_needs) = step.unzip();
    let run = install::Run {
        extent: if step.is_none() { install::Extent::PairOrAlone } else { install::Extent::Pair },
        command: step.as_ref().map_or_else(|| "install".to_owned(), |id| format!("step {id}")),
        steps: step.map(|id| vec![id]),
        with_needs: with_needs.unwrap_or_default(),
        continue_after_reboot,
        stores: true,
        is_part_of_join: false,
        options: Options {
            dry_run: args.dry_run,
            confirm: args.confirm,
            format: args.format,
            ..Options::new(&cancel, command_line(source))
        },
    };
    install::run_with_images(setup, &run)
}

/// Prints the warnings about the answers file, for commands that show no notes.
fn warn(setup: &Setup) {
    for warning in &setup.warnings {
        print_message(&format!("warning: {warning}"));
    }
}
