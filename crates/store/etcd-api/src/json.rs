//! The same interface as JSON over plain HTTP: `POST /v3/...`.
//!
//! Nothing is answered here. A request becomes the message that a client of gRPC would send, by the
//! texts of the interface, and goes the same way; so does what is answered, back.

mod calls;
mod messages;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use bytes::Bytes;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status};

use crate::calls::Calls;
use crate::connection::Peer;
use crate::json::calls::{Call, call};
use crate::json::messages::{Frames, Objects};
use crate::refused::missing;
use crate::replica::Replica;

/// Headers of a request that begin so are metadata of the call.
const METADATA: &str = "grpc-metadata-";

/// Answers requests in JSON by the calls of gRPC.
pub(crate) fn router<R: Replica>(services: Arc<Calls<R>>) -> Router {
    // The second is the older name of the first.
    let paths = ["/v3/{*path}", "/v3beta/{*path}"];
    paths
        .into_iter()
        .fold(Router::new(), |all, path| all.route(path, any(asked::<R>)))
        .with_state(services)
}

async fn asked<R: Replica>(
    State(services): State<Arc<Calls<R>>>,
    Path(path): Path<String>,
    request: Request<Body>,
) -> Response {
    let refusal = match (call(&path), request.method()) {
        (Some(call), &Method::POST) => {
            let answered = answer(&services, call, request).await;
            return allowed(answered.unwrap_or_else(|status| refused(&status)));
        }
        (Some(_), &Method::OPTIONS) => allowed(StatusCode::OK.into_response()),
        (Some(_), _) => (StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n").into_response(),
        (None, _) => refused(&Status::not_found("Not Found")),
    };
    // A body that is left unread ends the connection, on which the client may send more.
    let _ =
        axum::body::to_bytes(request.into_body(), services.gate.options.max_request_bytes).await;
    refusal
}

/// Lets pages of other sites ask too, as etcd does. A browser sends no certificate for them, and a
/// token only if the page has one.
fn allowed(mut response: Response) -> Response {
    let all = [
        (header::ACCESS_CONTROL_ALLOW_HEADERS, "accept, content-type, authorization"),
        (header::ACCESS_CONTROL_ALLOW_METHODS, "POST, GET, OPTIONS, PUT, DELETE"),
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
    ];
    for (name, value) in all {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Sends a call to the services, and gives what they answer.
async fn answer<R: Replica>(
    services: &Calls<R>,
    call: Call,
    request: Request<Body>,
) -> Result<Response, Status> {
    let (parts, body) = request.into_parts();
    let body = Objects::new(body, services.gate.options.max_request_bytes);
    let sent = if call.asks_many { many(&call, body).await? } else { one(&call, body).await? };
    let mut asked = Request::post(call.path()).body(sent).map_err(broken)?;
    metadata(&parts.headers, asked.headers_mut());
    if let Some(peer) = parts.extensions.get::<Peer>() {
        asked.extensions_mut().insert(peer.clone());
    }
    let method = services.method(asked.uri().path()).ok_or_else(|| missing(asked.uri().path()))?;
    let services = services.call(method, asked).await;
    if let Some(status) = Status::from_header_map(services.headers()) {
        return if status.code() == Code::Ok { Ok(json(Body::empty())) } else { Err(status) };
    }
    let mut frames = Frames::new(Body::new(services.into_body()));
    let first = match frames.next().await {
        Some(first) => call.write(&first?)?,
        None => return frames.status().map(|()| json(Body::empty())),
    };
    if !call.answers_many {
        // How it ended is said after the message.
        while frames.next().await.transpose()?.is_some() {}
        frames.status()?;
        return Ok(json(Body::from(first)));
    }
    Ok(json(Body::from_stream(lines(call, first, frames))))
}

/// The answers of a stream: each is a line and a chunk of its own, and so is the reason for its
/// end, if it is none that was asked for.
fn lines(
    call: Call,
    first: String,
    mut frames: Frames,
) -> ReceiverStream<Result<String, std::convert::Infallible>> {
    let (to, lines) = mpsc::channel(1);
    tokio::spawn(async move {
        let mut next = Ok(first);
        loop {
            let (line, ends) = match next {
                Ok(answer) => (format!("{{\"result\":{answer}}}\n"), false),
                Err(status) => (ended(&status), true),
            };
            if to.send(Ok(line)).await.is_err() || ends {
                return;
            }
            let more = tokio::select! {
                more = frames.next() => more,
                () = to.closed() => return,
            };
            next = match more {
                Some(frame) => frame.and_then(|frame| call.write(&frame)),
                None => match frames.status() {
                    Ok(()) => return,
                    Err(status) => Err(status),
                },
            };
        }
    });
    ReceiverStream::new(lines)
}

/// The first object of a body, as a message.
async fn one(call: &Call, mut objects: Objects) -> Result<Body, Status> {
    let message = match objects.next().await? {
        Some(object) => call.read(&object)?,
        None => call.read(b"{}")?,
    };
    Ok(Body::from(message))
}

/// All objects of a body, as they come.
async fn many(call: &Call, mut objects: Objects) -> Result<Body, Status> {
    let unknown = |status: Status| Status::unknown(status.message());
    let first = match objects.next().await.map_err(unknown)? {
        Some(object) => call.read(&object).map_err(unknown)?,
        None => return Ok(Body::empty()),
    };
    let (to, messages) = mpsc::channel::<Result<Bytes, Status>>(1);
    let call = call.clone();
    tokio::spawn(async move {
        let mut next = Ok(Some(first));
        while let Ok(Some(message)) = next {
            if to.send(Ok(message)).await.is_err() {
                return;
            }
            next = match objects.next().await {
                Ok(Some(object)) => call.read(&object).map(Some),
                ended => ended.map(|_| None),
            };
        }
        if let Err(status) = next {
            let _ = to.send(Err(status)).await;
        }
    });
    Ok(Body::from_stream(ReceiverStream::new(messages)))
}

/// Copies the metadata of a call from the headers of a request.
fn metadata(from: &HeaderMap, to: &mut HeaderMap) {
    to.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    to.insert(header::TE, HeaderValue::from_static("trailers"));
    for (name, value) in from {
        let name = match name.as_str().strip_prefix(METADATA) {
            Some(rest) => HeaderName::try_from(rest).ok(),
            None if name == header::AUTHORIZATION || name == "grpc-timeout" => Some(name.clone()),
            None => None,
        };
        if let Some(name) = name {
            to.insert(name, value.clone());
        }
    }
}

fn json(body: Body) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "application/json"),
        (HeaderName::from_static("grpc-metadata-content-type"), "application/grpc"),
    ];
    (headers, body).into_response()
}

/// The status of HTTP for one of gRPC.
fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        Code::InvalidArgument | Code::OutOfRange | Code::FailedPrecondition => {
            StatusCode::BAD_REQUEST
        }
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn refused(status: &Status) -> Response {
    let (text, code) = (status.message(), status.code() as i32);
    let json = serde_json::json!({ "error": text, "message": text, "code": code });
    let kind = [(header::CONTENT_TYPE, "application/json")];
    (http_status(status.code()), kind, json.to_string()).into_response()
}

/// The last line of a stream that ends for a reason.
fn ended(status: &Status) -> String {
    let http = http_status(status.code());
    let why = serde_json::json!({
        "grpc_code": status.code() as i32,
        "http_code": http.as_u16(),
        "message": status.message(),
        "http_status": http.canonical_reason(),
    });
    serde_json::json!({ "error": why }).to_string()
}

fn broken(error: impl std::fmt::Display) -> Status {
    Status::internal(error.to_string())
}
