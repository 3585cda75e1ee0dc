//! `make matrix PART=redfish`: hapair's test of a login and Debian's `fence_redfish`, against the emulator of sushy-tools.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use hapair::answers::Secret;
use hapair::node::Transport as _;
use hapair::node::local::Local;
use hapair::pair::fencing::login::Login;
use hapair::pair::fencing::redfish::{Bmc, PINNED_SCRIPT};

/// The folder that `tests/lab/redfish-tools` sets up.
const TOOLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/tools/redfish");
const PASSWORD: &str = "a b:c$d";

struct Emulator {
    process: duct::Handle,
    port: u16,
    folder: tempfile::TempDir,
}

impl Emulator {
    /// Starts an emulator with this number of powered-on machines and a self-signed certificate.
    fn start(machines: usize) -> Self {
        const PREPARE: &str = r#"
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bmc -keyout key -out certificate 2>/dev/null
            "$0/venv/bin/python" -c 'import bcrypt, sys; print("fence:" + bcrypt.hashpw(sys.argv[1].encode(), bcrypt.gensalt(4)).decode())' "$1" >users"#;
        let folder = tempfile::tempdir().unwrap();
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        duct::cmd!("sh", "-ec", PREPARE, TOOLS, PASSWORD).dir(folder.path()).run().unwrap();
        let machine = |n: usize| {
            format!("{{'uuid': '00000000-0000-0000-0000-00000000000{n}', 'name': 'm{n}', 'power_state': 'On'}}")
        };
        let (here, systems) = (folder.path().display(), (0..machines).map(machine).collect::<Vec<_>>().join(", "));
        let config = format!(
            "SUSHY_EMULATOR_AUTH_FILE = '{here}/users'\nSUSHY_EMULATOR_STATE_DIR = '{here}'\nSUSHY_EMULATOR_FAKE_SYSTEMS = [{systems}]\n"
        );
        std::fs::write(folder.path().join("config"), config).unwrap();
        let options =
            format!("--fake --config {here}/config -i 127.0.0.1 -p {port} --ssl-certificate certificate --ssl-key key");
        let command = duct::cmd(format!("{TOOLS}/venv/bin/sushy-emulator"), options.split(' '));
        let process = command.dir(folder.path()).stdout_null().stderr_null().unchecked().start().unwrap();
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(process.try_wait().unwrap().is_none(), "sushy-emulator has ended");
            std::thread::sleep(Duration::from_millis(100));
        }
        Self { process, port, folder }
    }

    /// The agent's parameters as the wizard writes them. `changes` come first and take precedence.
    fn parameters(&self, changes: &[(&str, &str)]) -> Vec<(String, Secret)> {
        let port = self.port.to_string();
        let usual = [
            ("ip", "127.0.0.1"),
            ("ipport", &port),
            ("username", "fence"),
            ("password", PASSWORD),
            ("ssl_insecure", "1"),
        ];
        changes.iter().chain(&usual).map(|(name, value)| ((*name).to_owned(), Secret::new(*value))).collect()
    }

    fn login(&self, changes: &[(&str, &str)]) -> String {
        let parameters = self.parameters(changes);
        let bmc = Bmc(&parameters);
        match bmc.evaluate(&Local::new().exec(&bmc.read().unwrap()).unwrap(), "node2") {
            Login::Fails(what, _) => what,
            other => format!("{other:?}"),
        }
    }

    /// Calls the fence agent as Pacemaker does, and returns its exit code.
    fn agent(&self, action: &str) -> Option<i32> {
        let line = |(name, value): &(String, Secret)| format!("{name}={}\n", value.reveal());
        let input: String = self.parameters(&[("action", action)]).iter().map(line).collect();
        let agent = duct::cmd!(format!("{TOOLS}/venv/bin/python"), format!("{TOOLS}/agents/usr/sbin/fence_redfish"));
        let agent = agent.env("PYTHONPATH", format!("{TOOLS}/agents/usr/share/fence")).env("no_proxy", "127.0.0.1");
        agent.stdin_bytes(input).unchecked().run().unwrap().status.code()
    }
}

impl Emulator {
    /// The certificate's fingerprint as `openssl` prints it: in upper case, with colons.
    fn fingerprint(&self) -> String {
        let shown = duct::cmd!("openssl", "x509", "-noout", "-fingerprint", "-sha256", "-in", "certificate");
        shown.dir(self.folder.path()).read().unwrap().split_once('=').unwrap().1.to_owned()
    }

