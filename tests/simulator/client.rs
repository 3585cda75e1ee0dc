//! The simulator's binary when invoked under the name of a fake program: it forwards its arguments and its three
//! streams to the simulator.

use std::io::{IoSlice, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use anyhow::Result;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags};

use crate::call::Request;

/// The file that identifies the machine that a process runs on.
pub(crate) const IDENTITY: &str = "/sys/boot";
/// Under these names the binary acts as a [`crate::machine::Daemon`].
pub(crate) const DAEMONS: [&str; 7] =
    ["corosync", "corosync-qnetd", "libvirtd", "pacemakerd", "qemu-system-x86_64", "sbd-watch", "sshd"];
/// The process name of SBD's main process.
const SBD: &str = "sbd: inquisitor";

pub(crate) fn run(words: &[String]) -> Result<ExitCode> {
    let (name, arguments) = (words[0].rsplit('/').next().unwrap_or_default(), &words[1..]);
    if name == "sbd-watch" {
        return Err(Command::new("sbd").arg0(SBD).exec().into());
    }
    if name == SBD || DAEMONS.contains(&name) {
        let _watchdog = (name == SBD).then(|| std::fs::File::open("/dev/watchdog")).transpose()?;
        // The preflight checks that these ports accept connections.
        if let Some((_, port)) =
            [("sshd", 22), ("corosync-qnetd", 5403)].into_iter().find(|(daemon, _)| *daemon == name)
        {
            let listener = std::net::TcpListener::bind(("0.0.0.0", port))?;
            std::thread::spawn(move || {
                listener.incoming().flatten().filter_map(|mut it| writeln!(it, "SSH-2.0").ok()).count()
            });
        }
        println!("{}", std::process::id());
        std::io::stdin().read_to_end(&mut Vec::new())?;
        return Ok(ExitCode::SUCCESS);
    }
    // On a file, Pacemaker's tools need no cluster.
    let is_on_a_file = std::env::var_os("CIB_file").is_some() || arguments.iter().any(|word| word == "--xml-file");
    if is_on_a_file && (name == "cibadmin" || name.starts_with("crm_")) {
        return Err(Command::new(format!("/usr/lib/real/{name}")).args(arguments).exec().into());
    }
    let desk = std::env::var("SIMULATOR").ok();
    let boot = if desk.is_some() { None } else { serde_json::from_slice(&std::fs::read(IDENTITY)?)? };
    let mut stream = UnixStream::connect(format!("{}/calls", desk.as_deref().unwrap_or("/simulator")))?;
    for fd in [rustix::stdio::stdin(), rustix::stdio::stdout(), rustix::stdio::stderr()] {
        let (mut space, fds) = ([MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))], [fd]);
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&fds));
        rustix::net::sendmsg(&stream, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    }
    let (program, arguments) = (name.to_owned(), arguments.to_vec());
    let variables = std::env::vars().filter(|(name, _)| name == "IPMI_PASSWORD" || arguments.contains(name)).collect();
    let folder = std::env::current_dir().unwrap_or_default().display().to_string();
    stream.write_all(&serde_json::to_vec(&Request { boot, program, arguments, variables, folder })?)?;
    stream.shutdown(std::net::Shutdown::Write)?;
    let mut code = [0];
    stream.read_exact(&mut code)?;
    Ok(code[0].into())
}
