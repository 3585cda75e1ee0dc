//! The checks that every request has to pass, and the security headers of every response.
//!
//! The token of `hapair web` is the first segment of the path. Unlike a cookie, the path is not sent to other ports of
//! the same machine. Unlike a header, it is also sent for scripts, links and WebSockets.

use axum::extract::{Request, State};
use axum::http::header::{self, HeaderName};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use subtle::ConstantTimeEq as _;

use super::app::AccessMode;
use super::call::{self, Client, Refusal, Reply};
use super::front::{Caller, Front};
use super::login::COOKIE;
use super::roles::{FORGED, READ_ONLY};
use crate::features::users::accounts::TOKEN_PREFIX;
use crate::random;

const LONGEST_PATH: usize = 1024;

pub(super) async fn check(State(front): State<Front>, mut request: Request, next: Next) -> Reply<Response> {
    let nonce = random::hex::<16>()?;
    let caller = Caller { front, client: client(&request, nonce.clone()) };
    let mut response = match admit(&caller, &request) {
        Ok(()) => {
            let wanted = request.uri().path_and_query().map_or("/", |it| it.as_str()).to_owned();
            request.extensions_mut().insert(caller);
            let mut response = next.run(request).await;
            // The only redirect leads to the login, after which the page opens the address in the fragment.
            if let Some(location) = response.headers_mut().get_mut(header::LOCATION) {
                *location = HeaderValue::from_str(&format!("{}#{wanted}", location.to_str()?))?;
            }
            response
        }
        Err(refusal) => {
            if refusal.1.starts_with(FORGED) {
                caller.ask(call::Request::Forged).await?;
            }
            // Close the connection, or an unauthenticated client could occupy all of the server's connections.
            ([(header::CONNECTION, "close")], refusal).into_response()
        }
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

fn value<'a>(request: &'a Request, name: &str) -> Option<&'a str> {
    request.headers().get(name).map(|value| value.to_str().unwrap_or_default())
}

/// Extracts the client's address and credentials. Other applications on the same domain, and a reverse proxy, add their
/// own cookies and credentials, which must be ignored.
fn client(request: &Request, nonce: String) -> Client {
    let cookie = request.headers().get_all(header::COOKIE).iter().find_map(|line| {
        let line = String::from_utf8_lossy(line.as_bytes());
        line.split(';').find_map(|it| it.trim().strip_prefix(COOKIE)).map(str::to_owned)
    });
    let token = value(request, "authorization")
        .and_then(|text| text.split_once(' '))
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        .map(|(_, token)| token.trim().to_owned())
        .filter(|token| cookie.is_none() || token.starts_with(TOKEN_PREFIX));
    Client { address: value(request, "x-real-ip").and_then(|text| text.parse().ok()), cookie, token, nonce }
}

fn admit(Caller { front, client }: &Caller, request: &Request) -> Reply<()> {
    let forbid = |why: &str| Err(Refusal(StatusCode::FORBIDDEN, why.to_owned()));
    let (host, path) = (value(request, "host").unwrap_or_default(), request.uri().path());
    if path.len() > LONGEST_PATH {
        return Err(Refusal(StatusCode::URI_TOO_LONG, "This address is too long.".to_owned()));
    }
    let acts = ![Method::GET, Method::HEAD].contains(request.method()) || value(request, "upgrade").is_some();
    // Browsers send `Origin` with every request that changes state. An API client needs no `Origin`, because it has no
    // cookie that another site could exploit.
    let (mut scheme, mut needs_origin) = ("https://", acts && client.cookie.is_some());
    if let Front::Own(app) = front
        && let AccessMode::Address { token, read_only } = &app.door
    {
        if !is_loopback(host) {
            return forbid("Open this page as 127.0.0.1 or localhost.");
        } else if !bool::from(path.split('/').nth(1).unwrap_or_default().as_bytes().ct_eq(token.as_bytes())) {
            return forbid(
                "The token is missing or wrong. Open the address that `hapair web` has printed; each start makes a new one.",
            );
        } else if acts && *read_only {
            return forbid(READ_ONLY);
        }
        (scheme, needs_origin) = ("http://", acts);
    }
    let Some(origin) = value(request, "origin") else { return if needs_origin { forbid(FORGED) } else { Ok(()) } };
    // Another site can't make a browser send `X-Forwarded-Host`, so the header is accepted from any client. Each proxy
    // of a chain appends a name.
    let forwarded = value(request, "x-forwarded-host").and_then(|hosts| hosts.split(',').next());
    let is_origin = |host: &str| {
        let host = host.trim();
        let host = host.strip_suffix(":443").filter(|_| scheme == "https://").unwrap_or(host);
        origin.strip_prefix(scheme).is_some_and(|name| name.eq_ignore_ascii_case(host))
    };
    match front {
        _ if is_origin(host) => Ok(()),
        Front::Own(_) => forbid(FORGED),
        Front::OnNode(_) if forwarded.is_some_and(is_origin) => Ok(()),
        Front::OnNode(_) => forbid(&format!(
            "{FORGED} Its Origin is {origin:.200}, but its Host is {host:.200}. A reverse proxy has to serve HTTPS, and pass on the \
             browser's Host header with its port. In nginx: proxy_set_header Host $http_host;"
        )),
    }
}

/// Whether `host` is a loopback name. Any port is allowed, since `ssh -L` may use a different one. The check keeps
/// names in somebody else's DNS from reaching this server (DNS rebinding).
fn is_loopback(host: &str) -> bool {
    let name = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    ["127.0.0.1", "localhost", "[::1]"].contains(&name)
}
