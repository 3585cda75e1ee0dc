//! How the front end, which parses HTTP, reaches the broker.

use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::Arc;

use axum::http::StatusCode;
use tokio::io::{AsyncWriteExt as _, BufReader};

use super::app::App;
use super::broker;
use super::call::{Answer, Client, Connection, Refusal, Reply, Request};

/// Where the front end's broker runs.
#[derive(Clone)]
pub(super) enum Front {
    /// In this process: `hapair web`.
    Own(Arc<App>),
    /// In another process, behind this socket.
    OnNode(PathBuf),
}

/// Sends one client's request to the broker.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) front: Front,
    pub(super) client: Client,
}

impl Caller {
    pub(super) async fn open(&self, request: Request) -> Reply<(Answer, Connection)> {
        let stream = match &self.front {
            Front::Own(app) => {
                let ((near, far), app) = (UnixStream::pair()?, Arc::clone(app));
                std::thread::spawn(move || broker::serve(&app, &far));
                near.set_nonblocking(true)?;
                tokio::net::UnixStream::from_std(near)?
            }
            Front::OnNode(socket) => tokio::net::UnixStream::connect(socket).await.map_err(|_| {
                let why = "hapair-broker.service does not run on this node; try the other one.";
                Refusal(StatusCode::SERVICE_UNAVAILABLE, why.to_owned())
            })?,
        };
        let mut connection = BufReader::new(stream);
        connection.write_all((serde_json::to_string(&(&self.client, request))? + "\n").as_bytes()).await?;
        Ok((Answer::receive(&mut connection).await?, connection))
    }

    pub(super) async fn ask(self, request: Request) -> Reply {
        Ok(self.open(request).await?.0)
    }
}
