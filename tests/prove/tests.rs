//! Checks that the project's catalogue is complete, and tests the runner on a small repository.

use std::fs;
use std::path::Path;

use crate::catalogue::{self, Catalogue, covers};
use crate::checkout::Checkout;
use crate::page;
use crate::passes::{Passes, State};
use crate::runner::{Runner, Selection};
use crate::summary::Summary;

const PRODUCT: [&str; 3] = ["src", "steps", "templates"];

fn project() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn files(folders: &[&str]) -> Vec<String> {
    let find = duct::cmd("find", folders.iter().chain(&["-type", "f"])).dir(project());
    find.read().unwrap().lines().map(str::to_owned).collect()
}

/// A proof whose input is everything, such as `make test`, does not count.
#[test]
fn every_file_of_the_product_and_every_scenario_is_the_input_of_a_proof() {
    let proofs = Catalogue::load(project()).unwrap().proofs;
    let inputs: Vec<_> = proofs.iter().flat_map(|proof| &proof.inputs).filter(|input| input.contains('/')).collect();
    let mut left = [files(&PRODUCT), files(&["tests/scenarios"])].concat();
    left.retain(|file| !inputs.iter().any(|input| covers(input, file)));
    assert!(left.is_empty(), "in {}, add these to the proofs that use them: {left:#?}", catalogue::FILE);
}

#[test]
fn every_input_exists() {
    let files = [files(&PRODUCT), files(&["tests"])].concat();
    for proof in Catalogue::load(project()).unwrap().proofs {
        for input in &proof.inputs {
            let exists = project().join(input).exists() || files.iter().any(|file| covers(input, file));
            assert!(exists, "{}: the input {input} of {} is neither a file nor a group", catalogue::FILE, proof.name);
        }
    }
}

#[test]
fn every_shorter_proof_exists() {
    let catalogue = Catalogue::load(project()).unwrap();
    let names: Vec<String> = catalogue.proofs.iter().filter_map(|proof| proof.shorter.clone()).collect();
    assert_eq!(catalogue.named(&names).unwrap().len(), names.len());
}

#[test]
fn only_proofs_under_xen_take_over_an_hour() {
    for proof in Catalogue::load(project()).unwrap().proofs {
        assert!(proof.minutes <= 60 || proof.name.contains("xen"), "split {}", proof.name);
    }
}

/// The last column is ignored, because it refers to the commit that the page names.
#[test]
fn the_page_is_current() {
    let (catalogue, passes) = (Catalogue::load(project()).unwrap(), Passes::load(project()).unwrap());
    let wanted = page::text(&catalogue, &passes, "", |_| String::new());
    let found = fs::read_to_string(project().join(page::FILE)).unwrap().replace("| unchanged |", "| changed |");
    assert!(page::undated(&found) == page::undated(&wanted), "{} is stale: run `make docs`", page::FILE);
}

const COMMIT: &str = "git add -A; git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit -qm a";

/// A repository with two proofs: `web` (5 minutes, with the given command) and `backup` (30 minutes).
struct Repository(tempfile::TempDir);

impl Repository {
    fn new(command: &str) -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        repository.sh("git init -q; mkdir src tests docs; echo {} >tests/passes.yaml; touch src/web.rs src/backup.rs");
        let text = format!(
            "groups: {{ PAGE: [src/web, tests/new, tests/passes.yaml] }}\npairs: [{{ name: none, title: T, about: A, inputs: [] }}]\nproofs:\n\
             - {{ name: web, part_of: [both], claim: C, pair: none, command: {command:?}, inputs: [PAGE], minutes: 5 }}\n\
             - {{ name: backup, part_of: [both], claim: C, pair: none, command: ':', inputs: [src/back*], minutes: 30, shorter: web }}\n"
        );
        fs::write(repository.0.path().join(catalogue::FILE), text).unwrap();
        repository.sh(COMMIT);
        repository
    }

    fn sh(&self, script: &str) -> String {
        duct::cmd!("sh", "-ec", script).dir(self.0.path()).read().unwrap()
    }

    /// Returns the names of what has run, and the closing line.
    fn run(&self, names: &[&str], minutes: u64, altered_by: Option<&str>) -> anyhow::Result<String> {
        let names = names.iter().map(|it| (*it).to_owned()).collect();
        self.run_selection(&Selection { names, minutes, deadline: None }, None, altered_by)
    }

    fn run_selection(
        &self,
        selection: &Selection,
        began: Option<i64>,
        altered_by: Option<&str>,
    ) -> anyhow::Result<String> {
        let (root, mut summary) = (self.0.path(), Summary::new(began));
        Runner { root, catalogue: &Catalogue::load(root)?, altered_by }.run(selection, &mut summary)?;
        let names: Vec<_> = summary.phases.iter().map(|phase| phase.name.as_str()).collect();
        Ok(format!("{}: {}", names.join(" "), summary.to_string().lines().last().unwrap()))
    }

    fn state_of_web(&self) -> State {
        let root = self.0.path();
        let catalogue = Catalogue::load(root).unwrap();
        let all = Passes::load(root).unwrap().stalest_first(&catalogue, &Checkout::read(root).unwrap());
        all.iter().find(|(_, proof)| proof.name == "web").unwrap().0
    }
}

