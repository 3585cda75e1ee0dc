//! Accepts connections. Any user of this machine can connect, so the number of connections and their idle time are
//! limited.

use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::serve::Listener;
use hyper::server::conn::http1::Builder;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::sync::Semaphore;

/// Far below the usual limit of 1024 open files, because the connections to the nodes need some too.
const MAX_CONNECTIONS: usize = 100;

/// The timeout for request headers, which also limits the idle time between requests. A page sends two requests a
/// second.
const HEADERS_WITHIN: Duration = Duration::from_secs(5);

/// How long a finished connection stays open. A request may be refused before its whole body has arrived. If the socket
/// were closed at once, nginx would fail to send the rest, and respond with 502 instead of the real error.
const LINGER: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };

/// Never returns.
pub(super) async fn serve(mut listener: impl Listener<Io: AsFd>, router: Router) {
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        let (stream, _) = listener.accept().await;
        let service = TowerToHyperService::new(router.clone());
        tokio::spawn(async move {
            let mut http = Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(HEADERS_WITHIN);
            let socket = stream.as_fd().try_clone_to_owned();
            // A browser may go away at any time.
            let served = http.serve_connection(TokioIo::new(stream), service).with_upgrades().await;
            if let (Ok(()), Ok(socket)) = (served, socket) {
                let _ = tokio::task::spawn_blocking(move || linger(&socket)).await;
            }
            drop(slot);
        });
    }
}

/// Waits until the client closes the socket, or [`LINGER`] expires. Reads nothing, since a console may have taken the
/// connection over.
fn linger(socket: &OwnedFd) {
    let _ = poll(&mut [PollFd::new(socket, PollFlags::RDHUP)], Some(&LINGER));
}

#[tokio::test]
async fn a_client_that_is_still_sending_is_not_cut_off_by_its_refusal() -> std::io::Result<()> {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let folder = tempfile::tempdir()?;
    let (path, mut reply) = (folder.path().join("socket"), String::new());
    tokio::spawn(serve(tokio::net::UnixListener::bind(&path)?, Router::new()));
    let mut client = tokio::net::UnixStream::connect(&path).await?;
    client.write_all(b"PUT / HTTP/1.1\r\nConnection: close\r\nContent-Length: 4\r\n\r\n").await?;
    client.read_to_string(&mut reply).await?;
    assert!(reply.starts_with("HTTP/1.1 404"), "{reply}");
    client.write_all(b"late").await
}
