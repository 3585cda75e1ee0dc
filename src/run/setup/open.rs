//! Finds the answers that apply to a command: the pair's stored answers, or an answers file that reverts none of the
//! pair's changes.

use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex};

use anyhow::{Context as _, Result, ensure};

use super::fetch::Fetched;
use super::{GlobalOptions, Setup};
use crate::answers::document::{Document, read_named};
use crate::answers::load::{self, Secrets};
use crate::answers::settings::{ReferencedContent, Setting, Settings};
use crate::answers::{Connection, Secret};
use crate::node::At;
use crate::run::config::proposal::Stale;
use crate::run::config::revision::{FileVersion, Revision};
use crate::run::config::store::Store;
use crate::run::config::{CompanionFile, Config, LastSeen, Source};
use crate::run::failure::{Failure, refused};
use crate::run::{atomic, state};

/// What a command does with the answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The command applies the answers to the pair, or previews that. A stale file is refused.
    Propose,
    /// The command works on the pair as it is. The pair's answers replace a stale file.
    Follow,
    /// The command uses the answers as written. The nodes are queried only if neither the file nor the state folder
    /// names the design.
    AsWritten,
    /// The command uses the answers as written. With a file, no node is queried.
    Offline,
    /// The command needs only the logins from the answers until it calls [`Setup::compared`].
    Deferred,
}

/// An edit of the answers' text.
pub type Amend<'a> = &'a dyn Fn(&str) -> Result<String>;

impl Setup {
    /// Finds the answers for a command. An unresponsive node is not an error here.
    ///
    /// # Errors
    /// When the answers are invalid (exit code 3), the file is stale or a node has no configuration (4), or no node
    /// named by `--host` responds (5).
    pub fn open(source: &Source, global_options: GlobalOptions, secrets: Secrets, purpose: Purpose) -> Result<Self> {
        Self::open_amended(source, global_options, secrets, purpose, &|text| Ok(text.to_owned()))
    }

    /// Like [`Setup::open`], but first applies an edit, without which the answers may be invalid.
    pub fn open_amended(
        source: &Source,
        mut global_options: GlobalOptions,
        secrets: Secrets,
        purpose: Purpose,
        amend: Amend<'_>,
    ) -> Result<Self> {
        let mut config = Config {
            source: source.clone(),
            document: Document::default(),
            notes: Vec::new(),
            options: global_options.options(source),
            stale: None,
            logins: None,
            secrets,
            is_open: false,
            installed: None,
            beside: Vec::new(),
            read_ahead: [None, None],
            known: Arc::new(Mutex::new(LastSeen::default())),
        };
        let first = match source {
            Source::File(path) => {
                let version = FileVersion::of(path);
                let (text, is_open) = load::read(path)?;
                let base = atomic::folder(path);
                config.last_seen().file = Some((version, Document::new(&text, |name| read_named(name, base))));
                config.document = Document::new(&amend(&text)?, |name| read_named(name, base));
                config.is_open = is_open;
                let loaded = config.load_file(&global_options, purpose != Purpose::Offline)?;
                Self::configured(loaded, config, global_options.clone())?
            }
            Source::Hosts(_) | Source::ThisNode => {
                // A process started by a UPS monitor or a timer may have no HOME.
                if *source == Source::ThisNode && state::folder(global_options.state_dir.as_deref(), "").is_err() {
                    global_options.state_dir = std::env::home_dir().map(|home| home.join(".local/state/hapair"));
                }
                let fetched =
                    Fetched::ask(if let Source::Hosts(logins) = source { logins } else { &[] }, &global_options)?;
                let head = fetched.head.clone();
                global_options.lab = global_options.lab.or(head.content.lab);
                config.document = head.document();
                config.installed = Some(head.design());
                let Document { text, named } = &config.document;
                let stored =
                    load::with_references(text, source.name(), Secrets::Leave, named, false, config.installed)?;
                config.logins = Some(fetched.logins(&stored.answers)?);
                config.last_seen().head = Some(head.clone());
                let mut setup =
                    config.load(&amend(&config.document.text)?, with_overrides(global_options.clone(), &head)?)?;
                let ahead = fetched.hand_to(&setup)?;
                if let Some(config) = &mut setup.config {
                    config.read_ahead = ahead;
                }
                setup
            }
        };
        match purpose {
            Purpose::Offline | Purpose::Deferred => Ok(first),
            Purpose::AsWritten => first.with_known_design(),
            Purpose::Propose | Purpose::Follow => first.compare_with_nodes(global_options, purpose, amend),
        }
    }