#[test]
fn a_pass_holds_until_an_input_or_the_command_changes() {
    for change in
        ["echo >src/web.rs", "mkdir src/web; touch src/web/a", "rm src/web.rs", "sed -i s/true/pwd/ tests/pr*"]
    {
        let repository = Repository::new("true");
        repository.run(&["web"], 0, None).unwrap();
        repository.sh("grep \"web.*$(git rev-parse --short=8 HEAD).*| unchanged\" docs/proofs.md");
        repository.sh(&format!("touch src/webhook.rs; {COMMIT}"));
        assert_eq!(repository.state_of_web(), State::Current);
        for step in [change, COMMIT] {
            repository.sh(step);
            assert_eq!(repository.state_of_web(), State::Changed, "{change}");
        }
        repository.run(&["backup"], 0, None).unwrap();
        repository.sh("grep 'web.*| changed' docs/proofs.md");
    }
}

#[test]
fn a_failure_is_counted_leaves_no_record_and_stops_no_other_proof() {
    for (command, counts) in [
        ("false\ntrue", "1 passed, 1 failed"),
        ("echo running 0 tests", "1 passed, 1 failed"),
        ("echo 7 passed, 0 failed; kill -KILL $$", "8 passed, 1 failed"),
        ("echo 'test result: FAILED. 4 passed; 2 failed; 1 ignored'; false", "5 passed, 2 failed"),
    ] {
        let repository = Repository::new(command);
        assert_eq!(repository.run(&["both", "web"], 0, None).unwrap(), format!("web backup: {counts}"));
        assert_eq!(repository.state_of_web(), State::NoRecord, "{command}");
    }
}

#[test]
fn a_pass_of_anything_but_the_commit_leaves_no_record() {
    for (before, command, altered_by) in [
        ("touch tests/new", "rm tests/new", None),
        ("echo >src/backup.rs", "true", None),
        ("", "echo >src/web.rs", None),
        ("", &format!("echo >src/web.rs; {COMMIT}"), None),
        ("", "true", Some("STAGES")),
    ] {
        let repository = Repository::new(command);
        repository.sh(before);
        assert_eq!(repository.run(&["web"], 0, altered_by).unwrap(), "web: 1 passed, 0 failed");
        assert_eq!(repository.state_of_web(), State::NoRecord, "{before}; {command}");
    }
}

#[test]
fn the_stalest_proofs_that_fit_are_run() {
    let repository = Repository::new("true");
    let run = |minutes| repository.run(&[], minutes, None).unwrap();
    assert_eq!(run(29), "web: 1 passed, 0 failed");
    repository.sh(&format!("echo >src/web.rs; {COMMIT}"));
    assert_eq!(run(60), "backup web: 2 passed, 0 failed");
    assert_eq!(run(60), ": 0 passed, 0 failed");
    repository
        .sh("sed -i 's/date: .*/date: 2001-01-01T00:00:00Z/; 1,/^web/s/date: 2001/date: 2000/' tests/passes.yaml");
    assert_eq!(repository.state_of_web(), State::Expired);
    assert_eq!(run(60), "backup web: 2 passed, 0 failed");
}

#[test]
fn a_proof_that_would_miss_the_deadline_gives_way_to_its_shorter_proof() {
    let (repository, began) = (Repository::new(":"), jiff::Timestamp::now().as_second() - 50 * 60);
    for (name, deadline, ran) in [("backup", 90, "backup"), ("backup", 70, "web"), ("web", 10, "web")] {
        let selection = Selection { names: vec![name.to_owned()], minutes: 0, deadline: Some(deadline) };
        let said = repository.run_selection(&selection, Some(began), None).unwrap();
        assert_eq!(said, format!("packages and build {ran}: 1 passed, 0 failed"));
    }
}

#[test]
fn an_unknown_name_is_refused_before_anything_runs() {
    let repository = Repository::new("true");
    let error = repository.run(&["web", "wbe"], 0, None).unwrap_err();
    assert_eq!(error.to_string(), "tests/proofs.yaml has no proof wbe; `make proofs` lists them");
    assert_eq!(repository.state_of_web(), State::NoRecord);
}