    /// Runs hapair's agent, which stores its state in this emulator's folder. Returns its exit code and its output.
    fn pinned_agent(&self, action: &str, fingerprint: &str) -> (Option<i32>, String) {
        let line = |(name, value): &(String, Secret)| format!("{name}={}\n", value.reveal());
        let parameters = self.parameters(&[("action", action), ("ssl_fingerprint", fingerprint)]);
        let input: String = parameters.iter().filter(|(name, _)| name != "ssl_insecure").map(line).collect();
        let script = PINNED_SCRIPT.replace("/run/hapair", self.folder.path().to_str().unwrap());
        let agent = duct::cmd!(format!("{TOOLS}/venv/bin/python"), "-c", script)
            .env("PATH", format!("{TOOLS}/agents/usr/sbin"));
        let agent = agent.env("PYTHONPATH", format!("{TOOLS}/agents/usr/share/fence")).env("no_proxy", "127.0.0.1");
        let output = agent.stdin_bytes(input).stdout_capture().unchecked().run().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

impl Drop for Emulator {
    fn drop(&mut self) {
        let _ = self.process.kill();
    }
}

#[test]
#[ignore = "needs sushy-tools, which Debian 12 does not have: make matrix PART=redfish"]
fn what_passes_the_test_of_the_login_lets_the_agent_switch_the_power() {
    let bmc = Emulator::start(1);
    for (change, words) in [
        (("password", "wrong"), "does not accept the user fence"),
        (("ssl_insecure", "0"), "does not trust"),
        (("ipport", "1"), "does not answer"),
        (("systems_uri", "/redfish/v1/Systems/nobody"), "shows no system"),
    ] {
        assert!(bmc.login(&[change]).contains(words), "{}", bmc.login(&[change]));
    }
    assert_eq!(bmc.login(&[]), "Works");
    // `status` ends with 2 for a machine that is off.
    assert_eq!(["status", "off", "status", "on", "status"].map(|action| bmc.agent(action)), [0, 0, 2, 0, 0].map(Some));

    let chassis = Emulator::start(2);
    assert!(chassis.login(&[]).contains("several systems"));
    assert_eq!(chassis.login(&[("systems_uri", "/redfish/v1/Systems/00000000-0000-0000-0000-000000000000")]), "Works");
}

#[test]
#[ignore = "needs sushy-tools, which Debian 12 does not have: make matrix PART=redfish"]
fn the_pinned_agent_switches_only_the_bmc_with_that_certificate() {
    let bmc = Emulator::start(1);
    let (right, wrong) = (bmc.fingerprint(), "0".repeat(64));
    assert!(bmc.pinned_agent("metadata", &right).1.contains(r#"<parameter name="ssl_fingerprint""#));
    assert_eq!(bmc.pinned_agent("off", &wrong).0, Some(1));
    let note = std::fs::read_to_string(bmc.folder.path().join(format!("bmc-certificate-{wrong}"))).unwrap();
    assert_eq!(note.trim(), right.replace(':', "").to_lowercase());
    let codes = ["status", "off", "status", "on", "monitor"].map(|action| bmc.pinned_agent(action, &right).0);
    assert_eq!(codes, [0, 0, 2, 0, 0].map(Some));
}

/// A server with a self-signed certificate, on which the path `/new` is a powered-on machine.
fn plain_server() -> Emulator {
    // With -HTTP, each file is a whole response.
    const SERVE: &str = r#"openssl req -x509 -newkey ed25519 -nodes -subj /CN=bmc -keyout key -out certificate 2>/dev/null
        exec openssl s_server -quiet -HTTP -key key -cert certificate -accept "127.0.0.1:$0""#;
    let folder = tempfile::tempdir().unwrap();
    let place = folder.path().to_owned();
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let server = duct::cmd!("sh", "-ec", SERVE, port.to_string()).dir(&place).stdout_null().stderr_null();
    let bmc = Emulator { process: server.unchecked().start().unwrap(), port, folder };
    while TcpStream::connect(("127.0.0.1", port)).is_err() {
        assert!(bmc.process.try_wait().unwrap().is_none(), "openssl has ended");
        std::thread::sleep(Duration::from_millis(100));
    }
    std::fs::write(place.join("new"), "HTTP/1.0 200 OK\r\n\r\n{\"PowerState\": \"On\"}").unwrap();
    bmc
}

#[test]
fn a_login_is_sent_only_to_the_pinned_certificate() {
    let bmc = plain_server();
    let login = |key: &str, value: &str| bmc.login(&[("systems_uri", "/new"), (key, value)]);
    let line_to_add = format!("`ssl_fingerprint: {}`", bmc.fingerprint().replace(':', "").to_lowercase());
    assert_eq!(login("ssl_fingerprint", &bmc.fingerprint()), "Works");
    // The usual parameters have `ssl_insecure`, which must not override a pin.
    let changed = login("ssl_fingerprint", &"0".repeat(64));
    assert!(changed.contains("another certificate") && changed.contains(&line_to_add), "{changed}");
    let unknown = login("ssl_insecure", "0");
    assert!(unknown.contains("does not trust") && unknown.contains(&line_to_add), "{unknown}");
}

#[test]
fn a_redirect_is_followed_only_within_the_bmc() {
    let bmc = plain_server();
    let (place, port) = (bmc.folder.path(), bmc.port);
    for (status, target, words) in [
        (308, "/new".to_owned(), "Works"),
        (302, "new".to_owned(), "Works"),
        (301, format!("https://127.0.0.1:{port}/new"), "Works"),
        (307, format!("https://localhost:{port}/new"), "redirects"),
        (301, format!("http://127.0.0.1:{port}/new"), "redirects"),
        (301, "/old".to_owned(), "redirects"),
    ] {
        std::fs::write(place.join("old"), format!("HTTP/1.0 {status} Moved\r\nLocation: {target}\r\n\r\n")).unwrap();
        let said = bmc.login(&[("systems_uri", "/old")]);
        assert!(said.contains(words), "{target}: {said}");
    }
}
