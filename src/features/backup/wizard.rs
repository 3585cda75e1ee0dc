//! The wizard's questions about backups.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;
use crate::ui::wizard::services::{PART, is_due, secret, value_or_none};

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    if !is_due(known) {
        return None;
    }
    let draft = known.draft;
    if !draft.has("@backup") {
        let check = |typed: &str| Ok(vec![("backup.repository".to_owned(), typed.to_owned())]);
        let text = "Where should the VMs be backed up each night? sftp:USER@HOST:/folder, s3:URL/BUCKET, rest:URL, a folder \
                    that both machines mount, or `none`";
        return Some(value_or_none(known, "backup", text, check)?.because(known.step("backups", "backup")));
    }
    let text = |key: &str, text: &str| Question::text(key, PART, text, None).because(known.step("backups", key));
    let place = draft.get("backup.repository")?;
    let keys: &[(&str, &str)] = match place.split(':').next()? {
        "sftp" if !draft.has("backup.host_key") => {
            return Some(text(
                "backup.host_key",
                "Fingerprint of that server (there: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub)",
            ));
        }
        "s3" => &[("backup.access_key", "The access key"), ("backup.secret_key", "The secret key")],
        "rest" => &[("backup.login", "USER:PASSWORD for that server")],
        _ => &[],
    };
    let password = ("backup.password", "A password to encrypt the backups with");
    let (key, text) = keys.iter().chain([&password]).find(|(key, _)| !draft.has(key))?;
    Some(secret(known, "backups", key, text, &[]))
}
