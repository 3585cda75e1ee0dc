//! Headless Chromium, driven through ChromeDriver.

use std::net::TcpStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use base64::Engine as _;
use rustix::process::{Pid, Signal, getuid, kill_process_group};
use serde_json::{Value, json};

use crate::sshd::{free_port, until};

/// The simulated clock stands still while the simulated pair is busy, so a whole run can take many minutes on a busy host.
const TIMEOUT: Duration = Duration::from_secs(900);

pub(super) const TAB: &str = "\u{e004}";
pub(super) const ENTER: &str = "\u{e007}";
pub(super) const ESCAPE: &str = "\u{e00c}";
pub(super) const LEFT: &str = "\u{e012}";
const BACKSPACE: &str = "\u{e003}";
const HOME: &str = "\u{e011}";
const DOWN: &str = "\u{e015}";
pub(super) const SHIFT: char = '\u{e008}';
pub(super) const CONTROL: char = '\u{e009}';

pub(super) struct Browser {
    driver: Child,
    session: String,
    agent: ureq::Agent,
    /// The timeout for waiting until something appears. `PATIENCE=60` makes a failing test end sooner.
    patience: Duration,
    /// Whether buttons and fields are reached with Tab, and used with keys alone.
    pub(super) uses_keyboard: bool,
    /// Also the folder for downloads.
    pub(super) profile: tempfile::TempDir,
}

impl Browser {
    pub(super) fn start() -> Self {
        let (port, profile) = (free_port(), tempfile::tempdir().unwrap());
        let mut driver = Command::new("chromedriver");
        driver.arg(format!("--port={port}")).env("TMPDIR", profile.path()).process_group(0);
        let driver =
            driver.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("chromedriver: run tests/tools test");
        until("chromedriver listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
        let quiet = "--headless --hide-scrollbars --disable-gpu --disable-quic --disable-dev-shm-usage --no-first-run --no-proxy-server \
                     --disable-background-networking --disable-component-update --disable-sync --window-size=1280,900";
        let mut args: Vec<&str> = quiet.split_whitespace().collect();
        // Keep Chromium from contacting any other host.
        args.push("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE 198.18.77.*");
        args.extend(getuid().is_root().then_some("--no-sandbox"));
        let agent = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).build().into();
        let mut browser = Self {
            driver,
            session: format!("http://127.0.0.1:{port}/session"),
            agent,
            patience: std::env::var("PATIENCE").map_or(TIMEOUT, |text| Duration::from_secs(text.parse().unwrap())),
            uses_keyboard: false,
            profile,
        };
        let wanted = json!({"acceptInsecureCerts": true, "goog:chromeOptions": {"args": args}, "goog:loggingPrefs": {"browser": "ALL"}});
        let session = browser.call("", &json!({"capabilities": {"alwaysMatch": wanted}}));
        browser.session = format!("{}/{}", browser.session, session["sessionId"].as_str().unwrap());
        browser.devtools(
            "Browser.setDownloadBehavior",
            &json!({"behavior": "allow", "downloadPath": browser.profile.path()}),
        );
        browser
    }

    /// A browser for the tests of routine work. `WIDTH=400` makes its window narrow, and `KEYBOARD=1` takes its mouse away.
    pub(super) fn for_routine_work() -> Self {
        let mut browser = Self::start();
        browser.uses_keyboard = std::env::var_os("KEYBOARD").is_some();
        browser.set_size(std::env::var("WIDTH").map_or(1300, |width| width.parse().unwrap()), 900);
        browser
    }

    fn call(&self, path: &str, body: &Value) -> Value {
        self.try_call(path, body).unwrap_or_else(|error| panic!("{path} {body}: {error}"))
    }

    fn try_call(&self, path: &str, body: &Value) -> Result<Value, String> {
        let mut response = self.agent.post(format!("{}{path}", self.session)).send(body.to_string()).unwrap();
        let text = response.body_mut().read_to_string().unwrap();
        if response.status().is_success() {
            Ok(serde_json::from_str::<Value>(&text).unwrap()["value"].take())
        } else {
            Err(text)
        }
    }

    pub(super) fn open(&self, url: &str) {
        self.call("/url", &json!({"url": url}));
    }

    /// Opens the address in a new tab, and returns the tab's handle.
    pub(super) fn new_tab(&self, url: &str) -> Value {
        let tab = self.call("/window/new", &json!({"type": "window"}));
        self.switch_to(&tab);
        self.open(url);
        tab
    }

    pub(super) fn switch_to(&self, tab: &Value) {
        self.call("/window", tab);
    }

