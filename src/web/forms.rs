//! The form of a button, and the command line that it stands for once it is filled in.

use std::collections::BTreeMap;

use clap::{Arg, Command};
use serde::Serialize;
use serde_json::{Value, json};

use super::buttons::{BUTTONS, Button};

pub(super) type Values = BTreeMap<String, String>;

const CONFIRM: (&str, Kind, bool) = ("confirm", Kind::Option, false);

/// Options that never become form fields. The server sets them, or asks for them in the preview. A preflight check can
/// only be skipped on the command line.
const NO_FIELDS: [&str; 5] = ["answers", "format", "dry-run", "confirm", "ignore"];

#[derive(Debug, Serialize)]
pub(super) struct Form {
    pub(super) id: &'static str,
    verb: &'static str,
    /// The command's help, in one line.
    pub(super) about: String,
    #[serde(skip)]
    command: Vec<&'static str>,
    #[serde(skip)]
    given: &'static [&'static str],
    /// What the user fills in.
    pub(super) fields: Vec<Field>,
}

#[derive(Debug, Serialize)]
pub(super) struct Field {
    name: String,
    label: String,
    help: String,
    choices: Vec<String>,
    kind: Kind,
    required: bool,
    is_usual: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    /// Passed by position.
    Argument,
    /// `--name VALUE`; omitted if the value is empty.
    Option,
    /// `--name=VALUE`; omitted if the value is empty.
    Joined,
    /// `--name`.
    Flag,
}

impl Field {
    fn of(arg: &Arg, usual: &str) -> Self {
        let name = arg.get_long().unwrap_or(arg.get_id().as_str()).to_owned();
        let kind = match arg {
            _ if arg.is_positional() => Kind::Argument,
            _ if !arg.get_action().takes_values() => Kind::Flag,
            _ if arg.is_require_equals_set() => Kind::Joined,
            _ => Kind::Option,
        };
        let word = |word: &str| match word {
            "cd" | "iso" | "mac" | "nic" | "os" | "tpm" | "dns" | "ssh" | "bmc" | "vm" | "sha256" => {
                word.to_uppercase()
            }
            "vcpus" => "processors".to_owned(),
            _ => word.to_owned(),
        };
        let mut label = name.split(['-', '_']).map(word).collect::<Vec<_>>().join(" ");
        label[..1].make_ascii_uppercase();
        Self {
            label,
            help: arg.get_help().map(ToString::to_string).unwrap_or_default().replace('`', ""),
            choices: arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect(),
            kind,
            required: arg.is_required_set(),
            is_usual: usual.is_empty() || usual.split(' ').any(|word| word == name),
            name,
        }
    }
}

impl Form {
    /// The forms of all buttons.
    pub(super) fn all(cli: &Command) -> Vec<Self> {
        BUTTONS.iter().filter_map(|button| Self::of(button, cli)).collect()
    }

    fn of(button: &Button, cli: &Command) -> Option<Self> {
        let words: Vec<&str> = button.command.split(' ').collect();
        let mut path = words.iter().filter(|word| !word.starts_with('-'));
        let command = path.try_fold(cli, |command, word| command.find_subcommand(word))?;
        let options = command.get_arguments().filter(|arg| !arg.is_positional() && !arg.is_hide_set());
        let mut fields: Vec<Field> = command
            .get_positionals()
            .skip(button.given.len())
            .chain(options)
            .map(|arg| Field::of(arg, button.usual))
            .collect();
        let fixed = words.iter().filter_map(|word| word.strip_prefix("--"));
        let left_out: Vec<&str> = button.left_out.split(' ').chain(NO_FIELDS).chain(fixed).collect();
        fields.retain(|field| !left_out.contains(&field.name.as_str()));
        fields.sort_by_key(|field| button.usual.split(' ').position(|name| name == field.name));
        let about = format!("hapair {}: {}", button.command, command.get_about()?);
        Some(Self { id: button.id, verb: button.verb, about, command: words, given: button.given, fields })
    }

