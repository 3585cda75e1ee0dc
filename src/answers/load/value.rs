//! Checks each kind of value. Every error says what is wrong and what to do.

use std::borrow::Cow;

use crate::answers::{Image, MASK, PCI_PORTS};

pub(crate) const MIB: u64 = 1024 * 1024;

/// The privilege levels at which a BMC user is allowed to switch the power.
pub(crate) const PRIVILEGES: &[&str] = &["OPERATOR", "ADMINISTRATOR"];

/// A regular expression that matches a word in upper or lower case.
pub(crate) fn any_case(word: &str) -> String {
    let letter = |c: char| match c {
        '.' => "[.]".to_owned(),
        c if c.is_ascii_alphabetic() => format!("[{}{}]", c.to_ascii_uppercase(), c.to_ascii_lowercase()),
        c => c.to_string(),
    };
    word.chars().map(letter).collect()
}

/// Words that may precede a secret in a text that should not contain one, such as `admin password=...`.
const SECRET_MARKERS: [&str; 4] = ["pass", "pwd", "secret", "token"];

/// A text with possible secrets masked: the password in a URL or a login, and whatever follows a word such as `password`.
pub(crate) fn masked(text: &str) -> Cow<'_, str> {
    let host = text.find("://").map_or(0, |scheme| scheme + 3);
    let colon = text[host..]
        .rfind('@')
        .and_then(|at| text[host..host + at].find(':').map(|colon| (host + colon + 1, host + at)));
    if let Some((from, to)) = colon {
        return Cow::Owned(format!("{}{MASK}{}", &text[..from], masked(&text[to..])));
    }
    let lower = text.to_ascii_lowercase();
    let told = SECRET_MARKERS.iter().filter_map(|word| lower.find(word)).min();
    let secret = told.and_then(|word| {
        let after = word + text[word..].find([':', '=', ' ', '\t'])?;
        let value = after + text[after..].find(|c: char| !":= \t".contains(c))?;
        Some(value)
    });
    match secret {
        Some(value) => Cow::Owned(format!("{}{MASK}", &text[..value])),
        None => Cow::Borrowed(text),
    }
}

/// A value in backticks, shortened, without control characters and with possible secrets masked.
pub(crate) fn quote(text: &str) -> String {
    let text = &masked(text);
    let mut shown: String = text.chars().take(60).flat_map(char::escape_debug).collect();
    if text.chars().count() > 60 {
        shown.push_str("...");
    }
    format!("`{}`", shown.replace("\\'", "'").replace("\\\"", "\""))
}

pub(crate) fn is_alphanumeric_or(text: &str, others: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}

/// Matches the text against the choices, case-insensitively.
pub(crate) fn choice<'c>(text: &str, choices: &[&'c str]) -> Result<&'c str, String> {
    if let Some(found) = choices.iter().find(|choice| choice.eq_ignore_ascii_case(text)) {
        return Ok(found);
    }
    if let [only] = choices {
        return Err(format!("{} is not `{only}`; write `{only}` or delete the line", quote(text)));
    }
    Err(format!("{} is not a valid choice; use one of {}", quote(text), choices.join(", ")))
}

pub(crate) fn cluster(text: &str) -> Result<String, String> {
    let right = (1..=15).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
        && !text.starts_with('-')
        && !text.ends_with('-');
    if right {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not a cluster name; use 1 to 15 characters from a-z, 0-9 and `-`, with no `-` at \
         either end",
        quote(text)
    ))
}

/// Whether a path is absolute and normalised: no empty, `.` or `..` components.
fn normalised(text: &str, others: &str) -> bool {
    text.starts_with('/')
        && is_alphanumeric_or(text, others)
        && text[1..].split('/').all(|part| !part.is_empty() && part != "." && part != "..")
}

