//! The table of fields as a JSON Schema and as the reference page `docs/answers.md`.

use std::fmt::Write;

use serde_json::{Map, Value, json};

use super::fencing::METHOD_OF_KEY;
use super::fields::{self, Field, Form, Kind, Requirement, Shape};
use super::load::value::any_case;
use super::vms;

/// The JSON Schema (2020-12) of the answers file, for editors.
///
/// The schema checks less than the loader: the keys, the format of each value, and which keys require or exclude each
/// other. The schema never compares two values.
pub fn schema() -> Value {
    let mut schema = object("");
    schema["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    schema["title"] = json!("hapair answers file");
    schema["allOf"] = cross_section_rules();
    schema
}

/// One of these words, in upper or lower case.
fn words(words: &[&str]) -> Value {
    let all: Vec<String> = words.iter().map(|word| any_case(word)).collect();
    json!({ "type": "string", "pattern": format!("^({})$", all.join("|")) })
}

fn object(parent: &str) -> Value {
    let mut properties = Map::new();
    let mut required = Vec::new();
    let mut others = json!(false);
    for (key, field) in fields::children(parent) {
        if key.starts_with('<') {
            others = property(field);
        } else {
            properties.insert(key.to_owned(), property(field));
            if field.need == Requirement::Required {
                required.push(key);
            }
        }
    }
    json!({
        "type": "object",
        "properties": properties,
        "required": required,
        "additionalProperties": others,
    })
}

/// Rules about keys in different sections.
fn cross_section_rules() -> Value {
    json!([
        {
            "$comment": "Heartbeat 2 of ubuntu-7.10",
            "if": { "required": ["platform"], "properties": { "platform": { "pattern": "[Uu][Bb][Uu][Nn][Tt][Uu][ _()-]*7[.]10|[Gg][Uu][Tt][Ss][Yy]" } } },
            "then": { "properties": {
                "hypervisor": { "properties": { "kind": words(&["xen"]) } },
                "fencing": { "properties": { "method": words(&["ipmi", "ssh"]) } }
            } }
        },
        {
            "$comment": "one device path for both nodes, or one for each",
            "if": { "not": { "required": ["storage"], "properties": { "storage": { "required": ["device"] } } } },
            "then": { "properties": { "nodes": { "items": { "anyOf": [{ "required": ["device"] }, { "required": ["volume_group"] }, { "required": ["later"] }] } } } }
        },
        {
            "$comment": "a node that comes later needs no login, and no fencing",
            "properties": { "nodes": { "items": { "anyOf": [{ "required": ["ssh"] }, { "required": ["later"] }] } } },
            "anyOf": [{ "required": ["fencing"] }, { "properties": { "nodes": { "contains": { "required": ["later"] } } } }]
        },
        {
            "$comment": "the second link needs an address on both nodes",
            "properties": { "nodes": { "anyOf": [
                { "items": { "required": ["second_address"] } },
                { "items": { "not": { "required": ["second_address"] } } }
            ] } }
        }
    ])
}

/// A mapping that has none of these keys.
fn without<'a>(keys: impl IntoIterator<Item = &'a str>) -> Value {
    let keys: Vec<Value> = keys.into_iter().map(|key| json!({ "required": [key] })).collect();
    json!({ "not": { "anyOf": keys } })
}

/// Which keys each fencing method requires, and which belong to other methods.
fn methods() -> Value {
    let rule = |methods: &[&str], needed: Option<&str>| {
        let foreign = METHOD_OF_KEY.iter().filter(|(_, owner)| !methods.contains(owner));
        let mut then = without(foreign.map(|(key, _)| *key));
        if let Some(needed) = needed {
            then["required"] = json!([needed]);
        }
        json!({
            "if": { "required": ["method"], "properties": { "method": words(methods) } },
            "then": then
        })
    };
    json!([
        rule(&["sbd"], Some("devices")),
        rule(&["agent"], Some("agent")),
        rule(&["levels"], Some("levels")),
        rule(&["ipmi", "ssh"], None),
    ])
}

fn property(field: &Field) -> Value {
    let mut schema = match field.kind {
        Kind::Section => object(field.path),
        // A level has the same keys as `fencing`.
        Kind::Sections if field.path == "fencing.levels" => {
            json!({ "type": "array", "minItems": 1, "items": { "$ref": "#/properties/fencing" } })
        }
        Kind::Sections => json!({ "type": "array", "items": object(&fields::items(field.path)) }),
        Kind::Text(form) => scalar(form),
        Kind::Texts(form) if field.path == "fencing.devices" => {
            json!({ "type": "array", "minItems": 1, "maxItems": 3, "items": scalar(form) })
        }
        Kind::Texts(form) => json!({ "type": "array", "items": scalar(form) }),
    };
    if field.path == "nodes" {
        schema["minItems"] = json!(2);
        schema["maxItems"] = json!(2);
    }
    if field.path == "fencing" {
        schema["allOf"] = methods();
    }
    // `packages:` without a value counts as left out.
    if matches!(field.kind, Kind::Section) && field.need == Requirement::Optional {
        schema["type"] = json!(["object", "null"]);
    }
    if field.path == "vms" {
        schema["type"] = json!(["array", "null"]);
        schema["items"]["dependentSchemas"] = json!({
            "config": without(vms::hardware_keys()),
            "from": without(["image"]),
            "disks": without(["disk", "image", "from"]),
            "interfaces": without(["bridge", "mac"]),
        });
    }
    schema["description"] = json!(field.doc);
    if let (Requirement::Default(text), Kind::Text(form)) = (field.need, field.kind) {
        schema["default"] = default(text, form);
    }
    schema
}