    /// Performs the comparison with the pair that [`Purpose::Deferred`] postponed.
    pub fn compared(self, purpose: Purpose) -> Result<Self> {
        let global_options = self.global_options.clone();
        self.compare_with_nodes(global_options, purpose, &|text| Ok(text.to_owned()))
    }

    /// Compares the answers with the last revision of the nodes.
    fn compare_with_nodes(mut self, global_options: GlobalOptions, purpose: Purpose, amend: Amend<'_>) -> Result<Self> {
        let store = self.read_store(false)?;
        self = self.with_design_of(&store)?;
        let mut config = self.config()?.clone();
        config.notes.extend(store.conflict().map(|it| format!("warning: {}", it.to_string().trim_end())));
        let Some(head) = store.head().cloned() else {
            self.config = Some(config);
            return Ok(self);
        };
        config.notes.extend(store.behind().map(|at| {
            let name = &self.answers.nodes[at].name;
            format!("{name} lacks revision {} of the configuration; the next command that changes something copies it there", head.number())
        }));
        let before = config.last_seen().head.replace(head.clone());
        config.last_seen().is_behind = store.behind().is_some();
        config.last_seen().silent = store.unresponsive_node();
        let file = config.last_seen().file.clone();
        let mut inherits = true;
        let takes_head = match file {
            None => {
                config.document = head.document();
                before.is_none_or(|before| before.name != head.name)
            }
            Some((version, own)) => {
                // A command that needs no secrets may be unable to read one. Such a secret counts as unchanged.
                let stored = head.document();
                let own = Document::new(&own.text, |name| own.named.get(name).or(stored.named.get(name)).cloned());
                let is_author = head.content.file.as_ref().is_some_and(|file| version.follows(file));
                inherits = !(is_author && purpose == Purpose::Propose);
                if !is_author && !stored.settings().changes(&own.settings()).is_empty() {
                    let all = self.read_store(true)?;
                    // If the nodes have become unreachable in the meantime, compare the file with the one known
                    // revision.
                    let history = if all.history().is_empty() { store.history() } else { all.history() };
                    config.stale = Stale::evaluate(own.settings(), &version, &self.state, history).map(Arc::new);
                }
                if let Some(stale) = &config.stale {
                    if purpose == Purpose::Propose {
                        return Err(self.refuse_stale(stale).into());
                    }
                    config.notes.push(format!(
                        "{} lacks changes of the pair, so the pair's revision {} is used instead; to bring it up to date: {}",
                        version.path,
                        head.number(),
                        self.export_command()
                    ));
                    config.document = stored.with_logins(&own.settings())?;
                }
                config.stale.is_some()
            }
        };
        let global_options = if inherits { with_overrides(global_options, &head)? } else { global_options };
        let mut next = if takes_head {
            config.load(&amend(&config.document.text)?, global_options)?
        } else if (&global_options.steps_dir, &global_options.templates_dir)
            != (&self.global_options.steps_dir, &self.global_options.templates_dir)
        {
            config.load(&self.config()?.document.text, global_options)?
        } else {
            config.document = self.config()?.document.clone();
            self.config = Some(config);
            return Ok(self);
        };
        next.take_connections(&mut self);
        Ok(next)
    }

    /// Reads all revisions, or only the last one, from the nodes that respond.
    pub fn read_store(&self, all: bool) -> Result<Store> {
        self.query_first(|pair| Store::read(pair, &self.answers.cluster, all))
    }

    /// The input from which the answers were built. Fails if a program generated the answers.
    pub fn config(&self) -> Result<&Config> {
        self.config.as_ref().context("there is no answers file")
    }

    /// The text of the answers, to be edited.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 4 if the file is stale and has changes of its own, which updating the file would
    /// drop.
    pub fn text(&self) -> Result<&str> {
        let config = self.config()?;
        match &config.stale {
            Some(stale) if !stale.own_changes().is_empty() => Err(self.refuse_stale(stale).into()),
            _ => Ok(&config.document.text),
        }
    }

