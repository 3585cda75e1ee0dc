//! The wizard's questions about encrypted disks.

use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::{Choice, Question};
use crate::ui::wizard::services::PART;

pub(super) fn question(known: &QuestionContext<'_>) -> Option<Question> {
    const UNLOCK: &str = "encryption.unlock";
    const TANG: &str = "encryption.tang";
    let draft = &known.draft;
    let question = match draft.get(UNLOCK) {
        None if !known.new
            || draft.has("@encryption")
            || draft.get("storage.layout").is_some_and(|it| it == "ocfs2") =>
        {
            return None;
        }
        None => {
            let choices = vec![
                Choice::value("no", "@encryption", "none"),
                Choice::value(
                    "yes, with the TPM: protects a disk that leaves the server, but not a stolen server",
                    UNLOCK,
                    "tpm",
                ),
                Choice::value(
                    "yes, with a Tang server: protects a disk or a server that leaves your network",
                    UNLOCK,
                    "tang",
                ),
                Choice::value(
                    "yes, with both: also protects a disk that is read elsewhere in your network",
                    UNLOCK,
                    "both",
                ),
            ];
            Question::choose("@encryption", PART, "Encrypt the disks of the VMs?", choices).proposed("Disk encryption")
        }
        Some(unlock) if unlock.eq_ignore_ascii_case("tpm") || draft.has(TANG) => return None,
        Some(_) => {
            let witness = draft.has("witness.ssh").then(|| "witness".to_owned());
            Question::text(
                TANG,
                PART,
                "The Tang server on a third machine (its URL, or `witness` to set one up there)",
                witness,
            )
        }
    };
    Some(question.because(known.step("encryption", "encryption")))
}
