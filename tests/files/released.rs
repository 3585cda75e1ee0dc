//! People copy steps and templates to change them (`--steps-dir`, `--templates-dir`), and keep their copies across
//! upgrades. These tests check that old copies keep working.
//!
//! `tests/fixtures/released.tar.gz` contains the steps and templates of the first release, with its answers and
//! rendered files. The archive never changes, and was made with:
//! `git archive --format=tar.gz -9 fd1e3de steps templates tests/examples tests/rendered 'tests/answers/good/*.yaml'`.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hapair::answers::design::{self, Design};
use hapair::answers::load::{self, Secrets};
use hapair::answers::{Layout, edit};
use hapair::node::At;
use hapair::plan::secrets::Secrets as Keys;
use hapair::run::setup::{GlobalOptions, Setup};
use tempfile::TempDir;

use crate::parsers;
use crate::render::{EXAMPLES, files};

fn release() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/released.tar.gz");
    let (code, said) = parsers::command("tar", &["-xzf", archive, "-C", folder.path().to_str().unwrap()]);
    assert_eq!(code, 0, "{said}");
    // No node is contacted here, so the answers must state the design that was the release's default.
    for answers in ["tests/examples", "tests/answers/good"].map(|name| folder.path().join(name)) {
        for (name, bytes) in files(&answers) {
            let mut text = String::from_utf8(bytes).unwrap();
            for (key, word) in [design::LAYOUT, design::HYPERVISOR].into_iter().zip(Design::TUTORIAL.words()) {
                if edit::find(&text, key).is_none() {
                    text = edit::set(&text, key, &word).unwrap();
                }
            }
            fs::write(answers.join(name), text).unwrap();
        }
    }
    folder
}

/// Renders the files of both nodes, with the placeholder keys that the release used.
fn render(answers: &Path, global_options: GlobalOptions) -> anyhow::Result<BTreeMap<PathBuf, Vec<u8>>> {
    let keys = Keys {
        drbd_shared_secret: "made-by-hapair-at-install".to_owned(),
        corosync_authkey_base64: STANDARD.encode("made by hapair at install, ".repeat(10)),
        heartbeat_key: "made-by-hapair-at-install".to_owned(),
    };
    let setup = Setup::load(answers, global_options, Secrets::Leave)?;
    let (platform, found) = setup.offline()?;
    let mut plan = setup.plan(&platform, &found, &keys)?;
    // Leave out the steps that later releases added for every pair.
    plan.steps.retain(|step| {
        !["shutdown-limits", "order", "health", "firewall", "copies", "move-proof"].contains(&step.step.id.as_str())
    });
    let of_node = |at: At| {
        let node = &setup.answers.nodes[at].name;
        plan.files(at).into_iter().map(move |file| (format!("{node}{}", file.path).into(), file.content))
    };
    Ok(At::BOTH.into_iter().flat_map(of_node).collect())
}

/// The answers that the release could install: its preflight refused `layout: drbd-per-vm`.
fn answers(release: &Path) -> Vec<PathBuf> {
    let folder = release.join("tests/answers/good");
    let all = files(&folder).into_keys().map(|name| folder.join(name));
    let installed: Vec<PathBuf> = all
        .chain([release.join("tests/examples/kvm.yaml")])
        .filter(|path| load::file(path, Secrets::Leave).unwrap().answers.storage.layout == Layout::Ocfs2)
        .collect();
    assert_eq!(installed.len(), 16);
    installed
}

/// A folder that contains only this file.
fn alone(name: &Path, content: &[u8]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
    folder
}

fn own_steps(folder: &Path) -> GlobalOptions {
    GlobalOptions { steps_dir: Some(folder.to_owned()), ..GlobalOptions::default() }
}

#[test]
fn its_steps_and_templates_give_the_same_files() {
    let release = release();
    let root = release.path();
    let global_options =
        GlobalOptions { templates_dir: Some(root.join("templates")), ..own_steps(&root.join("steps")) };
    let version = concat!("hapair ", env!("CARGO_PKG_VERSION"));
    for example in EXAMPLES {
        let now = render(&root.join(format!("tests/examples/{example}.yaml")), global_options.clone()).unwrap();
        let then = files(&root.join("tests/rendered").join(example));
        assert_eq!(now.keys().collect::<Vec<_>>(), then.keys().collect::<Vec<_>>(), "{example}: other files");
        for (path, bytes) in now {
            let then = String::from_utf8_lossy(&then[&path]).replace("hapair 0.1.0", version);
            assert_eq!(String::from_utf8_lossy(&bytes), then, "{example}: {}", path.display());
        }
    }
}

#[test]
fn its_steps_and_its_templates_each_work_with_the_built_in_rest() {
    let release = release();
    let steps = own_steps(&release.path().join("steps"));
    let templates = GlobalOptions { templates_dir: Some(release.path().join("templates")), ..GlobalOptions::default() };
    for answers in answers(release.path()) {
        for global_options in [&steps, &templates] {
            let rendered = render(&answers, global_options.clone());
            assert!(rendered.is_ok(), "{}, {global_options:?}: {rendered:?}", answers.display());
        }
    }
}

/// Without the keys that were added after that release, Debian 13 would not get a working fence handler.
#[test]
fn a_copy_of_one_of_its_platforms_gets_the_keys_that_it_lacks() {
    let release = release();
    for name in ["tutorial", "debian-13", "kvm-per-vm", "ubuntu-7.10"] {
        let answers = release.path().join(format!("tests/answers/good/{name}.yaml"));
        let built_in = render(&answers, GlobalOptions::default()).unwrap();
        for (file, content) in files(&release.path().join("steps/platform")) {
            let own = alone(&Path::new("platform").join(&file), &content);
            let rendered = render(&answers, own_steps(own.path())).unwrap();
            assert!(rendered == built_in, "{name}: other files with {}", file.display());
        }
    }
}

#[test]
fn a_platform_that_was_written_for_it_needs_no_new_keys() {
    let release = release();
    let debian = fs::read_to_string(release.path().join("steps/platform/debian-12.yaml")).unwrap();
    let own = alone(Path::new("platform/own.yaml"), debian.replace("id: debian-12", "id: own").as_bytes());
    for answers in answers(release.path()) {
        let setup = Setup::load(&answers, own_steps(own.path()), Secrets::Leave).unwrap();
        let platform = setup.platforms.iter().find(|platform| platform.id == "own").unwrap();
        let plan = setup.plan(platform, &setup.offline().unwrap().1, &Keys::placeholders());
        assert!(plan.is_ok(), "{}: {plan:?}", answers.display());
    }
}
