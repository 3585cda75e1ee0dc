//! Downloads an image with curl, which uses this machine's proxies and certificates. An interrupted download is
//! resumed.

use std::fs;
use std::io::{self, IsTerminal as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use indicatif::{ProgressBar, ProgressStyle};
use sha2::{Digest as _, Sha256};

use super::failure::{Failure, refused};
use super::ticker;
use crate::answers::Download;
use crate::exit;
use crate::node::{Output, interactive};
use crate::pair::device::bytes;

/// curl's exit codes when the server can't resume a partial download.
const NOT_RESUMED: [i32; 2] = [33, 36];

/// curl's exit code when the file exceeds `--max-filesize`.
const TOO_LARGE: i32 = 63;

/// Runs curl with a limit on the size of its files, given in blocks of 512 bytes. Before version 8.4, curl applies
/// `--max-filesize` only to a size that the server announces.
const LIMITED_CURL: &str = r#"trap '' XFSZ; ulimit -f "$1"; shift; exec curl "$@""#;

/// The shell's exit code when a program is not installed.
const NOT_INSTALLED: i32 = 127;

/// The disk space in bytes that downloads and uploads leave free. A node whose system disk is full can't run its cluster.
pub const RESERVE: u64 = 1 << 30;

/// Maximum number of attempts when the connection keeps breaking.
const TRIES: usize = 5;

/// Downloads the file to `path` unless it exists. The file appears at `path` only when it is complete and has the right
/// checksum.
pub fn fetch(download: &Download, path: &Path) -> Result<()> {
    fetch_within(download, path, room)
}

/// `room` returns how many more bytes may be written to a folder.
fn fetch_within(download: &Download, path: &Path, room: fn(&Path) -> Result<u64>) -> Result<()> {
    if path.exists() {
        return Ok(());
    }
    let (url, part, headers) = (&download.url, path.with_extension("part"), path.with_extension("headers"));
    let folder = super::atomic::folder(path);
    // An image may contain keys, and its URL may contain a signature.
    fs::create_dir_all(folder)
        .and_then(|()| fs::set_permissions(folder, fs::Permissions::from_mode(0o700)))
        .with_context(|| format!("creating {}", folder.display()))?;
    let mut output = Output::default();
    for _ in 0..TRIES {
        let before = size(&part);
        let room = room(folder)?;
        output = curl(download, &part, &headers, room)?;
        if output.code == TOO_LARGE || !output.ok() && size(&part) >= before + room {
            // curl creates no file if the announced size is too large.
            let _ = fs::remove_file(&part);
            let what = format!("{url} is larger than the {} that can be spared in {}", bytes(room), folder.display());
            let next = "free some space there, or download the file to another disk and give its path";
            return Err(refused(None, what, next).into());
        }
        // HTTP 416: the partial file is at least as long as the file on the server.
        if NOT_RESUMED.contains(&output.code) || output.errors().contains("error: 416") {
            fs::remove_file(&part).with_context(|| format!("removing {}", part.display()))?;
        } else if output.ok() || size(&part) <= before || output.code == i32::from(exit::INTERRUPTED) {
            break;
        }
    }
    if !output.ok() {
        let again = "the same command continues the download";
        if output.code == i32::from(exit::INTERRUPTED) {
            return Err(
                Failure::new(exit::INTERRUPTED, None, "interrupted; nothing was changed".to_owned(), again).into()
            );
        }
        let what = format!("{url} can't be downloaded: {}", output.errors().trim());
        return Err(refused(None, what, &format!("check the URL and this machine's network; {again}")).into());
    }
    // A leftover headers file is harmless.
    let _ = fs::remove_file(&headers);
    let mut file = fs::File::open(&part).with_context(|| format!("reading {}", part.display()))?;
    if let Some(wanted) = &download.sha256 {
        let mut hash = Sha256::new();
        io::copy(&mut file, &mut hash).with_context(|| format!("reading {}", part.display()))?;
        let found = format!("{:x}", hash.finalize());
        if found != *wanted {
            fs::remove_file(&part).with_context(|| format!("removing {}", part.display()))?;
            let what = format!("{url} has the SHA-256 checksum {found}, not {wanted}");
            return Err(refused(
                None,
                what,
                "copy the checksum again from the publisher, who may have replaced the image",
            )
            .into());
        }
    }
    file.sync_all().and_then(|()| fs::rename(&part, path)).with_context(|| format!("writing {}", path.display()))
}

/// The bytes that a download may still take. On a nearly full disk, a small image may take half of the free space.
fn room(folder: &Path) -> Result<u64> {
    let disk =
        rustix::fs::statvfs(folder).with_context(|| format!("reading the free space of {}", folder.display()))?;
    let free = disk.f_bavail * disk.f_frsize;
    Ok(free - RESERVE.min(free / 2))
}

fn size(path: &Path) -> u64 {
    path.metadata().map_or(0, |file| file.len())
}

/// A header of the last response that curl received.
fn header(file: &Path, name: &str) -> Option<String> {
    let text = String::from_utf8_lossy(&fs::read(file).ok()?).into_owned();
    let last = text.rsplit("\nHTTP/").next()?;
    let mut headers = last.lines().filter_map(|line| line.split_once(':'));
    headers.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim().to_owned())
}

