//! The keys of the section `encryption` of the answers file.

use crate::answers::fields::Requirement::{Optional, When};
use crate::answers::fields::field::{Field, Kind, field, text};
use crate::answers::load::form::Shape::{OneOf, Pattern};
use crate::answers::load::form::{Form, forms};
use crate::answers::load::{net, value};

/// The value of `tang` for the server that hapair sets up.
pub(super) const WITNESS: &str = "witness";

/// The host of a URL that consists of a scheme, a host, and optionally a port and a plain path.
pub(super) fn host(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"))?;
    let (server, path) = rest.split_once('/').unwrap_or((rest, ""));
    let (host, port) = server.split_once(':').unwrap_or((server, "80"));
    let is_plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    (is_plain && net::host(host).is_ok() && net::port(port).is_ok()).then_some(host)
}

pub(super) fn tang(text: &str) -> Result<String, String> {
    if text.eq_ignore_ascii_case(WITNESS) {
        return Ok(WITNESS.to_owned());
    }
    let why = || {
        format!("{} is not a Tang server; write `witness`, or a URL such as http://192.0.2.9:7500", value::quote(text))
    };
    host(text).map(|_| text.trim_end_matches('/').to_owned()).ok_or_else(why)
}

pub(super) fn thumbprint(text: &str) -> Result<String, String> {
    let is_valid =
        [27, 43].contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    let why = || format!("{} is not a thumbprint; copy the line that `tang-show-keys` prints", value::quote(text));
    is_valid.then(|| text.to_owned()).ok_or_else(why)
}

forms! {
    UNLOCK: "`tpm`, `tang` or `both`", OneOf(&["tpm", "tang", "both"]), |text| UNLOCK.choice(text);
    TANG: "`witness` or a URL", Pattern("^([Ww][Ii][Tt][Nn][Ee][Ss][Ss]|https?://.+)$"), tang;
    THUMBPRINT: "a thumbprint", Pattern("^[A-Za-z0-9_-]{27,43}$"), thumbprint;
}

pub(super) static FIELDS: &[Field] = &[
    field("encryption", Kind::Section, Optional, "With `drbd-per-vm`: encrypts all pools with LUKS2."),
    text(
        "encryption.unlock",
        &UNLOCK,
        When("`encryption` is set"),
        "What a node needs to unlock its disks by itself: its `tpm`, a `tang` server on a third machine, or `both`.",
    ),
    text(
        "encryption.tang",
        &TANG,
        When("`unlock` is `tang` or `both`"),
        "The URL of the Tang server, or `witness` to let hapair set up Tang on the witness.",
    ),
    text(
        "encryption.tang_thumbprint",
        &THUMBPRINT,
        Optional,
        "The thumbprint that `tang-show-keys` prints on the Tang server. Without this key, a node trusts the server that answers at the URL.",
    ),
];
