//! Calls and their bytes, counted under the names that etcd has for them, so that its dashboards
//! and rules work.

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

use crate::blocking::{self, Large};
use crate::metrics::{Histogram, Scrape};

/// The header, or trailer, with the code of an answer.
const CODE: HeaderName = HeaderName::from_static("grpc-status");

/// The names of the codes of gRPC as Go writes them, from 0 on.
const CODES: [&str; 17] = [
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

/// The counts of a server.
#[derive(Debug)]
pub(crate) struct Counts {
    methods: Vec<Method>,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

/// The calls of a method.
#[derive(Debug)]
struct Method {
    path: String,
    name: String,
    service: String,
    kind: &'static str,
    is_unary: bool,
    begun: AtomicU64,
    ended: [AtomicU64; CODES.len()],
    took: Histogram,
}

impl Counts {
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
            all.push(Method {
                path: format!("/{service}/{name}"),
                name: name.into(),
                service,
                kind,
                is_unary: kind == "unary",
                begun: AtomicU64::default(),
                ended: Default::default(),
                took: Histogram::default(),
            });
        }
        let (received_bytes, sent_bytes) = Default::default();
        Self { methods: all, received_bytes, sent_bytes }
    }

    /// The paths of all methods.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.methods.iter().map(|method| method.path.as_str())
    }

    /// Counts a call of a method, by its position among the paths.
    pub(crate) fn begin(self: &Arc<Self>, place: usize) -> Call {
        self.methods[place].begun.fetch_add(1, Relaxed);
        Call { counts: Arc::clone(self), place, began: Instant::now(), code: Code::Cancelled }
    }

    /// The counts for Prometheus. A method has a line for each code: who asks how often something
    /// fails wants to know that it never did.
    pub(crate) fn scrape(&self, scrape: &mut Scrape) {
        for method in &self.methods {
            let labels @ [name, service, kind] = [
                ("grpc_method", &*method.name),
                ("grpc_service", &*method.service),
                ("grpc_type", method.kind),
            ];
            let begun = method.begun.load(Relaxed);
            scrape.counter("grpc_server_started_total", "Calls that began.", &labels, begun);
            for (code, ended) in CODES.into_iter().zip(&method.ended) {
                let labels = [("grpc_code", code), name, service, kind];
                let ended = ended.load(Relaxed);
                scrape.counter("grpc_server_handled_total", "Calls that ended.", &labels, ended);
            }
            if !method.took.is_empty() {
                let name = "grpc_server_handling_seconds";
                scrape.histogram(name, "How long calls took.", &labels, &method.took);
            }
        }
        for (way, bytes) in [("received", &self.received_bytes), ("sent", &self.sent_bytes)] {
            let name = format!("etcd_network_client_grpc_{way}_bytes_total");
            scrape.counter(&name, &format!("Bytes {way} in calls."), &[], bytes.load(Relaxed));
        }
    }
}

/// A call that is answered. When it is dropped it has ended: with `Canceled`, if nobody read all of
/// the answer.
pub(crate) struct Call {
    counts: Arc<Counts>,
    place: usize,
    began: Instant,
    code: Code,
}

impl Call {
    /// Counts the bytes of its request.
    pub(crate) fn asked<B>(&self, body: B) -> Asked<B> {
        Asked { body, counts: Arc::clone(&self.counts) }
    }

    /// Counts the bytes and the code of its answer.
    pub(crate) fn answered(mut self, response: Response<Body>) -> Response<Answered> {
        self.note_code(response.headers());
        let is_large = response.extensions().get::<Large>().is_some();
        response.map(|body| Answered { body, call: self, is_large })
    }

    fn note_code(&mut self, headers: &HeaderMap) {
        if let Some(code) = headers.get(CODE) {
            self.code = Code::from_bytes(code.as_bytes());
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        let method = &self.counts.methods[self.place];
        if let Some(ended) = method.ended.get(self.code as usize) {
            ended.fetch_add(1, Relaxed);
        }
        if method.is_unary {
            method.took.observe(self.began.elapsed());
        }
    }
}

/// The body of a request.
pub(crate) struct Asked<B> {
    body: B,
    counts: Arc<Counts>,
}

/// The body of an answer; its last frame has the code with which the call ended.
pub(crate) struct Answered {
    body: Body,
    call: Call,
    /// True until a large answer is encoded.
    is_large: bool,
}

type Polled<E> = Poll<Option<Result<Frame<Bytes>, E>>>;

/// The number of bytes in what came of a body.
fn bytes<E>(polled: &Polled<E>) -> u64 {
    let Poll::Ready(Some(Ok(frame))) = polled else { return 0 };
    frame.data_ref().map_or(0, |data| data.len() as u64)
}

impl<B: http_body::Body<Data = Bytes> + Unpin> http_body::Body for Asked<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Polled<B::Error> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        self.counts.received_bytes.fetch_add(bytes(&polled), Relaxed);
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl http_body::Body for Answered {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Polled<Status> {
        let is_large = std::mem::take(&mut self.is_large);
        let polled = blocking::run(is_large, || Pin::new(&mut self.body).poll_frame(context));
        self.call.counts.sent_bytes.fetch_add(bytes(&polled), Relaxed);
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
