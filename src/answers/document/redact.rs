//! Redacts answers so that other people may see them. Besides the secret keys, a comment or a URL's query string may
//! contain a secret.

use std::collections::BTreeSet;

use super::{Document, splice, value_ranges};
use crate::answers::settings::Setting;
use crate::answers::{MASK, Secret};

impl Document {
    /// The text without anything that may be a secret.
    pub fn redacted(&self) -> String {
        self.hide(|_| true)
    }

    /// A copy of the document without comments, and without the secrets that `current` does not use.
    #[must_use]
    pub fn without_replaced_secrets(&self, current: &Self) -> Self {
        let (own, current) = (self.settings(), current.settings());
        let in_use: BTreeSet<&str> = current.iter().map(Setting::value).collect();
        let is_replaced = |it: &Setting| !in_use.contains(it.value());
        let mut named = self.named.clone();
        let names =
            own.iter().filter(|it| is_replaced(it) && !it.key.ends_with(".definition")).filter_map(Setting::name);
        named.extend(names.map(|name| (name.to_owned(), Secret::new(MASK))));
        Self { text: self.hide(is_replaced), named }
    }

    /// The strings to remove from other programs' messages: each secret, and any password, path and query string inside
    /// it.
    pub fn secret_words(&self) -> Vec<String> {
        let (settings, mut words) = (self.settings(), Vec::new());
        for setting in settings.iter() {
            words.extend(setting.query());
            let is_named = setting.name().is_some_and(|name| self.named.contains_key(name));
            if setting.is_secret || is_named && !setting.key.starts_with("vms[") {
                let value = setting.value();
                let url = value.split_once("://").map(|(_, rest)| rest);
                let login = url.map_or(Some(value), |url| Some(url.rsplit_once('@')?.0));
                let parts = [(login, ':'), (url, '/'), (url, '?')].map(|(text, mark)| Some(text?.split_once(mark)?.1));
                words.extend(parts.into_iter().flatten().chain([value]));
            }
        }
        words.into_iter().map(str::to_owned).collect()
    }

    fn hide(&self, is_meant: impl Fn(&Setting) -> bool) -> String {
        let (settings, chars) = (self.settings(), self.text.chars().collect::<Vec<_>>());
        let (mut is_value, mut words) = (vec![false; chars.len()], Vec::new());
        for (key, range) in value_ranges(&self.text, settings.iter()) {
            is_value.get_mut(range.clone()).unwrap_or_default().fill(true);
            let hidden = settings.get(key).filter(|it| (it.is_secret || it.query().is_some()) && is_meant(it));
            words.extend(hidden.map(|it| (range, format!("'{}'", it.shown().replace('\'', "''")))));
        }
        let mut start = 0;
        for line in chars.split_inclusive(|c| *c == '\n') {
            let is_comment = |at: &usize| line[*at] == '#' && !is_value[start + at];
            if let Some(at) = (0..line.len()).find(is_comment) {
                let end = start + line.len();
                let range = match line[..at].iter().rposition(|c| !c.is_whitespace()) {
                    Some(last) => start + last + 1..end - usize::from(line.ends_with(&['\n'])),
                    None => start..end,
                };
                words.push((range, String::new()));
            }
            start += line.len();
        }
        splice(&self.text, words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(text: &str) -> Document {
        Document::new(text, |name| Some(Secret::new(format!("save:{name}-hidden"))))
    }

    #[test]
    fn comments_and_queries_go_with_the_secrets_and_all_else_stays() {
        for (text, expected) in [
            ("# was: hidden\ncluster: a#b   # hidden\r\n  #hidden", "cluster: a#b\n"),
            (
                "cluster: 'ä # b' # hidden\nbackup: # hidden\n  password: hidden # hidden\n",
                "cluster: 'ä # b'\nbackup:\n  password: '********'\n",
            ),
            (
                "vms: [ # hidden\n  { from: 'https://h/a.img?sig=hidden' } ]\n",
                "vms: [\n  { from: 'https://h/a.img?********' } ]\n",
            ),
            ("backup:\n  password: \"a\n    # hidden\"\n# hidden\n", "backup:\n  password: '********'\n"),
        ] {
            assert_eq!(document(text).redacted(), expected);
        }
    }

    #[test]
    fn the_parts_of_a_secret_are_secret_too() {
        let text = "backup: { login: env:A }\nalerts: { smtp: 'smtp://me:word@h', webhook: 'https://h/T0/x?token=y' }\ncluster: web\n";
        let words = document(text).secret_words();
        for word in ["env:A-hidden", "word", "T0/x?token=y", "token=y"] {
            assert!(words.iter().any(|it| it == word), "{word}: {words:?}");
        }
        assert!(!words.iter().any(|it| it == "web"));
    }
}
