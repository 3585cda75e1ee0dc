//! Runs the real plan and actions on a simulated pair: kills at every event, undo, single steps, and secrets.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::print_stdout, clippy::cast_precision_loss)]

mod clock;
mod cut;
mod kill;
mod local;
mod model;
mod secrets;
mod single;
mod undo;
mod whole;

use std::sync::{Arc, LazyLock};

use hapair::plan::Plan;
use hapair::plan::secrets::Secrets;
use model::Model;
use tempfile::TempDir;

/// The command that resumes an interrupted run.
const RESUME: &str = "hapair install --answers pair.yaml";

/// The plan of the tutorial's pair with a demo guest.
fn plan() -> Arc<Plan> {
    static PLAN: LazyLock<Arc<Plan>> = LazyLock::new(|| {
        let folder = tempfile::tempdir().unwrap();
        let answers = model::answers(folder.path(), "password");
        Arc::new(model::plan(&model::setup(&answers, folder.path()), &Secrets::placeholders()))
    });
    Arc::clone(&PLAN)
}

/// An installed pair and its state folder, copied from one install that all tests share.
fn installed() -> (Model, TempDir) {
    static INSTALLED: LazyLock<(Model, Vec<u8>)> = LazyLock::new(|| {
        let (model, state) = (Model::new(&plan()), folder());
        kill::run(&model, &model.plan, state.path(), None);
        (model, std::fs::read(state.path().join("journal.jsonl")).unwrap())
    });
    let (model, state) = (INSTALLED.0.copy(), folder());
    std::fs::write(state.path().join("journal.jsonl"), &INSTALLED.1).unwrap();
    (model, state)
}

/// A temporary folder, in memory if possible, because the journal syncs after each event.
fn folder() -> TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}
