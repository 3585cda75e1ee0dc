//! Tests the configuration stored on the pair, with two administrators. `step hosts` stands in for an install, because
//! it stores the answers in the same way.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use hapair::run::config::revision::{Content, Revision};

use crate::pair::{Pair, assert_no_secret};
use crate::sshd::whoami;

const BACKUP: &str = "backup: { repository: /mnt/backup, password: 'file:restic' }\n";
const MAIL: &str = "vms: [{ name: mail, memory: 512M, disk: 1G }]";

/// A folder with an answers file and a state folder of its own.
pub(crate) struct Workstation<'a> {
    pair: &'a Pair,
    pub(crate) folder: PathBuf,
}

impl<'a> Workstation<'a> {
    pub(crate) fn empty(pair: &'a Pair, name: &str) -> Self {
        let folder = pair.place().join(name);
        fs::create_dir(&folder).unwrap();
        Self { pair, folder }
    }

    /// A workstation with the pair's initial answers.
    pub(crate) fn new(pair: &'a Pair, name: &str) -> Self {
        let new = Self::empty(pair, name);
        fs::copy(pair.place().join("web.yaml"), new.folder.join("hapair.yaml")).unwrap();
        new
    }

    fn text(&self) -> String {
        fs::read_to_string(self.folder.join("hapair.yaml")).unwrap()
    }

    pub(crate) fn edit(&self, old: &str, new: &str) {
        assert!(self.text().contains(old), "{old}");
        fs::write(self.folder.join("hapair.yaml"), self.text().replacen(old, new, 1)).unwrap();
    }

    fn add_backup(&self) {
        fs::write(self.folder.join("restic"), "geheim-eins\n").unwrap();
        self.edit("vms:", &format!("{BACKUP}vms:"));
    }

    fn run(&self, words: &str) -> (i32, String) {
        let place = self.pair.place();
        let mut command = Command::new(env!("CARGO_BIN_EXE_hapair"));
        command.args(words.split(' ')).args(["--state-dir", "state", "--identity"]).arg(place.join("user"));
        command.arg("--ssh-config").arg(place.join("client")).env("XDG_RUNTIME_DIR", &place);
        let output = command.current_dir(&self.folder).stdin(Stdio::null()).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }

    /// Runs a command, and asserts its exit code, that its output contains `parts`, and that it shows no secret.
    #[track_caller]
    pub(crate) fn expect_output(&self, words: &str, code: i32, parts: &[&str]) -> String {
        let (ended, said) = self.run(words);
        assert_no_secret(&said);
        assert!(ended == code && parts.iter().all(|part| said.contains(part)), "{words}: {ended}\n{said}");
        said
    }

    #[track_caller]
    pub(crate) fn install(&self) {
        self.expect_output("step hosts", 0, &[]);
    }
}

pub(crate) fn revisions(pair: &Pair, node: usize) -> Vec<PathBuf> {
    let mut all: Vec<_> =
        fs::read_dir(pair.root(node).join("etc/hapair/config")).unwrap().map(|it| it.unwrap().path()).collect();
    all.sort();
    all
}

fn are_equal(pair: &Pair) -> bool {
    let [first, second] =
        [1, 2].map(|node| revisions(pair, node).iter().map(|path| fs::read(path).unwrap()).collect::<Vec<_>>());
    first == second
}

pub(crate) fn host(pair: &Pair, node: usize) -> String {
    format!("--host {}@127.0.0.1:{}", whoami(), pair.root(node).file_name().unwrap().display())
}

#[test]
fn one_file_can_be_edited_back_and_forth_with_a_new_state_folder_each_time() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    let first = desk.text();
    let install = || {
        let _ = fs::remove_dir_all(desk.folder.join("state"));
        let before = desk.text();
        desk.install();
        assert_eq!(desk.text(), before);
    };
    install();
    desk.add_backup();
    install();
    fs::write(desk.folder.join("hapair.yaml"), first).unwrap();
    install();
    let all = revisions(&pair, 1);
    assert!(all.len() == 3 && are_equal(&pair));
    let mode = |path: &std::path::Path| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&all[0]), mode(all[0].parent().unwrap())), (0o600, 0o700));
    let keys = |path| serde_json::from_slice::<serde_json::Value>(&fs::read(path).unwrap()).unwrap()["keys"].clone();
    assert!(keys(&all[0]).is_object() && keys(&all[0]) == keys(&all[2]));
    let content = pair.content();
    install();
    assert!(pair.content() == content, "a second install has written something");
    desk.expect_output(
        "config history",
        0,
        &["revision 3", "backup.repository: /mnt/backup (added)", "backup.repository: /mnt/backup (removed)"],
    );
}

