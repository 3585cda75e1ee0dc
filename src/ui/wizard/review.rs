//! The summary before anything changes: the pair's layout, the steps, how long they take, and what will be destroyed.

use anyhow::Result;
use console::measure_text_width;

use super::picture::{Side, Wire, picture};
use super::sheet::heading;
use crate::answers::system::VM_DEVICE;
use crate::answers::{InitialSync, Layout, NodeAnswers, SyncRate, VmSource};
use crate::change::Risk;
use crate::diagnosis::preflight;
use crate::node::{At, Pair};
use crate::pair::device::{bytes, is_unique_serial, split};
use crate::pair::facts::Facts;
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{JournalFacts, State};
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::engine::QueryResults;
use crate::run::session::Session;
use crate::run::setup::{Setup, Survey};
use crate::ui::report::style::{Style, Tone};
use crate::ui::report::words;

/// Everything known before the first change.
pub struct Review {
    survey: Survey,
    plan: Plan,
    looked: QueryResults,
    memory: JournalFacts,
    /// Measured speed of the link, in bytes per second.
    measured: Option<u64>,
    /// Problems that prevent the install, each as a sentence.
    pub refusals: Vec<String>,
    /// Problems that don't prevent the install, but deserve attention.
    warnings: Vec<String>,
    /// The preflight findings and warnings as sentences, without the advice on what to do next.
    pub told: Vec<String>,
}

impl Review {
    /// Checks both machines against the whole plan, without changing anything. Read-only access to `pair` is enough.
    pub fn new(setup: &Setup, pair: &Pair, facts: [Facts; 2]) -> Result<Self> {
        let session = Session::surveyed(setup, pair.clone(), setup.survey_from_facts(facts, Default::default())?)?;
        let plan = session.plan()?;
        let actions: Vec<&PlannedAction> = plan.steps.iter().flat_map(|step| &step.actions).collect();
        let looked = session.query(&actions)?;
        let Session { survey, memory, .. } = session;
        let platforms = setup.platforms(&survey.facts);
        let (answers, packages) = (&setup.answers, plan.packages());
        let evidence = preflight::gather(pair, answers, &survey.facts, &platforms, &packages)
            .map_err(crate::run::failure::unanswered(pair))?;
        let measured = evidence.wire.rate();
        let mut refusals = Vec::new();
        let mut warnings = setup.warnings.clone();
        let mut findings = preflight::findings(&evidence);
        for finding in preflight::remove_ignored(&mut findings, &setup.ignore) {
            warnings.push(format!("ignored by --ignore {}: {}", finding.name, finding.sentence()));
        }
        let mut told = warnings.clone();
        for finding in preflight::merge_duplicate_warnings(&findings) {
            told.push(finding.sentence());
            let text = format!("{} ({}). Next: {}", finding.sentence(), finding.name, finding.next);
            if finding.error { refusals.push(text) } else { warnings.push(text) }
        }
        warnings.extend(kept_leases(&answers.nodes, &survey.facts));
        for (index, action) in actions.iter().enumerate() {
            for (at, state) in looked.states(index, action, &memory) {
                let State::Refused(refusal) = state else { continue };
                if refusal.kind != RefusalKind::Failed {
                    let node = if action.is_pair() { String::new() } else { format!("{}: ", pair.at(at).name) };
                    refusals.push(format!("{node}{}. Next: {}", refusal.what, refusal.next));
                }
            }
        }
        Ok(Self { survey, plan, looked, memory, measured, refusals, warnings, told })
    }

    /// The summary as lines of text. `settings` are the lines about what the wizard has proposed.
    pub fn lines(&self, setup: &Setup, settings: &[String], width: usize, style: Style) -> Vec<String> {
        let mut lines = Vec::new();
        lines.extend(heading(&format!("The pair {}", setup.answers.cluster), style));
        lines.extend(picture(&self.sides(setup), &wires(setup, &self.survey.facts), width, style));
        lines.extend(heading("What will be done", style));
        let mut first = 0;
        for (number, step) in self.plan.steps.iter().filter(|step| !step.is_for_other_pairs()).enumerate() {
            lines.extend(self.step(number + 1, step, first, width, style));
            first += step.actions.len();
        }
        lines.extend(heading("How long it takes", style));
        for text in self.times(setup) {
            lines.extend(style.wrap(Tone::Plain, &text, 1, 2, width));
        }
        lines.extend_from_slice(settings);
        lines.extend(heading("What will be destroyed", style));
        let lost = self.destroyed_data(setup);
        if lost.is_empty() {
            lines.extend(style.wrap(Tone::Good, "Nothing: the selected devices hold no data.", 1, 2, width));
        }
        for text in lost {
            lines.extend(style.wrap(Tone::Bad, &text, 1, 2, width));
        }
        for (title, tone, texts) in
            [("Warnings", Tone::Warning, &self.warnings), ("Problems to fix first", Tone::Bad, &self.refusals)]
        {
            if !texts.is_empty() {
                lines.extend(heading(title, style));
                lines.extend(texts.iter().flat_map(|text| style.wrap(tone, text, 1, 2, width)));
            }
        }
        lines.push(String::new());
        lines
    }

