//! A web server for one folder, the machines' package source. The server listens only on 127.0.0.1, where QEMU forwards the
//! machines' connections to it (`relay.pl`).

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use anyhow::{Context, Result};
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tower_http::services::ServeDir;

/// The server; it ends when this value is dropped.
#[derive(Debug)]
pub(super) struct Server {
    address: SocketAddr,
    _runtime: Runtime,
}

impl Server {
    /// Serves the files below `folder` on a free port.
    pub(super) fn start(folder: &Path) -> Result<Server> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let listener = runtime
            .block_on(TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
            .context("listen on a free port of 127.0.0.1 for the package repository")?;
        let address = listener.local_addr()?;
        let files = TowerToHyperService::new(ServeDir::new(folder));
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // The relay closes its half of a connection as soon as the machine has sent its last request.
                tokio::spawn(
                    http1::Builder::new().half_close(true).serve_connection(TokioIo::new(stream), files.clone()),
                );
            }
        });
        Ok(Server { address, _runtime: runtime })
    }

    /// The port on 127.0.0.1.
    pub(super) fn port(&self) -> u16 {
        self.address.port()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpStream;

    use super::*;

    /// What QEMU starts for each connection of a machine.
    #[test]
    #[allow(clippy::disallowed_methods)]
    fn the_relay_passes_a_whole_connection_on() {
        let folder = tempfile::tempdir().unwrap();
        let packages = vec![b'x'; 1 << 20];
        std::fs::write(folder.path().join("Packages"), &packages).unwrap();
        let server = Server::start(folder.path()).unwrap();
        let words = ["-e", include_str!("relay.pl"), &server.port().to_string()].map(str::to_owned);
        let request = "GET /none HTTP/1.1\r\n\r\nGET /Packages HTTP/1.1\r\nConnection: close\r\n\r\n";
        let output = duct::cmd("perl", words).stdin_bytes(request).stdout_capture().unchecked().run().unwrap().stdout;
        assert!(output.starts_with(b"HTTP/1.1 404") && output.ends_with(&packages), "{} bytes", output.len());
    }

    fn ask(server: &Server, text: &str) -> String {
        let mut stream = TcpStream::connect(server.address).unwrap();
        stream.write_all(text.as_bytes()).unwrap();
        let mut out = String::new();
        stream.read_to_string(&mut out).unwrap();
        out
    }

    #[test]
    fn serves_files_and_nothing_outside() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("a_1%3a2.deb"), "package").unwrap();
        let server = Server::start(folder.path()).unwrap();
        let both = ask(
            &server,
            "HEAD /./a_1%253a2.deb HTTP/1.1\r\n\r\nGET /a_1%253a2.deb HTTP/1.1\r\nConnection: close\r\n\r\n",
        );
        assert_eq!(both.matches("200 OK").count(), 2, "{both}");
        assert!(both.ends_with("\r\n\r\npackage"), "{both}");
        for target in ["/../etc/passwd", "/%2e%2e/etc/passwd", "/", "/none", "/%"] {
            let answer = ask(&server, &format!("GET {target} HTTP/1.0\r\n\r\n"));
            assert!(answer.starts_with("HTTP/1.0 404"), "{target}: {answer}");
        }
        assert!(ask(&server, "POST / HTTP/1.0\r\n\r\n").starts_with("HTTP/1.0 405"));
    }
}
