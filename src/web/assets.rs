//! Scripts and style sheets: hapair's own, and noVNC and xterm.js as Debian packages them.

use std::path::{Path, PathBuf};

use axum::extract::Path as Captured;
use axum::http::header::{self, HeaderName};
use include_dir::{Dir, include_dir};
use serde_json::{Value, json};

use super::call::{Refusal, Reply};

static OWN: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/src/web/assets");

const NOVNC: &str = "novnc/core/rfb.js";
const XTERM: &str = "nodejs/xterm/lib/xterm.js";
/// The style sheet's path in Debian 13 and in Debian 12.
const XTERM_STYLES: [&str; 2] = ["nodejs/xterm/css/xterm.css", "javascript/xterm/xterm.css"];

type Asset = Reply<([(HeaderName, &'static str); 1], Vec<u8>)>;

fn serve(name: &str, content: Option<Vec<u8>>) -> Asset {
    let kind = match name.rsplit('.').next() {
        Some("js") => Some("text/javascript; charset=utf-8"),
        Some("css") => Some("text/css; charset=utf-8"),
        Some("svg") => Some("image/svg+xml"),
        _ => None,
    };
    let (kind, content) = kind.zip(content).ok_or_else(|| Refusal::not_found("There is no such file."))?;
    Ok(([(header::CONTENT_TYPE, kind)], content))
}

/// The first of the XDG data folders that has this file.
fn folder_with(file: &str) -> Option<PathBuf> {
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    let home = variable("XDG_DATA_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(Path::new(&variable("HOME")?).join(".local/share")));
    let shared = variable("XDG_DATA_DIRS").unwrap_or_else(|| "/usr/local/share:/usr/share".into());
    home.into_iter().chain(std::env::split_paths(&shared)).find(|folder| folder.join(file).is_file())
}

/// For each kind of console, the name of the package that is missing, or null.
pub(super) fn missing() -> Value {
    let package = |file: &str, name: &'static str| folder_with(file).is_none().then_some(name);
    json!({"serial": package(XTERM, "node-xterm"), "screen": package(NOVNC, "novnc")})
}

pub(super) async fn own(Captured(name): Captured<String>) -> Asset {
    serve(&name, OWN.get_file(&name).map(|file| file.contents().to_vec()))
}

pub(super) async fn novnc(Captured(path): Captured<String>) -> Asset {
    let is_inside = path.split('/').all(|part| !part.is_empty() && !part.starts_with('.'));
    let folder = folder_with(NOVNC).filter(|_| is_inside);
    serve(&path, folder.and_then(|folder| std::fs::read(folder.join("novnc").join(&path)).ok()))
}

pub(super) async fn xterm(Captured(name): Captured<String>) -> Asset {
    let folder = folder_with(XTERM).ok_or_else(|| Refusal::not_found("xterm.js is missing: apt install node-xterm"))?;
    let content = match name.as_str() {
        "xterm.css" => XTERM_STYLES.iter().find_map(|file| std::fs::read(folder.join(file)).ok()),
        "modules.js" => Some(modules(&folder.join("nodejs/xterm/lib"))?.into_bytes()),
        _ => None,
    };
    serve(&name, content)
}

/// Debian 12's xterm.js exists only as CommonJS modules. This wraps each of them in a function, for `require` in `console.js`.
fn modules(folder: &Path) -> anyhow::Result<String> {
    let files = crate::folder::texts(folder, "js")?.into_iter().filter(|(name, _)| !name.ends_with(".test.js"));
    let wrapped =
        files.map(|(name, text)| format!("{}: function (module, exports, require) {{\n{text}\n}},\n", json!(name)));
    Ok(format!("export default {{\n{}}};\n", wrapped.collect::<String>()))
}
