//! The server's accept loop, which serves gRPC and plain HTTP on the same ports.

use std::convert::Infallible;
use std::error::Error;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use axum::Router;
use axum::http::{Request, Response, StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use http_body_util::{BodyExt, Either, Limited};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tower::ServiceExt;

use crate::api_server::ApiServer;
use crate::authority::IgnoreAuthority;
use crate::connection::{AcceptedConnection, CertificateUser, Listener};
use crate::grpc_dispatch::GrpcDispatcher;
use crate::grpc_metrics::CountedResponseBody;
use crate::json::websocket::WebSocketCall;
use crate::origins::add_cors_headers;
use crate::refusals::RefusalLog;
use crate::replica::Replica;
use crate::write_batching::WriteBatchingStream;
use crate::{http, json};

/// The maximum number of concurrent requests per connection. Further ones wait.
const STREAMS_MAX: u32 = 4096;

/// The HTTP/2 flow-control windows of a stream and of a connection, in bytes. They are large, so
/// that many requests on few connections do not block each other.
const STREAM_WINDOW: u32 = 1 << 20;
const CONNECTION_WINDOW: u32 = 16 << 20;

/// Why the request of a web page is refused.
const FOREIGN_ORIGIN: &str = "the setting cors does not list the origin of the request";

/// Reads a short body to its end. In HTTP/2 an answer before that resets the stream, and some
/// clients then lose the answer.
async fn discard(body: Incoming) {
    let read = Limited::new(body, 64 << 10).collect();
    let _ = tokio::time::timeout(Duration::from_secs(1), read).await;
}

/// The request handlers: the gRPC services and the plain HTTP routes.
struct RequestHandlers<R> {
    grpc: Arc<GrpcDispatcher<R>>,
    plain: Router,
    /// The HTTP routes that a monitoring-only port serves: metrics and health checks.
    monitoring: Router,
    refusals: Arc<RefusalLog>,
}

/// Serves clients on all `listeners` until `shutdown` resolves, then finishes the requests in
/// progress. HTTP/1 and gRPC are detected automatically. It must run in a tokio runtime with timers
/// and I/O enabled.
pub async fn serve<R: Replica>(
    replica: Arc<R>,
    listeners: Vec<Listener>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) {
    let (stop, stopped) = watch::channel(false);
    let grpc = Arc::new(GrpcDispatcher::new(ApiServer::new(replica, stopped)));
    let (api, options) = (grpc.api.clone(), grpc.api.options.clone());
    let monitoring = http::monitoring(api.clone(), grpc.metrics.clone());
    let plain = monitoring.clone().route("/version", get(http::version));
    let plain = plain.merge(json::router(grpc.clone())).fallback(http::not_found);
    let server = Arc::new(RequestHandlers {
        grpc,
        plain,
        monitoring: monitoring.fallback(http::not_found),
        refusals: Arc::default(),
    });
    let clients = Arc::new(Semaphore::new(options.max_connections.min(Semaphore::MAX_PERMITS)));
    let (accepted, mut connections) = mpsc::channel(1);
    let (mut tasks, mut open, mut shutdown) = (JoinSet::new(), JoinSet::new(), pin!(shutdown));
    for listener in listeners {
        tasks.spawn(listener.accept(
            accepted.clone(),
            Arc::clone(&clients),
            server.refusals.clone(),
        ));
    }
    if let Some(retention) = options.retention {
        tasks.spawn(api.compact_automatically(retention));
    }
    loop {
        tokio::select! {
            Some(connection) = connections.recv() => {
                open.spawn(Arc::clone(&server).serve_connection(connection));
            }
            Some(_) = open.join_next() => {}
            () = &mut shutdown => break,
        }
    }
    tasks.shutdown().await;
    stop.send_replace(true);
    while open.join_next().await.is_some() {}
}

impl<R: Replica> RequestHandlers<R> {
    /// Serves the requests of one connection until it closes or the server shuts down.
    async fn serve_connection(self: Arc<Self>, accepted: AcceptedConnection) {
        let AcceptedConnection { connection, from, permit: _permit, is_monitoring } = accepted;
        let (peer, has_request) = (connection.peer(), AtomicBool::new(false));
        let upgraded = Arc::new(OnceLock::<WebSocketCall>::new());
        let service = service_fn(|mut request: Request<Incoming>| {
            if let Some(peer) = &peer {
                request.extensions_mut().insert(peer.clone());
            }
            has_request.store(true, Relaxed);
            Arc::clone(&self).route(request, is_monitoring, Arc::clone(&upgraded))
        });
        let mut builder = Builder::new(TokioExecutor::new());
        let timeout = self.grpc.api.options.client_timeout;
        builder.http1().timer(TokioTimer::new()).header_read_timeout(timeout);
        builder
            .http2()
            .timer(TokioTimer::new())
            .keep_alive_interval(2 * timeout)
            .keep_alive_timeout(timeout)
            .auto_date_header(false)
            .max_concurrent_streams(STREAMS_MAX)
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW);
        let stream = WriteBatchingStream::new(IgnoreAuthority::new(connection));
        // hyper applies no timeout until it has detected the HTTP version. For HTTP/2 it then
        // writes to the stream, which shows that detection is over.
        let stays_silent = async {
            sleep(timeout).await;
            !has_request.load(Relaxed) && !stream.has_written()
        };
        let mut serving = pin!(async {
            let connection = TokioIo::new(stream.clone());
            let mut open = Box::pin(builder.serve_connection_with_upgrades(connection, service));
            let refusal = tokio::select! {
                biased;
                ended = open.as_mut() => ended.err().and_then(|error| refusal(&*error)),
                true = stays_silent => Some("it has sent no request in time".into()),
                () = self.grpc.api.shutdown() => {
                    open.as_mut().graceful_shutdown();
                    return drop(open.await);
                }
            };
            if let Some(reason) = refusal.filter(|_| !has_request.load(Relaxed)) {
                self.refusals.warn(Some(from), &reason);
            }

            // If the connection has failed during the handshake, only this drop tells the call so.
            drop(open);
            if let Some(call) = upgraded.get() {
                Box::pin(call.clone().serve(&self.grpc)).await;
            }
        });
        let (mut has_yielded, mut has_ended) = (false, false);
        poll_fn(|cx| {
            // The first call to finish wakes the connection task, which tokio runs next. Yield
            // once, so that other calls finish too and their responses share a write.
            has_yielded = !has_yielded;
            if has_yielded {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            has_ended = has_ended || serving.as_mut().poll(cx).is_ready();
            match stream.poll_send(cx) {
                Poll::Ready(sent) if has_ended || sent.is_err() => Poll::Ready(()),
                _ => Poll::Pending,
            }
        })
        .await;
    }

    /// Answers one request. If that opens a WebSocket, its call is put into `upgraded`.
    async fn route(
        self: Arc<Self>,
        mut request: Request<Incoming>,
        is_monitoring: bool,
        upgraded: Arc<OnceLock<WebSocketCall>>,
    ) -> Result<Response<Either<CountedResponseBody, axum::body::Body>>, Infallible> {
        // This comes before all routes, since a page can also post a message to a path of gRPC.
        let origin = request.headers().get(header::ORIGIN).cloned();
        if let Some(origin) = &origin {
            if !self.grpc.api.options.origins.allow(origin, request.headers()) {
                self.refusals.warn(None, FOREIGN_ORIGIN);
                Box::pin(discard(request.into_body())).await;
                let refusal = (StatusCode::FORBIDDEN, format!("Forbidden: {FOREIGN_ORIGIN}\n"));
                return Ok(refusal.into_response().map(Either::Right));
            }
            // A browser attaches its user's certificate without being asked by the page.
            request.extensions_mut().remove::<CertificateUser>();
        }

        let router = if is_monitoring { &self.monitoring } else { &self.plain };
        let mut response = match self.grpc.method(request.uri().path()).filter(|_| !is_monitoring) {
            Some(method) => self.grpc.call(method, request).await.map(Either::Left),
            None => {
                // Boxed, or the future of every gRPC call would include its size.
                let mut response = Box::pin(router.clone().oneshot(request)).await?;
                if let Some(call) = response.extensions_mut().remove() {
                    upgraded.get_or_init(|| call);
                }
                response.map(Either::Right)
            }
        };
        if let Some(origin) = origin {
            add_cors_headers(response.headers_mut(), origin);
        }
        Ok(response)
    }
}

/// Returns why this server has ended a connection with `error`, or `None` if the client has left.
fn refusal(error: &(dyn Error + 'static)) -> Option<String> {
    let cause = std::iter::successors(Some(error), |&error| error.source()).last()?;
    let has_left =
        cause.downcast_ref::<io::Error>().is_some_and(|it| it.kind() != io::ErrorKind::InvalidData);
    (!has_left).then(|| format!("{cause}. Does the client use TLS exactly if this port does?"))
}
