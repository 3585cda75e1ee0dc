//! The wizard's questions about backups.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;
use crate::ui::wizard::services::{PART, choose, is_due, secret};

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    if !is_due(known) {
        return None;
    }
    let draft = known.draft;
    let Some(kind) = draft.get("@backup") else {
        let choices = [
            ("to a server, by SFTP, S3 or REST", "server"),
            ("to a folder that both machines mount", "folder"),
            ("no backups: what is deleted or damaged is lost", "none"),
        ];
        let question = choose(known, "@backup", "Where should the VMs be backed up each night?", choices)?;
        return Some(question.because(known.step("backups", "backup")));
    };
    let text = |key: &str, text: &str| Question::text(key, PART, text, None).because(known.step("backups", key));
    let Some(place) = draft.get("backup.repository") else {
        return match kind.as_str() {
            "server" => {
                Some(text("backup.repository", "The repository (sftp:USER@HOST:/folder, s3:URL/BUCKET or rest:URL)"))
            }
            "folder" => Some(text("backup.repository", "Path of that folder")),
            _ => None,
        };
    };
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
