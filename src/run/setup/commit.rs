//! Stores a command's answers as the pair's next revision. Only the runner does this, while it holds the locks of both
//! nodes.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::Setup;
use crate::answers::document::Document;
use crate::answers::load;
use crate::answers::settings::Change;
use crate::node::{At, Pair};
use crate::plan::secrets::Secrets;
use crate::run::atomic;
use crate::run::config::revision::{Content, FORMAT, FileVersion, Forget, Revision};
use crate::run::config::store::{self, Store};
use crate::run::config::{Config, export, proposal};
use crate::run::failure::{Failure, unreachable};
use crate::{exit, folder};

/// Callback that reports what was done.
type ReportFn<'a> = &'a (dyn Fn(String) -> Result<()> + Sync);

impl Setup {
    /// Whether [`Setup::commit`] would write anything.
    pub fn has_to_commit(&self, keys: Option<&Secrets>) -> Result<bool> {
        let Some(config) = &self.config else { return Ok(false) };
        Ok(self.has_to_catch_up() || config.changes_file() || self.draft(keys, "", None)?.is_some())
    }

    /// For a preview: a sentence that announces the new revision, if the pair stores its configuration and would get
    /// one.
    pub fn would_commit(&self) -> Result<Option<String>> {
        let Some(head) = self.config.as_ref().and_then(Config::head) else { return Ok(None) };
        Ok(self
            .draft(None, "", None)?
            .map(|_| format!("The nodes would keep these answers as revision {}.", head.number() + 1)))
    }

    /// Whether a node was found to lack revisions.
    pub fn has_to_catch_up(&self) -> bool {
        self.config.as_ref().is_some_and(|config| config.last_seen().is_behind)
    }

    /// Copies missing revisions to the node that is behind. Returns what both nodes stored before the copy.
    pub fn catch_up(&self, pair: &Pair, tell: ReportFn<'_>) -> Result<Store> {
        let (store, lost) = Store::read(pair, &self.answers.cluster, false);
        if let Some((at, lost)) = At::BOTH.into_iter().find_map(|at| Some((at, lost[at].as_ref()?))) {
            return Err(unreachable(&pair.at(at).name, lost).into());
        }
        store.catch_up(pair)?.map(tell).transpose()?;
        self.config.iter().for_each(|config| config.last_seen().is_behind = false);
        Ok(store)
    }

    /// Writes the answers to the answers file and to both nodes, wherever they differ from what is stored. `keys` are
    /// the plan's keys; without them, a pair that stores no configuration yet does not get one.
    ///
    /// # Errors
    /// A [`Failure`] if the nodes disagree (exit code 4) or don't respond (5), or another run has changed the
    /// configuration in the meantime (7).
    pub fn commit(&self, pair: &Pair, keys: Option<&Secrets>, command: &str, tell: ReportFn<'_>) -> Result<()> {
        let Some(config) = &self.config else { return Ok(()) };
        let store = self.catch_up(pair, tell)?;
        if let Some(conflict) = store.conflict() {
            return Err(conflict.into());
        }
        if store.head().map(|head| &head.name) != config.head().as_ref().map(|head| &head.name) {
            let now = store.head().map_or_else(|| "it was removed".to_owned(), Revision::describe);
            let what = format!("the pair's configuration has changed since this command read it: {now}");
            return Err(Failure::new(exit::LOCKED, None, what, "run this command again").into());
        }
        // Write the file first. A revision claims that its file contains all of its settings, so an outdated file would
        // silently revert the revision.
        let file = config.write_file(tell)?;
        if let Some(content) = self.draft(keys, command, file)? {
            let revision = Revision::new(content)?;
            store::add(pair, &revision)?;
            let keepers = if pair.absent().is_some() { "the node keeps" } else { "both nodes keep" };
            tell(format!("{keepers} the configuration as revision {}", revision.number()))?;
            config.last_seen().head = Some(revision);
        }
        self.note_seen()
    }

    /// Removes the secrets that the latest revision no longer uses from the earlier revisions. Call this at the end of
    /// a run, because the old secrets may be needed until then.
    pub fn forget_replaced_secrets(&self, pair: &Pair, tell: ReportFn<'_>) -> Result<()> {
        if self.config.as_ref().and_then(Config::head).is_none_or(|head| head.content.parent.is_none()) {
            return Ok(());
        }
        let (store, lost) = Store::read(pair, &self.answers.cluster, true);
        if let Some((at, lost)) = At::BOTH.into_iter().find_map(|at| Some((at, lost[at].as_ref()?))) {
            return Err(unreachable(&pair.at(at).name, lost).into());
        }
        if store.forget_secrets(pair, Forget::Secrets, false)?.is_empty() {
            return Ok(());
        }
        tell("the replaced passwords and keys were removed from the earlier revisions".to_owned())
    }

