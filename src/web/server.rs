//! Accepts connections. Any user of this machine can open them, so they are limited in number and in how long they may say nothing.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::serve::Listener;
use hyper::server::conn::http1::Builder;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::sync::Semaphore;

/// Far below the usual limit of 1024 open files, of which the connections to the nodes need some.
const MOST_CONNECTIONS: usize = 100;

/// Also between two requests; a page makes two a second.
const HEADERS_WITHIN: Duration = Duration::from_secs(5);

/// Never returns.
pub(super) async fn serve(mut listener: impl Listener, router: Router) {
    let slots = Arc::new(Semaphore::new(MOST_CONNECTIONS));
    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        let (stream, _) = listener.accept().await;
        let service = TowerToHyperService::new(router.clone());
        tokio::spawn(async move {
            let mut http = Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(HEADERS_WITHIN);
            // A browser may go away at any time.
            let _ = http.serve_connection(TokioIo::new(stream), service).with_upgrades().await;
            drop(slot);
        });
    }
}
