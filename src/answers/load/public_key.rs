//! Validates a line of a `.pub` file. Errors never quote the line, because it may be a private key.

use ssh_key::{Certificate, PublicKey};

/// How the names of the key types begin.
const TYPES: [&str; 6] = ["ssh-ed25519", "ssh-rsa", "ssh-dss", "ecdsa-sha2-", "sk-ssh-ed25519", "sk-ecdsa-"];

fn is_whole(kind: &str, key: &str) -> bool {
    let line = format!("{kind} {key}");
    PublicKey::from_openssh(&line).is_ok() || Certificate::from_openssh(&line).is_ok()
}

pub(crate) fn parse(text: &str) -> Result<String, String> {
    let line = text.trim().replace('\t', " ");
    let words: Vec<&str> = line.split_whitespace().collect();
    // If two files were concatenated without a line break, the second key's type is the end of a longer word.
    let begins_key = |pair: &&[&str]| TYPES.iter().any(|kind| pair[0].contains(kind)) && pair[1].starts_with("AAAA");
    let later_keys = words.windows(2).skip(1).filter(begins_key).count();
    let is_key = matches!(words[..], [kind, key, ..] if is_whole(kind, key));
    let why = if line.contains("PRIVATE KEY") || line.starts_with("PuTTY-User-Key-File") {
        "this is a private key, which must stay with you; give the public one, whose name ends with .pub"
    } else if line.contains("BEGIN SSH2 PUBLIC KEY") {
        "this key is in the form that PuTTY saves; `ssh-keygen -i -f FILE` prints the line that is needed"
    } else if words.windows(2).filter(begins_key).count() > 1 {
        "this line has two keys; put each on a line of its own"
    } else if is_key && !line.contains(char::is_control) {
        return Ok(line);
    } else if !is_key && words.windows(2).take(1).any(|pair| begins_key(&pair)) {
        "this key is incomplete or damaged; copy its whole line again, without a line break"
    } else if later_keys > 0 {
        "this key has options of authorized_keys before it; remove them, or give the line in `user_data`"
    } else {
        "this is not a public SSH key; give the line in a file such as ~/.ssh/id_ed25519.pub"
    };
    Err(why.to_owned())
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    fn key(kind: &str, lengths: &[u8]) -> String {
        let field = |bytes: &[u8]| [&u32::try_from(bytes.len()).expect("short").to_be_bytes(), bytes].concat();
        let rest = lengths.iter().flat_map(|length| field(&vec![7; usize::from(*length)]));
        format!("{kind} {}", STANDARD.encode(field(kind.as_bytes()).into_iter().chain(rest).collect::<Vec<_>>()))
    }

    #[test]
    fn a_key_is_accepted_whole_and_at_no_other_length() {
        for line in [key("ssh-ed25519", &[32]), key("ssh-rsa", &[3, 255]), key("sk-ssh-ed25519@openssh.com", &[32, 4])]
        {
            assert_eq!(parse(&format!("{}\tme@desk", line.replace(' ', "\t"))), Ok(format!("{line} me@desk")));
            assert!((0..line.len()).all(|end| parse(&line[..end]).is_err()), "{line}");
        }
    }

    #[test]
    fn another_form_is_named() {
        let one = key("ssh-ed25519", &[32]);
        for (line, why) in [
            (format!("{one} me {one} you"), "two keys"),
            (format!("{one} me@desk{one} you"), "two keys"),
            (format!("{one}{one}"), "two keys"),
            (format!("{one} me,{}", key("ssh-rsa", &[3, 255])), "two keys"),
            (format!("no-pty,command=\"a b\" {one}"), "options"),
            (key("ssh-rsa", &[3]), "incomplete"),
            ("---- BEGIN SSH2 PUBLIC KEY ----".to_owned(), "ssh-keygen -i"),
            ("me@desk".to_owned(), "not a public SSH key"),
        ] {
            assert!(parse(&line).is_err_and(|said| said.contains(why) && !said.contains("AAAA")), "{line}");
        }
    }
}
