//! The web service that always runs on a node. nginx terminates TLS, an unprivileged front end parses the requests, and
//! a broker runs as root.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result};

use super::app::{AccessMode, App};
use super::front::Front;
use super::login::Logins;
use super::poller::Poller;
use super::{audit, broker, routes, server, uploads, user_file};
use crate::command::print_json;
use crate::run::config::Source;
use crate::run::setup::GlobalOptions;

/// The part of the web service to run.
#[derive(Debug, clap::Subcommand)]
pub enum Part {
    /// Read the requests that nginx passes on
    Front {
        /// Where to listen
        socket: PathBuf,
        /// Where the broker listens
        broker: PathBuf,
    },
    /// Authorize and execute the requests
    Broker {
        /// Where to listen
        socket: PathBuf,
        /// The peer's address on the second link
        second_address: Option<std::net::IpAddr>,
    },
    /// Merge the users on standard input into this node's list, and print the result
    Exchange,
}

/// Runs one part of the service. Only [`Part::Exchange`] returns on success.
pub fn run(part: &Part, global_options: GlobalOptions, cli: &clap::Command) -> Result<()> {
    match part {
        Part::Front { socket, broker } => {
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
                let listener = listen(socket)?;
                listener.set_nonblocking(true)?;
                server::serve(
                    tokio::net::UnixListener::from_std(listener)?,
                    routes::router(Front::OnNode(broker.clone())),
                )
                .await;
                Ok(())
            })
        }
        Part::Broker { socket, second_address } => {
            let peer = user_file::Peer { second_address: *second_address };
            let logins = Logins::new(peer);
            let app = Arc::new(App::new(&Source::ThisNode, global_options, AccessMode::Login(Box::new(logins)), cli)?);
            uploads::remove_partial_uploads()?;
            Poller::start(&app.poller);
            std::thread::spawn(audit::sum_up_hourly);
            // Sync the users before the first request, which must not be checked against an old list while the peer is
            // reachable.
            peer.start_sync();
            listen(socket)?.incoming().try_for_each(|stream| {
                let (app, stream) = (Arc::clone(&app), stream?);
                std::thread::spawn(move || broker::serve(&app, &stream));
                Ok(())
            })
        }
        Part::Exchange => {
            let users = user_file::merge(std::io::read_to_string(std::io::stdin())?.as_bytes())?;
            print_json(&serde_json::to_string(&users)?)
        }
    }
}

/// Listens on a world-writable socket. The permissions of the socket's folder control access.
fn listen(socket: &Path) -> Result<UnixListener> {
    let _ = fs::remove_file(socket);
    let listener = UnixListener::bind(socket).with_context(|| format!("listening on {}", socket.display()))?;
    fs::set_permissions(socket, Permissions::from_mode(0o666))?;
    Ok(listener)
}
