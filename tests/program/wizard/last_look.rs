//! The final review before the first change, on mock machines. Its menu must behave like every other question.

use std::path::Path;

use super::questions::{MENU, NOTHING, ZZ};
use super::toys;
use crate::screen::{CTRL_C, DOWN, ENTER, ESC, Screen};

const FREE: &str = "Install now?";
const IN_THE_WAY: &str = "The install can't start yet.";
/// The question before the review; the answers lack only this one.
const BEFORE: &str = "Should hapair create a virtual machine now?";
const HALF: &str = "cluster: web\nnodes:\n  - { name: left, ssh: root@left, address: 10.2.0.1, device: /dev/sda3 }\n  \
                    - { name: right, ssh: root@right, address: 10.2.0.2, device: /dev/sda3 }\n\
                    storage: { layout: ocfs2 }\nhypervisor: { kind: xen }\nfencing: { method: ssh, accept_unsafe: ssh }\n";

/// Starts the wizard and advances to its last menu, on a screen that is large enough for the whole review.
fn at_last_menu(folder: &Path, menu: &str) -> Screen {
    std::fs::write(folder.join("half.yaml"), HALF).unwrap();
    let mut command = toys(folder);
    command.env("TOYS_INSTALL", "1");
    if menu == IN_THE_WAY {
        command.env("TOYS_IN_THE_WAY", "1");
    }
    let mut screen = Screen::start(command, 24, 80);
    no_vm(&mut screen, menu);
    screen
}

/// Answers the question before the menu.
fn no_vm(screen: &mut Screen, menu: &str) {
    screen.wait(BEFORE);
    screen.press("no\r");
    screen.wait(menu);
}

fn written(folder: &Path) -> String {
    std::fs::read_to_string(folder.join("half.yaml")).unwrap()
}

#[test]
fn the_last_menu_explains_itself_refuses_nonsense_and_goes_back() {
    for menu in [FREE, IN_THE_WAY] {
        let folder = tempfile::tempdir().unwrap();
        let mut screen = at_last_menu(folder.path(), menu);
        screen.press(ZZ);
        screen.wait(NOTHING);
        screen.press("\x15");
        screen.gone(NOTHING);
        screen.press("?");
        screen.wait("diff.");
        // Go back with Esc, and with the menu item.
        for back in [ESC, "back\r"] {
            screen.press(back);
            screen.wait(BEFORE);
            screen.gone("Save the answers and quit\n");
            no_vm(&mut screen, menu);
        }
        assert_eq!(written(folder.path()), HALF, "written before it was said");
        screen.press("save\r");
        assert_eq!(screen.code(), 0, "{}", screen.text());
        screen.assert_as_before(menu);
        assert!(screen.text().contains("hapair install --answers half.yaml"), "{}", screen.text());
        assert!(written(folder.path()).contains("vms: []"), "{}", written(folder.path()));
    }
}

#[test]
fn a_changed_setting_leads_to_a_new_review() {
    let folder = tempfile::tempdir().unwrap();
    let mut screen = at_last_menu(folder.path(), FREE);
    screen.press("change\r");
    screen.wait(MENU);
    screen.press("first\r");
    screen.wait(BEFORE);
    screen.press("yes\r");
    screen.answer("Name of the virtual machine", "shop");
    screen.answer("What does shop start from", "a tiny");
    screen.wait(MENU);
    screen.press(ESC);
    screen.wait(FREE);
    assert!(screen.all().contains("runs shop (256 MiB)"), "{}", screen.all());
    assert_eq!(written(folder.path()), HALF);
}

#[test]
fn ctrl_c_at_the_last_menu_leaves_everything_as_it_was() {
    for menu in [FREE, IN_THE_WAY] {
        let folder = tempfile::tempdir().unwrap();
        let mut screen = at_last_menu(folder.path(), menu);
        screen.press(CTRL_C);
        assert_eq!(screen.code(), 130, "{}", screen.text());
        screen.assert_as_before(menu);
        assert_eq!(written(folder.path()), HALF);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}

#[test]
fn what_is_in_the_way_is_told_and_looked_at_again() {
    let folder = tempfile::tempdir().unwrap();
    let mut screen = at_last_menu(folder.path(), IN_THE_WAY);
    let looks = |screen: &Screen| screen.all().matches("Problems to fix first").count();
    let before = looks(&screen);
    screen.press(ENTER);
    screen.until("another look", |screen| looks(screen) > before);
    screen.wait(IN_THE_WAY);
    assert!(!screen.all().contains("Install now"), "an install was offered");
    screen.press(CTRL_C);
    assert_eq!(screen.code(), 130);
}

#[test]
fn the_last_menu_is_seen_once_in_a_window_of_any_size() {
    let folder = tempfile::tempdir().unwrap();
    let mut screen = at_last_menu(folder.path(), FREE);
    for (rows, columns) in [(40, 120), (12, 40), (50, 132), (24, 80)] {
        screen.resize(rows, columns, FREE);
        screen.wait("Back");
    }
    screen.press(DOWN);
    screen.press(DOWN);
    screen.press(ENTER);
    assert_eq!(screen.code(), 0, "{}", screen.text());
    assert!(written(folder.path()).contains("vms: []"), "the third line is to save");
}
