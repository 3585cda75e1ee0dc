//! The steps that `--fault-in` names.

use anyhow::{Result, ensure};
use hapair::command::step;
use hapair::plan::step::Catalog;

/// The step ids that `words` stand for. Each word is an id, or a range `FIRST..END` that stops before `END`; either
/// side may be left out. Adjacent ranges therefore cover every step, including steps that are added later.
pub(crate) fn expand(catalog: &Catalog, words: &[String]) -> Result<Vec<String>> {
    let position = |id: &str, if_left_out: usize| -> Result<usize> {
        if id.is_empty() {
            return Ok(if_left_out);
        }
        step::known(catalog, id)?;
        Ok(catalog.steps.iter().take_while(|step| step.id != id).count())
    };
    let mut ids = Vec::new();
    for word in words {
        if let Some((first, end)) = word.split_once("..") {
            let range = position(first, 0)?..position(end, catalog.steps.len())?;
            ensure!(!range.is_empty(), "there is no step in {word}; `hapair steps` shows their order");
            ids.extend(catalog.steps[range].iter().map(|step| step.id.clone()));
        } else {
            ids.push(step::known(catalog, word)?.id.clone());
        }
    }
    Ok(ids)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expanded(list: &str) -> Result<Vec<String>> {
        expand(&Catalog::load(None)?, &list.split(',').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn ranges_that_meet_have_each_step_once() {
        let all: Vec<String> = Catalog::load(None).unwrap().steps.into_iter().map(|step| step.id).collect();
        assert_eq!(expanded("..mkfs,mkfs..boot,boot..").unwrap(), all);
        assert_eq!(expanded("hosts,mkfs..ssh-keys").unwrap(), ["hosts", "mkfs", "mount"]);
    }

    #[test]
    fn an_empty_range_or_an_unknown_end_is_refused() {
        for (list, why) in [("boot..mkfs", "no step in"), ("boot..boot", "no step in"), ("..bot", "no step bot")] {
            assert!(expanded(list).unwrap_err().to_string().contains(why), "{list}");
        }
    }
}
