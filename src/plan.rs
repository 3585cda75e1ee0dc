//! The install plan: the steps, rendered with the answers and the nodes' facts, then ordered and hashed. A plan
//! contains no unrendered template.

pub mod action;
pub mod alone;
pub mod operation;
pub mod platform;
pub mod recover;
pub mod secrets;
pub mod single;
pub mod step;
pub mod template;
pub mod undo;
pub mod variables;
pub mod vm;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::node::At;
use crate::plan::action::{
    Action,
    entry::{Entry, Loop},
};
use crate::plan::action::{RenderedFile, Scope};
use crate::plan::step::when::{Choices, is_met};
use crate::plan::step::{Catalog, Step};
use crate::plan::template::{Templates, Variables};
use crate::plan::variables::VariableSource;

const ONLY_WITH: &str = "only with";

/// What an install does, in order.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The steps, in the order of the tutorial.
    pub steps: Vec<PlannedStep>,
    /// Hash of answers, facts, steps, templates and version.
    pub hash: String,
}

/// A step with its actions, rendered.
#[derive(Debug, Clone)]
pub struct PlannedStep {
    pub step: Step,
    /// The reason why the step is skipped; `None` if the step runs.
    pub skipped: Option<String>,
    /// The actions, in order of execution.
    pub actions: Vec<PlannedAction>,
}

impl PlannedStep {
    /// Whether the step is skipped because it does not apply to these answers. Lists shown to the user omit such steps.
    pub fn is_for_other_pairs(&self) -> bool {
        self.skipped.as_ref().is_some_and(|why| why.starts_with(ONLY_WITH))
    }
}

/// An action, rendered for each node.
#[derive(Debug, Clone)]
pub struct PlannedAction {
    /// The action's number within its step, and its kind: `3-file`.
    pub id: String,
    /// The VM that this action belongs to, if the action is repeated for each VM.
    pub vm: Option<String>,
    /// With [`Scope::Node`], one instance for each node that the action runs on. With [`Scope::Pair`], only the first
    /// element is set.
    pub instances: [Option<Action>; 2],
}

impl PlannedAction {
    /// Whether the action applies to the pair as a whole.
    pub fn is_pair(&self) -> bool {
        matches!(&self.instances, [Some(action), None] if action.scope() == Scope::Pair)
    }

    /// The instances with their nodes.
    pub fn each(&self) -> impl Iterator<Item = (At, &Action)> {
        At::BOTH.into_iter().filter_map(|at| self.instances[at].as_ref().map(|action| (at, action)))
    }

    /// The instance that involves this node.
    pub fn on(&self, at: At) -> Option<&Action> {
        if self.is_pair() { self.instances[0].as_ref() } else { self.instances[at].as_ref() }
    }

    /// The first instance that exists, for callers that only need the title or the kind.
    pub fn any(&self) -> Option<&Action> {
        self.instances.iter().flatten().next()
    }
}

