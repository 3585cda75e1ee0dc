//! The table of checks as a page of the manual.

use std::fmt::Write as _;

use super::CHECKS;
use super::Severity::{Either, Error, Warning};

/// Generates `docs/checks.md`.
pub fn page() -> String {
    let mut page = String::from(
        "# The preflight\n\n\
         <!-- Generated from src/diagnosis/preflight/checks.rs: `make docs` writes it. -->\n\n\
         `hapair check --answers FILE` runs the preflight checks: it inspects both nodes, compares them with each other and with the\n\
         answers file, and tests the network between them for a few seconds. The checks change nothing. `hapair install` runs the same\n\
         checks before its first change. All findings are reported at once. An error stops the install (exit code 4, or 6 if only your\n\
         consent to erase a device is missing). A warning does not stop the install.\n\n\
         `--ignore NAME` suppresses the findings of the check NAME. You can repeat the option. The install journal records which checks\n\
         were ignored. A name that is not in the table below is refused (exit code 2).\n\n\
         | name | finding | can be ignored | what is checked | why it matters |\n|---|---|---|---|---|\n",
    );
    for check in CHECKS {
        let weight = match check.weight {
            Error => "error",
            Warning => "warning",
            Either => "warning or error",
        };
        let ignorable = if check.ignorable { "yes" } else { "no" };
        let _ = writeln!(page, "| `{}` | {weight} | {ignorable} | {} | {} |", check.name, check.what, check.why);
    }
    page
}
