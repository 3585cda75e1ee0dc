//! The tutorial and the walk-through are generated from the steps. These tests fail when those pages are stale.
#![allow(clippy::unwrap_used)]

use std::fmt::Write as _;

use hapair::answers::load::Secrets as Values;
use hapair::command::manual::{self, shell::Shell};
use hapair::node::At;
use hapair::plan::platform::Platform;
use hapair::plan::secrets::Secrets;
use hapair::plan::step::{Step, Target};
use hapair::plan::{Plan, PlannedStep};
use hapair::run::setup::{GlobalOptions, Setup};

use crate::docs::{assert_up_to_date, root};

/// The offline plan of an example answers file, and its platform.
fn plan(example: &str) -> (Plan, Platform) {
    let answers = root().join(format!("tests/examples/{example}.yaml"));
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    (setup.plan(&platform, &found, &Secrets::placeholders()).unwrap(), platform)
}

const WALK_THROUGH: &str = "# The install, step by step

What hapair does to the recommended pair: KVM on Debian 12, with [a mirror for each VM](storage.md#a-mirror-for-each-vm) and fencing by IPMI.
[The tutorial's design](tutorial.md), Xen on OCFS2, goes through mostly the same steps, and each one here links to its counterpart.

`make docs` generates this page from the steps and from [tests/examples/per-vm.yaml](../tests/examples/per-vm.yaml). `hapair explain STEP` shows one
step, and `hapair plan --offline --format sh` prints all commands for your own machines, with the functions that they call: `on both` runs something on
both nodes, `on 1` on the first; `unless` skips what is already done; `wait_for` waits and `decide` asks you. `\"$(program NAME)\"` is one of the programs
at the end of that script's first part, which check again before they write. hapair itself checks before each command, does only what is missing, and
checks the result. This page contains no keys: the script and the install generate them.
";

const TUTORIAL: &str = "# The tutorial's design

This page follows the tutorial *Heartbeat2 Xen cluster with drbd8 and OCFS2*, with its mistakes repaired, on Debian 12 and Ubuntu 7.10 side by side.
For a new pair, [KVM with a mirror for each VM](walk-through.md) is the better choice; that page also says how to read the commands.

`make docs` generates this one from the steps, [tests/examples/tutorial.yaml](../tests/examples/tutorial.yaml) (Debian 12, fencing by IPMI) and
[tests/examples/ubuntu-7.10.yaml](../tests/examples/ubuntu-7.10.yaml) (fencing by SSH, as in the tutorial). Here is
[the whole script for Ubuntu 7.10](../tests/period/tutorial.sh). [errata.md](errata.md) lists the tutorial's mistakes and their repairs,
[platforms.md](platforms.md) what the nodes need.

The pair: `node1` and `node2`, each with /dev/sda1 as `/`, /dev/sda2 as swap and /dev/sda3 for DRBD.
";

#[test]
fn the_walk_through_is_current() {
    let ((recommended, _), mut shell) = (plan("per-vm"), Shell::new());
    let (global_options, steps): (Vec<usize>, Vec<&PlannedStep>) =
        recommended.steps.iter().enumerate().filter(|(_, it)| it.skipped.is_none() && !it.actions.is_empty()).unzip();
    let mut page = WALK_THROUGH.to_owned() + &contents(&steps);
    for (index, (planned, place)) in steps.iter().zip(global_options).enumerate() {
        let counterpart = format!("[in the tutorial's design](tutorial.md#{})", anchor(place, &planned.step));
        let work =
            format!("<details><summary>Files and commands</summary>\n\n{}\n</details>", side(planned, &mut shell));
        page += &section(index, &planned.step, Some(&counterpart), &work);
    }
    assert_up_to_date("docs/walk-through.md", &page);
}

#[test]
fn the_tutorial_is_current() {
    let ((debian, first), (ubuntu, second)) = (plan("tutorial"), plan("ubuntu-7.10"));
    let (mut page, mut shell) =
        (TUTORIAL.to_owned() + &contents(&debian.steps.iter().collect::<Vec<_>>()), Shell::new());
    for (index, (one, other)) in debian.steps.iter().zip(&ubuntu.steps).enumerate() {
        let work = format!(
            "<table>\n<tr><th>{}</th><th>{}</th></tr>\n<tr valign=\"top\"><td>\n\n{}\n</td><td>\n\n{}\n</td></tr>\n</table>",
            first.title,
            second.title,
            side(one, &mut shell),
            side(other, &mut shell)
        );
        let step = &one.step;
        let origin = step.tutorial.as_ref().map(|_| format!("the tutorial's section *{}*", step.section));
        page += &section(index, step, origin.as_deref(), &work);
        if let Some(tutorial) = &step.tutorial {
            let _ = writeln!(page, "\n**What the page said, and what is done here.** {}", tutorial.trim());
        }
    }
    assert_up_to_date("docs/tutorial.md", &page);
}

fn contents(steps: &[&PlannedStep]) -> String {
    let line = |(index, it): (usize, &&PlannedStep)| {
        format!("\n{}. [{}](#{})", index + 1, it.step.title, anchor(index, &it.step))
    };
    steps.iter().enumerate().map(line).chain(["\n".to_owned()]).collect()
}

fn section(index: usize, step: &Step, remark: Option<&str>, work: &str) -> String {
    let (id, takes) = (format!("`{}`", step.id), step.takes.as_ref().map(|takes| format!("takes {}", takes.trim())));
    let order = if step.on == Target::Both { "both nodes at the same time" } else { "one node after the other" };
    let facts: Vec<&str> = [Some(id.as_str()), remark, Some(order), takes.as_deref()].into_iter().flatten().collect();
    let mut text = format!("\n## {}. {}\n\n{}\n\n{}\n", index + 1, step.title, facts.join(" · "), step.why.trim());
    for warning in &step.warnings {
        let _ = writeln!(text, "\n> {}", warning.trim());
    }
    let _ = writeln!(text, "\n{work}");
    if let Some(verify) = &step.verify {
        let _ = writeln!(text, "\n**How to see that it worked.** {}", verify.trim());
    }
    if !step.trouble.is_empty() {
        text.push_str("\n**What goes wrong**\n\n");
        for trouble in &step.trouble {
            let _ = writeln!(text, "- {}", trouble.trim());
        }
    }
    text
}

/// The anchor that GitHub generates for the step's heading.
fn anchor(index: usize, step: &Step) -> String {
    let plain = step.title.to_lowercase().replace(|c: char| !c.is_alphanumeric() && c != ' ' && c != '-', "");
    format!("{}-{}", index + 1, plain.replace(' ', "-"))
}

/// A step's content on one platform: whole files verbatim, and everything else as in the printed script.
fn side(step: &PlannedStep, shell: &mut Shell) -> String {
    if let Some(why) = &step.skipped {
        return format!("left out: {why}\n");
    }
    let mut text = String::new();
    for (action, part) in manual::parts(step).unwrap() {
        let _ = writeln!(text, "{}\n", part.title);
        let files: Vec<_> = action.each().map(|(at, action)| (at, action.files())).collect();
        let same = files.windows(2).all(|pair| pair[0].1 == pair[1].1);
        for (at, file) in
            files.iter().take(if same { 1 } else { 2 }).flat_map(|(at, all)| all.iter().map(move |one| (at, one)))
        {
            let whom = match at {
                _ if same && !action.is_pair() => "both nodes",
                At::First => "node1",
                At::Second => "node2",
            };
            let _ = writeln!(text, "{whom}: `{}`, mode {:04o}\n", file.path, file.mode);
            match std::str::from_utf8(&file.content).unwrap().trim_end() {
                "" => text.push_str("(empty)\n\n"),
                content => {
                    let _ = writeln!(text, "```\n{content}\n```\n");
                }
            }
        }
        if files.iter().all(|(_, files)| files.is_empty()) {
            let kind = action.any().unwrap().kind();
            let lines: Vec<String> = part.items.iter().map(|item| shell.lines(kind, item, &part.told)).collect();
            let _ = writeln!(text, "```sh\n{}\n```\n", lines.join("\n"));
        }
    }
    if text.is_empty() { "Nothing is changed; hapair only looks.\n".to_owned() } else { text }
}
