//! What every request has to pass, and the headers of every response.
//!
//! The token is the first part of the path. Unlike a cookie it is not sent to other ports of the same machine, and unlike a header it is
//! also sent for scripts, links and WebSockets.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{self, HeaderName};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use subtle::ConstantTimeEq as _;

use super::app::{App, Refusal, Reply};
use crate::random;

/// Lets xterm.js add its style sheets; new for each response.
#[derive(Debug, Clone)]
pub(super) struct Nonce(pub(super) String);

const LONGEST_PATH: usize = 1024;

pub(super) async fn check(State(app): State<Arc<App>>, mut request: Request, next: Next) -> Reply<Response> {
    let nonce = random::hex::<16>()?;
    request.extensions_mut().insert(Nonce(nonce.clone()));
    let mut response = match admit(&app, &request) {
        Ok(()) => next.run(request).await,
        // Or a stranger could hold all of the server's connections.
        Err(refusal) => ([(header::CONNECTION, "close")], refusal).into_response(),
    };
    // noVNC decodes pictures and cursors through data: URLs.
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-{nonce}'; img-src 'self' data:; connect-src 'self'; \
         form-action 'none'; base-uri 'none'; frame-ancestors 'none'"
    );
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, policy.as_str()),
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "same-origin"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
        (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_str(value)?);
    }
    Ok(response)
}

fn admit(app: &App, request: &Request) -> Reply<()> {
    let forbid = |why: &str| Err(Refusal(StatusCode::FORBIDDEN, why.to_owned()));
    let value = |name: HeaderName| request.headers().get(name).map(|value| value.to_str().unwrap_or_default());
    let host = value(header::HOST).unwrap_or_default();
    if !is_loopback(host) {
        return forbid("Open this page as 127.0.0.1 or localhost.");
    }
    let path = request.uri().path();
    if path.len() > LONGEST_PATH {
        return Err(Refusal(StatusCode::URI_TOO_LONG, "This address is too long.".to_owned()));
    }
    if !bool::from(path.split('/').nth(1).unwrap_or_default().as_bytes().ct_eq(app.token.as_bytes())) {
        return forbid(
            "The token is missing or wrong. Open the address that `hapair web` has printed; each start makes a new one.",
        );
    }
    let acts = ![Method::GET, Method::HEAD].contains(request.method()) || value(header::UPGRADE).is_some();
    // Browsers name the origin of all such requests.
    if value(header::ORIGIN).map_or(acts, |origin| origin.strip_prefix("http://") != Some(host)) {
        return forbid("This request does not come from hapair's own page.");
    }
    if acts && app.read_only {
        return forbid("This page was started with --read-only.");
    }
    Ok(())
}

/// With any port, since `ssh -L` may use another one. What matters is that no name in somebody else's DNS leads here.
fn is_loopback(host: &str) -> bool {
    let name = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    ["127.0.0.1", "localhost", "[::1]"].contains(&name)
}
