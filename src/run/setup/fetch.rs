//! Gets the configuration without a file: from this machine, or from the nodes that `--host` names.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Result;

use super::connect::{self, Attempt};
use super::{GlobalOptions, Setup};
use crate::answers::load::net;
use crate::answers::{Answers, Connection};
use crate::exit::WrongUsage;
use crate::node::named::Outputs;
use crate::node::{At, Cmd, Transport, TransportError, host_key};
use crate::run::config::revision::Revision;
use crate::run::config::store::{FOLDER, Replica};
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::{atomic, state};

/// Prints the host keys that a node knows for its peer.
const PEER_KEYS: &str = r#"ssh-keygen -F "$(sed -n 's/^peer=//p' /var/lib/hapair/record)" -f /root/.ssh/known_hosts"#;

/// Name of the state folder that stores host keys while the cluster's name is still unknown. No cluster can have this
/// name.
const NO_CLUSTER: &str = ".hosts";

/// The replies of the machines that were queried.
pub(super) struct Fetched {
    pub(super) head: Revision,
    replies: Vec<Reply>,
    /// With a single `--host`, the reply from the login that the peer had last time. The configuration in this reply is
    /// not used.
    early: Option<Reply>,
}

struct Reply {
    reach: Connection,
    attempt: Attempt,
    replica: Replica,
    /// The outputs of [`GlobalOptions::read_ahead`].
    ahead: Option<Outputs>,
}

impl Fetched {
    /// Queries the machines in `logins`, which come from `--host`. On a node, `logins` is empty.
    pub(super) fn ask(logins: &[String], global_options: &GlobalOptions) -> Result<Self> {
        let parse = |login: &String| match net::reach(login) {
            Ok(reach) if reach != Connection::Local => Ok(reach),
            Ok(_) => Err(WrongUsage("--host local: on a node, leave this option out".to_owned())),
            Err(why) => Err(WrongUsage(format!("--host: {why}"))),
        };
        let mut reaches = logins.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
        if reaches.len() > 2 {
            return Err(WrongUsage("--host: a pair has two nodes; name one of them, or both".to_owned()).into());
        }
        let known_hosts = if reaches.is_empty() {
            reaches.push(Connection::Local);
            PathBuf::new()
        } else {
            all_known_hosts(global_options)?
        };
        let named = reaches.len();
        // Logging in takes most of a short command's time, so log in to both nodes in parallel.
        if let [only @ Connection::Ssh { .. }] = &reaches[..] {
            let last_peer = std::fs::read_to_string(peer_note(global_options, only)?).ok();
            reaches.extend(last_peer.and_then(|login| parse(&login).ok()));
        }
        let replies = At::both(|at| Some(Reply::ask(reaches.get(at.index())?, global_options, &known_hosts)));
        let mut replies: Vec<Reply> = replies.into_iter().flatten().collect();
        let early = replies.split_off(named).pop();
        match replies.iter().filter_map(|reply| reply.replica.head()).max_by_key(|head| head.number()).cloned() {
            Some(head) => Ok(Self { head, replies, early }),
            None => Err(replies.iter().map(Reply::failure).min_by_key(|it| it.exit).expect("one was asked").into()),
        }
    }

    /// How to log in to each node from here.
    pub(super) fn logins(&self, answers: &Answers) -> Result<[Connection; 2], Failure> {
        let mut logins = [None, None];
        for reply in self.replies.iter().filter(|reply| reply.attempt.is_ok()) {
            let at = reply.at(answers).filter(|at| logins[*at].is_none());
            // A machine that is to replace a node has no record yet.
            match (at, &reply.replica.node) {
                (Some(at), _) => logins[at] = Some(reply.reach.clone()),
                (None, None) => {}
                (None, Some(name)) => {
                    let what = format!("it is {name}, and not the other node of {}", answers.cluster);
                    return Err(refused(Some(&reply.reach.to_string()), what, "correct --host"));
                }
            }
        }
        let Some(known) = At::BOTH.into_iter().find(|at| logins[*at].is_some()) else {
            let what =
                format!("this machine has the configuration of {}, but no record as one of its nodes", answers.cluster);
            return Err(refused(None, what, "run hapair install on the other node"));
        };
        let other = &answers.nodes[known.peer()];
        let named = self.replies.iter().find(|reply| reply.at(answers).is_none()).map(|reply| reply.reach.clone());
        let guessed = match (&logins[known], &other.ssh) {
            (Some(Connection::Ssh { user, .. }), Connection::Ssh { host, port, .. }) => {
                Connection::Ssh { user: user.clone(), host: host.clone(), port: *port }
            }
            (Some(Connection::Ssh { user, port, .. }), _) => {
                Connection::Ssh { user: user.clone(), host: other.name.clone(), port: *port }
            }
            // The step `ssh-keys` has set up this login.
            _ => Connection::Ssh { user: "root".to_owned(), host: other.name.clone(), port: None },
        };
        Ok(logins.map(|login| login.or(named.clone()).unwrap_or(guessed.clone())))
    }