impl Plan {
    /// Renders all steps.
    pub fn build(catalog: &Catalog, templates: &Templates, source: &VariableSource<'_>) -> Result<Self> {
        let [first, second] = At::BOTH.map(|at| source.at(at));
        let mut hash = Sha256::new();
        hash.update(serde_json::to_vec(&first).context("hashing the plan")?);
        for (name, text) in catalog.sources.iter().chain(templates.sources()) {
            hash.update(name);
            hash.update(text);
        }
        let pair = RenderContext {
            vm: None,
            choices: source.choices(None),
            variables: [Variables::new(&first)?, Variables::new(&second)?],
        };
        let vms = source.answers.vms.iter().zip(source.vms());
        let vms = vms
            .map(|(vm, values)| pair.of_vm(values, source.choices(Some(vm)), templates))
            .collect::<Result<Vec<_>>>()?;
        let volumes: Vec<RenderContext> = vms.iter().flat_map(RenderContext::volumes).collect();
        let cds = vms.iter().flat_map(RenderContext::cds).collect();
        let networks = pair.for_each("network", [&first["networks"], &second["networks"]]);
        let interfaces = pair.for_each("interface", [&first["interfaces"], &second["interfaces"]]);
        let bonds = pair.for_each("bond", [&first["bonds"], &second["bonds"]]);
        let pools = pair.for_each("pool", [&first["pools"], &second["pools"]]);
        let all = RenderContexts { pair, vms, volumes, cds, pools, bonds, networks, interfaces };
        let steps = catalog
            .steps
            .iter()
            .map(|step| {
                let choices = &all.pair.choices;
                let entries = match source.rejoining() {
                    Some(_) => catalog.rejoin_actions(step, choices),
                    None => step.actions.iter().collect(),
                };
                let skipped = (!is_met(&step.when, choices)).then(|| skip_reason(step, choices)).or_else(|| {
                    let later = step.actions.first().filter(|_| entries.is_empty())?.on_rejoin.as_ref()?;
                    Some(format!("done in the step {later}, because a node is being replaced"))
                });
                let actions = if skipped.is_some() {
                    Vec::new()
                } else {
                    actions(&entries, templates, &all).with_context(|| format!("step {}", step.id))?
                };
                Ok(PlannedStep { step: step.clone(), skipped, actions })
            })
            .collect::<Result<Vec<_>>>()?;
        let hash = hash.finalize().iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        let mut plan = Self { steps, hash };
        if source.answers.is_single() {
            single::leave_peer_out(&mut plan);
        } else if source.found.is_joining {
            single::fence_before_copying(&mut plan)?;
        }
        if !source.found.live.is_empty() {
            for step in plan.steps.iter_mut().filter(|it| it.skipped.is_none() && !it.step.installs_system()) {
                (step.skipped, step.actions) = (Some("follows once the system is installed".to_owned()), Vec::new());
            }
        }
        plan.ask_for_packages_once();
        Ok(plan)
    }

    fn ask_for_packages_once(&mut self) {
        let names: BTreeSet<String> =
            self.packages().iter().flat_map(|names| names.split('|')).map(str::to_owned).collect();
        let actions = self.steps.iter_mut().flat_map(|step| &mut step.actions);
        for action in actions.flat_map(|action| action.instances.iter_mut().flatten()) {
            if let Action::Packages(packages) = action {
                packages.planned = names.iter().cloned().collect();
            }
        }
    }

    pub fn step(&self, id: &str) -> Option<&PlannedStep> {
        self.steps.iter().find(|step| step.step.id == id)
    }

    /// Only the part of the plan that concerns one VM.
    #[must_use]
    pub fn of_vm(&self, name: &str) -> Self {
        let mut plan = self
            .only(|action| action.vm.as_deref() == Some(name) || matches!(action.any(), Some(Action::ThinVolumes(_))));
        for action in plan.steps.iter_mut().flat_map(|step| &mut step.actions).flat_map(|action| &mut action.instances)
        {
            if let Some(Action::ThinVolumes(volumes)) = action {
                volumes.keep_only(name);
            }
        }
        // The steps' titles, durations and warnings describe a whole install, so replace or drop them.
        for PlannedStep { step, .. } in &mut plan.steps {
            (step.takes, step.warnings) = (None, Vec::new());
            step.title = match step.id.as_str() {
                "drbd-resource" => format!("Create the disks of {name}"),
                "drbd-sync" => format!("Put the mirror of {name} to use"),
                "boot" => format!("Check the settings of the mirror of {name}"),
                "vms" => format!("Define {name}"),
                "backups" => format!("Add {name} to the backups"),
                _ => continue,
            };
        }
        plan
    }

    /// Returns the plan reduced to the actions that `keep` accepts. Steps that end up empty are dropped.
    #[must_use]
    pub fn only(&self, keep: impl Fn(&PlannedAction) -> bool) -> Self {
        let kept = |step: &PlannedStep| step.actions.iter().filter(|action| keep(action)).cloned().collect();
        let steps = self.steps.iter().map(|step| PlannedStep { actions: kept(step), ..step.clone() });
        Self { steps: steps.filter(|step| !step.actions.is_empty()).collect(), hash: self.hash.clone() }
    }