pub(crate) fn device(text: &str) -> Result<String, String> {
    const NOT_DISKS: &[&str] = &["null", "zero", "full", "random", "urandom", "mem", "tty", "console"];
    let shown = quote(text);
    let name = text.strip_prefix("/dev/").unwrap_or_default();
    if name.is_empty() || !normalised(text, "/._:+@=-") {
        return Err(format!(
            "{shown} is not a device; write an absolute path such as /dev/sda3 or \
             /dev/disk/by-id/..."
        ));
    }
    if name.starts_with("drbd") {
        return Err(format!("{shown} is DRBD's own device; give the partition underneath it"));
    }
    if NOT_DISKS.contains(&name) || name.starts_with("shm/") || name.starts_with("pts/") {
        return Err(format!("{shown} is not a disk or a partition; give one, such as /dev/sda3"));
    }
    Ok(text.to_owned())
}

pub(crate) fn volume_group(text: &str) -> Result<String, String> {
    if text == "hapair" {
        return Err("hapair needs the name `hapair` for a group of its own; rename yours with vgrename".to_owned());
    }
    if (1..=100).contains(&text.len()) && is_alphanumeric_or(text, "._+-") && !text.starts_with(['-', '.']) {
        return Ok(text.to_owned());
    }
    Err(format!("{} is not the name of a volume group; write one that `vgs` lists, without /dev", quote(text)))
}

pub(crate) fn erase(text: &str) -> Result<String, String> {
    const NOT_NAMES: &[&str] = &["true", "yes", "y", "on", "false", "no", "n", "off", "all", "force"];
    if text.is_empty() || NOT_NAMES.contains(&text.to_lowercase().as_str()) {
        return Err(format!(
            "{} does not name a disk; give the serial number (`lsblk -o NAME,SERIAL`) or the name in \
             /dev/disk/by-id of the disk that may be erased",
            quote(text)
        ));
    }
    if text.chars().any(char::is_control) {
        return Err(format!("{} contains a control character; delete it", quote(text)));
    }
    Ok(text.to_owned())
}

/// A serial number as udev reports it, which has none of the shell's special characters.
pub(crate) fn serial(text: &str) -> Result<String, String> {
    if !text.starts_with(|first: char| first.is_ascii_alphanumeric()) || !is_alphanumeric_or(text, "#+-.:=@_") {
        return Err(format!("{} is not a serial number; `lsblk -d -o NAME,SIZE,MODEL,SERIAL` lists them", quote(text)));
    }
    Ok(text.to_owned())
}

pub(crate) fn time_zone(text: &str) -> Result<String, String> {
    if !text.starts_with(|first: char| first.is_ascii_uppercase()) || !is_alphanumeric_or(text, "/_+-") {
        return Err(format!("{} is not a time zone; write one like Europe/Berlin or Etc/UTC", quote(text)));
    }
    Ok(text.to_owned())
}

pub(crate) fn resource(text: &str) -> Result<String, String> {
    let right = (1..=32).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "_-".contains(c))
        && text.starts_with(|c: char| c.is_ascii_alphanumeric());
    if text == "all" {
        return Err("`all` means every resource to drbdadm; use another name".to_owned());
    }
    if right {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not a valid resource name; use 1 to 32 characters from a-z, 0-9, `_` and `-`, starting \
         with a letter or a digit",
        quote(text)
    ))
}

/// Accepts digits only: no sign, no `0x10`, no `1_000`, and no `010`, which might be octal.
pub(crate) fn decimal(text: &str, least: u16, most: u16) -> Option<u16> {
    text.parse().ok().filter(|number| (least..=most).contains(number) && number.to_string() == text)
}

pub(crate) fn vcpus(text: &str) -> Result<u32, String> {
    let wrong = || format!("{} is not a number of CPUs; use 1 to 512", quote(text));
    decimal(text, 1, 512).map(u32::from).ok_or_else(wrong)
}

pub(crate) fn timeout(text: &str) -> Result<u64, String> {
    let wrong = || format!("{} is not a number of seconds; use 10 to 7200", quote(text));
    decimal(text, 10, 7200).map(u64::from).ok_or_else(wrong)
}

