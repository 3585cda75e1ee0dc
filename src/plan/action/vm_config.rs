//! The user's own configuration of a VM (an `xl` file or a libvirt domain): checked, and copied to the shared mount.
//!
//! The VM's disks must be where both nodes see them. The name in the configuration must be the VM's name, since the
//! cluster finds the domain by that name. The preflight compares any other host resources that the configuration refers
//! to on both nodes. The copy keeps the source's mode and owner, and a password in it is never shown. In the copy, a
//! screen without a password listens on a local socket. A file that already exists at the destination is backed up, and
//! restored by `undo`, as for a [`super::shared_file`].

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::file::before::restore_shared_original;
use super::file::whole::{self, WantedFile};
use super::file::with_diff;
use super::given::flag;
use super::shared_file::{self, STAYS, mounted, not_mounted, with_effective_time};
use super::undoing::UndoContext;
use super::{Act, ByHand, NodeValue, ProbeOutputs, State, WriteCommand, output_of};
use crate::change::Change;
use crate::node::{At, Cmd, Output};
use crate::pair::guest::listeners::{self, Scope};
use crate::pair::guest::{Guest, Language, masked};

/// The user's own configuration file for a VM.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VmConfig {
    /// Name of the VM.
    pub name: String,
    /// `xl` or `libvirt`.
    #[serde(default)]
    pub language: Language,
    /// The path of the file on the first node.
    pub source: String,
    /// The path of the copy.
    pub path: String,
    /// The shared mount. All disks of the VM must be under it.
    pub mount: String,
    /// The nodes have Xen 3 and its `xm`, where a screen can't listen on a socket.
    #[serde(default, deserialize_with = "flag")]
    pub xm: bool,
}

/// Mode and owner of a file, from the output of `stat`.
fn mode_and_owner(stat: &Output) -> Option<(u32, String)> {
    let line = stat.line();
    let mut words = line.split(' ');
    let mode = u32::from_str_radix(words.next()?, 8).ok().filter(|_| stat.ok())?;
    // An owner without a user name on this node can't be set on the other node either, so use root.
    let owner = words.next().filter(|owner| !owner.contains("UNKNOWN")).unwrap_or("root:root");
    Some((mode & 0o777, owner.to_owned()))
}

impl VmConfig {
    /// The wanted copy. A user who can't read the source must not be able to read the copy, and an existing copy with
    /// stricter permissions keeps them.
    fn wanted<'a>(&'a self, seen: &ProbeOutputs<'a>) -> WantedFile<'a> {
        let [_mount, stat, copy, source, source_stat] = seen.of(At::First);
        let (mode, owner) = mode_and_owner(source_stat).unwrap_or((0o600, "root:root".to_owned()));
        let (mode, owner) = match mode_and_owner(stat) {
            Some((there, owner)) => (mode & there, owner),
            None => (mode, owner),
        };
        let secret = [source, copy].iter().any(|text| masked(&text.text()).is_some());
        let address = if self.xm { "127.0.0.1".to_owned() } else { listeners::xen_socket(&self.name) };
        let (text, original) = (source.text(), source.stdout.as_slice());
        let closed = listeners::close(self.language, &text, Scope::OpenScreens, &address);
        let bytes = if closed == text { original.into() } else { closed.into_bytes().into() };
        WantedFile { path: &self.path, bytes, mode: Some(mode), owner, secret, guard: &self.mount }
    }

    /// Evaluates the copy. The nodes may have different names for the owner, so only the first node's name is checked.
    fn evaluate_copy(&self, seen: &ProbeOutputs<'_>) -> State {
        let [_mount, stat, copies, _source, _source_stat] = seen.of_both();
        let (wanted, there) = (self.wanted(seen), copies[At::First]);
        let mut state = wanted.judge(stat[At::First], there);
        if state == State::Satisfied {
            let any_owner = WantedFile { mode: None, ..wanted.clone() };
            state = any_owner.judge(stat[At::Second], copies[At::Second]);
        }
        if matches!(state, State::Drift(_)) && wanted.secret && there.stdout != *wanted.bytes {
            state = State::Drift(self.without_passwords(there, &wanted.bytes));
        }
        with_effective_time(state, &format!("from the next start of {} on", self.name))
    }

