//! A BMC for each machine of a rehearsal: `ipmi_sim` from Debian's package openipmi, which speaks IPMI 2.0 over LAN
//! like a real BMC. It really controls the machine's power: its chassis control calls back into this process, which
//! cuts or restores the power in the same way as the proofs do.

// ipmi_sim runs on this host and never on a node, so it does not go through a transport.
#![allow(clippy::disallowed_methods)]

mod lan;

use std::fs::{self, Permissions};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::Shutdown;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result};
use sha2::{Digest as _, Sha256};

use self::lan::Lan;
use crate::answers::{self, Secret};
use crate::random;

/// UDP port of IPMI over LAN (RMCP).
pub const PORT: u16 = 623;

/// The program that simulates a BMC.
pub const PROGRAM: &str = "ipmi_sim";

/// How the simulated BMC differs from a real one, for the rehearsal's output.
pub const LIMIT: &str = "The BMCs are Debian's ipmi_sim: the protocol and the switching are real.";

/// The user name on each BMC.
const USER: &str = "hapair";

/// The script that ipmi_sim calls with `get power`, `set power 0`, `set reset 1` and so on. The script forwards its
/// arguments to this process and prints the reply.
const CONTROL: &str = include_str!("bmc/control.pl");

/// Configuration of ipmi_sim's management controller: what `mc info` reports.
const CONTROLLER: &str = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n";

/// The power control of the machine that a BMC manages.
pub trait Chassis: Send + Sync {
    /// Whether the machine has power and runs.
    fn is_on(&self) -> bool;

    /// Switches the power on; does nothing if it is on already.
    fn power_on(&self) -> Result<()>;

    /// Cuts the power. Data that the machine has not written yet is lost.
    fn power_off(&self) -> Result<()>;
}

/// A simulated BMC.
#[derive(Debug)]
pub struct Bmc {
    folder: PathBuf,
    open: fs::File,
    access: answers::Bmc,
    port: u16,
    process: Option<Child>,
    lan: Option<Lan>,
    control: Control,
    thread: Option<JoinHandle<()>>,
}

impl Bmc {
    /// Starts a BMC that listens at `address` and `port` ([`PORT`] except in tests), and controls `chassis`. A reset
    /// leaves the machine without power for the duration `dark`. The BMC replies before that time is over, because
    /// ipmitool retries after a second and would reset the machine twice. Each BMC needs its own `folder`, preferably
    /// in memory, because the password is stored there. This function chooses the user and the password.
    pub fn start(folder: &Path, address: &str, port: u16, chassis: Arc<dyn Chassis>, dark: Duration) -> Result<Bmc> {
        let password = random::hex::<8>().context("generate a BMC's password")?;
        Self::start_with_password(folder, address, port, chassis, dark, &password)
    }

    /// Like [`Bmc::start`], with a given password. ipmi_sim accepts at most 16 characters.
    pub fn start_with_password(
        folder: &Path,
        address: &str,
        port: u16,
        chassis: Arc<dyn Chassis>,
        dark: Duration,
        password: &str,
    ) -> Result<Bmc> {
        fs::create_dir_all(folder.join("state")).with_context(|| format!("create {}", folder.display()))?;
        fs::set_permissions(folder, Permissions::from_mode(0o700))
            .with_context(|| format!("protect {}", folder.display()))?;
        let open = fs::File::open(folder).with_context(|| format!("open {}", folder.display()))?;
        let listener = UnixListener::bind(socket(&open)).with_context(|| format!("listen in {}", folder.display()))?;
        // Derive the GUID from the address, so that a saved pair finds the same BMCs again.
        let guid = format!("{:x}", Sha256::digest(format!("{address}:{port}")));
        let files = [
            ("lan.conf", settings(&lan::backend_address(address)?, port, password, &guid[..32])),
            ("controller.emu", CONTROLLER.to_owned()),
            ("control.pl", CONTROL.to_owned()),
        ];
        for (name, text) in files {
            let path = folder.join(name);
            fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
        }
        let control = Control { chassis, dark, done: Arc::default(), ended: Arc::default(), broken: Arc::default() };
        let served = control.clone();
        let thread = thread::Builder::new()
            .name("bmc".to_owned())
            .spawn(move || served.serve(&listener))
            .context("start a thread for a BMC")?;
        let mut bmc = Bmc {
            folder: folder.to_owned(),
            open,
            access: answers::Bmc {
                address: address.to_owned(),
                user: USER.to_owned(),
                password: Secret::new(password),
                privilege: None,
            },
            port,
            process: None,
            lan: None,
            control,
            thread: Some(thread),
        };
        bmc.set_powered(true)?;
        Ok(bmc)
    }

    /// The BMC's address and login.
    pub fn access(&self) -> &answers::Bmc {
        &self.access
    }

    /// The power commands that the BMC has executed, in order, such as `set power 0` or `set reset 1`.
    pub fn executed_commands(&self) -> Vec<String> {
        self.control.done().clone()
    }

    /// Marks the machine as broken or repaired. A broken machine stays off whatever command its BMC receives, although
    /// the BMC reports success.
    pub fn set_broken(&self, broken: bool) {
        self.control.broken.store(broken, Ordering::Relaxed);
    }

