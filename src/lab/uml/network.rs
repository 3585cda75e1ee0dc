//! The network between the machines: four bridges in the lab's own network namespace. Two are the links of the pair;
//! the third is for hapair's own logins and for the BMCs, so that cutting a link never cuts off hapair; the fourth
//! leads to the guests.

use std::fmt::Write as _;

use anyhow::{Result, bail};

use crate::lab::machines::{Link, Machine, MachineSpec};
use crate::lab::{command, recorder};

/// Candidate networks for the management bridge. They are reserved for test labs (RFC 2544), so they are hardly ever in
/// use.
const MANAGEMENT: [&str; 3] = ["198.18.77", "198.18.78", "198.18.79"];

/// The witness's end of its only cable, which leads to the management bridge.
pub(super) const WITNESS_PLUG: &str = "manage3m";
const WITNESS_PORT: &str = "manage3";

/// One of the bridges. A machine's interfaces `vec0` to `vec3` are on them in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Bridge {
    Cluster,
    Second,
    Management,
    Guests,
}

impl Bridge {
    pub(super) const ALL: [Bridge; 4] = [Bridge::Cluster, Bridge::Second, Bridge::Management, Bridge::Guests];

    fn name(self) -> &'static str {
        match self {
            Bridge::Cluster => "cluster",
            Bridge::Second => "second",
            Bridge::Management => "manage",
            Bridge::Guests => "guests",
        }
    }

    /// The bridge's end of the cable to a machine.
    fn port(self, machine: Machine) -> String {
        format!("{}{}", self.name(), machine.index() + 1)
    }

    /// The machine's end of the cable: the interface that its kernel reads and writes.
    pub(super) fn plug(self, machine: Machine) -> String {
        format!("{}m", self.port(machine))
    }
}

impl From<Link> for Bridge {
    fn from(link: Link) -> Bridge {
        match link {
            Link::Cluster => Bridge::Cluster,
            Link::Second => Bridge::Second,
        }
    }
}

/// The bridges and the cables to them.
#[derive(Debug)]
pub(super) struct Network {
    /// The first three octets of the management network's addresses.
    management: &'static str,
    addresses: [[String; 2]; 2],
}

impl Network {
    /// Creates the bridges and the cables. Must run in a network namespace that this process may configure.
    pub(super) fn new(spec: &MachineSpec) -> Result<Network> {
        let addresses =
            command::run("read the namespace's network configuration", "ip", &["-oneline", "addr", "show"])?;
        if addresses.lines().any(|line| line.split_whitespace().nth(1) != Some("lo")) {
            bail!(
                "this network namespace is not empty, and the machines' network must not be created in one that is in use:\n{addresses}"
            );
        }
        let network =
            Network { management: free_network(spec)?, addresses: [spec.cluster.clone(), spec.second.clone()] };
        // Pairs of virtual interfaces instead of taps, which need a device file that not every user may open.
        let mut batch = "link set lo up\n".to_owned();
        for bridge in Bridge::ALL {
            let name = bridge.name();
            writeln!(batch, "link add {name} type bridge\nlink set {name} up")?;
            let witness = (bridge == Bridge::Management).then(|| (WITNESS_PORT.to_owned(), WITNESS_PLUG.to_owned()));
            for (port, plug) in
                Machine::BOTH.map(|machine| (bridge.port(machine), bridge.plug(machine))).into_iter().chain(witness)
            {
                writeln!(batch, "link add {port} type veth peer name {plug}")?;
                // Allow only frames of normal size. A machine's kernel reads from a socket whose buffer fits three of
                // the large frames that TCP would otherwise pass on. Further frames are dropped, and a mirrored disk
                // stalls until TCP notices.
                writeln!(batch, "link set {port} gso_max_segs 1 master {name} up\nlink set {plug} gso_max_segs 1 up")?;
            }
        }
        writeln!(batch, "addr add {}.254/24 dev {}", network.management, Bridge::Management.name())?;
        let [a, b, c] = recorder::NETWORK;
        writeln!(batch, "addr add {a}.{b}.{c}.254/24 dev {}", Bridge::Guests.name())?;
        for machine in Machine::BOTH {
            for address in [network.bmc(machine), network.strip(machine)] {
                writeln!(batch, "addr add {address}/24 dev {}", Bridge::Management.name())?;
            }
        }
        ip("create the network between the machines", &batch)?;
        Ok(network)
    }

