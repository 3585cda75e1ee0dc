//! The keys of the section `backup` of the answers file.

use super::repository;
use crate::answers::fields::Requirement::{self, Default, Optional, When};
use crate::answers::fields::Shape::{Integer, Pattern};
use crate::answers::fields::field::{Field, Kind, field, secret, text};
use crate::answers::load::form::{self, Form, forms};

const BACKUP: Requirement = When("`backup`");
const S3: Requirement = When("a repository on S3");

forms! {
    REPOSITORY: "a folder, sftp:..., s3:... or rest:...", Pattern("^(/|sftp:|s3:|rest:).+$"), repository::parse;
    TIME: "a time of day", Pattern("^[0-9]{1,2}:[0-9]{2}$"), repository::time_of_day;
    COUNT: "a number of backups", Integer(0, 9999), repository::count;
}

pub(super) static FIELDS: &[Field] = &[
    field("backup", Kind::Section, Optional, "Backups of all VMs with restic; a timer on each node runs them."),
    text(
        "backup.repository",
        &REPOSITORY,
        BACKUP,
        "A folder that both nodes mount, sftp:USER@HOST:/folder, s3:URL/BUCKET, or rest:URL.",
    ),
    secret("backup.password", BACKUP, "What the backups are encrypted with; keep a copy outside the pair."),
    text(
        "backup.host_key",
        &form::HOST_KEY,
        Optional,
        "Fingerprint of the SFTP server, unless root on both nodes knows its key.",
    ),
    secret("backup.access_key", S3, "The access key."),
    secret("backup.secret_key", S3, "The secret key."),
    secret("backup.login", Optional, "USER:PASSWORD for a REST server."),
    text("backup.append_only", &form::FLAG, Default("false"), "The nodes remove nothing; another machine prunes."),
    field("backup.copy", Kind::Section, Optional, "A second repository, which gets a copy of each backup."),
    text("backup.copy.repository", &REPOSITORY, When("`backup.copy`"), "As `backup.repository`."),
    secret("backup.copy.password", Optional, "Without it, `backup.password`."),
    text("backup.copy.host_key", &form::HOST_KEY, Optional, "As `backup.host_key`."),
    secret("backup.copy.access_key", S3, "The access key."),
    secret("backup.copy.secret_key", S3, "The secret key."),
    secret("backup.copy.login", Optional, "As `backup.login`."),
    text("backup.copy.append_only", &form::FLAG, Default("false"), "As `backup.append_only`."),
    text(
        "backup.verify",
        &form::TEST_SCHEDULE,
        Default("monthly"),
        "How often the repository is checked and each VM's backup is booted.",
    ),
    text(
        "backup.memory",
        &form::JOB_MEMORY,
        Default("1G"),
        "The most that one job may take. Without it, 1.5G for each TiB of storage, if that is more.",
    ),
    text("backup.files", &form::FLAG, Default("false"), "Installs libguestfs on the nodes, for `hapair backup files`."),
    text(
        "backup.schedule",
        &form::SCHEDULE,
        Default("daily"),
        "How often each VM is backed up; `weekly` is on Sundays.",
    ),
    text("backup.at", &TIME, Default("02:00"), "When, by the nodes' clock; with `hourly` only the minute counts."),
    text(
        "backup.freeze",
        &form::FLAG,
        Default("true"),
        "Whether a guest agent freezes the guest's file systems for a moment.",
    ),
    field("backup.keep", Kind::Section, Optional, "Which backups of each VM are kept; one rule is enough to keep one."),
    text("backup.keep.last", &COUNT, Default("3"), "So many of the latest."),
    text("backup.keep.daily", &COUNT, Default("7"), "The last one of so many days."),
    text("backup.keep.weekly", &COUNT, Default("4"), "The last one of so many weeks."),
    text("backup.keep.monthly", &COUNT, Default("6"), "The last one of so many months."),
];
