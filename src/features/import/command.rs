//! `hapair vm import`: imports guests from another host. A VM is added to the cluster and the answers only at its
//! cut-over.

mod guests;
mod stages;

use anyhow::{Context as _, Result, ensure};

use self::stages::Stages;
use super::protocol::{Import, Record};
use crate::answers::load::value;
use crate::answers::{HypervisorKind, Layout};
use crate::command::operation::Options;
use crate::command::print_message;
use crate::command::vm::described::refuse_other_file;
use crate::exit::{self, WrongUsage};
use crate::node::{At, Cmd, Pair};
use crate::run::failure::{refused, unanswered};
use crate::run::setup::Setup;

/// Which guests to import, and up to which stage.
#[derive(Debug, Clone, clap::Args)]
pub struct Request {
    /// The host that runs the guests, as HOST or HOST:PORT; the first node logs in to it as root
    #[arg(value_name = "HOST", value_parser = host)]
    source: String,
    /// Names of the guests on that host; they keep running while they are copied
    #[arg(value_name = "VM")]
    guests: Vec<String>,
    /// After copying, boot the copy without a network
    #[arg(long, group = "goal", requires = "guests")]
    test: bool,
    /// After copying, shut the original down, keep it from starting again, and start the VM on this pair
    #[arg(long, group = "goal", requires = "guests")]
    cut_over: bool,
    /// Delete the copy instead
    #[arg(long, group = "goal", requires = "guests")]
    discard: bool,
    /// Name of the VM on this pair
    #[arg(long = "as", value_name = "NAME")]
    new_name: Option<String>,
    /// One bridge for all network interfaces, one per interface as br0,br1, or `none` [default: the guest's current
    /// bridges]
    #[arg(long, value_delimiter = ',')]
    bridge: Vec<String>,
    /// The pool for the VM's disks [default: main]
    #[arg(long, value_name = "POOL")]
    pool: Option<String>,
    /// How long the test may take to boot, and the original to shut down
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    timeout: u64,
}

fn host(text: &str) -> Result<String, String> {
    let host = text.strip_prefix("root@").unwrap_or(text);
    let is_plain = host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:[]".contains(c));
    (is_plain && !host.is_empty() && !host.starts_with('-'))
        .then(|| host.to_owned())
        .ok_or("write HOST or HOST:PORT".to_owned())
}

/// Runs the import, and returns the exit code.
///
/// # Errors
/// Exit code 2 for an unknown guest or a name that is in use, 3 if the VM would be invalid on this pair, 4 if something
/// prevents the import or the host refuses.
pub fn run(setup: &Setup, request: &Request, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    ensure!(
        answers.hypervisor.kind == HypervisorKind::Kvm && answers.storage.layout == Layout::DrbdPerVm,
        refused(
            None,
            "only KVM with `layout: drbd-per-vm` can import".to_owned(),
            "copy its files, for hapair vm add --from"
        )
    );
    ensure!(request.new_name.is_none() || request.guests.len() == 1, WrongUsage("--as is for one guest".to_owned()));
    let pair = setup.connect(false)?;
    if request.guests.is_empty() {
        return guests::show(&guests::query(&pair, &request.source, &[])?, options.format);
    }
    // Each cut-over changes the answers.
    let mut latest = None;
    for guest in &request.guests {
        let (before, name) = (latest.as_ref().unwrap_or(setup), request.new_name.as_ref().unwrap_or(guest));
        value::vm_name(name).map_err(|why| WrongUsage(format!("{why}; give it one with --as")))?;
        let record = record(&pair, name)?;
        if before.answers.vm(name).is_some() {
            let is_done =
                request.cut_over && record.is_some_and(|it| it.is_complete && it.import.host == request.source);
            ensure!(is_done, WrongUsage(format!("there is already a VM {name}; choose another name with --as")));
            print_message(&format!("{name} has been cut over already."));
            continue;
        }
        let import = match &record {
            Some(record) if request.discard => record.import.clone(),
            _ => current(&pair, request, guest, record.as_ref())?,
        };
        let (text, beside) = guests::add(before, name, &import)?;
        let mut next =
            before.edited(&text, Some(&beside)).with_context(|| format!("{name} would not be valid here"))?;
        refuse_other_file(before, name, Some(&beside))?;
        next.measure()?;
        let options = &Options { vm: (request.guests.len() == 1).then(|| name.clone()), ..options.clone() };
        let is_complete = record.is_some_and(|it| it.is_complete);
        let code = Stages { before, next: &next, name, import, is_complete, request, options }.run()?;
        if code != exit::DONE {
            return Ok(code);
        } else if request.cut_over {
            latest = Some(next);
        }
    }
    Ok(exit::DONE)
}

fn record(pair: &Pair, vm: &str) -> Result<Option<Record>> {
    let read = Cmd::read(["cat", &format!("/var/lib/hapair/{}", Record::name(vm))]);
    Ok(serde_json::from_slice(&pair.read_one([&read, &read]).map_err(unanswered(pair))?[At::First].stdout).ok())
}

/// Queries the guest's current state on its host. Fails unless the guest can be imported and matches what has already
/// been copied.
fn current(pair: &Pair, request: &Request, name: &str, record: Option<&Record>) -> Result<Import> {
    let host = request.source.clone();
    let copied = record.map(|it| &it.import).filter(|it| it.host == host).map(|it| &it.guest);
    // Release 0.3.0 named an ESXi guest after its .vmx file.
    let copied = copied.filter(|it| it.id.ends_with(&format!("/{name}.vmx")));
    let guest = guests::find_one(pair, &host, name, copied)?;
    let mut import = Import { host, guest, bridges: request.bridge.clone(), pool: request.pool.clone() };
    let Some(Record { import: earlier, is_complete, .. }) = record else { return Ok(import) };
    if import.bridges.is_empty() {
        import.bridges.clone_from(&earlier.bridges);
    }
    import.pool = import.pool.or_else(|| earlier.pool.clone());
    let disks = |it: &Import| it.guest.disks.iter().map(|disk| (disk.volume.clone(), disk.bytes)).collect::<Vec<_>>();
    let what = if (&import.host, &import.guest.id) != (&earlier.host, &earlier.guest.id) {
        format!(
            "the copy of that name is of {} on {}, with the id {}",
            earlier.guest.name, earlier.host, earlier.guest.id
        )
    } else if disks(&import) != disks(earlier) {
        format!("{name} has other disks by now than those that were copied")
    } else if *is_complete && !(import.guest.is_disabled && import.guest.state == "off") {
        format!("{name} was cut over, and may have run both here and on {} since", import.host)
    } else {
        return Ok(import);
    };
    Err(refused(None, what, "choose another name with --as, or delete the copy with --discard").into())
}
