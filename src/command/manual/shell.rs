//! Turns the parts of a manual into lines of a shell script. `functions.sh` defines the functions that these lines
//! call.

use std::fmt::Write as _;

use base64::Engine as _;

use super::{Instruction, Item, Nodes};
use crate::node::{At, Cmd, quote};
use crate::pair::device::PROBE;
use crate::plan::action::NodeValue;
use crate::plan::action::file::WRITE;
use crate::plan::secrets::Secrets;

/// The functions that the lines call.
pub const FUNCTIONS: &str = include_str!("functions.sh");

/// A program with more lines than this gets a name and is printed only once.
const SHORT: usize = 3;
/// The name of the program that examines a device.
const DEVICE: &str = "device";

/// Generates the lines and collects the programs that they refer to.
#[derive(Debug, Default)]
pub struct Shell {
    programs: Vec<(String, String)>,
}

impl Shell {
    /// Starts with the program that writes files, which the functions use.
    pub fn new() -> Self {
        Self { programs: vec![("file".to_owned(), WRITE.to_owned())] }
    }

    /// The programs that the lines have referred to so far: name and text.
    pub fn programs(&self) -> &[(String, String)] {
        &self.programs
    }

    /// Renders one item as shell lines. `kind` is the kind of the item's action. `told` contains the item's
    /// placeholders for values that are read from the nodes.
    pub fn lines(&mut self, kind: &str, item: &Item, told: &[NodeValue]) -> String {
        let whom = match item.who {
            Nodes::Both => "both",
            Nodes::One(At::First) => "1",
            Nodes::One(At::Second) => "2",
        };
        match &item.what {
            Instruction::Run(cmd) => self.write_line(kind, whom, cmd, told),
            Instruction::Unless(look, cmd) => {
                let run = self.words(kind, &cmd.argv, told);
                format!("unless {whom} {} {run}", quote::word(look))
            }
            Instruction::Query(cmd) => format!("look {whom} {}", self.words(kind, &cmd.argv, told)),
            Instruction::Decide(words) => format!("decide {}", quote::word(words)),
            Instruction::Wait { what, shell, limit } => {
                format!("# wait: {}\nwait_for {whom} {limit} {}", one_line(what), quote::word(shell))
            }
        }
    }

    fn write_line(&mut self, kind: &str, whom: &str, cmd: &Cmd, told: &[NodeValue]) -> String {
        if cmd.stdin.is_empty() && cmd.argv.get(2).is_none_or(|script| script != WRITE) {
            return format!("on {whom} {}", self.words(kind, &cmd.argv, told));
        }
        let line = match cmd.argv.as_slice() {
            // The shell function determines the size itself; only a command that changes an existing file includes the
            // size.
            [_, _, script, _, path, mode, owner, _, key, old, mount] if script == WRITE && old.is_empty() => {
                let words = [path, mode, owner, key, mount].map(String::as_str).map(quote::word);
                format!("write {whom} {}", words.join(" "))
            }
            argv => format!("give {whom} {}", self.words(kind, argv, told)),
        };
        if let Some(told) = told.iter().find(|told| told.text.as_bytes() == cmd.stdin) {
            let read = self.read(kind, told);
            return format!("{read} >\"$work/text\"\n{line} <\"$work/text\"");
        }
        self.with_input(kind, &line, &cmd.stdin)
    }

    fn with_input(&mut self, kind: &str, line: &str, input: &[u8]) -> String {
        if Secrets::is_authkey_placeholder(input) {
            return format!("head -c 256 /dev/urandom >\"$work/text\"\n{line} <\"$work/text\"");
        }
        let Ok(text) = std::str::from_utf8(input).map(Secrets::with_names) else {
            let coded = base64::engine::general_purpose::STANDARD.encode(input);
            return format!("echo {coded} | base64 -d >\"$work/text\"\n{line} <\"$work/text\"");
        };
        if text.starts_with("# ") && text.contains("\nset -u\n") {
            let name = self.register_program(&format!("{kind}-input"), &text);
            return format!("{line} <\"$work/program-{name}\"");
        }
        let filled = text.contains(Secrets::NAMED);
        if !text.ends_with('\n') || text.contains('\0') {
            // A here-document always ends with a line break.
            let fill = if filled { " | filled" } else { "" };
            return format!("printf %s {}{fill} >\"$work/text\"\n{line} <\"$work/text\"", quote::word(&text));
        }
        let mut end = "END".to_owned();
        while text.lines().any(|line| line == end) {
            end.push('_');
        }
        if filled {
            return format!("filled >\"$work/text\" <<'{end}'\n{text}{end}\n{line} <\"$work/text\"");
        }
        format!("{line} <<'{end}'\n{text}{end}")
    }

    /// The words of a command, quoted for the shell that runs the script.
    fn words(&mut self, kind: &str, argv: &[String], told: &[NodeValue]) -> String {
        let word = |word: &String| {
            if let Some(told) = told.iter().find(|told| told.text == *word) {
                format!("\"$({})\"", self.read(kind, told))
            } else if word.lines().count() > SHORT {
                format!("\"$(program {})\"", self.register_program(kind, word))
            } else {
                quote::word(word)
            }
        };
        argv.iter().map(word).collect::<Vec<_>>().join(" ")
    }

    fn read(&mut self, kind: &str, told: &NodeValue) -> String {
        format!("look {} {}", told.at.index() + 1, self.words(&format!("{kind}-look"), &told.read.argv, &[]))
    }

