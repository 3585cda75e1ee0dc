//! Checks the names given to `--ignore`.

use crate::exit::WrongUsage;

/// Checks that each name in `ignore` is one of the command's own `checks` or a preflight check. Preflight checks are
/// accepted so that a script can pass the same options to every command.
pub fn may_ignore_live(ignore: &[String], checks: &[&str]) -> Result<(), WrongUsage> {
    let unknown = |name: &&String| !checks.contains(&name.as_str()) && may_ignore(std::slice::from_ref(*name)).is_err();
    ignore.iter().find(unknown).map_or(Ok(()), |name| {
        Err(WrongUsage(format!("--ignore {name}: the checks that you can ignore here: {}", checks.join(", "))))
    })
}

/// Accepts only names of preflight checks that can be ignored.
pub fn may_ignore(names: &[String]) -> anyhow::Result<()> {
    crate::diagnosis::preflight::checks::may_ignore(names).map_err(|why| WrongUsage(why).into())
}
