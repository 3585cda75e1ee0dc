//! The program: parses the command line, runs the command, and turns an error into a message and an exit code.

use std::path::PathBuf;
use std::process::ExitCode;

use hapair::answers::load::{LoadError, Secrets};
use hapair::cli::{self, Cli, Command, InstallArgs, RunArgs};
use hapair::command::ask::{self, Then};
use hapair::command::{self, install, say, typed};
use hapair::drill::hand::Nobody;
use hapair::exit;
use hapair::exit::WrongUsage;
use hapair::lab;
use hapair::plan::step::Catalog;
use hapair::run::cancel::Cancel;
use hapair::run::failure::Failure;
use hapair::run::lock;
use hapair::run::setup::{Places, Setup};
use hapair::screen::report::Format;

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
            if continue_after_reboot || run.skip_fencing_proof.is_some() || run.format != Format::Text {
                let why = "--continue-after-reboot, --skip-fencing-proof and --format json are for an install from an answers file, not for the wizard: add --answers FILE";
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
            let options = command::status::Options { json: format == Format::Json, watch, health_only: health };
            command::status::run(&setup, options)
        }
        Command::Vm { answers, format, order } => {
            let answers = needed(answers, "vm")?;
            let setup = load(&answers, places)?;
            if let Some((vm, wish, confirm)) = order.described()? {
                let cancel = Cancel::listen()?;
                let options = command::vm::described::Options { vm, wish, confirm, format, cancel: &cancel };
                return command::vm::described::run(&setup, &options).map(|outcome| outcome.code);
            }
            let Some((vm, wish, confirm)) = order.wish(&setup.answers)? else {
                return print(&command::vm::list(&setup)?);
            };
            let cancel = Cancel::listen()?;
            let options = command::vm::Options { vm, wish, confirm, format, cancel: &cancel, resume: typed(&answers) };
            command::vm::run(&setup, &options).map(|outcome| outcome.code)
        }
        Command::Recover { answers, format, case } => {
            let answers = needed(answers, "recover")?;
            // Neither the BMCs' passwords nor the VMs' images are needed, and in an emergency they may not be at hand.
            let setup = Setup::load(&answers, places, Secrets::Leave)?;
            let (request, confirm) = case.request();
            let cancel = Cancel::listen()?;
            let options =
                command::recover::Options { request, confirm, format, cancel: &cancel, resume: typed(&answers) };
            command::recover::run(&setup, &options)
        }
        Command::Drill { answers, only, format, report, confirm } => {
            let cancel = Cancel::listen()?;
            let answers = needed(answers.answers, "drill")?;
            let setup = load(&answers, places)?;
            let hand = std::cell::RefCell::new(Nobody);
            let options = command::drill::Options {
                only: &only,
                report,
                confirm,
                format,
                cancel: &cancel,
                resume: typed(&answers),
                ground: None,
                hand: &hand,
            };
            command::drill::run(&setup, &options)
        }
        Command::Undo { answers, until, confirm, format } => {
            let cancel = Cancel::listen()?;
            let answers = needed(answers.answers, "undo")?;
            let setup = load(&answers, places)?;
            let options = command::undo::Options { until, confirm, format, cancel: &cancel, resume: typed(&answers) };
            command::undo::run(&setup, &options).map(|outcome| outcome.code)
        }
        Command::Rehearse(args) => lab::run(&args, places),
        Command::Schema => print(&format!("{:#}\n", hapair::answers::schema::schema())),
        Command::Completions { shell } => print(&cli::completions::text(shell)),
        Command::Man { dir } => {
            cli::man::write(&dir)?;
            Ok(exit::DONE)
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
fn load(answers: &std::path::Path, places: Places) -> anyhow::Result<Setup> {
    let mut setup = Setup::load(answers, places, Secrets::Resolve)?;
    setup.measure()?;
    Ok(setup)
}

/// Runs the whole install or a single step, which may run the steps that it needs first.
fn install(
    answers: &std::path::Path,
    places: Places,
    args: RunArgs,
    continue_after_reboot: bool,
    step: Option<(String, bool)>,
) -> anyhow::Result<u8> {
    may_ignore(&args.ignore)?;
    let mut setup = Setup::load(answers, places, Secrets::Resolve)?;
    setup.ignore = args.ignore;
    if let Some(name) = &args.skip_fencing_proof {
        setup.skip_fencing_proof(name)?;
        if !command::consent::without_proof(&setup.answers.cluster)? {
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
        format: args.format,
        cancel: &cancel,
        resume: typed(answers),
    };
    install::run_with_images(setup, &run).map(|outcome| outcome.code)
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
