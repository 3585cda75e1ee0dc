//! Tests the wizard on two real systems in User-Mode Linux: quits at every question, gives invalid input at every
//! question, then installs a pair.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use hapair::answers::load::{self, Secrets};

use super::questions::{MENU, NOTHING, ZZ, explain};
use crate::screen::{CTRL_C, ENTER, ESC, Screen};

const FIRST: &str = "root@198.18.77.1";
const SECOND: &str = "root@198.18.77.2";

/// A question for these machines: its text, an invalid answer, the expected error message, and the valid answer.
struct Exchange {
    question: String,
    wrong: String,
    told: &'static str,
    right: String,
}

/// All questions, in order. Each BMC is given as address, user and password.
fn questions(bmcs: &[[String; 3]]) -> Vec<Exchange> {
    let [one, two] = bmcs else { panic!("two BMCs: {bmcs:?}") };
    let addresses = format!("{} {}", one[0], two[0]);
    let typed = |text: &str| format!("{text}\r");
    let lines: [(&str, &str, &str, &str); 10] = [
        ("How should hapair log in to the first machine?", "node1", "has no user", FIRST),
        ("Is this the host key of root@198.18.77.1", "zz", NOTHING, "y"),
        ("How should hapair log in to the second machine?", FIRST, "same machine as the first", SECOND),
        ("Is this the host key of root@198.18.77.2", "zz", NOTHING, "y"),
        ("Addresses of the BMCs", "10.77.0.1", "node's own address", &addresses),
        ("User name for the BMCs", "", "Type an answer", &one[1]),
        ("Password for the BMCs", "", "Type it", &one[2]),
        ("Login to a witness", "yes", "or the word accept", "accept"),
        ("Where should alerts go", "", "Type an answer", "none"),
        ("Where should the VMs be backed up", "", "Type an answer", "none"),
    ];
    let asked = |(question, wrong, told, right): (&str, &str, _, &str)| Exchange {
        question: question.to_owned(),
        wrong: typed(wrong),
        told,
        right: typed(right),
    };
    lines.into_iter().map(asked).collect()
}

/// The last menu.
const LAST: &str = "Install now?";

/// Two fresh machines, in whose network `tests/lab/run` has started this test.
struct Lab {
    /// The arguments of `ssh` for each machine.
    logins: [Vec<String>; 2],
    /// Address, user and password of each machine's BMC.
    bmcs: [[String; 3]; 2],
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set: run `make matrix PART=wizard`"))
}

impl Lab {
    fn attach() -> Self {
        let words = |name: &str| variable(name).split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let bmc = |name: &str| {
            let [address, user, file] = words(name).try_into().unwrap();
            [address, user, std::fs::read_to_string(file).unwrap()]
        };
        Self { logins: ["LAB_SSH_1", "LAB_SSH_2"].map(words), bmcs: ["LAB_BMC_1", "LAB_BMC_2"].map(bmc) }
    }

    /// A listing of what an install would change first on each machine, one item per line: files, packages, partitions,
    /// file systems.
    fn state(&self) -> Vec<Vec<String>> {
        const LOOK: &str = "export LC_ALL=C
            find /etc /root /usr/local /boot -xdev -printf '%y %m %u %g %p %l\\n' | sort
            find /etc /root -xdev -type f -print0 | sort -z | xargs -0 cksum
            dpkg-query -W; lsblk -r -o NAME,SIZE,TYPE,MOUNTPOINTS; cat /proc/partitions; sfdisk -d /dev/ubdb 2>&1
            head -c 4194304 /dev/ubdb | cksum; tail -c 1048576 /dev/ubdb | cksum; ls -lR /var/lib/hapair 2>&1; uname -n";
        let of = |words: &Vec<String>| {
            let output = Command::new("ssh").args(words).arg(LOOK).stdin(Stdio::null()).output().unwrap();
            let text = String::from_utf8_lossy(&output.stdout).into_owned();
            assert!(text.contains("ubdb") && text.contains("/etc/fstab"), "{words:?}: {output:?}");
            text.lines().map(str::to_owned).collect()
        };
        self.logins.iter().map(of).collect()
    }
}

