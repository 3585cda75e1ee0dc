//! Checks the commands in the manual: each code block must name the test that runs it, or explain why no test does.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};

/// In a code block without a language, a line that begins with one of these words is a command.
const COMMANDS: [&str; 10] =
    ["hapair", "sudo", "make", "cargo", "apt-get", "systemctl", "drbdadm", "cibadmin", "crm_resource", "crm_standby"];

/// A code block with commands in a page.
pub(crate) struct Block {
    /// The last line of text before the block.
    pub(crate) before: String,
    pub(crate) commands: String,
}

impl Block {
    /// The test that the block's label names, which either runs the commands or only checks that hapair parses them.
    pub(crate) fn test(&self) -> Option<&str> {
        let label = ["<!-- run by: ", "<!-- parsed by: "].iter().find_map(|label| self.before.strip_prefix(label));
        label?.strip_suffix(" -->")
    }
}

/// The command blocks of a page, in order.
pub(crate) fn blocks(page: &str) -> Vec<Block> {
    let mut found = Vec::new();
    let mut before = String::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        let Some(language) = line.strip_prefix("```") else {
            if !line.trim().is_empty() {
                line.clone_into(&mut before);
            }
            continue;
        };
        let inside: Vec<&str> = lines.by_ref().take_while(|line| !line.starts_with("```")).collect();
        let typed = |line: &&str| line.split(' ').next().is_some_and(|word| COMMANDS.contains(&word));
        if language == "sh" || (language.is_empty() && inside.iter().any(typed)) {
            found.push(Block { before: before.clone(), commands: inside.join("\n") });
        }
    }
    found
}

/// The pages that are not generated. The tutorial and the walk-through are generated from the install's steps.
fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let manual = fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let written = manual.filter(|path| {
        path.extension().is_some_and(|it| it == "md")
            && !path.ends_with("tutorial.md")
            && !path.ends_with("walk-through.md")
    });
    ["README.md", "CONTRIBUTING.md"].map(|name| root.join(name)).into_iter().chain(written).collect()
}

/// Whether the test exists, as a make target or as a file below tests/.
fn test_exists(test: &str) -> bool {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let Some(target) = test.strip_prefix("make ") else { return root.join(test).is_file() };
    let makefile = fs::read_to_string(root.join("Makefile")).unwrap();
    makefile.lines().any(|line| line.starts_with(&format!("{target}:")))
}

#[test]
fn every_block_of_commands_names_its_test_or_says_why_there_is_none() {
    let mut count = 0;
    for path in pages() {
        for block in blocks(&fs::read_to_string(&path).unwrap()) {
            count += 1;
            let why = block.before.strip_prefix("<!-- not run: ").and_then(|rest| rest.strip_suffix(" -->"));
            let said = block.test().map_or(why.is_some_and(|why| why.len() > 10), test_exists);
            assert!(said, "{}: who runs this?\n{}\n{}", path.display(), block.before, block.commands);
        }
    }
    assert!(count > 20, "{count}");
}

#[test]
fn a_block_without_a_word_is_noticed() {
    let page = "Do this:\n\n```\nhapair install\n```\n\n```\nlayout\n```\n\n<!-- run by: make test -->\n```sh\nmake test\n```\n";
    let found = blocks(page);
    assert_eq!(found.len(), 2);
    assert_eq!((found[0].before.as_str(), found[0].test()), ("Do this:", None));
    assert_eq!(found[1].test(), Some("make test"));
    assert!(
        test_exists("make test")
            && !test_exists("make tea")
            && test_exists("tests/files/blocks.rs")
            && !test_exists("tests/files/none.rs")
    );
}