pub(crate) fn disk_number(text: &str) -> Result<u32, String> {
    decimal(text, 1, 16)
        .map(u32::from)
        .ok_or_else(|| format!("{} is not the number of a disk; use 1 to 16", quote(text)))
}

pub(crate) fn pci_bus(text: &str) -> Result<u16, String> {
    decimal(text, 1, PCI_PORTS)
        .ok_or_else(|| format!("{} is not a PCI bus of a guest; use 1 to {PCI_PORTS}", quote(text)))
}

pub(crate) fn priority(text: &str) -> Result<u16, String> {
    decimal(text, 0, 100).ok_or_else(|| format!("{} is not a priority; use 0 to 100", quote(text)))
}

pub(crate) fn mount(text: &str) -> Result<String, String> {
    const WHOLE: &[&str] =
        &["bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "libx32", "proc", "run", "sbin", "sys", "tmp", "usr"];
    const ITSELF: &[&str] = &["/home", "/lost+found", "/media", "/opt", "/root", "/srv", "/var"];
    const BELOW_VAR: &[&str] = &["cache", "lib", "lock", "log", "run", "spool", "tmp"];
    let shown = quote(text);
    if text == "/" {
        return Err("`/` is the root file system; use an empty folder such as /drbd0".to_owned());
    }
    if !normalised(text, "/._-+") || text.len() > 200 {
        return Err(format!(
            "{shown} is not a plain absolute path; write one such as /drbd0: letters, digits, \
             `.`, `_`, `-`, no `//`, no `..`, no `/` at the end"
        ));
    }
    let first = text[1..].split('/').next().unwrap_or_default();
    let var = text.strip_prefix("/var/").is_some_and(|below| BELOW_VAR.contains(&below));
    if WHOLE.contains(&first) || ITSELF.contains(&text) || var {
        return Err(format!(
            "{shown} belongs to the system, and a mount would hide its contents; use an empty folder \
             such as /drbd0"
        ));
    }
    Ok(text.to_owned())
}

/// Parses the name of a pool. Without hyphens, a name is the same in LVM and in the kernel's device mapper.
pub(crate) fn pool(text: &str) -> Result<String, String> {
    let is_valid = text.len() <= 16
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    if is_valid {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not the name of a pool; use up to 16 lower-case letters and digits, starting with a letter",
        quote(text)
    ))
}

pub(crate) fn mirror(text: &str) -> Result<Option<String>, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(None);
    }
    let web = ["http://", "https://"].iter().find_map(|scheme| text.strip_prefix(scheme));
    if web.is_some_and(|rest| rest.split('/').next().is_some_and(|host| host.contains('@'))) {
        return Err("the URL contains a user or a password, which every user of the nodes could \
                    read; remove it"
            .to_owned());
    }
    let host = web.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_alphanumeric()));
    let file = text.strip_prefix("file:").is_some_and(|path| path.starts_with('/'));
    if (host || file) && is_alphanumeric_or(text, ":/._-+~%,=@") {
        return Ok(Some(text.to_owned()));
    }
    Err(format!("{} is not the URL of a mirror; write `none`, http://..., https://... or file:/...", quote(text)))
}

/// `file:` and an absolute path.
fn file(text: &str) -> Option<Result<String, String>> {
    let path = text.strip_prefix("file:")?;
    let right = path.starts_with('/') && path.len() > 1 && !path.ends_with('/');
    if right && !path.chars().any(char::is_control) {
        return Some(Ok(path.to_owned()));
    }
    Some(Err(format!("{} is not an absolute path; write file:/folder/name", quote(text))))
}

pub(crate) fn config(text: &str) -> Result<String, String> {
    file(text).unwrap_or_else(|| Err(format!("{} is not a file; write file:/folder/name.cfg", quote(text))))
}

