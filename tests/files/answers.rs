//! Tests of the answers file: valid and invalid golden files, and invariants of the loader.
//!
//! `UPDATE_GOLDEN=1` rewrites the expected results, `UPDATE_DOCS=1` rewrites `docs/answers.md`; read
//! the difference before committing it.
#![allow(clippy::unwrap_used, clippy::print_stdout)]

mod generated;
mod typed;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use hapair::answers::fields::{Kind, Requirement};
use hapair::answers::{Answers, FencingMethod, LoadError, Loaded, Problems, Secrets, fields, load, schema};
use hapair::command::plan;
use hapair::run::setup::{GlobalOptions, Setup};

/// The golden output for a valid file. A struct, so that the keys keep the order in which the types declare them.
#[derive(serde::Serialize)]
struct Golden<'a> {
    answers: &'a Answers,
    warnings: &'a [String],
}

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers").join(name)
}

fn no_env(_: &str) -> Option<String> {
    None
}

fn read(source: &str) -> Result<Loaded, Problems> {
    load::text(source, Path::new("answers.yaml"), &folder("good"), &no_env, Secrets::Leave)
}

fn golden(name: &str, found: &str, expected: &Path) -> Option<String> {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(expected, found).unwrap();
        return None;
    }
    let wanted = fs::read_to_string(expected).unwrap_or_default();
    (wanted != found).then(|| format!("== {name}: expected\n{wanted}\n== found\n{found}"))
}

fn yaml_files(name: &str, least: usize) -> Vec<PathBuf> {
    let mut files: Vec<_> = fs::read_dir(folder(name))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|e| e == "yaml"))
        .collect();
    files.sort();
    assert!(files.len() >= least, "{} files in {name}", files.len());
    files
}

/// Adds a line `POINTER = VALUE` for each scalar and each empty collection.
fn flatten(pointer: &str, value: &serde_json::Value, lines: &mut Vec<String>) {
    match value {
        serde_json::Value::Object(map) if !map.is_empty() => {
            for (key, value) in map {
                flatten(&format!("{pointer}/{key}"), value, lines);
            }
        }
        serde_json::Value::Array(items) if !items.is_empty() => {
            for (index, value) in items.iter().enumerate() {
                flatten(&format!("{pointer}/{index}"), value, lines);
            }
        }
        _ => lines.push(format!("{pointer} = {value}\n")),
    }
}

