//! The keys of the section `ups` of the answers file.

use super::nut;
use crate::answers::fields::Requirement::{Default, Optional, When};
use crate::answers::fields::Shape::{Any, OneOf, Pattern};
use crate::answers::fields::field::{Field, Kind, field, secret, text};
use crate::answers::load::form::{self, Form, forms};
use crate::answers::load::value;

forms! {
    UPS_DRIVER: "a driver of NUT", OneOf(nut::DRIVERS), nut::driver;
    UPS_USER: "a user of NUT", Any, value::line;
    UPS_PORT: "`auto`, a device or an address", Any, value::line;
    UPS_OPTION: "NAME or NAME=VALUE", Any, nut::option;
    UPS_SERVER: "NAME@HOST[:PORT]", Pattern("^[A-Za-z0-9._-]+@[A-Za-z0-9._-]+(:[0-9]+)?$"), nut::server;
}

pub(super) static FIELDS: &[Field] = &[
    field("ups", Kind::Sections, Optional, "One UPS for both nodes, or one for each; the nodes watch it with NUT."),
    text("ups[].feeds", &form::HOST_LABEL, Optional, "The node that it supplies; without this key, both."),
    text("ups[].driver", &UPS_DRIVER, When("there is no `server`"), "Most with USB take `usbhid-ups` or `nutdrv_qx`."),
    text("ups[].port", &UPS_PORT, Default("auto"), "Where the driver finds it; for `snmp-ups`, its address."),
    text(
        "ups[].cable",
        &form::HOST_LABEL,
        Optional,
        "The node with its data cable; by default the one it feeds, or the first.",
    ),
    secret("ups[].community", Optional, "For `snmp-ups`; without it, `public`."),
    field("ups[].options", Kind::Texts(&UPS_OPTION), Optional, "More settings of the driver, as in ups.conf(5)."),
    text("ups[].server", &UPS_SERVER, Optional, "Instead of a driver: the UPS on another NUT server."),
    text("ups[].user", &UPS_USER, Optional, "The login that makes `server` wait for the pair; without it, `monuser`."),
    secret("ups[].password", Optional, "The password of that login; without it, `secret`, as on a Synology NAS."),
];
