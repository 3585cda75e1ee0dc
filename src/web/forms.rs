//! The form of a button, and the command line that it stands for once it is filled in.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use clap::Command;
use serde_json::{Value, json};

use super::buttons::{self, Button};
use super::field::{Field, Kind};
use crate::plan::template::{Templates, Variables};

pub(super) type Values = BTreeMap<String, String>;

/// Options that never become form fields. The server sets them, or asks for them in the preview. A preflight check can
/// only be skipped on the command line.
const NO_FIELDS: [&str; 5] = ["answers", "format", "dry-run", "confirm", "ignore"];

/// The words in a remedy that stand for a value of the user's choice.
const PLACEHOLDERS: [&str; 4] = ["VM", "SIZE", "LABEL", "DEVICE"];

/// The flag of a settings form that removes the whole section or item.
pub(super) const DELETE: &str = "delete";

#[derive(Debug)]
pub(super) struct Form {
    pub(super) button: Button,
    /// The command's help, in one line.
    pub(super) about: String,
    /// In the order of the command line. The last field is the confirmation.
    pub(super) fields: Vec<Field>,
}

/// A command that is ready to run.
#[derive(Debug, Default)]
pub(super) struct Invocation {
    /// The words after `hapair`.
    pub(super) words: Vec<String>,
    pub(super) stdin: String,
}

impl Form {
    /// The forms of all buttons.
    pub(super) fn all(cli: &Command) -> Result<Vec<Self>> {
        buttons::all()?.into_iter().map(|button| Self::of(button, cli)).collect()
    }

    fn of(button: Button, cli: &Command) -> Result<Self> {
        let (path, fixed): (Vec<&str>, Vec<&str>) = button.command.split(' ').partition(|word| !word.starts_with('-'));
        let command = path.iter().try_fold(cli, |command, word| command.find_subcommand(word));
        let command = command.with_context(|| format!("there is no command {}", button.command))?;
        let mut fields: Vec<Field> = Vec::new();
        if let Some(section) = &button.section {
            let item =
                Field::new("item", Kind::Item, "The number of the item, from 0; the next free number adds an item");
            fields.extend(section.ends_with("[]").then_some(Field { required: true, is_number: true, ..item }));
            fields.extend(Field::of_section(section));
            fields.push(Field::new(DELETE, Kind::Flag, "Remove these settings"));
        } else {
            let options = command.get_arguments().filter(|arg| !arg.is_positional() && !arg.is_hide_set());
            fields.extend(command.get_positionals().chain(options).map(Field::of_argument));
        }
        for (field, name) in fields.iter_mut().zip(button.given.split_whitespace()) {
            *field =
                Field { required: true, is_number: field.is_number, ..Field::new(name, Kind::Argument, &field.help) };
        }
        let fixed = fixed.iter().map(|word| word.trim_start_matches('-'));
        let left_out: Vec<&str> = button.left_out.split(' ').chain(NO_FIELDS).chain(fixed).collect();
        fields.retain(|field| !left_out.contains(&field.name.as_str()));
        let input = |name: &String| Field { required: true, is_secret: true, ..Field::new(name, Kind::Input, "") };
        fields.extend(button.input.iter().map(input));
        fields.push(Field::new("confirm", Kind::Option, "The answer to the `question` of the preview"));
        let about = format!("hapair {}: {}", button.command, command.get_about().unwrap_or_default());
        Ok(Self { button, about, fields })
    }

    pub(super) fn id(&self) -> &str {
        &self.button.id
    }

    /// The form's title, such as `Move: web`.
    pub(super) fn title(&self, values: &Values) -> String {
        let title = self.button.title.as_ref().unwrap_or(&self.button.verb);
        values.get("name").map_or_else(|| title.clone(), |name| format!("{title}: {name}"))
    }

    fn field(&self, name: &str) -> Result<&Field, String> {
        self.fields
            .iter()
            .find(|field| field.name == name)
            .ok_or_else(|| format!("{} has no field {name:?}", self.id()))
    }

    /// What will happen, what pauses, and what is lost.
    pub(super) fn summary(&self, templates: &Templates, values: &Values) -> Result<Value> {
        let variable = |field: &Field| {
            // `as` is a keyword of the template language.
            let name = if field.name == "as" { "new_name".to_owned() } else { field.name.replace('-', "_") };
            (name, values.get(&field.name).map_or("", |value| value.trim()))
        };
        let variables = Variables::new(&self.fields.iter().map(variable).collect())?;
        let text = |text: Option<&String>| {
            anyhow::Ok(templates.text(text.map_or("Nothing.", String::as_str), &variables)?.trim().to_owned())
        };
        let Button { happens, pauses, lost, .. } = &self.button;
        Ok(json!({"happens": text(Some(happens))?, "pauses": text(pauses.as_ref())?, "lost": text(lost.as_ref())?}))
    }

