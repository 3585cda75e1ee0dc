//! Quoting for a POSIX shell: the only place that does it, for hapair itself and for the scripts that it prints.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// The shell function `quoted`, which applies the same quoting inside a generated script.
pub const FUNCTION: &str = include_str!("quoted.sh");

/// Words that a shell treats as keywords when they come first and are not quoted.
const RESERVED: [&str; 16] = [
    "case", "do", "done", "elif", "else", "esac", "fi", "for", "function", "if", "in", "select", "then", "time",
    "until", "while",
];

/// One argument, quoted if a shell would not read it literally.
pub fn word(text: &str) -> String {
    if is_plain(text) { text.to_owned() } else { quoted(text) }
}

/// A command as you would type it: a shell splits it into exactly these arguments.
pub fn line(argv: &[String]) -> String {
    let Some((program, args)) = argv.split_first() else { return String::new() };
    // If it came first and unquoted, `a=b` would be an assignment and `if` a keyword.
    let own = program.contains('=') || RESERVED.contains(&program.as_str());
    let program = if own { quoted(program) } else { word(program) };
    std::iter::once(program).chain(args.iter().map(|text| word(text))).collect::<Vec<_>>().join(" ")
}

/// Like [`line()`], for a login shell that may be csh or fish. Requires `base64` on the remote machine.
pub fn for_any_shell(argv: &[String]) -> String {
    format!(r#"sh -c 'eval "exec $(echo {} | base64 -d)"'"#, STANDARD.encode(line(argv)))
}

fn is_plain(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"_@%+=:,./-".contains(&b))
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::disallowed_methods)]
    use super::*;
    use proptest::prelude::*;
    use std::process::Command;

    #[test]
    fn only_what_needs_it() {
        let cases = [
            ("drbdadm", "drbdadm"),
            ("/dev/sda3", "/dev/sda3"),
            ("--size=5G", "--size=5G"),
            ("root@10.0.0.1:/x,y", "root@10.0.0.1:/x,y"),
            ("", "''"),
            ("a b", "'a b'"),
            ("it's", r"'it'\''s'"),
            ("$HOME", "'$HOME'"),
            ("~", "'~'"),
            ("*", "'*'"),
            ("é", "'é'"),
        ];
        for (text, want) in cases {
            assert_eq!(word(text), want);
        }
        assert_eq!(line(&["A=b".to_owned(), "A=b".to_owned()]), "'A=b' A=b");
        assert_eq!(line(&["if".to_owned(), "if".to_owned()]), "'if' if");
        assert_eq!(line(&[]), "");
    }

    /// Any text without NUL, with more characters that are special to a shell than chance would give.
    fn text() -> impl Strategy<Value = String> {
        let nasty = prop::sample::select(" '\"$`\\*?[]{}!#~&|;<>()\n\t=-%^éa0/".chars().collect::<Vec<_>>());
        let any = any::<char>().prop_filter("no NUL in an argument", |c| *c != '\0');
        prop::collection::vec(prop_oneof![3 => nasty, 1 => any], 0..12).prop_map(|c| c.into_iter().collect())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(200))]
        #[test]
        fn a_shell_reads_back_what_was_quoted(args in prop::collection::vec(text(), 0..6)) {
            let mut argv = vec!["printf".to_owned(), r"%s\000".to_owned(), "first".to_owned()];
            argv.extend(args);
            let out = Command::new("sh").arg("-c").arg(line(&argv)).output().unwrap();
            let want: Vec<u8> = argv[2..].iter().flat_map(|a| [a.as_bytes(), b"\0"].concat()).collect();
            prop_assert_eq!(&out.stdout, &want);
            let out = Command::new("tcsh").arg("-fc").arg(for_any_shell(&argv)).output().unwrap();
            prop_assert_eq!(&out.stdout, &want);
            // A generated script quotes the arguments a second time, for the shell on the node.
            for shell in ["dash", "bash"] {
                let script = format!("{FUNCTION}line=$(quoted {})\nexec sh -c \"$line\"", line(&argv));
                let out = Command::new(shell).arg("-c").arg(script).output().unwrap();
                prop_assert_eq!(&out.stdout, &want, "{}", shell);
            }
        }
    }
}