    /// Names of all packages that the plan installs, without duplicates. Alternatives are written `a|b`.
    pub fn packages(&self) -> Vec<String> {
        let actions = self.steps.iter().flat_map(|step| &step.actions);
        let names: BTreeSet<&str> = actions
            .filter_map(|action| match action.any() {
                Some(Action::Packages(packages)) => Some(packages.names.split_whitespace()),
                _ => None,
            })
            .flatten()
            .collect();
        names.into_iter().map(str::to_owned).collect()
    }

    /// Complete files as they would be written to a node. If several actions write the same path, the last one wins.
    pub fn files(&self, at: At) -> Vec<RenderedFile> {
        let actions = self.steps.iter().flat_map(|step| &step.actions).filter_map(|action| action.on(at));
        let files = actions.flat_map(|action| action.files()).map(|file| (file.path.clone(), file));
        files.collect::<BTreeMap<String, RenderedFile>>().into_values().collect()
    }
}

fn skip_reason(step: &Step, choices: &Choices) -> String {
    if choices.get("hypervisor").is_some_and(|kind| kind == "stand-in") && step.when.contains_key("hypervisor") {
        return "not rehearsed by this engine: it has no hypervisor".to_owned();
    }
    if choices.get("nftables").is_some_and(|has| has == "false") && step.when.contains_key("nftables") {
        return "not rehearsed by this engine: its kernel has no nftables".to_owned();
    }
    if step.when.contains_key("link_encryption") {
        return format!("{ONLY_WITH} a link that has no cable of its own, or with `link_encryption: always`");
    }
    if step.when.contains_key("encrypted_system") {
        return format!("{ONLY_WITH} `encryption` and `system_disks` in the answers");
    }
    if let Some(section) = ["fix", "encryption", "system_disks", "interfaces", "networks", "web"]
        .into_iter()
        .chain(crate::features::sections().filter(|section| section.changes_alone).map(|section| section.key))
        .find(|key| step.when.contains_key(*key))
    {
        return format!("{ONLY_WITH} `{section}` in the answers");
    }
    let wanted: Vec<String> = step.when.iter().map(|(key, any)| format!("{key}: {}", any.0.join(" or "))).collect();
    format!("{ONLY_WITH} {}", wanted.join(", "))
}

/// The render contexts of a plan: one for the pair, and one for each item that an action can be repeated for.
struct RenderContexts {
    pair: RenderContext,
    vms: Vec<RenderContext>,
    volumes: Vec<RenderContext>,
    cds: Vec<RenderContext>,
    pools: Vec<RenderContext>,
    bonds: Vec<RenderContext>,
    networks: Vec<RenderContext>,
    interfaces: Vec<RenderContext>,
}

/// The variables and choices that an action is rendered with.
struct RenderContext {
    vm: Option<Value>,
    choices: Choices,
    /// The variables as seen from each node.
    variables: [Variables; 2],
}

impl RenderContext {
    /// Derives the context for one VM. The values common to all VMs are built only once, because there may be hundreds
    /// of VMs.
    fn of_vm(&self, mut values: Value, choices: Choices, templates: &Templates) -> Result<Self> {
        if let Some(template) = values.get("definition").and_then(Value::as_str) {
            // The cluster identifies the file that the VM is started from by its checksum.
            let text = templates.render_with(template, &self.variables[0].with("vm", &values))?;
            let checksum: String = Sha256::digest(text).iter().map(|byte| format!("{byte:02x}")).collect();
            values["checksum"] = Value::String(checksum);
        }
        let variables = self.variables.each_ref().map(|variables| variables.with("vm", &values));
        Ok(Self { vm: Some(values), choices, variables })
    }

    /// Derives a context for each volume of this VM.
    fn volumes(&self) -> Vec<Self> {
        let volumes = self.vm.as_ref().and_then(|vm| vm["volumes"].as_array()).into_iter().flatten();
        let one = |volume: &Value| {
            let mut given = self.with("volume", volume);
            given.choices.insert("image".to_owned(), volume["image"].as_str().unwrap_or_default().to_owned());
            given
        };
        volumes.map(one).collect()
    }

