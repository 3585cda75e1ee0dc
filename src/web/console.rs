//! A guest's serial console and screen, each relayed over a connection from the front end.

use std::io;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;

use axum::http::StatusCode;
use rustix::event::{PollFd, PollFlags, poll};

use super::app::RequestContext;
use super::call::{Answer, Console, Refusal, Reply};
use crate::command::vm::screen;
use crate::node::child;
use crate::run::audit::Topic;

/// Relays a console until it ends. If there is no screen, the connection is still accepted and the response's text
/// gives the reason, because JavaScript can't read the body of a refused WebSocket.
pub(super) fn serve(visit: &RequestContext<'_>, kind: Console, vm: &str, stream: &UnixStream) -> Reply<()> {
    let setup = visit.app.poller.latest().setup;
    setup.answers.vm(vm).ok_or_else(|| Refusal::not_found("This pair has no such VM."))?;
    let _slot = visit.slot()?;
    let accept = |text: String| Answer::text(StatusCode::SWITCHING_PROTOCOLS, text).send(stream);
    if kind == Console::Serial {
        // `vm console` follows the guest to the other node by itself.
        let (process, terminal) =
            child::on_terminal(&[&["vm", "console", vm].map(str::to_owned), &visit.app.pair_options[..]].concat())?;
        visit.audit(Topic::Console, &format!("has opened the serial console of {vm}"));
        accept(String::new())?;
        let (mut keys, mut near) = (terminal.try_clone()?, stream.try_clone()?);
        let mut far = stream.try_clone()?;
        std::thread::spawn(move || io::copy(&mut near, &mut keys));
        // Reading from a pseudo-terminal fails with an error, not EOF, when its process ends.
        std::thread::spawn(move || (io::copy(&mut &terminal, &mut far), far.shutdown(Shutdown::Both)));
        // Wait for a hangup instead of the end of the input, which would go unnoticed while the guest accepts no input.
        while poll(&mut [PollFd::new(stream, PollFlags::RDHUP)], None).is_err() {}
        drop(process);
        return Ok(());
    }
    match screen::locate(&setup, vm) {
        Err(why) => accept(format!("{why:#}"))?,
        Ok(place) => {
            visit.audit(Topic::Console, &format!("has opened the screen of {vm}"));
            accept(String::new())?;
            // Errors are ignored: the page reconnects, and then learns what happened to the guest.
            let _ = screen::relay(&setup, &place, stream.try_clone()?.into());
        }
    }
    Ok(())
}
