//! The named scenarios, which are shell scripts in `tests/scenarios`: docs/scenarios.md.

use std::fs;

use anyhow::{Context, Result, bail};

use crate::event::Run;

const FOLDER: &str = "tests/scenarios";

/// The restarts that a scenario declares with a line `# restarts:`. Any other restart breaks rule 2.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Restarts {
    Nothing,
    /// The nodes may reboot; the guest keeps running.
    AnyNode,
    /// Both nodes must reboot; the guest keeps running.
    BothNodes,
    /// The guest is shut down cleanly, and starts again.
    ThePair,
    /// The guest may crash.
    Anything,
    /// The guest may also stay off; a case's log defines what is expected.
    AsLogged,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    pub(crate) restarts: Restarts,
}

/// The restarts allowed in the second run of an interrupted command, since an update reboots the nodes.
pub(crate) const FINISH: Scenario = Scenario { name: "finish", restarts: Restarts::AnyNode };

impl Scenario {
    /// The names of all scenarios, sorted.
    pub(crate) fn names() -> Result<Vec<String>> {
        let name = |entry: std::io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        let mut names = fs::read_dir(FOLDER).context(FOLDER)?.map(name).collect::<Result<Vec<_>>>()?;
        names.sort();
        Ok(names)
    }

    pub(crate) fn load(name: &str) -> Result<Self> {
        let path = format!("{FOLDER}/{name}");
        let script = fs::read_to_string(&path).with_context(|| path.clone())?;
        let restarts = match script.lines().find_map(|line| line.strip_prefix("# restarts: ")) {
            None => Restarts::Nothing,
            Some("any node") => Restarts::AnyNode,
            Some("both nodes") => Restarts::BothNodes,
            Some("the pair") => Restarts::ThePair,
            Some("anything") => Restarts::Anything,
            Some(other) => bail!("{path} restarts {other:?}; write `any node`, `both nodes`, `the pair` or `anything`"),
        };
        // Leak the name, so that events can be `Copy`. A run loads only a few scenarios.
        Ok(Self { name: name.to_owned().leak(), restarts })
    }

    /// Whether the scenario only uses hapair's commands, and causes no fault.
    pub(crate) fn is_planned_work(self) -> bool {
        ["backup", "second-admin"].contains(&self.name)
    }

    /// Runs the scenario's script, which finds the pair through the variables of `tests/lab/run` and prints what it has
    /// verified.
    pub(crate) fn run(self, run: Run) -> Result<()> {
        let script = format!("{FOLDER}/{}", self.name);
        let how = if run == Run::Killed { "killed" } else { "straight" };
        duct::cmd!("sh", &script, how).stdin_null().run().map(drop).context(script)
    }
}

#[test]
fn every_scenario_can_be_named_and_is_in_the_manual() {
    let manual = fs::read_to_string("docs/scenarios.md").unwrap();
    for name in Scenario::names().unwrap() {
        let events = crate::event::parse(&name).unwrap();
        assert_eq!(events, [crate::event::Event::Scenario(Scenario::load(&name).unwrap(), Run::Straight)]);
        assert_eq!(crate::event::line(&events), name);
        assert!(manual.contains(&format!("\n| `{name}` |")), "docs/scenarios.md lacks {name}");
    }
    assert_eq!(Scenario::load("cuts").unwrap().restarts, Restarts::Anything);
}
