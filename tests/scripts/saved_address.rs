//! Tests the check whether a node's address survives a reboot, with a private network and `/etc`.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

/// `$1` is the scripts' folder. The remaining arguments are pairs of a path below `/etc` and that file's text.
const TRY: &str = r#"set -e
PATH=$PATH:/usr/sbin:/sbin folder=$1
shift
ip address add 192.0.2.10/24 dev lo
# awk is a link through /etc/alternatives.
awk=$(readlink -f /usr/bin/awk)
mount -t tmpfs tmpfs /etc
mkdir /etc/alternatives && ln -s "$awk" /etc/alternatives/awk
while [ $# -gt 0 ]; do
    mkdir -p "/etc/${1%/*}" && printf '%s\n' "$2" >"/etc/$1"
    shift 2
done
sh -c "$(cat "$folder/files.sh" "$folder/read.sh")" sh lo lo lo 192.0.2.10"#;

fn is_saved(files: &[[&str; 2]]) -> bool {
    let words = ["-r", "-m", "-n", "sh", "-c", TRY, "sh", "src/pair/network"];
    let facts = duct::cmd("unshare", words.iter().chain(files.iter().flatten())).read().unwrap();
    assert!(facts.contains("permanent 192.0.2.10/24"), "{facts}");
    !facts.contains("unsaved")
}

#[test]
fn only_a_file_that_a_network_manager_reads_saves_an_address() {
    let (stanza, unit) = ("iface lo inet static\n address 192.0.2.10/24", "[Network]\nAddress=192.0.2.10/24");
    let main = ["network/interfaces", "source-directory interfaces.d"];
    assert!(is_saved(&[["network/interfaces", stanza]]));
    assert!(is_saved(&[main, ["network/interfaces.d/lan", stanza]]));
    assert!(is_saved(&[["systemd/network/lan.network.d/my address.conf", unit]]));
    for left in [
        ["network/interfaces.bak", stanza],
        ["network/interfaces.d/lan.dpkg-old", stanza],
        ["network/interfaces.d/lan", "# address 192.0.2.10/24\n address 192.0.2.100/24"],
        ["systemd/network/lan.network~", unit],
    ] {
        assert!(!is_saved(&[main, left]), "{left:?}");
    }
}
