//! From the command line to the answers that count: those of the pair, or those of a file that takes nothing back.

use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex};

use anyhow::{Context as _, Result, ensure};

use super::fetch::Fetched;
use super::{GlobalOptions, Setup};
use crate::answers::document::{Document, read_named};
use crate::answers::load::{self, Secrets};
use crate::answers::settings::{Named, Setting, Settings};
use crate::answers::{Reach, Secret};
use crate::node::At;
use crate::run::config::proposal::Stale;
use crate::run::config::revision::{FileVersion, Revision};
use crate::run::config::store::Store;
use crate::run::config::{Beside, Config, Known, Source};
use crate::run::failure::{Failure, refused};
use crate::run::{atomic, state};

/// What a command does with the answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// It makes the pair follow them, or shows how: a stale file is refused.
    Propose,
    /// It works on the pair as it is: the pair's answers take the place of a stale file.
    Follow,
    /// It takes them as they are, and asks the nodes only for a design that neither the file nor the state folder names.
    AsWritten,
    /// It takes them as they are. With a file it asks no node.
    Offline,
    /// It needs only their logins until it has called [`Setup::compared`].
    Deferred,
}

/// An edit of the answers' text.
pub type Amend<'a> = &'a dyn Fn(&str) -> Result<String>;

impl Setup {
    /// Finds the answers for a command. A node that does not answer is no error here.
    ///
    /// # Errors
    /// Invalid answers (3); a stale file, or a node without a configuration (4); no node that `--host` names answers (5).
    pub fn open(source: &Source, places: GlobalOptions, secrets: Secrets, purpose: Purpose) -> Result<Self> {
        Self::open_amended(source, places, secrets, purpose, &|text| Ok(text.to_owned()))
    }

