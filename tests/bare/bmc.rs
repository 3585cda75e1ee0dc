//! An IPMI BMC for a server of `tests/bare/server`: `bmc FOLDER NUMBER ADDRESS PASSWORD`. It runs until it is ended.
#![allow(clippy::disallowed_methods)]

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use hapair::lab::bmc::{Bmc, Chassis, PORT};

/// The server with this number.
struct Server(String);

impl Server {
    fn switch(&self, verb: &str) -> Result<()> {
        Ok(duct::cmd!("tests/bare/server", &self.0, verb).run().map(drop)?)
    }
}

impl Chassis for Server {
    fn is_on(&self) -> bool {
        self.switch("is-on").is_ok()
    }

    fn power_on(&self) -> Result<()> {
        self.switch("on")
    }

    fn power_off(&self) -> Result<()> {
        self.switch("off")
    }
}

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [folder, number, address, password] = &words[..] else { bail!("usage: bmc FOLDER NUMBER ADDRESS PASSWORD") };
    let server = Arc::new(Server(number.clone()));
    let _bmc = Bmc::start_with_password(Path::new(folder), address, PORT, server, Duration::from_secs(1), password)?;
    loop {
        std::thread::park();
    }
}
