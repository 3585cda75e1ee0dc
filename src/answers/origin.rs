//! Where a disk image or a CD comes from: a file on one of three machines, or a download.

use std::path::PathBuf;

use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::NodeAnswers;
use super::load::read::{Got, Reader, Section};
use super::load::value;

/// A file on one of three machines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Origin {
    /// Where it is.
    pub machine: Machine,
    /// Its absolute path there.
    pub path: String,
    /// Which file in it, if it is an OVA with several disks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// Where it has to be fetched from first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub download: Option<Download>,
}

/// A file on the web.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Download {
    /// Begins with `http://` or `https://`.
    pub url: String,
    /// Its checksum, in lower case.
    pub sha256: Option<String>,
}

/// The machines that a file can be on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Machine {
    /// The first node.
    First,
    /// The second node.
    Second,
    /// The machine where hapair runs.
    Here,
}

impl Origin {
    /// With the machine in front: `node1:/srv/web.img`.
    pub fn written(&self, nodes: &[NodeAnswers; 2]) -> String {
        let machine = match (self.machine, &self.download) {
            (_, Some(download)) => return download.url.clone(),
            (Machine::First, _) => &nodes[0].name,
            (Machine::Second, _) => &nodes[1].name,
            (Machine::Here, _) => "here",
        };
        format!("{machine}:{}", self.path)
    }
}

impl Reader<'_> {
    pub(super) fn origin(&mut self, got: &Got<(String, String)>) -> Option<Origin> {
        let (name, path) = &got.value;
        let machine = match self.node_named(name) {
            Some(0) => Machine::First,
            Some(_) => Machine::Second,
            None if name.eq_ignore_ascii_case("here") => Machine::Here,
            None => {
                let known: Vec<&str> = self.names.iter().flatten().map(String::as_str).chain(["here"]).collect();
                self.refuse(got, format!("{} is none of the machines {}", value::quote(name), known.join(", ")));
                return None;
            }
        };
        Some(Origin { machine, path: path.clone(), member: None, download: None })
    }

    /// The keys `from`, `sha256` and `member` of a disk.
    pub(super) fn image_origin(&mut self, section: &Section<'_>) -> Option<Origin> {
        let from = self.read(section, "from", value::image_source)?;
        let (sha256, member) = (self.read(section, "sha256", value::sha256), self.take(section, "member", value::line));
        if !value::is_url(&from.value) {
            if let Some(got) = &sha256 {
                self.refuse(got, "is only for a `from` that is a URL; delete this line");
            }
            let place = Got { value: value::from(&from.value).ok()?, at: from.at, path: from.path };
            return Some(Origin { member, ..self.origin(&place)? });
        }
        let download = Download { url: from.value, sha256: sha256.map(|got| got.value) };
        let path = self.cached(&download).to_string_lossy().into_owned();
        Some(Origin { machine: Machine::Here, path, member, download: Some(download) })
    }

    /// Where a download is kept.
    fn cached(&self, download: &Download) -> PathBuf {
        let folder = |name: &str| (self.references.env)(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let cache = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")));
        let key = download.sha256.clone().unwrap_or_else(|| format!("url-{:x}", Sha256::digest(&download.url)));
        cache.unwrap_or_else(|| "/var/cache".into()).join("hapair/downloads").join(&key[..32])
    }
}
