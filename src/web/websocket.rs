//! Connects a browser's WebSocket to a console that the broker has opened.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::WebSocketUpgrade;
use axum::extract::ws::{CloseFrame, Message, WebSocket, close_code};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, MissedTickBehavior, interval_at, timeout};

use super::call::{Connection, Reply, Request};
use super::front::Caller;

/// The largest message from the browser, in bytes.
const MESSAGE_LIMIT: usize = 64 << 10;
/// The maximum length of the reason in a close frame, in bytes.
const REASON_LIMIT: usize = 123;
/// Pings also keep a reverse proxy from closing a quiet console, which most do after a minute.
const PING_EVERY: Duration = Duration::from_secs(15);
const MISSED_PINGS: u32 = 3;

pub(super) async fn open(caller: Caller, request: Request, upgrade: WebSocketUpgrade) -> Reply<Response> {
    let (answer, connection) = caller.open(request).await?;
    if answer.status != StatusCode::SWITCHING_PROTOCOLS {
        return Ok(answer.into_response());
    }
    Ok(upgrade.max_message_size(MESSAGE_LIMIT).max_frame_size(MESSAGE_LIMIT).on_upgrade(|mut socket| async move {
        relay(&mut socket, connection, PING_EVERY).await;
        close(socket, answer.body).await;
    }))
}

/// Copies data in both directions until one side closes or the browser is gone, meaning that it has missed
/// [`MISSED_PINGS`] pings or accepted no data for that long. Otherwise a suspended laptop would block a guest's only
/// serial console for everybody else.
async fn relay(socket: &mut WebSocket, connection: Connection, ping_every: Duration) {
    let (mut reader, mut writer) = tokio::io::split(connection);
    let (mut buffer, mut unwritten) = (vec![0; MESSAGE_LIMIT], Vec::new());
    let (mut pings, mut unanswered) = (interval_at(Instant::now() + ping_every, ping_every), 0);
    pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        // A guest that echoes accepts no more input until its output is read, so neither direction may block the other.
        let outgoing = tokio::select! {
            read = reader.read(&mut buffer) => match read {
                Ok(count @ 1..) => Message::binary(buffer[..count].to_vec()),
                _ => return,
            },
            _ = pings.tick() => {
                if unanswered == MISSED_PINGS {
                    return;
                }
                unanswered += 1;
                Message::Ping(Bytes::new())
            },
            written = writer.write(&unwritten), if !unwritten.is_empty() => {
                let Ok(count) = written else { return };
                unwritten.drain(..count);
                continue;
            },
            message = socket.recv(), if unwritten.len() < MESSAGE_LIMIT => {
                match message {
                    Some(Ok(Message::Binary(bytes))) => unwritten.extend(bytes),
                    Some(Ok(Message::Text(text))) => unwritten.extend(text.bytes()),
                    Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                    _ => return,
                }
                unanswered = 0;
                continue;
            },
        };
        if !matches!(timeout(ping_every * MISSED_PINGS, socket.send(outgoing)).await, Ok(Ok(()))) {
            return;
        }
    }
}

async fn close(mut socket: WebSocket, reason: String) {
    let first = reason.lines().next().unwrap_or_default();
    let fits = first.char_indices().take_while(|(at, letter)| at + letter.len_utf8() <= REASON_LIMIT);
    let reason: String = fits.map(|(_, letter)| letter).collect();
    // The browser may have gone.
    let frame = CloseFrame { code: close_code::NORMAL, reason: reason.into() };
    let _ = timeout(PING_EVERY, socket.send(Message::Close(Some(frame)))).await;
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Arc, Mutex};

    use tokio::io::{AsyncBufReadExt as _, BufReader};
    use tokio::net::{UnixListener, UnixStream};

    use super::*;

    /// The browser's end and the guest's end of a console that is pinged very often.
    async fn console() -> io::Result<(Connection, UnixStream)> {
        let (folder, (guest, broker)) = (tempfile::tempdir()?, UnixStream::pair()?);
        let (path, broker) = (folder.path().join("socket"), Arc::new(Mutex::new(Some(BufReader::new(broker)))));
        let accept = move |upgrade: WebSocketUpgrade| async move {
            let broker = broker.lock().unwrap().take().unwrap();
            upgrade.on_upgrade(|mut socket| async move { relay(&mut socket, broker, Duration::from_millis(50)).await })
        };
        let router = axum::Router::new().route("/", axum::routing::get(accept));
        tokio::spawn(crate::web::server::serve(UnixListener::bind(&path)?, router));
        let mut browser = BufReader::new(UnixStream::connect(&path).await?);
        let request = "GET / HTTP/1.1\r\nUpgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Version: 13\r\n\
            Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
        browser.write_all(request.as_bytes()).await?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert!(browser.read_line(&mut head).await? > 0, "{head}");
        }
        Ok((browser, guest))
    }

    #[tokio::test]
    async fn a_quiet_console_lasts_as_long_as_its_browser_answers() -> io::Result<()> {
        const PING: u16 = 0x8900;
        const MASKED_PONG: [u8; 6] = [0x8a, 0x80, 0, 0, 0, 0];
        let (mut browser, mut guest) = console().await?;
        for _ in 0..3 * MISSED_PINGS {
            assert_eq!(browser.read_u16().await?, PING);
            browser.write_all(&MASKED_PONG).await?;
        }
        assert_eq!(timeout(Duration::from_secs(60), guest.read(&mut [0])).await??, 0);
        Ok(())
    }

    #[tokio::test]
    async fn a_busy_console_ends_when_its_browser_takes_no_more_data() -> io::Result<()> {
        let (_browser, mut guest) = console().await?;
        timeout(Duration::from_secs(60), async { while guest.write_all(&[0; 4096]).await.is_ok() {} }).await?;
        Ok(())
    }
}
