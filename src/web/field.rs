//! A field of a form: an argument or an option of a command, or a key of the answers.

use std::any::TypeId;

use clap::{Arg, ArgAction};
use serde::Serialize;
use serde_json::{Value, json};

use crate::answers::fields::{self, Requirement, Shape};

#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) label: String,
    pub(super) help: String,
    pub(super) choices: Vec<String>,
    pub(super) kind: Kind,
    pub(super) required: bool,
    /// The value that applies if the field is empty.
    pub(super) default: String,
    /// The value must not appear on a command line.
    pub(super) is_secret: bool,
    /// The value is several words, separated by spaces.
    pub(super) is_list: bool,
    pub(super) is_number: bool,
    /// For a setting: its path in the answers, with `[]` in place of an item's number.
    pub(super) key: String,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    /// Passed by position.
    #[default]
    Argument,
    /// `--name VALUE`; omitted if the value is empty.
    Option,
    /// `--name=VALUE`; omitted if the value is empty.
    Joined,
    /// `--name`.
    Flag,
    /// `KEY=VALUE`; an empty value removes the key.
    Setting,
    /// The number of the list item that the settings belong to.
    Item,
    /// Passed on standard input.
    Input,
}

impl Field {
    pub(super) fn new(name: &str, kind: Kind, help: &str) -> Self {
        let word = |word: &str| match word {
            "cd" | "iso" | "mac" | "nic" | "os" | "tpm" | "dns" | "ssh" | "bmc" | "vm" | "sha256" | "vlan" | "iops" => {
                word.to_uppercase()
            }
            "vcpus" => "processors".to_owned(),
            _ => word.to_owned(),
        };
        let mut label = name.split(['-', '_']).map(word).collect::<Vec<_>>().join(" ");
        label[..1].make_ascii_uppercase();
        Self { name: name.to_owned(), label, help: help.replace('`', ""), kind, ..Self::default() }
    }

    pub(super) fn of_argument(arg: &Arg) -> Self {
        let kind = match arg {
            _ if arg.is_positional() => Kind::Argument,
            _ if !arg.get_action().takes_values() => Kind::Flag,
            _ if arg.is_require_equals_set() => Kind::Joined,
            _ => Kind::Option,
        };
        let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
        let placeholder = arg.get_value_names().and_then(<[_]>::first).map_or("", |name| name.as_str());
        let repeats = matches!(arg.get_action(), ArgAction::Append);
        Self {
            choices: arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect(),
            required: arg.is_required_set(),
            // The values of the other repeatable options may contain spaces.
            is_list: repeats && (arg.is_positional() || placeholder == "NODE=SERIAL"),
            is_number: ["COUNT", "NUMBER", "SECONDS"].contains(&placeholder)
                || arg.get_value_parser().type_id() == TypeId::of::<u32>(),
            ..Self::new(arg.get_long().unwrap_or(arg.get_id().as_str()), kind, &help)
        }
    }

    /// The fields for the keys in a section of the answers, except for keys that take a list.
    pub(super) fn of_section(section: &str) -> impl Iterator<Item = Self> {
        fields::all().filter_map(move |row| {
            let name = row.path.strip_prefix(section)?.strip_prefix('.')?.replace(['.', '_'], "-");
            let fields::Kind::Text(form) = row.kind else { return None };
            let choices: &[&str] = match form.shape {
                Shape::OneOf(words) => words,
                Shape::Flag => &["true", "false"],
                _ => &[],
            };
            Some(Self {
                choices: choices.iter().map(|&word| word.to_owned()).collect(),
                default: if let Requirement::Default(value) = row.need { value } else { "" }.to_owned(),
                is_secret: row.secret,
                is_number: matches!(form.shape, Shape::Integer(..)),
                key: row.path.to_owned(),
                ..Self::new(&name, Kind::Setting, row.doc)
            })
        })
    }

    fn is_boolean(&self) -> bool {
        self.choices == ["true", "false"]
    }

    /// The JSON Schema of what [`Self::parse_json`] accepts.
    pub(super) fn schema(&self) -> Value {
        let is_setting = self.kind == Kind::Setting;
        let choices: Vec<&str> = self.choices.iter().map(String::as_str).chain(is_setting.then_some("")).collect();
        let text = match self.kind {
            _ if !self.choices.is_empty() => json!({"type": "string", "enum": choices}),
            Kind::Input if self.required => json!({"type": "string", "pattern": r"^[^\x00-\x1f\x7f-\x9f]+$"}),
            Kind::Setting | Kind::Input => json!({"type": "string", "pattern": r"^[^\x00-\x1f\x7f-\x9f]*$"}),
            _ => json!({"type": "string", "pattern": r"^[!-,.-~][^\x00-\x1f\x7f-\x9f]*$"}),
        };
        let number = json!({"type": "integer", "minimum": 0, "maximum": u32::MAX});
        let mut schema = match self.kind {
            Kind::Flag => json!({"type": "boolean"}),
            Kind::Item => number,
            _ if self.is_boolean() => json!({"anyOf": [{"type": "boolean"}, text]}),
            _ if self.is_number => json!({"anyOf": [number, text]}),
            _ => text,
        };
        schema["description"] = json!(self.help);
        schema
    }

    /// Converts a value of an API request to the text that a form would send.
    pub(super) fn parse_json(&self, value: Value) -> Result<String, String> {
        let is_any_text = matches!(self.kind, Kind::Setting | Kind::Input);
        // In JSON Schema, 5.0 is an integer too.
        let whole = value.as_f64().filter(|it| it.fract() == 0.0 && (0.0..=u32::MAX.into()).contains(it));
        if let Some(number) = whole.filter(|_| self.is_number) {
            return Ok(number.abs().to_string());
        }
        let expected = match value {
            Value::Bool(is_set) if self.kind == Kind::Flag => return Ok(if is_set { "on" } else { "" }.to_owned()),
            _ if self.kind == Kind::Flag => "true or false".to_owned(),
            Value::Bool(value) if self.is_boolean() => return Ok(value.to_string()),
            _ if self.kind == Kind::Item => "a whole number".to_owned(),
            Value::String(text) if self.choices.contains(&text) || is_any_text && text.is_empty() => return Ok(text),
            _ if !self.choices.is_empty() => format!("one of {:?}", self.choices),
            Value::String(text)
                if (is_any_text || text.starts_with(|c: char| c.is_ascii_graphic()))
                    && !text.contains(char::is_control) =>
            {
                return Ok(text);
            }
            _ if self.is_number => "a whole number".to_owned(),
            _ => "a string of one line that begins with a visible ASCII character".to_owned(),
        };
        Err(format!("{}: must be {expected}", self.name))
    }
}

#[test]
fn a_whole_number_is_accepted_in_each_of_its_spellings() {
    let field = Field { is_number: true, ..Field::new("item", Kind::Item, "") };
    let parse = |text: &str| field.parse_json(serde_json::from_str(text).unwrap()).ok();
    for (text, number) in [("5", "5"), ("5.0", "5"), ("5e3", "5000"), ("-0.0", "0"), ("4294967295", "4294967295")] {
        assert_eq!(parse(text).as_deref(), Some(number));
    }
    for text in ["5.5", "-1", "4294967296"] {
        assert_eq!(parse(text), None, "{text}");
    }
}
