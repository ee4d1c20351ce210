//! The server.

use std::convert::Infallible;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::Poll;

use axum::Router;
use axum::http::{Request, Response};
use axum::routing::get;
use http_body_util::Either;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tower::ServiceExt;

use crate::authority::Lenient;
use crate::batched::Batched;
use crate::calls::Calls;
use crate::connection::{Accepted, Listener};
use crate::counts::Answered;
use crate::gate::Gate;
use crate::replica::Replica;
use crate::{http, json};

/// The number of requests of one connection are worked on at once; the others wait.
const STREAMS: u32 = 4096;

/// The number of bytes of one request, and of all requests of one connection, are taken before they
/// are asked for: many requests on few connections do not wait for each other.
const WINDOW: u32 = 1 << 20;
const CONNECTION_WINDOW: u32 = 16 << 20;

/// All that is answered: the calls of gRPC, and what is asked over plain HTTP.
struct Server<R> {
    calls: Arc<Calls<R>>,
    plain: Router,
    /// The part of `plain` that a port for monitoring serves.
    monitoring: Router,
}

/// Answers clients on all listeners until `shutdown`, and then what was asked before it. HTTP/1 and
/// gRPC are told apart by themselves. To be called in a runtime of tokio with time and network.
pub async fn serve<R: Replica>(
    replica: Arc<R>,
    listeners: Vec<Listener>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) {
    let (stop, stopped) = watch::channel(false);
    let calls = Arc::new(Calls::new(Gate::new(replica, stopped)));
    let (gate, options) = (calls.gate.clone(), *calls.gate.options);
    let monitoring = http::monitoring(gate.clone(), calls.counts.clone());
    let plain = monitoring.clone().route("/version", get(http::version));
    let plain = plain.merge(json::router(calls.clone())).fallback(http::missing);
    let server = Arc::new(Server { calls, plain, monitoring: monitoring.fallback(http::missing) });
    let clients = Arc::new(Semaphore::new(options.max_connections.min(Semaphore::MAX_PERMITS)));
    let (accepted, mut connections) = mpsc::channel(1);
    let (mut tasks, mut open, mut shutdown) = (JoinSet::new(), JoinSet::new(), pin!(shutdown));
    for listener in listeners {
        tasks.spawn(listener.accept(accepted.clone(), Arc::clone(&clients)));
    }
    if let Some(retention) = options.retention {
        tasks.spawn(gate.compact_automatically(retention));
    }
    loop {
        tokio::select! {
            Some(connection) = connections.recv() => {
                open.spawn(Arc::clone(&server).converse(connection));
            }
            Some(_) = open.join_next() => {}
            () = &mut shutdown => break,
        }
    }
    tasks.shutdown().await;
    stop.send_replace(true);
    while open.join_next().await.is_some() {}
}

impl<R: Replica> Server<R> {
    /// Answers the requests of one connection until it is closed, or the server ends.
    async fn converse(self: Arc<Self>, accepted: Accepted) {
        let Accepted { connection, permit: _permit, is_monitoring } = accepted;
        let (peer, has_asked) = (connection.peer(), AtomicBool::new(false));
        let service = service_fn(|mut request: Request<Incoming>| {
            if let Some(peer) = &peer {
                request.extensions_mut().insert(peer.clone());
            }
            has_asked.store(true, Relaxed);
            Arc::clone(&self).answer(request, is_monitoring)
        });
        let mut builder = Builder::new(TokioExecutor::new());
        let timeout = self.calls.gate.options.client_timeout;
        builder.http1().timer(TokioTimer::new()).header_read_timeout(timeout);
        builder
            .http2()
            .timer(TokioTimer::new())
            .keep_alive_interval(2 * timeout)
            .keep_alive_timeout(timeout)
            .auto_date_header(false)
            .max_concurrent_streams(STREAMS)
            .initial_stream_window_size(WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW);
        let stream = Batched::new(Lenient::new(connection));
        // hyper has no timeout until it knows the version of HTTP. With HTTP/2 it writes then.
        let stays_silent = async {
            sleep(timeout).await;
            !has_asked.load(Relaxed) && !stream.has_written()
        };
        let mut conversation = pin!(async {
            let mut open = pin!(builder.serve_connection(TokioIo::new(stream.clone()), service));
            // Whether it ends well or not, the client is gone.
            tokio::select! {
                biased;
                _ = open.as_mut() => return,
                true = stays_silent => return,
                () = self.calls.gate.ends() => open.as_mut().graceful_shutdown(),
            }
            let _ = open.await;
        });
        let (mut has_waited, mut has_ended) = (false, false);
        poll_fn(|cx| {
            // The first call that answers wakes the connection, and tokio runs that next. It lets
            // the other calls go first, so that their answers leave together.
            has_waited = !has_waited;
            if has_waited {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            has_ended = has_ended || conversation.as_mut().poll(cx).is_ready();
            match stream.poll_send(cx) {
                Poll::Ready(sent) if has_ended || sent.is_err() => Poll::Ready(()),
                _ => Poll::Pending,
            }
        })
        .await;
    }

    async fn answer(
        self: Arc<Self>,
        request: Request<Incoming>,
        is_monitoring: bool,
    ) -> Result<Response<Either<Answered, axum::body::Body>>, Infallible> {
        let router = if is_monitoring { &self.monitoring } else { &self.plain };
        Ok(match self.calls.method(request.uri().path()).filter(|_| !is_monitoring) {
            Some(method) => self.calls.call(method, request).await.map(Either::Left),
            // On the heap, or each call of gRPC would carry room for it.
            None => Box::pin(router.clone().oneshot(request)).await?.map(Either::Right),
        })
    }
}
