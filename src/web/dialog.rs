//! Fills a form's fields for the page: with the pair's current values, and with lists to choose from.

use serde_json::{Value, json};

use super::app::RequestContext;
use super::call::{Refusal, Reply};
use super::details::Detail;
use super::field::{Field, Kind};
use super::forms::{DELETE, Form, Values};
use crate::answers::fields::{self, Requirement};
use crate::answers::settings::{ReferencedContent, Settings};
use crate::answers::{Answers, written};
use crate::command::vm::network;
use crate::run::setup::Setup;

/// A button sends this value to limit the form to some fields, whose names are separated by spaces.
pub(super) const ONLY: &str = "_only";

/// The options of `vm add` for which the page has the single field `source`.
const SOURCES: [&str; 4] = ["iso", "from", "image", "config"];

/// The values that the fields of a settings form or of `vm-change` have now. Secrets are masked.
pub(super) fn current_values(setup: &Setup, form: &Form, values: &Values) -> Reply<Values> {
    if form.button.section.is_some() {
        let settings = Settings::of(setup.text()?, &ReferencedContent::new());
        let item = format!("[{}]", values.get("item").map_or("", String::as_str));
        let value = |field: &Field| {
            let found = settings.iter().find(|setting| setting.path == field.key.replace("[]", &item));
            (field.name.clone(), found.map(crate::answers::settings::Setting::shown).unwrap_or_default())
        };
        return Ok(form.fields.iter().filter(|field| field.kind == Kind::Setting).map(value).collect());
    }
    let vm = values.get("name").filter(|_| form.id() == "vm-change").and_then(|name| setup.answers.vm(name));
    let Some(vm) = vm else { return Ok(Values::new()) };
    let keys = written::vm_keys(vm, &setup.answers.nodes)?;
    let value = |field: &Field| {
        let key = field.name.replace('-', "_");
        let own: Vec<&str> =
            keys.iter().filter(|(path, _)| path.split('[').next() == Some(&key)).map(|(_, it)| it.as_str()).collect();
        let value = match fields::find(&format!("vms[].{key}")).map(|row| row.need) {
            Some(Requirement::Default(default)) if own.is_empty() => default.to_owned(),
            _ => own.join(","),
        };
        (field.name.clone(), value)
    };
    // The checksum, and not the path, tells whether a CD is new.
    Ok(form.fields.iter().filter(|field| field.kind != Kind::Argument && field.name != "cd").map(value).collect())
}

/// The field with the label and the help that the page shows.
pub(super) fn labelled(form: &Form, field: &Field) -> Field {
    let Some([label, help]) = form.button.labels.get(&field.name).cloned() else { return field.clone() };
    Field { label, help, ..field.clone() }
}

/// What the user has entered, for the preview. Settings are left out, because their command lists its changes itself.
pub(super) fn entered(form: &Form, values: &Values) -> Vec<String> {
    let describe = |field: &Field| {
        let value = values.get(&field.name).filter(|value| !value.is_empty())?;
        Some(format!("{}: {value}", labelled(form, field).label))
    };
    form.fields.iter().filter(|field| matches!(field.kind, Kind::Option | Kind::Joined)).filter_map(describe).collect()
}

