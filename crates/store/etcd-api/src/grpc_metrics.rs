//! Counts gRPC calls and bytes under etcd's metric names, so that etcd's dashboards and alert rules
//! work.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Instant;

use axum::http::{HeaderMap, HeaderName, Response};
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use prost_reflect::MethodDescriptor;
use tonic::body::Body;
use tonic::{Code, Status};

use crate::blocking::{self, LargeResponse};
use crate::metrics::{Histogram, MetricsScrape};

/// The header or trailer that carries the gRPC status code.
const STATUS_HEADER: HeaderName = HeaderName::from_static("grpc-status");

/// The names of the gRPC status codes as Go spells them, indexed by code.
const CODE_NAMES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

/// The gRPC metrics of a server.
#[derive(Debug)]
pub(crate) struct GrpcMetrics {
    methods: Vec<MethodMetrics>,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

/// The call counters and latency histogram of one gRPC method.
#[derive(Debug)]
struct MethodMetrics {
    path: String,
    name: String,
    service: String,
    kind: &'static str,
    is_unary: bool,
    started: AtomicU64,
    handled: [AtomicU64; CODE_NAMES.len()],
    latency: Histogram,
}

impl GrpcMetrics {
    pub(crate) fn new(methods: impl Iterator<Item = MethodDescriptor>) -> Self {
        let mut all = Vec::new();
        for method in methods {
            let (service, name) = (method.parent_service().full_name().to_owned(), method.name());
            let kind = match (method.is_client_streaming(), method.is_server_streaming()) {
                (false, false) => "unary",
                (true, false) => "client_stream",
                (false, true) => "server_stream",
                (true, true) => "bidi_stream",
            };
            all.push(MethodMetrics {
                path: format!("/{service}/{name}"),
                name: name.into(),
                service,
                kind,
                is_unary: kind == "unary",
                started: AtomicU64::default(),
                handled: Default::default(),
                latency: Histogram::default(),
            });
        }
        let (received_bytes, sent_bytes) = Default::default();
        Self { methods: all, received_bytes, sent_bytes }
    }

    /// Returns the paths of all gRPC methods that have metrics, in the order of their indices.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.methods.iter().map(|method| method.path.as_str())
    }

    /// Counts the start of a call to the gRPC method with this index, and returns a guard that
    /// records its completion.
    pub(crate) fn begin(self: &Arc<Self>, index: usize) -> CallMetricsRecorder {
        self.methods[index].started.fetch_add(1, Relaxed);
        CallMetricsRecorder {
            metrics: Arc::clone(self),
            index,
            started_at: Instant::now(),
            code: Code::Cancelled,
        }
    }

    /// Adds these metrics to a Prometheus scrape. Every status code gets a sample, even if zero, so
    /// that queries for error rates have data.
    pub(crate) fn scrape(&self, scrape: &mut MetricsScrape) {
        for method in &self.methods {
            let labels @ [name, service, kind] = [
                ("grpc_method", &*method.name),
                ("grpc_service", &*method.service),
                ("grpc_type", method.kind),
            ];
            let started = method.started.load(Relaxed);
            scrape.counter("grpc_server_started_total", "RPCs started.", &labels, started);
            for (code, handled) in CODE_NAMES.into_iter().zip(&method.handled) {
                let labels = [("grpc_code", code), name, service, kind];
                let handled = handled.load(Relaxed);
                scrape.counter("grpc_server_handled_total", "RPCs completed.", &labels, handled);
            }
            if !method.latency.is_empty() {
                let name = "grpc_server_handling_seconds";
                scrape.histogram(name, "Latency of unary RPCs.", &labels, &method.latency);
            }
        }
        for (direction, bytes) in [("received", &self.received_bytes), ("sent", &self.sent_bytes)] {
            let name = format!("etcd_network_client_grpc_{direction}_bytes_total");
            scrape.counter(
                &name,
                &format!("Bytes {direction} in calls."),
                &[],
                bytes.load(Relaxed),
            );
        }
    }
}

/// Tracks a gRPC call in progress. On drop it records the status code and, for a unary call, the
/// latency. The code is `Canceled` unless the response's headers or trailers have given one.
pub(crate) struct CallMetricsRecorder {
    metrics: Arc<GrpcMetrics>,
    index: usize,
    started_at: Instant,
    code: Code,
}

impl CallMetricsRecorder {
    /// Wraps the request body so that its bytes are counted.
    pub(crate) fn wrap_request<B>(&self, body: B) -> CountedRequestBody<B> {
        CountedRequestBody { body, metrics: Arc::clone(&self.metrics) }
    }

    /// Wraps the response so that its bytes and status code are recorded.
    pub(crate) fn wrap_response(
        mut self,
        response: Response<Body>,
    ) -> Response<CountedResponseBody> {
        self.note_code(response.headers());
        let is_large = response.extensions().get::<LargeResponse>().is_some();
        response.map(|body| CountedResponseBody { body, call: self, is_large })
    }

    fn note_code(&mut self, headers: &HeaderMap) {
        if let Some(code) = headers.get(STATUS_HEADER) {
            self.code = Code::from_bytes(code.as_bytes());
        }
    }
}

impl Drop for CallMetricsRecorder {
    fn drop(&mut self) {
        let method = &self.metrics.methods[self.index];
        if let Some(handled) = method.handled.get(self.code as usize) {
            handled.fetch_add(1, Relaxed);
        }
        if method.is_unary {
            method.latency.observe(self.started_at.elapsed());
        }
    }
}

/// A request body that counts the bytes received.
pub(crate) struct CountedRequestBody<B> {
    body: B,
    metrics: Arc<GrpcMetrics>,
}

/// A response body that counts the bytes sent and takes the status code from its trailers.
pub(crate) struct CountedResponseBody {
    body: Body,
    call: CallMetricsRecorder,
    /// True for a response of at least 1 MiB until its first frame is encoded, which must not block
    /// the worker's other tasks.
    is_large: bool,
}

type BodyFramePoll<E> = Poll<Option<Result<Frame<Bytes>, E>>>;

/// Returns the number of data bytes in a polled frame.
fn bytes<E>(polled: &BodyFramePoll<E>) -> u64 {
    let Poll::Ready(Some(Ok(frame))) = polled else { return 0 };
    frame.data_ref().map_or(0, |data| data.len() as u64)
}

impl<B: http_body::Body<Data = Bytes> + Unpin> http_body::Body for CountedRequestBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> BodyFramePoll<B::Error> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        self.metrics.received_bytes.fetch_add(bytes(&polled), Relaxed);
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl http_body::Body for CountedResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> BodyFramePoll<Status> {
        let is_large = std::mem::take(&mut self.is_large);
        let polled = blocking::run(is_large, || Pin::new(&mut self.body).poll_frame(context));
        self.call.metrics.sent_bytes.fetch_add(bytes(&polled), Relaxed);
        if let Poll::Ready(Some(Ok(frame))) = &polled
            && let Some(trailers) = frame.trailers_ref()
        {
            self.call.note_code(trailers);
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
