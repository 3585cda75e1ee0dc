//! The login sessions on this node. Each request is checked against the current list of users, so a lock-out takes
//! effect without any notification.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use jiff::Timestamp;

use super::audit;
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

/// This many user names can fail at one address, such as a VPN's, before the whole address has to wait.
const FREE_NAMES: u32 = 7;

pub(super) struct Logins {
    pub(super) peer: Peer,
    /// Sessions by the digest of their cookie.
    open: Mutex<BTreeMap<String, Session>>,
    attempts: Mutex<Attempts>,
}

#[derive(Clone)]
struct Session {
    name: String,
    /// The versions of the user's entry with which the session is valid: the latest known version, and the one before it.
    changed: [i64; 2],
    began: Instant,
    /// The key that the user gets when setting up an authenticator.
    offered_key: String,
}

struct Attempts {
    /// Keyed by the address and the name.
    by_client: Throttle,
    /// Has a short maximum delay, so that an attacker can't keep a user out for long.
    by_name: Throttle,
}

impl Attempts {
    fn admit(&self, client: &Client, name: &str, now: Instant) -> Reply<()> {
        let of_address = self.by_client.wait_of_group(&client_key(client, ""), FREE_NAMES, now);
        let wait =
            self.by_client.wait(&client_key(client, name), now).max(self.by_name.wait(name, now)).max(of_address);
        let why = format!("Too many logins have failed. Try again in {} s.", wait.as_secs() + 1);
        if wait.is_zero() { Ok(()) } else { Err(Refusal(StatusCode::TOO_MANY_REQUESTS, why)) }
    }

    fn fail(&mut self, client: &Client, name: &str, now: Instant) {
        self.by_client.fail(&client_key(client, name), now);
        self.by_name.fail(name, now);
    }

    fn forget(&mut self, client: &Client, name: &str) {
        self.by_client.forget(&client_key(client, name));
        self.by_name.forget(name);
    }
}

fn client_key(client: &Client, name: &str) -> String {
    format!("{:?} {name}", client.address)
}

/// An administrator is root on both nodes, so a password alone only allows setting up an authenticator.
pub(super) fn must_enrol(user: &User) -> bool {
    user.role == Role::Administrator && user.totp.is_none()
}

pub(super) fn logged_out() -> Refusal {
    Refusal(StatusCode::UNAUTHORIZED, "You are not logged in, or no longer.".to_owned())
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

/// Adds the session cookie to a response.
fn with_cookie(answer: Answer, value: &str, seconds: u64) -> Answer {
    answer.with(&SET_COOKIE, &format!("{COOKIE}{value}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Strict"))
}

impl Logins {
    pub(super) fn new(peer: Peer) -> Self {
        let [by_client, by_name] = [900, 30].map(Throttle::up_to);
        Self { peer, open: Mutex::default(), attempts: Mutex::new(Attempts { by_client, by_name }) }
    }

    /// `enrolment` makes the response for an administrator who has no authenticator, from the name and a new key.
    pub(super) fn log_in(&self, client: &Client, values: &Values, enrolment: impl Fn(&str, &str) -> Reply) -> Reply {
        let field = |name: &str| values.get(name).map_or("", String::as_str);
        let name = format!("{:.40}", field("name").trim().to_lowercase());
        // Handle one login at a time: hashing a password takes memory, and concurrent guesses must not all pass the
        // throttle.
        let (mut attempts, now) = (locked(&self.attempts), Instant::now());
        attempts.admit(client, &name, now)?;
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
                attempts.forget(client, &name);
                if let Some(why) = awaits_confirmation(user) {
                    return refuse(StatusCode::FORBIDDEN, why);
                }
                audit::write(&name, client, Topic::Login, "has logged in");
                let (cookie, mut open) = (random::hex::<32>()?, locked(&self.open));
                let session =
                    Session { name, changed: [user.changed; 2], began: now, offered_key: secrets::totp_key()? };
                let answer = if must_enrol(user) {
                    enrolment(&session.name, &session.offered_key)?
                } else {
                    Answer::text(StatusCode::ACCEPTED, "/")
                };
                open.retain(|_, session| session.began.elapsed() < LIFETIME);
                open.insert(secrets::digest(&cookie), session);
                return Ok(with_cookie(answer, &cookie, LIFETIME.as_secs()));
            }
        };
        attempts.fail(client, &name, now);
        refuse(StatusCode::UNAUTHORIZED, why)
    }

    pub(super) fn log_out(&self, client: &Client) -> Answer {
        if let Some(Session { name, .. }) =
            client.cookie.as_ref().and_then(|it| locked(&self.open).remove(&secrets::digest(it)))
        {
            audit::write(&name, client, Topic::Login, "has logged out");
        }
        with_cookie(Answer::text(StatusCode::ACCEPTED, "/"), "", 0)
    }

    pub(super) fn identify(&self, client: &Client) -> Reply<Person> {
        if let Some(token) = &client.token {
            return by_token(client, &user_file::read()?, token);
        }
        let (name, user) = self.session_user(client)?;
        if must_enrol(&user) { Err(logged_out()) } else { Ok(Person { name: Some(name), user }) }
    }

    fn session(&self, client: &Client) -> Reply<Session> {
        let session = client.cookie.as_ref().and_then(|it| locked(&self.open).get(&secrets::digest(it)).cloned());
        session.filter(|session| session.began.elapsed() < LIFETIME).ok_or_else(logged_out)
    }

    /// The user of the client's session, even one who has yet to set up an authenticator.
    pub(super) fn session_user(&self, client: &Client) -> Reply<(String, User)> {
        let Session { name, changed, .. } = self.session(client)?;
        let user =
            user_file::read()?.get(&name).filter(|it| changed.contains(&it.changed)).cloned().ok_or_else(logged_out)?;
        Ok((name, user))
    }

    pub(super) fn offered_key(&self, client: &Client) -> Reply<String> {
        Ok(self.session(client)?.offered_key)
    }

    /// Lets a session outlast the change that it has made to its own user. The user's other sessions end. Call this before
    /// the change is stored, because the page keeps sending requests.
    pub(super) fn keep_session(&self, client: &Client, user: &User) -> Reply<()> {
        let changed = [user.ancestors.last().copied().unwrap_or(user.changed), user.changed];
        // The key may be in use now, and must not be shown again.
        let session = Session { changed, offered_key: secrets::totp_key()?, ..self.session(client)? };
        locked(&self.open).extend(client.cookie.as_ref().map(|cookie| (secrets::digest(cookie), session)));
        Ok(())
    }

    /// Checks the password of a user who is logged in, within the limits on failed logins.
    pub(super) fn check_password(&self, client: &Client, name: &str, user: &User, password: &str) -> Reply<()> {
        let (mut attempts, now) = (locked(&self.attempts), Instant::now());
        attempts.admit(client, name, now)?;
        if secrets::verify_password(user.password.as_deref(), password) {
            attempts.forget(client, name);
            return Ok(());
        }
        attempts.fail(client, name, now);
        audit::write(name, client, Topic::FailedLogin, "has given a wrong password on the page Account");
        Err(Refusal::invalid("password: this is not your current password"))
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
