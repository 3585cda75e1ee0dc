//! `hapair web`: the web interface. The pages show the result of `status`, and the buttons run hapair's own commands.

mod account;
mod api;
mod app;
mod assets;
mod audit;
mod backup_files;
mod broker;
mod buttons;
mod call;
mod console;
mod details;
mod dialog;
mod errors;
mod field;
mod forms;
mod front;
mod graphs;
mod guard;
mod history;
mod login;
mod machines;
mod operations;
mod pages;
mod poller;
mod resources;
mod roles;
mod routes;
mod runs;
mod server;
pub mod service;
mod throttle;
mod uploads;
mod user_file;
mod websocket;

use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;

use anyhow::Result;
use tokio::signal::unix::{SignalKind, signal};

use self::app::{AccessMode, App};
use self::front::Front;
use crate::command::{print, print_message};
use crate::exit::{self, WrongUsage};
use crate::run::config::Source;
use crate::run::setup::GlobalOptions;

const DEFAULT_PORT: u16 = 8642;

/// The options of `hapair web`.
#[derive(Debug, Clone, Copy, clap::Args)]
#[group(id = "web")]
pub struct Options {
    /// The port on 127.0.0.1 [default: 8642, or any free one]
    #[arg(long)]
    pub port: Option<u16>,
    /// View only: refuse all operations and consoles
    #[arg(long)]
    pub read_only: bool,
}

/// Prints the address, and serves until Ctrl-C.
pub fn run(source: &Source, global_options: GlobalOptions, options: Options, cli: &clap::Command) -> Result<u8> {
    let door = AccessMode::Address { token: crate::random::hex::<24>()?, read_only: options.read_only };
    let app = Arc::new(App::new(source, global_options, door, cli)?);
    let listener = listen(options.port)?;
    let port = listener.local_addr()?.port();
    listener.set_nonblocking(true)?;
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    runtime.block_on(async {
        let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        poller::Poller::start(&app.poller);
        announce(&app, port, options.read_only)?;
        let server =
            server::serve(tokio::net::TcpListener::from_std(listener)?, routes::router(Front::Own(Arc::clone(&app))));
        tokio::select! {
            () = server => {}
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
        anyhow::Ok(())
    })?;
    // Drops the consoles, and doesn't wait for a preview.
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    app.await_consoles();
    for run in app.runs.unfinished() {
        print_message(&format!("This goes on to its end in the background: {}", run.command));
    }
    Ok(exit::DONE)
}

fn listen(port: Option<u16>) -> Result<TcpListener, WrongUsage> {
    let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let bound = port.map_or_else(|| bind(DEFAULT_PORT).or_else(|_| bind(0)), bind);
    bound.map_err(|error| {
        WrongUsage(format!("can't listen on 127.0.0.1:{}: {error}; choose another --port", port.unwrap_or(0)))
    })
}

fn announce(app: &App, port: u16, read_only: bool) -> Result<()> {
    let power = if read_only { "can see the state of the pair" } else { "is root on both nodes" };
    print_message(&format!("Open this address in a browser. Whoever has it {power}. Ctrl-C ends this."));
    print(&format!("http://127.0.0.1:{port}{}\n", app.root()))?;
    let user = std::env::var("SUDO_USER").or_else(|_| std::env::var("USER")).map(|user| user + "@").unwrap_or_default();
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    print_message(&format!(
        "If the browser is on another machine, run there first:\n  ssh -N -L {port}:127.0.0.1:{port} {user}{host}"
    ));
    Ok(())
}
