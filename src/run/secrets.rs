//! Generates the secrets, saves them in the state folder, and imports them from nodes that already have secrets.

use std::path::Path;

use anyhow::{Context as _, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::node::{Cmd, Output, Pair};
use crate::plan::platform::Platform;
use crate::plan::secrets::{Secrets, is_public};
use crate::random;
use crate::run::failure::unanswered;
use crate::run::setup::Setup;
use crate::run::state;

const FILE: &str = "secrets.json";

/// When each VM has its own mirror, the VMs' resource files in this folder contain the shared secret.
const VM_RESOURCES: &str = "/etc/drbd.d";

impl Setup {
    /// The pair's keys from the stored configuration, or else from the state folder.
    pub fn keys(&self) -> Result<Option<Secrets>> {
        self.stored_keys().map_or_else(|| Secrets::existing(&self.state), |keys| Ok(Some(keys)))
    }

    /// The keys to compare with those on the nodes. Saves nothing, and uses a placeholder for a key that does not exist
    /// yet.
    pub fn keys_to_compare(&self, pair: &Pair, platform: &Platform) -> Result<Secrets> {
        self.keys()?.map_or_else(|| Ok(Secrets::placeholders().with_secrets_from_nodes(pair, platform)?.0), Ok)
    }

    /// The keys to install, with notes about their origin. Also saves the keys in the state folder.
    pub fn keys_to_install(&self, pair: &Pair, platform: &Platform) -> Result<(Secrets, Vec<String>)> {
        if let Some(keys) =
            self.stored_keys().filter(|keys| Secrets::existing(&self.state).ok().flatten().as_ref() != Some(keys))
        {
            keys.save(&self.state)?;
        }
        Secrets::of_pair(&self.state, pair, platform)
    }

    fn stored_keys(&self) -> Option<Secrets> {
        Some(self.config.as_ref()?.head()?.content.keys)
    }
}

impl Secrets {
    /// The secrets of the state folder, if it has any. A secret that an earlier release printed is replaced by its
    /// placeholder, so that a comparison with the nodes shows that the secret has to change.
    pub fn existing(state: &Path) -> Result<Option<Self>> {
        let kept: Option<Self> = state::load_json(
            state,
            FILE,
            "it holds the keys of the cluster: restore it from a backup, or take the keys from a node",
        )?;
        Ok(kept.map(|kept| kept.replace_public_with(Self::placeholders())))
    }

    /// The secrets of the state folder. If the folder has none, imports the secrets that the nodes use, and generates
    /// any that neither node has. The second value lists what was imported, and from where.
    pub fn of_pair(state: &Path, pair: &Pair, platform: &Platform) -> Result<(Self, Vec<String>)> {
        if let Some(secrets) = Self::existing(state)? {
            if !secrets.is_public().contains(&true) {
                return Ok((secrets, Vec::new()));
            }
            // Save the new secrets before they are used.
            let secrets = secrets.replace_public_with(Self::random()?);
            secrets.save(state)?;
            let why = "a key of this cluster was publicly known, because hapair used to print it: it is replaced by a new one";
            return Ok((secrets, vec![why.to_owned()]));
        }
        let (secrets, taken) = Self::random()?.with_secrets_from_nodes(pair, platform)?;
        secrets.save(state)?;
        Ok((secrets, taken))
    }

    /// Replaces these secrets with the ones that the nodes use. Also returns notes that say where each secret was
    /// found.
    fn with_secrets_from_nodes(self, pair: &Pair, platform: &Platform) -> Result<(Self, Vec<String>)> {
        let path = |key: &str| -> String {
            platform.groups.get("paths").and_then(|paths| paths.get(key)).cloned().unwrap_or_default()
        };
        let (drbd, key) = (path("drbd_resource"), path("corosync_authkey"));
        let (mut secrets, mut taken) = (self, Vec::new());
        let of_vms = ["grep", "-rhs", "--include=vm-*.res", "shared-secret", VM_RESOURCES];
        let reads = [Cmd::read(["cat", "--", &drbd]), Cmd::read(["cat", "--", &key]), Cmd::read(of_vms)];
        let outputs = pair.read_both([&reads, &reads]).map_err(unanswered(pair))?;
        // The name of the first node on which `read` finds a value in the given file, and that value.
        let first = |file: usize, read: &dyn Fn(&Output) -> Option<String>| {
            let mut nodes = pair.0.iter().zip(&outputs);
            nodes.find_map(|(node, outputs)| Some((&node.name, read(outputs.get(file).filter(|out| out.ok())?)?)))
        };
        let in_file = |(file, path)| Some((first(file, &|out| shared_secret(&out.text()))?, path));
        if let Some(((name, secret), path)) = [(0, drbd.as_str()), (2, VM_RESOURCES)].into_iter().find_map(in_file) {
            secrets.drbd_shared_secret = secret;
            taken.push(format!("DRBD's shared secret was taken over from {path} of {name}"));
        }
        let (own, found) = if platform.messaging == "heartbeat" {
            (&mut secrets.heartbeat_key, first(1, &|out| heartbeat_key(&out.text())))
        } else {
            // corosync(8) takes keys of 128 bytes and more.
            let usable = |out: &Output| out.stdout.len() >= 128 && !is_public(&out.stdout);
            let found = first(1, &|out| usable(out).then(|| STANDARD.encode(&out.stdout)));
            (&mut secrets.corosync_authkey_base64, found)
        };
        if let Some((name, found)) = found {
            *own = found;
            taken.push(format!("the cluster's key was taken over from {key} of {name}"));
        }
        Ok((secrets, taken))
    }

    /// Generates new secrets without saving them. Fails if the system provides no random bytes.
    pub fn random() -> Result<Self> {
        Ok(Self {
            drbd_shared_secret: random::hex::<20>()?,
            corosync_authkey_base64: STANDARD.encode(random::bytes::<256>()?),
            heartbeat_key: random::hex::<20>()?,
        })
    }

    /// Removes the secrets from the state folder. Each pair still has its secrets on its nodes.
    pub(super) fn forget(state: &Path) -> Result<()> {
        let path = state.join(FILE);
        if path.exists() {
            std::fs::remove_file(&path).with_context(|| format!("removing {}", path.display()))?;
        }
        Ok(())
    }

    fn save(&self, state: &Path) -> Result<()> {
        state::save_json(state, FILE, self)
    }
}

/// The value of `shared-secret "..."` in a resource file that hapair wrote.
fn shared_secret(text: &str) -> Option<String> {
    let rest = text.lines().find_map(|line| line.trim().strip_prefix("shared-secret"))?;
    let secret = rest.trim().trim_end_matches(';').trim().trim_matches('"');
    let plain = (1..=63).contains(&secret.len()) && secret.chars().all(|c| c.is_ascii_alphanumeric());
    (plain && !is_public(secret.as_bytes())).then(|| secret.to_owned())
}

/// The key in the line `1 sha1 KEY` of authkeys.
fn heartbeat_key(text: &str) -> Option<String> {
    let key = text.lines().find_map(|line| line.trim().strip_prefix("1 sha1 "))?.trim();
    let plain = !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric());
    (plain && !is_public(key.as_bytes())).then(|| key.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::secrets::KEY_FILES;
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn keys_of_the_nodes_are_taken_over_where_the_state_folder_has_none() {
        use crate::node::Node;
        use crate::node::scripted::{Scripted, fails, succeeds};
        let key: Vec<u8> = (0..=255).collect();
        let served = key.clone();
        // The first node was reinstalled; the second has everything.
        let second = move |cmd: &Cmd| {
            Ok(match cmd.argv[2].as_str() {
                "/etc/drbd.d/hapair.res" => succeeds("resource r0 {\n    net {\n        shared-secret \"0a1b\";\n"),
                "/etc/corosync/authkey" => Output { stdout: served.clone(), ..Output::default() },
                "--include=vm-*.res" => fails(1, ""),
                other => panic!("{other}"),
            })
        };
        let first = Scripted::new(|_: &Cmd| Ok(fails(1, "No such file")));
        let node =
            |name: &str, scripted: Scripted| Node { name: name.into(), transport: std::sync::Arc::new(scripted) };
        let pair = Pair([node("node1", first), node("node2", Scripted::new(second))]);
        let platforms =
            Platform::load(&crate::plan::step::Catalog::load(None).expect("steps").platforms).expect("platforms");
        let platform = Platform::named("debian-12", &platforms).expect("debian-12");
        let state = tempfile::tempdir().expect("a folder");
        let (secrets, taken) = Secrets::of_pair(state.path(), &pair, platform).expect("taken over");
        assert_eq!(secrets.drbd_shared_secret, "0a1b");
        assert_eq!(STANDARD.decode(&secrets.corosync_authkey_base64).expect("base64"), key);
        assert_eq!(taken.len(), 2);
        assert!(taken.iter().all(|line| line.ends_with("of node2") && !line.contains("0a1b")));
        assert_eq!(Secrets::existing(state.path()).expect("kept"), Some(secrets.clone()));
        // Once they are saved, the nodes are not queried again.
        assert_eq!(Secrets::of_pair(state.path(), &pair, platform).expect("kept"), (secrets, Vec::new()));
        assert_eq!(heartbeat_key("auth 1\n1 sha1 abc123\n").as_deref(), Some("abc123"));
    }

    #[test]
    fn the_secret_of_the_mirrors_of_single_vms_is_taken_over_too() {
        use crate::node::Node;
        use crate::node::scripted::{Scripted, fails, succeeds};
        let answer =
            |cmd: &Cmd| Ok(if cmd.argv[0] == "grep" { succeeds("  shared-secret \"0a1b\";\n") } else { fails(1, "") });
        let pair = Pair(
            ["a", "b"].map(|name| Node { name: name.into(), transport: std::sync::Arc::new(Scripted::new(answer)) }),
        );
        let platforms =
            Platform::load(&crate::plan::step::Catalog::load(None).expect("steps").platforms).expect("platforms");
        let state = tempfile::tempdir().expect("a folder");
        assert_eq!(
            Secrets::of_pair(state.path(), &pair, &platforms[0]).expect("taken over").0.drbd_shared_secret,
            "0a1b"
        );
    }

    /// The secrets that earlier releases printed.
    fn printed() -> Secrets {
        Secrets {
            drbd_shared_secret: "made-by-hapair-at-install".to_owned(),
            corosync_authkey_base64: STANDARD.encode("made by hapair at install, ".repeat(10)),
            heartbeat_key: "made-by-hapair-at-install".to_owned(),
        }
    }

    #[test]
    fn nothing_that_is_shown_works_as_a_key() {
        let shown = Secrets::placeholders();
        let corosync = STANDARD.decode(&shown.corosync_authkey_base64).expect("base64");
        // See corosync(8) and drbd.conf(5); Heartbeat ignores what follows a `#`.
        assert!(corosync.len() < 128 && shown.drbd_shared_secret.len() > 63 && shown.heartbeat_key.starts_with('#'));
        assert_eq!((shown.is_public(), printed().is_public()), ([true; 3], [true; 3]));
        assert_eq!(Secrets::random().expect("random").is_public(), [false; 3]);
    }

    #[test]
    fn a_key_that_was_printed_is_neither_taken_over_nor_kept() {
        use crate::node::Node;
        use crate::node::scripted::{Scripted, fails, succeeds};
        let platforms =
            Platform::load(&crate::plan::step::Catalog::load(None).expect("steps").platforms).expect("platforms");
        for platform in &platforms {
            let paths = &platform.groups["paths"];
            assert!(KEY_FILES.contains(&paths["corosync_authkey"].as_str()), "{}", platform.id);
            assert!(KEY_FILES.contains(&paths["drbd_resource"].as_str()), "{}", platform.id);
            // A key that was pasted by hand ends with a line break.
            let key = "made by hapair at install, ".repeat(10) + "\n";
            let node = |name: &str| {
                let key = key.clone();
                let answer = move |cmd: &Cmd| {
                    Ok(match cmd.argv[2].as_str() {
                        "/etc/corosync/authkey" => Output { stdout: key.clone().into_bytes(), ..Output::default() },
                        "/etc/ha.d/authkeys" => succeeds("auth 1\n1 sha1 made-by-hapair-at-install\n"),
                        path if path.contains("drbd") => succeeds("    shared-secret \"made-by-hapair-at-install\";\n"),
                        _ => fails(1, "No such file"),
                    })
                };
                Node { name: name.into(), transport: std::sync::Arc::new(Scripted::new(answer)) }
            };
            let state = tempfile::tempdir().expect("a folder");
            let pair = Pair(["node1", "node2"].map(node));
            let (secrets, taken) = Secrets::of_pair(state.path(), &pair, platform).expect("made");
            assert_eq!((secrets.is_public(), taken), ([false; 3], Vec::new()), "{}", platform.id);

            // An earlier release imported the printed key and saved it. The next install generates new keys, once.
            printed().save(state.path()).expect("kept");
            assert_eq!(Secrets::existing(state.path()).expect("read"), Some(Secrets::placeholders()));
            let (first, told) = Secrets::of_pair(state.path(), &pair, platform).expect("renewed");
            assert_eq!((first.is_public(), told.len()), ([false; 3], 1));
            assert_eq!(Secrets::of_pair(state.path(), &pair, platform).expect("kept"), (first, Vec::new()));
        }
    }

    #[test]
    fn saved_secrets_are_readable_by_their_owner_only() {
        let state = tempfile::tempdir().expect("a folder");
        let first = Secrets::random().expect("random");
        first.save(state.path()).expect("kept");
        assert_eq!(Secrets::existing(state.path()).expect("read").as_ref(), Some(&first));
        assert_eq!(first.drbd_shared_secret.len(), 40);
        let mode = fs::metadata(state.path().join(FILE)).expect("there").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert!(!format!("{first:?}").contains(&first.drbd_shared_secret));
    }
}