    /// Passes the connections and the host keys on to the setup. Returns the read-ahead outputs.
    pub(super) fn hand_to(self, setup: &Setup) -> Result<[Option<Outputs>; 2]> {
        let (mut early, mut ahead) = (self.early, [None, None]);
        for reply in self.replies {
            let Some(at) = At::BOTH.into_iter().find(|at| setup.answers.nodes[*at].ssh == reply.reach) else {
                continue;
            };
            if let Some(peer) =
                setup.target(&setup.answers.nodes[at.peer()]).filter(|_| reply.reach != Connection::Local)
            {
                let lost = |lost: TransportError| unreachable(&setup.answers.nodes[at].name, &lost);
                state::make(&setup.state)?;
                let all = state::folder(setup.global_options.state_dir.as_deref(), NO_CLUSTER)?.join("known_hosts");
                host_key::merge(&all, &peer.known_hosts).map_err(lost)?;
                let login = &setup.answers.nodes[at.peer()].ssh;
                let early = early.take().filter(|early| early.reach == *login);
                if early.as_ref().is_none_or(|early| early.attempt.is_err()) {
                    let keys =
                        reply.attempt.as_ref().ok().and_then(|it| it.exec(&Cmd::read_sh(PEER_KEYS, [""; 0])).ok());
                    host_key::add_trusted_keys(&peer, &keys.map(|output| output.text()).unwrap_or_default())
                        .map_err(lost)?;
                }
                match early {
                    // The host key of a replaced node has only just become known, so connect again.
                    Some(Reply { attempt: Err(TransportError::HostKey(_)), .. }) => {}
                    _ if setup.answers.is_single() => {}
                    Some(early) => {
                        ahead[at.peer()] = early.ahead;
                        setup.reuse(at.peer(), early.attempt);
                    }
                    None => {
                        atomic::write(
                            &peer_note(&setup.global_options, &reply.reach)?,
                            login.to_string().as_bytes(),
                            0o600,
                        )?;
                    }
                }
            }
            ahead[at] = reply.ahead;
            setup.reuse(at, reply.attempt);
        }
        Ok(ahead)
    }
}

impl Reply {
    fn ask(reach: &Connection, global_options: &GlobalOptions, known_hosts: &Path) -> Self {
        // On a node, the read-ahead commands would only delay the login to the peer.
        let ahead = if *reach == Connection::Local { &[][..] } else { &global_options.read_ahead };
        let reads: Vec<Cmd> = [Replica::read(false)].into_iter().chain(ahead.iter().map(|it| it.1.clone())).collect();
        let ask = |transport: Arc<dyn Transport>| Ok((transport.exec_all(&reads)?, transport));
        let (outputs, attempt) =
            match connect::open(global_options.target(reach, known_hosts.to_owned()), None).and_then(ask) {
                Ok((outputs, transport)) => (outputs, Ok(transport)),
                Err(lost) => (Vec::new(), Err(lost)),
            };
        let replica = outputs.first().map(Replica::parse);
        let ahead = (outputs.len() > 1).then(|| ahead.iter().map(|it| it.0).zip(outputs.into_iter().skip(1)).collect());
        Self { reach: reach.clone(), attempt, replica: replica.unwrap_or_default(), ahead }
    }

    fn at(&self, answers: &Answers) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.replica.node.as_deref() == Some(answers.names()[*at]))
    }

    /// Why this reply contains no configuration.
    fn failure(&self) -> Failure {
        let name = if self.reach == Connection::Local { "this machine".to_owned() } else { self.reach.to_string() };
        match (&self.attempt, self.replica.flaw()) {
            (Err(lost @ TransportError::HostKey(_)), _) => Failure {
                next: "log in to it once with ssh, after you have compared the fingerprint on its own console"
                    .to_owned(),
                ..unreachable(&name, lost)
            },
            (Err(lost @ (TransportError::Unreachable(_) | TransportError::Dropped(_))), _) => {
                Failure { next: "name the other node with --host".to_owned(), ..unreachable(&name, lost) }
            }
            (Err(lost), _) => unreachable(&name, lost),
            (Ok(_), Some(flaw)) => {
                refused(Some(&name), flaw.to_owned(), "run hapair on the other node, or name that with --host")
            }
            (Ok(_), None) => refused(
                Some(&name),
                format!("it has no configuration in {FOLDER}"),
                "name the other node; a pair that has none gets it from hapair install --answers FILE",
            ),
        }
    }
}

/// Merges the host keys of all pairs that this machine has ever contacted into one file, and returns its path.
fn all_known_hosts(global_options: &GlobalOptions) -> Result<PathBuf> {
    let folder = state::folder(global_options.state_dir.as_deref(), NO_CLUSTER)?;
    state::make(&folder)?;
    let all = folder.join("known_hosts");
    for cluster in folder.parent().and_then(|base| base.read_dir().ok()).into_iter().flatten().flatten() {
        host_key::merge(&cluster.path().join("known_hosts"), &all)?;
    }
    Ok(all)
}

/// The file that stores the login last used for the peer of `node`.
fn peer_note(global_options: &GlobalOptions, node: &Connection) -> Result<PathBuf> {
    Ok(state::folder(global_options.state_dir.as_deref(), NO_CLUSTER)?.join(format!("peer-of-{node}")))
}
