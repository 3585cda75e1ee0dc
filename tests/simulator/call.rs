//! One call of a fake program, and its reply. A call that the model doesn't know is an error, which ends the simulation.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{IoSliceMut, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::os::unix::net::UnixStream;

use anyhow::{Context, Result, bail};
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags};

use crate::machine::Boot;
use crate::programs;

pub(crate) struct Request {
    /// The calling machine's boot; `None` on the administrator's workstation.
    pub(crate) boot: Option<Boot>,
    pub(crate) program: String,
    pub(crate) arguments: Vec<String>,
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) folder: String,
}

impl Request {
    /// Parses what `native/fake.c` sends; `None` if the caller was killed before its last word.
    fn parse(text: &str) -> Option<Self> {
        let mut strings = text.strip_suffix('\0')?.split('\0');
        let (boot, folder, count) = (strings.next()?, strings.next()?.to_owned(), strings.next()?.parse().ok()?);
        let boot = if boot.is_empty() { None } else { Some(serde_json::from_str(boot).ok()?) };
        let mut words = (0..count).map(|_: usize| strings.next().map(str::to_owned));
        let (program, arguments) = (words.next()??, words.collect::<Option<_>>()?);
        let variables = strings.filter_map(|it| it.split_once('='));
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Some(Self { boot, program, arguments, variables, folder })
    }
}

pub(crate) struct Call {
    pub(crate) request: Request,
    /// Standard input, output and error.
    pub(crate) streams: [File; 3],
}

impl Call {
    /// The caller's boot. Panics on the workstation, so use it only for programs that exist only on the machines.
    pub(crate) fn boot(&self) -> Boot {
        self.request.boot.unwrap()
    }

    pub(crate) fn program(&self) -> &str {
        &self.request.program
    }

    pub(crate) fn words(&self) -> Vec<&str> {
        self.request.arguments.iter().map(String::as_str).collect()
    }

    pub(crate) fn input(&self) -> Result<String> {
        Ok(std::io::read_to_string(&self.streams[0])?)
    }

    /// Parses the arguments against the known options, such as `-q|--quiet -o=`. A trailing `=` means that the option
    /// takes a value, and the first spelling is the name to look up. With a leading `+`, the options end at the first
    /// operand.
    pub(crate) fn options(&self, known: &'static str) -> Result<Options<'_>> {
        let (mut options, mut words) = (Options::default(), self.words().into_iter());
        while let Some(word) = words.next() {
            if word == "--" || !word.starts_with('-') || word == "-" {
                options.operands.extend((word != "--").then_some(word));
                if known.starts_with('+') {
                    options.operands.extend(&mut words);
                }
                continue;
            }
            let (name, attached) = match word.split_once('=') {
                Some((name, value)) if word.starts_with("--") => (name, Some(value)),
                _ if word.starts_with("--") || word.len() == 2 => (word, None),
                _ if known.split([' ', '|']).any(|spelling| spelling == word) => (word, None),
                _ => (&word[..2], Some(&word[2..])),
            };
            let is_it = |option: &&str| option.trim_end_matches('=').split('|').any(|spelling| spelling == name);
            let value = match known.split_whitespace().find(is_it) {
                Some(option) if option.ends_with('=') => attached.or_else(|| words.next()).map(|value| (option, value)),
                Some(option) if attached.is_none() => Some((option, "")),
                _ => None,
            };
            let (option, value) = value.with_context(|| format!("the model does not know the option {word}"))?;
            options.given.push((option.split(['|', '=']).next().unwrap(), value));
        }
        Ok(options)
    }
}

#[derive(Default)]
pub(crate) struct Options<'a> {
    given: Vec<(&'static str, &'a str)>,
    pub(crate) operands: Vec<&'a str>,
}

impl<'a> Options<'a> {
    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &'a str> {
        self.given.iter().filter(move |(given, _)| *given == name).map(|(_, value)| *value)
    }

    pub(crate) fn get(&self, name: &'static str) -> Option<&'a str> {
        self.all(name).last()
    }

    pub(crate) fn has(&self, name: &'static str) -> bool {
        self.get(name).is_some()
    }

    pub(crate) fn require(&self, name: &'static str) -> Result<&'a str> {
        self.get(name).with_context(|| format!("the model needs the option {name}"))
    }

    /// The value for `key` among the `KEY=VALUE` arguments of an option such as `-o`.
    pub(crate) fn setting(&self, name: &'static str, key: &str) -> Option<&'a str> {
        self.all(name).find_map(|setting| setting.strip_prefix(key)?.strip_prefix('='))
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Reply {
    pub(crate) code: u8,
    pub(crate) output: String,
    pub(crate) errors: String,
}

impl Reply {
    pub(crate) const OK: Self = Self { code: 0, output: String::new(), errors: String::new() };

    pub(crate) fn line(line: impl std::fmt::Display) -> Self {
        Self::lines([line])
    }

    pub(crate) fn lines(lines: impl IntoIterator<Item = impl std::fmt::Display>) -> Self {
        Self { output: lines.into_iter().map(|line| format!("{line}\n")).collect(), ..Self::OK }
    }

    pub(crate) fn failure(code: u8, why: impl std::fmt::Display) -> Self {
        Self { code, errors: format!("{why}\n"), ..Self::OK }
    }

    pub(crate) fn with_code(self, code: u8) -> Self {
        Self { code, ..self }
    }
}

impl From<std::process::Output> for Reply {
    fn from(ended: std::process::Output) -> Self {
        let [output, errors] = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        Self { code: ended.status.code().and_then(|code| code.try_into().ok()).unwrap_or(255), output, errors }
    }
}

pub(crate) fn unknown<T>() -> Result<T> {
    bail!("the model does not know this call")
}

/// Receives the caller's standard input, output and error; `None` if the caller has been killed.
pub(crate) fn receive_streams(stream: &UnixStream) -> Option<[File; 3]> {
    let one = || {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        rustix::net::recvmsg(stream, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::CMSG_CLOEXEC).ok()?;
        let RecvAncillaryMessage::ScmRights(mut fds) = control.drain().next()? else { return None };
        fds.next().map(File::from)
    };
    Some([one()?, one()?, one()?])
}

pub(crate) fn answer(mut stream: &UnixStream) -> Result<()> {
    let (streams, mut bytes) = (receive_streams(stream), Vec::new());
    let request = stream.read_to_end(&mut bytes).ok().and_then(|_| Request::parse(&String::from_utf8_lossy(&bytes)));
    let (Some(streams), Some(request)) = (streams, request) else { return Ok(()) };
    let mut call = Call { request, streams };
    let reply = programs::run(&call).with_context(|| format!("{} {}", call.program(), call.words().join(" ")))?;
    // The caller may be gone.
    let _ = call.streams[1].write_all(reply.output.as_bytes());
    let _ = call.streams[2].write_all(reply.errors.as_bytes());
    drop(call);
    let _ = stream.write_all(&[reply.code]);
    Ok(())
}
