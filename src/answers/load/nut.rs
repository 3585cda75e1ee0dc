//! Values that go into the files of NUT.

use super::value;

pub(in crate::answers) fn server(text: &str) -> Result<String, String> {
    let wrong = || format!("{} is not NAME@HOST or NAME@HOST:PORT; `upsc -l HOST` lists the names", value::quote(text));
    let is_name = |name: &str| name.starts_with(char::is_alphanumeric) && value::all(name, "._-");
    let (_, place) = text.split_once('@').filter(|(name, _)| is_name(name)).ok_or_else(wrong)?;
    let (host, port) = place.split_once(':').unwrap_or((place, "3493"));
    let is_valid = is_name(host) && port.parse::<u16>().is_ok_and(|port| port > 0);
    is_valid.then(|| text.to_owned()).ok_or_else(wrong)
}

pub(in crate::answers) fn option(text: &str) -> Result<String, String> {
    let line = value::line(text)?;
    let key = line.split('=').next().unwrap_or_default().trim();
    if ["driver", "port", "community"].contains(&key) {
        Err(format!("`{key}` has a key of its own; move it there"))
    } else if key.to_lowercase().contains("password") {
        Err("options are shown in plans and reports; for SNMPv3 run a NUT server, and name it as `server`".to_owned())
    } else if key.is_empty() || !value::all(key, "._-") {
        Err(format!("{} is not NAME or NAME=VALUE, as in ups.conf(5)", value::quote(text)))
    } else {
        Ok(line)
    }
}
