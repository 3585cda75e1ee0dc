//! The host that guests are imported from, reached over one SSH connection. The host is not trusted: it gets no access
//! to the node, and its replies are limited in size.

use std::io::{BufRead as _, Read as _};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::nbd::Export;
use crate::features::backup::node::host;
use crate::features::import::protocol::{Disk, PROGRAM};
use crate::node::process::{Process, Running, succeeded};
use crate::node::{Output, quote};
use crate::random;

/// Where hapair keeps files on the source.
pub(super) const FOLDER: &str = "/var/lib/hapair-import";
const LONGEST_REPLY: u64 = 4 << 20;
const OPTIONS: [&str; 5] =
    ["BatchMode=yes", "ForwardAgent=no", "ConnectTimeout=10", "ServerAliveInterval=5", "ServerAliveCountMax=6"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Libvirt,
    Proxmox,
    Esxi,
}

pub(super) struct Source {
    /// `[USER@]HOST[:PORT]`.
    pub(super) name: String,
    pub(super) kind: Kind,
    connection: Running,
    sockets: TempDir,
}

/// An NBD server that runs until this value is dropped. Each server holds an SSH session, and sshd allows ten by
/// default, so only one server exists at a time.
pub(super) struct Server {
    pub(super) export: Export,
    process: Running,
}

