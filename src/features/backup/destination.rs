//! A backup repository and its credentials: the keys that `backup` and `backup.copy` have in common.

use anyhow::Result;
use serde::Serialize;

use super::repository;
use super::repository::Repository;
use crate::answers::Secret;
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::{net, value};
use crate::answers::written::File;

/// A backup repository and its credentials.
#[derive(Debug, Clone, Serialize)]
pub struct Destination {
    /// The location, in restic's syntax.
    pub repository: Repository,
    /// The password that encrypts the backups.
    pub password: Secret,
    /// Fingerprint of the SFTP server's host key; `None` if the nodes already know the key.
    pub host_key: Option<String>,
    /// Access key and secret key for S3.
    pub s3_keys: Option<(Secret, Secret)>,
    /// `USER:PASSWORD` for a REST server.
    pub login: Option<Secret>,
    /// The nodes never remove anything from the repository.
    pub append_only: bool,
}

impl Reader<'_> {
    /// Reads a repository's keys. `usual_password` is the fallback if the section has no password.
    pub(crate) fn destination(
        &mut self,
        section: &Section<'_>,
        usual_password: Option<&Secret>,
    ) -> Option<Destination> {
        let repository = self.read_required(section, "repository", repository::parse).map(|got| got.value);
        if let Some(doubt) = repository.as_ref().and_then(Repository::port_warning) {
            self.warn(section.place("repository"), &section.path_of("repository"), &doubt);
        }
        let mut secret = |key: &str| {
            let entry = self.required(section, key)?;
            self.secret(entry, &section.path_of(key))
        };
        let password = usual_password.filter(|_| !section.has("password")).cloned().or_else(|| secret("password"));
        let is_s3 = matches!(repository, Some(Repository::S3(_)));
        let s3_keys = is_s3.then(|| secret("access_key").zip(secret("secret_key"))).flatten();
        let login = section.has("login").then(|| secret("login")).flatten();
        // An unresolved `env:` or `file:` reference also contains a colon, so it passes.
        if login.as_ref().is_some_and(|login| !login.reveal().contains(':') && login.reveal() != crate::answers::MASK) {
            self.problem(section.place("login"), section.path_of("login"), "has no password; write USER:PASSWORD");
        }
        let is_sftp = matches!(repository, Some(Repository::Sftp { .. }));
        let is_rest = matches!(repository, Some(Repository::Rest(_)));
        let kinds = [
            ("access_key", is_s3, "s3"),
            ("secret_key", is_s3, "s3"),
            ("host_key", is_sftp, "sftp"),
            ("login", is_rest, "rest"),
        ];
        for (key, fits, kind) in kinds {
            if section.has(key) && repository.is_some() && !fits {
                let message = format!("has no effect unless the repository begins with {kind}:; delete this line");
                self.problem(section.place(key), section.path_of(key), message);
            }
        }
        let host_key = self.take(section, "host_key", net::host_key);
        let append_only = self.take(section, "append_only", value::flag);
        Some(Destination {
            repository: repository?,
            password: password?,
            host_key,
            s3_keys,
            login,
            append_only: append_only?,
        })
    }

    /// Reads `backup.copy` and checks it against the primary repository `first`, which is `None` if invalid.
    pub(crate) fn copy_destination(
        &mut self,
        backup: &Section<'_>,
        first: Option<&Destination>,
    ) -> Option<Destination> {
        let section = self.section(backup, "copy");
        let password = first.map_or_else(|| Secret::new(""), |first| first.password.clone());
        let (copy, first) = (self.destination(&section, Some(&password))?, first?);
        if copy.repository.text().trim_end_matches('/') == first.repository.text().trim_end_matches('/') {
            let message = "is the same as backup.repository; name another place";
            self.problem(section.place("repository"), section.path_of("repository"), message);
        }
        if let (Some(own), Some(other)) = (&copy.s3_keys, &first.s3_keys)
            && (own.0.reveal(), own.1.reveal()) != (other.0.reveal(), other.1.reveal())
        {
            let message = "differs from that of backup.repository, and restic copies between two buckets with one key only; \
                           use the same keys, or another kind of repository";
            self.problem(section.place("access_key"), section.path_of("access_key"), message);
        }
        Some(copy)
    }
}

impl Destination {
    pub(crate) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        let at = |key: &str| format!("{path}.{key}");
        file.set(&at("repository"), self.repository.text())?;
        file.set(&at("password"), self.password.reveal())?;
        file.set(&at("host_key"), &self.host_key)?;
        if let Some((access, secret)) = &self.s3_keys {
            file.set(&at("access_key"), access.reveal())?;
            file.set(&at("secret_key"), secret.reveal())?;
        }
        file.set(&at("login"), self.login.as_ref().map(Secret::reveal))?;
        file.set(&at("append_only"), self.append_only.then_some(true))
    }

    /// Each secret, with a description.
    pub(crate) fn secrets(&mut self, whose: &str) -> Vec<(String, &mut Secret)> {
        let keys =
            self.s3_keys.iter_mut().flat_map(|(access, secret)| [("S3 access key", access), ("S3 secret key", secret)]);
        let login = self.login.iter_mut().map(|login| ("login", login));
        let all = [("password", &mut self.password)].into_iter().chain(keys).chain(login);
        all.map(|(what, secret)| (format!("the {what} of {whose}"), secret)).collect()
    }
}