    /// Derives a context for each CD of this VM.
    fn cds(&self) -> Vec<Self> {
        let cds = self.vm.as_ref().and_then(|vm| vm["cds"].as_array()).into_iter().flatten();
        cds.map(|cd| self.with("cd", cd)).collect()
    }

    /// Derives a context for each item of a list. `lists` contains each node's version of the list; both must have the
    /// same length.
    fn for_each(&self, name: &'static str, lists: [&Value; 2]) -> Vec<Self> {
        let one = |index: usize| Self {
            vm: None,
            choices: self.choices.clone(),
            variables: At::BOTH.map(|at| self.variables[at].with(name, &lists[at][index])),
        };
        (0..lists[0].as_array().map_or(0, Vec::len)).map(one).collect()
    }

    /// Returns a copy with one more variable.
    fn with(&self, name: &'static str, value: &Value) -> Self {
        let variables = self.variables.each_ref().map(|variables| variables.with(name, value));
        Self { vm: self.vm.clone(), choices: self.choices.clone(), variables }
    }

    fn name(&self) -> Option<String> {
        self.vm.as_ref()?["name"].as_str().map(str::to_owned)
    }
}

fn actions(entries: &[&Entry], templates: &Templates, all: &RenderContexts) -> Result<Vec<PlannedAction>> {
    let mut planned = Vec::new();
    for entry in entries {
        let each = match entry.each {
            Some(Loop::Vms) => &all.vms,
            Some(Loop::Volumes) => &all.volumes,
            Some(Loop::Cds) => &all.cds,
            Some(Loop::Pools) => &all.pools,
            Some(Loop::Bonds) => &all.bonds,
            Some(Loop::Networks) => &all.networks,
            Some(Loop::Interfaces) => &all.interfaces,
            None => std::slice::from_ref(&all.pair),
        };
        for given in each.iter().filter(|given| is_met(&entry.when, &given.choices)) {
            let number = planned.len() + 1;
            let action = planned_action(entry, number, templates, given);
            planned.push(action.with_context(|| format!("action {number}"))?);
        }
    }
    Ok(planned)
}

fn planned_action(entry: &Entry, number: usize, templates: &Templates, given: &RenderContext) -> Result<PlannedAction> {
    let first = render(entry, templates, &given.variables[0])?;
    let second = match first.scope() {
        Scope::Node => Some(render(entry, templates, &given.variables[1])?),
        Scope::Pair => None,
    };
    Ok(PlannedAction { id: format!("{number}-{}", first.kind()), vm: given.name(), instances: [Some(first), second] })
}

/// Renders every string of an action. If the action names a template, the rendered template becomes its `content`.
fn render(entry: &Entry, templates: &Templates, variables: &Variables) -> Result<Action> {
    entry.filled(&mut |value| {
        render_strings(value, &mut |text| templates.text(text, variables))?;
        if let Some(fields) = value.as_object_mut()
            && let Some(name) = fields.get("template").and_then(Value::as_str).map(str::to_owned)
        {
            fields.insert("content".to_owned(), Value::String(templates.render_with(&name, variables)?));
        }
        Ok(())
    })
}

fn render_strings(value: &mut Value, render: &mut dyn FnMut(&str) -> Result<String>) -> Result<()> {
    match value {
        Value::String(text) => *text = render(text)?,
        Value::Array(values) => values.iter_mut().try_for_each(|value| render_strings(value, render))?,
        Value::Object(fields) => fields.values_mut().try_for_each(|value| render_strings(value, render))?,
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
    Ok(())
}

/// Removes duplicates and preserves the order.
pub(crate) fn unique<T: PartialEq>(all: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    for one in all {
        if !found.contains(&one) {
            found.push(one);
        }
    }
    found
}

/// Lowercases the first letter, so that the text can continue a sentence.
fn lowercase_first(text: &str) -> String {
    let mut rest = text.chars();
    rest.next().map(|first| first.to_lowercase().chain(rest).collect()).unwrap_or_default()
}
