//! The node's part of `vm import`, with the real sshd, QEMU, qemu-nbd and swtpm. `qm`, `virsh` and `vim-cmd` are stand-ins, and files
//! take the place of the mirror. The variable PROGRAM names another build of hapair.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod machines;

use serde_json::{Value, json};

use self::machines::{Machines, UUID};

const LAST_WRITE: u64 = 64 << 10;

#[test]
fn a_volume_that_is_an_address_is_cut_over() {
    let machines = Machines::proxmox(&["remote", "local"], "");
    machines.copy().unwrap();
    machines.sh("/srv/guest write 1 7 4M");
    assert_eq!(machines.cut_over(), Ok(2 * LAST_WRITE));
    machines.assert_moved();
}

#[test]
fn more_disks_than_sshd_has_sessions_are_cut_over() {
    let machines = Machines::proxmox(&["local"; 3], "");
    machines.sh("echo 'MaxSessions 2' >>/etc/ssh/sshd_config");
    machines.cut_over().unwrap();
    machines.assert_moved();
}

#[test]
fn a_volume_that_proxmox_deactivates_after_the_shutdown_is_activated_again() {
    let machines = Machines::proxmox(&["lvm"], "");
    machines.write("/srv/at-shutdown", ": >/srv/cleanup");
    machines.cut_over().unwrap();
    assert!(!machines.has("/srv/cleanup"));
    machines.assert_moved();
}

#[test]
fn what_would_fail_after_the_shutdown_fails_before_it() {
    let machines = Machines::proxmox(&["local"], "");
    for (fault, words, repair) in [
        (
            "printf '#!/bin/sh\\necho no nbd here >&2' | install /dev/stdin /old/qemu-nbd",
            "no nbd here",
            "rm /old/qemu-nbd",
        ),
        ("echo 'Cannot get interface MTU on br7' >/srv/no-start", "Cannot get interface MTU", "rm /srv/no-start"),
        (
            "sed -i.good 's/ standby=\"false/ standby=\"true/' /srv/cluster.xml",
            "standby",
            "mv /srv/cluster.xml.good /srv/cluster.xml",
        ),
        ("/srv/guest monitor stop", "`paused`", "/srv/guest monitor cont"),
    ] {
        machines.sh(fault);
        machines.assert_spared(words);
        assert!(!machines.has("/srv/was-asked"), "{fault}");
        machines.sh(repair);
    }
    machines.cut_over().unwrap();
    machines.assert_moved();
    let tried = machines.read("/srv/started.xml");
    assert!(
        tried.contains("<name>_verify-web</name>") && tried.contains("/run/hapair-tpm/_verify-web/socket"),
        "{tried}"
    );
    assert!(!machines.has("/run/libvirt/qemu/_verify-web.pid"));
}

#[test]
fn a_guest_that_is_off_can_still_start_after_a_failed_rehearsal() {
    let machines = Machines::libvirt("");
    machines.sh("/srv/guest shut-down; echo 'unsupported configuration' >/srv/no-start");
    assert!(machines.cut_over().unwrap_err().contains("unsupported configuration") && !machines.is_disabled());
    machines.sh("rm /srv/no-start");
    machines.cut_over().unwrap();
    machines.assert_moved();
}

#[test]
fn a_refused_shutdown_is_reported_with_its_reason_and_releases_the_guest() {
    for machines in [Machines::proxmox(&["local"], ""), Machines::libvirt("")] {
        machines.write("/srv/refusal", "the hook script has failed");
        machines.assert_spared("refuses the shutdown: the hook script has failed");
        machines.sh("rm /srv/refusal; /srv/guest write 0 7 4M");
        assert_eq!(machines.cut_over(), Ok(2 * LAST_WRITE));
        machines.assert_moved();
    }
}

#[test]
fn a_guest_whose_agent_does_not_run_gets_the_power_button_and_discard_releases_it() {
    let machines = Machines::proxmox(&["local"], "agent: enabled=1,fstrim_cloned_disks=1\n");
    // This guest has no operating system to react to the power button.
    let error = machines.job("CutOver", 1).unwrap_err();
    assert!(error.contains("qm unlock 100") && !machines.has("/srv/was-asked"), "{error}");
    assert!(machines.is_disabled());
    machines.job("Discard", 1).unwrap();
    assert!(!machines.is_disabled());
}

