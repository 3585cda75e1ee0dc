//! `hapair explain ID`: what a step changes on which node and in which files, how long it takes, how to undo it, and
//! why it is needed. The page uses the values of a specific pair.

mod operation;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::Result;

use super::step::known;
use crate::exit::WrongUsage;
use crate::node::At;
use crate::plan::PlannedAction;
use crate::plan::action::Action;
use crate::plan::action::file::RECORDED;
use crate::plan::operation::Library;
use crate::plan::step::Target;
use crate::plan::undo;
use crate::run::setup::Setup;

/// Renders the page about a step or an operation, without contacting a node. Fails if `id` is unknown or no plan can be
/// made from the answers.
pub fn page(mut setup: Setup, id: &str) -> Result<String> {
    if let Err(unknown) = known(&setup.catalog, id) {
        let library = Library::load(setup.global_options.steps_dir.as_deref())?;
        if !library.names().contains(&id) {
            return Err(WrongUsage(format!("{unknown}; the operations are {}", library.names().join(", "))).into());
        }
        return operation::page(&setup, &library, id);
    }
    // Rendering the other steps would be most of the work. They only matter for whether an undo also stops the cluster.
    for other in setup.catalog.steps.iter_mut().filter(|step| step.id != id) {
        other.actions.retain(|entry| entry.is("ring"));
    }
    render(&setup, id)
}

fn render(setup: &Setup, id: &str) -> Result<String> {
    let step = known(&setup.catalog, id)?;
    let (platform, found) = setup.offline()?;
    let plan = setup.shown_plan(&platform, &found)?;
    let names = setup.names();
    let number = plan.steps.iter().take_while(|planned| planned.step.id != id).count();
    let mut text = format!("{id}: {}\n(step {} of {})\n\n", step.title, number + 1, plan.steps.len());
    let _ = writeln!(text, "{}", step.why.trim());
    for warning in &step.warnings {
        let _ = write!(text, "\nWarning: {}\n", warning.trim());
    }
    let planned = &plan.steps[number];
    match &planned.skipped {
        Some(why) => {
            let _ = write!(text, "\nSkipped for this pair: {why}\n");
        }
        None => {
            let order = match step.on {
                Target::Both => "at the same time",
                Target::InTurn => "one after the other, the second only once the first is healthy",
            };
            let _ = write!(text, "\nWhat it ensures on {} and {}, {order}:\n", names[0], names[1]);
            list(&mut text, &titles(&planned.actions, &names));
            text.push_str("What is already in place is not changed.\n");
            let files = files(&planned.actions, &names);
            if !files.is_empty() {
                text.push_str("\nFiles:\n");
                list(&mut text, &files);
            }
        }
    }
    if let Some(takes) = &step.takes {
        let _ = write!(text, "\nTakes: {takes}\n");
    }
    if !step.needs.is_empty() {
        let _ = writeln!(text, "Needs: {}", step.needs.join(", "));
    }
    let back = undo::plan(&plan, Some(id), &names, &undo::as_installed(&plan, &names)).plan;
    let back = back.steps.iter().find(|step| step.step.id == id).map(|step| titles(&step.actions, &names));
    let mut left: Vec<String> = Vec::new();
    for sentence in planned.actions.iter().filter_map(|action| action.any()?.left_after_undo()) {
        if !left.contains(&sentence) {
            left.push(sentence);
        }
    }
    if back.is_some() || !left.is_empty() {
        let _ = write!(text, "\nUndone by `hapair undo --until {id}`, together with the steps after it:\n");
        list(&mut text, &back.unwrap_or_default());
        list(&mut text, &left);
    }
    if !step.trouble.is_empty() {
        text.push_str("\nWhat can go wrong:\n");
        list(&mut text, &step.trouble);
    }
    if let Some(verify) = &step.verify {
        let _ = write!(text, "\nTo check it yourself:\n{}\n", indented(verify));
    }
    if let Some(tutorial) = &step.tutorial {
        let _ = write!(text, "\nWhat the tutorial said in \"{}\":\n{}\n", step.section, indented(tutorial));
    }
    Ok(text)
}