    /// Cuts or restores the BMC's own power. Without power, the BMC does not respond. The ipmi_sim process ends at the
    /// latest with the calling thread, so that no process is left behind when hapair is killed.
    pub fn set_powered(&mut self, up: bool) -> Result<()> {
        if !up {
            self.lan = None;
            if let Some(mut process) = self.process.take() {
                process.kill().context("end a BMC")?;
                process.wait().context("wait for a BMC's end")?;
            }
            return Ok(());
        }
        if self.process.as_mut().is_some_and(|process| matches!(process.try_wait(), Ok(None))) {
            return Ok(());
        }
        let log =
            fs::File::options().create(true).append(true).open(self.folder.join("log")).context("open a BMC's log")?;
        let errors = log.try_clone().context("open a BMC's log twice")?;
        // The arguments don't contain the folder's name, because ipmi_sim passes them to a shell.
        let child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "--", PROGRAM, "-c", "lan.conf", "-f", "controller.emu", "-s", "state", "-n"])
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors)
            .process_group(0)
            .spawn()
            .with_context(|| format!("start a BMC with `setpriv {PROGRAM}`; is the package openipmi installed?"))?;
        self.process = Some(child);
        self.lan = Some(Lan::open(&self.access.address, self.port)?);
        Ok(())
    }

    /// Stops the BMC permanently. A pending reset will not power the machine on afterwards.
    pub fn end(&mut self) -> Result<()> {
        *self.control.ended() = true;
        self.set_powered(false)
    }
}

impl Drop for Bmc {
    fn drop(&mut self) {
        // There is nobody left to report a failure to.
        let _ = self.end();
        // Wakes the thread, which waits for a connection. If the folder is already gone that is impossible, and the
        // thread ends with this process.
        let woken = UnixStream::connect(socket(&self.open)).is_ok();
        if let Some(thread) = self.thread.take().filter(|_| woken) {
            let _ = thread.join();
        }
    }
}

/// The socket through which the chassis control script reaches this process. The path goes through /proc, because a
/// socket's path is limited to 107 bytes and the folder's path may be longer.
fn socket(folder: &fs::File) -> String {
    format!("/proc/self/fd/{}/control.sock", folder.as_raw_fd())
}

/// The content of `lan.conf` (ipmi_lan(5)). `chassis_control` and the GUID follow ipmi_sim's own example; without a
/// GUID, ipmi_sim does not speak IPMI 2.0.
fn settings(address: &str, port: u16, password: &str, guid: &str) -> String {
    format!(
        "name \"bmc\"\nset_working_mc 0x20\nstartlan 1\n  addr {address} {port}\n  priv_limit admin\n  \
         allowed_auths_admin md5\n  guid {guid}\nendlan\nchassis_control \"perl control.pl\"\n\
         user 2 true \"{USER}\" \"{password}\" admin 10 md5\n"
    )
}

/// Executes the BMC's chassis control commands.
#[derive(Clone)]
struct Control {
    chassis: Arc<dyn Chassis>,
    /// How long the machine stays without power in a reset.
    dark: Duration,
    /// The power commands carried out, in order.
    done: Arc<Mutex<Vec<String>>>,
    /// Once set, the machine is never powered on again.
    ended: Arc<Mutex<bool>>,
    /// While set, the machine doesn't start, although its BMC accepts the command.
    broken: Arc<AtomicBool>,
}

impl std::fmt::Debug for Control {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Control").field("done", &self.done).field("ended", &self.ended).finish_non_exhaustive()
    }
}

impl Control {
    fn ended(&self) -> MutexGuard<'_, bool> {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn done(&self) -> MutexGuard<'_, Vec<String>> {
        self.done.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serve(&self, listener: &UnixListener) {
        for stream in listener.incoming() {
            if *self.ended() {
                return;
            }
            let Ok(mut stream) = stream else { continue };
            let mut line = String::new();
            if BufReader::new(&stream).read_line(&mut line).is_err() {
                continue;
            }
            let answer = match self.execute(line.trim()) {
                Ok(text) => format!("ok\n{text}"),
                Err(error) => format!("failed\n{error:#}\n"),
            };
            // The client may be gone already; then nobody needs the answer.
            let _ = stream.write_all(answer.as_bytes());
            let _ = stream.shutdown(Shutdown::Both);
        }
    }

    /// Carries out `get NAME...` or `set NAME VALUE ...`, the commands of ipmi_sim's chassis control.
    fn execute(&self, line: &str) -> Result<String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["get", names @ ..] => Ok(names
                .iter()
                .map(|name| match *name {
                    "power" => format!("power:{}\n", u8::from(self.chassis.is_on())),
                    other => format!("{other}:default\n"),
                })
                .collect()),
            ["set", pairs @ ..] => {
                for pair in pairs.chunks(2) {
                    match pair {
                        ["power", "0"] => self.chassis.power_off()?,
                        ["power", "1"] => self.start()?,
                        // A reset of a machine that is off does nothing (IPMI 2.0, 28.3).
                        ["reset", "1"] if self.chassis.is_on() => self.reset()?,
                        ["reset", _] => continue,
                        other => anyhow::bail!("this BMC can't do {}", other.join(" ")),
                    }
                    self.done().push(format!("set {}", pair.join(" ")));
                }
                Ok(String::new())
            }
            _ => anyhow::bail!("unknown command: {line}"),
        }
    }

    fn start(&self) -> Result<()> {
        if self.broken.load(Ordering::Relaxed) { Ok(()) } else { self.chassis.power_on() }
    }

    /// Cuts the power, and restores it in the background after `dark`.
    fn reset(&self) -> Result<()> {
        self.chassis.power_off()?;
        let control = self.clone();
        thread::spawn(move || {
            thread::sleep(control.dark);
            // Hold the lock while the machine starts, so that nothing is powered on after the BMC has stopped.
            let ended = control.ended();
            if !*ended {
                // A failure needs no report: whoever waits for the machine sees that it is off.
                let _ = control.start();
            }
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests;