fn curl(download: &Download, part: &Path, headers: &Path, room: u64) -> Result<Output> {
    // The file on the server may have changed since the partial download. Without a checksum, only the server can
    // detect that.
    let version =
        header(headers, "etag").filter(|tag| !tag.starts_with("W/")).or_else(|| header(headers, "last-modified"));
    let resumes = part.exists() && (version.is_some() || download.sha256.is_some());
    let redirects = if download.url.starts_with("https:") { "=https" } else { "=http,https" };
    let fixed =
        "--silent --show-error --fail --location --globoff --connect-timeout 30 --speed-limit 1 --speed-time 60";
    let mut words: Vec<String> = fixed.split(' ').chain(["--proto-redir", redirects]).map(str::to_owned).collect();
    for (option, path) in [("--output", part), ("--dump-header", headers)] {
        words.extend([option.to_owned(), path.to_string_lossy().into_owned()]);
    }
    // curl takes 0 for no limit.
    words.extend(["--max-filesize".to_owned(), room.max(1).to_string()]);
    if resumes {
        words.extend(["--continue-at", "-"].map(str::to_owned));
        words.extend(version.into_iter().flat_map(|version| ["--header".to_owned(), format!("If-Range: {version}")]));
    }
    // A proxy would connect to its own loopback address.
    if download.url.split(['/', ':']).nth(3).is_some_and(|host| ["127.0.0.1", "localhost"].contains(&host)) {
        words.extend(["--noproxy", "*"].map(str::to_owned));
    }
    // Pass the URL in a file, because every user can read the arguments of a process.
    let mut config = tempfile::NamedTempFile::new()?;
    writeln!(config, "url = \"{}\"", download.url.replace('\\', "\\\\").replace('"', "\\\""))?;
    words.extend(["--config".to_owned(), config.path().to_string_lossy().into_owned()]);
    let offset = if resumes { size(part) } else { 0 };
    let style =
        ProgressStyle::with_template("downloading {wide_bar} {bytes}/{total_bytes} {bytes_per_sec}, {eta} left")?;
    let bar = if io::stderr().is_terminal() { ProgressBar::no_length() } else { ProgressBar::hidden() };
    let bar = bar.with_style(style).with_position(offset);
    let show = |_: Duration| {
        if let Some(rest) = header(headers, "content-length").and_then(|bytes| bytes.parse::<u64>().ok()) {
            bar.set_length(offset.saturating_add(rest));
        }
        bar.set_position(size(part));
    };
    let blocks = (size(part) + room).div_ceil(512).to_string();
    words.splice(..0, ["-c", LIMITED_CURL, "sh", &blocks].map(str::to_owned));
    let output = ticker::during(Duration::from_millis(250), show, || interactive::run_local("sh", &words));
    bar.finish_and_clear();
    match output? {
        Output { code: NOT_INSTALLED, .. } => {
            Err(refused(None, "curl is not installed here".to_owned(), "install it: apt install curl").into())
        }
        output => Ok(output),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::io::{BufRead as _, BufReader, Write as _};
    use std::net::TcpListener;

    use super::*;

    /// Serves these responses, one for each connection. The thread returns the requests.
    fn server(answers: &'static [&'static str]) -> (String, std::thread::JoinHandle<Vec<String>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/a.img", listener.local_addr().unwrap());
        let serve = move |answer: &&str| {
            let mut stream = listener.accept().unwrap().0;
            let lines = BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
            let request = lines.collect::<Vec<_>>().join("\n");
            stream.write_all(format!("HTTP/1.1 {}", answer.replace('\n', "\r\n")).as_bytes()).unwrap();
            request
        };
        (url, std::thread::spawn(move || answers.iter().map(serve).collect()))
    }

    fn fetched(answers: &'static [&'static str], sha256: Option<String>) -> (Result<String, String>, Vec<String>) {
        let (folder, (url, server)) = (tempfile::tempdir().unwrap(), server(answers));
        let path = folder.path().join("image");
        let result = fetch(&Download { url, sha256 }, &path).map_err(|error| format!("{error:#}"));
        assert_eq!(path.exists(), result.is_ok());
        (result.map(|()| fs::read_to_string(&path).unwrap()), server.join().unwrap())
    }

    const BROKEN: &str = "200 OK\nContent-Length: 10\nETag: \"1\"\n\n01234";

    #[test]
    fn a_broken_download_continues_and_is_checked() {
        let answers = &[BROKEN, "206 Partial\nContent-Length: 5\nContent-Range: bytes 5-9/10\n\n56789"];
        let (text, requests) = fetched(answers, Some(format!("{:x}", Sha256::digest("0123456789"))));
        assert_eq!(text.as_deref(), Ok("0123456789"));
        assert!(requests[1].contains("Range: bytes=5-") && requests[1].contains("If-Range: \"1\""), "{requests:?}");
        assert!(fetched(answers, Some("0".repeat(64))).0.unwrap_err().contains("has the SHA-256 checksum 84d898"));
    }

    #[test]
    fn a_file_that_was_replaced_is_not_mixed_with_the_old_one() {
        const NEW: &str = "200 OK\nContent-Length: 10\nETag: \"2\"\n\nabcdefghij";
        assert_eq!(fetched(&[BROKEN, NEW, NEW], None).0.as_deref(), Ok("abcdefghij"));
    }

    #[test]
    fn a_file_that_would_fill_the_disk_is_refused_before_its_first_byte() {
        let (result, requests) = fetched(&["200 OK\nContent-Length: 900000000000000000\n\n0"], None);
        assert!(result.unwrap_err().contains("that can be spared in") && requests.len() == 1);
    }

    #[test]
    fn a_file_of_unannounced_size_is_refused_and_removed_when_it_has_used_the_room() {
        let answers = vec![&*format!("200 OK\n\n{}", "x".repeat(4096)).leak()].leak();
        let (folder, (url, server)) = (tempfile::tempdir().unwrap(), server(answers));
        let path = folder.path().join("image");
        let error = fetch_within(&Download { url, sha256: None }, &path, |_| Ok(1024)).unwrap_err();
        assert!(format!("{error:#}").contains("is larger than the 1 KiB"), "{error:#}");
        assert!(!path.exists() && !path.with_extension("part").exists() && server.join().unwrap().len() == 1);
    }

    #[test]
    fn an_error_page_is_not_an_image() {
        assert!(fetched(&["404 Not Found\nContent-Length: 2\n\nno"], None).0.unwrap_err().contains("404"));
    }
}