    /// If the answers file contains all settings of the pair's latest revision, records that in the state folder.
    pub fn note_seen(&self) -> Result<()> {
        let Some(known) = self.config.as_ref().map(Config::last_seen) else { return Ok(()) };
        match (&known.file, &known.head) {
            (Some((version, own)), Some(head)) if head.document().settings().changes(&own.settings()).is_empty() => {
                proposal::note_seen(&self.state, version.clone(), head)
            }
            _ => Ok(()),
        }
    }

    /// The content of the next revision; `None` if it would equal the latest revision.
    fn draft(&self, keys: Option<&Secrets>, command: &str, file: Option<FileVersion>) -> Result<Option<Content>> {
        let (config, overrides) = (self.config()?, self.overrides()?);
        let (head, document) = (config.head(), &config.document);
        let Some(keys) = keys.or(head.as_ref().map(|head| &head.content.keys)) else { return Ok(None) };
        if let Some(head) = &head {
            // Comments and logins differ between workstations. Ignore such differences, or each workstation would store
            // a new revision in turn.
            let is_author = match (&config.last_seen().file, &head.content.file) {
                (Some((own, _)), theirs) => theirs.as_ref().is_some_and(|theirs| own.follows(theirs)),
                (None, _) => true,
            };
            let is_same = head.document().settings().changes(&document.settings()).is_empty()
                && (!is_author || head.content.answers == document.text)
                && (&head.content.keys, &head.content.overrides) == (keys, &overrides);
            if is_same {
                return Ok(None);
            }
        }
        Ok(Some(Content {
            format: FORMAT,
            cluster: self.answers.cluster.clone(),
            parent: head.as_ref().map(|head| head.name.clone()),
            time: jiff::Timestamp::now(),
            author: crate::run::lock::author(),
            command: command.to_owned(),
            file,
            answers: document.text.clone(),
            named: document.named.iter().map(|(name, text)| (name.clone(), text.reveal().to_owned())).collect(),
            keys: keys.clone(),
            overrides,
            lab: self.answers.lab,
            design: Some(self.answers.design()),
        }))
    }

    fn overrides(&self) -> Result<BTreeMap<String, String>> {
        let (steps, templates) = (&self.global_options.steps_dir, &self.global_options.templates_dir);
        let mut all = BTreeMap::new();
        for (kind, dir, extension) in
            [("steps", steps, "yaml"), ("steps", steps, "sh"), ("templates", templates, "tera")]
        {
            let Some(dir) = dir else { continue };
            all.extend(folder::texts(dir, extension)?.into_iter().map(|(name, text)| (format!("{kind}/{name}"), text)));
        }
        Ok(all)
    }
}

impl Config {
    /// Whether the answers differ from the content of the answers file.
    pub fn changes_file(&self) -> bool {
        self.last_seen().file.as_ref().is_some_and(|(_, own)| own.text != self.document.text)
    }

    /// Updates the answers file. Returns the file's version if the file then matches the answers.
    fn write_file(&self, tell: ReportFn<'_>) -> Result<Option<FileVersion>> {
        let (Some(path), Some((version, own))) = (self.source.file(), self.last_seen().file.clone()) else {
            return Ok(None);
        };
        if !self.changes_file() {
            return Ok(Some(version));
        }
        if path.is_file() && load::read(path)?.0 != own.text {
            tell(format!(
                "warning: {} was edited meanwhile, so it is left alone, and lacks this change",
                path.display()
            ))?;
            return Ok(None);
        }
        let written =
            if self.is_from_pair() { export::write(path, &self.document, tell) } else { self.write_edit(path, tell) };
        match written {
            Ok(document) => {
                tell(format!("updated {}", path.display()))?;
                let version = FileVersion::of(path);
                self.last_seen().file = Some((version.clone(), document));
                Ok(Some(version))
            }
            // An install must work from a file that is read-only.
            Err(error) if own.settings().changes(&self.document.settings()).iter().all(adds_a_size) => {
                tell(format!("warning: the sizes of the images are not noted in the answers file: {error:#}"))?;
                Ok(Some(version))
            }
            Err(error) => Err(error),
        }
    }

    fn write_edit(&self, path: &Path, tell: ReportFn<'_>) -> Result<Document> {
        for (name, text) in self.beside.iter().filter(|(name, _)| self.document.named.contains_key(name)) {
            let place = path.with_file_name(name);
            atomic::write(&place, text.as_bytes(), 0o600).with_context(|| format!("writing {}", place.display()))?;
            tell(format!("wrote {}", place.display()))?;
        }
        export::rewrite(path, &self.document.text)?;
        Ok(self.document.clone())
    }
}

fn adds_a_size(change: &Change<'_>) -> bool {
    change.old.is_none() && matches!(change.key.rsplit('.').next(), Some("disk" | "size"))
}
