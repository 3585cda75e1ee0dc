//! Validates the metrics with promtool, and the alerts with a test mail server and webhook.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::io::{BufRead, BufReader, Read as _, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::JoinHandle;

use crate::web::simulated::Cluster;

fn promtool(arguments: &[&str], input: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let run = duct::cmd(root.join("target/tools/promtool/usr/bin/promtool"), arguments).dir(root).stdin_bytes(input);
    let output = run.stderr_to_stdout().stdout_capture().unchecked().run().expect("promtool: run tests/tools test");
    assert!(output.status.success(), "{}\n{input}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn metrics_and_rules_pass_promtool() {
    let cluster = Cluster::new();
    let metrics = || {
        let output = cluster.command(&["status", "--health", "--format", "prometheus"]).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        promtool(&["check", "metrics"], &text);
        text
    };
    let healthy = metrics();
    assert!(
        healthy.contains("\nhapair_healthy{cluster=\"office\"} 1\n") && !healthy.contains("hapair_troubles"),
        "{healthy}"
    );
    cluster.lose_node2();
    let degraded = metrics();
    for line in ["hapair_healthy{cluster=\"office\"} 0", "hapair_node_reachable{cluster=\"office\",node=\"node2\"} 0"] {
        assert!(degraded.lines().any(|found| found == line), "{line}: {degraded}");
    }
    promtool(&["check", "rules", "docs/hapair.rules.yml"], "");
    let rules = include_str!("../../docs/hapair.rules.yml");
    for name in rules.split(|c: char| !c.is_ascii_lowercase() && c != '_').filter(|word| word.starts_with("hapair_")) {
        assert!(format!("{healthy}{degraded}").contains(&format!("\n{name}{{")), "the rules use {name}");
    }
}

/// Serves one connection. Returns the port, and a thread that yields what the server received.
fn serve(talk: fn(BufReader<&TcpStream>) -> String) -> (u16, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (port, std::thread::spawn(move || talk(BufReader::new(&listener.accept().unwrap().0))))
}

fn read_until(client: &mut impl BufRead, end: &str) -> String {
    let mut text = String::new();
    while !text.ends_with(end) && client.read_line(&mut text).unwrap() > 0 {}
    text
}

/// The server's side of a mail, from the greeting on.
const MAIL: [&str; 6] = ["220 test", "250 test", "250 sender", "250 recipient", "354 go on", "250 queued"];

/// Sends each reply, and returns the client's responses.
fn dialogue(client: &mut impl BufRead, mut server: impl Write, replies: &[&str]) -> String {
    let mut heard = String::new();
    for reply in replies {
        server.write_all(format!("{reply}\r\n").as_bytes()).unwrap();
        heard += &read_until(client, if reply.starts_with("354") { "\r\n.\r\n" } else { "\r\n" });
    }
    heard
}

fn smtp_for_two(mut client: BufReader<&TcpStream>) -> String {
    let server = *client.get_ref();
    dialogue(&mut client, server, &[&MAIL[..3], &["550 the first mailbox is gone"], &MAIL[3..]].concat())
}

fn http(client: BufReader<&TcpStream>) -> String {
    http_with::<204>(client)
}

fn http_with<const STATUS: u16>(mut client: BufReader<&TcpStream>) -> String {
    let mut heard = read_until(&mut client, "\r\n\r\n");
    let length = heard.lines().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok()).unwrap_or(0);
    client.by_ref().take(length).read_to_string(&mut heard).unwrap();
    let reply = format!("HTTP/1.1 {STATUS} Test\r\nLocation: /new/t0ken\r\nContent-Length: 0\r\n\r\n");
    client.get_mut().write_all(reply.as_bytes()).unwrap();
    heard
}

/// Sends the test message as the first node would. The second node does not exist.
fn send(alerts: &str) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    let answers = format!(
        "cluster: office\nnodes:\n  - {{ name: a, ssh: local, address: 10.0.0.1 }}\n  - {{ name: b, ssh: 'root@127.0.0.1:9', address: 10.0.0.2 }}\n\
         storage: {{ device: /dev/sda3, layout: ocfs2 }}\nhypervisor: {{ kind: xen }}\nfencing: {{ method: ssh }}\nalerts: {alerts}\n"
    );
    std::fs::write(folder.path().join("hapair.yaml"), answers).unwrap();
    let run = duct::cmd!(env!("CARGO_BIN_EXE_hapair"), "alerts", "send", "--state-dir", "state").dir(folder.path());
    let output = run.env("no_proxy", "*").stderr_to_stdout().stdout_capture().unchecked().run().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn a_message_arrives_by_mail_and_webhook() {
    let [(mail_port, mail), (hook_port, hook), (beat_port, beat)] = [serve(smtp_for_two), serve(http), serve(http)];
    let (code, said) = send(&format!(
        "{{ mail: 'root@example.org,ann@example.org', smtp: 'smtp://127.0.0.1:{mail_port}', webhook: 'http://127.0.0.1:{hook_port}/t0ken', \
         heartbeat: 'http://127.0.0.1:{beat_port}/beat' }}"
    ));
    assert_eq!(code, 0, "{said}");
    let [mail, hook, beat] = [mail, hook, beat].map(|server| server.join().unwrap());
    assert!(
        mail.contains("RCPT TO:<root@example.org>\r\nRCPT TO:<ann@example.org>")
            && mail.contains("\r\nSubject: office: a test from a\r\n"),
        "{mail}"
    );
    let (head, body) = hook.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("POST /t0ken ") && beat.starts_with("GET /beat "), "{head}\n{beat}");
    assert_eq!(serde_json::from_str::<serde_json::Value>(body).unwrap()["from"], "a");
}

