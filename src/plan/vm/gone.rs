//! Deletes the disks of a VM that was removed from the pair.

use crate::answers::{Answers, Layout};
use crate::node::Cmd;
use crate::plan::action::command::{Command, script};
use crate::plan::action::{Action, Scope};
use crate::plan::step::Step;
use crate::plan::variables;
use crate::plan::{Plan, PlannedAction, PlannedStep};

/// Path prefixes of the state files that a node has about a guest or its data. The backups clean up their own state
/// files.
const STATE_FILE_PREFIXES: &[&str] = &[
    "/run/hapair/cancelled-",
    "/run/hapair/killed-",
    "/run/hapair/mend-",
    "/run/hapair/moved-",
    "/run/hapair/moving-",
    "/run/hapair/no-button-",
    "/run/hapair/sent-",
    "/run/hapair/verdict-",
    "/run/hapair/forced-stop-",
    "/run/hapair/was-forced-",
    "/run/hapair/snapshot-missed-",
    "/var/lib/hapair/copies-vm-",
    "/var/lib/hapair/repaired-vm-",
    "/var/lib/hapair/crashed-",
    "/var/lib/hapair/fenced-",
    "/var/lib/hapair/has-agent-",
    "/run/hapair/agent-silent-",
    "/var/lib/hapair/import-of-",
    "/var/lib/hapair/importing-",
    "/var/lib/hapair/restore-",
    "/var/lib/hapair/rollback-",
    "/var/lib/hapair/vm-id-",
];

/// Sets the shell's positional parameters to the volumes of the VM, of its snapshots and of its last backup.
const VOLUMES: &str = r#"
export LVM_SUPPRESS_FD_WARNINGS=1
vm=$1
volumes=$(lvs --noheadings -o lv_full_name) || exit 1
set --
for volume in $volumes; do
	case ${volume#hapair*/} in
	"vm-$vm" | "vm-$vm+volume_"* | "_moved+vm-$vm" | "_moved+vm-$vm+"* | "_backup+$vm+"*) set -- "$@" "$volume" ;;
	# A disk of another VM: vm-web+volume_1 is no snapshot of a VM called vm-web.
	"$vm+volume_"*) ;;
	"$vm+"*) set -- "$@" "$volume" ;;
	esac
done
"#;

/// A read that succeeds on a node that has a disk or a snapshot under this name.
pub fn disk_exists_query(answers: &Answers, vm: &str) -> Cmd {
    match answers.storage.layout {
        Layout::DrbdPerVm => Cmd::read_sh(&format!("{VOLUMES}[ $# -gt 0 ]"), [vm]),
        Layout::Ocfs2 => Cmd::read(["test", "-e", &variables::vm_disk(answers, vm, 0)]),
    }
}

/// A plan that deletes the disk and its snapshots.
pub fn delete_disk_plan(answers: &Answers, vm: &str) -> Plan {
    // A backup that has just ended may be removing a snapshot too.
    const DELETE: &str =
        r#"for volume; do lvremove -q -y "$volume" || ! lvs "$volume" >/dev/null 2>&1 || exit 1; done"#;
    const DELETED: &str = r"[ $# -eq 0 ]";
    const FOLDER: &str = r#"grep -qF " $1 ocfs2 " /proc/mounts || { echo "$1 is not mounted" >&2; exit 1; }; "#;
    let command = match answers.storage.layout {
        Layout::DrbdPerVm => script(
            format!("delete the disk of {vm} and its snapshots"),
            &format!("{VOLUMES}{DELETE}"),
            &format!("{VOLUMES}{DELETED}"),
            [vm],
        ),
        Layout::Ocfs2 => {
            let folder = variables::vm_folder(answers, vm);
            let delete = script(
                format!("delete {folder}"),
                &format!("{FOLDER}rm -rf \"$2\""),
                &format!("{FOLDER}[ ! -e \"$2\" ]"),
                [&answers.storage.mount, &folder],
            );
            Command { scope: Scope::Pair, ..delete }
        }
    };
    // A later VM with this name is a different guest, and must not inherit these state files.
    let mut notes: Vec<String> = STATE_FILE_PREFIXES.iter().map(|start| format!("{start}{vm}")).collect();
    // If this file was edited by hand, it was not removed with the VM's other files.
    notes.push(format!("/var/lib/hapair/identity-{vm}.conf"));
    let forgotten = r#"for note; do [ ! -e "$note" ] || exit 1; done"#;
    let forget = script(format!("forget what has happened to {vm}"), r#"rm -f "$@""#, forgotten, &notes);
    let actions = [("1-vm", command), ("2-vm", forget)].map(|(id, command)| {
        let second = (command.scope == Scope::Node).then(|| Action::Command(command.clone()));
        PlannedAction { id: id.to_owned(), vm: None, instances: [Some(Action::Command(command)), second] }
    });
    let step = Step { id: "vm".to_owned(), title: format!("Delete the disk of {vm}"), ..Step::default() };
    Plan { steps: vec![PlannedStep { step, skipped: None, actions: actions.into() }], hash: String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples;
    use crate::node::{Transport as _, local::Local};

    /// Returns the volumes that are deleted for `vm` when the volumes in `there` exist.
    fn deleted(vm: &str, there: &str) -> String {
        let mut answers = samples::answers();
        answers.storage.layout = Layout::DrbdPerVm;
        let plan = delete_disk_plan(&answers, vm);
        let Some(Action::Command(command)) = plan.steps[0].actions[0].any() else { panic!("{plan:?}") };
        let tools = format!("lvs() {{ printf '  hapair/%s\\n' {there}; }}; lvremove() {{ echo \"$3\"; }};\n");
        let mut words = command.run.clone();
        words[2].insert_str(0, &tools);
        #[allow(clippy::disallowed_methods)]
        let output = std::process::Command::new(&words[0]).args(&words[1..]).output().expect("sh");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_next_vm_of_that_name_inherits_no_note() {
        let folder = tempfile::tempdir().expect("a folder");
        let plan = delete_disk_plan(&samples::answers(), "web");
        let Some(Action::Command(command)) = plan.steps[0].actions[1].any() else { panic!("{plan:?}") };
        let root = format!("{}/", folder.path().display());
        let run = |words: &[String]| {
            let words = words.iter().map(|word| word.replace("/run/hapair/", &root).replace("/var/lib/hapair/", &root));
            Local::new().exec(&Cmd::write(words)).expect("an output").ok()
        };
        let notes = ["killed-web", "forced-stop-web", "rollback-web", "restore-web", "crashed-web", "crashed-web2"];
        for note in notes {
            std::fs::write(folder.path().join(note), "").expect("a note");
        }
        assert_eq!([run(&command.unless), run(&command.run), run(&command.unless)], [false, true, true]);
        assert_eq!(notes.map(|note| folder.path().join(note).exists()), [false, false, false, false, false, true]);
    }

    #[test]
    fn only_the_volumes_of_the_vm_are_deleted() {
        let there = "pool vm-web vm-web+volume_1 vm-web2 web+old web+old+volume_1 web2+old vm-db vm-vm-web vm-web+old";
        assert_eq!(
            deleted("web", there),
            "hapair/vm-web hapair/vm-web+volume_1 hapair/web+old hapair/web+old+volume_1"
        );
        assert_eq!(deleted("vm-web", there), "hapair/vm-vm-web hapair/vm-web+old");
        assert_eq!(deleted("mail", there), "");
        assert_eq!(deleted("db", "_backup+db+0+7 _backup+db.1+0+7"), "hapair/_backup+db+0+7");
    }
}
