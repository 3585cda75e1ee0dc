//! The values of the section `backup`.

use serde::Serialize;

use crate::answers::Connection;
use crate::answers::load::net;
use crate::answers::load::value::{decimal, is_alphanumeric_or, quote};

/// The location of a restic repository, in restic's syntax.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repository {
    /// A folder that both nodes have mounted.
    Folder(String),
    /// A folder on an SSH server.
    Sftp {
        /// The complete location.
        text: String,
        user: String,
        host: String,
        port: u16,
    },
    /// An S3 bucket.
    S3(String),
    /// A server of restic's REST protocol.
    Rest(String),
}

impl Repository {
    /// The location as written in the answers.
    pub fn text(&self) -> &str {
        let (Self::Folder(text) | Self::Sftp { text, .. } | Self::S3(text) | Self::Rest(text)) = self;
        text
    }

    /// A warning if an SFTP folder begins with what was probably meant as a port.
    pub(crate) fn port_warning(&self) -> Option<String> {
        let (_, folder) = self.text().strip_prefix("sftp:").filter(|it| !it.starts_with("//"))?.split_once(':')?;
        let port = decimal(folder.split('/').next()?, 1, u16::MAX)?;
        Some(format!(
            "restic takes {port} for a folder; for a port write sftp://USER@HOST:{port}//folder, and for a folder ./{port}"
        ))
    }
}

impl Serialize for Repository {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.text())
    }
}

pub(crate) fn parse(text: &str) -> Result<Repository, String> {
    const FORMS: &str = "write /folder, sftp:USER@HOST:/folder, sftp://USER@HOST:PORT//folder, s3:https://HOST/BUCKET or rest:https://HOST/";
    let wrong = || format!("{} is not a repository; {FORMS}", quote(text));
    if text.contains(char::is_control) {
        return Err(wrong());
    }
    if let Some(place) = text.strip_prefix("s3:") {
        let (host, bucket) = place.rsplit("://").next().and_then(|rest| rest.split_once('/')).ok_or_else(wrong)?;
        if host.contains('@') {
            return Err("contains a login; give it as `access_key` and `secret_key`".to_owned());
        }
        let is_valid =
            !host.is_empty() && is_alphanumeric_or(host, ".-:") && !bucket.is_empty() && !place.contains(' ');
        return if is_valid { Ok(Repository::S3(text.to_owned())) } else { Err(wrong()) };
    }
    if let Some(url) = text.strip_prefix("rest:") {
        if url.contains('@') {
            return Err("contains a login; give it as `login: USER:PASSWORD`".to_owned());
        }
        let place = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")).ok_or_else(wrong)?;
        let host = place.split('/').next().unwrap_or_default();
        let is_valid = !host.is_empty() && is_alphanumeric_or(host, ".-:") && !place.contains([' ', '?', '#']);
        return if is_valid { Ok(Repository::Rest(text.to_owned())) } else { Err(wrong()) };
    }
    if let Some(place) = text.strip_prefix("sftp:") {
        let parts = place.strip_prefix("//").map_or_else(|| place.split_once(':'), |url| url.split_once('/'));
        let (login, folder) = parts.filter(|(_, folder)| !folder.is_empty()).ok_or_else(wrong)?;
        if folder.contains('@') && !login.contains('@') {
            return Err("contains a password, but the nodes log in with their SSH keys; leave it out".to_owned());
        }
        let port = folder.split_once(':').or_else(|| folder.split_once("//")).map(|(port, _)| port);
        if let Some(port) = port.filter(|port| !place.starts_with("//") && decimal(port, 1, u16::MAX).is_some()) {
            return Err(format!(
                "restic would take {port} for a folder; with a port, write sftp://USER@HOST:{port}//folder"
            ));
        }
        return match net::reach(login) {
            Ok(Connection::Ssh { user, host, port }) => {
                Ok(Repository::Sftp { text: text.to_owned(), user, host, port: port.unwrap_or(22) })
            }
            _ => Err(format!("has no valid USER@HOST; {FORMS}")),
        };
    }
    if text.starts_with('/') && text.len() > 1 { Ok(Repository::Folder(text.to_owned())) } else { Err(wrong()) }
}