fn scalar(form: &Form) -> Value {
    // hapair uses the text as typed, quoted or not: what an editor's YAML parser takes for a number or a boolean may be a name.
    let mut kinds = vec!["string"];
    if ["0", "12", "0123", "1.5"].iter().any(|number| (form.check)(number).is_ok()) {
        kinds.push("number");
    }
    let booleans = ["true", "false"].map(|word| (form.check)(word).is_ok());
    if booleans == [true, true] {
        kinds.push("boolean");
    }
    let text = match form.shape {
        Shape::Any => json!({ "type": kinds }),
        Shape::Pattern(pattern) => json!({ "type": kinds, "pattern": pattern }),
        // Editors offer this list as completions.
        Shape::OneOf(names) => json!({ "anyOf": [{ "enum": names }, words(names)] }),
        Shape::Named(names, pattern) => {
            json!({ "anyOf": [{ "enum": names() }, { "type": "string", "pattern": pattern() }] })
        }
        Shape::Integer(least, most) => {
            json!({ "type": ["integer", "string"], "minimum": least, "maximum": most, "pattern": "^[0-9]+$" })
        }
        Shape::Flag => return json!({ "anyOf": [{ "type": "boolean" }, words(&["true", "false"])] }),
        Shape::Score(word) => {
            json!({ "anyOf": [{ "type": "integer" }, { "enum": [word] }, { "type": "string", "pattern": format!("^(-?[0-9]+|{})$", any_case(word)) }] })
        }
    };
    // An editor that uses YAML 1.1 reads `no` as a boolean.
    if booleans == [false, true] { json!({ "anyOf": [text, { "const": false }] }) } else { text }
}

fn default(text: &str, form: &Form) -> Value {
    match (&form.shape, text.parse::<i64>()) {
        (Shape::Integer(..) | Shape::Score(_), Ok(number)) => json!(number),
        (Shape::Flag, _) => json!(text == "true"),
        _ => json!(text),
    }
}

const HEAD: &str = "\
# The answers file

<!-- Generated from src/answers/fields.rs: `make docs` writes it. -->

The answers file is a YAML file that describes the pair and its VMs. `hapair ask` asks you questions and writes a
complete answers file. `hapair schema` prints a JSON Schema of the file for editors.

- Unknown keys are errors. All problems are reported at once, each with its line and column (exit code 3).
- Values are used exactly as typed: `no`, `0123` and `1e3` stay text.
- A size is a number followed by K, M, G or T: the units are powers of 1024, so `8G`, `8 GB` and `8GiB` all mean 8 GiB.
- Keywords may be in upper or lower case, and a release may be given by its name (`bookworm`, `Debian 12`).
- Give secrets preferably as `env:NAME` (an environment variable) or `file:PATH` (a file, relative to
  the answers file). Clear text is accepted too, with a warning if other users can read the answers file.
  Put a clear-text secret in single quotes, and double any apostrophe in it, because `#`, `!`, `&`, `,` and other
  characters have a special meaning in YAML.
- `erase` is your consent to destroy the data on a device. No command-line option can replace this key.
";

/// The reference page of all keys, in Markdown.
pub fn reference() -> String {
    let mut page = HEAD.to_owned();
    table(&mut page, "", "The file", "The top-level keys of the answers file.");
    for field in fields::all() {
        match field.kind {
            Kind::Section => section(&mut page, field, field.path),
            // A level has the same keys as `fencing`, where they are documented.
            Kind::Sections if field.path != "fencing.levels" => {
                section(&mut page, field, &fields::items(field.path));
            }
            _ => {}
        }
    }
    page
}

fn section(page: &mut String, field: &Field, path: &str) {
    table(page, path, &format!("`{path}`"), field.doc);
}

fn listed(words: &[&str]) -> String {
    words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

fn table(page: &mut String, parent: &str, title: &str, doc: &str) {
    let _ = write!(page, "\n## {title}\n\n{doc}\n\n");
    page.push_str("| key | value | default | description |\n|---|---|---|---|\n");
    for (key, field) in fields::children(parent) {
        let value = match field.kind {
            Kind::Section => "a mapping, see below".to_owned(),
            Kind::Sections if field.path == "fencing.levels" => "a list of mappings".to_owned(),
            Kind::Sections => "a list of mappings, see below".to_owned(),
            Kind::Text(Form { shape: Shape::OneOf(words), .. }) => listed(words),
            Kind::Text(Form { shape: Shape::Named(words, _), .. }) => listed(words()),
            kind => kind.expects(),
        };
        let value = if field.secret { format!("{value} (secret)") } else { value };
        let missing = match field.need {
            Requirement::Required => "required".to_owned(),
            Requirement::When(condition) => format!("required when {condition}"),
            Requirement::Default(text) => format!("`{text}`"),
            Requirement::Optional => String::new(),
        };
        let _ = writeln!(page, "| `{key}` | {value} | {missing} | {} |", field.doc);
    }
}
