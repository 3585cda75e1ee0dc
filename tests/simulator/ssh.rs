//! Simulates SSH without a network: checks the route, the host key and the user's key, and starts the command on the
//! other machine with the caller's own streams. hapair's master connections speak OpenSSH's PROTOCOL.mux.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal};

use crate::call::{Call, Reply, receive_streams, unknown};
use crate::clock::SECOND;
use crate::machine::{Boot, Machine, NAMES};
use crate::world::{self, World};

const HELLO: u32 = 1;
const NEW_SESSION: u32 = 0x1000_0002;
const ALIVE_CHECK: u32 = 0x1000_0004;
const STOP_LISTENING: u32 = 0x1000_0009;
const OK: u32 = 0x8000_0001;
const EXIT_MESSAGE: u32 = 0x8000_0004;
const ALIVE: u32 = 0x8000_0005;
const SESSION_OPENED: u32 = 0x8000_0006;
/// ssh's exit code for its own errors.
const FAILED: u8 = 255;
/// A limit on the kills; no hapair command sends this many write commands.
const MAX_KILLS: usize = 300;

pub(crate) fn login_address(node: usize) -> String {
    format!("198.18.77.{}", node + 1)
}

pub(crate) fn host_key(machine: &Machine) -> String {
    machine.read("/etc/ssh/ssh_host_ed25519_key.pub").trim().to_owned()
}

#[derive(Clone, Copy)]
struct Connection {
    /// `None` for a connection from the administrator's workstation.
    from: Option<Boot>,
    to: Boot,
    /// The cluster link that the connection uses, if any. The login network is never cut.
    link: Option<usize>,
}

impl Connection {
    /// Opens a connection. Like a real connection, it takes a few seconds to fail.
    fn open(from: Option<Boot>, host: &str) -> Option<Self> {
        let open = |world: &World, node: usize| {
            let links = [
                (NAMES[node].to_owned(), 0),
                (format!("10.77.0.{}", node + 1), 0),
                (format!("10.78.0.{}", node + 1), 1),
            ];
            let link = links.iter().find(|(name, _)| name == host && from.is_some()).map(|(_, link)| *link);
            let system = world.system(node).filter(|system| system.systemd.is_active("ssh.service"))?;
            let is_meant = link.is_some() || host == login_address(node);
            Some(Self { from, to: system.boot, link }).filter(|it| is_meant && it.lasts(world))
        };
        let (limit, mut found) = (world::lock().now() + 3 * SECOND, None);
        world::wait(|world| {
            found = (0..NAMES.len()).find_map(|node| open(world, node));
            found.is_some() || world.now() > limit
        });
        found
    }

    fn lasts(self, world: &World) -> bool {
        self.to.is_current(world) && (self.from == Some(self.to) || self.link.is_none_or(|link| !world.is_cut[link]))
    }

    /// The command's exit code, unless the connection has broken.
    fn execute(self, command: &str, [input, output, errors]: [File; 3]) -> Option<u8> {
        let mut shell = self.to.query(|world| world.on(self.to.node).command(&["/bin/sh", "-c", command])).ok()?;
        let addresses = format!("198.18.77.254 40000 {} 22", login_address(self.to.node));
        let child = shell.env("SSH_CONNECTION", addresses).stdin(input).stdout(output).stderr(errors).spawn();
        drop(shell);
        let code = child.unwrap().wait().unwrap().code()?;
        code.try_into().ok().filter(|_| self.lasts(&world::lock()))
    }
}

/// Where the simulator finds a file of the caller.
fn callers(call: &Call, path: &str) -> PathBuf {
    call.request.boot.map_or_else(|| path.into(), |boot| world::lock().machines[boot.node].path(path))
}

