//! A machine's journal, which persists across boots.

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::call::{Call, Reply};
use crate::clock::{SECOND, Time};
use crate::world::World;

/// For each boot, its lines: time, tag and text.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Journal(Vec<Vec<(Time, String, String)>>);

impl Journal {
    pub(crate) fn begin_boot(&mut self) {
        self.0.push(Vec::new());
    }
}

pub(crate) fn log(world: &mut World, node: usize, tag: &str, text: &str) {
    world.trace(node, &format!("{tag}: {text}"));
    world.clock.tick().unwrap();
    let line = (world.now(), tag.to_owned(), text.to_owned());
    world.machines[node].disks.journal.0.last_mut().unwrap().push(line);
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    let boot = call.boot();
    if call.program() == "logger" {
        let options = call.options("+ -t= -p=")?;
        let tag = options.require("-t")?;
        return boot.query(|world| log(world, boot.node, tag, &options.operands.join(" "))).map(|()| Reply::OK);
    }
    // `--grep` is ignored, because it only filters out lines that hapair would skip anyway.
    let options = call.options("-b -n= -o= -q -t= -u= --grep= --list-boots --no-pager --output-fields=")?;
    ensure!(!options.has("-t") || options.operands.contains(&"_UID=0"), "any user can log under a tag: match _UID too");
    let most = options.get("-n").map_or(Ok(usize::MAX), str::parse)?;
    boot.query(|world| {
        let (began, boots) = (world.on(boot.node).began, &world.machines[boot.node].disks.journal.0);
        if options.has("--list-boots") {
            let span = |lines: &Vec<(Time, _, _)>| json!({"first_entry": lines[0].0 / 1000, "last_entry": lines[lines.len() - 1].0 / 1000});
            return Reply::line(boots.iter().map(span).collect::<serde_json::Value>());
        }
        let tags: Vec<&str> = options.all("-t").chain(options.all("-u")).map(|it| it.trim_end_matches(".service")).collect();
        let lines = boots.iter().flatten().filter(|(time, ..)| !options.has("-b") || *time >= began);
        let lines: Vec<_> = lines.filter(|(_, tag, _)| tags.is_empty() || tags.contains(&tag.as_str())).collect();
        Reply::lines(lines[lines.len().saturating_sub(most)..].iter().map(|(time, tag, text)| match options.get("-o") {
            Some("json") => json!({"__REALTIME_TIMESTAMP": (time / 1000).to_string(), "MESSAGE": text}).to_string(),
            Some("short-monotonic") => format!("[{}.0] {tag}: {text}", time / SECOND - began / SECOND),
            _ => text.clone(),
        }))
    })
}