#[test]
fn a_file_that_would_take_back_a_change_is_refused_until_it_is_brought_up_to_date() {
    let pair = Pair::new();
    let [desk, laptop, drawer] = ["desk", "laptop", "drawer"].map(|name| Workstation::new(&pair, name));
    desk.install();
    laptop.add_backup();
    laptop.edit("vms: []", MAIL);
    laptop.install();
    desk.edit("vms: []", "# the database\nvms: [{ name: db, memory: 256M, disk: 1G }]");
    let content = pair.content();
    for words in ["install", "install --dry-run", "plan", "check", "step hosts", "vm add web"] {
        desk.expect_output(
            words,
            4,
            &["would take back", "vms[mail].memory: 512M", "backup.repository", "revision 2", "config export"],
        );
    }
    // The pair has never seen this copy.
    drawer.expect_output("install --dry-run", 4, &["would take back", "backup.repository"]);
    drawer.expect_output("vm add mail --dry-run", 2, &["there is already a VM mail"]);
    assert!(pair.content() == content);

    desk.expect_output("config export hapair.yaml", 0, &["vms[db].name: db (added)", "hapair.yaml.old"]);
    assert_eq!(fs::read_to_string(desk.folder.join("restic")).unwrap(), "geheim-eins\n");
    desk.install();
    laptop.expect_output("config show", 0, &["name: mail", "name: db", "/mnt/backup", "'********'"]);
    // A workstation may revert a change that it has seen.
    desk.edit(BACKUP, "");
    desk.install();
    // Both workstations change the same key.
    laptop.expect_output("config export hapair.yaml", 0, &[]);
    desk.edit("512M", "1G");
    desk.install();
    laptop.edit("512M", "2G");
    laptop.expect_output("plan", 4, &["vms[mail].memory: 512M -> 1G"]);
    laptop.expect_output("config export hapair.yaml", 0, &["could not be carried over", "512M -> 2G"]);
    assert!(!laptop.text().contains("2G"));
}

#[test]
fn an_older_copy_in_the_place_of_the_file_is_refused() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    let (file, copy) = (desk.folder.join("hapair.yaml"), desk.folder.join("copy"));
    fs::copy(&file, &copy).unwrap();
    desk.install();
    desk.add_backup();
    desk.install();
    fs::rename(copy, file).unwrap();
    desk.expect_output("step hosts", 4, &["would take back", "backup.password"]);
}

#[test]
fn without_a_file_either_node_answers_and_an_export_is_complete() {
    let pair = Pair::new();
    let (desk, new) = (Workstation::new(&pair, "desk"), Workstation::empty(&pair, "new"));
    new.expect_output(&format!("config show {}", host(&pair, 1)), 4, &["no configuration", "hapair install"]);
    desk.add_backup();
    desk.install();
    fs::remove_dir_all(&desk.folder).unwrap();
    for node in [1, 2] {
        new.expect_output(&format!("step hosts {}", host(&pair, node)), 0, &["Nothing to do"]);
    }
    assert!(new.run(&format!("config show --secrets {}", host(&pair, 1))).1.contains("geheim-zwei"));
    new.expect_output(&format!("config show --revision 7 {}", host(&pair, 1)), 2, &["no revision 7"]);
    pair.set_power(1, false);
    new.expect_output(&format!("config history {}", host(&pair, 1)), 5, &["name the other node"]);
    new.expect_output(&format!("config history {} {}", host(&pair, 1), host(&pair, 2)), 0, &["revision 1"]);
    new.expect_output(&format!("config export hapair.yaml {}", host(&pair, 2)), 0, &["restic"]);
    fs::write(new.folder.join("letter"), "Dear all\n").unwrap();
    new.expect_output(&format!("config export letter {}", host(&pair, 2)), 2, &["no answers file"]);
    pair.set_power(1, true);
    new.install();
    assert_eq!(revisions(&pair, 1).len(), 1);
}

