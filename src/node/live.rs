//! The first contact with a server that runs hapair's live system.
//!
//! The image contains no secret, so the server creates its host key at boot. Its SSH banner ties that key to something
//! that the user knows: the one-time code on its console, or the serial number of a disk.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use argon2::Argon2;

use super::host_key::{self, HostKey};
use super::process::Process;
use super::target::{Target, option_path};
use super::{TransportError, local, login, quote};

/// A file that only the live system has.
pub const MARKER: &str = "/run/hapair-live/label";

/// The shell function `cards_without_firmware`.
pub const FIRMWARE: &str = include_str!("live/firmware.sh");

/// The first line of the live system's SSH banner.
const GREETING: &str = "hapair live system";

/// The environment variable through which ssh gets the code, from hapair as its `SSH_ASKPASS`.
const PASSWORD: &str = "HAPAIR_ASKPASS";

/// Authorizes the key `$1`, and ends the validity of the code.
const USE_CODE: &str =
    r#"umask 077 && mkdir -p /root/.ssh && printf '%s\n' "$1" >>/root/.ssh/authorized_keys && usermod -p '*' root"#;

const CODE_DIGITS: usize = 16;

/// A one-time code. It has only digits, which are in the same place on most keyboard layouts.
#[derive(Clone, PartialEq, Eq)]
pub struct Code(String);

impl Code {
    pub fn random() -> std::io::Result<Self> {
        let number = u128::from_ne_bytes(crate::random::bytes()?);
        Ok(Self(format!("{:016}", number % 10_u128.pow(16))))
    }

    /// Reads a code as typed, with any dashes and spaces.
    pub fn parse(typed: &str) -> Result<Self, String> {
        let digits: String = typed.chars().filter(|it| *it != '-' && !it.is_whitespace()).collect();
        if digits.len() != CODE_DIGITS || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(format!("the code has {CODE_DIGITS} digits, like 1234-5678-9012-3456"));
        }
        Ok(Self(digits))
    }

    pub fn digits(&self) -> &str {
        &self.0
    }

    /// The code in groups of four digits.
    pub fn grouped(&self) -> String {
        [0, 4, 8, 12].map(|start| &self.0[start..start + 4]).join("-")
    }
}

/// A slow hash of a code or a serial number, so that it can be published without giving the value away.
pub fn digest(secret: &str, salt: &str) -> Result<String> {
    let mut hash = [0; 16];
    Argon2::default()
        .hash_password_into(secret.as_bytes(), salt.as_bytes(), &mut hash)
        .map_err(|why| anyhow!("{why}"))?;
    Ok(format!("{:032x}", u128::from_be_bytes(hash)))
}

/// What a live system tells everybody who connects, before the login.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Banner {
    /// Each is a [`digest`] with the host key's fingerprint as its salt.
    pub proofs: Vec<String>,
    /// Why the server is not the node whose address it has.
    pub problem: Option<String>,
}

impl Banner {
    pub fn text(&self) -> String {
        let proofs = self.proofs.iter().map(|proof| format!("proof {proof}\n"));
        let problem = self.problem.iter().map(|problem| format!("problem {problem}\n"));
        std::iter::once(format!("{GREETING}\n")).chain(proofs).chain(problem).collect()
    }

    /// `None` if the text is not the banner of a live system.
    pub fn parse(text: &str) -> Option<Self> {
        let lines = || text.lines().map(str::trim);
        let values = |key: &'static str| lines().filter_map(move |line| line.strip_prefix(key)).map(str::to_owned);
        let banner = Self { proofs: values("proof ").collect(), problem: values("problem ").next() };
        lines().any(|line| line == GREETING).then_some(banner)
    }

    /// Reads the target's banner without logging in. `None` unless a live system answers.
    pub fn of(target: &Target) -> Option<Self> {
        // The host key is not checked, because nothing is sent, and a proof holds only for one key.
        let options = [
            "StrictHostKeyChecking=no",
            "UserKnownHostsFile=/dev/null",
            "PreferredAuthentications=none",
            "BatchMode=yes",
        ];
        let words = ssh(target, &options, "true");
        Self::parse(&local::run(&words, b"", target.connect_timeout + Duration::from_secs(30)).ok()??.errors())
    }

    /// Whether the server with this host key knows one of the secrets.
    pub fn proves(&self, fingerprint: &str, secrets: &[String]) -> bool {
        secrets.iter().any(|secret| digest(secret, fingerprint).is_ok_and(|proof| self.proofs.contains(&proof)))
    }

