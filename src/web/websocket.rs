//! Connects a browser's WebSocket to a console that the broker has opened.

use axum::extract::WebSocketUpgrade;
use axum::extract::ws::{CloseFrame, Message, WebSocket, close_code};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::call::{Connection, Reply, Request};
use super::front::Caller;

/// The largest message from the browser, in bytes.
const MESSAGE_LIMIT: usize = 64 << 10;
/// What a close frame has room for.
const REASON_LIMIT: usize = 123;

pub(super) async fn open(caller: Caller, request: Request, upgrade: WebSocketUpgrade) -> Reply<Response> {
    let (answer, connection) = caller.open(request).await?;
    if answer.status != StatusCode::SWITCHING_PROTOCOLS {
        return Ok(answer.into_response());
    }
    Ok(upgrade.max_message_size(MESSAGE_LIMIT).max_frame_size(MESSAGE_LIMIT).on_upgrade(|mut socket| async move {
        relay(&mut socket, connection).await;
        close(socket, answer.body).await;
    }))
}

/// Copies both ways until one side ends.
async fn relay(socket: &mut WebSocket, connection: Connection) {
    let (mut reader, mut writer) = tokio::io::split(connection);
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
