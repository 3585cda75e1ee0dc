//! The page of one VM.

use serde_json::{Value, json};

use super::Draft;
use crate::command::vm::label;
use crate::web::call::Reply;
use crate::web::details::Detail;
use crate::web::graphs::Subject;
use crate::web::machines::{items, named};
use crate::web::{assets, dialog, operations};

/// The fields of `vm-change` that are hardware, each with the words that begin its pending change.
const HARDWARE: [(&str, &str); 7] = [
    ("memory", "memory"),
    ("vcpus", "processors"),
    ("firmware", "firmware"),
    ("os", "os"),
    ("tpm", "TPM"),
    ("disk-bus", "disk bus"),
    ("nic-model", "NIC model"),
];
const OPTIONS: &str = "prefer after priority shutdown-timeout check check-timeout on-hang backup snapshots keep-snapshots disk-rate disk-iops";
const LATEST_BACKUPS: usize = 5;

impl Draft<'_> {
    pub(super) fn vm(&mut self, name: &str) -> Reply<&'static str> {
        self.values["vm"] = named(&self.values["pair"]["vms"], name).clone();
        self.values["operates"] = json!(self.visit.person.operates(name));
        self.values["missing"] = assets::missing();
        if !self.values["vm"].is_null() {
            let mut listed = named(&self.detail(&Detail::Listing)["vms"], name).clone();
            if let Some(snapshots) = listed.get_mut("snapshots").and_then(Value::as_array_mut) {
                snapshots.sort_by_key(|it| std::cmp::Reverse(it["taken"].as_str().map(str::to_owned)));
            }
            (self.values["listed"], self.values["label"]) = (listed, json!(label()));
            self.values["hardware"] = named(&self.latest.resources["vms"], name)["hardware"].clone();
            self.values["has_pools"] = json!(!self.latest.setup.answers.pools.is_empty());
            self.add_graphs(Subject::Vm(name.to_owned()));
            self.add_backups(|backup| backup["vm"] == name && backup["vm_exists"] == true, false, 0, LATEST_BACKUPS);
            self.add_settings_of_vm(name)?;
        }
        Ok(self.with("name", json!(name), "vm.html"))
    }

    fn add_settings_of_vm(&mut self, name: &str) -> Reply<()> {
        let form = operations::find(self.visit.app, "vm-change")?;
        let current = dialog::current_values(&self.latest.setup, form, &[("name".to_owned(), name.to_owned())].into())?;
        let pending = self.values["vm"]["pending"].clone();
        let row = |(name, change): (&str, &str)| {
            let field = dialog::labelled(form, form.fields.iter().find(|field| field.name == name)?);
            let now = items(&pending)
                .find_map(|it| it.as_str()?.strip_prefix(change)?.strip_prefix(": ")?.split(", then").next());
            Some(json!({"name": name, "label": field.label, "value": current.get(name)?, "running": now}))
        };
        self.values["hardware_rows"] = HARDWARE.into_iter().filter_map(row).collect();
        self.values["option_rows"] = OPTIONS.split(' ').filter_map(|name| row((name, name))).collect();
        Ok(())
    }
}
