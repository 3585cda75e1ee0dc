//! One-time edits made to a domain when its guest is imported. The result is stored as the VM's definition, so the user
//! can change it, and a later release does not change the hardware of an already imported guest. [`super::adapt`]
//! contains the edits that depend on the pair and are made whenever the definition is installed.

use anyhow::{Context as _, Result};
use serde_json::json;
use xot::Node;

use super::adapt::{self, render};
use crate::pair::guest::domain::{attribute, child, content, devices};
use crate::pair::guest::imported::NEW_GENERATION;
use crate::pair::guest::imported::ledger::printable;
use crate::pair::guest::tree::Tree;
use crate::pair::guest::xml;

/// The enlightenments and timers that hapair's own Windows domain also uses.
const WINDOWS: &str = include_str!("../../../../../templates/kvm/windows.xml.tera");

type Element<'a, 'input> = roxmltree::Node<'a, 'input>;

/// Whether the domain has Hyper-V enlightenments, or virt-install metadata that marks it as Windows.
fn is_windows(domain: Element<'_, '_>) -> bool {
    let is_noted = |node: Element<'_, '_>| node.attribute("id").is_some_and(|id| id.contains("//microsoft.com/win"));
    domain.descendants().any(|node| node.has_tag_name("hyperv") || is_noted(node))
}

/// The mode of a processor that is not a named model. Such a processor is replaced by the pair's.
fn unnamed_processor<'a>(domain: Element<'a, '_>) -> Option<&'a str> {
    let cpu = child(domain, "cpu");
    match cpu.and_then(|cpu| cpu.attribute("mode")) {
        None | Some("custom") => cpu.and_then(|cpu| child(cpu, "model")).is_none().then_some("QEMU's default"),
        mode => mode,
    }
}

/// Whether the vCPUs must be put into one socket. NUMA cells depend on the sockets and show that the user chose the
/// topology, so a domain with cells is left alone.
fn needs_one_socket(domain: Element<'_, '_>) -> bool {
    let cpu = child(domain, "cpu");
    is_windows(domain)
        && cpu.and_then(|cpu| attribute(cpu, "topology", "sockets")) != Some("1")
        && cpu.and_then(|cpu| child(cpu, "numa")).is_none()
}

/// Whether the guest had a Secure Boot firmware although its domain does not declare one. Either libvirt selected the
/// firmware, and prefers Secure Boot for q35, or the firmware's file name indicates Secure Boot.
fn implies_secure_boot(os: Element<'_, '_>) -> bool {
    let is_chosen = os.attribute("firmware") == Some("efi") && child(os, "nvram").is_some();
    let loader = child(os, "loader");
    attribute(os, "type", "machine").is_some_and(|machine| machine.contains("q35"))
        && super::firmware_feature(os, "secure-boot").is_none()
        && attribute(os, "loader", "secure").is_none()
        && loader.and_then(content).map_or(is_chosen, super::is_for_secure_boot)
}

/// What [`edited`] changes, each as a sentence.
pub(super) fn changes(domain: Element<'_, '_>) -> Vec<String> {
    let mut changes = Vec::new();
    if let Some(mode) = unnamed_processor(domain).filter(|mode| *mode != "host-model") {
        changes.push(format!("its processor ({mode}) becomes the pair's processor model, which both nodes can run"));
    }
    if is_windows(domain) {
        let socket = if needs_one_socket(domain) { "all its processors in one socket, and " } else { "" };
        changes.push(format!("it is Windows, so it gets {socket}the enlightenments and timers that it lacks"));
        changes.extend(child(domain, "genid").map(|_| NEW_GENERATION.to_owned()));
    }
    for (card, number) in devices(domain).filter(|it| it.has_tag_name("interface")).zip(1..) {
        let tags = child(card, "vlan").into_iter().flat_map(|vlan| vlan.children());
        let tags: Vec<&str> = tags.filter_map(|tag| tag.attribute("id")).collect();
        if !tags.is_empty() {
            let tags = printable(&tags.join(" and "));
            changes.push(format!(
                "its network interface {number} was in VLAN {tags}; the pair adds no tag, so its bridge has to be in that VLAN"
            ));
        }
    }
    changes
}