    /// Registers a program and returns its name, which is derived from the kind of the first action that runs it.
    fn register_program(&mut self, kind: &str, text: &str) -> String {
        if let Some((name, _)) = self.programs.iter().find(|(_, known)| known.trim_end() == text.trim_end()) {
            return name.clone();
        }
        let same = |name: &str| self.programs.iter().any(|(known, _)| known == name);
        let mut names = std::iter::once(kind.to_owned()).chain((2..).map(|number| format!("{kind}-{number}")));
        let name = names.find(|name| !same(name)).unwrap_or_default();
        // Several programs start with the device probe, which is printed only once.
        if text.starts_with(PROBE) && !same(DEVICE) {
            self.programs.push((DEVICE.to_owned(), PROBE.to_owned()));
        }
        self.programs.push((name.clone(), text.to_owned()));
        name
    }

    /// The part of the script that defines the programs.
    pub fn definitions(&self) -> String {
        let mut text = String::new();
        for (name, program) in &self.programs {
            let rest = program.strip_prefix(PROBE).filter(|_| name != DEVICE);
            let after = if rest.is_some() { format!(" {DEVICE}") } else { String::new() };
            let program = rest.unwrap_or(program).trim_matches('\n');
            let _ = write!(text, "keep {name}{after} <<'END-OF-PROGRAM'\n{program}\nEND-OF-PROGRAM\n\n");
        }
        text
    }
}

/// Collapses text into one line, for a shell comment.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::disallowed_methods)]
    use super::*;
    use std::process::Command;

    /// Runs a script of these lines, in which a shell on this machine stands in for both nodes.
    fn run(lines: &str, variables: &[(&str, &str)]) -> String {
        let node = "at() { sh -c \"$2\"; }\n";
        let script = format!(
            "{node}{}\nkeep file <<'END'\n{WRITE}END\n{lines}\n",
            FUNCTIONS.replace("QUOTED\n", quote::FUNCTION)
        );
        let mut said = Vec::new();
        for shell in ["dash", "bash"] {
            let output = Command::new(shell).arg("-c").arg(&script).envs(variables.iter().copied()).output().unwrap();
            assert!(output.status.success(), "{shell}: {}", String::from_utf8_lossy(&output.stderr));
            said.push(String::from_utf8(output.stdout).unwrap());
        }
        assert_eq!(said[0], said[1]);
        said.remove(0)
    }

    fn lines(what: Instruction, told: &[NodeValue]) -> String {
        let mut shell = Shell::new();
        let lines = shell.lines("order", &Item { who: Nodes::One(At::First), what }, told);
        format!(
            "{}{lines}",
            shell.definitions().split_once("keep order").map_or(String::new(), |(_, rest)| format!("keep order{rest}"))
        )
    }

    #[test]
    fn each_word_reaches_the_node_unchanged() {
        let words = [
            "Anna's & Tom's.img",
            "two  blanks",
            "$HOME `id` $(id)",
            "a\\b\\\\n",
            "\"",
            "",
            "lines\nand\n",
            "*",
            "-n",
            "!x",
        ];
        let argv = ["printf", "<%s>"].into_iter().chain(words);
        let wanted: String = words.iter().map(|word| format!("<{word}>")).collect();
        assert_eq!(run(&lines(Instruction::Run(Cmd::write(argv.clone())), &[]), &[]), wanted);
        // After a check, in a wait, and where a node supplies a word.
        let unless = Instruction::Unless("[ \"it's\" = so ]".to_owned(), Cmd::write(argv.clone()));
        assert_eq!(run(&lines(unless, &[]), &[]), wanted);
        assert_eq!(
            run(&lines(Instruction::Unless("[ \"it's\" = \"it's\" ]".to_owned(), Cmd::write(argv)), &[]), &[]),
            ""
        );
        let wait = Instruction::Wait { what: "it".to_owned(), shell: "[ \"it's\" = \"it's\" ]".to_owned(), limit: 1 };
        assert_eq!(run(&lines(wait, &[]), &[]), "");
        let read = Cmd::read(["printf", "%s", "what 'it' $says"]);
        let told = [NodeValue { text: "STAND-IN".to_owned(), at: At::Second, read }];
        let asks = Instruction::Run(Cmd::write(["printf", "<%s>", "STAND-IN"]));
        assert_eq!(run(&lines(asks, &told), &[]), "<what 'it' $says>");
        let long = "echo \"it's $1\"\n# one\n# two\n# three\n# four\n";
        assert_eq!(run(&lines(Instruction::Run(Cmd::write_sh(long, ["x y"])), &[]), &[]), "it's x y\n");
    }

    #[test]
    fn texts_arrive_intact_and_secrets_are_filled_in_at_run_time() {
        for text in ["plain\n", "no end", "END\n$HOME `id`\\\n", "\ttab's\n\n"] {
            assert_eq!(run(&lines(Instruction::Run(Cmd::write(["cat"]).stdin(text)), &[]), &[]), text);
        }
        let bytes = Instruction::Run(Cmd::write(["od", "-An", "-tx1"]).stdin([0, 255, 10]));
        assert_eq!(run(&lines(bytes, &[]), &[]).trim(), "00 ff 0a");
        let xml = lines(Instruction::Run(Cmd::write(["cat"]).stdin("<nvpair value=\"hapair_secret_1\"/>\n")), &[]);
        let secret = "a&b<c>\"d' \\1\\n&amp; $x";
        assert!(!xml.contains(secret));
        assert_eq!(
            run(&xml, &[("hapair_secret_1", secret)]),
            "<nvpair value=\"a&amp;b&lt;c&gt;&quot;d' \\1\\n&amp;amp; $x\"/>\n"
        );
    }
}
