//! Checks that the files of `src/` have no import cycles and never import from a higher layer, so that each file can be
//! understood after reading its imports.
//!
//! A module counts as importing its submodules. Submodules may refer to their parent.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// A file of `src/` as its path in the crate: `["plan", "action", "file"]`.
type Module = Vec<String>;

/// The layers, from the user interface down to the node's disk. Any other module is a small leaf that every layer may
/// use.
const LAYERS: [&str; 13] =
    ["cli", "web", "lab", "features", "command", "drill", "ui", "diagnosis", "run", "plan", "pair", "node", "answers"];

/// The files of the core that import a file of a feature, with those features. All other files of the core know only the hooks in
/// `src/features.rs`. A new feature adds itself to the files of `answers` at most.
const SHARED: &[(&str, &[&str])] = &[
    ("answers", &["alerts", "backup", "encryption", "ups", "witness"]),
    ("answers::load::build", &["encryption", "witness"]),
    ("command::quorum", &["witness"]),
    ("command::script", &["witness"]),
    ("diagnosis::status::loss", &["witness"]),
    ("diagnosis::status::mirror", &["copies"]),
    ("plan::action::kinds", &["backup", "encryption", "witness"]),
    ("run::session", &["backup"]),
    ("run::setup::connect", &["witness"]),
];

/// The imports without those from the core into the features.
fn downward_imports() -> BTreeMap<String, BTreeSet<String>> {
    let mut imports = imports();
    for (_, others) in imports.iter_mut().filter(|(module, _)| is_core(module)) {
        others.retain(|other| !other.starts_with("features"));
    }
    imports
}

fn is_core(module: &str) -> bool {
    !LAYERS[..4].contains(&module.split("::").next().unwrap_or(module)) && module != "main"
}

#[test]
fn the_core_knows_a_feature_only_through_its_hooks() {
    let imports = imports();
    let of_module = |others: &BTreeSet<String>| -> BTreeSet<String> {
        others
            .iter()
            .filter_map(|other| other.strip_prefix("features::")?.split("::").next().map(str::to_owned))
            .collect()
    };
    let core = imports.iter().filter(|(module, _)| is_core(module));
    let found: BTreeMap<&str, BTreeSet<String>> =
        core.map(|(module, others)| (module.as_str(), of_module(others))).filter(|(_, it)| !it.is_empty()).collect();
    let listed = SHARED.iter().map(|(module, names)| (*module, names.iter().map(|&name| name.to_owned()).collect()));
    assert_eq!(found, listed.collect());
}

/// Maps each file to the files that it imports.
fn imports() -> BTreeMap<String, BTreeSet<String>> {
    let mut sources: BTreeMap<Module, String> = BTreeMap::new();
    read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &[], &mut sources);
    let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (module, text) in &sources {
        let named = paths(module, text).into_iter().filter_map(|path| file(path, &sources));
        let others = named.filter(|other| !other.starts_with(module) && !module.starts_with(other));
        imports.insert(module.join("::"), others.map(|other| other.join("::")).collect());
    }
    imports
}

#[test]
fn no_file_imports_from_a_layer_further_up() {
    // Leaf modules rank below the last layer.
    let floor = |module: &str| {
        let layer = module.split("::").next().unwrap_or(module);
        LAYERS.iter().position(|name| *name == layer).unwrap_or(LAYERS.len())
    };
    let mut wrong = Vec::new();
    for (module, others) in downward_imports() {
        wrong.extend(
            others.iter().filter(|other| floor(other) < floor(&module)).map(|other| format!("{module} -> {other}")),
        );
    }
    assert!(wrong.is_empty(), "these import from a layer further up: {wrong:#?}");
}

#[test]
fn no_files_import_each_other_in_a_circle() {
    let imports = downward_imports();
    assert!(imports["run::engine"].contains("plan") && imports["plan::action::file::whole"].contains("node"));
    let circles = cycles(imports);
    assert!(circles.is_empty(), "these import each other in a circle: {circles:#?}");
}