    /// Address of a machine's BMC. The BMC is on the management bridge, so that it responds while the pair's own links
    /// are cut.
    pub(super) fn bmc(&self, machine: Machine) -> String {
        format!("{}.{}", self.management, machine.index() + 101)
    }

    /// Address of the witness.
    pub(super) fn witness(&self) -> String {
        format!("{}.3", self.management)
    }

    /// Address of a machine's outlet on the power strip.
    pub(super) fn strip(&self, machine: Machine) -> String {
        format!("{}.{}", self.management, machine.index() + 111)
    }

    /// A machine's address on a bridge; empty for the guests' bridge.
    pub(super) fn address(&self, bridge: Bridge, machine: Machine) -> String {
        match bridge {
            Bridge::Management => format!("{}.{}", self.management, machine.index() + 1),
            Bridge::Guests => String::new(),
            Bridge::Cluster => self.addresses[0][machine.index()].clone(),
            Bridge::Second => self.addresses[1][machine.index()].clone(),
        }
    }
}

/// Cuts machines off a bridge, or reconnects them. They keep their carrier, as when the switch between them fails.
pub(super) fn set(bridge: Bridge, machines: &[Machine], up: bool) -> Result<()> {
    let mut batch = String::new();
    for machine in machines {
        let master = if up { format!("master {}", bridge.name()) } else { "nomaster".to_owned() };
        writeln!(batch, "link set {} {master}", bridge.port(*machine))?;
    }
    ip(if up { "restore a link between the machines" } else { "cut a link between the machines" }, &batch)
}

/// Forgets the MAC address of a machine that is off, so that a login to it fails within seconds and not at its timeout.
pub(super) fn flush_neighbour(address: &str) -> Result<()> {
    ip("forget a machine's MAC address", &format!("neighbour flush to {address}\n"))
}

/// Removes the bridges and the cables.
pub(super) fn remove() -> Result<()> {
    let mut batch = format!("link del {WITNESS_PORT}\n");
    for bridge in Bridge::ALL {
        for machine in Machine::BOTH {
            writeln!(batch, "link del {}", bridge.port(machine))?;
        }
        writeln!(batch, "link del {}", bridge.name())?;
    }
    ip("remove the network between the machines", &batch)
}

/// Applies many changes with one `ip -batch` process.
fn ip(doing: &str, batch: &str) -> Result<()> {
    command::run_with_input(doing, "ip", &["-batch", "-"], batch.as_bytes()).map(drop)
}

fn free_network(spec: &MachineSpec) -> Result<&'static str> {
    let taken: Vec<&String> = spec.cluster.iter().chain(&spec.second).collect();
    let free =
        MANAGEMENT.into_iter().find(|network| !taken.iter().any(|address| address.starts_with(&format!("{network}."))));
    let Some(free) = free else {
        bail!(
            "the pair's addresses use all of {}.0/24, but hapair needs one of these networks to log in to the machines",
            MANAGEMENT.join(".0/24, ")
        );
    };
    Ok(free)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_third_network_differs_from_those_of_the_pair() {
        let usual = MachineSpec::sample(["10.0.0.1", "10.0.0.2"], ["10.0.1.1", "10.0.1.2"]);
        assert_eq!(free_network(&usual).unwrap(), "198.18.77");
        let odd = MachineSpec::sample(["198.18.77.1", "198.18.77.2"], ["198.18.78.1", "198.18.78.2"]);
        assert_eq!(free_network(&odd).unwrap(), "198.18.79");
    }

    #[test]
    fn interface_names_fit_the_kernels_limit() {
        for bridge in Bridge::ALL {
            assert!(bridge.plug(Machine::Second).len() <= 15);
        }
    }
}