pub(crate) fn image(text: &str) -> Result<Image, String> {
    match (text.to_ascii_lowercase().as_str(), file(text)) {
        ("demo", _) => Ok(Image::Demo),
        ("blank", _) => Ok(Image::Blank),
        (_, Some(path)) => path.map(|path| Image::File { path }),
        _ => Err(format!("{} is not an image; write demo, blank or file:/path", quote(text))),
    }
}

/// Splits `MACHINE:/path` into the machine's name and the path.
pub(crate) fn from(text: &str) -> Result<(String, String), String> {
    let wrong =
        || format!("{} does not say where the file is; write NODE:/path, or here:/path for this machine", quote(text));
    let (machine, path) = text.split_once(':').ok_or_else(wrong)?;
    if !path.starts_with('/') || path.ends_with('/') || machine.is_empty() || machine.eq_ignore_ascii_case("file") {
        return Err(wrong());
    }
    Ok((machine.to_owned(), path.to_owned()))
}

/// Whether a text is meant as the URL of a download.
pub(crate) fn is_url(text: &str) -> bool {
    ["http://", "https://"].iter().any(|scheme| text.starts_with(scheme))
}

/// Like [`from`], but also accepts a URL.
pub(crate) fn image_source(text: &str) -> Result<String, String> {
    let Some((_, rest)) = text.split_once("://").filter(|_| is_url(text)) else {
        return from(text).map(|_| text.to_owned());
    };
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if host.contains('@') {
        return Err("the URL contains a user or a password; download the file yourself, and name that".to_owned());
    }
    if host.is_empty() || text.ends_with('/') || !text.chars().all(|c| c.is_ascii_graphic()) {
        return Err(format!("{} is not the URL of a file; copy it again, without spaces", quote(text)));
    }
    Ok(text.to_owned())
}

pub(crate) fn sha256(text: &str) -> Result<String, String> {
    if text.len() == 64 && text.chars().all(|c| c.is_ascii_hexdigit()) {
        return Ok(text.to_ascii_lowercase());
    }
    Err(format!("{} is not a SHA-256 checksum; write the 64 digits that `sha256sum` prints", quote(text)))
}

pub(crate) fn instance_id(text: &str) -> Result<String, String> {
    if (1..=64).contains(&text.len()) && is_alphanumeric_or(text, "._-") {
        return Ok(text.to_owned());
    }
    Err(format!("{} is not an instance id; use 1 to 64 letters, digits, `.`, `_` and `-`", quote(text)))
}

pub(crate) fn flag(text: &str) -> Result<bool, String> {
    choice(text, &["true", "false"]).map(|word| word == "true")
}

pub(crate) fn user(text: &str) -> Result<String, String> {
    let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "_-".contains(c);
    if text.len() <= 32
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(plain)
        && text != "root"
    {
        return Ok(text.to_owned());
    }
    Err(format!("{} is not a name for a new user; use up to 32 characters from a-z, 0-9, `_` and `-`", quote(text)))
}

pub(crate) fn vm_name(text: &str) -> Result<String, String> {
    // The name is also an id in the cluster's XML, and XML ids begin with a letter.
    let right = text.len() <= 63
        && is_alphanumeric_or(text, "._-")
        && text.starts_with(|c: char| c.is_ascii_alphabetic())
        && !text.ends_with('.')
        && !text.contains("..");
    if right {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not a valid VM name; use 1 to 63 letters, digits, `.`, `_` and `-`, no spaces, starting with a letter",
        quote(text)
    ))
}

pub(crate) fn bridge(text: &str) -> Result<Option<String>, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(None);
    }
    if (1..=15).contains(&text.len()) && is_alphanumeric_or(text, "._-") && !text.starts_with(['-', '.']) {
        return Ok(Some(text.to_owned()));
    }
    Err(format!(
        "{} is not a valid bridge name; write `none` or a name of at most 15 characters, such as br0",
        quote(text)
    ))
}

