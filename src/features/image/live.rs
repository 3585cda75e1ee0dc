//! `hapair live`, which runs in the live system: sets up the network and the one-time code, and shows the console's menu.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

use super::claim::{self, Interface, Node, Nodes};
use crate::command::answers_file::DEFAULT_FILE;
use crate::command::ask::{self, AfterWizard};
use crate::command::print_message;
use crate::exit::{self, WrongUsage};
use crate::node::host_key::fingerprint;
use crate::node::live::{Banner, Code, FIRMWARE, MARKER, digest};
use crate::node::process::{self, Process};
use crate::run::atomic;
use crate::run::setup::GlobalOptions;
use crate::ui::wizard::asker::Asker as _;
use crate::ui::wizard::question::{Choice, Question};
use crate::ui::wizard::terminal::Terminal;

const HOST_KEY: &str = "/etc/ssh/ssh_host_ed25519_key";
const NO_PENALTIES: &str = "PerSourcePenalties=no";
const BANNER: &str = "/run/hapair-live/banner";
const STATUS: &str = "/run/hapair-live/status.json";

/// How long the console waits for an address before it shows the menu.
const ADDRESS_WAIT: Duration = Duration::from_secs(40);

#[derive(Debug, Clone, Copy, clap::Subcommand)]
pub enum LiveCommand {
    /// Create the host key and the code, and set up the network
    Start,
    /// Show the server's addresses, the code and a menu
    Console,
}

/// What the start has found, for the console.
#[derive(Default, Serialize, Deserialize)]
struct Status {
    /// The node that this server is, and the serial numbers that show it.
    node: Option<String>,
    serials: Vec<String>,
    problem: Option<String>,
    /// Another machine has this server's address, so this server has taken the address of the other node.
    is_displaced: bool,
    /// The code in groups of digits.
    code: String,
}

pub fn run(command: LiveCommand, global_options: &GlobalOptions) -> Result<u8> {
    ensure!(
        Path::new(MARKER).exists(),
        WrongUsage("this command is for a server that was booted from hapair's image".to_owned())
    );
    match command {
        LiveCommand::Start => start().map(|()| exit::DONE),
        LiveCommand::Console => console(global_options),
    }
}

fn start() -> Result<()> {
    process::run(&["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", HOST_KEY])?;
    // Disks and network cards appear one by one, and a card gets its name only after that.
    process::run(&["udevadm", "settle"]).ok();
    for interface in fs::read_dir("/sys/class/net")?.flatten() {
        // A card without firmware fails here, which the console reports.
        process::run(&["ip", "link", "set", "dev", &interface.file_name().to_string_lossy(), "up"]).ok();
    }
    // Since OpenSSH 9.8, sshd would block a hapair that reads the banner and the host key several times.
    if process::run(&["/usr/sbin/sshd", "-G", "-o", NO_PENALTIES]).is_ok() {
        fs::write("/etc/ssh/sshd_config.d/penalties.conf", NO_PENALTIES)?;
    }
    let mut status = Status::default();
    let has_addresses = match fs::read(claim::FILE) {
        Ok(text) => take_addresses(&serde_json::from_slice(&text)?, &mut status)?,
        Err(_) => false,
    };
    if !has_addresses {
        // Without a DHCP server, dhcpcd chooses a link-local address, which is enough to reach the other server.
        process::run(&["dhcpcd", "--background", "--ipv4only", "--nohook", "hostname"])?;
    }
    make_code(&mut status)
}

/// Gives the server the addresses of its node. Returns whether the server has any.
fn take_addresses(all: &Nodes, status: &mut Status) -> Result<bool> {
    let serials = process::run(&["lsblk", "-dnr", "-o", "SERIAL"])?;
    let (node, serials) = match all.find(&serials.split_whitespace().map(str::to_owned).collect::<Vec<_>>()) {
        Ok(found) => found,
        Err(problem) => {
            status.problem = Some(problem);
            return Ok(false);
        }
    };
    let Err(problem) = claim_node(node) else {
        (status.node, status.serials) = (Some(node.name.clone()), serials);
        return Ok(true);
    };
    status.problem = Some(format!("{problem:#}"));
    // The install will miss the other node. At that node's address, this server can tell the install why.
    status.is_displaced = all.nodes.iter().any(|other| other.name != node.name && claim_node(other).is_ok());
    Ok(status.is_displaced)
}

