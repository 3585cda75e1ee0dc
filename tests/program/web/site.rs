//! The web service of a simulated node. The broker runs on the node; the front end and a real nginx run outside, where
//! a browser can reach them.

use std::fs;
use std::path::Path;

use super::browser::{Browser, ENTER, TAB};
use super::simulated::Cluster;
use crate::simulator;
use crate::sshd::{free_port, until};

pub(super) const PASSWORD: &str = "correct horse";

pub(super) struct Site {
    processes: Vec<duct::Handle>,
    /// `https://127.0.0.1:PORT`
    pub(super) origin: String,
    pub(super) folder: tempfile::TempDir,
}

impl Site {
    pub(super) fn start(cluster: &Cluster, node: usize) -> Self {
        Self::start_with(cluster, node, "")
    }

    /// Like [`Self::start`], with additional keys in the section `web`.
    pub(super) fn start_with(cluster: &Cluster, node: usize, keys: &str) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        let (place, tools) = (folder.path(), Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/web/usr"));
        fs::write(place.join("answers.yaml"), format!("{}\nweb: {{ port: {port}, {keys} }}\n", simulator::ANSWERS))
            .unwrap();
        duct::cmd!(simulator::hapair(), "render", "--answers", "answers.yaml", "--out", "files")
            .dir(place)
            .stderr_null()
            .run()
            .unwrap();
        let files = place.join(format!("files/node{node}/etc/hapair/web"));
        duct::cmd!("sh", files.join("setup"), "certify", "", "").stderr_null().run().unwrap();
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"))
            .concat();
        let config = fs::read_to_string(files.join("nginx.conf"))
            .unwrap()
            .replace("user hapair-web;", "daemon off; master_process off;")
            .replace("http {", &format!("http {{ {temporary}"))
            .replace("listen ", "listen 127.0.0.1:")
            .replace("/etc/hapair/web", files.to_str().unwrap())
            .replace("/run/hapair-web", "/run")
            .replace("/run", place.to_str().unwrap());
        fs::write(place.join("nginx.conf"), config).unwrap();
        // The broker only checks that these files exist.
        cluster.on(
            node,
            "for file in novnc/core/rfb.js nodejs/xterm/lib/xterm.js; do install -D /dev/null /usr/share/$file; done",
        );
        let broker = cluster.place().with_file_name(format!("shared/broker-{port}"));
        let commands = [
            cluster.ssh(node, &format!("hapair web-service broker /simulator/broker-{port}")),
            duct::cmd!(simulator::hapair(), "web-service", "front", place.join("socket"), broker)
                .env("XDG_DATA_DIRS", tools.join("share")),
            duct::cmd!(tools.join("sbin/nginx"), "-p", place, "-c", "nginx.conf"),
        ];
        let processes = commands.iter().map(|it| it.stdin_null().unchecked().start().unwrap()).collect();
        let site = Self { processes, origin: format!("https://127.0.0.1:{port}"), folder };
        until("the page answers", || site.ask("GET /login", &[], "").0 == 200);
        site
    }

    /// Sends a request, and returns the status and the response including headers. An accepted WebSocket is closed at
    /// once.
    pub(super) fn ask(&self, request: &str, headers: &[&str], body: &str) -> (u16, String) {
        let (method, path) = request.split_once(' ').unwrap();
        let url = format!("{}{path}", self.origin);
        let mut words = vec!["-sik", "--noproxy", "*", "--path-as-is", "--no-buffer", "-X", method, &url];
        words.extend(headers.iter().flat_map(|header| ["-H", header]));
        words.extend(["--data-raw", body].into_iter().filter(|_| method != "GET"));
        let is_console = path.ends_with("/serial") || path.ends_with("/screen");
        let upgrade = [
            "Upgrade: websocket",
            "Connection: upgrade",
            "Sec-WebSocket-Version: 13",
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
        ];
        words.extend(upgrade.iter().filter(|_| is_console).flat_map(|header| ["-H", header]));
        let curl = duct::cmd("curl", words).unchecked().reader().unwrap();
        let text = std::io::read_to_string(std::io::Read::take(&curl, if is_console { 13 } else { u64::MAX })).unwrap();
        curl.kill().unwrap();
        crate::pair::assert_no_secret(&text);
        (text.split(' ').nth(1).map_or(0, |status| status.parse().unwrap()), text)
    }

