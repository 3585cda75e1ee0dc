//! Repositories on servers that each test starts on loopback, and the second repository (`backup.copy`).

use std::net::{TcpListener, TcpStream};

use hapair::features::backup::catalog::SavedBackup;
use hapair::features::backup::protocol::RepositoryChoice::{Copy, First};
use serde_json::json;

use super::node::{MIB, Node, OWN, PASSWORD, restic, wait_until};

/// A server process, which is killed on drop.
struct Server(duct::Handle, String);

impl Server {
    fn start(command: impl Fn(&str) -> duct::Expression) -> Self {
        let address = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).unwrap().to_string();
        let server = Self(command(&address).stdin_null().stdout_null().stderr_null().start().unwrap(), address);
        wait_until("the server does not listen", || TcpStream::connect(&server.1).is_ok());
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn a_node_can_not_delete_from_a_server_that_only_appends_and_that_server_prunes() {
    let node = Node::new();
    let vault = node.path("vault");
    let server = Server::start(|address| {
        let login = ["--user", "pair", "--pass", "p@ss:w/rd"];
        duct::cmd(
            "rclone",
            ["serve", "restic", "--append-only", "--config=", "--addr", address, vault.to_str().unwrap()]
                .into_iter()
                .chain(login),
        )
    });
    let connect = |password: &str| {
        node.use_repository(&format!("RESTIC_REPOSITORY=rest:http://{}/\nREST_LOGIN=pair:{password}\n", server.1));
        node.connect()
    };
    let said = connect("wr0ng").unwrap_err();
    assert!(said.contains("the server refuses the login") && !said.contains("wr0ng"), "{said}");
    connect("p@ss:w/rd").unwrap();
    node.save_both(OWN, 20);
    node.save_both(OWN, 10);
    // A backup dated in the future, as an intruder would add.
    node.save_both(OWN, -300);
    node.run("prune").unwrap_err();
    node.configure(&json!({"append_only": true}));
    assert!(node.run("prune").is_err_and(|why| why.contains("hapair backup prune")));
    assert_eq!(node.left([20, 10]), [2, 2]);
    let disk = node.fill(6 * MIB, &[4 * MIB]);
    node.job("backup", "").unwrap();

    node.write("password", PASSWORD);
    let prune = |more: &str| {
        let words = format!("backup prune --repository vault --password-file password {more}");
        let path = format!("{}:/usr/bin:/bin", std::path::Path::new(&restic()).parent().unwrap().display());
        let command =
            duct::cmd(env!("CARGO_BIN_EXE_hapair"), words.split_whitespace()).dir(node.path("")).env("PATH", path);
        let output = command
            .env("RESTIC_CACHE_DIR", node.path("own-cache"))
            .stderr_to_stdout()
            .stdout_capture()
            .unchecked()
            .run()
            .unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    assert_eq!([prune("").0, prune("--keep-last 0").0], [2, 2]);
    let (_, said) = prune("--keep-last 1 --dry-run");
    assert!(said.contains("1 of 4 backups would be removed") && said.contains("dated in the future"), "{said}");
    assert_eq!(prune("--keep-last 1 --pair shop").0, 0);
    assert_eq!(node.left([20, 10]), [2, 2]);
    assert_eq!(prune("--keep-last 1").0, 0);
    assert_eq!(node.left([20, 10]), [0, 2]);

    let forged: Vec<String> = node.ids([-300]).concat();
    duct::cmd(restic(), ["-q", "--no-cache", "-r", "vault", "-p", "password", "forget", &forged[0], &forged[1]])
        .dir(node.path(""))
        .run()
        .unwrap();
    assert!(node.restored(First).unwrap() == disk);
}

/// Backs up twice with these settings for the second repository, and restores from that repository alone.
fn through_the_copy(node: &Node, copy: &str) {
    node.use_repository(&format!("RESTIC_REPOSITORY={}/first\nCOPY_RESTIC_PASSWORD=another\n{copy}", node.root()));
    node.connect().unwrap();
    node.save_both(OWN, 5);
    node.fill(6 * MIB, &[0]);
    node.job("backup", "").unwrap();
    node.run("copy").unwrap();
    let count = || SavedBackup::all(&node.snapshots(Copy)).len();
    assert_eq!(count(), 1, "what has expired is not copied");

    let disk = node.fill(9 * MIB, &[0, 5 * MIB]);
    node.job("backup", "").unwrap();
    node.write("lib/hapair/backup-copy-pruned", "1");
    node.run("due").unwrap();
    assert_eq!((count(), node.note("backup-copy-failed")), (1, String::new()), "the timer copies, and prunes the copy");

    std::fs::remove_dir_all(node.path("first")).unwrap();
    assert!(node.restored(Copy).unwrap() == disk);
    let complete = node.note("backup-copied");
    node.run("copy").unwrap_err();
    assert!(
        !complete.is_empty() && node.note("backup-copied") == complete && !node.note("backup-copy-failed").is_empty()
    );
}

#[test]
fn the_copy_gets_each_backup_and_outlives_the_repository() {
    let node = Node::new();
    through_the_copy(&node, &format!("COPY_RESTIC_REPOSITORY={}/far\n", node.root()));
}

#[test]
#[ignore = "needs MinIO's `minio` in PATH, which Debian does not have: make matrix PART=backup-s3"]
fn s3_serves_as_the_repository_and_as_the_copy() {
    let node = Node::new();
    let server = Server::start(|address| {
        let minio = duct::cmd!(
            "minio",
            "server",
            "--quiet",
            "--address",
            address,
            "--certs-dir",
            node.path("certs"),
            node.path("buckets")
        );
        [("ROOT_USER", "access"), ("ROOT_PASSWORD", "secret-key"), ("UPDATE", "off"), ("BROWSER", "off")]
            .into_iter()
            .fold(minio, |minio, (name, value)| minio.env(format!("MINIO_{name}"), value))
    });
    wait_until("MinIO is not ready", || ureq::get(format!("http://{}/minio/health/cluster", server.1)).call().is_ok());
    let settings = |prefix: &str, bucket: &str, key: &str| {
        format!(
            "{prefix}RESTIC_REPOSITORY=s3:http://{}/{bucket}\n{prefix}AWS_ACCESS_KEY_ID=access\n{prefix}AWS_SECRET_ACCESS_KEY={key}\n",
            server.1
        )
    };
    through_the_copy(&node, &settings("COPY_", "far", "secret-key"));

    node.use_repository(&settings("", "near", "wrong"));
    let said = node.connect().unwrap_err();
    assert!(said.contains("the server refuses the login"), "{said}");
    node.use_repository(&settings("", "near", "secret-key"));
    node.connect().unwrap();
    let disk = node.fill(20 * MIB, &[MIB, 17 * MIB]);
    node.job("backup", "")
        .and_then(|_| node.job("backup", ""))
        .and_then(|_| node.run("prune"))
        .and_then(|_| node.run("check --all"))
        .unwrap();
    assert!(node.snapshots(First).len() == 2 && node.restored(First).unwrap() == disk);
}
