//! Tests the UPS section of the answers, and the watcher against an external NUT server: Debian's upsd, upsmon and
//! dummy-ups, on loopback.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};

use hapair::answers::MASK;

use crate::simulator;
use crate::sshd::{free_port, until, whoami};

/// Renders a pair with this UPS into `files` of the folder, or returns the errors.
fn render(folder: &Path, ups: &str) -> Result<(), String> {
    fs::write(folder.join("answers.yaml"), format!("{}\nups:\n  - {ups}\n", simulator::ANSWERS)).unwrap();
    let render = duct::cmd!(simulator::hapair(), "render", "--answers", "answers.yaml", "--out", "files");
    let output = render.dir(folder).stderr_capture().unchecked().run().unwrap();
    output.status.success().then_some(()).ok_or_else(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn drivers_and_options_are_taken_as_nut_writes_them() {
    for (ups, expected) in [
        (r#"{ driver: usbhid-ups, options: ['vendorid = "051D"'] }"#, Ok(r#"vendorid = "051D""#)),
        (r#"{ driver: usbhid-ups, options: ["serial='A 1'"] }"#, Ok(r#"serial = "A 1""#)),
        (r#"{ driver: usbhid-ups, options: ['desc = "19\" rack \#2"'] }"#, Ok(r#"desc = "19\" rack \#2""#)),
        (r#"{ driver: usbhid-ups, options: ['vendorid = "051D'] }"#, Err("write the value without quotes")),
        ("{ driver: usbhid-ups, options: ['vendorid = “051D”'] }", Err("write the value without quotes")),
        ("{ driver: blazer_ser, port: /dev/ttyS0 }", Ok("driver = blazer_ser")),
        ("{ driver: richcomm_usb }", Ok("driver = richcomm_usb")),
        ("{ driver: mge-shut }", Err("name its port")),
        ("{ driver: netxml-ups }", Err("name it as `server`")),
        ("{ driver: usbhid-ups, user: pair }", Err("needs no login")),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let found = render(folder.path(), ups)
            .map(|()| fs::read_to_string(folder.path().join("files/node1/etc/nut/ups.conf")).unwrap());
        match (&found, expected) {
            (Ok(text), Ok(part)) | (Err(text), Err(part)) => assert!(text.contains(part), "{ups}: {text}"),
            _ => panic!("{ups}: {found:?}"),
        }
    }
}

#[test]
fn only_a_serial_cable_opens_the_serial_ports_to_nut() {
    for (ups, is_opened) in [("{ driver: apcsmart, port: /dev/ttyUSB0 }", true), ("{ driver: usbhid-ups }", false)] {
        let folder = tempfile::tempdir().unwrap();
        render(folder.path(), ups).unwrap();
        let plan = duct::cmd!(simulator::hapair(), "plan", "--answers", "answers.yaml", "--offline", "--format", "sh");
        let script = plan.dir(folder.path()).stderr_null().read().unwrap();
        assert_eq!(script.contains("gpasswd --add nut dialout"), is_opened, "{ups}");
    }
}

/// Runs a program with the folder's `etc`, `lib` and `run` mounted over the system's, and with the files `drbd` and
/// `uptime` in /proc.
const AS_NODE: &str = r#"
cp /etc/passwd /etc/group etc && mkdir -p proc && mount --rbind /proc proc || exit
mount --bind etc /etc && mount --bind lib /var/lib && mount --bind run /run && mount -t tmpfs none /proc || exit
[ -e uptime ] || ln -sf proc/uptime uptime
ln -s "$PWD/proc/self" "$PWD/uptime" "$PWD/drbd" /proc && exec "$@"
"#;

/// A NUT server and a node that share one folder.
struct Fixture {
    processes: Vec<duct::Handle>,
    folder: tempfile::TempDir,
    port: u16,
}

impl Fixture {
    /// Sets up a node with a wrong password. The node's log messages and the commands that it starts go to `run/log`.
    fn new() -> Self {
        let room = Self { processes: Vec::new(), folder: tempfile::tempdir().unwrap(), port: free_port() };
        for name in ["hapair", "logger", "wall"] {
            room.stand_in(name, "echo \"${0##*/} $*\" >>/run/log");
        }
        room.write("run/log", "");
        room.write("lib/hapair/record", "");
        room.install("wrong");
        room
    }

    /// NUT's packages have their programs below `usr` from Debian 13 on.
    fn nut(path: &str) -> PathBuf {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/nut");
        [root.join(path), root.join("usr").join(path)].into_iter().find(|it| it.exists()).expect("run tests/tools test")
    }

    fn write(&self, name: &str, text: &str) {
        let (new, path) = (self.folder.path().join("new"), self.folder.path().join(name));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&new, text).unwrap();
        fs::rename(new, path).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    fn start(&mut self, command: &duct::Expression) {
        let folder = self.folder.path();
        let upsc = Self::nut("bin/upsc");
        let path = format!("{}/bin:{}:/usr/bin:/bin", folder.display(), upsc.parent().unwrap().display());
        let libraries = Self::nut(&format!("lib/{}-linux-gnu", std::env::consts::ARCH));
        let command = ["NUT_CONFPATH", "NUT_STATEPATH", "NUT_ALTPIDPATH"]
            .iter()
            .fold(command.env("PATH", path).env("LD_LIBRARY_PATH", libraries), |it, name| it.env(name, folder));
        self.processes.push(command.dir(folder).stdin_null().unchecked().start().unwrap());
    }

    fn start_isolated(&mut self, program: &Path, words: &[&str]) {
        let wrapper = ["-rm", "sh", "-c", AS_NODE, "sh", program.to_str().unwrap()];
        self.start(&duct::cmd("unshare", wrapper.iter().chain(words)));
    }

    /// Sends a request to the NUT server. The result is empty if the server does not respond.
    fn ask(&self, request: &str) -> String {
        let Ok(mut stream) = TcpStream::connect(("127.0.0.1", self.port)) else { return String::new() };
        stream.write_all(format!("{request}\n").as_bytes()).unwrap();
        BufReader::new(stream).lines().next().and_then(Result::ok).unwrap_or_default()
    }

    fn has_logins(&self, count: usize) -> bool {
        self.ask("GET NUMLOGINS ups") == format!("NUMLOGINS ups {count}")
    }

    fn stand_in(&self, name: &str, script: &str) {
        self.write("script", &format!("#!/bin/sh\n{script}\n"));
        duct::cmd!("install", "-D", "script", format!("bin/{name}")).dir(self.folder.path()).run().unwrap();
    }

    /// Gives the node the files that an install would write. `render` masks the password.
    fn install(&self, password: &str) {
        let ups = format!("{{ server: 'ups@127.0.0.1:{}', user: pair, password: '{password}' }}", self.port);
        render(self.folder.path(), &ups).unwrap();
        let (mask, password) = (format!("\"{MASK}\""), serde_json::json!(password).to_string());
        for name in ["etc/hapair/ups.json", "etc/hapair/ups-login.json"] {
            self.write(name, &self.read(&format!("files/node1/{name}")).replace(&mask, &password));
        }
        fs::remove_dir_all(self.folder.path().join("files")).unwrap();
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        for process in &self.processes {
            drop(process.kill());
            drop(process.wait());
        }
    }
}

#[test]
fn a_foreign_nut_server_waits_until_the_guests_are_off() {
    let mut room = Fixture::new();
    let (port, place, user) = (room.port, room.folder.path().display().to_string(), whoami());
    room.write("ups.conf", &format!("[ups]\ndriver = dummy-ups\nport = {place}/ups.seq\n"));
    room.write("ups.seq", "ups.status: OL\nbattery.charge: 100\nbattery.runtime: 3000\n");
    room.write("upsd.conf", &format!("LISTEN 127.0.0.1 {port}\n"));
    room.write(
        "upsd.users",
        "[nas]\npassword = own\nupsmon primary\n[pair]\npassword = \"a \\\"\\#1\"\nupsmon secondary\n",
    );
    let monitor = format!("MONITOR ups@127.0.0.1:{port} 1 nas own primary\nSHUTDOWNCMD \"echo yes >halted\"\n");
    room.write("upsmon.conf", &format!("{monitor}POLLFREQ 1\nPOLLFREQALERT 1\nHOSTSYNC 600\nFINALDELAY 0\n"));
    room.write("lib/pacemaker/cib/cib.xml", "<cib/>");
    room.write("drbd", " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate");
    room.start(&duct::cmd!(Fixture::nut("lib/nut/dummy-ups"), "-a", "ups", "-F", "-u", &user));
    room.start(&duct::cmd!(Fixture::nut("lib/nut/upsd"), "-F", "-u", &user));
    until("the server has the UPS", || room.ask("GET VAR ups ups.status").contains("\"OL\""));
    room.start_isolated(&Fixture::nut("lib/nut/upsmon"), &["-F", "-p"]);
    room.start_isolated(&simulator::hapair(), &["ups", "watch"]);

    let failure = "run/hapair-ups-login-failure";
    until("the wrong password is reported", || {
        room.read(failure).contains("as pair: the server answers ERR ACCESS-DENIED")
    });
    room.install("a \"#1");
    until("the monitor and the node are logged in", || room.has_logins(2) && room.read(failure).is_empty());

    // The shutdown is forced by upsmon; the remaining runtime alone would not trigger it.
    room.write("ups.seq", "ups.status: OB LB\nbattery.charge: 80\nbattery.runtime: 2000\n");
    until("the guests are told to stop", || room.read("run/log").contains("hapair ups stop"));
    assert!(room.ask("GET VAR ups ups.status").contains("\"FSD OB"));
    room.write("lib/pacemaker/cib/cib.xml", "<nvpair id=\"hapair-ups-hold\"/>");
    until("the order is repeated for the guest", || room.read("run/log").matches("hapair ups stop").count() > 1);
    assert!(room.has_logins(2) && room.read("halted").is_empty());

    room.write("drbd", " 0: cs:Connected ro:Secondary/Secondary ds:UpToDate/UpToDate");
    until("the server halts", || !room.read("halted").is_empty());
}

#[test]
fn a_node_that_loses_its_ups_in_a_power_cut_lets_its_peer_read_it() {
    let mut room = Fixture::new();
    room.stand_in("upsc", "mkdir /run/asked && echo 'ups.status: OB'");
    room.stand_in("ssh", "echo \"ssh $*\" >>/run/log; echo 'ups.status: OL'");
    room.start_isolated(&simulator::hapair(), &["ups", "watch"]);
    until("the second reading", || room.read("run/log").matches("the UPS is").count() > 1);
    let log = room.read("run/log");
    assert!(log.contains("root@node2 timeout 4 upsc ups@") && log.contains("the UPS is: on mains"), "{log}");
}

#[test]
fn a_node_that_has_only_rebooted_does_not_take_silence_for_mains() {
    for (how, uptime) in [("reboot", "4000.00\n"), ("poweroff", "2000.00\n"), ("", "2000.00\n")] {
        let mut room = Fixture::new();
        room.write("lib/hapair/ups-left", how);
        room.write("uptime", "0.00\n");
        room.stand_in("upsc", "IFS=. read -r now _ <uptime; echo $((now + 2000)).00 >uptime; exit 1");
        room.stand_in("ssh", "exit 255");
        room.start_isolated(&simulator::hapair(), &["ups", "wait"]);
        assert!(room.processes[0].wait().unwrap().status.success());
        assert_eq!(room.read("uptime"), uptime, "{how}");
    }
}
