//! Translates each HTTP request into a request to the broker, which makes all authorization decisions.

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Form, Path, WebSocketUpgrade};
use axum::http::header::CONTENT_LENGTH;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodRouter, get, post, put};
use axum::{Extension, Router, middleware};
use http_body_util::BodyExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::call::{Answer, Connection, Console, Page, Refusal, Reply, Request, Resource, Stage};
use super::forms::Values;
use super::front::{Caller, Front};
use super::{assets, guard, websocket};

/// The size limit of a request body, in bytes. Uploads are exempt.
const BODY_LIMIT: usize = 16 << 10;

type Via = Extension<Caller>;

/// The query string of a list that can be limited to one VM.
#[derive(serde::Deserialize)]
struct Filter {
    vm: Option<String>,
}

pub(super) fn router(front: Front) -> Router {
    let plain = |request: Request| get(move |via: Via| via.0.ask(request));
    let numbered = |request: fn(usize) -> Request| get(move |via: Via, Path(id)| via.0.ask(request(id)));
    let page = |page: Page| get(move |via: Via, Form(query)| via.0.ask(Request::Page(page, query)));
    let named = |page: fn(String) -> Page| {
        get(move |via: Via, Path(name), Form(query)| via.0.ask(Request::Page(page(name), query)))
    };
    let form = |request: fn(Values) -> Request| post(move |via: Via, Form(values)| via.0.ask(request(values)));
    let cancel = || post(|via: Via, Path(id)| via.0.ask(Request::Cancel(id)));
    let resource = |resource: Resource| plain(Request::Resource(resource));
    let of_vm =
        |resource: fn(String) -> Resource| get(move |via: Via, Path(vm)| via.0.ask(Request::Resource(resource(vm))));
    let filtered = |resource: fn(Option<String>) -> Resource| {
        get(move |via: Via, Form(Filter { vm })| via.0.ask(Request::Resource(resource(vm))))
    };
    let stage =
        |stage: Stage| post(move |via: Via, Path(id), Form(values)| via.0.ask(Request::Operation(stage, id, values)));
    let console = |kind: Console| {
        get(move |via: Via, Path(vm), upgrade: WebSocketUpgrade| {
            websocket::open(via.0, Request::Console(kind, vm), upgrade)
        })
    };
    let api = |stage: Stage| post(move |via: Via, Path(id), body| operation(via.0, stage, id, body));
    let mut routes: Vec<(&str, MethodRouter)> = vec![
        ("", page(Page::Overview)),
        ("vm/{name}", named(Page::Vm)),
        ("node/{name}", named(Page::Node)),
        ("storage", page(Page::Storage)),
        ("uploads/delete", form(Request::RemoveUploadFromPage)),
        ("backups", page(Page::Backups)),
        ("backups/files", form(Request::BackupFiles)),
        ("backups/download", get(download)),
        ("history", page(Page::History)),
        ("settings", page(Page::Settings)),
        ("report", plain(Request::Report)),
        ("runs/{id}", numbered(|id| Request::Page(Page::Run(id), Values::new()))),
        ("runs/{id}/cancel", cancel()),
        ("form/{operation}", stage(Stage::Form)),
        ("preview/{operation}", stage(Stage::Preview)),
        ("run/{operation}", stage(Stage::Run)),
        ("vm/{name}/serial", console(Console::Serial)),
        ("vm/{name}/screen", console(Console::Screen)),
        ("assets/{name}", get(assets::own)),
        ("xterm/{name}", get(assets::xterm)),
        ("novnc/{*path}", get(assets::novnc)),
    ];
    let on_node = [
        ("login", plain(Request::LoginPage).post(|via: Via, Form(values)| via.0.ask(Request::Login(values)))),
        ("logout", post(|via: Via| via.0.ask(Request::Logout))),
        ("api/openapi.json", plain(Request::OpenApi)),
        ("account", page(Page::Account)),
        ("account/{change}", post(|via: Via, Path(change), Form(values)| via.0.ask(Request::Account(change, values)))),
        ("users", page(Page::Users)),
        ("users/{change}", post(|via: Via, Path(change), Form(values)| via.0.ask(Request::Users(change, values)))),
        ("api/status", resource(Resource::Status)),
        ("api/vms", resource(Resource::Vms)),
        ("api/vms/{name}", of_vm(Resource::Vm)),
        ("api/vms/{name}/snapshots", of_vm(Resource::Snapshots)),
        ("api/nodes", resource(Resource::Nodes)),
        ("api/pools", resource(Resource::Pools)),
        ("api/backups", filtered(Resource::Backups)),
        ("api/events", filtered(Resource::Events)),
        ("api/users", resource(Resource::Users)),
        ("api/jobs", plain(Request::Jobs)),
        ("api/jobs/{id}", numbered(Request::Job)),
        ("api/jobs/{id}/cancel", cancel()),
        ("api/preview/{operation}", api(Stage::DryRun)),
        ("api/run/{operation}", api(Stage::Job)),
        ("api/uploads", plain(Request::Uploads)),
        ("api/uploads/{name}", put(upload).delete(|via: Via, Path(name)| via.0.ask(Request::RemoveUpload(name)))),
    ];
    let root = match &front {
        Front::Own(app) => app.root(),
        Front::OnNode(_) => {
            routes.extend(on_node);
            "/".to_owned()
        }
    };
    routes
        .into_iter()
        .fold(Router::new(), |router, (path, handler)| router.route(&format!("{root}{path}"), handler))
        .fallback(|| async { Refusal::not_found("There is no such page.") })
        .layer(DefaultBodyLimit::max(BODY_LIMIT))
        .layer(middleware::from_fn_with_state(front, guard::check))
}

/// Forwards an API operation. Each value stays JSON-encoded, because only the broker knows the expected types.
async fn operation(caller: Caller, stage: Stage, id: String, body: Bytes) -> Reply {
    let fields: serde_json::Map<_, _> =
        serde_json::from_slice(&body).map_err(|why| Refusal::invalid(format!("The body is no JSON object: {why}")))?;
    caller
        .ask(Request::Operation(stage, id, fields.into_iter().map(|(name, value)| (name, value.to_string())).collect()))
        .await
}

/// Streams a file from a backup. If the broker stops before the empty last chunk, the response is aborted.
async fn download(via: Via, Form(values): Form<Values>) -> Reply<Response> {
    let (answer, connection) = via.open(Request::BackupDownload(values)).await?;
    if answer.status != StatusCode::OK {
        return Ok(answer.into_response());
    }
    let chunks = futures_util::stream::try_unfold(connection, |mut connection: Connection| async move {
        let mut chunk = vec![0; connection.read_u32().await? as usize];
        connection.read_exact(&mut chunk).await?;
        std::io::Result::Ok((!chunk.is_empty()).then_some((chunk, connection)))
    });
    Ok(answer.into_response().map(|_| Body::from_stream(chunks)))
}

async fn upload(via: Via, Path(name): Path<String>, headers: HeaderMap, mut body: Body) -> Reply {
    let bytes = headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
    let (answer, mut connection) = via.open(Request::Upload(name, bytes.unwrap_or(0))).await?;
    if answer.status != StatusCode::CONTINUE {
        return Ok(answer);
    }
    // If either side aborts, the broker's response reports what happened to the file.
    while let Some(Ok(frame)) = body.frame().await {
        if connection.write_all(&frame.into_data().unwrap_or_default()).await.is_err() {
            break;
        }
    }
    let _ = connection.shutdown().await;
    Answer::receive(&mut connection).await
}