    /// The change, shown without passwords.
    fn without_passwords(&self, there: &Output, wanted: &[u8]) -> Change {
        let shown = |text: &str| masked(text).unwrap_or_else(|| text.to_owned());
        let old = there.ok().then(|| shown(&there.text()));
        let new = shown(&String::from_utf8_lossy(wanted));
        let verb = if old.is_some() { "change" } else { "write" };
        if old.as_ref() == Some(&new) {
            return Change::new(format!("change {} (only a password differs)", self.path));
        }
        with_diff(
            Change::new(format!("{verb} {}", self.path)),
            &self.path,
            old.as_deref().map(str::as_bytes),
            new.as_bytes(),
        )
    }
}

impl Act for VmConfig {
    fn title(&self) -> String {
        format!("copy {} to {}", self.source, self.path)
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let mut reads: Vec<Cmd> = [mounted(&self.mount)].into_iter().chain(whole::reads(&self.path)).collect();
        if at == At::First {
            reads.push(Cmd::read(["cat", "--", &self.source]));
            reads.push(Cmd::read(["stat", "-L", "-c", "%a %U:%G", "--", &self.source]));
        }
        reads
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [mount, _stat, copies, source, _source_stat] = seen.of_both();
        let source = source[At::First];
        let mounted = not_mounted(mount, &self.mount);
        if !source.ok() {
            // The source may be removed after it was copied, because the cluster uses the copy.
            if mounted.is_none() && copies.iter().all(|copy| copy.ok() && !copy.stdout.is_empty()) {
                return State::Satisfied;
            }
            // A node that is being replaced sees the copy once it has the mount.
            if let Some(state) = mounted.filter(|_| copies.iter().any(|copy| copy.ok())) {
                return state;
            }
            return State::preflight(
                format!("there is no configuration {} for {} on the first node", self.source, self.name),
                "put it there, or name another one in the answers",
            );
        }
        // Check for anything that keeps the VM from migrating between the nodes.
        let complaint = Guest::read(self.language, &source.text())
            .map_or_else(Some, |guest| guest.problem(&self.name, &self.mount));
        if let Some(complaint) = complaint {
            return State::preflight(
                format!("{}: {complaint}", self.source),
                format!("fix {} and run the same command again", self.source),
            );
        }
        mounted.unwrap_or_else(|| self.evaluate_copy(seen))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        vec![restore_shared_original(&self.path, &self.mount)]
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(STAYS.to_owned())
    }

