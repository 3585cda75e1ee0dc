//! The keys of the section `web` of the answers file.

use super::Requirement::{Default, Optional, When};
use super::field::{Field, Kind, field, text};
use crate::answers::load::form;

pub(super) static FIELDS: &[Field] = &[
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
