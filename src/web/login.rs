//! Who is logged in on this node. Each request is compared with the list of users anew, so a lock-out needs no message.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use jiff::Timestamp;

use super::call::{Answer, Client, Refusal, Reply};
use super::forms::Values;
use super::roles::Person;
use super::throttle::Throttle;
use super::user_file::UserFile;
use crate::node::process::Process;
use crate::pair::users::{Users, secrets};
use crate::{random, time};

/// With that prefix, a browser takes it from no other host, and not over HTTP.
pub(super) const COOKIE: &str = "__Host-hapair=";
const LIFETIME: Duration = Duration::from_secs(12 * 3600);
/// In the History, for a name that no user has: it may be a password in the wrong field.
const STRANGER: &str = "somebody";

pub(super) struct Logins {
    users: UserFile,
    /// By the digest of the cookie: the user's name, when its entry was changed, and when the login began.
    open: Mutex<BTreeMap<String, (String, i64, Instant)>>,
    attempts: Mutex<Attempts>,
}

struct Attempts {
    by_address: Throttle,
    /// Short, so that a stranger can't keep a user out for long.
    by_name: Throttle,
    /// Keeps a program with an old token from flooding the History.
    tokens: Throttle,
    /// A code is good for one login.
    last_period: BTreeMap<String, u64>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn author(name: &str, client: &Client) -> String {
    client.address.map_or_else(|| name.to_owned(), |address| format!("{name} (from {address})"))
}

/// Writes to the node's journal, where `hapair events` finds it.
pub(super) fn audit(name: &str, client: &Client, what: &str) {
    Process::new(["logger", "-t", "hapair", "--", &format!("on the page: {} {what:.300}", author(name, client))])
        .output();
}

/// The page then goes to the address in the text.
fn with_cookie(value: &str, seconds: u64) -> Answer {
    let cookie = format!("{COOKIE}{value}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Strict");
    Answer::text(StatusCode::ACCEPTED, "/").with(&SET_COOKIE, &cookie)
}

impl Logins {
    pub(super) fn new(users: UserFile) -> Self {
        let [by_address, by_name, tokens] = [900, 30, 900].map(Throttle::up_to);
        let attempts = Mutex::new(Attempts { by_address, by_name, tokens, last_period: BTreeMap::new() });
        Self { users, open: Mutex::default(), attempts }
    }

    pub(super) fn begin(&self, client: &Client, values: &Values) -> Reply {
        let field = |name: &str| values.get(name).map_or("", String::as_str);
        let (name, address) = (format!("{:.40}", field("name").trim().to_lowercase()), author("", client));
        // One at a time: each takes memory, and guesses that are sent together must not all pass the throttle.
        let (users, mut attempts, now) = (self.users.current()?, locked(&self.attempts), Instant::now());
        let wait = attempts.by_address.wait(&address, now).max(attempts.by_name.wait(&name, now));
        if !wait.is_zero() {
            let why = format!("Too many logins have failed. Try again in {} s.", wait.as_secs() + 1);
            return Err(Refusal(StatusCode::TOO_MANY_REQUESTS, why));
        }
        let user = users.get(&name);
        let has_password = secrets::is_password(user.and_then(|it| it.password.as_deref()), field("password"));
        let seconds = Timestamp::now().as_second().unsigned_abs();
        let period =
            user.and_then(|it| it.totp.as_ref()).map(|key| secrets::period_of_code(key, field("code"), seconds));
        let has_code = period.is_none_or(|period| period > attempts.last_period.get(&name).copied());
        let why = match user.filter(|_| has_password && has_code) {
            None => "The name, the password or the code is wrong.",
            Some(user) if user.is_locked => "This user is locked; ask an administrator.",
            Some(user) => {
                attempts.by_name.forget(&name);
                attempts.last_period.extend(period.flatten().map(|period| (name.clone(), period)));
                audit(&name, client, "has logged in");
                let (cookie, mut open) = (random::hex::<32>()?, locked(&self.open));
                open.retain(|_, (.., began)| began.elapsed() < LIFETIME);
                open.insert(secrets::digest(&cookie), (name, user.changed, now));
                return Ok(with_cookie(&cookie, LIFETIME.as_secs()));
            }
        };
        attempts.by_address.fail(&address, now);
        attempts.by_name.fail(&name, now);
        audit(user.map_or(STRANGER, |_| &name), client, &format!("could not log in: {why}"));
        Err(Refusal(StatusCode::UNAUTHORIZED, why.to_owned()))
    }

    pub(super) fn end(&self, client: &Client) -> Answer {
        if let Some((name, ..)) = client.cookie.as_ref().and_then(|it| locked(&self.open).remove(&secrets::digest(it)))
        {
            audit(&name, client, "has logged out");
        }
        with_cookie("", 0)
    }

    pub(super) fn identify(&self, client: &Client) -> Reply<Person> {
        if let Some(token) = &client.token {
            return self.by_token(client, &self.users.current()?, token);
        }
        let unknown = || Refusal(StatusCode::UNAUTHORIZED, "You are not logged in, or no longer.".to_owned());
        let login = client.cookie.as_ref().and_then(|it| locked(&self.open).get(&secrets::digest(it)).cloned());
        let (name, changed, _) = login.filter(|(.., began)| began.elapsed() < LIFETIME).ok_or_else(unknown)?;
        let user = self.users.current()?.get(&name).filter(|it| it.changed == changed).cloned().ok_or_else(unknown)?;
        Ok(Person { name: Some(name), user })
    }

    fn by_token(&self, client: &Client, users: &Users, token: &str) -> Reply<Person> {
        let digest = secrets::digest(token);
        let found = users
            .all()
            .find_map(|(name, user)| Some((name, user, user.tokens.values().find(|it| it.digest == digest)?)));
        let (name, why) = match found {
            None => (STRANGER, "This token is unknown, or was revoked.".to_owned()),
            Some((name, user, _)) if user.is_locked => (name.as_str(), "The user of this token is locked.".to_owned()),
            Some((name, _, it)) if it.expires <= Timestamp::now() => (
                name.as_str(),
                format!("This token has expired on {}; `hapair user change` makes a new one.", time::show(it.expires)),
            ),
            Some((name, user, _)) => return Ok(Person { name: Some(name.clone()), user: user.clone() }),
        };
        let (tokens, key) = (&mut locked(&self.attempts).tokens, author(name, client));
        if tokens.wait(&key, Instant::now()).is_zero() {
            tokens.fail(&key, Instant::now());
            audit(name, client, &format!("was refused: {why}"));
        }
        Err(Refusal(StatusCode::UNAUTHORIZED, why))
    }
}
