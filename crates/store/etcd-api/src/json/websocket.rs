//! A call of the JSON gateway over a WebSocket (RFC 6455), as etcd offers it for watches.
//!
//! The client's messages are the body of the request, and each line of the response is a message.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, Request, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tokio_websockets::{Limits, Message, ServerBuilder};

use crate::grpc_dispatch::GrpcDispatcher;
use crate::json::routes::JsonGatewayMethod;
use crate::replica::Replica;

/// What a server appends to the client's key, to show that it speaks WebSocket (RFC 6455, 1.3).
const KEY_SUFFIX: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/// The time that a client gets to confirm that the socket is closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A call whose handshake is accepted. The response carries it to the task of the connection, which
/// must serve it, since only that task sends what is written to the connection.
#[derive(Clone)]
pub(crate) struct WebSocketCall {
    upgrade: OnUpgrade,
    method: JsonGatewayMethod,
    headers: HeaderMap,
}

/// Returns true if a request asks for a WebSocket.
pub(super) fn is_requested(headers: &HeaderMap) -> bool {
    let protocol = headers.get(header::UPGRADE);
    protocol.is_some_and(|protocol| protocol.as_bytes().eq_ignore_ascii_case(b"websocket"))
}

/// Answers the handshake. If it is valid, the response has a [`WebSocketCall`] as an extension.
pub(super) fn accept(method: JsonGatewayMethod, request: Request<Body>) -> Response {
    let (mut parts, _) = request.into_parts();
    let (upgrade, mut headers) = (parts.extensions.remove::<OnUpgrade>(), parts.headers);
    let has_version = headers.get(header::SEC_WEBSOCKET_VERSION).is_some_and(|text| text == "13");
    let key = headers.get(header::SEC_WEBSOCKET_KEY).filter(|_| has_version);
    let (Some(upgrade), Some(key)) = (upgrade, key) else {
        let version = [(header::SEC_WEBSOCKET_VERSION, "13")];
        return (StatusCode::BAD_REQUEST, version, "Bad Request\n").into_response();
    };

    let proof = digest(&SHA1_FOR_LEGACY_USE_ONLY, &[key.as_bytes(), KEY_SUFFIX].concat());
    let switch = [(header::CONNECTION, "Upgrade"), (header::UPGRADE, "websocket")];
    let proof = [(header::SEC_WEBSOCKET_ACCEPT, BASE64_STANDARD.encode(proof))];
    let mut response = (StatusCode::SWITCHING_PROTOCOLS, switch, proof).into_response();

    // A page cannot set `Authorization` here, so it offers the subprotocols `Bearer` and its token.
    let offered = headers.get(header::SEC_WEBSOCKET_PROTOCOL).map(HeaderValue::as_bytes);
    let token = offered.and_then(|list| list.strip_prefix(b"Bearer,"));
    if let Some(Ok(token)) = token.map(|token| HeaderValue::from_bytes(token.trim_ascii())) {
        headers.insert(header::AUTHORIZATION, token);
        let chosen = HeaderValue::from_static("Bearer");
        response.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, chosen);
    }

    response.extensions_mut().insert(WebSocketCall { upgrade, method, headers });
    response
}

impl WebSocketCall {
    /// Serves the call until it ends, the client leaves, or the server shuts down.
    pub(crate) async fn serve<R: Replica>(self, services: &GrpcDispatcher<R>) {
        let Ok(connection) = self.upgrade.await else { return };
        let bytes_max = services.api.options.max_message_bytes().saturating_mul(2);
        let limits = Limits::default().max_payload_len(Some(bytes_max));
        let socket = ServerBuilder::new().limits(limits).serve(TokioIo::new(connection));
        let (mut outgoing, mut incoming) = socket.split();

        let (to_call, body) = mpsc::channel::<Result<Bytes, Infallible>>(1);
        let mut request = Request::new(Body::from_stream(ReceiverStream::new(body)));
        *request.headers_mut() = self.headers;

        // Reading goes on when the call wants no more, so that pings are answered.
        let receive = async {
            while let Some(Ok(message)) = incoming.next().await {
                if message.is_text() || message.is_binary() {
                    let _ = to_call.send(Ok(message.into_payload().into())).await;
                }
            }
        };
        let send = async {
            let response = super::respond(services, self.method, request).await;
            let mut lines = response.into_body().into_data_stream();
            while let Some(Ok(line)) = lines.next().await {
                let text = Message::text(line.slice(..line.trim_ascii_end().len()));
                if outgoing.send(text).await.is_err() {
                    return;
                }
            }
        };
        tokio::select! {
            () = receive => {}
            () = send => {}
            () = services.api.shutdown() => {}
        }
        let _ = timeout(CLOSE_TIMEOUT, outgoing.close()).await;
    }
}
