//! Validates the values that are written to NUT's configuration files.

use crate::answers::load::value;
use crate::answers::{driver_option, spelling};

/// The drivers of Debian's packages `nut-server` and `nut-snmp`. Debian 12 lacks `sms_ser`.
#[rustfmt::skip]
pub(crate) const DRIVERS: &[&str] = &[
    "al175", "apcsmart", "apcsmart-old", "apcupsd-ups", "bcmxcp", "bcmxcp_usb", "belkin", "belkinunv", "bestfcom",
    "bestfortress", "bestuferrups", "bestups", "blazer_ser", "blazer_usb", "clone", "clone-outlet", "dummy-ups",
    "etapro", "everups", "gamatronic", "genericups", "isbmex", "ivtscd", "liebert", "liebert-esp2", "masterguard",
    "metasys", "mge-shut", "mge-utalk", "microdowell", "microsol-apc", "nutdrv_atcl_usb", "nutdrv_qx",
    "nutdrv_siemens-sitop", "oneac", "optiups", "powercom", "powerpanel", "rhino", "richcomm_usb", "riello_ser",
    "riello_usb", "safenet", "sms_ser", "snmp-ups", "solis", "tripplite", "tripplite_usb", "tripplitesu",
    "upscode2", "usbhid-ups", "victronups",
];

pub(crate) fn driver(text: &str) -> Result<&'static str, String> {
    value::choice(text, DRIVERS).map_err(|_| {
        let near = spelling::nearest(text, DRIVERS.iter().copied()).map(|it| format!("did you mean `{it}`? "));
        format!(
            "{} is not a driver of Debian's nut-server or nut-snmp; {}`nut-scanner -U` names the driver of a UPS on USB, mostly \
             `usbhid-ups` or `nutdrv_qx`. For any other driver, run a NUT server, and name it as `server`",
            value::quote(text),
            near.unwrap_or_default()
        )
    })
}

/// Whether the driver accepts `auto` as its port.
pub(crate) fn finds_its_port(driver: &str) -> bool {
    driver.contains("usb") || ["nutdrv_qx", "dummy-ups"].contains(&driver)
}

pub(crate) fn server(text: &str) -> Result<String, String> {
    let wrong = || format!("{} is not NAME@HOST or NAME@HOST:PORT; `upsc -l HOST` lists the names", value::quote(text));
    let is_name = |name: &str| name.starts_with(char::is_alphanumeric) && value::is_alphanumeric_or(name, "._-");
    let (_, place) = text.split_once('@').filter(|(name, _)| is_name(name)).ok_or_else(wrong)?;
    let (host, port) = place.split_once(':').unwrap_or((place, "3493"));
    let is_valid = is_name(host) && port.parse::<u16>().is_ok_and(|port| port > 0);
    is_valid.then(|| text.to_owned()).ok_or_else(wrong)
}

pub(crate) fn option(text: &str) -> Result<String, String> {
    let line = value::line(text)?;
    let (key, setting) = driver_option(&line);
    if ["driver", "port", "community"].contains(&key) {
        Err(format!("`{key}` has a key of its own; move it there"))
    } else if key.to_lowercase().contains("password") {
        Err("options are shown in plans and reports; for SNMPv3 run a NUT server, and name it as `server`".to_owned())
    } else if key.is_empty() || !value::is_alphanumeric_or(key, "._-") {
        Err(format!("{} is not NAME or NAME=VALUE, as in ups.conf(5)", value::quote(text)))
    } else if setting.is_some_and(|it| it.starts_with(['"', '\'', '“', '”', '„', '‘', '’'])) {
        Err(format!(
            "the quotes in {} are not a pair of plain ones; write the value without quotes",
            value::quote(text)
        ))
    } else {
        Ok(line)
    }
}
