//! A guest's serial console and its screen, each over a WebSocket.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;

use axum::extract::ws::{CloseFrame, Message, WebSocket, close_code};
use axum::extract::{Path, State, WebSocketUpgrade};
use axum::response::Response;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::unix::pipe;

use super::app::{App, Refusal, Reply};
use crate::command::vm::screen;
use crate::node::child;
use crate::run::setup::Setup;

/// The largest message from the browser, in bytes.
const MESSAGE_LIMIT: usize = 64 << 10;
/// What a close frame has room for.
const REASON_LIMIT: usize = 123;

fn setup_with(app: &App, vm: &str) -> Reply<Arc<Setup>> {
    let setup = app.poller.latest().setup;
    setup.answers.vm(vm).ok_or_else(|| Refusal::not_found("This pair has no such VM."))?;
    Ok(setup)
}

fn limited(upgrade: WebSocketUpgrade) -> WebSocketUpgrade {
    upgrade.max_message_size(MESSAGE_LIMIT).max_frame_size(MESSAGE_LIMIT)
}

/// `hapair vm console`, which follows the guest to the other node by itself.
pub(super) async fn serial(
    State(app): State<Arc<App>>,
    Path(vm): Path<String>,
    upgrade: WebSocketUpgrade,
) -> Reply<Response> {
    setup_with(&app, &vm)?;
    let slot = app.slot()?;
    let args = [&["vm".to_owned(), "console".to_owned(), vm], &app.pair_options[..]].concat();
    let (process, terminal) = child::on_terminal(&args)?;
    Ok(limited(upgrade).on_upgrade(|mut socket| async move {
        relay(&mut socket, terminal).await;
        drop((process, slot));
        close(socket, String::new()).await;
    }))
}

/// Unlike `hapair vm console --vnc` it opens no port, which would need no token.
pub(super) async fn screen(
    State(app): State<Arc<App>>,
    Path(vm): Path<String>,
    upgrade: WebSocketUpgrade,
) -> Reply<Response> {
    let (setup, slot) = (setup_with(&app, &vm)?, app.slot()?);
    let (near, far) = UnixStream::pair()?;
    Ok(limited(upgrade).on_upgrade(|mut socket| async move {
        let served = tokio::task::spawn_blocking(move || (screen::serve(&setup, &vm, far.into()), slot).0);
        relay(&mut socket, OwnedFd::from(near).into()).await;
        let error = served.await.ok().and_then(Result::err);
        close(socket, error.map(|error| format!("{error:#}")).unwrap_or_default()).await;
    }))
}

/// tokio's pipes work with any file that can be polled, and it has no type for a terminal.
fn split(file: File) -> io::Result<(pipe::Receiver, pipe::Sender)> {
    rustix::io::ioctl_fionbio(&file, true)?;
    Ok((pipe::Receiver::from_file_unchecked(file.try_clone()?)?, pipe::Sender::from_file_unchecked(file)?))
}

/// Copies both ways until one side ends. An error is an end like any other: a terminal ends with EIO.
async fn relay(socket: &mut WebSocket, file: File) {
    let Ok((mut reader, mut writer)) = split(file) else { return };
    let (mut buffer, mut unwritten) = (vec![0; MESSAGE_LIMIT], Vec::new());
    loop {
        // A guest that echoes takes no more input until its output is read, so neither direction may wait for the other.
        tokio::select! {
            read = reader.read(&mut buffer) => match read {
                Ok(count @ 1..) if socket.send(Message::binary(buffer[..count].to_vec())).await.is_ok() => {}
                _ => return,
            },
            written = writer.write(&unwritten), if !unwritten.is_empty() => match written {
                Ok(count) => drop(unwritten.drain(..count)),
                Err(_) => return,
            },
            message = socket.recv(), if unwritten.len() < MESSAGE_LIMIT => match message {
                Some(Ok(Message::Binary(bytes))) => unwritten.extend(bytes),
                Some(Ok(Message::Text(text))) => unwritten.extend(text.bytes()),
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                _ => return,
            },
        }
    }
}

async fn close(mut socket: WebSocket, reason: String) {
    let first = reason.lines().next().unwrap_or_default();
    let fits = first.char_indices().take_while(|(at, letter)| at + letter.len_utf8() <= REASON_LIMIT);
    let reason: String = fits.map(|(_, letter)| letter).collect();
    // The browser may have gone.
    let _ = socket.send(Message::Close(Some(CloseFrame { code: close_code::NORMAL, reason: reason.into() }))).await;
}
