//! Turns the command line into a plan: the preparation that every command needs.
//!
//! The answers are loaded first, so that a typing mistake is reported before any node is contacted. The connections to
//! the nodes come next, and then the survey.

mod commit;
mod connect;
mod design;
mod fetch;
mod live;
mod open;
mod uploads;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::ValueEnum as _;

use crate::answers::load::Secrets as SecretValues;
use crate::answers::{Answers, Connection, HypervisorKind, LabProfile, MASK, Secret, Vm, VmSource, load};
use crate::exit::WrongUsage;
use crate::node::ssh;
use crate::node::target::Target;
use crate::node::{At, Output, Pair, quote};
use crate::pair::facts::{self, Depth, Facts};
use crate::pair::guest::imported;
use crate::pair::guest::masked;
use crate::pair::vm_id::VmId;
use crate::plan::Plan;
use crate::plan::platform::{self, Platform};
use crate::plan::secrets::Secrets;
use crate::plan::step::Catalog;
use crate::plan::template::Templates;
use crate::plan::variables::{StableFacts, VariableSource, language};
use crate::run::config::{self, Config};
use crate::run::event::{Event, StepName};
use crate::run::failure::{refused, unanswered};
use crate::run::record::{self, NodeRecord};
use crate::run::{first_copy, state};

pub use open::{Amend, Purpose};

/// The command-line options for files and folders.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Files and folders")]
pub struct GlobalOptions {
    /// Take the answers from this node instead of a file; repeat it to name the other node's login too
    #[arg(long = "host", global = true, value_name = "USER@NODE")]
    pub hosts: Vec<String>,
    /// Folder for journals, secrets and host keys [default: $XDG_STATE_HOME/hapair]
    #[arg(long, global = true, hide_short_help = true, value_name = "DIR")]
    pub state_dir: Option<PathBuf>,
    /// Folder with your own steps; a step with the name of a built-in one replaces it
    #[arg(long, global = true, hide_short_help = true, value_name = "DIR")]
    pub steps_dir: Option<PathBuf>,
    /// Folder with your own templates; a template with the name of a built-in one replaces it
    #[arg(long, global = true, hide_short_help = true, value_name = "DIR")]
    pub templates_dir: Option<PathBuf>,
    /// Private key for SSH, instead of the keys in your SSH configuration
    #[arg(long, global = true, hide_short_help = true, value_name = "FILE")]
    pub identity: Option<PathBuf>,
    /// SSH configuration file to use instead of your own
    #[arg(long, global = true, hide_short_help = true, value_name = "FILE")]
    pub ssh_config: Option<PathBuf>,
    /// Treat the nodes as throw-away rehearsal machines whose VMs run on this hypervisor; other nodes are refused
    #[arg(long, global = true, hide = true, env = "HAPAIR_LAB", value_name = "HYPERVISOR")]
    pub lab: Option<LabProfile>,
    /// Reads that go to the nodes of `--host` together with the request for the configuration, to save a round trip.
    #[arg(skip)]
    pub read_ahead: crate::node::named::Reads,
}

impl GlobalOptions {
    /// The command line of a hapair command, with these options and an answers file.
    pub fn command(&self, name: &str, answers: &Path) -> String {
        command_line(name, &self.options(&config::Source::File(answers.to_owned())))
    }

    /// The command-line words that reproduce these options and select the pair at `source`.
    pub fn options(&self, source: &config::Source) -> Vec<String> {
        let mut words = source.options();
        for (option, value) in [
            ("--state-dir", &self.state_dir),
            ("--steps-dir", &self.steps_dir),
            ("--templates-dir", &self.templates_dir),
            ("--identity", &self.identity),
            ("--ssh-config", &self.ssh_config),
        ] {
            if let Some(value) = value {
                words.extend([option.to_owned(), value.display().to_string()]);
            }
        }
        if let Some(machines) = self.lab.and_then(|machines| machines.to_possible_value()) {
            words.extend(["--lab".to_owned(), machines.get_name().to_owned()]);
        }
        words
    }

