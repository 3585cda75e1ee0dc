//! The question for a secret. The user chooses once where all secrets are stored.

use std::sync::Arc;

use super::QuestionContext;
use super::question::{Check, Kind, Question, Values};
use crate::answers::load::value;

/// The draft note that records where secrets are stored: `file`, `env` or `clear`. Without the note, each secret gets a
/// file.
pub(crate) const SECRET_STORAGE: &str = "@keep";

/// A secret in the answers.
pub(crate) struct Secret {
    pub(crate) key: String,
    /// Suffix of the secret's file, which is named `PAIR.FILE`.
    pub(crate) file: String,
    /// The environment variable that is proposed.
    pub(crate) variable: String,
}

impl Secret {
    fn file_name(&self, known: &QuestionContext<'_>) -> String {
        format!("{}.{}", known.draft.get("cluster").unwrap_or_default(), self.file)
    }

    /// The values that copy another secret, given as it is written in the answers. A typed secret gets a file of its
    /// own, so that the two can be changed separately later.
    pub(super) fn same_as(self, known: &QuestionContext<'_>, other: &str) -> Values {
        let name = self.file_name(known);
        match other.strip_prefix("file:").and_then(|file| known.draft.files.get(file)) {
            Some(typed) => {
                vec![(self.key, format!("file:{name}")), (format!("@secret:{name}"), typed.reveal().to_owned())]
            }
            None => vec![(self.key, other.to_owned())],
        }
    }

    /// Builds the question. `check` validates the secret's value, even if the value comes from the environment.
    pub(crate) fn question(
        self,
        known: &QuestionContext<'_>,
        part: &'static str,
        text: String,
        check: impl Fn(&str) -> Result<(), String> + Send + Sync + 'static,
    ) -> Question {
        let name = self.file_name(known);
        let Self { key, variable, .. } = self;
        let keep = known.draft.get(SECRET_STORAGE).unwrap_or_default();
        if keep == "env" {
            let (id, text) = (format!("env of {key}"), format!("{text}: name of the environment variable"));
            let check = move |typed: &str| {
                let Some(secret) = std::env::var(typed).ok().filter(|value| !value.is_empty()) else {
                    return Err(format!(
                        "{} is not set here. Quit with Ctrl-C, run `export {typed}=...` and start again, or go back with Esc and keep the password in a file.",
                        value::quote(typed)
                    ));
                };
                check(&secret).map(|()| vec![(key.clone(), format!("env:{typed}"))])
            };
            return Question::checked(id, part, text, Some(variable), check);
        }
        let id = key.clone();
        let check: Check = Arc::new(move |typed: &str| {
            check(typed)?;
            if keep != "clear" {
                return Ok(vec![(key.clone(), format!("file:{name}")), (format!("@secret:{name}"), typed.to_owned())]);
            }
            if typed.starts_with("env:") || typed.starts_with("file:") {
                return Err(
                    "A password that begins with env: or file: would be taken for a reference; keep it in a separate file."
                        .to_owned(),
                );
            }
            Ok(vec![(key.clone(), typed.to_owned())])
        });
        Question::new(id, part, text, Kind::Secret { check })
    }
}
