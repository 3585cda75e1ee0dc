//! Determines a pair's design when the answers file omits it. [`crate::answers::design`] describes the rule.
//!
//! The design comes from the nodes' latest revision, or else from their record. If the nodes are not queried or don't
//! respond, it comes from the state folder.

use std::path::Path;

use anyhow::Result;

use super::{GlobalOptions, Setup};
use crate::answers::design::Design;
use crate::answers::load::{self, LoadError, Loaded};
use crate::answers::settings::{ReferencedContent, Settings};
use crate::run::config::Config;
use crate::run::config::store::Store;
use crate::run::record::Install;
use crate::run::state;

/// The design of the install that a cluster's state folder has created or adopted.
fn remembered(state: &Path) -> Option<Design> {
    // Ignore a damaged file here. The commands that need the file report the damage.
    Some(Install::load(state).ok()??.design.unwrap_or(Design::TUTORIAL))
}

impl Config {
    /// Loads the text of the answers file before any node has been queried.
    ///
    /// The file says where the nodes are, so it has to be loaded first, although it may be valid only with the nodes'
    /// design. With `nodes_follow`, any design that makes the file valid is accepted until [`Setup::with_design_of`]
    /// finds the right design.
    pub(super) fn load_file(
        &mut self,
        global_options: &GlobalOptions,
        nodes_follow: bool,
    ) -> Result<Loaded, LoadError> {
        let settings = Settings::of(&self.document.text, &ReferencedContent::new());
        let state =
            settings.get("cluster").and_then(|it| state::folder(global_options.state_dir.as_deref(), &it.written).ok());
        self.installed = state.as_deref().and_then(remembered);
        self.load_as(self.installed).or_else(|error| {
            let mut designs = Design::ALL.into_iter().filter(|_| nodes_follow);
            let (design, loaded) = designs.find_map(|it| Some((it, self.load_as(Some(it)).ok()?))).ok_or(error)?;
            self.installed = Some(design);
            Ok(loaded)
        })
    }

    fn load_as(&self, installed: Option<Design>) -> Result<Loaded, LoadError> {
        load::with_references(
            &self.document.text,
            self.source.name(),
            self.secrets,
            &ReferencedContent::new(),
            self.is_open,
            installed,
        )
    }

    fn depends_on_the_pair(&self) -> bool {
        self.source.file().is_some() && !Design::is_named_in(&self.document.text)
    }
}

impl Setup {
    /// Queries the nodes for their design, unless the answers or the state folder already specify it.
    pub(super) fn with_known_design(self) -> Result<Self> {
        let config = self.config()?;
        if !config.depends_on_the_pair() || config.installed.is_some() && config.installed == remembered(&self.state) {
            return Ok(self);
        }
        let store = self.read_store(false)?;
        self.with_design_of(&store)
    }

    /// Reloads the answers file if the nodes' design differs from the design that the file was loaded with.
    pub(super) fn with_design_of(mut self, store: &Store) -> Result<Self> {
        let mut config = self.config()?.clone();
        let installed = store.design().or_else(|| match config.source.file() {
            None => config.installed,
            // The state folder may be left from machines that have been reinstalled since.
            Some(_) if store.has_all_nodes(self.answers.is_single()) => None,
            Some(_) => remembered(&self.state),
        });
        if std::mem::replace(&mut config.installed, installed) == installed || !config.depends_on_the_pair() {
            self.config = Some(config);
            return Ok(self);
        }
        let mut next = Self::configured(config.load_as(installed)?, config, self.global_options.clone())?;
        next.take_connections(&mut self);
        Ok(next)
    }
}
