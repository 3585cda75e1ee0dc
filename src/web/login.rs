//! The login sessions on this node. Each request is checked against the current list of users, so a lock-out takes
//! effect without any notification.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use jiff::Timestamp;

use super::audit::{self, author};
use super::call::{Answer, Client, Refusal, Reply};
use super::forms::Values;
use super::roles::Person;
use super::throttle::Throttle;
use super::user_file::{self, Peer};
use crate::features::users::accounts::{Role, User, Users, secrets};
use crate::run::audit::Topic;
use crate::{random, time};

/// With the `__Host-` prefix, a browser accepts the cookie only from this host and only over HTTPS.
pub(super) const COOKIE: &str = "__Host-hapair=";
const LIFETIME: Duration = Duration::from_secs(12 * 3600);
/// Logged in place of an unknown user name, which may be a password typed into the wrong field.
const UNKNOWN_USER: &str = "somebody";

pub(super) struct Logins {
    peer: Peer,
    /// Sessions by the digest of their cookie: the user's name, when the user's entry was changed, and when the login
    /// started.
    open: Mutex<BTreeMap<String, (String, i64, Instant)>>,
    attempts: Mutex<Attempts>,
}

struct Attempts {
    by_address: Throttle,
    /// Has a short maximum delay, so that an attacker can't keep a user out for long.
    by_name: Throttle,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A node that has booted without its peer may have missed a lock-out. Until its user list is confirmed, the node
/// admits only viewers. Returns the reason if this user has to wait.
fn awaits_confirmation(user: &User) -> Option<&'static str> {
    (user.role != Role::Viewer && !user_file::is_confirmed()).then_some(
        "This node has not reached its peer since it booted, so it may have missed a lock-out, and admits only viewers. \
         To admit everybody, run as root on this node: hapair user confirm",
    )
}

/// A response that sets the session cookie. The page then navigates to the path in the response body.
fn with_cookie(value: &str, seconds: u64) -> Answer {
    let cookie = format!("{COOKIE}{value}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Strict");
    Answer::text(StatusCode::ACCEPTED, "/").with(&SET_COOKIE, &cookie)
}

impl Logins {
    pub(super) fn new(peer: Peer) -> Self {
        let [by_address, by_name] = [900, 30].map(Throttle::up_to);
        Self { peer, open: Mutex::default(), attempts: Mutex::new(Attempts { by_address, by_name }) }
    }

    pub(super) fn log_in(&self, client: &Client, values: &Values) -> Reply {
        let field = |name: &str| values.get(name).map_or("", String::as_str);
        let (name, address) = (format!("{:.40}", field("name").trim().to_lowercase()), author("", client));
        // Handle one login at a time: hashing a password takes memory, and concurrent guesses must not all pass the
        // throttle.
        let (mut attempts, now) = (locked(&self.attempts), Instant::now());
        let wait = attempts.by_address.wait(&address, now).max(attempts.by_name.wait(&name, now));
        if !wait.is_zero() {
            let why = format!("Too many logins have failed. Try again in {} s.", wait.as_secs() + 1);
            return Err(Refusal(StatusCode::TOO_MANY_REQUESTS, why));
        }
        let users = user_file::read()?;
        let user = users.get(&name);
        let has_password = secrets::verify_password(user.and_then(|it| it.password.as_deref()), field("password"));
        let seconds = Timestamp::now().as_second().unsigned_abs();
        let period =
            user.and_then(|it| it.totp.as_ref()).map(|key| secrets::period_of_code(key, field("code"), seconds));
        let is_proved = has_password
            && match period {
                None => true,
                Some(None) => false,
                Some(Some(period)) => self.peer.use_code(&name, period)?,
            };
        let refuse = |status: StatusCode, why: &str| {
            let what = format!("could not log in: {why}");
            audit::write(user.map_or(UNKNOWN_USER, |_| &name), client, Topic::FailedLogin, &what);
            Err(Refusal(status, why.to_owned()))
        };
        let why = match user.filter(|_| is_proved) {
            None => "The name, the password or the code is wrong.",
            Some(user) if user.is_locked => "This user is locked; ask an administrator.",
            Some(user) => {
                attempts.by_name.forget(&name);
                if let Some(why) = awaits_confirmation(user) {
                    return refuse(StatusCode::FORBIDDEN, why);
                }
                audit::write(&name, client, Topic::Login, "has logged in");
                let (cookie, mut open) = (random::hex::<32>()?, locked(&self.open));
                open.retain(|_, (.., began)| began.elapsed() < LIFETIME);
                open.insert(secrets::digest(&cookie), (name, user.changed, now));
                return Ok(with_cookie(&cookie, LIFETIME.as_secs()));
            }
        };
        attempts.by_address.fail(&address, now);
        attempts.by_name.fail(&name, now);
        refuse(StatusCode::UNAUTHORIZED, why)
    }

    pub(super) fn log_out(&self, client: &Client) -> Answer {
        if let Some((name, ..)) = client.cookie.as_ref().and_then(|it| locked(&self.open).remove(&secrets::digest(it)))
        {
            audit::write(&name, client, Topic::Login, "has logged out");
        }
        with_cookie("", 0)
    }

    pub(super) fn identify(&self, client: &Client) -> Reply<Person> {
        if let Some(token) = &client.token {
            return by_token(client, &user_file::read()?, token);
        }
        let unknown = || Refusal(StatusCode::UNAUTHORIZED, "You are not logged in, or no longer.".to_owned());
        let login = client.cookie.as_ref().and_then(|it| locked(&self.open).get(&secrets::digest(it)).cloned());
        let (name, changed, _) = login.filter(|(.., began)| began.elapsed() < LIFETIME).ok_or_else(unknown)?;
        let user = user_file::read()?.get(&name).filter(|it| it.changed == changed).cloned().ok_or_else(unknown)?;
        Ok(Person { name: Some(name), user })
    }
}

fn by_token(client: &Client, users: &Users, token: &str) -> Reply<Person> {
    let digest = secrets::digest(token);
    let found =
        users.all().find_map(|(name, user)| Some((name, user, user.tokens.values().find(|it| it.digest == digest)?)));
    let refuse = |name: &str, status: StatusCode, why: &str| {
        audit::write(name, client, Topic::Refusal, &format!("was refused: {why}"));
        Err(Refusal(status, why.to_owned()))
    };
    let Some((name, user, token)) = found else {
        return refuse(UNKNOWN_USER, StatusCode::UNAUTHORIZED, "This token is unknown, or was revoked.");
    };
    if user.is_locked {
        refuse(name, StatusCode::UNAUTHORIZED, "The user of this token is locked.")
    } else if token.expires <= Timestamp::now() {
        let why =
            format!("This token has expired on {}; `hapair user change` makes a new one.", time::show(token.expires));
        refuse(name, StatusCode::UNAUTHORIZED, &why)
    } else if let Some(why) = awaits_confirmation(user) {
        refuse(name, StatusCode::FORBIDDEN, why)
    } else {
        Ok(Person { name: Some(name.clone()), user: user.clone() })
    }
}