/// Validates a MAC address, and normalises it to lower case with colons.
pub(crate) fn mac(text: &str) -> Result<String, String> {
    let octets: Option<Vec<u8>> = text
        .split([':', '-'])
        .map(|octet| u8::from_str_radix(octet, 16).ok().filter(|_| octet.len() == 2 && !octet.starts_with('+')))
        .collect();
    let Some(&[first, ..]) = octets.as_deref().filter(|octets| octets.len() == 6) else {
        return Err(format!("{} is not a MAC address; write six bytes such as 52:54:00:12:34:56", quote(text)));
    };
    if first & 1 == 1 {
        return Err(format!(
            "{} is a multicast address, not that of a single machine; use one whose first byte is even",
            quote(text)
        ));
    }
    // libvirt uses addresses that begin with fe for the host's end of a guest's interface, and refuses them for the guest.
    if first == 0xfe || octets.iter().flatten().all(|octet| *octet == 0) {
        return Err(format!("{} can't be the address of a VM; use another, such as 52:54:00:12:34:56", quote(text)));
    }
    Ok(text.to_lowercase().replace('-', ":"))
}

pub(crate) fn agent(text: &str) -> Result<String, String> {
    let name = text.strip_prefix("fence_").unwrap_or_default();
    if !name.is_empty() && is_alphanumeric_or(name, "_-") {
        return Ok(text.to_owned());
    }
    Err(format!(
        "{} is not a fence agent; give the name of one, such as fence_apc_snmp (`stonith_admin -I` on a \
         node lists them)",
        quote(text)
    ))
}

/// A value for a configuration file: a single line, not empty.
pub(crate) fn line(text: &str) -> Result<String, String> {
    if text.is_empty() {
        return Err("is empty; give a value".to_owned());
    }
    if text.chars().any(char::is_control) {
        return Err("contains a line break or a control character; give a single line".to_owned());
    }
    Ok(text.to_owned())
}

/// A BMC user name. IPMI 2.0, 22.28 "Set User Name": sixteen bytes; ipmitool refuses a longer one.
pub(crate) fn bmc_user(text: &str) -> Result<String, String> {
    const MOST: usize = 16;
    if text.len() > MOST {
        return Err(format!("{} is too long; IPMI allows at most {MOST} bytes", quote(text)));
    }
    line(text)
}

/// An IPMI privilege level that is allowed to switch the power (IPMI 2.0, 6.8), as ipmitool expects it.
pub(crate) fn privilege(text: &str) -> Result<String, String> {
    let level = text.to_ascii_uppercase();
    match level.as_str() {
        "ADMIN" => Ok("ADMINISTRATOR".to_owned()),
        "USER" | "CALLBACK" => Err(format!(
            "{} is not allowed to switch the power; give the user of the BMC the level OPERATOR",
            quote(text)
        )),
        _ => choice(&level, PRIVILEGES).map(str::to_owned),
    }
}

/// Validates a score from `least` to `most`. A side without a limit allows INFINITY.
fn score(text: &str, least: Option<i32>, most: Option<i32>) -> Option<String> {
    let word = text.to_ascii_uppercase();
    match word.as_str() {
        "INFINITY" if most.is_none() => return Some(word),
        "-INFINITY" if least.is_none() => return Some(word),
        _ => {}
    }
    let number = text.parse::<i32>().ok().filter(|n| n.to_string() == text)?;
    let right = number >= least.unwrap_or(-1_000_000) && number <= most.unwrap_or(1_000_000);
    right.then(|| text.to_owned())
}

pub(crate) fn stickiness(text: &str) -> Result<String, String> {
    score(text, Some(0), None)
        .ok_or_else(|| format!("{} is not a valid score; use a number from 0 to 1000000, or INFINITY", quote(text)))
}

pub(crate) fn failure_stickiness(text: &str) -> Result<String, String> {
    score(text, None, Some(0))
        .ok_or_else(|| format!("{} is not a valid score; use a number from -1000000 to 0, or -INFINITY", quote(text)))
}