/// The domain with the one-time edits applied.
pub(in crate::pair::guest::imported) fn edited(text: &str) -> Result<String> {
    let document = xml::parse(text).map_err(anyhow::Error::msg)?;
    let old = document.root_element();
    let mut tree = Tree::default();
    let domain = tree.element(&text[old.range()])?;
    if is_windows(old) {
        windows(&mut tree, domain, old)?;
    }
    if unnamed_processor(old).is_some_and(|mode| mode != "host-model") {
        adapt::processor(&mut tree, domain, None)?;
    }
    if needs_one_socket(old) {
        let vcpus = child(old, "vcpu").and_then(content).and_then(|count| count.parse().ok()).unwrap_or(1);
        let own = tree.element(&adapt::cpu(None, Some(vcpus))?)?;
        let (cpu, topology) = tree.child(domain, "cpu").zip(tree.child(own, "topology")).context("it has no <cpu>")?;
        tree.put(cpu, topology)?;
    }
    if let Some(os) = tree.child(domain, "os").filter(|_| child(old, "os").is_some_and(implies_secure_boot)) {
        let loader = tree.ensure(os, "loader")?;
        tree.set(loader, "secure", "yes");
    }
    for card in tree.child(domain, "devices").map(|all| tree.children(all, &["interface"])).unwrap_or_default() {
        // On a bridge of the same name, a tagged interface would end up in the untagged network. Removing the bridge
        // forces the user to name one.
        if tree.child(card, "vlan").is_some() {
            tree.prune(card, &["source"])?;
        }
        // The pair has plain bridges, on which libvirt refuses to start an interface with these elements.
        tree.prune(card, &["vlan", "virtualport"])?;
    }
    Ok(format!("{}\n", tree.text(domain)?.trim_end()))
}

/// Adds what hapair's own Windows domain has and this one lacks. The guest's own choices stay, such as a clock in UTC.
fn windows(tree: &mut Tree, domain: Node, old: Element<'_, '_>) -> Result<()> {
    tree.ensure(domain, "genid")?;
    let own = render(WINDOWS, &json!({"hypervisor": {"accelerator": "kvm"}}))?;
    let own = tree.element(&format!("<domain>{own}</domain>"))?;
    let clock = tree.ensure(domain, "clock")?;
    if tree.get(clock, "offset").is_none() {
        tree.set(clock, "offset", "utc");
    }
    for timer in tree.child(own, "clock").map(|it| tree.children(it, &["timer"])).unwrap_or_default() {
        if tree.children(clock, &["timer"]).iter().all(|it| tree.get(*it, "name") != tree.get(timer, "name")) {
            tree.append(clock, timer)?;
        }
    }
    // Enlightenments depend on each other and on Hyper-V's clock, so none is added if the user disabled one or enabled
    // all.
    let is_chosen = |node: Element<'_, '_>| {
        node.has_tag_name("hyperv") && node.attribute("mode").is_some_and(|mode| mode != "custom")
            || node.attribute("state") == Some("off") && node.parent().is_some_and(|it| it.has_tag_name("hyperv"))
            || node.attribute("name") == Some("hypervclock") && node.attribute("present") == Some("no")
    };
    if old.descendants().any(is_chosen) {
        return Ok(());
    }
    let wanted = tree.child(own, "features").and_then(|it| tree.child(it, "hyperv")).context("no <hyperv>")?;
    let features = tree.ensure(domain, "features")?;
    match tree.child(features, "hyperv") {
        Some(hyperv) => tree.inherit(hyperv, wanted, &[])?,
        None => tree.append(features, wanted)?,
    }
    Ok(())
}