    /// Logs in without a code, and returns the `Cookie` header for further requests.
    pub(super) fn cookie(&self, name: &str) -> String {
        cookie_of(&self.ask("POST /login", &[], &format!("name={name}&password={PASSWORD}")).1)
    }

    /// Like [`Self::cookie`], for the first login of the user `administrator`, which sets up an authenticator.
    pub(super) fn administrators_cookie(&self, cluster: &Cluster) -> String {
        let (_, text) = self.ask("POST /login", &[], &format!("name=administrator&password={PASSWORD}"));
        let (cookie, key) = (cookie_of(&text), &text.split("id=\"key\">").nth(1).expect(&text)[..32]);
        let origin = format!("Origin: {}", self.origin);
        let enrol = || {
            let form = format!("code={}", code(&|script| cluster.on(1, script), key));
            self.ask("POST /account/authenticator", &[&cookie, &origin], &form).0 == 202
        };
        // The simulated clock may have jumped past the code.
        until("the authenticator is set up", enrol);
        cookie
    }
}

fn cookie_of(response: &str) -> String {
    format!("Cookie: {}", response.split("set-cookie: ").nth(1).expect(response).split(';').next().unwrap())
}

/// Runs a script on a node, and returns its output.
pub(super) type OnNode<'a> = &'a dyn Fn(&str) -> String;

/// The code of the node's next period, which stays valid for a minute at least.
pub(super) fn code(on_node: OnNode<'_>, key: &str) -> String {
    let key = totp_rs::Secret::Encoded(key.to_owned()).to_bytes().unwrap();
    let now: u64 = on_node("date +%s").trim().parse().unwrap();
    totp_rs::TOTP::new(totp_rs::Algorithm::SHA1, 6, 0, 30, key).unwrap().generate(now + 30)
}

/// Enters a code for the key that the dialog shows, until the dialog accepts one.
pub(super) fn enrol(browser: &Browser, on_node: OnNode<'_>) {
    browser.wait_for("dialog", "Set up an authenticator");
    until("the authenticator is set up", || {
        browser.fill(&[("code", &code(on_node, &browser.text("#key")))]);
        browser.click("Save");
        browser.wait_until("!document.querySelector('#key') || !!document.querySelector('dialog .error')");
        browser.text("#key").is_empty()
    });
}

impl Drop for Site {
    fn drop(&mut self) {
        for process in &self.processes {
            let _ = (process.kill(), process.wait());
        }
    }
}

/// Adds a viewer, an operator of this VM and an administrator, named after their roles. Returns each user's
/// `Authorization` header.
pub(super) fn add_users(on_node: impl Fn(&str) -> String, vm: &str) -> [String; 3] {
    ["viewer", "operator", "administrator"].map(|role| {
        let vms = if role == "operator" { format!("--vms {vm}") } else { String::new() };
        let token = on_node(&format!(
            "echo {PASSWORD} | hapair user add {role} --role {role} {vms} --password --token script 2>/dev/null"
        ));
        format!("Authorization: Bearer {}", token.trim())
    })
}

/// Opens an address, and logs in as a user without an authenticator. The user `administrator` then sets one up.
pub(super) fn log_in(browser: &Browser, address: &str, name: &str, on_node: OnNode<'_>) {
    browser.open(address);
    browser.wait_until("document.activeElement.name === 'name'");
    browser.type_keys(&format!("{name}{TAB}{PASSWORD}{ENTER}"));
    if name == "administrator" {
        enrol(browser, on_node);
    }
    browser.wait_for("#user", name);
    browser.wait_for("#age", "Updated");
}
