//! ISOs and images that an administrator sends to this node, for the forms that take a file.

use std::fs;
use std::io::{self, Read as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use axum::http::StatusCode;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use serde_json::{Value, json};

use super::app::{App, RequestContext};
use super::call::{Answer, Refusal, Reply};
use super::details::{self, UPLOADS as FOLDER};
use super::forms::Values;
use crate::command::operation::node_named;
use crate::node::Cmd;
use crate::pair::device::bytes;
use crate::run::audit::Topic;
use crate::run::download::RESERVE;

const LARGEST: u64 = 256 << 30;
/// The pattern of a valid file name, for the OpenAPI description.
pub(super) const NAME: &str = "^[A-Za-z0-9][A-Za-z0-9._+-]{0,127}$";

fn path(name: &str) -> Reply<PathBuf> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c));
    if !is_plain || name.len() > 128 || !name.starts_with(char::is_alphanumeric) {
        return Err(Refusal::invalid(
            "A file's name has up to 128 letters, digits and ._+-, and begins with none of those signs.",
        ));
    }
    Ok(Path::new(FOLDER).join(name))
}

fn entry(app: &App, name: &str, size: u64) -> Value {
    let setup = app.poller.latest().setup;
    let node = setup.local().map_or("", |at| setup.answers.names()[at]);
    details::upload(node, name, size)
}

pub(super) fn list(app: &App) -> Vec<Value> {
    let files = fs::read_dir(FOLDER).into_iter().flatten().flatten();
    let mut files: Vec<_> =
        files.filter_map(|it| Some((it.file_name().into_string().ok()?, it.metadata().ok()?.len()))).collect();
    files.sort();
    files.iter().filter(|(name, _)| path(name).is_ok()).map(|(name, size)| entry(app, name, *size)).collect()
}

/// Deletes partial uploads left by a power failure. Called at startup.
pub(super) fn remove_partial_uploads() -> io::Result<()> {
    fs::create_dir_all(FOLDER)?;
    let mut parts = fs::read_dir(FOLDER)?.flatten().filter(|it| it.file_name().to_string_lossy().starts_with(".tmp"));
    parts.try_for_each(|part| fs::remove_file(part.path()))
}

pub(super) fn receive(visit: &RequestContext<'_>, name: &str, size: u64, stream: &UnixStream) -> Reply {
    let (path, _slot) = (path(name)?, visit.slot()?);
    let exists =
        || Refusal(StatusCode::CONFLICT, format!("There is already a file {name}; delete it, or rename yours."));
    let free = statvfs(FOLDER).map(|it| it.f_bavail * it.f_frsize)?.saturating_sub(RESERVE);
    let too_large =
        |limit: String| Refusal(StatusCode::PAYLOAD_TOO_LARGE, format!("{name} has {}, and {limit}.", bytes(size)));
    let no_room = || too_large(format!("this node can spare {} in {FOLDER}; delete something there", bytes(free)));
    match size {
        _ if path.exists() => return Err(exists()),
        0 => return Err(Refusal::invalid("The file is empty, or the request has no Content-Length.")),
        _ if size > LARGEST => return Err(too_large(format!("the limit is {}; copy it with scp", bytes(LARGEST)))),
        _ if size > free => return Err(no_room()),
        _ => {}
    }
    let mut file = tempfile::NamedTempFile::new_in(FOLDER)?;
    // Reserve the space, so that a concurrent upload sees it as used. Not every file system supports this.
    let _ = fallocate(&file, FallocateFlags::KEEP_SIZE, 0, size);
    Answer::text(StatusCode::CONTINUE, "").send(stream)?;
    match io::copy(&mut stream.take(size), &mut file) {
        Ok(count) if count == size => file.as_file().sync_all()?,
        Err(error) if error.kind() == io::ErrorKind::StorageFull => return Err(no_room()),
        _ => return Err(Refusal::invalid(format!("{name} has not arrived whole; send it again."))),
    }
    file.persist_noclobber(path).map_err(|_| exists())?;
    visit.audit(Topic::Upload, &format!("has uploaded {name}"));
    Ok(Answer::json(StatusCode::CREATED, &entry(visit.app, name, size)))
}

pub(super) fn remove(visit: &RequestContext<'_>, name: &str) -> Reply {
    fs::remove_file(path(name)?).map_err(|why| Refusal::not_found(format!("{name}: {why}")))?;
    visit.audit(Topic::Upload, &format!("has deleted the upload {name}"));
    Ok(Answer::json(StatusCode::OK, &json!(list(visit.app))))
}

/// Deletes an upload of either node, after a question that names the file.
pub(super) fn remove_from_page(visit: &RequestContext<'_>, values: &Values) -> Reply {
    let setup = visit.app.poller.latest().setup;
    let [node, name] = ["node", "name"].map(|key| values.get(key).map_or("", String::as_str));
    let (at, file) = (node_named(&setup.answers, node).map_err(|why| Refusal::invalid(why.0))?, path(name)?);
    if !values.contains_key("confirm") {
        let question = format!("Delete {name} from {node}? VMs that use the file have their own copy.");
        return visit.app.confirm("uploads/delete", values, &question, "Delete");
    }
    let output = setup.connect_available(true)?.at(at).exec(&Cmd::write(["rm", "--", &file.to_string_lossy()]));
    match output.map_err(|lost| Refusal(StatusCode::CONFLICT, format!("{node} {lost}")))? {
        output if !output.ok() => return Err(Refusal::not_found(output.errors())),
        _ => visit.audit(Topic::Upload, &format!("has deleted the upload {name} from {node}")),
    }
    visit.app.poller.refresh();
    Ok(Answer::done())
}