impl Drop for Server {
    fn drop(&mut self) {
        // Wait for the session to end before the next one starts. A server whose storage hangs is interrupted instead.
        self.process.input = None;
        let began = Instant::now();
        while !self.process.has_ended() && began.elapsed() < Duration::from_secs(10) {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Authorises this node's SSH key on a host, prompting for the host's password. The key is ECDSA, because ESXi does not
/// accept Ed25519.
pub(crate) fn authorize(name: &str) -> Result<()> {
    let folder = std::env::home_dir().context("there is no home folder")?.join(".ssh");
    let key = folder.join("id_ecdsa").display().to_string();
    if !Path::new(&key).exists() {
        std::fs::create_dir_all(folder)?;
        host::run(&["ssh-keygen", "-q", "-t", "ecdsa", "-N", "", "-f", &key])?;
    }
    let request = remote_command("", &["authorize", &host::run(&["ssh-keygen", "-y", "-f", &key])?]);
    Err(Process::new(["ssh", "-o", "ForwardAgent=no", &format!("ssh://{name}"), &request]).replace_this().into())
}

impl Source {
    pub(super) fn connect(name: &str) -> Result<Self> {
        let sockets = tempfile::Builder::new().prefix("hapair-import-").tempdir_in("/run")?;
        let ciphers = fastest_ciphers_first(&Process::new(ssh(name, sockets.path(), &["-G"])).output().text());
        let options: Vec<_> = ["-M", "-N", "-oControlPersist=no"].into_iter().chain(ciphers.as_deref()).collect();
        let connection = Process::new(ssh(name, sockets.path(), &options)).start_untrusted()?;
        let mut source = Self { name: name.to_owned(), kind: Kind::Libvirt, connection, sockets };
        while !source.sockets.path().join("ssh").exists() {
            if source.connection.has_ended() {
                let (node, said) = (host::name(), host::one_line(&source.connection.finish()?.errors()));
                bail!("{node} can't log in to {name}: {said}; run this on {node}: {} login {name}", PROGRAM.join(" "));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        source.kind = match source.ask(&["kind"])?.as_str() {
            "virsh" => Kind::Libvirt,
            "qm" => Kind::Proxmox,
            "vim-cmd" => Kind::Esxi,
            _ => bail!("{name} has neither libvirt, Proxmox VE nor ESXi; export the guest, for hapair vm add --from"),
        };
        Ok(source)
    }

    /// Adds context to an error if the SSH connection has broken. Programs that use the connection see only its local
    /// sockets, and blame those.
    pub(super) fn explain(&mut self, error: anyhow::Error) -> anyhow::Error {
        if !self.connection.has_ended() {
            return error;
        }
        error.context(format!("the connection to {} has broken, and the same command continues", self.name))
    }

    /// Builds an ssh command line that works only through the shared connection. If that connection is lost, ssh would
    /// otherwise open a new one. Only the forwarded sockets would then fail, which looks like a lost bitmap, and
    /// everything would be read again while the guest is off.
    fn ssh(&self, options: &[&str]) -> Vec<String> {
        ssh(&self.name, self.sockets.path(), &[&["-o", "ProxyCommand=false"], options].concat())
    }

    /// Builds the command line that runs a function of hapair's scripts on the host.
    fn request(&self, words: &[&str]) -> Vec<String> {
        let own = match self.kind {
            Kind::Libvirt => include_str!("libvirt.sh"),
            Kind::Proxmox => include_str!("proxmox.sh"),
            Kind::Esxi => include_str!("esxi.sh"),
        };
        [self.ssh(&[]), vec![remote_command(own, words)]].concat()
    }

    /// Runs a script function on the host. A non-zero exit code is not an error; an unresponsive host or an oversized
    /// reply is.
    pub(super) fn output(&self, words: &[&str]) -> Result<Output> {
        let mut running = Process::new([owned(&["timeout", "180"]), self.request(words)].concat()).start_untrusted()?;
        running.input = None;
        let mut stdout = Vec::new();
        let bytes = (&mut running.output).take(LONGEST_REPLY).read_to_end(&mut stdout)?;
        ensure!((bytes as u64) < LONGEST_REPLY, "{} replies with more than 4 MiB; is it the right host?", self.name);
        let output = Output { stdout, ..running.finish()? };
        let said = host::one_line(&output.errors());
        ensure!(![124, 255].contains(&output.code), "{} does not answer: {said}; repeat the command", self.name);
        Ok(output)
    }

    pub(super) fn ask(&self, words: &[&str]) -> Result<String> {
        let output = self.output(words)?;
        succeeded(words[0], &output).map_err(|said| said.context(self.name.clone()))?;
        Ok(output.text().trim().to_owned())
    }

    pub(super) fn is_true(&self, question: &str, guest: &str) -> Result<bool> {
        Ok(self.output(&[question, guest])?.ok())
    }

    /// Returns the command, to be run on the host, that lets a disabled guest start again.
    pub(super) fn enable_command(&self, guest: &str) -> String {
        let guest = quote::word(guest);
        match self.kind {
            Kind::Libvirt => format!("virsh define {FOLDER}/{guest}.xml"),
            Kind::Proxmox => format!("qm unlock {guest}"),
            Kind::Esxi => format!("vim-cmd solo/registervm {guest}"),
        }
    }

    pub(super) fn enable(&self, guest: &str) -> Result<()> {
        self.ask(&["sh", "-c", &self.enable_command(guest)]).map(drop)
    }

    /// Activates a volume and calls `open` with its path.
    ///
    /// Proxmox VE deactivates a guest's volumes shortly after its QEMU has exited, which may happen between the
    /// activation and `open`. On Proxmox VE, both are therefore retried. An open volume can't be deactivated.
    pub(super) fn with_volume<T>(&self, volume: &str, open: impl Fn(&str) -> Result<T>) -> Result<T> {
        if self.kind != Kind::Proxmox {
            return open(volume);
        }
        let attempt = || open(&self.ask(&["open", volume])?);
        let again = |_| {
            std::thread::sleep(Duration::from_secs(1));
            attempt()
        };
        attempt().or_else(again).or_else(again)
    }

    /// Reads the first `bytes` bytes of a small volume or file, or fewer if it is shorter.
    pub(super) fn contents(&self, volume: &str, bytes: u64) -> Result<Vec<u8>> {
        self.with_volume(volume, |path| {
            let output = self.output(&["contents", path, &bytes.to_string()])?;
            succeeded("qemu-img", &output).with_context(|| format!("{volume} can't be read"))?;
            Ok(output.stdout)
        })
    }

    /// Like [`Self::contents`], but a file that libvirt has not created yet is empty.
    pub(super) fn contents_if_any(&self, volume: &str, bytes: u64) -> Result<Vec<u8>> {
        let is_missing = self.kind == Kind::Libvirt && !self.output(&["test", "-e", volume])?.ok();
        if is_missing { Ok(Vec::new()) } else { self.contents(volume, bytes) }
    }

    fn new_socket(&self) -> Result<String> {
        Ok(format!("{}/{}", self.sockets.path().display(), random::hex::<4>()?))
    }

    /// Forwards a socket of the host, and returns the path of the local socket.
    pub(super) fn forward(&self, socket: &str) -> Result<String> {
        ensure!(
            socket.starts_with('/') && !socket.contains(':'),
            "{socket} can't be reached over SSH; rename the guest"
        );
        let near = self.new_socket()?;
        succeeded("ssh", &Process::new(self.ssh(&["-O", "forward", "-L", &format!("{near}:{socket}")])).output())?;
        Ok(near)
    }

    /// Exports a disk read-only, without using the guest's own QEMU.
    pub(super) fn serve_disk(&self, disk: &Disk) -> Result<Server> {
        let serve = |path: &str| match self.kind {
            Kind::Esxi => self.serve_vmdk(path),
            _ if path.starts_with('/') => {
                self.serve_file(json!({"driver": disk.format, "file": {"filename": path}}), &[])
            }
            // Inside `json:`, QEMU would treat an address such as `rbd:` or `iscsi://` as a file name.
            _ => self.serve(&["-f", &disk.format, "--", path]),
        };
        self.with_volume(&disk.volume, serve).with_context(|| format!("{} can't be read", disk.volume))
    }

    /// Exports an image on the host read-only. The image is not locked, because a lock left behind by a broken link
    /// would keep the guest from starting.
    pub(super) fn serve_file(&self, mut image: Value, options: &[&str]) -> Result<Server> {
        image["force-share"] = true.into();
        self.serve(&[options, &[&format!("json:{image}")]].concat())
    }

    fn serve(&self, arguments: &[&str]) -> Result<Server> {
        let far = format!("{FOLDER}/{}", random::hex::<4>()?);
        let process = ready(self.request(&[&["serve", &far], arguments].concat()))?;
        let export = Export { socket: self.forward(&far)?, remote_socket: Some(far), name: String::new() };
        Ok(Server { export, process })
    }

    /// Exports an ESXi disk. ESXi has no QEMU, so this node reads the files itself.
    fn serve_vmdk(&self, path: &str) -> Result<Server> {
        let (folder, ssh) = (self.new_socket()?, quote::line(&self.ssh(&["-s"])));
        let script = include_str!("vmdk.sh");
        let process = ready(owned(&["unshare", "--mount", "sh", "-c", script, "sh", &folder, &ssh, path]))?;
        let export = Export { socket: format!("{folder}/nbd"), remote_socket: None, name: String::new() };
        Ok(Server { export, process })
    }
}

/// The command line that calls a function of `any.sh`, or of the script for one kind of host.
fn remote_command(own: &str, words: &[&str]) -> String {
    let script = format!("{}{own}\"$@\"", include_str!("any.sh"));
    quote::line(&owned(&[&["sh", "-c", &script, "sh"], words].concat()))
}

/// Starts a server, and waits for its first line.
fn ready(words: Vec<String>) -> Result<Running> {
    let mut process = Process::new(words).start_untrusted()?;
    if process.output.fill_buf()?.is_empty() {
        bail!("{}", host::one_line(&process.finish()?.errors()));
    }
    Ok(process)
}

fn ssh(name: &str, sockets: &Path, options: &[&str]) -> Vec<String> {
    let (socket, login) = (format!("{}/ssh", sockets.display()), format!("ssh://{name}"));
    owned(&[&["ssh", "-S", &socket], OPTIONS.map(|option| ["-o", option]).as_flattened(), options, &[&login]].concat())
}

/// Takes the output of `ssh -G`, and returns an option that puts the AES-GCM ciphers first. Servers run AES-GCM in
/// hardware, unlike OpenSSH's usual first choice. `Ciphers=^…` would replace the administrator's list with OpenSSH's
/// default list.
fn fastest_ciphers_first(settings: &str) -> Option<String> {
    let mut ciphers: Vec<_> = settings.lines().find_map(|line| line.strip_prefix("ciphers "))?.split(',').collect();
    ciphers.sort_by_key(|cipher| !cipher.contains("-gcm@"));
    Some(format!("-oCiphers={}", ciphers.join(",")))
}

fn owned(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

#[test]
fn only_the_owners_ciphers_are_offered() {
    let offered = |owners: &str| {
        let settings = Process::new(["ssh", "-G", "-F", "none", &format!("-oCiphers={owners}"), "localhost"]).output();
        fastest_ciphers_first(&settings.text())
    };
    assert_eq!(offered("aes256-ctr,aes256-gcm@openssh.com").unwrap(), "-oCiphers=aes256-gcm@openssh.com,aes256-ctr");
    assert_eq!(offered("aes256-cbc,aes128-cbc").unwrap(), "-oCiphers=aes256-cbc,aes128-cbc");
    assert!(offered("-aes128-ctr").unwrap().starts_with("-oCiphers=aes128-gcm@openssh.com,"));
    assert_eq!(offered("unknown"), None);
}
