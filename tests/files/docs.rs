//! Pages that repeat the steps are generated from them; this fails when they are stale (`make docs` writes them anew).
//! Pages that name files of the repository name files that are there.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use hapair::answers::load::Secrets as Values;
use hapair::command::manual::{self, shell::Shell};
use hapair::node::At;
use hapair::plan::platform::Platform;
use hapair::plan::secrets::Secrets;
use hapair::plan::step::{Step, Target};
use hapair::plan::{Plan, PlannedStep};
use hapair::run::setup::{GlobalOptions, Setup};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The plan of an answers file, for a platform, without asking a node.
fn plan(example: &str) -> (Plan, Platform) {
    let answers = root().join(format!("tests/examples/{example}.yaml"));
    let setup = Setup::load(&answers, GlobalOptions::default(), Values::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    (setup.plan(&platform, &found, &Secrets::placeholders()).unwrap(), platform)
}

fn current(name: &str, page: &str) {
    let path = root().join(name);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, page).unwrap();
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(written == page, "{name} is stale: run `make docs`");
}

const INTRODUCTION: &str = "# The steps

The steps of an install, in order, for the tutorial's own design: Xen on OCFS2 (`layout: ocfs2`). The recommended layout,
[a mirror for each VM](storage.md#a-mirror-for-each-vm), goes through the same steps, but creates a thin pool and one DRBD resource per VM,
and leaves out `o2cb`, `drbd-promote`, `mkfs` and `mount`. `hapair plan --offline --format sh` prints its commands, for example with
[tests/examples/per-vm.yaml](../tests/examples/per-vm.yaml).

This page follows the tutorial *Heartbeat2 Xen cluster with drbd8 and OCFS2*, with its mistakes repaired,
on Ubuntu 7.10 and on Debian 12 side by side. Generated from `steps/`, `templates/` and `steps/platform/` by `make docs`; the files and
commands come from two answers files, [tests/examples/tutorial.yaml](../tests/examples/tutorial.yaml) (Debian 12, fencing by
IPMI) and [tests/examples/ubuntu-7.10.yaml](../tests/examples/ubuntu-7.10.yaml) (fencing by SSH, as in the tutorial).

These are the commands that hapair runs on a fresh pair. `hapair plan --offline --format sh` prints them for your machines, with
the functions that they call: `on both` runs something on both nodes, `on 1` on the first; `unless` skips what is already done;
`wait_for` waits and `decide` asks you. `\"$(program NAME)\"` is one of the programs at the end of that script's first part, which check
again before they write; here is [the script for Ubuntu 7.10](../tests/period/tutorial.sh). hapair itself checks before each command, does
only what is missing, and checks the result. This page contains no keys: the script and the install generate them.
[errata.md](errata.md) lists the tutorial's mistakes and their repairs, [platforms.md](platforms.md) what the nodes need.

The pair: `node1` and `node2`, each with /dev/sda1 as `/`, /dev/sda2 as swap and /dev/sda3 for DRBD.
";

#[test]
fn the_tutorial_is_current() {
    let (debian, first) = plan("tutorial");
    let (ubuntu, second) = plan("ubuntu-7.10");
    let mut page = INTRODUCTION.to_owned();
    let mut shell = Shell::new();
    page.push('\n');
    for (index, step) in debian.steps.iter().enumerate() {
        let _ = writeln!(page, "{}. [{}](#{})", index + 1, step.step.title, anchor(index, &step.step));
    }
    for (index, (one, other)) in debian.steps.iter().zip(&ubuntu.steps).enumerate() {
        let step = &one.step;
        let _ = write!(page, "\n## {}. {}\n\n", index + 1, step.title);
        let _ = writeln!(
            page,
            "`{}` · the tutorial's section *{}* · {}{}\n",
            step.id,
            step.section,
            if step.on == Target::Both { "both nodes at the same time" } else { "one node after the other" },
            step.takes.as_ref().map(|takes| format!(" · takes {}", takes.trim())).unwrap_or_default()
        );
        let _ = writeln!(page, "{}", step.why.trim());
        for warning in &step.warnings {
            let _ = writeln!(page, "\n> {}", warning.trim());
        }
        let _ = write!(
            page,
            "\n<table>\n<tr><th>{}</th><th>{}</th></tr>\n<tr valign=\"top\"><td>\n\n{}\n</td><td>\n\n{}\n</td></tr>\n</table>\n",
            first.title,
            second.title,
            side(one, &mut shell),
            side(other, &mut shell)
        );
        if let Some(verify) = &step.verify {
            let _ = writeln!(page, "\n**How to see that it worked.** {}", verify.trim());
        }
        if !step.trouble.is_empty() {
            page.push_str("\n**What goes wrong**\n\n");
            for trouble in &step.trouble {
                let _ = writeln!(page, "- {}", trouble.trim());
            }
        }
        if let Some(tutorial) = &step.tutorial {
            let _ = writeln!(page, "\n**What the page said, and what is done here.** {}", tutorial.trim());
        }
    }
    current("docs/tutorial.md", &page);
}

/// As GitHub makes it from the heading.
fn anchor(index: usize, step: &Step) -> String {
    let plain = step.title.to_lowercase().replace(|c: char| !c.is_alphanumeric() && c != ' ' && c != '-', "");
    format!("{}-{}", index + 1, plain.replace(' ', "-"))
}

/// What a step takes on one platform: whole files as they are, everything else as the printed script has it.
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

/// Everything that a page puts in backquotes and that begins with one of these folders.
fn named(page: &str) -> BTreeSet<String> {
    page.split('`')
        .skip(1)
        .step_by(2)
        .filter(|word| {
            ["steps/", "templates/", "src/", "tests/", "docs/"].iter().any(|folder| word.starts_with(folder))
        })
        .map(str::to_owned)
        .collect()
}

#[test]
fn every_mistake_of_the_page_is_answered_by_something_that_is_there() {
    let page = std::fs::read_to_string(root().join("docs/errata.md")).unwrap();
    let cells = |line: &str| -> Vec<String> {
        line.trim_matches('|').split(" | ").map(|cell| cell.trim().to_owned()).collect()
    };
    let rows: Vec<Vec<String>> =
        page.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| #")).map(cells).collect();
    let numbers = |prefix: &str| -> Vec<usize> {
        rows.iter().filter_map(|row| row[0].strip_prefix(prefix)?.parse().ok()).collect()
    };
    assert_eq!(numbers("E"), (1..=70).collect::<Vec<_>>());
    assert_eq!(numbers("C"), (1..=10).collect::<Vec<_>>());
    for row in &rows {
        assert_eq!(row.len(), 4, "{row:?}");
        assert!(!named(&row[3]).is_empty(), "{} names no file: {}", row[0], row[3]);
    }
    for name in named(&page) {
        assert!(root().join(&name).exists(), "docs/errata.md names {name}, which is not there");
    }
}

#[test]
fn the_pages_name_files_and_pages_that_are_there() {
    let manual = std::fs::read_dir(root().join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let pages = manual.filter(|path| path.extension().is_some_and(|it| it == "md"));
    for path in pages.chain(["README.md", "CONTRIBUTING.md", "CHANGELOG.md"].map(|name| root().join(name))) {
        let page = std::fs::read_to_string(&path).unwrap();
        let shown = path.display();
        // `steps/NN-id.yaml` and `steps/platform/<id>.yaml` are patterns.
        for name in named(&page).iter().filter(|name| !name.contains(|c: char| " <".contains(c) || c.is_uppercase())) {
            assert!(there(name), "{shown} names {name}, which is not there");
        }
        for link in page.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            if link.contains("://") {
                continue;
            }
            let (file, part) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.parent().unwrap().join(file) };
            assert!(target.exists(), "{shown} leads to {link}, which is not there");
            if !part.is_empty() && target.extension().is_some_and(|it| it == "md") {
                let other = std::fs::read_to_string(&target).unwrap();
                let there = other.contains(&format!("<a id=\"{part}\">"))
                    || other.lines().any(|line| line.starts_with('#') && heading(line) == part);
                assert!(there, "{shown} leads to {link}, and there is no such heading");
            }
        }
    }
}