#[test]
fn a_node_that_lacks_revisions_gets_them_and_two_histories_are_never_merged() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    desk.install();
    desk.add_backup();
    desk.install();
    let last = |node: usize| revisions(&pair, node).pop().unwrap();
    let damages: [&dyn Fn(); 3] =
        [&|| fs::remove_file(last(2)).unwrap(), &|| fs::write(last(1), "{\"format\":1,").unwrap(), &|| {
            fs::remove_dir_all(pair.root(1).join("etc/hapair/config")).unwrap();
        }];
    for damage in damages {
        damage();
        desk.expect_output("config show", 0, &["revision 2", "/mnt/backup"]);
        desk.expect_output("step hosts", 0, &["lacks revision 2", "has got the configuration"]);
        assert!(are_equal(&pair) && revisions(&pair, 1).len() == 2);
    }
    // The first node was offline with a revision that the second node never received.
    let away = (last(1), fs::read(last(1)).unwrap());
    for node in [1, 2] {
        fs::remove_file(last(node)).unwrap();
    }
    desk.edit("vms: []", MAIL);
    desk.install();
    fs::remove_file(last(1)).unwrap();
    fs::write(away.0, away.1).unwrap();
    desk.expect_output("config history", 0, &["different histories"]);
    desk.edit("512M", "1G");
    desk.expect_output("step hosts", 4, &["different histories", "mv /etc/hapair/config"]);
    fs::remove_dir_all(pair.root(1).join("etc/hapair/config")).unwrap();
    desk.install();
    assert!(are_equal(&pair) && revisions(&pair, 1).len() == 3);
}

#[test]
fn own_templates_are_kept_with_the_answers() {
    let pair = Pair::new();
    let (desk, new) = (Workstation::new(&pair, "desk"), Workstation::empty(&pair, "new"));
    fs::create_dir_all(desk.folder.join("own/upgrades")).unwrap();
    fs::write(desk.folder.join("own/upgrades/apt.conf.tera"), "// our own\n").unwrap();
    desk.expect_output("step hosts --templates-dir own", 0, &[]);
    new.expect_output(&format!("render --out out {}", host(&pair, 2)), 0, &[]);
    assert_eq!(fs::read_to_string(new.folder.join("out/node1/etc/apt/apt.conf.d/52hapair")).unwrap(), "// our own\n");
}

#[test]
fn a_node_can_name_no_file_or_variable_of_the_workstation() {
    let pair = Pair::new();
    let (desk, new) = (Workstation::new(&pair, "desk"), Workstation::empty(&pair, "new"));
    desk.install();
    fs::write(new.folder.join("private"), "geheim-eins\n").unwrap();
    let first: Content = serde_json::from_slice(&fs::read(&revisions(&pair, 1)[0]).unwrap()).unwrap();
    for (name, lines) in [
        ("a.yaml", "backup: { repository: /mnt/backup, password: 'file:private' }"),
        ("b.yaml", "backup: { repository: /mnt/backup, password: 'env:XDG_RUNTIME_DIR' }"),
        ("c.yaml", "alerts: { webhook: 'file:./private' }"),
    ] {
        let forged =
            Revision::new(Content { answers: format!("{}{lines}\n", first.answers), ..first.clone() }).unwrap();
        for file in [1, 2].map(|node| revisions(&pair, node).remove(0)) {
            fs::remove_file(&file).unwrap();
            fs::write(
                file.with_file_name(format!("{}.json", forged.name)),
                serde_json::to_string(&forged.content).unwrap(),
            )
            .unwrap();
        }
        new.expect_output(&format!("check {}", host(&pair, 1)), 3, &["the pair keeps nothing for"]);
        // An export must not turn the reference into one that is resolved on the user's machine.
        new.expect_output(&format!("config export {name} {}", host(&pair, 1)), 0, &[]);
        new.expect_output(&format!("check --answers {name}"), 3, &["the secret is empty"]);
    }
}

#[test]
fn replaced_secrets_leave_the_revisions_by_themselves_and_the_history_still_works() {
    let pair = Pair::new();
    let [desk, drawer] = ["desk", "drawer"].map(|name| Workstation::new(&pair, name));
    desk.install();
    let lines = format!("{BACKUP}alerts: {{ webhook: 'https://example.org/outdated' }} # outdated\n");
    fs::write(desk.folder.join("restic"), "outdated\n").unwrap();
    desk.edit("vms:", &format!("{lines}vms:"));
    desk.install();
    let count =
        || [1, 2].map(|node| fs::read_to_string(&revisions(&pair, node)[1]).unwrap().matches("outdated").count());
    assert_eq!(count(), [3, 3]);
    desk.edit(&format!("{lines}vms: []"), MAIL);
    desk.expect_output("step hosts", 0, &["removed from the earlier revisions"]);
    assert_eq!(count(), [0, 0]);
    fs::remove_dir_all(pair.root(1).join("etc/hapair/config")).unwrap();
    desk.install();
    assert!(count() == [0, 0] && are_equal(&pair));
    desk.expect_output("config history", 0, &["revision 2", "backup.repository: /mnt/backup (added)"]);
    drawer.expect_output("plan", 4, &["would take back", "vms[mail]"]);
}

