//! Problems with the web page that the nodes serve.

use jiff::Timestamp;

use super::CheckContext;
use super::trouble::{Kind, Trouble};
use crate::time;

/// How long before expiry a certificate is reported, in seconds. This is less than the 30 days at which certbot renews.
const WARNED: i64 = 21 * 24 * 3600;

pub(super) fn troubles(seen: CheckContext<'_>) -> Vec<Trouble> {
    let (Some(web), mut found) = (&seen.answers.web, Vec::new()) else { return Vec::new() };
    for (name, node) in seen.reached() {
        if let Some(unit) = node.notes.get("web-down") {
            let trouble =
                Trouble::new(Kind::WebDown, Some(name), format!("{name} serves no web page: {unit} does not run"));
            found.push(
                trouble
                    .look(name, format!("journalctl -n 20 -u {unit}"))
                    .hapair("step web", "its users have to log in again"),
            );
        }
        let is_near = |end: &Timestamp| node.seconds_since(&end.as_second().to_string()) > Some(-WARNED);
        if let Some(end) = node.notes.get("certificate-expires").and_then(|text| text.parse().ok()).filter(is_near) {
            let what = format!("the certificate of the web page on {name} is valid only until {}", time::show(end));
            let trouble = Trouble::new(Kind::CertificateExpiring, Some(name), what);
            let trouble =
                web.certificate.iter().fold(trouble, |trouble, path| trouble.safe(name, format!("renew {path}")));
            found.push(trouble.hapair("step web", "its users have to log in again"));
        }
    }
    found
}
