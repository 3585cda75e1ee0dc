//! Checks the models of `tests/model` with Spin: each model's properties hold, and each of its rules is necessary.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::process::Command;

/// The output of Spin's exhaustive search on a model with one rule left out.
fn search(model: &str, left_out: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::copy(format!("tests/model/{model}.pml"), folder.path().join("model.pml")).unwrap();
    let script = format!("spin -D{left_out} -a model.pml && cc -DSAFETY -DBFS -w -o pan pan.c && ./pan");
    let output = Command::new("sh").args(["-c", &script]).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn check(model: &str, rules: &[&str]) {
    let whole = search(model, "NOTHING");
    assert!(whole.contains("errors: 0") && !whole.contains("Search not completed"), "{whole}");
    for rule in rules {
        assert!(search(model, rule).contains("assertion violated"), "{model} also holds with {rule}");
    }
}

#[test]
fn no_vm_runs_twice_while_the_votes_change() {
    check("votes", &["NO_GATE", "NO_CONFIRMATION", "NO_SECOND_LOOK", "NO_RESET", "TRUST_GLIMPSE"]);
}

#[test]
fn no_write_is_lost_when_a_node_resumes_without_fencing() {
    check("lease", &["NO_LEASE", "NO_DISTRUST", "NO_PATIENCE", "EARLY_RESUME"]);
}
