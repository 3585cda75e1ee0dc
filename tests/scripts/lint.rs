//! ShellCheck on scripts that are templates, as they are rendered.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use hapair::plan::template::Templates;
use serde_json::json;

#[test]
fn the_scripts_for_the_nodes_pass_shellcheck() {
    let templates = Templates::load(None).unwrap();
    let values = json!({
        "version": "test",
        "pace": 1,
        "alerts": { "lab": "" },
        "cluster": "office",
        "backup": { "schedule": "daily", "at": "02:00", "keep": "--keep-last 1", "freeze": true },
        "storage": { "resource": "r0", "shared_mount": "", "port": 7788 },
        "hypervisor": { "kind": "kvm" },
        "vm": { "cd_drive": "sdf", "name": "web", "media": "/var/lib/hapair-media/web" },
        "platform": { "paths": { "fence_peer": "/usr/local/sbin/hapair-fence-peer" } },
        "node": {
            "name": "node1", "number": 0, "id": 1, "address": "10.0.0.1", "ssh_port": 22, "volume_group": "vg0", "device": "/dev/mapper/hapair_pv",
        },
        "encryption": {
            "pin": "sss", "policy": "{}", "tpm": true, "tang": "http://192.0.2.9", "tang_host": "192.0.2.9",
            "boot_network": "off", "unlock_port": 2222,
        },
        "watchdog_drivers": hapair::pair::facts::setup::WATCHDOG_DRIVERS,
        "apt_sources": hapair::pair::facts::setup::SOURCES,
        "peer": { "name": "node2", "id": 2, "address": "10.0.0.2", "second_address": "", "ssh_port": 2200 },
        "drbd": { "volumes": 1000 },
        "crashes": { "per_node": 3, "period": 3600, "period_in_words": "an hour" },
        "timing": { "fast": true },
        "quorum": { "resume_seconds": 230 },
        "system": {
            "disks": "A1 A2",
            "root_mib": 32768,
            "time_zone": "Etc/UTC",
            "name_servers": ["192.0.2.53"],
            "interfaces": [{ "name": "eno1", "address": "192.0.2.1/24", "gateway": "192.0.2.254" }],
        },
    });
    for name in [
        "vm/agent.tera",
        "vm/counter-agent.tera",
        "drbd/vm-fence-peer.tera",
        "network/bridge.tera",
        "prepare/sources.tera",
        "prepare/watchdog-driver.tera",
        "boot/volume.tera",
        "boot/mirrors.tera",
        "vm/media.tera",
        "vm/apparmor.tera",
        "kvm/prove-move.tera",
        "kvm/hook.tera",
        "kvm/virtual-domain.tera",
        "xen/pygrub.tera",
        "backup/program.tera",
        "corosync/heuristics.tera",
        "health/smart.tera",
        "health/updates.tera",
        "alerts/run.tera",
        "drbd/copies.tera",
        "alerts/verify.tera",
        "web/setup.tera",
        "system/disks.tera",
        "system/copy.tera",
        "system/configure.tera",
        "system/loader.tera",
        "system/password.tera",
        "system/boot-loader.tera",
        "system/hand-over.tera",
        "system/unlock.tera",
        "encryption/script.tera",
        "link/script.tera",
    ] {
        let script = templates.render(name, &values).unwrap();
        let shellcheck = duct::cmd!("shellcheck", "--severity=warning", "-").stdin_bytes(script);
        let output = shellcheck.stdout_capture().unchecked().run().unwrap();
        assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stdout));
    }
}

/// Without `-I`, Python imports from the current folder, which any user may have written to.
#[test]
fn python_is_always_isolated() {
    let found = duct::cmd!("grep", "-rnE", "python3 +-[^I]", "src", "steps", "templates").unchecked().read().unwrap();
    assert_eq!(found, "");
}
