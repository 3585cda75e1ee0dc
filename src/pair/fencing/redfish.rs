//! Sends a BMC the Redfish requests that `fence_redfish` will send, before that agent is installed.

use std::time::Duration;

use serde_json::Value;

use super::login::Login;
use crate::answers::{FencingMethod, Secret};
use crate::node::{At, Cmd, Output};

/// The fence agent.
pub const AGENT: &str = "fence_redfish";

/// The parameter that pins a BMC's certificate by its SHA-256 fingerprint. Only [`PINNED_AGENT`] supports the
/// parameter.
pub const FINGERPRINT: &str = "ssl_fingerprint";

/// The name under which [`PINNED_SCRIPT`] is installed on the nodes.
pub const PINNED_AGENT: &str = "fence_hapair_redfish";

/// A fence agent that runs [`AGENT`] with a pinned certificate.
pub const PINNED_SCRIPT: &str = include_str!("pinned_redfish.py");

const SERVICE: &str = "/redfish/v1";

/// The agent's parameters for one node.
#[derive(Debug, Clone, Copy)]
pub struct Bmc<'a>(pub &'a [(String, Secret)]);

/// Whether a fencing method pins a certificate, and so needs [`PINNED_AGENT`].
pub fn pins(method: &FencingMethod) -> bool {
    At::BOTH.into_iter().flat_map(|at| Bmc::of(method, at)).any(|bmc| bmc.fingerprint().is_some())
}

