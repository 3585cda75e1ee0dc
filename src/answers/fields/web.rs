//! The keys of the section `web` of the answers file.

use super::Requirement::{Default, Optional, When};
use super::field::{Field, Kind, field, text};
use crate::answers::load::form;

pub(super) static FIELDS: &[Field] = &[
    field(
        "web",
        Kind::Section,
        Optional,
        "The web interface and the API, which both nodes serve over HTTPS to the users created with `hapair user`.",
    ),
    text("web.port", &form::PORT, Default("443"), "The HTTPS port, on all IPv4 addresses of the nodes."),
    text(
        "web.certificate",
        &form::CONFIG,
        When("`web.key` is set"),
        "Your TLS certificate with its chain, as a file on each node. Without this key, each node creates its own certificate.",
    ),
    text(
        "web.key",
        &form::CONFIG,
        When("`web.certificate` is set"),
        "The private key of `web.certificate`, without a passphrase.",
    ),
    field(
        "web.proxies",
        Kind::Texts(&form::SERVER),
        Optional,
        "The addresses of your reverse proxies. For requests from these addresses, hapair takes the client's address from `X-Forwarded-For`.",
    ),
];
