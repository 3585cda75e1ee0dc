//! Runs the commands of the manual verbatim, on two machines that are reached by SSH.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::pair::{Pair, assert_no_secret};

/// Defines `hapair` as a shell function that appends the test's own options and logs each exit code to a file. No mail
/// is sent.
const SHELL: &str = r#"
hapair() {
    "$HAPAIR" "$@" --state-dir "$PLACE/state" --identity "$PLACE/user" --ssh-config "$PLACE/client"
    code=$?
    echo "$code $*" >>"$PLACE/codes"
    return $code
}
mail() { cat >/dev/null; }
"#;

/// The code blocks of a page that are labelled with this test file, and whether each must succeed (`run by`, as opposed
/// to `parsed by`).
fn blocks(page: &str) -> Vec<(&str, bool)> {
    const LABEL: &str = " by: tests/program/pages.rs -->\n```sh\n";
    let block = |at: usize| page[at + LABEL.len()..].split("```").next().unwrap();
    page.match_indices(LABEL).map(|(at, _)| (block(at), page[..at].ends_with("<!-- run"))).collect()
}

/// Runs the commands of a page on a fresh pair, and returns their number.
fn typed(page: &Path) -> usize {
    let text = fs::read_to_string(page).unwrap();
    let blocks = blocks(&text);
    if blocks.is_empty() {
        return 0;
    }
    let pair = Pair::new();
    let place = pair.place();
    let here = tempfile::tempdir().unwrap();
    fs::copy(place.join("web.yaml"), here.path().join("hapair.yaml")).unwrap();
    let mut count = 0;
    for (block, succeeds) in blocks {
        let output = Command::new("sh")
            .args(["-c", &format!("{SHELL}{block}")])
            .current_dir(here.path())
            .env("HAPAIR", env!("CARGO_BIN_EXE_hapair"))
            .env("PLACE", &place)
            .env("NO_COLOR", "1")
            .env("XDG_RUNTIME_DIR", &place)
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let said = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert_no_secret(&said);
        assert!(!said.contains("try '--help'") && !said.contains("not found"), "{}:\n{block}\n{said}", page.display());
        let codes = fs::read_to_string(place.join("codes")).unwrap();
        fs::remove_file(place.join("codes")).unwrap();
        for line in codes.lines() {
            count += 1;
            assert!(!succeeds || line.starts_with("0 "), "{}: {line}\n{said}", page.display());
            // `undo` exits with 2 because it can't ask for confirmation.
            let usage = line.starts_with("2 ") && !line.starts_with("2 undo");
            assert!(!usage && !line.starts_with("3 "), "{}: {line}\n{said}", page.display());
        }
    }
    count
}

/// Each command must parse, and either succeed or report what these machines lack: a disk, a cluster or a BMC.
#[test]
fn the_commands_of_the_manual_are_understood() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let manual = fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let pages = manual.filter(|path| path.extension().is_some_and(|it| it == "md")).chain([root.join("README.md")]);
    // Run the pages in parallel, since most of the time is spent waiting for connections.
    let readers: Vec<_> = pages.map(|page| std::thread::spawn(move || typed(&page))).collect();
    let count: usize = readers.into_iter().map(|reader| reader.join().unwrap()).sum();
    assert!(count > 20, "{count}");
}

#[test]
fn the_short_examples_are_complete() {
    for name in ["smallest", "per-vm"] {
        let answers = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/examples/{name}.yaml"));
        let mut plan = Command::new(env!("CARGO_BIN_EXE_hapair"));
        let output = plan.args(["plan", "--offline", "--answers"]).arg(answers).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}