/// The variables of `form.html`; `None` if the button has supplied everything.
pub(super) fn variables(visit: &RequestContext<'_>, form: &Form, values: &Values) -> Reply<Option<Value>> {
    let setup = visit.app.poller.latest().setup;
    let (current, only) = (current_values(&setup, form, values)?, values.get(ONLY));
    let has = |names: &str, field: &Field| names.split(' ').any(|name| name == field.name);
    let is_new_vm = form.id() == "vm-add" && only.is_none();
    let is_shown = |field: &&Field| match only {
        Some(names) => has(names, field),
        None if has(&form.button.given, field) => !values.contains_key(&field.name),
        None if is_new_vm && SOURCES.contains(&field.name.as_str()) => false,
        None => !["confirm", "item", DELETE].contains(&field.name.as_str()),
    };
    let mut shown: Vec<&Field> = form.fields.iter().filter(is_shown).collect();
    if shown.is_empty() {
        return Ok(None);
    }
    shown.sort_by_key(|field| form.button.usual.split(' ').position(|name| name == field.name));
    let lists = Lists { visit, answers: &setup.answers, form, values };
    let (mut usual, mut more) = (Vec::new(), Vec::new());
    for field in &shown {
        let mut view = json!(labelled(form, field));
        let now = current.get(&field.name);
        (view["current"], view["value"]) =
            (json!(now), json!(values.get(&field.name).or(now).map_or("", String::as_str)));
        // `vm change` can't unset a key.
        view["required"] = json!(field.required || field.kind != Kind::Setting && now.is_some_and(|it| !it.is_empty()));
        lists.add_to(&mut view, field);
        let is_usual =
            only.is_some() || form.button.usual.is_empty() || field.required || has(&form.button.usual, field);
        if is_usual { &mut usual } else { &mut more }.push(view);
    }
    if is_new_vm {
        usual.splice(1..1, lists.source_fields());
    }
    let is_hidden = |name: &str| name != ONLY && name != "source" && !shown.iter().any(|field| field.name == name);
    let hidden: Vec<_> = values.iter().filter(|(name, _)| is_hidden(name)).collect();
    Ok(Some(json!({"id": form.id(), "title": form.title(values), "hidden": hidden, "fields": usual, "more": more})))
}

/// Replaces the page's own fields of a new VM by options of `vm add`.
pub(super) fn resolve_source(values: &mut Values) -> Reply<()> {
    let Some(source) = values.remove("source") else { return Ok(()) };
    let typed = values.remove("url").unwrap_or_default();
    let place = match (source.as_str(), typed.trim()) {
        ("", "") => return Err(Refusal::invalid("source: choose a file from the list, or enter a URL")),
        ("", place) | (place, "") => place,
        _ => return Err(Refusal::invalid("url: you have also chosen a source from the list; use only one of them")),
    };
    let option = match place {
        "blank" | "demo" => "image",
        _ if is_iso(place) => "iso",
        _ => "from",
    };
    values.insert(option.to_owned(), place.to_owned());
    let is_empty = |name: &str| values.get(name).is_none_or(|value| value.trim().is_empty());
    // `vm add` assumes a tiny guest unless it knows that a system is installed.
    let mut defaults =
        Vec::from_iter((place != "demo" && is_empty("os") && is_empty("memory")).then_some(("memory", "2G")));
    defaults.extend((place == "blank" && is_empty("disk")).then_some(("disk", "20G")));
    values.extend(defaults.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())));
    Ok(())
}

pub(super) fn is_iso(place: &str) -> bool {
    place
        .split(['?', '#'])
        .next()
        .and_then(|path| path.rsplit_once('.'))
        .is_some_and(|(_, end)| end.eq_ignore_ascii_case("iso"))
}

/// What the pair offers for the fields of a form.
struct Lists<'a> {
    visit: &'a RequestContext<'a>,
    answers: &'a Answers,
    form: &'a Form,
    values: &'a Values,
}

/// The value of a list's entry, and its text.
type Entry = [String; 2];

fn entries<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<Entry> {
    names.into_iter().map(|name| [name, name].map(str::to_owned)).collect()
}

