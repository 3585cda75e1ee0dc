//! Adds, changes and removes a VM while the pair is in use, with `hapair vm`.

use anyhow::{Context, Result, bail};

use hapair::lab::proof::{self, ProofContext};
use hapair::node::{At, Cmd};

const NAME: &str = "extra";

pub(super) fn prove(stage: &ProofContext<'_>) -> Result<()> {
    let hapair = stage.hapair;
    let answers = || std::fs::read_to_string(&hapair.answers).context("reading the answers again");
    let before = answers()?;
    let run = |words: &str| -> Result<String> {
        hapair.run_ok(&words.split(' ').collect::<Vec<_>>(), stage.cancel)?;
        answers()
    };
    let tick = || proof::next_tick(stage, NAME);

    let [first, second] = &stage.setup.answers.nodes;
    run(&format!("vm add {NAME} --memory 128M --disk 32M --prefer {}", second.name))?;
    let new = tick()?;
    let changed = run(&format!("vm change {NAME} --memory 96M --prefer {}", first.name))?;
    let later = tick()?;
    if later.boot_id != new.boot_id || !changed.contains("96M") {
        bail!("{NAME} must keep running, and the answers must have its new memory size: {new:?}, {later:?}\n{changed}");
    }
    let after = run(&format!("vm remove {NAME} --delete-disk --confirm {}", stage.setup.answers.cluster))?;
    if after != before {
        bail!("the answers are not the same as before {NAME} was added and removed:\n{after}");
    }
    let left = "crm_resource --locate --resource \"$1\" 2>&1 | grep -v 'NOT\\|not found'; ls -d \"$2\"/*/\"$1\" /dev/hapair/*\"$1\"* 2>/dev/null; :";
    for at in At::BOTH {
        let left = proof::exec(stage.pair, at, &Cmd::read_sh(left, [NAME, &stage.setup.answers.storage.mount]))?;
        if left.lines().any(|line| line.contains("is running on") || line.starts_with('/')) {
            bail!("something of {NAME} is left on {}: {left}", stage.pair.at(at).name);
        }
    }
    proof::report(
        "a VM was added, changed and removed while the pair was in use",
        &[format!("tick {} after it was added, {} after it was changed", new.count, later.count)],
    )?;
    proof::prove_health(stage)
}