    /// Makes the target's host key known if the banner ties it to one of the secrets, and returns the key.
    pub fn accept_key(&self, target: &Target, secrets: &[String]) -> Result<Option<HostKey>, TransportError> {
        let key = host_key::presented(target)?.into_iter().next().filter(|key| self.proves(&key.fingerprint, secrets));
        key.map(|key| host_key::replace(target, &key).map(|_| key)).transpose()
    }
}

/// The words of an ssh command that uses none of hapair's shared connections.
pub(crate) fn ssh(target: &Target, options: &[&str], command: &str) -> Vec<String> {
    let mut words = vec!["ssh".to_owned()];
    let timeout = format!("ConnectTimeout={}", target.connect_timeout.as_secs());
    for option in options.iter().chain(&["ControlPath=none", "LogLevel=INFO", &timeout]) {
        words.extend(["-o".to_owned(), (*option).to_owned()]);
    }
    words.extend(target.config_file.iter().flat_map(|file| ["-F".to_owned(), file.display().to_string()]));
    words.extend(target.port.iter().flat_map(|port| ["-p".to_owned(), port.to_string()]));
    words.extend(target.key.iter().flat_map(|key| ["-i".to_owned(), key.display().to_string()]));
    words.extend(["--".to_owned(), format!("{}@{}", target.user, target.host), command.to_owned()]);
    words
}

/// Verifies the live system at `target` with its code, and authorizes the user's SSH key there. Returns the host
/// key. A wrong code is noticed before anything is sent.
pub fn log_in(target: &Target, code: &Code) -> Result<HostKey> {
    let host = &target.host;
    let banner = Banner::of(target).with_context(|| format!("no server that runs hapair's image answers at {host}"))?;
    let key = banner.accept_key(target, std::slice::from_ref(&code.0))?;
    let key = key.with_context(|| {
        format!("that is not the code of the server at {host}; compare it with that server's console")
    })?;
    if !login::has_key(target) {
        login::make_key()?;
    }
    let known = format!("UserKnownHostsFile={}", option_path(&target.known_hosts));
    let line = quote::line(&["sh", "-c", USE_CODE, "sh", &login::public_key(target)?].map(str::to_owned));
    let words = ssh(target, &[&known, "StrictHostKeyChecking=yes", "NumberOfPasswordPrompts=1"], &line);
    let program = std::env::current_exe().context("the path of this program")?.display().to_string();
    let environment = [("SSH_ASKPASS", program.as_str()), ("SSH_ASKPASS_REQUIRE", "force"), (PASSWORD, code.digits())];
    let output = Process::new(words).env(environment).output();
    ensure!(
        output.ok(),
        "the code of {host} has been used already; choose \"Make a new code\" on that server's console"
    );
    Ok(key)
}

/// The password to print, if ssh has started this process as its `SSH_ASKPASS`.
pub fn requested_password() -> Option<String> {
    std::env::var(PASSWORD).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_holds_only_for_its_secret_and_its_host_key() {
        let banner =
            Banner { proofs: vec![digest("S3Z1", "SHA256:own-key").unwrap()], problem: Some("a text".to_owned()) };
        let heard = format!("Warning: Permanently added\r\n{}root@host: Permission denied\r\n", banner.text());
        assert_eq!(Banner::parse(&heard).as_ref(), Some(&banner));
        assert!(!heard.contains("S3Z1"));
        let secrets = ["other".to_owned(), "S3Z1".to_owned()];
        assert!(banner.proves("SHA256:own-key", &secrets));
        assert!(!banner.proves("SHA256:key-in-between", &secrets));
        assert!(!banner.proves("SHA256:own-key", &secrets[..1]));
        assert_eq!(Banner::parse("Authorized use only\nproof 12\n"), None);
    }

    #[test]
    fn a_code_is_read_however_it_is_grouped() {
        let code = Code::random().unwrap();
        for typed in [code.grouped(), code.digits().to_owned(), format!(" {}\n", code.grouped().replace('-', " "))] {
            assert!(Code::parse(&typed) == Ok(code.clone()), "{typed}");
        }
        for typed in ["", "1234-5678-9012-345", "1234-5678-9012-34567", "1234-5678-9012-345O"] {
            assert!(Code::parse(typed).is_err(), "{typed}");
        }
    }
}