/// Prepares a wizard command that runs in `folder`. `words` contains the subcommand and its options, if any.
fn wizard(folder: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(variable("PROGRAM"));
    command.current_dir(folder).env("HAPAIR_LAB", variable("LAB_PROFILE")).args(words);
    command.args(["--identity", &variable("LAB_IDENTITY"), "--state-dir"]).arg(folder.join("state"));
    command
}

#[test]
#[ignore = "needs two machines: make matrix PART=wizard"]
fn two_machines_become_a_pair() {
    let lab = Lab::attach();
    let questions = questions(&lab.bmcs);
    let before = lab.state();
    nobody_is_asked_without_a_terminal();
    for left_at in 0..=questions.len() {
        ctrl_c(&questions, left_at);
    }
    ctrl_c_while_the_machines_are_looked_at(&questions);
    for (machine, (before, after)) in before.iter().zip(&lab.state()).enumerate() {
        let only = |here: &[String], there: &[String]| -> Vec<String> {
            here.iter().filter(|line| !there.contains(line)).cloned().collect()
        };
        let (gone, new) = (only(before, after), only(after, before));
        assert!(gone.is_empty() && new.is_empty(), "node{}: gone: {gone:#?}, new: {new:#?}", machine + 1);
    }
    the_whole_way(&questions, &lab.bmcs[1][2]);
}

/// Without a terminal the wizard asks nothing; it exits with 3 and lists everything that is missing.
fn nobody_is_asked_without_a_terminal() {
    let half = format!(
        "cluster: pair\nnodes:\n  - {{ name: node1, ssh: {FIRST}, address: 10.77.0.1 }}\n  \
         - {{ name: node2, ssh: {SECOND}, address: 10.77.0.2 }}\n"
    );
    for (given, told, not_told) in
        [(None, vec!["cluster: ", "nodes: ", "fencing"], ""), (Some(half), vec!["fencing"], "cluster: ")]
    {
        let folder = tempfile::tempdir().unwrap();
        let mut words = Vec::new();
        if let Some(text) = &given {
            std::fs::write(folder.path().join("half.yaml"), text).unwrap();
            words.extend(["ask", "--answers", "half.yaml"]);
        }
        let mut command = wizard(folder.path(), &words);
        let output = command.stdin(Stdio::null()).output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{text}");
        assert!(text.contains("there is no terminal to ask on") && output.stdout.is_empty(), "{text}");
        assert!(told.iter().all(|told| text.contains(&format!("\n  {told}"))), "{text}");
        assert!(not_told.is_empty() || !text.contains(&format!("\n  {not_told}")), "{text}");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), usize::from(given.is_some()));
    }
}

/// Answers the questions before index `number`, and waits for that question. An index past the end means the last menu.
fn until(screen: &mut Screen, questions: &[Exchange], number: usize) {
    for Exchange { question, right, .. } in &questions[..number] {
        screen.wait(question);
        screen.press(right);
    }
    screen.wait(questions.get(number).map_or(LAST, |asked| &asked.question));
}

/// Quits the wizard at one question. At the question about the BMCs, the window is resized first.
fn ctrl_c(questions: &[Exchange], left_at: usize) {
    let at = questions.get(left_at).map_or(LAST, |asked| &asked.question);
    let folder = tempfile::tempdir().unwrap();
    let mut screen = Screen::start(wizard(folder.path(), &[]), 24, 80);
    until(&mut screen, questions, left_at);
    if at.starts_with("Addresses of the BMCs") {
        for (rows, columns) in [(40, 120), (12, 40), (24, 80)] {
            screen.resize(rows, columns, at);
        }
    }
    screen.press(CTRL_C);
    assert_quit_cleanly(&mut screen, folder.path(), at);
}

