use super::*;
use crate::plan::action::output_of;

const SERVER: &str = "due=yes\ntime-zone=yes\ninterface=eno1\n";
const BLANK: &str = "sector=512\ndevice=/dev/sda\nkind=block\nsize=64000000000\nhead=zero\ntail=zero\nmiddle=zero\n";

fn state(server: &str, disks: &[&str], erase: &str) -> State {
    let action = SystemDisks {
        disks: ["A1", "A2"][..disks.len()].iter().map(|&serial| serial.to_owned()).collect(),
        erase: erase.split_whitespace().map(str::to_owned).collect(),
        root_mib: 32 << 10,
        interfaces: vec!["eno1".to_owned()],
        time_zone: "Etc/UTC".to_owned(),
        template: String::new(),
        content: String::new(),
    };
    let outputs: Vec<Output> = std::iter::once(&server).chain(disks).map(|&text| output_of(text)).collect();
    action.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
}

fn refusal(state: State) -> (RefusalKind, String) {
    let State::Refused(refusal) = state else { panic!("{state:?}") };
    (refusal.kind, format!("{}; {}", refusal.what, refusal.next))
}

fn risk(state: State) -> Risk {
    let State::Drift(change) = state else { panic!("{state:?}") };
    change.risk
}

#[test]
fn an_installed_system_is_left_alone() {
    assert_eq!(state("", &[""], "A1"), State::Satisfied);
}

#[test]
fn each_disk_with_data_needs_its_own_consent() {
    assert_eq!(risk(state(SERVER, &[BLANK, BLANK], "")), Risk::None);
    for data in ["sig=0x200,,,gpt", "sig=0x438,,,ext4", "head=data", "middle=data", "tail=data"] {
        let used = format!("{BLANK}{data}\n");
        let (kind, text) = refusal(state(SERVER, &[BLANK, &used], "A1"));
        assert!(kind == RefusalKind::Consent && text.ends_with("erase_system_disks: [A2]"), "{data}: {text}");
        assert_eq!(risk(state(SERVER, &[BLANK, &used], "A2")), Risk::DestroysData);
    }
}

#[test]
fn the_consent_for_the_first_installation_does_not_cover_the_installed_system() {
    let installed = format!("table-id=0F1E\nroot-name=hapair-system\n{BLANK}sig=0x200,,,gpt\n");
    let (kind, text) = refusal(state(SERVER, &[&installed], "A1"));
    assert!(kind == RefusalKind::Consent && text.ends_with("[0F1E]"), "{text}");
    assert_eq!(risk(state(SERVER, &[&installed], "0F1E")), Risk::DestroysData);
}

#[test]
fn an_installation_that_has_never_booted_is_begun_again_without_consent() {
    let unfinished = format!("root-name=hapair-unfinished\n{BLANK}use=/dev/sda2 is held by md127\n");
    assert_eq!(risk(state(SERVER, &[&unfinished], "")), Risk::None);
}

#[test]
fn no_consent_helps_with_an_unusable_disk_or_server() {
    let no_firmware = "due=yes\ntime-zone=yes\ninterface=eno2\nfirmware=the card lacks its firmware, bnx2/a.fw\n";
    for (server, disk, cause) in [
        (
            SERVER,
            "candidate=/dev/sda 60G Model B7".to_owned(),
            "no disk has the serial number A2; the disks are: /dev/sda",
        ),
        (SERVER, "ambiguous=yes".to_owned(), "several disks have"),
        (SERVER, format!("medium=yes\n{BLANK}"), "is the stick"),
        (SERVER, format!("{BLANK}size=34000000000"), "but 36.5 GiB are needed"),
        (SERVER, format!("{BLANK}ro=1"), "write-protected"),
        (SERVER, format!("{BLANK}use=/dev/sda1 is mounted on /mnt"), "is in use"),
        (SERVER, BLANK.replace("512", "4096"), "sectors of 512 and 4096 bytes"),
        (no_firmware, BLANK.to_owned(), "eno1 does not work: the card lacks its firmware, bnx2/a.fw"),
        (
            "due=yes\ntime-zone=yes\ninterface=eno2\n",
            BLANK.to_owned(),
            "no network interface eno1; the server has eno2",
        ),
        ("due=yes\ninterface=eno1\n", BLANK.to_owned(), "no time zone"),
    ] {
        let (kind, text) = refusal(state(server, &[BLANK, &disk], "A1 A2"));
        assert!(kind == RefusalKind::Preflight && text.contains(cause), "{cause}: {text}");
    }
}
