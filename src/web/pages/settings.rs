//! The page Settings.

use serde_json::{Value, json};

use super::Draft;
use crate::answers::settings::{ReferencedContent, Setting, Settings};
use crate::web::call::Reply;
use crate::web::details::Detail;
use crate::web::dialog;
use crate::web::forms::Form;
use crate::web::machines::items;

const LATEST_REVISIONS: usize = 30;

impl Draft<'_> {
    pub(super) fn settings(&mut self) -> Reply<&'static str> {
        let settings = Settings::of(self.latest.setup.text()?, &ReferencedContent::new());
        self.values["sections"] = self.visit.app.forms.iter().filter_map(|form| section(form, &settings)).collect();
        self.values["witness"] =
            json!(settings.get("witness.address").or(settings.get("witness.ssh")).map(Setting::shown));
        let own_key = crate::node::login::public_keys().first().and_then(|file| std::fs::read_to_string(file).ok());
        self.values["public_key"] = json!(own_key);
        let all = self.detail(&Detail::Revisions);
        let latest: Vec<_> = items(&all["all"]).take(LATEST_REVISIONS).collect();
        Ok(self.with("revisions", json!({"error": all["error"], "latest": latest}), "settings.html"))
    }
}

/// The labels and values of the keys that are set in the section of a form. A section that is no list has at most one item.
fn section(form: &Form, settings: &Settings) -> Option<Value> {
    let is_list = form.button.section.as_ref()?.ends_with("[]");
    let rows = |item: usize| {
        let row = |field| {
            let field = dialog::labelled(form, field);
            let setting = settings.iter().find(|it| it.path == field.key.replace("[]", &format!("[{item}]")))?;
            Some([field.label, setting.shown()])
        };
        Some(form.fields.iter().filter_map(row).collect::<Vec<_>>()).filter(|rows| !rows.is_empty())
    };
    let all: Vec<_> = (0..if is_list { usize::MAX } else { 1 }).map_while(rows).collect();
    Some(json!({"id": form.id(), "title": form.button.title, "is_list": is_list, "items": all}))
}
