//! A disk's SMART health, parsed from the JSON output of smartctl.

use serde_json::Value;

/// ATA attributes whose value falls from 100 to 0 with the life that is left, as smartmontools' drivedb.h names them.
const LIFE_LEFT: [&str; 11] = [
    "SSD_Life_Left",
    "SSD_Life_Left_Perc",
    "Percent_Lifetime_Remain",
    "Percent_Life_Remaining",
    "Remaining_Lifetime_Perc",
    "Perc_Rated_Life_Remain",
    "Lifetime_Left",
    "Lifetime_Remaining%",
    "Drive_Life_Remaining%",
    "DriveLife_Remaining%",
    "PCT_Life_Remaining",
];
/// For these attributes, some vendors leave the normalized value at 100 or 0, and count in the raw value.
const MAY_USE_RAW_VALUE: [&str; 3] = ["SSD_Life_Left", "Remaining_Lifetime_Perc", "Lifetime_Remaining%"];
/// Attribute ids and names that smartctl also assigns to unknown disks, which may leave the value at 0. The id matters:
/// attribute 230 has the same name as 233, but counts up on some disks and down on others.
const GUESSED: [(u64, &str); 3] =
    [(173, "Wear_Leveling_Count"), (177, "Wear_Leveling_Count"), (233, "Media_Wearout_Indicator")];

/// A disk that has reported its SMART state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Disk {
    /// The `smartctl` arguments that select this disk.
    pub(super) arguments: String,
    /// The device path, with model and serial number.
    pub(super) name: String,
    pub(super) has_failed: bool,
    /// Percentage of the rated writes that has been used.
    pub(super) wear: u64,
}

impl Disk {
    pub(super) fn parse(json: &str) -> Option<Self> {
        let result: Value = serde_json::from_str(json).ok()?;
        let text = |pointer: &str| result.pointer(pointer).and_then(Value::as_str);
        let left = result["ata_smart_attributes"]["table"].as_array().and_then(|table| life_left(table));
        let wear = (result["nvme_smart_health_information_log"]["percentage_used"].as_u64())
            .or(result["scsi_percentage_used_endurance_indicator"].as_u64())
            .or(left.map(|left| 100_u64.saturating_sub(left)));
        let (device, labels) = (text("/device/name")?, ["/model_name", "/serial_number"].map(text));
        Some(Self {
            arguments: format!("-d {} {device}", text("/device/type")?),
            name: [Some(device)].into_iter().chain(labels).flatten().collect::<Vec<_>>().join(", "),
            has_failed: !result["smart_status"]["passed"].as_bool()?,
            wear: wear.unwrap_or_default(),
        })
    }
}

/// Remaining life in percent. If attributes disagree, the highest value counts.
fn life_left(attributes: &[Value]) -> Option<u64> {
    let known = |it: &Value| {
        let (name, value) = (it["name"].as_str().filter(|name| LIFE_LEFT.contains(name))?, it["value"].as_u64()?);
        // A normalized value with a nonzero threshold is really in use, not stuck.
        let is_stuck = MAY_USE_RAW_VALUE.contains(&name) && [0, 100].contains(&value) && it["thresh"] == 0;
        Some(it["raw"]["value"].as_u64().filter(|raw| is_stuck && (1..=100).contains(raw)).unwrap_or(value))
    };
    let is_guessed = |it: &&Value| GUESSED.iter().any(|(id, name)| it["id"] == *id && it["name"] == *name);
    let guessed = attributes.iter().filter(is_guessed).filter_map(|it| it["value"].as_u64());
    attributes.iter().filter_map(known).max().or(guessed.max().filter(|left| *left > 0))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn wear_is_read_only_where_its_direction_is_known() {
        for (id, name, value, threshold, raw, expected) in [
            (230, "Media_Wearout_Indicator", 2, 0, 515, None),
            (233, "Media_Wearout_Indicator", 2, 0, 0, Some(2)),
            (233, "Media_Wearout_Indicator", 0, 0, 0, None),
            (231, "SSD_Life_Left", 0, 0, 0, Some(0)),
            (231, "SSD_Life_Left", 100, 0, 6, Some(6)),
            (231, "SSD_Life_Left", 0, 0, 97, Some(97)),
            (231, "SSD_Life_Left", 100, 10, 1, Some(100)),
            (231, "SSD_Life_Left", 97, 0, 3, Some(97)),
            (202, "Percent_Lifetime_Remain", 0, 0, 100, Some(0)),
        ] {
            let attribute = json!({"id": id, "name": name, "value": value, "thresh": threshold, "raw": {"value": raw}});
            assert_eq!(life_left(std::slice::from_ref(&attribute)), expected, "{attribute}");
        }
    }
}
