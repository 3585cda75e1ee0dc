//! Users, passwords, authenticators and tokens, managed in the browser.

use super::browser::Browser;
use super::simulated::Cluster;
use super::site::{PASSWORD, Site, add_users, enrol, log_in};
use super::team::assert_refused;

#[test]
fn users_are_managed_on_the_page_and_manage_their_own_secrets() {
    let (cluster, browser) = (Cluster::new(), Browser::for_routine_work());
    let on_node = &|script: &str| cluster.on(1, script);
    add_users(on_node, "web");
    let (site, peer) = (Site::start(&cluster, 1), Site::start(&cluster, 2));
    let (unfinished, origin) = (site.cookie("administrator"), format!("Origin: {}", site.origin));
    assert_eq!(site.ask("GET /api/vms", &[&unfinished], "").0, 401);
    let token = format!("label=a&days=1&password={PASSWORD}");
    assert_refused(site.ask("POST /account/token", &[&unfinished, &origin], &token), 403, "authenticator first");

    log_in(&browser, &format!("{}/users", site.origin), "administrator", on_node);
    // The earlier session has only known the password.
    assert_eq!(site.ask("GET /api/vms", &[&unfinished], "").0, 401);
    let login =
        |name: &str, password: &str| peer.ask("POST /login", &[], &format!("name={name}&password={password}")).0;
    assert_eq!(login("administrator", PASSWORD), 401);
    browser.click("Add user…");
    browser.fill(&[("name", "ann"), ("role", "operator"), ("password", PASSWORD)]);
    browser.click("Save");
    browser.wait_for_error("vms", "at least one VM");
    browser.fill(&[("vms", "db")]);
    browser.save_pictures("user-form");
    browser.click("Save");
    browser.wait_for("#users", "operator of db");
    browser.click("Change viewer");
    browser.fill(&[("locked", "on")]);
    browser.click("Save");
    browser.wait_for("#users", "locked");
    browser.save_pictures("users");
    browser.click("Remove operator");
    browser.click("Remove");
    browser.wait_until("!document.querySelector('#users').innerText.includes('operator of web')");
    assert_eq!(["ann", "viewer", "operator"].map(|name| login(name, PASSWORD)), [202, 401, 401]);
    browser.click("Log out");
    browser.wait_for("h1", "Log in");

    let other_session = site.cookie("ann");
    log_in(&browser, &format!("{}/account", site.origin), "ann", on_node);
    let change = |current: &str| {
        browser
            .fill_in("#new-password", &[("password", current), ("new", "battery staple"), ("again", "battery staple")]);
        browser.click("Change the password");
    };
    change("a wrong guess");
    browser.wait_for_error("password", "not your current password");
    change(PASSWORD);
    browser.wait_for("dialog", "Saved");
    browser.click("Close");
    assert_eq!([login("ann", PASSWORD), login("ann", "battery staple")], [401, 202]);
    assert_eq!(site.ask("GET /api/vms", &[&other_session], "").0, 401);

    browser.fill_in("#new-token", &[("password", "battery staple"), ("label", "script")]);
    browser.click("Create the token");
    browser.wait_for("#token", "hapair_");
    let token = format!("Authorization: Bearer {}", browser.text("#token"));
    browser.click("Close");
    assert_eq!(peer.ask("GET /api/jobs", &[&token], "").0, 200);
    browser.wait_for("#tokens", "script");
    browser.save_pictures("account");
    browser.click("Revoke the token script");
    browser.click("Revoke");
    browser.wait_for("#tokens", "none");
    browser.wait_until("!document.querySelector('dialog').open");
    assert_eq!(peer.ask("GET /api/jobs", &[&token], "").0, 401);

    browser.click("Set up the authenticator…");
    browser.fill(&[("code", "12345"), ("password", "battery staple")]);
    browser.click("Save");
    browser.wait_for_error("code", "not the key's code");
    browser.save_pictures("authenticator");
    enrol(&browser, on_node);
    assert_eq!(login("ann", "battery staple"), 401);
    let events = cluster.hapair(&["events"]).1;
    for line in ["has added the user ann (operator, db, new password)", "ann (from 127.0.0.1) has changed the password"]
    {
        assert!(events.contains(line) && !events.contains("battery"), "{line}: {events}");
    }
    assert_eq!(browser.errors(), [""; 0]);
}
