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
    field(
        "ups",
        Kind::Sections,
        Optional,
        "One UPS for both nodes, or one UPS for each node. The nodes monitor the UPS with NUT (Network UPS Tools).",
    ),
    text(
        "ups[].feeds",
        &form::HOST_LABEL,
        Optional,
        "The node that the UPS supplies. Without this key, the UPS supplies both nodes.",
    ),
    text(
        "ups[].driver",
        &UPS_DRIVER,
        When("there is no `server`"),
        "The NUT driver for the UPS. Most USB models use `usbhid-ups` or `nutdrv_qx`.",
    ),
    text(
        "ups[].port",
        &UPS_PORT,
        Default("auto"),
        "The port on which the driver finds the UPS; for `snmp-ups`, the network address of the UPS.",
    ),
    text(
        "ups[].cable",
        &form::HOST_LABEL,
        Optional,
        "The node to which the data cable of the UPS is connected. The default is the node in `feeds`, or else the first node.",
    ),
    secret("ups[].community", Optional, "The SNMP community for the driver `snmp-ups`. The default is `public`."),
    field(
        "ups[].options",
        Kind::Texts(&UPS_OPTION),
        Optional,
        "Additional settings for the driver, as described in ups.conf(5).",
    ),
    text("ups[].server", &UPS_SERVER, Optional, "A UPS on an external NUT server, instead of `driver`."),
    text(
        "ups[].user",
        &UPS_USER,
        Optional,
        "The user with which the nodes log in to `server`, so that the server waits for the pair to shut down. The default is `monuser`.",
    ),
    secret(
        "ups[].password",
        Optional,
        "The password of `user` on the NUT server. The default is `secret`, as on a Synology NAS.",
    ),
];