    /// The setup for an edited text, which may refer to the new file `beside`. Nothing is written until the runner
    /// stores the answers.
    pub fn edited(&self, text: &str, beside: Option<&CompanionFile>) -> Result<Self> {
        let mut config = self.config()?.clone();
        config.beside.extend(beside.cloned());
        let mut next = config.load(text, self.global_options.clone())?;
        next.ignore.clone_from(&self.ignore);
        self.note_uploads(&next.answers)?;
        Ok(next)
    }

    /// The command that updates the answers file. The file itself says where the pair is.
    fn export_command(&self) -> String {
        // Skip the word `--answers`, so that the path becomes the positional argument.
        let options = self.config.iter().flat_map(|config| config.options.iter().skip(1).cloned());
        super::command_line("config export", &options.collect::<Vec<_>>())
    }

    fn refuse_stale(&self, stale: &Stale) -> Failure {
        let file = self.file().unwrap_or(Path::new("")).display();
        let what =
            format!("{file} would take back changes of the pair that it has never seen:\n{}", stale.difference());
        refused(None, what, &format!("bring it up to date, which keeps your own changes: {}", self.export_command()))
    }
}

impl Config {
    /// Builds the setup from `text` instead of this configuration's document.
    fn load(&self, text: &str, global_options: GlobalOptions) -> Result<Setup> {
        let mut kept = if self.is_from_pair() { self.document.named.clone() } else { ReferencedContent::new() };
        let beside = |(name, text): &CompanionFile| (name.clone(), Secret::new(text.trim_end_matches(['\r', '\n'])));
        kept.extend(self.beside.iter().map(beside));
        let (name, head) = (self.source.name(), self.head().map(|head| head.document().named).unwrap_or_default());
        let mut loaded = if self.is_from_pair() {
            let settings = Settings::of(text, &kept);
            let typed: Vec<&str> =
                settings.iter().filter_map(Setting::name).filter(|it| !kept.contains_key(*it)).collect();
            load::stored(text, name, self.secrets, &kept, &typed, self.installed)?
        } else {
            load::with_references(text, name, self.secrets, &kept, false, self.installed)?
        };
        let find = |it: &str| {
            kept.get(it).cloned().or_else(|| read_named(it, atomic::folder(name))).or_else(|| head.get(it).cloned())
        };
        let answers = &mut loaded.answers;
        if let Some(logins) = &self.logins {
            for at in At::BOTH {
                (answers.nodes[at].ssh, answers.nodes[at].host_key) = (logins[at].clone(), None);
                (answers.nodes[at].initial_ssh, answers.nodes[at].login_user) = (None, None);
            }
        }
        // `local` referred to the machine on which the answers were written.
        let was_local =
            |head: Revision| head.document().settings().get("witness.ssh").is_some_and(|it| it.written == "local");
        if let Some(witness) =
            answers.witness.as_mut().filter(|it| it.ssh == Connection::Local && self.logins.is_some())
            && self.head().is_some_and(was_local)
        {
            witness.ssh = Connection::Ssh { user: "root".to_owned(), host: witness.address.clone(), port: None };
        }
        if self.is_from_pair() {
            loaded.from_environment.clear();
        }
        Setup::configured(loaded, Self { document: Document::new(text, find), ..self.clone() }, global_options)
    }
}

/// Points the options at the pair's stored steps and templates, unless the command line names other folders.
fn with_overrides(mut global_options: GlobalOptions, head: &Revision) -> Result<GlobalOptions> {
    if head.content.overrides.is_empty() {
        return Ok(global_options);
    }
    let state = state::folder(global_options.state_dir.as_deref(), &head.content.cluster)?;
    let folder = state.join("overrides").join(&head.name);
    for (name, text) in &head.content.overrides {
        ensure!(Path::new(name).components().all(|it| matches!(it, Component::Normal(_))), "{name} is no file name");
        let path = folder.join(name);
        if !path.exists() {
            state::make(atomic::folder(&path))?;
            atomic::write(&path, text.as_bytes(), 0o600).with_context(|| format!("writing {}", path.display()))?;
        }
    }
    let own = |kind: &str| Some(folder.join(kind)).filter(|path: &PathBuf| path.is_dir());
    global_options.steps_dir = global_options.steps_dir.or_else(|| own("steps"));
    global_options.templates_dir = global_options.templates_dir.or_else(|| own("templates"));
    Ok(global_options)
}
