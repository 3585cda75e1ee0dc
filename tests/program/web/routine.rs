//! An administrator's routine work, done only in the browser. Each result is checked on the simulated nodes.

use super::browser::Browser;
use super::simulated::Cluster;
use super::site::{Site, add_users, log_in};

/// Opens a page of node1 as the administrator. The login has to return to that page.
fn begin(path: &str) -> (Cluster, Site, Browser) {
    let (cluster, browser) = (Cluster::new(), Browser::for_routine_work());
    add_users(|script| cluster.on(1, script), "web");
    let site = Site::start(&cluster, 1);
    log_in(&browser, &format!("{}{path}", site.origin), "administrator", &|script| cluster.on(1, script));
    assert_eq!(browser.value("location.pathname"), path);
    (cluster, site, browser)
}

#[test]
fn a_vm_is_added_from_an_upload_edited_removed_and_brought_back() {
    let (cluster, site, browser) = begin("/storage");
    let iso = site.folder.path().join("installer.iso");
    std::fs::write(&iso, [&vec![b' '; 32768][..], b"\x01CD001", &vec![0; 100 << 10]].concat()).unwrap();
    browser.upload(&iso);
    cluster.on(2, "install -D /etc/hosts /var/lib/hapair-uploads/other.img");
    browser.click("Add a VM from installer.iso");
    browser.fill(&[("name", "shop"), ("memory", "plenty")]);
    browser.click("Preview");
    browser.wait_for_error("memory", "plenty");
    assert!(!browser.text("dialog").contains("vms["));
    browser.save_pictures("new-vm");
    browser.add_vm(&[("memory", "1G"), ("disk", "2G")], &[]);
    browser.wait_for("#hardware", "installer.iso");
    // The console has opened by itself, but a simulated guest has no screen.
    browser.wait_for("#console-state", "no VNC screen");
    browser.click("Screen");
    let stored = || cluster.on(2, "hapair config show 2>&1");
    assert!(stored().contains("node1:/var/lib/hapair-uploads/installer.iso"), "{}", stored());

    browser.click("Edit Memory");
    browser.wait_until("document.querySelector('dialog [name=memory]')?.value === '1G'");
    browser.fill(&[("memory", "1100M")]);
    browser.click("Preview");
    browser.wait_for("#summary", "What is lost");
    browser.save_pictures("preview");
    browser.run("Change");
    browser.wait_for("#hardware", "waits for a restart; now 1G");
    browser.operate("Edit Preferred node", &[("prefer", "node2")], "Change");
    browser.operate("Add disk…", &[("size", "1G")], "Add disk");
    browser.operate("Take snapshot…", &[("label", "first")], "Take snapshot");
    browser.wait_for("#snapshots", &format!("first\t{}", &cluster.on(1, "date +%F")[..3]));
    browser.save_pictures("vm");
    // A change on the other node's command line shows without a reload.
    cluster.on(2, "hapair vm snapshot shop first --remove 2>&1");
    browser.wait_for("#snapshots", "None on the nodes");

    browser.operate("Cut power…", &[], "Cut power");
    browser.click("Remove…");
    browser.click("Preview");
    browser.fill(&[("confirm", "shop")]);
    browser.run("Remove");
    browser.click("Storage");
    browser.wait_for("#kept", "shop\t3 GiB");
    browser.wait_for("#pools", "Used by web, db, archive");
    browser.save_pictures("storage");
    browser.click("Delete other.img on node2");
    browser.wait_for("dialog", "Delete other.img from node2?");
    browser.click("Delete");
    browser.wait_until(
        "!document.querySelector('dialog').open && !document.querySelector('#uploads').innerText.includes('other')",
    );
    assert_eq!(cluster.on(2, "ls /var/lib/hapair-uploads"), "");
    browser.click("Add shop again");
    browser.click("Preview");
    browser.wait_for("dialog", "gets back the disk");
    browser.click("Cancel");
    browser.click("Delete the disks of shop");
    browser.fill(&[("confirm", "shop")]);
    browser.run("Remove");
    assert!(!cluster.on(2, "lvs --noheadings -o lv_full_name").contains("shop"));
    let errors = browser.errors();
    assert!(errors.iter().all(|error| error.contains("rfb.js")), "{errors:?}");
}

/// libguestfs can't run on a simulated node, so this answers `hapair-backup files` in the protocol of
/// `src/features/backup/node/files.rs`.
const FILES: &str = r#"cd /usr/local/sbin && cp hapair-backup real-backup && cat >hapair-backup <<'END'
#!/bin/sh
[ "$1" = files ] || exec /usr/local/sbin/real-backup "$@"
case "$3 $4" in
'/etc/a <b>.txt --fetch') printf 'file\ndata aGVs\ndata bG8=\ndone\n' ;;
'/etc --fetch') printf 'folder\ndata aGVs\ndone\n' ;;
'/var --fetch') printf 'folder\ndata aGVs\nfailed the repository is gone; check it\n' ;;
'/etc '*) printf 'line -rw-r--r-- 1 root root 5 Jan  9 12:00 a <b>.txt\ndone\n' ;;
*) printf 'line total 4\nline drwxr-xr-x 2 root root 4096 Jan  9 12:00 etc\ndone\n' ;;
esac
END"#;