/// Sets the node's addresses on the interfaces that exist, unless another machine has one of those addresses.
fn claim_node(node: &Node) -> Result<()> {
    let address_of = |it: &Interface| fs::read_to_string(format!("/sys/class/net/{}/address", it.name));
    let own: Vec<&Interface> = node.interfaces.iter().filter(|it| address_of(it).is_ok()).collect();
    ensure!(
        !own.is_empty(),
        "this server is {}, but has none of the network interfaces that the answers name",
        node.name
    );
    let check = |is_first_try: bool| {
        for interface in &own {
            let address = interface.address.to_string();
            let said =
                Process::new(["arping", "-D", "-c", "2", "-w", "3", "-I", &interface.name, &address]).output().text();
            let Some(other) = said.split(['[', ']']).nth(1).map(str::to_lowercase) else { continue };
            // Two servers that have taken the address at the same moment see each other. Only one of them gives way.
            ensure!(
                !is_first_try && address_of(interface)? < other,
                "two machines claim to be {}: this server has one of its system disks, but {other} has its address {address}",
                node.name
            );
        }
        Ok(())
    };
    let ip = |verb: &str| {
        own.iter().try_for_each(|it| {
            process::run(&["ip", "address", verb, &format!("{}/{}", it.address, it.prefix), "dev", &it.name]).map(drop)
        })
    };
    check(true)?;
    ip("add")?;
    check(false).or_else(|conflict| ip("delete").and(Err(conflict)))?;
    for gateway in own.iter().filter_map(|it| it.gateway) {
        process::run(&["ip", "route", "add", "default", "via", &gateway.to_string()])?;
    }
    Ok(())
}

/// Makes a new code root's password, and publishes the proofs for the host key.
fn make_code(status: &mut Status) -> Result<()> {
    let code = Code::random()?;
    let key = fingerprint(&fs::read_to_string(format!("{HOST_KEY}.pub"))?).context("the host key is damaged")?;
    let secrets = status.serials.iter().map(String::as_str).chain([code.digits()]);
    let proofs = secrets.map(|secret| digest(secret, &key)).collect::<Result<_>>()?;
    let problem = status.problem.clone().filter(|_| status.is_displaced);
    atomic::write(Path::new(BANNER), Banner { proofs, problem }.text().as_bytes(), 0o644)?;
    process::succeeded(
        "chpasswd",
        &Process::new(["chpasswd"]).output_with(format!("root:{}\n", code.digits()).as_bytes()),
    )?;
    status.code = code.grouped();
    Ok(atomic::write(Path::new(STATUS), &serde_json::to_vec(status)?, 0o600)?)
}

/// The server's addresses, each with its interface. Link-local addresses come last.
fn addresses() -> Result<Vec<String>> {
    let text = process::run(&["ip", "-br", "-4", "address", "show", "scope", "global"])?;
    let line = |line: &str| {
        let [interface, _, address, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        Some(format!("{} on {interface}", address.split('/').next()?))
    };
    let mut all: Vec<String> = text.lines().filter_map(line).collect();
    all.sort_by_key(|it| it.starts_with("169.254."));
    Ok(all)
}

fn describe(status: &Status) -> Result<String> {
    let name =
        status.node.as_ref().map_or_else(String::new, |name| format!(" It is {name}, and waits for `hapair install`."));
    let mut text = format!("\nThis server runs hapair {} from its image.{name}\n\n", env!("CARGO_PKG_VERSION"));
    let addresses = addresses()?;
    let addresses =
        if addresses.is_empty() { "none; plug in a network cable".to_owned() } else { addresses.join(", ") };
    text.push_str(&format!("  Address:        {addresses}\n  One-time code:  {}\n\n", status.code));
    for disk in process::run(&["lsblk", "-dn", "-e", "1,2,7,11", "-o", "SIZE,MODEL,SERIAL"])?.lines() {
        text.push_str(&format!("  Disk:           {}\n", disk.split_whitespace().collect::<Vec<_>>().join(" ")));
    }
    let cards = process::run(&["sh", "-c", &format!("{FIRMWARE}cards_without_firmware")])?;
    for problem in status.problem.iter().map(String::as_str).chain(cards.lines()) {
        text.push_str(&format!("  Problem:        {problem}\n"));
    }
    Ok(text)
}

fn console(global_options: &GlobalOptions) -> Result<u8> {
    print_message("Waiting for the network...");
    let began = Instant::now();
    while addresses()?.is_empty() && began.elapsed() < ADDRESS_WAIT {
        std::thread::sleep(Duration::from_secs(1));
    }
    loop {
        let mut status: Status =
            serde_json::from_slice(&fs::read(STATUS).with_context(|| format!("reading {STATUS}"))?)?;
        print_message(&describe(&status)?);
        let has_answers = Path::new(DEFAULT_FILE).exists();
        let choices = [
            (if has_answers { "Continue the install" } else { "Set up a pair from this server" }, "install"),
            ("Show the address again", "again"),
            ("Make a new code", "code"),
            ("Open a shell", "shell"),
        ];
        let choices = choices.map(|(label, value)| Choice::value(label, "@menu", value)).to_vec();
        let hint = "Set up the pair from one server. Leave the other server at this screen: you will need its address and its code.";
        let question = Question::choose("@menu", "", "What next?", choices).because((hint.to_owned(), hint.to_owned()));
        let reply = Terminal::new().ask(&question, &|_| Ok(()))?;
        crate::terminal::restore();
        if reply.sets_note_to("install") && has_answers {
            return Err(Process::new(["hapair", "install", "--answers", DEFAULT_FILE]).replace_this().into());
        } else if reply.sets_note_to("install") {
            return ask::run(None, global_options, &AfterWizard::Install { ignore: Vec::new() });
        } else if reply.sets_note_to("code") {
            make_code(&mut status)?;
        } else if reply.sets_note_to("shell") {
            print_message("Type `exit` to return to the menu.");
            return Ok(exit::DONE);
        }
    }
}
