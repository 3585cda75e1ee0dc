//! Encrypted pools: LUKS2 below LVM. All devices of a pair have one key, which is also the owner's recovery key. Each node keeps that
//! key sealed by Clevis, to its TPM, to a Tang server or to both.

pub mod action;
pub mod answers;
mod check;
pub mod cli;
mod command;
mod fields;
mod recovery_key;
mod status;
mod system;
mod wizard;

use super::{Feature, Section};

/// The script that does all work with keys and devices on a node: `templates/encryption/script.tera`.
const SCRIPT: &str = "/usr/local/sbin/hapair-crypt";

pub(super) static HOOKS: Feature = Feature {
    section: Some(Section {
        key: "encryption",
        fields: fields::FIELDS,
        listed_before: "link_encryption",
        is_set: |answers| answers.encryption.is_some(),
        variables: answers::variables,
        conditions: &[
            ("unlock_by_tpm", |answers| answers.encryption.as_ref().is_some_and(|it| it.unlock.uses_tpm())),
            ("encrypted_system", |answers| answers.encryption.is_some() && answers.system.is_some()),
            ("tang_on_witness", |answers| answers.encryption.as_ref().is_some_and(answers::Encryption::uses_witness)),
        ],
        step: "encryption",
        marker: "/etc/hapair/disk-key.jwe",
        follows_vms: false,
        changes_alone: false,
        needs_peer: false,
    }),
    question: wizard::question,
    warnings: check::warnings,
    after_install: |setup| system::note_host_keys(setup).and_then(|()| recovery_key::after_install(setup)),
    status_reads: status::reads,
    add_problems: status::add_problems,
    report: status::report,
    ..Feature::NONE
};
