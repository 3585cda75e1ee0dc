//! The table of checks as a page of the manual.

use std::fmt::Write as _;

use super::CHECKS;
use super::Severity::{Either, Error, Warning};

/// Generates `docs/checks.md`.
pub fn page() -> String {
    let mut page = String::from(
        "# The preflight\n\n\
         <!-- Generated from src/diagnosis/preflight/checks.rs: `make docs` writes it. -->\n\n\
         `hapair check --answers FILE` reads both nodes, compares them with each other and with the answers file, and lets them\n\
         talk to each other for a few seconds. It changes nothing. `hapair install` does the same before its first change. All\n\
         findings are reported at once. An error stops the install (exit code 4, or 6 if only consent is missing), a warning does not.\n\n\
         `--ignore NAME` drops the findings of a check. You can give it several times. The journal of an install records it, and\n\
         a name that is not in this list is refused (exit code 2).\n\n\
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
