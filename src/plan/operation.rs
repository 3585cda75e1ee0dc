//! The steps of an operation on a running pair, as data: `steps/operations/NAME.yaml` and the scripts beside it.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use include_dir::Dir;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::node::{At, Cmd};
use crate::pair::drbd::AS_PRIMARY;
use crate::pair::network;
use crate::plan::action::command::script;
use crate::plan::action::entry::Entry;
use crate::plan::action::{Action, Scope};
use crate::plan::step::{EMBEDDED, Step};
use crate::plan::template::{Templates, Variables};
use crate::plan::{Plan, PlannedAction, PlannedStep};

const FOLDER: &str = "operations";

/// An operation whose preconditions are met: the file to render, and its variables.
#[derive(Debug, Clone)]
pub struct Invocation {
    /// The name of the file, without `.yaml`.
    pub name: String,
    variables: Map<String, Value>,
}

impl Invocation {
    /// Creates an invocation whose variables are the fields of the JSON object `variables`.
    pub fn new(name: &str, variables: Value) -> Self {
        Self { name: name.to_owned(), variables: Map::new() }.with(variables)
    }

    /// Adds the fields of another JSON object to the variables.
    #[must_use]
    pub fn with(mut self, variables: Value) -> Self {
        if let Value::Object(fields) = variables {
            self.variables.extend(fields);
        }
        self
    }

    fn variable(&self, name: &str) -> Result<&Value> {
        self.variables.get(name).with_context(|| format!("there is no variable {name}"))
    }
}

/// The parsed YAML file of an operation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Definition {
    /// The command line that runs the operation.
    pub usage: String,
    /// A description of what the operation does.
    pub why: String,
    /// The preconditions. Each text completes the phrase "refused if".
    #[serde(default)]
    pub refused: Vec<String>,
    /// For `explain`: values of the variables that the answers don't give.
    #[serde(default)]
    pub example: Value,
    title: String,
    consent: Option<String>,
    summary: Option<String>,
    actions: Vec<Task>,
}

/// An entry of `actions`. Exactly one of `script`, `action` and `include` must be set.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Task {
    /// The name of the node to run on; `None` means both nodes.
    on: Option<String>,
    /// The name of a variable. The task is skipped if the variable is false or empty.
    #[serde(rename = "if")]
    condition: Option<String>,
    script: Option<Script>,
    action: Option<Entry>,
    /// The name of another operation, whose actions are inserted here.
    include: Option<String>,
}

/// Shell files that together define the functions `check` and `apply`. Values are passed to the functions only as
/// arguments.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Script {
    title: String,
    files: Vec<String>,
    #[serde(default)]
    args: Vec<String>,
    /// The name of a variable that contains a list of further arguments.
    more_args: Option<String>,
    /// Seconds that `apply` may take.
    timeout: Option<u64>,
    /// Seconds after `apply` until `check` must succeed.
    wait: Option<String>,
    /// The files also define `progress`: see [`super::action::command::Command::progress`].
    #[serde(default)]
    progress: bool,
    /// The files also define `cancel`: see [`super::action::command::Command::cancel`].
    #[serde(default)]
    cancel: bool,
    /// The script may drop the connection, so its check runs over a new connection.
    #[serde(default)]
    cuts_network: bool,
}

/// An operation's file with its values filled in.
#[derive(Debug)]
pub struct Rendered {
    /// A plan with a single step.
    pub plan: Plan,
    /// The text that the user has to confirm.
    pub consent: Option<String>,
    /// The text to show to the user afterwards.
    pub summary: Option<String>,
}

/// The files of all operations, by file name. A file is parsed only when it is used.
#[derive(Debug)]
pub struct Library(BTreeMap<String, String>);

impl Library {
    /// Loads the embedded files, and the files under `steps_dir`, which replace embedded files of the same name.
    pub fn load(steps_dir: Option<&Path>) -> Result<Self> {
        let embedded = EMBEDDED.get_dir(FOLDER).into_iter().flat_map(Dir::files);
        let embedded = embedded.filter_map(|file| file.path().file_name()?.to_str().zip(file.contents_utf8()));
        let embedded = embedded.chain([("as_primary.sh", AS_PRIMARY), ("network_files.sh", network::FILES)]);
        let mut files: BTreeMap<_, _> = embedded.map(|(name, text)| (name.to_owned(), text.to_owned())).collect();
        if let Some(dir) = steps_dir.map(|dir| dir.join(FOLDER)).filter(|dir| dir.is_dir()) {
            files.extend(crate::folder::texts(&dir, "yaml")?);
            files.extend(crate::folder::texts(&dir, "sh")?);
        }
        Ok(Self(files))
    }

    pub fn names(&self) -> Vec<&str> {
        self.0.keys().filter_map(|name| name.strip_suffix(".yaml")).collect()
    }

    fn file(&self, name: &str) -> Result<&str> {
        self.0.get(name).map(String::as_str).with_context(|| format!("there is no steps/{FOLDER}/{name}"))
    }

