//! A web server for the files of one folder: the package source of a rehearsal, or an image that BMCs read.

use std::net::SocketAddr;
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
pub(crate) struct FileServer {
    address: SocketAddr,
    _runtime: Runtime,
}

impl FileServer {
    /// Serves the files below `folder` at `address`. Port 0 stands for any free port.
    pub(crate) fn start(folder: &Path, address: SocketAddr) -> Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind(address)).with_context(|| format!("listen on {address}"))?;
        let address = listener.local_addr()?;
        let files = TowerToHyperService::new(ServeDir::new(folder));
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // A rehearsal's relay closes its half of a connection as soon as the machine has sent its last request.
                tokio::spawn(
                    http1::Builder::new().half_close(true).serve_connection(TokioIo::new(stream), files.clone()),
                );
            }
        });
        Ok(Self { address, _runtime: runtime })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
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
        let server = FileServer::start(folder.path(), ([127, 0, 0, 1], 0).into()).unwrap();
        let words = ["-e", include_str!("lab/qemu/relay.pl"), &server.address.port().to_string()].map(str::to_owned);
        let request = "GET /none HTTP/1.1\r\n\r\nGET /Packages HTTP/1.1\r\nConnection: close\r\n\r\n";
        let output = duct::cmd("perl", words).stdin_bytes(request).stdout_capture().unchecked().run().unwrap().stdout;
        assert!(output.starts_with(b"HTTP/1.1 404") && output.ends_with(&packages), "{} bytes", output.len());
    }

    fn ask(server: &FileServer, text: &str) -> String {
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
        let server = FileServer::start(folder.path(), ([127, 0, 0, 1], 0).into()).unwrap();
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