    fn sides(&self, setup: &Setup) -> [Side; 2] {
        At::BOTH.map(|at| {
            let (node, facts) = (&setup.answers.nodes[at], &self.survey.facts[at]);
            if node.later {
                return Side {
                    name: node.name.clone(),
                    lines: ["joins later;", "until then nothing", "is redundant", ""].map(str::to_owned).into(),
                };
            }
            let size = facts.size(&node.device, setup.answers.storage.create);
            let size = size.map(|size| format!(", {}", bytes(size))).unwrap_or_default();
            let mut lines = vec![
                format!("{}, {}", facts.release, bytes(facts.memory_mib << 20)),
                format!("{}{size}", short_device_name(node, facts)),
                match setup.answers.storage.layout {
                    Layout::Ocfs2 => format!("/dev/drbd0 on {}", setup.answers.storage.mount),
                    Layout::DrbdPerVm => "a mirror for each VM".to_owned(),
                },
            ];
            let vms: Vec<String> = setup
                .answers
                .vms
                .iter()
                .filter(|vm| match &vm.prefer {
                    Some(prefer) => *prefer == node.name,
                    None => at == At::First,
                })
                .map(|vm| match &vm.source {
                    VmSource::Made { memory_mib, .. } => format!("{} ({})", vm.name, bytes(memory_mib << 20)),
                    VmSource::Config { .. } => vm.name.clone(),
                })
                .collect();
            lines.push(if vms.is_empty() { "no VM at first".to_owned() } else { format!("runs {}", vms.join(", ")) });
            Side { name: node.name.clone(), lines }
        })
    }

    fn step(&self, number: usize, step: &PlannedStep, first: usize, width: usize, style: Style) -> Vec<String> {
        let mut what: Vec<String> = Vec::new();
        for (index, action) in step.actions.iter().enumerate() {
            for (at, state) in self.looked.states(first + index, action, &self.memory) {
                let text = match state {
                    State::Drift(change) => change.summary,
                    // This action's state can only be determined after an earlier step has run.
                    State::Unknown(_) => action.on(at).map(|action| action.title()).unwrap_or_default(),
                    State::Satisfied | State::Refused(_) => continue,
                };
                if !what.contains(&text) {
                    what.push(text);
                }
            }
        }
        let (tone, right, text) = match &step.skipped {
            Some(why) => (Tone::Faint, String::new(), why.clone()),
            None if what.is_empty() => (Tone::Faint, String::new(), "nothing to do".to_owned()),
            None => (Tone::Plain, step.step.takes.clone().unwrap_or_default(), what.join("; ")),
        };
        // Where the duration is a whole sentence, it gets a line of its own.
        let (right, below) =
            if measure_text_width(&right) > width / 3 { (String::new(), right) } else { (right, String::new()) };
        let mut lines = vec![
            style.row(&[(Tone::Faint, &format!(" {number:>2}  ")), (tone, &step.step.title)], &right, width),
            style.line(Tone::Faint, &format!("     {text}"), width),
        ];
        if !below.is_empty() {
            lines.extend(style.wrap(Tone::Faint, &format!("takes {below}"), 5, 0, width));
        }
        lines
    }

    fn times(&self, setup: &Setup) -> Vec<String> {
        let mut texts = Vec::new();
        let sizes = At::BOTH
            .map(|at| self.survey.facts[at].size(&setup.answers.nodes[at].device, setup.answers.storage.create));
        let link = self.measured.unwrap_or(self.survey.found.link_bytes_per_second);
        let rate = match setup.answers.storage.sync_rate {
            SyncRate::BytesPerSecond(rate) if link == 0 || rate < link => rate,
            _ => link,
        };
        texts.push(match (setup.answers.storage.initial_sync, sizes) {
            (InitialSync::Skip, _) => "First copy of the disk: none, both sides are declared equal.".to_owned(),
            // DRBD uses the size of the smaller device.
            (InitialSync::Full, [Some(left), Some(right)]) => sync_time(left.min(right), rate),
            (InitialSync::Full, _) => "First copy of the disk: the size of the device is not known yet.".to_owned(),
        });
        let reboots = self.plan.steps.iter().any(|step| step.step.id == "xen-boot" && step.skipped.is_none());
        texts.push(format!(
            "Everything else: two to five minutes for the packages, with a nearby mirror{}; a few more for the cluster and its first start.",
            if reboots { "; up to fifteen for each machine's reboot into Xen, one after the other" } else { "" }
        ));
        texts
    }

