//! QEMU's own control channel (QMP), used to pull a cable out of a running machine.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

/// Longer than QEMU ever takes to answer while it saves or emulates something.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// An open channel to one machine's QEMU.
#[derive(Debug)]
pub(super) struct Monitor {
    reader: BufReader<UnixStream>,
}

impl Monitor {
    /// Connects and leaves negotiation mode, in which QEMU accepts no commands.
    pub(super) fn connect(socket: &Path) -> Result<Monitor> {
        let stream = UnixStream::connect(socket).with_context(|| format!("connect to QEMU at {}", socket.display()))?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT)).context("set a time limit for QEMU's answers")?;
        let mut monitor = Monitor { reader: BufReader::new(stream) };
        let greeting = monitor.message()?;
        if greeting.get("QMP").is_none() {
            bail!("QEMU's monitor sent an unknown greeting: {greeting}");
        }
        monitor.execute("qmp_capabilities", &json!({}))?;
        Ok(monitor)
    }

    /// Connects or disconnects the cable of a network interface. The machine sees the carrier change.
    pub(super) fn set_link(&mut self, card: &str, up: bool) -> Result<()> {
        self.execute("set_link", &json!({ "name": card, "up": up })).map(drop)
    }

    fn execute(&mut self, name: &str, arguments: &Value) -> Result<Value> {
        let line = format!("{}\n", json!({ "execute": name, "arguments": arguments }));
        self.reader.get_mut().write_all(line.as_bytes()).with_context(|| format!("send the command {name} to QEMU"))?;
        loop {
            let mut message = self.message().with_context(|| format!("wait for QEMU's answer to {name}"))?;
            if let Some(result) = message.get_mut("return") {
                return Ok(result.take());
            }
            if let Some(error) = message.get("error") {
                bail!("QEMU refused the command {name} {arguments}: {error}");
            }
            // Anything else is an event: a reset, a shutdown.
        }
    }

    fn message(&mut self) -> Result<Value> {
        let mut line = String::new();
        if self.reader.read_line(&mut line).context("read from QEMU's monitor")? == 0 {
            bail!("QEMU closed its monitor: the machine has ended");
        }
        serde_json::from_str(&line).with_context(|| format!("parse a line from QEMU's monitor: {line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixListener;
    use std::thread;

    #[test]
    fn commands_skip_events_and_report_refusals() {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("qmp");
        let listener = UnixListener::bind(&socket).unwrap();
        let machine = thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut orders = BufReader::new(stream.try_clone().unwrap()).lines();
            stream.write_all(b"{\"QMP\": {}}\n").unwrap();
            orders.next().unwrap().unwrap();
            stream.write_all(b"{\"return\": {}}\n").unwrap();
            let order = orders.next().unwrap().unwrap();
            stream.write_all(b"{\"event\": \"RESET\"}\n{\"return\": {}}\n").unwrap();
            orders.next().unwrap().unwrap();
            stream.write_all(b"{\"error\": {\"desc\": \"no such card\"}}\n").unwrap();
            order
        });
        let mut monitor = Monitor::connect(&socket).unwrap();
        monitor.set_link("card", false).unwrap();
        let refusal = monitor.set_link("other", false).unwrap_err().to_string();
        assert!(refusal.contains("no such card"), "{refusal}");
        assert_eq!(machine.join().unwrap(), r#"{"arguments":{"name":"card","up":false},"execute":"set_link"}"#);
    }
}