pub(crate) fn ssh(call: &Call) -> Result<Reply> {
    let options = call.options("+ -E= -F= -G -M -N -O= -S= -T -e= -f -i= -l= -n -o= -p= -q -t=")?;
    let [login, command @ ..] = &options.operands[..] else { return unknown() };
    let (from, host) = (call.request.boot, login.rsplit('@').next().unwrap());
    let home = if from.is_some() { PathBuf::from("/root") } else { world::lock().folder.join("desk") };
    let usual = format!("{}/.ssh/known_hosts", home.display());
    if options.has("-G") {
        let own = from
            .map(|boot| world::lock().machines[boot.node].read("/etc/ssh/ssh_config.d/hapair-key.conf"))
            .unwrap_or_default();
        return Ok(Reply::line(format!("hostname {host}\nport 22\nuserknownhostsfile {usual}\n{own}")));
    } else if options.has("-O") {
        return Ok(Reply::OK);
    }
    let refuse = |why: &str| {
        options.get("-E").map(|log| fs::write(callers(call, log), why));
        Ok(Reply::failure(FAILED, why))
    };
    let Some(connection) = Connection::open(from, host) else {
        return refuse(&format!("ssh: connect to host {host} port 22: No route to host"));
    };
    let known = options.setting("-o", "UserKnownHostsFile").unwrap_or(&usual).trim_matches('"');
    let known = fs::read_to_string(callers(call, known)).unwrap_or_default();
    let mut world = world::lock();
    let server = &world.machines[connection.to.node];
    let is_known = options.setting("-o", "StrictHostKeyChecking") == Some("no") || known.contains(&host_key(server));
    let keys = from
        .map(|boot| ["id", "hapair"].map(|it| world.machines[boot.node].read(&format!("/root/.ssh/{it}_ed25519.pub"))));
    let is_allowed =
        |key: &String| key.split(' ').nth(1).is_some_and(|it| server.read("/root/.ssh/authorized_keys").contains(it));
    let is_allowed = keys.is_none_or(|keys| keys.iter().any(is_allowed));
    if from.is_none() && !options.has("-M") {
        world.clock.last_progress = world.now();
    }
    drop(world);
    if !is_known || !is_allowed {
        return refuse(if is_known { "Permission denied (publickey)." } else { "Host key verification failed." });
    }
    if options.has("-M") {
        return Ok(start_master(connection, &callers(call, options.require("-S")?))
            .map_or_else(|why| Reply::failure(FAILED, why), |()| Reply::OK));
    }
    let [input, output, errors] = call.streams.each_ref().map(File::try_clone);
    let input = if options.has("-n") { File::open("/dev/null") } else { input };
    Ok(Reply::OK.with_code(connection.execute(&command.join(" "), [input?, output?, errors?]).unwrap_or(FAILED)))
}

pub(crate) fn keyscan(call: &Call) -> Result<Reply> {
    let [host] = call.options("-T= -p= -t=")?.operands[..] else { return unknown() };
    let key = Connection::open(call.request.boot, host).map(|it| host_key(&world::lock().machines[it.to.node]));
    Ok(key.map_or(Reply::OK.with_code(1), |key| Reply::line(format!("{host} {key}"))))
}

fn start_master(connection: Connection, socket: &Path) -> Result<()> {
    // The whole path may be too long for a socket.
    let folder = File::open(socket.parent().unwrap())?;
    let listener =
        UnixListener::bind(format!("/proc/self/fd/{}/{}", folder.as_raw_fd(), socket.file_name().unwrap().display()))?;
    let listener = std::sync::Arc::new(listener);
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let listener = listener.clone();
            world::spawn(move || {
                if serve(connection, &stream)? {
                    rustix::net::shutdown(&*listener, rustix::net::Shutdown::Both)?;
                }
                Ok(())
            });
        }
    });
    Ok(())
}

