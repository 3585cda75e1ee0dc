//! I/O limits for a guest's disks, in libvirt's format. All disks form one group and share the limits.

use roxmltree::Document;

use crate::answers::DiskPolicy;

/// The `<iotune>` element for a policy; empty if there is no limit.
pub fn element(policy: &DiskPolicy) -> String {
    let limits = [("total_bytes_sec", policy.disk_rate), ("total_iops_sec", policy.disk_iops)];
    let inner: String =
        limits.iter().filter_map(|(tag, limit)| Some(format!("<{tag}>{}</{tag}>", (*limit)?))).collect();
    if inner.is_empty() { inner } else { format!("<iotune>{inner}<group_name>hapair</group_name></iotune>") }
}

/// Puts `element` into each disk of an existing guest's definition. If `element` is empty, the guest keeps its own
/// limits.
pub fn set(xml: &str, element: &str) -> String {
    let mut text = xml.to_owned();
    let Some(document) = Document::parse(xml).ok().filter(|_| !element.is_empty()) else { return text };
    for disk in
        document.descendants().rev().filter(|it| it.has_tag_name("disk") && it.attribute("device") == Some("disk"))
    {
        let place = |tag: &str| disk.children().find(|it| it.has_tag_name(tag)).map(|it| it.range());
        if let Some(range) = place("iotune").or(place("target").map(|target| target.end..target.end)) {
            text.replace_range(range, element);
        }
    }
    text
}

#[test]
fn each_disk_gets_the_limits_once_and_no_cd_does() {
    let disk = |device: &str, own: &str| format!("<disk device='{device}'><target/>{own}</disk>");
    let domain = |[one, two]: [&str; 2]| {
        format!("<domain>{}{}{}</domain>", disk("disk", one), disk("cdrom", ""), disk("disk", two))
    };
    let (old, new) = (domain(["", "<iotune/>"]), element(&DiskPolicy { disk_iops: Some(50), ..DiskPolicy::default() }));
    assert_eq!([set(&old, &new), set(&old, "")], [domain([&new; 2].map(String::as_str)), old]);
}