#[test]
fn a_comment_stays_in_a_revision_without_a_replaced_secret_until_that_is_asked_for() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    desk.edit("vms: []", "# remark\nvms: []");
    desk.install();
    desk.edit("vms: []", MAIL);
    desk.install();
    let has_comment = || fs::read_to_string(&revisions(&pair, 2)[0]).unwrap().contains("remark");
    desk.expect_output("config forget-secrets --dry-run", 0, &["would be removed"]);
    assert!(has_comment());
    desk.expect_output("config forget-secrets", 0, &["were removed"]);
    assert!(!has_comment());
    desk.expect_output("config forget-secrets", 0, &["No earlier revision"]);
}

#[test]
fn an_old_file_does_not_bring_back_a_password_that_the_revisions_have_lost() {
    let pair = Pair::new();
    let [desk, laptop, drawer] = ["desk", "laptop", "drawer"].map(|name| Workstation::new(&pair, name));
    desk.install();
    laptop.install();
    desk.edit("geheim-zwei", "another-one");
    desk.install();
    assert!(!fs::read_to_string(&revisions(&pair, 1)[0]).unwrap().contains("geheim-zwei"));
    for stale in [&laptop, &drawer] {
        stale.expect_output("step hosts", 4, &["would take back", "password"]);
    }
    assert!(!laptop.expect_output("config export hapair.yaml", 0, &[]).contains("could not be carried over"));
    laptop.install();
    assert_eq!(revisions(&pair, 1).len(), 2);
}

#[test]
fn two_pairs_of_one_name_from_one_state_folder_share_neither_id_nor_keys() {
    let pairs = [Pair::new(), Pair::new()];
    let [first, second] = pairs.each_ref().map(|pair| Workstation::new(pair, "desk"));
    let identity = |pair: &Pair| {
        let record = fs::read_to_string(pair.root(1).join("var/lib/hapair/record")).unwrap();
        let last: Content = serde_json::from_slice(&fs::read(revisions(pair, 1).pop().unwrap()).unwrap()).unwrap();
        let id = record.lines().find(|line| line.starts_with("install=")).unwrap().to_owned();
        [id, last.keys.drbd_shared_secret, last.keys.corosync_authkey_base64]
    };
    first.install();
    std::os::unix::fs::symlink(first.folder.join("state"), second.folder.join("state")).unwrap();
    second.install();
    let before = pairs.each_ref().map(identity);
    assert!(before[0].iter().zip(&before[1]).all(|(one, other)| one != other));
    // The folder continues to work for both pairs.
    for desk in [&first, &second] {
        desk.edit("vms: []", MAIL);
        desk.install();
    }
    assert!(pairs.each_ref().map(identity) == before);
}

#[test]
fn a_report_has_no_comment_and_no_password_that_an_agent_quotes() {
    let pair = Pair::new();
    let desk = Workstation::new(&pair, "desk");
    fs::write(desk.folder.join("restic"), "MARK1\n").unwrap();
    let backup = "backup: { repository: 'rest:https://example.org/', password: 'file:restic', login: 'me:MARK2' }";
    desk.edit("vms:", &format!("{backup} # was MARK3\nvms:"));
    desk.install();
    let program = pair.root(1).join("local/bin/crm_mon");
    fs::create_dir_all(program.parent().unwrap()).unwrap();
    pair.program(program.to_str().unwrap(), "#!/bin/sh\necho 'refused: MARK1 MARK2'\n");
    desk.expect_output("report --out report", 0, &[]);
    let report = fs::read_to_string(desk.folder.join("report")).unwrap();
    assert_eq!(report.lines().filter(|line| line.contains("MARK")).collect::<Vec<_>>(), [""; 0]);
    assert!(report.contains("refused: ******** ********"), "{report}");
}
