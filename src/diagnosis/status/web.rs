//! Problems with the web page that the nodes serve.

use jiff::Timestamp;

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::time;

/// How long before expiry a certificate is reported, in seconds. This is less than the 30 days at which certbot renews.
const EXPIRY_WARNING_SECONDS: i64 = 21 * 24 * 3600;

pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let (Some(web), mut found) = (&seen.answers.web, Vec::new()) else { return Vec::new() };
    for (name, node) in seen.reached() {
        if let Some(unit) = node.notes.get("web-down") {
            let problem =
                Problem::new(Kind::WebDown, Some(name), format!("{name} serves no web page: {unit} does not run"));
            found.push(
                problem
                    .diagnostic(name, format!("journalctl -n 20 -u {unit}"))
                    .hapair("step web", "its users have to log in again"),
            );
        }
        let is_near =
            |end: &Timestamp| node.seconds_since(&end.as_second().to_string()) > Some(-EXPIRY_WARNING_SECONDS);
        if let Some(end) = node.notes.get("certificate-expires").and_then(|text| text.parse().ok()).filter(is_near) {
            let what = format!("the certificate of the web page on {name} is valid only until {}", time::show(end));
            let problem = Problem::new(Kind::CertificateExpiring, Some(name), what);
            let problem =
                web.certificate.iter().fold(problem, |problem, path| problem.safe(name, format!("renew {path}")));
            found.push(problem.hapair("step web", "its users have to log in again"));
        }
    }
    found
}
