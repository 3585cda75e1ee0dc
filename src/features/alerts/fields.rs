//! The keys of the section `alerts` of the answers file.

use crate::answers::fields::Requirement::{Default, Optional};
use crate::answers::fields::field::{Field, Kind, field, secret, text};
use crate::answers::load::form;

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
];