    /// The form's title, such as `Move: web`.
    pub(super) fn title(&self, values: &Values) -> String {
        values.get("name").map_or_else(|| self.verb.to_owned(), |name| format!("{}: {name}", self.verb))
    }

    /// The values that came from the button.
    pub(super) fn given<'a>(&self, values: &'a Values) -> Vec<(&'a String, &'a String)> {
        values.iter().filter(|(name, _)| self.given.contains(&name.as_str())).collect()
    }

    /// The name and kind of each value, and whether it is required.
    fn parts(&self) -> impl Iterator<Item = (&str, Kind, bool)> {
        let given = self.given.iter().map(|name| (*name, Kind::Argument, true));
        given.chain(self.fields.iter().map(|field| (field.name.as_str(), field.kind, field.required)))
    }

    /// The JSON Schema of what [`Self::values_from_json`] accepts.
    pub(super) fn schema(&self) -> Value {
        let property = |(name, kind, _): (&str, Kind, bool)| {
            let field = self.fields.iter().find(|field| field.name == name);
            let mut schema = match field {
                _ if kind == Kind::Flag => json!({"type": "boolean"}),
                Some(field) if !field.choices.is_empty() => json!({"enum": field.choices}),
                _ => json!({"type": "string", "pattern": r"^[!-,.-~][^\x00-\x1f\x7f-\x9f]*$"}),
            };
            schema["description"] = json!(field.map_or(name, |field| &field.help));
            (name.to_owned(), schema)
        };
        let properties: Value = self.parts().chain([CONFIRM]).map(property).collect();
        let required: Value = self.parts().filter_map(|(name, _, is_required)| is_required.then_some(name)).collect();
        json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false})
    }

    /// Converts the JSON values of an API request to the strings that a form would send.
    pub(super) fn values_from_json(&self, given: &Values) -> Result<Values, String> {
        let one = |(name, text): (&String, &String)| {
            let field = self.fields.iter().find(|field| field.name == *name);
            let (is_flag, choices) = field.map_or((false, &[][..]), |field| (field.kind == Kind::Flag, &field.choices));
            let value = match serde_json::from_str(text).unwrap_or_default() {
                Value::Bool(is_set) if is_flag => if is_set { "on" } else { "" }.to_owned(),
                _ if is_flag => return Err(format!("{name} is true or false")),
                Value::String(text) if choices.contains(&text) => text,
                _ if !choices.is_empty() => return Err(format!("{name} is one of {choices:?}")),
                Value::String(text)
                    if text.starts_with(|c: char| c.is_ascii_graphic()) && !text.contains(char::is_control) =>
                {
                    text
                }
                _ => {
                    return Err(format!(
                        "{name} is a string of one line, which begins with a visible character of ASCII"
                    ));
                }
            };
            Ok((name.clone(), value))
        };
        given.iter().map(one).collect()
    }

    /// The command line arguments after `hapair`. The command itself validates the values.
    pub(super) fn arguments(&self, values: &Values) -> Result<Vec<String>, String> {
        let all: Vec<_> = self.parts().chain([CONFIRM]).collect();
        if let Some(name) = values.keys().find(|name| !all.iter().any(|(known, ..)| known == name)) {
            return Err(format!("{} has no field {name:?}", self.id));
        }
        let mut words: Vec<String> = self.command.iter().map(|word| (*word).to_owned()).collect();
        for (name, kind, is_required) in all {
            let value = values.get(name).map_or("", |value| value.trim());
            // A value with a leading hyphen would be parsed as an option.
            if value.starts_with('-') || value.contains(char::is_control) {
                return Err(format!("{name}: a value can't begin with a hyphen, or contain control characters"));
            }
            match kind {
                _ if value.is_empty() && is_required => return Err(format!("{name} is missing")),
                _ if value.is_empty() => {}
                Kind::Argument => words.push(value.to_owned()),
                Kind::Option => words.extend([format!("--{name}"), value.to_owned()]),
                Kind::Joined => words.push(format!("--{name}={value}")),
                Kind::Flag => words.push(format!("--{name}")),
            }
        }
        Ok(words)
    }

    /// The inverse of [`Self::arguments`]: the form values that produce the command line `line`, which must not contain
    /// the options that locate the pair.
    pub(super) fn values(&self, line: &str) -> Option<Values> {
        let mut words = line.strip_prefix("hapair ")?.strip_prefix(&self.command.join(" "))?.split(' ');
        words.next().filter(|rest| rest.is_empty())?;
        let (mut values, mut arguments) = (Values::new(), self.parts().filter(|(_, kind, _)| *kind == Kind::Argument));
        while let Some(word) = words.next() {
            let (name, value) = match word.strip_prefix("--") {
                None => (arguments.next()?.0, word),
                Some(option) => match self.parts().find(|(name, ..)| *name == option)? {
                    (name, Kind::Flag, _) => (name, "on"),
                    (name, ..) => (name, words.next()?),
                },
            };
            values.insert(name.to_owned(), value.to_owned());
        }
        self.given.iter().all(|name| values.contains_key(*name)).then_some(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(id: &str, values: &[(&str, &str)]) -> Result<String, String> {
        let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let form = Form::all(&crate::cli::command()).into_iter().find(|form| form.id == id).expect(id);
        form.arguments(&values).map(|words| words.join(" "))
    }

    #[test]
    fn every_button_is_a_valid_command() {
        let forms = Form::all(&crate::cli::command());
        assert_eq!(forms.len(), BUTTONS.len());
        for (form, button) in forms.iter().zip(BUTTONS) {
            let required = form.parts().filter(|(name, _, is_required)| *is_required || *name == "vm");
            let values: Vec<_> = required.map(|(name, ..)| (name, if name == "size" { "1G" } else { "1" })).collect();
            let line = format!("hapair {}", arguments(form.id, &values).expect("complete"));
            crate::cli::command().try_get_matches_from(line.split(' ')).expect(&line);
            let shown = form.fields.iter().filter(|field| field.is_usual).map(|field| field.name.as_str());
            assert!(button.usual.is_empty() || shown.eq(button.usual.split(' ')), "{}", form.id);
        }
    }

    #[test]
    fn a_value_never_becomes_an_option() {
        assert_eq!(
            arguments("vm-grow", &[("name", "web"), ("size", " 4G"), ("disk", "")]).as_deref(),
            Ok("vm grow web 4G")
        );
        assert_eq!(
            arguments("vm-change", &[("name", "web"), ("tpm", "false")]).as_deref(),
            Ok("vm change web --tpm=false")
        );
        for bad in [("name", "--steps-dir=/tmp"), ("name", " -h"), ("name", "a\nb"), ("name", "")] {
            assert!(arguments("vm-stop", &[bad]).is_err(), "{bad:?}");
        }
        assert!(arguments("update", &[("ignore", "resync")]).is_err());
    }

    #[test]
    fn a_remedy_gets_a_button_only_if_that_runs_the_same_command() {
        let forms = Form::all(&crate::cli::command());
        let again = |line: &str| {
            let (form, values) = forms.iter().find_map(|form| Some((form, form.values(line)?)))?;
            Some(format!("hapair {}", form.arguments(&values).ok()?.join(" ")))
        };
        for line in
            ["install", "node replace-disk node2", "backup restore web --id 0f --copy --as db", "recover retry web"]
        {
            assert_eq!(again(&format!("hapair {line}")), Some(format!("hapair {line}")));
        }
        for line in ["hapair vm console web", "hapair backup run a b", "hapair vm start", "hapair installer", "reboot"]
        {
            assert_eq!(again(line), None);
        }
    }
}
