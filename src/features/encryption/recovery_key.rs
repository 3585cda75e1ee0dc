//! The recovery key: handing it to the owner once, testing it, replacing it, and unlocking a node with it.

use std::fs::OpenOptions;
use std::io::{IsTerminal as _, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use console::Term;
use dialoguer::Password;

use super::status::NodeEncryption;
use super::{SCRIPT, system};
use crate::answers::Secret;
use crate::command::operation::sequence::set_mark;
use crate::command::operation::{Options, Runner, node_named};
use crate::command::print_message;
use crate::exit::{self, WrongUsage};
use crate::node::{Cmd, Node, Pair};
use crate::random;
use crate::run::failure::{failed, refused, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// The mark in a node's record that says that the owner has the key.
const GIVEN: &str = "recovery-key-given";
const DIGITS: usize = 40;

/// Where a command reads the recovery key.
#[derive(Debug, Clone, clap::Args)]
pub struct KeySource {
    /// The file with the recovery key [default: ask, or read standard input]
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

impl KeySource {
    fn read(&self) -> Result<Secret> {
        let mut text = zeroize::Zeroizing::new(String::new());
        match &self.key_file {
            Some(path) => std::fs::File::open(path)
                .and_then(|file| file.take(4096).read_to_string(&mut text))
                .map(drop)
                .map_err(|why| WrongUsage(format!("--key-file {}: {why}", path.display())))?,
            None if std::io::stdin().is_terminal() => *text = Password::new().with_prompt("Recovery key").interact()?,
            None => drop(std::io::stdin().take(4096).read_to_string(&mut text)?),
        }
        Ok(parse(&text)?)
    }
}

/// Accepts a key as people type or save it, and returns the exact passphrase of the LUKS devices.
fn parse(text: &str) -> Result<Secret, WrongUsage> {
    let is_separator = |c: char| c.is_whitespace() || ['-', '\u{feff}'].contains(&c);
    let digits: Vec<char> = text.chars().filter(|c| !is_separator(*c)).map(|c| c.to_ascii_lowercase()).collect();
    if digits.len() != DIGITS || !digits.iter().all(char::is_ascii_hexdigit) {
        return Err(WrongUsage(
            "that is not a recovery key, which has 8 groups of 5 characters from 0-9 and a-f".to_owned(),
        ));
    }
    Ok(Secret::new(digits.chunks(5).map(String::from_iter).collect::<Vec<_>>().join("-")))
}

/// Runs a subcommand of the node's script, and returns its output.
fn call(node: &Node, cmd: &Cmd, next: &str) -> Result<String> {
    let output = node.exec(cmd).map_err(|lost| unreachable(&node.name, &lost))?;
    ensure!(output.code != 127, refused(Some(&node.name), "it has no disk key".to_owned(), "hapair encryption enable"));
    ensure!(output.ok(), failed(Some(&node.name), output.errors().trim().to_owned(), next));
    Ok(output.text())
}

fn with_key(subcommand: &str, key: &Secret) -> Cmd {
    Cmd::write([SCRIPT, subcommand]).stdin(key.reveal()).secret(true)
}

fn test_on(pair: &Pair, key: &Secret) -> Result<()> {
    let next = "check the key; if it is lost, get a new one while the nodes work: hapair encryption recovery-key --new";
    pair.present().try_for_each(|(_, node)| call(node, &with_key("test-key", key), next).map(drop))
}

fn is_given(pair: &Pair) -> Result<bool> {
    let states = pair
        .present()
        .map(|(_, node)| node.exec(&NodeEncryption::read()).map_err(|lost| unreachable(&node.name, &lost)));
    Ok(states.collect::<Result<Vec<_>, _>>()?.iter().any(|output| NodeEncryption::parse(output).is_key_given))
}

/// Gives the key to the owner, and returns the key as it was read back from the file or typed again.
fn hand_out(key: &Secret, file: Option<&Path>) -> Result<Secret> {
    let Some(path) = file else {
        ensure!(
            std::io::stdin().is_terminal(),
            WrongUsage("there is no terminal to show the recovery key on; name a new file for it".to_owned())
        );
        let terminal = Term::stderr();
        loop {
            terminal.write_line(&format!(
                "Write this recovery key down, and keep it away from the servers. Then press Enter.\n{}",
                key.reveal()
            ))?;
            terminal.read_secure_line()?;
            terminal.clear_last_lines(3)?;
            match (KeySource { key_file: None }).read() {
                Ok(typed) if typed == *key => return Ok(typed),
                Err(error) if !error.is::<WrongUsage>() => return Err(error),
                _ => print_message("That differs from the recovery key."),
            }
        }
    };
    let source = KeySource { key_file: Some(path.to_owned()) };
    // An interrupted run may have written this key already. Any other content may be the only copy of another key.
    if source.read().ok().as_ref() != Some(key) {
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
        file.and_then(|mut file| writeln!(file, "{}", key.reveal()).and_then(|()| file.sync_all())).map_err(|why| {
            WrongUsage(format!("the recovery key can't be written to {}: {why}; name a new file", path.display()))
        })?;
    }
    print_message(&format!(
        "The recovery key is in {}. Move that file to a safe place, away from the servers.",
        path.display()
    ));
    source.read()
}

fn note_given(pair: &Pair) -> Result<()> {
    let mark = Cmd::write(set_mark(String::new(), GIVEN, "yes").run);
    pair.present().try_for_each(|(_, node)| call(node, &mark, "repeat the command").map(drop))
}

fn hand_out_and_test(pair: &Pair, file: Option<&Path>) -> Result<()> {
    let (_, node) = pair.present().next().context("no node answers")?;
    let key = parse(&call(node, &Cmd::read([SCRIPT, "key"]), "`hapair status` says what to do")?)?;
    test_on(pair, &hand_out(&key, file)?)?;
    note_given(pair)?;
    print_message("The recovery key has been tested on each node.");
    Ok(())
}

/// The file for the key when the user names none. On a node, a file would put the key beside the disks that it unlocks.
fn default_file(setup: &Setup) -> Option<PathBuf> {
    setup.local().is_none().then(|| setup.state.join("recovery-key.txt"))
}

/// Hands out the key, unless the owner has it already.
pub(super) fn ensure_given(setup: &Setup, file: Option<&Path>) -> Result<()> {
    let pair = setup.connect(true)?;
    if is_given(&pair)? {
        Ok(())
    } else {
        hand_out_and_test(&pair, file.map(Path::to_owned).or_else(|| default_file(setup)).as_deref())
    }
}

pub(super) fn after_install(setup: &Setup) -> Result<()> {
    // An install without a node has changed only daily settings.
    let Some(pair) = setup.answers.encryption.as_ref().and_then(|_| setup.connect(true).ok()) else { return Ok(()) };
    match (is_given(&pair), default_file(setup)) {
        (Ok(true) | Err(_), _) => {}
        (Ok(false), Some(file)) => hand_out_and_test(&pair, Some(&file))?,
        (Ok(false), None) => {
            print_message("Get the recovery key of the encrypted disks now: hapair encryption recovery-key");
        }
    }
    Ok(())
}

/// `hapair encryption recovery-key`.
pub(super) fn run(setup: &Setup, file: Option<&Path>, is_new: bool, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(setup, "encryption recovery-key", options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("the key is tested on both nodes"))?;
    let pair = &session.pair;
    let next =
        "to check your copy: hapair encryption test-key; to replace the key: hapair encryption recovery-key --new";
    ensure!(is_new || !is_given(pair)?, refused(None, "the recovery key has already been handed out".to_owned(), next));
    if options.dry_run {
        print_message(if is_new {
            "All devices would get a new key."
        } else {
            "The recovery key would be handed out."
        });
    } else if is_new {
        pair.present().try_for_each(|(_, node)| {
            call(node, &Cmd::write([SCRIPT, "test"]), "`hapair status` says what to do").map(drop)
        })?;
        // The owner has the new key before any device depends on it.
        let key = hand_out(&parse(&random::hex::<20>()?)?, file)?;
        let next = "keep both keys, and repeat the command with another file";
        pair.present().try_for_each(|(_, node)| call(node, &with_key("change-key", &key), next).map(drop))?;
        test_on(pair, &key)?;
        note_given(pair)?;
        print_message("All devices have the new key, and the old key no longer works.");
    } else {
        hand_out_and_test(pair, file)?;
    }
    Ok(exit::DONE)
}

/// `hapair encryption test-key`.
pub(super) fn test(setup: &Setup, source: &KeySource) -> Result<u8> {
    let (key, pair) = (source.read()?, setup.connect(true)?);
    test_on(&pair, &key)?;
    note_given(&pair)?;
    print_message("The key fits all encrypted devices.");
    Ok(exit::DONE)
}

/// `hapair encryption unlock`. Takes no lock, because a run that waits for this very node may hold it.
pub(super) fn unlock(setup: &Setup, name: &str, source: &KeySource, dry_run: bool) -> Result<u8> {
    let at = node_named(&setup.answers, name)?;
    if dry_run {
        print_message(&format!("{name} would unlock its disks with the recovery key."));
        return Ok(exit::DONE);
    }
    let key = source.read()?;
    if let Some(address) = system::waiting_at(&setup.answers, at) {
        system::unlock(setup, at, address, &key)?;
    }
    let pair = setup.connect_available(true)?;
    let obstacle = call(pair.at(at), &with_key("unlock-with", &key), "check the key, and try again")?;
    print_message(&match obstacle.trim() {
        "" => format!("{name} is unlocked, and will unlock by itself after a reboot."),
        why => format!("{name} is unlocked, but won't unlock by itself after a reboot until this is fixed: {why}."),
    });
    Ok(exit::DONE)
}

#[test]
fn a_key_is_accepted_as_people_type_and_save_it() {
    const KEY: &str = "0a1b2-c3d4e-5f607-18293-a4b5c-6d7e8-f9012-34567";
    for text in
        [KEY.to_owned(), format!("\u{feff}{}\r\n", KEY.to_uppercase()), KEY.replace('-', " "), KEY.replace('-', "")]
    {
        assert_eq!(parse(&text).ok(), Some(Secret::new(KEY)), "{text}");
    }
    for text in ["", &KEY[1..], &KEY.replace('0', "O")] {
        assert!(parse(text).is_err_and(|why| !why.0.contains("c3d4e")), "{text}");
    }
}
