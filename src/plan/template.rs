//! Configuration files as tera templates, embedded in the binary or read from your own folder.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use include_dir::{Dir, include_dir};
use serde_json::Value;
use tera::{Context, Kwargs, State, Tera, TeraResult};

use crate::pair::drbd::word;

static EMBEDDED: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/templates");

/// The variables of templates. All copies share their values.
#[derive(Debug, Clone)]
pub struct Variables(Context);

impl Variables {
    /// Creates variables from the fields of a JSON object. Fails if `values` is not an object.
    pub fn new(values: &Value) -> Result<Self> {
        Ok(Self(Context::from_serialize(values).context("variables of a template")?))
    }

    /// Returns a copy with one more variable.
    #[must_use]
    pub fn with(&self, name: &'static str, value: &Value) -> Self {
        let mut variables = self.clone();
        variables.0.insert(name, value);
        variables
    }
}

/// All templates, parsed. An undefined variable is an error, because the rendered files are system files owned by root.
pub struct Templates {
    tera: Tera,
    /// The engine for the short texts in steps, without hapair's templates and filters.
    plain: Tera,
    sources: Vec<(String, String)>,
}

impl std::fmt::Debug for Templates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.sources.iter().map(|(name, _)| name)).finish()
    }
}

impl Templates {
    /// Loads the embedded templates, and those of `dir`, which replace embedded ones of the same name.
    pub fn load(dir: Option<&Path>) -> Result<Self> {
        let mut sources: Vec<(String, String)> = Vec::new();
        collect(&EMBEDDED, &mut sources)?;
        if let Some(dir) = dir {
            for (name, text) in crate::folder::texts(dir, "tera")? {
                sources.retain(|(known, _)| *known != name);
                sources.push((name, text));
            }
        }
        sources.sort();
        let mut tera = Tera::new();
        // CIB objects are XML, and a report is HTML: a `<` or `&` in a value must not change their structure.
        tera.autoescape_on(vec![".xml.tera", ".html.tera"]);
        tera.register_filter("attribute", |text: &str, _: Kwargs, _: &State<'_>| attribute(text));
        tera.register_filter("drbd_word", |text: &str, named: Kwargs, _: &State<'_>| -> TeraResult<String> {
            Ok(word::quote_if_needed(text, named.must_get("dialect")?).into_owned())
        });
        tera.register_filter("drbd_rate", |kib: u64, named: Kwargs, _: &State<'_>| -> TeraResult<u64> {
            Ok(kib.min(word::highest_rate(named.must_get("dialect")?)))
        });
        tera.add_raw_templates(sources.iter().map(|(name, text)| (name.as_str(), text.as_str())))
            .map_err(|error| anyhow!("a template can't be read: {}", error_line(error)))?;
        Ok(Self { tera, plain: Tera::new(), sources })
    }

    pub fn render(&self, name: &str, values: &Value) -> Result<String> {
        self.render_with(name, &Variables::new(values)?)
    }

    /// Like [`Templates::render`], for rendering several templates with the same variables.
    pub fn render_with(&self, name: &str, variables: &Variables) -> Result<String> {
        if !self.tera.contains_template(name) {
            return Err(anyhow!("there is no template {name}"));
        }
        self.tera.render(name, &variables.0).map_err(|error| anyhow!("template {name}: {}", error_line(error)))
    }

    /// Renders a short text from a step. Fails if the text uses an undefined variable.
    pub fn text(&self, text: &str, variables: &Variables) -> Result<String> {
        if !text.contains("{{") && !text.contains("{%") {
            return Ok(text.to_owned());
        }
        self.plain.render_str(text, &variables.0, false).map_err(|error| anyhow!("{text:?}: {}", error_line(error)))
    }

    /// The templates' names and texts, for the plan's hash.
    pub fn sources(&self) -> &[(String, String)] {
        &self.sources
    }
}

/// Escapes a value for an XML attribute in double quotes. Apostrophes are not escaped: Heartbeat 2 does not decode
/// `&#39;`, and would send it literally to the BMC as part of the password.
pub(super) fn attribute(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

fn collect(dir: &Dir<'_>, into: &mut Vec<(String, String)>) -> Result<()> {
    for file in dir.files() {
        let name = file.path().to_string_lossy().into_owned();
        let text = file.contents_utf8().with_context(|| format!("template {name} is not UTF-8"))?;
        into.push((name, text.to_owned()));
    }
    for inner in dir.dirs() {
        collect(inner, into)?;
    }
    Ok(())
}

/// The error and its causes on one line.
fn error_line(error: tera::Error) -> String {
    format!("{:#}", anyhow::Error::new(error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn variables(values: &Value) -> Variables {
        Variables::new(values).expect("an object")
    }

    #[test]
    fn an_undefined_variable_is_an_error() {
        let templates = Templates::load(None).expect("embedded templates parse");
        let error = templates.text("{{ nope }}", &variables(&json!({"cluster": "x"}))).expect_err("undefined");
        assert!(error.to_string().contains("nope"), "{error}");
    }

    #[test]
    fn a_short_text_is_not_escaped() {
        let templates = Templates::load(None).expect("embedded templates parse");
        assert_eq!(templates.text("{{ a }}", &variables(&json!({"a": "<&>"}))).expect("renders"), "<&>");
    }
}
