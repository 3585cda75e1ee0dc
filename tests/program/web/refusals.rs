//! Requests that the server must not carry out.

use std::io::Write as _;
use std::net::TcpStream;

use super::server::Server;
use super::simulated::Cluster;
use crate::sshd::until;

const STOP: &str = "name=web";

fn websocket(headers: &[String]) -> Vec<String> {
    let upgrade = [
        "Connection: Upgrade",
        "Upgrade: websocket",
        "Sec-WebSocket-Version: 13",
        "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
    ];
    headers.iter().cloned().chain(upgrade.map(str::to_owned)).collect()
}

/// The status codes of the requests for a page, a script, a run and both consoles.
fn statuses(server: &Server, token: &str, headers: &[String]) -> [u16; 5] {
    [
        server.raw(&format!("GET /{token}/"), headers, ""),
        server.raw(&format!("GET /{token}/assets/page.js"), headers, ""),
        server.raw(&format!("POST /{token}/run/vm-stop"), headers, STOP),
        server.raw(&format!("GET /{token}/vm/web/serial"), &websocket(headers), ""),
        server.raw(&format!("GET /{token}/vm/web/screen"), &websocket(headers), ""),
    ]
    .map(|response| response.status)
}

#[test]
fn every_request_needs_the_token_the_host_and_the_origin() {
    let cluster = Cluster::new();
    let server = cluster.serve(&[]);
    let (token, own) = (&server.token, server.headers());
    for wrong in ["", &token[1..], &format!("{token}0"), &"0".repeat(token.len())] {
        assert_eq!(statuses(&server, wrong, &own), [403; 5], "{wrong}");
    }
    let with = |host: &str, origin: &str| vec![format!("Host: {host}"), format!("Origin: {origin}"), own[2].clone()];
    for headers in [
        with("pair.example", "http://pair.example"),
        with("localhost.example:80", "http://localhost.example:80"),
        with(&server.host, "http://127.0.0.1:1"),
        with(&server.host, "null"),
    ] {
        assert_eq!(statuses(&server, token, &headers), [403; 5], "{headers:?}");
    }
    assert_eq!(statuses(&server, token, &[own[0].clone(), own[2].clone()]), [200, 200, 403, 403, 403]);
    assert!(!server.raw("GET /", &own, "").text.contains(token));
    let mut stranger = TcpStream::connect(&server.host).unwrap();
    stranger.write_all("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(2).as_bytes()).unwrap();
    assert_eq!(
        std::io::read_to_string(stranger).unwrap().matches("HTTP/1.1 403").count(),
        1,
        "it keeps its connection"
    );
    assert_eq!(server.get("runs/1").status, 404);
    // Simulate access through `ssh -L`, which uses another port.
    assert_eq!(statuses(&server, token, &with("localhost:9000", "http://localhost:9000")), [200, 200, 201, 101, 101]);
    until("web is off", || server.get("runs/1").text.contains(">done<"));
}

#[test]
fn read_only_is_enforced_by_the_server() {
    let cluster = Cluster::new();
    let server = cluster.serve(&["--read-only"]);
    assert_eq!(statuses(&server, &server.token, &server.headers()), [200, 200, 403, 403, 403]);
    assert_eq!([server.post("preview/vm-stop", STOP).status, server.get("report").status], [403; 2]);
    for path in ["", "vm/web", "node/node1", "storage", "backups", "history"] {
        let page = server.get(path);
        assert!(page.status == 200 && !page.text.contains("<button"), "{}", page.text);
        assert!(page.text.contains("content-security-policy: default-src 'none'") && !page.text.contains("unsafe-"));
    }
}

#[test]
fn connections_that_say_nothing_are_closed() {
    use std::io::{Read as _, Write as _};
    let cluster = Cluster::new();
    let server = cluster.serve(&[]);
    let mut idle: Vec<_> = (0..130).map(|_| std::net::TcpStream::connect(&server.host).unwrap()).collect();
    idle[0].write_all(b"GET / HT").unwrap();
    assert_eq!(server.get("").status, 200);
    for stream in &mut idle {
        stream.set_read_timeout(Some(std::time::Duration::from_secs(120))).unwrap();
        stream.read_to_end(&mut Vec::new()).unwrap();
    }
}

#[test]
fn bad_input_starts_nothing() {
    let cluster = Cluster::new();
    let server = cluster.serve(&[]);
    for (path, body, status) in [
        ("run/vm-stop", format!("name={}", "a".repeat(20_000)), 413),
        ("run/vm-stop", "name=--help".to_owned(), 422),
        ("run/vm-stop", "name=web&steps-dir=/tmp".to_owned(), 422),
        ("run/undo", "confirm=office".to_owned(), 404),
    ] {
        assert_eq!(server.post(path, &body).status, status, "{path} {body}");
    }
    assert_eq!(server.get("novnc/core/rfb.js").status, 200);
    for path in
        ["runs/1", "node/node3", "novnc/../javascript/xterm/xterm.css", "novnc/%2e%2e/javascript/xterm/xterm.css"]
    {
        assert_eq!(server.get(path).status, 404, "{path}");
    }
    assert_eq!(server.get(&"a".repeat(2000)).status, 414);
    assert!(server.get("vm/%3Cb%3E").text.contains("There is no VM &lt;b&gt;"));
    // The error quotes a line with a password, and the test client checks every response for passwords.
    cluster.edit_answers("user: fence, password", "usr: fence, password");
    until("the page says what is wrong", || server.get("").text.contains("usr"));
}

#[test]
fn pages_are_served_without_asking_the_nodes() {
    let cluster = Cluster::with_vms(0);
    let server = cluster.serve(&[]);
    let looks = cluster.calls("node1 crm_mon");
    for _ in 0..200 {
        assert!(server.get("").text.contains("No VM yet"));
    }
    assert!(cluster.calls("node1 crm_mon") < looks + 100);
}
