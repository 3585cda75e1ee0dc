//! The node's login to a foreign NUT server. The server's monitor waits for all logins to end before it halts and
//! switches the outlets off. The monitor does not wait for clients that only read. The protocol is RFC 9271.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::command::print_message;
use crate::features::ups::settings::{LOGIN, LOGIN_FAILURE, Login, quoted};

const TIMEOUT: Duration = Duration::from_secs(4);
/// In bytes.
const LONGEST_REPLY: u64 = 1024;

/// A connection that is logged in. The server counts the login until the connection closes.
struct Session {
    login: Login,
    stream: BufReader<TcpStream>,
}

impl Session {
    fn open(login: Login) -> Result<Self> {
        let place = login.server.split_once('@').map_or("", |(_, place)| place);
        let (host, port) = place.split_once(':').unwrap_or((place, "3493"));
        let mut addresses = (host, port.parse::<u16>()?).to_socket_addrs()?;
        let stream = addresses.find_map(|it| TcpStream::connect_timeout(&it, TIMEOUT).ok()).context("no connection")?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let requests = [("USERNAME", &*login.user), ("PASSWORD", &*login.password), ("LOGIN", login.ups())]
            .map(|(verb, value)| format!("{verb} {}", quoted(value)));
        let mut session = Self { login, stream: BufReader::new(stream) };
        for request in requests {
            let reply = session.ask(&request)?;
            ensure!(reply.starts_with("OK"), "the server answers {}", reply.trim().escape_debug());
        }
        Ok(session)
    }

    fn ask(&mut self, request: &str) -> Result<String> {
        self.stream.get_mut().write_all(format!("{request}\n").as_bytes())?;
        let mut reply = String::new();
        ensure!(self.stream.by_ref().take(LONGEST_REPLY).read_line(&mut reply)? > 0, "the server has hung up");
        Ok(reply)
    }
}

/// Logs in or out, or keeps the login alive: upsd drops a client that is quiet for a minute.
fn renew(session: &mut Option<Session>, is_wanted: bool) -> Result<()> {
    // Reread the file each time, since an install may change it. The file is missing until an upgrade reaches the step
    // that writes it.
    let login: Option<Login> = fs::read(LOGIN).ok().and_then(|text| serde_json::from_slice(&text).ok()?);
    let login = login.filter(|_| is_wanted);
    if let Some(mut open) = session.take() {
        let is_kept = login.as_ref() == Some(&open.login);
        if open.ask(if is_kept { "VER" } else { "LOGOUT" }).is_ok() && is_kept {
            *session = Some(open);
            return Ok(());
        }
    }
    let Some(login) = login else { return Ok(()) };
    let what = format!("can't log in to {} as {}", login.server, login.user);
    *session = Some(Session::open(login).context(what)?);
    Ok(())
}

/// Starts a thread that holds the login, so that a slow server or name lookup delays no decision. Every few seconds,
/// the caller must send whether the server should wait for this node. While the login fails, the file [`LOGIN_FAILURE`]
/// contains the reason.
pub(super) fn start() -> Sender<bool> {
    let (sender, wishes) = channel();
    std::thread::spawn(move || {
        let mut session = None;
        while let Ok(oldest) = wishes.recv() {
            let failure = renew(&mut session, wishes.try_iter().last().unwrap_or(oldest)).err();
            let failure = failure.map(|error| format!("{error:#}"));
            if failure != fs::read_to_string(LOGIN_FAILURE).ok() {
                // Ignore errors: only `status` and `check` need the file, so the login can continue without it.
                drop(
                    failure.as_ref().map_or_else(|| fs::remove_file(LOGIN_FAILURE), |it| fs::write(LOGIN_FAILURE, it)),
                );
                if let Some(failure) = failure {
                    print_message(&failure);
                }
            }
        }
    });
    sender
}