/// Presses Ctrl-C outside any question, where it arrives as a signal.
fn ctrl_c_while_the_machines_are_looked_at(questions: &[Exchange]) {
    let folder = tempfile::tempdir().unwrap();
    let mut screen = Screen::start(wizard(folder.path(), &[]), 24, 80);
    until(&mut screen, questions, 3);
    screen.press(&questions[3].right);
    screen.wait(&format!("inspecting {FIRST}"));
    screen.press(CTRL_C);
    assert_quit_cleanly(&mut screen, folder.path(), "while the machines are looked at");
}

/// Asserts that the wizard has quit cleanly: exit code 130, the terminal restored, and nothing written except the host
/// keys from the final review.
fn assert_quit_cleanly(screen: &mut Screen, folder: &Path, at: &str) {
    assert_eq!(screen.code(), 130, "at {at}:\n{}", screen.text());
    screen.assert_as_before(at);
    let written = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name());
    let written: Vec<_> = written.filter(|name| name != "state").collect();
    assert!(written.is_empty(), "at {at}: {written:?}");
}

/// Goes from the first question to the finished pair. At each question it goes back, presses `?` and gives invalid
/// input; during the install it resizes the window.
fn the_whole_way(questions: &[Exchange], second_password: &str) {
    let folder = tempfile::tempdir().unwrap();
    let mut screen = Screen::start(wizard(folder.path(), &[]), 24, 80);
    // Refusing a host key leads back to that machine's question. An accepted key is not asked about again.
    let mut earlier: Option<&Exchange> = None;
    for asked in questions {
        let Exchange { question, wrong, told, right } = asked;
        screen.wait(question);
        if let Some(earlier) = earlier {
            back_and_again(&mut screen, earlier, question);
        }
        screen.press(explain(question));
        screen.wait(explained(question));
        screen.press(wrong);
        screen.wait(told);
        screen.press("\x15");
        screen.press(right);
        if !question.starts_with("Is this the host key") {
            earlier = Some(asked);
        }
    }
    screen.wait(LAST);
    assert!(screen.all().contains("Nothing: the selected devices hold no data."), "{}", screen.text());
    back_and_again(&mut screen, &questions[questions.len() - 1], LAST);
    change_settings(&mut screen, second_password);
    screen.press("?");
    screen.wait("diff.");
    screen.press(ZZ);
    screen.wait(NOTHING);
    screen.press("\x15");
    screen.press(ENTER);
    screen.wait("so far");
    for (rows, columns) in [(12, 40), (40, 120), (24, 80)] {
        screen.resize(rows, columns, "so far");
    }
    // The timeout includes the fencing test, which reboots each node.
    screen.within(Duration::from_secs(3600), "are a pair", |screen| screen.text().contains("are a pair"));
    assert_eq!(screen.code(), 0);
    screen.assert_as_before("at the end");
    for next in ["crm_mon", "hapair status", "hapair drill", "hapair.yaml"] {
        assert!(screen.all().contains(next), "the summary says nothing of {next}:\n{}", screen.text());
    }
    assert!(load::file(&folder.path().join("hapair.yaml"), Secrets::Resolve).is_ok());
}

/// Changes the proposals that don't suit the lab: each of its BMCs has its own password, and it has no time server.
fn change_settings(screen: &mut Screen, second_password: &str) {
    for (question, typed) in [
        (LAST, "change"),
        (MENU, "BMC login"),
        ("Which login has", "another"),
        ("User name for the BMC of node2", ""),
        ("Password for the BMC of node2", second_password),
        (MENU, "Synchronize"),
        ("Set up time", "No"),
        (MENU, "Web page"),
        ("serve a web page", "no"),
        (MENU, ""),
    ] {
        screen.answer(question, typed);
    }
    screen.wait(LAST);
}

/// Presses Esc, repeats the previous answer, and waits for the question to return.
fn back_and_again(screen: &mut Screen, earlier: &Exchange, question: &str) {
    screen.press(ESC);
    screen.wait(&earlier.question);
    screen.gone(question);
    screen.press(&earlier.right);
    screen.wait(question);
}

/// A text that only appears in the question's help.
fn explained(question: &str) -> &'static str {
    match question {
        question if question.contains("hapair log in to") => "agent",
        question if question.starts_with("Is this the host key") => "cloud-init",
        _ => "hapair explain",
    }
}
