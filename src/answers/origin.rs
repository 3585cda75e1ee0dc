//! Where a disk image or a CD comes from: a file on a node or on the machine that runs hapair, or a download.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::NodeAnswers;
use super::load::read::{Located, Reader, Section};
use super::load::{form, value};

/// A file on a node or on the machine that runs hapair.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Origin {
    pub machine: Machine,
    /// The file's absolute path on that machine.
    pub path: String,
    /// The disk's file name inside the archive, if the file is an OVA with several disks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// The disk format, if the answers specify one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<DiskFormat>,
    /// Also read the files that the image refers to, such as a backing file.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub other_files: bool,
    /// Set if the file has to be downloaded first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub download: Option<Download>,
}

/// How the file of a disk is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskFormat {
    /// Copied unchanged, whatever the file contains.
    Raw,
    /// The format is detected from the file's signature.
    Auto,
}

impl DiskFormat {
    /// The format's name in the answers file.
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Raw => "raw",
            Self::Auto => "auto",
        }
    }
}

/// A file on the web.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Download {
    /// Begins with `http://` or `https://`.
    pub url: String,
    /// The expected checksum, in lower case.
    pub sha256: Option<String>,
}

/// The machines that a file can be on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Machine {
    First,
    Second,
    /// The machine where hapair runs.
    Here,
}

impl Origin {
    /// The origin as written in the answers: a URL, or `node1:/srv/web.img`.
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
    pub(super) fn origin(&mut self, got: &Located<(String, String)>) -> Option<Origin> {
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
        Some(Origin { machine, path: path.clone(), member: None, format: None, other_files: false, download: None })
    }

    /// Reads a disk's key `from` and the related keys.
    pub(super) fn image_origin(&mut self, section: &Section<'_>) -> Option<Origin> {
        let from = self.read(section, "from", value::image_source)?;
        let (sha256, member) = (self.read(section, "sha256", value::sha256), self.take(section, "member", value::line));
        let format = self.one_of(section, "format", &form::DISK_FORMAT);
        let other_files = self.read(section, "other_files", value::flag).filter(|got| got.value);
        let is_here = value::is_url(&from.value)
            || value::from(&from.value)
                .is_ok_and(|(name, _)| self.node_named(&name).is_none() && name.eq_ignore_ascii_case("here"));
        if let Some(got) = other_files.as_ref().filter(|_| is_here) {
            self.refuse(
                got,
                "is only for an image that lies on a node; put all its files there, and name it as NODE:/path",
            );
        }
        if !value::is_url(&from.value) {
            if let Some(got) = &sha256 {
                self.refuse(got, "is only for a `from` that is a URL; delete this line");
            }
            let place = Located { value: value::from(&from.value).ok()?, at: from.at, path: from.path };
            return Some(Origin { member, format, other_files: other_files.is_some(), ..self.origin(&place)? });
        }
        let host = from.value.strip_prefix("http://").and_then(|rest| rest.split(['/', ':']).next());
        if !section.has("sha256") && host.is_some_and(|host| !["127.0.0.1", "localhost"].contains(&host)) {
            self.warn(
                from.at,
                &from.path,
                "anyone on the way can replace a download over plain HTTP; add `sha256`, or use https",
            );
        }
        let download = Download { url: from.value, sha256: sha256.map(|got| got.value) };
        let path = self.cached(&download).to_string_lossy().into_owned();
        Some(Origin { machine: Machine::Here, path, member, format, other_files: false, download: Some(download) })
    }

    fn cached(&self, download: &Download) -> PathBuf {
        let folder = |name: &str| (self.references.env)(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let cache = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")));
        let key = download.sha256.clone().unwrap_or_else(|| format!("url-{:x}", Sha256::digest(&download.url)));
        cache.unwrap_or_else(|| "/var/cache".into()).join("hapair/downloads").join(&key[..32])
    }
}
