//! The keys of the section `alerts` of the answers file.

use crate::answers::fields::Requirement::{Default, Optional};
use crate::answers::fields::field::{Field, Kind, field, secret, text};
use crate::answers::load::form;

pub(super) static FIELDS: &[Field] = &[
    field(
        "alerts",
        Kind::Section,
        Optional,
        "Where to send alerts when the pair is not healthy. A timer on each node checks the pair's health.",
    ),
    text(
        "alerts.mail",
        &form::MAILS,
        Optional,
        "The email addresses that receive an alert for each change in the pair's health, separated by commas.",
    ),
    text(
        "alerts.from",
        &form::MAIL,
        Optional,
        "The sender address of alert emails. The default is the first address in `alerts.mail`.",
    ),
    secret(
        "alerts.smtp",
        Optional,
        "The mail server, as smtp://HOST or smtps://USER:PASSWORD@HOST. Without this key, hapair uses `sendmail`.",
    ),
    secret("alerts.webhook", Optional, "A URL that receives a POST request for each change in the pair's health."),
    text(
        "alerts.format",
        &form::WEBHOOK_FORMAT,
        Default("auto"),
        "The service that `alerts.webhook` points to, which determines the message format; `auto` detects the service from the host name in the URL.",
    ),
    secret(
        "alerts.heartbeat",
        Optional,
        "A URL that hapair requests every minute, so that a monitoring service can alert you when the requests stop.",
    ),
    text("alerts.verify", &form::VERIFY, Default("monthly"), "How often both copies of each mirror are compared."),
];
