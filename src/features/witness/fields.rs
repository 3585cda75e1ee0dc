//! The keys of the section `witness` of the answers file.

use crate::answers::fields::Requirement::{Optional, When};
use crate::answers::fields::field::{Field, Kind, field, text};
use crate::answers::load::form;

pub(super) static FIELDS: &[Field] = &[
    field(
        "witness",
        Kind::Section,
        Optional,
        "A third Debian machine, whose quorum vote decides which node may keep running.",
    ),
    text(
        "witness.ssh",
        &form::SSH,
        When("`witness` is set"),
        "The SSH login for the witness, in the same form as `ssh` of a node.",
    ),
    text("witness.host_key", &form::HOST_KEY, Optional, "Fingerprint of the witness's SSH host key."),
    text(
        "witness.address",
        &form::HOST,
        Optional,
        "The address at which the nodes reach the witness on TCP port 5403. The default is the host in `witness.ssh`.",
    ),
];