/// A path, or the beginning of one and a star: `src/node/*.rs`, `src/plan/action/fencing*`.
fn there(name: &str) -> bool {
    let Some((begins, _)) = name.split_once('*') else { return root().join(name).exists() };
    let (folder, begins) = begins.rsplit_once('/').unwrap();
    let all = std::fs::read_dir(root().join(folder));
    all.is_ok_and(|mut all| all.any(|entry| entry.unwrap().file_name().to_string_lossy().starts_with(begins)))
}

/// As GitHub makes an anchor of a heading.
fn heading(line: &str) -> String {
    let text = line.trim_start_matches('#').trim().to_lowercase();
    text.replace(|c: char| !c.is_alphanumeric() && c != ' ' && c != '-' && c != '_', "").replace(' ', "-")
}

#[test]
fn the_page_of_the_checks_is_current() {
    let page = hapair::judge::preflight::checks::page();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/checks.md");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(written == page, "docs/checks.md is stale: run `make docs`");
}

/// Names of the troubles that the sources of `hapair status` know.
fn troubles() -> BTreeSet<String> {
    let files = std::fs::read_dir(root().join("src/judge/status")).unwrap().map(|entry| entry.unwrap().path());
    let sources = files.filter(|path| path.is_file() && !path.ends_with("tests.rs"));
    let text: String = sources.map(|path| std::fs::read_to_string(path).unwrap()).collect();
    let made = text.split("Trouble::new(").skip(1).filter_map(|rest| rest.trim_start().strip_prefix('"'));
    made.filter_map(|rest| rest.split('"').next()).map(str::to_owned).collect()
}

