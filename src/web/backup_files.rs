//! Lists the folders in a backup, and sends its files to the browser.

use std::io::Write as _;
use std::os::unix::net::UnixStream;

use axum::http::StatusCode;
use axum::http::header::CONTENT_DISPOSITION;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::app::RequestContext;
use super::call::{Answer, Refusal, Reply};
use super::forms::Values;
use crate::features::backup::command::choice::Choice;
use crate::features::backup::command::files::{self, LineHandler};
use crate::features::backup::protocol::RepositoryChoice;
use crate::run::audit::Topic;

const MAX_ENTRIES: usize = 2000;

fn read(visit: &RequestContext<'_>, values: &Values, fetches: bool, take: LineHandler<'_>) -> Reply<()> {
    let get = |name: &str| values.get(name).filter(|value| !value.is_empty());
    let (Some(vm), Some(id)) = (get("name"), get("id")) else {
        return Err(Refusal::invalid("name and id are required"));
    };
    let which = if get("copy").is_some() { RepositoryChoice::Copy } else { RepositoryChoice::First };
    let choice = Choice { vm: vm.clone(), id: Some(id.clone()), before: None, which };
    let (setup, _slot) = (visit.app.poller.latest().setup, visit.slot()?);
    files::read(&setup, &choice, path(values), get("filesystem").map(String::as_str), fetches, take)
        .map_err(|why| Refusal(StatusCode::CONFLICT, format!("{why:#}")))
}

fn path(values: &Values) -> &str {
    values.get("path").map_or("", |path| path.trim_end_matches('/'))
}

/// The dialog with the entries of a folder. A failure is shown in the dialog, whose fields can then select another path
/// or file system.
pub(super) fn list(visit: &RequestContext<'_>, values: &Values) -> Reply {
    let (mut entries, mut total, folder) = (Vec::new(), 0, path(values));
    let result = read(visit, values, false, &mut |_, line| {
        let found = entry(folder, line);
        total += usize::from(found.is_some());
        entries.extend(found.filter(|_| total <= MAX_ENTRIES));
        Ok(())
    });
    let text = |name: &str| values.get(name).map_or("", String::as_str);
    let page = json!({
        "name": text("name"), "id": text("id"), "copy": text("copy"), "filesystem": text("filesystem"), "path": folder,
        "parent": folder.rsplit_once('/').map(|(parent, _)| parent),
        "entries": entries, "total": total, "error": result.err().map(|Refusal(_, why)| why),
    });
    visit.app.render("files.html", page)
}

/// Parses a line of `ls -l`. Returns `None` unless the line is a file, a folder or a symbolic link.
fn entry(folder: &str, line: &str) -> Option<Value> {
    let (mut columns, mut rest) = (Vec::new(), line);
    while columns.len() < 8 {
        let (column, after) = rest.trim_start().split_once(' ')?;
        columns.push(column);
        rest = after;
    }
    let kind = columns[0].chars().next().filter(|kind| "-dl".contains(*kind) && ![".", ".."].contains(&rest))?;
    let name = if kind == 'l' { rest.split(" -> ").next()? } else { rest };
    // The listing of a single file has the whole path.
    let path = if name.starts_with('/') { name.to_owned() } else { format!("{folder}/{name}") };
    let bytes: u64 = columns[4].parse().ok()?;
    Some(json!({"name": name, "path": path, "is_file": kind == '-', "bytes": bytes, "changed": columns[5..].join(" ")}))
}

/// Sends a file, or a folder as a tar archive. After the response, each chunk follows its length, and the length 0 marks
/// the end. The front end can thus tell the browser that a download has broken off.
pub(super) fn download(visit: &RequestContext<'_>, values: &Values, mut stream: &UnixStream) -> Reply<()> {
    let name = files::file_name(path(values)).unwrap_or("backup");
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"._+-".contains(c), "_");
    let mut has_begun = false;
    let result = read(visit, values, true, &mut |word, text| {
        if !std::mem::replace(&mut has_begun, true) {
            let (vm, id) = (&values["name"], &values["id"]);
            visit.audit(Topic::Upload, &format!("has downloaded {:?} from the backup {id:.8} of {vm}", path(values)));
            let file = format!("attachment; filename=\"{name}{}\"", if word == "folder" { ".tar" } else { "" });
            let head = Answer::new(StatusCode::OK, "application/octet-stream", String::new());
            return Ok(head.with(&CONTENT_DISPOSITION, &file).send(stream)?);
        }
        let chunk = STANDARD.decode(text)?;
        Ok(stream.write_all(&[&u32::try_from(chunk.len())?.to_be_bytes(), &chunk[..]].concat())?)
    });
    match result {
        Err(_) if has_begun => Ok(()),
        result => result.and_then(|()| Ok(stream.write_all(&[0; 4])?)),
    }
}

#[test]
fn a_listing_keeps_the_spaces_in_names() {
    let path =
        |line: &str| entry("/etc", line).map(|it| (it["path"].as_str().unwrap().to_owned(), it["is_file"] == true));
    for (line, expected) in [
        ("-rw-r--r--  1 root root  12 Jan  9 12:00 my  <b> file", Some(("/etc/my  <b> file", true))),
        ("drwxr-xr-x. 2 0 0 4096 Dec 31  2025 ssh", Some(("/etc/ssh", false))),
        ("lrwxrwxrwx 1 root root 7 Jan  9 12:00 lib -> usr/lib", Some(("/etc/lib", false))),
        ("-rw-r--r-- 1 root root 1 Jan  9 12:00 /etc/hosts", Some(("/etc/hosts", true))),
        ("drwxr-xr-x 2 root root 4096 Jan  9 12:00 ..", None),
        ("crw-rw-rw- 1 root root 1, 3 Jan  9 12:00 null", None),
        ("total 8", None),
    ] {
        assert_eq!(path(line), expected.map(|(path, is_file)| (path.to_owned(), is_file)), "{line}");
    }
}