/// What the actions do, one line each; with the node's name where the nodes differ.
fn titles(actions: &[PlannedAction], names: &[String; 2]) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for action in actions {
        let titles: Vec<(At, String)> = action.each().map(|(at, action)| (at, action.title())).collect();
        let same = titles.windows(2).all(|pair| pair[0].1 == pair[1].1);
        for (at, title) in titles.into_iter().take(if same { 1 } else { 2 }) {
            let line = if same { title } else { format!("{}: {title}", names[at]) };
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
    }
    lines
}

/// Lists the files that are written, with the node's name if only one node has the file.
fn files(actions: &[PlannedAction], names: &[String; 2]) -> Vec<String> {
    let [first, second] = At::BOTH
        .map(|at| actions.iter().filter_map(|action| action.on(at)).flat_map(paths).collect::<BTreeSet<String>>());
    let on = |path: &String| match (first.contains(path), second.contains(path)) {
        (true, true) => path.clone(),
        (true, false) => format!("{path} on {}", names[0]),
        _ => format!("{path} on {}", names[1]),
    };
    first.union(&second).map(on).collect()
}

/// Returns the files that an action writes, including files that hapair manages only in part.
fn paths(action: &Action) -> Vec<String> {
    let whole = action.files().into_iter().map(|file| file.path);
    let others = match action {
        Action::HostNames(_) => RECORDED.map(str::to_owned).to_vec(),
        Action::KernelModule(module) if module.init == "systemd" => {
            vec![format!("/etc/modules-load.d/{}.conf", module.name)]
        }
        Action::SshKey(key) => vec![format!("/root/.ssh/id_{}", key.kind)],
        Action::SshTrust(_) => ["authorized_keys", "known_hosts"].map(|name| format!("/root/.ssh/{name}")).to_vec(),
        Action::VmConfig(config) => vec![config.path.clone()],
        Action::DiskImage(image) => vec![image.path.clone()],
        _ => Vec::new(),
    };
    whole.chain(others).collect()
}

fn list(text: &mut String, lines: &[String]) {
    for line in lines {
        let _ = writeln!(text, "  - {}", line.trim().replace('\n', "\n    "));
    }
}

fn indented(text: &str) -> String {
    text.trim().lines().map(|line| format!("  {line}")).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::mapping;
    use crate::run::setup::GlobalOptions;

    fn setup() -> Setup {
        Setup::new(mapping::tutorial(), GlobalOptions::default()).expect("a setup")
    }

    #[test]
    fn every_page_is_the_same_as_from_the_whole_plan() {
        let whole = setup();
        for step in &whole.catalog.steps {
            assert_eq!(page(setup(), &step.id).expect("a page"), render(&whole, &step.id).expect("a page"));
        }
    }

    #[test]
    fn every_operation_has_a_page() {
        for name in Library::load(None).expect("operations").names() {
            let page = page(setup(), name).expect(name);
            assert!(page.contains("Usage: hapair ") && !page.contains("{{"), "{page}");
            // UPS operations can't wait, and a rollback must always be possible.
            let is_never_refused = name.starts_with("ups-") || name == "readdress-untry";
            assert!(page.contains("Refused if") || is_never_refused, "{page}");
        }
        assert!(page(setup(), "drain").expect_err("unknown").to_string().contains("node-drain"));
    }

    #[test]
    fn every_page_has_values_and_no_template_code() {
        for step in &setup().catalog.steps {
            let page = page(setup(), &step.id).expect("a page");
            assert!(!page.contains("{{") && !page.contains("{%"), "{page}");
            // The tutorial's pair has no bridge, witness, alerts, backups, KVM or UPS.
            let what = if [
                "system-disks",
                "system-files",
                "system-start",
                "prepare",
                "addresses",
                "network",
                "watchdog",
                "encryption",
                "link-encryption",
                "system-unlock",
                "witness",
                "alerts",
                "backups",
                "move-proof",
                "ups",
                "web",
            ]
            .contains(&step.id.as_str())
            {
                "Skipped for this pair"
            } else {
                "What it ensures on node1 and node2"
            };
            assert!(page.contains(what) && page.contains("\nTakes: "), "{page}");
        }
        let page = page(setup(), "drbd-resource").expect("a page");
        for told in ["/etc/drbd.d/hapair.res", "undo --until drbd-resource", "Needs: "] {
            assert!(page.contains(told), "{told} is missing in\n{page}");
        }
    }
}
