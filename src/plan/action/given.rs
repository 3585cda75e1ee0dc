//! Deserializers and defaults for the fields of actions. A value is either typed in the step's YAML, or text rendered
//! by a template.

use std::fmt::Display;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

#[derive(Deserialize)]
#[serde(untagged)]
enum FieldValue {
    Flag(bool),
    Number(u64),
    Text(String),
    List(Vec<String>),
}

/// Whether the text is an unrendered template, which gets its value once the answers are known.
fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Deserializes a number, given as a number or as text. An unrendered template gives the default.
pub(super) fn number<'de, D, T>(from: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Default + FromStr + TryFrom<u64>,
    T::Err: Display,
{
    match FieldValue::deserialize(from)? {
        FieldValue::Number(number) => {
            T::try_from(number).map_err(|_| D::Error::custom(format!("{number} is too large")))
        }
        FieldValue::Text(text) if is_template(&text) => Ok(T::default()),
        FieldValue::Text(text) => {
            text.trim().parse().map_err(|error| D::Error::custom(format!("{text:?} is not a number: {error}")))
        }
        FieldValue::Flag(_) | FieldValue::List(_) => Err(D::Error::custom("a number is needed")),
    }
}

/// The platform's init system: `systemd` or `sysv`.
pub(super) fn init() -> String {
    "{{ platform.init }}".to_owned()
}

/// The peer's name.
pub(super) fn peer() -> String {
    "{{ peer.name }}".to_owned()
}

/// Mode of a file that everybody may read.
pub(super) fn mode() -> String {
    "0644".to_owned()
}

/// Seconds that a pair may take to come up.
pub(super) fn limit() -> u64 {
    300
}

/// Describes a per-node value: once if both nodes have the same value, otherwise both values joined by "and".
pub(super) fn in_words(both: &[String; 2]) -> String {
    if both[0] == both[1] { both[0].clone() } else { both.join(" and ") }
}

/// `true` or `false`; an empty text is `false`.
pub(crate) fn flag<'de, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    Ok(optional_flag(from)?.unwrap_or(false))
}

/// Deserializes `true` or `false`. An empty text gives `None`, which means that either value is acceptable.
pub(super) fn optional_flag<'de, D: Deserializer<'de>>(from: D) -> Result<Option<bool>, D::Error> {
    match FieldValue::deserialize(from)? {
        FieldValue::Flag(flag) => Ok(Some(flag)),
        FieldValue::Text(text) if is_template(&text) => Ok(None),
        FieldValue::Text(text) => match text.trim() {
            "true" => Ok(Some(true)),
            "false" => Ok(Some(false)),
            "" => Ok(None),
            other => Err(D::Error::custom(format!("{other:?} is neither true nor false"))),
        },
        FieldValue::Number(_) | FieldValue::List(_) => Err(D::Error::custom("true or false is needed")),
    }
}

/// Words: a list, or a text in which they are separated by white space.
pub(crate) fn words<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    match FieldValue::deserialize(from)? {
        FieldValue::List(list) => Ok(list),
        FieldValue::Text(text) if is_template(&text) => Ok(Vec::new()),
        FieldValue::Text(text) => Ok(text.split_whitespace().map(str::to_owned).collect()),
        FieldValue::Flag(_) | FieldValue::Number(_) => Err(D::Error::custom("words are needed")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct All {
        #[serde(deserialize_with = "number")]
        minor: u32,
        #[serde(deserialize_with = "flag")]
        skip: bool,
        #[serde(deserialize_with = "words")]
        names: Vec<String>,
    }

    fn all(yaml: &str) -> Result<All, String> {
        serde_yaml::from_str(yaml).map_err(|error| error.to_string())
    }

    #[test]
    fn a_text_is_converted() {
        let names = vec!["a".to_owned(), "b".to_owned()];
        let typed = Ok(All { minor: 7, skip: true, names });
        assert_eq!(all("{ minor: 7, skip: true, names: [a, b] }"), typed);
        assert_eq!(all("{ minor: ' 7', skip: 'true', names: 'a  b ' }"), typed);
        assert_eq!(all("{ minor: '{{ x }}', skip: '{{ x }}', names: '{% for x in y %}' }"), Ok(All::default()));
    }

    #[test]
    fn a_text_that_can_not_be_converted_is_refused() {
        for (yaml, why) in [
            ("minor: seven", "is not a number"),
            ("minor: 5000000000", "too large"),
            ("minor: true", "a number is needed"),
            ("skip: perhaps", "neither true nor false"),
        ] {
            assert!(all(yaml).unwrap_err().contains(why), "{yaml}: {:?}", all(yaml));
        }
    }
}
