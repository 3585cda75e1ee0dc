//! Tests how a VM's agent handles its guest, with mocks of `virsh` and `xl`. Covers Xen, and states that the simulated
//! pair does not reach.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::process::Command;

use hapair::plan::template::Templates;
use serde_json::json;

use crate::executable;

struct Node {
    folder: tempfile::TempDir,
    hypervisor: &'static str,
}

impl Node {
    /// `tool` is the body of the hypervisor's tool, which runs in the node's folder and logs its calls there.
    fn new(hypervisor: &'static str, tool: &str) -> Self {
        let node = Self { folder: tempfile::tempdir().unwrap(), hypervisor };
        let root = node.folder.path().to_str().unwrap();
        let values = json!({
            "version": "test",
            "platform": { "paths": { "fence_peer": "true" } },
            "peer": { "name": "node2", "address": "10.0.0.2" },
            "drbd": { "volumes": 1000 },
            "crashes": { "per_node": 3, "period": 3600, "period_in_words": "an hour" },
        });
        let mut agent = Templates::load(None).unwrap().render("vm/agent.tera", &values).unwrap();
        for folder in ["/run/hapair", "/var/lib/hapair", "/run/libvirt/qemu"] {
            agent = agent.replace(folder, root);
        }
        let program = |name: &str, text: &str| executable::write(&node.folder.path().join(name), text);
        program("vm", &agent.replace("/proc/drbd", "drbd").replace("now + 10)", "now)"));
        for name in ["virsh", "xl"] {
            program(name, &format!("#!/bin/sh\necho \"$*\" >>calls\n{tool}\n"));
        }
        for name in ["logger", "ssh", "drbdadm"] {
            program(name, "#!/bin/sh\n");
        }
        program("sleep", "#!/bin/sh\nexec /bin/sleep 0.05\n");
        node.mirror("Connected ro:Secondary/Secondary ds:UpToDate/UpToDate");
        // Use the PID of a live process, which the agent must not mistake for a QEMU to kill.
        node.write("web.pid", &std::process::id().to_string());
        node
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    fn mirror(&self, state: &str) {
        self.write("drbd", &format!(" 1: cs:{state} C r-----\n"));
    }

    fn paused(&self, reason: &str) {
        self.write("web.xml", &format!("<!--\n-->\n\n<domstatus state='paused' reason='{reason}' pid='1'>\n"));
    }

    fn agent(&self, action: &str, meta: &[(&str, &str)]) -> Option<i32> {
        let root = self.folder.path();
        let mut command = Command::new(root.join("vm"));
        command.arg(action).current_dir(root).env("PATH", format!("{}:/usr/bin:/bin", root.display()));
        command.envs([
            ("OCF_RESOURCE_INSTANCE", "web"),
            ("OCF_RESKEY_minor", "1"),
            ("OCF_RESKEY_hypervisor", self.hypervisor),
        ]);
        command.envs(meta.iter().map(|(name, value)| (format!("OCF_RESKEY_CRM_meta_{name}"), value)));
        command.output().unwrap().status.code()
    }
}

#[test]
fn a_xen_guest_that_reboots_has_not_failed_but_a_probe_does_not_wait() {
    let rebooting = "[ $(wc -l <calls) -gt 3 ]";
    assert_eq!(Node::new("xen", rebooting).agent("monitor", &[("interval", "10000")]), Some(0));
    assert_eq!(Node::new("xen", rebooting).agent("monitor", &[("interval", "0")]), Some(7));
    assert_eq!(Node::new("xen", "false").agent("monitor", &[("interval", "10000")]), Some(7));
}

#[test]
fn a_xen_guest_without_drivers_gets_the_power_button() {
    let node = Node::new("xen", "! grep -q 'shutdown -F web' calls");
    assert_eq!((node.agent("stop", &[]), node.read("forced-stop-web").as_str()), (Some(0), ""));
}

#[test]
fn with_ocfs2_a_stop_that_has_run_out_of_time_is_noted_until_the_next_stop() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().to_str().unwrap();
    let wrapper = Templates::load(None).unwrap().render("kvm/virtual-domain.tera", &json!({})).unwrap();
    let program = |name: &str, text: &str| executable::write(&folder.path().join(name), text);
    program("wrapper", &wrapper.replace("/run/hapair", root).replace("/usr/lib/ocf/lib/heartbeat", root));
    // The clock stands still, except while the cluster's agent waits for the guest.
    program("VirtualDomain", "#!/bin/sh\necho $SECONDS_TO_STOP >clock\nexit 3\n");
    program("date", "#!/bin/sh\ncat clock\n");
    for (seconds, is_forced) in [("200", true), ("199", false)] {
        fs::write(folder.path().join("clock"), "0").unwrap();
        let mut stop = Command::new(folder.path().join("wrapper"));
        stop.arg("stop").current_dir(root).env("PATH", format!("{root}:/usr/bin:/bin")).env("SECONDS_TO_STOP", seconds);
        stop.env("OCF_RESOURCE_INSTANCE", "web").env("OCF_RESKEY_CRM_meta_timeout", "300000");
        assert_eq!(stop.env("OCF_RESKEY_CRM_meta_hapair_reserve", "100").status().unwrap().code(), Some(3));
        assert_eq!(folder.path().join("was-forced-web").exists(), is_forced, "{seconds}");
    }
}

#[test]
fn only_an_io_error_that_is_over_resumes_a_guest() {
    for (reason, disks, resumed) in [
        ("ioerror", "Diskless/UpToDate", true),
        ("ioerror", "Diskless/DUnknown", false),
        ("user", "UpToDate/UpToDate", false),
    ] {
        let node = Node::new("kvm", "");
        node.paused(reason);
        node.mirror(&format!("Connected ro:Primary/Secondary ds:{disks}"));
        node.agent("repair", &[]);
        assert_eq!(node.read("calls").contains("resume"), resumed, "{reason}, {disks}");
    }
}

#[test]
fn a_guest_that_a_failed_migration_has_left_paused_is_resumed() {
    let virsh = r#"case $* in *" migrate "*) echo "<domstatus state='paused' reason='migration' pid='1'>" >web.xml; exit 1 ;; esac"#;
    let node = Node::new("kvm", virsh);
    node.mirror("Connected ro:Primary/Secondary ds:UpToDate/UpToDate");
    assert_eq!(node.agent("send", &[]), Some(1));
    assert!(node.read("calls").contains("resume") && !node.read("calls").contains("destroy"), "{}", node.read("calls"));
}

#[test]
fn after_every_third_crash_the_other_node_is_tried_if_it_takes_vms() {
    for (standby, third) in [("false", 1), ("true", 0)] {
        let node = Node::new("kvm", "");
        let peer = format!("#!/bin/sh\necho '<node name=\"node2\" id=\"2\" online=\"true\" standby=\"{standby}\"/>'\n");
        executable::write(&node.folder.path().join("crm_mon"), &peer);
        executable::write(
            &node.folder.path().join("drbdadm"),
            "#!/bin/sh\n[ $1 != secondary ] || sed -i s/:Primary/:Secondary/ drbd\n",
        );
        node.write("web.pid", "");
        // Earlier crashes that are too old to count.
        node.write("crashed-web", "1000 2000\n");
        let crash = || {
            node.mirror("Connected ro:Primary/Secondary ds:UpToDate/UpToDate");
            assert_eq!(node.agent("stop", &[]), Some(0));
            node.agent("start", &[]).unwrap()
        };
        assert_eq!([crash(), crash(), crash(), crash()], [0, 0, third, 0]);
    }
}
