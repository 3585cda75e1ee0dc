//! A running `hapair web`, and requests to it that no browser would send.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::pair::assert_no_secret;

pub(super) struct Server {
    process: Child,
    /// `127.0.0.1:PORT`
    pub(super) host: String,
    pub(super) token: String,
}

pub(super) struct Response {
    pub(super) status: u16,
    /// The whole response, including the headers.
    pub(super) text: String,
}

impl Server {
    /// Starts the server. Unless the command sets `XDG_DATA_DIRS`, noVNC and xterm.js come from the copies that
    /// `tests/tools` has unpacked.
    pub(super) fn start(mut command: Command) -> Self {
        if !command.get_envs().any(|(name, _)| name == "XDG_DATA_DIRS") {
            command.env("XDG_DATA_DIRS", Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/web/usr/share"));
        }
        command.args(["--port", "0"]).env("XDG_DATA_HOME", "/nonexistent");
        let mut process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
        let mut address = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut address).unwrap();
        let parts: Vec<&str> = address.split('/').collect();
        Self {
            process,
            host: parts.get(2).expect("hapair web prints its address").to_string(),
            token: parts[3].to_owned(),
        }
    }

    pub(super) fn url(&self, path: &str) -> String {
        format!("http://{}/{}/{path}", self.host, self.token)
    }

    /// Sends a request with exactly these headers. The body of an accepted WebSocket is not read.
    pub(super) fn raw(&self, request: &str, headers: &[String], body: &str) -> Response {
        let mut stream = TcpStream::connect(&self.host).unwrap();
        let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
        let close = if headers.contains("Upgrade") { "" } else { "Connection: close\r\n" };
        // A server that refuses may close before it has read everything.
        let _ = stream.write_all(
            format!("{request} HTTP/1.1\r\n{headers}{close}Content-Length: {}\r\n\r\n{body}", body.len()).as_bytes(),
        );
        let (mut reader, mut text) = (BufReader::new(stream), String::new());
        reader.read_line(&mut text).unwrap();
        if !close.is_empty() {
            let _ = reader.read_to_string(&mut text);
        }
        assert_no_secret(&text);
        Response { status: text.split(' ').nth(1).unwrap().parse().unwrap(), text }
    }

    /// The headers that the page itself sends.
    pub(super) fn headers(&self) -> Vec<String> {
        let form = "Content-Type: application/x-www-form-urlencoded".to_owned();
        vec![format!("Host: {}", self.host), format!("Origin: http://{}", self.host), form]
    }

    pub(super) fn get(&self, path: &str) -> Response {
        self.raw(&format!("GET /{}/{path}", self.token), &self.headers(), "")
    }

    pub(super) fn post(&self, path: &str, body: &str) -> Response {
        self.raw(&format!("POST /{}/{path}", self.token), &self.headers(), body)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Use SIGTERM, because the server has to end its consoles.
        let _ = rustix::process::kill_process(
            rustix::process::Pid::from_child(&self.process),
            rustix::process::Signal::TERM,
        );
        let _ = self.process.wait();
    }
}
