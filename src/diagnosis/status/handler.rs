//! Detects package versions that break DRBD's fence handler or Pacemaker's runner for fencing plugins.

use super::problem::{Kind, Problem};
use crate::answers::Answers;
use crate::node::Cmd;
use crate::pair::facts::versions::{self, Versions};

/// Prints which handler DRBD calls, then runs "$@".
const QUERY: &str = "sed -n 's/^ *fence-peer .* exec \\([^ ]*\\).*/\\1/p' /etc/drbd.d/fencing.res 2>/dev/null; \"$@\" 2>/dev/null; exit 0";
/// Path prefix of the handlers that ship with DRBD.
const SHIPPED: &str = "/usr/lib/drbd/crm-fence-peer";

/// The handler and the package versions of a node.
#[derive(Debug, Clone, Default)]
pub struct Handler {
    called: String,
    versions: Versions,
}

/// The command whose output [`Handler::parse`] reads.
pub(super) fn read() -> Cmd {
    Cmd::read_sh(QUERY, versions::QUERY)
}

impl Handler {
    /// Parses the output of [`read`].
    pub(super) fn parse(text: &str) -> Self {
        let called = text.lines().find(|line| line.starts_with('/')).unwrap_or_default();
        Self { called: called.to_owned(), versions: Versions::parse(text) }
    }

    /// The problems on the node `name`, each of which keeps the pair from surviving the loss of a node.
    pub(super) fn problems(&self, answers: &Answers, name: &str) -> Vec<Problem> {
        let misread = self.versions.fence_handler_problem().filter(|_| self.called.starts_with(SHIPPED));
        let no_runner = self.versions.external_agent_problem().filter(|_| answers.fencing.method.uses_plugins());
        let install = |what| Problem::new(Kind::FenceHandler, None, what).safe("here", "hapair install --answers FILE");
        let runner =
            |what| Problem::new(Kind::FencingRunner, Some(name), what).safe(name, "apt-get install python3-pacemaker");
        misread.map(install).into_iter().chain(no_runner.map(runner)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(called: &str, versions: &str) -> Vec<&'static str> {
        let answers = crate::diagnosis::preflight::samples::answers();
        let handler = Handler::parse(&format!("{called}\n{versions}"));
        handler.problems(&answers, "node1").iter().map(|one| one.kind.name()).collect()
    }

    #[test]
    fn a_handler_that_misreads_the_cib_is_reported_until_another_one_is_called() {
        let new = "installed pacemaker 3.0.0-2\ninstalled drbd-utils 9.22.0-1.1\ninstalled python3-pacemaker 3.0.0-2\n";
        assert_eq!(found("/usr/lib/drbd/crm-fence-peer.sh\n", new), ["fence-handler"]);
        assert_eq!(found("/usr/local/sbin/hapair-fence-peer\n", new), [""; 0]);
        assert_eq!(
            found("/usr/lib/drbd/crm-fence-peer.sh\n", "installed pacemaker 2.1.5-1\ninstalled drbd-utils 9.22.0-1\n"),
            [""; 0]
        );
        assert_eq!(found("", "installed pacemaker 3.0.0-2\n"), ["fencing-runner"]);
    }

    #[test]
    fn the_handler_is_read_from_the_file_that_hapair_writes() {
        let line = "        fence-peer \"echo 1 >/proc/sys/vm/drop_caches & exec /usr/lib/drbd/crm-fence-peer.sh --timeout 86400\";\n";
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("fencing.res");
        std::fs::write(&file, line).unwrap();
        let script = QUERY.replace("/etc/drbd.d/fencing.res", &file.to_string_lossy());
        let said = crate::node::Transport::exec(&crate::node::local::Local::new(), &Cmd::read_sh(&script, ["true"]));
        assert_eq!(said.unwrap().text().trim(), "/usr/lib/drbd/crm-fence-peer.sh");
    }
}
