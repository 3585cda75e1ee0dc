//! Checks that the files, headings and problems that the documentation refers to exist.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::path::Path;

use hapair::answers::load::Secrets as Values;
use hapair::diagnosis::status::problem::Kind;

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Asserts that a generated page is up to date. `make docs` regenerates the page.
pub(crate) fn assert_up_to_date(name: &str, page: &str) {
    let path = root().join(name);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, page).unwrap();
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(written == page, "{name} is stale: run `make docs`");
}

/// The paths that a page mentions in backquotes and that begin with one of the project's folders.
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
            assert!(path_exists(name), "{shown} names {name}, which is not there");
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

/// Whether a path exists. The path may contain a star after a prefix: `src/node/*.rs`, `src/plan/action/fencing*`.
fn path_exists(name: &str) -> bool {
    let Some((begins, _)) = name.split_once('*') else { return root().join(name).exists() };
    let (folder, begins) = begins.rsplit_once('/').unwrap();
    let all = std::fs::read_dir(root().join(folder));
    all.is_ok_and(|mut all| all.any(|entry| entry.unwrap().file_name().to_string_lossy().starts_with(begins)))
}

/// The anchor that GitHub generates for a heading.
fn heading(line: &str) -> String {
    let text = line.trim_start_matches('#').trim().to_lowercase();
    text.replace(|c: char| !c.is_alphanumeric() && c != ' ' && c != '-' && c != '_', "").replace(' ', "-")
}

#[test]
fn the_page_of_the_checks_is_current() {
    assert_up_to_date("docs/checks.md", &hapair::diagnosis::preflight::checks::page());
}

#[test]
fn the_manual_tells_of_each_trouble_that_status_names() {
    let known: BTreeSet<String> = Kind::ALL.iter().map(Kind::to_string).collect();
    let page = std::fs::read_to_string(root().join("docs/troubles.md")).unwrap();
    let (_, tables) = page.split_once("\n| trouble | finished by |").unwrap();
    let tables = tables.split("\n\n").filter(|block| !block.starts_with("| it says |"));
    let rows = tables.flat_map(str::lines).filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
    let listed = rows.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned);
    assert_eq!(listed.collect::<BTreeSet<_>>(), known, "docs/troubles.md lists them all");
}

/// The README's apt command must list, and the package must suggest, every tool that a rehearsal runs.
#[test]
fn the_readme_and_the_package_name_all_that_a_rehearsal_calls() {
    use hapair::lab::command::TOOLS_WITHOUT_ROOT;
    use hapair::lab::uml::TOOLS;

    // Installed on every Debian system.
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