    /// The JSON Schema of what [`Self::values_from_json`] accepts.
    pub(super) fn schema(&self) -> Value {
        let properties: Value = self.fields.iter().map(|field| (field.name.clone(), field.schema())).collect();
        let required: Value =
            self.fields.iter().filter(|field| field.required).map(|field| field.name.clone()).collect();
        json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false})
    }

    /// Converts the JSON values of an API request to the strings that a form would send. An unknown field is left to
    /// [`Self::invocation`], so that the user's role is checked first.
    pub(super) fn values_from_json(&self, given: &Values) -> Result<Values, String> {
        let one = |(name, text): (&String, &String)| {
            let parse = |field: &Field| field.parse_json(serde_json::from_str(text).unwrap_or_default());
            Ok((name.clone(), self.field(name).map_or_else(|_| Ok(text.clone()), parse)?))
        };
        given.iter().map(one).collect()
    }

    /// The command for these values. The command itself validates the values.
    pub(super) fn invocation(&self, values: &Values) -> Result<Invocation, String> {
        values.keys().try_for_each(|name| self.field(name).map(drop))?;
        let (mut words, mut stdin): (Vec<String>, _) =
            (self.button.command.split(' ').map(str::to_owned).collect(), String::new());
        let item = values
            .get("item")
            .map(|text| text.parse::<u32>().map_err(|_| "item: must be a whole number"))
            .transpose()?;
        let path = |key: &str| key.replace("[]", &format!("[{}]", item.unwrap_or_default()));
        for field @ Field { name, kind, .. } in &self.fields {
            let typed = values.get(name).map_or("", String::as_str);
            let value = if field.is_secret { typed } else { typed.trim() };
            let parts: Vec<&str> = if field.is_list { value.split_whitespace().collect() } else { vec![value] };
            // A value with a leading hyphen would be parsed as an option.
            let is_option = !matches!(kind, Kind::Setting | Kind::Input) && parts.iter().any(|it| it.starts_with('-'));
            if is_option || value.contains(char::is_control) {
                return Err(format!("{name}: a value can't begin with a hyphen, or contain control characters"));
            }
            match (kind, &self.button.section) {
                _ if value.is_empty() && field.required => return Err(format!("{name}: a value is required")),
                (Kind::Setting, _) if !values.contains_key(name) => {}
                (Kind::Setting, _) if field.is_secret => stdin.push_str(&format!("{}={value}\n", path(&field.key))),
                (Kind::Setting, _) => words.push(format!("{}={value}", path(&field.key))),
                _ if value.is_empty() => {}
                (Kind::Item, _) => {}
                (Kind::Input, _) => stdin.push_str(value),
                (Kind::Argument, _) => words.extend(parts.iter().map(|&part| part.to_owned())),
                (Kind::Option, _) => {
                    words.extend(parts.iter().flat_map(|&part| [format!("--{name}"), part.to_owned()]));
                }
                (Kind::Joined, _) => words.push(format!("--{name}={value}")),
                (Kind::Flag, Some(section)) => words.push(format!("{}=", path(section))),
                (Kind::Flag, None) => words.push(format!("--{name}")),
            }
        }
        if self.button.section.is_some() && !stdin.is_empty() {
            words.push("--stdin".to_owned());
        }
        Ok(Invocation { words, stdin })
    }

    /// Whether this is a form of settings, and its command sets none.
    pub(super) fn changes_nothing(&self, Invocation { words, stdin }: &Invocation) -> bool {
        self.button.section.is_some() && stdin.is_empty() && !words.iter().any(|word| word.contains('='))
    }

    /// The inverse of [`Self::invocation`]: the form values that produce the command line `line`, which must not contain
    /// the options that locate the pair. A placeholder gives no value, so that the form asks for it.
    pub(super) fn values(&self, line: &str) -> Option<Values> {
        let mut words: Vec<&str> = line.strip_prefix("hapair ")?.split(' ').collect();
        for (index, word) in self.button.command.split(' ').enumerate().collect::<Vec<_>>().into_iter().rev() {
            let place = if word.starts_with('-') { words.iter().position(|it| *it == word)? } else { index };
            (words.get(place) == Some(&word)).then(|| words.remove(place))?;
        }
        let (mut values, mut words) = (Values::new(), words.into_iter());
        let mut arguments = self.fields.iter().filter(|field| field.kind == Kind::Argument).peekable();
        while let Some(word) = words.next() {
            let (field, value) = match word.strip_prefix("--") {
                None => (arguments.next_if(|field| !field.is_list).or_else(|| arguments.peek().copied())?, word),
                Some(option) => match self.field(option).ok()? {
                    field if field.kind == Kind::Flag => (field, "on"),
                    field => (field, words.next()?),
                },
            };
            let joined = values.get(&field.name).map_or_else(|| value.to_owned(), |all| format!("{all} {value}"));
            values.insert(field.name.clone(), joined);
        }
        let is_complete = self.button.given.split_whitespace().all(|name| values.contains_key(name));
        values.retain(|_, value| !PLACEHOLDERS.contains(&value.as_str()));
        is_complete.then_some(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn forms() -> Vec<Form> {
        Form::all(&crate::cli::command()).expect("valid")
    }

    fn values(pairs: &[(&str, &str)]) -> Values {
        pairs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    fn arguments(id: &str, pairs: &[(&str, &str)]) -> Result<String, String> {
        let form = forms().into_iter().find(|form| form.id() == id).expect(id);
        form.invocation(&values(pairs)).map(|it| it.words.join(" ") + &it.stdin.replace('\n', " <"))
    }

    #[test]
    fn every_button_is_a_valid_command_with_a_summary() {
        let templates = Templates::load(None).expect("valid");
        for form in forms() {
            let id = form.id();
            let example = |field: &Field| match field.name.as_str() {
                "size" => "1G".to_owned(),
                "name" => "a".to_owned(),
                _ => field.choices.first().cloned().unwrap_or("1".to_owned()),
            };
            let needed =
                form.fields.iter().filter(|field| field.required || ["vm", DELETE].contains(&field.name.as_str()));
            let values = needed.map(|field| (field.name.clone(), example(field))).collect();
            let words = form.invocation(&values).expect(id).words;
            crate::cli::command().try_get_matches_from([&["hapair".to_owned()], &words[..]].concat()).expect(id);
            assert!(form.summary(&templates, &values).expect(id)["happens"] != "");
            for name in form.button.usual.split_whitespace().chain(form.button.labels.keys().map(String::as_str)) {
                form.field(name).expect(id);
            }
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
        assert!(arguments("backup-run", &[("vms", "web --steps-dir=/tmp")]).is_err());
    }

    #[test]
    fn settings_become_keys_and_their_secrets_go_to_standard_input() {
        let form = forms().into_iter().find(|form| form.id() == "settings-backup").expect("a form");
        let run = form.invocation(&values(&[("password", "-a b "), ("keep-last", "5"), ("at", "")])).expect("valid");
        assert_eq!(run.words.join(" "), "config set backup.at= backup.keep.last=5 --stdin");
        assert_eq!(run.stdin, "backup.password=-a b \n");
        assert_eq!(arguments("settings-ups", &[("item", "1"), (DELETE, "on")]).as_deref(), Ok("config set ups[1]="));
        for bad in [[("item", "0].x"), ("port", "a")], [("item", "0"), ("password", "a\ncluster=b")]] {
            assert!(arguments("settings-ups", &bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_remedy_gets_a_button_only_if_that_runs_the_same_command() {
        let forms = forms();
        let find = |line: &str| forms.iter().find_map(|form| Some((form, form.values(&format!("hapair {line}"))?)));
        for line in [
            "install",
            "step web",
            "config rotate-keys",
            "node replace-disk node2 --pool slow",
            "backup restore web --id 0f --copy --as db",
            "backup run a b",
            "vm disk move web 2 slow",
            "recover retry web",
            "recover split-brain web --keep node1",
            "update --release debian-13",
        ] {
            let (form, values) = find(line).expect(line);
            assert_eq!(form.invocation(&values).expect(line).words.join(" "), line);
        }
        for (line, id) in
            [("vm snapshot VM LABEL --remove", "vm-snapshot-remove"), ("vm change VM --memory SIZE", "vm-change")]
        {
            assert!(find(line).is_some_and(|(form, values)| form.id() == id && values.is_empty()), "{line}");
        }
        assert!(["vm console web", "vm start", "installer"].iter().all(|line| find(line).is_none()));
    }
}