#[test]
fn settings_are_revisions_and_an_older_backup_is_restored() {
    let (cluster, site, browser) = begin("/settings");
    browser.click("Set up Alerts");
    browser.fill(&[("mail", "ann@example.org bob@example.org"), ("smtp", "smtp://me:geheim-drei@198.18.77.254")]);
    browser.click("Preview");
    browser.wait_for_error("mail", "separate several addresses with commas");
    browser.fill(&[("mail", "ann@example.org, bob@example.org")]);
    browser.click("Preview");
    browser.run("Save");
    browser.wait_for("#settings-alerts", "********");
    browser.operate("Change Alerts", &[("mail", "ann@example.org")], "Save");
    assert!(cluster.on(2, "hapair config show --secrets 2>&1").contains("geheim-drei"));
    browser.wait_for("#revisions", "alerts.mail: ann@example.org, bob@example.org -> ann@example.org");
    assert!(browser.text("#revisions").contains("administrator (from 127.0.0.1)"));
    let backup =
        [("repository", "/simulator/backups"), ("password", "geheim-vier"), ("schedule", "never"), ("files", "true")];
    browser.click("Set up Backups");
    browser.fill(&backup);
    browser.save_pictures("settings-form");
    browser.click("Preview");
    browser.run("Save");
    browser.wait_for("#settings-backup", "/simulator/backups");
    browser.save_pictures("settings");
    for (button, values, field, why) in [
        ("Add to Networks", [("bridge", "lan"), ("interface", "eth0"), ("vlan", "5000")], "vlan", "4094"),
        ("Add to UPS", [("driver", "usbhid-ups"), ("feeds", "node1"), ("server", "no address")], "server", "NAME@HOST"),
    ] {
        browser.click(button);
        browser.fill(&values);
        browser.click("Preview");
        browser.wait_for_error(field, why);
        browser.click("Cancel");
    }
    browser.operate("Remove Alerts", &[], "Save");
    browser.wait_for("#settings-alerts", "Not set up");
    assert!(!cluster.on(1, "cat /var/lib/hapair/audit/*; hapair config history").contains("geheim"));

    browser.open(&format!("{}/vm/web", site.origin));
    browser.wait_for("#backups", "There is no backup");
    browser.operate("Back up…", &[], "Back up");
    let list = cluster.on(1, "hapair backup list web --format json");
    let older =
        serde_json::from_str::<serde_json::Value>(&list).unwrap()["backups"][0]["id"].as_str().unwrap().to_owned();
    browser.operate("Back up…", &[], "Back up");
    browser.click("Backups");
    browser.wait_until("document.querySelectorAll('#backups tr').length === 2");
    browser.wait_for("#backups", "Without a backup: db, archive");
    browser.save_pictures("backups");
    browser.click(&format!("Restore the backup {older}"));
    browser.click("Preview");
    browser.run("Restore");
    assert!(cluster.hapair(&["events"]).1.contains(&format!("backup restore web --id {older} --as web-restored")));
    assert!(cluster.on(1, "hapair vm list").contains("web-restored"));

    cluster.on(1, FILES);
    browser.click(&format!("Files of the backup {older}"));
    browser.click("etc/");
    browser.wait_for("#files", "a <b>.txt");
    browser.save_pictures("files");
    for (button, file, content) in [("Download this folder", "etc.tar", "hel"), ("a <b>.txt", "a__b_.txt", "hello")] {
        browser.click(button);
        let file = browser.profile.path().join(file);
        browser.wait("the download", || std::fs::read_to_string(&file).is_ok_and(|text| text == content));
    }
    // A download that breaks off must not look complete. A click could replace the page by the browser's error page.
    for (folder, is_complete) in [("/etc", true), ("/var", false)] {
        let fetch = format!("fetch('/backups/download?name=web&id={older}&path={folder}')");
        let result = format!("{fetch}.then((it) => it.blob().then(() => it.ok)).catch(() => false)");
        assert_eq!(browser.value(&result), is_complete, "{folder}");
    }
}

#[test]
fn a_ups_and_a_witness_are_added_and_removed() {
    let (cluster, _site, browser) = begin("/settings");
    cluster.on(1, "printf 'ups.status: OL\\nbattery.runtime: 3600\\nbattery.charge: 100\\n' >/srv/ups.dev");
    browser.operate("Add to UPS", &[("driver", "dummy-ups"), ("port", "/srv/ups.dev")], "Save");
    browser.wait_for("#settings-ups", "dummy-ups");
    assert_eq!(cluster.on(2, "systemctl is-active hapair-ups"), "active");
    browser.operate("Remove UPS 1", &[], "Save");
    browser.wait_for("#settings-ups", "Not set up");
    assert_eq!(cluster.on(2, "systemctl is-active hapair-ups || :"), "inactive");

    cluster.on(3, &format!("mkdir -p /root/.ssh; echo '{}' >>/root/.ssh/authorized_keys", browser.text("#public-key")));
    browser.save_pictures("no-witness");
    browser.click("Add witness…");
    browser.click("More options");
    browser.fill(&[("login", "root@198.18.77.3"), ("vote-only", "")]);
    browser.click("Preview");
    browser.wait_for_error("host-key", "enter the fingerprint here");
    browser.save_pictures("witness");
    let error = browser.text("dialog .error");
    browser.fill(&[("host-key", error.split(' ').find(|word| word.starts_with("SHA256:")).unwrap())]);
    browser.click("Preview");
    browser.run("Add witness");
    browser.wait_for("#witness", "198.18.77.3");
    assert!(cluster.on(2, "corosync-qdevice-tool -s").contains("Connected"));
    browser.operate("Remove witness…", &[], "Remove witness");
    browser.wait_for("#witness", "Not set up");
    assert!(cluster.on(2, "corosync-cmapctl quorum.two_node").ends_with("= 1"));
}