/// Hour and minute.
pub(crate) fn time_of_day(text: &str) -> Result<(u16, u16), String> {
    let part = |digits: &str, most: u16| {
        decimal(digits.strip_prefix('0').filter(|rest| rest.len() == 1).unwrap_or(digits), 0, most)
    };
    let parts = text.split_once(':').filter(|(_, minute)| minute.len() == 2);
    let time = parts.and_then(|(hour, minute)| part(hour, 23).zip(part(minute, 59)));
    time.ok_or_else(|| format!("{} is not a time of day; write it like 02:30", quote(text)))
}

pub(crate) fn count(text: &str) -> Result<u16, String> {
    decimal(text, 0, 9999).ok_or_else(|| format!("{} is not a number of backups; use 0 to 9999", quote(text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kinds_are_told_apart() {
        let login = |text: &str| match parse(text) {
            Ok(Repository::Sftp { user, host, port, .. }) => format!("{user} {host} {port}"),
            other => panic!("{other:?}"),
        };
        assert_eq!(login("sftp:save@nas:/srv/restic"), "save nas 22");
        assert_eq!(login("sftp://save@10.0.0.9:2222//srv/restic"), "save 10.0.0.9 2222");
        assert!(matches!(parse("/mnt/my backups"), Ok(Repository::Folder(_))));
        assert!(matches!(parse("s3:https://minio:9000/vms/pair"), Ok(Repository::S3(_))));
        assert!(matches!(parse("s3:s3.amazonaws.com/vms"), Ok(Repository::S3(_))));
        assert!(matches!(parse("rest:https://vault:8000/pair/"), Ok(Repository::Rest(_))));
    }

    #[test]
    fn nothing_else_is_a_repository_and_no_password_is_repeated() {
        let logins = [
            "sftp:me:t0ken@nas:/srv",
            "sftp://me:t0ken@nas//srv",
            "s3:https://me:t0ken@minio/vms",
            "rest:https://me:t0ken@vault/",
            "rest:vault",
            "rest:https:///pair",
        ];
        for bad in ["", "/", "backups", "sftp:nas:/srv", "sftp:me@nas", "sftp:-oProxy@x:/y", "s3:minio", "/a\nb"]
            .iter()
            .chain(&logins)
        {
            assert!(parse(bad).is_err_and(|why| !why.contains("t0ken")), "{bad}");
        }
    }

    #[test]
    fn a_port_is_not_taken_for_a_folder() {
        for bad in ["sftp:me@nas:23:backups", "sftp:me@nas:2200//srv", "sftp:me@nas:22:/srv"] {
            assert!(parse(bad).is_err_and(|why| why.contains("with a port")), "{bad}");
        }
        assert!(["sftp:me@nas:2026/pair", "sftp:me@nas:/srv/12:00"].map(parse).iter().all(Result::is_ok));
    }

    #[test]
    fn a_time_has_two_digits_for_its_minute() {
        assert_eq!(["02:00", "2:05", "23:59"].map(time_of_day), [Ok((2, 0)), Ok((2, 5)), Ok((23, 59))]);
        assert!(["24:00", "2:5", "0200", "02:60", "-1:00"].map(time_of_day).iter().all(Result::is_err));
    }

    #[test]
    fn a_folder_that_looks_like_a_port_gets_a_warning() {
        let warns = |text: &str| parse(text).expect("a repository").port_warning().is_some();
        assert!(["sftp:a@h:2222/srv", "sftp:a@h:23/./x", "sftp:a@h:22"].into_iter().all(warns));
        assert!(
            !["sftp://a@h:2222//srv", "sftp:a@h:./2026", "sftp:a@h:/2222", "rest:https://h:8000/"]
                .into_iter()
                .any(warns)
        );
    }
}
