//! `hapair install --boot`: attaches the image to the servers' BMCs as a virtual CD, over Redfish, and boots the servers from it.

use std::net::UdpSocket;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};

use crate::answers::load::value::is_url;
use crate::answers::{FencingMethod, Secret};
use crate::command::print_message;
use crate::exit::{self, WrongUsage};
use crate::file_server::FileServer;
use crate::node::local::Local;
use crate::node::{At, Transport as _, host_key};
use crate::pair::fencing::login::Login;
use crate::pair::fencing::redfish::{self, Bmc, FINGERPRINT};
use crate::run::failure::{Failure, failed, refused};
use crate::run::setup::Setup;

/// The port on which hapair serves the image. It is fixed, so that a continued install serves the URL that the BMCs already have.
const PORT: u16 = 8093;
const POWER_OFF_LIMIT: Duration = Duration::from_secs(120);

#[derive(Debug, Clone, Default, clap::Args)]
#[group(id = "media")]
pub struct Options {
    /// Boot the servers that have no system yet from this image, through their Redfish BMCs; hapair serves a file on port 8093
    #[arg(long, value_name = "FILE|URL")]
    boot: Option<String>,
    /// With --boot: trust a BMC's certificate with this SHA-256 fingerprint; can be repeated
    #[arg(long, value_name = "HEX", requires = "boot")]
    bmc_fingerprint: Vec<String>,
}

impl Options {
    pub fn is_set(&self) -> bool {
        self.boot.is_some()
    }
}

/// The image in the servers' virtual drives. A file is served until this value is dropped.
#[derive(Default)]
pub struct Attached {
    servers: Vec<Server>,
    served: Vec<(FileServer, tempfile::TempDir)>,
}

impl Attached {
    /// Takes the image out of the drives. A failure is only a warning, because the image starts an installed system.
    pub fn eject(self) {
        for server in &self.servers {
            if let Err(error) = server.eject() {
                print_message(&format!("warning: {}: the image is still attached: {error:#}", server.name));
            }
        }
    }
}

/// A server as its BMC describes it.
struct Server {
    name: String,
    /// The parameters that `fence_redfish` would get.
    login: Vec<(String, Secret)>,
    /// The paths of the server's resource and of its virtual CD drive.
    system: String,
    drive: String,
}

fn link(value: &Value) -> Option<&str> {
    value["@odata.id"].as_str()
}

impl Server {
    /// Reads what is needed from the node's BMC, and changes nothing.
    fn find(setup: &Setup, at: At, options: &Options) -> Result<Self> {
        let (name, login) = (setup.answers.nodes[at].name.clone(), login(&setup.answers.fencing.method, at));
        let login = login.ok_or_else(|| {
            refused(Some(&name), "the answers name no BMC for it".to_owned(), "boot the server yourself")
        })?;
        let mut server = Self { name, login, system: String::new(), drive: String::new() };
        server.log_in(options)?;
        let first = Bmc(&server.login).systems();
        server.system = link(&server.get(&first)?["Members"][0]).unwrap_or(&first).to_owned();
        let system = server.get(&server.system)?;
        // Older BMCs list the drives under their manager, and newer ones under the server.
        let manager =
            link(&system["Links"]["ManagedBy"][0]).map(|path| server.get(path)).transpose()?.unwrap_or_default();
        let drives = link(&system["VirtualMedia"])
            .or(link(&manager["VirtualMedia"]))
            .map(|path| server.get(path))
            .transpose()?;
        for path in drives.iter().filter_map(|it| it["Members"].as_array()).flatten().filter_map(link) {
            if server.get(path)?["MediaTypes"]
                .as_array()
                .is_some_and(|all| all.iter().any(|it| it == "CD" || it == "DVD"))
            {
                return Ok(Self { drive: path.to_owned(), ..server });
            }
        }
        let next = "virtual media may need a licence; otherwise boot the server from a USB stick";
        Err(refused(Some(&server.name), "its BMC offers no virtual CD drive".to_owned(), next).into())
    }

    /// Tests the login, after pinning the BMC's certificate if the user has vouched for it.
    fn log_in(&mut self, options: &Options) -> Result<()> {
        let read = |login: &[(String, Secret)]| {
            anyhow::Ok(Local::new().exec(&Bmc(login).read().context("the BMC has no password")?)?)
        };
        let mut output = read(&self.login)?;
        if let Some(shown) =
            redfish::untrusted_fingerprint(&output).filter(|_| Bmc(&self.login).fingerprint().is_none())
        {
            if !options.bmc_fingerprint.iter().any(|given| given.replace(':', "").eq_ignore_ascii_case(&shown)) {
                let what = format!(
                    "its BMC has a certificate that this computer does not trust, with the fingerprint {shown}"
                );
                let next = format!("compare that with the BMC's own page, and add --bmc-fingerprint {shown}");
                return Err(refused(Some(&self.name), what, &next).into());
            }
            self.login.push((FINGERPRINT.to_owned(), Secret::new(shown)));
            output = read(&self.login)?;
        }
        match Bmc(&self.login).evaluate(&output, &self.name) {
            Login::Works | Login::Overprivileged => Ok(()),
            Login::Fails(what, next) => Err(refused(None, what, next).into()),
            Login::NotTried(package) => {
                Err(refused(None, format!("--boot needs {package}"), "install it on this computer").into())
            }
        }
    }

    fn call(&self, path: &str, change: Option<(&str, Value)>) -> Result<Value> {
        let request = Bmc(&self.login).call(path, change).context("the BMC has no password")?;
        let (status, body) = redfish::reply(&Local::new().exec(&request)?);
        let said = body["error"]["@Message.ExtendedInfo"][0]["Message"].as_str().or(body["error"]["message"].as_str());
        let what = format!("its BMC answers {path} with: {status} {}", said.unwrap_or_default());
        let next = "check that the BMC's user may attach virtual media, and that the BMC can reach the image";
        ensure!(status.starts_with('2'), failed(Some(&self.name), what, next));
        Ok(body)
    }

