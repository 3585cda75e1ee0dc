//! The program: parses the command line, runs the command, and turns an error into a message and an exit code.

use std::process::ExitCode;

use anyhow::Context as _;
use hapair::answers::load::Secrets;
use hapair::cli::config::ConfigCommand;
use hapair::cli::node::NodeCommand;
use hapair::cli::recover::RecoverCommand;
use hapair::cli::vm::VmCommand;
use hapair::cli::{self, Cli, Command, InstallArgs, RunArgs};
use hapair::command::ask::{self, AfterWizard};
use hapair::command::ignore::{may_ignore, may_ignore_live};
use hapair::command::invocation::OperationArgs;
use hapair::command::load::Target;
use hapair::command::node::NodeOperation;
use hapair::command::operation::Options;
use hapair::command::recover::Request;
use hapair::command::replace::{NewBmc, NewSystem, Part, Replacement};
use hapair::command::{self, command_line, install, print_message};
use hapair::drill::injector::NoInjector;
use hapair::exit;
use hapair::exit::WrongUsage;
use hapair::features;
use hapair::features::image::media;
use hapair::lab;
use hapair::plan::step::Catalog;
use hapair::run::audit;
use hapair::run::cancel::Cancel;
use hapair::run::config::Source;
use hapair::run::failure::exit_code;
use hapair::run::setup::{GlobalOptions, Purpose, Setup};
use hapair::ui::report::Format;