    /// The value of a JavaScript expression; null if it fails, as it can while the browser goes to another page.
    pub(super) fn value(&self, expression: &str) -> Value {
        self.try_call("/execute/sync", &json!({"script": format!("return {expression}"), "args": []}))
            .unwrap_or_default()
    }

    /// The visible text of the first element that matches.
    pub(super) fn text(&self, selector: &str) -> String {
        let text = self.value(&format!("document.querySelector({})?.innerText ?? ''", json!(selector)));
        text.as_str().unwrap_or_default().replace('\u{a0}', " ")
    }

    pub(super) fn wait(&self, what: &str, so: impl Fn() -> bool) {
        let began = Instant::now();
        while !so() {
            assert!(began.elapsed() < self.patience, "not seen: {what}\n{}\n{:#?}", self.text("body"), self.errors());
            // Poll less often during a long wait, because Chromium shares the CPUs with the test machines.
            std::thread::sleep((began.elapsed() / 40).clamp(Duration::from_millis(150), Duration::from_secs(1)));
        }
    }

    /// A tab in `text` also matches a line break, because a narrow window stacks the cells of a row.
    pub(super) fn wait_for(&self, selector: &str, text: &str) {
        let stacked = |text: &str| text.replace('\t', "\n");
        self.wait(&format!("{text:?} in {selector}"), || stacked(&self.text(selector)).contains(&stacked(text)));
    }

    pub(super) fn wait_until(&self, expression: &str) {
        self.wait(expression, || self.value(expression) == true);
    }

    /// Clicks the button, link or summary with this text or label as soon as it exists. While a dialog is open, only the
    /// dialog is searched.
    pub(super) fn click(&self, label: &str) {
        let all = "(document.querySelector('dialog[open]') ?? document).querySelectorAll('a, button, summary')";
        let find = format!("[...{all}].find((it) => [it.innerText.trim(), it.ariaLabel].includes({}))", json!(label));
        if self.uses_keyboard {
            self.tab_to_element(&find);
            return self.type_keys(ENTER);
        }
        // Find and click in one step, because the page may change at any moment.
        self.wait_until(&format!("[{find}].some((it) => it && !it.click())"));
    }

    /// Presses Tab until the element that this expression finds has the focus.
    fn tab_to_element(&self, find: &str) {
        self.wait_until(&format!("!!{find}"));
        let has_focus = format!("document.activeElement === {find}");
        for _ in 0..300 {
            if self.value(&has_focus) == true {
                return;
            }
            self.type_keys(TAB);
        }
        panic!("{find} can't be reached by keyboard:\n{}", self.text("body"));
    }

    /// Sets fields of the dialog, by their names.
    pub(super) fn fill(&self, values: &[(&str, &str)]) {
        self.fill_in("dialog[open]", values);
    }

    /// Sets fields inside the element `place`. For a checkbox, any value toggles the box.
    pub(super) fn fill_in(&self, place: &str, values: &[(&str, &str)]) {
        for (name, value) in values {
            let field = format!("document.querySelector('{place} [name={name}]:not([type=hidden])')");
            self.wait_until(&format!("!!{field}"));
            let is_checkbox = self.value(&format!("{field}.type")) == "checkbox";
            if !self.uses_keyboard {
                self.value(&if is_checkbox {
                    format!("{field}.click()")
                } else {
                    format!("{field}.value = {}", json!(value))
                });
            } else if is_checkbox {
                self.tab_to_element(&field);
                self.type_keys(" ");
            } else if let Some(index) =
                self.value(&format!("[...{field}.options].findIndex((it) => it.value === {})", json!(value))).as_u64()
            {
                self.tab_to_element(&field);
                self.type_keys(&(HOME.to_owned() + &DOWN.repeat(index.try_into().unwrap())));
            } else {
                self.tab_to_element(&field);
                self.type_keys(&format!("{CONTROL}a"));
                self.type_keys(&format!("{BACKSPACE}{value}"));
            }
            assert!(is_checkbox || self.value(&format!("{field}.value")) == *value, "{name}: {}", self.text("body"));
        }
    }

    /// Presses a button, fills in its form if there are values, and runs the operation with the button `verb`.
    pub(super) fn operate(&self, button: &str, values: &[(&str, &str)], verb: &str) {
        self.click(button);
        if !values.is_empty() {
            self.fill(values);
            self.click("Preview");
        }
        self.run(verb);
    }

    /// Adds a VM from the form that is open, and waits for the VM's page. `more` are fields under More options.
    pub(super) fn add_vm(&self, values: &[(&str, &str)], more: &[(&str, &str)]) {
        self.fill(values);
        self.click("More options");
        self.fill(more);
        self.click("Preview");
        self.await_preview();
        self.click("Add VM");
        self.wait_until("!!document.querySelector('#console[class], #run .state.bad, dialog .error')");
        assert_eq!(self.text("dialog[open]"), "");
    }