    fn get(&self, path: &str) -> Result<Value> {
        self.call(path, None)
    }

    /// Invokes an action of the resource at `path`.
    fn invoke(&self, path: &str, action: &str, parameters: Value) -> Result<()> {
        let resource = self.get(path)?;
        let Some(target) = resource["Actions"][format!("#{action}")]["target"].as_str() else {
            bail!(failed(
                Some(&self.name),
                format!("its BMC lacks the action {action}"),
                "boot the server from a USB stick"
            ));
        };
        self.call(target, Some(("POST", parameters))).map(drop)
    }

    fn is_on(&self) -> Result<bool> {
        Ok(self.get(&self.system)?["PowerState"] != "Off")
    }

    fn eject(&self) -> Result<()> {
        if self.get(&self.drive)?["Inserted"] == true {
            self.invoke(&self.drive, "VirtualMedia.EjectMedia", json!({}))?;
        }
        Ok(())
    }

    fn boot(&self, url: &str) -> Result<()> {
        let reset = |kind: &str| self.invoke(&self.system, "ComputerSystem.Reset", json!({"ResetType": kind}));
        if self.is_on()? {
            reset("ForceOff")?;
        }
        let began = Instant::now();
        while self.is_on()? {
            ensure!(
                began.elapsed() < POWER_OFF_LIMIT,
                failed(Some(&self.name), "it does not power off".to_owned(), "see its BMC")
            );
            std::thread::sleep(Duration::from_secs(2));
        }
        self.eject()?;
        self.invoke(
            &self.drive,
            "VirtualMedia.InsertMedia",
            json!({"Image": url, "Inserted": true, "WriteProtected": true}),
        )?;
        let once = json!({"Boot": {"BootSourceOverrideTarget": "Cd", "BootSourceOverrideEnabled": "Once"}});
        self.call(&self.system, Some(("PATCH", once)))?;
        reset("On")
    }
}

/// The node's BMC from the fencing configuration. A BMC that fences by IPMI accepts the same user over Redfish.
fn login(method: &FencingMethod, at: At) -> Option<Vec<(String, Secret)>> {
    let of_ipmi = |level: &FencingMethod| {
        let FencingMethod::Ipmi { nodes } = level else { return None };
        let bmc = &nodes[at];
        let values = [("ip", bmc.address.as_str()), ("username", &bmc.user), ("password", bmc.password.reveal())];
        Some(values.map(|(key, value)| (key.to_owned(), Secret::new(value))).to_vec())
    };
    Bmc::of(method, at)
        .next()
        .map(|bmc| bmc.0.to_vec())
        .or_else(|| method.individual_methods().iter().find_map(of_ipmi))
}

/// Serves the file at the address through which this computer reaches the BMC, and returns the URL.
fn serve(file: &Path, bmc: &str, attached: &mut Attached) -> Result<String> {
    let socket = UdpSocket::bind("0.0.0.0:0")?;
    // Connecting a UDP socket sends nothing, but selects the route.
    socket
        .connect((bmc.split(':').next().unwrap_or(bmc), 443))
        .with_context(|| format!("finding the route to {bmc}"))?;
    let address = (socket.local_addr()?.ip(), PORT).into();
    if !attached.served.iter().any(|(server, _)| server.address() == address) {
        let folder = tempfile::tempdir()?;
        std::os::unix::fs::symlink(file.canonicalize()?, folder.path().join("hapair.iso"))?;
        attached.served.push((FileServer::start(folder.path(), address)?, folder));
    }
    Ok(format!("http://{address}/hapair.iso"))
}

/// Boots the servers that await their system and don't answer yet. All BMCs are checked before the first is told anything.
/// `confirm` is the cluster's name, as consent to power off a server that is on.
pub fn boot(setup: &Setup, options: &Options, confirm: Option<&str>, is_dry_run: bool) -> Result<Attached> {
    let mut attached = Attached::default();
    let Some(image) = &options.boot else { return Ok(attached) };
    ensure!(
        is_url(image) || Path::new(image).is_file(),
        WrongUsage(format!("--boot {image}: there is no such file; `hapair image` builds one"))
    );
    let mut due = Vec::new();
    for at in At::BOTH.into_iter().filter(|at| setup.awaits_system(&setup.answers.nodes[*at])) {
        let (node, server) = (&setup.answers.nodes[at], Server::find(setup, at, options)?);
        let answers = setup.target(node).is_some_and(|target| host_key::presented(&target).is_ok());
        let is_confirmed = confirm == Some(&setup.answers.cluster);
        let boots = !answers && (is_confirmed || !server.is_on()?);
        if !answers && !boots && setup.noted_live_system(node).is_none() {
            let what = "the server is on, and may be running something".to_owned();
            let next = format!("power the server off, or let hapair do that: --confirm {}", setup.answers.cluster);
            return Err(Failure::new(exit::CONSENT, Some(&node.name), what, &next).into());
        }
        due.push((node, server, boots));
    }
    for (node, server, boots) in due {
        if is_dry_run {
            print_message(&format!("{} would {}be booted from {image}.", node.name, if boots { "" } else { "not " }));
            continue;
        }
        let url = if is_url(image) {
            image.clone()
        } else {
            serve(Path::new(image), Bmc(&server.login).address(), &mut attached)?
        };
        if boots {
            print_message(&format!("{}: attaching {image} as a virtual CD, and powering the server on", node.name));
            setup.note_live_system(node, "")?;
            server.boot(&url)?;
        }
        attached.servers.push(server);
    }
    Ok(attached)
}
