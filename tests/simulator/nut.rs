//! NUT with `dummy-ups`: a UPS reports the content of its file on the node whose server is queried.

use anyhow::{Context as _, Result};

use crate::call::{Call, Reply};

pub(crate) fn upsc(call: &Call) -> Result<Reply> {
    let (boot, words) = (call.boot(), call.words());
    let (name, host) = words[0].split_once('@').context("no host")?;
    boot.query(|world| {
        let node = if host == "127.0.0.1" { boot.node } else { 1 - boot.node };
        let is_served = world.system(node).is_some_and(|system| system.systemd.is_active("nut-server.service"));
        if !is_served || node != boot.node && (world.is_cut[0] || !host.starts_with("10.77.")) {
            return Reply::failure(1, "Error: Connection failure: No route to host");
        }
        let settings = world.machines[node].read("/etc/nut/ups.conf");
        let port = settings.split_once(&format!("[{name}]")).and_then(|(_, section)| section.split('"').nth(1));
        match port.map(|port| world.machines[node].read(port)) {
            None => Reply::failure(1, "Error: Unknown UPS"),
            Some(text) if text.is_empty() => Reply::failure(1, "Error: Driver not connected"),
            Some(text) => Reply::line(text.trim()),
        }
    })
}