#[test]
fn a_circle_through_an_inner_module_is_seen() {
    let edges =
        [("drill::guest::mirrored", "drill::stage"), ("drill::stage", "drill::guest"), ("drill::run", "drill::stage")];
    let imports = edges.map(|(from, to)| (from.to_owned(), BTreeSet::from([to.to_owned()])));
    assert_eq!(
        cycles(imports.into()).keys().collect::<Vec<_>>(),
        ["drill::guest", "drill::guest::mirrored", "drill::stage"]
    );
}

/// The modules that are part of an import cycle, with their imports inside the cycle.
fn cycles(files: BTreeMap<String, BTreeSet<String>>) -> BTreeMap<String, BTreeSet<String>> {
    let mut imports = files.clone();
    for inner in files.into_keys() {
        if let Some((outer, _)) = inner.rsplit_once("::") {
            imports.entry(outer.to_owned()).or_default().insert(inner);
        }
    }
    // Repeatedly drop the modules that import no remaining module or that no module imports: they can't be in a cycle.
    loop {
        let imported: BTreeSet<String> = imports.values().flatten().cloned().collect();
        let before = imports.len();
        imports.retain(|module, others| !others.is_empty() && imported.contains(module));
        let left: BTreeSet<String> = imports.keys().cloned().collect();
        for others in imports.values_mut() {
            others.retain(|other| left.contains(other));
        }
        if imports.len() == before {
            return imports;
        }
    }
}

/// The files of a folder without their tests and comments.
fn read(folder: &Path, module: &[String], sources: &mut BTreeMap<Module, String>) {
    for entry in folder.read_dir().expect("a folder of src/") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy().into_owned();
        let inner = [module, &[name]].concat();
        if inner.ends_with(&["tests".to_owned()]) {
            continue;
        }
        if path.is_dir() {
            read(&path, &inner, sources);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            sources.insert(inner, code(&std::fs::read_to_string(&path).expect("a source file")));
        }
    }
}

/// Strips comments and test-only items from a source.
fn code(text: &str) -> String {
    let mut lines = text.lines().map(|line| line.split("//").next().unwrap_or_default());
    let mut code = String::new();
    while let Some(line) = lines.next() {
        if line == "#[cfg(test)]" {
            // The item ends with its line, or with the brace that closes it.
            let _ = lines.by_ref().find(|line| line.ends_with(';') && !line.starts_with(' ') || *line == "}");
        } else {
            code.push_str(line);
            code.push('\n');
        }
    }
    code
}

/// Every crate path that a source refers to, in `use` or elsewhere.
fn paths(module: &[String], code: &str) -> Vec<Module> {
    let parent = &module[..module.len() - 1];
    let mut found = Vec::new();
    for (root, base) in
        [("crate::", &[][..]), ("super::super::", &parent[..parent.len().saturating_sub(1)]), ("super::", parent)]
    {
        for (place, _) in code.match_indices(root) {
            if !code[..place].ends_with(|before: char| before.is_alphanumeric() || "_:".contains(before)) {
                tree(base, &code[place + root.len()..], &mut found);
            }
        }
    }
    found
}

/// Adds the paths of the use tree at the start of the text, such as `a::{b, c::{d, e}}`, and returns the rest of the
/// text.
fn tree<'a>(base: &[String], text: &'a str, found: &mut Vec<Module>) -> &'a str {
    let text = text.trim_start();
    if let Some(mut inner) = text.strip_prefix('{') {
        loop {
            inner = tree(base, inner, found).trim_start();
            match inner.strip_prefix(',') {
                Some(next) => inner = next,
                None => return inner.strip_prefix('}').unwrap_or(inner),
            }
        }
    }
    let end = text.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let path = [base, &[name.to_owned()]].concat();
    match rest.strip_prefix("::") {
        Some(rest) => tree(&path, rest, found),
        None => {
            found.push(path);
            // `name as other`
            rest.find([',', '}', ';']).map_or("", |end| &rest[end..])
        }
    }
}

/// The file that defines the item at a path.
fn file(mut path: Module, sources: &BTreeMap<Module, String>) -> Option<Module> {
    while !path.is_empty() && !sources.contains_key(&path) {
        path.pop();
    }
    (!path.is_empty()).then_some(path)
}
