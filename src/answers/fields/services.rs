//! The keys of alerts, backups, the UPS and the web page.

use super::Need::{self, Default, Optional, When};
use super::field::{Field, Kind, field, secret, text};
use crate::answers::load::form;

const BACKUP: Need = When("`backup`");
const S3: Need = When("a repository on S3");

pub(super) static FIELDS: &[Field] = &[
    field("alerts", Kind::Section, Optional, "Who is told when the pair is not healthy; a timer on each node checks."),
    text("alerts.mail", &form::MAIL, Optional, "The address that gets a mail for each change."),
    text("alerts.from", &form::MAIL, Optional, "Their sender; without it, the recipient."),
    secret(
        "alerts.smtp",
        Optional,
        "The mail server, as smtp://HOST or smtps://USER:PASSWORD@HOST; without it, `sendmail`.",
    ),
    secret("alerts.webhook", Optional, "A URL that gets each change as a POST."),
    text(
        "alerts.format",
        &form::WEBHOOK_FORMAT,
        Default("auto"),
        "The service behind that URL; `auto` goes by its host.",
    ),
    secret(
        "alerts.heartbeat",
        Optional,
        "A URL that is fetched every minute, for a service that notices when that stops.",
    ),
    text("alerts.verify", &form::VERIFY, Default("monthly"), "How often both copies of each mirror are compared."),
    field("backup", Kind::Section, Optional, "Backups of all VMs with restic; a timer on each node runs them."),
    text(
        "backup.repository",
        &form::REPOSITORY,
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
    text("backup.copy.repository", &form::REPOSITORY, When("`backup.copy`"), "As `backup.repository`."),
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
    text(
        "backup.at",
        &form::TIME,
        Default("02:00"),
        "When, by the nodes' clock; with `hourly` only the minute counts.",
    ),
    text(
        "backup.freeze",
        &form::FLAG,
        Default("true"),
        "Whether a guest agent freezes the guest's file systems for a moment.",
    ),
    field("backup.keep", Kind::Section, Optional, "Which backups of each VM are kept; one rule is enough to keep one."),
    text("backup.keep.last", &form::COUNT, Default("3"), "So many of the latest."),
    text("backup.keep.daily", &form::COUNT, Default("7"), "The last one of so many days."),
    text("backup.keep.weekly", &form::COUNT, Default("4"), "The last one of so many weeks."),
    text("backup.keep.monthly", &form::COUNT, Default("6"), "The last one of so many months."),
    field("ups", Kind::Sections, Optional, "One UPS for both nodes, or one for each; the nodes watch it with NUT."),
    text("ups[].feeds", &form::HOST_LABEL, Optional, "The node that it supplies; without this key, both."),
    text(
        "ups[].driver",
        &form::UPS_DRIVER,
        When("there is no `server`"),
        "Most with USB take `usbhid-ups` or `nutdrv_qx`.",
    ),
    text("ups[].port", &form::UPS_PORT, Default("auto"), "Where the driver finds it; for `snmp-ups`, its address."),
    text(
        "ups[].cable",
        &form::HOST_LABEL,
        Optional,
        "The node with its data cable; by default the one it feeds, or the first.",
    ),
    secret("ups[].community", Optional, "For `snmp-ups`; without it, `public`."),
    field("ups[].options", Kind::Texts(&form::UPS_OPTION), Optional, "More settings of the driver, as in ups.conf(5)."),
    text("ups[].server", &form::UPS_SERVER, Optional, "Instead of a driver: the UPS on another NUT server."),
    text(
        "ups[].user",
        &form::UPS_USER,
        Optional,
        "The login that makes `server` wait for the pair; without it, `monuser`.",
    ),
    secret("ups[].password", Optional, "The password of that login; without it, `secret`, as on a Synology NAS."),
    field(
        "web",
        Kind::Section,
        Optional,
        "Both nodes serve the page and the API over HTTPS, to those of `hapair user`.",
    ),
    text("web.port", &form::PORT, Default("443"), "Its port, on all IPv4 addresses of the nodes."),
    text(
        "web.certificate",
        &form::CONFIG,
        When("`web.key`"),
        "Your certificate with its chain: a file on each node. Without it, each makes its own.",
    ),
    text("web.key", &form::CONFIG, When("`web.certificate`"), "Its key, without a passphrase."),
    field(
        "web.proxies",
        Kind::Texts(&form::SERVER),
        Optional,
        "The addresses of your reverse proxies. In their requests, `X-Forwarded-For` names the client.",
    ),
];