/// Answers one client of a master. Returns whether the master ends.
fn serve(connection: Connection, mut stream: &UnixStream) -> Result<bool> {
    let send = move |numbers: &[u32]| {
        let (length, mut stream) = (4 * u32::try_from(numbers.len()).unwrap(), stream);
        // The client may be gone.
        let _ =
            stream.write_all(&[&[length], numbers].concat().into_iter().flat_map(u32::to_be_bytes).collect::<Vec<_>>());
    };
    let mut length = [0; 4];
    while stream.read_exact(&mut length).is_ok() {
        let mut message = vec![0; u32::from_be_bytes(length) as usize];
        if stream.read_exact(&mut message).is_err() || !connection.lasts(&world::lock()) {
            return Ok(true);
        }
        let number = |index: usize| u32::from_be_bytes(message[4 * index..][..4].try_into().unwrap());
        match number(0) {
            HELLO => send(&[HELLO, 4]),
            ALIVE_CHECK => send(&[ALIVE, number(1), std::process::id()]),
            STOP_LISTENING => {
                send(&[OK, number(1)]);
                return Ok(true);
            }
            NEW_SESSION => {
                // The command follows eight numbers, the terminal's name with its length, and the command's length.
                let command = std::str::from_utf8(&message[40 + number(8) as usize..])?;
                let Some(streams) = receive_streams(stream) else { break };
                if connection.from.is_none() && Killer::strikes(stream, connection.to.node, command)? {
                    return Ok(true);
                }
                if let Some(file) = std::env::var_os("ORDERS") {
                    File::options().append(true).open(file)?.write_all(command.as_bytes())?;
                }
                send(&[SESSION_OPENED, number(1), 1]);
                let Some(code) = connection.execute(command, streams) else { break };
                send(&[EXIT_MESSAGE, 1, code.into()]);
                break;
            }
            other => bail!("the model does not know the request {other:#x} to an SSH master"),
        }
    }
    Ok(false)
}

/// Kills hapair just before each write command at which it has not been killed yet, so that each run gets one write
/// command further.
#[derive(Default)]
pub(crate) struct Killer {
    /// Each write command with its predecessor on the same node, because hapair may send the same write command at two
    /// points.
    places: BTreeSet<(usize, String, String)>,
    previous: [String; 3],
    /// For each node, the write command that was blocked, and that passes on the next attempt.
    held_back: [String; 3],
    victim: Option<Pid>,
    pub(crate) kills: usize,
}

impl Killer {
    fn strikes(client: &UnixStream, node: usize, command: &str) -> Result<bool> {
        let mut world = world::lock();
        let (Some(killer), Some((_, order))) = (&mut world.killer, command.split_once(" hapair-order ")) else {
            return Ok(false);
        };
        let pid = rustix::net::sockopt::socket_peercred(client)?.pid;
        // Ignore the lock and the audit log: every run takes the lock, renews it on a timer, and writes its own audit
        // lines.
        if killer.victim == Some(pid) || order.contains("lock.guard") || order.contains("hapair-audit") {
            return Ok(killer.victim == Some(pid));
        }
        // Times and ids differ from run to run.
        let is_id = |word: &&str| word.bytes().filter(u8::is_ascii_digit).count() > 4;
        let order = order.split([' ', '\n']).skip(1).filter(|word| !is_id(word)).collect::<Vec<_>>().join(" ");
        let is_new = killer.places.insert((node, killer.previous[node].clone(), order.clone()));
        if !is_new || killer.held_back[node] == order {
            killer.held_back[node].retain(|_| !is_new);
            killer.previous[node] = order;
            return Ok(false);
        }
        (killer.victim, killer.previous) = (Some(pid), Default::default());
        killer.kills += 1;
        ensure!(killer.kills < MAX_KILLS, "hapair gets no further between two kills");
        killer.held_back[node].clone_from(&order);
        world.trace(
            node,
            &format!("hapair is killed before: ...{}", order.get(order.len().saturating_sub(100)..).unwrap_or(&order)),
        );
        rustix::process::kill_process(pid, Signal::KILL).context("killing hapair")?;
        Ok(true)
    }
}