/// A port at the end of `address` overrides `port`. `trust` is `verify`, `unchecked` or a fingerprint.
fn get(address: &str, port: &str, path: &str, trust: &str) -> Cmd {
    let (host, port) = address.split_once(':').filter(|(_, port)| !port.contains(':')).unwrap_or((address, port));
    let arguments = [include_str!("redfish.py"), host, port, path, trust];
    Cmd::read_sh(r#"command -v python3 >/dev/null || exit 0; exec python3 -I -c "$@""#, arguments)
        .timeout(Duration::from_secs(60))
}

/// The HTTP status, or the reason why there is none, and the body.
pub fn reply(output: &Output) -> (String, Value) {
    let text = output.text();
    let (status, body) = text.split_once('\n').unwrap_or((&text, ""));
    (status.to_owned(), serde_json::from_str(body).unwrap_or_default())
}

/// The query for [`is_service`] and, with `verify`, for [`untrusted_fingerprint`]. Needs no password.
pub fn probe(address: &str, verify: bool) -> Cmd {
    get(address, "443", &format!("{SERVICE}/"), if verify { "verify" } else { "unchecked" })
}

/// The certificate's fingerprint, if the certificate was rejected.
pub fn untrusted_fingerprint(output: &Output) -> Option<String> {
    let (status, body) = reply(output);
    body["fingerprint"].as_str().filter(|_| status == "certificate").map(str::to_owned)
}

/// Whether the probed address offers a Redfish service.
pub fn is_service(output: &Output) -> bool {
    reply(output).1["Systems"].is_object()
}

impl<'a> Bmc<'a> {
    /// The Redfish BMCs that switch a node off.
    pub fn of(method: &'a FencingMethod, at: At) -> impl Iterator<Item = Self> {
        method.individual_methods().iter().filter_map(move |level| match level {
            FencingMethod::Agent { name, nodes } if name == AGENT => Some(Self(&nodes[at])),
            _ => None,
        })
    }

    /// The pinned certificate fingerprint, in lower case and without colons.
    pub fn fingerprint(self) -> Option<String> {
        self.value(&[FINGERPRINT]).map(|it| it.replace(':', "").to_lowercase())
    }

    /// The value of a parameter under any of `names`, because the agent also accepts old parameter names.
    fn value(self, names: &[&str]) -> Option<&'a str> {
        self.0
            .iter()
            .find(|(name, _)| names.contains(&name.replace('-', "_").as_str()))
            .map(|(_, value)| value.reveal())
    }

    /// The BMC's host, perhaps with a port.
    pub fn address(self) -> &'a str {
        self.value(&["ip", "ipaddr"]).unwrap_or_default()
    }

    fn user(self) -> &'a str {
        self.value(&["username", "login"]).unwrap_or_default()
    }

    /// The read-only command that tests the login; `None` if the password comes from a script.
    pub fn read(self) -> Option<Cmd> {
        self.request().map(|(read, login)| read.stdin(login).secret(true))
    }

    /// Like [`Self::read`], but returns the command and its input, the credentials, separately.
    pub(super) fn request(self) -> Option<(Cmd, String)> {
        self.request_for(&self.systems())
    }

    /// The path of the server, or of the list of the BMC's servers.
    pub fn systems(self) -> String {
        let all = || format!("{}/Systems", self.value(&["redfish_uri"]).unwrap_or(SERVICE).trim_end_matches('/'));
        self.value(&["systems_uri"]).map_or_else(all, str::to_owned)
    }

    /// A request for any resource. `change` is a method and a body; without them, the resource is read.
    pub fn call(self, path: &str, change: Option<(&str, Value)>) -> Option<Cmd> {
        let (read, login) = self.request_for(path)?;
        let cmd = match change {
            Some((method, body)) => Cmd::write(read.argv.into_iter().chain([method.to_owned(), body.to_string()])),
            None => read,
        };
        Some(cmd.stdin(login).secret(true))
    }

    fn request_for(self, path: &str) -> Option<(Cmd, String)> {
        let password = self.value(&["password", "passwd"])?;
        let port = self.value(&["ipport"]).unwrap_or("443");
        let is_unchecked =
            self.value(&["ssl_insecure"]).is_some_and(|it| ["1", "yes", "on", "true"].contains(&&*it.to_lowercase()));
        let trust = self.fingerprint().unwrap_or_else(|| if is_unchecked { "unchecked" } else { "verify" }.to_owned());
        let read = get(self.address(), port, path, &trust);
        Some((read, format!("{}:{password}", self.user())))
    }

    /// Interprets the output of [`Self::read`]; `node` is the machine to which the BMC belongs.
    pub fn evaluate(self, output: &Output, node: &str) -> Login {
        let (bmc, user, (status, body)) =
            (format!("the BMC of {node} ({})", self.address()), self.user(), reply(output));
        let systems: Vec<&str> =
            body["Members"].as_array().into_iter().flatten().filter_map(|it| it["@odata.id"].as_str()).collect();
        let places = ["@Message.ExtendedInfo/0/Message", "@Message.ExtendedInfo/0/MessageId", "message"];
        let said = places.iter().find_map(|place| body["error"].pointer(&format!("/{place}"))?.as_str());
        // For a 404, the fallback message below is clearer than the BMC's own.
        let said = said.filter(|_| status != "404").unwrap_or_default().replace(char::is_control, " ");
        let (what, next) = match status.as_str() {
            "" if output.ok() => return Login::NotTried("python3"),
            "200" if systems.len() == 1 || body["PowerState"].is_string() => return Login::Works,
            "200" if systems.len() > 1 => (
                format!(
                    "{bmc} has several systems, and {AGENT} would switch off the last: {}",
                    systems.join(", ").escape_debug()
                ),
                "write that of the node as `systems_uri` next to the password in the answers file",
            ),
            "401" => (
                format!("{bmc} does not accept the user {user} with this password"),
                "put the right password where the answers refer to (env: or file:)",
            ),
            "301" | "302" | "303" | "307" | "308" => (
                format!("{bmc} redirects to another host, or in a circle; the password was not sent there"),
                "write the name under which it answers as `ip`",
            ),
            _ if !said.is_empty() => (
                format!("{bmc} answers the user {user} with HTTP status {status}: {said:.300}"),
                "correct that in the BMC, or wait if it is starting; the user needs the role Operator",
            ),
            "403" => (
                format!("{bmc} does not let the user {user} use Redfish"),
                "give that user the role Operator in the BMC",
            ),
            "certificate" => (
                format!(
                    "{bmc} has {}; the password was not sent. Its certificate has `{FINGERPRINT}: {}`",
                    if self.fingerprint().is_some() {
                        "another certificate than the answers name"
                    } else {
                        "a certificate that this node does not trust"
                    },
                    untrusted_fingerprint(output).unwrap_or_default()
                ),
                "if the BMC's own settings show the same SHA-256 fingerprint, write that next to the password in the answers file",
            ),
            "silent" | "" => (
                format!("{bmc} does not answer HTTPS"),
                "check that the BMC has this address, that Redfish is enabled in it, and that this node can reach its network",
            ),
            _ => (
                format!("{bmc} shows no system over Redfish (HTTP status {status})"),
                "check `systems_uri`, if the answers have one, and that Redfish is enabled in the BMC",
            ),
        };
        Login::Fails(what, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bmc_of_several_machines_has_to_be_told_which() {
        let parameters = [("ipaddr", "192.0.2.9:8443"), ("login", "fence"), ("passwd", "hidden-word")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), Secret::new(value)));
        let bmc = Bmc(&parameters);
        let judge = |text: &str| bmc.evaluate(&Output { stdout: text.into(), ..Output::default() }, "node2");
        assert_eq!(
            [judge("200\n{\"Members\": [{\"@odata.id\": \"/a\"}]}"), judge("")],
            [Login::Works, Login::NotTried("python3")]
        );
        for (text, words) in [
            (
                "200\n{\"Members\": [{\"@odata.id\": \"/a\"}, {\"@odata.id\": \"/b\"}]}",
                "would switch off the last: /a, /b",
            ),
            ("200\n<html>", "shows no system"),
            ("403\n{\"error\": {\"@Message.ExtendedInfo\": [{\"Message\": \"No licence.\"}]}}", "403: No licence."),
            ("400\n{\"error\": {\"@Message.ExtendedInfo\": [{\"MessageId\": \"iLO.2.NotReady\"}]}}", "NotReady"),
            ("503\n{\"error\": {\"message\": \"Starting\\u001b\"}}", "Starting "),
            ("403\n", "does not let the user fence"),
        ] {
            assert!(matches!(judge(text), Login::Fails(what, _) if what.contains(words)), "{text}");
        }
        let read = bmc.read().expect("a read");
        assert!(read.argv.contains(&"8443".to_owned()) && !read.argv.concat().contains("hidden-word"));
    }
}
