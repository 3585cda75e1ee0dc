//! Changes to users from the page: everybody's own password, authenticator and tokens, and the administrators' screen.
//!
//! The broker changes this node's list itself, and then sends the list to the peer. A child process would put the
//! secrets into the output of a run.

use axum::http::StatusCode;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::ValueEnum as _;
use jiff::Timestamp;
use qrcode::QrCode;
use qrcode::render::svg;
use serde_json::json;

use super::app::{App, RequestContext};
use super::call::{Answer, Client, OwnChange, Refusal, Reply, UserChange};
use super::forms::Values;
use super::login::{self, Logins};
use super::roles::Person;
use super::user_file;
use crate::exit::WrongUsage;
use crate::features::users::accounts::{Role, User, Users, secrets};
use crate::features::users::command::{self, Settings};
use crate::run::audit::Topic;
use crate::time;

const MAX_TOKENS: usize = 50;

fn text<'a>(values: &'a Values, name: &str) -> &'a str {
    values.get(name).map_or("", String::as_str)
}

/// Returns a function that turns a message into a refusal about one field.
fn beside<E: ToString>(field: &str) -> impl Fn(E) -> Refusal {
    move |why| Refusal::invalid(format!("{field}: {}", why.to_string()))
}

/// The dialog that shows a new key for an authenticator app, and asks for a code.
pub(super) fn enrolment(app: &App, name: &str, key: &str, needs_password: bool) -> Reply {
    let address = secrets::totp_address(&app.poller.latest().setup.answers.cluster, name, key);
    let picture = STANDARD.encode(QrCode::new(address)?.render::<svg::Color<'_>>().build());
    app.render("authenticator.html", json!({"picture": picture, "key": key, "needs_password": needs_password}))
}

/// Changes the account of the user who is logged in. A token is not enough, and a new credential also needs the password,
/// so that a stolen session can't be made permanent.
pub(super) fn change_own(app: &App, logins: &Logins, client: &Client, change: OwnChange, values: &Values) -> Reply {
    let (name, user) = logins.session_user(client)?;
    let is_first_login = login::must_enrol(&user);
    if is_first_login && change != OwnChange::Authenticator {
        return Err(Refusal(StatusCode::FORBIDDEN, "Set up an authenticator first.".to_owned()));
    }
    let visit = RequestContext { app, person: Person { name: Some(name.clone()), user: user.clone() }, client };
    let mut settings = Settings { name: name.clone(), ..Settings::default() };
    let (mut password, mut key) = (None, None);
    let done = match change {
        OwnChange::Password if text(values, "new") != text(values, "again") => {
            return Err(beside("again")("the two passwords differ"));
        }
        OwnChange::Password => {
            password = Some(command::usable_password(text(values, "new")).map_err(beside("new"))?);
            "has changed the password".to_owned()
        }
        OwnChange::Authenticator => {
            let offered = logins.offered_key(client)?;
            let Some(code) = values.get("code") else { return enrolment(app, &name, &offered, !is_first_login) };
            let now = Timestamp::now();
            let wrong =
                format!("this is not the key's code. Compare your phone's clock with the node's: {}", time::show(now));
            let period = secrets::period_of_code(&offered, code, now.as_second().unsigned_abs());
            key = Some((offered, period.ok_or_else(|| beside("code")(wrong))?));
            "has set up an authenticator".to_owned()
        }
        OwnChange::Token => format!("has created the token {}", read_token(&mut settings, &user, values)?),
        OwnChange::Revoke if !values.contains_key("confirm") => return ask_to_revoke(app, "account/revoke", values),
        OwnChange::Revoke => {
            format!("has revoked the token {}", settings.revoke.insert(text(values, "label").to_owned()))
        }
    };
    if change != OwnChange::Revoke && !is_first_login {
        logins.check_password(client, &name, &user, text(values, "password"))?;
    }
    visit.count_change()?;
    let (_, token) = user_file::update(|users| {
        // An administrator may have locked the user out since the session was checked.
        let mut user = users.get(&name).filter(|now| **now == user).cloned().ok_or_else(login::logged_out)?;
        if let Some((key, period)) = &key {
            user.totp = Some(key.clone());
            users.used_codes.add(&name, *period, "enrolment");
            users.set(&name, user);
        }
        let token = if key.is_some() { None } else { apply(app, &settings, users, password)? };
        logins.keep_session(client, command::known(users, &name)?).map(|()| token)
    })?;
    announce(&visit, logins, &done)?;
    match change {
        _ if is_first_login => Ok(Answer::text(StatusCode::ACCEPTED, "/")),
        OwnChange::Revoke => Ok(Answer::done()),
        _ => app.render("saved.html", json!({"token": token})),
    }
}

/// Carries out a request of the administrators' screen.
pub(super) fn change_other(visit: &RequestContext<'_>, logins: &Logins, change: UserChange, values: &Values) -> Reply {
    let (app, users, name) = (visit.app, user_file::read()?, text(values, "name").trim().to_owned());
    let user = users.get(&name);
    if change == UserChange::Form {
        let vms: Vec<_> = app.poller.latest().setup.answers.vms.iter().map(|vm| vm.name.clone()).collect();
        return app.render(
            "user-form.html",
            json!({"account": user.map(|user| command::as_json((&name, user))), "vms": vms}),
        );
    }
    command::name(&name).map_err(beside("name"))?;
    let mut settings = Settings { name: name.clone(), ..Settings::default() };
    let done = match (change, user) {
        (UserChange::Add, Some(_)) => return Err(beside("name")("there is already a user of this name")),
        (UserChange::Add, None) => format!("has added the user {name}"),
        (_, None) => return Err(Refusal::not_found(format!("There is no user {name}."))),
        // This also ensures that an administrator remains.
        _ if visit.person.name.as_ref() == Some(&name) => {
            return Err(Refusal(StatusCode::CONFLICT, "Change your own account on the page Account.".to_owned()));
        }
        (UserChange::Revoke, _) if !values.contains_key("confirm") => {
            return ask_to_revoke(app, "users/revoke", values);
        }
        (UserChange::Revoke, _) => {
            format!("has revoked the token {} of {name}", settings.revoke.insert(text(values, "label").to_owned()))
        }
        (UserChange::Remove, _) if !values.contains_key("confirm") => {
            return app.confirm("users/remove", values, &format!("Remove the user {name}, with all tokens?"), "Remove");
        }
        (UserChange::Remove, _) => format!("has removed the user {name}"),
        _ => format!("has changed the user {name}"),
    };
    let is_form = matches!(change, UserChange::Add | UserChange::Change);
    let (password, details) = if is_form { read_form(&mut settings, user, values)? } else { Default::default() };
    let (_, token) = user_file::update(|users| match change {
        _ if users.get(&name) != user => {
            Err(Refusal(StatusCode::CONFLICT, format!("{name} has just been changed; try again.")))
        }
        UserChange::Remove => Ok(command::remove(users, &name).map(|()| None)?),
        _ => apply(app, &settings, users, password),
    })?;
    announce(visit, logins, &(done + &details))?;
    if token.is_some() { app.render("saved.html", json!({"token": token})) } else { Ok(Answer::done()) }
}

fn ask_to_revoke(app: &App, route: &str, values: &Values) -> Reply {
    let question = format!("Revoke the token {}? Programs that use it are refused from now on.", text(values, "label"));
    app.confirm(route, values, &question, "Revoke")
}

/// Reads the fields of a new token, and returns its label.
fn read_token(settings: &mut Settings, user: &User, values: &Values) -> Reply<String> {
    let label = command::name(text(values, "label").trim()).map_err(beside("label"))?;
    if user.tokens.contains_key(&label) || user.tokens.len() >= MAX_TOKENS {
        return Err(beside("label")(format!(
            "labels must differ, and a user has at most {MAX_TOKENS} tokens; revoke one first"
        )));
    }
    let days = text(values, "days").trim().parse().ok().filter(|days| *days > 0);
    settings.days = days.ok_or_else(|| beside("days")("enter a number from 1 to 65535"))?;
    Ok(settings.token.insert(label).clone())
}

/// Reads the administrators' form. Returns the new password, and the new settings as text for the audit log.
fn read_form(settings: &mut Settings, user: Option<&User>, values: &Values) -> Reply<(Option<String>, String)> {
    let role =
        Role::from_str(text(values, "role"), false).map_err(|_| beside("role")("choose a role from the list"))?;
    if role == Role::Operator {
        settings.vms = text(values, "vms").split(',').filter(|vm| !vm.is_empty()).map(str::to_owned).collect();
        if settings.vms.is_empty() {
            return Err(beside("vms")("an operator needs at least one VM"));
        }
    }
    (settings.role, settings.locked) = (Some(role), Some(values.contains_key("locked")));
    settings.totp = values.contains_key("reset-totp").then_some(false);
    if !text(values, "label").trim().is_empty() {
        read_token(settings, user.unwrap_or(&User::default()), values)?;
    }
    let is_needed = user.is_none() && settings.token.is_none();
    let password = Some(text(values, "password")).filter(|password| is_needed || !password.is_empty());
    let password = password.map(command::usable_password).transpose().map_err(beside("password"))?;
    let flags = [
        (settings.locked == Some(true), "locked"),
        (password.is_some(), "new password"),
        (settings.totp.is_some(), "authenticator removed"),
        (settings.token.is_some(), "new token"),
    ];
    let parts = [text(values, "role")].into_iter().chain(settings.vms.iter().map(String::as_str));
    let parts: Vec<&str> =
        parts.chain(flags.into_iter().filter_map(|(is_set, words)| is_set.then_some(words))).collect();
    Ok((password, format!(" ({})", parts.join(", "))))
}

/// Applies settings as `hapair user` does, and returns the new token, if any.
fn apply(app: &App, settings: &Settings, users: &mut Users, password: Option<String>) -> Reply<Option<String>> {
    match settings.apply(&app.poller.latest().setup, users, password.map(|password| || Ok(password))) {
        Ok(mut secrets) => Ok(secrets.pop().map(|(_, token)| token)),
        Err(error) if error.is::<WrongUsage>() => Err(Refusal::invalid(error.to_string())),
        Err(error) => Err(error.into()),
    }
}

/// Logs what was `done`, and sends the list to the peer. If the peer is down, it gets the list later.
fn announce(visit: &RequestContext<'_>, logins: &Logins, done: &str) -> Reply<()> {
    visit.audit(Topic::Account, done);
    Ok(logins.peer.exchange().map(drop)?)
}
