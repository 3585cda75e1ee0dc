//! Many reads in one round trip.
//!
//! One script with all reads goes to `sh -s` on standard input, so its length has no limit and nothing
//! needs to be quoted twice. Each read runs in a subshell, so it can't affect the script. The outputs go
//! to files and come back after a list of their sizes, so no byte of them can be mistaken for the frame.
//!
//! The number of processes matters: on an emulated node each costs 25 ms. A program costs one, because it
//! runs as `(exec program args)`, never as a shell builtin. A script costs a fork: this shell reads it.
//! A file costs nothing: it is returned together with the outputs. Reads that one process can answer
//! together are merged ([`super::together`]). The frame costs four more: `mktemp`, `wc`, `cat`, `rm`.

use std::fmt::Write as _;
use std::time::Duration;

use super::together::MergedReads;
use super::{Cmd, Effect, Output, Transport, TransportError, quote};

/// The longest timeout of a batch, however many reads it has.
const MAX_TIMEOUT: Duration = Duration::from_secs(300);

const LATE: i32 = Output::TIMED_OUT;

/// Prefers a directory in memory: a read should not write to a disk. When the time is up, `timeout`
/// ends the read that is running; the trap keeps the script alive to return the outputs so far.
///
/// Variable names start with `_` so that they don't clash with those of the scripts that this shell runs. `_ask` runs a
/// slow program only once for all reads with identical arguments, which belong to one snapshot of the node's state.
/// `corosync-cmapctl` needs an alias, because a function name can't contain a dash. The single line of `pidof` output
/// is printed without starting a process.
const HEAD: &str = r#"for _place in /dev/shm /run "${TMPDIR:-/tmp}"; do
if [ -d "$_place" ] && [ -w "$_place" ]; then break; fi
done
_dir=$(TMPDIR=$_place mktemp -d) || exit 99
_codes=; _late=
: >"$_dir/none"
trap '_late=1' TERM
_ask() {
case $* in */*) command "$@"; return;; esac
_file="$_dir/$*"
if [ ! -e "$_file code" ]; then command "$@" >"$_file" 2>"$_file errors"; echo $? >"$_file code"; fi
read -r _code <"$_file code"
if [ -s "$_file errors" ]; then cat "$_file errors" >&2; fi
case $1 in
pidof) while IFS= read -r _line; do printf '%s\n' "$_line"; done <"$_file";;
*) if [ -s "$_file" ]; then cat "$_file"; fi;;
esac
return "$_code"
}
cibadmin() { _ask cibadmin "$@"; }
pidof() { _ask pidof "$@"; }
alias corosync-cmapctl='_ask corosync-cmapctl'
"#;

/// The programs whose output the batch caches with `_ask`.
const CACHED_PROGRAMS: [&str; 2] = ["cibadmin", "pidof"];

const TAIL: &str = r#"cd "$_dir" || exit 99
printf '%s\n' "$_codes"
case $# in 0) ;; *) wc -c "$@"; cat "$@";; esac
cd /
exec rm -rf "$_dir"
"#;

/// Runs all reads in one [`Transport::exec`]; the outputs are in the order of the reads.
///
/// A read that timed out has exit code 124. Prefer [`Transport::exec_all`], which a transport may
/// implement in another way.
///
/// # Errors
/// [`TransportError::Refused`] if a command is not marked as a read; otherwise as [`Transport::exec`].
pub fn exec(t: &(impl Transport + ?Sized), reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
    only_reads(reads)?;
    reads.iter().try_for_each(Cmd::is_runnable)?;
    let together = MergedReads::new(reads);
    let outputs = run(t, &together.asked)?;
    let apart = together.split_outputs(reads, &outputs);
    reads.iter().zip(apart).map(|(read, output)| output.map_or_else(|| t.exec(read), Ok)).collect()
}

fn run(t: &(impl Transport + ?Sized), reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
    match reads {
        [] => return Ok(Vec::new()),
        [one] => return Ok(vec![t.exec(one)?]),
        _ => {}
    }
    let limit = reads.iter().map(|cmd| cmd.timeout).sum::<Duration>().min(MAX_TIMEOUT);
    let batch = Cmd::read(["sh", "-s"]).stdin(script(reads)).secret(reads.iter().any(|cmd| cmd.secret)).timeout(limit);
    let output = t.exec(&batch)?;
    let late = output.code == LATE || output.code == 137;
    match parse(&output.stdout) {
        Some(mut done) if done.len() == reads.len() || (late && done.len() < reads.len()) => {
            done.resize_with(reads.len(), || not_run(limit));
            Ok(done)
        }
        _ if late => Ok(reads.iter().map(|_| not_run(limit)).collect()),
        // Temporary files can't be created, or one of the four programs is missing: slow, but it works.
        _ => reads.iter().map(|cmd| t.exec(cmd)).collect(),
    }
}

/// Refuses a list that contains a write.
///
/// # Errors
/// [`TransportError::Refused`], with the command.
pub fn only_reads(reads: &[Cmd]) -> Result<(), TransportError> {
    match reads.iter().find(|cmd| cmd.effect != Effect::Read) {
        Some(write) => Err(TransportError::Refused(write.shown())),
        None => Ok(()),
    }
}

fn not_run(limit: Duration) -> Output {
    let why = format!("its batch reached the timeout of {} s before it could run\n", limit.as_secs());
    Output { code: LATE, stdout: Vec::new(), stderr: why.into_bytes() }
}

fn script(reads: &[Cmd]) -> String {
    let mut text = HEAD.to_owned();
    for (i, cmd) in reads.iter().enumerate() {
        let input = if cmd.stdin.is_empty() { String::new() } else { format!("{} | ", printed(&cmd.stdin)) };
        let null = if cmd.stdin.is_empty() { " </dev/null" } else { "" };
        // The file names are short (`o7`), because `wc` and `cat` run inside the directory.
        let run = format!(
            "set -- \"$@\" o{i} e{i}\n\
             {input}({}){null} >>\"$_dir/o{i}\" 2>>\"$_dir/e{i}\"\n\
             _codes=\"$_codes $?\"",
            subshell(cmd)
        );
        let run = match plain_file(cmd).map(quote::word) {
            Some(file) => format!(
                "if [ -f {file} ] && [ -r {file} ]; then set -- \"$@\" {file} none; _codes=\"$_codes 0\"; else\n{run}\nfi"
            ),
            None => run,
        };
        let _ = write!(
            text,
            "case $_late in '')\n{run}\n\
             case $_late in 1) _codes=\"${{_codes% *}} {LATE}\";; esac;; esac\n"
        );
    }
    text + TAIL
}

/// The content of the subshell in which a read runs.
fn subshell(cmd: &Cmd) -> String {
    match cmd.argv.as_slice() {
        // In a subshell `$$` is still the process id of the outer shell, and `$0`, the first argument, its name.
        [sh, c, script, args @ ..]
            if sh == "sh" && c == "-c" && !script.contains("$$") && args.first().is_none_or(|name| name == "sh") =>
        {
            format!("set -- {}; eval {}", quote::line(args.get(1..).unwrap_or_default()), quote::word(script))
        }
        argv if argv.first().is_some_and(|program| CACHED_PROGRAMS.contains(&program.as_str())) => quote::line(argv),
        argv => format!("exec {}", quote::line(argv)),
    }
}

/// The file that a read prints, if it is on a disk: files in /proc and /sys have no size until they are read.
fn plain_file(cmd: &Cmd) -> Option<&str> {
    let path = match cmd.argv.as_slice() {
        [cat, dashes, path] if cat == "cat" && dashes == "--" => path,
        [cat, path] if cat == "cat" => path,
        _ => return None,
    };
    let on_disk = path.starts_with('/') && !["/proc/", "/sys/", "/dev/"].iter().any(|place| path.starts_with(place));
    (cmd.stdin.is_empty() && on_disk).then_some(path)
}

/// A shell command that prints these bytes. They go through a pipe, because a secret must not be written to a file.
fn printed(bytes: &[u8]) -> String {
    let mut text = "{ ".to_owned();
    for chunk in bytes.chunks(1000) {
        text.push_str("printf %b '");
        for byte in chunk {
            if byte.is_ascii_alphanumeric() || b" -_./:,=\n".contains(byte) {
                text.push(char::from(*byte));
            } else {
                let _ = write!(text, "\\0{byte:03o}");
            }
        }
        text.push_str("'; ");
    }
    // A program that does not read its input causes a broken pipe here, which is no problem.
    text + "} 2>/dev/null"
}

/// Parses the exit codes, the sizes of the files with their total, and then the files; `None` for anything else.
fn parse(answer: &[u8]) -> Option<Vec<Output>> {
    let mut rest = answer;
    let codes =
        take_line(&mut rest)?.split_ascii_whitespace().map(|code| code.parse().ok()).collect::<Option<Vec<i32>>>()?;
    let mut size = || take_line(&mut rest)?.split_ascii_whitespace().next()?.parse::<usize>().ok();
    let sizes = (0..codes.len() * 2).map(|_| size()).collect::<Option<Vec<usize>>>()?;
    if !codes.is_empty() {
        take_line(&mut rest)?;
    }
    // The sizes don't add up if a file grew after it was measured, which shifts all later output.
    if sizes.iter().sum::<usize>() != rest.len() {
        return None;
    }
    let mut outputs = Vec::with_capacity(codes.len());
    for (code, pair) in codes.into_iter().zip(sizes.chunks_exact(2)) {
        let (stdout, after) = rest.split_at_checked(pair[0])?;
        let (stderr, after) = after.split_at_checked(pair[1])?;
        rest = after;
        outputs.push(Output { code, stdout: stdout.to_vec(), stderr: stderr.to_vec() });
    }
    Some(outputs)
}

fn take_line<'a>(rest: &mut &'a [u8]) -> Option<&'a str> {
    let end = rest.iter().position(|b| *b == b'\n')?;
    let (line, after) = rest.split_at(end);
    *rest = after.get(1..)?;
    std::str::from_utf8(line).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::disallowed_methods)]
    use std::path::Path;
    use std::sync::Mutex;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::node::scripted::succeeds;

    /// Runs each command in its own shell, and counts the round trips.
    struct Shell {
        /// Replaces the directory in memory, which all runs on this machine share.
        place: tempfile::TempDir,
        program: &'static [&'static str],
        trips: AtomicUsize,
        last: Mutex<Option<Cmd>>,
    }

    impl Transport for Shell {
        fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
            self.trips.fetch_add(1, Ordering::SeqCst);
            *self.last.lock().unwrap() = Some(cmd.clone());
            let mut argv = vec!["timeout".to_owned(), "-k".into(), "10".into()];
            argv.push(cmd.timeout.as_secs_f64().to_string());
            argv.extend(self.program.iter().map(|s| (*s).to_owned()));
            argv.extend(cmd.argv[1..].iter().cloned());
            let stdin = match std::str::from_utf8(&cmd.stdin) {
                Ok(script) => script.replace("/dev/shm", self.place.path().to_str().unwrap()).into_bytes(),
                Err(_) => cmd.stdin.clone(),
            };
            let run = duct::cmd(&argv[0], &argv[1..]).stdin_bytes(stdin);
            let out = run.stdout_capture().stderr_capture().unchecked().run().unwrap();
            Ok(Output { code: out.status.code().unwrap_or(-1), stdout: out.stdout, stderr: out.stderr })
        }
    }

    fn shells() -> Vec<Shell> {
        // As `sh`, Bash follows POSIX.
        let all: [&[&str]; 4] = [&["/bin/sh"], &["/bin/dash"], &["/bin/bash", "--posix"], &["/bin/busybox", "sh"]];
        all.into_iter()
            .filter(|p| Path::new(p[0]).exists())
            .map(|program| Shell {
                program,
                place: tempfile::tempdir().unwrap(),
                trips: AtomicUsize::new(0),
                last: Mutex::default(),
            })
            .collect()
    }

    #[test]
    fn every_output_comes_back_exactly() {
        let big = "yes 0123456789abcde | head -c 1048576";
        let nul: Vec<u8> = (0..=255).cycle().take(2500).collect();
        let reads = [
            Cmd::read_sh(big, [""; 0]),
            Cmd::read_sh(r"printf '\000\001\377x'; printf '\376\n\n' >&2", [""; 0]),
            Cmd::read(["true"]),
            Cmd::read(["no-such-program", "x"]),
            Cmd::read_sh("echo no >&2; exit 3", [""; 0]),
            Cmd::read_sh("kill -9 $$", [""; 0]),
            Cmd::read(["exit", "5"]),
            Cmd::read(["printf", "%s|", "it's", "$HOME", "", "a\nb", "*"]),
            Cmd::read(["cat"]).stdin(nul.clone()),
            Cmd::read(["cat"]).stdin("it's 100%s \\n\\\\ 'x'"),
            Cmd::read(["false"]).stdin(nul.repeat(100)),
            Cmd::read(["cat"]),
            Cmd::read(["printf", " 0 0\\n 1 o0\\n 2 total\\n"]),
        ];
        for shell in shells() {
            let outs = exec(&shell, &reads).unwrap();
            let name = shell.program;
            assert_eq!(shell.trips.load(Ordering::SeqCst), 1, "{name:?}");
            let codes: Vec<i32> = outs.iter().map(|o| o.code).collect();
            assert_eq!(codes, [0, 0, 0, 127, 3, 137, 127, 0, 0, 0, 1, 0, 0], "{name:?}");
            assert_eq!(outs[0].stdout.len(), 1_048_576);
            assert!(outs[0].stdout.chunks(16).all(|c| c == b"0123456789abcde\n"));
            assert_eq!((&outs[1].stdout[..], &outs[1].stderr[..]), (&b"\0\x01\xffx"[..], &b"\xfe\n\n"[..]));
            assert_eq!(outs[2], Output::default());
            assert!(outs[3].errors().contains("not found"), "{name:?}: {}", outs[3].errors());
            assert_eq!((outs[4].text(), outs[4].errors()), (String::new(), "no\n".to_owned()));
            assert_eq!(outs[7].text(), "it's|$HOME||a\nb|*|");
            assert_eq!(outs[8].stdout, nul, "{name:?}");
            assert_eq!(outs[9].text(), "it's 100%s \\n\\\\ 'x'", "{name:?}");
            assert_eq!(outs[11], Output::default());
            assert_eq!(outs[12].text(), " 0 0\n 1 o0\n 2 total\n");
        }
    }

    #[test]
    fn fifty_reads_one_trip_nothing_left_behind() {
        for shell in shells() {
            let reads: Vec<Cmd> = (0..50).map(|i| Cmd::read(["echo", &i.to_string()])).collect();
            let outs = exec(&shell, &reads).unwrap();
            assert!(outs.iter().enumerate().all(|(i, o)| o.ok() && o.line() == i.to_string()));
            assert_eq!(shell.trips.load(Ordering::SeqCst), 1);
            let left = std::fs::read_dir(shell.place.path()).unwrap().count();
            assert_eq!(left, 0, "{:?} left a folder behind", shell.program);
        }
    }

    #[test]
    fn a_slow_program_is_asked_once_for_all_reads() {
        for shell in shells() {
            let tools = tempfile::tempdir().unwrap();
            let stub = "#!/bin/sh\necho \"$*\" >>\"${0%/*}/asked\"\necho \"said $*\"\necho no >&2\nexit 3\n";
            for program in ["cibadmin", "corosync-cmapctl"] {
                std::fs::write(tools.path().join(program), stub).unwrap();
                duct::cmd!("chmod", "+x", tools.path().join(program)).run().unwrap();
            }
            let ask = |question: &str| {
                Cmd::read_sh(&format!("PATH=$1:$PATH; {question}; echo \"$?\""), [tools.path().to_str().unwrap()])
            };
            let cib = ask("cibadmin -Q");
            let map = ask("corosync-cmapctl nodelist.");
            let reads = [cib.clone(), ask("cibadmin --xpath //crm_config"), map.clone(), cib, map];
            let outputs = exec(&shell, &reads).unwrap();
            assert!(outputs.iter().all(|output| output.errors() == "no\n"), "{:?}: {outputs:?}", shell.program);
            let said: Vec<String> = outputs.iter().map(Output::text).collect();
            let (cib, map) = ("said -Q\n3\n", "said nodelist.\n3\n");
            assert_eq!(said, [cib, "said --xpath //crm_config\n3\n", map, cib, map], "{:?}", shell.program);
            let asked = std::fs::read_to_string(tools.path().join("asked")).unwrap();
            assert_eq!(asked, "-Q\n--xpath //crm_config\nnodelist.\n", "{:?}", shell.program);
        }
    }

    #[test]
    fn an_empty_batch_makes_no_trip_and_writes_are_refused() {
        let shell = &shells()[0];
        assert_eq!(exec(shell, &[]), Ok(Vec::new()));
        let write = Cmd::write(["touch", "/x"]);
        assert_eq!(exec(shell, &[Cmd::read(["true"]), write]), Err(TransportError::Refused("touch /x".to_owned())));
        assert!(matches!(exec(shell, &[Cmd::read(["a\0"]), Cmd::read(["b"])]), Err(TransportError::Refused(_))));
        assert_eq!(shell.trips.load(Ordering::SeqCst), 0);
    }

    #[test]
    fn limits_add_up_and_a_secret_stays_one() {
        let shell = &shells()[0];
        let secret = Cmd::read(["cat"]).stdin("s").secret(true).timeout(Duration::from_secs(20));
        exec(shell, &[secret, Cmd::read(["true"])]).unwrap();
        let batch = shell.last.lock().unwrap().clone().unwrap();
        assert_eq!((batch.timeout, batch.secret), (Duration::from_secs(80), true));
        let many: Vec<Cmd> = (0..9).map(|_| Cmd::read(["true"])).collect();
        exec(shell, &many).unwrap();
        assert_eq!(shell.last.lock().unwrap().as_ref().unwrap().timeout, MAX_TIMEOUT);
    }

    #[test]
    fn when_time_is_up_what_is_done_is_kept() {
        for shell in shells() {
            // A busy machine may need longer to get that far.
            let (mut limit, mut outs) = (Duration::from_millis(250), Vec::new());
            while outs.get(1).is_none_or(|begun: &Output| begun.stdout.is_empty()) {
                limit *= 2;
                assert!(limit < Duration::from_secs(300), "{:?} begins nothing", shell.program);
                let reads = [
                    Cmd::read(["echo", "done"]).timeout(limit),
                    Cmd::read_sh("echo begun; exec sleep 1000", [""; 0]).timeout(limit),
                    Cmd::read(["echo", "never"]).timeout(Duration::ZERO),
                ];
                outs = exec(&shell, &reads).unwrap();
            }
            let codes: Vec<i32> = outs.iter().map(|o| o.code).collect();
            assert_eq!(codes, [0, 124, 124], "{:?}", shell.program);
            assert_eq!(
                (outs[0].line(), outs[1].line(), outs[2].line()),
                ("done".into(), "begun".into(), String::new())
            );
        }
    }

    #[test]
    fn without_a_place_for_files_they_run_one_by_one() {
        let node = crate::node::scripted::Scripted::new(|cmd| {
            Ok(if cmd.argv[0] == "sh" { Output { code: 99, ..Output::default() } } else { succeeds(cmd.shown()) })
        });
        let outs = exec(&node, &[Cmd::read(["a"]), Cmd::read(["b"])]).unwrap();
        assert_eq!((outs[0].line(), outs[1].line(), node.trips()), ("a".into(), "b".into(), 3));
    }

    #[test]
    fn a_frame_that_does_not_add_up_is_no_answer() {
        assert_eq!(parse(b" 0\n 1 o0\n 0 e0\n 1 total\nx").unwrap().len(), 1);
        for bad in [
            &b" 0\n 1 o0\n 0 e0\n 1 total\nxy"[..],
            b" 0\n 2 o0\n 0 e0\n",
            b"",
            b" x\n",
            b" 0\n 9 o0\n 0 e0\n 9 total\nx",
        ] {
            assert_eq!(parse(bad), None);
        }
    }

    #[test]
    fn a_script_keeps_its_name() {
        let reads = ["one", "two"].map(|name| Cmd::read(["sh", "-c", r#"echo "$0 $1""#, name, "more"]));
        let outputs = exec(&crate::node::local::Local::new(), &reads).unwrap();
        assert_eq!([outputs[0].line(), outputs[1].line()], ["one more", "two more"]);
    }
}
