//! Pacemaker's real tools, run on a file with the node's CIB. Only what needs a daemon is answered here.

use std::collections::HashMap;
use std::sync::{LazyLock, Mutex};

use anyhow::{Context, Result};
use roxmltree::Document;

use super::{SCHEMA, configuration_of, configure, executor, fencer, is_stalled, members, of, transition};
use crate::call::{Call, Reply, unknown};
use crate::machine::NAMES;
use crate::world::World;

pub(super) const FILE: &str = "/run/cib.xml";
/// Loading the schema takes half of a tool's run time, so only XML supplied by a caller is validated.
pub(super) const UNCHECKED: &str = "none";
const TIMED_OUT: u8 = 124;

/// Runs a tool on a CIB file. Returns the tool's reply and the resulting CIB.
pub(super) fn on_file(
    world: &mut World,
    node: usize,
    words: &[&str],
    cib: &str,
    input: &str,
) -> Result<(Reply, String)> {
    let machine = &world.machines[node];
    machine.write(FILE, cib)?;
    machine.write("/run/cib.input", input)?;
    let mut command = world.system(node).unwrap().command(words);
    // With this variable, the fake program runs the real tool.
    command.env("CIB_file", FILE).env("CIB_shadow_dir", "/run");
    let mut reply = Reply::from(command.stdin(std::fs::File::open(machine.path("/run/cib.input"))?).output()?);
    reply.errors = reply.errors.split_inclusive('\n').filter(|line| !line.starts_with("Schema validation")).collect();
    Ok((reply, machine.read(FILE)))
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    let (boot, node, words) = (call.boot(), call.boot().node, [vec![call.program()], call.words()].concat());
    let has = |options: &str| options.split(' ').any(|option| words.contains(&option));
    let input = if has("--xml-pipe") { call.input()? } else { String::new() };
    let is_down = |world: &mut World| of(world, node).is_none();
    let limit = words
        .iter()
        .find_map(|word| word.strip_prefix("--timeout=")?.trim_end_matches('s').parse().ok())
        .unwrap_or(3600);
    let is_query = has("crm_mon crm_simulate crmadmin -Q --query -G --get-parameter -g --locate");
    let asks_peer = call.program() == "cibadmin" && words.iter().any(|word| word.starts_with("--node="));
    let is_ready = |world: &mut World| match () {
        () if has("--wait") => transition::is_idle(world, node),
        () if asks_peer => members(world, node).len() == 2,
        () => is_query || !is_stalled(world, node),
    };
    if !boot.wait(limit, |world| is_down(world) || is_ready(world))? {
        return Ok(Reply::failure(TIMED_OUT, "Timer expired"));
    }
    let answer = |world: &mut World| match words[..] {
        _ if is_down(world) => {
            Ok(Reply::failure(102, "Could not connect to the CIB: Transport endpoint is not connected"))
        }
        _ if has("--wait") => Ok(Reply::OK),
        ["crmadmin", "-q", "-S", _] => {
            Ok(Reply::line(if transition::is_idle(world, node) { "S_IDLE" } else { "S_TRANSITION_ENGINE" }))
        }
        ["crmadmin", ..] => unknown(),
        ["cibadmin", "-Q"] => Ok(Reply::line(of(world, node).unwrap().cib(node, UNCHECKED))),
        _ if has("--cleanup --refresh") => clean_up(world, call),
        _ if is_query => query(world, node, &words),
        _ => update(world, node, &words, &input),
    };
    if is_query { boot.query(answer)? } else { boot.change(answer) }
}

/// Runs a query with caching, because most queries are repeated on an unchanged CIB.
fn query(world: &mut World, node: usize, words: &[&str]) -> Result<Reply> {
    static ANSWERS: LazyLock<Mutex<HashMap<String, (String, Reply)>>> = LazyLock::new(Mutex::default);
    let own = of(world, node).unwrap();
    let needs_status =
        !words.iter().any(|word| ["configuration", "constraints", "resources", "forever", "//nodes"].contains(word));
    let cib = if needs_status { own.cib(node, UNCHECKED) } else { own.document(UNCHECKED, "", "") };
    let (history, question, mut answers) = (fencer::history(&own.fencings), words.join(" "), ANSWERS.lock().unwrap());
    if answers.get(&question).is_none_or(|(asked, _)| *asked != cib) {
        let (reply, _) = on_file(world, node, words, &cib, "")?;
        answers.insert(question.clone(), (cib, reply));
    }
    let reply = answers[&question].1.clone();
    Ok(if words[0] == "crm_mon" {
        Reply { output: reply.output.replace("<status code", &(history + "<status code")), ..reply }
    } else {
        reply
    })
}

fn update(world: &mut World, node: usize, words: &[&str], input: &str) -> Result<Reply> {
    let old = of(world, node).unwrap().cib(node, if words[0] == "cibadmin" { SCHEMA } else { UNCHECKED });
    let (reply, new) = on_file(world, node, words, &old, input)?;
    world.trace(node, &format!("{}: {}", words.join(" "), reply.code));
    let configuration = configuration_of(&new).context("the CIB is gone")?;
    if Some(configuration) != configuration_of(&old) {
        let epoch = of(world, node).unwrap().epoch + 1;
        configure(world, node, epoch, configuration);
    }
    if words.contains(&"reboot") {
        let cib = Document::parse(&new)?;
        for member in members(world, node) {
            let states = cib
                .descendants()
                .filter(|it| it.has_tag_name("node_state") && it.attribute("uname") == Some(NAMES[member]));
            let pairs = states
                .flat_map(|it| it.descendants())
                .filter_map(|it| Some((it.attribute("name")?.to_owned(), it.attribute("value")?.to_owned())));
            let own = of(world, member).unwrap();
            own.needs_plan |= std::mem::replace(&mut own.status.attributes, pairs.collect()) != own.status.attributes;
        }
    }
    Ok(reply)
}

fn clean_up(world: &mut World, call: &Call) -> Result<Reply> {
    let options = call.options("--cleanup --refresh -r|--resource= -N|--node=")?;
    for member in members(world, call.boot().node)
        .into_iter()
        .filter(|it| options.get("-N").is_none_or(|name| name == NAMES[*it]))
    {
        let own = of(world, member).unwrap();
        let all = || own.status.history.keys().cloned().collect();
        for resource in options.get("-r").map_or_else(all, |name| vec![name.to_owned()]) {
            if options.has("--refresh") || executor::has_failed(own, &resource) {
                executor::forget(own, &resource);
            }
        }
    }
    Ok(Reply::OK)
}
