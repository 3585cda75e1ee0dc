//! Condenses restic's errors into one line: the cause, and what to do.

use super::host;
use crate::features::backup::protocol::PROGRAM;

const FULL: [&str; 6] =
    ["no space left", "quota", "Quota", "torage backend has reached", "SSH_FX_FAILURE", "Insufficient Storage"];
const DAMAGED: [&str; 7] = [
    "ciphertext verification failed",
    "not found in repository",
    "not found in index",
    "invalid data returned",
    "repository contains errors",
    "wrong data returned",
    "loading blob",
];

pub(super) fn is_full(said: &str) -> bool {
    FULL.iter().any(|words| said.contains(words))
}

pub(super) fn is_locked(said: &str) -> bool {
    said.contains("already locked")
}

pub(super) fn is_damaged(said: &str) -> bool {
    let lacks_pack = said.contains("<data/") && (said.contains("does not exist") || said.contains("no such file"));
    lacks_pack || DAMAGED.iter().any(|words| said.contains(words))
}

pub(super) fn explain(said: &str) -> String {
    let has = |words: &[&str]| words.iter().any(|words| said.contains(words));
    if has(&["wrong password"]) {
        "the repository has another password; correct backup.password in the answers, and run hapair install".to_owned()
    } else if is_full(said) {
        format!(
            "the repository is full, or can't be written; make room there, or lower backup.keep and run `{PROGRAM} prune` on a node"
        )
    } else if is_locked(said) {
        format!("the repository is locked; if nobody is using it, run `{PROGRAM} restic unlock` on a node")
    } else if has(&["Host key verification failed"]) {
        "the server's host key is unknown or has changed; give its fingerprint as backup.host_key, and run hapair install".to_owned()
    } else if has(&["Permission denied ("]) {
        let key = std::fs::read_to_string("/root/.ssh/id_ed25519.pub").unwrap_or_default();
        format!("the server refuses the login; add this line to its authorized_keys: {}", key.trim())
    } else if has(&["401 Unauthorized", "signature we calculated", "Access Key Id you provided"]) {
        "the server refuses the login; correct `login`, or `access_key` and `secret_key`, in the answers, and run hapair install".to_owned()
    } else if has(&["403 Forbidden"]) {
        "the server refuses to change the repository; if it only appends, set `append_only: true` and prune on the server".to_owned()
    } else if has(&["x509: "]) {
        "the server's certificate is not trusted; put its authority into /usr/local/share/ca-certificates on both nodes, and run \
         update-ca-certificates"
            .to_owned()
    } else if is_damaged(said) && !has(&["connection refused", "connection lost", "i/o timeout"]) {
        format!(
            "the repository is damaged: {}; use another backup or the copy, and see `{PROGRAM} check --all` on a node",
            reason(said)
        )
    } else {
        format!(
            "the repository can't be reached or used: {}; check it with `{PROGRAM} restic snapshots` on {}",
            reason(said),
            host::name()
        )
    }
}

/// Extracts the relevant lines of restic's errors, or else the last line.
fn reason(said: &str) -> String {
    let matters = |line: &&str| {
        ["Fatal", "subprocess ssh", "unable"].iter().any(|start| line.starts_with(start))
            || line.contains("returned error")
    };
    let mut lines: Vec<&str> = said.lines().filter(matters).take(2).collect();
    if lines.is_empty() {
        lines.extend(said.lines().rfind(|line| !line.trim().is_empty()));
    }
    lines.join(" ").chars().take(400).collect()
}