    /// How to log in to a machine; `None` for the one that hapair itself runs on.
    pub fn target(&self, reach: &Connection, known_hosts: PathBuf) -> Option<Target> {
        let Connection::Ssh { user, host, port } = reach else { return None };
        Some(Target {
            user: user.clone(),
            host: host.clone(),
            port: *port,
            key: self.identity.clone(),
            known_hosts,
            config_file: self.ssh_config.clone(),
            control_dir: ssh::control_dir(),
            connect_timeout: Duration::from_secs(15),
            pace: 1,
            clock_rate: 1.0,
            sudo: user != "root",
        })
    }
}

/// Answers, steps and templates, all read and validated.
#[derive(Debug)]
pub struct Setup {
    /// The user's decisions.
    pub answers: Answers,
    /// The input from which the answers were built; `None` if a program generated them (in a rehearsal).
    pub config: Option<Config>,
    /// Warnings about the answers file: allowed, but worth mentioning.
    pub warnings: Vec<String>,
    /// The paths, within the answers, of the secrets that come from environment variables.
    pub from_environment: Vec<String>,
    pub catalog: Catalog,
    pub templates: Templates,
    pub platforms: Vec<Platform>,
    /// The cluster's state folder; may not exist yet.
    pub state: PathBuf,
    pub global_options: GlobalOptions,
    /// Preflight checks to skip; see [`crate::diagnosis::preflight::checks::may_ignore`].
    pub ignore: Vec<String>,
    /// Warnings that the user has just read on the wizard's last screen. An install records them in its journal, but
    /// does not show them again.
    pub told: Vec<String>,
    /// Open connections, to be reused the next time the nodes are contacted.
    pub opened: connect::CachedConnections,
}

/// What was found on the two nodes.
#[derive(Debug, Clone)]
pub struct Survey {
    /// Facts of each node.
    pub facts: [Facts; 2],
    /// The platform of both nodes.
    pub platform: Platform,
    /// The findings that go into the plan.
    pub found: StableFacts,
    /// Each node's own record.
    pub records: [NodeRecord; 2],
}

impl Setup {
    /// Reads and validates an answers file, the steps and the templates, without contacting a node.
    pub fn load(answers: &Path, global_options: GlobalOptions, secrets: SecretValues) -> Result<Self> {
        Self::open(&config::Source::File(answers.to_owned()), global_options, secrets, Purpose::Offline)
    }

    fn configured(mut loaded: load::Loaded, config: Config, global_options: GlobalOptions) -> Result<Self> {
        if config.secrets == SecretValues::Leave {
            hide_guest_secrets(&mut loaded.answers);
        }
        let mut setup = Self::new(loaded.answers, global_options)?;
        setup.config = Some(config);
        setup.warnings = loaded.warnings;
        setup.from_environment = loaded.from_environment;
        Ok(setup)
    }

