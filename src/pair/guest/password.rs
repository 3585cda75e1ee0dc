//! Masks passwords in a configuration of any format, such as those of VNC or SPICE displays or in QEMU options.

use crate::answers::MASK;

/// Substrings that mark a setting's name as a password.
const NAMES: [&str; 3] = ["passw", "passphrase", "secret,"];

/// The text with every password replaced by [`MASK`]; `None` if there is no password. Errs on the side of masking too
/// much.
pub fn masked(text: &str) -> Option<String> {
    // Only ASCII is converted to lower case, so the positions stay the same.
    let lower = text.to_ascii_lowercase();
    let mut out = String::new();
    let mut done = 0;
    let mut from = 0;
    while let Some(at) = NAMES.iter().filter_map(|name| lower[from..].find(name)).min() {
        let name = from + at;
        from = name + 1;
        let Some((start, end)) = value(text, &lower, name).filter(|(start, end)| *start >= done && end > start) else {
            continue;
        };
        out.push_str(&text[done..start]);
        out.push_str(MASK);
        done = end;
        from = end;
    }
    (done > 0).then(|| out + &text[done..])
}

/// The range of the value that belongs to the name at a position.
fn value(text: &str, lower: &str, name: usize) -> Option<(usize, usize)> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
    // QEMU's `-object secret,id=ID,data=VALUE`.
    let name = match lower[name..].strip_prefix("secret,") {
        Some(rest) => name + "secret,".len() + rest.split(['\n', '"', '\'']).next()?.find("data=")?,
        None => name,
    };
    let after = name + text[name..].find(|c| !is_name(c))?;
    let spaces = |at: usize| at + text[at..].len() - text[at..].trim_start().len();
    let sign = spaces(after);
    let rest = &text[sign..];
    // `<password>VALUE</password>`.
    if rest.starts_with('>') {
        return Some((sign + 1, sign + rest.find('<').unwrap_or(rest.len())));
    }
    let start = spaces(sign + rest.strip_prefix(['=', ':']).map(|_| 1)?);
    let rest = &text[start..];
    let Some(quote) = rest.chars().next().filter(|c| *c == '"' || *c == '\'') else {
        return Some((start, start + rest.find([',', '"', '\'', '\n', '<']).unwrap_or(rest.len())));
    };
    let mut escaped = false;
    let end = rest[1..].find(|c| {
        let ends = c == quote && !escaped;
        escaped = c == '\\' && !escaped;
        ends
    });
    Some((start + 1, start + 1 + end.unwrap_or(rest.len() - 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_hidden_wherever_they_stand() {
        for (text, shown) in [
            ("vncpasswd = \"hush\"\nmemory = 1\n", "vncpasswd = \"********\"\nmemory = 1\n"),
            (
                "vfb = [ 'type=vnc,vncpasswd=hush,vnclisten=0.0.0.0' ]",
                "vfb = [ 'type=vnc,vncpasswd=********,vnclisten=0.0.0.0' ]",
            ),
            ("SpicePasswd='hu\\'sh' # x", "SpicePasswd='********' # x"),
            ("<graphics type='vnc' passwd='hush' port='-1'/>", "<graphics type='vnc' passwd='********' port='-1'/>"),
            ("<graphics passwd =\n  \"hu'sh\"/>", "<graphics passwd =\n  \"********\"/>"),
            ("<password>hush</password>", "<password>********</password>"),
            ("<qemu:arg value='secret,id=s0,data=hush'/>", "<qemu:arg value='secret,id=s0,data=********'/>"),
            ("passwd=\"hush\" é passwd=\"hush\"", "passwd=\"********\" é passwd=\"********\""),
            ("vncpasswd=\"hush", "vncpasswd=\"********"),
        ] {
            assert_eq!(masked(text).as_deref(), Some(shown));
        }
        for text in ["", "name = \"vm01\"\n", "<secret type='ceph' uuid='1'/>", "vncpasswd=\"\"", "# no password here"]
        {
            assert_eq!(masked(text), None, "{text}");
        }
    }
}