#[test]
fn errors_name_the_channel_and_never_the_url() {
    for (alerts, wanted, cause) in [
        ("{ webhook: 'http://127.0.0.1:9/t0ken' }", 1, "webhook: curl: (7)"),
        ("{ webhook: 't0ken' }", 3, "is not a URL"),
        ("{ smtp: 'smtp://me:t0ken@127.0.0.1' }", 3, "needs a recipient"),
        ("{ mail: '-oQ/tmp@example.org' }", 3, "not one plain mail address"),
        ("{ verify: never }", 3, "nobody would be told"),
    ] {
        let (code, said) = send(alerts);
        assert!(code == wanted && said.contains(cause) && !said.contains("t0ken"), "{alerts}: {code}: {said}");
    }
}

#[test]
fn only_a_status_of_2xx_counts_as_delivered() {
    type Talk = fn(BufReader<&TcpStream>) -> String;
    let replies: [(Talk, &str); 7] = [
        (http_with::<200>, ""),
        (http_with::<202>, ""),
        (http_with::<301>, "redirect (HTTP 301)"),
        (http_with::<302>, "redirect (HTTP 302)"),
        (http_with::<308>, "redirect (HTTP 308)"),
        (http_with::<404>, "404"),
        (http_with::<503>, "503"),
    ];
    for (talk, cause) in replies {
        for (tested, other) in [("webhook", "heartbeat"), ("heartbeat", "webhook")] {
            let [port, good] = [serve(talk).0, serve(http).0];
            let (code, said) =
                send(&format!("{{ {tested}: 'http://127.0.0.1:{port}/t0ken', {other}: 'http://127.0.0.1:{good}/' }}"));
            assert_eq!(code, i32::from(!cause.is_empty()), "{tested}, {cause}: {said}");
            assert!(code == 0 || said.contains(&format!("{tested}: ")) && said.contains(cause), "{said}");
            assert!(!said.contains("t0ken"), "{said}");
        }
    }
}

const OFFERS_TLS: [&str; 2] = ["220 test", "250-test\r\n250 STARTTLS"];

/// A mail server with a self-signed certificate, with openssl handling TLS. Returns what the server received over TLS.
fn smtp_with_tls(mut client: BufReader<&TcpStream>) -> String {
    let (folder, mut stream) = (tempfile::tempdir().unwrap(), *client.get_ref());
    let openssl = |words: &str| {
        let mut command = Command::new("openssl");
        command.args(words.split(' ')).current_dir(&folder).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(Stdio::null()).spawn().expect("openssl: run tests/tools test")
    };
    let mut certificate = openssl("req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out cert");
    assert!(certificate.wait().unwrap().success());
    assert!(dialogue(&mut client, stream, &OFFERS_TLS).ends_with("STARTTLS\r\n"));
    let mut server = openssl("s_server -quiet -naccept 1 -key key -cert cert -unix socket");
    let tls = loop {
        if let Ok(tls) = UnixStream::connect(folder.path().join("socket")) {
            break tls;
        }
        assert!(server.try_wait().unwrap().is_none(), "openssl has ended");
        std::thread::sleep(std::time::Duration::from_millis(20));
    };
    stream.write_all(b"220 go on\r\n").unwrap();
    let (mut up, mut down) =
        ((stream.try_clone().unwrap(), tls.try_clone().unwrap()), (tls, stream.try_clone().unwrap()));
    std::thread::spawn(move || std::io::copy(&mut up.0, &mut up.1));
    std::thread::spawn(move || std::io::copy(&mut down.0, &mut down.1));
    let mut inside = BufReader::new(server.stdout.take().unwrap());
    read_until(&mut inside, "\r\n");
    let heard = dialogue(&mut inside, server.stdin.take().unwrap(), &MAIL[1..]);
    server.kill().unwrap();
    server.wait().unwrap();
    stream.shutdown(std::net::Shutdown::Both).ok();
    heard
}

#[test]
fn mail_without_a_login_uses_starttls_if_that_works() {
    let to = |port: u16| send(&format!("{{ mail: root@example.org, smtp: 'smtp://127.0.0.1:{port}' }}"));
    let (port, server) = serve(smtp_with_tls);
    let (code, said) = to(port);
    assert_eq!(code, 0, "{said}");
    assert!(server.join().unwrap().contains("Subject: office: a test"));

    // This server offers TLS, and then fails to negotiate it.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = std::thread::spawn(move || {
        let first = listener.accept().unwrap().0;
        dialogue(&mut BufReader::new(&first), &first, &OFFERS_TLS);
        (&first).write_all(b"220 go on\r\n").unwrap();
        drop(first);
        let second = listener.accept().unwrap().0;
        dialogue(&mut BufReader::new(&second), &second, &[&OFFERS_TLS[..], &MAIL[2..]].concat())
    });
    let (code, said) = to(port);
    assert_eq!(code, 0, "{said}");
    assert!(server.join().unwrap().contains("Subject: office: a test"));
}
