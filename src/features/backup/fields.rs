//! The keys of the section `backup` of the answers file.

use super::repository;
use crate::answers::fields::Requirement::{self, Default, Optional, When};
use crate::answers::fields::Shape::{Integer, Pattern};
use crate::answers::fields::field::{Field, Kind, field, secret, text};
use crate::answers::load::form::{self, Form, forms};

const BACKUP: Requirement = When("`backup` is set");
const S3: Requirement = When("the repository is on S3");

forms! {
    REPOSITORY: "a folder, sftp:..., s3:... or rest:...", Pattern("^(/|sftp:|s3:|rest:).+$"), repository::parse;
    TIME: "a time of day", Pattern("^[0-9]{1,2}:[0-9]{2}$"), repository::time_of_day;
    COUNT: "a number of backups", Integer(0, 9999), repository::count;
}

pub(super) static FIELDS: &[Field] = &[
    field("backup", Kind::Section, Optional, "Backups of all VMs with restic. A timer on each node runs the backups."),
    text(
        "backup.repository",
        &REPOSITORY,
        BACKUP,
        "The restic repository: a directory that both nodes mount, sftp:USER@HOST:/folder, s3:URL/BUCKET, or rest:URL.",
    ),
    secret(
        "backup.password",
        BACKUP,
        "The password that encrypts the backups. Keep a copy of the password outside the pair.",
    ),
    text(
        "backup.host_key",
        &form::HOST_KEY,
        Optional,
        "Fingerprint of the SFTP server's SSH host key. Not required if root already knows that key on both nodes.",
    ),
    secret("backup.access_key", S3, "The S3 access key for `backup.repository`."),
    secret("backup.secret_key", S3, "The S3 secret key for `backup.repository`."),
    secret("backup.login", Optional, "The login for a REST server, as USER:PASSWORD."),
    text(
        "backup.append_only",
        &form::FLAG,
        Default("false"),
        "With `true`, the nodes never remove backups from the repository, and you prune it from another machine.",
    ),
    field("backup.copy", Kind::Section, Optional, "A second repository, which receives a copy of each backup."),
    text(
        "backup.copy.repository",
        &REPOSITORY,
        When("`backup.copy` is set"),
        "The second restic repository, in the same form as `backup.repository`.",
    ),
    secret(
        "backup.copy.password",
        Optional,
        "The password that encrypts the second repository. The default is `backup.password`.",
    ),
    text(
        "backup.copy.host_key",
        &form::HOST_KEY,
        Optional,
        "Fingerprint of the SSH host key of the second repository's SFTP server. Not required if root already knows that key on both nodes.",
    ),
    secret("backup.copy.access_key", S3, "The S3 access key for `backup.copy.repository`."),
    secret("backup.copy.secret_key", S3, "The S3 secret key for `backup.copy.repository`."),
    secret("backup.copy.login", Optional, "The login for the second repository's REST server, as USER:PASSWORD."),
    text(
        "backup.copy.append_only",
        &form::FLAG,
        Default("false"),
        "With `true`, the nodes never remove backups from the second repository, and you prune it from another machine.",
    ),
    text(
        "backup.verify",
        &form::TEST_SCHEDULE,
        Default("monthly"),
        "How often hapair checks the repository and test-boots the backup of each VM.",
    ),
    text(
        "backup.memory",
        &form::JOB_MEMORY,
        Default("1G"),
        "Memory limit for one backup job. The default is 1.5G for each TiB of storage, and at least 1G.",
    ),
    text(
        "backup.files",
        &form::FLAG,
        Default("false"),
        "Whether to install libguestfs on the nodes, which `hapair backup files` requires.",
    ),
    text(
        "backup.schedule",
        &form::SCHEDULE,
        Default("daily"),
        "How often each VM is backed up. `weekly` backups run on Sundays.",
    ),
    text(
        "backup.at",
        &TIME,
        Default("02:00"),
        "The time of day at which backups start, by the nodes' clocks. With `schedule: hourly`, only the minute is used.",
    ),
    text(
        "backup.freeze",
        &form::FLAG,
        Default("true"),
        "Whether the guest agent briefly freezes the guest's file systems for a backup.",
    ),
    field(
        "backup.keep",
        Kind::Section,
        Optional,
        "The retention rules, which apply to each VM separately. A backup is kept if at least one rule keeps it.",
    ),
    text("backup.keep.last", &COUNT, Default("3"), "How many of the most recent backups to keep."),
    text("backup.keep.daily", &COUNT, Default("7"), "The number of days for which the last backup of the day is kept."),
    text(
        "backup.keep.weekly",
        &COUNT,
        Default("4"),
        "The number of weeks for which the last backup of the week is kept.",
    ),
    text(
        "backup.keep.monthly",
        &COUNT,
        Default("6"),
        "The number of months for which the last backup of the month is kept.",
    ),
];