    /// Uses answers that have been read already.
    pub fn new(mut answers: Answers, global_options: GlobalOptions) -> Result<Self> {
        if let Some(machines) = global_options.lab {
            answers.rehearse_on(machines);
        }
        // Load both in parallel, because parsing them is most of the work of a command that needs no node.
        let (catalog, templates) = std::thread::scope(|scope| {
            let templates = scope.spawn(|| Templates::load(global_options.templates_dir.as_deref()));
            let catalog = Catalog::load(global_options.steps_dir.as_deref());
            (catalog, templates.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        });
        let (catalog, templates) = (catalog?, templates?);
        let platforms = Platform::load(&catalog.platforms)?;
        let state = state::folder(global_options.state_dir.as_deref(), &answers.cluster)?;
        Ok(Self {
            answers,
            config: None,
            warnings: Vec::new(),
            from_environment: Vec::new(),
            catalog,
            templates,
            platforms,
            state,
            global_options,
            ignore: Vec::new(),
            told: Vec::new(),
            opened: connect::CachedConnections::default(),
        })
    }

    /// Names of the nodes.
    pub fn names(&self) -> [String; 2] {
        self.answers.names().map(str::to_owned)
    }

    /// Fails while the second node has not joined. `why` explains why the command needs both nodes.
    pub fn require_pair(&self, why: &str) -> Result<()> {
        let what = format!("{why}, and {} has not joined yet", self.answers.names()[1]);
        anyhow::ensure!(!self.answers.is_single(), refused(None, what, "`hapair status` says how it joins"));
        Ok(())
    }

    /// Whether `--ignore` names this check.
    pub fn ignores(&self, check: &str) -> bool {
        self.ignore.iter().any(|name| name == check)
    }

    /// The node that hapair itself runs on.
    pub fn local(&self) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.answers.nodes[*at].ssh == Connection::Local)
    }

    /// The command line of a hapair command for this pair, to be shown to the user.
    pub fn command(&self, name: &str) -> String {
        match &self.config {
            Some(config) => command_line(name, &config.options),
            None => self.global_options.command(name, Path::new("FILE")),
        }
    }

    /// The answers file, if the command has one.
    pub fn file(&self) -> Option<&Path> {
        self.config.as_ref()?.source.file()
    }

    /// The event that starts a run of `command`, with the steps that `runs` selects.
    pub fn started(&self, command: &str, plan: &Plan, runs: impl Fn(&str) -> bool) -> Event {
        let steps = plan.steps.iter().filter(|step| runs(&step.step.id));
        Event::RunStarted {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            cluster: self.answers.cluster.clone(),
            command: command.to_owned(),
            nodes: self.names(),
            steps: steps
                .map(|step| StepName {
                    is_for_other_pairs: step.is_for_other_pairs(),
                    ..StepName::new(&step.step.id, &step.step.title)
                })
                .collect(),
            plan: plan.hash.clone(),
        }
    }

    /// Skips the fencing proof. The option takes the cluster's name as confirmation, and
    /// [`crate::command::consent::without_proof`] asks again.
    pub fn skip_fencing_proof(&mut self, cluster: &str) -> Result<(), WrongUsage> {
        if cluster != self.answers.cluster {
            return Err(WrongUsage(format!(
                "--skip-fencing-proof {cluster}: without the proof you don't know whether a lost node can be switched off, \
                 and its VMs may run twice or not at all. If you are sure, give the name of this cluster: \
                 --skip-fencing-proof {}",
                self.answers.cluster
            )));
        }
        self.answers.fencing.skip_proof = true;
        Ok(())
    }

    /// Surveys both nodes in parallel, with one round trip to each.
    pub fn survey(&self, pair: &Pair, depth: Depth) -> Result<Survey> {
        let (facts, records) = self.read(pair, depth)?;
        self.survey_from_facts(facts, records)
    }

    /// Reads the facts of both nodes and the records that hapair keeps there, in parallel and with one round trip to each.
    pub fn read(&self, pair: &Pair, depth: Depth) -> Result<([Facts; 2], [NodeRecord; 2])> {
        let mut reads = facts::reads_at_depth(depth);
        reads.push(record::read(&self.answers.storage.resource));
        let [first, second] = pair.read_both([&reads, &reads]).map_err(unanswered(pair))?;
        let parsed = |at: At, mut outputs: Vec<Output>| -> Result<(Facts, NodeRecord)> {
            let record = record::parse(&outputs.pop().unwrap_or_default());
            record.refuse_unfit_answers(&self.answers, at)?;
            let facts =
                facts::evaluate_at_depth(depth, &outputs).with_context(|| format!("surveying {}", pair.at(at).name))?;
            Ok((facts, if pair.absent() == Some(at) { NodeRecord::default() } else { record }))
        };
        let ((first, first_record), (second, second_record)) = (parsed(At::First, first)?, parsed(At::Second, second)?);
        Ok(([first, second], [first_record, second_record]))
    }

    /// Builds the survey for these answers from facts that have already been read.
    pub fn survey_from_facts(&self, facts: [Facts; 2], records: [NodeRecord; 2]) -> Result<Survey> {
        let platform = self.platform(&facts)?;
        let mut found =
            StableFacts { is_joining: records[0].single.is_some() && !self.answers.is_single(), ..self.found(&facts) };
        // The survey can't list the VMs under Heartbeat 2, so on that platform all VMs are identified by name.
        for vm in self.answers.vms.iter().filter(|_| platform.messaging == "corosync") {
            found.vm_ids.entry(vm.name.clone()).or_insert(VmId::random()?);
        }
        Ok(Survey { facts, platform, found, records })
    }

    /// Each node's platform, or a message that says why there is none.
    pub fn platforms(&self, facts: &[Facts; 2]) -> [Result<Platform, String>; 2] {
        facts.each_ref().map(|facts| {
            if self.answers.platform == "auto" {
                platform::detect(&facts.os_release, &self.platforms).cloned()
            } else {
                Platform::named(&self.answers.platform, &self.platforms).cloned()
            }
        })
    }

    fn platform(&self, facts: &[Facts; 2]) -> Result<Platform> {
        let names = self.answers.names();
        let [first, second] = self.platforms(facts);
        let supported = |platform: Result<Platform, String>, name: &str| {
            platform.map_err(|why| refused(Some(name), why, "install a supported release"))
        };
        let (first, second) = (supported(first, names[0])?, supported(second, names[1])?);
        if first.id != second.id {
            let what = format!(
                "{} is {} and {} is {}: both nodes must run the same release",
                names[0], first.id, names[1], second.id
            );
            return Err(refused(None, what, "install the same release on both").into());
        }
        Ok(first)
    }

    /// Selects the facts that go into the plan.
    pub fn found(&self, facts: &[Facts; 2]) -> StableFacts {
        let port = |at: At| {
            let node = &self.answers.nodes[at];
            facts[at].other_ssh_port(node.address, &node.ssh).filter(|_| !node.later)
        };
        let resources = facts.each_ref().map(|facts| {
            let ours = facts.presence.messaging().matches(&self.answers.cluster, &self.answers.names());
            facts.presence.cib_primitives.filter(|_| ours)
        });
        let id_of = |vm: &str| facts::vm_identity::id_of(facts.each_ref().map(|facts| &facts.vm_identities), vm);
        StableFacts {
            new_node: At::BOTH.into_iter().find(|at| resources[*at].is_none() && resources[at.peer()] > Some(0)),
            vm_identities: facts::vm_identity::of_pair(facts.each_ref().map(|facts| &facts.vm_identities)),
            defined: facts.iter().flat_map(|facts| facts.vm_identities.defined.iter().cloned()).collect(),
            moment: crate::plan::operation::run_id(),
            features: facts.iter().flat_map(|facts| facts.features.iter().copied()).collect(),
            has_link_encryption: facts.iter().any(|facts| facts.has_link_encryption),
            is_link_shared: crate::pair::link_encryption::is_shared(&self.answers, facts),
            has_web: facts.iter().any(|facts| facts.has_web),
            has_checks: facts.iter().any(|facts| facts.has_checks),
            has_watchdog: facts.iter().any(|facts| facts.has_watchdog),
            lacks_nftables: facts.iter().any(|facts| facts.virtualization == "uml"),
            processor: if facts[0].cpu.is_compatible_with(&facts[1].cpu) {
                facts[0].cpu.signature.clone()
            } else {
                String::new()
            },
            live: At::BOTH.into_iter().filter(|at| facts[*at].is_live && !self.answers.nodes[*at].later).collect(),
            is_joining: false,
            vm_ids: self.answers.vms.iter().filter_map(|vm| Some((vm.name.clone(), id_of(&vm.name)?))).collect(),
            has_same_uuid: !self.answers.is_single() && facts[0].has_host_uuid_of(&facts[1]),
            ssh_ports: At::BOTH.map(port),
            // Both nodes have the same files, but in the middle of an install only one may have them.
            drbd_minors: facts.iter().rev().flat_map(|facts| facts.presence.drbd_minors.iter().cloned()).collect(),
            volume_pools: facts.each_ref().map(|facts| facts.presence.volume_pools.clone()),
            drbd_version: facts.iter().find_map(|facts| facts.kernel.drbd.clone()),
            link_bytes_per_second: first_copy::reported_link_speed(&self.answers, facts).unwrap_or_default(),
            // Under Xen a node does not see all features of its processor, and its guests are handled in another way.
            common_cpu: (self.answers.hypervisor.kind == HypervisorKind::Kvm
                && !facts[0].cpu.is_compatible_with(&facts[1].cpu))
            .then(|| facts[0].cpu.common_for_guests(&facts[1].cpu)),
        }
    }

    /// A substitute for the survey that does not query the nodes. Uses the platform in the answers, or `debian-12` for
    /// `auto`.
    pub fn offline(&self) -> Result<(Platform, StableFacts)> {
        let id = if self.answers.platform == "auto" { "debian-12" } else { &self.answers.platform };
        let platform = Platform::named(id, &self.platforms).map_err(anyhow::Error::msg)?;
        Ok((platform.clone(), StableFacts::default()))
    }

    /// The plan for a platform and what was found.
    pub fn plan(&self, platform: &Platform, found: &StableFacts, secrets: &Secrets) -> Result<Plan> {
        self.plan_of(&self.answers, platform, found, secrets)
    }

    /// Like [`Setup::plan`], for a script that is run by hand. Each password is replaced by the name that the script
    /// uses for it.
    pub fn plan_by_hand(&self, platform: &Platform, found: &StableFacts) -> Result<Plan> {
        self.require_pair("a script is made only for two nodes")?;
        let mut answers = self.answers.clone();
        for (number, (_, secret)) in answers.secrets().into_iter().enumerate() {
            *secret = Secret::new(format!("{}{}", Secrets::NAMED, number + 1));
        }
        hide_guest_secrets(&mut answers);
        self.plan_of(&answers, platform, found, &Secrets::placeholders())
    }

    /// Like [`Setup::plan`], for display. All secrets are replaced by placeholders.
    pub fn shown_plan(&self, platform: &Platform, found: &StableFacts) -> Result<Plan> {
        let mut answers = self.answers.clone();
        answers.fencing.method = answers.fencing.method.masked();
        answers.secrets().into_iter().for_each(|(_, secret)| *secret = Secret::new(MASK));
        hide_guest_secrets(&mut answers);
        self.plan_of(&answers, platform, found, &Secrets::placeholders())
    }

    fn plan_of(&self, answers: &Answers, platform: &Platform, found: &StableFacts, secrets: &Secrets) -> Result<Plan> {
        let unknown = |vm: &&Vm| vm.disks().iter().any(|disk| disk.bytes == 0);
        if let Some(vm) = answers.vms.iter().find(unknown) {
            let what = format!("the size of a disk of {} is unknown: its image has not been read", vm.name);
            return Err(refused(None, what, "add the size to the VM in the answers; with `vm add`: --disk SIZE").into());
        }
        for vm in &answers.vms {
            // A VM that is already defined in the cluster is accepted as it is.
            let read = if found.defined.contains(&vm.name) { imported::read } else { imported::describe };
            let why = vm.definition().and_then(|own| read(language(answers), &own.text).err().map(|why| (own, why)));
            if let Some((own, why)) = why {
                return Err(refused(None, format!("{}: {}: {why}", vm.name, own.path), "correct that file").into());
            }
        }
        let source = VariableSource { answers, platform, secrets, found };
        let each = std::iter::once(None).chain(answers.vms.iter().map(Some));
        let mut wrong: Vec<String> = each.flat_map(|vm| platform.unsupported(&source.choices(vm))).collect();
        wrong.dedup();
        if !wrong.is_empty() {
            return Err(refused(
                None,
                wrong.join("; "),
                "change these in the answers file, or choose another platform",
            )
            .into());
        }
        Plan::build(&self.catalog, &self.templates, &source).map(|plan| self.withhold_uploads(plan))
    }
}

fn command_line(name: &str, options: &[String]) -> String {
    let words = std::iter::once("hapair").chain(name.split(' ')).map(str::to_owned);
    quote::line(&words.chain(options.iter().cloned()).collect::<Vec<_>>())
}

/// For a plan that is displayed: masks the passwords in the definitions of existing guests, and cloud-init user data,
/// which may contain passwords.
fn hide_guest_secrets(answers: &mut Answers) {
    for vm in &mut answers.vms {
        if let VmSource::Made { definition: Some(definition), .. } = &mut vm.source
            && let Some(text) = masked(&definition.text)
        {
            definition.text = text;
        }
        if let Some(own) = vm.provisioning.cloud_init.as_mut().and_then(|cloud| cloud.user_data.as_mut()) {
            own.text = "#cloud-config\n# Not shown: the content of `user_data`.".to_owned();
        }
    }
}
