//! The JSON gateway: the etcd API as `POST /v3/...` over plain HTTP.
//!
//! The gateway only translates. It converts a request to the protobuf message that a gRPC client
//! would send, using the service descriptors, dispatches it as a gRPC call, and converts the
//! response back.

mod messages;
mod routes;
pub(crate) mod websocket;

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

use crate::grpc_dispatch::GrpcDispatcher;
use crate::grpc_errors::unimplemented;
use crate::json::messages::{GrpcMessageReader, JsonObjectReader};
use crate::json::routes::{JsonGatewayMethod, call};
use crate::replica::Replica;

/// The prefix of the request headers that become gRPC metadata.
const METADATA: &str = "grpc-metadata-";

/// Returns the routes that serve JSON requests through the gRPC services.
pub(crate) fn router<R: Replica>(services: Arc<GrpcDispatcher<R>>) -> Router {
    // `/v3beta` is the older name of `/v3`.
    let paths = ["/v3/{*path}", "/v3beta/{*path}"];
    paths
        .into_iter()
        .fold(Router::new(), |all, path| all.route(path, any(handle::<R>)))
        .with_state(services)
}

async fn handle<R: Replica>(
    State(services): State<Arc<GrpcDispatcher<R>>>,
    Path(path): Path<String>,
    request: Request<Body>,
) -> Response {
    let refusal = match (call(&path), request.method()) {
        (Some(call), &Method::POST) => return respond(&services, call, request).await,
        (Some(call), &Method::GET) if websocket::is_requested(request.headers()) => {
            return websocket::accept(call, request);
        }
        (Some(_), &Method::OPTIONS) => StatusCode::OK.into_response(),
        (Some(_), _) => (StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n").into_response(),
        (None, _) => error_response(&Status::not_found("Not Found")),
    };
    // Drain the body; otherwise the connection closes while the client may want to reuse it.
    let _ = axum::body::to_bytes(request.into_body(), services.api.options.max_request_bytes).await;
    refusal
}

/// Answers a JSON request, with its result or its error.
async fn respond<R: Replica>(
    services: &GrpcDispatcher<R>,
    call: JsonGatewayMethod,
    request: Request<Body>,
) -> Response {
    forward(services, call, request).await.unwrap_or_else(|status| error_response(&status))
}

/// Forwards a JSON request to its gRPC service and converts the response.
///
/// As in etcd, the client's certificate names no user here, because a browser may attach it to the
/// request of any page. Only a token does.
async fn forward<R: Replica>(
    services: &GrpcDispatcher<R>,
    call: JsonGatewayMethod,
    request: Request<Body>,
) -> Result<Response, Status> {
    let (parts, body) = request.into_parts();
    let body = JsonObjectReader::new(body, services.api.options.max_message_bytes());
    let sent = if call.client_streaming {
        streaming_body(&call, body).await?
    } else {
        unary_body(&call, body).await?
    };
    let mut grpc_request = Request::post(call.path()).body(sent).map_err(internal_error)?;
    copy_metadata(&parts.headers, grpc_request.headers_mut());
    let method = services
        .method(grpc_request.uri().path())
        .ok_or_else(|| unimplemented(grpc_request.uri().path()))?;
    let services = services.call(method, grpc_request).await;
    if let Some(status) = Status::from_header_map(services.headers()) {
        return if status.code() == Code::Ok { Ok(json(Body::empty())) } else { Err(status) };
    }
    let mut frames = GrpcMessageReader::new(Body::new(services.into_body()));
    let first = match frames.next().await {
        Some(first) => call.decode_response(&first?)?,
        None => return frames.status().map(|()| json(Body::empty())),
    };
    if !call.server_streaming {
        // The call's status arrives in the trailers, after the message.
        while frames.next().await.transpose()?.is_some() {}
        frames.status()?;
        return Ok(json(Body::from(first)));
    }
    Ok(json(Body::from_stream(stream_lines(call, first, frames))))
}

/// Streams each response as one JSON line in its own chunk. If the stream fails, the last line is
/// the error.
fn stream_lines(
    call: JsonGatewayMethod,
    first: String,
    mut frames: GrpcMessageReader,
) -> ReceiverStream<Result<String, std::convert::Infallible>> {
    let (to, stream_lines) = mpsc::channel(1);
    tokio::spawn(async move {
        let mut next = Ok(first);
        loop {
            let (line, ends) = match next {
                Ok(answer) => (format!("{{\"result\":{answer}}}\n"), false),
                Err(status) => (error_line(&status), true),
            };
            if to.send(Ok(line)).await.is_err() || ends {
                return;
            }
            let more = tokio::select! {
                more = frames.next() => more,
                () = to.closed() => return,
            };
            next = match more {
                Some(frame) => frame.and_then(|frame| call.decode_response(&frame)),
                None => match frames.status() {
                    Ok(()) => return,
                    Err(status) => Err(status),
                },
            };
        }
    });
    ReceiverStream::new(stream_lines)
}

/// Encodes the first JSON object of the body as a gRPC request body.
async fn unary_body(
    call: &JsonGatewayMethod,
    mut objects: JsonObjectReader,
) -> Result<Body, Status> {
    let message = match objects.next().await? {
        Some(object) => call.encode_request(&object)?,
        None => call.encode_request(b"{}")?,
    };
    Ok(Body::from(message))
}

/// Encodes each JSON object of the body as a gRPC message, as it arrives.
async fn streaming_body(
    call: &JsonGatewayMethod,
    mut objects: JsonObjectReader,
) -> Result<Body, Status> {
    let unknown = |status: Status| Status::unknown(status.message());
    let first = match objects.next().await.map_err(unknown)? {
        Some(object) => call.encode_request(&object).map_err(unknown)?,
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
                Ok(Some(object)) => call.encode_request(&object).map(Some),
                error_line => error_line.map(|_| None),
            };
        }
        if let Err(status) = next {
            let _ = to.send(Err(status)).await;
        }
    });
    Ok(Body::from_stream(ReceiverStream::new(messages)))
}

/// Copies gRPC metadata from the headers of a JSON gateway request: `grpc-metadata-*`,
/// `authorization` and `grpc-timeout`.
fn copy_metadata(from: &HeaderMap, to: &mut HeaderMap) {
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

/// Maps a gRPC status code to an HTTP status.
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

fn error_response(status: &Status) -> Response {
    let (text, code) = (status.message(), status.code() as i32);
    let json = serde_json::json!({ "error": text, "message": text, "code": code });
    let kind = [(header::CONTENT_TYPE, "application/json")];
    (http_status(status.code()), kind, json.to_string()).into_response()
}

/// Formats a gRPC error as the last JSON line of a streamed gateway response.
fn error_line(status: &Status) -> String {
    let http = http_status(status.code());
    let why = serde_json::json!({
        "grpc_code": status.code() as i32,
        "http_code": http.as_u16(),
        "message": status.message(),
        "http_status": http.canonical_reason(),
    });
    serde_json::json!({ "error": why }).to_string()
}

fn internal_error(error: impl std::fmt::Display) -> Status {
    Status::internal(error.to_string())
}
