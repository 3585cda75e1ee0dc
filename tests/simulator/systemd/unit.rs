//! A unit's file with its drop-ins. They are read whenever they are needed, so `daemon-reload` is not modelled.

use crate::clock::{SECOND, Time};
use crate::world::World;

pub(super) const FOLDER: &str = "/etc/systemd/system";

#[derive(Clone)]
pub(super) struct Unit {
    pub(super) name: String,
    pub(super) is_masked: bool,
    /// The settings of all sections.
    settings: Vec<(String, String)>,
}

impl Unit {
    /// Each setting is `KEY=VALUE`.
    pub(super) fn new<'a>(name: &str, settings: impl IntoIterator<Item = &'a str>) -> Self {
        let settings = settings
            .into_iter()
            .filter_map(|line| line.split_once('='))
            .map(|(key, value)| (key.to_owned(), value.to_owned()));
        Self { name: name.to_owned(), is_masked: false, settings: settings.collect() }
    }

    pub(super) fn load(world: &World, node: usize, name: &str) -> Option<Self> {
        if let Some(unit) = world.system(node)?.systemd.transient.get(name) {
            return Some(unit.clone());
        }
        let (machine, own) = (&world.machines[node], format!("{FOLDER}/{name}"));
        let mut text = [machine.read(&own), machine.read(&format!("/usr/lib/systemd/system/{name}"))]
            .into_iter()
            .find(|it| !it.is_empty())?;
        text.extend(machine.list(&format!("{own}.d")).iter().map(|file| machine.read(&format!("{own}.d/{file}"))));
        for (key, folder) in [("Wants", "wants"), ("Requires", "requires")] {
            text += &format!("\n{key}={}", machine.list(&format!("{own}.{folder}")).join(" "));
        }
        let text = text.replace("\\\n", " ").replace("%%", "%");
        Some(Self { is_masked: machine.path(&own).is_symlink(), ..Self::new(name, text.lines()) })
    }

    fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.settings.iter().filter(move |(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    pub(super) fn get<'a>(&'a self, key: &'a str) -> Option<&'a str> {
        self.values(key).last()
    }

    pub(super) fn list<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.values(key).flat_map(str::split_whitespace)
    }

    pub(super) fn time(&self, key: &str) -> Option<Time> {
        let value = self.get(key)?;
        let (number, unit) =
            value.strip_suffix("min").map_or((value.trim_end_matches('s'), SECOND), |number| (number, 60 * SECOND));
        Some(number.parse::<Time>().unwrap() * unit)
    }

    pub(super) fn is_after(&self, other: &Self) -> bool {
        self.list("After").any(|name| name == other.name) || other.list("Before").any(|name| name == self.name)
    }

    /// The symlinks that enable the unit.
    pub(super) fn links(&self) -> Vec<String> {
        let links = |key, folder| self.list(key).map(move |unit| format!("{FOLDER}/{unit}.{folder}/{}", self.name));
        links("WantedBy", "wants").chain(links("RequiredBy", "requires")).collect()
    }

    /// Each command of a key, and whether it may fail. systemd quotes words as a shell does.
    pub(super) fn commands(&self, key: &str) -> Vec<([String; 3], bool)> {
        let words = |line: &str| {
            ["sh", "-fc", &format!("exec {}", line.trim_start_matches('-').replace("$$", "$"))].map(str::to_owned)
        };
        self.values(key).map(|line| (words(line), line.starts_with('-'))).collect()
    }
}