impl Lists<'_> {
    /// One of the lists in [`Detail::Inventory`].
    fn inventory(&self, list: &str) -> Vec<Value> {
        self.visit.app.poller.current_detail(&Detail::Inventory)[list].as_array().cloned().unwrap_or_default()
    }

    fn uploads(&self) -> impl Iterator<Item = Entry> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let entry =
            move |file: Value| [text(&file["path"]), format!("{} (on {})", text(&file["name"]), text(&file["node"]))];
        self.inventory("uploads").into_iter().map(entry)
    }

    /// The entries for a field; `None` if the user types the value.
    fn of(&self, field: &Field) -> Option<Vec<Entry>> {
        let (id, answers) = (self.form.id(), self.answers);
        let vms = || entries(answers.vms.iter().map(|vm| vm.name.as_str()));
        Some(match field.name.as_str() {
            "os" if id == "vm-add" => {
                vec![["", "Linux or other"].map(str::to_owned), ["windows", "Windows"].map(str::to_owned)]
            }
            _ if !field.choices.is_empty() => entries(field.choices.iter().map(String::as_str)),
            "name" if id.starts_with("vm-") && id != "vm-add" => vms(),
            "vm" if id.starts_with("recover-") => vms(),
            "node" | "prefer" | "keep" | "feeds" | "cable" => entries(answers.names()),
            "pool" => answers.all_pools().into_iter().map(|pool| [pool.name.clone(), pool.name]).collect(),
            "bridge" if field.kind != Kind::Setting && id != "vm-import" => {
                let found = self.inventory("bridges");
                let all = network::bridges(answers).into_iter().chain(found.iter().filter_map(Value::as_str));
                entries(crate::plan::unique(all.chain((!field.required).then_some("none"))))
            }
            "snapshot" => {
                let listing = self.visit.app.poller.current_detail(&Detail::Listing);
                let vm = listing["vms"].as_array()?.iter().find(|vm| vm["name"] == json!(self.values.get("name")))?;
                entries(vm["snapshots"].as_array()?.iter().filter_map(|snapshot| snapshot["name"].as_str()))
            }
            // Under `hapair web`, the file is usually on the user's own machine.
            "cd" if self.visit.person.name.is_some() => self.uploads().filter(|[path, _]| is_iso(path)).collect(),
            _ => return None,
        })
    }

    fn add_to(&self, view: &mut Value, field: &Field) {
        if field.name.ends_with("interface") {
            view["suggestions"] = json!(self.inventory("interfaces"));
        }
        let Some(mut all) = self.of(field) else { return };
        let value = view["value"].as_str().unwrap_or_default();
        let takes_first = self.form.id() == "vm-add" && ["os", "bridge"].contains(&field.name.as_str());
        if !value.is_empty() && !all.iter().any(|[known, _]| known == value) {
            all.extend(entries([value]));
        }
        if !takes_first && (value.is_empty() || field.kind == Kind::Setting) {
            let default =
                if field.name == "pool" && !field.required { crate::answers::MAIN_POOL } else { &field.default };
            all.insert(
                0,
                [String::new(), if default.is_empty() { String::new() } else { format!("default ({default})") }],
            );
        }
        view["options"] = json!(all);
    }

    fn source_fields(&self) -> [Value; 2] {
        let mut source =
            json!(Field::new("source", Kind::Option, "An installer's ISO or a disk image. Upload files under Storage"));
        let fixed = [["blank", "An empty disk"], ["demo", "A small demo guest"]].map(|entry| entry.map(str::to_owned));
        let first = ["", "The URL in the next field"].map(str::to_owned);
        source["options"] = json!([first].into_iter().chain(self.uploads()).chain(fixed).collect::<Vec<_>>());
        (source["value"], source["stands_for"]) =
            (json!(self.values.get("source").map_or("", String::as_str)), json!(SOURCES.join(" ")));
        let mut url = json!(Field::new("url", Kind::Option, "Of an ISO or an image; NODE:/path works too"));
        (url["label"], url["value"]) = (json!("URL"), json!(""));
        [source, url]
    }
}

#[test]
fn a_source_becomes_the_option_for_its_kind() {
    let resolved = |source: &str, url: &str| {
        let mut values =
            [("source", source), ("url", url)].map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        resolve_source(&mut values).map_or_else(|Refusal(_, why)| why, |()| format!("{values:?}"))
    };
    assert_eq!(resolved("node1:/a.ISO", ""), r#"{"iso": "node1:/a.ISO", "memory": "2G"}"#);
    assert_eq!(resolved("", " https://h/a.iso?v=1.2"), r#"{"iso": "https://h/a.iso?v=1.2", "memory": "2G"}"#);
    assert_eq!(resolved("", "https://h.iso/a"), r#"{"from": "https://h.iso/a", "memory": "2G"}"#);
    assert_eq!(resolved("demo", ""), r#"{"image": "demo"}"#);
    assert!(resolved("", "").starts_with("source: ") && resolved("blank", "x").starts_with("url: "));
}