#[test]
fn a_cut_over_with_a_record_of_format_1_is_finished_without_reading_all_again() {
    let machines = Machines::proxmox(&["local"], "");
    machines.write("/srv/deaf", "");
    assert!(machines.job("CutOver", 1).unwrap_err().contains("still runs"));
    let path = "/var/lib/hapair/import-of-web";
    let basis = serde_json::from_str::<Value>(&machines.read(path)).unwrap()["basis"].clone();
    let guest = json!({
        "id": "100", "name": "web", "state": "running", "is_disabled": false, "way_back": "", "definition": "", "uefi_variables": null,
        "disks": [{"volume": "local:disk0", "format": "raw", "device": "virtio0", "bytes": 8 << 20}],
        "card_names": [], "changes": [], "obstacles": [],
    });
    let record = json!({
        "format": 1, "import": {"host": "old", "guest": guest, "bridges": []},
        "basis": basis, "copied": [8 << 20], "is_tracked": true, "is_complete": false,
    });
    machines.write(path, &record.to_string());
    machines.sh("rm /srv/deaf");
    assert_eq!(machines.cut_over(), Ok(LAST_WRITE));
    machines.assert_moved();
}

#[test]
fn the_zeros_of_a_disk_without_holes_do_not_cross_the_link() {
    for is_running in [true, false] {
        let machines = Machines::proxmox(&["local"], "");
        // Like a block device, a file that is written in full has no holes. Data is in the first and in the last byte of a MiB.
        machines.sh("/srv/guest shut-down; head -c 8M /dev/zero >/srv/disk0; yes stale | head -c 8M >/srv/copy0
            for offset in 0 4194303; do printf x | dd of=/srv/disk0 bs=1 seek=$offset conv=notrunc; done");
        if is_running {
            machines.sh("/srv/guest start");
        }
        assert_eq!(machines.copy(), Ok(2 << 20));
        machines.sh("cmp /srv/disk0 /srv/copy0");
    }
}

#[test]
fn a_host_that_can_not_look_for_zeros_is_read_in_full() {
    let machines = Machines::proxmox(&["local"], "");
    machines.sh("/srv/guest shut-down; yes data | head -c 8M >/srv/disk0; ln -s /usr/bin/false /old/qemu-io");
    assert_eq!(machines.copy(), Ok(8 << 20));
    machines.sh("cmp /srv/disk0 /srv/copy0");
}

#[test]
fn a_tpm_arrives_with_the_state_that_it_had_at_the_shutdown() {
    let folder = format!("/var/lib/libvirt/swtpm/{UUID}/tpm2");
    let libvirt = Machines::libvirt("<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>");
    let proxmox = Machines::proxmox(&["local"], "tpmstate0: local:tpm,size=4M,version=v2.0\n");
    for (machines, state, file) in [
        (libvirt, format!("dir={folder}"), format!("{folder}/tpm2-00.permall")),
        (proxmox, "backend-uri=file:///srv/tpm".to_owned(), "/srv/tpm".to_owned()),
    ] {
        machines.sh(&format!("mkdir -p {folder}; truncate -s 4M /srv/tpm"));
        let changes = || machines.guests("web")[0]["changes"].to_string();
        assert!(changes().contains("its TPM starts empty") && changes().contains("no state of a TPM 2.0"));

        assert!(machines.changes_tpm_password(&state, "", "early"));
        machines.sh(&format!("cp {file} /srv/early"));
        assert!(machines.changes_tpm_password(&state, "early", "last"));
        machines
            .sh(&format!("cp {file} /srv/last; cp /srv/early {file}; echo 'cp /srv/last {file}' >/srv/at-shutdown"));
        assert!(changes().contains("its TPM keeps its state") && !changes().contains("starts empty"));

        machines.cut_over().unwrap();
        machines.assert_moved();
        assert!(machines.changes_tpm_password("backend-uri=file:///srv/started.tpm", "early", "next"));
        assert!(!machines.changes_tpm_password("backend-uri=file:///srv/copy17", "", "next"));
        assert!(machines.changes_tpm_password("backend-uri=file:///srv/copy17", "last", "next"));
    }
}

/// A mock ESXi host with stopped guests, each given as its file name and its display name.
fn esxi(guests: &[(&str, &str)]) -> Machines {
    let (machines, mut list) = (Machines::new(), "Vmid Name File Guest OS Version Annotation\n".to_owned());
    for (number, (file, name)) in guests.iter().enumerate() {
        let disk = "scsi0:0.present = \"TRUE\"\nscsi0:0.fileName = \"disk.vmdk\"\n";
        machines.write(&format!("/vmfs/volumes/a b/{file}/{file}.vmx"), &format!("displayName = \"{name}\"\n{disk}"));
        machines.write(&format!("/vmfs/volumes/a b/{file}/disk.vmdk"), "RW 209715200 VMFS \"disk-flat.vmdk\"\n");
        list += &format!("{number}   {name}   [a b] {file}/{file}.vmx   otherGuest   vmx-19\n");
    }
    machines.write("/srv/list", &list);
    machines
        .write("/old/vim-cmd", "#!/bin/sh\ncase $1 in *getallvms) cat /srv/list ;; *) echo 'Powered off' ;; esac\n");
    machines.sh("chmod +x /old/vim-cmd");
    machines
}

#[test]
fn guests_of_esxi_go_by_the_names_that_it_shows_and_their_copy_is_announced() {
    let machines = esxi(&[("web", "web-retired"), ("web-new", "web"), ("x", "Büro |22A|22 50%25 a%2fb"), ("y", "")]);
    let names: Vec<Value> = machines.guests("").iter().map(|guest| guest["name"].clone()).collect();
    assert_eq!(names.len(), 4);
    for name in ["web-retired", "web", "Büro \"A\" 50% a/b", "y"] {
        assert!(names.contains(&json!(name)), "{names:?}");
    }
    let [web] = &machines.guests("web")[..] else { panic!("not one guest") };
    assert_eq!(web["id"], "/vmfs/volumes/a b/web-new/web-new.vmx");
    assert!(web["changes"].to_string().contains("up to 100 GiB cross the link while it is off: 17 min"), "{web}");
}

#[test]
fn the_advice_after_a_refused_login_opens_esxi_and_linux() {
    for (folder, keys) in
        [("/etc/ssh/keys-root", "/etc/ssh/keys-root/authorized_keys"), ("/old", "/old/.ssh/authorized_keys")]
    {
        let machines = esxi(&[("web", "web")]);
        // As on ESXi, Ed25519 is refused. The administrator's RSA key stands for the password.
        machines.sh(&format!(
            "mkdir -p {folder}; ssh-keygen -q -t rsa -b 2048 -N '' -f /srv/password; cp /srv/password.pub /etc/ssh/authorized
            sed -i 's|^AuthorizedKeysFile.*|& {keys}\\nPubkeyAcceptedAlgorithms -ssh-ed25519|' /etc/ssh/sshd_config"
        ));
        let error = machines.attempt("hapair import-node guests -- old").unwrap_err();
        let advice = error.trim().rsplit_once(": ").unwrap().1;
        machines.sh(&format!("cp /srv/password /root/.ssh/id_rsa; {advice}; {advice}; rm /root/.ssh/id_rsa"));
        assert_eq!(machines.guests("").len(), 1);
        assert_eq!(machines.read(keys).matches("ecdsa").count(), 1);
    }
}

#[test]
fn a_host_can_not_fill_the_memory_of_the_node() {
    let machines = Machines::new();
    // The stand-in is a child of the listing process, and so inherits its resource limits.
    machines
        .write("/old/qm", "#!/bin/sh\n{ yes noise | head -c 9M; grep 'data size' /proc/self/limits; } >&2; exit 1\n");
    machines.sh("chmod +x /old/qm");
    let error = machines.attempt("hapair import-node guests -- old").unwrap_err();
    assert!(error.len() < 65 << 10, "{} bytes", error.len());
    assert!(error.trim().ends_with("Max data size 1073741824 1073741824 bytes"), "{}", &error[error.len() - 80..]);
}
