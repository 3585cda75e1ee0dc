//! Validates user data the way cloud-init reads it. cloud-init ignores a file that it does not recognise, and reports
//! that only inside the guest.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;

/// Headers of the user data formats that are accepted without inspection. Leading white space and case are ignored.
const OTHER_FORMS: [&str; 8] = [
    "#cloud-config-archive",
    "#cloud-config-jsonp",
    "#cloud-boothook",
    "#part-handler",
    "#include",
    "## template: jinja",
    "content-type:",
    "mime-version:",
];

/// The top-level keys of a cloud-config; empty for any other format. An error message is meant to follow the file's
/// name.
pub(super) fn keys(text: &str) -> Result<Vec<String>, String> {
    let first = text.trim_start().lines().next().unwrap_or_default().to_lowercase();
    if text.starts_with("#!") || OTHER_FORMS.iter().any(|start| first.starts_with(start)) {
        return Ok(Vec::new());
    }
    if !first.starts_with("#cloud-config") {
        return Err(
            "would be ignored by cloud-init; its first line has to be #cloud-config, or #! for a script".to_owned()
        );
    }
    // The parser takes quadratic time for nested brackets.
    if text.matches(['[', '{']).count() > 4000 {
        return Err("has more than 4000 opening brackets; put large files into it with `encoding: b64`".to_owned());
    }
    // The parser's own message may quote a password.
    if let Err(error) = serde_yaml::from_str::<IgnoredAny>(text) {
        return Err(format!("is not YAML, in line {}", error.location().map_or(1, |at| at.line())));
    }
    // A key may appear twice; the last occurrence wins.
    #[expect(clippy::zero_sized_map_values, reason = "a set would be read from a list")]
    let keys: Option<BTreeMap<String, IgnoredAny>> = serde_yaml::from_str(text)
        .map_err(|_| "would be ignored by cloud-init; a cloud-config has keys, such as `packages:`".to_owned())?;
    Ok(keys.unwrap_or_default().into_keys().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cloud_init_reads_is_accepted_and_nothing_else() {
        for (text, expected) in [
            ("#cloud-config\n", ""),
            ("\n  #Cloud-Config\r\nruncmd: [a]\r\n", "runcmd"),
            ("#cloud-config\nb: 1\na: { c: 1, c: 2 }\nb: 2\n", "a b"),
            ("#cloud-config-archive\n- content: x\n", ""),
            ("#!/bin/sh\n: [\n", ""),
        ] {
            assert_eq!(keys(text).map(|keys| keys.join(" ")).as_deref(), Ok(expected), "{text}");
        }
        for text in
            ["#cloud_config\na: 1", "# cloud-config\na: 1", "#cloud-config\n- a", "\n#!/bin/sh", "## template: go", ""]
        {
            assert!(keys(text).is_err_and(|why| why.contains("ignored")), "{text}");
        }
        assert_eq!(keys("#cloud-config\na: 1\nb: c: secret\n"), Err("is not YAML, in line 3".to_owned()));
    }
}