    /// Parses the operation `name`. Fails if its file is missing or invalid.
    pub fn definition(&self, name: &str) -> Result<Definition> {
        serde_yaml::from_str(self.file(&format!("{name}.yaml"))?).with_context(|| format!("steps/{FOLDER}/{name}.yaml"))
    }

    /// Renders an operation for a pair with these nodes.
    pub fn render(&self, invocation: &Invocation, templates: &Templates, nodes: [&str; 2]) -> Result<Rendered> {
        let definition = self.definition(&invocation.name)?;
        let variables = Variables::new(&Value::Object(invocation.variables.clone()))?;
        let renderer = Renderer { library: self, invocation, templates, variables, nodes };
        renderer.operation(&definition).with_context(|| format!("steps/{FOLDER}/{}.yaml", invocation.name))
    }
}

struct Renderer<'a> {
    library: &'a Library,
    invocation: &'a Invocation,
    templates: &'a Templates,
    variables: Variables,
    nodes: [&'a str; 2],
}

impl Renderer<'_> {
    fn text(&self, text: &str) -> Result<String> {
        self.templates.text(text, &self.variables)
    }

    fn optional(&self, text: Option<&str>) -> Result<Option<String>> {
        text.map(|text| self.text(text)).transpose()
    }

    fn operation(&self, definition: &Definition) -> Result<Rendered> {
        // Events name the step after the command: `vm`, `node`.
        let id = self.invocation.name.split('-').next().unwrap_or_default();
        let numbered = (1_usize..).zip(self.tasks(definition, 0)?);
        let actions =
            numbered.map(|(number, instances)| PlannedAction { id: format!("{number}-{id}"), vm: None, instances });
        let step = Step { id: id.to_owned(), title: self.text(&definition.title)?, ..Step::default() };
        Ok(Rendered {
            plan: Plan { steps: vec![PlannedStep { step, skipped: None, actions: actions.collect() }], hash: run_id() },
            consent: self.optional(definition.consent.as_deref())?,
            summary: self.optional(definition.summary.as_deref())?,
        })
    }

    fn tasks(&self, definition: &Definition, depth: usize) -> Result<Vec<[Option<Action>; 2]>> {
        ensure!(depth < 8, "operations include each other in a circle");
        let mut all = Vec::new();
        for task in &definition.actions {
            let condition = task.condition.as_ref().map(|name| self.invocation.variable(name)).transpose()?;
            if condition.is_some_and(|value| value.as_bool() == Some(false) || value.as_str() == Some("")) {
                continue;
            }
            let action = match (&task.script, &task.action, &task.include) {
                (Some(script), None, None) => self.script(script)?,
                (None, Some(entry), None) => {
                    ensure!(
                        entry.when.is_empty() && entry.each.is_none(),
                        "`when` and `for` are for the install; use `if`"
                    );
                    super::render(entry, self.templates, &self.variables)?
                }
                (None, None, Some(name)) => {
                    all.extend(self.tasks(&self.library.definition(name)?, depth + 1)?);
                    continue;
                }
                _ => bail!("each entry of `actions` needs exactly one of `script`, `action` and `include`"),
            };
            all.push(match (self.optional(task.on.as_deref())?, action.scope()) {
                (None, Scope::Node) => [Some(action.clone()), Some(action)],
                (None, Scope::Pair) => [Some(action), None],
                (Some(_), Scope::Pair) => bail!("on: {} acts on both nodes", action.kind()),
                (Some(node), Scope::Node) => {
                    ensure!(self.nodes.contains(&node.as_str()), "on: there is no node {node}");
                    At::BOTH.map(|at| (self.nodes[at] == node).then(|| action.clone()))
                }
            });
        }
        Ok(all)
    }

    fn script(&self, given: &Script) -> Result<Action> {
        let source = given.files.iter().map(|name| self.library.file(name)).collect::<Result<Vec<_>>>()?.join("\n");
        let mut args = given.args.iter().map(|arg| self.text(arg)).collect::<Result<Vec<_>>>()?;
        if let Some(name) = &given.more_args {
            args.extend(Vec::<String>::deserialize(self.invocation.variable(name)?).context("more_args")?);
        }
        let [apply, check, progress, cancel] =
            ["apply", "check", "progress", "cancel"].map(|function| format!("{source}\n{function} \"$@\""));
        let mut command = script(self.text(&given.title)?, &apply, &check, &args);
        if given.cancel {
            command.cancel = Cmd::write_sh(&cancel, &args).argv;
        }
        if given.progress {
            command.progress = Cmd::read_sh(&progress, args).argv;
        }
        command.cuts_network = given.cuts_network;
        command.timeout = given.timeout.unwrap_or(command.timeout);
        if let Some(wait) = self.optional(given.wait.as_deref())? {
            command.wait = wait.parse().context("wait")?;
        }
        Ok(Action::Command(command))
    }
}

/// Returns an id that distinguishes this run from all others: the current time in milliseconds.
pub fn run_id() -> String {
    jiff::Timestamp::now().as_millisecond().to_string()
}