    fn await_preview(&self) {
        self.wait_until("!!document.querySelector('#summary, dialog .error')");
        assert_eq!(self.text("dialog .error"), "");
    }

    /// Waits for this error beside a field.
    pub(super) fn wait_for_error(&self, field: &str, text: &str) {
        self.wait_for(&format!("[name={field}][aria-invalid] + .error"), text);
    }

    /// Presses the button of a preview, and waits until the run has succeeded.
    pub(super) fn run(&self, label: &str) {
        self.await_preview();
        self.click(label);
        self.wait_until("!!document.querySelector('#run .state:not(.idle), dialog .error')");
        assert_eq!(self.text("#run .state"), "done", "{}", self.text("dialog"));
        self.click("Close");
    }

    /// Selects a file in the page's file input.
    pub(super) fn upload(&self, file: &std::path::Path) {
        let field = self.call("/element", &json!({"using": "css selector", "value": "[type=file]"}));
        let id = field.as_object().unwrap().values().next().unwrap().as_str().unwrap();
        self.call(&format!("/element/{id}/value"), &json!({"text": file}));
    }

    /// Sends keys to the focused element. Shift and Control stay pressed until the end.
    pub(super) fn type_keys(&self, keys: &str) {
        let event = |kind: &str, key: char| json!({"type": kind, "value": key});
        let is_held = |key: &char| [SHIFT, CONTROL].contains(key);
        let stroke = |key: char| [Some(event("keyDown", key)), (!is_held(&key)).then(|| event("keyUp", key))];
        let released = keys.chars().filter(is_held).map(|key| event("keyUp", key));
        let actions: Vec<Value> = keys.chars().flat_map(stroke).flatten().chain(released).collect();
        self.call("/actions", &json!({"actions": [{"type": "key", "id": "keyboard", "actions": actions}]}));
    }

    /// Presses Tab until the focused element's text starts with `label`.
    pub(super) fn tab_to(&self, label: &str) {
        for _ in 0..100 {
            self.type_keys(TAB);
            if self.text(":focus").starts_with(label) {
                return;
            }
        }
        panic!("{label} can't be reached by keyboard:\n{}", self.text("body"));
    }

    /// The errors in the browser's console since the last call: exceptions, failed requests, and content security
    /// policy violations. A form that the server has refused is no error.
    pub(super) fn errors(&self) -> Vec<String> {
        let log = self.call("/se/log", &json!({"type": "browser"}));
        log.as_array()
            .unwrap()
            .iter()
            .filter(|entry| entry["level"] == "SEVERE")
            .map(|entry| entry["message"].to_string())
            .filter(|message| !["status of 409", "status of 422"].iter().any(|refusal| message.contains(refusal)))
            .collect()
    }

    fn devtools(&self, command: &str, parameters: &Value) -> Value {
        self.call("/goog/cdp/execute", &json!({"cmd": command, "params": parameters}))
    }

    pub(super) fn set_size(&self, width: u64, height: u64) {
        let metrics = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.devtools("Emulation.setDeviceMetricsOverride", &metrics);
    }

    /// Saves pictures of the page at 400 and 1300 pixels, and checks that nothing is wider than the window.
    pub(super) fn save_pictures(&self, name: &str) {
        let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("screenshots");
        std::fs::create_dir_all(&folder).unwrap();
        let before = self.value("innerWidth").as_u64().unwrap();
        for width in [400, 1300] {
            std::fs::write(folder.join(format!("{name}-{width}.png")), self.screenshot(width, "light")).unwrap();
            let widths = "[document.documentElement, document.querySelector('dialog')].map((it) => it.scrollWidth - it.clientWidth)";
            assert_eq!(self.value(widths), json!([0, 0]), "{name} at {width} pixels");
        }
        self.set_size(before, 900);
    }

    /// The whole page as a PNG file. `scheme` is `light` or `dark`.
    pub(super) fn screenshot(&self, width: u64, scheme: &str) -> Vec<u8> {
        self.devtools(
            "Emulation.setEmulatedMedia",
            &json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}),
        );
        self.set_size(width, 720);
        self.set_size(
            width,
            self.value("document.querySelector('dialog').open ? 720 : document.body.scrollHeight").as_u64().unwrap(),
        );
        let picture = self.devtools("Page.captureScreenshot", &json!({}));
        base64::engine::general_purpose::STANDARD.decode(picture["data"].as_str().unwrap()).unwrap()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.agent.delete(&self.session).call();
        let _ = kill_process_group(Pid::from_child(&self.driver), Signal::KILL);
        let _ = self.driver.wait();
    }
}
