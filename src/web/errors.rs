//! Rewrites the messages of a refused command for someone who has filled in a form. A message about one field becomes a
//! line `FIELD: MESSAGE`, which the page shows beside that field.

use axum::http::StatusCode;

use super::call::Refusal;
use super::forms::{Form, Values};
use crate::exit;

/// The exit codes with which a command refuses to start.
pub(super) const REFUSALS: [u8; 6] =
    [exit::USAGE, exit::ANSWERS, exit::PREFLIGHT, exit::UNREACHABLE, exit::CONSENT, exit::LOCKED];

pub(super) fn refusal(form: &Form, values: &Values, exit_code: i32, messages: &str) -> Refusal {
    let is_input = [exit::USAGE, exit::ANSWERS].map(i32::from).contains(&exit_code);
    let lines: Vec<String> = messages.lines().filter_map(|line| rewrite(form, values, line)).collect();
    Refusal(if is_input { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::CONFLICT }, lines.join("\n"))
}

/// Returns `None` for a line that only makes sense on the command line.
fn rewrite(form: &Form, values: &Values, line: &str) -> Option<String> {
    let line = line.strip_prefix("hapair: ").or(line.strip_prefix("error: ")).unwrap_or(line);
    let is_excerpt = line.trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit()).starts_with('|');
    if is_excerpt || line.trim().is_empty() || line.starts_with("Usage: ") || line.starts_with("For more information") {
        return None;
    }
    if line.starts_with("there is no terminal to ask on") {
        return Some("confirm: this operation needs a confirmation; its preview has the question".to_owned());
    }
    let names = || form.fields.iter().map(|field| field.name.as_str());
    if names().any(|name| name == "host-key") {
        if let Some((message, _)) = line.split_once("add this line to the node in the answers file") {
            return Some(format!("host-key: {message}enter the fingerprint here"));
        } else if line.trim_start().starts_with("host_key: ") {
            return None;
        }
    }
    let found = if let Some((key, message)) = problem_in_answers(line) {
        let path: Vec<&str> = key.split('.').filter_map(|part| part.split('[').next()).collect();
        let path = format!("-{}", path.join("-").replace('_', "-").replace("ssh-keys", "ssh-key"));
        let field = names().filter(|name| path.ends_with(&format!("-{name}"))).max_by_key(|name| name.len());
        Some((field.unwrap_or(key), message))
    } else if let Some((argument, message)) =
        line.strip_prefix("invalid value ").and_then(|rest| rest.rsplit_once(" for '")?.1.split_once("': "))
    {
        let name =
            argument.trim_start_matches(['-', '<', '[']).split([' ', '>', ']', '=', '[']).next().unwrap_or_default();
        names().find(|known| known.eq_ignore_ascii_case(name)).map(|name| (name, message))
    } else if let Some((option, message)) = line.strip_prefix("--").and_then(|rest| rest.split_once(": ")) {
        names().find(|name| option.split(' ').next() == Some(name)).map(|name| (name, message))
    } else {
        let is_quoted =
            |value: &str| ['"', '`', '\''].iter().any(|mark| line.contains(&format!("{mark}{value}{mark}")));
        let is_meant = |(name, value): &(&String, &String)| {
            !value.is_empty() && is_quoted(value.trim())
                || line.starts_with("there is already a VM") && ["new", "name"].contains(&name.as_str())
        };
        values.iter().rfind(is_meant).map(|(name, _)| (name.as_str(), line))
    };
    Some(found.map_or_else(|| line.to_owned(), |(name, message)| format!("{name}: {message}")))
}

/// Splits `FILE:LINE:COLUMN: KEY: MESSAGE` into the key and the message.
fn problem_in_answers(line: &str) -> Option<(&str, &str)> {
    let is_position =
        |end: usize| line[..end].rsplitn(3, ':').take(2).filter(|it| it.parse::<u32>().is_ok()).count() == 2;
    let (end, _) = line.match_indices(": ").find(|(end, _)| is_position(*end))?;
    line[end + 2..].split_once(": ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_names_its_field_and_no_position_in_a_file() {
        let forms = Form::all(&crate::cli::command()).expect("valid");
        let values = [("name", "web"), ("size", "20")].map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        for (id, messages, expected) in [
            (
                "vm-add",
                "hapair: a.yaml:9:3: vms[3].memory: too small\n    9 | memory: 1\n      |  ^",
                "memory: too small",
            ),
            ("vm-add", "hapair: not valid: a.yaml:9:3: vms[3].cloud_init.address: bad", "address: bad"),
            ("vm-add", "hapair: --ssh-key x: no such file", "ssh-key: no such file"),
            ("vm-add", "hapair: there is already a VM web", "name: there is already a VM web"),
            (
                "settings-backup",
                "a:1:2: backup.copy.password: short\na:1:2: cluster: odd",
                "copy-password: short\ncluster: odd",
            ),
            (
                "vm-disk-add",
                "error: invalid value 'x' for '<SIZE>': no size\n\nFor more information, try '--help'.",
                "size: no size",
            ),
            ("vm-grow", "hapair: `20` has no unit", "size: `20` has no unit"),
            ("vm-remove", "hapair: --confirm x: the name is web", "confirm: the name is web"),
            (
                "witness-add",
                "hapair: nas presents SHA256:x; if they match, add this line to the node in the answers file:\nhost_key: SHA256:x",
                "host-key: nas presents SHA256:x; if they match, enter the fingerprint here",
            ),
            ("vm-start", "hapair: node2: it is down at 12:30: wait", "node2: it is down at 12:30: wait"),
        ] {
            let form = forms.iter().find(|form| form.id() == id).expect(id);
            assert_eq!(refusal(form, &values, 2, messages).1, expected);
        }
    }
}