#[test]
fn the_manual_tells_of_each_trouble_that_status_names() {
    let known = troubles();
    assert!(known.len() > 40, "{known:?}");
    let read = |name: &str| std::fs::read_to_string(root().join(name)).unwrap();
    let page = read("docs/operate.md");
    let table = page.split("\n| trouble | asks for |").nth(1).unwrap();
    let rows = table.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
    let listed = rows.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned);
    assert_eq!(listed.collect::<BTreeSet<_>>(), known, "docs/operate.md lists them all");
    let page = read("docs/recovery.md");
    let part = page.split("## A running pair").nth(1).unwrap().split("\n## ").next().unwrap();
    for line in part.lines().filter_map(|line| line.strip_prefix("- **")) {
        for name in line.split("**").next().unwrap().split(", ") {
            assert!(known.contains(name), "docs/recovery.md: hapair status knows no trouble {name}");
        }
    }
}

/// What a rehearsal calls is named in one line for apt, and suggested by the package.
#[test]
fn the_readme_and_the_package_name_all_that_a_rehearsal_calls() {
    use hapair::lab::uml::{TOOLS, TOOLS_WITHOUT_ROOT};

    // On every Debian.
    const ESSENTIAL: [&str; 7] = ["apt", "coreutils", "dpkg", "mount", "perl-base", "tar", "util-linux"];
    let packages = TOOLS.iter().chain(TOOLS_WITHOUT_ROOT).flat_map(|(_, packages)| packages.split(' '));
    let wanted: BTreeSet<&str> = packages.filter(|package| !ESSENTIAL.contains(package)).collect();
    let read = |name: &str| std::fs::read_to_string(root().join(name)).unwrap();
    let readme = read("README.md");
    let line = readme.lines().find_map(|line| line.strip_prefix("sudo apt install --no-install-recommends ")).unwrap();
    assert_eq!(line.split(' ').collect::<BTreeSet<_>>(), wanted);
    let manifest = read("Cargo.toml");
    let line =
        |key: &str| manifest.lines().find_map(|line| line.strip_prefix(key)).unwrap().trim_matches('"').to_owned();
    let named = format!("{}, {}", line("depends = "), line("suggests = "));
    let named: BTreeSet<&str> = named.split(", ").collect();
    assert!(wanted.is_subset(&named), "the package does not name {:?}", wanted.difference(&named));
}

#[test]
fn the_answers_of_the_readme_are_complete() {
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    let (yaml, _) = readme.split_once("```yaml\n").unwrap().1.split_once("```").unwrap();
    hapair::answers::load::text(yaml, Path::new("README.md"), root(), &|_| None, Values::Leave).unwrap();
}
