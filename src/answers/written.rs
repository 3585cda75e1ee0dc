//! Generates an answers file for answers that were not loaded from a file, such as the answers of a rehearsal.

use std::collections::HashMap;

use anyhow::{Context, Result, bail};
use serde::Serialize;
use serde_yaml::Value;

use super::{Answers, NodeAnswers, Vm, edit};

/// The text of an answers file for `answers`. Secrets are in clear text, so only the owner may have access to the file.
///
/// A hypervisor that an answers file can't select is not preserved.
pub fn text(answers: &Answers) -> Result<String> {
    let Answers {
        cluster,
        platform,
        nodes,
        system,
        storage,
        pools,
        encryption,
        link_encryption,
        hypervisor,
        packages,
        fix,
        fencing,
        witness,
        timing,
        cib,
        bonds,
        networks,
        vms,
        alerts,
        backup,
        ups,
        web,
        lab: _,
        assumes_new_pair: _,
    } = answers;
    let mut file = File::default();
    file.set("cluster", cluster)?;
    file.set("platform", platform)?;
    for (index, node) in nodes.iter().enumerate() {
        node.write(&mut file, &format!("nodes[{index}]"))?;
    }
    if let Some(system) = system {
        system.write(&mut file)?;
    }
    storage.write(&mut file)?;
    for (index, pool) in pools.iter().enumerate() {
        pool.write(&mut file, &format!("pools[{index}]"))?;
    }
    if let Some(encryption) = encryption {
        encryption.write(&mut file)?;
    }
    file.set("link_encryption", Some(link_encryption).filter(|it| !it.is_default()))?;
    hypervisor.write(&mut file)?;
    file.set("packages.mirror", packages.mirror.as_deref().unwrap_or("none"))?;
    file.set("fix", fix)?;
    if !answers.is_single() {
        fencing.write(&mut file, nodes)?;
    }
    if let Some(witness) = witness {
        witness.write(&mut file)?;
    }
    file.set("timing", Some(timing).filter(|timing| !timing.is_default()))?;
    file.set("cib", cib)?;
    for (index, bond) in bonds.iter().enumerate() {
        bond.write(&mut file, &format!("bonds[{index}]"))?;
    }
    file.set("networks", networks)?;
    for (index, vm) in vms.iter().enumerate() {
        vm.write(&mut file, &format!("vms[{index}]"), nodes)?;
    }
    if let Some(alerts) = alerts {
        alerts.write(&mut file)?;
    }
    if let Some(backup) = backup {
        backup.write(&mut file)?;
    }
    for (index, ups) in ups.iter().enumerate() {
        ups.write(&mut file, &format!("ups[{index}]"), nodes)?;
    }
    file.set("web", web)?;
    let entries: Vec<_> = file.0.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    Ok(lines(&entries).into_iter().map(|line| line + "\n").collect())
}

/// The YAML lines for paths and their values, with the keys in order of first appearance.
fn lines(entries: &[(&str, &str)]) -> Vec<String> {
    let (mut groups, mut places) = (Vec::<(&str, Vec<(&str, &str)>)>::new(), HashMap::new());
    for (path, value) in entries {
        let end = path.match_indices(['.', '[']).map(|(at, _)| at).find(|at| *at > 0).unwrap_or(path.len());
        let place = *places.entry(&path[..end]).or_insert(groups.len());
        groups.extend((place == groups.len()).then(|| (&path[..end], Vec::new())));
        groups[place].1.push((path[end..].trim_start_matches('.'), value));
    }
    let mut all = Vec::new();
    for (key, inside) in groups {
        let is_item = key.starts_with('[');
        let head = if is_item { "-".to_owned() } else { format!("{key}:") };
        if let Some(("", value)) = inside.last() {
            all.push(format!("{head} {}", edit::scalar(value)));
            continue;
        }
        let mut below = lines(&inside).into_iter();
        all.push(if is_item { format!("{head} {}", below.next().unwrap_or_default()) } else { head });
        all.extend(below.map(|line| format!("  {line}")));
    }
    all
}

/// The keys of a VM with their values, as `hapair vm add` would set them.
pub fn vm_keys(vm: &Vm, nodes: &[NodeAnswers; 2]) -> Result<Vec<(String, String)>> {
    let mut file = File::default();
    vm.write(&mut file, "", nodes)?;
    Ok(file.into_keys())
}

/// The keys and values of a struct whose fields are named like keys of the answers file.
pub fn keys(fields: impl Serialize) -> Result<Vec<(String, String)>> {
    let mut file = File::default();
    file.set("", fields)?;
    Ok(file.into_keys())
}

/// An answers file under construction, as paths and values.
#[derive(Default)]
pub(crate) struct File(Vec<(String, String)>);

impl File {
    /// Sets `path` to a value as serde represents it: a list item by item, a struct field by field, and `None` not at
    /// all. A [`Secret`](super::Secret) serializes as a mask, so pass its revealed text.
    pub(crate) fn set(&mut self, path: &str, value: impl Serialize) -> Result<()> {
        match serde_yaml::to_value(value)? {
            Value::Null => {}
            Value::Bool(value) => self.0.push((path.to_owned(), value.to_string())),
            Value::Number(value) => self.0.push((path.to_owned(), value.to_string())),
            Value::String(value) => self.0.push((path.to_owned(), value)),
            Value::Sequence(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.set(&format!("{path}[{index}]"), item)?;
                }
            }
            Value::Mapping(fields) => {
                for (key, value) in &fields {
                    self.set(&format!("{path}.{}", key.as_str().context("a key is not a word")?), value)?;
                }
            }
            Value::Tagged(value) => bail!("`{path}` is {}, not a single word", value.tag),
        }
        Ok(())
    }

    fn into_keys(self) -> Vec<(String, String)> {
        self.0.into_iter().map(|(path, value)| (path.trim_start_matches('.').to_owned(), value)).collect()
    }
}

/// The units of sizes, each with the power of two that it stands for.
pub(crate) const UNITS: [(u32, char); 4] = [(40, 'T'), (30, 'G'), (20, 'M'), (10, 'K')];

/// A size in the form that the loader accepts, in the largest unit that gives a whole number.
pub(crate) fn size(bytes: u64) -> String {
    let whole = UNITS.into_iter().find(|(shift, _)| bytes > 0 && bytes.trailing_zeros() >= *shift);
    whole.map_or_else(|| bytes.to_string(), |(shift, unit)| format!("{}{unit}", bytes >> shift))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::answers::load::{Secrets, text as load};

    #[test]
    fn written_answers_load_as_the_same_answers() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers/good");
        let mut count = 0;
        for entry in folder.read_dir().unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_none_or(|extension| extension != "yaml") {
                continue;
            }
            count += 1;
            let read = |source: &str| load(source, &path, &folder, &|_| None, Secrets::Leave).unwrap().answers;
            let answers = read(&std::fs::read_to_string(&path).unwrap());
            let written = text(&answers).unwrap();
            let again = read(&written);
            let said = |answers: &Answers| serde_json::to_string_pretty(answers).unwrap();
            assert_eq!(said(&again), said(&answers), "{}\n{written}", path.display());
            // JSON hides the secrets; only the text has them.
            assert_eq!(text(&again).unwrap(), written, "{}", path.display());
        }
        assert!(count >= 15, "{count} files");
    }
}
