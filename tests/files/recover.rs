//! The scripts of `hapair status` and `hapair recover`, with Pacemaker's own tools on a CIB in a file.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;

use hapair::answers::load::Secrets;
use hapair::node::scripted::succeeds;
use hapair::node::{At, quote};
use hapair::pair::cluster::scheduler::Forecast;
use hapair::pair::drbd::mirror::Mirror;
use hapair::plan::action::Action;
use hapair::plan::recover::alone;
use hapair::run::setup::{GlobalOptions, Setup};

use crate::cib::whole;
use crate::parsers::Tree;

const PER_VM: &str = "tests/answers/good/kvm-per-vm.yaml";
const SPLIT_BRAIN: &str =
    concat!(include_str!("../../src/plan/recover/functions.sh"), include_str!("../../src/plan/recover/split_brain.sh"));
/// `settle` simulates the cluster's pending actions.
const PRELUDE: &str = r#"
export CIB_file=/files/cib.xml CIB_shadow_dir=/tmp
settle() { crm_simulate -x "$CIB_file" -S -O /tmp/next.xml "$@" >/dev/null && cp /tmp/next.xml "$CIB_file"; }
"#;

struct Cluster {
    setup: Setup,
    files: tempfile::TempDir,
}

impl Cluster {
    fn new(answers: &str) -> Self {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(answers);
        let setup = Setup::load(&answers, GlobalOptions::default(), Secrets::Leave).unwrap();
        let files = tempfile::tempdir().unwrap();
        fs::write(files.path().join("cib.xml"), whole(&setup)).unwrap();
        Self { setup, files }
    }

    fn run(&self, script: &str) -> String {
        let script = format!("{PRELUDE}{}", script.replace("/var/lib/hapair", "/files"));
        let (code, said) = Tree::get().run(self.files.path(), "node1", &[], &script);
        assert_eq!(code, 0, "{said}");
        said
    }
}

#[test]
fn the_forecast_sees_a_probe_that_found_no_agent() {
    let cluster = Cluster::new(PER_VM);
    let ([first, second], vm) = (cluster.setup.names(), &cluster.setup.answers.vms[0].name);
    let taken_over = || {
        let output = succeeds(cluster.run(&quote::line(&Forecast::read(&first).argv)));
        Forecast::parse(&output).unwrap().runs(vm, &second)
    };
    cluster.run("settle");
    assert!(taken_over());
    cluster.run(&format!("settle -i {vm}_monitor_0@{second}=5"));
    assert!(!taken_over());
}

#[test]
fn after_one_node_has_gone_on_alone_the_other_may_not() {
    for (answers, shared) in [(PER_VM, false), ("tests/examples/tutorial.yaml", true)] {
        let cluster = Cluster::new(answers);
        let answers = &cluster.setup.answers;
        let resource = if shared { "r0".to_owned() } else { format!("vm-{}", answers.vms[0].name) };
        let mirror = Mirror { resource, shared, ..Mirror::default() };
        let objections =
            || answers.names().map(|node| cluster.run(&quote::line(&alone::objection(&mirror, node).argv)));
        assert_eq!(objections(), ["", ""]);
        let step = alone::step(answers, At::First, &[&mirror], false);
        let action = step.actions.iter().find(|action| action.id.ends_with("ban_peer")).unwrap();
        let Some(Action::Command(ban)) = action.any() else { panic!("{action:?}") };
        let (run, done) = (quote::line(&ban.run), quote::line(&ban.unless));
        cluster.run(&format!("! {done} && {run} && {run} && {done}"));
        let [survivor, gone] = objections();
        assert!(survivor.is_empty() && gone.contains(&mirror.handler_ban()), "{survivor} / {gone}");
    }
}

#[test]
fn a_vm_is_stopped_and_then_started_on_the_kept_node_without_a_constraint_left() {
    let cluster = Cluster::new(PER_VM);
    let ([first, second], vm) = (cluster.setup.names(), &cluster.setup.answers.vms[0].name);
    cluster.run(&format!(
        "{SPLIT_BRAIN}
        retry() {{ shift; settle && \"$@\"; }}
        set -x
        ban off {vm} {second} Started && settle && await_host_done {vm} {first} &&
        stop_vm stop {vm} && ! start_resources_done {vm} &&
        ban off {vm} {first} Started && ban_done off {vm} {first} && ! lift_done stop &&
        lift stop absent && start_resources {vm} && await_host_done {vm} {second} &&
        lift off && lift_done stop off &&
        settle -i {vm}_start_0@{second}=1 && has_failed {vm}"
    ));
}