    fn destroyed_data(&self, setup: &Setup) -> Vec<String> {
        let mut lost = Vec::new();
        for (node, facts) in setup.answers.nodes.iter().filter(|node| !node.later).zip(&self.survey.facts) {
            let (Some(erase), Some((disk, part))) = (&node.erase, facts.locate_device(&node.device)) else { continue };
            let Some(what) = part.map_or(&disk.content, |part| &part.content).describe() else { continue };
            // `erase` may be a by-id name; the serial is what is printed on the disk itself.
            let serial = if is_unique_serial(&disk.serial) { &disk.serial } else { erase };
            lost.push(format!(
                "{} on {}, serial {serial}: {what} will be destroyed.",
                short_device_name(node, facts),
                node.name
            ));
        }
        for (index, action) in self.plan.steps.iter().flat_map(|step| &step.actions).enumerate() {
            for (at, state) in self.looked.states(index, action, &self.memory) {
                match state {
                    State::Drift(change) if change.risk == Risk::DestroysData => {
                        lost.push(format!("{}: {}", setup.answers.nodes[at].name, change.summary));
                    }
                    _ => {}
                }
            }
        }
        lost
    }
}

/// A warning for each leased address that becomes static: only the user can keep the DHCP server from giving it away.
pub(super) fn kept_leases(nodes: &[NodeAnswers; 2], facts: &[Facts; 2]) -> Vec<String> {
    let mut warnings = Vec::new();
    for (node, facts) in nodes.iter().zip(facts) {
        for address in node.interfaces.iter().map(|it| it.address) {
            if let Some(link) = facts.link(address).filter(|link| link.dhcp) {
                warnings.push(format!(
                    "{} keeps its leased address {address}, which the DHCP server may later give to another machine. Next: \
                     reserve it there for {}, or change the setting to an address outside the server's range",
                    node.name, link.mac
                ));
            }
        }
    }
    warnings
}

/// How long the first copy takes, as a sentence. `rate` in bytes per second; 0 if unknown.
fn sync_time(size: u64, rate: u64) -> String {
    let size_words = bytes(size);
    if rate == 0 {
        return format!("First copy of the disk: {size_words}; the speed of the link is not known before it starts.");
    }
    // Assume 90 % of the link rate: checksums, headers and the disks themselves slow the copy down.
    let seconds = size / (rate * 9 / 10).max(1);
    let time = words::seconds(seconds);
    format!("First copy of the disk: {size_words} at {} MB/s, about {time}.", rate / 1_000_000)
}

/// The short name of a device: `sda3`.
fn short_device_name(node: &NodeAnswers, facts: &Facts) -> String {
    match facts.locate_device(&node.device) {
        Some((_, Some(part))) => part.path.trim_start_matches("/dev/").to_owned(),
        Some((disk, None)) => match split(&node.device) {
            Some((_, number)) if !disk.table.is_empty() => {
                format!("{} (new)", disk.partition_path(number).trim_start_matches("/dev/"))
            }
            _ => disk.name.clone(),
        },
        None if node.device == VM_DEVICE => "rest of the system disks".to_owned(),
        None => node.volume_group.as_ref().map_or_else(|| node.device.clone(), |group| format!("{group}/hapair")),
    }
}

