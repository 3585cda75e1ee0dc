//! Translates each HTTP request into a request to the broker, which makes all authorization decisions.

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Form, Path, WebSocketUpgrade};
use axum::http::header::CONTENT_LENGTH;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{MethodRouter, get, post, put};
use axum::{Extension, Router, middleware};
use http_body_util::BodyExt as _;
use tokio::io::AsyncWriteExt as _;

use super::call::{Answer, Console, Refusal, Reply, Request, Stage};
use super::forms::Values;
use super::front::{Caller, Front};
use super::{assets, guard, websocket};

/// The size limit of a request body, in bytes. Uploads are exempt.
const BODY_LIMIT: usize = 16 << 10;

type Via = Extension<Caller>;

pub(super) fn router(front: Front) -> Router {
    let plain = |request: Request| get(move |via: Via| via.0.ask(request));
    let numbered = |request: fn(usize) -> Request| get(move |via: Via, Path(id)| via.0.ask(request(id)));
    let named = |request: fn(String, Values) -> Request| {
        get(move |via: Via, Path(name), Form(query)| via.0.ask(request(name, query)))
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
        ("", get(|via: Via, Form(query)| via.0.ask(Request::Overview(query)))),
        ("vm/{name}", named(Request::Vm)),
        ("node/{name}", named(Request::Node)),
        ("history", plain(Request::History)),
        ("report", plain(Request::Report)),
        ("runs/{id}", numbered(Request::Run)),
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
        ("api/status", plain(Request::Status)),
        ("api/jobs", plain(Request::Jobs)),
        ("api/jobs/{id}", numbered(Request::Job)),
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