/// The golden file of tutorial.yaml has every value that is not `null`. The other golden files have only the differences from it.
#[test]
fn good_files_load_as_expected() {
    let values = |path: &Path| {
        let loaded = read(&fs::read_to_string(path).unwrap()).unwrap_or_else(|problems| panic!("{path:?}\n{problems}"));
        let (found, mut lines) = (Golden { answers: &loaded.answers, warnings: &loaded.warnings }, Vec::new());
        flatten("", &serde_json::to_value(&found).unwrap(), &mut lines);
        lines.retain(|line| !line.ends_with(" = null\n"));
        lines
    };
    let tutorial = folder("good").join("tutorial.yaml");
    let (base, mut wrong) = (values(&tutorial), Vec::new());
    for path in yaml_files("good", 15) {
        let own = values(&path);
        let pointer = |line: &String| line.split(" = ").next().unwrap().to_owned();
        let absent = base.iter().map(pointer).filter(|it| own.iter().all(|line| pointer(line) != *it));
        let changed = own.iter().filter(|line| path == tutorial || !base.contains(line)).cloned();
        let found: String = changed.chain(absent.map(|it| format!("{it} is absent\n"))).collect();
        wrong.extend(golden(&path.display().to_string(), &found, &path.with_extension("values.txt")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// A diff of two plans. Line numbers count from the title of each step, so a new action in one step changes no other
/// step's diff.
fn differences(base: &str, plan: &str) -> String {
    let (mut text, mut step, mut line, mut in_hunk) = (String::new(), "top", 0, false);
    let diff = similar::TextDiff::from_lines(base, plan);
    for change in diff.iter_all_changes() {
        let differs = change.tag() != similar::ChangeTag::Equal;
        if differs && !in_hunk {
            text += &format!("@@ {step} +{line}\n");
        }
        if differs {
            text += &format!("{}{change}", change.tag());
        }
        in_hunk = differs;
        match change.value().split_once(": ") {
            _ if change.old_index().is_none() => {}
            Some((id, _)) if !id.contains(' ') => (step, line) = (id, 0),
            _ => line += 1,
        }
    }
    text
}

/// One plan of each layout is stored in full; the other plans are stored as diffs against it.
#[test]
fn good_files_give_the_expected_plan() {
    let state = tempfile::tempdir().unwrap();
    let plan_of = |path: &Path| {
        let answers = read(&fs::read_to_string(path).unwrap()).unwrap().answers;
        let global_options = GlobalOptions { state_dir: Some(state.path().to_owned()), ..GlobalOptions::default() };
        let options = plan::Options { step: None, offline: true, format: plan::Format::Text };
        (answers.storage.layout, plan::text(&Setup::new(answers, global_options).unwrap(), &options).unwrap())
    };
    let bases = ["per-vm", "tutorial"].map(|name| (name, plan_of(&folder("good").join(format!("{name}.yaml")))));
    let mut wrong = Vec::new();
    for path in yaml_files("good", 15) {
        let (layout, plan) = plan_of(&path);
        let (name, (_, base)) = bases.iter().find(|(_, base)| base.0 == layout).unwrap();
        let (found, extension) = if path.file_stem().unwrap() == *name {
            (plan, "plan.txt")
        } else {
            (format!("--- {name}.plan.txt\n{}", differences(base, &plan)), "plan.diff")
        };
        wrong.extend(golden(&path.display().to_string(), &found, &path.with_extension(extension)));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn no_plan_shows_the_password_of_a_guests_screen() {
    let state = tempfile::tempdir().unwrap();
    let answers = read(&fs::read_to_string(folder("good").join("existing.yaml")).unwrap()).unwrap().answers;
    assert!(answers.vms[0].definition().unwrap().text.contains("hunter2"));
    let global_options = GlobalOptions { state_dir: Some(state.path().to_owned()), ..GlobalOptions::default() };
    let setup = Setup::new(answers, global_options).unwrap();
    let plan = |format| plan::text(&setup, &plan::Options { step: None, offline: true, format }).unwrap();
    for format in [plan::Format::Text, plan::Format::Json, plan::Format::Sh] {
        assert!(!plan(format).contains("hunter2"), "{format:?}");
    }
    // The script writes the rest of that configuration.
    assert!(plan(plan::Format::Sh).contains("<graphics type=\"vnc\""));
}

/// Invalid files that the schema accepts are listed in `beyond-the-schema.txt`. Their problems are not structural: two
/// values conflict, a well-formed value is impossible, or an editor parses the YAML differently from hapair, which uses
/// the text as typed.
#[test]
fn the_schema_agrees_with_the_loader() {
    let mut compiler = boon::Compiler::new();
    let mut schemas = boon::Schemas::new();
    compiler.add_resource("answers.json", schema::schema()).unwrap();
    let schema = compiler.compile("answers.json", &mut schemas).unwrap();
    let valid = |path: &Path| -> Option<Result<(), String>> {
        let value: serde_json::Value = serde_yaml::from_slice(&fs::read(path).unwrap()).ok()?;
        Some(schemas.validate(&value, schema).map_err(|error| format!("{error:#}")))
    };
    for path in yaml_files("good", 15) {
        assert_eq!(valid(&path), Some(Ok(())), "{path:?}");
    }
    let taken: Vec<String> = yaml_files("bad", 50)
        .iter()
        .filter(|path| valid(path) == Some(Ok(())))
        .map(|path| path.file_stem().unwrap().to_string_lossy().into_owned())
        .collect();
    let wrong = golden("beyond the schema", &(taken.join("\n") + "\n"), &folder("beyond-the-schema.txt"));
    assert!(wrong.is_none(), "{}", wrong.unwrap_or_default());
}

#[test]
fn bad_files_are_refused_in_the_expected_words() {
    let mut wrong = Vec::new();
    for path in yaml_files("bad", 50) {
        let bytes = fs::read(&path).unwrap();
        let problems = match std::str::from_utf8(&bytes) {
            Ok(source) => {
                let name = Path::new("answers.yaml");
                let base = folder("bad");
                // Files named `secret-*` test secrets that cannot be read.
                let about = path.file_name().unwrap().to_string_lossy().starts_with("secret-");
                let secrets = if about { Secrets::Resolve } else { Secrets::Leave };
                load::text(source, name, &base, &no_env, secrets).err()
            }
            Err(_) => match load::file(&path, Secrets::Leave) {
                Err(LoadError::Problems(problems)) => Some(Problems { file: "answers.yaml".into(), ..problems }),
                _ => None,
            },
        };
        let Some(problems) = problems else {
            wrong.push(format!("== {path:?} is not refused"));
            continue;
        };
        let found = format!("{problems}\n").replace(folder("bad").to_str().unwrap(), "FOLDER");
        for secret in ["hunter2", "s3cret"] {
            assert!(!found.contains(secret), "{path:?} tells a secret:\n{found}");
            assert!(!format!("{problems:?}").contains(secret), "{path:?} tells a secret in Debug");
        }
        wrong.extend(golden(&path.display().to_string(), &found, &path.with_extension("txt")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

const SMALL: &str = "\
cluster: pair
nodes:
  - { name: a, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: b, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3 }
fencing: { method: ssh }
vms: [{ name: vm01 }]
";

/// [`SMALL`] with a different `fencing` section.
fn fenced(fencing: &str) -> String {
    SMALL.replace("fencing: { method: ssh }", &format!("fencing: {fencing}"))
}

fn first(source: &str) -> String {
    read(source).unwrap_err().list[0].to_string()
}

#[test]
fn defaults_are_those_of_the_table() {
    let Loaded { answers, warnings, .. } = read(SMALL).unwrap();
    assert!(warnings.is_empty(), "{warnings:?}");
    let json = serde_json::to_value(&answers).unwrap();
    let at = |pointer: &str| json.pointer(pointer).unwrap_or_else(|| panic!("{pointer}")).clone();
    assert_eq!(at("/platform"), "auto");
    assert_eq!(at("/storage/create"), "no");
    assert_eq!(at("/storage/layout"), "drbd-per-vm");
    assert_eq!(at("/storage/resource"), "r0");
    assert_eq!(at("/storage/port"), 7788);
    assert_eq!(at("/storage/mount"), "/drbd0");
    assert_eq!(at("/storage/initial_sync"), "skip");
    assert_eq!(at("/storage/sync_rate"), "auto");
    assert_eq!(at("/storage/start"), "cluster");
    assert_eq!(at("/hypervisor/kind"), "kvm");
    assert_eq!(at("/hypervisor/dom0_memory_mib"), 1024);
    assert_eq!(at("/packages/mirror"), serde_json::Value::Null);
    assert_eq!(at("/cib/stickiness"), "INFINITY");
    assert_eq!(at("/cib/failure_stickiness"), "-500");
    assert_eq!(at("/vms/0/source/made/memory_mib"), 256);
    assert_eq!(at("/vms/0/source/made/vcpus"), 1);
    assert_eq!(at("/vms/0/source/made/disks/0/bytes"), 1_u64 << 30);
    assert_eq!(at("/vms/0/source/made/disks/0/image"), "demo");
    assert_eq!(at("/vms/0/source/made/interfaces"), serde_json::json!([]));
}

#[test]
fn the_table_agrees_with_itself() {
    for field in fields::all() {
        assert_eq!(fields::all().filter(|other| other.path == field.path).count(), 1);
        assert!(field.doc.ends_with('.') && !field.doc.contains('|'), "{}", field.path);
        if let Requirement::Default(text) = field.need {
            let Kind::Text(form) = field.kind else { panic!("{} has a default", field.path) };
            (form.check)(text).unwrap_or_else(|e| panic!("{}: default: {e}", field.path));
        }
        if let Some((parent, key)) = field.path.rsplit_once('.') {
            assert!(fields::children(parent).any(|(found, _)| found == key), "{}", field.path);
        }
    }
}

#[test]
fn the_schema_has_every_key() {
    let schema = schema::schema();
    for field in fields::all() {
        let mut pointer = String::new();
        for part in field.path.split('.') {
            let (key, list) = part.strip_suffix("[]").map_or((part, false), |key| (key, true));
            if key == "<parameter>" || key == "<node>" {
                pointer.push_str("/additionalProperties");
            } else {
                pointer.push_str("/properties/");
                pointer.push_str(key);
            }
            if list {
                pointer.push_str("/items");
            }
        }
        let found = schema.pointer(&pointer).unwrap_or_else(|| panic!("{}", field.path));
        assert_eq!(found["description"], field.doc, "{}", field.path);
        assert_eq!(found.get("default").is_some(), matches!(field.need, Requirement::Default(_)));
    }
}

#[test]
fn the_reference_page_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/answers.md");
    let page = schema::reference();
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(&path, &page).unwrap();
    }
    let found = fs::read_to_string(&path).unwrap_or_default();
    assert!(found == page, "docs/answers.md is stale: make docs");
}

#[test]
fn secrets_come_from_the_environment_and_from_files() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("bmc2"), "s3cret two\n").unwrap();
    fs::set_permissions(folder.path().join("bmc2"), fs::Permissions::from_mode(0o600)).unwrap();
    let source = fenced(
        "{ method: ipmi, a: { address: 10.9.0.1, user: u, password: env:ONE }, \
         b: { address: 10.9.0.2, user: u, password: file:bmc2 } }",
    );
    let env = |name: &str| (name == "ONE").then(|| "s3cret one".to_owned());
    let name = Path::new("answers.yaml");
    let loaded = load::text(&source, name, folder.path(), &env, Secrets::Resolve).unwrap();
    let FencingMethod::Ipmi { nodes } = &loaded.answers.fencing.method else { panic!() };
    assert_eq!(nodes[0].password.reveal(), "s3cret one");
    assert_eq!(nodes[1].password.reveal(), "s3cret two");
    assert!(!format!("{:?}", loaded.answers).contains("s3cret"));
    assert!(!serde_json::to_string(&loaded.answers).unwrap().contains("s3cret"));
    assert!(loaded.warnings.is_empty(), "{:?}", loaded.warnings);

    let left = load::text(&source, name, folder.path(), &env, Secrets::Leave).unwrap();
    let FencingMethod::Ipmi { nodes } = &left.answers.fencing.method else { panic!() };
    assert_eq!(nodes[0].password.reveal(), "env:ONE");
    assert_eq!(nodes[1].password.reveal(), "file:bmc2");

    fs::set_permissions(folder.path().join("bmc2"), fs::Permissions::from_mode(0o644)).unwrap();
    let loaded = load::text(&source, name, folder.path(), &env, Secrets::Resolve).unwrap();
    assert!(loaded.warnings[0].contains("`chmod 600` it"), "{:?}", loaded.warnings);
}

#[test]
fn a_secret_in_clear_in_a_readable_file_is_warned_about() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("answers.yaml");
    let bmc = |n: u8| format!("{{ address: 10.9.0.{n}, user: u, password: hunter2 }}");
    fs::write(&path, fenced(&format!("{{ method: ipmi, a: {}, b: {} }}", bmc(1), bmc(2)))).unwrap();
    for (mode, warned) in [(0o600, false), (0o640, true), (0o644, true)] {
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        let loaded = load::file(&path, Secrets::Resolve).unwrap();
        assert_eq!(loaded.warnings.len(), usize::from(warned), "{mode:o}: {:?}", loaded.warnings);
        if warned {
            let warning = &loaded.warnings[0];
            assert!(warning.contains("fencing.a.password, fencing.b.password"), "{warning}");
            assert!(!warning.contains("hunter2"));
        }
    }
}

#[test]
fn an_alias_keeps_a_password_of_digits_as_typed() {
    let source = fenced(
        "{ method: ipmi, a: { address: 10.9.0.1, user: u, password: &p 0123 }, \
         b: { address: 10.9.0.2, user: u, password: *p } }",
    );
    let FencingMethod::Ipmi { nodes } = read(&source).unwrap().answers.fencing.method else { panic!() };
    assert_eq!(nodes.map(|bmc| bmc.password.reveal().to_owned()), ["0123", "0123"]);
}

#[test]
fn files_that_are_no_answers_files() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("answers.yaml");
    let told = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        match load::file(&path, Secrets::Leave) {
            Err(LoadError::Problems(problems)) => problems.list[0].to_string(),
            other => panic!("{other:?}"),
        }
    };
    let large = "1:1: the file is larger than 1 MiB";
    assert!(told(&vec![b'a'; 10 << 20]).starts_with(large));
    assert!(told(&vec![0xff; 10 << 20]).starts_with("1:1: the file is not UTF-8"));
    assert!(told("\u{20ac}".repeat(1 << 20).as_bytes()).starts_with(large));
    assert!(told(b"").starts_with("1:1: the file is empty"));
    assert!(told(b"# nothing\n").starts_with("1:1: the file is empty"));
    assert!(told(b"a: b\nc: \xff").starts_with("2:4: the file is not UTF-8"));
    assert!(told(b"\x7fELF\x02\x01\x01\x00").starts_with("1:1: the file contains the control"));
    let missing = load::file(&folder.path().join("none.yaml"), Secrets::Leave).unwrap_err();
    assert!(missing.to_string().contains("none.yaml; to create it with the wizard: hapair ask --answers"), "{missing}");
    assert!(matches!(load::file(folder.path(), Secrets::Leave), Err(LoadError::Io(..))));
}

#[test]
fn a_byte_order_mark_and_windows_line_ends_do_no_harm() {
    let source = format!("\u{feff}{}", SMALL.replace('\n', "\r\n"));
    read(&source).unwrap();
    let broken = source.replace("/dev/sda3", "sda3");
    assert!(first(&broken).starts_with("5:20: storage.device: `sda3` is not a device"));
}

#[test]
fn nesting_without_end_is_refused() {
    for source in ["- ".repeat(500_000), "[".repeat(900_000), "? ".repeat(400_000), "- ".repeat(499)] {
        read(&source).unwrap_err();
    }
    let lines = (0..900).map(|n| " ".repeat(n)).collect::<Vec<_>>().join("-\n");
    read(&lines).unwrap_err();
    let mut bomb = "a: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned();
    for n in 1..12 {
        let again = vec![format!("*a{}", n - 1); 9].join(", ");
        bomb.extend([format!("b{n}: &a{n} [{again}]\n")]);
    }
    read(&bomb).unwrap_err();
}

#[test]
fn aliases_cannot_fill_the_memory() {
    let long = format!("  {}\n", "y".repeat(900)).repeat(500);
    let source = format!("a: &a |\n{long}b:\n{}", "- *a\n".repeat(80_000));
    assert!(first(&source).starts_with("1:1: there are too many aliases"));
}

#[test]
fn fencing_by_ssh_is_refused_outside_a_rehearsal() {
    let plain = read(SMALL).unwrap().answers;
    assert_eq!(plain.refusals().len(), 1);
    assert!(plain.refusals()[0].contains("accept_unsafe: ssh"));
    let rehearsed = hapair::answers::Answers { lab: Some(hapair::answers::LabProfile::Uml), ..plain };
    assert!(rehearsed.refusals().is_empty());
    let accepted = read(&fenced("{ method: ssh, accept_unsafe: ssh }")).unwrap().answers;
    assert!(accepted.refusals().is_empty());
    // As one of several levels, `ssh` is refused even with `accept_unsafe`.
    assert!(read(&fenced("{ method: levels, levels: [{ method: ssh }], accept_unsafe: ssh }")).is_err());
    let sbd = read(&fenced("{ method: sbd, devices: [/dev/sdb] }")).unwrap().answers;
    assert!(sbd.refusals().is_empty());
}

#[test]
fn missing_keys_are_told_apart_for_the_wizard() {
    let problems = read("cluster: Pair\nnodes: [{ name: a }]\n").unwrap_err();
    let missing: Vec<_> = problems.missing().collect();
    assert!(missing.contains(&"nodes[0].ssh") && missing.contains(&"fencing.method"), "{missing:?}");
    assert!(!missing.contains(&"cluster"));
}

#[test]
fn text_that_is_no_yaml_tells_no_secret() {
    for broken in [
        "password: hunter2\n\tname: x\n",
        "pasword: hunter2 ]\n}: {\n",
        "fencing: { a: { pw: hunter2\n",
        "a: [\n  hunter2\n",
        "password: \"hunter2\n",
        "password:\n  hunter2: [\n",
        "password: |\n hunter2\n]\n",
        "a: { password hunter2, name: x\n",
        "# password: hunter2, name: x\na: [\n",
        "\"password\": hunter2\n- ]\n",
    ] {
        let problems = read(broken).unwrap_err();
        assert!(!problems.to_string().contains("hunter2"), "{problems}");
        assert!(!format!("{problems:?}").contains("hunter2"), "{problems:?}");
    }
}
