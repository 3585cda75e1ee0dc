//! The files that the step `health` installs on a node for guest health checks, and later removes.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::answers::load::Secrets;
use hapair::pair::guest_check::{TABLE, Table};
use hapair::plan::action::Action;
use hapair::plan::variables::StableFacts;
use hapair::run::setup::{GlobalOptions, Setup};

const CHECKED: &str = "  - { name: db, check: '192.0.2.7:5432', on_hang: restart }
  - { name: web, check: agent, after: [db] }
";

/// The step's actions, for a pair with these VMs plus one VM without a check.
fn health(vms: &str, has_checks: bool) -> Vec<Action> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("answers.yaml");
    let answers = include_str!("../answers/good/emulated.yaml");
    fs::write(&file, answers.replace("vms:\n", &format!("vms:\n{vms}"))).unwrap();
    let setup = Setup::load(&file, GlobalOptions::default(), Secrets::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.shown_plan(&platform, &StableFacts { has_checks, ..found }).unwrap();
    plan.step("health").unwrap().actions.iter().map(|action| action.any().unwrap().clone()).collect()
}

/// Path and content of the files that are only installed if a VM has a check, in the order in which they are written.
fn files() -> Vec<(String, String)> {
    let of = |vms: &str| {
        health(vms, false).into_iter().filter_map(|action| match action {
            Action::File(file) => Some((file.path, file.content.unwrap())),
            _ => None,
        })
    };
    let always: Vec<_> = of("").collect();
    of(CHECKED).filter(|file| !always.contains(file)).collect()
}

#[test]
fn the_table_comes_first_and_is_what_the_nodes_read() {
    let (path, content) = files().remove(0);
    assert_eq!(path, TABLE);
    assert!(include_str!("../../templates/vm/agent.tera").contains(TABLE));
    let table: Table = serde_json::from_str(&content).unwrap();
    let guests: Vec<_> = table.guests.iter().map(|it| (&*it.vm, &*it.check.target, it.is_awaited)).collect();
    assert_eq!(guests, [("db", "192.0.2.7:5432", true), ("web", "agent", false)]);
}

#[test]
fn without_a_check_nothing_stays_wherever_the_install_had_stopped() {
    let Some(Action::Command(removal)) = health("", true).pop() else { panic!("nothing is removed") };
    let files = files();
    for written in 1..=files.len() {
        let root = tempfile::tempdir().unwrap();
        let inside = |text: &str| {
            ["/etc/", "/run/"].iter().fold(text.to_owned(), |text, it| text.replace(it, &format!(".{it}")))
        };
        let succeeds = |words: &[String]| {
            let words: Vec<String> = words.iter().map(|word| inside(word).replace("systemctl", "false")).collect();
            duct::cmd(&words[0], &words[1..]).dir(root.path()).run().is_ok()
        };
        let place = |path: &str| root.path().join(inside(path));
        for (path, content) in &files[..written] {
            fs::create_dir_all(place(path).parent().unwrap()).unwrap();
            fs::write(place(path), content).unwrap();
        }
        assert!(!succeeds(&removal.unless), "{written} files are overlooked");
        assert!(succeeds(&removal.run) && succeeds(&removal.unless));
        assert_eq!(files.iter().find(|(path, _)| place(path).exists()), None);
    }
}