    /// The same with an edit, without which the answers may be invalid.
    ///
    /// # Errors
    /// As [`Setup::open`].
    pub fn open_amended(
        source: &Source,
        mut places: GlobalOptions,
        secrets: Secrets,
        purpose: Purpose,
        amend: Amend<'_>,
    ) -> Result<Self> {
        let mut config = Config {
            source: source.clone(),
            document: Document::default(),
            notes: Vec::new(),
            options: places.options(source),
            stale: None,
            logins: None,
            secrets,
            is_open: false,
            installed: None,
            beside: Vec::new(),
            read_ahead: [None, None],
            known: Arc::new(Mutex::new(Known::default())),
        };
        let first = match source {
            Source::File(path) => {
                let version = FileVersion::of(path);
                let (text, is_open) = load::read(path)?;
                let base = atomic::folder(path);
                config.known().file = Some((version, Document::new(&text, |name| read_named(name, base))));
                config.document = Document::new(&amend(&text)?, |name| read_named(name, base));
                config.is_open = is_open;
                let loaded = config.load_file(&places, purpose != Purpose::Offline)?;
                Self::configured(loaded, config, places.clone())?
            }
            Source::Hosts(_) | Source::ThisNode => {
                // What a UPS or a timer starts may have no HOME.
                if *source == Source::ThisNode && state::folder(places.state_dir.as_deref(), "").is_err() {
                    places.state_dir = std::env::home_dir().map(|home| home.join(".local/state/hapair"));
                }
                let fetched = Fetched::ask(if let Source::Hosts(logins) = source { logins } else { &[] }, &places)?;
                let head = fetched.head.clone();
                places.lab = places.lab.or(head.content.lab);
                config.document = head.document();
                config.installed = Some(head.design());
                let Document { text, named } = &config.document;
                let stored = load::named(text, source.name(), Secrets::Leave, named, false, config.installed)?;
                config.logins = Some(fetched.logins(&stored.answers)?);
                config.known().head = Some(head.clone());
                let mut setup = config.load(&amend(&config.document.text)?, with_overrides(places.clone(), &head)?)?;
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
            Purpose::Propose | Purpose::Follow => first.consult(places, purpose, amend),
        }
    }

    /// Makes up for the comparison with the pair that [`Purpose::Deferred`] has left out.
    ///
    /// # Errors
    /// As [`Setup::open`].
    pub fn compared(self, purpose: Purpose) -> Result<Self> {
        let places = self.places.clone();
        self.consult(places, purpose, &|text| Ok(text.to_owned()))
    }

    /// Compares the answers with the last revision of the nodes.
    fn consult(mut self, places: GlobalOptions, purpose: Purpose, amend: Amend<'_>) -> Result<Self> {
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
        let before = config.known().head.replace(head.clone());
        config.known().is_behind = store.behind().is_some();
        config.known().silent = store.silent();
        let file = config.known().file.clone();
        let mut inherits = true;
        let takes_head = match file {
            None => {
                config.document = head.document();
                before.is_none_or(|before| before.name != head.name)
            }
            Some((version, own)) => {
                // A command that needs no secret may not find it. It has not been changed then.
                let stored = head.document();
                let own = Document::new(&own.text, |name| own.named.get(name).or(stored.named.get(name)).cloned());
                let is_author = head.content.file.as_ref().is_some_and(|file| version.follows(file));
                inherits = !(is_author && purpose == Purpose::Propose);
                if !is_author && !stored.settings().changes(&own.settings()).is_empty() {
                    let all = self.read_store(true)?;
                    // With the nodes lost in between, the file is compared with the one revision that is known.
                    let history = if all.history().is_empty() { store.history() } else { all.history() };
                    config.stale = Stale::judge(own.settings(), &version, &self.state, history).map(Arc::new);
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
        let places = if inherits { with_overrides(places, &head)? } else { places };
        let mut next = if takes_head {
            config.load(&amend(&config.document.text)?, places)?
        } else if (&places.steps_dir, &places.templates_dir) != (&self.places.steps_dir, &self.places.templates_dir) {
            config.load(&self.config()?.document.text, places)?
        } else {
            config.document = self.config()?.document.clone();
            self.config = Some(config);
            return Ok(self);
        };
        next.take_connections(&mut self);
        Ok(next)
    }

    /// Reads the revisions of the nodes that answer; all of them, or the last one.
    ///
    /// # Errors
    /// When the state folder can't be created.
    pub fn read_store(&self, all: bool) -> Result<Store> {
        self.look_first(|pair| Store::read(pair, &self.answers.cluster, all))
    }

    /// What the answers were made from.
    ///
    /// # Errors
    /// When they were made by a program.
    pub fn config(&self) -> Result<&Config> {
        self.config.as_ref().context("there is no answers file")
    }

    /// The text of the answers, to be edited.
    ///
    /// # Errors
    /// A [`Failure`] with exit code 4 for a stale file with changes of its own, which an update of it would drop.
    pub fn text(&self) -> Result<&str> {
        let config = self.config()?;
        match &config.stale {
            Some(stale) if !stale.own_changes().is_empty() => Err(self.refuse_stale(stale).into()),
            _ => Ok(&config.document.text),
        }
    }

    /// The setup for an edited text, which may name a new file `beside` it. Nothing is written before the runner stores it.
    ///
    /// # Errors
    /// When it is invalid (3).
    pub fn edited(&self, text: &str, beside: Option<&Beside>) -> Result<Self> {
        let mut config = self.config()?.clone();
        config.beside.extend(beside.cloned());
        let mut next = config.load(text, self.places.clone())?;
        next.ignore.clone_from(&self.ignore);
        self.note_uploads(&next.answers)?;
        Ok(next)
    }

    /// The command that brings the answers file up to date. The file itself says where the pair is.
    fn export_command(&self) -> String {
        // After `--answers`.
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
    /// The setup for a text in the place of this document's.
    fn load(&self, text: &str, places: GlobalOptions) -> Result<Setup> {
        let mut kept = if self.is_pairs() { self.document.named.clone() } else { Named::new() };
        let beside = |(name, text): &Beside| (name.clone(), Secret::new(text.trim_end_matches(['\r', '\n'])));
        kept.extend(self.beside.iter().map(beside));
        let (name, head) = (self.source.name(), self.head().map(|head| head.document().named).unwrap_or_default());
        let mut loaded = if self.is_pairs() {
            let settings = Settings::of(text, &kept);
            let typed: Vec<&str> =
                settings.iter().filter_map(Setting::name).filter(|it| !kept.contains_key(*it)).collect();
            load::stored(text, name, self.secrets, &kept, &typed, self.installed)?
        } else {
            load::named(text, name, self.secrets, &kept, false, self.installed)?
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
        // `local` meant the machine of whoever wrote it.
        let was_local =
            |head: Revision| head.document().settings().get("witness.ssh").is_some_and(|it| it.written == "local");
        if let Some(witness) = answers.witness.as_mut().filter(|it| it.ssh == Reach::Local && self.logins.is_some())
            && self.head().is_some_and(was_local)
        {
            witness.ssh = Reach::Ssh { user: "root".to_owned(), host: witness.address.clone(), port: None };
        }
        if self.is_pairs() {
            loaded.from_environment.clear();
        }
        Setup::configured(loaded, Self { document: Document::new(text, find), ..self.clone() }, places)
    }
}

/// The places with the pair's own steps and templates, where no option names others.
fn with_overrides(mut places: GlobalOptions, head: &Revision) -> Result<GlobalOptions> {
    if head.content.overrides.is_empty() {
        return Ok(places);
    }
    let state = state::folder(places.state_dir.as_deref(), &head.content.cluster)?;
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
    places.steps_dir = places.steps_dir.or_else(|| own("steps"));
    places.templates_dir = places.templates_dir.or_else(|| own("templates"));
    Ok(places)
}