fn wires(setup: &Setup, facts: &[Facts; 2]) -> Vec<Wire> {
    let nodes = &setup.answers.nodes;
    let end = |n: usize, address: std::net::Ipv4Addr| {
        let planned = nodes[n].interfaces.iter().find(|it| it.address == address).map(|it| &it.interface);
        let card = facts[n].link(address).map(|link| &link.name).or(planned);
        card.map_or_else(|| address.to_string(), |card| format!("{card} {address}"))
    };
    let mut wires =
        vec![Wire { what: "DRBD, cluster".to_owned(), ends: [end(0, nodes[0].address), end(1, nodes[1].address)] }];
    if let (Some(left), Some(right)) = (nodes[0].second_address, nodes[1].second_address) {
        wires.push(Wire { what: "second link".to_owned(), ends: [end(0, left), end(1, right)] });
    }
    wires
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::diagnosis::preflight::samples;
    use crate::node::scripted::{Scripted, fails, succeeds};
    use crate::node::{Cmd, Node, Pair};
    use crate::pair::facts::disk::Content;
    use crate::plan::secrets::Secrets;
    use crate::run::engine::query;
    use crate::run::record::NodeRecord;
    use crate::run::setup::GlobalOptions;

    /// The review of a pair of fresh nodes.
    fn review(answers: crate::answers::Answers, facts: [Facts; 2]) -> (Setup, Review) {
        let folder = tempfile::tempdir().expect("a folder");
        let global_options = GlobalOptions { state_dir: Some(folder.path().to_owned()), ..GlobalOptions::default() };
        let setup = Setup::new(answers, global_options).expect("a setup");
        let (platform, found) = (samples::platform("debian-12"), setup.found(&facts));
        let plan = setup.plan(&platform, &found, &Secrets::placeholders()).expect("a plan");
        let pair = Pair(["node1", "node2"].map(|name| {
            let fresh = |cmd: &Cmd| Ok(if cmd.argv[0] == "sh" { succeeds("") } else { fails(127, "not found") });
            Node { name: name.to_owned(), transport: Arc::new(Scripted::new(fresh)) }
        }));
        let actions: Vec<&PlannedAction> = plan.steps.iter().flat_map(|step| &step.actions).collect();
        let looked = query(&pair, &actions).expect("a look");
        let survey = Survey { facts, platform, found, records: [NodeRecord::default(), NodeRecord::default()] };
        let warnings = vec!["there is no second link".to_owned()];
        (
            setup,
            Review {
                survey,
                plan,
                looked,
                memory: JournalFacts::default(),
                measured: Some(125_000_000),
                refusals: Vec::new(),
                warnings,
                told: Vec::new(),
            },
        )
    }

    const PLAIN: Style = Style { colour: false, unicode: false };

    /// Joins wrapped lines.
    fn words(text: &str) -> String {
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_summary_shows_the_layout_the_steps_the_time_and_in_red_what_is_lost() {
        let (mut answers, mut facts) = (samples::answers(), samples::facts());
        answers.nodes[0].erase = Some("ata-DISK_S1".to_owned());
        let disk = &mut facts[0].disks[0];
        disk.serial = "S1SERIAL".to_owned();
        disk.parts[0].content = Content { kind: "ext4".to_owned(), label: "data".to_owned() };
        let (setup, review) = review(answers, facts);

        let text = review.lines(&setup, &[], 79, PLAIN).join("\n");
        let parts = ["The pair pair", "What will be done", "How long it takes", "What will be destroyed", "Warnings"];
        let global_options =
            parts.map(|part| text.find(&format!("-- {part}")).unwrap_or_else(|| panic!("{part}:\n{text}")));
        assert!(global_options.is_sorted(), "{text}");
        for seen in [
            "sda3, 2 GiB",
            "/dev/drbd0 on /drbd0",
            "eth1 10.77.0.1",
            "eth2 10.78.0.2",
            "runs vm01",
            "First copy of the disk: 2 GiB at 125 MB/s",
            "sda3 on node1, serial S1SERIAL: ext4 'data' will be destroyed.",
        ] {
            assert!(text.contains(seen), "{seen}:\n{text}");
        }
        let mut timed = 0;
        let (others, own): (Vec<_>, Vec<_>) = review.plan.steps.iter().partition(|step| step.is_for_other_pairs());
        assert!(!others.is_empty() && !others.iter().any(|step| text.contains(&step.step.title)), "{text}");
        for (number, step) in own.into_iter().enumerate() {
            let title = format!("{:>2}  {}", number + 1, step.step.title);
            let (_, rest) = text.split_once(&title).unwrap_or_else(|| panic!("{title}:\n{text}"));
            if step.skipped.is_none() && rest.lines().nth(1).map(str::trim) != Some("nothing to do") {
                let takes = step.step.takes.as_deref().expect("each step says how long it takes");
                assert!(words(&text).contains(&words(takes)), "{takes}:\n{text}");
                timed += 1;
            }
        }
        assert!(timed > 5, "{text}");
        assert!(!text.contains("sda3 on node2"), "{text}");

        let colour = Style { colour: true, unicode: true };
        let red = colour.paint(Tone::Bad, "x").split('x').next().map(str::to_owned).expect("a colour");
        let lines = review.lines(&setup, &[], 79, colour);
        let loss = lines.iter().find(|line| line.contains("S1SERIAL")).expect("what is lost");
        assert!(loss.contains(&red), "{loss:?}");
    }

    #[test]
    fn the_summary_fits_every_terminal() {
        let (setup, review) = review(samples::answers(), samples::facts());
        for width in [39, 59, 79, 99] {
            let lines = review.lines(&setup, &[], width, PLAIN);
            assert!(lines.iter().any(|line| line.contains("Nothing: the selected")), "{}", lines.join("\n"));
            for line in &lines {
                assert!(
                    line.is_ascii() && !line.contains('\x1b') && measure_text_width(line) <= width,
                    "{width}: {line}"
                );
            }
        }
    }

    #[test]
    fn the_first_copy_is_computed_from_size_and_link() {
        assert_eq!(
            sync_time(300 << 30, 125_000_000),
            "First copy of the disk: 300 GiB at 125 MB/s, about 47 min 43 s."
        );
        assert!(sync_time(1 << 30, 0).contains("is not known"));
    }
}
