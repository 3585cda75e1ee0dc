use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Instant;

use super::*;
use crate::lab::command;

const RESET_OFF_TIME: Duration = Duration::from_secs(1);

/// A machine that only counts how often it is started.
#[derive(Debug, Default)]
struct Counter {
    on: AtomicBool,
    starts: AtomicU32,
}

impl Chassis for Counter {
    fn is_on(&self) -> bool {
        self.on.load(Ordering::Relaxed)
    }

    fn power_on(&self) -> Result<()> {
        self.starts.fetch_add(1, Ordering::Relaxed);
        self.on.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn power_off(&self) -> Result<()> {
        self.on.store(false, Ordering::Relaxed);
        Ok(())
    }
}

/// Runs ipmitool against a BMC, over the network.
fn ipmitool(access: &answers::Bmc, port: u16, password: &str, words: &[&str]) -> Result<String> {
    // On a busy machine even a working BMC may be slow, and a command that is sent twice is carried out twice.
    ipmitool_with_timeout("10", access, port, password, words)
}

fn ipmitool_with_timeout(
    seconds: &str,
    access: &answers::Bmc,
    port: u16,
    password: &str,
    words: &[&str],
) -> Result<String> {
    let port = port.to_string();
    let password = format!("IPMI_PASSWORD={password}");
    let mut all = vec![password.as_str(), "ipmitool", "-I", "lanplus", "-N", seconds, "-R", "2"];
    all.extend(["-H", &access.address, "-p", &port, "-U", &access.user, "-E"]);
    all.extend(words);
    command::run("ask a BMC", "env", &all)
}

/// A free UDP port of this machine, outside the range from which the kernel picks ports by itself.
fn port() -> u16 {
    let [port] = crate::lab::qemu::free_ports().unwrap();
    port
}

fn until_it_answers(bmc: &Bmc, port: u16) -> String {
    let password = bmc.access().password.reveal().to_owned();
    for _ in 0..200 {
        if let Ok(text) = ipmitool_with_timeout("1", bmc.access(), port, &password, &["power", "status"]) {
            return text;
        }
    }
    panic!("the BMC does not answer: {}", fs::read_to_string(bmc.folder.join("log")).unwrap_or_default());
}

#[test]
fn it_really_switches() {
    let folder = tempfile::tempdir().unwrap();
    let (machine, port) = (Arc::new(Counter::default()), port());
    let mut bmc =
        Bmc::start(folder.path(), "127.0.0.1", port, Arc::clone(&machine) as Arc<dyn Chassis>, RESET_OFF_TIME).unwrap();
    assert_eq!(until_it_answers(&bmc, port), "Chassis Power is off\n");
    let password = bmc.access().password.reveal().to_owned();
    let tell = |words: &[&str]| ipmitool(bmc.access(), port, &password, words);
    tell(&["power", "on"]).unwrap();
    assert_eq!(tell(&["power", "status"]).unwrap(), "Chassis Power is on\n");
    tell(&["power", "reset"]).unwrap();
    // The machine is off for a while, and then starts again.
    let began = Instant::now();
    while machine.starts.load(Ordering::Relaxed) < 2 {
        assert!(began.elapsed() < Duration::from_secs(300), "it stays off");
        thread::sleep(Duration::from_millis(20));
    }
    assert!(machine.is_on());
    tell(&["power", "off"]).unwrap();
    assert!(!machine.is_on());
    let mut done = bmc.executed_commands();
    // On a busy host, ipmitool repeats a command before it has the answer.
    done.dedup();
    assert_eq!(done, ["set power 1", "set reset 1", "set power 0"]);
    let wrong = ipmitool(bmc.access(), port, "wrong", &["power", "on"]).unwrap_err().to_string();
    assert!(wrong.contains("Unable to establish IPMI v2 / RMCP+ session") && !machine.is_on(), "{wrong}");
    // The BMC's own power is cut, and restored.
    bmc.set_powered(false).unwrap();
    assert!(ipmitool_with_timeout("1", bmc.access(), port, &password, &["power", "status"]).is_err());
    bmc.set_powered(true).unwrap();
    assert_eq!(until_it_answers(&bmc, port), "Chassis Power is off\n");
}

/// Simulates hapair being killed, in which case no destructor runs.
#[test]
fn none_is_left_behind() {
    let folder = tempfile::tempdir().unwrap();
    let (path, port) = (folder.path().to_owned(), port());
    let (mut bmc, seen) = thread::spawn(move || {
        let bmc = Bmc::start(&path, "127.0.0.1", port, Arc::new(Counter::default()), RESET_OFF_TIME).unwrap();
        let seen = until_it_answers(&bmc, port);
        (bmc, seen)
    })
    .join()
    .unwrap();
    assert_eq!(seen, "Chassis Power is off\n");
    let ended = bmc.process.as_mut().unwrap().wait().unwrap();
    assert_eq!(std::os::unix::process::ExitStatusExt::signal(&ended), Some(9));
}

/// Ctrl-C removes the files of a run at once, before its BMCs end.
#[test]
fn it_ends_although_its_folder_is_gone() {
    let folder = tempfile::tempdir().unwrap();
    let bmc = Bmc::start(&folder.path().join("bmc"), "127.0.0.1", port(), Arc::new(Counter::default()), RESET_OFF_TIME)
        .unwrap();
    folder.close().unwrap();
    let (ended, end) = std::sync::mpsc::channel();
    thread::spawn(move || {
        drop(bmc);
        ended.send(()).unwrap();
    });
    // Only a hang takes this long.
    end.recv_timeout(Duration::from_secs(300)).expect("it hangs");
}

#[test]
fn unsupported_commands_are_refused() {
    let machine = Arc::new(Counter::default());
    let chassis = Arc::clone(&machine) as Arc<dyn Chassis>;
    let control =
        Control { chassis, dark: RESET_OFF_TIME, done: Arc::default(), ended: Arc::default(), broken: Arc::default() };
    let tell = |line: &str| control.execute(line);
    assert!(tell("set boot pxe").unwrap_err().to_string().contains("can't do boot pxe"));
    assert!(tell("jump").is_err());
    tell("set reset 1").unwrap();
    assert_eq!((machine.starts.load(Ordering::Relaxed), control.done().len()), (0, 0));
    assert_eq!(tell("get power boot").unwrap(), "power:0\nboot:default\n");
    // A broken machine: the command is accepted, but nothing starts.
    control.broken.store(true, Ordering::Relaxed);
    tell("set power 1").unwrap();
    assert_eq!((machine.starts.load(Ordering::Relaxed), tell("get power").unwrap().as_str()), (0, "power:0\n"));
}

/// The same login test as in `hapair check` and in the step stonith, against the BMC's standard port.
#[test]
fn user_and_password_are_tried_and_each_failure_has_its_own_message() {
    use crate::node::{Transport as _, local::Local};
    use crate::pair::fencing::login::{Login, evaluate, read};
    const ADDRESS: &str = "127.0.0.77";
    // Only root can use that port.
    if let Err(error) = std::net::UdpSocket::bind((ADDRESS, PORT)) {
        assert!(!rustix::process::geteuid().is_root(), "{ADDRESS}:{PORT}: {error}");
        // Print directly, because the test harness would capture the message.
        crate::command::print_message("skipped: user_and_password_are_tried needs root for the BMC's port");
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let machine = Arc::new(Counter::default());
    let bmc =
        Bmc::start(folder.path(), ADDRESS, PORT, Arc::clone(&machine) as Arc<dyn Chassis>, RESET_OFF_TIME).unwrap();
    until_it_answers(&bmc, PORT);
    let password = bmc.access().password.reveal().to_owned();
    let of = |address: &str, user: &str, password: &str| {
        let output = Local::new().exec(&read(address, user, password, "", "")).unwrap();
        evaluate(&output, address, user, "node2")
    };
    let fails = |address: &str, user: &str, password: &str| match of(address, user, password) {
        Login::Fails(what, _) => what,
        other => panic!("{other:?}"),
    };
    assert_eq!(of(ADDRESS, USER, &password), Login::Overprivileged);
    assert!(fails(ADDRESS, USER, "wrong").contains("does not accept the password"));
    assert!(fails(ADDRESS, "nobody", &password).contains("has no user nobody"));
    assert!(fails("127.0.0.78", USER, &password).contains("does not answer"));
    assert_eq!(machine.starts.load(Ordering::Relaxed), 0);
}
