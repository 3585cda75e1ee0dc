//! A guest's serial console and its screen, each on a connection of the front.

use std::io;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;

use axum::http::StatusCode;
use rustix::event::{PollFd, PollFlags, poll};

use super::app::Visit;
use super::call::{Answer, Console, Refusal, Reply};
use crate::command::vm::screen;
use crate::node::child;
use crate::run::audit::Topic;

/// Returns when it has ended. The answer's text says why there is no screen: a script can't read that of a refused WebSocket.
pub(super) fn serve(visit: &Visit<'_>, kind: Console, vm: &str, stream: &UnixStream) -> Reply<()> {
    let setup = visit.app.poller.latest().setup;
    setup.answers.vm(vm).ok_or_else(|| Refusal::not_found("This pair has no such VM."))?;
    let _slot = visit.slot()?;
    let accept = |text: String| Answer::text(StatusCode::SWITCHING_PROTOCOLS, text).send(stream);
    if kind == Console::Serial {
        // That command follows the guest to the other node by itself.
        let (process, terminal) =
            child::on_terminal(&[&["vm", "console", vm].map(str::to_owned), &visit.app.pair_options[..]].concat())?;
        visit.audit(Topic::Console, &format!("has opened the serial console of {vm}"));
        accept(String::new())?;
        let (mut keys, mut near) = (terminal.try_clone()?, stream.try_clone()?);
        let mut far = stream.try_clone()?;
        std::thread::spawn(move || io::copy(&mut near, &mut keys));
        // A terminal ends with an error.
        std::thread::spawn(move || (io::copy(&mut &terminal, &mut far), far.shutdown(Shutdown::Both)));
        // Not the end of the keys: a guest that takes none would keep that from being seen.
        while poll(&mut [PollFd::new(stream, PollFlags::RDHUP)], None).is_err() {}
        drop(process);
        return Ok(());
    }
    match screen::locate(&setup, vm) {
        Err(why) => accept(format!("{why:#}"))?,
        Ok(place) => {
            visit.audit(Topic::Console, &format!("has opened the screen of {vm}"));
            accept(String::new())?;
            // The page connects again, and is then told what has become of the guest.
            let _ = screen::relay(&setup, &place, stream.try_clone()?.into());
        }
    }
    Ok(())
}
