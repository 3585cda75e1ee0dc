//! The speed of stacked interfaces, with a folder in the place of /sys/class/net.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

#[test]
fn an_interface_has_the_speed_of_one_real_card() {
    let folder = tempfile::tempdir().unwrap();
    let links = [
        ("bond0", "2000", "eth0 eth1 eth2", "1000"),
        ("bond0.7", "2000", "bond0", "1000"),
        ("br0", "10000", "bond0.7 vnet0", "1000"),
        ("br1", "10000", "vnet0", "-"),
        ("eth0", "2500", "", "2500"),
        ("eth1", "1000", "", "1000"),
        ("eth2", "-1", "", "-"),
        ("vnet0", "10000", "", "-"),
    ];
    for (name, speed, lowers, _) in links {
        let link = folder.path().join(name);
        fs::create_dir_all(link.join(if name.starts_with("eth") { "device" } else { "" })).unwrap();
        fs::write(link.join("address"), "").unwrap();
        fs::write(link.join("speed"), speed).unwrap();
        for lower in lowers.split_whitespace() {
            std::os::unix::fs::symlink(format!("../{lower}"), link.join(format!("lower_{lower}"))).unwrap();
        }
    }
    let script = include_str!("../../src/pair/facts/link.sh").replace("/sys/class/net", ".");
    let said = duct::cmd!("sh", "-c", script).dir(folder.path()).env("LC_ALL", "C").read().unwrap();
    assert_eq!(said.lines().filter_map(|line| line.split('\t').nth(4)).collect::<Vec<_>>(), links.map(|it| it.3));
}