    /// The script copies the file on the node itself, readable by root only. The script does not embed the file, which
    /// may contain a password.
    fn by_hand(&self, at: At) -> Result<ByHand> {
        let (text, read) = (format!("what lies in {}", self.source), Cmd::read(["cat", "--", &self.source]));
        let outputs = ["", "", "", &text, "600 root:root"].map(output_of).to_vec();
        ByHand::when(self, at, [outputs, Vec::new()], vec![NodeValue { text, at: At::First, read }])
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [_mount, _stat, _copies, source, _source_stat] = seen.of(At::First);
        // Writes the content that was evaluated, even if the source has changed since.
        source.ok().then_some(()).with_context(|| format!("{} can't be read", self.source))?;
        Ok(vec![shared_file::write(&self.wanted(seen))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> VmConfig {
        VmConfig {
            name: "vm02".to_owned(),
            language: Language::Xl,
            source: "/srv/vm02.cfg".to_owned(),
            path: "/drbd0/xen/vm02/vm02.cfg".to_owned(),
            mount: "/drbd0".to_owned(),
            xm: false,
        }
    }

    fn out(text: &str) -> Output {
        Output { code: i32::from(text.is_empty()), stdout: text.into(), stderr: Vec::new() }
    }

    /// `there` (the copy) and `source` are each the output of `stat` and the file's text.
    fn judge(there: [&str; 2], source: [&str; 2]) -> (State, Vec<WriteCommand>) {
        let mounted = Output::default();
        let first = [mounted.clone(), out(there[0]), out(there[1]), out(source[1]), out(source[0])];
        // The other node has another name for the same user.
        let second = [mounted, out(&there[0].replace("alice", "bob")), out(there[1])];
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        (config().evaluate(At::First, &seen), config().writes(At::First, &seen).expect("orders"))
    }

    const TEXT: &str = "name = 'vm02'\nvncpasswd = 'hush'\n";

    #[test]
    fn the_copy_is_open_to_nobody_who_could_not_read_the_source() {
        let (state, orders) = judge(["", ""], ["600 alice:users", TEXT]);
        assert!(matches!(state, State::Drift(_)));
        assert_eq!(orders[0].cmd.argv[5..7], ["0600", "alice:users"]);
        let (state, _) = judge(["600 alice:users regular file", TEXT], ["600 alice:users", TEXT]);
        assert_eq!(state, State::Satisfied);
        // A copy that can be read by too many, and one that somebody has restricted.
        let (state, _) = judge(["644 root:root regular file", TEXT], ["600 root:root", TEXT]);
        assert!(matches!(&state, State::Drift(change) if change.summary.starts_with("set the mode")), "{state:?}");
        let (state, _) = judge(["600 root:root regular file", TEXT], ["644 root:root", TEXT]);
        assert_eq!(state, State::Satisfied);
    }

    #[test]
    fn a_screen_without_a_password_gets_a_socket_also_in_a_copy_that_exists() {
        let open = "name = 'vm02'\ntype = 'hvm'\nvnclisten = '0.0.0.0'\n";
        let (state, orders) = judge(["600 root:root regular file", open], ["600 root:root", open]);
        assert!(matches!(state, State::Drift(_)), "{state:?}");
        let copy = std::str::from_utf8(&orders[0].cmd.stdin).expect("text");
        assert!(copy.starts_with(open) && copy.contains("vnclisten = \"unix:/var/run/xen/vnc-vm02\""), "{copy}");
        assert_eq!(judge(["600 root:root regular file", copy], ["600 root:root", open]).0, State::Satisfied);
    }

    #[test]
    fn a_script_copies_it_on_the_node() {
        let by_hand = config().by_hand(At::First).expect("orders");
        assert_eq!(by_hand.orders[0].cmd.stdin, by_hand.told[0].text.as_bytes());
        assert_eq!(by_hand.orders[0].cmd.argv[5..7], ["0600", "root:root"]);
        assert_eq!(by_hand.told[0].read.shown(), "cat -- /srv/vm02.cfg");
    }

    #[test]
    fn a_password_is_never_shown() {
        let old = "name = 'vm02'\nvncpasswd = 'older'\n";
        let more = format!("{TEXT}memory = 512\n");
        for (there, source) in [("", TEXT), (old, TEXT), (old, more.as_str()), (more.as_str(), "name = 'vm02'\n")] {
            let stat = if there.is_empty() { "" } else { "600 root:root regular file" };
            let (state, orders) = judge([stat, there], ["600 root:root", source]);
            let State::Drift(change) = &state else { panic!("{state:?}") };
            assert!(!format!("{change:?} {}", orders[0].cmd.shown()).contains("hush"), "{change:?}");
            assert!(!format!("{change:?}").contains("older"), "{change:?}");
            assert!(orders[0].cmd.secret);
        }
        let (State::Drift(change), _) = judge(["600 root:root regular file", old], ["600 root:root", &more]) else {
            panic!("not drift")
        };
        // The rest is shown all the same.
        assert!(change.diff.is_some_and(|diff| diff.ends_with("+memory = 512\n")));
    }
}