fn main() -> ExitCode {
    if let Some(password) = hapair::node::live::requested_password() {
        return ExitCode::from(print(&password).unwrap_or(exit::STEP_FAILED));
    }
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
    let global_options = &cli.global_options;
    let find = |answers, command| Target::find(answers, global_options, command);
    let this_node = Target { source: Source::ThisNode, options: global_options.clone() };
    let Some(command) = cli.command else {
        let InstallArgs { answers, continue_after_reboot, boot, run } = cli.install;
        if answers.is_none() && global_options.hosts.is_empty() {
            if run.dry_run || continue_after_reboot || run.skip_fencing_proof.is_some() || run.format != Format::Text {
                let why = "--dry-run, --continue-after-reboot, --skip-fencing-proof and --format json are for an install from an answers file, not for the wizard: add --answers FILE";
                return Err(WrongUsage(why.to_owned()).into());
            }
            if boot.is_set() {
                return Err(
                    WrongUsage("--boot needs the BMCs of an answers file: add --answers FILE".to_owned()).into()
                );
            }
            may_ignore(&run.ignore)?;
            return ask::run(None, global_options, &AfterWizard::Install { ignore: run.ignore });
        }
        return install(find(answers, "install")?, run, continue_after_reboot, &boot, None);
    };
    if !global_options.hosts.is_empty() && matches!(command, Command::Ask { .. } | Command::Rehearse(_)) {
        return Err(WrongUsage("--host is for a pair that is installed; leave it out".to_owned()).into());
    }
    match command {
        Command::Ask { answers } => ask::run(answers.as_deref(), global_options, &AfterWizard::Save),
        Command::Install(InstallArgs { answers, continue_after_reboot, boot, run }) => {
            install(find(answers, "install")?, run, continue_after_reboot, &boot, None)
        }
        Command::Step { id, answers, with_needs, run } => {
            command::step::known(&Catalog::load(global_options.steps_dir.as_deref())?, &id)?;
            install(find(answers.answers, "step")?, run, false, &media::Options::default(), Some((id, with_needs)))
        }
        Command::Check { answers, ignore } => {
            may_ignore(&ignore)?;
            command::check::run(&Setup { ignore, ..find(answers.answers, "check")?.load_for(Purpose::Propose)? })
        }
        Command::Plan { answers, options } => {
            let target = find(answers.answers, "plan")?;
            let setup = if options.offline { target.load_offline()? } else { target.load_for(Purpose::Propose)? };
            warn(&setup);
            command::plan::run(&setup, &options).map(|()| exit::DONE)
        }
        Command::Render { answers, out } => {
            let mut setup = find(answers.answers, "render")?.load_offline()?;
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
        Command::Steps { answers } => {
            print(&command::steps::text(&command::steps::states(&find(answers, "steps")?.load(&[])?)?))
        }
        Command::Explain { id, answers } => {
            let setup = if answers.is_none() && global_options.hosts.is_empty() {
                Setup::new(lab::mapping::tutorial(), global_options.clone())?
            } else {
                find(answers, "explain")?.load_offline()?
            };
            print(&command::explain::page(setup, &id)?)
        }
        Command::Status { answers, format, watch, health } => {
            let setup = find(answers.answers, "status")?.load(&[])?;
            let watch = watch.map(std::time::Duration::from_secs);
            let options = command::status::Options { format, watch, health_only: health };
            command::status::run(&setup, options)
        }
        Command::Events { vm, answers, days, format } => {
            let setup = find(answers.answers, "events")?.load_live()?;
            command::events::run(&setup, vm.as_deref(), days, format).map(|()| exit::DONE)
        }
        Command::Report { answers, out, days } => {
            let setup = find(answers.answers, "report")?.load_live()?;
            command::report::run(&setup, out, days).map(|()| exit::DONE)
        }
        Command::Web { answers, options } => {
            hapair::web::run(&find(answers.answers, "web")?.source, global_options.clone(), options, &cli::command())
        }
        Command::WebService(part) => {
            hapair::web::service::run(&part, global_options.clone(), &cli::command()).map(|()| exit::DONE)
        }
        Command::Config { args, order } => config(&args, global_options, order),
        Command::Vm { args, ignore, order } => vm(&args, args.target(global_options, "vm")?, &ignore, order),
        Command::Node { args, ignore, order } => node(&args, &args.target(global_options, "node")?, &ignore, order),
        Command::Update { release, args, ignore, confirm } => {
            let target = args.target(global_options, "update")?;
            let Some(id) = release else {
                let setup = target.load_live_ignoring(&ignore, command::update::CHECKS)?;
                return args.operate(&target, confirm, |how| command::update::run(&setup, how));
            };
            may_ignore_live(&ignore, command::update::CHECKS)?;
            let setup = Setup { ignore, ..target.load(&[])? };
            args.operate(&target, confirm, |how| command::update::release::run(setup, &id, how))
        }
        Command::Pool { args, order } => cli::pool::run(&args, global_options, &order),
        Command::Shutdown { args, confirm } => {
            let target = args.target(global_options, "shutdown")?;
            let setup = target.load_live()?;
            args.operate(&target, confirm, |how| command::power::shutdown(&setup, how))
        }
        Command::Startup { args } => {
            let target = args.target(global_options, "startup")?;
            let setup = target.open(Secrets::Resolve, Purpose::Follow)?;
            args.operate(&target, None, |how| command::power::startup(&setup, how))
        }
        Command::Recover { args, case } => {
            let target = args.target(global_options, "recover")?;
            let setup = target.load_live()?;
            match case {
                RecoverCommand::Retry { resource } => {
                    args.operate(&target, None, |how| command::recover::retry::run(&setup, &resource, how))
                }
                RecoverCommand::Dismiss { vm } => {
                    args.operate(&target, None, |how| command::recover::dismiss::run(&setup, &vm, how))
                }
                RecoverCommand::Copies { vm, keep, confirm } => {
                    let run = |how: &Options<'_>| features::copies::command::run(&setup, vm.as_deref(), &keep, how);
                    args.operate(&target, confirm, run)
                }
                RecoverCommand::Repair(request) => {
                    let (Request::Alone { confirm, .. } | Request::SplitBrain { confirm, .. }) = &request;
                    args.operate(&target, confirm.clone(), |how| command::recover::run(&setup, &request, how))
                }
            }
        }
        Command::Drill { args, only, report, confirm } => {
            let target = args.target(global_options, "drill")?;
            let setup = target.load(&[])?;
            args.operate(&target, confirm, |how| {
                let hand = &std::cell::RefCell::new(NoInjector);
                let options = command::drill::Options { only: &only, report, run: how.clone(), ground: None, hand };
                command::drill::run(&setup, &options)
            })
        }
        Command::Undo { args, until, confirm } => {
            let target = args.target(global_options, "undo")?;
            let setup = target.load(&[])?;
            args.operate(&target, confirm, |how| command::undo::run(&setup, until.as_deref(), how))
        }
        Command::Feature(command) => command.run(global_options),
        Command::Rehearse(args) => lab::run(&args, global_options.clone(), &args),
        Command::Schema => print(&format!("{:#}\n", hapair::answers::schema::schema())),
        Command::Build => print(&format!("{}\n", hapair::plan::action::own_program::BUILD)),
        Command::CrashCheck => command::crash_check::run(|| this_node.load_live()).map(|()| exit::DONE),
        Command::ScheduledSnapshots { take } => {
            let load = || this_node.load_live();
            command::vm::scheduled::run(take, load, &Options::new(&Cancel::listen()?, command_line(&Source::ThisNode)))
        }
        Command::CatchUp if !command::alone::is_peer_back() => Ok(exit::DONE),
        Command::CatchUp => {
            let (setup, cancel) = (this_node.load(&[])?, Cancel::listen()?);
            let whole = install::Run::whole("catch-up", Options::new(&cancel, setup.command("install")));
            install::run(&setup, &install::Run { extent: install::Extent::CatchUp, ..whole })
        }
        Command::Quorum(order) => command::quorum::run(order).map(|()| exit::DONE),
        Command::Sample => command::sample::run().map(|()| exit::DONE),
        Command::GuestCheck { wait } => command::guest_check::run(wait.as_deref()).map(|()| exit::DONE),
        Command::Completions { shell } => print(&cli::completions::text(shell)),
        Command::Man { dir } => cli::man::write(&dir).map(|()| exit::DONE),
    }
}

fn config(args: &OperationArgs, global_options: &GlobalOptions, order: ConfigCommand) -> anyhow::Result<u8> {
    use command::config;
    let is_named = args.answers.is_some() || !global_options.hosts.is_empty();
    let target =
        match (command::answers_file::find(args.answers.clone(), &global_options.hosts, "config", |_| ()), &order) {
            // An existing export file that is being updated also provides the addresses of its pair.
            (found, ConfigCommand::Export { file })
                if !is_named
                    && !matches!(found, Ok(Source::ThisNode))
                    && file.metadata().is_ok_and(|it| it.len() > 0) =>
            {
                Target { source: Source::File(file.clone()), options: global_options.clone() }
            }
            _ => args.target(global_options, "config")?,
        };
    match order {
        ConfigCommand::Show { revision, secrets } => {
            config::show(&target.load_as_written()?, revision, secrets, args.format)
        }
        ConfigCommand::ForgetSecrets => config::forget_secrets(&target.load_as_written()?, args.dry_run),
        ConfigCommand::RotateKeys => {
            let setup = target.load(&[])?;
            args.operate(&target, None, |how| command::rotate_keys::run(&setup, how))
        }
        ConfigCommand::History => config::history(&target.load_as_written()?, args.format),
        ConfigCommand::Export { file } => config::export(&target.load_as_written()?, &file, args.dry_run),
        ConfigCommand::Set { settings, stdin, ignore, confirm } => {
            may_ignore(&ignore)?;
            let settings = config::set::read(&settings, stdin)?;
            let setup = Setup { ignore, ..target.open(Secrets::Resolve, Purpose::Follow)? };
            args.operate(&target, confirm, |how| config::set(&setup, &settings, how))
        }
        ConfigCommand::Edit { ignore, confirm } => {
            may_ignore(&ignore)?;
            let setup = Setup { ignore, ..target.open(Secrets::Resolve, Purpose::Follow)? };
            args.operate(&target, confirm, |how| config::edit(&setup, how))
        }
    }
}

fn node(args: &OperationArgs, target: &Target, ignore: &[String], order: NodeCommand) -> anyhow::Result<u8> {
    let planned = |node: &str, operation| {
        let setup = target.load_live_ignoring(ignore, &command::node::checks())?;
        args.operate(target, None, |how| command::node::run(&setup, node, operation, how))
    };
    let replace = |node: &str, new| {
        let setup = target.load(ignore)?;
        args.operate(target, None, |how| command::replace::run(&setup, node, &new, how))
    };
    match order {
        NodeCommand::Drain { node } => planned(&node, NodeOperation::Drain),
        NodeCommand::Resume { node } => planned(&node, NodeOperation::Resume),
        NodeCommand::Reboot { node } => planned(&node, NodeOperation::Reboot),
        NodeCommand::Replace { node, host_key, disk, bmc, system } => {
            replace(&node, Replacement { part: Part::Machine, host_key, disk, bmc, system })
        }
        NodeCommand::ReplaceDisk { node, disk } => replace(
            &node,
            Replacement {
                part: Part::Disk,
                host_key: None,
                disk,
                bmc: NewBmc::default(),
                system: NewSystem::default(),
            },
        ),
    }
}

fn vm(args: &OperationArgs, mut target: Target, ignore: &[String], order: VmCommand) -> anyhow::Result<u8> {
    let on_vm = |setup: &Setup, vm: &str, confirm: Option<String>, run: &dyn Fn(&Options<'_>) -> anyhow::Result<u8>| {
        command::consent::check_for_vm(confirm.as_deref(), vm, &setup.answers.cluster)?;
        args.operate(&target, confirm, |how| run(&Options { vm: Some(vm.to_owned()), ..how.clone() }))
    };
    let edit_device = |(vm, edit, confirm): cli::vm::devices::Parsed| {
        let setup = target.load(ignore)?;
        on_vm(&setup, &vm, confirm, &|how| command::vm::devices::run(&setup, &vm, &edit, how))
    };
    match order {
        VmCommand::Disk(order) => return edit_device(order.into()),
        VmCommand::Nic(order) => return edit_device(order.into()),
        VmCommand::Import { request, confirm } => {
            let setup = target.load(ignore)?;
            return args.operate(&target, confirm, |how| features::import::command::run(&setup, &request, how));
        }
        VmCommand::Clone(request) => {
            let setup = target.load(ignore)?;
            return args.operate(&target, None, |how| command::vm::clone::run(&setup, &request, how));
        }
        _ => {}
    }
    if let Some((vm, edit, confirm)) = order.answers_edit()? {
        let setup = target.load(ignore)?;
        return on_vm(&setup, &vm, confirm, &|how| command::vm::described::run(&setup, &vm, &edit, how));
    }
    let checks = [hapair::plan::vm::POOL_RESERVE];
    if matches!(order, VmCommand::List) {
        // `vm list` gets the VMs from the cluster, in a single round trip.
        may_ignore_live(ignore, &checks)?;
        target.options.read_ahead = command::vm::list::reads(None);
        return command::vm::list::run(&target.load_as_written()?, args.format).map(|()| exit::DONE);
    }
    let setup = target.load_live_ignoring(ignore, &checks)?;
    if let VmCommand::Show { name } = &order {
        return command::vm::show::run(&setup, name, args.format).map(|()| exit::DONE);
    }
    if let VmCommand::Console { name, vnc, port } = &order {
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
    target: Target,
    args: RunArgs,
    continue_after_reboot: bool,
    boot: &media::Options,
    step: Option<(String, bool)>,
) -> anyhow::Result<u8> {
    may_ignore(&args.ignore)?;
    // Don't contact a node until the command line has been validated.
    let mut setup = Setup::open(&target.source, target.options, Secrets::Resolve, Purpose::Deferred)?;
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
    let attached = media::boot(&setup, boot, args.confirm.as_deref(), args.dry_run)?;
    let setup = if args.dry_run { setup } else { command::system::connect(setup, &cancel)? };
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
            ..Options::new(&cancel, command_line(&target.source))
        },
    };
    let code = install::run_with_images(setup, &run)?;
    if code == exit::DONE {
        attached.eject();
    }
    Ok(code)
}

/// Prints the warnings about the answers file, for commands that show no notes.
fn warn(setup: &Setup) {
    for warning in &setup.warnings {
        print_message(&format!("warning: {warning}"));
    }
}
