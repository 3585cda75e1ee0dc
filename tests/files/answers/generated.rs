//! Property tests: neither random answers files nor valid files with typos make the loader panic.

use std::fs;

use hapair::answers::fields::{self, Kind};
use proptest::prelude::*;
use proptest::test_runner::{RngAlgorithm, TestRng, TestRunner};

use super::{folder, read};

/// A valid file with a few random changes.
fn mutated() -> impl Strategy<Value = String> {
    let files: Vec<String> = ["everything", "tutorial", "levels", "agent"]
        .iter()
        .map(|name| fs::read_to_string(folder("good").join(format!("{name}.yaml"))).unwrap())
        .collect();
    let pieces = vec![
        "",
        "\t",
        "\n",
        " ",
        ":",
        "- ",
        "{",
        "}",
        "[",
        "]",
        "\"",
        "'",
        "&a ",
        "*a",
        "!!int ",
        "|\n",
        "0",
        "-1",
        "~",
        "null",
        "true",
        "1e99",
        "99999999999999999999",
        "env:",
        "file:",
        "\u{e000}",
        "\u{feff}",
        "\r",
        "é",
        "? ",
        "<<: *a\n",
        "---\n",
        "#",
        "% ",
        "@",
        "name: ",
        "node1: ",
    ];
    let pieces = prop::sample::select(pieces);
    let cuts = prop::collection::vec((any::<prop::sample::Index>(), 0_usize..12, pieces), 1..5);
    (prop::sample::select(files), cuts).prop_map(|(file, cuts)| {
        let mut chars: Vec<char> = file.chars().collect();
        for (at, length, piece) in cuts {
            let at = at.index(chars.len());
            let end = (at + length).min(chars.len());
            chars.splice(at..end, piece.chars());
            if chars.is_empty() {
                chars.push(' ');
            }
        }
        chars.into_iter().collect()
    })
}

/// Runs `test` on generated inputs and prints their number. The inputs are a fixed few hundred, or `$GENERATED` fresh
/// ones if that variable is set.
fn generated<S: Strategy>(kind: &str, strategy: &S, test: impl Fn(S::Value) -> Result<(), TestCaseError>) {
    let wanted: Option<u32> = std::env::var("GENERATED").ok().map(|count| count.parse().unwrap());
    let count = wanted.unwrap_or(300);
    let config = ProptestConfig { cases: count, failure_persistence: None, ..Default::default() };
    let mut runner = match wanted {
        Some(_) => TestRunner::new(config),
        None => TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha)),
    };
    runner.run(strategy, test).unwrap_or_else(|error| panic!("{kind}: {error}"));
    println!("answers: {count} generated inputs ({kind}): no panic, and all that was refused was refused in words");
}

#[test]
fn changed_files_never_panic() {
    generated("files changed in some places", &mutated(), |source| {
        if let Err(problems) = read(&source) {
            prop_assert!(!problems.list.is_empty());
            prop_assert!(problems.to_string().contains("answers.yaml:"));
        }
        Ok(())
    });
}

#[test]
fn any_text_never_panics() {
    let texts = "[a-z:{}\\[\\]\\- \n\t\"'&*!|>#%@?,0-9\\PC]{0,60}";
    generated("any text", &texts, |source| {
        let problems = read(&source).unwrap_err();
        prop_assert!(problems.to_string().contains("answers.yaml:"));
        Ok(())
    });
}

#[test]
fn any_value_never_panics() {
    generated("any value in each field", &"\\PC{0,30}", |value| {
        for field in fields::all() {
            if let Kind::Text(form) | Kind::Texts(form) = field.kind
                && let Err(message) = (form.check)(&value)
            {
                prop_assert!(!message.is_empty());
            }
        }
        Ok(())
    });
}
